// Lets gateways answer "compacted" for all revisions that clients can know from etcd. They would
// otherwise take them for a time at which the cluster was empty.
#ifndef CONCLAVE_IMPORT_REVISIONS_H
#define CONCLAVE_IMPORT_REVISIONS_H

#include "target.h"

void revisions_retire(struct target *target, int64_t newest); // warns if that is not possible
void revisions_count_room(struct target *target, struct room_need *need); // it takes a key

#endif
