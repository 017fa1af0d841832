// struct conclave_grant, with three real nodes.
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_handles, close_handles)
#define WAIT_MS    20000

static conclave_t *c, *other;
static uint64_t lease, other_lease;
static atomic_int losses, acquire_flags, answers;
static _Atomic enum conclave_status last_status;

static conclave_t *open_one(void) {
    struct conclave_options options = {.endpoints = live_endpoints(), .background = true};
    conclave_t *handle;
    ok(conclave_open(&options, &handle, NULL));
    return handle;
}

static int open_handles(void **state) {
    lease = live_lease(c = open_one(), 600000);
    other_lease = live_lease(other = open_one(), 600000);
    losses = acquire_flags = answers = 0;
    return 0;
}

static int close_handles(void **state) {
    (void)conclave_lease_revoke(other, lease);
    ok(conclave_lease_close(other, other_lease));
    conclave_close(c);
    conclave_close(other);
    return 0;
}

static void on_lost(void *context, const struct conclave_grant *grant,
                    enum conclave_status reason) {
    last_status = reason;
    losses++;
}

static void on_wanted(void *context, const struct conclave_grant *grant) {
    acquire_flags++;
}

static void on_done(void *context, const struct conclave_result *result) {
    if (context) *(struct conclave_grant *)context = result->grant;
    last_status = result->status;
    answers++;
}

#define OPTIONS(...)                                                                               \
    &(struct conclave_grant_options) {                                                             \
        .lease = lease, .on_lost = on_lost, __VA_ARGS__                                            \
    }
#define TAKE(name, ...) take(name, OPTIONS(.wait_ms = WAIT_MS, __VA_ARGS__))
#define TRY(name, ...)                                                                             \
    conclave_grant_acquire(c, name, OPTIONS(__VA_ARGS__), &(struct conclave_grant){0})

static struct conclave_grant take(const char *name, const struct conclave_grant_options *options) {
    struct conclave_grant grant;
    ok(conclave_grant_acquire(c, name, options, &grant));
    assert_true(conclave_grant_held(&grant));
    return grant;
}

static uint64_t count(const char *name, bool waiters) {
    uint64_t found = 0;
    ok(waiters ? conclave_lock_queue(other, name, 0, NULL, 0, NULL, &found)
               : conclave_lock_holders(other, name, NULL, 0, NULL, &found));
    return found;
}

static void grants_under_one_lease_exclude_each_other(void **state) {
    struct conclave_grant first = TAKE("a"), second;
    is(CONCLAVE_WOULD_BLOCK, TRY("a"));
    is(CONCLAVE_WOULD_BLOCK, TRY("a", .kind = CONCLAVE_SHARED));
    is(CONCLAVE_WOULD_BLOCK, live_try_token(c, "a", lease, CONCLAVE_LOCK_EXCLUSIVE, NULL));
    ok(conclave_grant_acquire_start(c, "a", OPTIONS(.wait_ms = WAIT_MS), on_done, &second));
    ok(conclave_grant_release(&first));
    soon(c, answers == 1);
    assert_true(second.token > first.token);
    assert_false(conclave_grant_held(&first));
    assert_true(conclave_grant_held(&second));
}

static void readers_share_until_a_writer_waits(void **state) {
    struct conclave_grant first = TAKE("a", .kind = CONCLAVE_SHARED),
                          second = TAKE("a", .kind = CONCLAVE_SHARED, .on_wanted = on_wanted);
    const struct conclave_grant_options writing = {.lease = other_lease, .wait_ms = WAIT_MS};
    ok(conclave_grant_acquire_start(other, "a", &writing, on_done, NULL));
    soon(c, acquire_flags == 1);
    is(CONCLAVE_WOULD_BLOCK, TRY("a", .kind = CONCLAVE_SHARED));
    ok(conclave_grant_release(&first));
    assert_true(conclave_grant_held(&second) && count("a", true) == 1);
    ok(conclave_grant_release(&second));
    soon(c, answers == 1);
}

static void a_second_release_ends_no_other_hold(void **state) {
    struct conclave_grant first = TAKE("a", .keep_ms = WAIT_MS);
    ok(conclave_grant_release(&first));
    struct conclave_grant second = TAKE("a", .keep_ms = WAIT_MS);
    assert_int_equal(second.token, first.token);
    is(CONCLAVE_NOT_HOLDER, conclave_grant_release(&first));
    is(CONCLAVE_NOT_HOLDER, conclave_grant_downgrade(&first));
    is(CONCLAVE_NOT_HOLDER, conclave_grant_release(&(struct conclave_grant){0}));
    is(CONCLAVE_WOULD_BLOCK, live_lock(other, "a", other_lease, 0, NULL));
    assert_true(conclave_grant_held(&second));
}

static void expect_loss(const struct conclave_grant *grant, enum conclave_status reason) {
    soon(c, losses == 1);
    is(reason, last_status);
    assert_false(conclave_grant_held(grant));
    is(CONCLAVE_NOT_HOLDER, conclave_grant_release(grant));
    assert_int_equal(atomic_exchange(&losses, 0), 1);
}

static void each_loss_has_one_notice(void **state) {
    struct conclave_grant grant = TAKE("a", .on_wanted = on_wanted);
    ok(conclave_lock_force_release(other, "a", 0, NULL));
    expect_loss(&grant, CONCLAVE_FORCED);
    grant = TAKE("a", .keep_ms = WAIT_MS);
    ok(conclave_lock_release(c, "a", grant.token));
    expect_loss(&grant, CONCLAVE_FORCED);
    grant = TAKE("a", .kind = CONCLAVE_LEADERSHIP, .policy = CONCLAVE_PREEMPT, .value = "me",
                 .value_length = 2);
    is(CONCLAVE_BUSY, TRY("a", .kind = CONCLAVE_LEADERSHIP, .policy = CONCLAVE_PREEMPT));
    const struct conclave_grant_options higher = {.lease = other_lease,
                                                  .kind = CONCLAVE_LEADERSHIP,
                                                  .policy = CONCLAVE_PREEMPT,
                                                  .priority = 1};
    ok(conclave_grant_acquire(other, "a", &higher, &(struct conclave_grant){0}));
    expect_loss(&grant, CONCLAVE_PREEMPTED);
    grant = TAKE("a", .kind = CONCLAVE_PERMIT, .permits = 3);
    ok(conclave_lease_close(c, lease));
    expect_loss(&grant, CONCLAVE_NO_LEASE);
}

static void one_grant_can_have_several_locks(void **state) {
    static const char *const more[] = {"b", "c"};
    lease = live_lease(c, 9000); // its next renewal tells of the loss
    struct conclave_grant grant = TAKE("a", .more_names = more, .more_count = 2);
    ok(conclave_grant_release(&grant));
    assert_int_equal(count("a", false) + count("b", false) + count("c", false), 0);
    grant = TAKE("a", .more_names = more, .more_count = 2);
    is(CONCLAVE_MISMATCH, conclave_grant_downgrade(&grant));
    ok(conclave_lock_force_release(other, "b", 0, NULL));
    soon(c, losses == 1);
    assert_int_equal(count("c", false), 1);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(conclave_grant_token(&grant, i), i % 2 ? 0 : grant.token);
    assert_int_equal(conclave_lease_locks(c, lease), 2);
    expect_loss(&grant, CONCLAVE_FORCED);
    assert_int_equal(count("a", false) + count("c", false), 0);
    assert_int_equal(conclave_grant_token(&grant, 0), 0);
    assert_int_equal(conclave_lease_locks(c, lease), 0);
}

static void a_leader_can_resign_without_waiting_and_stand_again(void **state) {
    struct conclave_grant first = TAKE("a", .kind = CONCLAVE_LEADERSHIP);
    ok(conclave_grant_release_start(&first, NULL, NULL));
    assert_true(TAKE("a", .kind = CONCLAVE_LEADERSHIP).token > first.token);
}

static void a_grant_survives_its_conversions(void **state) {
    struct conclave_grant grant = TAKE("a", .kind = CONCLAVE_SHARED), before = grant;
    ok(conclave_grant_upgrade(&grant, WAIT_MS));
    assert_true(grant.token > before.token && conclave_grant_held(&before));
    assert_int_equal(conclave_grant_token(&before, 0), grant.token);
    is(CONCLAVE_WOULD_BLOCK, live_share(other, "a", other_lease, NULL));
    ok(conclave_grant_downgrade(&grant));
    ok(live_share(other, "a", other_lease, NULL));
    ok(conclave_grant_upgrade_start(&grant, WAIT_MS, on_done, &before));
    soon(c, count("a", true) == 1);
    ok(conclave_abandon(c, &before));
    soon(c, count("a", true) == 0);
    assert_true(conclave_grant_held(&grant));
    ok(conclave_grant_upgrade_start(&grant, WAIT_MS, NULL, NULL));
    soon(c, count("a", true) == 1);
    ok(conclave_grant_release(&grant));
    soon(c, count("a", true) == 0 && count("a", false) == 1);
    assert_int_equal(losses + answers, 0);
}

static void abandoned_acquires_leave_no_lock(void **state) {
    for (int i = 0; i < 100; i++) {
        struct conclave_grant grant;
        int before = answers;
        while (conclave_grant_acquire_start(c, "a", OPTIONS(.wait_ms = WAIT_MS), on_done, &grant) ==
               CONCLAVE_LIMIT)
            usleep(1000);
        usleep((useconds_t)i * 10);
        if (conclave_abandon(c, &grant) == CONCLAVE_NOT_FOUND)
            ok(conclave_grant_release(&grant));
        else
            assert_int_equal(answers, before);
    }
    ok(live_lock(other, "a", other_lease, WAIT_MS, NULL));
}

static void wrong_options_are_refused(void **state) {
    static const char *const more[] = {"b"};
    is(CONCLAVE_BAD_REQUEST, TRY(""));
    is(CONCLAVE_BAD_REQUEST, TRY("a", .kind = 4));
    is(CONCLAVE_BAD_REQUEST, TRY("a", .permits = 2));
    is(CONCLAVE_BAD_REQUEST, TRY("a", .kind = CONCLAVE_PERMIT));
    is(CONCLAVE_BAD_REQUEST, TRY("a", .priority = 1));
    is(CONCLAVE_BAD_REQUEST, TRY("a", .kind = CONCLAVE_LEADERSHIP, .keep_ms = 1));
    is(CONCLAVE_BAD_REQUEST, TRY("a", .more_count = 1));
    is(CONCLAVE_BAD_REQUEST, TRY("a", .more_names = more, .more_count = 1, .keep_ms = 1));
    is(CONCLAVE_BAD_REQUEST, TRY("b", .more_names = more, .more_count = 1));
    is(CONCLAVE_BAD_REQUEST, conclave_grant_acquire_start(c, "a", OPTIONS(), NULL, NULL));
    is(CONCLAVE_BAD_REQUEST, conclave_grant_acquire_start(other, "a", OPTIONS(), on_done, NULL));
}

static void a_handed_over_lease_has_no_kept_lock(void **state) {
    for (int i = 0; i < 50; i++) {
        const char name[] = {(char)('A' + i), 0};
        struct conclave_grant grant = TAKE(name, .keep_ms = CONCLAVE_KEEP_FOREVER);
        ok(conclave_grant_release(&grant));
    }
    ok(conclave_lease_forget(c, lease));
    conclave_close(c);
    c = NULL;
    for (int i = 0; i < 50; i++) soon(other, count((char[]){(char)('A' + i), 0}, false) == 0);
}

static void use_handle_without_thread(void) {
    ok(conclave_lease_close(c, lease));
    conclave_close(c);
    lease = live_lease(c = live_open(), 600000);
}

static void a_release_without_done_survives_the_close(void **state) {
    use_handle_without_thread();
    struct conclave_grant grant = TAKE("a");
    ok(conclave_grant_release_start(&grant, NULL, NULL));
    conclave_close(c);
    c = NULL;
    soon(other, count("a", false) == 0);
}

static void on_lease_lost(void *context, uint64_t lost, enum conclave_status reason) {
    losses++;
}

static void on_event(void *context, const struct conclave_event *event) {
    acquire_flags++;
}

// The answers and notices wait in the socket when the close begins to give back the kept lock.
static void a_close_that_waits_reports_only_its_own_status(void **state) {
    struct conclave_watch watch = {CONCLAVE_SPACE_KEY, "closing", .on_event = on_event};
    uint64_t brief;
    use_handle_without_thread();
    struct conclave_grant kept = TAKE("a", .keep_ms = CONCLAVE_KEEP_FOREVER);
    ok(conclave_grant_release(&kept));
    (void)TAKE("b");
    (void)TAKE("c", .on_wanted = on_wanted);
    ok(conclave_lease_open(c, &(struct conclave_lease_options){600000, .on_lost = on_lease_lost},
                           &brief));
    ok(live_lock(c, "d", brief, 0, NULL));
    ok(conclave_watch_open(c, &watch, NULL));
    conclave_pump(c, 50);
    ok(conclave_time_start(c, on_done, NULL));
    ok(live_put(other, "closing", ""));
    ok(conclave_lock_force_release(other, "b", 0, NULL));
    is(CONCLAVE_WOULD_BLOCK, live_lock(other, "c", other_lease, 0, NULL));
    ok(conclave_lease_revoke(other, brief));
    conclave_close(c);
    c = NULL;
    assert_int_equal(losses, 3); // the brief lease, b and c, each once
    assert_int_equal(acquire_flags, 0);
    assert_int_equal(answers, 1);
    is(CONCLAVE_CLOSED, last_status);
    soon(other, count("a", false) == 0);
}

// ---------------------------------------------------------------- threads

static void stay_in_callback(void *context, const struct conclave_result *result) {
    answers++;
    while (acquire_flags == 0) usleep(1000);
}

static void held_does_not_wait_for_a_callback(void **state) {
    struct conclave_grant grant = TAKE("a");
    ok(conclave_time_start(c, stay_in_callback, NULL));
    while (answers == 0) usleep(1000);
    assert_true(conclave_grant_held(&grant) && conclave_grant_token(&grant, 0) == grant.token);
    acquire_flags = 1;
}

static long switches_of_this_thread(void) {
    struct rusage usage;
    (void)getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nvcsw;
}

static void *wait_for_lock(void *switches) {
    long before = switches_of_this_thread();
    (void)TRY("a", .wait_ms = CONCLAVE_WAIT_FOREVER);
    *(long *)switches = switches_of_this_thread() - before;
    return NULL;
}

// It wakes ten times a second, to notice an interruption, and may then have to wait for the mutex.
static void a_waiting_thread_sleeps_through_the_calls_of_others(void **state) {
    pthread_t thread;
    long switches;
    struct conclave_grant grant;
    uint64_t began_ms, ended_ms;
    ok(live_lock(other, "a", other_lease, 0, &grant));
    ok(conclave_time(c, &began_ms));
    assert_int_equal(pthread_create(&thread, NULL, wait_for_lock, &switches), 0);
    usleep(10000); // so that it is the receiver, if the machine is not busy
    for (int i = 0; i < 500; i++) ok(conclave_time(c, &ended_ms));
    ok(conclave_grant_release(&grant));
    pthread_join(thread, NULL);
    ok(conclave_time(c, &ended_ms));
    assert_in_range(switches, 0, 50 + 4 * (ended_ms - began_ms) / 100);
}

// Otherwise each call would last until its thread wakes by itself.
static void a_thread_is_woken_for_its_result(void **state) {
    uint64_t before_ms, after_ms = 0;
    int calls = 0;
    do {
        assert_true(calls++ < 50);
        before_ms = after_ms;
        ok(conclave_time(c, &after_ms));
    } while (after_ms - before_ms > 50);
}

static void *use_the_cache(void *context) {
    struct conclave_cache *cache = context;
    for (;;) {
        (void)conclave_cache_put(cache, "1", 1, WAIT_MS);
        (void)conclave_cache_get(cache, WAIT_MS);
    }
    return NULL;
}

static void a_cancelled_thread_leaves_the_cache(void **state) {
#ifdef LIVE_SANITIZED
    skip(); // a cancellation leaves their marks on the stack of the thread
#endif
    static struct conclave_cache cache, writer;
    cache = (struct conclave_cache){c, "cached", lease};
    writer = (struct conclave_cache){other, "cached", other_lease};
    for (useconds_t i = 0; i < 30; i++) {
        pthread_t thread;
        assert_int_equal(pthread_create(&thread, NULL, use_the_cache, &cache), 0);
        usleep(1000 + 100 * i);
        pthread_cancel(thread);
        pthread_join(thread, NULL);
        ok(conclave_cache_put(&writer, "2", 1, WAIT_MS));
    }
}

static void *fail_with_reason(void *handle) {
    bool fails = conclave_time(handle, NULL) == CONCLAVE_TIMEOUT;
    return fails && conclave_reason() && strstr(conclave_reason(), "silent") ? handle : NULL;
}

static conclave_t *open_nowhere(bool background) {
    struct conclave_options options = {
        .endpoints = "127.0.0.1:1", .background = background, .timeout_ms = 300};
    conclave_t *nowhere;
    ok(conclave_open(&options, &nowhere, NULL));
    return nowhere;
}

static void block_in_callback(void *handle, const struct conclave_result *result) {
    last_status = conclave_time(handle, NULL);
}

static void a_refusal_has_no_earlier_reason(void **state) {
    conclave_t *nowhere = open_nowhere(false);
    assert_non_null(fail_with_reason(nowhere));
    is(CONCLAVE_NOT_HOLDER, conclave_grant_release(&(struct conclave_grant){0}));
    assert_null(conclave_reason());
    assert_non_null(fail_with_reason(nowhere));
    ok(conclave_time_start(nowhere, block_in_callback, nowhere));
    conclave_close(nowhere);
    is(CONCLAVE_BAD_REQUEST, last_status);
    assert_non_null(strstr(conclave_reason(), "callback"));
}

static void the_reason_belongs_to_the_thread(void **state) {
    conclave_t *nowhere = open_nowhere(true);
    pthread_t thread;
    void *found;
    assert_int_equal(pthread_create(&thread, NULL, fail_with_reason, nowhere), 0);
    pthread_join(thread, &found);
    assert_non_null(found);
    assert_null(conclave_reason());
    conclave_close(nowhere);
}

SUITE(client_grants) {
    const struct CMUnitTest tests[] = {
        TEST(grants_under_one_lease_exclude_each_other),
        TEST(readers_share_until_a_writer_waits),
        TEST(a_second_release_ends_no_other_hold),
        TEST(each_loss_has_one_notice),
        TEST(one_grant_can_have_several_locks),
        TEST(a_leader_can_resign_without_waiting_and_stand_again),
        TEST(a_grant_survives_its_conversions),
        TEST(abandoned_acquires_leave_no_lock),
        TEST(wrong_options_are_refused),
        TEST(a_handed_over_lease_has_no_kept_lock),
        TEST(a_release_without_done_survives_the_close),
        TEST(a_close_that_waits_reports_only_its_own_status),
        TEST(held_does_not_wait_for_a_callback),
        TEST(a_waiting_thread_sleeps_through_the_calls_of_others),
        TEST(a_thread_is_woken_for_its_result),
        TEST(a_cancelled_thread_leaves_the_cache),
        TEST(a_refusal_has_no_earlier_reason),
        TEST(the_reason_belongs_to_the_thread),
    };
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
