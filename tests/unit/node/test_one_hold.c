// Holding the feature level, confirming an upgrade, and leaving the levels that are not served
// (dataplane/node/raft/members/release.c).
#include "feature_levels.h"
#include "one_fixture.h"
#include "suite.h"

#define OLD_LEVEL FEATURE_LEVEL_OLDEST_SERVED
#define UNSERVED  (FEATURE_LEVEL_OLDEST_SERVED - 1)

static uint32_t level(void) {
    return machine_level(node_machine(one_node()));
}

static void others_run(uint8_t supported, bool holds) {
    one_others_are(
        &(struct wire_hello){.state = WIRE_DISK_BLANK, .level = supported, .holds = holds}, false);
}

static void lead_for(uint32_t ms) {
    for (uint32_t i = 0; i < ms; i += 10) {
        one_wait(10);
        one_ack_all(term);
        one_run(5);
    }
}

// The node leads a cluster at the level of an older release.
static int open_old_cluster(void **state) {
    one_open(3);
    others_run(OLD_LEVEL, false);
    one_replace_disk();
    one_lead(&term);
    lead_for(2000);
    assert_int_equal(level(), OLD_LEVEL);
    return 0;
}

// Repeats the request as a client does.
static struct wire_reply confirm(void) {
    for (uint32_t i = 0; i < 200; i++) {
        one_request(&(struct wire_request){.op = WIRE_OP_CONFIRM_UPGRADE, .sequence = 1}, NULL);
        lead_for(10);
        if (answer()->status != WIRE_BUSY) break;
    }
    return *answer();
}

static void the_leader_holds_the_level(void **state) {
    node_hold_level(one_node(), true);
    others_run(FEATURE_LEVEL_NEWEST, false);
    lead_for(2000);
    assert_int_equal(level(), OLD_LEVEL);
    assert_int_equal(node_version(one_node()).flags, WIRE_RELEASE_HOLDS);
    assert_int_equal(node_version(one_node()).level_allowed, OLD_LEVEL);
    node_hold_level(one_node(), false);
    lead_for(2000);
    assert_int_equal(level(), FEATURE_LEVEL_NEWEST);
}

static void another_member_holds_the_level(void **state) {
    others_run(FEATURE_LEVEL_NEWEST, true);
    lead_for(2000);
    assert_int_equal(level(), OLD_LEVEL);
    assert_int_equal(node_version(one_node()).flags, 0);
    others_run(FEATURE_LEVEL_NEWEST, false);
    lead_for(2000);
    assert_int_equal(level(), FEATURE_LEVEL_NEWEST);
}

static void a_confirmation_ends_the_hold(void **state) {
    node_hold_level(one_node(), true);
    others_run(FEATURE_LEVEL_NEWEST, true);
    for (uint32_t i = 0; i < 2; i++) {
        struct wire_reply reply = confirm();
        assert_int_equal(reply.status, WIRE_OK);
        assert_int_equal(reply.amount, FEATURE_LEVEL_NEWEST);
    }
    assert_int_equal(level(), FEATURE_LEVEL_NEWEST);
    assert_int_equal(node_version(one_node()).flags, 0);
}

// In the log, it would stop every node.
static void a_request_above_the_level_is_refused(void **state) {
    const struct wire_request request = {.op = WIRE_OP_OPEN_LOCKS, .session = 1, .sequence = 1};
    others_run(FEATURE_LEVEL_NEWEST, true);
    one_request(&request, NULL);
    lead_for(10);
    assert_true(answer()->status == WIRE_BAD_REQUEST && answer()->index == 0);
    assert_int_equal(confirm().status, WIRE_OK);
    one_request(&request, NULL);
    lead_for(10);
    assert_int_equal(answer()->status, WIRE_NO_SESSION);
}

static void a_confirmation_asks_all_members_again(void **state) {
    others_run(FEATURE_LEVEL_NEWEST, true);
    lead_for(2000);
    others_run(OLD_LEVEL, false);
    struct wire_reply reply = confirm();
    assert_int_equal(reply.status, WIRE_MISMATCH);
    assert_int_equal(reply.detail, WIRE_UNREADY_OLDER);

    others_run(FEATURE_LEVEL_NEWEST, true);
    lead_for(2000);
    one_is_silent(3);
    reply = confirm();
    assert_int_equal(reply.status, WIRE_MISMATCH);
    assert_int_equal(reply.detail, WIRE_UNREADY_SILENT);
    assert_int_equal(reply.amount, 3);
    assert_int_equal(level(), OLD_LEVEL);
    assert_int_equal(one_counter("node.confirmations_refused"), 2);
}

// ---------------------------------------------------------------- levels that are not served

// The node holds the level, and follows a leader of release 0.8.0 at level 13.
static int open_unserved_cluster(void **state) {
    const struct machine_limits limits = one_limits();
    const struct {
        struct wire_request request;
        struct wire_level level;
    } raise = {{{WIRE_REQUEST, sizeof raise},
                .op = WIRE_OP_RAISE_LEVEL,
                .value_length = sizeof raise.level,
                .level = UNSERVED},
               {.cluster_uid = 1}};
    one_open(3);
    one_append(2, 1, 0, 0, 0, &(struct raft_entry){1, 1, &limits, sizeof limits, RAFT_ENTRY_NOOP});
    one_append(2, 1, 1, 1, 2, &(struct raft_entry){1, 2, &raise, sizeof raise, RAFT_ENTRY_COMMAND});
    one_wait(5);
    others_run(OLD_LEVEL, true);
    one_restart();
    node_hold_level(one_node(), true);
    return 0;
}

static uint16_t status_of(uint16_t op) {
    one_forget();
    one_request(
        &(struct wire_request){.op = op, .sequence = 1, .token = op == WIRE_OP_SESSION_OPEN},
        op == WIRE_OP_HOLDERS ? "a" : NULL);
    one_wait(25);
    lead_for(10);
    return answer()->status;
}

static void a_hold_keeps_no_level_that_is_not_served(void **state) {
    one_lead(&term);
    others_run(FEATURE_LEVEL_NEWEST, true);
    lead_for(2000);
    assert_int_equal(level(), FEATURE_LEVEL_OLDEST_SERVED);
    assert_int_equal(status_of(WIRE_OP_SESSION_OPEN), WIRE_OK);
}

static void nothing_is_served_until_the_level_has_risen(void **state) {
    one_win(&term);
    assert_int_equal(level(), UNSERVED);
    assert_int_equal(node_version(one_node()).level_allowed, FEATURE_LEVEL_OLDEST_SERVED);
    one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 1},
                NULL);
    one_run(3);
    assert_int_equal(answer()->status, WIRE_BUSY);
    one_forget();
    one_request(&(struct wire_request){.op = WIRE_OP_HOLDERS, .sequence = 2}, "a");
    one_run(3);
    assert_int_equal(answer()->status, WIRE_BUSY);
}

static void a_member_that_is_down_keeps_no_level_that_is_not_served(void **state) {
    one_is_silent(3);
    others_run(FEATURE_LEVEL_NEWEST, false);
    one_restart();
    one_lead(&term);
    lead_for(2000);
    assert_int_equal(level(), FEATURE_LEVEL_OLDEST_SERVED);
}

static void win_beside_an_old_member(void) {
    others_run(OLD_LEVEL, false);
    one_is_old(3, UNSERVED);
    one_restart();
    one_win(&term);
}

static void the_level_stays_while_a_member_reports_less(void **state) {
    win_beside_an_old_member();
    lead_for(3000);
    assert_int_equal(level(), UNSERVED);
    assert_int_equal(one_counter("node.levels_proposed"), 0);
    assert_int_equal(node_too_old_member(one_node()), 3);
    assert_int_equal(status_of(WIRE_OP_SESSION_OPEN), WIRE_BUSY);
    assert_int_equal(status_of(WIRE_OP_HOLDERS), WIRE_BUSY);
    one_is_silent(3);
    lead_for(2000);
    assert_int_equal(level(), FEATURE_LEVEL_OLDEST_SERVED);
}

static void the_leader_yields_to_an_old_member_once(void **state) {
    win_beside_an_old_member();
    assert_int_equal(raft_transferee(raft()), 3);
    lead_for(300);
    for (uint32_t i = 0; i < 300; i++) {
        lead_for(10);
        assert_int_equal(raft_transferee(raft()), 0);
    }
}

// The member has answered as release 0.8.0, and now asks as an older one.
static void a_question_with_an_old_level_outweighs_an_earlier_answer(void **state) {
    one_wait(10);
    one_others_are(NULL, false);
    struct wire_hello *question = one_say(3, WIRE_HELLO, 0, sizeof *question);
    question->nonce = ONE_ID;
    question->level = UNSERVED;
    question->state = WIRE_DISK_BLANK;
    one_win(&term);
    lead_for(100);
    assert_int_equal(level(), UNSERVED);
    others_run(OLD_LEVEL, false); // the question was stale
    lead_for(1000);
    assert_int_equal(level(), FEATURE_LEVEL_OLDEST_SERVED);
}

#define UNSERVED_CLUSTER(name)                                                                     \
    cmocka_unit_test_setup_teardown(name, open_unserved_cluster, close_node)
#define OLD_CLUSTER(name) cmocka_unit_test_setup_teardown(name, open_old_cluster, close_node)

SUITE(one_hold) {
    const struct CMUnitTest tests[] = {
        OLD_CLUSTER(the_leader_holds_the_level),
        OLD_CLUSTER(another_member_holds_the_level),
        OLD_CLUSTER(a_confirmation_ends_the_hold),
        OLD_CLUSTER(a_request_above_the_level_is_refused),
        OLD_CLUSTER(a_confirmation_asks_all_members_again),
        UNSERVED_CLUSTER(a_hold_keeps_no_level_that_is_not_served),
        UNSERVED_CLUSTER(nothing_is_served_until_the_level_has_risen),
        UNSERVED_CLUSTER(a_member_that_is_down_keeps_no_level_that_is_not_served),
        UNSERVED_CLUSTER(the_level_stays_while_a_member_reports_less),
        UNSERVED_CLUSTER(the_leader_yields_to_an_old_member_once),
        UNSERVED_CLUSTER(a_question_with_an_old_level_outweighs_an_earlier_answer),
    };
    return cmocka_run_group_tests_name("one_hold", tests, NULL, NULL);
}
