// Parses and builds network frames: the small part of Ethernet, IP, UDP and ICMP that a node needs.
// These functions work on bytes, without devices. So a fuzzer can test the parser, and tests can make
// any frame.
//
// An address is an endpoint without its port (net_address_of()): an IPv4 address in host byte order,
// or the hash of an IPv6 address that the address book resolves (address.h).
//
// A node has one address, and accepts these frames of its VLAN and address family:
//   - complete datagrams (RFC 791, RFC 8200) to its MAC, address and UDP port. It skips IPv4 options,
//     and drops fragments and IPv6 extension headers
//   - ARP packets (RFC 826), or neighbour solicitations and advertisements (RFC 4861). The names
//     with "arp" stand for both
//   - echo requests (RFC 792, RFC 4443)
#ifndef CONCLAVE_NET_FRAME_H
#define CONCLAVE_NET_FRAME_H

#include <stdint.h>

#include "address.h"

#define NET_MAC_BYTES      6u
#define NET_ETHERNET_BYTES 14u
#define NET_IPV4_BYTES     20u // without options
#define NET_IPV6_BYTES     40u
#define NET_VLAN_BYTES     4u
#define NET_UDP_BYTES      8u
#define NET_HEADERS_BYTES  (NET_ETHERNET_BYTES + NET_IPV4_BYTES + NET_UDP_BYTES) // the least
#define NET_FRAME_MIN      60u   // shorter frames are padded (IEEE 802.3, without FCS)
#define NET_FRAME_MAX      1514u // an MTU of 1500, without a VLAN tag
#define NET_MTU            1500u
#define NET_VLAN_MASK      0xfffu // the id in a tag

struct net_host { // this node
    uint64_t address;
    uint16_t port; // UDP
    uint8_t mac[NET_MAC_BYTES];
    uint64_t gateway;      // router to other subnets. 0: every address is a neighbour
    uint8_t prefix_length; // of this node's subnet. 0: every address is a neighbour
    uint8_t dscp;          // of all IP packets that the node sends
    uint16_t vlan;         // 0: the node sends no tags, and accepts only priority tags
    uint16_t more_ports;   // number of further UDP ports, which follow `port`
    uint8_t ipv6[16];      // the bytes of an IPv6 address
};

static inline uint64_t net_address_of(uint64_t endpoint) {
    if (endpoint & ENDPOINT_IPV6) return (endpoint & ~(ENDPOINT_NARROW | ENDPOINT_RELAY)) >> 16;
    return (uint32_t)(endpoint >> 16);
}
static inline bool net_is_ipv6(uint64_t address) {
    return address > UINT32_MAX;
}
static inline uint32_t net_ethernet_bytes(const struct net_host *host) {
    return NET_ETHERNET_BYTES + (host->vlan != 0 ? NET_VLAN_BYTES : 0);
}
static inline uint32_t net_ip_bytes(const struct net_host *host) {
    return net_is_ipv6(host->address) ? NET_IPV6_BYTES : NET_IPV4_BYTES;
}
static inline uint32_t net_headers_bytes(const struct net_host *host) {
    return net_ethernet_bytes(host) + net_ip_bytes(host) + NET_UDP_BYTES;
}

enum net_verdict {
    NET_DATAGRAM = 0, // payload, source_address and source_port are set
    NET_ECHO_REQUEST, // payload is the ICMP message. Reply with net_build_echo_reply()
    NET_ARP_REQUEST,  // asks for this node's address. Reply with net_build_arp_reply()
    NET_ARP_NEWS,     // tells the MAC of source_address. Needs no reply
    NET_CONFLICT,     // an ARP packet in which source_mac claims this node's address
    NET_DROP_SHORT,   // truncated, or its lengths contradict each other
    NET_DROP_OVERSIZE,
    NET_DROP_CHECKSUM,
    NET_DROP_FRAGMENT,
    NET_DROP_VLAN,  // of another VLAN
    NET_DROP_OTHER, // another protocol, address or port
    NET_VERDICTS
};

// What the device already knows about the checksums of a received frame.
//
// NET_TRUST_PARTIAL is for devices that deliver frames of other sockets on the same machine. For
// these, the kernel leaves the UDP checksum to a network card, but there is none. So the field
// contains only the sum of the pseudo-header, not complemented (CHECKSUM_PARTIAL in Linux'
// skbuff.h). This happens on veth, with frames of an ordinary kernel socket: net_af_packet and
// net_af_xdp of DPDK 22.11 deliver such frames unchanged, without a flag in the mbuf.
// tests/cluster/port_veth.sh shows it. With this flag, a checksum that equals this sum is accepted.
// Conclave's own CRC32C protects the payload anyway.
enum net_trust {
    NET_TRUST_IPV4 = 1, // the device has verified the IPv4 header checksum
    NET_TRUST_UDP = 2, // the device has verified the UDP checksum, or knows that the data is intact
    NET_TRUST_PARTIAL = 4, // accept a partial UDP checksum
    NET_TRUST_VLAN = 8     // the device has removed a tag, and it was that of this node's VLAN
};

struct net_parsed {
    uint64_t source_address; // 0: the sender of a probe has none yet
    uint16_t source_port;
    uint16_t port_offset; // destination port - host.port
    uint16_t payload_length;
    const uint8_t *payload; // inside the frame
    uint8_t source_mac[NET_MAC_BYTES];
};

// Parses a received frame, which may have any bytes. `trust`: flags of enum net_trust.
enum net_verdict net_parse(const struct net_host *host, const uint8_t *frame, uint32_t length,
                           uint32_t trust, struct net_parsed *parsed);

// Returns the UDP destination port, without checking anything else. 0: this is not IP with a
// complete UDP header.
uint16_t net_udp_port(const uint8_t *frame, uint32_t length);

// True: this address is a neighbour, so the neighbour table may contain it.
bool net_on_link(const struct net_host *host, uint64_t address);
// The neighbour that gets datagrams for `address`: the address itself or the router. 0: nothing
// can be sent there (address 0, multicast, broadcast, this node itself).
uint64_t net_next_hop(const struct net_host *host, uint64_t address);

// These functions write a frame to `out`, and return its length. ARP needs NET_FRAME_MIN bytes with
// IPv4 and up to 90 with IPv6, and the others up to NET_FRAME_MAX + NET_VLAN_BYTES.
// A request for the host's own address announces it (RFC 5227, 2.3; RFC 4861, 7.2.6).
uint32_t net_build_arp_request(const struct net_host *host, uint64_t address, uint8_t *out);
// Asks whether another machine has the host's address (RFC 5227, 2.1; RFC 4862, 5.4).
uint32_t net_build_probe(const struct net_host *host, uint8_t *out);
// IPv6 only: tells switches that the host needs the solicitations for its address (MLDv2, RFC 3810).
uint32_t net_build_listener_report(const struct net_host *host, uint8_t *out);
uint32_t net_build_arp_reply(const struct net_host *host, const struct net_parsed *request,
                             uint8_t *out);
uint32_t net_build_echo_reply(const struct net_host *host, const struct net_parsed *request,
                              uint8_t *out);

enum net_checksums {
    NET_CHECKSUM_FULL,   // complete
    NET_CHECKSUM_DEVICE, // IPv4: zero, UDP: sum of the pseudo-header. The device completes both
};
// Writes the headers before a payload that is already at out + net_headers_bytes(), and pads a short
// frame. `out` has at least NET_FRAME_MIN bytes.
uint32_t net_build_udp(const struct net_host *host, const uint8_t mac[NET_MAC_BYTES],
                       uint64_t endpoint, uint32_t payload_length, enum net_checksums checksums,
                       uint8_t *out);
// Gives a frame of net_build_udp() complete checksums, whatever their fields contain.
void net_complete_checksums(const struct net_host *host, uint8_t *frame);

// The internet checksum (RFC 1071). net_checksum_add() adds bytes to a sum that begins with 0, and
// net_checksum_finish() returns the checksum. All parts except the last must have an even length.
uint64_t net_checksum_add(uint64_t sum, const void *bytes, uint32_t length);
uint16_t net_checksum_finish(uint64_t sum);

#endif
