// The ports of two groups on one device with two queues. The device puts frames into any queue. The
// worst bugs are a frame that reaches no group because it was in the wrong queue, and a buffer that
// two ports free.
#include <stdatomic.h>
#include <string.h>

#include <rte_eth_ring.h>

#include "dpdk_share.h"
#include "net_frame.h"
#include "ring_devices.h"
#include "suite.h"

#define GROUPS 2u
#define US     0x0a4d0001u
#define THEM   0x0a4d0002u
#define S      1000000000ull

static struct port *ports[GROUPS];
static struct net_host them = {.address = THEM, .port = 9000, .mac = {2, 0, 0, 0, 0, 2}};
static uint8_t our_mac[NET_MAC_BYTES];

static uint64_t counted(uint32_t group, enum port_counter counter) {
    return atomic_load(&ports[group]->counters[counter]);
}

static uint32_t poll_port(uint32_t group) {
    return ports[group]->ops->rx_burst(ports[group], 10 * S, packets, PACKET_BURST);
}

static void send_datagram(uint32_t queue, uint16_t port) {
    uint8_t frame[2048];
    memcpy(frame + NET_HEADERS_BYTES, "hello", 5);
    ring_send(
        queue, frame,
        net_build_udp(&them, our_mac, wire_endpoint_encode(US, port), 5, NET_CHECKSUM_FULL, frame));
}

static int open_ports(void **state) {
    (void)state;
    char error[256] = "";
    if (!ring_devices_open(GROUPS, 1024, true)) return -1;
    for (uint32_t i = 0; i < GROUPS; i++) {
        struct port_dpdk_options options = {.endpoint =
                                                wire_endpoint_encode(US, (uint16_t)(7000 + i)),
                                            .eal = RING_DEVICES_EAL,
                                            .groups = GROUPS,
                                            .group = i,
                                            .first = ports[0]};
        ports[i] = port_dpdk_open(&options, error);
        if (ports[i] == NULL) print_error("%s\n", error);
        if (ports[i] == NULL) return -1;
    }
    return 0;
}

static int close_ports(void **state) {
    (void)state;
    for (uint32_t i = GROUPS; i-- > 0;) ports[i]->ops->close(ports[i]);
    ring_devices_close();
    return 0;
}

static int clear(void **state) {
    (void)state;
    for (uint32_t i = 0; i < GROUPS; i++) ring_devices_clear(ports[i]);
    return 0;
}

static int all_mbufs_are_home(void **state) {
    (void)state;
    ring_devices_check();
    return 0;
}

// This test must be the first. One port announces the address, and an ARP request gets one reply.
static void they_are_one_host(void **state) {
    (void)state;
    uint8_t frame[2048];
    struct net_parsed parsed;
    for (uint32_t i = 0; i < GROUPS; i++) assert_int_equal(poll_port(i), 0);
    assert_int_equal(ring_receive(0, frame), 60);
    assert_int_equal(net_parse(&them, frame, 60, 0, &parsed), NET_ARP_NEWS);
    memcpy(our_mac, parsed.source_mac, NET_MAC_BYTES);
    assert_int_equal(ring_receive(1, frame), 0);
    ring_send(1, frame, net_build_arp_request(&them, US, frame));
    for (uint32_t i = 0; i < 2 * GROUPS; i++) assert_int_equal(poll_port(i % GROUPS), 0);
    assert_int_equal(ring_receive(1, frame), 60);
    assert_int_equal(ring_receive(0, frame) + ring_receive(1, frame), 0);
}

static void frames_find_their_group(void **state) {
    (void)state;
    for (uint32_t queue = 0; queue < GROUPS; queue++)
        for (uint32_t group = 0; group < GROUPS; group++) {
            clear(NULL);
            send_datagram(queue, (uint16_t)(7000 + group));
            uint32_t other = 1 - group;
            assert_int_equal(poll_port(other), 0);
            assert_int_equal(poll_port(group), 1);
            assert_true(packets[0]->endpoint == wire_endpoint_encode(THEM, 9000));
            assert_memory_equal(packets[0]->data, "hello", 5);
            assert_int_equal(counted(other, PORT_COUNT_RX_PASSED), queue == other);
            assert_int_equal(counted(group, PORT_COUNT_RX_PACKETS), 1);
            assert_int_equal(poll_port(group) + poll_port(other), 0);
        }
}

static void ports_of_no_group_are_dropped(void **state) {
    (void)state;
    send_datagram(0, 7002);
    send_datagram(1, 6999);
    assert_int_equal(poll_port(0) + poll_port(1), 0);
    assert_int_equal(counted(0, PORT_COUNT_RX_DROP_OTHER), 1);
    assert_int_equal(counted(1, PORT_COUNT_RX_DROP_OTHER), 1);
}

static uint32_t send_from(uint32_t group, uint32_t address) {
    packets[0]->endpoint = wire_endpoint_encode(address, 9000);
    packets[0]->length = 100;
    return ports[group]->ops->tx_burst(ports[group], 10 * S, packets, 1);
}

// The reply to one group's ARP request can arrive in the queue of the other.
static void all_learn_where_a_neighbour_is(void **state) {
    (void)state;
    uint8_t frame[2048];
    struct net_parsed parsed;
    struct net_host new = {.address = THEM + 5, .port = 9000, .mac = {2, 0, 0, 0, 0, 7}};
    assert_int_equal(send_from(1, new.address), 1);
    assert_int_equal(ring_receive(1, frame), 60);
    assert_int_equal(net_parse(&new, frame, 60, 0, &parsed), NET_ARP_REQUEST);
    ring_send(0, frame, net_build_arp_reply(&new, &parsed, frame));
    assert_int_equal(poll_port(0) + poll_port(1), 0);
    assert_int_equal(ring_receive(0, frame), 0); // each group sends on its own queue
    assert_int_equal(ring_receive(1, frame), 142);
    assert_memory_equal(frame, new.mac, NET_MAC_BYTES);
}

// Like a container that has restarted. Its request reaches only one queue.
static void all_learn_a_new_mac_from_a_request(void **state) {
    (void)state;
    uint8_t frame[2048];
    struct net_host moved = {.address = THEM + 5, .port = 9000, .mac = {2, 0, 0, 0, 0, 8}};
    ring_send(0, frame, net_build_arp_request(&moved, US, frame));
    assert_int_equal(poll_port(0) + poll_port(1), 0);
    assert_int_equal(send_from(1, moved.address), 1);
    assert_int_equal(ring_receive(1, frame), 142);
    assert_memory_equal(frame, moved.mac, NET_MAC_BYTES);
}

static void the_groups_share_one_budget_for_arp(void **state) {
    (void)state;
    packets[0]->to_node = 2;
    for (uint32_t i = 0; i < 40; i++) send_from(i % GROUPS, THEM + 100 + i);
    packets[0]->to_node = 0;
    assert_in_range(counted(0, PORT_COUNT_ARP_SENT) + counted(1, PORT_COUNT_ARP_SENT), 5, 10);
    assert_true(counted(1, PORT_COUNT_ARP_POSTPONED) > 0);
}

static void a_group_that_does_not_keep_up_loses_its_own(void **state) {
    (void)state;
    for (uint32_t i = 0; i < DPDK_SHARE_FRAMES + 10; i++) {
        send_datagram(0, 7001);
        if (i % PACKET_BURST == 0) assert_int_equal(poll_port(0), 0);
    }
    send_datagram(0, 7000);
    uint32_t mine = 0;
    for (uint32_t i = 0; i < 3; i++) mine += poll_port(0);
    assert_int_equal(mine, 1);
    assert_int_equal(counted(0, PORT_COUNT_RX_DROP_PASSED), 10);
    uint32_t late = 0;
    for (uint32_t got; (got = poll_port(1)) > 0;) late += got;
    assert_int_equal(late, DPDK_SHARE_FRAMES);
}

static void each_group_needs_a_queue(void **state) {
    (void)state;
    char error[256] = "";
    struct rte_ring *ring = rte_ring_create("spare", 16, SOCKET_ID_ANY, 0), *two[] = {ring, ring};
    assert_true(rte_eth_from_rings("spare", two, 2, two, 2, 0) >= 0);
    struct port_dpdk_options options = {.endpoint = wire_endpoint_encode(US, 7100),
                                        .eal = RING_DEVICES_EAL,
                                        .device = "net_ring_spare",
                                        .groups = 3};
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "has 2 send queues, and each of 3 groups needs one"));
}

SUITE(port_groups) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(they_are_one_host, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(frames_find_their_group, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(ports_of_no_group_are_dropped, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(all_learn_where_a_neighbour_is, clear, all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(all_learn_a_new_mac_from_a_request, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(the_groups_share_one_budget_for_arp, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(a_group_that_does_not_keep_up_loses_its_own, clear,
                                        all_mbufs_are_home),
        cmocka_unit_test_setup_teardown(each_group_needs_a_queue, clear, all_mbufs_are_home),
    };
    return cmocka_run_group_tests(tests, open_ports, close_ports);
}
