// Passes frames between the groups of a node. Each group polls its own queues of the same devices,
// and a frame can arrive in the queue of another group.
//
// This does not happen if the network card can choose the queue by the UDP port (rte_flow). Other
// cards put all frames into one queue, or distribute them by a hash. Then the group that receives a
// frame passes it on to the right group, through a ring with many writers and one reader. Frames
// are not copied, only their reference count changes.
#ifndef CONCLAVE_DPDK_SHARE_H
#define CONCLAVE_DPDK_SHARE_H

#include <stdint.h>

#include <rte_mbuf.h>

// How many frames can wait for a group: as many as in a card's default receive queue.
#define DPDK_SHARE_FRAMES 512u

struct dpdk_share; // opaque

// `first_port`: UDP port of the first group. The other groups have the ports after it. NULL: no
// memory left.
struct dpdk_share *dpdk_share_create(uint16_t first_port, uint32_t groups);
void dpdk_share_destroy(struct dpdk_share *share); // frees the frames that still wait

uint32_t dpdk_share_groups(const struct dpdk_share *share);
// The group with this UDP port. A result of dpdk_share_groups() or more means that there is none.
uint32_t dpdk_share_owner(const struct dpdk_share *share, uint16_t port);
// False: the ring to this group is full. In either case, the caller keeps its own reference to the
// frame.
bool dpdk_share_give(struct dpdk_share *share, uint32_t group, struct rte_mbuf *mbuf);
uint32_t dpdk_share_take(struct dpdk_share *share, uint32_t group, struct rte_mbuf **mbufs,
                         uint32_t max);

#endif
