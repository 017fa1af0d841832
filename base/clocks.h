// The clocks of nodes and clients. Leases need clocks whose rates differ by at most 1/1000
// (docs/reference/semantics.md). A time daemon may slew CLOCK_MONOTONIC and CLOCK_BOOTTIME by up to
// a tenth, so both clocks here are based on CLOCK_MONOTONIC_RAW, which it can't change.
//
// The kernel's timers can't use that clock. Give a timer only a duration, never a time of these
// clocks. If waking late would do harm, shorten it with clock_safe_wait_ns().
#ifndef CONCLAVE_CLOCKS_H
#define CONCLAVE_CLOCKS_H

#include <stdatomic.h>
#include <stdint.h>
#include <time.h>

#include "base.h"

static inline uint64_t clock_read_ns(clockid_t clock) {
    struct timespec now = {0};
    (void)clock_gettime(clock, &now); // every supported Linux has the clocks that are used here
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

static inline struct timespec clock_timespec(uint64_t ns) {
    return (struct timespec){(time_t)(ns / SECOND_NS), (long)(ns % SECOND_NS)};
}

// Both clocks also count the time in which the machine was suspended. That is the difference
// between CLOCK_BOOTTIME and CLOCK_MONOTONIC, which are slewed alike. The difference is measured
// again only after the kernel has updated its coarse wall clock, which is much cheaper to read.
struct client_clock {             // starts zeroed. Threads may share it
    _Atomic uint64_t offset_ns;   // that difference, plus CLIENT_CLOCK_ORIGIN_NS
    _Atomic uint64_t measured_at; // CLOCK_REALTIME_COARSE
};

// Keeps the offset positive. In a time namespace, the difference can be negative.
#define CLIENT_CLOCK_ORIGIN_NS (1ull << 60)

// The later reading makes each measurement a little too small, so the largest one is the best.
__attribute__((cold)) static inline void client_clock_measure(struct client_clock *clock,
                                                              uint64_t coarse_ns) {
    uint64_t offset_ns = CLIENT_CLOCK_ORIGIN_NS + clock_read_ns(CLOCK_BOOTTIME);
    offset_ns -= clock_read_ns(CLOCK_MONOTONIC);
    uint64_t known_ns = atomic_load(&clock->offset_ns);
    while (known_ns < offset_ns &&
           !atomic_compare_exchange_weak(&clock->offset_ns, &known_ns, offset_ns))
        continue;
    atomic_store(&clock->measured_at, coarse_ns);
}

static inline uint64_t client_clock_ns(struct client_clock *clock) {
    uint64_t raw_ns = clock_read_ns(CLOCK_MONOTONIC_RAW);
    uint64_t coarse_ns = clock_read_ns(CLOCK_REALTIME_COARSE);
    if (coarse_ns != atomic_load(&clock->measured_at)) client_clock_measure(clock, coarse_ns);
    return raw_ns + atomic_load(&clock->offset_ns);
}

// The whole program shares this clock, so that times from different files can be compared.
__attribute__((weak, visibility("hidden"))) struct client_clock node_clock;
// The same clock with a lower origin, which still leaves a year for a time namespace.
#define NODE_CLOCK_ORIGIN_NS (1ull << 55)

// Counts suspends too: after one, a leader must not trust its followers' promises not to vote.
static inline uint64_t node_clock_ns(void) {
    return client_clock_ns(&node_clock) - CLIENT_CLOCK_ORIGIN_NS + NODE_CLOCK_ORIGIN_NS;
}

// A duration for a timer of the kernel that is over within wait_ns, however slow its clock runs. Whoever
// wakes early waits again for the rest. Short waits are left as they are: they are late by less than half a
// millisecond.
static inline uint64_t clock_safe_wait_ns(uint64_t wait_ns) {
    return wait_ns <= 4000000 ? wait_ns : wait_ns - wait_ns / 8;
}

// When warnings about the end of credentials begin: for the last fifth of their lifetime, and at
// most 30 days. So credentials that are renewed in time cause none, however short they are. All in
// seconds since 1970.
static inline uint64_t clock_warning_s(uint64_t begin_s, uint64_t end_s) {
    return end_s - min_u64((end_s - min_u64(begin_s, end_s) + 4) / 5, 30 * 86400);
}

#endif
