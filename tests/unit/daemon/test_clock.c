// The time of a node does not follow a clock that is slewed. This program has a clock_gettime() of its own,
// in which only CLOCK_MONOTONIC_RAW advances.
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "topology.h"

int clock_gettime(clockid_t clock, struct timespec *time) {
    *time = (struct timespec){.tv_sec = 1};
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

static void stages_get_the_raw_time(void **state) {
    char error[256];
    struct topology *topology = topology_create();
    const struct topology_stage stage = {
        .name = "stage", .owner = 1, .poll = note_time, .failure = no_failure};
    assert_true(topology_bind(topology, topology_lcore(topology, -1, TOPOLOGY_SLEEP), &stage));
    assert_true(topology_start(topology, error));
    while (polls < 100) usleep(1000);
    topology_stop(topology);
    topology_destroy(topology);
    assert_true(last_ns > first_ns);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(stages_get_the_raw_time)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
