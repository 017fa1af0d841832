// Bounds the time that heavy entries take from others. Work and weight are those of machine.h.
//
// A round begins no entry after a *slice* of work, and a longer entry runs in slices. So heartbeats
// and proposals go on meanwhile. But later entries and reads wait for it, and so would a renewal
// behind all leases of a dead client. So a leader keeps only a limited weight *ahead* of the state
// machine. It counts expiries and the commands of clients apart, so that neither starves the other.
// Weights are estimates, and nothing but delay depends on them.
#ifndef CONCLAVE_NODE_WORK_AHEAD_H
#define CONCLAVE_NODE_WORK_AHEAD_H

#include "core.h"

#define NODE_SLICE_WORK   1024u
#define WORK_AHEAD_SLICES 16u
#define SLOW_SLICE_NS     (10 * MS_NS) // a slow node needs no longer for a slice

struct work_ahead { // starts zeroed
    uint64_t weight;
    uint64_t last; // the log has all of it up to this index. UINT64_MAX: the next step appends it
};

// Lighter commands of clients neither count nor wait.
static inline uint32_t work_heavy_weight(const struct core *core) {
    return core->options.slice_work / 4 + 1;
}

static inline uint64_t work_slow_ns(const struct core *core, uint64_t work) {
    return work * SLOW_SLICE_NS / core->options.slice_work;
}

// Another leader may have cut the log.
static inline bool work_ahead_is_done(const struct work_ahead *ahead, const struct core *core,
                                      const struct machine *machine) {
    return ahead->last != UINT64_MAX &&
           machine_applied(machine) >= min_u64(ahead->last, replica_last(&core->replica));
}

// With `reserved` in addition to what is in the log.
static inline bool work_ahead_is_full_with(const struct work_ahead *ahead, const struct core *core,
                                           const struct machine *machine, uint64_t reserved) {
    uint64_t limit = (uint64_t)WORK_AHEAD_SLICES * core->options.slice_work;
    return reserved >= limit ||
           (ahead->weight + reserved >= limit && !work_ahead_is_done(ahead, core, machine));
}

static inline bool work_ahead_is_full(const struct work_ahead *ahead, const struct core *core,
                                      const struct machine *machine) {
    return work_ahead_is_full_with(ahead, core, machine, 0);
}

static inline void work_ahead_add(struct work_ahead *ahead, const struct core *core,
                                  const struct machine *machine, uint32_t weight) {
    ahead->weight = weight + (work_ahead_is_done(ahead, core, machine) ? 0 : ahead->weight);
    ahead->last = UINT64_MAX;
}

// Call this after the step that has appended the proposals.
static inline void work_ahead_stepped(struct work_ahead *ahead, const struct core *core) {
    if (ahead->last == UINT64_MAX) ahead->last = replica_last(&core->replica);
}

#endif
