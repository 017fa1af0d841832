// Lease reads (thesis 6.4.1): only promises of a majority allow a leader to answer reads without
// asking.
#include "harness.h"
#include "suite.h"

#define RATES 1000u // clocks differ by at most a thousandth

static struct solo s;

static struct raft_options leased(uint16_t id) {
    struct raft_options options = options_of(id, 3);
    options.lease_reads = true;
    return options;
}

static void promise(uint16_t peer, uint64_t context, uint64_t ns) {
    uint64_t last = raft_last(s.raft);
    struct raft_message m = {.peer = peer, .type = WIRE_APPEND_REPLY, .term = raft_term(s.raft)};
    m.append_reply.match = m.append_reply.hint = m.append_reply.prev = last;
    m.append_reply.context = context;
    m.append_reply.promise_us = (uint32_t)(ns / 1000);
    solo_hear(&s, m);
}

// Makes the node the leader. One peer answers its newest heartbeat 5 ms later with a promise.
// Returns the time of that heartbeat.
static uint64_t open_bound(uint64_t promise_ns) {
    struct raft_options options = leased(1);
    solo_open(&s, &options);
    solo_lead(&s);
    solo_pass(&s, MS); // for the commit notice
    solo_forget(&s);
    while (solo_sent(&s, WIRE_APPEND, 2) == 0) solo_pass(&s, MS);
    uint64_t sent_ns = s.now_ns, context = solo_last_sent(&s, WIRE_APPEND, 2)->append.context;
    solo_pass(&s, 5 * MS);
    promise(2, context, promise_ns);
    solo_forget(&s);
    return sent_ns;
}

static void test_a_promise_spares_asking(void **state) {
    open_bound(ELECTION);
    solo_read(&s, 3);
    solo_step(&s);
    assert_int_equal(s.reads_released, 3);
    assert_int_equal(s.read_index, raft_commit(s.raft));
    assert_int_equal(solo_sent(&s, WIRE_APPEND, 0), 0);
    assert_int_equal(raft_counter(s.raft, RAFT_COUNT_READS_BY_LEASE), 3);
    solo_close(&s);
}

// A promise counts from when the heartbeat was sent, and for 0.1 % less than its duration.
static void test_a_promise_ends_in_time(void **state) {
    for (uint32_t late = 0; late <= 1; late++) {
        uint64_t sent_ns = open_bound(ELECTION / 2);
        s.now_ns = sent_ns + ELECTION / 2 - ELECTION / 2 / RATES - 1 + late;
        solo_read(&s, 1);
        solo_step(&s);
        assert_int_equal(s.reads_released, !late);
        if (late) promise(3, raft_context(s.raft), 0); // then a majority is asked
        assert_int_equal(s.reads_released, 1);
        solo_close(&s);
    }
}

static void test_without_a_promise_a_majority_is_asked(void **state) {
    open_bound(0);
    solo_read(&s, 1);
    solo_step(&s);
    s.now_ns += MS;
    solo_step(&s);
    assert_int_equal(s.reads_released, 0);
    promise(2, raft_context(s.raft), 0);
    assert_int_equal(s.reads_released, 1);
    solo_close(&s);
}

static void test_no_lease_reads_after_timeout_now(void **state) {
    open_bound(ELECTION);
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_TRANSFER_LEADERSHIP, .transfer.peer = 2});
    solo_step(&s);
    solo_read(&s, 1);
    solo_step(&s);
    s.now_ns += MS;
    solo_step(&s);
    assert_int_equal(s.reads_released, 0);
    solo_close(&s);
}

static bool votes(uint64_t term) {
    solo_forget(&s);
    solo_hear_vote(&s, 3, term, 0, 9, 9);
    solo_hard_state(&s);
    const struct raft_message *reply = solo_last_sent(&s, WIRE_VOTE_REPLY, 3);
    return reply != NULL && reply->flags & WIRE_VOTE_GRANTED;
}

// A node keeps its promise whatever messages it gets, and also after a restart.
static void test_a_promise_is_kept(void **state) {
    struct raft_options options = leased(1);
    solo_open(&s, &options);
    solo_hear_append(&s, 2, 1, 0, 0, 0, 0, NULL);
    solo_hard_state(&s);
    const struct raft_message *reply = solo_last_sent(&s, WIRE_APPEND_REPLY, 2);
    assert_non_null(reply);
    assert_int_equal(reply->append_reply.promise_us, ELECTION / 1000);
    // A delayed reply with a higher term: the node no longer knows a leader.
    solo_hear(&s, (struct raft_message){.peer = 3, .type = WIRE_VOTE_REPLY, .term = 4});
    assert_int_equal(raft_leader(s.raft), 0);
    s.now_ns += ELECTION - 1;
    assert_false(votes(5));
    s.now_ns += 1;
    assert_true(votes(5));
    solo_close(&s);
    solo_create(&s, &options);
    raft_restore_hard_state(s.raft, 1, 0);
    solo_start(&s);
    s.now_ns += ELECTION - 1;
    assert_false(votes(5));
    s.now_ns += 1;
    assert_true(votes(5));
    solo_close(&s);
}

SUITE(raft_lease) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_promise_spares_asking),
        cmocka_unit_test(test_a_promise_ends_in_time),
        cmocka_unit_test(test_without_a_promise_a_majority_is_asked),
        cmocka_unit_test(test_no_lease_reads_after_timeout_now),
        cmocka_unit_test(test_a_promise_is_kept),
    };
    return cmocka_run_group_tests_name("raft_lease", tests, NULL, NULL);
}
