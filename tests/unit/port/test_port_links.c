// The DPDK port with several links. The worst bugs are a frame that leaves on the wrong link, where
// no neighbour gets it, and a buffer that goes back to the pool of another device.
#include <stdatomic.h>
#include <string.h>

#include "net_frame.h"
#include "ring_devices.h"
#include "suite.h"

#define LINKS 3u
#define US    0x0a4d0001u
#define WIRE  64u // slots of the rings. One less can be used
#define S     1000000000ull

static struct port *port;

// The neighbour at the other end of link `i`.
static struct net_host other(uint32_t i) {
    struct net_host host = {.address = 0x0a4d0010u + i, .port = 9000, .mac = {2, 0, 0, 0, 1}};
    host.mac[5] = (uint8_t)i;
    return host;
}

static uint64_t counted(enum port_counter counter) {
    return atomic_load(&port->counters[counter]);
}

static uint32_t poll_port(uint64_t now_ns) {
    return port->ops->rx_burst(port, now_ns, packets, PACKET_BURST);
}

static uint32_t send_to(uint64_t now_ns, uint32_t address, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        packets[i]->endpoint = wire_endpoint_encode(address, 9000);
        packets[i]->length = 100;
    }
    return port->ops->tx_burst(port, now_ns, packets, count);
}

static int open_port(void **state) {
    (void)state;
    char error[256] = "";
    if (!ring_devices_open(LINKS, WIRE, false)) return -1;
    struct port_dpdk_options options = {.endpoint = wire_endpoint_encode(US, 7000),
                                        .eal = RING_DEVICES_EAL,
                                        .device = "net_ring_link0, net_ring_link1,net_ring_link2"};
    port = port_dpdk_open(&options, error);
    if (port == NULL) print_error("%s\n", error);
    return port == NULL ? -1 : 0;
}

static int close_port(void **state) {
    (void)state;
    port->ops->close(port);
    ring_devices_close();
    return 0;
}

static int clear(void **state) {
    (void)state;
    ring_devices_clear(port);
    return 0;
}

static int all_mbufs_are_home(void **state) {
    (void)state;
    ring_devices_check();
    return 0;
}

static void opening_names_what_is_wrong(void **state) {
    (void)state;
    char error[256];
    struct port_dpdk_options options = {.endpoint = wire_endpoint_encode(US, 7000),
                                        .eal = RING_DEVICES_EAL};
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "DPDK found several devices: net_ring_link0, net_ring_link1"));
    options.device = "net_ring_link0, net_ring_link7";
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "DPDK has no device net_ring_link7"));
    options.device = "net_ring_link0,net_ring_link1 , net_ring_link0";
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "names net_ring_link0 twice"));
    options.device = "net_ring_link1";
    assert_null(port_dpdk_open(&options, error));
    if (!strstr(error, "uses net_ring_link1 already")) fail_msg("%s", error);
    options.device = " , ";
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "name one"));
    char long_name[200];
    memset(long_name, 'x', sizeof long_name - 1);
    long_name[sizeof long_name - 1] = 0;
    options.device = long_name;
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "DPDK has no device xxx"));
}

// This test must be the first: the port has not announced its address yet.
static void says_where_it_is_on_every_link(void **state) {
    (void)state;
    uint8_t frame[2048];
    struct net_parsed parsed;
    uint8_t mac[LINKS][NET_MAC_BYTES];
    for (uint64_t second = 0; second < 4; second++) {
        assert_int_equal(poll_port(second * S), 0);
        for (uint32_t i = 0; i < LINKS; i++) {
            struct net_host them = other(i);
            assert_int_equal(ring_receive(i, frame), second < 3 ? 60 : 0);
            if (second >= 3) continue;
            assert_int_equal(net_parse(&them, frame, 60, 0, &parsed), NET_ARP_NEWS);
            assert_int_equal(parsed.source_address, US);
            memcpy(mac[i], parsed.source_mac, NET_MAC_BYTES);
        }
    }
    assert_memory_not_equal(mac[0], mac[1], NET_MAC_BYTES);
    assert_memory_not_equal(mac[1], mac[2], NET_MAC_BYTES);
}

// This test must be the second: the port does not know its neighbours yet. A neighbour that replies
// on one link gets datagrams only on that link.
static void asks_on_all_links_and_sends_on_one(void **state) {
    (void)state;
    uint8_t frame[2048], reply[NET_FRAME_MIN];
    struct net_parsed parsed;
    struct net_host them = other(1);
    assert_int_equal(send_to(4 * S, them.address, 2), 2);
    assert_int_equal(counted(PORT_COUNT_TX_AWAITED_ARP), 2);
    assert_int_equal(counted(PORT_COUNT_ARP_SENT), LINKS);
    for (uint32_t i = 0; i < LINKS; i++) {
        assert_int_equal(ring_receive(i, frame), 60);
        struct net_host there = other(i);
        there.address = them.address;
        assert_int_equal(net_parse(&there, frame, 60, 0, &parsed), NET_ARP_REQUEST);
        if (i == 1) ring_send(1, reply, net_build_arp_reply(&there, &parsed, reply));
    }
    assert_int_equal(poll_port(4 * S + 1), 0);
    assert_int_equal(send_to(4 * S + 2, them.address, 1), 1);
    assert_int_equal(ring_receive(0, frame), 0);
    assert_int_equal(ring_receive(2, frame), 0);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(ring_receive(1, frame), 142);
        assert_int_equal(net_parse(&them, frame, 142, 0, &parsed), NET_DATAGRAM);
    }
    assert_int_equal(counted(PORT_COUNT_TX_PACKETS), 3);
    assert_int_equal(counted(PORT_COUNT_TX_BYTES), 300);
}

// A neighbour asks for the port's address on a link. `mac` gets the MAC in the reply.
static void meet(uint64_t now_ns, uint32_t link, const struct net_host *them, uint8_t mac[6]) {
    uint8_t frame[2048];
    struct net_parsed parsed;
    ring_send(link, frame, net_build_arp_request(them, US, frame));
    assert_int_equal(poll_port(now_ns), 0);
    assert_int_equal(ring_receive(link, frame), 60);
    assert_int_equal(net_parse(them, frame, 60, 0, &parsed), NET_ARP_NEWS);
    memcpy(mac, parsed.source_mac, NET_MAC_BYTES);
}

// A received burst has frames of all links, and a sent burst goes out on the link of each
// neighbour.
static void bursts_mix_links(void **state) {
    (void)state;
    uint8_t frame[2048], mac[LINKS][NET_MAC_BYTES];
    for (uint32_t i = 0; i < LINKS; i++) {
        struct net_host them = other(i);
        meet(5 * S, i, &them, mac[i]);
    }
    for (uint32_t i = 0; i < LINKS; i++) {
        struct net_host them = other(i);
        memcpy(frame + NET_HEADERS_BYTES, "hello", 5);
        uint32_t length = net_build_udp(&them, mac[i], wire_endpoint_encode(US, 7000), 5,
                                        NET_CHECKSUM_FULL, frame);
        ring_send(i, frame, length);
        ring_send(i, frame, length);
        ring_send((i + 1) % LINKS, frame, length); // wrong: the MAC of another link
    }
    assert_int_equal(poll_port(5 * S + 1), 2 * LINKS);
    assert_int_equal(counted(PORT_COUNT_RX_DROP_OTHER), LINKS);
    assert_int_equal(counted(PORT_COUNT_RX_PACKETS), 2 * LINKS);
    for (uint32_t i = 0; i < PACKET_BURST; i++) {
        packets[i]->endpoint = wire_endpoint_encode(other(i % LINKS).address, 9000);
        packets[i]->length = 64;
    }
    assert_int_equal(port->ops->tx_burst(port, 5 * S + 2, packets, PACKET_BURST), PACKET_BURST);
    uint32_t seen = 0;
    for (uint32_t i = 0; i < LINKS; i++) {
        struct net_host them = other(i);
        for (uint32_t length; (length = ring_receive(i, frame)) != 0; seen++) {
            assert_memory_equal(frame, them.mac, NET_MAC_BYTES);
            assert_memory_equal(frame + 6, mac[i], NET_MAC_BYTES);
        }
    }
    assert_int_equal(seen, PACKET_BURST);
}

// The other links are still polled while one link is never empty.
static void a_busy_link_starves_none(void **state) {
    (void)state;
    uint8_t frame[2048], mac[LINKS][NET_MAC_BYTES];
    struct net_host busy = other(0), quiet = other(2);
    meet(6 * S, 0, &busy, mac[0]);
    meet(6 * S, 2, &quiet, mac[2]);
    memcpy(frame + NET_HEADERS_BYTES, "quiet", 5);
    ring_send(
        2, frame,
        net_build_udp(&quiet, mac[2], wire_endpoint_encode(US, 7000), 5, NET_CHECKSUM_FULL, frame));
    uint32_t length =
        net_build_udp(&busy, mac[0], wire_endpoint_encode(US, 7000), 5, NET_CHECKSUM_FULL, frame);
    bool heard = false;
    for (uint32_t round = 0; round < LINKS; round++) {
        while (ring_waiting(0) < PACKET_BURST) ring_send(0, frame, length);
        uint32_t got = poll_port(6 * S + 1 + round);
        for (uint32_t i = 0; i < got; i++)
            heard = heard || packets[i]->endpoint == wire_endpoint_encode(quiet.address, 9000);
    }
    assert_true(heard);
    while (poll_port(7 * S) != 0) {
    }
}

static void a_full_link_costs_the_others_nothing(void **state) {
    (void)state;
    uint8_t frame[2048], mac[NET_MAC_BYTES];
    struct net_host full = other(0), free_one = other(1);
    meet(8 * S, 0, &full, mac);
    meet(8 * S, 1, &free_one, mac);
    uint32_t sent = 0;
    for (uint32_t i = 0; i < 4; i++) sent += send_to(8 * S, full.address, PACKET_BURST);
    assert_int_equal(send_to(8 * S, free_one.address, 2), 2);
    assert_int_equal(ring_receive(1, frame), 142);
    assert_false(port->ops->is_congested(port, 9 * S));
    assert_int_equal(counted(PORT_COUNT_TX_DROP_FULL), sent - (WIRE - 1));
}

SUITE(port_links) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(says_where_it_is_on_every_link, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(asks_on_all_links_and_sends_on_one, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(bursts_mix_links, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(a_busy_link_starves_none, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(a_full_link_costs_the_others_nothing, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(opening_names_what_is_wrong, clear, all_mbufs_are_home),
    };
    return cmocka_run_group_tests(tests, open_port, close_port);
}
