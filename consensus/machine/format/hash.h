// XXH3, the hash function for names, states and snapshots. It is inline because most inputs are
// short.
#ifndef CONCLAVE_MACHINE_HASH_H
#define CONCLAVE_MACHINE_HASH_H

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "conclave_ops.h"

static inline uint64_t hash_bytes(uint64_t seed, const void *bytes, size_t length) {
    return XXH3_64bits_withSeed(bytes, length, seed);
}

// Of a request's name and value. For a lock's name, this is also its label_hash().
static inline uint32_t hash_of_text(const struct wire_request *request) {
    return (uint32_t)XXH3_64bits(request + 1, (size_t)request->name_length + request->value_length);
}

#endif
