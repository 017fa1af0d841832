// Long work on the mirror comes in slices, so that the event loop serves others between them.
//
// Work is counted, not timed. A unit is about what it costs to visit a key, and a slice takes about
// a millisecond. Each mirror_work() gives one slice to the waits that are over, one to the
// watchers, and one to the tasks. Within each, the identities take turns (shares/fair_queue.h).
#ifndef CONCLAVE_GATEWAY_WORK_H
#define CONCLAVE_GATEWAY_WORK_H

#include "mirror.h"

#define SLICE_UNITS 8192u
#define UNIT_BYTES  128u // that can be copied or compared
#define UNIT_NS     128u

struct slice {
    int64_t left; // units
};

static inline void slice_spend(struct slice *slice, uint64_t units) {
    slice->left -= (int64_t)units;
}

static inline bool slice_is_over(const struct slice *slice) {
    return slice->left <= 0;
}

void mirror_set_slice(struct mirror *mirror, uint32_t units); // for tests. At least 8
// For the callback of a wait that has worked for so long. Further waits may then have to wait.
void mirror_charge(struct mirror *mirror, uint64_t ns);
// Ends all waits and tasks. From now on nothing is put off, so mirror_work() is not needed.
void mirror_stop(struct mirror *mirror);
// WIRE_OK while work on this generation can go on. Otherwise WIRE_COMPACTED after a reset, which
// has freed its versions, or ENGINE_CLOSED after mirror_stop().
enum wire_status_code mirror_check(const struct mirror *mirror, uint64_t generation);

// ---------------------------------------------------------------- tasks

// The mirror changes between slices. So a task pins its revision, and calls mirror_check().
struct mirror_task { // the caller's memory
    // Works until the slice is over. False: the task has ended, and may have freed itself.
    bool (*run)(struct mirror_task *mirror_task, struct slice *slice);
    // The task needs much memory. A share's heavy tasks run one at a time, and others interleave.
    bool is_heavy;
    struct share *share; // the identity's account, which is charged for the work
    GList link;
};
// A short slice runs at once, so a small task never waits for others.
void mirror_task_start(struct mirror *mirror, struct mirror_task *mirror_task);

// ---------------------------------------------------------------- walks

struct walk { // a cursor that lasts for several slices. The caller keeps the bytes of its range
    const struct mirror *mirror;
    struct cursor cursor;
    struct bytes *next; // the name at which the walk has paused, or NULL
    bool has_ended;
};
struct walk walk_begin(const struct mirror *mirror, struct range range);
// NULL: the range has ended, or the slice is over. The mirror may change only after a NULL.
const struct mirror_key *walk_next(struct walk *walk, struct slice *slice);
void walk_clear(struct walk *walk); // the walk may be all zeros

#endif
