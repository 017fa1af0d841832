// Leases and locks of the engine: the loss of a lease, waiting, and acquiring a lock again.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"
#include "wire.h"

struct loss {
    int told;
    uint64_t when_ns;
    uint64_t lease;
    enum conclave_status reason;
    struct harness *harness;
    struct outcome *wait; // to see which callback comes first
    int wait_told_before;
};

static void lost(void *context, uint64_t lease, enum conclave_status reason) {
    struct loss *loss = context;
    assert_false(loss->told);
    loss->told = 1;
    loss->when_ns = loss->harness->now_ns;
    loss->lease = lease;
    loss->reason = reason;
    if (loss->wait) loss->wait_told_before = loss->wait->told;
}

static uint64_t keep(struct harness *h, uint64_t ttl_ms, uint64_t margin_ms, struct loss *loss) {
    struct outcome outcome = {0};
    *loss = (struct loss){.harness = h};
    struct engine_lease_options options = {
        .ttl_ms = ttl_ms, .margin_ms = margin_ms, .lost = lost, .lost_context = loss};
    assert_int_equal(engine_lease_keep(h->engine, h->now_ns, &options, outcome_done, &outcome),
                     WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_int_equal(outcome.result.status, WIRE_OK);
    return outcome.result.lease;
}

static uint64_t bare_lease(struct harness *h) { // stands for the lease of another client
    struct outcome outcome = {0};
    struct engine_call call = {.op = WIRE_OP_LEASE_GRANT, .amount = 3600000};
    assert_int_equal(engine_start(h->engine, h->now_ns, &call, outcome_done, &outcome), WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    return outcome.result.token;
}

static uint16_t acquire(struct harness *h, const char *name, uint64_t lease, uint64_t wait_ms,
                        struct outcome *outcome) {
    *outcome = (struct outcome){.harness = h};
    return engine_lock_acquire(h->engine, h->now_ns, name, (uint32_t)strlen(name), lease, wait_ms,
                               outcome_done, outcome);
}

static uint64_t must_acquire(struct harness *h, const char *name, uint64_t lease) {
    struct outcome outcome;
    assert_int_equal(acquire(h, name, lease, 0, &outcome), WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_int_equal(outcome.result.status, WIRE_OK);
    return outcome.result.token;
}

static uint16_t release(struct harness *h, const char *name, uint64_t token) {
    struct outcome outcome = {0};
    assert_int_equal(engine_lock_release(h->engine, h->now_ns, name, (uint32_t)strlen(name), token,
                                         outcome_done, &outcome),
                     WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    return outcome.result.status;
}

// ---------------------------------------------------------------- leases

static void the_engine_renews_a_lease(void **state) {
    struct harness *h = harness_open(1);
    h->loss = 5;
    struct loss loss;
    uint64_t lease = keep(h, 1000, 0, &loss);
    harness_run(h, 30 * SECOND);
    assert_int_equal(loss.told, 0);
    assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns));
    // Renewed at a third of the TTL, not at a tenth: about 90 times in 30 s with a TTL of 1 s.
    assert_in_range(engine_counter(h->engine, ENGINE_COUNT_KEEPALIVES), 80, 130);
    harness_close(h);
}

// The worst bug here: the cluster ends the lease and grants the lock to another client, while this
// one still believes that it holds the lock.
static void a_lost_lease_is_reported_before_the_cluster_ends_it(void **state) {
    static const uint64_t ttls[] = {10, 50, 1000, 30000};
    for (uint32_t i = 0; i < sizeof ttls / sizeof *ttls; i++) {
        for (uint64_t at = 0; at < 10; at++) {
            struct harness *h = harness_open(100 + at);
            h->latency_ns = MS / 10;
            struct loss loss;
            uint64_t ttl_ms = ttls[i];
            uint64_t lease = keep(h, ttl_ms, 0, &loss);
            harness_run(h, ttl_ms * MS * (10 + at) / 10);
            // Requests arrive and replies are lost. The cluster's deadline moves, the engine's must
            // not.
            h->deaf = at % 2;
            for (uint32_t node = 0; node < FAKE_NODES && !(at % 2); node++) h->cut[node] = true;
            assert_true(harness_until(h, &loss.told, 2 * ttl_ms * MS));
            assert_int_equal(loss.reason, CONCLAVE_UNKNOWN);
            assert_int_equal(loss.lease, lease);
            uint64_t margin_ns = MS + ttl_ms * MS / 20;
            if (margin_ns > SECOND) margin_ns = SECOND;
            assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns + margin_ns));
            assert_int_equal(engine_lease_remaining_ns(h->engine, h->now_ns, lease), 0);
            harness_close(h);
        }
    }
}

static void the_requested_margin_is_used(void **state) {
    struct harness *h = harness_open(2);
    struct loss loss;
    uint64_t lease = keep(h, 1000, 400, &loss);
    for (uint32_t node = 0; node < FAKE_NODES; node++) h->cut[node] = true;
    assert_true(harness_until(h, &loss.told, 2 * SECOND));
    assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns + 400 * MS));
    struct engine_lease_options bad = {.ttl_ms = 1000, .margin_ms = 501};
    assert_int_equal(engine_lease_keep(h->engine, h->now_ns, &bad, NULL, NULL), WIRE_BAD_REQUEST);
    harness_close(h);
}

static void a_lease_revoked_by_another_client_is_reported_as_lost(void **state) {
    struct harness *h = harness_open(3);
    struct loss loss;
    uint64_t lease = keep(h, 900, 0, &loss);
    must_acquire(h, "a", lease);
    assert_int_not_equal(harness_held(h, WIRE_SPACE_LOCK, "a"), 0);
    fake_revoke(&h->fake, lease);
    assert_true(harness_until(h, &loss.told, SECOND));
    assert_int_equal(loss.reason, CONCLAVE_NO_LEASE);
    assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "a"), 0);
    // The caller can't acquire anything under it, even before closing it.
    struct outcome outcome;
    assert_int_equal(acquire(h, "b", lease, 0, &outcome), WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_int_equal(outcome.result.status, WIRE_LEASE_EXPIRED);
    harness_close(h);
}

// After a long pause of the machine, the engine reports the loss before any reply that has waited.
static void after_a_long_pause_the_lost_lease_is_reported_first(void **state) {
    struct harness *h = harness_open(4);
    struct loss loss;
    uint64_t lease = keep(h, 1000, 0, &loss);
    struct outcome outcome;
    assert_int_equal(acquire(h, "a", lease, 0, &outcome), WIRE_OK);
    loss.wait = &outcome;
    harness_run(h, MS / 2); // the reply is on its way
    assert_int_equal(outcome.told, 0);
    h->now_ns += 10 * SECOND; // the machine is suspended
    harness_run(h, 10 * MS);
    assert_int_equal(loss.told, 1);
    assert_int_equal(loss.wait_told_before, 0);
    assert_int_equal(outcome.told, 1);
    assert_int_equal(outcome.result.status, WIRE_LEASE_EXPIRED);
    harness_close(h);
}

static void an_existing_lease_is_adopted_and_closed(void **state) {
    struct harness *h = harness_open(5);
    struct outcome granted = {0};
    struct engine_call call = {.op = WIRE_OP_LEASE_GRANT, .amount = 600};
    engine_start(h->engine, h->now_ns, &call, outcome_done, &granted);
    assert_true(harness_until(h, &granted.told, SECOND));
    uint64_t lease = granted.result.token;
    struct outcome adopted = {0};
    struct engine_lease_options adopt = {.lease = lease};
    assert_int_equal(engine_lease_keep(h->engine, h->now_ns, &adopt, outcome_done, &adopted),
                     WIRE_OK);
    assert_true(harness_until(h, &adopted.told, SECOND));
    assert_int_equal(adopted.result.amount, 600);
    harness_run(h, 5 * SECOND);
    assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns));
    struct outcome closed = {0};
    assert_int_equal(engine_lease_close(h->engine, h->now_ns, lease, outcome_done, &closed),
                     WIRE_OK);
    assert_int_equal(engine_lease_remaining_ns(h->engine, h->now_ns, lease), 0);
    assert_true(harness_until(h, &closed.told, SECOND));
    assert_int_equal(closed.result.status, WIRE_OK);
    assert_false(fake_lease_is_alive(&h->fake, lease, h->now_ns));
    uint64_t sent = h->sent;
    harness_run(h, 5 * SECOND);
    assert_int_equal(h->sent, sent); // no more renewals
    harness_close(h);
}

static void no_lease_is_lost_in_a_failover_shorter_than_the_ttl(void **state) {
    for (uint64_t seed = 40; seed < 50; seed++) {
        struct harness *h = harness_open(seed);
        struct loss loss;
        keep(h, 2000, 0, &loss);
        for (uint32_t i = 0; i < 8; i++) {
            uint32_t old = h->fake.leader;
            h->cut[old] = true;
            h->fake.leader = FAKE_NOBODY;
            harness_run(h, 500 * MS);
            h->fake.leader = (old + 1 + (uint32_t)(seed % 2)) % FAKE_NODES;
            harness_run(h, 2 * SECOND);
            h->cut[old] = false;
        }
        assert_int_equal(loss.told, 0);
        harness_close(h);
    }
}

// ---------------------------------------------------------------- waiting

static void a_waiter_gets_the_lock_through_the_event(void **state) {
    struct harness *h = harness_open(6);
    struct loss loss;
    uint64_t token = must_acquire(h, "a", bare_lease(h));
    uint64_t lease = keep(h, 5000, 0, &loss);
    struct outcome outcome;
    assert_int_equal(acquire(h, "a", lease, WIRE_WAIT_FOREVER, &outcome), WIRE_OK);
    assert_int_equal(acquire(h, "a", lease, WIRE_WAIT_FOREVER, &(struct outcome){0}), WIRE_BUSY);
    harness_run(h, 10 * SECOND); // longer than the timeout of an operation
    assert_int_equal(outcome.told, 0);
    assert_in_range(engine_counter(h->engine, ENGINE_COUNT_POLLS), 8,
                    25); // the interval grows to a second
    uint64_t released_ns = h->now_ns;
    assert_int_equal(release(h, "a", token), WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_int_equal(outcome.result.status, WIRE_OK);
    assert_true(outcome.result.token > token);
    assert_true(outcome.when_ns - released_ns <= 10 * MS);
    assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "a"), outcome.result.token);
    harness_close(h);
}

static void polling_replaces_a_lost_event(void **state) {
    struct harness *h = harness_open(7);
    struct loss loss;
    uint64_t token = must_acquire(h, "a", bare_lease(h));
    uint64_t lease = keep(h, 5000, 0, &loss);
    struct outcome outcome;
    acquire(h, "a", lease, 20000, &outcome);
    harness_run(h, 3 * SECOND);
    h->fake.mute_events = true;
    assert_int_equal(release(h, "a", token), WIRE_OK);
    assert_true(harness_until(h, &outcome.told, 1500 * MS));
    assert_int_equal(outcome.result.status, WIRE_OK);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_GRANTS_BY_POLL), 1);
    assert_int_equal(outcome.result.token, fake_holder(&h->fake, "a"));
    harness_close(h);
}

static void a_new_leader_is_polled_at_once(void **state) {
    struct harness *h = harness_open(8);
    struct loss loss;
    uint64_t token = must_acquire(h, "a", bare_lease(h));
    uint64_t lease = keep(h, 600, 0, &loss); // renewed every 200 ms, which shows the new leader
    struct outcome outcome;
    acquire(h, "a", lease, WIRE_WAIT_FOREVER, &outcome);
    harness_run(h, 5 * SECOND);
    h->fake.mute_events = true;
    h->fake.leader = (h->fake.leader + 1) % FAKE_NODES;
    assert_int_equal(release(h, "a", token), WIRE_OK); // finds the new leader
    uint64_t found_ns = h->now_ns;
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_true(outcome.when_ns - found_ns <= 20 * MS);
    harness_close(h);
}

static void a_wait_ends_when_its_time_is_over(void **state) {
    for (uint32_t mute = 0; mute < 2; mute++) {
        struct harness *h = harness_open(9);
        struct loss loss;
        must_acquire(h, "a", bare_lease(h));
        uint64_t lease = keep(h, 5000, 0, &loss);
        h->fake.mute_events = mute;
        struct outcome outcome;
        uint64_t begun_ns = h->now_ns;
        acquire(h, "a", lease, 3000, &outcome);
        assert_true(harness_until(h, &outcome.told, 5 * SECOND));
        assert_int_equal(outcome.result.status, WIRE_WAIT_TIMEOUT);
        assert_in_range(outcome.when_ns - begun_ns, 3000 * MS, 3100 * MS);
        struct outcome try_it;
        acquire(h, "a", lease, 0, &try_it);
        assert_true(harness_until(h, &try_it.told, SECOND));
        assert_int_equal(try_it.result.status, WIRE_WOULD_BLOCK);
        assert_int_equal(try_it.result.token, fake_holder(&h->fake, "a"));
        harness_close(h);
    }
}

static void an_event_shows_that_the_cluster_is_not_silent(void **state) {
    struct harness *h = harness_open(9);
    uint64_t holder = bare_lease(h), token = must_acquire(h, "a", holder);
    struct outcome outcome;
    acquire(h, "a", bare_lease(h), 20000, &outcome);
    harness_run(h, SECOND);
    h->deaf = true;
    while (!engine_problem(h->engine)) harness_run(h, MS);
    harness_run(h, 5 * MS); // the answer to the repeated poll is lost too
    h->deaf = false;
    fake_release(&h->fake, "a", token, holder);
    assert_true(harness_until(h, &outcome.told, 2 * MS));
    assert_null(engine_problem(h->engine));
    harness_close(h);
}

static void a_wait_without_replies_is_unknown_and_ignores_late_events(void **state) {
    struct engine_options options = harness_options();
    options.timeout_ns = SECOND;
    struct harness *h = harness_open_with(10, &options);
    uint64_t token = must_acquire(h, "a", bare_lease(h));
    uint64_t lease = bare_lease(h);
    struct outcome outcome;
    uint64_t begun_ns = h->now_ns;
    acquire(h, "a", lease, 1000, &outcome);
    harness_run(h, 20 * MS);
    uint64_t claim = fake_revision(&h->fake); // nothing was logged since
    h->deaf = true;
    assert_true(harness_until(h, &outcome.told, 5 * SECOND));
    assert_int_equal(outcome.result.status, WIRE_UNKNOWN);
    assert_in_range(outcome.when_ns - begun_ns, 2000 * MS, 2010 * MS);
    h->deaf = false;
    // The event for this claim arrives after all.
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct wire_writer writer;
    wire_begin(&writer, frame, sizeof frame, FAKE_CLUSTER, 0, 1);
    struct wire_event *event = wire_add(&writer, WIRE_EVENT, 0, sizeof *event);
    event->session = engine_session(h->engine);
    event->claim = claim;
    event->lease = lease;
    event->token = claim + 1;
    event->status = WIRE_OK;
    harness_inject(h, h->fake.endpoints[0], frame, wire_finish(&writer));
    harness_run(h, 20 * MS);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_EVENTS_STALE), 1);
    assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "a"), 0);
    struct outcome again;
    acquire(h, "a", lease, WIRE_WAIT_FOREVER, &again);
    harness_run(h, 20 * MS);
    assert_int_equal(release(h, "a", token), WIRE_OK);
    assert_true(harness_until(h, &again.told, SECOND));
    assert_int_equal(again.result.token, fake_holder(&h->fake, "a"));
    harness_close(h);
}

static void the_end_of_the_lease_ends_the_wait(void **state) {
    struct harness *h = harness_open(11);
    struct loss loss;
    must_acquire(h, "a", bare_lease(h));
    uint64_t lease = keep(h, 1000, 0, &loss);
    struct outcome outcome;
    loss.wait = &outcome;
    acquire(h, "a", lease, WIRE_WAIT_FOREVER, &outcome);
    harness_run(h, 100 * MS);
    for (uint32_t node = 0; node < FAKE_NODES; node++) h->cut[node] = true;
    assert_true(harness_until(h, &outcome.told, 2 * SECOND));
    assert_int_equal(outcome.result.status, WIRE_LEASE_EXPIRED);
    assert_int_equal(loss.told, 1);
    assert_int_equal(loss.wait_told_before, 0); // the caller must first hear that it has to stop
    harness_close(h);
}

// ---------------------------------------------------------------- acquiring a lock again

// The cluster grants the lock just before the lease is revoked. The caller must not believe that it
// holds the lock.
static void a_grant_that_arrives_while_its_lease_is_closed_is_void(void **state) {
    struct harness *h = harness_open(12);
    h->latency_ns = 10 * MS;
    struct loss loss;
    uint64_t lease = keep(h, 10000, 0, &loss);
    uint64_t token = must_acquire(h, "a", bare_lease(h));
    struct outcome wait, released = {0}, closed = {0};
    assert_int_equal(acquire(h, "a", lease, WIRE_WAIT_FOREVER, &wait), WIRE_OK);
    harness_run(h, 100 * MS);
    assert_int_equal(
        engine_lock_release(h->engine, h->now_ns, "a", 1, token, outcome_done, &released), WIRE_OK);
    harness_run(h, 5 * MS); // the release is on its way
    assert_int_equal(engine_lease_close(h->engine, h->now_ns, lease, outcome_done, &closed),
                     WIRE_OK);
    assert_true(harness_until(h, &wait.told, SECOND));
    assert_int_equal(wait.result.status, WIRE_LEASE_EXPIRED);
    assert_true(engine_counter(h->engine, ENGINE_COUNT_EVENTS) > 0); // the event did arrive
    assert_true(harness_until(h, &closed.told, SECOND));
    assert_int_equal(closed.result.status, WIRE_OK);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

static void a_lock_acquired_again_while_its_lease_is_closed_is_void(void **state) {
    struct harness *h = harness_open(13);
    struct loss loss;
    uint64_t lease = keep(h, 10000, 0, &loss);
    must_acquire(h, "a", lease);
    struct outcome again;
    assert_int_equal(acquire(h, "a", lease, 0, &again), WIRE_OK);
    assert_int_equal(engine_lease_close(h->engine, h->now_ns, lease, NULL, NULL), WIRE_OK);
    assert_true(harness_until(h, &again.told, SECOND));
    assert_int_equal(again.result.status, WIRE_LEASE_EXPIRED);
    harness_close(h);
}

static void a_lock_acquired_three_times_is_released_three_times(void **state) {
    struct harness *h = harness_open(12);
    struct loss loss;
    uint64_t lease = keep(h, 5000, 0, &loss);
    uint64_t token = must_acquire(h, "a", lease);
    assert_int_equal(must_acquire(h, "a", lease), token);
    assert_int_equal(must_acquire(h, "a", lease), token);
    assert_int_equal(h->fake.by_op[WIRE_OP_LOCK_ACQUIRE], 1);
    assert_int_equal(release(h, "a", token), WIRE_OK);
    assert_int_equal(release(h, "a", token), WIRE_OK);
    assert_int_equal(fake_holder(&h->fake, "a"), token);
    assert_int_equal(release(h, "a", token), WIRE_OK);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    assert_int_equal(h->fake.by_op[WIRE_OP_RELEASE], 1);
    assert_int_equal(release(h, "a", token), WIRE_NOT_HOLDER);
    // Another lease counts as another holder, even of the same client.
    struct loss other_loss;
    uint64_t other = keep(h, 5000, 0, &other_loss);
    must_acquire(h, "a", lease);
    struct outcome outcome;
    acquire(h, "a", other, 0, &outcome);
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_int_equal(outcome.result.status, WIRE_WOULD_BLOCK);
    harness_close(h);
}

static void held_locks_have_a_limit(void **state) {
    struct engine_options options = harness_options();
    options.locks = 2;
    struct harness *h = harness_open_with(13, &options);
    struct loss loss;
    uint64_t lease = keep(h, 5000, 0, &loss);
    must_acquire(h, "a", lease);
    uint64_t token = must_acquire(h, "b", lease);
    struct outcome outcome;
    assert_int_equal(acquire(h, "c", lease, 0, &outcome), ENGINE_LIMIT);
    assert_int_equal(release(h, "b", token), WIRE_OK);
    must_acquire(h, "c", lease);
    assert_int_equal(acquire(h, "", lease, 0, &outcome), WIRE_BAD_REQUEST);
    assert_int_equal(acquire(h, "d", 0, 0, &outcome), WIRE_BAD_REQUEST);
    assert_int_equal(acquire(h, "d", lease, WIRE_WAIT_MS_MAX + 1ull, &outcome), WIRE_BAD_REQUEST);
    harness_close(h);
}

// ---------------------------------------------------------------- everything together

// One client with three rival leases and a bad network (the simulator tests several clients).
// Whenever the engine says that a lease holds the lock, the cluster must agree.
static void the_cluster_agrees_with_every_lock_that_is_reported_as_held(void **state) {
    for (uint64_t seed = 200; seed < 208; seed++) {
        struct engine_options options = harness_options();
        options.timeout_ns = 2 * SECOND;
        struct harness *h = harness_open_with(seed, &options);
        struct loss losses[3];
        uint64_t leases[3];
        struct outcome outcomes[3];
        bool open[3] = {0};
        for (uint32_t i = 0; i < 3; i++) leases[i] = keep(h, 3000, 0, &losses[i]);
        h->loss = 10;
        h->duplication = 10;
        h->reorder = 20;
        uint64_t last_token = 0;
        uint32_t grants = 0;
        for (uint32_t round = 0; round < 400; round++) {
            uint32_t i = (uint32_t)(harness_random(h) % 3);
            if (!open[i]) open[i] = acquire(h, "x", leases[i], 1500, &outcomes[i]) == WIRE_OK;
            if (round % 100 == 50) h->fake.leader = (h->fake.leader + 1) % FAKE_NODES;
            harness_run(h, harness_random(h) % 60 * MS);
            for (uint32_t k = 0; k < 3; k++) {
                if (!open[k] || !outcomes[k].told) continue;
                open[k] = false;
                if (outcomes[k].result.status != WIRE_OK) continue;
                uint64_t token = outcomes[k].result.token;
                if (losses[k].told) continue;
                assert_int_equal(fake_holder(&h->fake, "x"), token);
                assert_true(token > last_token);
                last_token = token;
                grants++;
                engine_lock_release(h->engine, h->now_ns, "x", 1, token, NULL, NULL);
            }
        }
        assert_true(grants > 20);
        harness_close(h);
    }
}

// A program that is often busy for too long loses one lease after the other. It must be able to
// open new ones.
static void lost_leases_make_room_for_others(void **state) {
    struct engine_options options = harness_options();
    options.leases = 2;
    struct harness *h = harness_open_with(71, &options);
    uint64_t first = 0;
    for (uint32_t i = 0; i < 40; i++) {
        struct loss loss;
        uint64_t lease = keep(h, 50, 0, &loss);
        if (i == 0) first = lease;
        h->now_ns += 100 * MS; // the process is busy
        assert_true(harness_until(h, &loss.told, MS));
        // Nothing can be acquired under it, even if the cluster still knows the lease.
        struct outcome late;
        assert_int_equal(acquire(h, "a", lease, 0, &late), WIRE_OK);
        assert_true(harness_until(h, &late.told, MS));
        assert_int_equal(late.result.status, WIRE_LEASE_EXPIRED);
    }
    assert_false(engine_lease_forget(h->engine, h->now_ns, first)); // forgotten by now
    harness_close(h);
}

static void a_lost_lease_can_still_be_closed_and_forgotten(void **state) {
    struct engine_options options = harness_options();
    options.leases = 1;
    struct harness *h = harness_open_with(72, &options);
    struct loss loss;
    uint64_t closed = keep(h, 50, 0, &loss);
    h->now_ns += 100 * MS;
    assert_true(harness_until(h, &loss.told, MS));
    uint64_t forgotten = keep(h, 50, 0, &loss);
    h->now_ns += 100 * MS;
    assert_true(harness_until(h, &loss.told, MS));
    uint64_t kept = keep(h, 60000, 0, &loss);
    struct outcome outcome = {0};
    struct engine_lease_options again = {.lease = closed};
    assert_int_equal(engine_lease_keep(h->engine, h->now_ns, &again, NULL, NULL), WIRE_BAD_REQUEST);
    assert_int_equal(engine_lease_close(h->engine, h->now_ns, closed, outcome_done, &outcome),
                     WIRE_OK);
    assert_true(harness_until(h, &outcome.told, SECOND));
    assert_int_equal(outcome.result.status, WIRE_NO_LEASE);
    assert_int_equal(engine_lease_close(h->engine, h->now_ns, closed, NULL, NULL),
                     WIRE_BAD_REQUEST);
    assert_true(engine_lease_forget(h->engine, h->now_ns, forgotten));
    assert_false(engine_lease_forget(h->engine, h->now_ns, forgotten));
    assert_true(engine_lease_remaining_ns(h->engine, h->now_ns, kept) > 0);
    harness_close(h);
}

SUITE(client_locks) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_engine_renews_a_lease),
        cmocka_unit_test(a_lost_lease_is_reported_before_the_cluster_ends_it),
        cmocka_unit_test(the_requested_margin_is_used),
        cmocka_unit_test(a_lease_revoked_by_another_client_is_reported_as_lost),
        cmocka_unit_test(after_a_long_pause_the_lost_lease_is_reported_first),
        cmocka_unit_test(an_existing_lease_is_adopted_and_closed),
        cmocka_unit_test(no_lease_is_lost_in_a_failover_shorter_than_the_ttl),
        cmocka_unit_test(a_waiter_gets_the_lock_through_the_event),
        cmocka_unit_test(lost_leases_make_room_for_others),
        cmocka_unit_test(a_lost_lease_can_still_be_closed_and_forgotten),
        cmocka_unit_test(polling_replaces_a_lost_event),
        cmocka_unit_test(a_new_leader_is_polled_at_once),
        cmocka_unit_test(a_wait_ends_when_its_time_is_over),
        cmocka_unit_test(an_event_shows_that_the_cluster_is_not_silent),
        cmocka_unit_test(a_wait_without_replies_is_unknown_and_ignores_late_events),
        cmocka_unit_test(the_end_of_the_lease_ends_the_wait),
        cmocka_unit_test(a_grant_that_arrives_while_its_lease_is_closed_is_void),
        cmocka_unit_test(a_lock_acquired_again_while_its_lease_is_closed_is_void),
        cmocka_unit_test(a_lock_acquired_three_times_is_released_three_times),
        cmocka_unit_test(held_locks_have_a_limit),
        cmocka_unit_test(the_cluster_agrees_with_every_lock_that_is_reported_as_held),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
