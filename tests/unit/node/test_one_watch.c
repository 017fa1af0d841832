// Watches at a whole node. A client gets all events, whether the node is the leader or a follower,
// and even if it restarts.
#include "one_fixture.h"
#include "suite.h"

static uint64_t session, sequence;

static void begin(void) {
    one_lead(&term);
    session = open_session(5);
    sequence = 0;
}

// Returns the revision of the change.
static uint64_t change(uint16_t op, const char *name) {
    do_request(&(struct wire_request){.op = op, .session = session, .sequence = ++sequence}, name);
    return raft_last(raft());
}
static uint64_t put(const char *name) {
    return change(WIRE_OP_PUT, name);
}

static void ask(uint64_t revision, uint64_t number, uint64_t wait_ms, const char *name) {
    static uint64_t question;
    one_forget();
    one_request(&(struct wire_request){.op = WIRE_OP_WATCH,
                                       .mode = WIRE_SPACE_KEY | WIRE_WATCH_PREFIX,
                                       .sequence = ++question,
                                       .token = revision,
                                       .lease = number,
                                       .amount = wait_ms},
                name);
    one_run(3);
}

static const struct wire_happened *told(void) {
    assert_non_null(answer());
    assert_int_equal(answer()->status, WIRE_OK);
    return answer()->value_length > 0 ? (const struct wire_happened *)(answer() + 1) : NULL;
}

static void a_watcher_hears_when_it_happens(void **state) {
    (void)state;
    begin();
    ask(session + 1, 0, 1000, "back");
    assert_null(answer());
    struct wire_status status;
    node_status(one_node(), &status);
    assert_int_equal(status.watches, 1);
    (void)put("front");
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 1); // the reply to the put
    uint64_t revision = put("backup");
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 2);
    assert_int_equal(answer()->op, WIRE_OP_WATCH);
    assert_int_equal(told()->revision, revision);
    assert_int_equal(told()->what, WIRE_WHAT_PUT);
    assert_memory_equal(told() + 1, "backup", 6);
    assert_int_equal(answer()->token, revision + 1);
    assert_int_equal(answer()->index, revision);
}

static void a_wait_ends(void **state) {
    (void)state;
    begin();
    ask(session + 1, 0, 20, "a");
    one_wait(10);
    assert_null(answer());
    one_wait(11);
    assert_null(told());
    assert_int_equal(answer()->token, session + 1);
    assert_int_equal(one_counter("node.watches_answered"), 1);
}

// Asks for the newest revision at an earlier time.
static void a_node_knows_what_had_happened_when(void **state) {
    (void)state;
    begin();
    uint64_t first = put("a");
    one_wait(30);
    uint64_t second = put("b");
    one_wait(30);
    ask(0, 45 * 1000000ull, 0, "a");
    const struct wire_moment *moments = (const struct wire_moment *)(answer() + 1);
    uint32_t count = answer()->value_length / (uint32_t)sizeof *moments;
    assert_true(count >= 2);
    assert_true(moments[0].revision >= first && moments[0].revision < second);
    assert_true(moments[count - 1].revision >= second);
    assert_true(moments[count - 1].ago_ns < 45 * 1000000ull);
}

static void too_many_are_told_busy(void **state) {
    (void)state;
    begin();
    for (uint32_t i = 0; i < ONE_WATCHES; i++) {
        ask(session + 1, 0, 1000, "a");
        assert_null(answer());
    }
    ask(session + 1, 0, 1000, "a");
    assert_int_equal(answer()->status, WIRE_BUSY);
    assert_int_equal(one_counter("node.busy_watches"), 1);
    one_wait(1001);
    ask(session + 1, 0, 1000, "a");
    assert_null(answer());
}

// A client wanted to wait for ever, and is gone now. Its watch still ends.
static void no_question_stays_for_ever(void **state) {
    (void)state;
    begin();
    ask(session + 1, 0, UINT64_MAX, "a");
    for (uint32_t i = 0; i < 31; i++) one_wait(1000);
    assert_null(told());
}

// ---------------------------------------------------------------- the history of a node

static void change_much(uint32_t times) {
    for (uint32_t i = 0; i < times; i++) (void)put("a key with a longer name");
}

static void too_late_is_told(void **state) {
    (void)state;
    begin();
    change_much(1400); // events of 64 bytes
    ask(1, 0, 1000, "a");
    assert_int_equal(answer()->status, WIRE_COMPACTED);
    uint64_t oldest = answer()->token;
    assert_true(oldest > session && oldest < raft_last(raft()));
    assert_int_equal(one_counter("node.watches_compacted"), 1);
    ask(oldest - 1, 0, 1000, "a");
    assert_int_equal(answer()->status, WIRE_COMPACTED);
    ask(oldest, 0, 1000, "a");
    assert_int_equal(told()->revision, oldest);
}

// After a restart, the history comes from the log. If the log has been compacted, it comes from the
// snapshot.
static void a_restart_forgets_nothing(void **state) {
    (void)state;
    begin();
    uint64_t revision = put("first");
    for (uint32_t round = 0; round < 2; round++) {
        one_restart();
        one_lead(&term);
        one_run(10);
        ask(session + 1, 0, 1000, "f");
        assert_int_equal(told()->revision, revision);

        ask(answer()->token, answer()->amount, 0, "f");
        assert_null(told());
        if (round == 0) change_much(200);
    }
    struct wire_status status;
    node_status(one_node(), &status);
    assert_true(status.snapshot > revision && status.first > revision);
}

// ---------------------------------------------------------------- at a follower

static void follow(uint64_t index, const struct wire_request *request, const char *name,
                   uint64_t commit) {
    struct machine_limits limits = one_limits();
    _Alignas(8) uint8_t command[WIRE_COMMAND_MAX] = {0};
    struct wire_request *out = (struct wire_request *)command;
    struct raft_entry entry = {
        .term = 1, .data = &limits, .length = sizeof limits, .type = RAFT_ENTRY_NOOP};
    if (request != NULL) {
        *out = *request;
        out->name_length = (uint8_t)strlen(name);
        memcpy(out + 1, name, out->name_length);
        out->head.type = WIRE_REQUEST;
        out->head.length = (uint16_t)(sizeof *out + PADDED(out->name_length));
        entry = (struct raft_entry){
            .term = 1, .data = out, .length = out->head.length, .type = RAFT_ENTRY_COMMAND};
    }
    one_append(2, 1, index - 1, index > 1, commit, &entry);
    one_run(4);
}

static void a_follower_answers_what_it_has_applied(void **state) {
    (void)state;
    follow(1, NULL, "", 0);
    follow(2, &(struct wire_request){.op = WIRE_OP_SESSION_OPEN, .sequence = 1, .token = 5}, "", 1);
    struct wire_request put_it = {.op = WIRE_OP_PUT, .session = 2, .sequence = 1};
    follow(3, &put_it, "a", 2);
    assert_int_equal(raft_role(raft()), WIRE_ROLE_FOLLOWER);
    ask(3, 0, 1000, "a"); // the entry is in the log, but not committed yet
    assert_null(answer());
    ask(4, 0, 1000, "a"); // the leader has reported a revision that this node has not applied yet
    put_it.sequence = 2;
    follow(4, &put_it, "ab", 3);
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 1);
    assert_int_equal(told()->revision, 3);
    assert_int_equal(answer()->token, 4);
    put_it.sequence = 3;
    follow(5, &put_it, "ac", 4);
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 2);
    assert_int_equal(told()->revision, 4);
}

SUITE(one_watch) {
    const struct CMUnitTest tests[] = {
        THREE(a_watcher_hears_when_it_happens),     THREE(a_wait_ends),
        THREE(a_node_knows_what_had_happened_when), THREE(too_many_are_told_busy),
        THREE(no_question_stays_for_ever),          THREE(too_late_is_told),
        THREE(a_restart_forgets_nothing),           THREE(a_follower_answers_what_it_has_applied),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
