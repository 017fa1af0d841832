// Finding a disk's IOPS limit, in virtual time. The writer begins a write when the last one ends.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base.h"
#include "iops_limit.h"
#include "suite.h"

#define STEP_NS  (50 * US_NS)
#define WRITE_NS (200 * US_NS)

static struct {
    struct iops_limit limit;
    uint64_t now_ns, write_ns, random;
    uint64_t ends_ns; // 0: no write is in flight
    uint64_t slice_ns, slice_end_ns;
    uint32_t share, used;                 // writes of a slice. 0: no limit
    uint64_t stall_ns, stall_period_ns;   // at the start of each period, the disk stops
    uint64_t stall_until_ns, noise_steps; // on average between two stalls by chance
    bool thread_stalls;                   // instead of the disk
    bool has_found;                       // at any time
} f;

static int setup(void **state) {
    memset(&f, 0, sizeof f);
    f.now_ns = 7 * SECOND_NS;
    f.write_ns = WRITE_NS;
    f.random = 1;
    return 0;
}

static uint64_t draw(uint64_t below) {
    f.random = f.random * 6364136223846793005u + 1442695040888963407u;
    return (f.random >> 33) % below;
}

static void limit_disk(uint32_t rate, uint64_t slice_ms) {
    f.slice_ns = slice_ms * MS_NS;
    f.share = (uint32_t)(rate * slice_ms / 1000);
}

static uint64_t admit_ns(void) {
    if (f.share == 0) return f.now_ns;
    if (f.now_ns >= f.slice_end_ns || f.used == f.share) {
        f.slice_end_ns = (max_u64(f.now_ns, f.slice_end_ns) / f.slice_ns + 1) * f.slice_ns;
        f.used = 0;
    }
    f.used++;
    return max_u64(f.now_ns, f.slice_end_ns - f.slice_ns);
}

static void step_writer(void) {
    if (f.ends_ns != 0 && f.now_ns < max_u64(f.ends_ns, f.stall_until_ns)) {
        iops_limit_poll(&f.limit, f.now_ns);
        return;
    }
    if (f.ends_ns != 0) iops_limit_end(&f.limit, f.now_ns);
    f.has_found |= iops_limit_budget(&f.limit) != 0;
    iops_limit_begin(&f.limit, f.now_ns);
    f.ends_ns = admit_ns() + f.write_ns;
}

// Returns the budget at the end.
static uint64_t run(uint64_t ms) {
    for (uint64_t end_ns = f.now_ns + ms * MS_NS; f.now_ns < end_ns; f.now_ns += STEP_NS) {
        if (f.stall_period_ns != 0 && f.now_ns % f.stall_period_ns == 0)
            f.stall_until_ns = f.now_ns + f.stall_ns;
        if (f.noise_steps != 0 && draw(f.noise_steps) == 0)
            f.stall_until_ns = f.now_ns + MS_NS + draw(4 * MS_NS);
        if (!f.thread_stalls || f.now_ns >= f.stall_until_ns) step_writer();
    }
    return iops_limit_budget(&f.limit);
}

// ---------------------------------------------------------------- disks with a limit

static void test_limits_are_found_and_kept(void **state) {
    static const struct {
        uint32_t rate, slice_ms;
    } disks[] = {{2800, 20}, {500, 100}, {3000, 50}, {1000, 1000}, {100, 100}};
    for (uint32_t i = 0; i < sizeof disks / sizeof *disks; i++) {
        uint64_t rate = disks[i].rate;
        setup(NULL);
        limit_disk(disks[i].rate, disks[i].slice_ms);
        run(100 + 6 * disks[i].slice_ms);
        for (uint32_t look = 0; look < 1000; look++) {
            uint64_t budget = run(7);
            assert_in_range(budget, rate * 85 / 100, rate * 90 / 100);
        }
    }
}

static void test_noise_does_not_hide_a_limit(void **state) {
    limit_disk(1000, 100);
    f.noise_steps = 400;
    uint64_t budget = run(1000);
    assert_in_range(budget, 850, 900);
}

static void test_a_busy_cpu_does_not_hide_a_limit(void **state) {
    for (uint32_t slice = 0; slice < 6; slice++) {
        for (uint32_t write = 0; write < 50; write++) {
            iops_limit_begin(&f.limit, f.now_ns);
            for (uint32_t round = 0; write == 49 && round < 18; round++)
                iops_limit_poll(&f.limit, f.now_ns += 5 * MS_NS);
            iops_limit_end(&f.limit, f.now_ns += WRITE_NS);
        }
    }
    assert_int_equal(f.limit.found.rate, 500);
}

// A cgroup's slice of 100 ms ends with a timer, which can be a tick of 4 ms late. Each bit of
// `late` stands for one slice.
static void test_late_timers_do_not_hide_a_limit(void **state) {
    for (uint32_t late = 0; late < 1u << 5; late++) {
        setup(NULL);
        uint64_t began_ns = f.now_ns;
        for (uint32_t slice = 0; slice < 5; slice++) {
            for (uint32_t write = 0; write < 10; write++) {
                iops_limit_begin(&f.limit, f.now_ns);
                uint64_t ends_ns =
                    write < 9 ? f.now_ns + WRITE_NS
                              : began_ns + (100 * (slice + 1) + 4 * (late >> slice & 1)) * MS_NS;
                while ((f.now_ns += STEP_NS) < ends_ns) iops_limit_poll(&f.limit, f.now_ns);
                iops_limit_end(&f.limit, f.now_ns);
            }
        }
        assert_in_range(f.limit.found.rate, 99, 101);
    }
}

// As when a cloud disk has spent its credit for bursts.
static void test_a_lower_limit_is_followed(void **state) {
    limit_disk(2000, 100);
    run(2000);
    limit_disk(600, 100);
    uint64_t budget = run(1000);
    assert_in_range(budget, 500, 550);
}

static void test_a_limit_that_is_gone_is_forgotten(void **state) {
    limit_disk(1000, 100);
    assert_true(run(700) != 0);
    f.share = 0;
    assert_true(run(200) == 0);
}

// ---------------------------------------------------------------- disks without one

static void test_fast_and_slow_disks_show_no_limit(void **state) {
    run(10000);
    f.write_ns = 50 * MS_NS;
    run(10000);
    assert_false(f.has_found);
}

static void test_stalls_by_chance_show_no_limit(void **state) {
    run(1000);
    f.stall_until_ns = f.now_ns + 500 * MS_NS;
    for (f.noise_steps = 100; f.noise_steps <= 6400; f.noise_steps *= 4) run(60000);
    assert_false(f.has_found);
}

static void test_short_regular_stalls_show_no_limit(void **state) {
    f.stall_period_ns = SECOND_NS;
    f.stall_ns = 30 * MS_NS;
    run(20000);
    assert_false(f.has_found);
}

// As under a CPU quota.
static void test_pauses_of_the_thread_show_no_limit(void **state) {
    f.stall_period_ns = 100 * MS_NS;
    f.stall_ns = 20 * MS_NS;
    f.thread_stalls = true;
    run(10000);
    assert_false(f.has_found);
}

#define TEST(name) cmocka_unit_test_setup(name, setup)

SUITE(qualify_iops_limit) {
    const struct CMUnitTest tests[] = {
        TEST(test_limits_are_found_and_kept),
        TEST(test_noise_does_not_hide_a_limit),
        TEST(test_a_busy_cpu_does_not_hide_a_limit),
        TEST(test_late_timers_do_not_hide_a_limit),
        TEST(test_a_lower_limit_is_followed),
        TEST(test_a_limit_that_is_gone_is_forgotten),
        TEST(test_fast_and_slow_disks_show_no_limit),
        TEST(test_stalls_by_chance_show_no_limit),
        TEST(test_short_regular_stalls_show_no_limit),
        TEST(test_pauses_of_the_thread_show_no_limit),
    };
    return cmocka_run_group_tests_name("qualify_iops_limit", tests, NULL, NULL);
}
