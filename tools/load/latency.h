// A histogram of times. The buckets grow with the time: each octave has the same number of equal
// steps. So a percentile is at most 1/128 too high, for a microsecond as for a minute. Adding a
// time takes a few instructions and no memory. The layout is that of HdrHistogram.
#ifndef CONCLAVE_LOAD_LATENCY_H
#define CONCLAVE_LOAD_LATENCY_H

#include <stdint.h>

#define LATENCY_STEP_BITS 7u
#define LATENCY_BITS      40u // up to 2^40 ns (18 minutes); longer times count as 2^40 ns
#define LATENCY_BUCKETS   ((LATENCY_BITS - LATENCY_STEP_BITS + 1u) << LATENCY_STEP_BITS)

struct latency_histogram { // all zeros: an empty histogram
    uint64_t count;
    uint64_t max_ns; // exact
    uint64_t buckets[LATENCY_BUCKETS];
};

void latency_add(struct latency_histogram *histogram, uint64_t time_ns);
void latency_merge(struct latency_histogram *histogram, const struct latency_histogram *other);
// Whether there are enough samples for this percentile: at least one must be above it.
bool latency_resolves(const struct latency_histogram *histogram, uint32_t per_million);
// Nearest rank: the smallest time that is not exceeded by at least `per_million` of a million,
// rounded up to the end of its bucket, but never above the longest time. 0 if the histogram is
// empty.
uint64_t latency_at(const struct latency_histogram *histogram, uint32_t per_million);
static inline double latency_us(const struct latency_histogram *histogram, uint32_t per_million) {
    return (double)latency_at(histogram, per_million) / 1e3;
}
uint64_t latency_bucket_end_ns(uint32_t bucket); // the longest time in the bucket

#endif
