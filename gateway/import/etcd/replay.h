// Replays the events of etcd (events.h) in the cluster, with one commit for each revision of etcd.
// A creation puts the key with its final value, and a change puts it again.
#ifndef CONCLAVE_IMPORT_REPLAY_H
#define CONCLAVE_IMPORT_REPLAY_H

#include "copy.h"
#include "writer.h"

// Writes the events from this revision of etcd on. The cluster must have all leases.
struct written replay_run(struct target *target, struct copy *copy, int64_t from);

#endif
