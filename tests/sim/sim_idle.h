// An idle watch at each node, which sim_reader.c drives. See sim_idle.c.
#ifndef CONCLAVE_SIM_IDLE_H
#define CONCLAVE_SIM_IDLE_H

#include "sim_internal.h"

#define IDLE_WATCHES 2u // kinds. A run has one of them

struct sim_idle {
    uint64_t next_ns, questions;
    struct idle_watch {
        uint64_t began_ns, restored, cluster_uid; // the last two of the node's state at that time
        uint64_t sequence;                        // of the newest question
        uint64_t revision;                        // 0: the node has not answered yet
    } watches[SIM_MACHINES_MAX];
};

void sim_idle_ask(struct sim_idle *idle, struct sim *sim, uint64_t endpoint); // if it is time
void sim_idle_check(struct sim_idle *idle, struct sim *sim, uint64_t from,
                    const struct wire_reply *reply);

#endif
