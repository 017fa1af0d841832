// Compares the list of past revisions with a complete one.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "suite.h"
#include "watch/watch_past.h"

#define MS      1000000ull
#define SECOND  (1000 * MS)
#define CHANGES 60000u
#define TOLD    60u

static struct watch_past past;
static struct { uint64_t time_ns, index; } changes[CHANGES];

// The newest revision at this time. 0: there was none yet.
static uint64_t truth(uint32_t count, uint64_t time_ns) {
    uint64_t index = 0;
    for (uint32_t i = 0; i < count && changes[i].time_ns <= time_ns; i++) index = changes[i].index;
    return index;
}

static uint64_t answer(uint64_t now_ns, uint64_t ago_ns) {
    struct wire_moment told[TOLD];
    uint32_t count = watch_past_list(&past, now_ns, ago_ns, told, TOLD);
    assert_in_range(count, 1, TOLD);
    for (uint32_t i = 1; i < count; i++) {
        assert_true(told[i].ago_ns < told[i - 1].ago_ns);
        assert_true(told[i].revision > told[i - 1].revision);
    }
    return told[0].revision;
}

// The reported revision must not be too new, because a watch would miss events. It may be too old
// by the changes of a hundredth of the time.
static void no_moment_is_told_too_late(void **state) {
    uint64_t random = 1, now_ns = 100 * SECOND, index = 5;
    past = (struct watch_past){0};
    for (uint32_t i = 0; i < CHANGES; i++) {
        random = random * 6364136223846793005ull + 1442695040888963407ull;
        now_ns += i % 1000 == 0 ? 200 * MS : (random >> 33) % MS; // busy, with pauses
        changes[i].time_ns = now_ns;
        changes[i].index = index += 1 + (random >> 60);
        watch_past_note(&past, now_ns, 0, index);
        if (i % 500 != 499) continue;
        for (uint64_t ago_ns = 1000; ago_ns < 30 * SECOND; ago_ns = ago_ns * 3 / 2) {
            uint64_t told = answer(now_ns + 10, ago_ns);
            if (now_ns + 10 - ago_ns < changes[0].time_ns) break;
            assert_true(told <= truth(i + 1, now_ns + 10 - ago_ns));
            assert_true(told >= truth(i + 1, now_ns + 10 - ago_ns - ago_ns / 8 - 2 * MS));
        }
    }
}

static void the_last_change_is_exact_however_long_ago(void **state) {
    past = (struct watch_past){0};
    for (uint64_t i = 1; i <= 1000; i++) watch_past_note(&past, SECOND + i * 1000, 0, i);
    uint64_t last_ns = SECOND + 1000 * 1000;
    for (uint64_t later_ns = 1; later_ns < 3600 * SECOND; later_ns *= 2) {
        assert_int_equal(answer(last_ns + later_ns, later_ns), 1000);
        assert_int_equal(answer(last_ns + later_ns, 0), 1000);
    }
}

static void a_jump_of_the_first_number_begins_anew(void **state) {
    past = (struct watch_past){0};
    for (uint64_t i = 1; i <= 101; i++) watch_past_note(&past, SECOND + i * MS, 0, i);
    assert_int_equal(answer(2 * SECOND, SECOND - 50 * MS), 50);
    watch_past_note(&past, 2 * SECOND, 5000, 5102);
    assert_int_equal(answer(2 * SECOND, SECOND), 5102);
}

SUITE(watch_past) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_moment_is_told_too_late),
        cmocka_unit_test(the_last_change_is_exact_however_long_ago),
        cmocka_unit_test(a_jump_of_the_first_number_begins_anew),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
