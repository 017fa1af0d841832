// When the consensus stage runs a round, and when its frames leave.
#include "feature_levels.h"
#include "one_fixture.h"
#include "suite.h"

#define ROUND_NS 20000u // the length of a round in one_run()

// Another thread ends the hold just after the stage has asked its parts for their wake time.
static void end_hold_unnoticed(void) {
    one_others_are(
        &(struct wire_hello){.state = WIRE_DISK_BLANK, .level = FEATURE_LEVEL_OLDEST_SERVED},
        false);
    one_replace_disk();
    one_lead(&term);
    node_hold_level(one_node(), true);
    one_others_are(&(struct wire_hello){.state = WIRE_DISK_BLANK}, false);
    for (uint32_t ms = 0; ms < 2000; ms += 10) {
        one_ack_all(term);
        one_wait(10);
    }
    one_wait(3);
    one_run(1);
    node_hold_level(one_node(), false);
}

static void a_poll_skips_a_round_that_is_not_due(void **state) {
    end_hold_unnoticed();
    uint64_t last = raft_last(raft());
    one_run(1);
    assert_int_equal(raft_last(raft()), last);
    assert_int_not_equal(node_force_consensus(one_node(), one_now()), 0);
    assert_int_equal(raft_last(raft()), last + 1);
}

static void a_missed_wake_time_costs_little(void **state) {
    end_hold_unnoticed();
    uint64_t last = raft_last(raft());
    one_run(NODE_QUIET_MAX_NS / ROUND_NS);
    assert_int_equal(raft_last(raft()), last + 1);
}

static void a_sign_of_a_crash_gets_a_round_at_once(void **state) {
    one_append(2, 1, 0, 0, 0, NULL);
    one_wait(3);
    one_run(1);
    assert_int_equal(node_poll_consensus(one_node(), one_now()), 0);
    node_tell_leader_gone(one_node(), 1);
    assert_int_not_equal(node_poll_consensus(one_node(), one_now()), 0);
}

static void a_follower_acknowledges_before_it_applies(void **state) {
    const struct machine_limits limits = one_limits();
    node_share_thread(one_node());
    one_append(2, 1, 0, 0, 0, &(struct raft_entry){1, 1, &limits, sizeof limits, RAFT_ENTRY_NOOP});
    one_wait(3);
    one_forget();
    one_append(2, 1, 1, 1, 1, NULL);
    one_run(1);
    assert_int_equal(machine_applied(node_machine(one_node())), 1);
    assert_int_equal(one_count(2, WIRE_APPEND_REPLY), 1);
    assert_int_equal(one_applied_at_last_burst(), 0);
}

static void a_leader_sends_within_its_round(void **state) {
    node_share_thread(one_node());
    one_lead(&term);
    one_wait(1);
    one_forget();
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 1}, "");
    one_run(1);
    assert_int_equal(one_count(2, WIRE_APPEND), 1);
    one_run(2);
    one_ack_all(term);
    one_run(1);
    assert_non_null(answer());
}

SUITE(one_round) {
    const struct CMUnitTest tests[] = {
        THREE(a_poll_skips_a_round_that_is_not_due),
        THREE(a_missed_wake_time_costs_little),
        THREE(a_sign_of_a_crash_gets_a_round_at_once),
        THREE(a_follower_acknowledges_before_it_applies),
        THREE(a_leader_sends_within_its_round),
    };
    return cmocka_run_group_tests_name("one_round", tests, NULL, NULL);
}
