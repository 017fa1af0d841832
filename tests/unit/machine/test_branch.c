// The comparisons, branches and results of commits. The random test covers how they mix.
#include "fixture.h"

#define PUT  WIRE_ACTION_PUT
#define GET  WIRE_ACTION_GET
#define ELSE .flags = WIRE_STEP_ELSE

static const struct machine_limits limits = {
    .sessions = 4, .leases = 8, .locks = 4, .claims = 8, .keys = 64, .pieces = 60000};

static _Alignas(8) uint8_t results[WIRE_RESULTS_MAX];

// Reads all results, from the reply or from their upload.
static struct wire_outcome take(struct machine_reply reply) {
    struct wire_outcome outcome;
    OK(reply);
    memcpy(&outcome, reply.value, sizeof outcome);
    assert_int_equal(outcome.upload != 0, outcome.length > WIRE_RESULTS_INLINE_MAX);
    assert_int_equal(reply.value_length, sizeof outcome + (outcome.upload ? 0 : outcome.length));
    memcpy(results, (const uint8_t *)reply.value + sizeof outcome,
           reply.value_length - sizeof outcome);
    for (uint32_t at = 0, bytes; outcome.upload != 0 && at < outcome.length; at += bytes) {
        const struct ask ask = {WIRE_OP_READ_RESULTS, .count = (uint16_t)(at / WIRE_VALUE_MAX),
                                .token = outcome.upload};
        OK(lab_query(lab, &ask, results + at, &bytes));
        assert_int_equal(bytes, min_u32(outcome.length - at, WIRE_VALUE_MAX));
    }
    return outcome;
}

// Returns the key of a get.
static const struct wire_key *assert_result(uint32_t index, uint16_t status, uint64_t revision,
                                            uint64_t number) {
    const struct wire_result *result = (const void *)results;
    while (index-- > 0)
        result = (const void *)((const uint8_t *)(result + 1) + PADDED(result->value_length));
    assert_int_equal(result->status, status);
    assert_int_equal(result->revision, revision);
    assert_int_equal(result->number, number);
    return (const void *)(result + 1);
}

static uint32_t pieces_after(uint64_t ms) {
    lab_later(lab, ms * MS);
    (void)expire_keys(lab);
    return machine_sizes(lab->machine).pieces;
}

static void put_full_value(const char *name, char fill) {
    char value[WIRE_VALUE_MAX + 1] = {0};
    OK(put(lab, &client, name, memset(value, fill, WIRE_VALUE_MAX)));
}

static void the_first_guard_that_fails_chooses_else(void **state) {
    OK(put(lab, &client, "a", "5"));
    struct machine_reply reply =
        WITH_RESULTS(lab, &client, {WIRE_GUARD_VERSION, "a", .relation = WIRE_GREATER},
                     {WIRE_GUARD_VALUE, "a", "4", .relation = WIRE_LESS}, {WIRE_GUARD_RANGE},
                     {PUT, "b", "then", .number = 999}, {PUT, "b", "else", ELSE});
    assert_answer(reply, WIRE_OK, 0, 1);
    assert_int_equal(take(reply).failed, 1);
    assert_result(0, WIRE_OK, lab->index, 1);
    assert_value(lab, "b", "else");
    struct wire_outcome outcome =
        take(WITH_RESULTS(lab, &client, {WIRE_GUARD_VALUE, "a", "5"},
                          {WIRE_ACTION_DELETE_RANGE, "b"}, {PUT, "b", ELSE}));
    assert_true(outcome.failed == WIRE_NONE_FAILED && outcome.length == sizeof(struct wire_result));
    assert_value(lab, "b", NULL); // only its own branch shields a key from a range
    outcome = take(WITH_RESULTS(lab, &client, {WIRE_GUARD_VALUE, "b", .relation = WIRE_NOT_EQUAL}));
    assert_true(outcome.failed == 0 && outcome.length == 0);
}

static void each_action_has_a_result_and_a_get_sees_those_before(void **state) {
    uint64_t before = COMMIT(lab, &client, {PUT, "a", "old", .amount = 1000, .form = 3},
                             {PUT, "n", "40"}, {PUT, "r1"}, {PUT, "r2"}, {PUT, "z"})
                          .revision;
    (void)take(WITH_RESULTS(lab, &client, {GET, "a"}, {PUT, "a", "new"}, {GET, "a"},
                            {WIRE_ACTION_ADD, "n", .amount = 2}, {GET, "r1"},
                            {WIRE_ACTION_DELETE_RANGE, "r", "s"}, {GET, "r1"},
                            {WIRE_ACTION_DELETE, "z"}, {WIRE_ACTION_DELETE, "missing"}));
    const struct wire_key *key = assert_result(0, WIRE_OK, before, 1);
    assert_true(key->form == (3 | WIRE_FORM_EXPIRES) && key->lease == lab->time_ns + TTL_NS(1000));
    assert_memory_equal(key + 1, "old", 4);
    assert_result(1, WIRE_OK, lab->index, 2);
    key = assert_result(2, WIRE_OK, lab->index, 2);
    assert_true(key->created == before && key->value_length == 3 && key->name_length == 0);
    assert_memory_equal(key + 1, "new", 4);
    assert_result(3, WIRE_OK, lab->index, 42);
    assert_result(4, WIRE_OK, before, 1);
    assert_result(5, WIRE_OK, lab->index, 2);
    assert_result(6, WIRE_NOT_FOUND, 0, 0);
    assert_result(7, WIRE_OK, lab->index, 1);
    assert_result(8, WIRE_NOT_FOUND, 0, 0);
}

static void an_action_that_refuses_stops_all(void **state) {
    OK(put(lab, &client, "a", "text"));
    assert_answer(WITH_RESULTS(lab, &client, {PUT, "b"}, {PUT, "a", .mode = WIRE_PUT_CREATE}),
                  WIRE_CONFLICT, 0, 1);
    assert_answer(COMMIT(lab, &client, {PUT, "b"}, {PUT, "c", .mode = WIRE_PUT_REPLACE}),
                  WIRE_NOT_FOUND, 0, 1);
    assert_answer(COMMIT(lab, &client, {PUT, "b"}, {WIRE_ACTION_ADD, "a"}), WIRE_MISMATCH, 0, 1);
    assert_answer(COMMIT(lab, &client, {PUT, "b"}, {GET, "a"}), WIRE_BAD_REQUEST, 0, 1);
    assert_answer(COMMIT(lab, &client, {PUT, "b"}, {PUT, "c", ELSE}), WIRE_BAD_REQUEST, 0, 1);
    assert_answer(
        WITH_RESULTS(lab, &client, {PUT, "b"}, {PUT, "c", ELSE}, {WIRE_ACTION_ADD, "c", ELSE}),
        WIRE_BAD_REQUEST, 0, 2);
    assert_value(lab, "b", NULL);
}

static void large_values_are_compared_to_their_last_byte(void **state) {
    static const struct {
        uint32_t length;
        uint8_t relation;
    } cases[] = {{3000, WIRE_EQUAL}, {3001, WIRE_LESS}, {2999, WIRE_GREATER}, {1, WIRE_GREATER}};
    struct wire_large large = put_large(lab, &client, "a", 3000);
    uint32_t pieces = machine_sizes(lab->machine).pieces;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t events = lab->journal.last;
        struct wire_large operand = upload_operand(lab, &client, "a", large, cases[i].length);
        assert_int_equal(COMMIT(lab, &client, {PUT, "a", .large = operand}).status,
                         WIRE_BAD_REQUEST);
        OK(COMMIT(lab, &client,
                  {WIRE_GUARD_VALUE, "a", .large = operand, .relation = cases[i].relation}));
        assert_int_equal(pieces_after(100), pieces);
        assert_int_equal(lab->journal.last, events);
    }
    uint8_t bytes[WIRE_VALUE_MAX];
    for (uint32_t part = 0; part < 3; part++) {
        struct ask ask = part_of("a", large, part, bytes);
        ask.mode = WIRE_UPLOAD_OPERAND, ask.token = 1;
        bytes[ask.value_length - 1] += part == 2;
        OK(client_do(lab, &client, ask));
    }
    assert_answer(COMMIT(lab, &client, {WIRE_GUARD_VALUE, "a", .large = {1, 3000}}), WIRE_CONFLICT,
                  0, 0);
}

static void operands_have_a_limit(void **state) {
    enum { COUNT = WIRE_OPERAND_BYTES_MAX / WIRE_LARGE_MAX + 1 };
    struct machine_limits roomy = limits;
    struct step steps[COUNT];
    roomy.pieces = 620000;
    open_lab(&roomy, FEATURE_LEVEL_NEWEST);
    for (uint32_t i = 0; i < COUNT; i++)
        steps[i] = (struct step){
            WIRE_GUARD_VALUE, "a",
            .large = upload_operand(lab, &client, "a", (struct wire_large){0}, WIRE_LARGE_MAX)};
    assert_answer(commit_steps(lab, &client, steps, COUNT), WIRE_TOO_LARGE, 0, COUNT - 1);
    assert_answer(commit_steps(lab, &client, steps, COUNT - 1), WIRE_CONFLICT, 0, 0);
}

static void the_value_of_the_other_branch_is_freed(void **state) {
    struct wire_large unused = upload_value(lab, &client, "a", 3000);
    OK(WITH_RESULTS(lab, &client, {PUT, "a", ELSE, .large = unused}));
    assert_false(has_large(lab, "a", unused));
    assert_int_equal(pieces_after(100), 1); // the outcome, for a retry
}

static void a_retry_gets_the_same_outcome_also_after_a_restart(void **state) {
    uint8_t list[WIRE_VALUE_MAX];
    const struct ask ask = {
        WIRE_OP_COMMIT, WIRE_COMMIT_RESULTS, .value = list,
        .value_length = step_append(list, 0, (struct step){WIRE_ACTION_ADD, "n", .amount = 7})};
    uint64_t revision = client_do(lab, &client, ask).revision;
    lab = lab_restarted(lab);
    struct machine_reply again = client_again(lab, &client, ask, client.sequence);
    assert_true(again.duplicate && again.op == WIRE_OP_COMMIT && again.number == revision);
    (void)take(again);
    assert_result(0, WIRE_OK, revision, 7);
    assert_value(lab, "n", "7");
}

static void the_longest_results_stay_as_they_were_until_they_are_dropped(void **state) {
    static struct step steps[WIRE_STEPS_MAX];
    put_full_value("a", 'x');
    uint64_t revision = lab->index, events = lab->journal.last;
    for (uint32_t i = 0; i < WIRE_STEPS_MAX; i++) steps[i] = (struct step){GET, "a"};
    struct machine_reply reply =
        commit_in_mode(lab, &client, WIRE_COMMIT_RESULTS, steps, WIRE_STEPS_MAX);
    struct wire_outcome outcome = take(reply);
    assert_true(outcome.length > WIRE_STEPS_MAX * WIRE_VALUE_MAX && lab->journal.last == events);
    OK(del(lab, &client, "a"));
    lab = lab_restarted(lab);
    (void)pieces_after(WIRE_UPLOAD_IDLE_MS - 1);
    reply.value = &outcome;
    memset(results, 0, sizeof results);
    (void)take(reply);
    assert_int_equal(
        ((const char *)(assert_result(WIRE_STEPS_MAX - 1, WIRE_OK, revision, 1) + 1))[1023], 'x');
    (void)pieces_after(1); // ends the upload
    assert_int_equal(pieces_after(100), 1);
    put_full_value("a", 'y');
    outcome = take(WITH_RESULTS(lab, &client, {GET, "a"}, {WIRE_ACTION_DELETE, "a"}));
    OK(client_do(lab, &client,
                 (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_DROP, .token = outcome.upload}));
    assert_int_equal(pieces_after(100), 2);
}

static void results_without_room_refuse_the_commit(void **state) {
    struct machine_limits small = limits;
    small.pieces = 18 + 21; // a value, and its results apart from the outcome
    open_lab(&small, FEATURE_LEVEL_NEWEST);
    put_full_value("a", 'x');
    assert_answer(WITH_RESULTS(lab, &client, {PUT, "b"}, {GET, "a"}), WIRE_FULL, WIRE_TABLE_PIECE,
                  2);
    assert_value(lab, "b", NULL);
    small.pieces++;
    open_lab(&small, FEATURE_LEVEL_NEWEST);
    put_full_value("a", 'x');
    (void)take(WITH_RESULTS(lab, &client, {PUT, "b"}, {GET, "a"}));
    open_lab(&limits, FEATURE_LEVEL_NEWEST);
    put_full_value("a", 'x');
    lab_apply(lab, &(struct ask){WIRE_OP_LIMIT_STATE, .amount = 1});
    assert_answer(WITH_RESULTS(lab, &client, {GET, "a"}), WIRE_FULL, WIRE_TABLE_DISK, 1);
    (void)take(WITH_RESULTS(lab, &client, {WIRE_ACTION_DELETE, "a"}));
}

static void uploaded_steps_of_each_new_form_survive_a_restart(void **state) {
    const struct step parts[] = {{WIRE_ACTION_ADD, "n", .amount = (uint64_t)-3},
                                 {WIRE_ACTION_DELETE_RANGE, ELSE}};
    uint8_t list[WIRE_VALUE_MAX];
    for (uint16_t i = 0; i < 2; i++)
        OK(client_do(lab, &client,
                     (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS, i, .token = 1, .amount = 2,
                                  .value = list, .value_length = step_append(list, 0, parts[i])}));
    lab = lab_restarted(lab);
    (void)take(
        client_do(lab, &client, (struct ask){WIRE_OP_COMMIT, WIRE_COMMIT_RESULTS, .token = 1}));
    assert_value(lab, "n", "-3");
}

static uint32_t level_of(struct ask ask) {
    union command command;
    command_build(&command, &ask);
    return machine_level_of(&command.request);
}

static void everything_new_needs_the_level(void **state) {
    const struct step steps[] = {{WIRE_GUARD_EXCLUSIVE, "a"},
                                 {WIRE_GUARD_VALUE, "a"},
                                 {GET, "a"},
                                 {WIRE_ACTION_ADD, "a"},
                                 {PUT, "a", ELSE},
                                 {PUT, "a", .mode = WIRE_PUT_CREATE},
                                 {WIRE_GUARD_VERSION, "a", .relation = WIRE_LESS}};
    uint8_t list[WIRE_VALUE_MAX];
    uint32_t old = step_append(list, 0, (struct step){PUT, "a", .flags = WIRE_STEP_ANEW});
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct ask ask = {WIRE_OP_COMMIT, .value = list,
                          .value_length = step_append(list, old, steps[i])};
        assert_int_equal(level_of(ask), 13);
        ask.op = WIRE_OP_UPLOAD, ask.mode = WIRE_UPLOAD_STEPS;
        assert_int_equal(level_of(ask), 13);
    }
    assert_int_equal(level_of((struct ask){WIRE_OP_COMMIT, WIRE_COMMIT_RESULTS}), 13);
    assert_int_equal(level_of((struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_OPERAND}), 13);
    assert_int_equal(level_of((struct ask){WIRE_OP_READ_RESULTS}), 13);
    assert_int_equal(level_of((struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_VALUE}), FEATURE_COMMITS);
}

static void a_kept_owner_needs_its_level_wherever_it_stands(void **state) {
    uint8_t list[WIRE_VALUE_MAX];
    uint32_t length = step_append(list, 0, (struct step){WIRE_ACTION_ADD, "n"});
    length = step_append(list, length, (struct step){PUT, "a", .flags = WIRE_STEP_KEEP_OWNER});
    struct ask asks[] = {{WIRE_OP_COMMIT},
                         {WIRE_OP_COMMIT, WIRE_COMMIT_RESULTS},
                         {WIRE_OP_COMMIT, WIRE_COMMIT_PLAIN, 2, .token = 1},
                         {WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS, .token = 1, .amount = 1}};
    for (size_t i = 0; i < sizeof asks / sizeof *asks; i++) {
        asks[i].value = list;
        asks[i].value_length = length;
        assert_int_equal(level_of(asks[i]), FEATURE_KEEP_OWNER);
    }
}

SUITE(machine_branch) {
    const struct CMUnitTest tests[] = {
        TEST(the_first_guard_that_fails_chooses_else),
        TEST(each_action_has_a_result_and_a_get_sees_those_before),
        TEST(an_action_that_refuses_stops_all),
        TEST(large_values_are_compared_to_their_last_byte),
        TEST(operands_have_a_limit),
        TEST(the_value_of_the_other_branch_is_freed),
        TEST(a_retry_gets_the_same_outcome_also_after_a_restart),
        TEST(the_longest_results_stay_as_they_were_until_they_are_dropped),
        TEST(results_without_room_refuse_the_commit),
        TEST(uploaded_steps_of_each_new_form_survive_a_restart),
        TEST(everything_new_needs_the_level),
        TEST(a_kept_owner_needs_its_level_wherever_it_stands),
    };
    return cmocka_run_group_tests_name("machine_branch", tests, NULL, NULL);
}
