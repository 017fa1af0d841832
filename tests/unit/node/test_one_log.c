// A node with a full log, in memory or on disk. It must still accept some entries. Otherwise, the
// cluster could commit nothing more, and the log would never become free.
#include "one_fixture.h"
#include "suite.h"

// The next entry of node `leader`: a new session of one of a few clients, or a no-op.
static void hear_entry(uint32_t leader, uint64_t of_term, uint64_t prev, uint64_t prev_term,
                       uint64_t commit, bool noop) {
    struct machine_limits limits = one_limits();
    struct wire_request open = {.head = {.type = WIRE_REQUEST, .length = sizeof open},
                                .op = WIRE_OP_SESSION_OPEN,
                                .sequence = 1,
                                .token = 1 + prev % 90};
    struct raft_entry entry = {
        .term = of_term, .data = &open, .length = sizeof open, .type = RAFT_ENTRY_COMMAND};
    if (noop) {
        entry.data = &limits;
        entry.length = sizeof limits;
        entry.type = RAFT_ENTRY_NOOP;
    }
    one_append(leader, of_term, prev, prev_term, commit, &entry);
    one_run(2);
}

static uint64_t snapshot_index(void) {
    struct wire_status status;
    node_status(one_node(), &status);
    return status.snapshot;
}

// All committed entries are in a snapshot, and the leader sends as many entries after it as its log
// can hold. This node also keeps some entries from before the snapshot, for followers that are a
// little behind. They must not take the room of the new ones.
static void room_goes_to_what_commits(void **state) {
    (void)state;
    uint64_t last = 0;
    while (snapshot_index() == 0) {
        hear_entry(2, 1, last, last > 0, last, last == 0);
        last++;
        assert_true(last < 256);
    }
    uint64_t covered = snapshot_index();
    one_run(20);
    assert_true(raft_first(raft()) <= covered); // it keeps some
    while (last < covered + 190) {              // 64 of 256 places are reserved for no-ops
        hear_entry(2, 1, last, 1, covered, false);
        if (raft_last(raft()) == last + 1) last++;
        assert_true(one_count(2, WIRE_APPEND_REPLY) < 1000);
    }
    hear_entry(3, 2, last, 1, covered, true);
    one_run(10);
    const struct wire_append_reply *reply = one_newest(3, WIRE_APPEND_REPLY);
    assert_non_null(reply);
    assert_int_equal(reply->match, last + 1);
}

// A follower that is a few entries behind the newest snapshot gets these entries, not the snapshot.
static void who_is_a_little_late_needs_no_snapshot(void **state) {
    (void)state;
    one_lead(&term);
    one_wait(25);
    one_ack_all(term);
    one_ack(3, term, raft_last(raft()));
    for (uint64_t i = 1; snapshot_index() == 0; i++) {
        open_session(1 + i % 90);
        if (i > 6)
            one_ack(3, term, raft_last(raft()) - 6); // the last 6 entries are still on their way
        one_run(3);
        assert_true(i < 256);
    }
    one_run(40); // the node has removed old entries from its log
    assert_true(raft_first(raft()) > 1);
    one_wait(25); // a heartbeat shows that the entries were lost
    uint64_t last = raft_last(raft()), context = raft_context(raft());
    struct wire_append_reply *reply =
        one_say(3, WIRE_APPEND_REPLY, WIRE_APPEND_REJECTED, sizeof *reply);
    reply->term = term;
    reply->hint = last - 6;
    reply->prev = last;
    reply->context = context;
    one_run(3);
    const struct wire_append *append = one_newest(3, WIRE_APPEND);
    assert_int_equal(append->prev_index, last - 6);
    for (uint32_t i = 0; i < 20; i++) {
        one_wait(5);
        if (one_newest(2, WIRE_APPEND) != NULL) one_ack_all(term);
    }
    assert_int_equal(one_count(3, WIRE_SNAPSHOT), 0);
}

static uint64_t acknowledged(uint32_t leader) {
    const struct wire_append_reply *reply = one_newest(leader, WIRE_APPEND_REPLY);
    return reply != NULL ? reply->match : 0;
}

static int open_long(void **state) {
    (void)state;
    one_open_long(3, 4096);
    return 0;
}

// Leaders that can't reach the other nodes fill this node's disk, with one write for each entry.
// The disk only becomes free when entries are committed. For that, this node must accept the
// entries of the next leaders, up to the first one of their own term, even if commands follow it.
static void a_full_disk_takes_what_commits(void **state) {
    (void)state;
    uint64_t last = 0;
    for (; last < 1200; last++) {
        if (last % 100 == 0) one_forget();
        hear_entry(2, 1, last, last > 0, 0, last == 0);
    }
    one_run(20);
    assert_int_equal(raft_last(raft()), last);
    assert_true(acknowledged(2) > 400 && acknowledged(2) < last);
    for (uint64_t of_term = 2; of_term < 12; of_term++) {
        uint32_t leader = 2 + of_term % 2;
        one_forget();
        hear_entry(leader, of_term, last, of_term - 1, 0, true);
        one_run(10);
        assert_true(acknowledged(leader) >= last + 1);
        for (last++; last % 100 != 0; last++) hear_entry(leader, of_term, last, of_term, 0, false);
    }
    // One of these leaders also reaches another node.
    hear_entry(2, 12, last, 11, last + 1, true);
    one_run(400);
    assert_int_equal(acknowledged(2), last + 1);
    assert_true(snapshot_index() > 0);
    for (uint32_t i = 1; i < 900; i++) { // and the log continues
        if (i % 100 == 0) one_forget();
        hear_entry(2, 12, last + i, 12, last + i, false);
    }
    one_run(20);
    assert_int_equal(acknowledged(2), last + 900);
}

SUITE(one_log) {
    const struct CMUnitTest tests[] = {
        THREE(room_goes_to_what_commits),
        THREE(who_is_a_little_late_needs_no_snapshot),
        cmocka_unit_test_setup_teardown(a_full_disk_takes_what_commits, open_long, close_node),
    };
    return cmocka_run_group_tests_name("one_log", tests, NULL, NULL);
}
