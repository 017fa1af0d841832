// Repair of a log that damage has cut, and answers to a node that repairs its log
// (dataplane/node/raft/members/repair.c).
#include "one_fixture.h"
#include "suite.h"

static uint32_t rotting; // bit i: the batch in block i, counted from 1

static void rot(struct disk *disk) {
    for (uint32_t i = 1; i < 32; i++)
        if (rotting >> i & 1) disk_memory_file(disk, 0, 0)[(i - 1) * 4096 + 100] ^= 0x10;
}

static void restart_with_rotten(uint32_t block, uint32_t other_block) {
    rotting = 1u << block | 1u << other_block;
    one_restart_after(rot);
}

// The leader of term 2 sends this entry. It gets a block of its own on the disk.
static void take(uint64_t index, uint64_t prev_term, uint64_t of) {
    uint8_t body[8] = {0};
    struct raft_entry entry = {
        .term = of, .time_ns = index, .data = body, .length = 8, .type = RAFT_ENTRY_COMMAND};
    one_append(2, 2, index - 1, prev_term, 0, &entry);
    one_run(10);
    assert_int_equal(raft_durable(raft()), index);
}

static void follow(void) { // the terms of the entries are 1 1 1 2 2 2
    for (uint64_t i = 1; i <= 6; i++) take(i, i == 1 ? 0 : 1 + (i - 1) / 4, 1 + i / 4);
}

static uint64_t cluster_uid;

static void ask(uint64_t first, uint64_t prev_term, uint64_t next, uint64_t next_term) {
    one_forget();
    struct wire_repair *question = one_say(3, WIRE_REPAIR, 0, sizeof *question);
    question->first = first;
    question->prev_term = prev_term;
    question->next = next;
    question->next_term = next_term;
    question->cluster_uid = cluster_uid;
    one_run(3);
}

static void expect_answer(uint64_t first, uint64_t prev_term, uint32_t count) {
    const struct wire_repair *answer = one_newest(3, WIRE_REPAIR);
    assert_non_null(answer);
    assert_int_equal(answer->head.flags, WIRE_REPAIR_ANSWER);
    assert_int_equal(answer->first, first);
    assert_int_equal(answer->prev_term, prev_term);
    assert_int_equal(answer->count, count);
}

static void entries_go_to_who_had_the_same(void **state) {
    follow();
    ask(3, 1, 5, 2);
    expect_answer(3, 1, 3);
    ask(3, 1, 5, 1); // different entries 4 and 5, but entry 3 is of the same term
    expect_answer(3, 1, 1);
    ask(3, 1, 7, 2);
    expect_answer(3, 1, 4);
    ask(3, 1, 5, 3); // nothing shows which entries came before that one
    assert_null(one_newest(3, WIRE_REPAIR));
    cluster_uid = 99; // another cluster. This node knows no cluster UID yet
    ask(3, 1, 5, 2);
    assert_null(one_newest(3, WIRE_REPAIR));
    cluster_uid = 0;
    ask(3, 2, 5, 2); // a different entry 2
    expect_answer(3, 2, 0);
    assert_int_equal(one_counter("node.mends_answered"), 4);
    assert_int_equal(one_counter("node.mends_refused"), 2);
}

static void take_cluster_uid(uint64_t index, uint64_t uid) {
    struct {
        struct wire_request request;
        struct wire_level level;
    } raise = {.request = {.head = {.type = WIRE_REQUEST, .length = sizeof raise},
                           .op = WIRE_OP_RAISE_LEVEL,
                           .value_length = sizeof raise.level,
                           .level = 1},
               .level = {.cluster_uid = uid}};
    struct raft_entry entry = {.term = 1,
                               .time_ns = index,
                               .data = &raise,
                               .length = sizeof raise,
                               .type = RAFT_ENTRY_COMMAND};
    one_append(2, 2, index - 1, 1, 0, &entry);
    one_run(10);
    assert_int_equal(raft_durable(raft()), index);
}

// Power has failed in a new cluster, before this node had saved the UID.
static void the_log_shows_the_cluster_uid(void **state) {
    take(1, 0, 1);
    take_cluster_uid(2, 77);
    take_cluster_uid(3, 99); // only the first one counts
    restart_with_rotten(0, 0);
    cluster_uid = 99;
    ask(2, 1, 3, 1);
    assert_null(one_newest(3, WIRE_REPAIR));
    cluster_uid = 77;
    ask(2, 1, 3, 1);
    cluster_uid = 0;
    expect_answer(2, 1, 2);
}

static void entries_behind_the_damage_are_offered(void **state) {
    follow();
    restart_with_rotten(2, 5);
    ask(3, 1, 4, 2);
    expect_answer(3, 0, 2);
    ask(4, 1, 6, 2); // across its own gap
    expect_answer(4, 1, 1);
    ask(5, 2, 6, 2);
    expect_answer(6, 0, 1);
    ask(4, 2, 6, 2);
    expect_answer(4, 2, 0);
    ask(3, 1, 6, 3);
    assert_null(one_newest(3, WIRE_REPAIR));
}

static struct wire_repair asked;

static void expect_question(uint64_t first, uint64_t prev_term, uint64_t next, uint64_t next_term) {
    for (uint32_t i = 0; i < 2000 && one_newest(2, WIRE_REPAIR) == NULL; i++) one_wait(1);
    assert_non_null(one_newest(2, WIRE_REPAIR));
    assert_non_null(one_newest(3, WIRE_REPAIR));
    asked = *(const struct wire_repair *)one_newest(2, WIRE_REPAIR);
    assert_int_equal(asked.first, first);
    assert_int_equal(asked.prev_term, prev_term);
    assert_int_equal(asked.next, next);
    assert_int_equal(asked.next_term, next_term);
}

// Node 2 answers with one entry. Term 0: it says that the entry before it was a different one.
static void bring(uint64_t index, uint64_t prev_term, uint64_t of) {
    one_forget();
    uint32_t length = sizeof asked + (of > 0 ? sizeof(struct wire_entry) + 8 : 0);
    struct wire_repair *answer = one_say(2, WIRE_REPAIR, WIRE_REPAIR_ANSWER, length);
    asked.head = answer->head;
    *answer = asked;
    answer->first = index;
    answer->prev_term = prev_term;
    answer->count = of > 0;
    if (of > 0) {
        struct wire_entry *entry = (struct wire_entry *)(answer + 1);
        entry->term = of;
        entry->length = 8;
        entry->type = RAFT_ENTRY_COMMAND;
    }
    one_run(20);
}

static void expect_log(const char *terms) {
    assert_int_equal(raft_durable(raft()), strlen(terms));
    for (uint64_t i = 1; i <= strlen(terms); i++)
        assert_int_equal(raft_term_at(raft(), i), terms[i - 1] - '0');
    assert_int_equal(raft_hard_state(raft()).floor_index, 0);
}

static void a_cut_log_is_repaired(void **state) {
    follow();
    restart_with_rotten(3, 3);
    assert_int_equal(raft_last(raft()), 2);
    one_wait(1);
    assert_int_equal(one_counter("node.mends_asked"), 0); // there could be a leader
    expect_question(3, 1, 4, 2);
    bring(3, 1, 1);
    expect_log("111222"); // the node still had the rest
    one_wait(1000);
    assert_int_not_equal(one_count(2, WIRE_VOTE), 0);
    assert_int_equal(one_count(2, WIRE_REPAIR), 0);
}

static void a_log_is_repaired_before_the_cluster_uid_is_saved(void **state) {
    take(1, 0, 1);
    take_cluster_uid(2, 77);
    for (uint64_t i = 3; i <= 5; i++) take(i, 1, 1);
    one_others_are(&(struct wire_hello){.state = WIRE_DISK_WHOLE, .cluster_uid = 77}, false);
    restart_with_rotten(3, 3);
    expect_question(3, 1, 4, 1);
    assert_int_equal(asked.cluster_uid, 77);
    asked.cluster_uid = 99;
    bring(3, 1, 1);
    assert_int_equal(raft_last(raft()), 2);
    asked.cluster_uid = 77;
    bring(3, 1, 1);
    expect_log("11111");
}

static void two_gaps_are_repaired_before_anything_is_written(void **state) {
    follow();
    restart_with_rotten(2, 5);
    expect_question(5, 2, 6, 2);
    bring(5, 0, 2);
    expect_question(2, 1, 3, 1);
    assert_int_equal(raft_last(raft()), 1);
    bring(2, 0, 1);
    expect_log("111222");
}

static void the_newest_entry_is_repaired(void **state) {
    follow();
    one_wait(50); // until log-end has it
    restart_with_rotten(6, 6);
    expect_question(6, 2, 6, 2);
    bring(6, 2, 2);
    expect_log("111222");
}

// Entries 1 to 4 are of term 1. Then those from 3 on are replaced, beginning in the fifth block.
static void follow_with_replaced_entries(void) {
    for (uint64_t i = 1; i <= 4; i++) take(i, i > 1, 1);
    take(3, 1, 2);
    for (uint64_t i = 4; i <= 6; i++) take(i, 2, 2);
}

static void what_was_replaced_does_not_come_back(void **state) {
    follow_with_replaced_entries();
    restart_with_rotten(5, 5);
    assert_int_equal(raft_last(raft()), 4);
    expect_question(4, 1, 4, 2); // the node notices itself that entry 4 was replaced, but not 3
    bring(4, 1, 0);
    expect_question(3, 1, 4, 2);
    bring(3, 0, 2);
    expect_question(3, 1, 3, 2); // does it follow entry 2?
    bring(3, 1, 2);
    expect_log("112222");
}

static void a_node_says_when_nobody_has_its_entries(void **state) {
    struct wire_health health;
    follow();
    one_others_are(&(struct wire_hello){.state = WIRE_DISK_WHOLE}, false);
    restart_with_rotten(3, 3);
    expect_question(3, 1, 4, 2);
    node_health(one_node(), &health);
    assert_int_equal(health.wait, WIRE_WAIT_NOTHING);
    for (uint32_t i = 0; i < 3000 && health.wait == WIRE_WAIT_NOTHING; i++) {
        one_forget();
        one_wait(10);
        node_health(one_node(), &health);
    }
    assert_int_equal(health.wait, WIRE_WAIT_ENTRIES);
    bring(3, 1, 1);
    node_health(one_node(), &health);
    assert_int_equal(health.wait, WIRE_WAIT_NOTHING);
}

static void it_goes_on_if_the_leader_disappears(void **state) {
    follow();
    restart_with_rotten(3, 3);
    one_run(5); // for the hello exchange
    one_append(2, 2, 2, 1, 0, NULL);
    one_run(10);
    assert_int_equal(raft_leader(raft()), 2);
    one_forget();
    expect_question(3, 1, 4, 2);
    bring(3, 1, 1);
    expect_log("111222");
}

static void it_rests_while_a_leader_is_heard(void **state) {
    follow();
    restart_with_rotten(3, 3);
    for (uint32_t ms = 0; ms < 3000; ms += 20) {
        one_append(2, 2, 2, 1, 0, NULL);
        one_run(3);
        one_wait(20);
    }
    assert_int_equal(one_counter("node.mends_asked"), 0);
    assert_int_equal(raft_last(raft()), 2);
}

SUITE(one_repair) {
    const struct CMUnitTest tests[] = {
        THREE(entries_go_to_who_had_the_same),
        THREE(the_log_shows_the_cluster_uid),
        THREE(entries_behind_the_damage_are_offered),
        THREE(a_cut_log_is_repaired),
        THREE(a_log_is_repaired_before_the_cluster_uid_is_saved),
        THREE(two_gaps_are_repaired_before_anything_is_written),
        THREE(the_newest_entry_is_repaired),
        THREE(what_was_replaced_does_not_come_back),
        THREE(a_node_says_when_nobody_has_its_entries),
        THREE(it_rests_while_a_leader_is_heard),
        THREE(it_goes_on_if_the_leader_disappears),
    };
    return cmocka_run_group_tests_name("one_repair", tests, NULL, NULL);
}
