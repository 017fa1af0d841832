// The secrets of the gateways that apply quotas themselves, see struct wire_paced.
// The consensus stage writes them, because only it knows of revocations. The port stage reads them.
#ifndef CONCLAVE_NODE_PACERS_H
#define CONCLAVE_NODE_PACERS_H

#include "base.h"

#define PACERS_MAX 256u
#define PACER_NS   (10 * SECOND_NS) // a gateway repeats its secret several times in this time
struct pacers {
    _Atomic uint32_t count;
    struct {
        _Atomic uint64_t secret, until_ns;
    } list[PACERS_MAX];
};

// Is this the secret of such a gateway, and not expired?
static inline bool pacers_know(const struct pacers *pacers, uint64_t now_ns, uint64_t secret) {
    for (uint32_t i = 0, count = pacers->count; i < count; i++)
        if (pacers->list[i].secret == secret) return now_ns < pacers->list[i].until_ns;
    return false;
}

// A new secret replaces an expired secret, or else the oldest one if the list is full.
static inline void pacers_note(struct pacers *pacers, uint64_t now_ns, uint64_t secret) {
    uint32_t count = pacers->count, position = 0, oldest = 0;
    for (; position < count && pacers->list[position].secret != secret; position++)
        if (pacers->list[position].until_ns < pacers->list[oldest].until_ns) oldest = position;
    if (position == count &&
        (count == PACERS_MAX || (count > 0 && pacers->list[oldest].until_ns <= now_ns)))
        position = oldest;
    pacers->list[position].secret = secret;
    pacers->list[position].until_ns = now_ns + PACER_NS;
    if (position == count) pacers->count = count + 1;
}

#endif
