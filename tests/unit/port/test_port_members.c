// The receive queue for members, on a ring device that passes for a card of iavf, and follows flow
// rules. The worst bug: a member's datagrams go to a queue that nobody polls.
#include <string.h>

#include <rte_dev.h>
#include <rte_flow.h>

#include "dpdk_device.h"
#include "ring_devices.h"

#define US     0x0a4d0001u
#define MEMBER 0x0a4d0002u
#define CLIENT 0x0a4d0009u

static struct port *port;
static uint64_t now_ns;
static char said[PORT_TEXT_BYTES], probed[64];
static bool refuses_rules;
static uint32_t removals;
static struct rule {
    uint64_t sender; // 0: free
    uint16_t queue;
} rules[4];

#define WRAP(name) __typeof__(name) __wrap_##name
WRAP(rte_eth_dev_info_get), __real_rte_eth_dev_info_get;
WRAP(rte_flow_create);
WRAP(rte_flow_destroy);
WRAP(rte_eth_dev_close);
WRAP(rte_dev_remove);
WRAP(rte_dev_probe);

int __wrap_rte_eth_dev_info_get(uint16_t id, struct rte_eth_dev_info *info) {
    int result = __real_rte_eth_dev_info_get(id, info);
    info->driver_name = "net_iavf";
    return result;
}

struct rte_flow *__wrap_rte_flow_create(uint16_t id, const struct rte_flow_attr *attributes,
                                        const struct rte_flow_item pattern[],
                                        const struct rte_flow_action actions[],
                                        struct rte_flow_error *error) {
    error->message = "no room";
    if (refuses_rules) return NULL;
    const struct rte_flow_item_ipv4 *ip = pattern[2].spec;
    const struct rte_flow_item_udp *udp = pattern[3].spec;
    assert_true(ntohl(ip->hdr.dst_addr) == US && ntohs(udp->hdr.dst_port) == 7000);
    struct rule *rule = rules;
    while (rule->sender != 0) assert_true(++rule < rules + RTE_DIM(rules));
    *rule = (struct rule){wire_endpoint_encode(ntohl(ip->hdr.src_addr), ntohs(udp->hdr.src_port)),
                          ((const struct rte_flow_action_queue *)actions[0].conf)->index};
    return (void *)rule;
}

int __wrap_rte_flow_destroy(uint16_t id, struct rte_flow *flow, struct rte_flow_error *error) {
    *(struct rule *)(void *)flow = (struct rule){0};
    return 0;
}

int __wrap_rte_eth_dev_close(uint16_t id) {
    return 0;
}

int __wrap_rte_dev_remove(struct rte_device *device) {
    removals++;
    return 0;
}

int __wrap_rte_dev_probe(const char *arguments) {
    snprintf(probed, sizeof probed, "%s", arguments);
    return 0;
}

static void run_slow_task(void) {
    now_ns += SECOND_NS;
    while (port->ops->watch(port, now_ns, said) != LEVEL_NONE) continue;
}

static uint16_t queue_of(uint32_t address) {
    for (const struct rule *rule = rules; rule < rules + RTE_DIM(rules); rule++)
        if (rule->sender == wire_endpoint_encode(address, 7000)) return rule->queue;
    return 0;
}

static void arrive(uint32_t address) {
    uint8_t frame[2048] = {0};
    struct rte_ether_addr ours = {{2, 0, 0x0a, 0x4d, 0, 1}};
    const struct net_host sender = {address, 7000, {2, 0, 0, 0, 0, 2}};
    ring_send(queue_of(address), frame,
              net_build_udp(&sender, ours.addr_bytes, port->endpoint, 8, NET_CHECKSUM_FULL, frame));
}

static void send_to_node(uint16_t id, uint32_t address) {
    *packets[0] = (struct packet){wire_endpoint_encode(address, 7000), .to_node = id};
    port->ops->tx_burst(port, now_ns, packets, 1);
    run_slow_task();
}

static int open_port(void **state) {
    char error[256];
    const struct port_member members[] = {
        {1, wire_endpoint_encode(US, 7000)}, {2, wire_endpoint_encode(MEMBER, 7000)}, {3}};
    const struct port_dpdk_options options = {members[0].endpoint, RING_DEVICES_EAL,
                                              .members = members, .member_count = 3};
    if (!ring_devices_open(2, 256, true) || (port = port_dpdk_open(&options, error)) == NULL)
        return -1;
    ring_devices_clear(port);
    run_slow_task();
    return 0;
}

static int close_port(void **state) {
    port->ops->close(port);
    ring_devices_close();
    return 0;
}

static void a_member_passes_a_full_queue_of_clients(void **state) {
    for (uint32_t i = 0; i < 255; i++) arrive(CLIENT);
    arrive(MEMBER);
    assert_int_equal(port->ops->rx_burst(port, now_ns, packets, 1), 1);
    assert_true(packets[0]->endpoint == wire_endpoint_encode(MEMBER, 7000));
    uint32_t others = 0;
    for (uint32_t got; (got = port->ops->rx_burst(port, now_ns, packets, PACKET_BURST)) > 0;)
        others += got;
    assert_int_equal(others, 255);
    assert_int_equal(port->counters[PORT_COUNT_RX_MEMBER_QUEUE], 1);
    ring_devices_check();
}

static void rules_follow_new_and_moved_members(void **state) {
    send_to_node(7, MEMBER + 1);
    assert_true(queue_of(MEMBER) == 1 && queue_of(MEMBER + 1) == 1);
    send_to_node(7, MEMBER + 2);
    assert_true(queue_of(MEMBER + 1) == 0 && queue_of(MEMBER + 2) == 1);
}

static void a_refused_rule_is_logged_and_loses_nothing(void **state) {
    refuses_rules = true;
    send_to_node(8, MEMBER + 3);
    assert_non_null(strstr(said, "refuses a flow rule (no room)"));
    arrive(MEMBER + 3);
    assert_int_equal(port->ops->rx_burst(port, now_ns, packets, PACKET_BURST), 1);
}

static void iavf_is_told_to_report_its_resets(void **state) {
    char error[256];
    assert_true(dpdk_devices_report_resets(&(uint16_t){0}, 1, error));
    assert_int_equal(removals, 1);
    assert_non_null(strstr(probed, "net_ring_link0,auto_reset=0"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_passes_a_full_queue_of_clients),
        cmocka_unit_test(rules_follow_new_and_moved_members),
        cmocka_unit_test(a_refused_rule_is_logged_and_loses_nothing),
        cmocka_unit_test(iavf_is_told_to_report_its_resets),
    };
    return cmocka_run_group_tests(tests, open_port, close_port);
}
