// Shared locks, permits and leaderships of the engine, cancelled waits, and grants that are taken
// away.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"

static struct engine_acquire_options shared(const char *name, uint64_t lease) {
    return (struct engine_acquire_options){.mode = WIRE_MODE_SHARED,
                                           .name = name,
                                           .name_length = (uint32_t)strlen(name),
                                           .lease = lease,
                                           .wait_ms = WIRE_WAIT_FOREVER};
}

static struct engine_acquire_options campaign(const char *name, uint64_t lease, uint32_t priority) {
    struct engine_acquire_options want = shared(name, lease);
    want.space = WIRE_SPACE_ELECTION;
    want.mode = WIRE_POLICY_PREEMPT;
    want.priority = priority;
    want.value = "here";
    want.value_length = 4;
    return want;
}

static void start(struct harness *h, struct engine_acquire_options want, struct outcome *outcome) {
    *outcome = (struct outcome){.harness = h};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &want, outcome_done, outcome), WIRE_OK);
}

static uint64_t hold(struct harness *h, struct engine_acquire_options want) {
    struct outcome outcome;
    start(h, want, &outcome);
    assert_true(harness_until(h, &outcome.told, 10 * SECOND));
    assert_int_equal(outcome.result.status, WIRE_OK);
    return outcome.result.token;
}

static uint16_t give(struct harness *h, const char *name, uint64_t token, uint64_t lease) {
    struct outcome outcome = {0};
    struct engine_release_options grant = {
        .name = name, .name_length = (uint32_t)strlen(name), .token = token, .lease = lease};
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, outcome_done, &outcome), WIRE_OK);
    assert_true(harness_until(h, &outcome.told, 10 * SECOND));
    return outcome.result.status;
}

static uint64_t held(const struct harness *h, const char *name) {
    return harness_held(h, WIRE_SPACE_LOCK, name);
}

struct taken {
    int told;
    uint64_t token;
    uint16_t reason;
    char name[WIRE_NAME_MAX + 1];
};

static void on_taken(void *context, uint8_t space, const char *name, uint32_t length,
                     uint64_t token, enum wire_status_code reason) {
    struct taken *taken = context;
    taken->told++;
    taken->token = token;
    taken->reason = reason;
    memset(taken->name, 0, sizeof taken->name);
    memcpy(taken->name, name, length);
}

static struct harness *open_with(uint64_t seed, struct taken *taken) {
    struct engine_options options = harness_options();
    *taken = (struct taken){0};
    options.taken = on_taken;
    options.context = taken;
    return harness_open_with(seed, &options);
}

// ---------------------------------------------------------------- modes

static void shared_holders_with_the_same_token_are_distinguished_by_lease(void **state) {
    struct taken taken;
    struct harness *h = open_with(1, &taken);
    uint64_t a = harness_keep(h, 60000), b = harness_keep(h, 60000), c = harness_keep(h, 60000);
    struct engine_acquire_options want = shared("x", c);
    want.mode = WIRE_MODE_EXCLUSIVE;
    uint64_t first = hold(h, want);
    struct outcome waits[2];
    start(h, shared("x", a), &waits[0]);
    start(h, shared("x", b), &waits[1]);
    harness_run(h, SECOND / 10);
    assert_int_equal(give(h, "x", first, 0), WIRE_OK);
    assert_true(harness_until(h, &waits[0].told, SECOND));
    assert_true(harness_until(h, &waits[1].told, SECOND));
    uint64_t token = waits[0].result.token;
    assert_int_equal(waits[1].result.token, token); // granted in one entry
    assert_int_equal(give(h, "x", token, 0), WIRE_MISMATCH);
    assert_int_equal(held(h, "x"), token);
    assert_int_equal(give(h, "x", token, a), WIRE_OK);
    assert_int_equal(held(h, "x"), token);             // that of b
    assert_int_equal(give(h, "x", token, 0), WIRE_OK); // only one is left
    assert_int_equal(held(h, "x"), 0);
    assert_int_equal(fake_claims(&h->fake, "x"), 0);
    harness_close(h);
}

static void a_lock_can_only_be_acquired_again_in_a_compatible_mode(void **state) {
    struct taken taken;
    struct harness *h = open_with(2, &taken);
    uint64_t lease = harness_keep(h, 60000);
    uint64_t token = hold(h, shared("x", lease));
    struct engine_acquire_options exclusive = shared("x", lease);
    exclusive.mode = WIRE_MODE_EXCLUSIVE;
    struct outcome outcome;
    start(h, exclusive, &outcome);
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_int_equal(outcome.result.status, WIRE_MISMATCH);
    assert_int_equal(hold(h, shared("x", lease)), token);
    assert_int_equal(give(h, "x", token, 0), WIRE_OK);
    assert_int_equal(held(h, "x"), token); // acquired twice, released once
    assert_int_equal(give(h, "x", token, 0), WIRE_OK);
    // A holder of the exclusive lock can also acquire it as shared.
    token = hold(h, exclusive);
    assert_int_equal(hold(h, shared("x", lease)), token);
    harness_close(h);
}

static void locks_and_elections_have_separate_names(void **state) {
    struct taken taken;
    struct harness *h = open_with(3, &taken);
    uint64_t lease = harness_keep(h, 60000);
    uint64_t lock = hold(h, shared("x", lease));
    uint64_t leads = hold(h, campaign("x", lease, 1));
    assert_int_not_equal(lock, leads);
    assert_int_equal(held(h, "x"), lock);
    assert_int_equal(harness_held(h, WIRE_SPACE_ELECTION, "x"), leads);
    harness_close(h);
}

static void arguments_out_of_range_are_refused_at_once(void **state) {
    struct taken taken;
    struct harness *h = open_with(4, &taken);
    struct engine_acquire_options bad = shared("x", 1);
    bad.mode = WIRE_MODES;
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &bad, NULL, NULL), WIRE_BAD_REQUEST);
    bad.mode = WIRE_MODE_PERMIT; // the number of permits is missing
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &bad, NULL, NULL), WIRE_BAD_REQUEST);
    bad = shared("x", 1);
    bad.name_length = 256;
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &bad, NULL, NULL), WIRE_BAD_REQUEST);
    bad.name_length = 256 + 1; // must not be taken for 1
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &bad, NULL, NULL), WIRE_BAD_REQUEST);
    assert_int_equal(engine_lock_release(h->engine, h->now_ns, "x", 257, 1, NULL, NULL),
                     WIRE_BAD_REQUEST);
    harness_close(h);
}

// ---------------------------------------------------------------- cancelling

static void a_cancelled_wait_leaves_the_queue(void **state) {
    struct taken taken;
    struct harness *h = open_with(5, &taken);
    uint64_t a = harness_keep(h, 60000), b = harness_keep(h, 60000);
    struct engine_acquire_options want = shared("x", a);
    want.mode = WIRE_MODE_EXCLUSIVE;
    hold(h, want);
    struct outcome wait;
    start(h, shared("x", b), &wait);
    harness_run(h, SECOND);
    assert_int_equal(fake_claims(&h->fake, "x"), 2);
    assert_false(engine_give_up_claim(h->engine, h->now_ns, &want));
    assert_true(engine_give_up_claim(h->engine, h->now_ns, &wait));
    assert_true(wait.told == 1 && wait.result.status == WIRE_CANCELLED);
    harness_run(h, 50 * MS);
    assert_int_equal(fake_claims(&h->fake, "x"), 1);
    assert_false(engine_give_up_claim(h->engine, h->now_ns, &wait));
    harness_close(h);
}

static void a_wait_that_was_never_sent_is_cancelled_without_a_request(void **state) {
    struct taken taken;
    struct harness *h = open_with(6, &taken);
    uint64_t lease = harness_keep(h, 60000);
    uint64_t before = fake_revision(&h->fake);
    struct outcome wait;
    start(h, shared("x", lease), &wait);
    assert_true(engine_give_up_claim(h->engine, h->now_ns, &wait));
    assert_true(harness_until(h, &wait.told, SECOND));
    assert_int_equal(wait.result.status, WIRE_CANCELLED);
    harness_run(h, SECOND);
    assert_int_equal(fake_revision(&h->fake), before);
    harness_close(h);
}

// The worst bug here: the lock is granted just before the cancellation, and the caller never hears
// of it.
static void the_cluster_agrees_with_the_outcome_of_a_cancelled_wait(void **state) {
    uint32_t granted = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct taken taken;
        struct harness *h = open_with(seed, &taken);
        uint64_t a = harness_keep(h, 60000), b = harness_keep(h, 60000);
        struct engine_acquire_options want = shared("x", a);
        want.mode = WIRE_MODE_EXCLUSIVE;
        uint64_t token = hold(h, want);
        h->loss = 20;
        h->duplication = 10;
        h->reorder = 20;
        struct outcome wait;
        start(h, shared("x", b), &wait);
        harness_run(h, harness_random(h) % (SECOND / 5));
        (void)engine_lock_release(h->engine, h->now_ns, "x", 1, token, NULL, NULL);
        harness_run(h, harness_random(h) % (4 * MS));
        (void)engine_give_up_claim(h->engine, h->now_ns, &wait);
        assert_true(harness_until(h, &wait.told, 10 * SECOND));
        harness_run(h, 10 * SECOND); // the engine settles what it has given up
        if (wait.result.status == WIRE_OK) {
            granted++;
            assert_int_equal(fake_holder(&h->fake, "x"), wait.result.token);
            assert_int_equal(held(h, "x"), wait.result.token);
        } else {
            assert_int_equal(wait.result.status, WIRE_CANCELLED);
            assert_int_equal(fake_claims(&h->fake, "x"), 0);
            assert_int_equal(held(h, "x"), 0);
        }
        harness_close(h);
    }
    assert_in_range(granted, 20, 180); // both outcomes occurred
}

// ---------------------------------------------------------------- grants that are taken away

static void a_forced_release_is_reported_at_once(void **state) {
    struct taken taken;
    struct harness *h = open_with(7, &taken);
    uint64_t lease = harness_keep(h, 60000), rival = harness_keep(h, 60000);
    uint64_t other = hold(h, shared("y", lease));
    // Only a claim that has waited gets events.
    struct engine_acquire_options exclusive = shared("x", rival);
    exclusive.mode = WIRE_MODE_EXCLUSIVE;
    uint64_t first = hold(h, exclusive);
    struct outcome wait;
    start(h, shared("x", lease), &wait);
    harness_run(h, 10 * MS);
    assert_int_equal(give(h, "x", first, 0), WIRE_OK);
    assert_true(harness_until(h, &wait.told, SECOND));
    uint64_t token = wait.result.token;
    fake_force(&h->fake, "x");
    harness_run(h, 5 * MS);
    assert_int_equal(taken.told, 1);
    assert_int_equal(taken.token, token);
    assert_int_equal(taken.reason, WIRE_FORCED);
    assert_string_equal(taken.name, "x");
    assert_int_equal(held(h, "x"), 0);
    assert_int_equal(held(h, "y"), other);
    harness_run(h, 60 * SECOND);
    assert_int_equal(taken.told, 1);
    assert_int_equal(held(h, "y"), other);
    harness_close(h);
}

static void the_next_renewal_replaces_a_lost_event(void **state) {
    struct taken taken;
    struct harness *h = open_with(8, &taken);
    uint64_t lease = harness_keep(h, 3000);
    uint64_t leads = hold(h, campaign("e", lease, 1));
    uint64_t lock = hold(h, shared("e", lease));
    h->fake.mute_events = true;
    uint64_t other = harness_keep(h, 60000);
    uint64_t newer =
        hold(h, campaign("e", other, 2)); // in this test, the rival uses the same handle
    assert_true(harness_until(h, &taken.told, 1100 * MS));
    assert_int_equal(taken.token, leads);
    assert_int_equal(taken.reason, WIRE_PREEMPTED);
    harness_run(h, 10 * SECOND);
    assert_int_equal(taken.told, 1);
    assert_int_equal(held(h, "e"), lock);
    assert_int_equal(harness_held(h, WIRE_SPACE_ELECTION, "e"), newer);
    harness_close(h);
}

static void a_release_by_another_client_is_reported(void **state) {
    struct taken taken;
    struct harness *h = open_with(21, &taken);
    uint64_t lease = harness_keep(h, 3000), rival = harness_keep(h, 60000);
    uint64_t kept = hold(h, shared("y", lease));
    struct engine_acquire_options exclusive = shared("x", rival);
    exclusive.mode = WIRE_MODE_EXCLUSIVE;
    uint64_t first = hold(h, exclusive);
    struct outcome wait;
    start(h, shared("x", lease), &wait);
    harness_run(h, 10 * MS);
    assert_int_equal(give(h, "x", first, 0), WIRE_OK);
    assert_true(harness_until(h, &wait.told, SECOND));
    fake_release(&h->fake, "x", wait.result.token, 0);
    assert_true(harness_until(h, &taken.told, 5 * MS)); // by an event
    assert_int_equal(taken.reason, WIRE_FORCED);
    for (int named = 0; named < 2; named++) { // by the next renewal
        harness_run(h, 3 * SECOND);
        taken.told = 0;
        uint64_t token = hold(h, shared("x", lease));
        fake_release(&h->fake, "x", token, named ? lease : 0);
        assert_true(harness_until(h, &taken.told, 1100 * MS));
        assert_int_equal(taken.token, token);
        assert_int_equal(held(h, "x"), 0);
    }
    uint64_t checks = h->fake.by_op[WIRE_OP_CLAIM];
    harness_run(h, 10 * SECOND);
    assert_in_range(h->fake.by_op[WIRE_OP_CLAIM], checks, checks + 1); // not at every renewal
    assert_int_equal(taken.told, 1);
    assert_int_equal(held(h, "y"), kept);
    harness_close(h);
}

static bool swallow_answer; // the reply to the acquisition
static void swallow(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                    struct wire_reply *reply) {
    if (request->op == WIRE_OP_LOCK_ACQUIRE && swallow_answer) reply->sequence = UINT64_MAX;
}

// The reply that reports the grant is lost, and the grant is taken away. Then a retry gets the
// stored reply.
static void a_grant_taken_before_it_was_reported_is_soon_dropped(void **state) {
    for (int muted = 0; muted < 2; muted++) {
        struct taken taken;
        struct harness *h = open_with(9, &taken);
        uint64_t lease = harness_keep(h, 300);
        h->fake.after = swallow;
        h->fake.mute_events = muted;
        swallow_answer = true;
        struct outcome wait;
        start(h, shared("x", lease), &wait);
        harness_run(h, 10 * MS);
        assert_int_not_equal(fake_holder(&h->fake, "x"), 0);
        fake_force(&h->fake, "x");
        harness_run(h, 150 * MS); // long enough for a renewal
        swallow_answer = false;
        assert_true(harness_until(h, &wait.told, SECOND));
        assert_int_equal(wait.result.status, WIRE_OK);
        assert_true(harness_until(h, &taken.told, 10 * MS));
        assert_int_equal(taken.token, wait.result.token);
        assert_int_equal(held(h, "x"), 0);
        harness_close(h);
    }
}

// All replies about a queued claim were lost. When the caller acquires the lock again, the engine
// learns only the token of the grant. That must be enough to check the grant later.
static void a_grant_known_only_by_its_token_can_be_checked(void **state) {
    struct taken taken;
    struct harness *h = open_with(10, &taken);
    uint64_t lease = harness_keep(h, 60000), other = harness_keep(h, 60000);
    uint64_t first = hold(h, shared("x", other));
    struct engine_acquire_options want = shared("x", lease);
    want.mode = WIRE_MODE_EXCLUSIVE;
    want.wait_ms = 100;
    struct outcome wait;
    start(h, want, &wait);
    harness_run(h, 10 * MS);
    h->deaf = true;
    struct engine_release_options grant = {
        .name = "x", .name_length = 1, .token = first, .lease = other};
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, NULL, NULL), WIRE_OK);
    assert_true(harness_until(h, &wait.told, 20 * SECOND));
    assert_int_equal(wait.result.status, WIRE_UNKNOWN);
    h->deaf = false;
    uint64_t token = hold(h, want);
    assert_int_equal(token, fake_holder(&h->fake, "x"));
    (void)hold(h, shared("y", lease));
    h->fake.mute_events = true;
    fake_force(&h->fake, "y");
    harness_run(h, 30 * SECOND);
    assert_int_equal(taken.told, 1);
    assert_string_equal(taken.name, "y");
    assert_int_equal(held(h, "x"), token);
    harness_close(h);
}

// The release times out, but copies of it are still on their way when the caller acquires the same
// lock again. The engine must not accept the old grant as the answer.
static void what_was_given_back_is_held_by_a_new_grant_only(void **state) {
    struct taken taken;
    struct harness *h = open_with(11, &taken);
    uint64_t lease = harness_keep(h, 60000), latency_ns = h->latency_ns;
    uint64_t token = hold(h, shared("x", lease));
    h->latency_ns = 8 * SECOND;
    assert_int_equal(give(h, "x", token, 0), WIRE_UNKNOWN);
    h->latency_ns = latency_ns;
    uint64_t again = hold(h, shared("x", lease));
    assert_true(again > token);
    harness_run(h, 10 * SECOND);
    assert_int_equal(held(h, "x"), again);
    assert_int_equal(fake_holder(&h->fake, "x"), again);
    assert_int_equal(taken.told, 0);
    harness_close(h);
}

static void nothing_happened(void *context, const struct wire_happened *happened) {
    assert_null(happened);
}

// While a watch starts, new requests wait, and a release may time out before it is sent. The lock
// must still be released, because the caller no longer lists it.
static void a_release_that_times_out_before_it_is_sent_continues(void **state) {
    struct engine_options options = harness_options();
    options.watches = 1;
    struct harness *h = harness_open_with(13, &options);
    uint64_t lease = harness_keep(h, 60000), watch;
    uint64_t token = hold(h, shared("x", lease));
    struct engine_watch_options look = {
        .space = WIRE_SPACE_LOCK, .name = "y", .name_length = 1, .on_event = nothing_happened};
    for (uint32_t i = 0; i < FAKE_NODES; i++) h->cut[i] = true;
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &look, &watch), WIRE_OK);
    assert_int_equal(give(h, "x", token, 0), WIRE_UNKNOWN);
    assert_int_equal(fake_holder(&h->fake, "x"), token);
    for (uint32_t i = 0; i < FAKE_NODES; i++) h->cut[i] = false;
    harness_run(h, 10 * SECOND);
    assert_int_equal(fake_holder(&h->fake, "x"), 0);
    harness_close(h);
}

// The cluster has forgotten the session, but the lease is alive. Nobody else would release the
// lock.
static void a_release_is_repeated_in_the_next_session(void **state) {
    struct taken taken;
    struct harness *h = open_with(14, &taken);
    uint64_t lease = harness_keep(h, 60000);
    uint64_t token = hold(h, shared("x", lease));
    for (uint32_t i = 0; i < FAKE_NODES; i++) h->cut[i] = true;
    assert_int_equal(give(h, "x", token, 0), WIRE_UNKNOWN);
    fake_close_session(&h->fake, engine_session(h->engine));
    for (uint32_t i = 0; i < FAKE_NODES; i++) h->cut[i] = false;
    harness_run(h, 10 * SECOND);
    assert_int_equal(fake_holder(&h->fake, "x"), 0);
    assert_true(engine_lease_remaining_ns(h->engine, h->now_ns, lease) > 0);
    harness_close(h);
}

// The claim was granted and then preempted, and both events were lost. The wait did not time out.
static void a_wait_for_ever_does_not_time_out(void **state) {
    struct taken taken;
    struct harness *h = open_with(12, &taken);
    uint64_t leads = harness_keep(h, 60000), waits = harness_keep(h, 60000),
             wins = harness_keep(h, 60000);
    uint64_t token = hold(h, campaign("e", leads, 5));
    struct outcome wait, resigned = {0};
    start(h, campaign("e", waits, 1), &wait);
    harness_run(h, 10 * MS);
    h->fake.mute_events = true;
    struct engine_release_options grant = {
        .space = WIRE_SPACE_ELECTION, .name = "e", .name_length = 1, .token = token};
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, outcome_done, &resigned),
                     WIRE_OK);
    assert_true(harness_until(h, &resigned.told, 50 * MS));
    (void)hold(h, campaign("e", wins, 9));
    assert_true(harness_until(h, &wait.told, 2 * SECOND));
    assert_int_equal(wait.result.status, WIRE_PREEMPTED);
    harness_close(h);
}

SUITE(client_holding) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shared_holders_with_the_same_token_are_distinguished_by_lease),
        cmocka_unit_test(a_lock_can_only_be_acquired_again_in_a_compatible_mode),
        cmocka_unit_test(locks_and_elections_have_separate_names),
        cmocka_unit_test(arguments_out_of_range_are_refused_at_once),
        cmocka_unit_test(a_cancelled_wait_leaves_the_queue),
        cmocka_unit_test(a_wait_that_was_never_sent_is_cancelled_without_a_request),
        cmocka_unit_test(the_cluster_agrees_with_the_outcome_of_a_cancelled_wait),
        cmocka_unit_test(a_forced_release_is_reported_at_once),
        cmocka_unit_test(a_release_by_another_client_is_reported),
        cmocka_unit_test(the_next_renewal_replaces_a_lost_event),
        cmocka_unit_test(a_grant_taken_before_it_was_reported_is_soon_dropped),
        cmocka_unit_test(a_grant_known_only_by_its_token_can_be_checked),
        cmocka_unit_test(what_was_given_back_is_held_by_a_new_grant_only),
        cmocka_unit_test(a_release_that_times_out_before_it_is_sent_continues),
        cmocka_unit_test(a_release_is_repeated_in_the_next_session),
        cmocka_unit_test(a_wait_for_ever_does_not_time_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
