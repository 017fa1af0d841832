// An upper bound for tokens and revisions ("numbers") that rises with the wall clock. A cluster
// normally stays below it, so numbers keep rising from one cluster to its successor.
//
// A new, restored or recovered cluster does not know all numbers of the cluster before it. It takes
// its first number from the date instead. That is high enough if the old cluster has not overtaken
// this clock. A Raft leader delays commands to prevent that (raft/serve/paced.c).
#ifndef CONCLAVE_NUMBER_CLOCK_H
#define CONCLAVE_NUMBER_CLOCK_H

#include <assert.h>
#include <stdint.h>

#include "base.h"

// Releases up to 0.7.0 count 2^20 a second from 1970. This clock runs faster than theirs from 1
// January 2026 on. When they appeared, it was far ahead of all their clusters, also of restored
// ones.
#define NUMBER_EPOCH_S       1767225600ull
#define NUMBERS_PER_SECOND   (1ull << 22)
#define NUMBERS_BEFORE_EPOCH (1ull << 20) // a second

// No cluster begins higher by its date. The rest below 2^53 lasts for a year at the clock's rate.
#define NUMBER_CLOCK_MAX ((1ull << 53) - (1ull << 47))
#define NUMBER_CLOCK_END_S                                                                         \
    (NUMBER_EPOCH_S +                                                                              \
     (NUMBER_CLOCK_MAX - NUMBER_EPOCH_S * NUMBERS_BEFORE_EPOCH) / NUMBERS_PER_SECOND)
static_assert(NUMBER_CLOCK_END_S > 3408220800ull, "the clock runs until the year 2078");

// An operator knows a recent token, but seldom the last one. So a cluster begins this far above it.
#define NUMBER_ABOVE_MARGIN (1ull << 40)

// Release 0.8.0 began restored clusters this far ahead of its clock, and its gateways recognize a
// restore by half of this leap. So this clock is that far ahead, and no cluster begins ahead of it.
#define NUMBER_LEAP (1ull << 31)

// Below this, numbers do not come from a date: small_numbers, or the first releases.
#define NUMBER_SMALL_MAX 1000000000000000ull

// Where a cluster begins that must stay above `token` (0: none). The clock is above every token
// that it has passed, and all later ones of that cluster. It is 0 with small numbers.
static inline uint64_t number_above(uint64_t token, uint64_t clock) {
    return token > clock ? token + NUMBER_ABOVE_MARGIN : clock;
}

// False: the date is wrong, or the clock has stopped.
static inline bool number_clock_covers(uint64_t date_s) {
    return date_s >= NUMBER_EPOCH_S && date_s < NUMBER_CLOCK_END_S;
}

// The bound at this time since 1970. The result never falls as the date rises.
static inline uint64_t number_clock(uint64_t date_ns) {
    uint64_t seconds = date_ns / SECOND_NS, rest_ns = date_ns % SECOND_NS;
    if (seconds >= NUMBER_CLOCK_END_S) return NUMBER_CLOCK_MAX;
    if (seconds < NUMBER_EPOCH_S)
        return NUMBER_LEAP + seconds * NUMBERS_BEFORE_EPOCH +
               rest_ns * NUMBERS_BEFORE_EPOCH / SECOND_NS;
    uint64_t since_epoch =
        (seconds - NUMBER_EPOCH_S) * NUMBERS_PER_SECOND + rest_ns * NUMBERS_PER_SECOND / SECOND_NS;
    return min_u64(NUMBER_LEAP + NUMBER_EPOCH_S * NUMBERS_BEFORE_EPOCH + since_epoch,
                   NUMBER_CLOCK_MAX);
}

// For how many whole seconds the clock will still be behind this number.
static inline uint64_t number_ahead_s(uint64_t number, uint64_t date_ns) {
    uint64_t behind = number - min_u64(number, number_clock(date_ns));
    return behind / NUMBERS_PER_SECOND;
}

#endif
