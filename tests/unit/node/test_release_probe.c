// What a node concludes about the members' releases before it starts
// (dataplane/node/release_probe.c). tests/upgrade/too_old.sh has the sealed frames.
#include "byzantine.h"
#include "one_fixture.h"
#include "port/port.h"
#include "release_probe.h"
#include "suite.h"

#define OLD (FEATURE_LEVEL_OLDEST_SERVED - 1)

// The other nodes are down. Node 3 replies to each question with this frame.
static struct {
    uint16_t type; // 0: it is down too
    uint8_t level;
    uint64_t cluster, endpoint;
    bool has_stale_nonce;
    uint32_t frames; // it sends no more than these
    uint64_t nonce;  // of a question that it has not replied to yet
    bool has_twin;   // node 2 sends the same frames
} member;
static struct node_options options;
static uint64_t waited_ns;

static uint32_t tx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count) {
    assert_int_equal(wire_check(packets[0]->data, packets[0]->length), WIRE_VALID);
    const struct wire_hello *question = (const void *)wire_next(packets[0]->data, &(uint32_t){0});
    if (packets[0]->endpoint == one_who(3)) member.nonce = question->nonce;
    return count;
}

static uint32_t rx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count) {
    struct wire_writer writer;
    if (member.type == 0 || member.nonce == 0 || member.frames == 0) return 0;
    bool is_twin = member.has_twin && member.frames % 2 == 0;
    wire_begin(&writer, packets[0]->data, WIRE_FRAME_MAX, member.cluster, 0, is_twin ? 2 : 3);
    if (member.type == WIRE_BFT_STATE) {
        struct wire_bft_state *state = wire_add(&writer, WIRE_BFT_STATE, 0, sizeof *state);
        state->level = member.level;
    } else if (member.type == WIRE_HELLO) {
        struct wire_hello *hello = wire_add(&writer, WIRE_HELLO, WIRE_HELLO_ANSWER, sizeof *hello);
        hello->nonce = member.nonce + member.has_stale_nonce;
        hello->level = member.level;
        hello->state = WIRE_DISK_WHOLE;
    } else {
        struct wire_append *append = wire_add(&writer, WIRE_APPEND, 0, sizeof *append);
        append->term = 1;
    }
    packets[0]->length = (uint16_t)wire_finish(&writer);
    packets[0]->endpoint = is_twin ? one_who(2) : member.endpoint;
    member.nonce = 0;
    member.frames--;
    return 1;
}

static uint16_t find_too_old(void) {
    static const struct port_ops ops = {rx_burst, tx_burst};
    static struct port port = {&ops};
    options.port = &port;
    char error[256];
    struct release_probe *probe = release_probe_open(&options, SECOND_NS, error);
    assert_non_null(probe);
    for (waited_ns = 0; release_probe_poll(probe, SECOND_NS + waited_ns, 1);) waited_ns += MS_NS;
    uint16_t too_old = release_probe_too_old(probe);
    release_probe_close(probe);
    return too_old;
}

static int set_up(void **state) {
    member = (typeof(member)){WIRE_HELLO, OLD, ONE_CLUSTER, one_who(3), .frames = UINT32_MAX};
    options = (struct node_options){.cluster = ONE_CLUSTER,
                                    .id = ONE_ID,
                                    .node_count = 3,
                                    .nodes = {{1, one_who(1)}, {2, one_who(2)}, {3, one_who(3)}},
                                    .seed = 1};
    return 0;
}

static void an_old_member_is_found_at_once(void **state) {
    assert_int_equal(find_too_old(), 3);
    assert_int_equal(waited_ns, 0);
}

static void a_recent_member_and_a_stopped_one_allow_the_start(void **state) {
    member.level = FEATURE_LEVEL_OLDEST_SERVED;
    assert_int_equal(find_too_old(), 0);
    assert_int_equal(waited_ns, RELEASE_PROBE_SILENT_NS);
}

static void stale_answers_only_delay_the_start(void **state) {
    member.has_stale_nonce = true;
    assert_int_equal(find_too_old(), 0);
    assert_int_equal(waited_ns, RELEASE_PROBE_HEARD_NS);
}

static void another_cluster_does_not_count(void **state) {
    member.cluster++;
    assert_int_equal(find_too_old(), 0);
}

static void another_address_does_not_count(void **state) {
    member.endpoint = one_who(4);
    assert_int_equal(find_too_old(), 0);
}

static void a_leader_that_knows_no_hello_is_old(void **state) {
    member.type = WIRE_APPEND;
    assert_int_equal(find_too_old(), 3);
    member.frames = 3;
    assert_int_equal(find_too_old(), 0);
}

static void an_old_leader_counts_although_it_is_not_listed(void **state) {
    options.node_count = 1;
    member.nonce = 1; // its first frame comes without a question
    assert_int_equal(find_too_old(), 3);
    member.level = FEATURE_LEVEL_OLDEST_SERVED;
    member.nonce = 1;
    assert_int_equal(find_too_old(), 0);
    assert_true(waited_ns < RELEASE_PROBE_SILENT_NS);
}

static void one_faulty_node_of_four_prevents_no_start(void **state) {
    static max_align_t keys; // the probe only asks whether the node has some
    options.bft.keys = (void *)&keys;
    options.nodes[options.node_count++] = (struct node_peer){4, one_who(4)};
    member.type = WIRE_BFT_STATE;
    assert_int_equal(find_too_old(), 0);
    member.has_twin = true;
    assert_int_equal(find_too_old(), 3);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

SUITE(release_probe) {
    const struct CMUnitTest tests[] = {
        TEST(an_old_member_is_found_at_once),
        TEST(a_recent_member_and_a_stopped_one_allow_the_start),
        TEST(stale_answers_only_delay_the_start),
        TEST(another_cluster_does_not_count),
        TEST(another_address_does_not_count),
        TEST(a_leader_that_knows_no_hello_is_old),
        TEST(an_old_leader_counts_although_it_is_not_listed),
        TEST(one_faulty_node_of_four_prevents_no_start),
    };
    return cmocka_run_group_tests_name("release_probe", tests, NULL, NULL);
}
