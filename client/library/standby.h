// The standby thread keeps the leases of a ring of handles alive while nobody drives the ring,
// because the program works or a callback blocks. It starts with the first lease, unless the
// handles are `polled`. It sleeps until a round is overdue. Then it opens a *deputy* for each
// handle that needs one, and runs engine_cover(). Losses go to the threads of background.h.
//
// For that it needs the ring's lock. A ring without `background` has a biased lock, so that a
// program that drives its handles in time pays for no atomic operation:
//
//   - At first the program's thread only counts its calls in `depth`, which is 0 during a callback.
//   - When the standby thread first needs the ring, it sets `is_shared`, forces a memory barrier on
//     the program's thread, and waits until that has left the library.
//   - From then on all threads use the lock of background.h.
#ifndef CONCLAVE_CLIENT_STANDBY_H
#define CONCLAVE_CLIENT_STANDBY_H

#include <stdatomic.h>

#include "background.h"

struct standby { // one for each ring
    _Atomic uint32_t depth;
    atomic_bool is_reading; // like `depth`, for calls with a const handle
    atomic_bool is_shared;
    atomic_bool has_loop;     // the program or an agent expects callbacks only in its own rounds
    struct background *lock;  // NULL: the ring has neither `background` nor had a lease
    bool is_biased;           // the program may still be in a call without the lock
    uint64_t timeout_ns;      // a round may be this late. 0: no lease has opened
    uint64_t sleeps_until_ns; // of the thread
};

// Under the guard, before a lease opens. False: errno says why there is no thread.
bool standby_start(conclave_t *handle);
// For engine_options.note_opened. context: the handle.
void standby_note_opened(void *context, uint64_t renew_ns, uint64_t slack_ns, bool is_only);
// For conclave_close(): ends the ring's threads and deputies. False: as for background_stop().
bool standby_stop(conclave_t *handle);

// ---- the biased lock: only for the program's thread, and a ring without `background`

static inline bool standby_is_shared(const struct standby *standby) {
    return atomic_load_explicit(&standby->is_shared, memory_order_acquire);
}
static inline uint32_t standby_depth(const struct standby *standby) {
    return atomic_load_explicit(&standby->depth, memory_order_relaxed);
}
static inline void standby_set_depth(struct standby *standby, uint32_t depth) {
    atomic_store_explicit(&standby->depth, depth, memory_order_release);
}

// Enters the library from depth 0. False: the caller must take the lock instead.
static inline bool standby_try_enter(struct standby *standby, uint32_t depth) {
    standby_set_depth(standby, depth);
    atomic_signal_fence(memory_order_seq_cst); // the standby thread forces the processor's barrier
    if (!standby_is_shared(standby)) return true;
    standby_set_depth(standby, 0);
    return false;
}

static inline void standby_enter(struct standby *standby) {
    uint32_t depth = standby_depth(standby);
    if (depth > 0)
        standby_set_depth(standby, depth + 1);
    else if (!standby_try_enter(standby, 1))
        background_lock(standby->lock);
}

static inline void standby_leave(struct standby *standby) {
    uint32_t depth = standby_depth(standby);
    if (depth > 0)
        standby_set_depth(standby, depth - 1);
    else
        background_unlock(standby->lock);
}

// Any thread may ask: has it taken the lock?
static inline bool standby_is_locked(const struct standby *standby) {
    return standby_is_shared(standby) && background_is_locked(standby->lock);
}

// Call these around code of the program, unless standby_is_locked().
static inline uint32_t standby_step_out(struct standby *standby) {
    uint32_t depth = standby_depth(standby);
    standby_set_depth(standby, 0);
    return depth;
}
static inline void standby_step_in(struct standby *standby, uint32_t depth) {
    if (depth > 0 && !standby_try_enter(standby, depth))
        background_end_callback(standby->lock, depth);
}

#endif
