// libconclave-dpdk on a queue of the program. The device is made of rings. At their other end, this
// test plays the network: it passes datagrams to and from a real cluster through sockets.
#include <arpa/inet.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <rte_ethdev.h>

#include "conclave/dpdk.h"
#include "live.h"
#include "net_frame.h"
#include "ring_devices.h"

#define CLIENT     0x0a000009u // 10.0.0.9
#define FIRST_PORT 7200u
#define HANDLES    3u
#define INBOX      512u

static struct net_host nodes = {
    .address = INADDR_LOOPBACK, .more_ports = UINT16_MAX, .mac = {2, 0, 0, 0, 0, 1}};
static struct rte_ether_addr client_mac;
static int sockets[HANDLES]; // one for each UDP port of the client
static bool connected;       // the test plays the network
static struct conclave_dpdk_queue queue;
static struct conclave_options options;
static conclave_dpdk_t *dpdk;
static char error[CONCLAVE_ERROR_BYTES];
static uint16_t others[64]; // UDP ports of the frames that were left to the program; ARP: 0
static uint32_t other_count;
static uint8_t dscp; // of the client's last datagram

// ---------------------------------------------------------------- the network and the program

static void send_to_client(uint16_t from, uint32_t address, uint32_t port, const void *bytes,
                           uint32_t length) {
    uint8_t frame[2048];
    struct net_host node = nodes;
    node.port = from;
    memcpy(frame + net_headers_bytes(&node), bytes, length);
    ring_send(0, frame,
              net_build_udp(&node, client_mac.addr_bytes,
                            wire_endpoint_encode(address, (uint16_t)port), length,
                            NET_CHECKSUM_FULL, frame));
}

static void pass_requests(void) {
    uint8_t frame[2048], reply[NET_FRAME_MIN + NET_VLAN_BYTES];
    struct net_parsed parsed;
    for (uint32_t length; (length = ring_receive(0, frame)) > 0;) {
        enum net_verdict verdict = net_parse(&nodes, frame, length, 0, &parsed);
        if (verdict == NET_ARP_REQUEST)
            ring_send(0, reply, net_build_arp_reply(&nodes, &parsed, reply));
        if (verdict != NET_DATAGRAM) continue;
        dscp = frame[net_ethernet_bytes(&nodes) + 1] >> 2;
        assert_in_range(parsed.source_port, FIRST_PORT, FIRST_PORT + HANDLES - 1);
        struct sockaddr_in to = {AF_INET, htons(parsed.port_offset), {htonl(INADDR_LOOPBACK)}};
        (void)sendto(sockets[parsed.source_port - FIRST_PORT], parsed.payload,
                     parsed.payload_length, 0, (struct sockaddr *)&to, sizeof to);
    }
}

static void pass_replies(void) {
    for (uint32_t i = 0; i < HANDLES; i++) {
        uint8_t bytes[WIRE_FRAME_MAX];
        struct sockaddr_in from = {0};
        socklen_t size = sizeof from;
        ssize_t got = recvfrom(sockets[i], bytes, sizeof bytes, 0, (struct sockaddr *)&from, &size);
        if (got > 0)
            send_to_client(ntohs(from.sin_port), CLIENT, FIRST_PORT + i, bytes, (uint32_t)got);
    }
}

static void poll_queue(void *context) {
    if (connected) {
        pass_requests();
        pass_replies();
    }
    struct rte_mbuf *frames[32];
    uint16_t count = conclave_dpdk_input(dpdk, frames, rte_eth_rx_burst(0, 0, frames, 32));
    for (uint16_t i = 0; i < count; i++) {
        others[other_count++ % RTE_DIM(others)] =
            net_udp_port(rte_pktmbuf_mtod(frames[i], uint8_t *), frames[i]->data_len);
    }
    rte_pktmbuf_free_bulk(frames, count);
}

static int start_device(void **state) {
    if (live_start(state) != 0 || !ring_devices_open(1, 256, true)) return -1;
    options = (struct conclave_options){
        .endpoints = live_endpoints(), .name = "{a}", .timeout_ms = 20000};
    queue.poll = poll_queue;
    queue.pool =
        rte_pktmbuf_pool_create("conclave_port_0", 511, 0, 0, RTE_MBUF_DEFAULT_BUF_SIZE, 0);
    client_mac = (struct rte_ether_addr){{2, 0, 10, 0, 0, 9}}; // made from the address
    return rte_eth_dev_configure(0, 1, 1, &(struct rte_eth_conf){0}) ||
           rte_eth_rx_queue_setup(0, 0, 256, 0, NULL, queue.pool) ||
           rte_eth_tx_queue_setup(0, 0, 256, 0, NULL) || rte_eth_dev_start(0);
}

static int start_port(void **state) {
    for (uint32_t i = 0; i < HANDLES; i++)
        sockets[i] = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    connected = true;
    other_count = 0;
    struct conclave_dpdk_options port = {
        .address = "10.0.0.9", .handles = HANDLES, .yield = true, .queue = &queue};
    return (int)conclave_dpdk_start(&port, &dpdk, NULL);
}

// The next test also shows that the device still works.
static int stop_port(void **state) {
    conclave_dpdk_stop(dpdk);
    for (uint32_t i = 0; i < HANDLES; i++) (void)close(sockets[i]);
    ring_devices_check();
    return 0;
}

static conclave_t *open_handle(void) {
    conclave_t *handle;
    ok(conclave_dpdk_open(dpdk, &options, &handle, NULL));
    return handle;
}

static uint64_t counter(const char *name) {
    uint32_t i = 0;
    while (strcmp(conclave_dpdk_counter_name(i), name) != 0) i++;
    return conclave_dpdk_counter(dpdk, i);
}

// ---------------------------------------------------------------- tests

static void count_event(void *context, const struct conclave_event *event) {
    ++*(int *)context;
}

static void test_handles_share_a_port(void **state) {
    conclave_t *a = open_handle(), *b = open_handle();
    int events = 0;
    struct conclave_grant grant;
    ok(live_lock(a, "{a}lock", live_lease(a, 600000), 0, &grant));
    is(CONCLAVE_WOULD_BLOCK, live_lock(b, "{a}lock", live_lease(b, 600000), 0, NULL));
    struct conclave_watch watch = {.space = CONCLAVE_SPACE_KEY,
                                   .name = "{a}latch",
                                   .from = grant.token,
                                   .on_event = count_event,
                                   .context = &events};
    ok(conclave_watch_open(b, &watch, NULL));
    ok(conclave_latch_set(a, "{a}latch", 1));
    is(CONCLAVE_WAIT_TIMEOUT, conclave_latch_wait(b, "{a}latch", 10));
    ok(conclave_latch_count_down(a, "{a}latch", NULL));
    ok(conclave_latch_wait(b, "{a}latch", 10));
    soon(b, events == 2);
    conclave_close(a);
    conclave_close(b);
}

static void test_each_group_gets_a_handle(void **state) {
    conclave_handles_t *all, *more;
    ok(conclave_dpdk_handles_open(dpdk, &options, &all, NULL));
    for (char name[] = "a"; name[0] <= 'h'; name[0]++)
        ok(conclave_add(conclave_handles_for(all, name), name, 1, NULL));
    is(CONCLAVE_LIMIT, conclave_dpdk_handles_open(dpdk, &options, &more, error));
    assert_non_null(strstr(error, "All 3 handles"));
    conclave_close(open_handle()); // the failed call has freed its UDP port
    conclave_handles_close(all);
}

static void test_other_traffic_stays_with_the_program(void **state) {
    uint8_t frame[NET_FRAME_MIN];
    connected = false;
    send_to_client(1, CLIENT, FIRST_PORT - 1, "x", 1);
    send_to_client(1, CLIENT, FIRST_PORT, "x", 1);
    send_to_client(1, CLIENT + 1, FIRST_PORT + 1, "x", 1);
    ring_send(0, frame, net_build_arp_request(&nodes, CLIENT, frame));
    send_to_client(1, CLIENT, FIRST_PORT + HANDLES - 1, "x", 1);
    send_to_client(1, CLIENT, FIRST_PORT + HANDLES, "x", 1);
    poll_queue(NULL);
    const uint16_t expected[] = {FIRST_PORT - 1, FIRST_PORT + 1, 0, FIRST_PORT + HANDLES};
    assert_int_equal(other_count, RTE_DIM(expected));
    assert_memory_equal(others, expected, sizeof expected);
    assert_int_equal(counter("arp_requests"), 1);
    assert_int_equal(counter("rx_drop_other"), 2); // for UDP ports without a handle

    conclave_t *handle = open_handle();
    send_to_client(1, CLIENT, 53, "x", 1);
    conclave_process(handle);
    assert_int_equal(others[RTE_DIM(expected)], 53);
    conclave_close(handle);
}

static void test_an_idle_handle_fills_only_its_own_inbox(void **state) {
    conclave_t *idle = open_handle(), *busy = open_handle();
    for (uint32_t i = 0; i < INBOX + 5; i++) {
        send_to_client(1, CLIENT, FIRST_PORT, "x", 1);
        poll_queue(NULL);
    }
    ok(conclave_add(busy, "{a}sum", 1, NULL));
    assert_int_equal(counter("rx_drop_overrun"), 5);
    ok(conclave_add(idle, "{a}sum", 1, NULL));
    conclave_close(idle);
    conclave_close(busy);
}

static void test_the_first_datagram_waits_for_arp(void **state) {
    conclave_t *handle = open_handle(), *other = open_handle();
    ok(live_get_start(handle, "{a}", NULL, NULL));
    assert_int_equal(counter("arp_sent"), 1);
    assert_int_equal(counter("tx_packets") + counter("tx_drop_unresolved"), 0);
    conclave_process(other); // so the request is not retried; only a stalled test drops it
    assert_true(counter("tx_packets") + counter("tx_drop_unresolved") > 0);
    conclave_close(handle);
    conclave_close(other);
}

static void test_a_child_process_leaves_the_port_alone(void **state) {
    conclave_t *handle = open_handle(), *other;
    ok(conclave_add(handle, "{a}forked", 1, NULL));
    uint64_t sent = counter("tx_packets");
    pid_t child = fork();
    if (child == 0) {
        (void)live_get_start(handle, "{a}", NULL, NULL);
        conclave_pump(handle, 1);
        bool refused = strstr(conclave_problem(handle), "parent process") &&
                       conclave_dpdk_open(dpdk, &options, &other, NULL) == CONCLAVE_BAD_REQUEST;
        conclave_close(handle);
        _exit(refused && counter("tx_packets") == sent ? 0 : 1);
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    ok(conclave_add(handle, "{a}forked", 1, NULL));
    conclave_close(handle);
}

static void test_a_stopped_port_serves_its_last_handle(void **state) {
    conclave_t *handle = open_handle();
    conclave_dpdk_stop(dpdk);
    ok(conclave_add(handle, "{a}last", 1, NULL));
    conclave_close(handle);
    dpdk = NULL;
}

// The nodes take only frames of their VLAN. Returns the DSCP that they have seen.
static uint8_t lease_with(size_t size) {
    const struct conclave_dpdk_options port = {.address = "10.0.0.9",
                                               .handles = HANDLES,
                                               .yield = true,
                                               .queue = &queue,
                                               .size = size,
                                               .vlan = 7,
                                               .dscp = 46};
    conclave_dpdk_stop(dpdk);
    pass_requests();
    nodes.vlan = port.vlan;
    ok(conclave_dpdk_start(&port, &dpdk, NULL));
    conclave_t *handle = open_handle();
    live_lease(handle, 600000);
    conclave_close(handle);
    nodes.vlan = 0;
    return dscp;
}

static void test_vlan_and_dscp_count(void **state) {
    assert_int_equal(lease_with(0), 46);
    assert_int_equal(lease_with(sizeof(struct conclave_dpdk_options)), 46);
}

static void test_wrong_options_are_explained(void **state) {
    struct conclave_dpdk_queue no_poll = {.pool = queue.pool}, no_queue = queue, small = queue;
    no_queue.tx_queue = 1;
    small.pool = rte_pktmbuf_pool_create("small", 7, 0, 0, 1024, 0);
    const struct {
        struct conclave_dpdk_options options;
        const char *words;
    } cases[] = {
        {{NULL}, "address of its own"},
        {{"0.0.0.0"}, "is not valid"},
        {{"224.0.0.1"}, "is not valid"},
        {{"10.0.0.9/33"}, "is not valid"},
        {{"10.0.0.9:0"}, "is not valid"},
        {{"10.0.0.9:7200/24"}, "is not valid"},
        {{"10.0.0.9:65521"}, "at most 65520"},
        {{"10.0.0.9", .handles = 4097}, "at most 4096"},
        {{"10.0.0.9", "10.0.0.1"}, "needs a subnet"},
        {{"10.0.0.9/24", "router"}, "Gateway 'router'"},
        {{"10.0.0.9/24", "10.0.1.1"}, "this subnet"},
        {{"10.0.0.9/24:65520", "10.0.0.1"}, "EAL arguments or a queue"},
        {{"10.0.0.9", .eal = "", .queue = &queue}, "leave out eal"},
        {{"10.0.0.9", .vlan = 4095}, "VLAN 4095 does not exist"},
        {{"10.0.0.9", .dscp = 64}, "DSCP 64 does not exist"},
        {{"10.0.0.9", .rx_descriptors = 1000}, "a power of two"},
        {{"10.0.0.9", .rx_descriptors = 65536}, "a power of two"},
        {{"10.0.0.9", .queue = &queue, .take_over = true}, "leave out take_over"},
        {{"10.0.0.9", .queue = &no_poll}, "poll function"},
        {{"10.0.0.9", .queue = &no_queue}, "send queue 1"},
        {{"10.0.0.9", .queue = &small}, "The pool's buffers are too small"},
        {{"10.0.0.9", .eal = RING_DEVICES_EAL, .device = "x"}, "Correct option device"},
    };
    for (size_t i = 0; i < RTE_DIM(cases); i++) {
        assert_int_not_equal(conclave_dpdk_start(&cases[i].options, &dpdk, error), CONCLAVE_OK);
        assert_null(dpdk);
        if (!strstr(error, cases[i].words)) fail_msg("case %zu: %s", i, error);
    }
}

static uint32_t yields;

int sched_yield(void) {
    yields++;
    return 0;
}

static void test_idle_handles_yield_once_for_all(void **state) {
    conclave_t *handles[HANDLES];
    for (uint32_t i = 0; i < HANDLES; i++) handles[i] = open_handle();
    connected = false;
    yields = 0;
    for (uint32_t i = 0; i < 100 * HANDLES; i++) conclave_process(handles[i % HANDLES]);
    assert_in_range(yields, 1, 101);
    connected = true;
    for (uint32_t i = 0; i < HANDLES; i++) conclave_close(handles[i]);
}

#define WITH_PORT(test) cmocka_unit_test_setup_teardown(test, start_port, stop_port)

int main(int argc, char **argv) {
    live_conclave = argv[1];
    live_groups = 2;
    const struct CMUnitTest tests[] = {
        WITH_PORT(test_other_traffic_stays_with_the_program),
        WITH_PORT(test_handles_share_a_port),
        WITH_PORT(test_idle_handles_yield_once_for_all),
        WITH_PORT(test_each_group_gets_a_handle),
        WITH_PORT(test_an_idle_handle_fills_only_its_own_inbox),
        WITH_PORT(test_the_first_datagram_waits_for_arp),
        WITH_PORT(test_a_child_process_leaves_the_port_alone),
        WITH_PORT(test_a_stopped_port_serves_its_last_handle),
        WITH_PORT(test_vlan_and_dscp_count),
        cmocka_unit_test(test_wrong_options_are_explained),
    };
    return cmocka_run_group_tests(tests, start_device, live_stop);
}
