// The recipes with real nodes. Each member runs on its own thread.
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "live.h"
#include "seen.h"
#include "suite.h"

#define MEMBERS 4u

static uint64_t now_ms(void) {
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void a_guard_refuses_lower_tokens(void **state) {
    struct conclave_guard guard = {0};
    assert_false(conclave_guard_admit(&guard, 0));
    assert_true(conclave_guard_admit(&guard, 7));
    assert_true(conclave_guard_admit(&guard, 7)); // the same holder again
    assert_true(conclave_guard_admit(&guard, 9));
    assert_false(conclave_guard_admit(&guard, 8)); // it was paused, and continues
    struct conclave_guard copy = guard;            // stored and loaded
    assert_false(conclave_guard_admit(&copy, 8));
    assert_true(conclave_guard_admit(&copy, 10));
    copy.token = 3; // half of a torn write
    assert_false(conclave_guard_admit(&copy, 100));
    copy = (struct conclave_guard){.token = UINT64_MAX, .check = UINT64_MAX};
    assert_false(conclave_guard_admit(&copy, UINT64_MAX));
}

// ---------------------------------------------------------------- members on threads

struct member {
    uint32_t number;
    pthread_t thread;
    const char *wrong; // what went wrong, or NULL
};
static atomic_uint inside;

static void run_members(void *(*run)(void *)) {
    struct member members[MEMBERS];
    for (uint32_t i = 0; i < MEMBERS; i++) {
        members[i] = (struct member){.number = i};
        assert_int_equal(pthread_create(&members[i].thread, NULL, run, &members[i]), 0);
    }
    for (uint32_t i = 0; i < MEMBERS; i++) (void)pthread_join(members[i].thread, NULL);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        if (members[i].wrong) fail_msg("member %u: %s", i, members[i].wrong);
    }
}

#define TRY(call)                                                                                  \
    do {                                                                                           \
        enum conclave_status status = call;                                                        \
        if (status != CONCLAVE_OK && !member->wrong) {                                             \
            member->wrong = conclave_status_name(status);                                          \
        }                                                                                          \
    } while (0)

static void *count_down(void *context) {
    struct member *member = context;
    conclave_t *c = live_open();
    int64_t left = 0;
    TRY(conclave_latch_count_down(c, "latch", &left));
    TRY(conclave_latch_wait(c, "latch", 10000));
    TRY(conclave_count(c, "latch", &left));
    if (left != 0) member->wrong = "the latch opened too early";
    conclave_close(c);
    return NULL;
}

static void a_latch_opens_at_zero(void **state) {
    conclave_t *c = live_open();
    is(CONCLAVE_NOT_FOUND, conclave_latch_wait(c, "latch", 100));
    ok(conclave_latch_set(c, "latch", MEMBERS));
    is(CONCLAVE_CONFLICT, conclave_latch_set(c, "latch", 1));
    is(CONCLAVE_WAIT_TIMEOUT, conclave_latch_wait(c, "latch", 100));
    run_members(count_down);
    conclave_close(c);
}

// A worker that counts down before the latch is set must not open it.
static void counting_down_does_not_create_a_latch(void **state) {
    conclave_t *c = live_open();
    int64_t left = 7;
    is(CONCLAVE_NOT_FOUND, conclave_latch_count_down(c, "early", &left));
    assert_int_equal(left, 7);
    is(CONCLAVE_NOT_FOUND, conclave_latch_wait(c, "early", 0));
    ok(conclave_latch_set(c, "early", 2));
    is(CONCLAVE_WAIT_TIMEOUT, conclave_latch_wait(c, "early", 0));
    ok(conclave_latch_count_down(c, "early", &left));
    assert_int_equal(left, 1);
    ok(conclave_latch_count_down(c, "early", NULL));
    ok(conclave_latch_count_down(c, "early", &left)); // more often than necessary
    assert_int_equal(left, -1);
    ok(conclave_latch_wait(c, "early", 0));
    conclave_close(c);
}

static void *pass(void *context) {
    struct member *member = context;
    conclave_t *c = live_open();
    TRY(conclave_barrier_wait(c, "barrier", 10000));
    if (atomic_load(&inside) == 0) member->wrong = "passed before it was lifted";
    conclave_close(c);
    return NULL;
}

static void *lift(void *context) {
    struct member *member = context;
    conclave_t *c = live_open();
    conclave_pump(c, 200);
    atomic_store(&inside, 1);
    TRY(conclave_barrier_lift(c, "barrier"));
    conclave_close(c);
    return NULL;
}

static void *pass_or_lift(void *context) {
    return ((struct member *)context)->number ? pass(context) : lift(context);
}

static void a_barrier_keeps_all_until_it_is_lifted(void **state) {
    conclave_t *c = live_open();
    ok(conclave_barrier_set(c, "barrier", 0));
    is(CONCLAVE_CONFLICT, conclave_barrier_set(c, "barrier", 0));
    is(CONCLAVE_WAIT_TIMEOUT, conclave_barrier_wait(c, "barrier", 0));
    atomic_store(&inside, 0);
    run_members(pass_or_lift);
    ok(conclave_barrier_wait(c, "barrier", 0));
    conclave_close(c);
}

// Many rounds: a fast member must not enter the round that is just ending.
static void *work_in_rounds(void *context) {
    struct member *member = context;
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 10000);
    char name[8];
    (void)snprintf(name, sizeof name, "m%u", member->number);
    for (uint32_t i = 1; i <= 10 && !member->wrong; i++) {
        uint64_t round = 0;
        atomic_fetch_add(&inside, 1);
        TRY(conclave_double_barrier_enter(c, "double", name, MEMBERS, lease, 10000, &round));
        if (atomic_load(&inside) < i * MEMBERS) member->wrong = "entered before all were there";
        TRY(conclave_double_barrier_leave(c, "double", name, round, 10000));
    }
    conclave_close(c);
    return NULL;
}

static void members_of_a_double_barrier_start_and_finish_together(void **state) {
    atomic_store(&inside, 0);
    run_members(work_in_rounds);
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 5000), round = 0, members = 9;
    is(CONCLAVE_WAIT_TIMEOUT,
       conclave_double_barrier_enter(c, "double", "alone", 2, lease, 100, &round));
    ok(conclave_group_wait(c, "double", 0, 0, &members));
    assert_int_equal(members, 0); // the member has left
    conclave_close(c);
}

static void a_round_waits_for_a_member_on_a_later_page(void **state) {
    conclave_t *c = live_open();
    uint64_t round;
    ok(live_put(c, "paged/z", ""));
    ok(conclave_double_barrier_enter(c, "paged", "y", 2, 0, 0, &round));
    for (uint32_t i = 0; i < 2 * CONCLAVE_LIST_MAX; i++) { // they belong to the next round
        char name[16];
        (void)snprintf(name, sizeof name, "paged/%u", i);
        ok(live_put(c, name, ""));
    }
    is(CONCLAVE_WAIT_TIMEOUT, conclave_double_barrier_leave(c, "paged", "y", round, 0));
    ok(conclave_double_barrier_leave(c, "paged", "z", round, 0));
    conclave_close(c);
}

// One of two members gives up at the moment when the other one opens the round.
struct side {
    const char *name, *member;
    conclave_t *c;
    uint64_t lease, wait_ms, round;
    enum conclave_status status;
};

static void *enter_side(void *context) {
    struct side *side = context;
    side->status = conclave_double_barrier_enter(side->c, side->name, side->member, 2, side->lease,
                                                 side->wait_ms, &side->round);
    return NULL;
}

static void no_member_starts_alone(void **state) {
    struct side a = {.member = "a", .c = live_open()}, b = {.member = "b", .c = live_open()};
    a.lease = live_lease(a.c, 60000);
    b.lease = live_lease(b.c, 60000);
    uint32_t together = 0, apart = 0;
    for (uint32_t i = 0; i < 200 || ((!together || !apart) && i < 2000); i++) {
        char name[16];
        pthread_t thread;
        (void)snprintf(name, sizeof name, "pair%u", i);
        a.name = b.name = name;
        a.wait_ms = 50;
        b.wait_ms = 1 + i % 6;
        assert_int_equal(pthread_create(&thread, NULL, enter_side, i & 1 ? &a : &b), 0);
        conclave_pump((i & 1 ? &b : &a)->c, i / 2 % 6);
        (void)enter_side(i & 1 ? &b : &a);
        (void)pthread_join(thread, NULL);
        assert_true((a.status == CONCLAVE_OK) == (b.status == CONCLAVE_OK));
        *(a.status == CONCLAVE_OK ? &together : &apart) += 1;
        if (a.status != CONCLAVE_OK) continue;
        assert_int_equal(a.round, b.round);
        (void)conclave_double_barrier_leave(a.c, name, "a", a.round, 0);
        ok(conclave_double_barrier_leave(b.c, name, "b", b.round, 0));
    }
    assert_true(together > 0 && apart > 0);
    const struct conclave_result *keys;
    ok(conclave_keys_list(a.c, &(struct conclave_list_options){CONCLAVE_NAMED("pair")}, &keys));
    assert_int_equal(keys->count, 0); // no keys are left
    conclave_free(keys);
    conclave_close(a.c);
    conclave_close(b.c);
}

// A member that was paused and then leaves must not remove its successor, which has the same name.
static void a_late_member_does_not_remove_its_successor(void **state) {
    conclave_t *c = live_open();
    uint64_t old = live_lease(c, 5000), new = live_lease(c, 5000), first = 0, second = 0;
    ok(conclave_double_barrier_enter(c, "late", "m", 1, old, 0, &first));
    ok(conclave_lease_close(c, old));
    ok(conclave_double_barrier_enter(c, "late", "m", 1, new, 0, &second));
    assert_true(second > first);
    ok(conclave_double_barrier_leave(c, "late", "m", first, 0));
    uint64_t members = 0;
    ok(conclave_group_wait(c, "late", 1, 0, &members));
    ok(conclave_double_barrier_leave(c, "late", "m", second, 0));
    conclave_close(c);
}

// ---------------------------------------------------------------- groups, rates, observers

static void a_group_knows_its_members(void **state) {
    conclave_t *a = live_open(), *b = live_open();
    uint64_t la = live_lease(a, 5000), lb = live_lease(b, 5000), members = 0;
    ok(conclave_group_join(a, "g", "a", "1", 1, la));
    ok(conclave_group_join(a, "g", "a", "2", 1, la));
    is(CONCLAVE_CONFLICT, conclave_group_join(b, "g", "a", "3", 1, lb));
    is(CONCLAVE_WAIT_TIMEOUT, conclave_group_wait(a, "g", 2, 50, &members));
    assert_int_equal(members, 1);
    ok(conclave_group_join(b, "g", "b", NULL, 0, lb));
    ok(conclave_group_wait(a, "g", 2, 0, &members));
    ok(conclave_group_leave(a, "g", "a"));
    ok(conclave_lease_close(b, lb));
    ok(conclave_group_wait(a, "g", 0, 0, &members));
    assert_int_equal(members, 0);
    conclave_close(a);
    conclave_close(b);
}

static void a_rate_is_never_exceeded(void **state) {
    conclave_t *c = live_open();
    uint64_t began_ms = now_ms();
    for (uint64_t i = 0; i < 9; i++) {
        ok(conclave_rate_take(c, "rate", 3, 500, 10000));
        assert_true(now_ms() + 1 >= began_ms + i / 3 * 500); // clocks are rounded
    }
    assert_true(now_ms() < began_ms + 5000); // not much slower than necessary
    ok(conclave_rate_take(c, "hour", 1, 3600000, 0));
    is(CONCLAVE_WOULD_BLOCK, conclave_rate_take(c, "hour", 1, 3600000, 0));
    conclave_close(c);
}

static void an_observer_knows_who_leads(void **state) {
    conclave_t *a = live_open(), *b = live_open();
    uint64_t lease = live_lease(a, 5000);
    const struct conclave_grant_options options = {
        .lease = lease, .kind = CONCLAVE_LEADERSHIP, .value = "here", .value_length = 4};
    struct conclave_grant leader;
    struct conclave_observer observer;
    struct seen seen = {0};
    ok(conclave_grant_acquire(a, "o", &options, &leader));
    ok(conclave_observer_start(b, "o", &observer, on_change, &seen));
    soon(b, seen.changes == 1);
    assert_int_equal(seen.token, leader.token);
    assert_string_equal(seen.value, "here");
    ok(conclave_proclaim(a, "o", leader.token, "there", 5));
    soon(b, seen.changes == 2);
    assert_string_equal(seen.value, "there");
    ok(conclave_lease_close(a, lease));
    soon(b, seen.changes == 3);
    assert_int_equal(seen.token, 0);
    assert_int_equal(seen.status, CONCLAVE_OK);
    assert_true(conclave_observer_stop(&observer));
    conclave_close(a);
    conclave_close(b);
}

SUITE(client_recipes) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_guard_refuses_lower_tokens),
        cmocka_unit_test(a_latch_opens_at_zero),
        cmocka_unit_test(counting_down_does_not_create_a_latch),
        cmocka_unit_test(a_barrier_keeps_all_until_it_is_lifted),
        cmocka_unit_test(members_of_a_double_barrier_start_and_finish_together),
        cmocka_unit_test(a_round_waits_for_a_member_on_a_later_page),
        cmocka_unit_test(no_member_starts_alone),
        cmocka_unit_test(a_late_member_does_not_remove_its_successor),
        cmocka_unit_test(a_group_knows_its_members),
        cmocka_unit_test(a_rate_is_never_exceeded),
        cmocka_unit_test(an_observer_knows_who_leads),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
