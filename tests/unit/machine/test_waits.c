// The search for the locks that are waited for longest.
#include "harness.h"
#include "suite.h"

static void finds_the_longest_waits_in_small_steps(void **state) {
    static const struct machine_limits limits = {
        .sessions = 8, .leases = 8, .locks = 32, .claims = 64, .keys = 8, .pieces = 8192};
    struct lab *lab = lab_open(&limits);
    struct client client = client_open(lab);
    uint64_t holder = grant(lab, &client, 3600000), waiter = grant(lab, &client, 3600000);
    for (char name[2] = "a"; name[0] < 'n'; name[0]++) must_hold(lab, &client, name, holder);
    for (const char *order = "kcjadlbfg"; *order; order++) {
        must_queue(lab, &client, (char[]){*order, 0}, waiter, WIRE_WAIT_FOREVER);
        lab_later(lab, SECOND);
    }
    struct waited_locks found = {0};
    for (uint32_t slot = 0; machine_find_waits(lab->machine, lab->time_ns, &slot, 3, &found);)
        continue;
    assert_int_equal(found.count, WIRE_WAITS_MAX);
    for (uint32_t i = 0; i < WIRE_WAITS_MAX; i++) {
        assert_int_equal(found.list[i].name[0], "kcjadlbf"[i]);
        assert_int_equal(found.list[i].waited_ms, (9 - i) * 1000);
        assert_int_equal(found.list[i].waiters, 1);
    }
    lab_close(lab);
}

SUITE(machine_waits) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(finds_the_longest_waits_in_small_steps)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
