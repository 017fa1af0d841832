// What the files of this folder share: the four parts of an engine.
#ifndef CONCLAVE_CLIENT_PARTS_H
#define CONCLAVE_CLIENT_PARTS_H

#include "engine.h"
#include "locks/locks.h"
#include "transfers/transfers.h"
#include "watches/watches.h"

struct engine {
    struct engine_requests requests; // first, so that both have the same address
    struct engine_locks locks;
    struct engine_watches watches;
    struct engine_transfers transfers;
    uint64_t pages_until_ns; // see struct task_listing
};

#endif
