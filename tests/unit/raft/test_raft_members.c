// Changes of members (thesis chapter 4).
#include "harness.h"
#include "members.h"
#include "suite.h"

static struct solo s;

// Bit i: node i is a voter, or a learner.
static struct wire_members table_of(uint32_t voters, uint32_t learners) {
    struct wire_members table = {.version = 1};
    for (uint16_t id = 1; id < 16; id++)
        if ((voters | learners) >> id & 1)
            table.list[table.count++] =
                (struct wire_member){.id = id, .goal = WIRE_GOAL_VOTER, .flags = voters >> id & 1};
    return table;
}
#define NODE(id) (1u << (id))
#define THREE    (NODE(1) | NODE(2) | NODE(3))

static void open_node(void) {
    struct raft_options options = options_of(1, 3);
    solo_open(&s, &options);
}

static bool change_to(uint32_t voters, uint32_t learners) {
    struct wire_members table = table_of(voters, learners);
    uint64_t last = raft_last(s.raft);
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_CHANGE_MEMBERS, .members = &table});
    solo_step(&s);
    solo_write(&s);
    return raft_last(s.raft) > last;
}

static bool commits_with(uint16_t peer) {
    solo_hear_ack(&s, peer, raft_last(s.raft));
    return raft_commit(s.raft) == raft_last(s.raft);
}

// From node 2, as the next entry.
static void hear_table(uint64_t term, uint32_t voters, uint32_t learners) {
    struct wire_members table = table_of(voters, learners);
    const struct raft_entry entry = {
        .term = term, .data = &table, .length = sizeof table, .type = RAFT_ENTRY_MEMBERS};
    struct raft_message message = {.peer = 2, .type = WIRE_APPEND, .term = term};
    message.append.prev_index = raft_last(s.raft);
    message.append.prev_term = raft_term_at(s.raft, raft_last(s.raft));
    message.append.count = 1;
    message.append.entries = &entry;
    solo_hear(&s, message);
    solo_hard_state(&s);
    solo_write(&s);
}

static bool campaigns(void) {
    solo_forget(&s);
    solo_pass(&s, 5 * ELECTION);
    return solo_sent(&s, WIRE_VOTE, 0) > 0;
}

static void test_one_change_at_a_time(void **state) {
    open_node();
    solo_lead(&s);
    assert_false(change_to(THREE | NODE(4) | NODE(5), 0));
    assert_true(change_to(THREE | NODE(4), 0));
    assert_false(change_to(THREE | NODE(4) | NODE(5), 0));
    assert_false(commits_with(2)); // the new table counts at once: three of four
    assert_true(commits_with(4));
    assert_true(change_to(THREE | NODE(4) | NODE(5), 0));
    solo_close(&s);
}

static void test_no_change_before_an_entry_of_the_own_term(void **state) {
    open_node();
    solo_elect(&s);
    assert_false(change_to(THREE | NODE(4), 0));
    assert_true(commits_with(2));
    assert_true(change_to(THREE | NODE(4), 0));
    solo_close(&s);
}

static void test_a_leader_does_not_remove_itself(void **state) {
    open_node();
    solo_lead(&s);
    assert_false(change_to(NODE(2) | NODE(3), 0));
    assert_false(change_to(NODE(2) | NODE(3), NODE(1)));
    solo_close(&s);
}

static void test_learners_and_removed_nodes_do_not_count(void **state) {
    open_node();
    solo_lead(&s);
    assert_true(change_to(NODE(1) | NODE(2), NODE(4)));
    assert_false(commits_with(3));
    assert_false(commits_with(4));
    assert_true(commits_with(2));
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_TRANSFER_LEADERSHIP, .transfer.peer = 4});
    solo_step(&s);
    assert_int_equal(raft_transferee(s.raft), 0);
    solo_close(&s);
}

static void test_a_removed_node_does_not_depose_the_leader(void **state) {
    open_node();
    solo_lead(&s);
    assert_true(change_to(NODE(1) | NODE(2), 0) && commits_with(2));
    uint64_t term = raft_term(s.raft);
    solo_hear_reply(&s, 3, term + 5, 0, 0, 0, 0, 0);
    solo_hear_vote(&s, 3, term + 5, 0, 100, term);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_LEADER);
    assert_int_equal(raft_term(s.raft), term);
    solo_close(&s);
}

static void test_truncation_brings_back_the_earlier_table(void **state) {
    static const uint64_t terms[] = {2};
    open_node();
    hear_table(1, THREE, NODE(4));
    hear_table(1, THREE | NODE(4), 0);
    assert_int_equal(members_voters(raft_members(s.raft)), 4);
    solo_hear_append(&s, 3, 2, 1, 1, 0, 1, terms);
    assert_int_equal(members_voters(raft_members(s.raft)), 3);
    assert_int_equal(raft_members(s.raft)->count, 4);
    solo_close(&s);
}

// The table of a snapshot is known only when the state machine has read it. Entries may come before that.
static void test_the_table_of_a_snapshot_does_not_replace_a_newer_one(void **state) {
    const struct wire_members older = table_of(THREE | NODE(4), 0);
    open_node();
    solo_hear_append(&s, 2, 1, 0, 0, 0, 0, NULL);
    solo_hard_state(&s);
    solo_event(&s,
               (struct raft_event){.type = RAFT_EVENT_SNAPSHOT_INSTALLED,
                                   .snapshot = {.index = 50, .term = 1, .members_follow = true}});
    solo_step(&s);
    assert_false(campaigns());
    hear_table(1, THREE | NODE(4) | NODE(5), 0);
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_MEMBERS_RESTORED, .members = &older});
    solo_step(&s);
    assert_int_equal(members_voters(raft_members(s.raft)), 5);
    assert_true(campaigns());
    solo_close(&s);
}

// It may have been promoted by an entry that it does not have yet (4.1).
static void test_a_learner_votes_but_does_not_campaign(void **state) {
    open_node();
    hear_table(1, NODE(2) | NODE(3), NODE(1));
    assert_false(campaigns());
    solo_hear_vote(&s, 7, 2, 0, 9, 1);
    solo_hard_state(&s);
    assert_true(solo_last_sent(&s, WIRE_VOTE_REPLY, 7)->flags & WIRE_VOTE_GRANTED);
    solo_close(&s);
}

SUITE(raft_members) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_change_at_a_time),
        cmocka_unit_test(test_no_change_before_an_entry_of_the_own_term),
        cmocka_unit_test(test_a_leader_does_not_remove_itself),
        cmocka_unit_test(test_learners_and_removed_nodes_do_not_count),
        cmocka_unit_test(test_a_removed_node_does_not_depose_the_leader),
        cmocka_unit_test(test_truncation_brings_back_the_earlier_table),
        cmocka_unit_test(test_the_table_of_a_snapshot_does_not_replace_a_newer_one),
        cmocka_unit_test(test_a_learner_votes_but_does_not_campaign),
    };
    return cmocka_run_group_tests_name("raft_members", tests, NULL, NULL);
}
