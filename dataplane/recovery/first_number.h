// Where the tokens and revisions ("numbers") of a restored or recovered cluster begin.
//
// The data does not say how far its cluster has come since, nor which clusters have followed it.
// Only the date does: no cluster overtakes the clock of number_clock.h. So the new cluster begins
// at that clock, and never ahead of it, because its own successor relies on the same rule.
//
// Gateways recognize a restore by a leap of the revisions. A cluster falls behind the clock all the
// time, so the leap is there by itself unless the cluster is young. Then the command waits.
#ifndef CONCLAVE_FIRST_NUMBER_H
#define CONCLAVE_FIRST_NUMBER_H

#include "number_clock.h"

// Half a second of the clock, and twice what gateways look for (gateway/core/commit/job.c).
#define FIRST_NUMBER_LEAP_MIN (1ull << 21)

struct number_facts {
    uint64_t number;   // the highest in the data, plus one for each lease, which gets a new id
    int64_t written_s; // when the data was written, since 1970. An impossible date is ignored
    uint64_t above;    // a recent token that the operator knows, up to NUMBER_CLOCK_MAX. 0: none
    bool are_small;    // the numbers are not to come from the date
    bool has_old_gateways; // of release 0.8.0, which need NUMBER_LEAP
};

enum number_doubt { // why the date is not enough, so that `above` is needed
    NUMBER_DOUBT_NONE,
    NUMBER_DOUBT_SMALL,
    NUMBER_DOUBT_AHEAD, // the data is ahead of this machine's clock, or that clock is wrong
};

struct first_number {
    enum number_doubt doubt;
    uint64_t least;   // the new numbers lie above it
    uint64_t wait_ns; // until the clock has reached `least`. At most 1,024 s; 0 if it never waits
};

// Pure. The old cluster must have stopped before `now_ns`, the time since 1970.
struct first_number first_number_choose(const struct number_facts *facts, uint64_t now_ns);

#endif
