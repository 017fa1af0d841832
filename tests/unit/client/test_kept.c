// Kept locks, on_wanted, conversions and the cache, with three real nodes. The simulator adds the faults.
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

#define WAIT_MS 20000
#define PENDING CONCLAVE_QUEUED

// The helpers below add the lease of their party.
static const struct conclave_grant_options writing = {.keep_ms = CONCLAVE_KEEP_FOREVER,
                                                      .wait_ms = WAIT_MS};
static const struct conclave_grant_options reading = {
    .keep_ms = CONCLAVE_KEEP_FOREVER, .wait_ms = WAIT_MS, .kind = CONCLAVE_SHARED};

static struct party {
    conclave_t *c;
    uint64_t lease;
} a, b, third;

static struct party open_party(bool background) {
    struct conclave_options options = {
        .endpoints = live_endpoints(), .background = background, .locks = 16};
    struct party party;
    ok(conclave_open(&options, &party.c, NULL));
    party.lease = live_lease(party.c, 600000);
    return party;
}

static void close_party(struct party party) {
    ok(conclave_lease_revoke(party.c, party.lease));
    conclave_close(party.c);
}

static int open_parties(void **state) {
    a = open_party(true);
    b = open_party(true);
    third = open_party(false);
    return 0;
}

static int close_parties(void **state) {
    close_party(a);
    close_party(b);
    close_party(third);
    return 0;
}

static enum conclave_status acquire(struct party party, const char *name,
                                    struct conclave_grant_options options,
                                    struct conclave_grant *grant) {
    struct conclave_grant unwanted;
    options.lease = party.lease;
    return conclave_grant_acquire(party.c, name, &options, grant ? grant : &unwanted);
}

static struct conclave_grant take(struct party party, const char *name,
                                  struct conclave_grant_options options) {
    struct conclave_grant grant;
    ok(acquire(party, name, options, &grant));
    return grant;
}

// Acquires and releases. Returns the token.
static uint64_t hold(struct party party, const char *name, struct conclave_grant_options options) {
    struct conclave_grant grant = take(party, name, options);
    ok(conclave_grant_release(&grant));
    assert_false(conclave_grant_held(&grant));
    return grant.token;
}

static struct conclave_grant_options together_with(const char *const *name) {
    return (struct conclave_grant_options){.more_names = name, .more_count = 1};
}

static uint64_t holders(const char *name) {
    uint64_t count;
    ok(conclave_lock_holders(b.c, name, NULL, 0, NULL, &count));
    return count;
}

static uint64_t waiters(const char *name) {
    uint64_t count;
    ok(conclave_lock_queue(b.c, name, 0, NULL, 0, NULL, &count));
    return count;
}

static void start(struct party party, struct conclave_grant_options options,
                  struct live_outcome *outcome) {
    outcome->status = PENDING;
    options.lease = party.lease;
    ok(conclave_grant_acquire_start(party.c, "x", &options, live_note_outcome, outcome));
}

static void count_wanted(void *context, const struct conclave_grant *grant) {
    ++*(atomic_int *)context;
}

// ---------------------------------------------------------------- keeping

static void a_kept_lock_needs_no_packet(void **state) {
    uint64_t token = hold(a, "x", writing), sent = live_counter(a.c, "requests_sent");
    for (int i = 0; i < 1000; i++) assert_int_equal(hold(a, "x", i % 2 ? reading : writing), token);
    assert_true(live_counter(a.c, "requests_sent") < sent + 100); // renewals
    is(CONCLAVE_NOT_HOLDER, conclave_lock_release(a.c, "x", token));
    assert_int_equal(holders("x"), 1);
    assert_true(hold(b, "x", writing) > token);
}

static void a_wanted_lock_goes_to_the_waiter_first(void **state) {
    struct live_outcome local, remote;
    struct conclave_grant grant = take(a, "x", writing);
    start(a, writing, &local);
    start(b, writing, &remote);
    soon(third.c, live_counter(a.c, "wanted") == 1);
    assert_true(conclave_grant_held(&grant));
    ok(conclave_grant_release(&grant));
    soon(third.c, remote.status == CONCLAVE_OK);
    assert_int_equal(local.status, PENDING);
    ok(conclave_grant_release(&remote.grant));
    soon(third.c, local.status == CONCLAVE_OK);
    assert_true(local.token > remote.token);
}

// A pause of the machine can outlast the leader's timeout, so a few may fail.
static void tries_get_unused_locks(void **state) {
    int single = 0, several = 0;
    for (int i = 0; i < 10; i++) {
        struct party trying = {third.c, live_lease(third.c, 60000)};
        hold(a, "x", reading), hold(b, "x", reading), hold(a, "y", writing), hold(b, "z", writing);
        single += live_lock(trying.c, "x", trying.lease, 0, NULL) == CONCLAVE_OK;
        several += acquire(trying, "y", together_with((const char *[]){"z"}), NULL) == CONCLAVE_OK;
        ok(conclave_lease_close(trying.c, trying.lease));
    }
    assert_true(single > 5 && several > 5);
    uint64_t token = take(a, "x", writing).token;
    struct live_outcome blocked;
    start(b, (struct conclave_grant_options){0}, &blocked);
    soon(third.c, blocked.status != PENDING);
    is(CONCLAVE_WOULD_BLOCK, blocked.status);
    assert_int_equal(blocked.token, token);
    is(CONCLAVE_WOULD_BLOCK, live_try_token(a.c, "x", a.lease, CONCLAVE_LOCK_EXCLUSIVE, NULL));
    is(CONCLAVE_WOULD_BLOCK, live_lock(a.c, "x", a.lease, 0, NULL));
    is(CONCLAVE_WAIT_TIMEOUT, live_lock(a.c, "x", a.lease, 5, NULL));
}

static void unused_locks_go_back(void **state) {
    hold(a, "time", (struct conclave_grant_options){.keep_ms = 20});
    soon(third.c, holders("time") == 0);
    hold(a, "asked", writing);
    ok(conclave_lock_give_back(a.c, "asked", a.lease));
    soon(third.c, holders("asked") == 0);
    char name[16];
    for (int i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "many/%d", i);
        hold(a, name, writing);
    }
    soon(third.c, holders("many/83") == 0);
    assert_int_equal(holders("many/84"), 1);
    take(a, "many/98", together_with((const char *[]){"x"}));
    ok(conclave_lease_forget(a.c, a.lease));
    soon(third.c, holders("many/99") == 0);
    assert_int_equal(holders("many/98"), 1);
}

static void a_busy_program_without_a_thread_gives_back(void **state) {
    const struct conclave_grant_options trying = {.keep_ms = CONCLAVE_KEEP_FOREVER};
    struct conclave_grant grant;
    struct live_outcome waiter;
    hold(third, "x", writing);
    start(a, (struct conclave_grant_options){.wait_ms = WAIT_MS}, &waiter);
    while (acquire(third, "x", trying, &grant) == CONCLAVE_OK) ok(conclave_grant_release(&grant));
    soon(third.c, waiter.status == CONCLAVE_OK);
    assert_true(conclave_grant_held(&waiter.grant));
}

static void readers_of_a_kept_exclusive_lock_admit_others(void **state) {
    hold(a, "x", writing);
    uint64_t token = take(a, "x", reading).token;
    take(b, "x", reading);
    ok(conclave_lock_check(b.c, "x", token, NULL));
}

static void a_child_neither_uses_nor_returns_it(void **state) {
    uint64_t token = hold(third, "x", writing);
    pid_t child = fork();
    if (child == 0) {
        (void)conclave_lock_give_back(third.c, "x", third.lease);
        bool refused = acquire(third, "x", writing, NULL) == CONCLAVE_LEASE_EXPIRED;
        (void)conclave_lease_forget(third.c, third.lease);
        _exit(!refused || conclave_add(third.c, "child", 1, NULL) != CONCLAVE_OK);
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    ok(conclave_lock_check(b.c, "x", token, NULL));
}

static void a_forced_lock_is_not_used_again(void **state) {
    uint64_t token = hold(a, "x", writing);
    ok(conclave_lock_force_release(b.c, "x", 0, NULL));
    soon(third.c, live_counter(a.c, "taken") == 1);
    assert_true(hold(a, "x", writing) > token);
}

static void another_handle_of_the_lease_is_refused(void **state) {
    uint64_t token = hold(a, "x", writing);
    is(CONCLAVE_MISMATCH, live_try_token(b.c, "x", a.lease, CONCLAVE_LOCK_EXCLUSIVE, NULL));
    ok(conclave_lease_adopt(b.c, a.lease, &(struct conclave_lease_options){0}, NULL));
    is(CONCLAVE_MISMATCH, live_lock(b.c, "x", a.lease, 0, NULL));
    assert_int_equal(hold(a, "x", writing), token);
}

static void a_full_table_still_serves_its_locks(void **state) {
    struct live_outcome again;
    uint64_t token = hold(a, "x", writing);
    for (char name[] = "a"; name[0] < 'a' + 15; name[0]++) hold(a, name, writing);
    start(a, writing, &again);
    soon(third.c, again.status == CONCLAVE_OK);
    assert_int_equal(again.token, token);
}

static void the_cache_sees_writes_under_a_kept_lock(void **state) {
    struct conclave_cache cache = {a.c, "x", a.lease};
    for (char value = '1'; value < '4'; value++) {
        struct conclave_grant grant = take(a, "x", writing);
        ok(conclave_key_put(a.c, "x", 1, &value, 1, NULL, NULL));
        ok(conclave_grant_release(&grant));
        ok(conclave_cache_get(&cache, WAIT_MS));
        assert_int_equal(cache.value[0], value);
    }
}

static void the_cache_reads_beside_a_lock_that_hears_no_recall(void **state) {
    struct conclave_cache cache = {a.c, "unheard", a.lease};
    struct conclave_grant grant = take(a, "unheard", (struct conclave_grant_options){});
    ok(conclave_grant_downgrade(&grant));
    is(CONCLAVE_NOT_FOUND, conclave_cache_get(&cache, WAIT_MS));
    ok(conclave_key_put(b.c, "unheard", 7, "1", 1, NULL, NULL));
    ok(conclave_cache_get(&cache, WAIT_MS));
    ok(conclave_grant_release(&grant));
}

static void the_cache_sees_plain_writes(void **state) {
    struct conclave_cache own = {a.c, "plain", a.lease}, other = {b.c, "plain", b.lease};
    is(CONCLAVE_NOT_FOUND, conclave_cache_get(&own, WAIT_MS));
    for (char value = '1'; value < '4'; value++) {
        ok(conclave_key_put(a.c, "plain", 5, &value, 1, NULL, NULL));
        ok(conclave_cache_get(&own, WAIT_MS));
        ok(conclave_cache_get(&other, WAIT_MS));
        assert_true(own.value[0] == value && other.value[0] == value);
        assert_true(own.token != 0 && other.token != 0); // the next reads need no packet
    }
    ok(conclave_key_delete(third.c, "plain", 5, NULL, NULL));
    is(CONCLAVE_NOT_FOUND, conclave_cache_get(&other, WAIT_MS));
}

static void mistakes_are_refused(void **state) {
    const struct conclave_lease_options minute = {.ttl_ms = 60000};
    struct party unrenewed = {a.c};
    struct conclave_grant grant;
    ok(conclave_lease_grant_with(a.c, &minute, &unrenewed.lease));
    is(CONCLAVE_BAD_REQUEST, acquire(unrenewed, "x", writing, NULL));
    is(CONCLAVE_BAD_REQUEST, acquire(a, "", writing, NULL));
    is(CONCLAVE_BAD_REQUEST, conclave_grant_acquire(a.c, "x", NULL, &grant));
    is(CONCLAVE_NOT_FOUND, conclave_lock_give_back(a.c, "x", a.lease));
    grant = take(a, "x", writing);
    ok(conclave_grant_release(&grant));
    is(CONCLAVE_NOT_HOLDER, conclave_grant_downgrade(&grant));
    grant = take(a, "s", (struct conclave_grant_options){.kind = CONCLAVE_PERMIT, .permits = 2});
    is(CONCLAVE_MISMATCH, conclave_grant_upgrade(&grant, 0));
    grant = take(a, "e", (struct conclave_grant_options){.kind = CONCLAVE_LEADERSHIP});
    is(CONCLAVE_MISMATCH, conclave_grant_downgrade(&grant));
}

// ---------------------------------------------------------------- conversions

static void a_downgrade_admits_readers_but_no_writer(void **state) {
    atomic_int wanted = 0;
    struct live_outcome reader, writer;
    const struct conclave_grant_options listening = {.on_wanted = count_wanted, .context = &wanted};
    struct conclave_grant grant = take(a, "x", listening);
    start(b, reading, &reader);
    soon(third.c, wanted == 1);
    ok(conclave_grant_downgrade(&grant));
    soon(third.c, reader.status == CONCLAVE_OK);
    ok(conclave_grant_release(&reader.grant));
    start(third, writing, &writer);
    soon(third.c, wanted == 2 && holders("x") == 1);
    assert_int_equal(writer.status, PENDING);
    ok(conclave_grant_release(&grant));
    soon(third.c, writer.status == CONCLAVE_OK);
}

static void the_second_upgrade_is_refused(void **state) {
    struct live_outcome first = {PENDING}, writer;
    struct conclave_grant own, other = take(b, "x", reading);
    ok(live_share(a.c, "x", a.lease, &own));
    start(third, writing, &writer);
    is(CONCLAVE_WOULD_BLOCK, conclave_grant_upgrade(&own, 0));
    is(CONCLAVE_WAIT_TIMEOUT, conclave_grant_upgrade(&own, 5));
    ok(conclave_grant_upgrade_start(&own, WAIT_MS, live_note_outcome, &first));
    soon(third.c, waiters("x") == 2);
    is(CONCLAVE_BUSY, conclave_grant_downgrade(&own));
    is(CONCLAVE_CONFLICT, conclave_grant_upgrade(&other, WAIT_MS));
    ok(conclave_grant_release(&other));
    soon(third.c, first.status == CONCLAVE_OK);
    assert_true(first.grant.token > own.token && writer.status == PENDING);
    is(CONCLAVE_STALE_TOKEN, conclave_lock_check(b.c, "x", own.token, NULL));
    ok(conclave_grant_release(&first.grant));
    soon(third.c, writer.status == CONCLAVE_OK);
}

static void an_upgrade_waits_for_readers_of_its_handle(void **state) {
    struct live_outcome upgrade = {PENDING}, later;
    struct conclave_grant first = take(a, "x", reading), second = take(a, "x", reading);
    assert_int_equal(second.token, first.token);
    ok(conclave_grant_upgrade_start(&first, WAIT_MS, live_note_outcome, &upgrade));
    is(CONCLAVE_CONFLICT, conclave_grant_upgrade(&second, WAIT_MS));
    start(a, reading, &later);
    ok(conclave_lock_check(a.c, "x", first.token, NULL));
    ok(conclave_abandon(a.c, &later));
    ok(conclave_lock_check(a.c, "x", first.token, NULL));
    assert_int_equal(upgrade.status, PENDING);
    ok(conclave_grant_release(&second));
    soon(third.c, upgrade.status == CONCLAVE_OK);
    assert_int_equal(later.status, PENDING);
}

static void a_failed_upgrade_admits_the_readers_that_came_meanwhile(void **state) {
    struct live_outcome upgrade = {PENDING}, reader;
    hold(a, "x", writing);
    take(a, "x", reading);
    struct conclave_grant grant = take(a, "x", reading);
    ok(conclave_grant_upgrade_start(&grant, WAIT_MS, live_note_outcome, &upgrade));
    start(b, reading, &reader);
    soon(third.c, live_counter(a.c, "wanted") == 1);
    ok(conclave_abandon(a.c, &upgrade));
    soon(third.c, reader.status != PENDING);
    ok(reader.status);
    assert_true(conclave_grant_held(&grant));
}

// ---------------------------------------------------------------- threads

static atomic_int inside, failures, written;

static void *write_and_read(void *context) {
    const struct party *party = context;
    struct conclave_cache cache = {party->c, "cached", party->lease};
    for (int i = 0; i < 50 && !failures; i++) {
        struct conclave_grant grant;
        failures += acquire(*party, "x", writing, &grant) != CONCLAVE_OK;
        failures += ++inside != 1;
        int next = written + 1, seen;
        failures += conclave_cache_put(&cache, &next, sizeof next, WAIT_MS) != CONCLAVE_OK;
        written = next;
        inside--;
        failures += conclave_grant_release(&grant) != CONCLAVE_OK;
        for (int k = 0; k < 20; k++) {
            int least = written;
            failures += conclave_cache_get(&cache, WAIT_MS) != CONCLAVE_OK;
            memcpy(&seen, cache.value, sizeof seen);
            failures += seen < least;
        }
    }
    return NULL;
}

static void threads_exclude_each_other_and_read_nothing_stale(void **state) {
    pthread_t threads[6];
    for (int i = 0; i < 6; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, write_and_read, i % 2 ? &a : &b), 0);
    for (int i = 0; i < 6; i++) pthread_join(threads[i], NULL);
    assert_int_equal(failures, 0);
    assert_int_equal(written, 300);
    struct conclave_cache cache = {a.c, "cached", a.lease};
    ok(conclave_cache_get(&cache, WAIT_MS));
    ok(conclave_cache_put(&cache, NULL, 0, WAIT_MS));
    is(CONCLAVE_NOT_FOUND, conclave_cache_get(&cache, WAIT_MS));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_parties, close_parties)

SUITE(client_kept) {
    const struct CMUnitTest tests[] = {
        TEST(a_kept_lock_needs_no_packet),
        TEST(a_wanted_lock_goes_to_the_waiter_first),
        TEST(tries_get_unused_locks),
        TEST(unused_locks_go_back),
        TEST(a_busy_program_without_a_thread_gives_back),
        TEST(readers_of_a_kept_exclusive_lock_admit_others),
        TEST(a_child_neither_uses_nor_returns_it),
        TEST(a_forced_lock_is_not_used_again),
        TEST(another_handle_of_the_lease_is_refused),
        TEST(a_full_table_still_serves_its_locks),
        TEST(the_cache_sees_writes_under_a_kept_lock),
        TEST(the_cache_sees_plain_writes),
        TEST(the_cache_reads_beside_a_lock_that_hears_no_recall),
        TEST(mistakes_are_refused),
        TEST(a_downgrade_admits_readers_but_no_writer),
        TEST(the_second_upgrade_is_refused),
        TEST(an_upgrade_waits_for_readers_of_its_handle),
        TEST(a_failed_upgrade_admits_the_readers_that_came_meanwhile),
        TEST(threads_exclude_each_other_and_read_nothing_stale),
    };
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
