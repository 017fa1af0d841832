// Leadership transfer (thesis 3.10).
#include "harness.h"
#include "suite.h"

static struct solo s;

static void open_leader(void) {
    struct raft_options options = options_of(1, 3);
    solo_open(&s, &options);
    solo_lead(&s);
}

static void transfer_leadership_to(uint16_t peer) {
    solo_event(&s,
               (struct raft_event){.type = RAFT_EVENT_TRANSFER_LEADERSHIP, .transfer.peer = peer});
    solo_step(&s);
}

// The TimeoutNow that was sent to this peer, or NULL.
static const struct raft_message *timeout_now_to(uint16_t peer) {
    for (uint32_t i = 0; i < s.sent_count; i++)
        if (s.sent[i].peer == peer && s.sent[i].flags & WIRE_APPEND_TIMEOUT_NOW) return &s.sent[i];
    return NULL;
}

static void test_timeout_now_waits_until_the_transferee_has_the_whole_log(void **state) {
    open_leader();
    solo_propose(&s, 3);
    solo_step(&s); // entries 2 to 4
    solo_write(&s);
    solo_hear_ack(&s, 2, 2);
    transfer_leadership_to(2);
    assert_int_equal(raft_transferee(s.raft), 2);
    assert_null(timeout_now_to(2));
    assert_false(
        raft_can_propose(s.raft, 1, 8)); // otherwise the transferee would never have the whole log
    solo_propose(&s, 1);
    solo_step(&s);
    assert_int_equal(s.effects.proposed, 0);
    solo_hear_ack(&s, 2, 4);
    const struct raft_message *message = timeout_now_to(2);
    assert_non_null(message);
    assert_int_equal(message->append.prev_index, 4);
    assert_int_equal(message->append.count, 0);
    assert_null(timeout_now_to(3));
    solo_close(&s);
}

static void test_the_most_up_to_date_follower_is_chosen(void **state) {
    open_leader();
    solo_propose(&s, 3);
    solo_step(&s);
    solo_hear_ack(&s, 2, 2);
    solo_hear_ack(&s, 3, 4);
    transfer_leadership_to(0);
    assert_int_equal(raft_transferee(s.raft), 3);
    assert_non_null(timeout_now_to(3));
    solo_close(&s);
}

// A published bug: the transferee is gone, and the leader never accepts proposals again.
static void test_without_a_transferee_the_leader_goes_on(void **state) {
    open_leader();
    transfer_leadership_to(2);
    solo_pass(&s, ELECTION / 2);
    solo_hear_ack(&s, 3, raft_last(s.raft));
    assert_false(raft_can_propose(s.raft, 1, 8));
    solo_pass(&s, ELECTION / 2 + MS);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_LEADER);
    assert_int_equal(raft_transferee(s.raft), 0);
    assert_true(raft_can_propose(s.raft, 1, 8));
    assert_int_equal(raft_counter(s.raft, RAFT_COUNT_TRANSFERS_FAILED), 1);
    solo_close(&s);
}

// A recovering node gets entries but may not vote, like the learner of the published bug.
static void test_no_transfer_to_a_node_that_may_not_vote(void **state) {
    open_leader();
    solo_hear_reply(&s, 2, raft_term(s.raft), WIRE_APPEND_RECOVERING, 0, 0, 0,
                    raft_context(s.raft));
    transfer_leadership_to(2);
    assert_int_equal(raft_transferee(s.raft), 0);
    transfer_leadership_to(9); // not a node of this cluster
    assert_int_equal(raft_transferee(s.raft), 0);
    assert_true(raft_can_propose(s.raft, 1, 8));
    transfer_leadership_to(0);
    assert_int_equal(raft_transferee(s.raft), 3);
    solo_close(&s);
}

static void tell(uint64_t last) { // this node, by its leader 2 of term 1
    struct raft_message m = {
        .peer = 2, .type = WIRE_APPEND, .flags = WIRE_APPEND_TIMEOUT_NOW, .term = 1};
    m.append.prev_index = last;
    m.append.prev_term = last > 0;
    m.append.context = 2;
    solo_hear(&s, m);
}

static void test_the_transferee_starts_an_election_at_once_if_it_has_the_whole_log(void **state) {
    static const uint64_t terms[] = {1, 1};
    struct raft_options options = options_of(1, 3);
    solo_open(&s, &options);
    solo_hear_append(&s, 2, 1, 0, 0, 0, 2, terms);
    solo_hard_state(&s);
    tell(2);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_FOLLOWER); // not on its disk yet
    solo_write(&s);
    tell(1); // said before there was more
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_FOLLOWER);
    solo_forget(&s);
    tell(2);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_CANDIDATE);
    assert_int_equal(solo_sent(&s, WIRE_VOTE, 0), 0); // its own vote first
    solo_hard_state(&s);
    const struct raft_message *asked = solo_last_sent(&s, WIRE_VOTE, 3);
    assert_non_null(asked);
    assert_int_equal(asked->flags, WIRE_VOTE_TRANSFER);
    assert_int_equal(asked->term, 2);
    solo_close(&s);
}

// The TimeoutNow was delayed. Another leader has been elected since, and promises to it still hold.
static void test_timeout_now_of_an_older_term_is_ignored(void **state) {
    struct raft_options options = options_of(1, 3);
    solo_open(&s, &options);
    solo_hear_append(&s, 3, 2, 0, 0, 0, 0, NULL);
    solo_hard_state(&s);
    tell(0);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_FOLLOWER);
    assert_int_equal(raft_leader(s.raft), 3);
    assert_int_equal(raft_term(s.raft), 2);
    solo_close(&s);
}

static void test_votes_are_given_though_the_leader_is_heard(void **state) {
    struct raft_options options = options_of(1, 3);
    solo_open(&s, &options);
    solo_hear_append(&s, 2, 1, 0, 0, 0, 0, NULL);
    solo_hard_state(&s);
    solo_hear_vote(&s, 3, 2, WIRE_VOTE_TRANSFER, 0, 0);
    solo_hard_state(&s);
    assert_int_equal(raft_hard_state(s.raft).vote, 3);
    solo_close(&s);
    open_leader(); // and by the leader itself
    uint64_t term = raft_term(s.raft), last = raft_last(s.raft);
    solo_hear_vote(&s, 3, term, WIRE_VOTE_TRANSFER, last, term); // but not in its own term
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_LEADER);
    solo_hear_vote(&s, 3, term + 1, WIRE_VOTE_TRANSFER, last, term);
    solo_hard_state(&s);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_FOLLOWER);
    assert_int_equal(raft_hard_state(s.raft).vote, 3);
    solo_close(&s);
}

SUITE(raft_transfer) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_timeout_now_waits_until_the_transferee_has_the_whole_log),
        cmocka_unit_test(test_the_most_up_to_date_follower_is_chosen),
        cmocka_unit_test(test_without_a_transferee_the_leader_goes_on),
        cmocka_unit_test(test_no_transfer_to_a_node_that_may_not_vote),
        cmocka_unit_test(test_the_transferee_starts_an_election_at_once_if_it_has_the_whole_log),
        cmocka_unit_test(test_timeout_now_of_an_older_term_is_ignored),
        cmocka_unit_test(test_votes_are_given_though_the_leader_is_heard),
    };
    return cmocka_run_group_tests_name("raft_transfer", tests, NULL, NULL);
}
