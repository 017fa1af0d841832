// A kept lock promises all that an ordinary one does. Here the network decides when a packet
// arrives.
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_harness, close_harness)

static struct harness *h;
static uint64_t lease;

static int losses, acquire_flags;

static void on_notice(void *context, const struct engine_user *user, uint64_t hold, uint64_t token,
                      enum wire_status_code reason) {
    ++*(reason == WIRE_WANTED ? &acquire_flags : &losses);
}

static int open_harness(void **state) {
    struct engine_options options = harness_options();
    options.tell_user = on_notice;
    losses = acquire_flags = 0;
    h = harness_open_with(1, &options);
    lease = harness_keep(h, 60000);
    return 0;
}

static int close_harness(void **state) {
    harness_close(h);
    return 0;
}

static struct engine_acquire_options as_hold(uint8_t mode, uint64_t keep_ns) {
    static const struct engine_user user;
    return (struct engine_acquire_options){.mode = mode,
                                           .name = "a",
                                           .name_length = 1,
                                           .lease = lease,
                                           .wait_ms = WIRE_WAIT_FOREVER,
                                           .user = &user,
                                           .keep_ns = keep_ns};
}

static struct engine_acquire_options kept(uint8_t mode) {
    return as_hold(mode, UINT64_MAX);
}

static void start(struct engine_acquire_options want, struct outcome *outcome) {
    *outcome = (struct outcome){.harness = h};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &want, outcome_done, outcome), WIRE_OK);
}

static uint16_t await(struct outcome *outcome) {
    assert_true(harness_until(h, &outcome->told, 30 * SECOND));
    return outcome->result.status;
}

static struct engine_result take(struct engine_acquire_options want) {
    struct outcome outcome;
    start(want, &outcome);
    assert_int_equal(await(&outcome), WIRE_OK);
    return outcome.result;
}

static uint64_t hold(struct engine_acquire_options want) {
    return take(want).token;
}

static uint16_t end_hold(uint64_t hold) {
    return engine_hold_release(h->engine, h->now_ns, hold, NULL, NULL);
}

// Returns the token of the lock, which stays kept.
static uint64_t use_and_keep(void) {
    const struct engine_result used = take(kept(WIRE_MODE_EXCLUSIVE));
    assert_int_equal(end_hold(used.hold), WIRE_OK);
    return used.token;
}

static void convert(uint64_t hold, uint8_t mode) {
    const struct engine_convert_options options = {
        .hold = hold, .mode = mode, .wait_ms = WIRE_WAIT_FOREVER};
    assert_int_equal(engine_convert(h->engine, h->now_ns, &options, NULL, NULL), WIRE_OK);
}

static bool waits(const struct outcome *outcome) {
    harness_run(h, 50 * MS);
    return !outcome->told;
}

// Under a lease that the engine does not renew, like another client.
static uint64_t hold_elsewhere(uint8_t mode) {
    return hold((struct engine_acquire_options){
        .mode = mode, .name = "a", .name_length = 1, .lease = harness_must_grant(h)});
}

static uint16_t release(uint64_t token) {
    struct outcome outcome = {0};
    struct engine_release_options grant = {.name = "a", .name_length = 1, .token = token};
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, outcome_done, &outcome), WIRE_OK);
    return await(&outcome);
}

// ---------------------------------------------------------------- fenced writes

enum form { AS_TXN, AS_COMMIT, AS_LARGE_COMMIT, FORMS };

static void on_written(void *context, struct conclave_result *result, uint16_t detail) {
    outcome_done(context, &(struct engine_result){.status = (uint16_t)result->status});
}

static void start_write(enum form form, uint64_t token, struct outcome *outcome) {
    static const char value[3000];
    static _Alignas(8) char memory[8192];
    const struct conclave_step steps[] = {
        {CONCLAVE_IF_LOCK, CONCLAVE_NAMED("a"), .token = token},
        {CONCLAVE_DO_PUT, CONCLAVE_NAMED("k"), .value = value,
         .value_length = form == AS_LARGE_COMMIT ? sizeof value : 1,
         .ttl_ms = form == AS_COMMIT ? 60000 : 0}};
    const struct engine_transaction write = {steps, 2, .is_single = true};
    const struct engine_task task = {(void *)memory, on_written, outcome};
    assert_true(engine_task_bytes() <= sizeof memory);
    *outcome = (struct outcome){0};
    assert_int_equal(engine_transact(h->engine, h->now_ns, &write, &task), WIRE_OK);
}

static uint16_t write_with(enum form form, uint64_t token) {
    struct outcome write;
    start_write(form, token, &write);
    return await(&write);
}

static void answered_writes_leave_the_lock_kept(void **state) {
    uint64_t token = use_and_keep();
    for (enum form form = 0; form < FORMS; form++) {
        const struct engine_result writer = take(kept(WIRE_MODE_EXCLUSIVE));
        assert_int_equal(write_with(form, token), WIRE_OK);
        assert_int_equal(end_hold(writer.hold), WIRE_OK);
        assert_int_equal(use_and_keep(), token);
    }
}

static void an_open_write_ends_the_keeping(void **state) {
    for (enum form form = 0; form < FORMS; form++) {
        struct outcome write;
        const struct engine_result writer = take(kept(WIRE_MODE_EXCLUSIVE));
        start_write(form, writer.token, &write);
        assert_int_equal(end_hold(writer.hold), WIRE_OK);
        assert_true(use_and_keep() > writer.token);
        (void)await(&write);
    }
}

static void an_unknown_write_ends_the_keeping(void **state) {
    for (enum form form = 0; form < FORMS; form++) {
        const struct engine_result writer = take(kept(WIRE_MODE_EXCLUSIVE));
        h->deaf = true;
        assert_int_equal(write_with(form, writer.token), WIRE_UNKNOWN);
        h->deaf = false;
        assert_int_equal(end_hold(writer.hold), WIRE_OK);
        assert_true(use_and_keep() > writer.token);
    }
}

static void a_write_after_the_release_is_refused(void **state) {
    uint64_t token = use_and_keep();
    for (enum form form = 0; form < FORMS; form++)
        assert_int_equal(write_with(form, token), WIRE_STALE_TOKEN);
    assert_int_equal(fake_holder(&h->fake, "a"), token);
}

static void no_reader_joins_a_downgrade_during_a_write(void **state) {
    struct outcome write, reader;
    const struct engine_result writer = take(kept(WIRE_MODE_EXCLUSIVE));
    start_write(AS_COMMIT, writer.token, &write);
    convert(writer.hold, WIRE_MODE_SHARED);
    start(kept(WIRE_MODE_SHARED), &reader);
    assert_int_equal(end_hold(writer.hold), WIRE_OK);
    assert_int_equal(await(&reader), WIRE_OK);
    assert_true(reader.result.token > writer.token);
    (void)await(&write);
}

static void no_reader_joins_a_downgraded_use_during_a_write(void **state) {
    struct outcome write, reader;
    const struct engine_result writer = take(as_hold(WIRE_MODE_EXCLUSIVE, 0));
    start_write(AS_COMMIT, writer.token, &write);
    convert(writer.hold, WIRE_MODE_SHARED);
    start(as_hold(WIRE_MODE_SHARED, 0), &reader);
    assert_true(waits(&reader));
    assert_int_equal(end_hold(writer.hold), WIRE_OK);
    assert_int_equal(await(&reader), WIRE_OK);
    assert_true(reader.result.token > writer.token);
    (void)await(&write);
}

// ---------------------------------------------------------------- holds

static void holds_under_one_lease_exclude_each_other(void **state) {
    for (uint8_t mode = WIRE_MODE_EXCLUSIVE; mode <= WIRE_MODE_SHARED; mode++) {
        struct outcome second;
        const struct engine_result first = take(as_hold(WIRE_MODE_EXCLUSIVE, 0));
        start(as_hold(mode, 0), &second);
        assert_true(waits(&second));
        assert_int_equal(end_hold(first.hold), WIRE_OK);
        assert_int_equal(await(&second), WIRE_OK);
        assert_int_equal(end_hold(second.result.hold), WIRE_OK);
    }
}

static void a_token_does_not_re_enter_a_hold(void **state) {
    struct outcome second;
    (void)take(as_hold(WIRE_MODE_EXCLUSIVE, 0));
    start((struct engine_acquire_options){.name = "a", .name_length = 1, .lease = lease}, &second);
    assert_int_equal(await(&second), WIRE_WOULD_BLOCK);
}

static void a_second_release_of_a_use_ends_nothing(void **state) {
    bool goes_back;
    const struct engine_result first = take(as_hold(WIRE_MODE_EXCLUSIVE, UINT64_MAX));
    assert_true(engine_hold_release_kept(h->engine, h->now_ns, first.hold, &goes_back));
    const struct engine_result second = take(as_hold(WIRE_MODE_EXCLUSIVE, UINT64_MAX));
    assert_int_equal(end_hold(first.hold), WIRE_NOT_HOLDER);
    assert_true(engine_hold_is_held(h->engine, h->now_ns, second.hold));
}

static void a_lost_use_ends_with_its_notice_or_its_release(void **state) {
    for (int releases = 0; releases < 2; releases++) {
        lease = harness_keep(h, 60000);
        const struct engine_result hold = take(as_hold(WIRE_MODE_EXCLUSIVE, 0));
        losses = 0;
        assert_int_equal(engine_lease_close(h->engine, h->now_ns, lease, NULL, NULL), WIRE_OK);
        if (releases) assert_int_equal(end_hold(hold.hold), WIRE_NOT_HOLDER);
        harness_run(h, 50 * MS);
        assert_int_equal(losses + acquire_flags, 1 - releases);
    }
}

static void the_release_of_a_use_reports_a_lease_that_has_run_out(void **state) {
    const struct engine_result hold = take(as_hold(WIRE_MODE_EXCLUSIVE, UINT64_MAX));
    h->now_ns += 70 * SECOND;
    assert_false(engine_hold_release_kept(h->engine, h->now_ns, hold.hold, &(bool){false}));
    assert_int_equal(end_hold(hold.hold), WIRE_NOT_HOLDER);
}

// The engine would not hear of a writer, who could then wait for ever.
static void readers_join_a_downgraded_use_only_while_it_lasts(void **state) {
    struct outcome late;
    const struct engine_result writer = take(as_hold(WIRE_MODE_EXCLUSIVE, 0));
    convert(writer.hold, WIRE_MODE_SHARED);
    assert_int_equal(end_hold(take(as_hold(WIRE_MODE_SHARED, 0)).hold), WIRE_OK);
    const struct engine_result reader = take(as_hold(WIRE_MODE_SHARED, 0));
    assert_int_equal(reader.token, writer.token);
    assert_int_equal(end_hold(writer.hold), WIRE_OK);
    start(as_hold(WIRE_MODE_SHARED, 0), &late);
    assert_true(waits(&late));
    assert_int_equal(end_hold(reader.hold), WIRE_OK);
    assert_int_equal(await(&late), WIRE_OK);
}

static void ignore_wanted_hold(void *context, const struct conclave_grant *grant) {}

static void a_reader_that_listens_joins_no_grant_that_does_not(void **state) {
    struct outcome reader;
    struct engine_acquire_options listening = as_hold(WIRE_MODE_SHARED, 0);
    const struct engine_user user = {.on_wanted = ignore_wanted_hold};
    const struct engine_result writer = take(as_hold(WIRE_MODE_EXCLUSIVE, 0));
    listening.user = &user;
    convert(writer.hold, WIRE_MODE_SHARED);
    assert_int_equal(engine_reuse_kept(h->engine, h->now_ns, &listening, &(uint64_t){0}), 0);
    start(listening, &reader);
    harness_run(h, 50 * MS);
    assert_int_equal(end_hold(writer.hold), WIRE_OK);
    assert_int_equal(await(&reader), WIRE_OK);
    const struct engine_acquire_options other = {
        .name = "a", .name_length = 1, .lease = harness_must_grant(h), .wait_ms = 5000};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &other, NULL, NULL), WIRE_OK);
    harness_run(h, 2 * SECOND); // its next renewal tells it
    assert_int_equal(acquire_flags, 1);
}

// It waits for another client's reader.
static struct engine_result take_and_upgrade(void) {
    (void)hold_elsewhere(WIRE_MODE_SHARED);
    const struct engine_result reader = take(as_hold(WIRE_MODE_SHARED, UINT64_MAX));
    convert(reader.hold, WIRE_MODE_EXCLUSIVE);
    harness_run(h, 50 * MS);
    assert_int_equal(fake_claims(&h->fake, "a"), 3);
    return reader;
}

static void a_release_ends_the_upgrade(void **state) {
    struct grant_reference fence;
    const struct engine_result reader = take_and_upgrade();
    assert_int_equal(end_hold(reader.hold), WIRE_OK);
    assert_int_equal(engine_fence_begin(h->engine, "a", 1, reader.token, &fence),
                     ENGINE_STANDING_RELEASED);
    harness_run(h, SECOND);
    assert_int_equal(fake_claims(&h->fake, "a"), 1);
    assert_int_equal(losses, 0);
}

static uint16_t upgrade(uint64_t hold, uint64_t wait_ms, struct outcome *outcome) {
    const struct engine_convert_options options = {
        .hold = hold, .mode = WIRE_MODE_EXCLUSIVE, .wait_ms = wait_ms};
    *outcome = (struct outcome){.harness = h};
    return engine_convert(h->engine, h->now_ns, &options, outcome_done, outcome);
}

static void abandon_upgrade(uint64_t hold, uint64_t wait_ms, uint64_t after_ns) {
    struct outcome first;
    assert_int_equal(upgrade(hold, wait_ms, &first), WIRE_OK);
    harness_run(h, after_ns);
    assert_true(first.told || engine_give_up_claim(h->engine, h->now_ns, &first));
}

// The first one is not sent yet, on its way, or in the cluster's queue.
static void an_upgrade_can_follow_an_abandoned_one_at_once(void **state) {
    struct outcome next;
    (void)hold_elsewhere(WIRE_MODE_SHARED);
    uint64_t hold = take(as_hold(WIRE_MODE_SHARED, 0)).hold;
    for (uint64_t after_ns = 0; after_ns < 20 * MS; after_ns = 2 * after_ns + 10000) {
        abandon_upgrade(hold, WIRE_WAIT_FOREVER, after_ns);
        assert_int_equal(upgrade(hold, 0, &next), WIRE_OK);
        assert_int_equal(await(&next), WIRE_WOULD_BLOCK);
        for (uint64_t wait_ms = 0; wait_ms < 3; wait_ms++) {
            abandon_upgrade(hold, wait_ms, after_ns);
            assert_int_equal(upgrade(hold, 200, &next), WIRE_OK);
            assert_int_equal(upgrade(hold, 200, &(struct outcome){0}), WIRE_CONFLICT);
            assert_true(waits(&next));
            assert_int_equal(await(&next), WIRE_WAIT_TIMEOUT);
            assert_int_equal(next.told, 1);
        }
        abandon_upgrade(hold, WIRE_WAIT_FOREVER, after_ns);
        abandon_upgrade(hold, WIRE_WAIT_FOREVER, 0);
        harness_run(h, 50 * MS);
        assert_int_equal(fake_claims(&h->fake, "a"), 2);
    }
    assert_int_equal(losses, 0);
}

static void an_upgrade_succeeds_if_the_abandoned_one_does(void **state) {
    struct outcome next;
    for (uint64_t after_ns = 0; after_ns < 20 * MS; after_ns = 2 * after_ns + 10000) {
        const struct engine_result reader = take(as_hold(WIRE_MODE_SHARED, 0));
        abandon_upgrade(reader.hold, WIRE_WAIT_FOREVER, after_ns);
        assert_int_equal(upgrade(reader.hold, 200, &next), WIRE_OK);
        assert_int_equal(await(&next), WIRE_OK);
        assert_true(next.result.token > reader.token);
        assert_int_equal(end_hold(reader.hold), WIRE_OK);
        harness_run(h, 50 * MS);
        assert_int_equal(fake_claims(&h->fake, "a"), 0);
    }
}

static uint16_t refusal;

static bool refuse_one_upgrade(struct fake_cluster *fake, uint32_t node,
                               const struct wire_request *request, struct wire_reply *reply) {
    if (request->op != WIRE_OP_CONVERT_UP) return false;
    reply->status = refusal;
    fake->before = NULL;
    return true;
}

static void an_upgrade_inherits_no_refusal(void **state) {
    struct outcome next;
    const uint16_t refusals[] = {WIRE_CONFLICT, WIRE_FORCED, WIRE_FULL};
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        uint64_t hold = take(as_hold(WIRE_MODE_SHARED, 0)).hold;
        refusal = refusals[i];
        h->fake.before = refuse_one_upgrade;
        abandon_upgrade(hold, WIRE_WAIT_FOREVER, MS / 2);
        assert_int_equal(upgrade(hold, 200, &next), WIRE_OK);
        assert_int_equal(await(&next), WIRE_OK);
        assert_int_equal(end_hold(hold), WIRE_OK);
    }
}

static void an_abandoned_upgrade_makes_way_for_another_hold(void **state) {
    struct outcome next;
    uint64_t first = take(as_hold(WIRE_MODE_SHARED, 0)).hold;
    uint64_t second = take(as_hold(WIRE_MODE_SHARED, 0)).hold;
    abandon_upgrade(first, WIRE_WAIT_FOREVER, 10 * MS);
    assert_int_equal(upgrade(second, 200, &next), WIRE_OK);
    assert_true(waits(&next));
    assert_int_equal(end_hold(first), WIRE_OK);
    assert_int_equal(await(&next), WIRE_OK);
}

static void a_release_ends_an_upgrade_that_follows_another(void **state) {
    struct outcome next;
    (void)hold_elsewhere(WIRE_MODE_SHARED);
    uint64_t hold = take(as_hold(WIRE_MODE_SHARED, 0)).hold;
    abandon_upgrade(hold, WIRE_WAIT_FOREVER, 10 * MS);
    assert_int_equal(upgrade(hold, WIRE_WAIT_FOREVER, &next), WIRE_OK);
    assert_int_equal(end_hold(hold), WIRE_OK);
    assert_int_not_equal(await(&next), WIRE_OK);
    harness_run(h, SECOND);
    assert_int_equal(fake_claims(&h->fake, "a"), 1);
}

static void a_token_is_not_released_during_its_upgrade(void **state) {
    const struct engine_release_options grant = {
        .name = "a", .name_length = 1, .token = take_and_upgrade().token};
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, NULL, NULL), WIRE_BUSY);
}

static uint16_t refused_op;

static bool refuse(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                   struct wire_reply *reply) {
    if (request->op != refused_op) return false;
    reply->status = refused_op == WIRE_OP_SESSION_OPEN ? WIRE_FULL : WIRE_DENIED;
    reply->detail = refused_op == WIRE_OP_SESSION_OPEN ? WIRE_TABLE_SESSION : WIRE_DENIED_IDENTITY;
    reply->index = 0;
    return true;
}

static void expect_release_after_refusals(void) {
    harness_run(h, SECOND);
    assert_int_equal(fake_claims(&h->fake, "a"), 1);
    h->fake.before = NULL;
    harness_run(h, 3 * SECOND);
    assert_int_equal(fake_claims(&h->fake, "a"), 0);
}

// Its id is gone, so the program could not try again.
static void the_release_of_a_use_outlasts_a_refusal(void **state) {
    static const uint16_t ops[] = {WIRE_OP_RELEASE, WIRE_OP_SESSION_OPEN};
    for (uint32_t i = 0; i < 2; i++) {
        struct outcome released = {0};
        uint64_t hold = take(as_hold(WIRE_MODE_EXCLUSIVE, 0)).hold;
        refused_op = ops[i];
        h->fake.before = refuse;
        if (i == 1) fake_close_session(&h->fake, engine_session(h->engine));
        assert_int_equal(engine_hold_release(h->engine, h->now_ns, hold, outcome_done, &released),
                         WIRE_OK);
        assert_int_equal(await(&released), WIRE_UNKNOWN);
        expect_release_after_refusals();
    }
}

// ---------------------------------------------------------------- handing a lease over

static void forget(void) {
    assert_true(engine_lease_forget(h->engine, h->now_ns, lease));
}

// As conclave_close() does. Returns the claims on the lock at that moment.
static uint32_t give_back_all(void) {
    for (int i = 0; engine_give_back_all(h->engine, h->now_ns) > 0; i++) {
        assert_true(i < 30000);
        harness_run(h, MS / 10);
    }
    return fake_claims(&h->fake, "a");
}

static void a_forgotten_lease_keeps_no_lock(void **state) {
    (void)use_and_keep();
    refused_op = WIRE_OP_RELEASE;
    h->fake.before = refuse;
    forget();
    expect_release_after_refusals();
}

static bool refuse_second_copy(struct fake_cluster *fake, uint32_t node,
                               const struct wire_request *request, struct wire_reply *reply) {
    if (node != fake->leader || request->op != refused_op) return false;
    fake->before = refuse;
    reply->status = WIRE_BUSY;
    return true;
}

static void a_return_with_an_unknown_result_is_repeated(void **state) {
    (void)use_and_keep();
    refused_op = WIRE_OP_RELEASE;
    h->fake.before = refuse_second_copy;
    forget();
    expect_release_after_refusals();
}

static void the_close_waits_for_kept_locks(void **state) {
    (void)use_and_keep();
    assert_int_equal(give_back_all(), 0);
}

static void the_close_waits_for_a_refused_return(void **state) {
    (void)use_and_keep();
    refused_op = WIRE_OP_RELEASE;
    h->fake.before = refuse;
    forget();
    harness_run(h, 10 * MS);
    h->fake.before = NULL;
    assert_int_equal(give_back_all(), 0);
}

static void the_close_waits_for_an_evicted_lock(void **state) {
    (void)use_and_keep();
    for (uint32_t i = 1; i < harness_options().locks; i++)
        (void)hold((struct engine_acquire_options){
            .name = &(char){(char)('A' + i)}, .name_length = 1, .lease = lease});
    const struct engine_acquire_options more = {.name = "zz", .name_length = 2, .lease = lease};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &more, NULL, NULL), WIRE_OK);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_KEPT_EVICTED), 1);
    assert_int_equal(give_back_all(), 0);
}

static void the_close_waits_for_a_release_during_an_upgrade(void **state) {
    assert_int_equal(end_hold(take_and_upgrade().hold), WIRE_OK);
    forget();
    assert_int_equal(give_back_all(), 1);
}

static void the_close_waits_for_an_abandoned_acquire(void **state) {
    struct outcome waiter;
    (void)hold_elsewhere(WIRE_MODE_EXCLUSIVE);
    start(kept(WIRE_MODE_EXCLUSIVE), &waiter);
    assert_true(waits(&waiter));
    assert_true(engine_give_up_claim(h->engine, h->now_ns, &waiter));
    assert_int_equal(give_back_all(), 1);
}

// ---------------------------------------------------------------- the local queue, and ends

static void read_and_release(void *context, const struct engine_result *result) {
    outcome_done(context, result);
    assert_int_equal(end_hold(result->hold), WIRE_OK);
}

// Even those that release at once, and whose lock is not kept.
static void all_waiting_readers_share_one_grant(void **state) {
    struct outcome readers[20] = {0};
    struct engine_acquire_options writer = {
        .name = "a", .name_length = 1, .lease = harness_must_grant(h)};
    struct engine_acquire_options reader = as_hold(WIRE_MODE_SHARED, 0);
    uint64_t token = hold(writer);
    for (uint32_t i = 0; i < 20; i++)
        assert_int_equal(
            engine_acquire(h->engine, h->now_ns, &reader, read_and_release, &readers[i]), WIRE_OK);
    harness_run(h, 50 * MS);
    assert_int_equal(release(token), WIRE_OK);
    assert_int_equal(await(&readers[19]), WIRE_OK);
    for (uint32_t i = 0; i < 19; i++)
        assert_int_equal(readers[i].result.token, readers[19].result.token);
    harness_run(h, 50 * MS);
    assert_int_equal(fake_claims(&h->fake, "a"), 0);
}

// Two readers wait for a writer. The first does this in its callback. Returns the second's result.
static struct engine_result admit_two_readers(engine_done_fn first) {
    struct outcome readers[2] = {0};
    const struct engine_acquire_options reader = kept(WIRE_MODE_SHARED);
    uint64_t token = hold_elsewhere(WIRE_MODE_EXCLUSIVE);
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &reader, first, &readers[0]), WIRE_OK);
    start(reader, &readers[1]);
    harness_run(h, 50 * MS);
    const struct engine_release_options grant = {.name = "a", .name_length = 1, .token = token};
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, NULL, NULL), WIRE_OK);
    if (await(&readers[1]) == WIRE_OK)
        assert_int_equal(readers[1].result.token, readers[0].result.token);
    return readers[1].result;
}

static void give_back_and_release(void *context, const struct engine_result *result) {
    assert_int_equal(engine_give_back(h->engine, h->now_ns, "a", 1, lease), WIRE_OK);
    read_and_release(context, result);
}

static void a_reader_that_closes_the_grant_shuts_out_no_other(void **state) {
    assert_int_equal(admit_two_readers(give_back_and_release).status, WIRE_OK);
}

static void release_twice(void *context, const struct engine_result *result) {
    read_and_release(context, result);
    assert_false(engine_hold_release_kept(h->engine, h->now_ns, result->hold, &(bool){false}));
    assert_int_equal(end_hold(result->hold), WIRE_NOT_HOLDER);
}

static void a_second_release_in_the_callback_ends_nothing(void **state) {
    uint64_t token = admit_two_readers(release_twice).token;
    assert_int_equal(harness_held(h, WIRE_SPACE_LOCK, "a"), token);
}

static void release_and_forget(void *context, const struct engine_result *result) {
    read_and_release(context, result);
    forget();
}

static void a_lease_that_is_forgotten_in_the_callback_keeps_no_lock(void **state) {
    assert_int_equal(admit_two_readers(release_and_forget).status, WIRE_LEASE_EXPIRED);
    harness_run(h, 50 * MS);
    assert_int_equal(fake_claims(&h->fake, "a"), 0);
}

// An acquire without a hold can use a kept lock too.
static void the_release_reports_a_lease_that_has_run_out(void **state) {
    uint64_t token = use_and_keep();
    assert_int_equal(
        hold((struct engine_acquire_options){.name = "a", .name_length = 1, .lease = lease}),
        token);
    h->now_ns += 70 * SECOND; // the program stands still
    fake_tick(&h->fake, h->now_ns);
    assert_int_equal(release(token), WIRE_NOT_HOLDER);
}

static void the_lock_delay_spares_a_lock_that_was_only_kept(void **state) {
    struct outcome opened = {0}, closed = {0};
    const struct engine_lease_options delayed = {.ttl_ms = 60000, .delay_ms = 60000};
    assert_int_equal(engine_lease_keep(h->engine, h->now_ns, &delayed, outcome_done, &opened),
                     WIRE_OK);
    assert_int_equal(await(&opened), WIRE_OK);
    lease = opened.result.lease;
    (void)use_and_keep();
    assert_int_equal(engine_lease_close(h->engine, h->now_ns, lease, outcome_done, &closed),
                     WIRE_OK);
    assert_int_equal(await(&closed), WIRE_OK);
    assert_int_equal(fake_claims(&h->fake, "a"), 0);
}

// Before its first tick, and after it.
static void a_child_ends_nothing_of_its_parent(void **state) {
    for (uint32_t ticks = 0; ticks < 2; ticks++) {
        struct outcome closed = {0};
        lease = harness_keep(h, 60000);
        uint64_t token =
            hold((struct engine_acquire_options){.name = "a", .name_length = 1, .lease = lease});
        engine_forked(h->engine, h->now_ns, 7 + ticks);
        if (ticks) harness_run(h, MS);
        assert_int_equal(release(token), WIRE_NOT_HOLDER);
        assert_int_equal(engine_lease_close(h->engine, h->now_ns, lease, outcome_done, &closed),
                         WIRE_OK);
        assert_int_equal(await(&closed), WIRE_OK);
        harness_run(h, SECOND);
        assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns));
        assert_int_equal(fake_holder(&h->fake, "a"), token);
        fake_revoke(&h->fake, lease);
    }
}

// Two readers use an exclusive grant that another client wants. Only the upgrade of one of them
// holds back the downgrade.
static void a_child_downgrades_nothing_of_its_parent(void **state) {
    struct outcome upgraded = {0}, other;
    uint64_t token = use_and_keep();
    assert_int_equal(hold(kept(WIRE_MODE_SHARED)), token);
    const struct engine_convert_options up = {take(kept(WIRE_MODE_SHARED)).hold, .wait_ms = 60000};
    assert_int_equal(engine_convert(h->engine, h->now_ns, &up, outcome_done, &upgraded), WIRE_OK);
    struct engine_acquire_options reader = kept(WIRE_MODE_SHARED);
    reader.lease = harness_keep(h, 60000);
    start(reader, &other);
    harness_run(h, 3 * SECOND); // a renewal reports that it is wanted
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_WANTED), 1);

    engine_forked(h->engine, h->now_ns, 7);
    assert_true(engine_give_up_claim(h->engine, h->now_ns, &upgraded));
    harness_run(h, SECOND);
    assert_int_equal(h->fake.by_op[WIRE_OP_CONVERT_DOWN], 0);
}

static void the_grants_of_the_parent_make_room(void **state) {
    for (uint32_t process = 0; process < 2; process++) {
        for (uint32_t i = 0; i < harness_options().locks; i++) {
            const char name[] = {(char)('0' + process), (char)('A' + i)};
            (void)hold(
                (struct engine_acquire_options){.name = name, .name_length = 2, .lease = lease});
        }
        engine_forked(h->engine, h->now_ns, 7 + process);
        lease = harness_keep(h, 60000);
    }
}

SUITE(client_keeping) {
    const struct CMUnitTest tests[] = {
        TEST(answered_writes_leave_the_lock_kept),
        TEST(an_open_write_ends_the_keeping),
        TEST(an_unknown_write_ends_the_keeping),
        TEST(a_write_after_the_release_is_refused),
        TEST(no_reader_joins_a_downgrade_during_a_write),
        TEST(no_reader_joins_a_downgraded_use_during_a_write),
        TEST(holds_under_one_lease_exclude_each_other),
        TEST(a_token_does_not_re_enter_a_hold),
        TEST(a_second_release_of_a_use_ends_nothing),
        TEST(a_lost_use_ends_with_its_notice_or_its_release),
        TEST(the_release_of_a_use_reports_a_lease_that_has_run_out),
        TEST(readers_join_a_downgraded_use_only_while_it_lasts),
        TEST(a_reader_that_listens_joins_no_grant_that_does_not),
        TEST(a_release_ends_the_upgrade),
        TEST(an_upgrade_can_follow_an_abandoned_one_at_once),
        TEST(an_upgrade_succeeds_if_the_abandoned_one_does),
        TEST(an_upgrade_inherits_no_refusal),
        TEST(an_abandoned_upgrade_makes_way_for_another_hold),
        TEST(a_release_ends_an_upgrade_that_follows_another),
        TEST(a_token_is_not_released_during_its_upgrade),
        TEST(the_release_of_a_use_outlasts_a_refusal),
        TEST(a_forgotten_lease_keeps_no_lock),
        TEST(a_return_with_an_unknown_result_is_repeated),
        TEST(the_close_waits_for_kept_locks),
        TEST(the_close_waits_for_a_refused_return),
        TEST(the_close_waits_for_an_evicted_lock),
        TEST(the_close_waits_for_a_release_during_an_upgrade),
        TEST(the_close_waits_for_an_abandoned_acquire),
        TEST(all_waiting_readers_share_one_grant),
        TEST(a_reader_that_closes_the_grant_shuts_out_no_other),
        TEST(a_second_release_in_the_callback_ends_nothing),
        TEST(a_lease_that_is_forgotten_in_the_callback_keeps_no_lock),
        TEST(the_release_reports_a_lease_that_has_run_out),
        TEST(the_lock_delay_spares_a_lock_that_was_only_kept),
        TEST(a_child_ends_nothing_of_its_parent),
        TEST(a_child_downgrades_nothing_of_its_parent),
        TEST(the_grants_of_the_parent_make_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
