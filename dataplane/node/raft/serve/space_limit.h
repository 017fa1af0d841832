// How large the state may become while disks are full: a pure decision. state_limit.c acts on it.
#ifndef CONCLAVE_NODE_SPACE_LIMIT_H
#define CONCLAVE_NODE_SPACE_LIMIT_H

#include "snapshot/snapshot.h"

struct rooms {       // the largest state that fits on each disk, in KiB
    uint32_t voters; // all of them, including the leader
    uint32_t own_kib;
    uint32_t count; // the other voters that work
    struct {
        uint16_t id;
        uint32_t kib;
    } others[WIRE_MEMBERS_MAX];
};

struct space_verdict {
    uint32_t limit_kib; // the most that the leader and a majority can store. 0: no majority works
    uint16_t successor; // a voter that could lead without a limit, if the leader can't. 0: none
};

struct space_verdict space_limit(const struct rooms *rooms);

#endif
