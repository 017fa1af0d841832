// Gives the leases of etcd their counterparts in the cluster, as a gateway would: a patient lease,
// and the key for its id (mirror/names.h). They belong to the identity that imports.
#ifndef CONCLAVE_IMPORT_GRANTS_H
#define CONCLAVE_IMPORT_GRANTS_H

#include "leases.h"
#include "room.h"
#include "target.h"

// Sets `native` of the wanted leases that the cluster has already, and counts the others in
// `need`. Ends the program if an id is in use with another TTL.
void grants_find(struct target *target, const struct leases *leases, struct room_need *need);
void grants_make(struct target *target, const struct leases *leases); // the others

#endif
