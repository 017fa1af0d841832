// Any Ethernet frame as input of the DPDK port's parser, with every combination of checksums that a
// device may have verified, for IPv4 and IPv6, with and without a VLAN.
// An accepted frame is read to its last byte, added to the neighbour
// table and answered, as in the port. If all checksums count as verified, the fuzzer can change the
// lengths freely.
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "net_neighbours.h"

static volatile uint8_t sink;
static struct net_neighbours *neighbours;
static uint64_t now_ns;

static struct net_host host = {
    .port = 7000, .mac = {0x02, 0, 0, 0, 0, 1}, .prefix_length = 24, .ipv6 = {0xfd, [15] = 1}};

static void choose_host(bool ipv6, bool tagged) {
    static const uint8_t router[16] = {0xfe, 0x80, [15] = 1};
    host.address = ipv6 ? endpoint_of_node(host.ipv6, 0) >> 16 : 0x0a4d0001u;
    host.gateway = ipv6 ? endpoint_of_node(router, 0) >> 16 : 0x0a4d00feu;
    host.vlan = tagged ? 7 : 0;
}

static void require(int condition) {
    if (!condition) abort();
}

static void use(enum net_verdict verdict, const struct net_parsed *parsed, const uint8_t *frame,
                uint32_t length) {
    uint8_t out[NET_FRAME_MAX + NET_VLAN_BYTES];
    if (verdict == NET_DATAGRAM || verdict == NET_ECHO_REQUEST) {
        require(parsed->payload >= frame);
        require(parsed->payload + parsed->payload_length <= frame + length);
        for (uint32_t i = 0; i < parsed->payload_length; i++) {
            sink = (uint8_t)(sink ^ parsed->payload[i]);
        }
    }
    if (verdict == NET_DATAGRAM) require(parsed->payload_length <= 1472 && parsed->source_port);
    if (verdict == NET_ECHO_REQUEST) {
        uint32_t built = net_build_echo_reply(&host, parsed, out);
        require(built >= NET_FRAME_MIN && built <= sizeof out);
    }
    if (verdict == NET_ARP_REQUEST)
        require(net_build_arp_reply(&host, parsed, out) >= NET_FRAME_MIN);
    uint64_t address = parsed->source_address;
    require((address == host.address) == (verdict == NET_CONFLICT));
    require(address != 0 || verdict == NET_ARP_REQUEST);
    if (address == 0 || !net_on_link(&host, address)) return;
    net_neighbours_learn(neighbours, now_ns, address, parsed->source_mac, 0, NET_SOURCE_FRAME);
    struct net_route route = net_neighbours_find(neighbours, now_ns, address, false);
    require(route.ready && (route.mac[0] & 1) == 0);
    now_ns += 1000000;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size > 4096) return 0;
    if (neighbours == NULL) // small, so that hosts are evicted
        neighbours = net_neighbours_create(calloc(1, net_neighbours_bytes(8)), 8, 1);
    sink = (uint8_t)net_udp_port(data, (uint32_t)size);
    for (uint32_t trust = 0; trust < 64; trust++) {
        struct net_parsed parsed;
        choose_host(trust & 16, trust & 32);
        enum net_verdict verdict = net_parse(&host, data, (uint32_t)size, trust & 15, &parsed);
        require(verdict < NET_VERDICTS);
        if (verdict < NET_DROP_SHORT) use(verdict, &parsed, data, (uint32_t)size);
    }
    return 0;
}
