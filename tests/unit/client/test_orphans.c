// Acquires that end as WIRE_UNKNOWN: the engine ends what the cluster has made of them.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"
#include "wire.h"

#define TIMEOUT SECOND
#define TTL_MS  3600000u
#define CROWD   40u // more holders or waiters than one answer lists

static uint32_t losses;

static void count_losses(void *context, const struct engine_user *user, uint64_t hold,
                         uint64_t token, enum wire_status_code reason) {
    losses += reason != WIRE_WANTED;
}

static struct harness *open_harness(uint32_t operations) {
    struct engine_options options = harness_options();
    losses = 0;
    options.tell_user = count_losses;
    options.timeout_ns = TIMEOUT;
    options.operations = operations;
    options.locks = 64;
    return harness_open_with(1, &options);
}

static struct engine_acquire_options lock(const char *name, uint64_t lease, uint64_t wait_ms) {
    return (struct engine_acquire_options){
        .name = name, .name_length = (uint32_t)strlen(name), .lease = lease, .wait_ms = wait_ms};
}

static struct engine_result finish(struct harness *h, uint16_t started, struct outcome *outcome) {
    assert_int_equal(started, WIRE_OK);
    assert_true(harness_until(h, &outcome->told, 10 * SECOND));
    return outcome->result;
}

static struct engine_result acquire(struct harness *h, struct engine_acquire_options want) {
    struct outcome outcome = {0};
    return finish(h, engine_acquire(h->engine, h->now_ns, &want, outcome_done, &outcome), &outcome);
}

static struct engine_result acquire_a_and_b(struct harness *h, uint64_t lease, uint64_t wait_ms) {
    const struct wire_wanted head = {.name_length = 1};
    uint8_t list[2 * (sizeof head + 1)];
    for (size_t i = 0; i < 2; i++) {
        memcpy(list + i * (sizeof head + 1), &head, sizeof head);
        list[i * (sizeof head + 1) + sizeof head] = (uint8_t)('a' + i);
    }
    struct outcome outcome = {0};
    uint16_t started = engine_acquire_all(h->engine, h->now_ns, list, sizeof list, lease, wait_ms,
                                          &(struct engine_user){}, outcome_done, &outcome);
    return finish(h, started, &outcome);
}

static uint64_t hold(struct harness *h, struct engine_acquire_options want) {
    struct engine_result result = acquire(h, want);
    assert_int_equal(result.status, WIRE_OK);
    return result.token;
}

static uint16_t release(struct harness *h, const char *name, uint64_t token) {
    struct outcome outcome = {0};
    uint16_t started = engine_lock_release(h->engine, h->now_ns, name, (uint32_t)strlen(name),
                                           token, outcome_done, &outcome);
    return finish(h, started, &outcome).status;
}

static void cut_all(struct harness *h, bool cut) {
    for (uint32_t i = 0; i < FAKE_NODES; i++) h->cut[i] = cut;
}

// The cluster executes the request, but no reply arrives.
static void acquire_unheard(struct harness *h, struct engine_acquire_options want) {
    h->deaf = true;
    assert_int_equal(acquire(h, want).status, WIRE_UNKNOWN);
    h->deaf = false;
}

// A request that the test sends to the leader by itself: a delayed one, or that of another handle.
static struct {
    struct wire_request request;
    char name[WIRE_NAME_MAX + WIRE_VALUE_MAX];
} copy;

static void copy_acquires(struct harness *h, uint32_t node, const struct wire_request *request) {
    if (request->op == WIRE_OP_LOCK_ACQUIRE || request->op == WIRE_OP_CAMPAIGN)
        memcpy(&copy, request, request->head.length);
}

static void deliver_copy(struct harness *h) {
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct wire_writer writer;
    uint32_t length = copy.request.head.length;
    wire_begin(&writer, frame, sizeof frame, FAKE_CLUSTER, 0, 0);
    memcpy(wire_add(&writer, WIRE_REQUEST, 0, length), &copy, length);
    fake_receive(&h->fake, h->now_ns, h->fake.leader, CLIENT_ADDRESS, frame, wire_finish(&writer));
}

// The request does not arrive, but deliver_copy() can make up for that.
static void acquire_delayed(struct harness *h, struct engine_acquire_options want) {
    cut_all(h, true);
    h->watch = copy_acquires;
    assert_int_equal(acquire(h, want).status, WIRE_UNKNOWN);
    h->watch = NULL;
    cut_all(h, false);
}

static uint64_t counted(const struct harness *h, enum engine_counter counter) {
    return engine_counter(h->engine, counter);
}

// Another engine runs in the harness from now on. Returns the former one, for switch_back().
static struct engine *switch_engine(struct harness *h) {
    static uint64_t nonce = 1000;
    struct engine_options options = harness_options();
    struct engine *former = h->engine;
    options.seed = options.nonce = nonce++;
    h->engine = harness_create_engine(&options, h->now_ns);
    return former;
}

static void switch_back(struct harness *h, struct engine *former) {
    free(h->engine);
    h->engine = former;
}

// Nobody drives the engine for three TTLs, and its deputy runs in its place.
static void work_and_expect(struct harness *h, uint64_t lease, bool is_lost) {
    struct engine *engine = switch_engine(h);
    engine_appoint_deputy(engine, h->engine);
    for (uint32_t round = 0; round < 300; round++) {
        (void)engine_cover(engine, h->engine, h->now_ns);
        harness_run(h, SECOND / 10);
    }
    assert_true((engine_lease_remaining_ns(engine, h->now_ns, lease) == 0) == is_lost);
    switch_back(h, engine);
}

static void only_work(struct harness *h, uint64_t lease) {
    work_and_expect(h, lease, false);
}

// The value of the result is gone.
static struct engine_result call_as_another(struct harness *h, struct engine_call call) {
    struct outcome outcome = {0};
    struct engine *engine = switch_engine(h); // it must not run: it would clean up by itself
    struct engine_result result =
        finish(h, engine_start(h->engine, h->now_ns, &call, outcome_done, &outcome), &outcome);
    assert_int_equal(result.status, WIRE_OK);
    switch_back(h, engine);
    return result;
}

static uint64_t count_holders(struct harness *h, const char *name) {
    const struct engine_call call = {
        .op = WIRE_OP_HOLDERS, .name = name, .name_length = (uint8_t)strlen(name)};
    return call_as_another(h, call).total;
}

// Each has a lease of its own.
static void add_readers(struct harness *h, const char *name, uint32_t count) {
    struct engine *engine = switch_engine(h);
    for (uint32_t i = 0; i < count; i++) {
        struct engine_acquire_options want = lock(name, harness_must_grant(h), 0);
        want.mode = WIRE_MODE_SHARED;
        (void)hold(h, want);
    }
    switch_back(h, engine);
}

static void a_deputy_keeps_no_revoked_lease(void **state) {
    struct harness *h = open_harness(4);
    uint64_t lease = harness_keep(h, 10000);
    (void)call_as_another(h, (struct engine_call){.op = WIRE_OP_LEASE_REVOKE, .lease = lease});
    work_and_expect(h, lease, true);
    harness_close(h);
}

static void a_deputy_releases_the_grants_of_orphans_and_no_others(void **state) {
    struct harness *h = open_harness(4);
    uint64_t lease = harness_keep(h, 10000);
    (void)hold(h, lock("known", lease, 0));
    h->deaf = true;
    assert_int_equal(acquire_a_and_b(h, lease, 0).status, WIRE_UNKNOWN);
    acquire_unheard(h, lock("c", lease, 0));
    assert_int_equal(count_holders(h, "b") + count_holders(h, "c"), 2);
    only_work(h, lease);
    assert_int_equal(count_holders(h, "a") + count_holders(h, "b") + count_holders(h, "c"), 0);
    assert_int_equal(count_holders(h, "known"), 1);
    harness_close(h);
}

// New holders are listed first, so the orphan is on the second page.
static void a_deputy_finds_an_orphan_in_a_crowd(void **state) {
    struct harness *h = open_harness(4);
    struct engine_acquire_options want = lock("a", harness_keep(h, 10000), 0);
    want.mode = WIRE_MODE_SHARED;
    acquire_unheard(h, want);
    add_readers(h, "a", CROWD);
    assert_int_equal(count_holders(h, "a"), CROWD + 1);
    only_work(h, want.lease);
    assert_int_equal(count_holders(h, "a"), CROWD);
    harness_close(h);
}

static void refuse_later_pages(struct harness *h, uint32_t node,
                               const struct wire_request *request) {
    if (request->op == WIRE_OP_HOLDERS) assert_int_equal(request->skip, 0);
}

static void a_deputy_reads_no_page_of_older_holders(void **state) {
    struct harness *h = open_harness(4);
    add_readers(h, "a", CROWD);
    struct engine_acquire_options want = lock("a", harness_keep(h, 10000), 0);
    want.mode = WIRE_MODE_SHARED;
    acquire_delayed(h, want);
    h->watch = refuse_later_pages;
    only_work(h, want.lease);
    assert_true(h->fake.by_op[WIRE_OP_HOLDERS] > 0);
    harness_close(h);
}

// The engine is not driven after the forced release, so only its deputy finds out.
static uint64_t hold_and_lose_at_work(struct harness *h, struct engine_acquire_options want) {
    struct engine_result result = acquire(h, want);
    assert_int_equal(result.status, WIRE_OK);
    h->fake.mute_events = true;
    fake_force(&h->fake, want.name);
    only_work(h, want.lease);
    engine_tell_losses(h->engine, h->now_ns, false);
    assert_int_equal(losses, 1);
    return result.hold;
}

// Neither release waits for the cluster: the first has no callback, and the second lock is kept.
static void the_release_of_a_hold_that_the_deputy_has_seen_lost_fails(void **state) {
    for (int keeps = 0; keeps < 2; keeps++) {
        struct harness *h = open_harness(4);
        struct engine_acquire_options want = lock("a", harness_keep(h, 10000), 0);
        want.user = &(struct engine_user){};
        want.keep_ns = keeps ? UINT64_MAX : 0;
        uint64_t lost = hold_and_lose_at_work(h, want);
        struct outcome outcome = {0};
        uint16_t status =
            engine_hold_release(h->engine, h->now_ns, lost, keeps ? outcome_done : NULL, &outcome);
        assert_int_equal(keeps ? finish(h, status, &outcome).status : status, WIRE_NOT_HOLDER);
        harness_close(h);
    }
}

static void ignore_wanted(void *context, const struct conclave_grant *grant) {}

// Another thread of the program asks for the lock before the engine has dropped the grant.
static void a_waiter_does_not_repeat_the_notice_of_a_loss(void **state) {
    struct harness *h = open_harness(4);
    struct engine_acquire_options want = lock("a", harness_keep(h, 10000), WIRE_WAIT_FOREVER);
    want.user = &(struct engine_user){.on_wanted = ignore_wanted};
    (void)hold_and_lose_at_work(h, want);
    assert_int_equal(acquire(h, want).status, WIRE_OK);
    assert_int_equal(losses, 1);
    harness_close(h);
}

static void a_deputy_repeats_a_lost_return(void **state) {
    struct harness *h = open_harness(4);
    struct engine_acquire_options want = lock("a", harness_keep(h, 10000), 0);
    want.keep_ns = 100 * MS;
    want.user = &(struct engine_user){};
    uint64_t used = acquire(h, want).hold;
    assert_int_equal(engine_hold_release(h->engine, h->now_ns, used, NULL, NULL), WIRE_OK);
    cut_all(h, true);
    harness_run(h, SECOND);
    cut_all(h, false);
    assert_int_equal(counted(h, ENGINE_COUNT_KEPT_RETURNS), 1);
    assert_int_equal(count_holders(h, "a"), 1);
    only_work(h, want.lease);
    assert_int_equal(count_holders(h, "a"), 0);
    harness_close(h);
}

static void a_grant_without_a_reply_is_released(void **state) {
    for (uint32_t kind = 0; kind <= WIRE_MODES; kind++) {
        struct harness *h = open_harness(1);
        struct engine_acquire_options want = lock("a", harness_keep(h, TTL_MS), 0);
        if (kind < WIRE_MODES) want.mode = (uint8_t)kind;
        if (kind == WIRE_MODES) want.space = WIRE_SPACE_ELECTION;
        if (want.mode == WIRE_MODE_PERMIT) want.permits = 1;
        acquire_unheard(h, want);
        harness_run(h, 3 * SECOND);
        assert_int_equal(counted(h, ENGINE_COUNT_ORPHANS_GRANTED), 1);
        want.lease = harness_must_grant(h);
        if (want.mode == WIRE_MODE_SHARED) want.mode = WIRE_MODE_EXCLUSIVE;
        (void)hold(h, want);
        harness_close(h);
    }
}

static void all_of_several_locks_are_released(void **state) {
    struct harness *h = open_harness(1);
    uint64_t lease = harness_keep(h, TTL_MS);
    h->deaf = true;
    assert_int_equal(acquire_a_and_b(h, lease, 0).status, WIRE_UNKNOWN);
    assert_int_not_equal(fake_holder(&h->fake, "b"), 0);
    h->deaf = false;
    harness_run(h, 3 * SECOND);
    assert_int_equal(fake_claims(&h->fake, "a") + fake_claims(&h->fake, "b"), 0);
    harness_close(h);
}

static void a_place_in_the_queue_is_given_up(void **state) {
    struct harness *h = open_harness(8);
    (void)hold(h, lock("a", harness_keep(h, TTL_MS), 0));
    acquire_unheard(h, lock("a", harness_keep(h, TTL_MS), WIRE_WAIT_FOREVER));
    assert_int_equal(fake_claims(&h->fake, "a"), 2);
    harness_run(h, 3 * SECOND);
    assert_int_equal(fake_claims(&h->fake, "a"), 1);
    harness_close(h);
}

// The engine knows that the claim is queued. Then it hears nothing more, neither of the grant nor of
// its cancellation.
static void a_wait_that_is_granted_unheard_is_released(void **state) {
    for (int cancels = 0; cancels < 2; cancels++) {
        struct harness *h = open_harness(8);
        uint64_t other = harness_keep(h, TTL_MS), lease = harness_keep(h, TTL_MS);
        (void)hold(h, lock("a", other, 0));
        struct outcome wait = {0};
        uint16_t started =
            engine_lock_acquire(h->engine, h->now_ns, "a", 1, lease,
                                cancels ? WIRE_WAIT_FOREVER : 100, outcome_done, &wait);
        harness_run(h, 10 * MS);
        cut_all(h, true);
        fake_revoke(&h->fake, other);
        if (cancels) assert_true(engine_give_up_claim(h->engine, h->now_ns, &wait));
        assert_int_equal(finish(h, started, &wait).status, cancels ? WIRE_CANCELLED : WIRE_UNKNOWN);
        harness_run(h, 2 * TIMEOUT);
        assert_int_not_equal(fake_holder(&h->fake, "a"), 0);
        cut_all(h, false);
        harness_run(h, 3 * SECOND);
        assert_int_equal(fake_holder(&h->fake, "a"), 0);
        harness_close(h);
    }
}

static void a_delayed_request_is_void_after_a_refused_try(void **state) {
    struct harness *h = open_harness(8);
    uint64_t token = hold(h, lock("a", harness_keep(h, TTL_MS), 0));
    struct engine_acquire_options want = lock("a", harness_keep(h, TTL_MS), 0);
    acquire_delayed(h, want);
    assert_int_equal(acquire(h, want).status, WIRE_WOULD_BLOCK);
    assert_int_equal(release(h, "a", token), WIRE_OK);
    deliver_copy(h);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

static void a_campaign_that_did_not_arrive_replaces_no_leader(void **state) {
    struct harness *h = open_harness(8);
    struct engine_acquire_options want = lock("e", harness_keep(h, TTL_MS), 0);
    want.space = WIRE_SPACE_ELECTION;
    want.mode = WIRE_POLICY_PREEMPT;
    (void)hold(h, want);
    want.lease = harness_keep(h, TTL_MS);
    want.priority = 9;
    acquire_delayed(h, want);
    harness_run(h, 3 * SECOND);
    deliver_copy(h);
    assert_int_equal(h->fake.by_op[WIRE_OP_CAMPAIGN], 1);
    harness_close(h);
}

// The program acquires again at every moment of the settling.
static void a_lock_that_is_acquired_again_stays_held(void **state) {
    for (uint64_t after_ms = 0; after_ms < 2 * 24; after_ms++) {
        struct harness *h = open_harness(1);
        bool several = after_ms % 2;
        uint64_t lease = several ? harness_keep(h, TTL_MS) : harness_must_grant(h);
        h->deaf = true;
        struct engine_result result =
            several ? acquire_a_and_b(h, lease, 100) : acquire(h, lock("a", lease, 100));
        assert_int_equal(result.status, WIRE_UNKNOWN);
        h->deaf = false;
        harness_run(h, after_ms / 2 * MS);
        result = several ? acquire_a_and_b(h, lease, 100) : acquire(h, lock("a", lease, 100));
        assert_int_equal(result.status, WIRE_OK);
        harness_run(h, SECOND);
        assert_int_equal(fake_holder(&h->fake, "a"), result.token);
        assert_int_equal(fake_holder(&h->fake, "b"), several ? result.token : 0);
        harness_close(h);
    }
}

// The engine does not list grants under a lease that the program renews by itself.
static void a_grant_from_before_the_request_stays_held(void **state) {
    for (int by_event = 0; by_event < 2; by_event++) {
        struct harness *h = open_harness(8);
        uint64_t other = harness_must_grant(h), lease = harness_must_grant(h);
        if (by_event) (void)hold(h, lock("a", other, 0));
        struct outcome wait = {0};
        uint16_t started =
            engine_lock_acquire(h->engine, h->now_ns, "a", 1, lease, 1000, outcome_done, &wait);
        harness_run(h, 10 * MS);
        fake_revoke(&h->fake, other);
        uint64_t token = finish(h, started, &wait).token;
        acquire_unheard(h, lock("a", lease, 0));
        harness_run(h, 3 * SECOND);
        assert_int_not_equal(token, 0);
        assert_int_equal(fake_holder(&h->fake, "a"), token);
        harness_close(h);
    }
}

static void a_grant_that_another_handle_has_found_stays_held(void **state) {
    for (int arrived = 0; arrived < 2; arrived++) {
        struct harness *h = open_harness(8);
        acquire_delayed(h, lock("a", harness_must_grant(h), 0));
        if (arrived) deliver_copy(h);
        copy.request.session = h->fake.session;
        copy.request.sequence = ++h->fake.sequence;
        deliver_copy(h);
        harness_run(h, 3 * SECOND);
        assert_int_not_equal(fake_holder(&h->fake, "a"), 0);
        harness_close(h);
    }
}

static void a_claim_is_found_in_a_crowd(void **state) {
    for (int waits = 0; waits < 2; waits++) {
        struct harness *h = open_harness(64);
        struct engine_acquire_options want = lock("a", 0, WIRE_WAIT_FOREVER);
        want.mode = waits ? WIRE_MODE_EXCLUSIVE : WIRE_MODE_SHARED;
        uint64_t leases[CROWD + 1];
        for (uint32_t i = 0; i <= CROWD; i++) leases[i] = harness_must_grant(h);
        // New holders are listed first, and new waiters last.
        want.lease = leases[CROWD];
        if (!waits) acquire_delayed(h, want);
        if (!waits) deliver_copy(h);
        for (uint32_t i = 0; i < CROWD; i++) {
            if (waits) {
                want.lease = leases[i];
                assert_int_equal(engine_acquire(h->engine, h->now_ns, &want, NULL, NULL), WIRE_OK);
                harness_run(h, 5 * MS);
                continue;
            }
            copy.request.lease = leases[i];
            copy.request.session = h->fake.session;
            copy.request.sequence = ++h->fake.sequence;
            deliver_copy(h);
        }
        want.lease = leases[CROWD];
        if (waits) acquire_unheard(h, want);
        assert_int_equal(fake_claims(&h->fake, "a"), CROWD + 1);
        harness_run(h, 3 * SECOND);
        assert_int_equal(fake_claims(&h->fake, "a"), CROWD);
        assert_int_equal(h->fake.by_op[WIRE_OP_LOCK_ACQUIRE], CROWD + 2); // with the try
        harness_close(h);
    }
}

static void a_grant_is_released_after_its_session_is_lost(void **state) {
    struct harness *h = open_harness(8);
    acquire_unheard(h, lock("a", harness_keep(h, TTL_MS), 0));
    fake_close_session(&h->fake, engine_session(h->engine));
    harness_run(h, 3 * SECOND);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

static struct wire_reply refusal;
static uint32_t refusals;
static bool refuse(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                   struct wire_reply *reply) {
    if (refusal.op != 0 && request->op != refusal.op) return false;
    refusals++;
    reply->status = refusal.status;
    reply->detail = refusal.detail;
    reply->index = refusal.index;
    return true;
}

static void settling_outlasts_a_refusal_of_the_client(void **state) {
    struct harness *h = open_harness(8);
    acquire_unheard(h, lock("a", harness_keep(h, TTL_MS), 0));
    refusal = (struct wire_reply){.status = WIRE_UNAUTHENTICATED};
    h->fake.before = refuse;
    refusals = 0;
    harness_run(h, 10 * SECOND);
    assert_in_range(refusals - counted(h, ENGINE_COUNT_KEEPALIVES), 5, 30);
    h->fake.before = NULL;
    harness_run(h, 3 * SECOND);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

static void without_permission_the_next_acquire_gets_the_refusal(void **state) {
    struct harness *h = open_harness(8);
    struct engine_acquire_options want = lock("a", harness_keep(h, TTL_MS), 0);
    acquire_unheard(h, want);
    refusal = (struct wire_reply){.status = WIRE_DENIED, .detail = WIRE_MAY_LOCK, .index = 1};
    h->fake.before = refuse;
    assert_int_equal(acquire(h, want).status, WIRE_DENIED);
    assert_int_equal(counted(h, ENGINE_COUNT_ORPHANS_REFUSED), 1);
    harness_close(h);
}

static void release_must_outlast(struct wire_reply for_a_while) {
    struct harness *h = open_harness(8);
    uint64_t token = hold(h, lock("a", harness_keep(h, TTL_MS), 0));
    cut_all(h, true);
    assert_int_equal(release(h, "a", token), WIRE_UNKNOWN);
    if (for_a_while.op == WIRE_OP_SESSION_OPEN)
        fake_close_session(&h->fake, engine_session(h->engine));
    refusal = for_a_while;
    h->fake.before = refuse;
    cut_all(h, false);
    harness_run(h, 5 * SECOND);
    h->fake.before = NULL;
    harness_run(h, 3 * SECOND);
    assert_int_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

static void a_release_outlasts_a_full_table_of_sessions(void **state) {
    release_must_outlast((struct wire_reply){.op = WIRE_OP_SESSION_OPEN, .status = WIRE_FULL});
}

static void a_release_outlasts_revoked_credentials(void **state) {
    release_must_outlast((struct wire_reply){
        .op = WIRE_OP_RELEASE, .status = WIRE_DENIED, .detail = WIRE_DENIED_REVOKED});
}

// More orphans than have slots of their own. Afterwards the caller has all its operations again.
static void many_orphans_are_settled(void **state) {
    enum { MANY = 48 };
    struct engine_options options = harness_options();
    options.timeout_ns = TIMEOUT;
    options.operations = options.locks = MANY;
    options.more_sessions = 2;
    struct harness *h = harness_open_with(1, &options);
    uint64_t lease = harness_keep(h, TTL_MS);
    struct engine_call put = {.op = WIRE_OP_PUT, .name = "k", .name_length = 1};
    for (uint32_t i = 0; i < MANY; i++) (void)engine_start(h->engine, h->now_ns, &put, NULL, NULL);
    harness_run(h, 100 * MS); // they have opened a second session
    for (int heard = 0; heard < 2; heard++) {
        h->deaf = !heard;
        for (uint32_t i = 0; i < MANY; i++) {
            char name = (char)('0' + i);
            assert_int_equal(
                engine_lock_acquire(h->engine, h->now_ns, &name, 1, lease, 0, NULL, NULL), WIRE_OK);
        }
        harness_run(h, 2 * TIMEOUT);
        h->deaf = false;
        harness_run(h, 5 * SECOND);
        assert_int_equal(counted(h, ENGINE_COUNT_ORPHANS_GRANTED), MANY);
        assert_int_equal(machine_sizes(h->fake.machine).claims, heard ? MANY : 0);
    }
    assert_int_equal(counted(h, ENGINE_COUNT_STALE_SEQUENCE), 0);
    harness_close(h);
}

// The caller stops waiting at every moment of the exchange, as a cancelled thread does.
static void what_the_caller_gives_up_is_not_kept(void **state) {
    for (uint64_t after_us = 0; after_us <= 1500; after_us += 500) {
        struct harness *h = open_harness(8);
        struct outcome locked = {0}, opened = {0};
        struct engine_lease_options keep = {.ttl_ms = 100};
        uint64_t lease = harness_keep(h, TTL_MS);
        (void)engine_lock_acquire(h->engine, h->now_ns, "a", 1, lease, 0, outcome_done, &locked);
        (void)engine_lease_keep(h->engine, h->now_ns, &keep, outcome_done, &opened);
        harness_run(h, after_us * 1000);
        engine_give_up_claim(h->engine, h->now_ns, &locked);
        engine_give_up_lease(h->engine, &opened);
        assert_int_equal(locked.result.status, WIRE_CANCELLED);
        assert_int_equal(opened.result.status, WIRE_CANCELLED);
        harness_run(h, SECOND);
        assert_int_equal(counted(h, ENGINE_COUNT_ORPHANS_GRANTED), after_us > 0);
        assert_int_equal(fake_holder(&h->fake, "a"), 0);
        assert_int_equal(machine_sizes(h->fake.machine).leases, 1);
        harness_close(h);
    }
}

static void a_child_process_leaves_orphans_to_its_parent(void **state) {
    struct harness *h = open_harness(8);
    acquire_unheard(h, lock("a", harness_must_grant(h), 0));
    engine_forked(h->engine, h->now_ns, 2);
    harness_run(h, 3 * SECOND);
    assert_int_not_equal(fake_holder(&h->fake, "a"), 0);
    harness_close(h);
}

static struct engine_acquire_options kept(const char *name, uint64_t lease) {
    static const struct engine_user user;
    struct engine_acquire_options want = lock(name, lease, 0);
    want.mode = WIRE_MODE_SHARED;
    want.user = &user;
    want.keep_ns = UINT64_MAX;
    return want;
}

static void an_upgrade_without_an_answer_leaves_nothing_held(void **state) {
    for (int arrives = 0; arrives < 2; arrives++) {
        struct harness *h = open_harness(8);
        uint64_t lease = harness_keep(h, TTL_MS);
        const struct engine_convert_options up = {acquire(h, kept("a", lease)).hold};
        struct outcome outcome = {0};
        h->deaf = true;
        cut_all(h, !arrives);
        uint16_t started = engine_convert(h->engine, h->now_ns, &up, outcome_done, &outcome);
        assert_int_equal(finish(h, started, &outcome).status, WIRE_UNKNOWN);
        assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "a"), 0);
        h->deaf = false;
        cut_all(h, false);
        harness_run(h, 10 * SECOND);
        assert_int_equal(fake_claims(&h->fake, "a"), 0);
        harness_close(h);
    }
}

static void use_and_keep(struct harness *h, const char *name, uint64_t lease) {
    const struct engine_result used = acquire(h, kept(name, lease));
    assert_int_equal(used.status, WIRE_OK);
    assert_int_equal(engine_hold_release(h->engine, h->now_ns, used.hold, NULL, NULL), WIRE_OK);
}

static void a_kept_lock_goes_back_although_no_event_arrives(void **state) {
    struct harness *h = open_harness(8);
    h->fake.mute_events = true;
    use_and_keep(h, "a", harness_keep(h, TTL_MS));
    assert_int_equal(fake_claims(&h->fake, "a"), 1);
    hold(h, lock("a", harness_must_grant(h), 1200));
    harness_close(h);
}

static void kept_locks_go_back_when_the_cluster_is_full(void **state) {
    struct harness *h = open_harness(8);
    uint64_t lease = harness_keep(h, TTL_MS);
    hold(h,
         lock("other", harness_must_grant(h), 0)); // so the engine has more room than the cluster
    for (char name[] = "!"; name[0] < '!' + 80; name[0]++) use_and_keep(h, name, lease);
    harness_close(h);
}

SUITE(client_orphans) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_grant_without_a_reply_is_released),
        cmocka_unit_test(all_of_several_locks_are_released),
        cmocka_unit_test(a_place_in_the_queue_is_given_up),
        cmocka_unit_test(a_wait_that_is_granted_unheard_is_released),
        cmocka_unit_test(a_delayed_request_is_void_after_a_refused_try),
        cmocka_unit_test(a_campaign_that_did_not_arrive_replaces_no_leader),
        cmocka_unit_test(a_lock_that_is_acquired_again_stays_held),
        cmocka_unit_test(a_grant_from_before_the_request_stays_held),
        cmocka_unit_test(a_grant_that_another_handle_has_found_stays_held),
        cmocka_unit_test(a_claim_is_found_in_a_crowd),
        cmocka_unit_test(a_grant_is_released_after_its_session_is_lost),
        cmocka_unit_test(settling_outlasts_a_refusal_of_the_client),
        cmocka_unit_test(without_permission_the_next_acquire_gets_the_refusal),
        cmocka_unit_test(a_release_outlasts_a_full_table_of_sessions),
        cmocka_unit_test(a_release_outlasts_revoked_credentials),
        cmocka_unit_test(an_upgrade_without_an_answer_leaves_nothing_held),
        cmocka_unit_test(a_kept_lock_goes_back_although_no_event_arrives),
        cmocka_unit_test(kept_locks_go_back_when_the_cluster_is_full),
        cmocka_unit_test(many_orphans_are_settled),
        cmocka_unit_test(a_deputy_releases_the_grants_of_orphans_and_no_others),
        cmocka_unit_test(a_deputy_keeps_no_revoked_lease),
        cmocka_unit_test(a_deputy_repeats_a_lost_return),
        cmocka_unit_test(a_deputy_finds_an_orphan_in_a_crowd),
        cmocka_unit_test(a_deputy_reads_no_page_of_older_holders),
        cmocka_unit_test(the_release_of_a_hold_that_the_deputy_has_seen_lost_fails),
        cmocka_unit_test(a_waiter_does_not_repeat_the_notice_of_a_loss),
        cmocka_unit_test(what_the_caller_gives_up_is_not_kept),
        cmocka_unit_test(a_child_process_leaves_orphans_to_its_parent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
