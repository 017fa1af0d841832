// What the engine does on its own while the cluster refuses its credentials.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"

static uint16_t refused_op;
static int refusals, told;

static bool refuse(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                   struct wire_reply *reply) {
    if (request->op != refused_op) return false;
    reply->status = WIRE_DENIED;
    reply->detail = WIRE_DENIED_REVOKED;
    reply->index = 0;
    refusals++;
    return true;
}

static bool deny_identity(struct fake_cluster *fake, uint32_t node,
                          const struct wire_request *request, struct wire_reply *reply) {
    if (node != fake->leader || !refuse(fake, node, request, reply)) return false;
    reply->detail = WIRE_DENIED_IDENTITY;
    return true;
}

static void begin_refusing(struct harness *h, uint16_t op) {
    refused_op = op;
    refusals = told = 0;
    h->fake.before = refuse;
}

static void on_happened(void *context, const struct wire_happened *happened) {
    fail();
}

static void on_end(void *context, enum wire_status_code status, uint64_t oldest) {
    assert_int_equal(status, WIRE_DENIED);
    told++;
}

static void a_watch_that_cannot_start_ends(void **state) {
    struct harness *h = harness_open(1);
    struct engine_watch_options look = {.space = WIRE_SPACE_KEY,
                                        .name = "k",
                                        .name_length = 1,
                                        .on_event = on_happened,
                                        .on_end = on_end};
    uint64_t id;
    begin_refusing(h, WIRE_OP_LEASE_TTL);
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &look, &id), WIRE_OK);
    harness_run(h, SECOND);
    assert_int_equal(told, 1);
    assert_in_range(refusals, 1, 3);
    harness_close(h);
}

static bool refuse_for_quota(struct fake_cluster *fake, uint32_t node,
                             const struct wire_request *request, struct wire_reply *reply) {
    if (!refuse(fake, node, request, reply)) return false;
    reply->status = WIRE_FULL;
    reply->detail = WIRE_TABLE_QUOTA + WIRE_QUOTA_WATCHES;
    return true;
}

static void count_end(void *context, enum wire_status_code status, uint64_t oldest) {
    told++;
}

static void only_a_new_watch_ends_at_the_quota(void **state) {
    struct harness *h = harness_open(1);
    struct engine_watch_options look = {.space = WIRE_SPACE_KEY,
                                        .name = "k",
                                        .name_length = 1,
                                        .on_event = on_happened,
                                        .on_end = count_end};
    uint64_t id;
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &look, &id), WIRE_OK);
    harness_run(h, 2 * SECOND);
    begin_refusing(h, WIRE_OP_FEED);
    h->fake.before = refuse_for_quota;
    harness_run(h, 2 * SECOND);
    assert_true(refusals > 0 && told == 0);
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &look, &id), WIRE_OK);
    harness_run(h, SECOND);
    assert_int_equal(told, 1);
    harness_close(h);
}

static void on_taken(void *context, uint8_t space, const char *name, uint32_t length,
                     uint64_t token, enum wire_status_code reason) {
    told++;
}

static void must_do(struct harness *h, uint16_t started, struct outcome *outcome) {
    assert_int_equal(started, WIRE_OK);
    assert_true(harness_until(h, &outcome->told, SECOND));
    assert_int_equal(outcome->result.status, WIRE_OK);
}

// One of two locks is forced, and the notice is lost. So the next renewal makes the engine check both.
static void refuse_checks(bool is_revoked) {
    const struct engine_call force = {.op = WIRE_OP_FORCE_RELEASE, .name = "b", .name_length = 1};
    struct engine_options options = harness_options();
    struct outcome done[3] = {0};
    options.taken = on_taken;
    struct harness *h = harness_open_with(1, &options);
    uint64_t lease = harness_keep(h, 3000);
    for (int i = 0; i < 2; i++)
        must_do(h,
                engine_lock_acquire(h->engine, h->now_ns, &"ab"[i], 1, lease, 0, outcome_done,
                                    &done[i]),
                &done[i]);
    h->fake.mute_events = true;
    begin_refusing(h, WIRE_OP_CLAIM);
    if (!is_revoked) h->fake.before = deny_identity;
    must_do(h, engine_start(h->engine, h->now_ns, &force, outcome_done, &done[2]), &done[2]);
    harness_run(h, 3 * SECOND);
    assert_in_range(refusals, 2, 12);
    h->fake.before = NULL;
    harness_run(h, 3 * SECOND);
    assert_int_equal(told, 1);
    assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "a"), done[0].result.token);
    harness_close(h);
}

// The engine keeps the denial of revoked credentials back, so the two take different paths.
static void a_refused_check_is_repeated(void **state) {
    refuse_checks(true);
    refuse_checks(false);
}

static struct flight await_flight_to_client(struct harness *h) {
    for (;; harness_run(h, h->latency_ns / 2))
        for (struct flight *flight = h->flights; flight < h->flights + FLIGHT_MAX; flight++) {
            if (!flight->used || !flight->to_client) continue;
            flight->used = false;
            return *flight;
        }
}

// The denial arrives after the new credentials, and just before the release times out.
static void a_late_denial_of_old_credentials_delays_no_release(void **state) {
    struct harness *h = harness_open(1);
    struct outcome done = {0};
    uint64_t lease = harness_keep(h, 60000);
    must_do(h, engine_lock_acquire(h->engine, h->now_ns, "a", 1, lease, 0, outcome_done, &done),
            &done);
    harness_run(h, 20 * MS);
    begin_refusing(h, WIRE_OP_RELEASE);
    uint64_t deadline_ns = h->now_ns + harness_options().timeout_ns;
    (void)engine_lock_release(h->engine, h->now_ns, "a", 1, done.result.token, NULL, NULL);
    const struct flight denial = await_flight_to_client(h);
    h->deaf = true;
    engine_credentials_replaced(h->engine, h->now_ns);
    harness_run(h, deadline_ns - MS - h->now_ns);
    engine_take(h->engine, h->now_ns,
                &(struct engine_datagram){.endpoint = denial.from,
                                          .length = denial.length,
                                          .bytes = denial.bytes,
                                          .opened = true,
                                          .outdated = true});
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_DENIALS_POSTPONED), 1);
    h->deaf = false;
    h->fake.before = NULL;
    harness_run(h, 2 * SECOND);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

// Returns a harness whose engine has a session and this lease.
static struct harness *open_with_lease(uint64_t *lease) {
    struct harness *h = harness_open(1);
    *lease = harness_keep(h, 60000);
    harness_run(h, 20 * MS); // until the nodes have answered its subscriptions
    refused_op = WIRE_OP_LOCK_ACQUIRE;
    return h;
}

static void start_acquire(struct harness *h, uint64_t lease, struct outcome *done) {
    assert_int_equal(
        engine_lock_acquire(h->engine, h->now_ns, "a", 1, lease, 0, outcome_done, done), WIRE_OK);
}

static void expect_result(struct harness *h, struct outcome *done, uint16_t status) {
    assert_true(harness_until(h, &done->told, 2 * SECOND));
    assert_int_equal(done->result.status, status);
    h->fake.before = NULL;
    harness_run(h, 3 * SECOND);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

static void a_denial_after_a_redirection_is_final(void **state) {
    struct outcome done = {0};
    uint64_t lease;
    struct harness *h = open_with_lease(&lease);
    h->fake.leader = (h->fake.leader + 1) % FAKE_NODES;
    h->fake.before = deny_identity;
    start_acquire(h, lease, &done);
    assert_true(harness_until(h, &done.told, SECOND));
    assert_int_equal(done.result.attempts, 2);
    expect_result(h, &done, WIRE_DENIED);
}

// The channel sends the frame again. One copy is denied, and the other one is executed.
static void a_denial_after_a_reset_is_not_final(void **state) {
    struct outcome done = {0};
    uint64_t lease;
    struct harness *h = open_with_lease(&lease);
    start_acquire(h, lease, &done);
    struct flight answer = await_flight_to_client(h);
    assert_int_not_equal(fake_holder(&h->fake, "a"), 0);
    engine_take(h->engine, h->now_ns, &(struct engine_datagram){answer.from, .opened = true});
    struct wire_reply *reply = (struct wire_reply *)(answer.bytes + sizeof(struct wire_frame));
    reply->status = WIRE_DENIED;
    reply->detail = WIRE_DENIED_IDENTITY;
    reply->token = reply->index = 0;
    engine_take(
        h->engine, h->now_ns,
        &(struct engine_datagram){answer.from, answer.length, answer.bytes, .opened = true});
    expect_result(h, &done, WIRE_UNKNOWN);
}

// The reply tells the client to renew its leases, from which the leader learns the new channel.
static void a_reset_by_the_leader_renews_the_subscription_at_once(void **state) {
    uint64_t lease;
    struct harness *h = open_with_lease(&lease);
    uint64_t before = engine_counter(h->engine, ENGINE_COUNT_SUBSCRIPTIONS);
    engine_take(h->engine, h->now_ns,
                &(struct engine_datagram){engine_leader(h->engine), .opened = true});
    harness_run(h, MS);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_SUBSCRIPTIONS), before + 1);
    harness_close(h);
}

// In the new session, the first copy is executed and its answer is lost.
static void a_lost_session_excuses_no_unanswered_copy(void **state) {
    struct outcome done = {0};
    uint64_t lease;
    struct harness *h = open_with_lease(&lease);
    fake_close_session(&h->fake, engine_session(h->engine));
    start_acquire(h, lease, &done);
    for (int i = 0; i < 10000 && fake_holder(&h->fake, "a") == 0; i++)
        harness_run(h, h->latency_ns / 2);
    assert_int_not_equal(fake_holder(&h->fake, "a"), 0);
    (void)await_flight_to_client(h);
    h->fake.before = deny_identity;
    expect_result(h, &done, WIRE_UNKNOWN);
}

// The caller may have dropped the late request for the probes of the early one.
static void a_new_ticket_repeats_a_first_attempt_only_after_silence(void **state) {
    struct harness *h = harness_open(1);
    harness_stop_early_copies(h);
    (void)harness_must_grant(h);
    for (int silence = 0; silence < 2; silence++) {
        struct outcome early = {0}, late = {0};
        h->loss = 100;
        if (silence) {
            assert_int_equal(harness_grant(h, &early), WIRE_OK);
            harness_run(h, 100 * MS);
        }
        assert_int_equal(harness_grant(h, &late), WIRE_OK);
        harness_run(h, MS);
        h->loss = 0;
        engine_can_send_again(h->engine, h->now_ns);
        assert_int_equal(harness_until(h, &late.told, 10 * MS), silence);
        assert_true(harness_until(h, &late.told, SECOND));
        assert_int_equal(harness_until(h, &early.told, 10 * MS), silence);
    }
    harness_close(h);
}

// A needless copy would make the next denial uncertain.
static void a_new_ticket_repeats_no_first_attempt_after_a_denial(void **state) {
    struct outcome denied = {0}, next = {0};
    uint64_t lease;
    struct harness *h = open_with_lease(&lease);
    harness_stop_early_copies(h);
    h->fake.before = deny_identity;
    start_acquire(h, lease, &denied);
    assert_true(harness_until(h, &denied.told, SECOND));
    h->fake.before = NULL;
    h->loss = 100;
    assert_int_equal(harness_grant(h, &next), WIRE_OK);
    harness_run(h, MS);
    h->loss = 0;
    engine_can_send_again(h->engine, h->now_ns);
    assert_false(harness_until(h, &next.told, 10 * MS));
    expect_result(h, &next, WIRE_OK);
}

static void the_wait_for_a_ticket_is_no_round_trip(void **state) {
    struct harness *h = harness_open(1);
    struct outcome first = {0};
    h->latency_ns = 20 * MS; // as if the request had waited for a handshake
    assert_int_equal(harness_grant(h, &first), WIRE_OK);
    harness_run(h, 10 * MS);
    h->latency_ns = MS;
    engine_can_send_again(h->engine, h->now_ns);
    assert_true(harness_until(h, &first.told, SECOND));
    assert_int_equal(engine_round_trip_ns(h->engine), 2 * MS);
    harness_close(h);
}

SUITE(client_refusals) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_watch_that_cannot_start_ends),
        cmocka_unit_test(only_a_new_watch_ends_at_the_quota),
        cmocka_unit_test(a_refused_check_is_repeated),
        cmocka_unit_test(the_wait_for_a_ticket_is_no_round_trip),
        cmocka_unit_test(a_late_denial_of_old_credentials_delays_no_release),
        cmocka_unit_test(a_denial_after_a_redirection_is_final),
        cmocka_unit_test(a_denial_after_a_reset_is_not_final),
        cmocka_unit_test(a_reset_by_the_leader_renews_the_subscription_at_once),
        cmocka_unit_test(a_lost_session_excuses_no_unanswered_copy),
        cmocka_unit_test(a_new_ticket_repeats_a_first_attempt_only_after_silence),
        cmocka_unit_test(a_new_ticket_repeats_no_first_attempt_after_a_denial),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
