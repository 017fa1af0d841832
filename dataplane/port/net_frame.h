// Parses and builds network frames: the small part of Ethernet, ARP, IPv4, UDP and ICMP that a node
// needs. These are pure functions over bytes, without state or devices. So a fuzzer can test the
// parser, and tests can make any frame. Addresses and ports are in host byte order, as in
// wire_endpoint_pack().
//
// A node accepts these frames:
//   - complete IPv4 datagrams (RFC 791) to its MAC, address and UDP port. It skips options, and
//     drops fragments
//   - ARP packets (RFC 826)
//   - ICMP echo requests (RFC 792)
#ifndef CONCLAVE_NET_FRAME_H
#define CONCLAVE_NET_FRAME_H

#include <stdbool.h>
#include <stdint.h>

#define NET_MAC_BYTES      6u
#define NET_ETHERNET_BYTES 14u
#define NET_IPV4_BYTES     20u // without options
#define NET_UDP_BYTES      8u
#define NET_HEADERS_BYTES  (NET_ETHERNET_BYTES + NET_IPV4_BYTES + NET_UDP_BYTES)
#define NET_FRAME_MIN      60u   // shorter ones are padded with zeros (IEEE 802.3, without FCS)
#define NET_FRAME_MAX      1514u // an MTU of 1500

struct net_host { // this node
    uint32_t address;
    uint16_t port; // UDP
    uint8_t mac[NET_MAC_BYTES];
    uint32_t gateway;    // router to other subnets. 0: every address is a neighbour
    uint32_t mask;       // of this node's subnet. 0: every address is a neighbour
    uint16_t more_ports; // number of further UDP ports, which follow `port`
};

enum net_verdict {
    NET_DATAGRAM = 0, // payload, source_address and source_port are set
    NET_ECHO_REQUEST, // payload is the ICMP message. Reply with net_build_echo_reply()
    NET_ARP_REQUEST,  // asks for this node's address. Reply with net_build_arp_reply()
    NET_ARP_NEWS,     // tells the MAC of source_address. Needs no reply
    NET_DROP_SHORT,   // truncated, or its lengths contradict each other
    NET_DROP_OVERSIZE,
    NET_DROP_CHECKSUM,
    NET_DROP_FRAGMENT,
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
    NET_TRUST_PARTIAL = 4 // accept a partial UDP checksum
};

struct net_parsed {
    uint32_t source_address;
    uint16_t source_port;
    uint16_t port_offset; // destination port - host.port
    uint16_t payload_length;
    const uint8_t *payload; // inside the frame
    uint8_t source_mac[NET_MAC_BYTES];
};

// Accepts any bytes. `trust`: flags of enum net_trust.
enum net_verdict net_parse(const struct net_host *host, const uint8_t *frame, uint32_t length,
                           uint32_t trust, struct net_parsed *parsed);

// Returns the UDP destination port, without checking anything else. 0: this is not IPv4 with a
// complete UDP header.
uint16_t net_udp_port(const uint8_t *frame, uint32_t length);

// True: this address is a neighbour, so the neighbour table may contain it.
bool net_on_link(const struct net_host *host, uint32_t address);
// The neighbour that gets datagrams for `address`: the address itself or the gateway. 0: nothing
// can be sent there (address 0, multicast, broadcast, this node itself).
uint32_t net_next_hop(const struct net_host *host, uint32_t address);

// These functions write a frame to `out`, and return its length. ARP needs NET_FRAME_MIN bytes, and
// an echo reply NET_FRAME_MAX.
uint32_t net_build_arp_request(const struct net_host *host, uint32_t address, uint8_t *out);
uint32_t net_build_arp_reply(const struct net_host *host, const struct net_parsed *request,
                             uint8_t *out);
uint32_t net_build_echo_reply(const struct net_host *host, const struct net_parsed *request,
                              uint8_t *out);

enum net_checksums {
    NET_CHECKSUM_FULL,   // complete
    NET_CHECKSUM_DEVICE, // IPv4: zero, UDP: sum of the pseudo-header. The device completes both
};
// Writes the headers before a payload that is already at out + NET_HEADERS_BYTES, and pads a short
// frame. `out` has at least NET_FRAME_MIN bytes.
uint32_t net_build_udp(const struct net_host *host, const uint8_t mac[NET_MAC_BYTES],
                       uint64_t endpoint, uint32_t payload_length, enum net_checksums checksums,
                       uint8_t *out);

// The internet checksum (RFC 1071). net_checksum_add() adds bytes to a sum that begins with 0, and
// net_checksum_finish() returns the checksum. All parts except the last must have an even length.
uint64_t net_checksum_add(uint64_t sum, const void *bytes, uint32_t length);
uint16_t net_checksum_finish(uint64_t sum);

#endif
