// WIRE_OP_FEED at a whole node.
#include "feed.h"
#include "machine/journal.h"
#include "one_fixture.h"
#include "suite.h"

#define OTHER_CLIENT (ONE_CLIENT + 1)

static uint64_t session, sequence;

static void begin(void) {
    one_lead(&term);
    session = open_session(5);
    sequence = 0;
}

// Returns the revision of the change.
static uint64_t put(void) {
    (void)do_request(
        &(struct wire_request){.op = WIRE_OP_PUT, .session = session, .sequence = ++sequence}, "k");
    return machine_number(node_machine(one_node()));
}

static void ask(uint32_t who, uint64_t revision, struct wire_feed_question question) {
    one_forget();
    struct wire_request *out = one_say(who, WIRE_REQUEST, 0, sizeof *out + sizeof question);
    *out = (struct wire_request){.head = out->head,
                                 .sequence = revision,
                                 .op = WIRE_OP_FEED,
                                 .mode = WIRE_SPACE_KEY | WIRE_WATCH_PREFIX,
                                 .value_length = sizeof question,
                                 .count = WIRE_FEED_FRAMES_MAX,
                                 .revision = revision,
                                 .wait_ms = 1000};
    memcpy(out + 1, &question, sizeof question);
    one_run(3);
}

static const struct wire_feed *frame_of(const struct wire_reply *reply) {
    assert_non_null(reply);
    assert_true(reply->op == WIRE_OP_FEED && reply->status == WIRE_OK);
    return (const void *)(reply + 1);
}

static void several_frames_need_the_proof_of_the_address(void **state) {
    begin();
    for (uint32_t i = 0; i < 100; i++) (void)put(); // 27 events fill a frame
    ask(ONE_CLIENT, 1, (struct wire_feed_question){0});
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 1);
    assert_int_equal(frame_of(answer())->flags, WIRE_FEED_FIRST | WIRE_FEED_LAST | WIRE_FEED_LEADS);
    assert_int_equal(frame_of(answer())->changed, 0);
    const struct wire_feed_question proven = {.proof = frame_of(answer())->proof};
    ask(ONE_CLIENT, 1, proven);
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 4);
    ask(OTHER_CLIENT, 1, proven);
    assert_int_equal(one_count(OTHER_CLIENT, WIRE_REPLY), 1);
    assert_int_equal(one_counter("node.feeds_unproven"), 2);
}

static void a_mirror_gets_an_event_in_the_round_that_applies_it(void **state) {
    begin();
    uint64_t revision = put();
    ask(OTHER_CLIENT, revision, (struct wire_feed_question){0});
    uint64_t proof = frame_of(one_newest(OTHER_CLIENT, WIRE_REPLY))->proof;
    ask(OTHER_CLIENT, revision + 1, (struct wire_feed_question){proof, WIRE_FEED_MIRROR});
    for (uint32_t i = 0; i < 3; i++) {
        one_forget();
        one_request(
            &(struct wire_request){.op = WIRE_OP_PUT, .session = session, .sequence = ++sequence},
            "k");
        one_run(3);
        one_ack_all(term);
        while (answer() == NULL) one_run(1);
        const struct wire_feed *frame = frame_of(one_newest(OTHER_CLIENT, WIRE_REPLY));
        assert_int_equal(frame->changed, answer()->revision);
        assert_int_equal(frame->time_ns, machine_time(node_machine(one_node())));
    }
}

// The leader runs release 0.8.0, and holds the level at 0.
static void below_the_level_only_mirrors_have_to_wait(void **state) {
    const struct machine_limits limits = one_limits();
    one_append(2, 1, 0, 0, 1, &(struct raft_entry){1, 1, &limits, sizeof limits, RAFT_ENTRY_NOOP});
    one_wait(3);
    ask(ONE_CLIENT, 1, (struct wire_feed_question){.flags = WIRE_FEED_MIRROR});
    assert_int_equal(answer()->status, WIRE_BUSY);
    one_forget();
    ask(ONE_CLIENT, 1, (struct wire_feed_question){0});
    assert_true(answer() == NULL || answer()->status == WIRE_OK);
}

static void unknown_flags_are_refused(void **state) {
    begin();
    ask(ONE_CLIENT, 1, (struct wire_feed_question){.flags = 2 * WIRE_FEED_MIRROR});
    assert_int_equal(answer()->status, WIRE_BAD_REQUEST);
}

static void the_beginning_can_be_gone(void **state) {
    begin();
    for (uint32_t i = 0; i < JOURNAL_BYTES_MIN / 48; i++) (void)put();
    ask(ONE_CLIENT, 1, (struct wire_feed_question){.flags = WIRE_FEED_MIRROR});
    assert_int_equal(answer()->status, WIRE_COMPACTED);
    assert_true(answer()->revision > session);
}

SUITE(one_feed) {
    const struct CMUnitTest tests[] = {
        THREE(several_frames_need_the_proof_of_the_address),
        THREE(a_mirror_gets_an_event_in_the_round_that_applies_it),
        THREE(below_the_level_only_mirrors_have_to_wait),
        THREE(unknown_flags_are_refused),
        THREE(the_beginning_can_be_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
