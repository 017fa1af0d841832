// A time daemon slews the clocks, or the machine is suspended. This program only pretends that: it has a
// clock_gettime() of its own, which the library calls.
#include <poll.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "live.h"

#define MS_NS 1000000ull

static _Atomic uint64_t slewed_ns;    // how far the time daemon has held the clocks back
static _Atomic uint64_t suspended_ns; // how long the machine was suspended
static _Atomic uint64_t passed_ns;    // more time in which it has run
static _Atomic uint64_t unticked_ns;  // the same, but the coarse clock has not noticed it

static _Atomic uint64_t slow_from_ns[CLOCK_TAI + 1]; // not 0: then it runs 256 times as slowly
static _Atomic uint64_t reading_ns;                  // how long it takes to read the clock

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (syscall(SYS_clock_gettime, clock, time) != 0) return -1;
    uint64_t ns = (uint64_t)time->tv_sec * 1000 * MS_NS + (uint64_t)time->tv_nsec;
    if (slow_from_ns[clock] != 0) ns = slow_from_ns[clock] + (ns - slow_from_ns[clock]) / 256;
    ns += atomic_fetch_add(&passed_ns, atomic_load(&reading_ns));
    if (clock != CLOCK_REALTIME_COARSE) ns += unticked_ns;
    if (clock != CLOCK_MONOTONIC_RAW) ns -= slewed_ns;
    if (clock != CLOCK_MONOTONIC_RAW && clock != CLOCK_MONOTONIC) ns += suspended_ns;
    *time = (struct timespec){(time_t)(ns / (1000 * MS_NS)), (long)(ns % (1000 * MS_NS))};
    return 0;
}

static struct conclave_grant hold_for_a_minute(const char *name) {
    conclave_t *c = live_open();
    struct conclave_grant grant;
    ok(live_lock(c, name, live_lease(c, 60000), 0, &grant));
    assert_true(conclave_grant_held(&grant));
    return grant;
}

static void a_slow_clock_does_not_prolong_a_lease(void **state) {
    struct conclave_grant grant = hold_for_a_minute("slewed");
    passed_ns += 60000 * MS_NS;
    slewed_ns += 60000 * MS_NS / 12;
    assert_false(conclave_grant_held(&grant));
    conclave_close(grant.handle);
}

static void suspended_time_counts(void **state) {
    struct conclave_grant grant = hold_for_a_minute("suspended");
    suspended_ns += 60000 * MS_NS;
    assert_false(conclave_grant_held(&grant));
    conclave_close(grant.handle);
}

// poll() follows the slewed clock, and does not count suspended time.
static void an_event_loop_wakes_in_time(void **state) {
    conclave_t *c = hold_for_a_minute("long").handle;
    assert_in_range(conclave_timeout_ms(c), 0, 1000);
    conclave_close(c);

    c = live_open();
    struct conclave_lease_options options = {.ttl_ms = 60000, .margin_ms = 30000};
    uint64_t lease;
    ok(conclave_lease_open(c, &options, &lease));
    // The handle also asks for the members, once a second when it knows them.
    for (int i = 0; i < 3; i++) {
        passed_ns += 2000 * MS_NS;
        for (int k = 0; k < 5; k++) conclave_pump(c, 10);
    }
    // The renewal is due 20 s after the grant, which is 9,940 ms before the deadline.
    passed_ns += (conclave_lease_remaining_ms(c, lease) - 9940 - 900) * MS_NS;
    for (int k = 0; k < 3; k++) conclave_pump(c, 10);
    assert_in_range(conclave_timeout_ms(c), 0, 900 * 9 / 10);
    conclave_close(c);
}

struct answer {
    bool has_come;
    enum conclave_status status;
    uint64_t index;
};

static void note_answer(void *answer, const struct conclave_result *result) {
    *(struct answer *)answer = (struct answer){true, result->status, result->index};
}

// From here on, operations may share a reading of the clock.
static void begin_batch(conclave_t *c) {
    conclave_batch_begin(c);
    for (int i = 0; i < 2; i++) ok(conclave_add_start(c, "batch", 1, NULL, NULL));
}

static void a_late_operation_of_a_batch_has_its_whole_timeout(void **state) {
    conclave_t *c = hold_for_a_minute("batch").handle;
    struct answer answer = {0};
    begin_batch(c);
    passed_ns += 10000 * MS_NS;
    ok(conclave_lock_holders_start(c, "batch", note_answer, &answer));
    soon(c, answer.has_come);
    ok(answer.status);
    conclave_close(c);
}

static void let_lease_end_in_a_batch(conclave_t *c, uint64_t lease) {
    passed_ns += (conclave_lease_remaining_ms(c, lease) - 500) * MS_NS;
    begin_batch(c);
    unticked_ns += 1000 * MS_NS; // a virtual machine was paused
}

// Only the cluster knows whether the work was protected.
static void a_release_in_a_batch_notices_the_end_of_its_lease(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 60000), token;
    struct answer answer = {0};
    for (int i = 0; i < 2; i++)
        ok(live_try_token(c, "twice", lease, CONCLAVE_LOCK_EXCLUSIVE, &token));
    let_lease_end_in_a_batch(c, lease);
    ok(conclave_lock_release_start(c, "twice", token, note_answer, &answer));
    soon(c, answer.has_come);
    assert_true(answer.index != 0);
    conclave_close(c);
}

// The lock has another reader in this handle, so the release does not reach the cluster.
static void a_grant_in_a_batch_notices_the_end_of_its_lease(void **state) {
    conclave_t *c = live_open();
    uint64_t lease = live_lease(c, 60000);
    struct conclave_grant grant;
    struct answer answer = {0};
    for (int i = 0; i < 2; i++) ok(live_share(c, "readers", lease, &grant));
    let_lease_end_in_a_batch(c, lease);
    ok(conclave_grant_release_start(&grant, note_answer, &answer));
    soon(c, answer.has_come);
    is(CONCLAVE_NOT_HOLDER, answer.status);
    conclave_close(c);
}

static struct {
    conclave_t *handle;
    uint32_t yields;
    uint64_t neighbour_ns; // for how long another thread then has the CPU
} polling;

int sched_yield(void) {
    if (!polling.handle) return 0;
    polling.yields++;
    passed_ns += polling.neighbour_ns;
    (void)poll(&(struct pollfd){.fd = conclave_fd(polling.handle), .events = POLLIN}, 1, 10);
    return 0;
}

static uint32_t yields_of_calls(uint32_t count) {
    polling.yields = 0;
    for (uint32_t i = 0; i < count; i++) ok(conclave_add(polling.handle, "polled", 1, NULL));
    return polling.yields;
}

// With slow clocks the cluster is near, however busy this machine is.
static void a_blocking_call_polls_only_where_it_pays(void **state) {
    for (clockid_t clock = 0; clock <= CLOCK_BOOTTIME; clock++) {
        struct timespec now;
        assert_int_equal(syscall(SYS_clock_gettime, clock, &now), 0);
        slow_from_ns[clock] = (uint64_t)now.tv_sec * 1000 * MS_NS + (uint64_t)now.tv_nsec;
    }
    polling.handle = live_open();
    passed_ns += 20 * MS_NS;
    for (int i = 0; yields_of_calls(1) == 0; i++) assert_true(i < 1000);

    polling.neighbour_ns = 700000; // a time slice

    assert_in_range(yields_of_calls(60), 0, 4);
    polling.neighbour_ns = 0;

    int tries = 0; // on a busy machine, requests are repeated, and those are not measured
    do {
        assert_true(tries++ < 50);
        reading_ns = MS_NS / 2; // so the cluster is far away
        (void)yields_of_calls(10);
        reading_ns = 0;
        passed_ns += 2000 * MS_NS; // the longest pause
    } while (yields_of_calls(3) != 0);
    conclave_close(polling.handle);
    polling.handle = NULL;
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_clock_does_not_prolong_a_lease),
        cmocka_unit_test(suspended_time_counts),
        cmocka_unit_test(an_event_loop_wakes_in_time),
        cmocka_unit_test(a_late_operation_of_a_batch_has_its_whole_timeout),
        cmocka_unit_test(a_release_in_a_batch_notices_the_end_of_its_lease),
        cmocka_unit_test(a_grant_in_a_batch_notices_the_end_of_its_lease),
        cmocka_unit_test(a_blocking_call_polls_only_where_it_pays), // last: the clocks stay slow
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
