// Sessions are closed with the handle, or given up because another process uses them, too.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "conclave_random.h"
#include "harness.h"
#include "suite.h"
#include "wire.h"

static uint32_t lost_leases;
static void lost(void *context, uint64_t lease, enum conclave_status reason) {
    assert_int_equal(reason, CONCLAVE_UNKNOWN);
    lost_leases++;
}

static uint64_t keep(struct harness *h) {
    struct outcome outcome = {0};
    struct engine_lease_options options = {.ttl_ms = 60000, .lost = lost};
    assert_int_equal(engine_lease_keep(h->engine, h->now_ns, &options, outcome_done, &outcome),
                     WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    return outcome.result.lease;
}

static uint64_t parents_session;
static void must_not_use_the_parents_session(struct harness *h, uint32_t node,
                                             const struct wire_request *request) {
    assert_int_not_equal(request->session, parents_session);
}

static uint64_t fresh(void *context) {
    return 0xf4e54;
}

static void a_child_begins_anew_and_leaves_its_parents_work_alone(void **state) {
    struct engine_options options = harness_options();
    options.draw_random = fresh;
    struct harness *h = harness_open_with(81, &options);
    lost_leases = 0;
    uint64_t lease = keep(h);
    struct outcome held = {0}, change = {0}, read = {0}, queued = {0}, next = {0};
    engine_lock_acquire(h->engine, h->now_ns, "mine", 4, lease, 0, outcome_done, &held);
    assert_true(harness_until(h, &held.told, SECOND));
    // When the process forks, a change, a read and a queued claim are open.
    struct engine_call grant = {.op = WIRE_OP_LEASE_GRANT, .amount = 3600000};
    struct outcome other = {0};
    engine_start(h->engine, h->now_ns, &grant, outcome_done, &other);
    assert_true(harness_until(h, &other.told, SECOND));
    engine_lock_acquire(h->engine, h->now_ns, "mine", 4, other.result.token, 10000, outcome_done,
                        &queued);
    harness_run(h, 10 * MS);
    h->deaf = true;
    harness_grant(h, &change);
    struct engine_call ask = {.op = WIRE_OP_LEASE_TTL, .lease = lease};
    engine_start(h->engine, h->now_ns, &ask, outcome_done, &read);
    harness_run(h, 10 * MS);
    uint64_t grants = h->fake.by_op[WIRE_OP_LEASE_GRANT];

    parents_session = engine_session(h->engine);
    engine_forked(h->engine, h->now_ns, 4711);
    h->watch = must_not_use_the_parents_session;
    h->deaf = false;
    // At once, before any callback.
    assert_int_equal(engine_lease_remaining_ns(h->engine, h->now_ns, lease), 0);
    assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "mine"), 0);
    assert_true(harness_until(h, &change.told, 5 * MS));
    assert_int_equal(change.result.status, WIRE_UNKNOWN);
    assert_int_equal(lost_leases, 1);
    assert_true(queued.told);
    assert_int_equal(queued.result.status, WIRE_UNKNOWN);
    assert_true(harness_until(h, &read.told, SECOND));
    assert_int_equal(read.result.status, WIRE_OK); // the lease of the parent is alive
    harness_grant(h, &next);
    assert_true(harness_until(h, &next.told, SECOND));
    assert_int_equal(next.result.status, WIRE_OK);
    assert_int_not_equal(engine_session(h->engine), parents_session);
    harness_run(h, 5 * SECOND);
    assert_int_equal(h->fake.by_op[WIRE_OP_LEASE_GRANT],
                     grants + 1); // the parent's grant was not repeated
    assert_true(fake_holder(&h->fake, "mine") == held.result.token);
    harness_close(h);
}

static void happened(void *context, const struct wire_happened *event) {
    ++*(int *)context;
}

static void a_watch_continues_in_the_child_process(void **state) {
    struct harness *h = harness_open(82);
    int events = 0;
    uint64_t id = 0;
    struct engine_watch_options look = {
        .space = WIRE_SPACE_KEY, .prefix = true, .on_event = happened, .context = &events};
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &look, &id), WIRE_OK);
    harness_run(h, 100 * MS);
    fake_put(&h->fake, "a");
    harness_run(h, 100 * MS);
    assert_int_equal(events, 1);
    h->deaf = true; // the next reply goes to the parent
    fake_put(&h->fake, "b");
    harness_run(h, 10 * MS);
    engine_forked(h->engine, h->now_ns, 4711);
    h->deaf = false;
    harness_run(h, 50 * MS);
    assert_int_equal(events, 2);
    harness_close(h);
}

static uint64_t last_nonce;
static void note_nonce(struct harness *h, uint32_t node, const struct wire_request *request) {
    if (request->op == WIRE_OP_SESSION_OPEN) last_nonce = request->token;
}

// A clone of this machine has used the session.
static void a_session_that_another_uses_is_given_up(void **state) {
    struct engine_options options = harness_options();
    options.draw_random = fresh;
    struct harness *h = harness_open_with(83, &options);
    h->watch = note_nonce;
    lost_leases = 0;
    uint64_t lease = keep(h), session = engine_session(h->engine);
    fake_use_session(&h->fake, session, 100);
    struct outcome refused = {0}, next = {0};
    harness_grant(h, &refused);
    assert_true(harness_until(h, &refused.told, SECOND));
    assert_int_equal(refused.result.status, WIRE_UNKNOWN);
    // Both renew the lease, so neither can rely on it.
    assert_int_equal(engine_lease_remaining_ns(h->engine, h->now_ns, lease), 0);
    harness_grant(h, &next);
    assert_true(harness_until(h, &next.told, SECOND));
    assert_int_equal(next.result.status, WIRE_OK);
    assert_int_equal(lost_leases, 1);
    assert_int_not_equal(engine_session(h->engine), session);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_SESSIONS_SHARED), 1);
    // A number that the clone does not draw as well, or it would open the same session.
    assert_true(last_nonce - 0xf4e54 == 0x9e3779b97f4a7c15ull);
    harness_close(h);
}

static const uint64_t *draws;
static uint64_t draw(void *context) {
    return *draws++;
}

// Both clones only renew their lease, with the same keepalives. One of them must notice the other.
static void clones_that_only_renew_are_found_out(void **state) {
    static const uint64_t numbers[2][6] = {{3, 1, 0},
                                           {1, 3, 2, 0}}; // which clone skips more numbers first
    for (uint32_t run = 0; run < 2; run++) {
        struct engine_options options = harness_options();
        options.draw_random = draw;
        draws = numbers[run];
        lost_leases = 0;
        struct harness *h = harness_open_with(84, &options);
        uint64_t lease = keep(h);
        size_t bytes = engine_bytes(&options);
        void *rest = malloc(bytes), *swap = malloc(bytes);
        assert_true(rest && swap);
        memcpy(rest, h->engine, bytes); // the clone; only one of the two runs at a time
        for (uint32_t round = 0; round < 2 + run; round++) {
            assert_int_equal(lost_leases, 0);
            harness_run(h, 21 * SECOND); // a renewal is due
            memcpy(swap, h->engine, bytes);
            memcpy(h->engine, rest, bytes);
            memcpy(rest, swap, bytes);
        }
        assert_int_equal(lost_leases, 1);
        assert_true(engine_lease_remaining_ns(h->engine, h->now_ns, lease) >
                    0); // the other one keeps it
        free(rest);
        free(swap);
        harness_close(h);
    }
}

static uint64_t draw_any(void *state) {
    return random_next(state);
}

// Nobody drives the engine itself. Its clones differ only in their deputies, which take turns.
static void clones_that_only_work_are_found_out(void **state) {
    for (uint32_t clones = 1; clones <= 2; clones++) {
        struct engine_options options = harness_options();
        struct harness *h = harness_open_with(86, &options);
        uint64_t lease = keep(h), random = 1;
        struct engine *engine = h->engine, *deputies[2];
        options.draw_random = draw_any;
        options.context = &random;
        for (uint32_t i = 0; i < clones; i++) {
            options.seed = options.nonce = 1000 + i;
            deputies[i] = harness_create_engine(&options, h->now_ns);
            engine_appoint_deputy(engine, deputies[i]);
        }
        for (uint32_t second = 0; second < 200; second++) {
            h->engine = deputies[second / 20 % clones];
            (void)engine_cover(engine, h->engine, h->now_ns);
            harness_run(h, SECOND);
        }
        assert_int_equal(engine_lease_remaining_ns(engine, h->now_ns, lease) > 0, clones == 1);
        h->engine = engine;
        for (uint32_t i = 0; i < clones; i++) free(deputies[i]);
        harness_close(h);
    }
}

static void a_session_is_closed_once_all_is_answered(void **state) {
    struct harness *h = harness_open(85);
    struct engine_datagram datagram;
    assert_false(engine_close_session(h->engine, &datagram)); // there is no session yet
    (void)harness_keep(h, 300);
    uint64_t session = engine_session(h->engine);
    struct outcome change = {0};
    h->deaf = true;
    harness_grant(h, &change);
    harness_run(h, 100 * MS);
    assert_false(engine_close_session(h->engine,
                                      &datagram)); // the open change may not have been executed yet
    h->deaf = false;
    assert_true(harness_until(h, &change.told, SECOND));
    for (uint64_t end_ns = h->now_ns + 2 * SECOND; h->now_ns < end_ns; harness_run(h, MS))
        if (engine_counter(h->engine, ENGINE_COUNT_KEEPALIVES) > 3) break; // a keepalive is open
    assert_true(engine_close_session(h->engine, &datagram));
    assert_int_equal(datagram.endpoint, h->fake.endpoints[h->fake.leader]);
    assert_int_equal(wire_check(datagram.bytes, datagram.length), WIRE_VALID);
    uint32_t offset = 0;
    const struct wire_request *request = (const void *)wire_next(datagram.bytes, &offset);
    assert_int_equal(request->op, WIRE_OP_SESSION_CLOSE);
    assert_int_equal(request->session, session);
    assert_true(request->sequence > 1);
    assert_null(wire_next(datagram.bytes, &offset));
    assert_false(engine_close_session(h->engine, &datagram));
    harness_close(h);
}

static uint64_t denied_session;
static bool deny_session(struct fake_cluster *fake, uint32_t node,
                         const struct wire_request *request, struct wire_reply *reply) {
    if (request->session != denied_session) return false;
    reply->status = WIRE_DENIED;
    reply->detail = WIRE_DENIED_OWNER;
    return true;
}

static void a_denial_replaces_only_a_session_of_another_identity(void **state) {
    for (int foreign = 0; foreign < 2; foreign++) {
        struct harness *h = harness_open(1);
        struct outcome outcome = {0};
        (void)harness_must_grant(h);
        denied_session = engine_session(h->engine);
        if (foreign) fake_close_session(&h->fake, denied_session);
        h->fake.before = deny_session;
        assert_int_equal(harness_grant(h, &outcome), WIRE_OK);
        harness_run(h, 100 * MS);
        assert_int_equal(outcome.result.status, WIRE_DENIED);
        assert_int_equal(engine_session(h->engine) != denied_session, foreign);
        if (!foreign) h->fake.before = NULL;
        (void)harness_must_grant(h);
        harness_close(h);
    }
}

SUITE(client_session) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_child_begins_anew_and_leaves_its_parents_work_alone),
        cmocka_unit_test(a_denial_replaces_only_a_session_of_another_identity),
        cmocka_unit_test(a_watch_continues_in_the_child_process),
        cmocka_unit_test(clones_that_only_work_are_found_out),
        cmocka_unit_test(a_session_is_closed_once_all_is_answered),
        cmocka_unit_test(clones_that_only_renew_are_found_out),
        cmocka_unit_test(a_session_that_another_uses_is_given_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
