// Traces of a whole node in virtual time. Each hop must be as long as the test has made it, and
// their sum must be the time of the request.
#include "one_fixture.h"
#include "suite.h"

#define ROUND_NS 20000u // the length of a round in one_run()

static uint64_t session, sequence, next;

// Asks for the traces from `from` on, and sets *count to their number. The next call overwrites
// them.
static const struct wire_trace *traces_from(uint64_t from, uint32_t *count) {
    one_forget();
    one_request(&(struct wire_request){.op = WIRE_OP_TRACES, .amount = from}, NULL);
    one_run(2);
    assert_non_null(answer());
    assert_int_equal(answer()->op, WIRE_OP_TRACES);
    assert_int_equal(answer()->status, WIRE_OK);
    next = answer()->amount;
    *count = answer()->value_length / (uint32_t)sizeof(struct wire_trace);
    return (const struct wire_trace *)(answer() + 1);
}

static const struct wire_trace *only_trace(void) {
    uint32_t count;
    const struct wire_trace *trace = traces_from(next, &count);
    assert_int_equal(count, 1);
    return trace;
}

static void switch_on(void) {
    uint32_t count;
    (void)traces_from(UINT64_MAX, &count);
    assert_int_equal(count, 0);
    one_wait(20); // until the node has measured the rate of its counter
}

static void begin(void) {
    one_lead(&term);
    session = open_session(5);
    sequence = 0;
    switch_on();
}

static void say_put(void) {
    one_request(
        &(struct wire_request){.op = WIRE_OP_PUT, .session = session, .sequence = ++sequence},
        "name");
}

static uint64_t sum(const struct wire_trace *trace) {
    uint64_t ns = 0;
    for (uint32_t hop = 0; hop <= WIRE_HOP_ANSWER; hop++) ns += trace->hop_ns[hop];
    return ns;
}

// The conversion from the counter to nanoseconds may lose a nanosecond.
static void assert_rounds(uint32_t ns, uint32_t rounds) {
    assert_in_range(ns + 1, rounds * ROUND_NS, rounds * ROUND_NS + 2);
}

// The other nodes acknowledge the entry in the sixth round.
static void put_slowly(void) {
    say_put();
    one_run(5); // received, taken and stepped in the first, sent in the second
    one_ack_all(term);
    one_run(5);
}

static void frames_that_leave_within_the_round_are_timed(void **state) {
    node_share_thread(one_node());
    begin();
    put_slowly();
    const struct wire_trace *trace = only_trace();
    assert_rounds(trace->hop_ns[WIRE_HOP_SEND], 0);
    assert_rounds(trace->hop_ns[WIRE_HOP_COMMIT], 5);
    assert_rounds(trace->hop_ns[WIRE_HOP_ANSWER], 0);
}

static void each_hop_is_as_long_as_it_was(void **state) {
    (void)state;
    begin();
    put_slowly();
    const struct wire_trace *trace = only_trace();
    assert_int_equal(trace->index, raft_last(raft()));
    assert_int_equal(trace->op, WIRE_OP_PUT);
    assert_rounds(trace->hop_ns[WIRE_HOP_QUEUE], 0);
    assert_rounds(trace->hop_ns[WIRE_HOP_STEP], 0);
    assert_rounds(trace->hop_ns[WIRE_HOP_SEND], 1);
    assert_rounds(trace->hop_ns[WIRE_HOP_COMMIT], 4);
    assert_rounds(trace->hop_ns[WIRE_HOP_APPLY], 0);
    assert_rounds(trace->hop_ns[WIRE_HOP_ANSWER], 1);
    assert_rounds((uint32_t)sum(trace), 6);
    assert_rounds(trace->hop_ns[WIRE_HOP_REPLICA], 5);
    assert_rounds(trace->hop_ns[WIRE_HOP_DISK], 2);
}

static void a_slow_disk_is_seen(void **state) {
    (void)state;
    begin();
    one_hold_disk(true);
    put_slowly();
    one_hold_disk(false);
    one_run(5);
    const struct wire_trace *trace = only_trace();
    assert_rounds(trace->hop_ns[WIRE_HOP_REPLICA], 5);
    assert_rounds(trace->hop_ns[WIRE_HOP_DISK], 12);
    assert_rounds(trace->hop_ns[WIRE_HOP_COMMIT], 11);
    assert_rounds((uint32_t)sum(trace), 13);
}

static void a_follower_tells_its_part(void **state) {
    (void)state;
    struct machine_limits limits = one_limits();
    struct raft_entry entry = {
        .term = 1, .time_ns = 1, .data = &limits, .length = sizeof limits, .type = RAFT_ENTRY_NOOP};
    one_append(2, 1, 0, 0, 0, NULL);
    one_run(10);
    switch_on();
    one_hold_disk(true);
    one_append(2, 1, 0, 0, 0, &entry);
    one_run(7);
    one_hold_disk(false);
    one_run(5);
    const struct wire_trace *trace = only_trace();
    assert_int_equal(trace->index, 1);
    assert_int_equal(trace->op, 0);
    assert_rounds(trace->hop_ns[WIRE_HOP_COMMIT], 9);
    assert_true(trace->hop_ns[WIRE_HOP_COMMIT] == trace->hop_ns[WIRE_HOP_DISK]);
    assert_rounds(trace->hop_ns[WIRE_HOP_ANSWER], 1);
    assert_int_equal(trace->hop_ns[WIRE_HOP_REPLICA], 0);
}

// Traces contain the number that the client gets in the reply, so the client can find the trace of
// its request.
static void it_has_the_number_of_the_entry(void **state) {
    (void)state;
    struct {
        struct wire_request request;
        struct wire_level level;
    } raise = {.request = {.head = {.type = WIRE_REQUEST, .length = sizeof raise},
                           .op = WIRE_OP_RAISE_LEVEL,
                           .value_length = sizeof raise.level,
                           .amount = 1},
               .level = {.cluster_uid = 1, .first_number = 1000}};
    struct machine_limits limits = one_limits();
    struct raft_entry entry = {
        .term = 1, .time_ns = 1, .data = &limits, .length = sizeof limits, .type = RAFT_ENTRY_NOOP};
    one_append(2, 1, 0, 0, 0, &entry);
    one_run(10);
    entry.data = &raise;
    entry.length = sizeof raise;
    entry.type = RAFT_ENTRY_COMMAND;
    one_append(2, 1, 1, 1, 2, &entry);
    one_run(10);
    assert_int_equal(machine_number(node_machine(one_node())), 1002);
    switch_on();
    entry = (struct raft_entry){
        .term = 1, .time_ns = 1, .data = &limits, .length = sizeof limits, .type = RAFT_ENTRY_NOOP};
    one_append(2, 1, 2, 1, 2, &entry);
    one_run(12);
    assert_int_equal(only_trace()->index, 1003);
}

static void of_many_at_once_one_is_followed(void **state) {
    (void)state;
    begin();
    for (uint32_t i = 0; i < 5; i++) say_put();
    one_run(2);
    one_ack_all(term);
    one_run(5);
    assert_int_equal(only_trace()->index, machine_number(node_machine(one_node())) - 4);
}

static void what_is_never_answered_is_lost(void **state) {
    (void)state;
    begin();
    say_put();
    one_run(5);
    one_append(2, term + 1, raft_last(raft()) - 1, term, 0, NULL); // another node leads
    for (uint32_t i = 0; i < 11; i++) {                            // a client continues to ask
        uint32_t count;
        (void)traces_from(next, &count);
        assert_int_equal(count, 0);
        one_wait(100);
    }
    assert_int_equal(one_counter("node.traces_lost"), 1);
}

static void what_is_refused_is_lost(void **state) {
    (void)state;
    begin();
    node_transfer_leadership(one_node(), 2);
    one_run(1);
    assert_int_equal(raft_transferee(raft()), 2);
    say_put();
    one_run(2);
    assert_int_equal(answer()->status, WIRE_BUSY);
    assert_int_equal(one_counter("node.traces_lost"), 1);
}

static void put(uint32_t times) {
    while (times-- > 0) {
        say_put();
        one_run(2);
        one_ack_all(term);
        one_wait(1); // the node follows the next request
    }
}

static void the_newest_are_kept(void **state) {
    (void)state;
    begin();
    uint64_t first = next;
    put(1100);
    uint32_t count, all = 0;
    uint64_t index = 0;
    next = first;
    do {
        const struct wire_trace *traces = traces_from(next, &count);
        for (uint32_t i = 0; i < count; i++, all++) {
            assert_true(traces[i].index > index);
            index = traces[i].index;
        }
    } while (count > 0);
    assert_int_equal(all, 1024);
    assert_int_equal(index, raft_last(raft()));
}

static void it_ends_when_nobody_asks(void **state) {
    (void)state;
    begin();
    put(1);
    assert_int_equal(one_counter("node.traces"), 1);
    for (uint32_t i = 0; i < 42; i++) {
        one_wait(50);
        one_ack_all(term); // otherwise, the node would step down
    }
    put(2);
    assert_int_equal(one_counter("node.traces"), 1);
    switch_on();
    put(1);
    assert_int_equal(one_counter("node.traces"), 2);
}

SUITE(one_trace) {
    const struct CMUnitTest tests[] = {
        THREE(each_hop_is_as_long_as_it_was),
        THREE(a_slow_disk_is_seen),
        THREE(frames_that_leave_within_the_round_are_timed),
        THREE(a_follower_tells_its_part),
        THREE(of_many_at_once_one_is_followed),
        THREE(what_is_never_answered_is_lost),
        THREE(the_newest_are_kept),
        THREE(it_ends_when_nobody_asks),
        THREE(what_is_refused_is_lost),
        THREE(it_has_the_number_of_the_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
