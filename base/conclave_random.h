// splitmix64 (Steele, Lea, Flood: "Fast splittable pseudorandom number generators", 2014). It is
// fast and gives the same numbers on all machines. It is used for timeouts, hashes and ids, but it
// is not secure: others can predict the numbers.
#ifndef CONCLAVE_RANDOM_H
#define CONCLAVE_RANDOM_H

#include <stdint.h>

#define RANDOM_STEP 0x9e3779b97f4a7c15ull

// A hash of a number. Different numbers always have different hashes.
static inline uint64_t random_mix(uint64_t z) {
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return z ^ (z >> 31);
}

static inline uint64_t random_next(uint64_t *state) {
    return random_mix(*state += RANDOM_STEP);
}

#endif
