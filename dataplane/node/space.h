// Full disks. The log has a fixed size, so only snapshots need more space over time. A node reserves
// that space ahead of need. If it can't, the leader limits the size of the state to what a majority can
// store. Snapshots then go on, and so does everything that does not add to the state.
#ifndef CONCLAVE_NODE_SPACE_H
#define CONCLAVE_NODE_SPACE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "machine/machine.h"
#include "store.h"

struct consensus_space {
    bool snapshot_failed; // the last one, for lack of space
    // The consensus stage writes these.
    _Atomic uint64_t packed_bytes; // of the state, when the last part began
    _Atomic uint64_t merge_bytes;  // of the parts of a merge that has not ended
    // The thread that reserves writes these.
    _Atomic uint64_t reserved; // bytes in each snapshot file
    _Atomic uint32_t room_kib; // the largest state that fits. 0: there is enough space
    uint64_t most_bytes;       // of the state, while space is short. 0: not chosen yet
};

struct stage_consensus;

// Before a part of a snapshot begins: adds the limits of the reserved space to its rules.
void consensus_space_plan_part(struct stage_consensus *stage, struct machine_merging *rules);
void consensus_space_part_stored(struct consensus_space *space, enum store_part part,
                                 uint64_t bytes);

static inline uint32_t space_room_kib(const struct consensus_space *space) {
    return atomic_load_explicit(&space->room_kib, memory_order_relaxed);
}

#endif
