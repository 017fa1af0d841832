// Clients that wait must not make more work, and a handle sends no more than its network carries.
// The worst bug: replies come later than the timer, so that no round trip is measured any more, and
// each request is sent several times for ever.
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "parts.h"
#include "suite.h"

#define CALLS 480u

static struct outcome outcomes[CALLS];
static uint32_t started, to_start;

static uint64_t counter(const struct harness *h, enum engine_counter which) {
    return engine_counter(h->engine, which);
}

static struct harness *open_wide(void) {
    struct engine_options options = harness_options();
    options.operations = CALLS;
    options.more_sessions = 32;
    options.timeout_ns = 60 * SECOND;
    struct harness *h = harness_open_with(1, &options);
    for (int i = 0; i < 20; i++) (void)harness_must_grant(h);
    return h;
}

static void start(struct harness *h, const struct engine_call *call, uint32_t count) {
    memset(outcomes, 0, sizeof outcomes);
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(engine_start(h->engine, h->now_ns, call, outcome_done, &outcomes[i]),
                         WIRE_OK);
}

static const struct engine_call add = {
    .op = WIRE_OP_ADD, .name = "n", .name_length = 1, .addend = 1};
static const uint8_t kilobyte[1000];
static const struct engine_call put = {.op = WIRE_OP_PUT,
                                       .name = "k",
                                       .name_length = 1,
                                       .value = kilobyte,
                                       .value_length = sizeof kilobyte};

static void await_all(struct harness *h, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        assert_true(harness_until(h, &outcomes[i].told, 60 * SECOND));
        assert_int_equal(outcomes[i].result.status, WIRE_OK);
    }
}

static void call_one_by_one(struct harness *h, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        start(h, &add, 1);
        await_all(h, 1);
    }
}

static void a_slow_leader_gets_each_request_once(void **state) {
    for (uint64_t delay_ns = 15 * MS; delay_ns < 500 * MS; delay_ns *= 2) {
        struct harness *h = open_wide();
        h->uplink_ns = delay_ns;
        call_one_by_one(h, 10);
        uint64_t resent = counter(h, ENGINE_COUNT_REQUESTS_RESENT);
        uint64_t questions = counter(h, ENGINE_COUNT_LEADER_QUESTIONS);
        call_one_by_one(h, 20);
        assert_int_equal(counter(h, ENGINE_COUNT_REQUESTS_RESENT), resent);
        assert_in_range(counter(h, ENGINE_COUNT_LEADER_QUESTIONS) - questions, 0, 20);
        harness_close(h);
    }
}

// As on a host whose processes take the CPU from the leader now and then.
static void slow_replies_among_quick_ones_cause_no_repeats(void **state) {
    struct harness *h = open_wide();
    uint64_t resent = 0;
    for (int round = 0; round < 10; round++) {
        if (round == 2) resent = counter(h, ENGINE_COUNT_REQUESTS_RESENT);
        h->uplink_ns = 50 * MS;
        call_one_by_one(h, 1);
        harness_run(h, 100 * MS);
        h->uplink_ns = 0;
        call_one_by_one(h, 15);
    }
    // Early copies have a credit of their own.
    assert_in_range(counter(h, ENGINE_COUNT_REQUESTS_RESENT) - resent, 0, 2);
    harness_close(h);
}

static void a_silent_node_gets_one_round_of_probes_a_second(void **state) {
    struct harness *h = open_wide();
    h->deaf = true;
    start(h, &add, 1);
    harness_run(h, 900 * MS);
    assert_in_range(counter(h, ENGINE_COUNT_PROBES), 2, 2 * FAKE_NODES);
    harness_close(h);
}

static void a_quick_leader_gets_quick_repeats_again(void **state) {
    struct harness *h = open_wide();
    h->deaf = true;
    start(h, &add, 1);
    harness_run(h, 3 * SECOND);
    h->deaf = false;
    await_all(h, 1);
    call_one_by_one(h, 1);
    h->cut[h->fake.leader] = true;
    start(h, &add, 1);
    harness_run(h, 2 * MS);
    h->cut[h->fake.leader] = false;
    assert_true(harness_until(h, &outcomes[0].told, 30 * MS));
    harness_close(h);
}

static void expect_next(struct harness *h, uint32_t node, const struct wire_request *request) {
    if (request->op == WIRE_OP_ADD) assert_int_equal(request->amount, ++started);
}

static void a_burst_keeps_its_order_and_doubles_with_each_round_trip(void **state) {
    struct harness *h = open_wide();
    struct engine_call call = add;
    started = 0;
    h->watch = expect_next;
    for (call.addend = 1; call.addend <= CALLS; call.addend++)
        assert_int_equal(engine_start(h->engine, h->now_ns, &call, NULL, NULL), WIRE_OK);
    harness_run(h, 3 * MS); // one round trip opens the sessions
    assert_in_range(started, 64, CALLS / 2);
    harness_run(h, 4 * MS);
    assert_int_equal(started, CALLS);
    h->watch = NULL;
    harness_run(h, 2 * MS);
    start(h, &add, CALLS);
    await_all(h, CALLS);
    start(h, &add, CALLS);
    harness_run(h, 2 * MS + 1);
    assert_true(outcomes[CALLS - 1].told);
    assert_int_equal(counter(h, ENGINE_COUNT_CONGESTION_CUTS), 0);
    harness_close(h);
}

static void put_next(void *context, const struct engine_result *result) {
    struct harness *h = context;
    if (result) assert_int_equal(result->status, WIRE_OK);
    outcomes[0].told = result && ++outcomes[1].told == (int)to_start;
    if (started == to_start) return;
    started++;
    assert_int_equal(engine_start(h->engine, h->now_ns, &put, put_next, h), WIRE_OK);
}

// 10 Mbit/s, with a queue of 40 datagrams. The program keeps 400 puts open.
static void a_thin_link_stays_busy_and_drops_little(void **state) {
    struct harness *h = open_wide();
    h->byte_ns = 800;
    h->line_queue_ns = 36 * MS;
    uint64_t lease = harness_keep(h, 600), sent = h->sent;
    memset(outcomes, 0, sizeof outcomes);
    started = 0;
    to_start = 5000;
    for (int i = 0; i < 400; i++) put_next(h, NULL);
    assert_true(harness_until(h, &outcomes[0].told, to_start * 1200 * h->byte_ns * 5 / 4));
    assert_in_range(h->sent - sent, to_start, to_start * 11 / 10);
    assert_true(counter(h, ENGINE_COUNT_CONGESTION_CUTS) > 0);
    assert_int_equal(counter(h, ENGINE_COUNT_LEASES_LOST), 0);
    assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns));
    harness_close(h);
}

static void a_stalled_leader_costs_no_room(void **state) {
    struct harness *h = open_wide();
    h->uplink_ns = 300 * MS;
    start(h, &add, 200);
    await_all(h, 200);
    assert_int_equal(counter(h, ENGINE_COUNT_CONGESTION_CUTS), 0);
    harness_close(h);
}

static bool refuse_puts(struct fake_cluster *fake, uint32_t node,
                        const struct wire_request *request, struct wire_reply *reply) {
    if (request->op != WIRE_OP_PUT) return false;
    reply->status = WIRE_BUSY;
    reply->detail = WIRE_BUSY_CACHED;
    return true;
}

// Otherwise the release of a cache could wait behind the writes that wait for it.
static void refused_requests_take_no_room(void **state) {
    struct harness *h = open_wide();
    struct outcome other = {0};
    h->fake.before = refuse_puts;
    start(h, &put, 100);
    assert_int_equal(engine_start(h->engine, h->now_ns, &add, outcome_done, &other), WIRE_OK);
    assert_true(harness_until(h, &other.told, 20 * MS));
    harness_close(h);
}

SUITE(client_congestion) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_leader_gets_each_request_once),
        cmocka_unit_test(slow_replies_among_quick_ones_cause_no_repeats),
        cmocka_unit_test(a_silent_node_gets_one_round_of_probes_a_second),
        cmocka_unit_test(a_quick_leader_gets_quick_repeats_again),
        cmocka_unit_test(a_burst_keeps_its_order_and_doubles_with_each_round_trip),
        cmocka_unit_test(a_thin_link_stays_busy_and_drops_little),
        cmocka_unit_test(a_stalled_leader_costs_no_room),
        cmocka_unit_test(refused_requests_take_no_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
