// Decisions: the first proposal wins for good, and every client gets it, also if it asks again.
#include "harness.h"
#include "suite.h"

static const struct machine_limits limits = {
    .sessions = 4, .leases = 4, .locks = 4, .claims = 4, .keys = 8, .pieces = 40};

static struct ask proposal(const char *name, const char *value) {
    return (struct ask){.op = WIRE_OP_DECIDE,
                        .name = name,
                        .value = value,
                        .value_length = (uint32_t)strlen(value)};
}

static void assert_decided(struct machine_reply reply, const char *value, uint64_t index,
                           bool ours) {
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, index);
    assert_int_equal(reply.amount, ours);
    assert_int_equal(reply.value_length, strlen(value));
    if (reply.value_length > 0) assert_memory_equal(reply.value, value, reply.value_length);
}

static void the_first_proposal_wins(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client a = client_open(lab), b = client_open(lab);
    struct machine_reply reply = client_do(lab, &a, proposal("x", "red"));
    uint64_t index = lab->index;
    assert_decided(reply, "red", index, true);
    assert_decided(client_do(lab, &b, proposal("x", "blue")), "red", index, false);
    assert_decided(client_do(lab, &a, proposal("x", "red")), "red", index, false);
    reply = client_do(lab, &b, proposal("y", ""));
    assert_decided(reply, "", lab->index, true);
    uint64_t second = lab->index;
    assert_decided(client_do(lab, &a, proposal("y", "late")), "", second, false);
    struct told_key told;
    assert_true(get_key(lab, WIRE_SPACE_DECISION, "x", 1, &told));
    assert_int_equal(told.key.created, index);
    assert_int_equal(told.key.modified, index);
    assert_int_equal(told.key.version, 1);
    assert_int_equal(told.key.lease, 0);
    assert_string_equal((const char *)told.value, "red");
    assert_false(get_key(lab, WIRE_SPACE_DECISION, "z", 1, &told));
    lab_close(lab);
}

// A key with the same name is independent, and cannot change the decision.
static void keys_do_not_touch_decisions(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client a = client_open(lab);
    client_do(lab, &a, proposal("x", "red"));
    uint64_t index = lab->index;
    assert_value(lab, "x", NULL);
    assert_int_equal(del(lab, &a, "x").status, WIRE_NOT_FOUND);
    assert_int_equal(put(lab, &a, "x", "blue").amount, 1);
    assert_decided(client_do(lab, &a, proposal("x", "")), "red", index, false);
    assert_int_equal(del(lab, &a, "x").status, WIRE_OK);
    assert_decided(client_do(lab, &a, proposal("x", "")), "red", index, false);
    uint8_t answer[WIRE_ANSWER_MAX];
    uint32_t bytes;
    assert_int_equal(lab_query(lab, &(struct ask){.op = WIRE_OP_RANGE}, answer, &bytes).amount, 0);
    lab_close(lab);
}

// The winner stays the winner if it asks again, also on a restored machine.
static void a_retry_is_told_the_same(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client a = client_open(lab), b = client_open(lab);
    client_do(lab, &a, proposal("x", "red"));
    uint64_t index = lab->index;
    client_do(lab, &b, proposal("x", "blue"));
    struct stream stream = stream_of(lab);
    struct lab *other = lab_restored(&limits, &stream);
    for (struct lab *at = lab; at != NULL; at = at == lab ? other : NULL) {
        struct machine_reply reply = client_again(at, &a, proposal("x", "red"), a.sequence);
        assert_true(reply.duplicate);
        assert_decided(reply, "red", index, true);
        assert_decided(client_again(at, &b, proposal("x", "blue"), b.sequence), "red", index,
                       false);
        // A client that repeats a sequence with another value gets the answer to its first request.
        assert_decided(client_again(at, &a, proposal("y", "none"), a.sequence), "red", index, true);
    }
    assert_equal_machines(lab, other);
    stream_free(&stream);
    lab_close(other);
    lab_close(lab);
}

static void a_full_table_decides_nothing(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client a = client_open(lab);
    static char value[WIRE_VALUE_MAX + 1];
    memset(value, 'v', WIRE_VALUE_MAX);
    assert_int_equal(client_do(lab, &a, proposal("0", value)).status, WIRE_OK);
    assert_int_equal(client_do(lab, &a, proposal("1", value)).status, WIRE_OK);
    struct machine_reply reply = client_do(lab, &a, proposal("x", value));
    assert_int_equal(reply.status, WIRE_FULL);
    assert_int_equal(reply.detail, WIRE_TABLE_PIECE);
    assert_int_equal(reply.value_length + reply.token + reply.amount, 0);
    assert_int_equal(client_again(lab, &a, proposal("x", ""), a.sequence).status, WIRE_FULL);
    reply = client_do(lab, &a, proposal("x", "short"));
    assert_decided(reply, "short", lab->index, true);
    for (uint32_t i = 3; i < limits.keys; i++) {
        char name[] = {(char)('0' + i), 0};
        assert_int_equal(client_do(lab, &a, proposal(name, "")).amount, 1);
    }
    reply = client_do(lab, &a, proposal("y", ""));
    assert_int_equal(reply.detail, WIRE_TABLE_KEY);
    assert_decided(client_do(lab, &a, proposal("1", "")), value, 4, false);
    lab_close(lab);
}

// ---------------------------------------------------------------- from feature level 1 on

#define ROOM (8 / 8 + 32u) // for decisions, if the limit is 8 keys

static struct ask forgetting(const char *name) {
    return (struct ask){.op = WIRE_OP_FORGET, .name = name};
}

static uint16_t decide_number(struct lab *lab, struct client *client, uint32_t number) {
    char name[12];
    snprintf(name, sizeof name, "%u", number);
    struct machine_reply reply = client_do(lab, client, proposal(name, ""));
    if (reply.status == WIRE_FULL) assert_int_equal(reply.detail, WIRE_TABLE_DECISION);
    return reply.status;
}

static uint32_t list_decisions(struct lab *lab, const char *prefix, struct told_key *told) {
    uint8_t answer[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_RANGE, .mode = WIRE_RANGE_DECISIONS, .name = prefix};
    struct machine_reply reply = lab_query(lab, &ask, answer, &bytes);
    assert_int_equal(reply.status, WIRE_OK);
    return keys_told(answer, bytes, told, 16);
}

static void keys_and_decisions_have_room_of_their_own(void **state) {
    struct lab *lab = lab_open(&limits);
    lab_raise(lab, 0);
    struct client a = client_open(lab);
    for (uint32_t i = 0; i < ROOM; i++) assert_int_equal(decide_number(lab, &a, i), WIRE_OK);
    assert_int_equal(decide_number(lab, &a, ROOM), WIRE_FULL);
    for (char name[] = "a"; name[0] < 'a' + (char)limits.keys; name[0]++)
        assert_int_equal(put(lab, &a, name, "v").status, WIRE_OK);
    assert_int_equal(put(lab, &a, "z", "v").detail, WIRE_TABLE_KEY);
    assert_int_equal(decide_number(lab, &a, 0), WIRE_OK); // the decision exists already
    struct stream stream = stream_of(lab);
    struct lab *other = lab_restored(&limits, &stream);
    struct client b = a;
    assert_int_equal(put(other, &b, "z", "v").detail, WIRE_TABLE_KEY);
    assert_int_equal(decide_number(other, &b, ROOM), WIRE_FULL);
    stream_free(&stream);
    lab_close(other);
    lab_close(lab);
}

static void neither_have_values_room_in_common(void **state) {
    struct lab *lab = lab_open(&limits);
    lab_raise(lab, 0);
    struct client a = client_open(lab);
    static char value[WIRE_VALUE_MAX + 1];
    memset(value, 'v', WIRE_VALUE_MAX); // 18 pieces; there are 40, and 37 for decisions
    assert_int_equal(client_do(lab, &a, proposal("x", value)).status, WIRE_OK);
    assert_int_equal(client_do(lab, &a, proposal("y", value)).status, WIRE_OK);
    assert_int_equal(client_do(lab, &a, proposal("z", value)).detail, WIRE_TABLE_DECISION);
    assert_int_equal(put(lab, &a, "x", value).status, WIRE_OK);
    assert_int_equal(put(lab, &a, "y", value).status, WIRE_OK);
    assert_int_equal(put(lab, &a, "z", value).detail, WIRE_TABLE_PIECE);
    lab_close(lab);
}

// At level 0, decisions use the room for keys. From level 1 on, these old ones no longer do.
static void decisions_of_before_leave_room_for_keys(void **state) {
    struct lab *lab = lab_open(&limits);
    struct client a = client_open(lab);
    for (uint32_t i = 0; i < limits.keys; i++)
        client_do(lab, &a, proposal((char[]){(char)('a' + (char)i), 0}, ""));
    assert_int_equal(put(lab, &a, "k", "v").detail, WIRE_TABLE_KEY);
    lab_raise(lab, 0);
    assert_int_equal(put(lab, &a, "k", "v").status, WIRE_OK);
    assert_int_equal(decide_number(lab, &a, 1), WIRE_OK);
    lab_close(lab);
}

static void a_forgotten_name_stays_closed(void **state) {
    struct lab *lab = lab_open(&limits);
    lab_raise(lab, 0);
    struct client a = client_open(lab), b = client_open(lab);
    uint64_t revision = client_do(lab, &a, proposal("x", "red")).token;
    client_do(lab, &a, proposal("xy", "green"));
    client_do(lab, &a, proposal("y", "blue"));
    struct told_key told[16];
    assert_int_equal(list_decisions(lab, "x", told), 2);
    assert_string_equal((const char *)told[0].value, "red");
    struct ask forget = forgetting("x");
    forget.token = revision + 1;
    struct machine_reply reply = client_do(lab, &b, forget);
    assert_int_equal(reply.status, WIRE_CONFLICT);
    assert_int_equal(reply.token, revision);
    forget.token = revision;
    assert_int_equal(client_do(lab, &b, forget).status, WIRE_OK);
    uint64_t offset = lab->events_from;
    assert_int_equal(journal_next(&lab->journal, &offset)->what, WIRE_WHAT_DELETED);
    assert_int_equal(client_do(lab, &b, forgetting("x")).status, WIRE_NOT_FOUND);
    assert_int_equal(client_do(lab, &b, forgetting("z")).status, WIRE_NOT_FOUND);
    assert_int_equal(list_decisions(lab, "", told), 2);
    struct stream stream = stream_of(lab);
    struct lab *other = lab_restored(&limits, &stream);
    assert_equal_machines(lab, other);
    for (struct lab *at = lab; at != NULL; at = at == lab ? other : NULL) {
        // A late proposal, and a repeated one whose first answer was lost.
        reply = client_again(at, &b, proposal("x", "black"), 50);
        assert_int_equal(reply.status, WIRE_COMPACTED);
        assert_int_equal(reply.value_length, 0);
        assert_int_equal(client_again(at, &a, proposal("x", "red"), 1).status, WIRE_COMPACTED);
        uint32_t bytes;
        struct ask get = {.op = WIRE_OP_GET, .mode = WIRE_SPACE_DECISION, .name = "x"};
        assert_int_equal(lab_query(at, &get, told, &bytes).status, WIRE_COMPACTED);
        assert_int_equal(list_decisions(at, "", told), 2);
    }
    stream_free(&stream);
    lab_close(other);
    lab_close(lab);
}

static void the_longest_forgotten_makes_room(void **state) {
    struct lab *lab = lab_open(&limits);
    lab_raise(lab, 0);
    struct client a = client_open(lab);
    for (uint32_t i = 0; i < ROOM; i++) decide_number(lab, &a, i);
    assert_int_equal(client_do(lab, &a, forgetting("7")).status, WIRE_OK);
    lab_later(lab, SECOND);
    assert_int_equal(client_do(lab, &a, forgetting("3")).status, WIRE_OK);
    assert_int_equal(decide_number(lab, &a, 100), WIRE_FULL); // some client may still ask for them
    lab_later(lab, 59 * SECOND);
    struct stream stream = stream_of(lab);
    struct lab *other = lab_restored(&limits, &stream);
    struct client b = a;
    other->time_ns = lab->time_ns;
    for (struct lab *at = lab; at != NULL; at = at == lab ? other : NULL) {
        struct client *client = at == lab ? &a : &b;
        assert_int_equal(decide_number(at, client, 100), WIRE_OK);
        assert_int_equal(decide_number(at, client, 101), WIRE_FULL);
        assert_int_equal(decide_number(at, client, 3), WIRE_COMPACTED);
        lab_later(at, 2 * SECOND);
        assert_int_equal(decide_number(at, client, 7),
                         WIRE_OK); // a new decision takes the room of a forgotten one
        assert_int_equal(decide_number(at, client, 3), WIRE_FULL);
    }
    assert_equal_machines(lab, other);
    stream_free(&stream);
    lab_close(other);
    lab_close(lab);
}

static void assert_forgot(struct machine_reply reply, uint64_t count, bool has_more) {
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.total, count);
    assert_int_equal(reply.next_page, has_more);
}

// 1,111 of the numbers below 2,100 begin with 1.
static void a_prefix_is_forgotten_in_batches_and_a_retry_forgets_no_more(void **state) {
    struct machine_limits roomy = limits;
    roomy.keys = 8 * 2100;
    struct lab *lab = lab_open(&roomy);
    lab_raise_to(lab, FEATURE_FORGET_PREFIX, 0);
    struct client a = client_open(lab);
    for (uint32_t i = 0; i < 2100; i++) assert_int_equal(decide_number(lab, &a, i), WIRE_OK);
    (void)put(lab, &a, "1", "a key");
    const struct ask ones = {.op = WIRE_OP_FORGET_PREFIX, .name = "1"};
    assert_forgot(client_do(lab, &a, ones), 1024, true);
    assert_forgot(client_again(lab, &a, ones, a.sequence), 1024, true);
    struct stream stream = stream_of(lab);
    struct lab *other = lab_restored(&roomy, &stream);
    struct client b = a;
    for (struct lab *at = lab; at != NULL; at = at == lab ? other : NULL) {
        struct client *client = at == lab ? &a : &b;
        assert_forgot(client_do(at, client, ones), 87, false);
        assert_forgot(client_do(at, client, ones), 0, false);
        assert_int_equal(decide_number(at, client, 1999), WIRE_COMPACTED);
        assert_value(at, "1", "a key");
        assert_forgot(client_do(at, client, (struct ask){WIRE_OP_FORGET_PREFIX}), 989, false);
    }
    assert_equal_machines(lab, other);
    stream_free(&stream);
    lab_close(other);
    lab_close(lab);
}

SUITE(machine_decide) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_proposal_wins),
        cmocka_unit_test(keys_do_not_touch_decisions),
        cmocka_unit_test(a_retry_is_told_the_same),
        cmocka_unit_test(a_full_table_decides_nothing),
        cmocka_unit_test(keys_and_decisions_have_room_of_their_own),
        cmocka_unit_test(neither_have_values_room_in_common),
        cmocka_unit_test(decisions_of_before_leave_room_for_keys),
        cmocka_unit_test(a_forgotten_name_stays_closed),
        cmocka_unit_test(the_longest_forgotten_makes_room),
        cmocka_unit_test(a_prefix_is_forgotten_in_batches_and_a_retry_forgets_no_more),
    };
    return cmocka_run_group_tests_name("machine_decide", tests, NULL, NULL);
}
