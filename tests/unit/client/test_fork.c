// A process forks with an open handle, as prefork servers and Python's multiprocessing do.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "live.h"
#include "suite.h"

static uint32_t lost_leases;
static void lost(void *context, uint64_t lease, enum conclave_status reason) {
    lost_leases++;
}

// Ends the process: the number of the first check that fails, or 0.
#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) _exit(__LINE__ % 255 + 1);                                               \
    } while (0)

static void must_succeed(pid_t process) {
    int status = 0;
    assert_int_equal(waitpid(process, &status, 0), process);
    assert_true(WIFEXITED(status));
    if (WEXITSTATUS(status)) fail_msg("line %d (modulo 255) in a child", WEXITSTATUS(status) - 1);
}

static void write_and_read(conclave_t *c, const char *who) {
    char name[32];
    for (uint32_t i = 0; i < 50; i++) {
        const struct conclave_entry *key;
        (void)snprintf(name, sizeof name, "%s%u", who, i);
        CHECK(live_put(c, name, who) == CONCLAVE_OK);
        CHECK(conclave_key_get(c, name, strlen(name), 0, &key) == CONCLAVE_OK);
        CHECK(strcmp(key->value, who) == 0);
        conclave_free(key);
    }
}

static void a_child_process_has_its_own_session_and_no_leases(void **state) {
    conclave_t *c = live_open();
    struct conclave_lease_options options = {.ttl_ms = 5000, .on_lost = lost};
    uint64_t lease = 0;
    struct conclave_grant grant;
    ok(conclave_lease_open(c, &options, &lease));
    ok(live_lock(c, "forked", lease, 0, &grant));
    int fd = conclave_fd(c);
    pid_t children[3];
    for (uint32_t i = 0; i < 3; i++) {
        children[i] = fork();
        if (children[i] > 0) continue;
        CHECK(!conclave_grant_held(&grant));
        CHECK(conclave_lease_remaining_ms(c, lease) == 0);
        CHECK(conclave_timeout_ms(c) == 0);
        write_and_read(c, (const char *[]){"a", "b", "c"}[i]);
        CHECK(lost_leases == 1 && conclave_fd(c) == fd);
        CHECK(live_lock(c, "forked", lease, 0, NULL) == CONCLAVE_LEASE_EXPIRED);
        uint64_t own = 0;
        CHECK(conclave_lease_open(c, &options, &own) == CONCLAVE_OK);
        CHECK(live_lock(c, "forked", own, 0, NULL) == CONCLAVE_WOULD_BLOCK);
        if (i == 0) { // a grandchild has the same rights
            pid_t grandchild = fork();
            if (grandchild == 0) {
                write_and_read(c, "d");
                CHECK(lost_leases == 2);
                _exit(0);
            }
            int status = 1;
            CHECK(waitpid(grandchild, &status, 0) == grandchild && status == 0);
        }
        conclave_close(c);
        _exit(0);
    }
    write_and_read(c, "p");
    for (uint32_t i = 0; i < 3; i++) must_succeed(children[i]);
    write_and_read(c, "q");
    assert_int_equal(lost_leases, 0);
    assert_true(conclave_grant_held(&grant));
    ok(conclave_lock_check(c, "forked", grant.token, NULL));
    conclave_close(c);
}

static enum conclave_status write_under(struct conclave_grant *grant) {
    const struct conclave_write_options fenced = {.grant = grant};
    return conclave_key_put(grant->handle, "inherited", 9, "", 0, &fenced, NULL);
}

static enum conclave_status downgrade(struct conclave_grant *grant) {
    return conclave_grant_downgrade(grant);
}

// The first call in a child comes before the round that reports the losses.
static void expect_in_child(enum conclave_status expected,
                            enum conclave_status (*call)(struct conclave_grant *),
                            struct conclave_grant *grant) {
    pid_t child = fork();
    if (child == 0) {
        CHECK(call(grant) == expected);
        _exit(0);
    }
    must_succeed(child);
}

static void an_inherited_grant_is_lost_in_the_first_call(void **state) {
    conclave_t *c = live_open();
    struct conclave_grant_options options = {.lease = live_lease(c, 600000)};
    struct conclave_grant grant;
    for (int kept = 0; kept < 2; kept++) {
        options.keep_ms = kept ? CONCLAVE_KEEP_FOREVER : 0;
        ok(conclave_grant_acquire(c, "inherited", &options, &grant));
        expect_in_child(CONCLAVE_NOT_HOLDER, downgrade, &grant);
        expect_in_child(CONCLAVE_STALE_TOKEN, write_under, &grant);
        ok(write_under(&grant));
        ok(conclave_grant_release(&grant));
    }
    conclave_close(c);
}

// Before its first round, which reports the loss.
static void a_child_acquires_nothing_for_its_parent(void **state) {
    const char *const names[] = {"stray1", "stray2", "stray3"};
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 600000);
    pid_t child = fork();
    if (child == 0) {
        enum conclave_status one = CONCLAVE_QUEUED, all = CONCLAVE_QUEUED;
        struct conclave_grant_options options = {.lease = lease};
        CHECK(conclave_grant_acquire_start(c, names[0], &options, live_note_status, &one) == 0);
        options.more_names = names + 2;
        options.more_count = 1;
        CHECK(conclave_grant_acquire_start(c, names[1], &options, live_note_status, &all) == 0);
        CHECK(conclave_lease_forget(c, lease) == CONCLAVE_OK);
        while (one == CONCLAVE_QUEUED || all == CONCLAVE_QUEUED) conclave_pump(c, 10);
        CHECK(one == CONCLAVE_LEASE_EXPIRED && all == CONCLAVE_LEASE_EXPIRED);
        _exit(0);
    }
    must_succeed(child);
    for (int i = 0; i < 3; i++) ok(live_lock(c, names[i], live_lease(c, 600000), 0, NULL));
    conclave_close(c);
}

// Before its first round, and after it.
static void a_closed_lease_stays_lost_in_the_child(void **state) {
    conclave_t *c = live_open();
    const struct conclave_lease_options options = {.ttl_ms = 600000, .on_lost = lost};
    uint64_t lease = 0;
    ok(conclave_lease_open(c, &options, &lease));
    ok(live_lock(c, "closed", lease, 0, NULL));
    for (uint32_t rounds = 0; rounds < 2; rounds++) {
        pid_t child = fork();
        if (child == 0) {
            lost_leases = 0;
            if (rounds) conclave_pump(c, 0);
            CHECK(conclave_lease_close(c, lease) == CONCLAVE_OK);
            CHECK(live_lock(c, "closed", lease, 0, NULL) == CONCLAVE_LEASE_EXPIRED);
            CHECK(lost_leases == rounds);
            CHECK(conclave_lease_forget(c, lease) == CONCLAVE_OK); // a handover stays possible
            CHECK(conclave_lease_adopt(c, lease, &options, NULL) == CONCLAVE_OK);
            _exit(0);
        }
        must_succeed(child);
    }
    conclave_close(c);
}

SUITE(client_fork) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_child_process_has_its_own_session_and_no_leases),
        cmocka_unit_test(an_inherited_grant_is_lost_in_the_first_call),
        cmocka_unit_test(a_child_acquires_nothing_for_its_parent),
        cmocka_unit_test(a_closed_lease_stays_lost_in_the_child),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
