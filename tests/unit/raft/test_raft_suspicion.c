// A follower gives up a crashed leader early, and never one that answers.
#include "harness.h"
#include "suite.h"

#define ANSWER (4 * MS)

static struct solo s;

static void hear_heartbeat(void) {
    solo_hear_append(&s, 1, 1, 0, 0, 0, 0, NULL);
}

// Node 1 leads.
static void follow(uint16_t id, bool lease_reads) {
    struct raft_options options = options_of(id, 3);
    options.answer_ns = ANSWER;
    options.lease_reads = lease_reads;
    solo_open(&s, &options);
    hear_heartbeat();
    solo_hard_state(&s);
    solo_forget(&s);
}

static void miss_leader(void) {
    solo_event(&s, (struct raft_event){RAFT_EVENT_LEADER_MISSED});
    solo_step(&s);
}

static void add_sign(uint64_t term) {
    solo_event(&s, (struct raft_event){RAFT_EVENT_LEADER_GONE, .gone.term = term});
}

static void give_sign(uint64_t term) {
    add_sign(term);
    solo_step(&s);
}

static void lose_leader(void) {
    miss_leader();
    solo_pass(&s, ANSWER);
    give_sign(1);
    assert_int_equal(raft_leader(s.raft), 0);
}

static uint64_t time_until_prevote(void) {
    uint64_t began_ns = s.now_ns;
    while (raft_role(s.raft) == WIRE_ROLE_FOLLOWER) solo_pass(&s, MS);
    return s.now_ns - began_ns;
}

static bool grants_prevote(void) {
    solo_hear_vote(&s, 2, 2, WIRE_VOTE_PREVOTE, 0, 0);
    return solo_last_sent(&s, WIRE_VOTE_REPLY, 2)->flags & WIRE_VOTE_GRANTED;
}

static void followers_take_turns_and_ask_again_soon(void **state) {
    for (uint16_t id = 2; id <= 3; id++) {
        follow(id, false);
        lose_leader();
        assert_int_equal(time_until_prevote(), ANSWER / 4 + (id - 2) * ANSWER);
        solo_forget(&s);
        solo_pass(&s, ANSWER);
        assert_int_equal(solo_sent(&s, WIRE_VOTE, 5 - id), 2);
        solo_close(&s);
    }
}

static void a_sign_counts_only_if_the_leader_fails_to_answer(void **state) {
    follow(2, false);
    give_sign(1); // nobody has asked
    miss_leader();
    solo_pass(&s, ANSWER - MS);
    give_sign(1); // too early
    solo_pass(&s, MS);
    give_sign(2);
    add_sign(1); // the answer is in the same step
    solo_hear(&s, (struct raft_message){1, WIRE_VOTE_REPLY, WIRE_VOTE_PREVOTE, 1});
    miss_leader();
    hear_heartbeat();
    solo_pass(&s, 2 * ANSWER);
    give_sign(1);
    assert_int_equal(raft_counter(s.raft, RAFT_COUNT_LEADER_QUESTIONS), 2);
    assert_int_equal(raft_counter(s.raft, RAFT_COUNT_LEADERS_GONE), 0);
    solo_close(&s);
}

static void silence_alone_needs_the_whole_timeout(void **state) {
    follow(2, false);
    for (int client = 0; client < 100; client++) miss_leader();
    assert_int_equal(solo_sent(&s, WIRE_VOTE, 0), 2);
    assert_true(time_until_prevote() > ELECTION);
    solo_close(&s);
}

static void a_voter_needs_its_own_sign(void **state) {
    follow(3, false);
    assert_false(grants_prevote());
    assert_int_equal(solo_sent(&s, WIRE_VOTE, 1), 1);
    assert_int_equal(solo_sent(&s, WIRE_VOTE, 2), 0); // or the two would go on asking each other
    solo_pass(&s, ANSWER);
    assert_false(grants_prevote());
    give_sign(1);
    assert_true(grants_prevote());
    solo_close(&s);
}

static void a_promise_outlasts_the_sign(void **state) {
    follow(3, true);
    lose_leader();
    assert_false(grants_prevote());
    assert_true(ANSWER + time_until_prevote() >= ELECTION);
    solo_close(&s);
}

static void stand_still(void) {
    s.now_ns += 3 * ELECTION;
    solo_step(&s);
}

static void open_with_pauses(uint16_t id) {
    struct raft_options options = options_of(id, 3);
    options.pause_ns = ELECTION / 2;
    solo_open(&s, &options);
}

static void a_leader_does_not_blame_others_for_its_pause(void **state) {
    open_with_pauses(1);
    solo_lead(&s);
    solo_propose(&s, 1);
    solo_step(&s);
    stand_still();
    solo_hear_ack(&s, 2, 2);
    solo_hear_ack(&s, 3, 2);
    solo_pass(&s, ELECTION / 2 + MS);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_LEADER);
    assert_int_equal(raft_transferee(s.raft), 0);
    solo_write(&s);
    stand_still();
    solo_pass(&s, ELECTION / 2 + MS);
    assert_int_equal(raft_counter(s.raft, RAFT_COUNT_STEPPED_DOWN_QUORUM), 1);
    solo_close(&s);
}

static void a_follower_excuses_one_pause_at_a_time(void **state) {
    open_with_pauses(2);
    hear_heartbeat();
    solo_hard_state(&s);
    stand_still();
    assert_int_equal(raft_leader(s.raft), 1);
    stand_still();
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_PRECANDIDATE);
    solo_close(&s);
}

SUITE(raft_suspicion) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(followers_take_turns_and_ask_again_soon),
        cmocka_unit_test(a_sign_counts_only_if_the_leader_fails_to_answer),
        cmocka_unit_test(silence_alone_needs_the_whole_timeout),
        cmocka_unit_test(a_voter_needs_its_own_sign),
        cmocka_unit_test(a_promise_outlasts_the_sign),
        cmocka_unit_test(a_leader_does_not_blame_others_for_its_pause),
        cmocka_unit_test(a_follower_excuses_one_pause_at_a_time),
    };
    return cmocka_run_group_tests_name("raft_suspicion", tests, NULL, NULL);
}
