// The clock steps only over time that has passed, and takes back only what it has followed.
#include <glib.h>

#include "registry/day.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "suite.h"

#define S    ((int64_t)1000000000)
#define NOON (1800000000 * S)

static const struct registry_clock stored = {.cluster_uid = 1, .term = 1, .day_ns = NOON};
static struct registry_clock next;

static struct day_view running(uint64_t term, int64_t ahead_ns) {
    return (struct day_view){1, term, 10 * S, .own_ns = NOON + 10 * S + ahead_ns, .has_time = true};
}

static struct day_view fresh(uint64_t term, int64_t ahead_ns) {
    struct day_view view = running(term, ahead_ns);
    view.has_time = false;
    return view;
}

// -1: the clock stays as it is.
static int64_t step(struct day_view view) {
    return day_revise(&stored, &view, &next) ? next.day_ns - (NOON + 10 * S) : -1;
}

static struct day_view with_skews(struct day_view view, int64_t *skews_ns, size_t count) {
    view.skews_ns = skews_ns;
    view.skew_count = count;
    return view;
}
#define SKEWS(view, ...)                                                                           \
    with_skews(view, (int64_t[]){__VA_ARGS__}, sizeof((int64_t[]){__VA_ARGS__}) / sizeof(int64_t))

static void it_makes_up_for_an_outage(void **state) {
    assert_int_equal(step(running(1, S / 100)), -1);
    assert_int_equal(step(running(1, S / 2)), S / 2);
    assert_int_equal(step(running(1, 60 * S)), 60 * S);
    assert_int_equal(step(running(2, S / 100)), S / 100);
    assert_int_equal(step(running(2, -S)), 0);
    assert_int_equal(next.term, 2);
}

static void time_that_was_given_up_does_not_come_back(void **state) {
    struct day_view slow = running(2, 5 * S), absent = running(3, 8 * S);
    struct registry_clock second;
    slow.error_ns = S;
    assert_true(day_revise(&stored, &slow, &second));
    assert_true(day_revise(&second, &absent, &next));
    assert_int_equal(next.day_ns, absent.own_ns - S);
    absent.doubt_ns = second.doubt_ns; // it has seen the second term
    assert_true(day_revise(&second, &absent, &next));
    assert_int_equal(next.day_ns, absent.own_ns);
}

static void a_new_gateway_moves_it_only_if_nobody_else_can(void **state) {
    struct day_view view = fresh(2, 60 * S);
    assert_int_equal(step(fresh(1, 60 * S)), -1);
    assert_int_equal(step(fresh(2, -60 * S)), 0);
    assert_int_equal(step(view), 60 * S);
    assert_true(day_revise(NULL, &view, &next) && next.day_ns == view.own_ns);
    view.others_have_time = true;
    assert_int_equal(step(view), -1);
    assert_false(day_revise(NULL, &view, &next));
}

static void it_slews_towards_most_machines(void **state) {
    assert_int_equal(step(SKEWS(running(1, 0), 3600 * S, 0)), -1);
    assert_int_equal(step(SKEWS(running(1, 0), 10 * S, -10 * S, 0)), -1);
    assert_int_equal(step(SKEWS(running(1, 0), -9 * S, 0, -10 * S)), 0);
    assert_true(next.slew_ns == -9 * S);
    assert_int_equal(registry_clock_day_ns(&next, 2010 * S), NOON + 2009 * S);
    assert_int_equal(registry_clock_day_ns(&next, 100010 * S), NOON + 100001 * S);
    assert_int_equal(step(SKEWS(running(1, 0), 3600 * S)), 0); // alone, and never right
}

static void it_follows_machines_that_were_suspended(void **state) {
    struct day_view view = running(1, 0);
    view.was_right = view.all_have_jumped = true;
    assert_int_equal(step(SKEWS(view, 3601 * S, 3600 * S)), 3600 * S);
    assert_int_equal(step(SKEWS(view, 3600 * S, 0)), -1);
}

static void a_clock_that_was_ahead_all_along_confirms_no_jump(void **state) {
    struct day_view view = running(1, 0);
    view.was_right = true;
    assert_int_equal(step(SKEWS(view, 3600 * S, 10 * S, 20 * S)), 0);
}

static void only_a_sudden_rise_of_the_skew_is_a_jump(void **state) {
    struct day_baseline baseline = {0};
    for (int64_t skew_ns = 10 * S; skew_ns <= 20 * S; skew_ns += S / 10) { // it drifts
        assert_false(day_has_jumped(baseline, 0, skew_ns));
        baseline = day_track(baseline, 0, skew_ns);
    }
    assert_true(day_has_jumped(day_track(baseline, 0, 30 * S), 0, 30 * S));
    assert_false(day_has_jumped(day_track(baseline, 0, 30 * S), 0, 20 * S));
    assert_false(day_has_jumped(day_track(baseline, 0, -30 * S), 0, 20 * S));
    assert_false(day_has_jumped(baseline, 1, 30 * S)); // the service's clock was set back
    assert_true(day_has_jumped(day_track(baseline, 0, 0), 0, 10 * S)); // it was corrected before
}

// Some time after `clock` was stored, the machines' clocks differ from it by so much.
static int64_t step_from(struct registry_clock clock, int64_t later_ns, int64_t skew_ns,
                         int64_t other_skew_ns) {
    struct day_view view = {1,
                            clock.term,
                            (uint64_t)(clock.cluster_ns + later_ns),
                            .own_ns = clock.day_ns + later_ns,
                            .has_time = true,
                            .was_right = skew_ns > 0,
                            .all_have_jumped = skew_ns > 0};
    clock.slew_ns = 0;
    view = SKEWS(view, skew_ns, other_skew_ns);
    return day_revise(&clock, &view, &next) ? next.day_ns - view.own_ns : 0;
}

static void it_returns_with_clocks_that_are_corrected(void **state) {
    assert_true(step_from(stored, S, 3600 * S, 3600 * S) == 3600 * S);
    const struct registry_clock ahead = next;
    assert_true(step_from(ahead, S, -3600 * S, 0) == 0);
    assert_true(step_from(ahead, 25 * 3600 * S, -3600 * S, -3600 * S) == 0);
    assert_true(step_from(ahead, S, -600 * S, -3600 * S) == -600 * S);
    assert_true(next.epoch == 1 && next.slew_ns == 0);
    assert_true(step_from(next, S, -9000 * S, -9000 * S) == -3000 * S);
    assert_true(step_from(next, S, -9000 * S, -9000 * S) == 0);
}

static void it_never_gives_back_an_outage_that_a_gateway_has_counted(void **state) {
    assert_true(step(running(2, 60 * S)) == 60 * S);
    assert_true(step_from(next, S, -60 * S, -60 * S) == 0);
    assert_true(step(fresh(2, 60 * S)) == 60 * S);
    assert_true(step_from(next, S, -60 * S, -60 * S) == -60 * S);
}

static void otherwise_only_an_operator_sets_it_back(void **state) {
    g_autoptr(GRand) random = g_rand_new_with_seed(1);
    for (int i = 0; i < 10000; i++) {
        struct day_view view =
            running(1 + g_rand_boolean(random), g_rand_int_range(random, -99, 99) * S);
        view.has_time = g_rand_boolean(random);
        view.was_right = g_rand_boolean(random);
        view.all_have_jumped = g_rand_boolean(random);
        assert_true(step(SKEWS(view, g_rand_int_range(random, -99, 99) * S)) >= -1);
        assert_int_equal(next.epoch, 0);
    }
    struct day_view view = running(1, -5 * S);
    view.must_set = true;
    assert_true(step(view) == -5 * S && next.epoch == 1);
}

SUITE(registry_day) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_makes_up_for_an_outage),
        cmocka_unit_test(time_that_was_given_up_does_not_come_back),
        cmocka_unit_test(a_new_gateway_moves_it_only_if_nobody_else_can),
        cmocka_unit_test(it_slews_towards_most_machines),
        cmocka_unit_test(it_follows_machines_that_were_suspended),
        cmocka_unit_test(a_clock_that_was_ahead_all_along_confirms_no_jump),
        cmocka_unit_test(only_a_sudden_rise_of_the_skew_is_a_jump),
        cmocka_unit_test(it_returns_with_clocks_that_are_corrected),
        cmocka_unit_test(it_never_gives_back_an_outage_that_a_gateway_has_counted),
        cmocka_unit_test(otherwise_only_an_operator_sets_it_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
