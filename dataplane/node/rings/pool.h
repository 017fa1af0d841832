// The packets of one stage. packet_take() returns the packet that came back last, because it is
// still in the cache.
#ifndef CONCLAVE_STAGE_POOL_H
#define CONCLAVE_STAGE_POOL_H

#include <assert.h>
#include <stdint.h>

#include "packet.h"

struct packet_pool {
    struct packet *packets;
    // The array's last free_count elements are the free packets, the newest first.
    struct packet **free;
    uint32_t free_count;
    uint32_t total;
};
bool packet_pool_create(struct packet_pool *pool, uint32_t total);
void packet_pool_destroy(struct packet_pool *pool);
static inline struct packet *packet_take(struct packet_pool *pool) {
    return pool->free_count > 0 ? pool->free[pool->total - pool->free_count--] : NULL;
}
static inline void packet_give(struct packet_pool *pool, struct packet *packet) {
    assert(pool->free_count < pool->total);
    pool->free[pool->total - ++pool->free_count] = packet;
}
// The free packets, in the order in which packet_take() will return them. A port can fill them
// first, and only the filled ones are then taken. So a poll that receives nothing changes nothing.
static inline struct packet *const *packet_peek(const struct packet_pool *pool) {
    return pool->free + pool->total - pool->free_count;
}

#endif
