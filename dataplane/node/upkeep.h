// Upkeep: what a leader proposes by itself.
#ifndef CONCLAVE_NODE_UPKEEP_H
#define CONCLAVE_NODE_UPKEEP_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/raft.h"

struct consensus_upkeep {
    uint64_t term;         // of the last upkeep
    uint64_t ticked_ns;    // cluster time of the last tick proposed
    uint64_t ticked_index; // entries up to here need no further tick
    uint64_t raised_ns;    // when this leader last proposed a higher feature level. 0: never
    bool level_is_newest;  // the cluster's feature level is the highest that this release knows
};

struct state_limit {
    bool proposed;        // a limit, in the last step
    uint64_t proposed_to; // the log has all proposed limits up to this index
};

struct stage_consensus;

// Leader: proposes the limit, or hands over to a node with more space. True: some node lacks space.
bool consensus_limit_state(struct stage_consensus *stage);
void consensus_upkeep(struct stage_consensus *stage);
uint64_t consensus_upkeep_wake_ns(const struct stage_consensus *stage);

#endif
