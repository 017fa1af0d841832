// A histogram of times. The buckets grow with the time: each octave has the same number of equal
// steps. So a percentile is at most 1/128 too high, for a microsecond as for a minute. Adding a
// time takes a few instructions and no memory. The layout is that of HdrHistogram.
#ifndef CONCLAVE_LOAD_HISTOGRAM_H
#define CONCLAVE_LOAD_HISTOGRAM_H

#include <stdbool.h>
#include <stdint.h>

#define HISTOGRAM_STEP_BITS 7u
#define HISTOGRAM_BITS      40u // up to 2^40 ns (18 minutes); longer times count as 2^40 ns
#define HISTOGRAM_BUCKETS   ((HISTOGRAM_BITS - HISTOGRAM_STEP_BITS + 1u) << HISTOGRAM_STEP_BITS)

struct histogram { // all zeros: an empty histogram
    uint64_t count;
    uint64_t max_ns; // exact
    uint64_t buckets[HISTOGRAM_BUCKETS];
};

void histogram_add(struct histogram *histogram, uint64_t time_ns);
void histogram_merge(struct histogram *histogram, const struct histogram *other);
// Whether it has so many times that at least one is above this percentile.
bool histogram_resolves(const struct histogram *histogram, uint32_t per_million);
// Nearest rank: the smallest time that is not exceeded by at least `per_million` of a million,
// rounded up to the end of its bucket, but never above the longest time. 0 if the histogram is
// empty.
uint64_t histogram_at(const struct histogram *histogram, uint32_t per_million);
static inline double histogram_us(const struct histogram *histogram, uint32_t per_million) {
    return (double)histogram_at(histogram, per_million) / 1e3;
}
uint64_t histogram_bucket_end_ns(uint32_t bucket); // the longest time that belongs to it

#endif
