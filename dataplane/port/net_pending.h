// Datagrams that wait for the MAC address of their next hop (RFC 1122, 2.3.2.2), in the order in
// which they came. The functions are pure.
#ifndef CONCLAVE_NET_PENDING_H
#define CONCLAVE_NET_PENDING_H

#include "base.h"
#include "packet.h"

#define NET_PENDING_MAX         256u
#define NET_PENDING_PER_HOP_MAX PACKET_BURST // so a host that is off leaves room for the others
#define NET_PENDING_NS          SECOND_NS    // by then the sender has repeated the datagram
#define NET_PENDING_MARKS       1024u

struct net_waiting {
    uint64_t hop, until_ns;
    bool to_member;
    uint16_t slot; // of its packet
};

struct net_pending { // empty if it is all zeros
    uint32_t count;
    struct net_waiting list[NET_PENDING_MAX];
    uint16_t by_hop[NET_PENDING_MARKS]; // how many wait for the hops with these low bits
    bool taken[NET_PENDING_MAX];
    struct packet packets[NET_PENDING_MAX];
};

// Keeps a copy of the packet. False: a datagram was dropped. That is the oldest one for this hop,
// or else the oldest one for a client. A datagram for a client never replaces one for a member.
bool net_pending_add(struct net_pending *pending, uint64_t now_ns, uint64_t hop, bool to_member,
                     const struct packet *packet);
// False: no datagram waits for this hop. True: one may.
static inline bool net_pending_awaits(const struct net_pending *pending, uint64_t hop) {
    return pending->by_hop[hop % NET_PENDING_MARKS] != 0;
}
void net_pending_remove(struct net_pending *pending, uint32_t position); // in `list`

#endif
