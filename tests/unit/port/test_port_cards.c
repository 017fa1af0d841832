// The DPDK port with the habits of real drivers (fake_driver.h). The worst bugs: a switch that
// restarts ends all nodes, a node stays deaf for ever, and a node cuts its host off.
#include <net/if.h>
#include <string.h>

#include "base.h"
#include "dpdk_device.h"
#include "fake_driver.h"
#include "names.h"
#include "net_frame.h"

static const struct fake_model models[] = {
    {"net_ice", FAKE_DOWN, FAKE_AS_BEFORE, RTE_ETH_SPEED_NUM_100M},
    {"net_ixgbe_vf", FAKE_DOWN, FAKE_AS_BEFORE, RTE_ETH_SPEED_NUM_100M, .drops = FAKE_NOWHERE},
    {"net_ixgbe", FAKE_DOWN, FAKE_AS_BEFORE, RTE_ETH_SPEED_NUM_100M, .drops = FAKE_QUEUE},
    {"net_bnxt", FAKE_DOWN, FAKE_ERROR, RTE_ETH_LINK_SPEED_100M, .drops = FAKE_TWICE},
    {"net_iavf", FAKE_AS_BEFORE, FAKE_ERROR},
    {"net_ena", FAKE_AS_BEFORE, FAKE_ERROR, .refuses_ipv6 = true},
    {"net_sfc_efx", FAKE_AS_BEFORE, FAKE_ERROR, .needs_drop_en = true},
    {"net_vmxnet3", FAKE_AS_BEFORE, FAKE_ZEROS},
    {"net_gve", FAKE_AS_BEFORE, FAKE_NEVER, .drops = FAKE_NOWHERE}, // in DPDK 22.11
    {"net_i40e"},
    {"net_igc", .drops = FAKE_MAPPED_QUEUE},
    {"net_e1000_igb", .drops = FAKE_UNREAD},
    {"net_e1000_igb_vf", .drops = FAKE_NOWHERE},
    {"net_e1000_em"},
    {"net_bnx2x"},
    {"net_qede"},
    {"net_cxgbe"},
    {"net_virtio", .drops = FAKE_NOWHERE},
    {"net_mana", .drops = FAKE_NOWHERE},
    {"net_mlx4", .drops = FAKE_NOWHERE},
    {"mlx5_pci"},
};
#define EACH_MODEL(model)                                                                          \
    for (const struct fake_model *model = models; model < models + RTE_DIM(models); model++)

static struct port *port;
static struct net_host them;
static uint64_t now_ns;
static char said[PORT_TEXT_BYTES], error[256]; // the last line for the log
static uint32_t lines;
static uint8_t frame[2048];

static void plug(const char *driver) {
    fake = (struct fake_card){.model = {driver}};
    EACH_MODEL(model) if (strcmp(model->driver, driver) == 0) fake.model = *model;
}

static uint64_t endpoint_of(const char *address) {
    struct host_port host = {.port = 7000};
    snprintf(host.host, sizeof host.host, "%s", address);
    return host_port_literal(&host);
}

static void open_as(const char *own, const char *other, uint16_t vlan) {
    port = fake_open((struct port_dpdk_options){.endpoint = endpoint_of(own), .vlan = vlan}, error);
    assert_non_null(port);
    them = (struct net_host){net_address_of(endpoint_of(other)), 7000, {2, 0, 0, 0, 0, 2}};
    them.vlan = vlan;
    endpoint_ip(endpoint_of(other), them.ipv6);
    lines = 0;
}

static int close_port(void **state) {
    while (ring_receive(0, frame) != 0) continue;
    if (port != NULL) port->ops->close(port);
    port = NULL;
    return 0;
}

static void hear_neighbour(void) {
    ring_send(0, frame, net_build_arp_request(&them, net_address_of(port->endpoint), frame));
    port->ops->rx_burst(port, now_ns, packets, PACKET_BURST);
}

static uint32_t send_datagrams(uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        *packets[i] = (struct packet){.endpoint = them.address << 16 | them.port};
        packets[i]->length = (uint16_t)(1 + 101 * i);
        memset(packets[i]->data, (int)i + 1, packets[i]->length);
    }
    return port->ops->tx_burst(port, now_ns, packets, count);
}

enum { POLLS = 1, SENDS = 2, HEARS = 4, MISSES = 8 };

static void run(uint32_t seconds, uint32_t what) {
    said[0] = 0;
    for (uint64_t end_ns = now_ns + seconds * SECOND_NS; now_ns < end_ns; now_ns += 250 * MS_NS) {
        if (what & POLLS) port->ops->rx_burst(port, now_ns, packets, PACKET_BURST);
        if (what & HEARS) hear_neighbour();
        if (what & SENDS) send_datagrams(2);
        if (what & MISSES) fake_overflow(0);
        while (port->ops->watch(port, now_ns, said) != LEVEL_NONE) lines++;
        while (!fake.reset && ring_receive(0, frame) != 0) continue;
    }
}

static void start(const char *driver) {
    close_port(NULL);
    plug(driver);
    open_as("10.77.0.1", "10.77.0.2", 0);
    run(3, POLLS | HEARS | SENDS);
}

static void assert_said(const char *part) {
    if (strstr(said, part) == NULL)
        fail_msg("%s: \"%s\" lacks \"%s\"", fake.model.driver, said, part);
}

// ---------------------------------------------------------------- resets

static void each_driver_fails_after_a_reset(void **state) {
    EACH_MODEL(model) {
        start(model->driver);
        fake.reset = true;
        run(12, POLLS | SENDS);
        assert_said("has failed: the card");
        assert_true(port_has_failed(port));
    }
}

static void no_driver_fails_without_a_carrier(void **state) {
    EACH_MODEL(model) {
        start(model->driver);
        fake.no_carrier = true;
        run(300, POLLS | SENDS | MISSES);
        assert_said("is down: it has no carrier, or the card was reset");
        fake.no_carrier = false;
        run(100, POLLS); // the switch has a carrier long before it forwards
        assert_said("works again");
    }
}

static void questions_must_keep_failing(void **state) {
    start("net_ice");
    for (uint32_t i = 0; i < 3; i++) {
        fake.mute = true;
        run(8, POLLS);
        assert_said("is down: the card does not answer its driver");
        fake.mute = false;
        run(2, POLLS);
    }
    assert_false(port_has_failed(port));
    fake.mute = true;
    run(11, POLLS);
    assert_said("no longer answers its driver: it was reset, or its firmware has stopped");
}

static void a_card_that_delivers_frames_need_not_answer(void **state) {
    start("net_iavf");
    fake.mute = true;
    run(60, POLLS | HEARS | SENDS);
    assert_int_equal(lines, 0);
    run(11, POLLS | SENDS);
    assert_said("no longer answers its driver");
}

static void a_question_that_never_worked_proves_nothing(void **state) {
    plug("net_bnxt");
    fake.mute = true;
    open_as("10.77.0.1", "10.77.0.2", 0);
    run(60, POLLS);
    assert_false(port_has_failed(port));
}

static void assert_fails_if_it_only_misses(const char *driver) {
    start(driver);
    run(60, POLLS | SENDS | MISSES | HEARS); // overloaded
    run(60, MISSES);                         // the thread does not run
    for (uint32_t i = 0; i < 10; i++) {      // now and then
        run(1, POLLS | MISSES);
        run(7, POLLS);
    }
    assert_int_equal(lines, 0);
    run(6, POLLS | SENDS | MISSES);
    assert_said("drops all frames that it receives: it was reset, or its queues hang");
    assert_true(port_has_failed(port));
}

static void a_card_that_only_misses_frames_fails(void **state) {
    static const char *const drivers[] = {"net_ice", "net_i40e",      "net_iavf",     "net_ixgbe",
                                          "net_igc", "net_e1000_igb", "net_e1000_em", "net_bnxt",
                                          "net_ena", "net_vmxnet3",   "mlx5_pci"};
    for (size_t i = 0; i < RTE_DIM(drivers); i++) assert_fails_if_it_only_misses(drivers[i]);
}

// A switch sends frames for its own protocols every few seconds, also while it forwards nothing.
static void filtered_frames_prove_nothing(void **state) {
    static const char *const drivers[] = {"net_sfc_efx", "net_qede", "net_of_tomorrow"};
    for (size_t i = 0; i < RTE_DIM(drivers); i++) {
        start(drivers[i]);
        run(60, POLLS | SENDS | MISSES);
        assert_false(port_has_failed(port));
    }
}

static void no_driver_fails_while_a_switch_starts(void **state) {
    EACH_MODEL(model) {
        start(model->driver);
        fake.no_carrier = true;
        run(3, POLLS | SENDS);
        fake.no_carrier = false;
        run(60, POLLS | SENDS | MISSES);
        assert_false(port_has_failed(port));
    }
    run(2, POLLS | SENDS | HEARS);
    run(7, POLLS | SENDS | MISSES);
    assert_true(port_has_failed(port));
}

// ---------------------------------------------------------------- the program of af_xdp

static void start_with_program(void) {
    plug("net_af_xdp");
    fake.xdp_program = 7;
    open_as("10.77.0.1", "10.77.0.2", 0);
    run(100, POLLS);
    assert_int_equal(lines, 0);
}

static void without_its_program_a_link_is_deaf_and_then_fails(void **state) {
    start_with_program();
    fake.xdp_program = 0;
    run(50, POLLS);
    assert_int_equal(port->links[0].state, PORT_LINK_DEAF);
    assert_non_null(strstr(said, WIRE_LINK_DEAF_TEXT));
    fake.xdp_program = 7;
    run(1, POLLS);
    assert_int_equal(port->links[0].state, PORT_LINK_UP);
    fake.xdp_program = 0;
    run(59, POLLS);
    assert_false(port_has_failed(port));
    run(3, POLLS);
    assert_true(port_has_failed(port));
}

static void another_program_is_checked_by_the_frames_that_arrive(void **state) {
    start_with_program();
    fake.xdp_program = 8;
    run(5, POLLS | HEARS);
    run(100, POLLS);
    assert_int_equal(lines, 0);
    hear_neighbour(); // through the former one
    fake.xdp_program = 9;
    run(100, POLLS);
    assert_int_equal(port->links[0].state, PORT_LINK_DEAF); // a restart would fail
    run(2, POLLS | HEARS);
    assert_int_equal(port->links[0].state, PORT_LINK_UP);
}

// ---------------------------------------------------------------- overflows

static void assert_overflows_count(const struct fake_model *model, uint32_t groups) {
    plug(model->driver);
    fake.stats.imissed = fake.stats.q_errors[0] = 1000; // from before the start
    struct port_dpdk_options options = {.endpoint = endpoint_of("10.77.0.1"), .groups = groups};
    assert_non_null(port = fake_open(options, error));
    for (uint16_t queue = 0; queue < fake.queue_count; queue++) {
        assert_true(fake.queues[queue].drop_en || fake.queue_count == 1); // or it stops the others
        fake_overflow(queue);
    }
    fake_damage();
    run(3, POLLS);
    uint64_t counted = port->counters[PORT_COUNT_CARD_RX_MISSED];
    if (counted != (model->drops == FAKE_NOWHERE ? 0 : fake.queue_count))
        fail_msg("%s: %" PRIu64 " of %u drops count", model->driver, counted, fake.queue_count);
    bool steers = groups == 1 && dpdk_steers_members(model->driver); // the device has two queues
    assert_int_equal(fake.queue_count, model->drops == FAKE_UNREAD ? 1 : groups + steers);
    close_port(NULL);
}

static void each_overflow_counts_once(void **state) {
    EACH_MODEL(model) {
        assert_overflows_count(model, 1);
        assert_overflows_count(model, 2);
    }
}

// ---------------------------------------------------------------- checksums

static void assert_burst_arrives(void) {
    struct net_parsed parsed;
    assert_int_equal(send_datagrams(10), 10);
    for (uint32_t i = 0; i < 10; i++) {
        uint32_t length = ring_receive(0, frame);
        assert_int_equal(net_parse(&them, frame, length, 0, &parsed), NET_DATAGRAM);
        assert_int_equal(parsed.payload_length, 1 + 101 * i);
    }
}

static void assert_refused(const char *own, const char *other, uint16_t vlan, uint32_t refused) {
    open_as(own, other, vlan);
    run(1, POLLS | HEARS);
    assert_burst_arrives();
    assert_burst_arrives();
    assert_int_equal(port->counters[PORT_COUNT_TX_OFFLOAD_REFUSED], refused);
    assert_int_equal(port->counters[PORT_COUNT_TX_ERRORS], 0);
    run(5, POLLS | SENDS);
    assert_int_equal(lines, refused != 0);
    if (refused != 0) assert_said("the driver refuses to compute checksums");
    ring_devices_check();
    close_port(NULL);
}

static void ena_sends_ipv6(void **state) {
    plug("net_ena");
    assert_refused("10.77.0.1", "10.77.0.2", 0, 0);
    assert_refused("fd00::1", "fd00::2", 0, 10);
    assert_refused("fd00::1", "fd00::2", 7, 10);
}

static void a_refusal_within_a_burst_loses_no_frame(void **state) {
    plug("net_i40e");
    fake.prepares = 1 + 4;
    assert_refused("10.77.0.1", "10.77.0.2", 7, 6);
}

// ---------------------------------------------------------------- the host's port

static void a_port_that_the_host_uses_is_refused(void **state) {
    static const char *const bifurcated[] = {"mlx5_pci", "mlx5_auxiliary", "net_mlx4"};
    struct port_dpdk_options options = {.endpoint = endpoint_of("10.77.0.1")};
    for (size_t i = 0; i < RTE_DIM(bifurcated); i++) {
        plug(bifurcated[i]);
        fake.interface = if_nametoindex("lo");
        assert_null(fake_open(options, error));
        assert_non_null(strstr(error, "the host uses net_ring_link0 (lo has the address "));
        assert_non_null(strstr(error, "turn on [port] take_over"));
        assert_false(fake.configured); // mlx5 would change the MTU
    }
    options.take_over = true;
    assert_non_null(port = fake_open(options, error));
    lines = 0;
    run(40, POLLS);
    assert_int_equal(lines, 0);
}

static void af_packet_leaves_the_host_its_frames(void **state) {
    plug("net_af_packet");
    fake.interface = if_nametoindex("lo");
    open_as("10.77.0.1", "10.77.0.2", 0);
    run(40, POLLS);
    assert_int_equal(lines, 0);
}

// ---------------------------------------------------------------- facts

static struct wire_card_page page;

static int read_page(uint32_t card, uint32_t first) {
    struct wire_card_page sent;
    uint32_t bytes = port_card_page(port, wire_card_place(card, first), &sent);
    return wire_card_read(&page, &sent, bytes);
}

static void the_facts_follow_the_card(void **state) {
    static const enum rte_eth_fc_mode modes[] = {RTE_ETH_FC_NONE, RTE_ETH_FC_RX_PAUSE,
                                                 RTE_ETH_FC_TX_PAUSE, RTE_ETH_FC_FULL};
    static const char *const pauses[] = {"off", "rx", "tx", "both"};
    static const uint32_t fecs[] = {
        RTE_ETH_FEC_MODE_CAPA_MASK(NOFEC), RTE_ETH_FEC_MODE_CAPA_MASK(BASER),
        RTE_ETH_FEC_MODE_CAPA_MASK(RS), RTE_ETH_FEC_MODE_CAPA_MASK(AUTO)};
    static const char *const corrections[] = {"off", "baser", "rs", "?"};
    plug("net_sfc_efx");
    fake.firmware = "8.5.2.1002 rx1 tx1";
    open_as("10.77.0.1", "10.77.0.2", 0);
    for (uint32_t i = 0; i < 4; i++) {
        fake.pause = &modes[i];
        fake.fec = &fecs[i];
        run(1, POLLS);
        assert_int_equal(read_page(0, 0), 0);
        assert_string_equal(wire_pause_name(page.card.pause), pauses[i]);
        assert_string_equal(wire_fec_name(page.card.fec) ?: "?", corrections[i]);
    }
    assert_string_equal(page.card.link, "net_ring_link0");
    assert_string_equal(page.card.driver, "net_sfc_efx");
    assert_string_equal(page.card.firmware, fake.firmware);
    assert_int_equal(page.card.speed_mbps, 25000);
    fake.no_carrier = true;
    run(1, POLLS);
    assert_int_equal(read_page(0, 0), 0);
    assert_int_equal(page.card.speed_mbps, 0);
    assert_int_equal(read_page(1, 0), -1);
}

static void nothing_is_invented(void **state) {
    start("net_memif");
    assert_int_equal(read_page(0, 0), 0);
    assert_int_equal(page.card.speed_mbps + page.card.fec + page.card.pause, 0);
    assert_string_equal(page.card.firmware, "");
}

static void the_counters_come_in_pages_and_stay_text(void **state) {
    static char numbered[2000][8];
    static const char *names[2000] = {"a\n\x1b[2J\xff", "twice", "twice", ""};
    for (uint32_t i = 4; i < RTE_DIM(names); i++) {
        snprintf(numbered[i], sizeof numbered[i], "c%u", i);
        names[i] = numbered[i];
    }
    plug("net_bnxt");
    fake.firmware = "1.2\r\n3456789 123456789 123456789 123456789 123456789 123456789 123456789";
    fake.counters = names;
    fake.counter_count = RTE_DIM(names);
    fake.stats.ipackets = 7000;
    open_as("10.77.0.1", "10.77.0.2", 0);
    run(1, POLLS);
    fake.counter_count = 20; // the names no longer fit
    fake.stats.ipackets = 0;
    run(1, POLLS);
    assert_int_equal(read_page(0, 0), WIRE_CARD_PAGE);
    assert_int_equal(page.card.counters, WIRE_CARD_COUNTERS_MAX);
    assert_int_equal(strlen(port->links[0].card.firmware), WIRE_CARD_TEXT_BYTES - 1);
    assert_memory_equal(port->links[0].card.firmware, "1.2??3", 6);
    assert_string_equal(port->links[0].card.counters[0].name, "a??[2J?");
    assert_string_equal(page.counters[2].name, "c4");
    assert_int_equal(page.counters[2].value, 7004);
    assert_int_equal(read_page(0, WIRE_CARD_COUNTERS_MAX - 2), 2);
    assert_int_equal(read_page(0, UINT32_MAX), 0);
}

static void only_the_slow_task_asks_the_firmware(void **state) {
    start("net_ice");
    fake.questions = 0;
    for (uint32_t i = 0; i < 10; i++, now_ns += SECOND_NS) {
        hear_neighbour();
        send_datagrams(1);
        assert_int_equal(read_page(0, 0), 0);
    }
    assert_int_equal(fake.questions, 0);
}

#define TEST(name) cmocka_unit_test_teardown(name, close_port)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(each_driver_fails_after_a_reset),
        TEST(no_driver_fails_without_a_carrier),
        TEST(questions_must_keep_failing),
        TEST(a_card_that_delivers_frames_need_not_answer),
        TEST(a_question_that_never_worked_proves_nothing),
        TEST(a_card_that_only_misses_frames_fails),
        TEST(filtered_frames_prove_nothing),
        TEST(no_driver_fails_while_a_switch_starts),
        TEST(without_its_program_a_link_is_deaf_and_then_fails),
        TEST(another_program_is_checked_by_the_frames_that_arrive),
        TEST(each_overflow_counts_once),
        TEST(ena_sends_ipv6),
        TEST(a_refusal_within_a_burst_loses_no_frame),
        TEST(a_port_that_the_host_uses_is_refused),
        TEST(af_packet_leaves_the_host_its_frames),
        TEST(the_facts_follow_the_card),
        TEST(nothing_is_invented),
        TEST(the_counters_come_in_pages_and_stay_text),
        TEST(only_the_slow_task_asks_the_firmware),
    };
    if (!ring_devices_open(2, 32, true)) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    ring_devices_close();
    return failed;
}
