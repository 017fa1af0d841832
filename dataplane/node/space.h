// Full disks. The log has a fixed size, so only snapshots need more space over time. A node reserves
// that space ahead of need. If it can't, the leader limits the size of the state to what a majority can
// store. Snapshots then go on, and so does everything that does not add to the state.
#ifndef CONCLAVE_NODE_SPACE_H
#define CONCLAVE_NODE_SPACE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct consensus_space {
    bool proposed;             // a limit, in the last step
    uint64_t proposed_to;      // the log has all proposed limits up to this index
    uint64_t reserved;         // bytes in each snapshot file. Only the thread that reserves uses it
    _Atomic uint32_t room_kib; // the largest state that fits. 0: there is enough space
    bool snapshot_failed;      // the last one, for lack of space
};

struct stage_consensus;

// Leader: proposes the limit, or hands over to a node with more space. True: some node lacks space.
bool consensus_limit_state(struct stage_consensus *stage);

static inline uint32_t space_room_kib(const struct consensus_space *space) {
    return atomic_load_explicit(&space->room_kib, memory_order_relaxed);
}

#endif
