// Hello exchanges (dataplane/node/raft/members/hello.c): when a node with a blank, copied or
// outdated disk votes.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "one_node.h"
#include "raft/raft.h"
#include "suite.h"

static const struct wire_hello blank = {.state = WIRE_DISK_BLANK};
static const struct wire_hello whole = {
    .state = WIRE_DISK_WHOLE, .term = 3, .last_term = 3, .last_index = 40};

static struct wire_health health(void) {
    struct wire_health health;
    node_health(one_node(), &health);
    return health;
}

static bool votes(void) {
    return !raft_recovering(node_raft(one_node()));
}

static void restart_blank(const struct wire_hello *others) {
    one_others_are(others, false);
    one_replace_disk();
    one_wait(1500);
}

static void the_first_start_needs_all_nodes(void **state) {
    one_open(3);
    one_is_silent(3);
    restart_blank(&blank);
    assert_false(votes());
    assert_int_equal(one_count(2, WIRE_VOTE), 0);
    assert_int_equal(health().wait, WIRE_WAIT_FIRST_START);
    assert_int_equal(health().on[0], 3);
    assert_int_equal(health().on[1], 0);
    one_is_silent(0);
    one_wait(300);
    assert_true(votes());
    one_close();
}

static uint16_t order_founding(void) {
    one_request(&(struct wire_request){.op = WIRE_OP_INIT, .sequence = 1}, NULL);
    one_run(5);
    return ((const struct wire_reply *)one_newest(ONE_CLIENT, WIRE_REPLY))->status;
}

static void empty_nodes_found_a_cluster_only_on_an_order(void **state) {
    one_open(3);
    one_forbid_founding();
    one_is_silent(3);
    restart_blank(&blank);
    assert_int_equal(order_founding(), WIRE_MISMATCH); // node 3 may have data
    one_is_silent(0);
    one_wait(1500);
    assert_false(votes());
    assert_int_equal(health().wait, WIRE_WAIT_BOOTSTRAP);
    assert_int_equal(order_founding(), WIRE_OK);
    assert_true(votes());
    restart_blank(&whole);
    assert_int_equal(order_founding(), WIRE_MISMATCH);
    assert_false(votes());
    assert_int_equal(one_counter("node.inits_refused"), 1);
    one_close();
}

// Node 2 answers with a blank disk, and gets its own disk back before node 3 answers.
static void an_outdated_answer_allows_no_first_start(void **state) {
    one_open(3);
    one_is_silent(3);
    restart_blank(&blank);
    struct wire_hello *question = one_say(2, WIRE_HELLO, 0, sizeof *question);
    struct wire_head head = question->head;
    *question = whole;
    question->head = head;
    question->nonce = ONE_ID;
    one_is_silent(2);
    one_wait(300);
    assert_false(votes());
    one_close();
}

static void an_empty_disk_is_no_first_start_where_anybody_has_data(void **state) {
    one_open(3);
    restart_blank(&whole);
    assert_false(votes());
    assert_int_equal(health().wait, WIRE_WAIT_LEADER);
    one_append(2, 3, 0, 0, 0, NULL); // node 2 leads
    one_run(5);
    const struct wire_append_reply *reply = one_newest(2, WIRE_APPEND_REPLY);
    assert_non_null(reply);
    assert_true(reply->head.flags & WIRE_APPEND_RECOVERING);
    one_close();
}

static void lost_disks_make_no_first_start_either(void **state) {
    struct wire_hello lost = {.state = WIRE_DISK_LOST};
    one_open(3);
    restart_blank(&lost);
    assert_false(votes());
    assert_int_equal(health().wait, WIRE_WAIT_OPERATOR);
    one_close();
}

static void other_lists_of_nodes_are_named(void **state) {
    struct wire_hello other = blank;
    one_open(3);
    other.members = 12345;
    restart_blank(&other);
    assert_false(votes());
    assert_int_equal(health().wait, WIRE_WAIT_MEMBERS);
    one_close();
}

// An operator has restarted the cluster with the data of node 2. The other nodes have empty disks,
// and elect it.
static void blank_nodes_follow_a_seed_node(void **state) {
    struct wire_hello seed_node = whole;
    seed_node.head.flags = WIRE_HELLO_SEED_NODE;
    one_open(2);
    restart_blank(&seed_node);
    assert_true(votes());
    struct wire_vote *vote = one_say(2, WIRE_VOTE, 0, sizeof *vote);
    vote->term = 4;
    vote->last_term = 3;
    vote->last_index = 39;
    one_run(5);
    const struct wire_vote_reply *reply = one_newest(2, WIRE_VOTE_REPLY);
    assert_false(reply != NULL &&
                 reply->head.flags & WIRE_VOTE_GRANTED); // this log lacks the last entry
    vote = one_say(2, WIRE_VOTE, 0, sizeof *vote);
    vote->term = 4;
    vote->last_term = 3;
    vote->last_index = 40;
    one_run(5);
    reply = one_newest(2, WIRE_VOTE_REPLY);
    assert_non_null(reply);
    assert_true(reply->head.flags & WIRE_VOTE_GRANTED);
    one_close();
}

// The other node knows that this one has acknowledged more entries than its disk has.
static void an_old_disk_is_found_out(void **state) {
    struct wire_hello seen = whole;
    one_open(3);
    seen.seen_term = 9;
    seen.seen_index = 90;
    assert_true(votes());
    one_others_are(&seen, false);
    one_restart();
    one_wait(100);
    assert_false(votes());
    assert_int_not_equal(one_counter("node.old_copies"), 0);
    assert_int_equal(health().state, WIRE_DISK_LOST);
    one_restart(); // the node remembers that its disk is outdated
    assert_false(votes());
    one_close();
}

static void a_new_cluster_gets_the_newest_level_and_a_uid(void **state) {
    uint64_t term;
    one_open(3);
    one_lead(&term);
    assert_int_equal(machine_level(node_machine(one_node())), FEATURE_LEVEL_NEWEST);
    assert_int_not_equal(health().cluster_uid, 0);
    uint64_t cluster_uid = health().cluster_uid;
    one_wait(5);
    one_restart();
    assert_true(health().cluster_uid == cluster_uid);
    one_close();
}

static void open_with_cluster_uid(void) {
    uint64_t term;
    one_open(3);
    one_lead(&term);
    assert_int_not_equal(health().cluster_uid, 0);
}

// If both nodes have a cluster UID, it must be the same. A vote counts only after a HELLO.
static void separate_clusters_do_not_mix(void **state) {
    struct wire_hello foreign = whole;
    open_with_cluster_uid();
    foreign.cluster_uid = health().cluster_uid + 1;
    one_others_are(&foreign, false);
    one_restart();
    one_wait(50);
    struct wire_vote *vote = one_say(2, WIRE_VOTE, 0, sizeof *vote);
    vote->term = 900;
    vote->last_term = 900;
    vote->last_index = 900;
    one_run(5);
    assert_null(one_newest(2, WIRE_VOTE_REPLY));
    assert_int_equal(one_counter("node.drop_unknown_vote"), 1);
    assert_int_equal(health().wait, WIRE_WAIT_CLUSTER_UID);
    one_close();
}

// Node 2 leads, and each of its answers takes as long as three heartbeats.
static void a_distant_leader_is_followed_after_a_restart(void **state) {
    enum { ROUND_TRIP = 3, BEATS = 12 };
    struct wire_hello asked[BEATS] = {0};
    open_with_cluster_uid();
    one_others_are(NULL, true);
    one_restart();
    one_forget();
    for (uint32_t beat = 0; beat < BEATS; beat++) {
        if (beat >= ROUND_TRIP && asked[beat - ROUND_TRIP].nonce != 0) {
            struct wire_hello *answer = one_say(2, WIRE_HELLO, WIRE_HELLO_ANSWER, sizeof *answer);
            answer->nonce = asked[beat - ROUND_TRIP].nonce;
            answer->members = asked[beat - ROUND_TRIP].members;
            answer->state = WIRE_DISK_WHOLE;
            one_run(5);
        }
        one_append(2, 900, 0, 0, 0, NULL);
        one_run(5);
        const struct wire_hello *question = one_newest(2, WIRE_HELLO);
        if (question != NULL) asked[beat] = *question;
        if (beat < ROUND_TRIP) assert_null(one_newest(2, WIRE_APPEND_REPLY));
        one_wait(20);
    }
    assert_int_equal(raft_leader(node_raft(one_node())), 2);
    one_close();
}

SUITE(one_hello) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_outdated_answer_allows_no_first_start),
        cmocka_unit_test(the_first_start_needs_all_nodes),
        cmocka_unit_test(empty_nodes_found_a_cluster_only_on_an_order),
        cmocka_unit_test(an_empty_disk_is_no_first_start_where_anybody_has_data),
        cmocka_unit_test(lost_disks_make_no_first_start_either),
        cmocka_unit_test(other_lists_of_nodes_are_named),
        cmocka_unit_test(blank_nodes_follow_a_seed_node),
        cmocka_unit_test(an_old_disk_is_found_out),
        cmocka_unit_test(a_new_cluster_gets_the_newest_level_and_a_uid),
        cmocka_unit_test(separate_clusters_do_not_mix),
        cmocka_unit_test(a_distant_leader_is_followed_after_a_restart),
    };
    return cmocka_run_group_tests_name("one_hello", tests, NULL, NULL);
}
