// The engine's heap of timers, compared with a plain array of times.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/timers.h"
#include "conclave_random.h"
#include "suite.h"

#define TIMERS 100u

static void the_earliest_timer_is_always_next(void **state) {
    struct timer_entry heap[TIMERS + 1];
    struct timers timers = {.heap = heap};
    struct timer timer[TIMERS] = {0};
    uint64_t times_ns[TIMERS], random = 1;
    for (uint32_t i = 0; i < TIMERS; i++) times_ns[i] = NEVER;
    for (uint64_t now_ns = 0; now_ns < 50000; now_ns++) {
        uint64_t chosen = random_next(&random) % TIMERS;
        uint64_t time_ns = now_ns + random_next(&random) % 300;
        if (time_ns % 4 == 0) {
            timer_stop(&timers, &timer[chosen]);
            times_ns[chosen] = NEVER;
        } else {
            timer_wake_at(&timers, &timer[chosen], time_ns);
            if (time_ns < times_ns[chosen]) times_ns[chosen] = time_ns;
        }
        while (timers_next_ns(&timers) <= now_ns) {
            ptrdiff_t fired = timers_take_next(&timers) - timer;
            assert_int_equal(times_ns[fired], now_ns);
            times_ns[fired] = NEVER;
        }
        for (uint32_t i = 0; i < TIMERS; i++) assert_true(times_ns[i] >= timers_next_ns(&timers));
    }
}

SUITE(client_timers) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_earliest_timer_is_always_next),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
