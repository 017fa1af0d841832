// Changes that are cancelled or time out: they are not sent again, and undo no later change.
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"
#include "wire.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_harness, close_harness)

static struct harness *h;
static struct {
    struct wire_request request; // the first put of "old"
    char text[8];
    uint32_t copies;
    bool ignores_skips; // the cluster drops them
    uint16_t skip_refusal;
} old;

static void note_old(struct harness *harness, uint32_t node, const struct wire_request *request) {
    if (request->op == WIRE_OP_PUT && memcmp(request + 1, "kold", 4) == 0 && old.copies++ == 0)
        memcpy(&old, request, request->head.length);
}

static bool before(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                   struct wire_reply *reply) {
    if (request->op == WIRE_OP_DELETE) { // its key is always cached
        reply->status = WIRE_BUSY;
        reply->detail = WIRE_BUSY_CACHED;
        return true;
    }
    if (request->op != WIRE_OP_LEASE_KEEPALIVE) return false;
    if (old.ignores_skips) reply->sequence = UINT64_MAX; // the engine drops this reply
    reply->status = old.skip_refusal;
    return old.ignores_skips || old.skip_refusal != 0;
}

static int open_harness(void **state) {
    struct engine_options options = harness_options();
    options.timeout_ns = SECOND;
    options.more_sessions = 2;
    h = harness_open_with(1, &options);
    h->watch = note_old;
    h->fake.before = before;
    memset(&old, 0, sizeof old);
    (void)harness_must_grant(h);
    return 0;
}

static int close_harness(void **state) {
    harness_close(h);
    return 0;
}

static void cut_all(bool cut) {
    for (uint32_t i = 0; i < FAKE_NODES; i++) h->cut[i] = cut;
}

static void start(struct engine_call call, struct outcome *outcome) {
    *outcome = (struct outcome){.harness = h};
    assert_int_equal(engine_start(h->engine, h->now_ns, &call, outcome_done, outcome), WIRE_OK);
}

static void start_put(const char *value, struct outcome *outcome) {
    start((struct engine_call){WIRE_OP_PUT, .name = "k", .name_length = 1, .value = value,
                               .value_length = 3},
          outcome);
}

static uint16_t await(struct outcome *outcome) {
    assert_true(harness_until(h, &outcome->told, 10 * SECOND));
    return outcome->result.status;
}

static void send_old_in_vain(struct outcome *outcome) {
    cut_all(true);
    start_put("old", outcome);
    harness_run(h, 3 * MS); // an early copy would be next
    cut_all(false);
    assert_int_equal(old.copies, 1);
}

// The delayed datagram arrives. Returns the number of puts that the cluster has executed so far.
static uint64_t deliver_old(void) {
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct wire_writer writer;
    uint32_t length = old.request.head.length;
    wire_begin(&writer, frame, sizeof frame, FAKE_CLUSTER, 0, 0);
    memcpy(wire_add(&writer, WIRE_REQUEST, 0, length), &old, length);
    fake_receive(&h->fake, h->now_ns, h->fake.leader, CLIENT_ADDRESS, frame, wire_finish(&writer));
    return h->fake.by_op[WIRE_OP_PUT];
}

static void a_delayed_datagram_of_an_open_change_takes_effect(void **state) {
    struct outcome first;
    send_old_in_vain(&first);
    assert_int_equal(deliver_old(), 1);
    assert_int_equal(await(&first), WIRE_OK);
}

static void a_cancelled_change_is_not_sent_again(void **state) {
    struct outcome first;
    send_old_in_vain(&first);
    engine_give_up_call(h->engine, &first);
    assert_true(first.told && first.result.status == WIRE_UNKNOWN);
    harness_run(h, 3 * SECOND);
    assert_int_equal(old.copies, 1);
    assert_int_equal(deliver_old(), 0);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_CHANGES_ABANDONED), 1);
}

static void a_change_that_was_not_sent_is_certainly_cancelled(void **state) {
    struct outcome first;
    start_put("old", &first);
    engine_give_up_call(h->engine, &first);
    assert_int_equal(first.result.status, WIRE_CANCELLED);
    harness_run(h, SECOND);
    assert_int_equal(old.copies + h->fake.by_op[WIRE_OP_LEASE_KEEPALIVE], 0);
}

static void a_revocation_goes_on(void **state) {
    struct outcome revocation;
    uint64_t lease = harness_must_grant(h);
    cut_all(true);
    start((struct engine_call){WIRE_OP_LEASE_REVOKE, .lease = lease}, &revocation);
    harness_run(h, 5 * MS);
    engine_give_up_call(h->engine, &revocation);
    cut_all(false);
    assert_int_equal(await(&revocation), WIRE_OK);
    assert_false(fake_lease_is_alive(&h->fake, lease, h->now_ns));
}

static void a_change_that_has_timed_out_undoes_no_later_one(void **state) {
    struct outcome first, second;
    send_old_in_vain(&first);
    cut_all(true);
    assert_int_equal(await(&first), WIRE_UNKNOWN);
    cut_all(false);
    start_put("new", &second);
    assert_int_equal(await(&second), WIRE_OK);
    assert_int_equal(deliver_old(), 1);
}

// Otherwise the delayed change could come between the later one and its result.
static void a_later_change_is_not_even_sent_before_the_skip(void **state) {
    struct outcome first, second;
    send_old_in_vain(&first);
    old.ignores_skips = true;
    engine_give_up_call(h->engine, &first);
    start_put("new", &second);
    assert_int_equal(await(&second), ENGINE_TIMEOUT);
    assert_int_equal(h->fake.by_op[WIRE_OP_PUT], 0);
}

static void keep_value(void *context, const struct engine_result *result) {
    assert_int_equal(result->value_length, 3);
    assert_memory_equal(result->value, "new", 3);
    outcome_done(context, result);
}

static void a_change_in_flight_keeps_its_result_until_the_skip(void **state) {
    struct outcome first, second = {0}, third;
    const struct engine_call decide = {WIRE_OP_DECIDE, .name = "d", .name_length = 1,
                                       .value = "new", .value_length = 3};
    send_old_in_vain(&first);
    assert_int_equal(engine_start(h->engine, h->now_ns, &decide, keep_value, &second), WIRE_OK);
    old.ignores_skips = true;
    engine_give_up_call(h->engine, &first);
    harness_run(h, 300 * MS);
    assert_true(h->fake.by_op[WIRE_OP_DECIDE] == 1 && !second.told);
    old.ignores_skips = false;
    assert_int_equal(await(&second), WIRE_OK);
    assert_int_equal(deliver_old(), 0);

    old.copies = 0;
    send_old_in_vain(&first);
    start_put("new", &third);
    old.ignores_skips = true;
    engine_give_up_call(h->engine, &first);
    assert_int_equal(await(&third), WIRE_UNKNOWN);
}

static void give_up_other(void *other, const struct engine_result *result) {
    old.ignores_skips = true;
    engine_give_up_call(h->engine, other);
}

static void a_released_result_waits_again_for_the_next_abandoned_change(void **state) {
    struct outcome first, second, last;
    const struct engine_call add = {WIRE_OP_ADD, .name = "n", .name_length = 1};
    send_old_in_vain(&first);
    cut_all(true);
    start_put("two", &second);
    harness_run(h, 2 * MS);
    cut_all(false);
    assert_int_equal(engine_start(h->engine, h->now_ns, &add, give_up_other, &second), WIRE_OK);
    start_put("new", &last);
    harness_run(h, MS / 2);
    engine_give_up_call(h->engine, &first);
    harness_run(h, 300 * MS);
    assert_true(second.told && second.result.status == WIRE_UNKNOWN && !last.told);
    old.ignores_skips = false;
    assert_int_equal(await(&last), WIRE_OK);
}

static void a_change_in_a_further_session_is_skipped_too(void **state) {
    static struct outcome others[WIRE_SESSION_WINDOW + 1];
    struct outcome first, second;
    for (uint32_t round = 0; round < 2; round++) { // the first one opens the further session
        cut_all(round == 1);
        for (uint32_t i = 0; i < WIRE_SESSION_WINDOW + 1 - round; i++)
            start((struct engine_call){WIRE_OP_ADD, .name = "n", .name_length = 1}, &others[i]);
        harness_run(h, round == 0 ? SECOND : MS);
    }
    send_old_in_vain(&first);
    assert_int_not_equal(old.request.session, engine_session(h->engine));
    engine_give_up_call(h->engine, &first);
    start_put("new", &second);
    assert_int_equal(await(&second), WIRE_OK);
    assert_int_equal(deliver_old(), 1);
}

static void start_acquire(const char *name, uint64_t lease, const struct engine_user *user,
                          struct outcome *outcome) {
    const struct engine_acquire_options options = {WIRE_SPACE_LOCK, .name = name, .name_length = 1,
                                                   .lease = lease, .user = user};
    *outcome = (struct outcome){0};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &options, outcome_done, outcome),
                     WIRE_OK);
}

static void acquires_that_are_given_up_hold_back_no_change(void **state) {
    struct outcome first, second, acquire;
    uint64_t lease = harness_keep(h, 60000);
    h->latency_ns = 5 * MS;
    send_old_in_vain(&first);
    engine_give_up_call(h->engine, &first);
    start_put("new", &second);
    for (char name = 'a'; name < 'g'; name++) { // there is always one that is not skipped yet
        start_acquire(&name, lease, NULL, &acquire);
        harness_run(h, MS);
        engine_give_up_claim(h->engine, h->now_ns, &acquire);
        harness_run(h, 8 * MS);
    }
    assert_true(second.told && second.result.status == WIRE_OK);
}

static void a_grant_under_a_forgotten_lease_needs_no_skip(void **state) {
    struct outcome acquire;
    uint64_t lease = harness_keep(h, 60000);
    start_acquire("a", lease, &(struct engine_user){0}, &acquire);
    assert_true(engine_lease_forget(h->engine, h->now_ns, lease));
    harness_run(h, SECOND);
    assert_int_equal(acquire.result.status, WIRE_LEASE_EXPIRED);
    assert_int_equal(h->fake.by_op[WIRE_OP_RELEASE], 1);
}

static bool is_held(uint64_t lease) {
    return h->fake.by_op[WIRE_OP_RELEASE] + h->fake.by_op[WIRE_OP_CONVERT_DOWN] == 0 &&
           fake_lease_is_alive(&h->fake, lease, h->now_ns);
}

static void start_giving_back(uint16_t op, uint64_t lease, uint64_t token, struct outcome *out) {
    start(op == WIRE_OP_LEASE_REVOKE ? (struct engine_call){op, .lease = lease}
                                     : (struct engine_call){op, .name = "a", .name_length = 1,
                                                            .lease = lease, .token = token},
          out);
}

// The next holder would act at once, and the delayed change could undo what it has done.
static void nothing_is_given_back_before_the_skip(void **state) {
    const uint16_t ops[] = {WIRE_OP_RELEASE, WIRE_OP_CONVERT_DOWN, WIRE_OP_LEASE_REVOKE};
    for (uint32_t i = 0; i < sizeof ops / sizeof *ops; i++) {
        struct outcome first, acquire, end;
        close_harness(state);
        open_harness(state);
        uint64_t lease = harness_keep(h, 60000);
        start_acquire("a", lease, NULL, &acquire);
        assert_int_equal(await(&acquire), WIRE_OK);
        send_old_in_vain(&first);
        old.ignores_skips = true;
        engine_give_up_call(h->engine, &first);
        start_giving_back(ops[i], lease, acquire.result.token, &end);
        harness_run(h, 300 * MS);
        assert_true(is_held(lease));
        old.ignores_skips = false;
        assert_int_equal(await(&end), WIRE_OK);
        assert_true(!is_held(lease) && deliver_old() == 0);
    }
}

static void a_release_that_nobody_waits_for_outlasts_a_refused_skip(void **state) {
    struct outcome first, acquire, end;
    uint64_t lease = harness_keep(h, 60000);
    start_acquire("a", lease, NULL, &acquire);
    assert_int_equal(await(&acquire), WIRE_OK);
    send_old_in_vain(&first);
    old.ignores_skips = true;
    engine_give_up_call(h->engine, &first);
    start_giving_back(WIRE_OP_RELEASE, lease, acquire.result.token, &end);
    assert_int_equal(await(&end), WIRE_UNKNOWN);
    old.ignores_skips = false;
    old.skip_refusal = WIRE_UNAUTHENTICATED;
    harness_run(h, 3 * SECOND);
    assert_true(is_held(lease));
    old.skip_refusal = 0;
    harness_run(h, 3 * SECOND);
    assert_false(is_held(lease));
}

static void a_change_that_waits_for_a_cache_does_not_block_its_release(void **state) {
    struct outcome first, acquire, blocked, end;
    uint64_t lease = harness_keep(h, 60000);
    start_acquire("a", lease, NULL, &acquire);
    assert_int_equal(await(&acquire), WIRE_OK);
    start((struct engine_call){WIRE_OP_DELETE, .name = "c", .name_length = 1}, &blocked);
    harness_run(h, 10 * MS);
    send_old_in_vain(&first);
    engine_give_up_call(h->engine, &first);
    uint64_t began_ns = h->now_ns;
    start_giving_back(WIRE_OP_RELEASE, lease, acquire.result.token, &end);
    assert_int_equal(await(&end), WIRE_OK);
    assert_true(end.when_ns - began_ns < 100 * MS && blocked.result.status == WIRE_UNKNOWN);
}

// The engine sends this return by itself, and no timer of another request is about to wake it.
static void the_return_of_a_lock_hurries_the_skip_at_once(void **state) {
    struct outcome first, acquire, blocked;
    uint64_t lease = harness_keep(h, 60000);
    start_acquire("a", lease, &(struct engine_user){}, &acquire);
    assert_int_equal(await(&acquire), WIRE_OK);
    start((struct engine_call){WIRE_OP_DELETE, .name = "c", .name_length = 1}, &blocked);
    harness_run(h, 10 * MS);
    send_old_in_vain(&first);
    engine_give_up_call(h->engine, &first);
    harness_run(h, 500 * MS);
    uint64_t began_ns = h->now_ns;
    assert_int_equal(engine_hold_release(h->engine, began_ns, acquire.result.hold, NULL, NULL),
                     WIRE_OK);
    assert_int_equal(await(&blocked), WIRE_UNKNOWN);
    assert_in_range(blocked.when_ns - began_ns, 0, MS / 10);
    harness_run(h, 5 * MS);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
}

// The skip for a high number is sent again in the next session, where it skips nothing.
static void a_skip_counts_only_for_its_own_session(void **state) {
    struct outcome first, second;
    for (uint32_t i = 0; i < 5; i++) (void)harness_must_grant(h);
    send_old_in_vain(&first);
    fake_close_session(&h->fake, engine_session(h->engine));
    engine_give_up_call(h->engine, &first);
    harness_run(h, 3 * MS);
    old.ignores_skips = true;
    (void)harness_must_grant(h);
    harness_run(h, 100 * MS);
    old.copies = 0;
    send_old_in_vain(&first);
    engine_give_up_call(h->engine, &first);
    old.ignores_skips = false;
    start_put("new", &second);
    assert_int_equal(await(&second), WIRE_OK);
    assert_int_equal(deliver_old(), 1);
}

static void a_lost_session_needs_no_skip(void **state) {
    struct outcome first, second;
    send_old_in_vain(&first);
    fake_close_session(&h->fake, engine_session(h->engine));
    engine_give_up_call(h->engine, &first);
    start_put("new", &second);
    assert_int_equal(await(&second), WIRE_OK);
    assert_int_equal(deliver_old(), 1);
}

static void a_refused_client_learns_that_at_once(void **state) {
    struct outcome first, second;
    send_old_in_vain(&first);
    old.skip_refusal = WIRE_UNAUTHENTICATED;
    engine_give_up_call(h->engine, &first);
    for (uint32_t i = 0; i < 2; i++) {
        uint64_t began_ns = h->now_ns;
        start_put("new", &second);
        assert_int_equal(await(&second), WIRE_UNAUTHENTICATED);
        assert_true(second.when_ns - began_ns < 100 * MS);
    }
    old.skip_refusal = 0;
    start_put("new", &second);
    assert_int_equal(await(&second), WIRE_OK);
    assert_int_equal(deliver_old(), 1);
}

SUITE(client_abandoned) {
    const struct CMUnitTest tests[] = {
        TEST(a_delayed_datagram_of_an_open_change_takes_effect),
        TEST(a_cancelled_change_is_not_sent_again),
        TEST(a_change_that_was_not_sent_is_certainly_cancelled),
        TEST(a_revocation_goes_on),
        TEST(a_change_that_has_timed_out_undoes_no_later_one),
        TEST(a_later_change_is_not_even_sent_before_the_skip),
        TEST(a_change_in_flight_keeps_its_result_until_the_skip),
        TEST(a_released_result_waits_again_for_the_next_abandoned_change),
        TEST(a_change_in_a_further_session_is_skipped_too),
        TEST(acquires_that_are_given_up_hold_back_no_change),
        TEST(a_grant_under_a_forgotten_lease_needs_no_skip),
        TEST(nothing_is_given_back_before_the_skip),
        TEST(a_release_that_nobody_waits_for_outlasts_a_refused_skip),
        TEST(a_change_that_waits_for_a_cache_does_not_block_its_release),
        TEST(the_return_of_a_lock_hurries_the_skip_at_once),
        TEST(a_skip_counts_only_for_its_own_session),
        TEST(a_lost_session_needs_no_skip),
        TEST(a_refused_client_learns_that_at_once),
    };
    return cmocka_run_group_tests_name("client_abandoned", tests, NULL, NULL);
}
