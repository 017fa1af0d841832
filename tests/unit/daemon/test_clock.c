// The time of a node does not follow a clock that is slewed, and counts a suspend. This program has
// a clock_gettime() of its own, in which only CLOCK_MONOTONIC_RAW advances unless it is suspended.
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "topology.h"

static _Atomic time_t suspended_s;

int clock_gettime(clockid_t clock, struct timespec *time) {
    *time = (struct timespec){.tv_sec = 1 + (clock == CLOCK_MONOTONIC ? 0 : suspended_s)};
    return clock == CLOCK_MONOTONIC_RAW ? (int)syscall(SYS_clock_gettime, clock, time) : 0;
}

static _Atomic uint64_t first_ns, last_ns, polls;

static uint32_t note_time(void *context, uint64_t now_ns) {
    if (polls == 0) first_ns = now_ns;
    last_ns = now_ns;
    polls++;
    return 0;
}

static const char *no_failure(void *context) {
    return NULL;
}

// Runs a stage for some polls, and suspends the machine for this time in the middle.
static void run_stage(time_t suspend_s) {
    char error[256];
    polls = 0;
    struct topology *topology = topology_create();
    const struct topology_stage stage = {
        .name = "stage", .owner = 1, .poll = note_time, .failure = no_failure};
    assert_true(topology_bind(topology, topology_lcore(topology, -1, TOPOLOGY_SLEEP), &stage));
    assert_true(topology_start(topology, error));
    while (polls < 50) usleep(1000);
    suspended_s += suspend_s;
    for (uint64_t before = polls; polls < before + 50;) usleep(1000);
    topology_stop(topology);
    topology_destroy(topology);
}

static void stages_get_the_raw_time(void **state) {
    run_stage(0);
    assert_true(last_ns > first_ns);
}

// Otherwise a leader would trust the promises that it got before, and answer reads with old data.
static void stages_see_that_the_machine_was_suspended(void **state) {
    run_stage(3600);
    assert_true(last_ns - first_ns >= 3600 * 1000000000ull);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(stages_get_the_raw_time),
                                       cmocka_unit_test(stages_see_that_the_machine_was_suspended)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
