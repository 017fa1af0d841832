// Endpoints: an IP address and a UDP port as one number of 64 bits, so that tables and comparisons on
// the packet path stay small.
//
//   bits 0 to 15    the port. Adding n gives the endpoint of group n
//   bits 16 to 56   an IPv4 address, or a hash of an IPv6 address
//                   In a node, bit 56 without bit 63: bits 0 to 55 are a client's sealed channel
//   bits 57 to 61   in the leader: the follower that relays for this client (node/comms/relay.c)
//   bit 62          the path to it is *narrow*: it has a low MTU, and loses long frames (path.h)
//   bit 63          IPv6
//
// The hash is the same in all processes, so endpoints can travel in messages. To send to an IPv6
// endpoint, a process needs the address itself. The process finds it in its address book: a table
// of fixed size that any thread may use without a lock.
#ifndef CONCLAVE_ADDRESS_H
#define CONCLAVE_ADDRESS_H

#include "conclave_wire.h"

#define ENDPOINT_CHANNEL     (1ull << 56)
#define ENDPOINT_RELAY_SHIFT 57u
#define ENDPOINT_RELAY       (31ull << ENDPOINT_RELAY_SHIFT)
#define ENDPOINT_NARROW      (1ull << 62)
#define ENDPOINT_IPV6        (1ull << 63)

static inline bool endpoint_is_channel(uint64_t endpoint) {
    return (endpoint & (ENDPOINT_CHANNEL | ENDPOINT_IPV6)) == ENDPOINT_CHANNEL;
}

// Whether the longest frames do not fit the path. They never do with IPv6, whose header is longer.
static inline bool endpoint_is_narrow(uint64_t endpoint) {
    return endpoint >= ENDPOINT_NARROW;
}

// `ip` is an IPv6 address, or an IPv4 address as ::ffff:a.b.c.d. The book keeps the addresses of
// nodes. It forgets those of other senders when it needs their room.
uint64_t endpoint_of_node(const uint8_t ip[16], uint16_t port);
uint64_t endpoint_of_sender(const uint8_t ip[16], uint16_t port);
void endpoint_keep_ipv6(uint64_t endpoint); // the slow path of endpoint_keep()
// Call this for a sender whose datagram has passed all checks. Then only other checked senders can
// take its place in the book.
static inline void endpoint_keep(uint64_t endpoint) {
    if (endpoint & ENDPOINT_IPV6) endpoint_keep_ipv6(endpoint);
}
// False: the book does not have this address.
bool endpoint_ip(uint64_t endpoint, uint8_t ip[16]);
// The same number for all endpoints of one IPv4 address, or of one IPv6 /64, which a single host may have.
uint64_t endpoint_network(uint64_t endpoint);

#endif
