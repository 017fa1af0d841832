// A real cluster with two groups: each name finds its group, and the handles of all groups are
// driven together.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

// One name in each group.
#define FIRST  "b"
#define SECOND "a"

static conclave_handles_t *open_all(void) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = live_endpoints()};
    conclave_handles_t *all = NULL;
    if (conclave_handles_open(&options, &all, error) != CONCLAVE_OK) fail_msg("%s", error);
    return all;
}

static conclave_t *open_for(const char *name) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = live_endpoints(), .name = name};
    conclave_t *handle = NULL;
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) fail_msg("%s", error);
    return handle;
}

static void a_name_is_the_same_lock_with_and_without_groups(void **state) {
    (void)state;
    static const char *const names[] = {FIRST, SECOND, "{" SECOND "}/x"};
    struct conclave_lease_options keep = {.ttl_ms = 5000};
    conclave_handles_t *all = open_all();
    assert_int_equal(conclave_handles_count(all), 2);
    for (uint32_t i = 0; i < 3; i++) {
        uint64_t lease = 0;
        conclave_t *c = conclave_handles_for(all, names[i]), *rival = open_for(names[i]);
        assert_true(c == conclave_handles_at(all, i > 0));
        ok(conclave_handles_lease(all, names[i], &keep, &lease));
        struct conclave_grant grant;
        ok(live_lock(c, names[i], lease, 0, &grant));
        ok(conclave_lock_check(rival, names[i], grant.token, NULL));
        is(CONCLAVE_WOULD_BLOCK, live_lock(rival, names[i], live_lease(rival, 5000), 0, NULL));
        assert_int_equal(conclave_group(rival), i > 0);
        assert_int_equal(conclave_groups(rival), 2);
        conclave_close(rival);
    }
    conclave_handles_close(all);
}

// A program that does not know about groups must not get a second lock with the same name.
static void names_of_other_groups_are_refused(void **state) {
    (void)state;
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 5000);
    ok(live_lock(c, FIRST "{}", lease, 0, NULL)); // also in the first group
    is(CONCLAVE_OTHER_GROUP, live_lock(c, SECOND, lease, 0, NULL));
    is(CONCLAVE_OTHER_GROUP, conclave_key_delete(c, SECOND, strlen(SECOND), NULL, NULL));
    const struct conclave_grant_options both = {
        .lease = lease, .more_names = (const char *const[]){SECOND}, .more_count = 1};
    is(CONCLAVE_OTHER_GROUP, conclave_grant_acquire(c, FIRST, &both, &(struct conclave_grant){0}));
    is(CONCLAVE_OTHER_GROUP, conclave_lock_check(c, SECOND, 1, NULL));
    conclave_close(c);
}

// The locks of earlier tests are held until their leases end.
#define MINE  "{" FIRST "}/mine"
#define TAKEN "{" SECOND "}/taken"

// A blocking call in one group must not lose the leases in the others.
static void waiting_in_one_group_renews_the_leases_of_all(void **state) {
    (void)state;
    struct conclave_lease_options keep = {.ttl_ms = 2000};
    conclave_handles_t *all = open_all();
    conclave_t *first = conclave_handles_for(all, MINE), *second = conclave_handles_for(all, TAKEN);
    conclave_t *rival = open_for(TAKEN), *checker = open_for(MINE);
    uint64_t one = 0, two = 0;
    struct conclave_grant mine;
    ok(conclave_handles_lease(all, MINE, &keep, &one));
    ok(conclave_handles_lease(all, TAKEN, &keep, &two));
    ok(live_lock(first, MINE, one, 0, &mine));
    ok(live_lock(rival, TAKEN, live_lease(rival, 60000), 0, NULL));
    is(CONCLAVE_WAIT_TIMEOUT, live_lock(second, TAKEN, two, 4000, NULL));
    assert_true(conclave_grant_held(&mine));
    ok(conclave_lock_check(checker, MINE, mine.token, NULL));
    conclave_close(checker);
    conclave_close(rival);
    conclave_handles_close(all);
}

static void a_lost_lease_is_replaced(void **state) {
    (void)state;
    struct conclave_lease_options keep = {.ttl_ms = 5000};
    conclave_handles_t *all = open_all();
    uint64_t lease = 0, again = 0, next = 0;
    ok(conclave_handles_lease(all, SECOND, &keep, &lease));
    ok(conclave_handles_lease(all, "{" SECOND "}", &keep, &again));
    assert_true(again == lease);
    ok(conclave_lease_close(conclave_handles_for(all, SECOND), lease));
    ok(conclave_handles_lease(all, SECOND, &keep, &next));
    assert_true(next != lease);
    conclave_handles_close(all);
}

// Recipes add a part to the name. Their keys belong to the group of the part in braces.
static void recipes_work_with_braces(void **state) {
    (void)state;
    static const char web[] = "{" SECOND "}web";
    conclave_t *c = open_for(web);
    uint64_t lease = live_lease(c, 5000), members = 0;
    ok(conclave_group_join(c, web, "one", NULL, 0, lease));
    ok(conclave_group_join(c, web, "two", NULL, 0, lease));
    ok(conclave_group_wait(c, web, 2, 0, &members));
    assert_int_equal(members, 2);
    conclave_close(c);
}

static conclave_handles_t *all_in_callback;

static void block(void *context, const struct conclave_result *result) {
    (void)result;
    *(enum conclave_status *)context =
        live_put(conclave_handles_for(all_in_callback, FIRST), FIRST, "");
}

// It could never finish, whichever handle it uses.
static void callbacks_may_not_block_on_any(void **state) {
    (void)state;
    enum conclave_status status = CONCLAVE_OK;
    conclave_handles_t *all = all_in_callback = open_all();
    conclave_t *second = conclave_handles_for(all, SECOND);
    ok(live_get_start(second, SECOND, block, &status));
    soon(second, status != CONCLAVE_OK);
    assert_int_equal(status, CONCLAVE_BAD_REQUEST);
    conclave_handles_close(all);
}

static void calls_fail_when_no_node_answers(void **state) {
    (void)state;
    char error[CONCLAVE_ERROR_BYTES] = "";
    struct conclave_options options = {.endpoints = "127.0.0.1:9", .timeout_ms = 200};
    conclave_handles_t *all = NULL;
    is(CONCLAVE_TIMEOUT, conclave_handles_open(&options, &all, error));
    assert_null(all);
    assert_non_null(strstr(error, "check that the nodes run"));
    options.endpoints = "nonsense";
    is(CONCLAVE_BAD_REQUEST, conclave_handles_open(&options, &all, error));
}

static void waiting_recipes_renew_the_leases_of_all_groups(void **state) {
    (void)state;
    struct conclave_lease_options keep = {.ttl_ms = 2000};
    conclave_handles_t *all = open_all();
    uint64_t lease = 0;
    ok(conclave_handles_lease(all, SECOND, &keep, &lease));
    conclave_t *c = conclave_handles_for(all, FIRST);
    ok(conclave_barrier_set(c, FIRST, 0));
    is(CONCLAVE_WAIT_TIMEOUT, conclave_barrier_wait(c, FIRST, 4000));
    assert_true(conclave_lease_remaining_ms(conclave_handles_for(all, SECOND), lease) > 0);
    ok(conclave_barrier_lift(c, FIRST));
    conclave_handles_close(all);
}

// Each new lease replaces the lost one.
static void lost_leases_can_always_be_replaced(void **state) {
    (void)state;
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = live_endpoints(), .leases = 2, .polled = true};
    struct conclave_lease_options keep = {.ttl_ms = 500};
    conclave_handles_t *all = NULL;
    if (conclave_handles_open(&options, &all, error) != CONCLAVE_OK) fail_msg("%s", error);
    for (uint32_t i = 0; i < 6; i++) {
        uint64_t lease = 0;
        ok(conclave_handles_lease(all, FIRST, &keep, &lease));
        (void)usleep(520000);
        assert_int_equal(conclave_lease_remaining_ms(conclave_handles_for(all, FIRST), lease), 0);
    }
    conclave_handles_close(all);
}

static void count_success(void *context, const struct conclave_result *result) {
    ok(result->status);
    ++*(uint32_t *)context;
}

static void a_batch_of_many_changes_is_sent_together(void **state) {
    enum { CHANGES = 2000, PORTION = 256, DATAGRAMS_SENT = 0 };
    struct conclave_options options = {
        .endpoints = live_endpoints(), .name = "batch", .operations = CHANGES, .timeout_ms = 30000};
    conclave_t *c = NULL;
    uint32_t done = 0;
    int64_t sum = 0;
    ok(conclave_open(&options, &c, NULL));
    ok(conclave_add(c, "batch", 1, &sum));
    uint64_t sent = conclave_client_counter(c, DATAGRAMS_SENT);
    conclave_batch_begin(c);
    for (uint32_t i = 0; i < PORTION - 1; i++)
        ok(conclave_add_start(c, "batch", 1, count_success, &done));
    assert_int_equal(conclave_client_counter(c, DATAGRAMS_SENT), sent);
    assert_int_equal(conclave_timeout_ms(c), 0);
    conclave_batch_end(c);
    assert_true(conclave_client_counter(c, DATAGRAMS_SENT) > sent);
    while (done < PORTION - 1) conclave_pump(c, 1);
    sent = conclave_client_counter(c, DATAGRAMS_SENT);
    conclave_batch_begin(c); // a long one is sent in portions
    for (uint32_t i = 0; i < CHANGES - (PORTION - 1); i++) {
        assert_int_equal(conclave_client_counter(c, DATAGRAMS_SENT) > sent, i >= PORTION);
        ok(conclave_add_start(c, "batch", 1, count_success, &done));
    }
    while (done < CHANGES) conclave_pump(c, 1);
    conclave_batch_begin(c); // a blocking call ends it
    ok(conclave_add(c, "batch", 1, &sum));
    assert_int_equal(sum, CHANGES + 2);
    conclave_close(c);
}

// The handle does not read the clock for each start.
static void a_timeout_counts_from_the_start_even_after_a_pause(void **state) {
    struct conclave_options options = {
        .endpoints = live_endpoints(), .name = "pause", .timeout_ms = 2000};
    conclave_t *c = NULL;
    uint32_t done = 0;
    ok(conclave_open(&options, &c, NULL));
    ok(conclave_add(c, "pause", 1, NULL));
    conclave_batch_begin(c);
    (void)usleep(2100000);
    ok(conclave_add_start(c, "pause", 1, count_success, &done));
    while (done == 0) conclave_pump(c, 1);
    conclave_close(c);
}

static void each_counter_has_a_name_of_its_own(void **state) {
    uint32_t count = 0;
    for (const char *name; (name = conclave_client_counter_name(count)) != NULL; count++) {
        for (uint32_t i = 0; i < count; i++)
            assert_string_not_equal(conclave_client_counter_name(i), name);
    }
    assert_true(count > 80);
}

SUITE(client_handles) {
    if (argc != 2) return 2;
    live_conclave = argv[1];
    live_groups = 2;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_is_the_same_lock_with_and_without_groups),
        cmocka_unit_test(names_of_other_groups_are_refused),
        cmocka_unit_test(waiting_in_one_group_renews_the_leases_of_all),
        cmocka_unit_test(a_lost_lease_is_replaced),
        cmocka_unit_test(waiting_recipes_renew_the_leases_of_all_groups),
        cmocka_unit_test(lost_leases_can_always_be_replaced),
        cmocka_unit_test(a_batch_of_many_changes_is_sent_together),
        cmocka_unit_test(a_timeout_counts_from_the_start_even_after_a_pause),
        cmocka_unit_test(each_counter_has_a_name_of_its_own),
        cmocka_unit_test(recipes_work_with_braces),
        cmocka_unit_test(callbacks_may_not_block_on_any),
        cmocka_unit_test(calls_fail_when_no_node_answers),
    };
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
