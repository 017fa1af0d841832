// What the DPDK port asks of a driver, and what it does with the driver's counters and events. net_ring
// has none of these, so the linker replaces the calls. The worst bug: a card stays deaf after its driver
// has repaired it.
//
// A port ends only once, so the argument chooses how: "hangs", "fails" or "closes".
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include <rte_ethdev.h>
#include <rte_flow.h>

#include "base.h"
#include "names.h"
#include "ring_devices.h"

static struct port *port;
static uint64_t now_ns;
static char said[PORT_TEXT_BYTES];                     // the last line for the log
static struct rte_eth_stats stats = {.imissed = 1000}; // from before the start
static const char *ending;
static uint32_t readings, dropping_queues, flow_rules, multicast_lists;

#define REAL(name) __typeof__(name) __real_##name
#define WRAP(name) __typeof__(name) __wrap_##name
WRAP(rte_eth_stats_get);
WRAP(rte_flow_create);
WRAP(rte_eth_dev_set_mc_addr_list);
WRAP(rte_eth_rx_queue_setup);
REAL(rte_eth_rx_queue_setup);

int __wrap_rte_eth_stats_get(uint16_t id, struct rte_eth_stats *out) {
    readings++;
    *out = stats;
    return 0;
}

struct rte_flow *__wrap_rte_flow_create(uint16_t id, const struct rte_flow_attr *attributes,
                                        const struct rte_flow_item pattern[],
                                        const struct rte_flow_action actions[],
                                        struct rte_flow_error *error) {
    flow_rules++;
    return (struct rte_flow *)&flow_rules;
}

int __wrap_rte_eth_dev_set_mc_addr_list(uint16_t id, struct rte_ether_addr *list, uint32_t count) {
    multicast_lists++;
    return 0;
}

int __wrap_rte_eth_rx_queue_setup(uint16_t id, uint16_t queue, uint16_t descriptors,
                                  unsigned socket, const struct rte_eth_rxconf *conf,
                                  struct rte_mempool *pool) {
    dropping_queues += conf != NULL && conf->rx_drop_en;
    return __real_rte_eth_rx_queue_setup(id, queue, descriptors, socket, conf, pool);
}

static void run(uint32_t seconds) {
    said[0] = 0;
    for (uint64_t end_ns = now_ns + seconds * SECOND_NS; now_ns < end_ns; now_ns += 50 * MS_NS)
        while (port->ops->watch(port, now_ns, said) != LEVEL_NONE) continue;
}

static int open_port(void **state) {
    char error[256] = "";
    struct port_dpdk_options options = {.endpoint =
                                            host_port_literal(&(struct host_port){"fd00::1", 7000}),
                                        .eal = RING_DEVICES_EAL,
                                        .groups = 2};
    if (!ring_devices_open(2, 16, true) || (port = port_dpdk_open(&options, error)) == NULL)
        return -1;
    run(2);
    return 0;
}

static int close_port(void **state) {
    if (port != NULL) port->ops->close(port);
    ring_devices_close();
    return 0;
}

static void a_full_queue_drops_its_own_frames(void **state) {
    assert_int_equal(dropping_queues, 2);
}

static void the_drops_of_the_card_are_counted(void **state) {
    stats = (struct rte_eth_stats){.imissed = 1001, .rx_nombuf = 2, .ierrors = 3, .oerrors = 4};
    run(3);
    stats = (struct rte_eth_stats){0}; // the driver starts to count again
    run(1);
    stats.imissed = 10;
    run(1);
    assert_int_equal(port->counters[PORT_COUNT_CARD_RX_MISSED], 11);
    assert_int_equal(port->counters[PORT_COUNT_CARD_RX_NO_BUFFER], 2);
    assert_int_equal(port->counters[PORT_COUNT_CARD_RX_ERRORS], 3);
    assert_int_equal(port->counters[PORT_COUNT_CARD_TX_ERRORS], 4);
}

static void a_card_is_left_alone_during_a_repair_and_set_up_after_it(void **state) {
    readings = flow_rules = multicast_lists = 0;
    ring_raise(0, RTE_ETH_EVENT_ERR_RECOVERING);
    run(40);
    assert_non_null(strstr(said, "is down: the card has had an error"));
    assert_int_equal(readings + flow_rules + multicast_lists, 0);
    assert_false(port_has_failed(port));
    ring_raise(0, RTE_ETH_EVENT_RECOVERY_SUCCESS);
    run(1);
    assert_string_equal(said, "link net_ring_link0 works again");
    assert_int_equal(flow_rules, 1);
    assert_int_equal(multicast_lists, 1);
}

static void a_repair_between_two_readings_is_noticed(void **state) {
    ring_raise(0, RTE_ETH_EVENT_ERR_RECOVERING);
    ring_raise(0, RTE_ETH_EVENT_RECOVERY_SUCCESS);
    run(1);
    assert_int_equal(multicast_lists, 2);
    assert_int_equal(port->counters[PORT_COUNT_CARD_RECOVERIES], 2);
}

static void a_repair_that_never_ends_is_a_failure(void) {
    run(55);
    assert_false(port_has_failed(port));
    run(10);
    assert_non_null(strstr(said, "has failed: the card has not recovered from an error"));
    assert_true(port_has_failed(port));
}

static void a_failed_repair_is_a_failure(void) {
    readings = 0;
    ring_raise(0, RTE_ETH_EVENT_RECOVERY_FAILED);
    run(2);
    assert_non_null(strstr(said, "has failed: the card could not recover from an error"));
    assert_true(port_has_failed(port));
    assert_int_equal(readings, 0);
}

static void *end_repair(void *was_open) {
    usleep(100000);
    *(bool *)was_open = rte_eth_dev_is_valid_port(0);
    if (*(bool *)was_open) ring_raise(0, RTE_ETH_EVENT_RECOVERY_SUCCESS);
    return NULL;
}

static void closing_waits_for_the_repair(void) {
    pthread_t driver;
    bool was_open = false;
    assert_int_equal(pthread_create(&driver, NULL, end_repair, &was_open), 0);
    port->ops->close(port);
    port = NULL;
    pthread_join(driver, NULL);
    assert_true(was_open);
    assert_false(rte_eth_dev_is_valid_port(0));
}

static void the_port_ends_during_a_repair(void **state) {
    ring_raise(0, RTE_ETH_EVENT_ERR_RECOVERING);
    if (strcmp(ending, "hangs") == 0)
        a_repair_that_never_ends_is_a_failure();
    else if (strcmp(ending, "fails") == 0)
        a_failed_repair_is_a_failure();
    else
        closing_waits_for_the_repair();
}

int main(int count, char **arguments) {
    ending = arguments[count - 1];
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_queue_drops_its_own_frames),
        cmocka_unit_test(the_drops_of_the_card_are_counted),
        cmocka_unit_test(a_card_is_left_alone_during_a_repair_and_set_up_after_it),
        cmocka_unit_test(a_repair_between_two_readings_is_noticed),
        cmocka_unit_test(the_port_ends_during_a_repair),
    };
    return cmocka_run_group_tests(tests, open_port, close_port);
}
