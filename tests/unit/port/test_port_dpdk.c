// The DPDK port with one device. The worst bug is a lost buffer, see ring_devices.h.
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "dpdk_device.h"
#include "net_pending.h"
#include "ring_devices.h"
#include "suite.h"

#define US   0x0a4d0001u
#define THEM 0x0a4d0002u
#define WIRE 64u // slots of the rings. One less can be used

static const uint8_t their_mac[6] = {2, 0, 0, 0, 0, 2};
static struct port *port;
static struct net_host them = {.address = THEM, .port = 9000, .mac = {2, 0, 0, 0, 0, 2}};

static uint64_t counted(enum port_counter counter) {
    return atomic_load(&port->counters[counter]);
}

static uint32_t poll_port(uint64_t now_ns) {
    return port->ops->rx_burst(port, now_ns, packets, PACKET_BURST);
}

static uint32_t their_datagram(uint8_t *frame, const uint8_t *our_mac, const char *text) {
    memcpy(frame + NET_HEADERS_BYTES, text, strlen(text));
    return net_build_udp(&them, our_mac, wire_endpoint_encode(US, 7000), (uint32_t)strlen(text),
                         NET_CHECKSUM_FULL, frame);
}

static int open_port(void **state) {
    (void)state;
    char error[256] = "";
    if (!ring_devices_open(1, WIRE, false)) return -1;
    struct port_dpdk_options options = {.endpoint = wire_endpoint_encode(US, 7000),
                                        .eal = RING_DEVICES_EAL,
                                        .device = RING_DEVICES_NAME "0",
                                        .prefix_length = 16,
                                        .gateway = 0x0a4d00feu};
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
                                        .eal = RING_DEVICES_EAL,
                                        .device = "net_nothing0"};
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "net_nothing0"));
    assert_non_null(strstr(error, "It found: net_ring_link0"));
    options.eal = "--no-huge -m 32";
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "other EAL arguments"));
    options.endpoint = 7000;
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "address"));
    options.endpoint = wire_endpoint_encode(US, 0);
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "port number"));
}

// This test must be the first: the port has not announced its address yet.
static void says_where_it_is(void **state) {
    (void)state;
    uint8_t frame[2048];
    struct net_parsed parsed;
    for (uint64_t second = 0; second < 5; second++) {
        assert_int_equal(poll_port(second * 1000000000ull), 0);
        assert_int_equal(poll_port(second * 1000000000ull + 1), 0);
        assert_int_equal(ring_receive(0, frame), second < 3 ? 60 : 0);
        if (second >= 3) continue;
        assert_int_equal(net_parse(&them, frame, 60, 0, &parsed), NET_ARP_NEWS);
        assert_int_equal(parsed.source_address, US);
        assert_int_equal(ring_receive(0, frame), 0);
    }
    assert_int_equal(counted(PORT_COUNT_ARP_SENT), 3);
}

// This test must be the second: the port does not know its neighbour yet.
static void unresolved_asks_once_then_sends(void **state) {
    (void)state;
    uint8_t frame[2048];
    for (uint32_t i = 0; i < 3; i++) {
        packets[i]->endpoint = wire_endpoint_encode(THEM, 9000);
        packets[i]->length = 100;
    }
    assert_int_equal(port->ops->tx_burst(port, 1, packets, 3), 3);
    assert_int_equal(counted(PORT_COUNT_TX_AWAITED_ARP), 3);
    assert_int_equal(counted(PORT_COUNT_ARP_SENT), 1);
    assert_int_equal(ring_receive(0, frame), 60);
    struct net_parsed parsed;
    assert_int_equal(net_parse(&them, frame, 60, 0, &parsed), NET_ARP_REQUEST);
    uint8_t reply[NET_FRAME_MIN];
    ring_send(0, reply, net_build_arp_reply(&them, &parsed, reply));
    assert_int_equal(poll_port(2), 0);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(ring_receive(0, frame), 142);
        assert_memory_equal(frame, their_mac, 6);
        assert_int_equal(net_parse(&them, frame, 142, 0, &parsed), NET_DATAGRAM);
        assert_int_equal(parsed.payload_length, 100);
    }
    assert_int_equal(counted(PORT_COUNT_TX_PACKETS), 3);
    assert_int_equal(counted(PORT_COUNT_TX_BYTES), 300);
    assert_int_equal(counted(PORT_COUNT_TX_DROP_UNRESOLVED), 0);
}

static void our_mac(uint8_t mac[6]) {
    uint8_t frame[2048];
    struct net_parsed parsed;
    ring_send(0, frame, net_build_arp_request(&them, US, frame));
    assert_int_equal(poll_port(4), 0);
    assert_int_equal(ring_receive(0, frame), 60);
    assert_int_equal(net_parse(&them, frame, 60, 0, &parsed), NET_ARP_NEWS);
    assert_int_equal(parsed.source_address, US);
    memcpy(mac, parsed.source_mac, 6);
}

static void answers_arp_and_learns_the_asker(void **state) {
    (void)state;
    uint8_t mac[6];
    our_mac(mac);
    assert_int_equal(mac[0], 2); // rings have no MAC, so the port makes one from its address
    assert_int_equal(counted(PORT_COUNT_ARP_REQUESTS), 1);
}

static void delivers_good_ones_out_of_a_mixed_burst(void **state) {
    (void)state;
    uint8_t mac[6];
    uint8_t frame[2048];
    our_mac(mac);
    uint32_t length = their_datagram(frame, mac, "first datagram, long enough");
    ring_send(0, frame, length);
    frame[50] ^= 1; // damaged
    ring_send(0, frame, length);
    ring_send(0, frame, 20); // cut
    frame[0] ^= 2;           // not ours
    ring_send(0, frame, length);
    ring_send(0, frame, their_datagram(frame, mac, "second"));
    assert_int_equal(poll_port(77), 2);
    assert_int_equal(packets[0]->length, 27);
    assert_memory_equal(packets[0]->data, "first datagram, long enough", 27);
    assert_memory_equal(packets[1]->data, "second", 6);
    assert_true(packets[1]->endpoint == wire_endpoint_encode(THEM, 9000));
    assert_int_equal(counted(PORT_COUNT_RX_DROP_CHECKSUM), 1);
    assert_int_equal(counted(PORT_COUNT_RX_DROP_SHORT), 1);
    assert_int_equal(counted(PORT_COUNT_RX_DROP_OTHER), 1);
    assert_int_equal(counted(PORT_COUNT_RX_PACKETS), 2);
    assert_int_equal(counted(PORT_COUNT_RX_BYTES), 33);
}

static uint32_t send_burst(uint64_t now_ns, uint16_t to_node, uint16_t length, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        *packets[i] = (struct packet){wire_endpoint_encode(THEM, 9000), length, .to_node = to_node};
    return port->ops->tx_burst(port, now_ns, packets, count);
}

static void frames_wait_for_a_full_device_and_members_go_first(void **state) {
    uint8_t frame[2048];
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(port->ops->is_congested(port, 5), i >= 2);
        assert_int_equal(send_burst(5, 0, 100, PACKET_BURST), PACKET_BURST);
    }
    assert_int_equal(send_burst(5, 2, 200, 1) + send_burst(5, 2, 300, 1), 2);
    for (uint32_t i = 0; i < 4 * PACKET_BURST + 2; i++) {
        assert_int_equal(ring_receive(0, frame), i == WIRE - 1 ? 242 : i == WIRE ? 342 : 142);
        poll_port(5);
    }
    assert_false(port->ops->is_congested(port, 5));
    assert_int_equal(counted(PORT_COUNT_TX_DROP_FULL), 0);
}

static void a_stuck_device_drops_and_counts(void **state) {
    uint32_t taken = 0;
    for (uint32_t i = 0; i < 6; i++) taken += send_burst(5, 0, WIRE_FRAME_MAX, PACKET_BURST);
    assert_int_equal(taken, WIRE - 1 + DPDK_ORDINARY_MAX);
    assert_int_equal(send_burst(5, 2, 100, 1), 1);
    assert_true(port->ops->is_congested(port, DPDK_STUCK_NS));
    assert_false(port->ops->is_congested(port, 5 + DPDK_STUCK_NS));
    send_burst(6 + DPDK_STUCK_NS, 0, 100, 1);
    assert_false(port->ops->is_congested(port, 6 + DPDK_STUCK_NS));
    assert_int_equal(counted(PORT_COUNT_TX_DROP_FULL), 6 * PACKET_BURST + 2 - (WIRE - 1));
}

static void off_subnet_goes_to_the_gateway(void **state) {
    (void)state;
    uint8_t frame[2048];
    packets[0]->endpoint = wire_endpoint_encode(0x08080808u, 53);
    packets[0]->length = 8;
    assert_int_equal(port->ops->tx_burst(port, 6, packets, 1), 1);
    assert_int_equal(ring_receive(0, frame), 60);
    assert_memory_equal(frame + 38, "\x0a\x4d\x00\xfe", 4);
    packets[0]->endpoint = wire_endpoint_encode(US, 7000); // ourselves
    assert_int_equal(port->ops->tx_burst(port, 6, packets, 1), 0);
    assert_int_equal(counted(PORT_COUNT_TX_ERRORS), 1);
}

static void a_burst_of_arp_is_answered_in_full(void **state) {
    (void)state;
    uint8_t frame[2048];
    uint32_t length = net_build_arp_request(&them, US, frame);
    for (uint32_t i = 0; i < PACKET_BURST; i++) ring_send(0, frame, length);
    assert_int_equal(poll_port(8), 0);
    assert_int_equal(counted(PORT_COUNT_ARP_REQUESTS), PACKET_BURST);
    uint32_t answers = 0;
    while (ring_receive(0, frame) != 0) answers++;
    assert_int_equal(answers, PACKET_BURST);
}

static void a_datagram_for_a_host_that_is_off_ends(void **state) {
    poll_port(100 * SECOND_NS);
    ring_devices_clear(port);
    *packets[0] = (struct packet){.endpoint = wire_endpoint_encode(THEM + 1, 9000)};
    port->ops->tx_burst(port, 100 * SECOND_NS, packets, 1);
    for (uint64_t ns = 0; ns < NET_PENDING_NS; ns += 50 * MS_NS) poll_port(100 * SECOND_NS + ns);
    assert_int_equal(counted(PORT_COUNT_ARP_SENT), 4);
    assert_int_equal(counted(PORT_COUNT_TX_DROP_UNRESOLVED), 0);
    poll_port(100 * SECOND_NS + NET_PENDING_NS);
    assert_int_equal(counted(PORT_COUNT_TX_DROP_UNRESOLVED), 1);
}

static void hear_hosts(uint32_t count, uint64_t now_ns) {
    uint8_t frame[2048];
    struct net_host host = them;
    for (host.address = US + 256; host.address < US + 256 + count; host.address++) {
        ring_send(0, frame, net_build_arp_request(&host, US, frame));
        poll_port(now_ns);
        ring_receive(0, frame);
    }
    poll_port(now_ns + SECOND_NS);
}

static void the_table_grows_with_the_limits(void **state) {
    hear_hosts(1030, 200 * SECOND_NS);
    assert_int_equal(counted(PORT_COUNT_NEIGHBOUR_EVICTIONS), 6);
    port->ops->grow(port, 2000);
    hear_hosts(2000, 202 * SECOND_NS);
    assert_int_equal(counted(PORT_COUNT_NEIGHBOUR_EVICTIONS), 6);
}

static void *poll_elsewhere(void *argument) {
    uint32_t *got = argument;
    *got = poll_port(9);
    return NULL;
}

static void a_plain_thread_may_poll(void **state) {
    (void)state;
    uint8_t mac[6];
    uint8_t frame[2048];
    our_mac(mac);
    ring_send(0, frame, their_datagram(frame, mac, "hello"));
    uint32_t got = 0;
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, poll_elsewhere, &got), 0);
    pthread_join(thread, NULL);
    assert_int_equal(got, 1);
}

SUITE(port_dpdk) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(says_where_it_is, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(unresolved_asks_once_then_sends, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(frames_wait_for_a_full_device_and_members_go_first, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(a_stuck_device_drops_and_counts, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(delivers_good_ones_out_of_a_mixed_burst, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(answers_arp_and_learns_the_asker, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(a_burst_of_arp_is_answered_in_full, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(off_subnet_goes_to_the_gateway, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(a_plain_thread_may_poll, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(a_datagram_for_a_host_that_is_off_ends, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(the_table_grows_with_the_limits, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(opening_names_what_is_wrong, clear, all_mbufs_are_home),
    };
    return cmocka_run_group_tests(tests, open_port, close_port);
}
