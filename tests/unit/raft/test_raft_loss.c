// Lost messages: early heartbeats and their timeouts, the window after a gap, and lossy links.
#include "harness.h"
#include "suite.h"

static struct solo s;

static void pass_ns(uint64_t ns) {
    s.now_ns += ns;
    solo_step(&s);
}

static uint64_t counted(enum raft_counter counter) {
    return raft_counter(s.raft, counter);
}

static struct raft_message last_append(void) {
    assert_non_null(solo_last_sent(&s, WIRE_APPEND, 2));
    return *solo_last_sent(&s, WIRE_APPEND, 2);
}

static void answer(struct raft_message m, uint64_t match) {
    solo_hear_reply(&s, 2, m.term, 0, match, m.append.prev_index + m.append.count,
                    m.append.prev_index, m.append.context);
}

static void accept_all(struct raft_message m) {
    answer(m, m.append.prev_index + m.append.count);
}

static void reject(struct raft_message m, uint64_t has) {
    solo_hear_reply(&s, 2, m.term, WIRE_APPEND_REJECTED, 0, has, m.append.prev_index,
                    m.append.context);
}

static struct raft_message propose(uint32_t count) {
    solo_forget(&s);
    solo_propose(&s, count);
    solo_step(&s);
    return last_append();
}

static struct raft_message ask_for_read(void) {
    solo_forget(&s);
    solo_read(&s, 1);
    solo_step(&s);
    return last_append();
}

static struct raft_message early_heartbeat_after(uint64_t ns) {
    solo_forget(&s);
    assert_int_equal(raft_wake_ns(s.raft), s.now_ns + ns);
    pass_ns(ns);
    assert_int_equal(s.sent_count, 1);
    assert_int_equal(last_append().append.count, 0);
    return last_append();
}

static struct raft_message heartbeat(void) {
    pass_ns(HEARTBEAT);
    struct raft_message m = last_append();
    solo_forget(&s);
    return m;
}

// Two nodes, just after a heartbeat. The leader's disk never finishes, so no commit notice is due.
static int lead(void **state) {
    struct raft_options options = options_of(1, 2);
    options.resend_ns = RAFT_RESEND_NS;
    solo_open(&s, &options);
    solo_lead(&s);
    accept_all(heartbeat());
    return 0;
}

static int end(void **state) {
    solo_close(&s);
    return 0;
}

static void test_a_lost_append_is_found_early(void **state) {
    struct raft_message lost = propose(1);
    reject(early_heartbeat_after(RAFT_RESEND_NS), lost.append.prev_index);
    assert_int_equal(last_append().append.count, 1);
    accept_all(last_append());
    assert_int_equal(counted(RAFT_COUNT_MESSAGES_LOST), 1);
    propose(1);
    early_heartbeat_after(RAFT_RESEND_NS);
}

static void test_a_lost_reply_does_not_lengthen_the_timeout(void **state) {
    for (uint32_t i = 1; i <= 3; i++) {
        ask_for_read();
        accept_all(early_heartbeat_after(RAFT_RESEND_NS));
        assert_int_equal(s.reads_released, 1);
        assert_int_equal(counted(RAFT_COUNT_MESSAGES_LOST), i);
    }
}

static void test_a_late_reply_lengthens_it_for_a_while(void **state) {
    struct raft_message late = ask_for_read();
    early_heartbeat_after(RAFT_RESEND_NS);
    struct raft_message second = early_heartbeat_after(2 * RAFT_RESEND_NS);
    accept_all(late);
    accept_all(second);
    struct raft_message next = ask_for_read();
    assert_in_range(raft_wake_ns(s.raft) - s.now_ns, 3 * RAFT_RESEND_NS, 4 * RAFT_RESEND_NS);
    accept_all(next);
    for (uint32_t i = 0; i < 2 * 360; i++) accept_all(ask_for_read());
    ask_for_read();
    assert_true(raft_wake_ns(s.raft) - s.now_ns <= RAFT_RESEND_NS);
    assert_int_equal(counted(RAFT_COUNT_MESSAGES_LOST), 0);
}

static void test_a_slow_disk_does_not_delay_reads(void **state) {
    struct raft_message entry = propose(1);
    for (uint32_t i = 0; i < 4; i++)
        answer(early_heartbeat_after(RAFT_RESEND_NS << i), entry.append.prev_index);
    assert_int_equal(counted(RAFT_COUNT_MESSAGES_LOST), 0);
    ask_for_read();
    early_heartbeat_after(RAFT_RESEND_NS);
}

// The read changes what the leader waits for, but not what the early heartbeat was for.
static void test_a_read_during_a_slow_write_shows_no_loss(void **state) {
    struct raft_message entry = propose(1);
    answer(early_heartbeat_after(RAFT_RESEND_NS), entry.append.prev_index);
    struct raft_message early = early_heartbeat_after(2 * RAFT_RESEND_NS);
    struct raft_message read = ask_for_read();
    answer(early, entry.append.prev_index);
    answer(read, entry.append.prev_index);
    assert_int_equal(counted(RAFT_COUNT_MESSAGES_LOST), 0);
    ask_for_read();
    early_heartbeat_after(RAFT_RESEND_NS);
}

static void test_a_silent_follower_gets_only_a_few(void **state) {
    propose(1);
    for (uint64_t ns = 0; ns < ELECTION; ns += RAFT_RESEND_NS) pass_ns(RAFT_RESEND_NS);
    assert_int_equal(counted(RAFT_COUNT_EARLY_HEARTBEATS), 8); // 100 us to 12.8 ms
}

static void test_a_resting_leader_sets_no_timer(void **state) {
    heartbeat();
    assert_int_equal(raft_wake_ns(s.raft), s.now_ns + HEARTBEAT);
}

static void test_a_gap_halves_the_window_once(void **state) {
    static const uint8_t body[WIRE_APPEND_ENTRY_BYTES / 2]; // one in each frame
    for (uint32_t i = 0; i < WINDOW; i++)
        solo_event(&s, (struct raft_event){RAFT_EVENT_PROPOSE, .propose = {body, sizeof body}});
    solo_step(&s);
    struct raft_message second = s.sent[1], third = s.sent[2];
    solo_forget(&s);
    reject(second, second.append.prev_index - 1);
    reject(third, second.append.prev_index - 1);
    assert_int_equal(s.sent_count, WINDOW / 2);
    accept_all(s.sent[0]);
    assert_int_equal(s.sent_count, WINDOW / 2 + 2);
}

static void test_a_heartbeat_does_not_repeat_the_probe(void **state) {
    const struct raft_options options = options_of(1, 2);
    solo_open(&s, &options);
    solo_elect(&s);
    assert_int_equal(last_append().append.count, 1);
    assert_int_equal(heartbeat().append.count, 0);
}

static void test_a_full_log_is_no_loss(void **state) {
    uint64_t has = propose(1).append.prev_index;
    for (uint32_t i = 0; i < 4; i++) {
        reject(early_heartbeat_after(RAFT_RESEND_NS << i), has);
        solo_hear_reply(&s, 2, raft_term(s.raft), 0, has, has, has, raft_context(s.raft));
    }
    assert_int_equal(counted(RAFT_COUNT_MESSAGES_LOST), 0);
}

static void lose_heartbeats(uint32_t count, uint32_t one_in) {
    for (uint32_t i = 0; i < count * one_in; i++) {
        struct raft_message m = heartbeat();
        if (i % one_in != 0) accept_all(m);
    }
}

static void test_a_link_is_lossy_from_one_percent_on(void **state) {
    lose_heartbeats(4, 10);
    assert_false(raft_peer_is_lossy(s.raft, 2));
    lose_heartbeats(1, 10);
    assert_true(raft_peer_is_lossy(s.raft, 2));
    lose_heartbeats(1, 512);
    assert_false(raft_peer_is_lossy(s.raft, 2));
    for (uint32_t i = 0; i < 1000; i++) accept_all(ask_for_read());
    lose_heartbeats(6, 2);
    assert_false(raft_peer_is_lossy(s.raft, 2));
}

static void test_a_lost_timeout_now_is_repeated_soon(void **state) {
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_TRANSFER_LEADERSHIP});
    solo_step(&s);
    assert_int_equal(early_heartbeat_after(ELECTION / 64).flags, WIRE_APPEND_TIMEOUT_NOW);
    assert_int_equal(counted(RAFT_COUNT_VOTES_RESENT), 1);
}

static void test_a_follower_answers_each_context(void **state) {
    struct raft_options options = options_of(2, 2);
    options.memory = true;
    solo_open(&s, &options);
    solo_hear_append(&s, 1, 1, 0, 0, 0, 0, NULL);
    solo_hard_state(&s);
    solo_forget(&s);
    const struct raft_entry entry = {.term = 1, .data = "", .type = RAFT_ENTRY_COMMAND};
    struct raft_message m = {.peer = 1, .type = WIRE_APPEND, .term = 1};
    m.append = (__typeof__(m.append)){.context = 1, .count = 1, .entries = &entry};
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_MESSAGE, .message = m});
    m.append = (__typeof__(m.append)){.prev_index = 1, .prev_term = 1, .context = 2};
    solo_hear(&s, m);
    assert_int_equal(s.sent_count, 2);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(s.sent[i].append_reply.context, i + 1);
        assert_int_equal(s.sent[i].append_reply.match, 1);
    }
}

#define LEADING(name) cmocka_unit_test_setup_teardown(name, lead, end)
SUITE(raft_loss) {
    const struct CMUnitTest tests[] = {
        LEADING(test_a_lost_append_is_found_early),
        LEADING(test_a_lost_reply_does_not_lengthen_the_timeout),
        LEADING(test_a_late_reply_lengthens_it_for_a_while),
        LEADING(test_a_slow_disk_does_not_delay_reads),
        LEADING(test_a_read_during_a_slow_write_shows_no_loss),
        LEADING(test_a_silent_follower_gets_only_a_few),
        LEADING(test_a_resting_leader_sets_no_timer),
        LEADING(test_a_gap_halves_the_window_once),
        cmocka_unit_test_teardown(test_a_heartbeat_does_not_repeat_the_probe, end),
        LEADING(test_a_full_log_is_no_loss),
        LEADING(test_a_link_is_lossy_from_one_percent_on),
        LEADING(test_a_lost_timeout_now_is_repeated_soon),
        cmocka_unit_test_teardown(test_a_follower_answers_each_context, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
