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

// For the numbers of a refusal, which the blocking call does not return.
static void acquire(conclave_t *c, const char *name, const struct conclave_grant_options *options,
                    struct live_outcome *outcome) {
    outcome->status = CONCLAVE_QUEUED;
    ok(conclave_grant_acquire_start(c, name, options, live_note_outcome, outcome));
    soon(c, outcome->status != CONCLAVE_QUEUED);
}

static void locks_are_shared_or_exclusive(void **state) {
    conclave_t *a = live_open(), *b = live_open();
    uint64_t la = live_lease(a, 5000), lb = live_lease(b, 3000);
    uint64_t newest = 0, lost = 0;
    struct conclave_grant ga, gb;
    ok(live_share(a, "rw", la, &ga));
    ok(live_share(b, "rw", lb, &gb));
    assert_true(gb.token > ga.token);
    struct conclave_claim claims[CONCLAVE_LIST_MAX];
    uint32_t listed = 0;
    uint64_t count = 0;
    ok(conclave_lock_holders(a, "rw", claims, CONCLAVE_LIST_MAX, &listed, &count));
    assert_int_equal(count, 2);
    assert_string_equal(claims[0].mode, "shared");
    is(CONCLAVE_WOULD_BLOCK, live_lock(a, "rw", la, 0, NULL)); // it waits for its own reader too
    ok(conclave_grant_release(&ga));
    struct live_outcome blocked;
    acquire(a, "rw", &(struct conclave_grant_options){.lease = la}, &blocked);
    is(CONCLAVE_WOULD_BLOCK, blocked.status);
    assert_int_equal(blocked.token, gb.token);
    ok(conclave_lock_check(a, "rw", gb.token, NULL));
    is(CONCLAVE_STALE_TOKEN, conclave_lock_check(a, "rw", ga.token, &newest));
    assert_int_equal(newest, gb.token);
    ok(conclave_lock_force_release(a, "rw", 0, &lost));
    assert_int_equal(lost, 1);
    soon(b, !conclave_grant_held(&gb)); // with the next renewal at the latest
    assert_true(conclave_lease_remaining_ms(b, lb) > 0);
    ok(live_lock(a, "rw", la, 0, NULL));
    conclave_close(a);
    conclave_close(b);
}

static void re_entry_does_not_make_a_shared_lock_exclusive(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 60000);
    ok(live_try_token(c, "entered", lease, CONCLAVE_LOCK_SHARED, NULL));
    is(CONCLAVE_MISMATCH, live_try_token(c, "entered", lease, CONCLAVE_LOCK_EXCLUSIVE, NULL));
    conclave_close(c);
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
    uint64_t lease = live_lease(c, 60000);
    struct conclave_result acquired = {0}, released = {0};
    const struct conclave_request request = {
        .operation = CONCLAVE_OP_LOCK_ACQUIRE, CONCLAVE_NAMED("numbers"), .lease = lease};
    ok(conclave_call(c, &request, copy_result, &acquired));
    soon(c, acquired.index != 0);
    uint64_t token = acquired.token;
    ok(conclave_lock_check(c, "numbers", token, NULL));
    assert_only_numbers(&acquired, lease, token);
    ok(conclave_lock_release_start(c, "numbers", token, copy_result, &released));
    soon(c, released.index > acquired.index);
    assert_only_numbers(&released, 0, 0);
    conclave_close(c);
}

static enum conclave_status try_permit(conclave_t *c, uint32_t permits, uint64_t lease,
                                       struct conclave_grant *grant) {
    const struct conclave_grant_options options = {
        .lease = lease, .kind = CONCLAVE_PERMIT, .permits = permits};
    return conclave_grant_acquire(c, "sem", &options, grant);
}

static void a_semaphore_has_a_fixed_number_of_permits(void **state) {
    conclave_t *c = live_open();
    uint64_t leases[3];
    struct conclave_grant grants[3];
    for (uint32_t i = 0; i < 3; i++) leases[i] = live_lease(c, 5000);
    ok(try_permit(c, 2, leases[0], &grants[0]));
    ok(try_permit(c, 2, leases[1], &grants[1]));
    is(CONCLAVE_WOULD_BLOCK, try_permit(c, 2, leases[2], &grants[2]));
    is(CONCLAVE_MISMATCH, try_permit(c, 3, leases[2], &grants[2]));
    ok(conclave_grant_release(&grants[0]));
    ok(try_permit(c, 2, leases[2], &grants[2]));
    conclave_close(c);
}

static void several_locks_are_acquired_together(void **state) {
    static const char *const names[] = {"m1", "m2", "m3"};
    conclave_t *a = live_open(), *b = live_open();
    uint64_t la = live_lease(a, 5000), lb = live_lease(b, 5000);
    struct conclave_grant_options options = {.lease = lb, .more_names = names + 1, .more_count = 2};
    struct live_outcome blocked;
    struct conclave_grant all;
    ok(live_lock(a, "m2", la, 0, NULL));
    acquire(b, names[0], &options, &blocked);
    is(CONCLAVE_WOULD_BLOCK, blocked.status);
    assert_int_equal(blocked.count, 1);
    options.wait_ms = 200;
    is(CONCLAVE_WAIT_TIMEOUT, conclave_grant_acquire(b, names[0], &options, &all));
    ok(live_lock(a, "m1", la, 0, NULL)); // the failed call held nothing
    ok(conclave_lease_close(a, la));
    options.wait_ms = 3000;
    ok(conclave_grant_acquire(b, names[0], &options, &all));
    for (uint32_t i = 0; i < 3; i++) ok(conclave_lock_check(a, names[i], all.token, NULL));
    ok(conclave_grant_release(&all));
    for (uint32_t i = 0; i < 3; i++)
        is(CONCLAVE_STALE_TOKEN, conclave_lock_check(a, names[i], all.token, NULL));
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
    static struct conclave_lease all[1000];
    ok(conclave_lease_list(c, &next, all, 1000, &found, &count));
    assert_true(next == 0 && found == count);
    ok(conclave_lease_list(c, &next, all, 60, &found,
                           &count)); // they do not fit, so this is a page
    assert_true(next != 0 && found <= CONCLAVE_LIST_MAX);
    conclave_close(c);
}

// ---------------------------------------------------------------- values

static void keys_have_versions(void **state) {
    conclave_t *c = live_open();
    const struct conclave_entry *key;
    struct conclave_written written, present;
    int64_t sum = 0;
    is(CONCLAVE_NOT_FOUND, conclave_key_get(c, "k", 1, 0, &key));
    ok(conclave_key_put(c, "k", 1, "one", 3, NULL, &written));
    assert_int_equal(written.version, 1);
    const struct conclave_write_options swap = {.version = 1};
    ok(conclave_key_put(c, "k", 1, "two", 3, &swap, &written));
    is(CONCLAVE_CONFLICT, conclave_key_put(c, "k", 1, "three", 5, &swap, &present));
    assert_int_equal(present.version, 2);
    assert_int_equal(present.revision, written.revision);
    ok(conclave_key_get(c, "k", 1, 0, &key));
    assert_string_equal(key->name, "k");
    assert_string_equal(key->value, "two");
    assert_int_equal(key->modified, written.revision);
    conclave_free(key);
    is(CONCLAVE_MISMATCH, conclave_add(c, "k", 1, NULL));
    ok(conclave_add(c, "n", -7, &sum));
    ok(conclave_add(c, "n", 5, &sum));
    assert_int_equal(sum, -2);
    ok(conclave_raise(c, "n", 7, &sum));
    ok(conclave_raise(c, "n", 3, &sum));
    assert_int_equal(sum, 7);
    ok(conclave_key_delete(c, "k", 1, NULL, NULL));
    is(CONCLAVE_NOT_FOUND, conclave_key_delete(c, "k", 1, NULL, NULL));
    conclave_close(c);
}

static void copy_name(void *name, const struct conclave_result *result) {
    ok(result->status);
    strcpy(name, result->name);
}

static void a_prefix_is_read_page_by_page(void **state) {
    conclave_t *c = live_open();
    char after[CONCLAVE_NAME_MAX + 1] = "", last[CONCLAVE_NAME_MAX + 1] = "";
    char value[600];
    memset(value, 'v', sizeof value);
    const struct conclave_write_options sequential = {.how = CONCLAVE_PUT_SEQUENTIAL};
    for (uint32_t i = 0; i < 20; i++) {
        char name[CONCLAVE_NAME_MAX + 1] = "";
        size_t length = i % 2 ? sizeof value : 3;
        ok(conclave_key_put_start(c, "job/", 4, value, length, &sequential, copy_name, name));
        soon(c, name[0]);
        assert_int_equal(strlen(name), 4 + CONCLAVE_SEQUENTIAL_DIGITS);
        assert_true(strcmp(name, last) > 0);
        strcpy(last, name);
    }
    ok(live_put(c, "job", "no"));
    uint32_t seen = 0, pages = 0;
    for (bool more = true; more; pages++) {
        const struct conclave_list_options options = {CONCLAVE_NAMED("job/"), .after = after,
                                                      .after_length = strlen(after), .max = 3};
        const struct conclave_result *page;
        ok(conclave_keys_list(c, &options, &page));
        assert_int_equal(page->count, 20);
        for (uint32_t i = 0; i < page->listed; i++) {
            assert_true(strcmp(page->entries[i].name, after) > 0);
            assert_int_equal(page->entries[i].value_length, (seen + i) % 2 ? sizeof value : 3);
            strcpy(after, page->entries[i].name);
        }
        seen += page->listed;
        more = page->more;
        conclave_free(page);
    }
    assert_int_equal(seen, 20);
    assert_int_equal(pages, 7);
    const struct conclave_result *all;
    ok(conclave_keys_list(c, &(struct conclave_list_options){CONCLAVE_NAMED("job/")}, &all));
    assert_true(all->listed == 20 && !all->more);
    conclave_free(all);
    conclave_close(c);
}

static void a_transaction_is_executed_completely_or_not_at_all(void **state) {
    conclave_t *c = live_open();
    struct conclave_grant grant;
    ok(live_lock(c, "t-lock", live_lease(c, 5000), 0, &grant));
    const struct conclave_step steps[] = {
        {CONCLAVE_IF_LOCK, CONCLAVE_NAMED("t-lock"), .token = grant.token},
        {CONCLAVE_DO_PUT, CONCLAVE_NAMED("t-key"), .value = "mine", .value_length = 4},
        {CONCLAVE_DO_ADD, CONCLAVE_NAMED("t-count"), .addend = 1},
        {CONCLAVE_DO_GET, CONCLAVE_STEP_ELSE, CONCLAVE_NAMED("t-key")}};
    for (int held = 1; held >= 0; held--) { // only the holder of the lock can write
        const struct conclave_result *result;
        ok(conclave_transact(c, steps, 4, &result));
        assert_int_equal(result->succeeded, held);
        assert_int_equal(result->listed, held ? 2 : 1);
        if (held) assert_int_equal(result->results[1].sum, 1);
        if (!held) assert_string_equal(result->results[0].value, "mine");
        conclave_free(result);
        if (held) ok(conclave_grant_release(&grant));
    }
    const struct conclave_step get = {CONCLAVE_DO_GET, CONCLAVE_NAMED("x")};
    const struct conclave_step late[] = {get, {CONCLAVE_IF_VERSION, CONCLAVE_NAMED("x")}};
    is(CONCLAVE_BAD_REQUEST, conclave_transact_start(c, late, 2, NULL, NULL)); // conditions first
    static struct conclave_step many[CONCLAVE_LONG_STEPS_MAX + 1];
    size_t count = sizeof many / sizeof *many;
    for (size_t i = 0; i < count; i++) many[i] = get;
    is(CONCLAVE_BAD_REQUEST, conclave_transact_start(c, many, count, NULL, NULL));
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

static enum conclave_status campaign(conclave_t *c, uint64_t lease, uint32_t priority,
                                     const char *value, struct conclave_grant *grant) {
    const struct conclave_grant_options options = {.lease = lease,
                                                   .kind = CONCLAVE_LEADERSHIP,
                                                   .policy = CONCLAVE_PREEMPT,
                                                   .priority = priority,
                                                   .value = value,
                                                   .value_length = (uint32_t)strlen(value)};
    return conclave_grant_acquire(c, "e", &options, grant);
}

static void an_election_is_watched(void **state) {
    conclave_t *a = live_open(), *b = live_open();
    uint64_t la = live_lease(a, 5000), lb = live_lease(b, 5000);
    struct log log = {0};
    struct conclave_watch watch = {
        .space = CONCLAVE_SPACE_ELECTION, .name = "e", .on_event = on_event, .context = &log};
    uint64_t id = 0, token = 0, lease = 0;
    struct conclave_grant ga, gb;
    ok(conclave_watch_open(a, &watch, &id));
    ok(campaign(a, la, 1, "a", &ga));
    ok(conclave_proclaim(a, "e", ga.token, "A", 1));
    ok(campaign(b, lb, 2, "b", &gb));
    soon(a, !conclave_grant_held(&ga));
    assert_true(conclave_grant_held(&gb));
    char value[8];
    uint32_t length = sizeof value;
    ok(conclave_leader(a, "e", &token, &lease, value, &length));
    assert_int_equal(token, gb.token);
    assert_int_equal(lease, lb);
    assert_int_equal(value[0], 'b');
    is(CONCLAVE_NOT_HOLDER, conclave_proclaim(a, "e", ga.token, "x", 1));
    ok(conclave_resign(b, "e", gb.token));
    assert_false(conclave_grant_held(&gb));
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
    const struct conclave_write_options bound = {.lease = lease};
    ok(live_put(c, "w/1", "x"));
    ok(live_put(c, "v", "x"));
    ok(conclave_key_put(c, "w/2", 3, "y", 1, &bound, NULL));
    ok(conclave_key_delete(c, "w/1", 3, NULL, NULL));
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
        ok(live_put(writer, "go", "1"));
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
        ok(live_put(short_lived, "short", "1"));
        conclave_close(short_lived);
    }
    soon(c, conclave_node_status(c, 0, &after) == CONCLAVE_OK &&
                after.sessions <= before.sessions + 1);
    conclave_close(c);
}

SUITE(client_live) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(locks_are_shared_or_exclusive),
        cmocka_unit_test(re_entry_does_not_make_a_shared_lock_exclusive),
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
