// Keeps datagrams until their neighbour has answered ARP. See net_pending.h.
#include "net_pending.h"

#include <string.h>

void net_pending_remove(struct net_pending *pending, uint32_t position) {
    struct net_waiting *one = &pending->list[position];
    pending->taken[one->slot] = false;
    pending->by_hop[one->hop % NET_PENDING_MARKS]--;
    memmove(one, one + 1, (--pending->count - position) * sizeof *one);
}

// The position of the datagram that must make room. pending->count: none.
static uint32_t choose_victim(const struct net_pending *pending, uint64_t hop, bool to_member) {
    uint32_t none = pending->count, same_hop = 0, oldest_same = none, oldest_client = none;
    for (uint32_t i = pending->count; i-- > 0;) {
        const struct net_waiting *one = &pending->list[i];
        if (!one->to_member) oldest_client = i;
        if (one->hop != hop || one->to_member != to_member) continue;
        same_hop++;
        oldest_same = i;
    }
    if (same_hop == NET_PENDING_PER_HOP_MAX) return oldest_same;
    if (pending->count < NET_PENDING_MAX) return none;
    return oldest_client == none && to_member ? 0 : oldest_client;
}

bool net_pending_add(struct net_pending *pending, uint64_t now_ns, uint64_t hop, bool to_member,
                     const struct packet *packet) {
    uint32_t victim = choose_victim(pending, hop, to_member);
    bool drops = victim < pending->count;
    if (drops) net_pending_remove(pending, victim);
    if (pending->count == NET_PENDING_MAX) return false;
    uint16_t slot = 0;
    while (pending->taken[slot]) slot++;
    pending->taken[slot] = true;
    pending->by_hop[hop % NET_PENDING_MARKS]++;
    memcpy(&pending->packets[slot], packet, offsetof(struct packet, data) + packet->length);
    pending->list[pending->count++] =
        (struct net_waiting){hop, now_ns + NET_PENDING_NS, to_member, slot};
    return !drops;
}
