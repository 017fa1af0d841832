// Yields the CPU, but not to a busy neighbour.
//
// sched_yield() returns within microseconds if the other threads of the CPU poll or sleep too. A
// thread that computes keeps the CPU for a whole time slice, which is several milliseconds. So each
// yield is timed. After two long ones, the caller stops yielding for a while, and sleeps instead:
// the scheduler prefers a thread that wakes up to one that computes. The longer the neighbour
// stays, the longer the pauses become.
//
// Under load, the neighbour may be the program that sends the requests. Interrupting it makes all
// batches smaller. So a thread that handles large batches lets others run for longer.
#ifndef CONCLAVE_YIELDING_H
#define CONCLAVE_YIELDING_H

#include <sched.h>
#include <stdint.h>

#include "base.h"
#include "clocks.h"

// The shortest time slice of Linux is 700 us.
#define YIELDING_LONG_NS (600 * US_NS)
// So many short yields in a row show that the neighbour has gone. Beside a busy one, there are a
// few too, because the scheduler does not always choose it.
#define YIELDING_SHORT_IN_A_ROW 256u
#define YIELDING_PAUSE_MIN_NS   (16 * MS_NS)
// Each pause ends with one long yield, so these take under 1 % of the time. Longer pauses would
// cost more than they save: after a burst of a program on the same CPU, requests take a quarter
// longer until the pause is over.
#define YIELDING_PAUSE_MAX_NS SECOND_NS
// Work that takes at least so long is a large batch. For each nanosecond of it, others may run for
// YIELDING_CREDIT_FACTOR. Beside its client on one CPU, a node then has 3 to 17 % more throughput.
#define YIELDING_BATCH_NS      (50 * US_NS)
#define YIELDING_CREDIT_FACTOR 8u
#define YIELDING_CREDIT_MAX_NS (8 * MS_NS)

struct yielding { // of one thread; starts zeroed
    uint64_t paused_until_ns;
    uint64_t next_pause_ns; // after the next long yield
    uint64_t credit_ns;     // yields may take so much longer in all, and still count as short
    uint32_t short_yields;  // since the last long one
};

enum yielding_result {
    YIELDING_SHORT,
    YIELDING_LONG,   // another thread has taken a time slice
    YIELDING_PAUSED, // the thread has not yielded. Sleep instead, if other threads must run
};

// Takes note of a yield that lasted from `before_ns` until `after_ns`.
static inline enum yielding_result yielding_note(struct yielding *yielding, uint64_t before_ns,
                                                 uint64_t after_ns) {
    uint64_t took_ns = after_ns - before_ns;
    if (took_ns < YIELDING_LONG_NS + yielding->credit_ns) {
        yielding->credit_ns -= min_u64(yielding->credit_ns, took_ns);
        if (++yielding->short_yields == YIELDING_SHORT_IN_A_ROW) yielding->next_pause_ns = 0;
        return YIELDING_SHORT;
    }
    uint64_t pause_ns = yielding->next_pause_ns;
    *yielding =
        (struct yielding){.paused_until_ns = after_ns + pause_ns,
                          .next_pause_ns = min_u64(max_u64(2 * pause_ns, YIELDING_PAUSE_MIN_NS),
                                                   YIELDING_PAUSE_MAX_NS)};
    return YIELDING_LONG;
}

// Takes note that the thread has worked for `ns` without a break.
static inline void yielding_note_work(struct yielding *yielding, uint64_t ns) {
    if (ns < YIELDING_BATCH_NS) return;
    yielding->credit_ns =
        min_u64(yielding->credit_ns + YIELDING_CREDIT_FACTOR * ns, YIELDING_CREDIT_MAX_NS);
}

static inline bool yielding_is_paused(const struct yielding *yielding, uint64_t now_ns) {
    return now_ns < yielding->paused_until_ns;
}

static inline enum yielding_result yielding_try(struct yielding *yielding) {
    uint64_t before_ns = node_clock_ns();
    if (yielding_is_paused(yielding, before_ns)) return YIELDING_PAUSED;
    (void)sched_yield();
    return yielding_note(yielding, before_ns, node_clock_ns());
}

// For a thread that polls, and that nothing can wake. The kernel's timer slack makes the sleep
// about 50 us long.
static inline void yielding_try_or_nap(struct yielding *yielding) {
    if (yielding_try(yielding) == YIELDING_PAUSED)
        (void)nanosleep(&(struct timespec){.tv_nsec = US_NS}, NULL);
}

#endif
