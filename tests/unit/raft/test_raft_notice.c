// Commit notices: followers hear of a commit at once, but a busy leader sends no extra message.
#include "harness.h"
#include "suite.h"

static struct solo s;

static void pass_ns(uint64_t ns) {
    s.now_ns += ns;
    solo_step(&s);
}

static void propose(void) {
    solo_propose(&s, 1);
    solo_step(&s);
}

static void commit_one(void) {
    propose();
    solo_write(&s);
    solo_hear_ack(&s, 2, raft_last(s.raft));
    solo_hear_ack(&s, 3, raft_last(s.raft));
    assert_int_equal(raft_commit(s.raft), raft_last(s.raft));
}

static void assert_told_once(void) {
    for (uint16_t peer = 2; peer <= 3; peer++) {
        assert_int_equal(solo_sent(&s, WIRE_APPEND, peer), 1);
        const struct raft_message *told = solo_last_sent(&s, WIRE_APPEND, peer);
        assert_int_equal(told->append.commit, raft_commit(s.raft));
        assert_int_equal(told->append.prev_index, raft_commit(s.raft));
    }
}

static int lead_idle(void **state) {
    struct raft_options options = options_of(1, 3);
    solo_open(&s, &options);
    solo_lead(&s);
    solo_pass(&s, 2 * MS);
    return 0;
}

static int lead_busy(void **state) {
    lead_idle(state);
    commit_one();
    commit_one();
    solo_forget(&s);
    return 0;
}

static int end(void **state) {
    solo_close(&s);
    return 0;
}

static void test_idle_leader_tells_in_the_next_step(void **state) {
    commit_one();
    solo_forget(&s);
    assert_int_equal(raft_wake_ns(s.raft), s.now_ns + 1);
    pass_ns(1);
    assert_told_once();
    solo_pass(&s, 2 * MS);
    assert_told_once();
}

static void test_closed_loop_costs_no_message(void **state) {
    for (uint32_t i = 0; i < 20; i++) {
        pass_ns(RAFT_NOTICE_DELAY_NS - 1);
        commit_one();
    }
    assert_int_equal(solo_sent(&s, WIRE_APPEND, 2), 20);
}

static void test_last_commit_of_a_burst_is_told(void **state) {
    pass_ns(RAFT_NOTICE_DELAY_NS);
    assert_told_once();
}

static void test_entry_replaces_the_notice(void **state) {
    propose();
    pass_ns(RAFT_NOTICE_DELAY_NS);
    assert_told_once();
}

static void test_read_replaces_the_notice(void **state) {
    solo_read(&s, 1);
    solo_step(&s);
    pass_ns(RAFT_NOTICE_DELAY_NS);
    assert_told_once();
}

// Peer 3 does not answer. Returns the number of messages that it has got.
static uint32_t commit_and_read_without_3(void) {
    solo_forget(&s);
    propose();
    solo_write(&s);
    solo_hear_ack(&s, 2, raft_last(s.raft));
    pass_ns(HEARTBEAT / 5);
    solo_read(&s, 1);
    solo_step(&s);
    solo_hear_ack(&s, 2, raft_last(s.raft));
    assert_true(solo_sent(&s, WIRE_APPEND, 2) >= 2);
    return solo_sent(&s, WIRE_APPEND, 3);
}

static void test_silent_peer_gets_only_heartbeats_until_it_answers(void **state) {
    uint32_t messages = 0;
    for (uint64_t i = 0; i <= WINDOW + 5 * ELECTION / HEARTBEAT; i++) commit_and_read_without_3();
    for (uint64_t i = 0; i < 4 * 5; i++) messages += commit_and_read_without_3();
    assert_int_equal(messages, 4);
    while (commit_and_read_without_3() == 0) continue;
    solo_hear_ack(&s, 3, solo_last_sent(&s, WIRE_APPEND, 3)->append.prev_index);
    solo_hear_ack(&s, 3, solo_last_sent(&s, WIRE_APPEND, 3)->append.prev_index);
    for (uint32_t i = 0; i < 3; i++) assert_true(commit_and_read_without_3() > 0);
}

SUITE(raft_notice) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_idle_leader_tells_in_the_next_step, lead_idle, end),
        cmocka_unit_test_setup_teardown(test_closed_loop_costs_no_message, lead_busy, end),
        cmocka_unit_test_setup_teardown(test_last_commit_of_a_burst_is_told, lead_busy, end),
        cmocka_unit_test_setup_teardown(test_entry_replaces_the_notice, lead_busy, end),
        cmocka_unit_test_setup_teardown(test_read_replaces_the_notice, lead_busy, end),
        cmocka_unit_test_setup_teardown(test_silent_peer_gets_only_heartbeats_until_it_answers,
                                        lead_idle, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
