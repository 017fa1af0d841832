// Durations and their percentiles. All samples are kept, so the percentiles are exact: the buckets
// of base/histogram.h begin at 10 us, which is more than a round trip between good cards.
#ifndef CONCLAVE_QUALIFY_SPREAD_H
#define CONCLAVE_QUALIFY_SPREAD_H

#include "base.h"

enum point { // the percentiles that are reported
    POINT_MIN,
    POINT_P50,
    POINT_P75,
    POINT_P90,
    POINT_P99,
    POINT_P999,
    POINT_P9999,
    POINT_MAX,
    POINTS
};

struct spread { // the distribution of `count` durations
    uint64_t count;
    uint64_t ns[POINTS];
};

const char *point_name(enum point point); // "p99.9"
// One sample in so many lies above the point: 1,000 for p99.9. 1 for the minimum and the maximum.
uint64_t point_rarity(enum point point);
// With fewer samples than its rarity, a percentile would only repeat the maximum.
static inline bool spread_has(const struct spread *spread, enum point point) {
    return spread->count >= point_rarity(point);
}

struct samples {     // for one thread at a time. All zeros: it has no room
    uint32_t *ticks; // the durations, in units of 10 ns
    uint32_t count, capacity;
};

// Allocates and touches all memory, so that adding causes no page fault. False: not enough memory.
bool samples_open(struct samples *samples, uint32_t capacity);
void samples_close(struct samples *samples);
// Keeps multiples of 10 ns, up to 42 s. False: there is no room left.
bool samples_add(struct samples *samples, uint64_t ns);
struct spread samples_spread(struct samples *samples); // by nearest rank. Sorts the samples

#endif
