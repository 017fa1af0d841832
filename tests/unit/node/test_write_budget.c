// The budget of writes, in virtual time. The log writes whenever its budget allows it.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base.h"
#include "persist/write_budget.h"
#include "suite.h"

#define WRITE_NS (200 * US_NS)

static struct {
    struct write_budget budget;
    uint64_t now_ns, writes; // of the log
    bool idle;
} f;
static struct write_budget *const budget = &f.budget;

static int setup(void **state) {
    memset(&f, 0, sizeof f);
    f.now_ns = 7 * SECOND_NS;
    return 0;
}

static void run(uint64_t ms) {
    for (uint64_t end_ns = f.now_ns + ms * MS_NS; f.now_ns < end_ns; f.now_ns += WRITE_NS) {
        if (f.idle || f.now_ns < write_budget_log_ns(budget)) continue;
        write_budget_pay(budget, f.now_ns, 1);
        f.writes++;
    }
}

static void test_a_rate_is_kept_after_a_burst(void **state) {
    *budget = write_budget_of(500, 1, 1);
    run(1);
    assert_int_equal(f.writes, WRITE_BUDGET_BURST);
    run(9999);
    assert_int_equal(f.writes, 5000 + WRITE_BUDGET_BURST - 1);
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
    write_budget_pay(budget, f.now_ns, 4);
    assert_int_equal(write_budget_log_ns(budget), f.now_ns + MS_NS);
    write_budget_pay(budget, f.now_ns, 1000);
    assert_int_equal(write_budget_log_ns(budget), f.now_ns + 3 * MS_NS);
}

static void test_a_snapshot_gets_half_or_what_is_left(void **state) {
    *budget = write_budget_of(500, 1, 1);
    for (uint32_t idle = 0; idle < 2; idle++) {
        uint64_t snapshot_writes = f.writes = 0;
        f.idle = idle;
        for (uint32_t ms = 0; ms < 2000; ms++, run(1)) {
            if (f.now_ns < write_budget_snapshot_ns(budget)) continue;
            write_budget_pay_snapshot(budget, f.now_ns, 1);
            snapshot_writes++;
        }
        assert_in_range(f.writes + snapshot_writes, 995, 1005);
        assert_in_range(snapshot_writes, idle ? 995 : 495, idle ? 1005 : 505);
    }
}

static void test_without_a_budget_nothing_waits(void **state) {
    *budget = write_budget_of(WRITE_BUDGET_OFF, 4, 30);
    write_budget_pay_snapshot(budget, f.now_ns, 1000);
    run(1000);
    assert_int_equal(f.writes, SECOND_NS / WRITE_NS);
    assert_int_equal(write_budget_snapshot_ns(budget), 0);
}

#define TEST(name) cmocka_unit_test_setup(name, setup)

SUITE(write_budget) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_rate_is_kept_after_a_burst),
        TEST(test_groups_divide_a_rate),
        TEST(test_other_writes_delay_the_log_only_a_little),
        TEST(test_a_snapshot_gets_half_or_what_is_left),
        TEST(test_without_a_budget_nothing_waits),
    };
    return cmocka_run_group_tests_name("write_budget", tests, NULL, NULL);
}
