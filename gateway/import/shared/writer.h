// Replays the events of etcd (events.h) in the cluster, with one commit for each revision of etcd.
// A creation puts the key with its final value, and a change puts it again.
//
// Many commits are on their way at once, and the network can lose or reorder them. So each has a
// guard that holds only after the commit before it. One that has overtaken another fails with all
// that follow it, and they are sent again. Wherever the import stops, the cluster has the events
// up to some point, in their order.
//
// A second guard for each key fails if another client has written it since the import began.
#ifndef CONCLAVE_IMPORT_WRITER_H
#define CONCLAVE_IMPORT_WRITER_H

#include "target.h"

struct written {
    uint64_t keys;
    uint64_t repeated; // commits that had overtaken another
};

// Writes the events from this revision of etcd on. The cluster must have all leases.
struct written writer_run(struct target *target, struct copy *copy, int64_t from);

#endif
