// The buckets of durations, and the percentiles that are estimated from them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "histogram.h"
#include "suite.h"

static void a_bucket_includes_its_bound(void **state) {
    struct histogram histogram = {0};
    const uint64_t durations[] = {0, 10 * US_NS, 10 * US_NS + 1, SECOND_NS, SECOND_NS + 1};
    for (size_t i = 0; i < sizeof durations / sizeof *durations; i++)
        histogram_add(&histogram, durations[i]);
    const struct histogram_copy copy = histogram_copy(&histogram);
    const uint64_t expected[HISTOGRAM_BUCKETS] = {2, 1, [HISTOGRAM_BUCKETS - 2] = 1, 1};
    assert_memory_equal(copy.buckets, expected, sizeof expected);
}

static void percentiles_are_those_of_the_window(void **state) {
    struct histogram histogram = {0};
    struct histogram_copy earlier = {0};
    histogram_add(&histogram, 5 * SECOND_NS);
    struct histogram_copy window = histogram_since(&histogram, &earlier);
    assert_int_equal(histogram_percentile_ns(&window, 50), SECOND_NS);
    for (int i = 0; i < 100; i++) histogram_add(&histogram, i < 98 ? 40 * US_NS : 4 * MS_NS);
    window = histogram_since(&histogram, &earlier);
    assert_in_range(histogram_percentile_ns(&window, 50), 40 * US_NS, 41 * US_NS);
    assert_int_equal(histogram_percentile_ns(&window, 99), 4 * MS_NS);
    window = histogram_since(&histogram, &earlier);
    assert_int_equal(histogram_percentile_ns(&window, 99), 0);
}

SUITE(monitor_histogram) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_bucket_includes_its_bound),
                                       cmocka_unit_test(percentiles_are_those_of_the_window)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
