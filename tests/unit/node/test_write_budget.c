// The budget of writes, in virtual time. Each log writes whenever its budget and the disk allow it.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base.h"
#include "persist/write_budget.h"
#include "suite.h"

#define STEP_NS  (50 * US_NS)
#define WRITE_NS (200 * US_NS)
#define FREE     (SECOND_NS / WRITE_NS) // writes a second, without a limit

static struct {
    uint64_t now_ns, write_ns, random;
    uint32_t log_count;
    struct busy_log {
        struct write_budget budget;
        uint64_t began_ns, ends_ns; // 0: no write is in flight
    } logs[3];
    uint64_t slice_ns, slice_end_ns;
    uint32_t share, used;                 // writes of a slice. 0: no limit
    uint64_t stall_ns, stall_period_ns;   // at the start of each period, the disk stops
    uint64_t stall_until_ns, noise_steps; // on average between two stalls by chance
    bool thread_stalls, idle;             // the former: instead of the disk
    uint64_t writes, stalled_ns, longest_ns, budget_ns; // of the first log, in the last run
} f;
static struct write_budget *const budget = &f.logs[0].budget;

static int setup(void **state) {
    memset(&f, 0, sizeof f);
    f.now_ns = 7 * SECOND_NS;
    f.write_ns = WRITE_NS;
    f.log_count = f.random = 1;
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

static void step_log(struct busy_log *log) {
    write_budget_check(&log->budget, f.now_ns);
    if (log->ends_ns != 0 && f.now_ns >= max_u64(log->ends_ns, f.stall_until_ns)) {
        write_budget_end_log(&log->budget, f.now_ns);
        log->ends_ns = 0;
        if (log == f.logs) {
            f.writes++;
            f.stalled_ns += f.now_ns - log->began_ns - f.write_ns;
            f.longest_ns = max_u64(f.longest_ns, f.now_ns - log->began_ns);
        }
    }
    if (f.idle || log->ends_ns != 0 || f.now_ns < write_budget_log_ns(&log->budget)) return;
    write_budget_begin_log(&log->budget, f.now_ns);
    log->began_ns = f.now_ns;
    log->ends_ns = admit_ns() + f.write_ns;
}

static void run(uint64_t ms) {
    f.writes = f.stalled_ns = f.longest_ns = f.budget_ns = 0;
    for (uint64_t end_ns = f.now_ns + ms * MS_NS; f.now_ns < end_ns; f.now_ns += STEP_NS) {
        if (f.stall_period_ns != 0 && f.now_ns % f.stall_period_ns == 0)
            f.stall_until_ns = f.now_ns + f.stall_ns;
        if (f.noise_steps != 0 && draw(f.noise_steps) == 0)
            f.stall_until_ns = f.now_ns + MS_NS + draw(4 * MS_NS);
        if (budget->rate != 0) f.budget_ns += STEP_NS;
        if (f.thread_stalls && f.now_ns < f.stall_until_ns) continue;
        for (uint32_t i = 0; i < f.log_count; i++) step_log(&f.logs[i]);
    }
}

// ---------------------------------------------------------------- a configured budget

static void test_a_rate_is_kept_after_a_burst(void **state) {
    *budget = write_budget_of(500, 1, 1);
    run(1);
    assert_int_equal(budget->writes, WRITE_BUDGET_BURST);
    run(9999);
    assert_int_equal(budget->writes, 5000 + WRITE_BUDGET_BURST - 1);
    assert_int_equal(budget->rate, 500);
    f.idle = true;
    run(4);
    assert_true(write_budget_log_ns(budget) <= f.now_ns); // so a lone request does not wait
}

static void test_groups_divide_a_rate(void **state) {
    assert_int_equal(write_budget_of(1200, 4, 30).rate, 300);
    assert_int_equal(write_budget_of(100, 16, 30).rate, 30);
}

static void test_other_writes_delay_the_log_only_a_little(void **state) {
    *budget = write_budget_of(1000, 1, 1);
    write_budget_begin_other(budget, f.now_ns, 4);
    assert_int_equal(write_budget_log_ns(budget), f.now_ns + MS_NS);
    write_budget_begin_other(budget, f.now_ns, 1000);
    assert_int_equal(write_budget_log_ns(budget), f.now_ns + 3 * MS_NS);
}

static void test_a_snapshot_gets_half_or_what_is_left(void **state) {
    *budget = write_budget_of(500, 1, 1);
    for (uint32_t idle = 0; idle < 2; idle++) {
        uint64_t snapshot_writes = 0, before = budget->writes;
        f.idle = idle;
        for (uint32_t ms = 0; ms < 2000; ms++, run(1)) {
            if (f.now_ns < write_budget_snapshot_ns(budget)) continue;
            write_budget_begin_snapshot(budget, f.now_ns, 1);
            snapshot_writes++;
        }
        assert_in_range(budget->writes - before, 995, 1005);
        assert_in_range(snapshot_writes, idle ? 995 : 495, idle ? 1005 : 505);
    }
}

static void test_off_finds_nothing(void **state) {
    *budget = write_budget_of(WRITE_BUDGET_OFF, 1, 1);
    limit_disk(1000, 100);
    run(5000);
    assert_int_equal(f.budget_ns, 0);
    assert_true(write_budget_check_ns(budget) == UINT64_MAX);
}

// ---------------------------------------------------------------- disks with a limit

static void test_limits_are_found_and_kept_to(void **state) {
    static const struct {
        uint32_t rate, slice_ms, logs;
    } disks[] = {{2800, 20, 1}, {500, 100, 1}, {3000, 50, 1}, {1000, 1000, 1}, {3000, 100, 3}};
    for (uint32_t i = 0; i < sizeof disks / sizeof *disks; i++) {
        setup(NULL);
        limit_disk(disks[i].rate, disks[i].slice_ms);
        f.log_count = disks[i].logs;
        uint64_t own = disks[i].rate / disks[i].logs;
        run(100 + 6 * disks[i].slice_ms);
        assert_in_range(budget->rate, own * 85 / 100, own * 90 / 100);
        run(disks[i].slice_ms);
        run(60000);
        assert_int_equal(f.budget_ns, 60 * SECOND_NS);
        assert_in_range(f.writes, 60 * own * 9 / 10, 60 * own);
        // Without a budget, the log would stall for 40 to 90 % of the time.
        assert_in_range(f.stalled_ns, 1, (disks[i].slice_ms < 1000 ? 600 : 3600) * MS_NS);
        assert_in_range(f.longest_ns, 0, (2 + disks[i].slice_ms / 6) * MS_NS);
    }
}

static void test_noise_does_not_hide_a_limit(void **state) {
    limit_disk(1000, 100);
    f.noise_steps = 400;
    run(1000);
    assert_in_range(budget->rate, 850, 900);
}

static void test_a_busy_cpu_does_not_hide_a_limit(void **state) {
    for (uint32_t slice = 0; slice < 6; slice++) {
        for (uint32_t write = 0; write < 50; write++) {
            write_budget_begin_log(budget, f.now_ns);
            for (uint32_t round = 0; write == 49 && round < 18; round++)
                write_budget_check(budget, f.now_ns += 5 * MS_NS);
            write_budget_end_log(budget, f.now_ns += WRITE_NS);
        }
    }
    assert_int_equal(budget->limit.rate, 500);
}

// A cgroup's slice of 100 ms ends with a timer, which can be a tick of 4 ms late. Each bit of
// `late` stands for one slice.
static void test_late_timers_do_not_hide_a_limit(void **state) {
    for (uint32_t late = 0; late < 1u << 5; late++) {
        setup(NULL);
        uint64_t began_ns = f.now_ns;
        for (uint32_t slice = 0; slice < 5; slice++) {
            for (uint32_t write = 0; write < 10; write++) {
                write_budget_begin_log(budget, f.now_ns);
                uint64_t ends_ns =
                    write < 9 ? f.now_ns + WRITE_NS
                              : began_ns + (100 * (slice + 1) + 4 * (late >> slice & 1)) * MS_NS;
                while ((f.now_ns += STEP_NS) < ends_ns) write_budget_check(budget, f.now_ns);
                write_budget_end_log(budget, f.now_ns);
            }
        }
        assert_in_range(budget->limit.rate, 99, 101);
    }
}

static void test_a_lower_limit_is_followed(void **state) {
    limit_disk(2000, 100);
    run(2000);
    limit_disk(600, 100);
    run(1000);
    assert_in_range(budget->rate, 500, 550);
}

static void test_a_budget_outlasts_a_rest_but_not_its_limit(void **state) {
    limit_disk(1000, 100);
    run(700);
    f.idle = true;
    run(60000);
    f.idle = false;
    run(1000);
    assert_in_range(budget->rate, 850, 900);
    assert_in_range(f.longest_ns, 0, WRITE_NS);
    f.share = 0;
    run(13000);
    assert_int_equal(budget->rate, 0);
}

// On average, these bursts need only a fraction of the budget.
static void test_short_bursts_outgrow_a_limit_that_is_gone(void **state) {
    limit_disk(200, 100);
    run(700);
    assert_in_range(budget->rate, 170, 180);
    f.share = 0;
    uint64_t writes = 0;
    for (uint32_t second = 0; second < 60; second++) {
        f.idle = false;
        run(100);
        writes = f.writes;
        f.idle = true;
        run(900);
    }
    assert_in_range(writes, FREE / 10 - 1, FREE / 10);
}

// ---------------------------------------------------------------- disks without one

static void test_fast_and_slow_disks_get_no_budget(void **state) {
    run(10000);
    assert_int_equal(f.writes, 10 * FREE - 1);
    f.write_ns = 50 * MS_NS;
    run(10000);
    assert_int_equal(budget->limit.findings, 0);
}

static void test_stalls_by_chance_show_no_limit(void **state) {
    run(1000);
    f.stall_until_ns = f.now_ns + 500 * MS_NS;
    for (f.noise_steps = 100; f.noise_steps <= 6400; f.noise_steps *= 4) run(60000);
    assert_int_equal(budget->limit.findings, 0);
}

static void test_short_regular_stalls_show_no_limit(void **state) {
    f.stall_period_ns = SECOND_NS;
    f.stall_ns = 30 * MS_NS;
    run(20000);
    assert_int_equal(budget->limit.findings, 0);
}

// The first write of each burst has to wake the disk up.
static void test_regular_bursts_show_no_limit(void **state) {
    f.stall_period_ns = 40 * MS_NS;
    f.stall_ns = 3 * MS_NS;
    for (uint32_t i = 0; i < 100; i++) {
        f.idle = false;
        run(4);
        f.idle = true;
        run(36);
    }
    assert_int_equal(budget->limit.findings, 0);
}

// As under a CPU quota.
static void test_pauses_of_the_thread_show_no_limit(void **state) {
    f.stall_period_ns = 100 * MS_NS;
    f.stall_ns = 20 * MS_NS;
    f.thread_stalls = true;
    run(10000);
    assert_int_equal(budget->limit.findings, 0);
}

static void test_stalls_during_snapshots_show_no_limit(void **state) {
    f.stall_period_ns = 100 * MS_NS;
    f.stall_ns = 20 * MS_NS;
    for (uint32_t i = 0; i < 100; i++, run(100)) write_budget_begin_snapshot(budget, f.now_ns, 1);
    assert_int_equal(budget->limit.findings, 0);
}

static void test_a_budget_that_does_not_help_is_given_up(void **state) {
    f.stall_period_ns = 100 * MS_NS;
    f.stall_ns = 20 * MS_NS;
    run(100000);
    assert_in_range(f.budget_ns, 1, 5 * SECOND_NS);
    assert_in_range(f.writes, 100 * FREE * 8 / 10 * 97 / 100, 100 * FREE);
}

#define TEST(name) cmocka_unit_test_setup(name, setup)

SUITE(write_budget) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_rate_is_kept_after_a_burst),
        TEST(test_groups_divide_a_rate),
        TEST(test_other_writes_delay_the_log_only_a_little),
        TEST(test_a_snapshot_gets_half_or_what_is_left),
        TEST(test_off_finds_nothing),
        TEST(test_limits_are_found_and_kept_to),
        TEST(test_noise_does_not_hide_a_limit),
        TEST(test_a_busy_cpu_does_not_hide_a_limit),
        TEST(test_late_timers_do_not_hide_a_limit),
        TEST(test_a_lower_limit_is_followed),
        TEST(test_a_budget_outlasts_a_rest_but_not_its_limit),
        TEST(test_short_bursts_outgrow_a_limit_that_is_gone),
        TEST(test_fast_and_slow_disks_get_no_budget),
        TEST(test_stalls_by_chance_show_no_limit),
        TEST(test_short_regular_stalls_show_no_limit),
        TEST(test_regular_bursts_show_no_limit),
        TEST(test_pauses_of_the_thread_show_no_limit),
        TEST(test_stalls_during_snapshots_show_no_limit),
        TEST(test_a_budget_that_does_not_help_is_given_up),
    };
    return cmocka_run_group_tests_name("write_budget", tests, NULL, NULL);
}
