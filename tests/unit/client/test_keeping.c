// A kept lock promises all that an ordinary one does. Here the network decides when a packet arrives.
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_harness, close_harness)

static struct harness *h;
static uint64_t lease;

static int open_harness(void **state) {
    h = harness_open(1);
    lease = harness_keep(h, 60000);
    return 0;
}

static int close_harness(void **state) {
    harness_close(h);
    return 0;
}

static struct engine_acquire_options kept(uint8_t mode) {
    return (struct engine_acquire_options){.mode = mode,
                                           .name = "a",
                                           .name_length = 1,
                                           .lease = lease,
                                           .wait_ms = WIRE_WAIT_FOREVER,
                                           .wishes = engine_wish(UINT64_MAX, NULL, NULL)};
}

static void start(struct engine_acquire_options want, struct outcome *outcome) {
    *outcome = (struct outcome){.harness = h};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &want, outcome_done, outcome), WIRE_OK);
}

static uint16_t await(struct outcome *outcome) {
    assert_true(harness_until(h, &outcome->told, 30 * SECOND));
    return outcome->result.status;
}

static uint64_t hold(struct engine_acquire_options want) {
    struct outcome outcome;
    start(want, &outcome);
    assert_int_equal(await(&outcome), WIRE_OK);
    return outcome.result.token;
}

static uint16_t release(uint64_t token) {
    struct outcome outcome = {0};
    struct engine_release_options grant = {.name = "a", .name_length = 1, .token = token};
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, outcome_done, &outcome), WIRE_OK);
    return await(&outcome);
}

// ---------------------------------------------------------------- fenced writes

enum form { AS_TXN, AS_COMMIT, AS_LARGE_COMMIT, FORMS };

static void start_write(enum form form, uint64_t token, struct outcome *outcome) {
    static const char value[3000];
    static struct conclave_step steps[2];
    const struct {
        struct wire_txn head;
        struct wire_compare compare;
        char name[8];
    } txn = {{.compares = 1}, {.what = WIRE_COMPARE_LOCK, .name_length = 1, .number = token}, "a"};
    const struct engine_call call = {.op = WIRE_OP_TXN, .value = &txn, .value_length = sizeof txn};
    steps[0] =
        (struct conclave_step){CONCLAVE_IF_LOCK, .name = "a", .name_length = 1, .token = token};
    steps[1] =
        (struct conclave_step){CONCLAVE_DO_PUT, .name = "k", .name_length = 1, .value = value,
                               .value_length = form == AS_LARGE_COMMIT ? sizeof value : 1};
    *outcome = (struct outcome){0};
    assert_int_equal(form == AS_TXN
                         ? engine_start(h->engine, h->now_ns, &call, outcome_done, outcome)
                         : engine_commit(h->engine, h->now_ns, steps, 2, outcome_done, outcome),
                     WIRE_OK);
}

static bool is_accepted(enum form form, uint64_t token) {
    struct outcome write;
    start_write(form, token, &write);
    return await(&write) == WIRE_OK && (form != AS_TXN || write.result.succeeded);
}

static void answered_writes_leave_the_lock_kept(void **state) {
    uint64_t token = hold(kept(WIRE_MODE_EXCLUSIVE));
    for (enum form form = 0; form < FORMS; form++) {
        assert_true(is_accepted(form, token));
        assert_int_equal(release(token), WIRE_OK);
        assert_int_equal(hold(kept(WIRE_MODE_EXCLUSIVE)), token);
    }
}

static void an_open_write_ends_the_keeping(void **state) {
    for (enum form form = 0; form < FORMS; form++) {
        struct outcome write;
        uint64_t token = hold(kept(WIRE_MODE_EXCLUSIVE));
        start_write(form, token, &write);
        assert_int_equal(release(token), WIRE_OK);
        uint64_t next = hold(kept(WIRE_MODE_EXCLUSIVE));
        assert_true(next > token);
        (void)await(&write);
        assert_int_equal(release(next), WIRE_OK);
    }
}

static void an_unknown_write_ends_the_keeping(void **state) {
    for (enum form form = 0; form < FORMS; form++) {
        struct outcome write;
        uint64_t token = hold(kept(WIRE_MODE_EXCLUSIVE));
        h->deaf = true;
        start_write(form, token, &write);
        assert_int_equal(await(&write), WIRE_UNKNOWN);
        h->deaf = false;
        assert_int_equal(release(token), WIRE_OK);
        uint64_t next = hold(kept(WIRE_MODE_EXCLUSIVE));
        assert_true(next > token);
        assert_int_equal(release(next), WIRE_OK);
    }
}

static void a_write_after_the_release_is_refused(void **state) {
    uint64_t token = hold(kept(WIRE_MODE_EXCLUSIVE));
    assert_int_equal(release(token), WIRE_OK);
    for (enum form form = 0; form < FORMS; form++) assert_false(is_accepted(form, token));
    assert_int_equal(fake_holder(&h->fake, "a"), token);
}

static void no_reader_joins_a_downgrade_during_a_write(void **state) {
    struct outcome write, reader;
    uint64_t token = hold(kept(WIRE_MODE_EXCLUSIVE));
    const struct engine_convert_options down = {{0, 1, "a", token, lease},
                                                .mode = WIRE_MODE_SHARED};
    start_write(AS_COMMIT, token, &write);
    assert_int_equal(engine_convert(h->engine, h->now_ns, &down, NULL, NULL), WIRE_OK);
    start(kept(WIRE_MODE_SHARED), &reader);
    assert_int_equal(release(token), WIRE_OK);
    assert_int_equal(await(&reader), WIRE_OK);
    assert_true(reader.result.token > token);
    (void)await(&write);
}

// ---------------------------------------------------------------- turns and ends

static void read_and_release(void *context, const struct engine_result *result) {
    struct engine_release_options grant = {.name = "a", .name_length = 1, .token = result->token};
    outcome_done(context, result);
    assert_int_equal(engine_release(h->engine, h->now_ns, &grant, NULL, NULL), WIRE_OK);
}

static void ignore_wanted(void *context, const char *name, uint64_t token) {}

// Even those that release at once, and whose lock is not kept.
static void all_waiting_readers_share_one_grant(void **state) {
    struct outcome readers[20] = {0};
    struct engine_acquire_options writer = {
        .name = "a", .name_length = 1, .lease = harness_must_grant(h)};
    struct engine_acquire_options reader = kept(WIRE_MODE_SHARED);
    reader.wishes = engine_wish(0, ignore_wanted, NULL);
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

static void the_release_reports_a_lease_that_has_run_out(void **state) {
    uint64_t token = hold(kept(WIRE_MODE_EXCLUSIVE));
    const struct engine_release_options grant = {.name = "a", .name_length = 1, .token = token};
    h->now_ns += 70 * SECOND; // the program stands still
    fake_tick(&h->fake, h->now_ns);
    assert_false(engine_release_kept(h->engine, h->now_ns, &grant, &(bool){false}));
    assert_int_equal(release(token), WIRE_NOT_HOLDER);
}

static void the_lock_delay_spares_a_lock_that_was_only_kept(void **state) {
    struct outcome opened = {0}, closed = {0};
    const struct engine_lease_options delayed = {.ttl_ms = 60000, .delay_ms = 60000};
    assert_int_equal(engine_lease_keep(h->engine, h->now_ns, &delayed, outcome_done, &opened),
                     WIRE_OK);
    assert_int_equal(await(&opened), WIRE_OK);
    lease = opened.result.lease;
    assert_int_equal(release(hold(kept(WIRE_MODE_EXCLUSIVE))), WIRE_OK);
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
        assert_true(fake_lease_lives(&h->fake, lease, h->now_ns));
        assert_int_equal(fake_holder(&h->fake, "a"), token);
        fake_revoke(&h->fake, lease);
    }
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
        TEST(all_waiting_readers_share_one_grant),
        TEST(the_release_reports_a_lease_that_has_run_out),
        TEST(the_lock_delay_spares_a_lock_that_was_only_kept),
        TEST(a_child_ends_nothing_of_its_parent),
        TEST(the_grants_of_the_parent_make_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
