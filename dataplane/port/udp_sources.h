// Chooses the source address of datagrams for a socket that is bound to all addresses. The kernel
// would take the first address of the route. But clients, nodes and firewalls ignore a reply that
// does not come from the address to which they sent.
//
// Datagrams to a node come from the published address, if this machine has it. Other datagrams come
// from the address that their receiver last sent to. IPv4 addresses have the form ::ffff:a.b.c.d.
#ifndef CONCLAVE_UDP_SOURCES_H
#define CONCLAVE_UDP_SOURCES_H

#include <netinet/in.h>
#include <stdint.h>

struct udp_sources;

// `published` is an endpoint, or 0. NULL: there is no memory. Release the result with free().
struct udp_sources *udp_sources_create(uint64_t published);
// Records that a datagram from this endpoint was addressed to `asked`.
void udp_sources_note(struct udp_sources *sources, uint64_t from, const struct in6_addr *asked);
// The source for a datagram to `to`, valid until `sources` next changes. NULL: the kernel chooses.
const struct in6_addr *udp_sources_choose(const struct udp_sources *sources, uint64_t to,
                                          bool is_node);
// The kernel has refused a datagram to this endpoint, so the machine may have lost the source address.
void udp_sources_note_refusal(struct udp_sources *sources, uint64_t now_ns, uint64_t to);

#endif
