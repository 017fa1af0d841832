// See histogram.h. Below 2^7 ns, each bucket is one nanosecond wide. Above, the octave of a time
// and the 7 bits after its leading one determine the bucket.
#include "histogram.h"

static uint32_t bucket_of(uint64_t time_ns) {
    if (time_ns >> HISTOGRAM_STEP_BITS == 0) return (uint32_t)time_ns;
    if (time_ns >> HISTOGRAM_BITS != 0) return HISTOGRAM_BUCKETS - 1;
    uint32_t octave = 63u - (uint32_t)__builtin_clzll(time_ns) - HISTOGRAM_STEP_BITS;
    return (octave << HISTOGRAM_STEP_BITS) + (uint32_t)(time_ns >> octave);
}

uint64_t histogram_bucket_end_ns(uint32_t bucket) {
    if (bucket >> HISTOGRAM_STEP_BITS == 0) return bucket;
    uint32_t octave = (bucket >> HISTOGRAM_STEP_BITS) - 1;
    uint64_t step = bucket - (octave << HISTOGRAM_STEP_BITS);
    return ((step + 1) << octave) - 1;
}

void histogram_add(struct histogram *histogram, uint64_t time_ns) {
    histogram->count++;
    histogram->buckets[bucket_of(time_ns)]++;
    if (time_ns > histogram->max_ns) histogram->max_ns = time_ns;
}

void histogram_merge(struct histogram *histogram, const struct histogram *other) {
    histogram->count += other->count;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) histogram->buckets[i] += other->buckets[i];
    if (other->max_ns > histogram->max_ns) histogram->max_ns = other->max_ns;
}

bool histogram_resolves(const struct histogram *histogram, uint32_t per_million) {
    return histogram->count * (1000000 - per_million) >= 1000000;
}

uint64_t histogram_at(const struct histogram *histogram, uint32_t per_million) {
    uint64_t rank = (histogram->count * per_million + 999999) / 1000000, seen = 0;
    if (rank == 0) rank = 1;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        seen += histogram->buckets[i];
        if (seen < rank) continue;
        uint64_t end_ns = histogram_bucket_end_ns(i);
        bool last = i == HISTOGRAM_BUCKETS - 1 || end_ns > histogram->max_ns;
        return last ? histogram->max_ns : end_ns;
    }
    return 0;
}
