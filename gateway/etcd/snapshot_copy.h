// Copies a backup of all Raft groups into a file without a name. The backup cannot be streamed to
// the client directly: its header has the checksums of all that follows, and a copy begins again if
// the leader changes.
#ifndef CONCLAVE_GATEWAY_SNAPSHOT_COPY_H
#define CONCLAVE_GATEWAY_SNAPSHOT_COPY_H

#include "users/users.h"

struct snapshot_parameters { // the caller's memory, until `done`
    struct users *users;
    struct upstream *upstream; // of the caller, who needs the permission `backup`
    // Called once, when the cluster has agreed. Returns an empty file, which stays the caller's, or -1.
    int (*open)(void *context);
    // May be called at once. The status is that of the engine, or CONCLAVE_SYSTEM with errno.
    void (*done)(void *context, enum wire_status_code status, uint64_t bytes);
    void *context;
    bool is_cancelled; // the caller sets this to get WIRE_CANCELLED soon
};
void snapshot_copy(struct snapshot_parameters *parameters);

#endif
