// A node must stay awake while clients use the cluster, and heartbeats must not keep it awake.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "activity.h"
#include "suite.h"

#define HEARTBEAT_NS 1000000u // the shortest that is allowed

static void test_heartbeats_do_not_count(void **state) {
    struct activity leader = {.heartbeat_ns = HEARTBEAT_NS}, follower = leader;
    for (uint64_t now_ns = HEARTBEAT_NS; now_ns < 10 * HEARTBEAT_NS; now_ns += HEARTBEAT_NS) {
        activity_note_work(&leader, now_ns, true, 0);
        activity_note_work(&follower, now_ns + 10, false, 0);
        activity_note_work(&leader, now_ns + 20, true, 0);
    }
    assert_int_equal(leader.until_ns, 0);
    assert_int_equal(follower.until_ns, 0);
}

static void test_request_counts_once(void **state) {
    struct activity leader = {.heartbeat_ns = HEARTBEAT_NS};
    activity_note_work(&leader, 100, true, 1);
    activity_note_work(&leader, 200, true, 1);
    assert_int_equal(leader.until_ns, 100 + ACTIVITY_LINGER_NS);
}

static void test_follower_notices_requests_to_the_leader(void **state) {
    struct activity follower = {.heartbeat_ns = HEARTBEAT_NS};
    activity_note_work(&follower, HEARTBEAT_NS, false, 0);
    activity_note_work(&follower, HEARTBEAT_NS + 100, false, 0);
    assert_int_equal(follower.until_ns, HEARTBEAT_NS + 100 + ACTIVITY_LINGER_NS);
}

static void test_polls_then_naps_then_sleeps(void **state) {
    const struct activity activity = {.until_ns = 100};
    assert_int_equal(activity_quiet_until_ns(&activity, 99), 99);
    assert_int_equal(activity_quiet_until_ns(&activity, 100), 100 + ACTIVITY_NAP_NS);
    assert_int_equal(activity_quiet_until_ns(&activity, 100 + ACTIVITY_NAPPING_NS), UINT64_MAX);
}

static void test_deferred_follower_sleeps_at_once(void **state) {
    const struct activity activity = {.until_ns = 100, .deferred = true};
    assert_int_equal(activity_quiet_until_ns(&activity, 99), UINT64_MAX);
}

SUITE(activity) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_heartbeats_do_not_count),
        cmocka_unit_test(test_request_counts_once),
        cmocka_unit_test(test_follower_notices_requests_to_the_leader),
        cmocka_unit_test(test_polls_then_naps_then_sleeps),
        cmocka_unit_test(test_deferred_follower_sleeps_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
