// Tests the exact text that nodes and gateways give to Prometheus.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "prometheus.h"
#include "suite.h"

static char page[4096];

static FILE *open_page(void) {
    return fmemopen(page, sizeof page, "w");
}

static void test_help_ends_with_one_full_stop(void **state) {
    FILE *out = open_page();
    prometheus_begin(out, "a", "gauge", "One");
    prometheus_begin(out, "b", "counter", "Two.");
    assert_int_equal(fclose(out), 0);
    assert_string_equal(page, "# HELP a One.\n# TYPE a gauge\n# HELP b Two.\n# TYPE b counter\n");
}

static void test_labels_are_escaped(void **state) {
    FILE *out = open_page();
    prometheus_label(out, '{', "a", "\"\\\n");
    prometheus_label(out, ',', "b", NULL);
    assert_int_equal(fclose(out), 0);
    assert_string_equal(page, "{a=\"\\\"\\\\\\n\",b=\"\"");
}

static void test_buckets_are_cumulative(void **state) {
    static struct histogram times;
    histogram_add(&times, 10 * US_NS);
    histogram_add(&times, 12 * US_NS);
    histogram_add(&times, 2 * SECOND_NS);
    const struct histogram_copy copy = histogram_copy(&times);
    FILE *out = open_page();
    prometheus_histogram(out, "t", "g=\"0\"", &copy);
    assert_int_equal(fclose(out), 0);
    assert_ptr_equal(strstr(page, "t_bucket{g=\"0\",le=\"1e-05\"} 1\n"
                                  "t_bucket{g=\"0\",le=\"1.5e-05\"} 2\n"),
                     page);
    assert_non_null(strstr(page, "t_bucket{g=\"0\",le=\"1\"} 2\n"
                                 "t_bucket{g=\"0\",le=\"+Inf\"} 3\n"
                                 "t_sum{g=\"0\"} 2.000022000\n"
                                 "t_count{g=\"0\"} 3\n"));
}

SUITE(monitor_prometheus) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_help_ends_with_one_full_stop),
        cmocka_unit_test(test_labels_are_escaped),
        cmocka_unit_test(test_buckets_are_cumulative),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
