// The rings between the stages. Each ring has one producer and one consumer, and a fixed size.
//
// A ring can't become full. It carries only packets (or disk requests) from a fixed pool, which
// come back on another ring, and it has room for all of them. So ring_put() always succeeds, and
// two stages can't block each other.
//
// Don't include this file in other headers, because DPDK's vector code is slow to compile.
#ifndef CONCLAVE_STAGE_RINGS_H
#define CONCLAVE_STAGE_RINGS_H

#include <stdint.h>

#include <rte_ring.h>

#include "pool.h"

struct rte_ring *ring_create(const char *name, uint32_t capacity); // NULL: no memory left
void ring_destroy(struct rte_ring *ring);

static inline void ring_put(struct rte_ring *ring, void *const *objects, uint32_t count) {
    uint32_t put = rte_ring_sp_enqueue_bulk(ring, objects, count, NULL);
    assert(put == count && "rings hold all that can be in flight");
    (void)put;
}
static inline uint32_t ring_take(struct rte_ring *ring, void **objects, uint32_t max) {
    return rte_ring_sc_dequeue_burst(ring, objects, max, NULL);
}
// For either end of the ring. rte_ring_empty() reads without atomics, which is a data race.
static inline bool ring_is_empty(const struct rte_ring *ring) {
    return __atomic_load_n(&ring->prod.tail, __ATOMIC_RELAXED) ==
           __atomic_load_n(&ring->cons.tail, __ATOMIC_RELAXED);
}

// Puts the packets that have come back on `ring` into the pool.
void packet_reclaim(struct packet_pool *pool, struct rte_ring *ring);

#endif
