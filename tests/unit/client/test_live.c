// The calls of the library with real nodes: each operation once, as programs use it.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

// ---------------------------------------------------------------- locks

static void locks_are_shared_or_exclusive(void **state) {
    conclave_t *a = live_open(), *b = live_open();
    uint64_t la = live_lease(a, 5000), lb = live_lease(b, 3000);
    uint64_t ta = 0, tb = 0, newest = 0, lost = 0;
    ok(conclave_lock_share(a, "rw", la, 0, &ta));
    ok(conclave_lock_share(b, "rw", lb, 0, &tb));
    assert_true(tb > ta);
    struct conclave_claim claims[CONCLAVE_LIST_MAX];
    uint32_t listed = 0;
    uint64_t count = 0;
    ok(conclave_lock_holders(a, "rw", claims, CONCLAVE_LIST_MAX, &listed, &count));
    assert_int_equal(count, 2);
    assert_string_equal(claims[0].mode, "shared");
    is(CONCLAVE_MISMATCH,
       conclave_lock_acquire(a, "rw", la, 0, NULL)); // a shared lock can't become exclusive
    ok(conclave_lock_release(a, "rw", ta));
    is(CONCLAVE_WOULD_BLOCK, conclave_lock_acquire(a, "rw", la, 0, &newest));
    assert_int_equal(newest, tb);
    ok(conclave_lock_check(a, "rw", tb, NULL));
    is(CONCLAVE_STALE_TOKEN, conclave_lock_check(a, "rw", ta, &newest));
    ok(conclave_lock_force_release(a, "rw", 0, &lost));
    assert_int_equal(lost, 1);
    soon(b, !conclave_lock_held(b, "rw", NULL)); // with the next renewal at the latest
    assert_true(conclave_lease_remaining_ms(b, lb) > 0);
    ok(conclave_lock_acquire(a, "rw", la, 0, NULL));
    conclave_close(a);
    conclave_close(b);
}

static void copy_result(void *copy, const struct conclave_result *result) {
    memcpy(copy, result, sizeof *result);
}

// All other fields must be zero, also after a result that had them.
static void assert_only_numbers(const struct conclave_result *result, uint64_t lease,
                                uint64_t token) {
    struct conclave_result expected;
    memset(&expected, 0, sizeof expected);
    expected.lease = lease;
    expected.token = token;
    expected.index = result->index;
    expected.round_trip_us = result->round_trip_us;
    assert_memory_equal(result, &expected, sizeof expected);
}

static void the_results_of_locks_have_only_their_numbers(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 60000), token = 0;
    struct conclave_result acquired = {0}, released = {0};
    ok(conclave_lock_acquire_start(c, "numbers", lease, 0, copy_result, &acquired));
    soon(c, acquired.index != 0);
    assert_true(conclave_lock_held(c, "numbers", &token));
    assert_only_numbers(&acquired, lease, token);
    ok(conclave_lock_release_start(c, "numbers", token, copy_result, &released));
    soon(c, released.index > acquired.index);
    assert_only_numbers(&released, 0, 0);
    conclave_close(c);
}

static void a_semaphore_has_a_fixed_number_of_permits(void **state) {
    conclave_t *c = live_open();
    uint64_t leases[3], tokens[3];
    for (uint32_t i = 0; i < 3; i++) leases[i] = live_lease(c, 5000);
    ok(conclave_semaphore_acquire(c, "sem", 2, leases[0], 0, &tokens[0]));
    ok(conclave_semaphore_acquire(c, "sem", 2, leases[1], 0, &tokens[1]));
    is(CONCLAVE_WOULD_BLOCK, conclave_semaphore_acquire(c, "sem", 2, leases[2], 0, NULL));
    is(CONCLAVE_MISMATCH, conclave_semaphore_acquire(c, "sem", 3, leases[2], 0, NULL));
    ok(conclave_lock_release(c, "sem", tokens[0]));
    ok(conclave_semaphore_acquire(c, "sem", 2, leases[2], 0, &tokens[2]));
    conclave_close(c);
}

static void several_locks_are_acquired_together(void **state) {
    static const char *const names[] = {"m1", "m2", "m3"};
    conclave_t *a = live_open(), *b = live_open();
    uint64_t la = live_lease(a, 5000), lb = live_lease(b, 5000);
    uint64_t one = 0, all = 0;
    uint32_t blocking = 9;
    ok(conclave_lock_acquire(a, "m2", la, 0, &one));
    is(CONCLAVE_WOULD_BLOCK, conclave_lock_acquire_all(b, names, 3, lb, 0, NULL, &blocking));
    assert_int_equal(blocking, 1);
    is(CONCLAVE_WAIT_TIMEOUT, conclave_lock_acquire_all(b, names, 3, lb, 200, NULL, &blocking));
    ok(conclave_lock_acquire(a, "m1", la, 0, NULL)); // the failed call held nothing
    ok(conclave_lease_close(a, la));
    ok(conclave_lock_acquire_all(b, names, 3, lb, 3000, &all, NULL));
    for (uint32_t i = 0; i < 3; i++) {
        ok(conclave_lock_check(a, names[i], all, NULL));
        ok(conclave_lock_release(b, names[i], all));
    }
    conclave_close(a);
    conclave_close(b);
}

static void leases_are_listed_and_renewed_together(void **state) {
    conclave_t *c = live_open();
    uint64_t ids[100], renewed[2] = {0};
    struct conclave_lease_options options = {.ttl_ms = 60000, .delay_ms = 100};
    for (uint32_t i = 0; i < 100; i++) ok(conclave_lease_grant_with(c, &options, &ids[i]));
    ok(conclave_lease_revoke(c, ids[70]));
    ok(conclave_lease_keepalive_many(c, ids, 100, renewed));
    assert_int_equal(renewed[0], UINT64_MAX);
    assert_int_equal(renewed[1], ((1ull << 36) - 1) & ~(1ull << 6));
    uint32_t found = 0;
    uint64_t next = 0, count = 0;
    do {
        struct conclave_lease leases[CONCLAVE_LIST_MAX];
        uint32_t listed = 0;
        ok(conclave_lease_list(c, &next, leases, CONCLAVE_LIST_MAX, &listed, &count));
        for (uint32_t i = 0; i < listed; i++) {
            for (uint32_t k = 0; k < 100; k++) found += leases[i].lease == ids[k];
            if (leases[i].lease == ids[0]) assert_int_equal(leases[i].delay_ms, 100);
        }
    } while (next);
    assert_int_equal(found, 99);
    assert_true(count >= 99);
    conclave_close(c);
}

// ---------------------------------------------------------------- values

static void keys_have_versions(void **state) {
    conclave_t *c = live_open();
    struct conclave_key key;
    char room[CONCLAVE_ROOM_BYTES];
    uint64_t revision = 0, version = 0;
    int64_t sum = 0;
    is(CONCLAVE_NOT_FOUND, conclave_get(c, "k", &key, room, sizeof room));
    ok(conclave_put(c, "k", "one", 3, NULL, &revision, &version));
    assert_int_equal(version, 1);
    struct conclave_put_options swap = {.version = 1};
    ok(conclave_put(c, "k", "two", 3, &swap, &revision, &version));
    is(CONCLAVE_CONFLICT, conclave_put(c, "k", "three", 5, &swap, NULL, &version));
    assert_int_equal(version, 2);
    ok(conclave_get(c, "k", &key, room, sizeof room));
    assert_string_equal(key.name, "k");
    assert_string_equal(key.value, "two");
    assert_int_equal(key.modified, revision);
    is(CONCLAVE_TOO_LARGE, conclave_get(c, "k", &key, room, 4));
    is(CONCLAVE_MISMATCH, conclave_add(c, "k", 1, NULL));
    ok(conclave_add(c, "n", -7, &sum));
    ok(conclave_add(c, "n", 5, &sum));
    assert_int_equal(sum, -2);
    ok(conclave_raise(c, "n", 7, &sum));
    ok(conclave_raise(c, "n", 3, &sum));
    assert_int_equal(sum, 7);
    ok(conclave_delete(c, "k", 0, NULL));
    is(CONCLAVE_NOT_FOUND, conclave_delete(c, "k", 0, NULL));
    conclave_close(c);
}

static void a_prefix_is_read_page_by_page(void **state) {
    conclave_t *c = live_open();
    struct conclave_key keys[CONCLAVE_LIST_MAX];
    char room[CONCLAVE_ROOM_BYTES], after[CONCLAVE_NAME_MAX + 1] = "", last[256] = "";
    char value[600];
    memset(value, 'v', sizeof value);
    uint32_t listed = 0, seen = 0, pages = 0;
    uint64_t count = 0;
    for (uint32_t i = 0; i < 20; i++) {
        char name[CONCLAVE_NAME_MAX + 1];
        ok(conclave_put_sequential(c, "job/", value, i % 2 ? sizeof value : 3, 0, name));
        assert_int_equal(strlen(name), 4 + CONCLAVE_SEQUENTIAL_DIGITS);
        assert_true(strcmp(name, last) > 0);
        strcpy(last, name);
    }
    ok(conclave_put(c, "job", "no", 2, NULL, NULL, NULL));
    do {
        ok(conclave_range(c, "job/", after, false, keys, CONCLAVE_LIST_MAX, room, sizeof room,
                          &listed, &count));
        for (uint32_t i = 0; i < listed; i++) {
            assert_true(strcmp(keys[i].name, after) > 0);
            assert_int_equal(keys[i].value_length, (seen + i) % 2 ? sizeof value : 3);
            strcpy(after, keys[i].name);
        }
        seen += listed;
        pages++;
    } while (listed);
    assert_int_equal(seen, 20);
    assert_int_equal(count, 20);
    assert_true(pages > 5);
    conclave_close(c);
}

static void a_transaction_is_executed_completely_or_not_at_all(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 5000), token = 0;
    ok(conclave_lock_acquire(c, "t-lock", lease, 0, &token));
    struct conclave_txn_result results[4];
    char room[CONCLAVE_ROOM_BYTES];
    for (int held = 1; held >= 0; held--) { // only the holder of the lock can write
        struct conclave_txn txn = {0};
        conclave_txn_if_lock(&txn, "t-lock", token);
        conclave_txn_put(&txn, "t-key", "mine", 4, NULL);
        conclave_txn_add(&txn, "t-count", 1);
        conclave_txn_else(&txn);
        conclave_txn_get(&txn, "t-key");
        bool succeeded = !held;
        uint32_t listed = 0;
        ok(conclave_txn_run(c, &txn, &succeeded, results, 4, room, sizeof room, &listed));
        assert_int_equal(succeeded, held);
        assert_int_equal(listed, held ? 2 : 1);
        if (held) assert_int_equal(results[1].sum, 1);
        if (!held) assert_string_equal(results[0].value, "mine");
        if (held) ok(conclave_lock_release(c, "t-lock", token));
    }
    struct conclave_txn late = {0};
    conclave_txn_get(&late, "x");
    conclave_txn_if_version(&late, "x", CONCLAVE_EQUAL, 0); // conditions must come first
    is(CONCLAVE_BAD_REQUEST, conclave_txn_start(c, &late, NULL, NULL));
    struct conclave_txn large = {0};
    for (uint32_t i = 0; i < 40; i++) conclave_txn_get(&large, "x");
    is(CONCLAVE_TOO_LARGE, conclave_txn_start(c, &large, NULL, NULL));
    conclave_close(c);
}

static void the_first_proposal_is_decided(void **state) {
    conclave_t *a = live_open(), *b = live_open();
    char value[16];
    uint32_t length = sizeof value;
    bool ours = false;
    is(CONCLAVE_NOT_FOUND, conclave_decided(a, "d", value, &length));
    ok(conclave_decide(a, "d", "red", 3, value, &length, &ours));
    assert_true(ours);
    length = sizeof value;
    ok(conclave_decide(b, "d", "blue", 4, value, &length, &ours));
    assert_false(ours);
    assert_int_equal(length, 3);
    assert_memory_equal(value, "red", 3);
    length = 2;
    ok(conclave_decided(b, "d", value, &length));
    assert_int_equal(length, 3); // the real length: there is more
    conclave_close(a);
    conclave_close(b);
}

// ---------------------------------------------------------------- elections and watches

struct log {
    uint32_t count;
    enum conclave_what what[32];
    char text[32][16];
};

static void on_event(void *context, const struct conclave_event *event) {
    struct log *log = context;
    assert_true(log->count < 32);
    log->what[log->count] = event->what;
    (void)snprintf(log->text[log->count++], 16, "%s=%s", event->name, (const char *)event->value);
}

static void an_election_is_watched(void **state) {
    conclave_t *a = live_open(), *b = live_open();
    uint64_t la = live_lease(a, 5000), lb = live_lease(b, 5000);
    struct log log = {0};
    struct conclave_watch watch = {
        .space = CONCLAVE_SPACE_ELECTION, .name = "e", .on_event = on_event, .context = &log};
    uint64_t id = 0, ta = 0, tb = 0, token = 0, lease = 0;
    ok(conclave_watch_open(a, &watch, &id));
    struct conclave_campaign_options options = {
        .policy = CONCLAVE_PREEMPT, .priority = 1, .value = "a", .value_length = 1};
    ok(conclave_campaign(a, "e", la, &options, &ta));
    ok(conclave_proclaim(a, "e", ta, "A", 1));
    options = (struct conclave_campaign_options){
        .policy = CONCLAVE_PREEMPT, .priority = 2, .value = "b", .value_length = 1};
    ok(conclave_campaign(b, "e", lb, &options, &tb));
    soon(a, !conclave_leading(a, "e", NULL));
    assert_true(conclave_leading(b, "e", NULL));
    char value[8];
    uint32_t length = sizeof value;
    ok(conclave_leader(a, "e", &token, &lease, value, &length));
    assert_int_equal(token, tb);
    assert_int_equal(lease, lb);
    assert_int_equal(value[0], 'b');
    is(CONCLAVE_NOT_HOLDER, conclave_proclaim(a, "e", ta, "x", 1));
    ok(conclave_resign(b, "e", tb));
    is(CONCLAVE_NOT_FOUND, conclave_leader(a, "e", NULL, NULL, NULL, NULL));
    soon(a, log.count >= 5);
    static const enum conclave_what expected[] = {CONCLAVE_GRANTED, CONCLAVE_PROCLAIMED,
                                                  CONCLAVE_WAS_PREEMPTED, CONCLAVE_GRANTED,
                                                  CONCLAVE_RELEASED};
    assert_int_equal(log.count, 5);
    for (uint32_t i = 0; i < 5; i++) assert_int_equal(log.what[i], expected[i]);
    assert_string_equal(log.text[0], "e=a");
    assert_string_equal(log.text[1], "e=A");
    ok(conclave_watch_close(a, id));
    conclave_close(a);
    conclave_close(b);
}

static void a_prefix_of_keys_is_watched(void **state) {
    conclave_t *c = live_open();
    struct log log = {0};
    struct conclave_watch watch = {.space = CONCLAVE_SPACE_KEY,
                                   .name = "w/",
                                   .prefix = true,
                                   .on_event = on_event,
                                   .context = &log};
    uint64_t id = 0, lease = live_lease(c, 5000);
    ok(conclave_watch_open(c, &watch, &id));
    struct conclave_put_options bound = {.lease = lease};
    ok(conclave_put(c, "w/1", "x", 1, NULL, NULL, NULL));
    ok(conclave_put(c, "v", "x", 1, NULL, NULL, NULL));
    ok(conclave_put(c, "w/2", "y", 1, &bound, NULL, NULL));
    ok(conclave_delete(c, "w/1", 0, NULL));
    ok(conclave_lease_close(c, lease));
    soon(c, log.count >= 4);
    assert_int_equal(log.count, 4);
    assert_string_equal(log.text[0], "w/1=x");
    assert_int_equal(log.what[2], CONCLAVE_DELETED);
    assert_int_equal(log.what[3], CONCLAVE_ENDED);
    conclave_close(c);
}

// A program may say "I am watching now" before the library has sent a packet.
static void changes_of_others_directly_after_the_call_are_reported(void **state) {
    conclave_t *writer = live_open();
    for (uint32_t i = 0; i < 40; i++) {
        conclave_t *watcher = live_open();
        struct log log = {0};
        struct conclave_watch watch = {
            .space = CONCLAVE_SPACE_KEY, .name = "go", .on_event = on_event, .context = &log};
        ok(conclave_watch_open(watcher, &watch, NULL));
        ok(conclave_put(writer, "go", "1", 1, NULL, NULL, NULL));
        soon(watcher, log.count >= 1);
        conclave_close(watcher);
    }
    conclave_close(writer);
}

// If sessions stayed open, the cluster could serve only a limited number of clients in a minute.
static void a_closed_handle_makes_room_for_another(void **state) {
    conclave_t *c = live_open();
    struct conclave_node before, after = {.sessions = UINT32_MAX};
    ok(conclave_node_status(c, 0, &before));
    for (uint32_t i = 0; i < 50; i++) {
        conclave_t *short_lived = live_open();
        ok(conclave_put(short_lived, "short", "1", 1, NULL, NULL, NULL));
        conclave_close(short_lived);
    }
    soon(c, conclave_node_status(c, 0, &after) == CONCLAVE_OK &&
                after.sessions <= before.sessions + 1);
    conclave_close(c);
}

SUITE(client_live) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(locks_are_shared_or_exclusive),
        cmocka_unit_test(the_results_of_locks_have_only_their_numbers),
        cmocka_unit_test(a_semaphore_has_a_fixed_number_of_permits),
        cmocka_unit_test(several_locks_are_acquired_together),
        cmocka_unit_test(leases_are_listed_and_renewed_together),
        cmocka_unit_test(keys_have_versions),
        cmocka_unit_test(a_prefix_is_read_page_by_page),
        cmocka_unit_test(a_transaction_is_executed_completely_or_not_at_all),
        cmocka_unit_test(the_first_proposal_is_decided),
        cmocka_unit_test(an_election_is_watched),
        cmocka_unit_test(a_prefix_of_keys_is_watched),
        cmocka_unit_test(changes_of_others_directly_after_the_call_are_reported),
        cmocka_unit_test(a_closed_handle_makes_room_for_another),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
