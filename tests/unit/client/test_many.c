// More operations than one session has room for: further sessions, retries, and GSO batches.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"
#include "wire.h"

#define MANY     200u
#define SESSIONS 7u // that MANY changes need

static struct outcome outcomes[MANY];

static struct engine_options many_options(void) {
    struct engine_options options = harness_options();
    options.operations = options.locks = MANY;
    options.more_sessions = 40;
    return options;
}

static uint64_t counter(const struct harness *h, enum engine_counter which) {
    return engine_counter(h->engine, which);
}

static uint32_t sessions_at_cluster(const struct harness *h) {
    return machine_sizes(h->fake.machine).sessions - 1; // without that of the other client
}

// Each change adds 1 to the same number, so its result shows when it was executed.
static void start_adds(struct harness *h, uint32_t count) {
    const struct engine_call add = {.op = WIRE_OP_ADD, .name = "n", .name_length = 1, .addend = 1};
    memset(outcomes, 0, sizeof outcomes);
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(engine_start(h->engine, h->now_ns, &add, outcome_done, &outcomes[i]),
                         WIRE_OK);
}

static uint32_t ended_with(uint16_t status) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < MANY; i++)
        count += outcomes[i].told && outcomes[i].result.status == status;
    return count;
}

static void all_succeed_within(struct harness *h, uint64_t ns) {
    harness_run(h, ns);
    assert_int_equal(ended_with(WIRE_OK), MANY);
}

static struct harness *open_cold(void) {
    struct engine_options options = many_options();
    struct harness *h = harness_open_with(1, &options);
    (void)harness_must_grant(h);
    return h;
}

static struct harness *open_warm(void) { // with all sessions that MANY changes need
    struct harness *h = open_cold();
    start_adds(h, MANY);
    all_succeed_within(h, 10 * MS);
    return h;
}

// ---------------------------------------------------------------- sessions

static uint64_t last_session;
static void note_session(struct harness *h, uint32_t node, const struct wire_request *request) {
    if (request->op == WIRE_OP_ADD) last_session = request->session;
}

static bool refuse_all(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                       struct wire_reply *reply) {
    reply->status = WIRE_BUSY;
    return true;
}

static void run_with_faults(struct harness *h, bool lose_sessions) {
    for (uint32_t i = 0; i < 20; i++) {
        uint64_t fault = harness_random(h) % 6;
        h->deaf = fault == 0;
        h->fake.before = fault == 1 ? refuse_all : NULL;
        if (fault == 2) h->fake.leader = (h->fake.leader + 1) % FAKE_NODES;
        if (fault == 3 && lose_sessions && last_session) fake_close_session(&h->fake, last_session);
        harness_run(h, harness_random(h) % (30 * MS));
    }
    h->deaf = false;
    h->fake.before = NULL;
    h->loss = 0;
    for (uint32_t i = 0; i < MANY; i++)
        assert_true(harness_until(h, &outcomes[i].told, 4 * SECOND));
}

// The worst bug here: a retry uses another session, and the cluster executes it again.
static void each_change_is_executed_once_in_any_session(void **state) {
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct engine_options options = many_options();
        options.window = seed % 3 == 0 ? 4 : 0;
        struct harness *h = harness_open_with(seed, &options);
        bool lose_sessions = seed % 2 == 0;
        h->loss = 15;
        // A real cluster keeps a session for longer than a copy of a packet can be on its way.
        h->duplication = lose_sessions ? 0 : 15;
        h->reorder = 30;
        h->watch = note_session;
        last_session = 0;
        start_adds(h, MANY);
        run_with_faults(h, lose_sessions);
        assert_int_equal(ended_with(WIRE_OK) + (lose_sessions ? ended_with(WIRE_UNKNOWN) : 0),
                         MANY);
        assert_in_range(h->fake.by_op[WIRE_OP_ADD], ended_with(WIRE_OK), MANY);
        bool seen[MANY + 1] = {0};
        for (uint32_t i = 0; i < MANY; i++) {
            if (outcomes[i].result.status != WIRE_OK) continue;
            assert_in_range(outcomes[i].result.amount, 1, MANY);
            assert_false(seen[outcomes[i].result.amount]);
            seen[outcomes[i].result.amount] = true;
        }
        assert_int_equal(counter(h, ENGINE_COUNT_STALE_SEQUENCE), 0);
        harness_close(h);
    }
}

static void all_changes_are_in_flight_at_once_and_in_order(void **state) {
    struct harness *h = open_warm();
    start_adds(h, MANY);
    all_succeed_within(h, 3 * MS); // one round trip
    for (uint32_t i = 0; i < MANY; i++) assert_int_equal(outcomes[i].result.amount, MANY + 1 + i);
    assert_int_equal(sessions_at_cluster(h), SESSIONS);
    harness_close(h);
}

static void all_sessions_are_closed_with_the_engine(void **state) {
    struct engine_options options = many_options();
    options.window = 4;
    struct harness *h = harness_open_with(2, &options);
    start_adds(h, MANY);
    all_succeed_within(h, 20 * MS);
    assert_int_equal(sessions_at_cluster(h), 1 + options.more_sessions); // more than fit in a frame
    for (struct engine_datagram last; engine_close_session(h->engine, &last);)
        fake_receive(&h->fake, h->now_ns, 0, CLIENT_ADDRESS, last.bytes, last.length);
    assert_int_equal(sessions_at_cluster(h), 0);
    harness_close(h);
}

static bool refuse_sessions(struct fake_cluster *fake, uint32_t node,
                            const struct wire_request *request, struct wire_reply *reply) {
    if (request->op != WIRE_OP_SESSION_OPEN || !(request->sequence & WIRE_SESSION_OPTIONAL))
        return false;
    reply->status = WIRE_FULL;
    reply->detail = WIRE_TABLE_SESSION;
    return true;
}

static void a_full_table_of_sessions_only_slows_changes_down(void **state) {
    struct harness *h = open_cold();
    h->fake.before = refuse_sessions;
    start_adds(h, MANY);
    all_succeed_within(h, 2 * SECOND);
    assert_int_equal(counter(h, ENGINE_COUNT_SESSIONS_REFUSED), SESSIONS - 1);
    assert_null(engine_problem(h->engine));
    h->fake.before = NULL;
    start_adds(h, MANY);
    all_succeed_within(h, 7 * MS); // the congestion window has yet to grow
    harness_close(h);
}

static void idle_sessions_that_the_cluster_forgot_fail_no_change(void **state) {
    struct harness *h = open_warm();
    h->now_ns += 60 * SECOND;
    fake_close_session(&h->fake, outcomes[100].result.session);
    start_adds(h, MANY);
    all_succeed_within(h, 10 * MS);
    assert_int_equal(h->fake.by_op[WIRE_OP_ADD], 2 * MANY);
    assert_int_equal(sessions_at_cluster(h), SESSIONS);
    harness_close(h);
}

static bool refuse_cancels(struct fake_cluster *fake, uint32_t node,
                           const struct wire_request *request, struct wire_reply *reply) {
    if (request->op == WIRE_OP_CANCEL) reply->status = WIRE_UNAUTHENTICATED;
    return request->op == WIRE_OP_CANCEL;
}

static bool ignore_cancels(struct fake_cluster *fake, uint32_t node,
                           const struct wire_request *request, struct wire_reply *reply) {
    if (request->op == WIRE_OP_CANCEL) reply->sequence = UINT64_MAX; // the engine drops this reply
    return request->op == WIRE_OP_CANCEL;
}

// An acquire without a reply is followed by a CANCEL in the same session, even if that is idle.
static void a_session_with_a_new_id_has_its_whole_window(void **state) {
    struct harness *h = open_warm();
    uint64_t lease = harness_must_grant(h);
    struct outcome acquire = {0};
    h->deaf = true;
    h->fake.before = refuse_cancels; // so that the engine tries it again later
    start_adds(h, WIRE_SESSION_WINDOW);
    assert_int_equal(
        engine_lock_acquire(h->engine, h->now_ns, "a", 1, lease, 0, outcome_done, &acquire),
        WIRE_OK);
    assert_true(harness_until(h, &acquire.told, 60 * SECOND));
    assert_int_not_equal(acquire.result.session, engine_session(h->engine));
    h->deaf = false;
    harness_run(h, 2 * SECOND);
    h->now_ns += 60 * SECOND;
    h->fake.before = ignore_cancels;
    fake_close_session(&h->fake, acquire.result.session);
    start_adds(h, MANY);
    all_succeed_within(h, 10 * SECOND);
    start_adds(h, MANY);
    all_succeed_within(h, 10 * MS);
    for (uint32_t i = 0; i < MANY; i++)
        assert_int_equal(outcomes[i].result.session,
                         outcomes[i - i % WIRE_SESSION_WINDOW].result.session);
    harness_close(h);
}

static void a_child_uses_none_of_its_parents_sessions(void **state) {
    struct harness *h = open_warm();
    uint64_t forked_at = fake_revision(&h->fake);
    engine_forked(h->engine, h->now_ns, 4711);
    start_adds(h, MANY);
    all_succeed_within(h, 10 * MS);
    for (uint32_t i = 0; i < MANY; i++) assert_true(outcomes[i].result.session > forked_at);
    harness_close(h);
}

static void check_renewal(struct harness *h, uint32_t node, const struct wire_request *request) {
    if (request->op == WIRE_OP_LEASE_KEEPALIVE)
        assert_int_equal(request->session, engine_session(h->engine));
}

// Clones notice each other only in a session that both have. So a renewal waits while it is full.
static void leases_are_renewed_in_the_first_session(void **state) {
    struct harness *h = open_warm();
    (void)harness_keep(h, 3000);
    h->watch = check_renewal;
    harness_run(h, 992 * MS);
    h->deaf = true;
    start_adds(h, WIRE_SESSION_WINDOW);
    harness_run(h, 12 * MS);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_KEEPALIVES), 1);
    h->deaf = false;
    harness_run(h, 200 * MS);
    assert_int_equal(h->fake.by_op[WIRE_OP_LEASE_KEEPALIVE], 1);
    harness_close(h);
}

// ---------------------------------------------------------------- retries

static void a_stall_does_not_repeat_all_requests(void **state) {
    struct harness *h = open_warm();
    h->latency_ns = 20 * MS;
    start_adds(h, MANY);
    all_succeed_within(h, 200 * MS);
    uint64_t early = counter(h, ENGINE_COUNT_EARLY_COPIES);
    assert_in_range(early, 1, 2);
    assert_in_range(counter(h, ENGINE_COUNT_REQUESTS_RESENT) - early, 1, MANY / 4);
    harness_close(h);
}

static void a_busy_handle_repeats_what_later_replies_have_overtaken(void **state) {
    struct harness *h = open_warm();
    uint64_t resent = counter(h, ENGINE_COUNT_REQUESTS_RESENT);
    h->loss = 100;
    start_adds(h, 10);
    harness_run(h, MS / 2);
    h->loss = 0;
    (void)harness_must_grant(h);
    harness_run(h, 10 * MS);
    assert_int_equal(ended_with(WIRE_OK), 10);
    assert_int_equal(counter(h, ENGINE_COUNT_EARLY_COPIES), 1);
    assert_int_equal(counter(h, ENGINE_COUNT_REQUESTS_RESENT) - resent, 10);
    harness_close(h);
}

static void a_lone_request_is_copied_early_even_if_each_fifth_is_lost(void **state) {
    struct harness *h = open_warm();
    for (uint32_t i = 0; i < 2000; i++) {
        h->loss = i % 5 == 0 ? 100 : 0;
        start_adds(h, 1);
        harness_run(h, MS / 100);
        h->loss = 0;
        assert_true(harness_until(h, &outcomes[0].told, 10 * MS));
    }
    assert_int_equal(counter(h, ENGINE_COUNT_EARLY_COPIES), 2000 / 5);
    harness_close(h);
}

static void lost_requests_are_repeated_when_the_leader_answers(void **state) {
    struct harness *h = open_warm();
    h->loss = 100;
    start_adds(h, MANY);
    harness_run(h, 30 * MS);
    h->loss = 0;
    all_succeed_within(h, 120 * MS);
    harness_close(h);
}

static void a_busy_leader_is_not_flooded(void **state) {
    struct harness *h = open_warm();
    h->fake.before = refuse_all;
    start_adds(h, MANY);
    harness_run(h, 100 * MS);
    h->fake.before = NULL;
    all_succeed_within(h, 40 * MS);
    uint32_t repeated_often = 0;
    for (uint32_t i = 0; i < MANY; i++) repeated_often += outcomes[i].result.attempts > 2;
    assert_in_range(repeated_often, 1, MANY / 4);
    harness_close(h);
}

static void a_busy_leader_is_not_called_silent(void **state) {
    struct harness *h = open_cold();
    const struct engine_call hasty = {
        .op = WIRE_OP_LEASE_TTL, .lease = 1, .timeout_ns = h->latency_ns};
    struct outcome read = {0};
    h->fake.before = refuse_all;
    start_adds(h, 1);
    harness_run(h, SECOND);
    assert_int_equal(engine_start(h->engine, h->now_ns, &hasty, outcome_done, &read), WIRE_OK);
    assert_true(harness_until(h, &read.told, SECOND));
    assert_non_null(strstr(engine_problem(h->engine), "quota of requests"));
    h->deaf = true;
    harness_run(h, 3 * SECOND);
    assert_non_null(strstr(engine_problem(h->engine), "is silent"));
    harness_close(h);
}

static void new_changes_wait_behind_refused_ones_but_reads_do_not(void **state) {
    struct harness *h = open_warm();
    const struct engine_call ttl = {.op = WIRE_OP_LEASE_TTL, .lease = 1};
    struct outcome change = {0}, read = {0};
    h->fake.before = refuse_all;
    start_adds(h, MANY - 2);
    harness_run(h, 3 * MS);
    h->fake.before = NULL;
    assert_int_equal(harness_grant(h, &change), WIRE_OK);
    assert_int_equal(engine_start(h->engine, h->now_ns, &ttl, outcome_done, &read), WIRE_OK);
    harness_run(h, 3 * MS);
    assert_true(read.told && !change.told);
    assert_true(harness_until(h, &change.told, 20 * MS));
    harness_close(h);
}

// ---------------------------------------------------------------- datagrams

static void gso_pauses_if_batches_never_arrive(void **state) {
    struct harness *h = open_cold();
    h->loses_gso = true;
    start_adds(h, MANY);
    all_succeed_within(h, 100 * MS);
    assert_true(counter(h, ENGINE_COUNT_GSO_LOST) > 0);
    uint64_t resent = counter(h, ENGINE_COUNT_REQUESTS_RESENT);
    start_adds(h, MANY);
    all_succeed_within(h, 15 * MS); // the losses have shrunk the congestion window
    assert_int_equal(counter(h, ENGINE_COUNT_REQUESTS_RESENT), resent);
    harness_close(h);
}

static void changes_are_gathered_only_while_many_are_in_flight(void **state) {
    struct harness *h = open_warm();
    struct outcome more = {0};
    start_adds(h, WIRE_SESSION_WINDOW);
    assert_false(engine_postpone_send(h->engine));
    harness_run(h, MS / 2);
    assert_int_equal(harness_grant(h, &more), WIRE_OK);
    assert_true(engine_postpone_send(h->engine));
    assert_true(engine_next_timeout(h->engine) <= h->now_ns);
    harness_close(h);
}

static void a_new_change_does_not_overtake_waiting_ones(void **state) {
    struct harness *h = open_cold();
    struct outcome change = {0}, urgent = {0};
    struct engine_call add = {
        .op = WIRE_OP_ADD, .name = "n", .name_length = 1, .addend = 1, .urgent = true};
    assert_int_equal(engine_start(h->engine, h->now_ns, &add, outcome_done, &urgent), WIRE_OK);
    add.urgent = false;
    assert_int_equal(engine_start(h->engine, h->now_ns, &add, outcome_done, &change), WIRE_OK);
    harness_run(h, 10 * MS);
    assert_int_equal(urgent.result.sum, 1);
    assert_int_equal(change.result.sum, 2);
    harness_close(h);
}

static void the_polls_of_many_waiters_share_datagrams(void **state) {
    struct harness *h = open_cold();
    uint64_t holder = harness_must_grant(h), waiter = harness_must_grant(h);
    for (uint32_t i = 0; i < 120; i++) {
        char name = (char)('A' + i / 2);
        assert_int_equal(engine_lock_acquire(h->engine, h->now_ns, &name, 1,
                                             i % 2 ? waiter : holder, WIRE_WAIT_FOREVER, NULL,
                                             NULL),
                         WIRE_OK);
    }
    harness_run(h, 20 * MS);
    uint64_t sent = h->sent;
    harness_run(h, 120 * MS);
    assert_int_equal(counter(h, ENGINE_COUNT_POLLS), 60);
    assert_in_range(h->sent - sent, 1, 8);
    harness_close(h);
}

// ---------------------------------------------------------------- many waiters

#define WAITERS 384u
#define LOCKS   32u

static uint32_t waits_ended[WIRE_STATUS_COUNT];
static void count_end(void *context, const struct engine_result *result) {
    if (result->status < WIRE_STATUS_COUNT) waits_ended[result->status]++;
}

// LOCKS locks from "A" on are held, and WAITERS claims have waited for them for two seconds.
static struct harness *open_waiting(uint64_t wait_ms) {
    struct engine_options options = harness_options();
    options.operations = options.locks = WAITERS;
    struct harness *h = harness_open_with(1, &options);
    for (uint32_t i = 0; i <= WAITERS / LOCKS; i++) {
        uint64_t lease = harness_must_grant(h);
        for (char name = 'A'; name < (char)('A' + LOCKS); name++)
            assert_int_equal(engine_lock_acquire(h->engine, h->now_ns, &name, 1, lease, wait_ms,
                                                 count_end, NULL),
                             WIRE_OK);
    }
    harness_run(h, 2 * SECOND);
    memset(waits_ended, 0, sizeof waits_ended);
    h->fake.mute_events = true;
    return h;
}

static void many_waiters_take_turns_to_poll(void **state) {
    struct harness *h = open_waiting(WIRE_WAIT_FOREVER);
    uint64_t polls = counter(h, ENGINE_COUNT_POLLS);
    harness_run(h, 10 * SECOND);
    assert_int_equal(counter(h, ENGINE_COUNT_POLLS) - polls, 10 * 128);
    for (char name[] = "A"; name[0] < (char)('A' + LOCKS); name[0]++) fake_force(&h->fake, name);
    harness_run(h, WAITERS / 128 * SECOND);
    assert_int_equal(waits_ended[WIRE_OK], LOCKS);
    harness_close(h);
}

static void a_new_leader_hears_of_all_waiters_at_once(void **state) {
    struct harness *h = open_waiting(WIRE_WAIT_FOREVER);
    uint64_t polls = counter(h, ENGINE_COUNT_POLLS);
    h->fake.leader = (h->fake.leader + 1) % FAKE_NODES;
    for (uint32_t ms = 0; ms < 300; ms++) {
        uint64_t before = counter(h, ENGINE_COUNT_POLLS);
        harness_run(h, MS);
        assert_in_range(counter(h, ENGINE_COUNT_POLLS) - before, 0, 64 + 32); // and not as a flood
    }
    assert_in_range(counter(h, ENGINE_COUNT_POLLS) - polls, WAITERS, WAITERS + 64);
    harness_close(h);
}

static void the_end_of_a_wait_is_polled_at_once(void **state) {
    struct harness *h = open_waiting(3000);
    harness_run(h, 1100 * MS);
    assert_int_equal(waits_ended[WIRE_WAIT_TIMEOUT], WAITERS);
    harness_close(h);
}

SUITE(client_many) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_change_is_executed_once_in_any_session),
        cmocka_unit_test(all_changes_are_in_flight_at_once_and_in_order),
        cmocka_unit_test(all_sessions_are_closed_with_the_engine),
        cmocka_unit_test(a_full_table_of_sessions_only_slows_changes_down),
        cmocka_unit_test(idle_sessions_that_the_cluster_forgot_fail_no_change),
        cmocka_unit_test(a_session_with_a_new_id_has_its_whole_window),
        cmocka_unit_test(a_child_uses_none_of_its_parents_sessions),
        cmocka_unit_test(leases_are_renewed_in_the_first_session),
        cmocka_unit_test(a_stall_does_not_repeat_all_requests),
        cmocka_unit_test(a_busy_handle_repeats_what_later_replies_have_overtaken),
        cmocka_unit_test(a_lone_request_is_copied_early_even_if_each_fifth_is_lost),
        cmocka_unit_test(lost_requests_are_repeated_when_the_leader_answers),
        cmocka_unit_test(a_busy_leader_is_not_flooded),
        cmocka_unit_test(a_busy_leader_is_not_called_silent),
        cmocka_unit_test(new_changes_wait_behind_refused_ones_but_reads_do_not),
        cmocka_unit_test(gso_pauses_if_batches_never_arrive),
        cmocka_unit_test(changes_are_gathered_only_while_many_are_in_flight),
        cmocka_unit_test(a_new_change_does_not_overtake_waiting_ones),
        cmocka_unit_test(the_polls_of_many_waiters_share_datagrams),
        cmocka_unit_test(many_waiters_take_turns_to_poll),
        cmocka_unit_test(a_new_leader_hears_of_all_waiters_at_once),
        cmocka_unit_test(the_end_of_a_wait_is_polled_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
