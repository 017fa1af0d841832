// Commits with more steps than one upload can have.
#include "steps.h"
#include "suite.h"

#define OK(reply) assert_int_equal((reply).status, WIRE_OK)
#define LONG      WIRE_LONG_STEPS_MAX

static const struct machine_limits limits = {
    .sessions = 4, .leases = 4, .locks = 4, .claims = 4, .keys = LONG + 1, .pieces = 150000};

static struct lab *lab;
static struct client client;
static struct step steps[LONG + 1];

static int set_up(void **state) {
    lab = lab_open(&limits);
    lab_raise(lab, 0);
    lab->silent = true;
    client = client_open(lab);
    return 0;
}

static int tear_down(void **state) {
    lab_close(lab);
    return 0;
}

// Each step gets a name of its own.
static void fill_steps(uint8_t kind, uint32_t name_length, uint32_t value_length) {
    static char names[LONG + 1][WIRE_NAME_MAX], value[WIRE_VALUE_MAX];
    for (uint32_t i = 0; i <= LONG; i++) {
        snprintf(names[i], sizeof names[i], "%04u", i);
        steps[i] = (struct step){kind, names[i], value_length > 0 ? value : NULL,
                                 .name_length = name_length, .value_length = value_length};
    }
}

static uint32_t pieces_at_rest(void) {
    lab_later(lab, SECOND);
    (void)expire_keys(lab);
    return machine_sizes(lab->machine).pieces;
}

static void it_needs_its_level_and_an_upload(void **state) {
    union command command;
    struct wire_barrier barrier;
    for (uint16_t count = 0; count <= WIRE_STEP_UPLOADS_MAX + 1; count++) {
        command_build(&command, &(struct ask){WIRE_OP_COMMIT, 0, count, 1, 1, .token = 1});
        assert_int_equal(wire_request_fits(&command.request, ""), count <= WIRE_STEP_UPLOADS_MAX);
        assert_int_equal(machine_level_of(&command.request),
                         count > 0 ? FEATURE_LONG_COMMITS : FEATURE_COMMITS);
        command.request.upload = 0;
        assert_int_equal(wire_request_fits(&command.request, ""), count == 0);
    }
    OK(lab_query(lab, &(struct ask){WIRE_OP_BARRIER}, &barrier, &(uint32_t){0}));
    assert_true(barrier.level >= FEATURE_LONG_COMMITS);
}

static void it_has_at_most_8192_steps_even_with_the_longest_names(void **state) {
    fill_steps(WIRE_ACTION_PUT, WIRE_NAME_MAX, 100);
    assert_answer(commit_steps(lab, &client, steps, LONG), WIRE_OK, 0, LONG);
    assert_int_equal(machine_sizes(lab->machine).keys, LONG);
    fill_steps(WIRE_ACTION_DELETE, WIRE_NAME_MAX, 0);
    assert_answer(commit_steps(lab, &client, steps, LONG + 1), WIRE_BAD_REQUEST, 0, LONG);
    (void)pieces_at_rest();
    steps[LONG - 1] = steps[0];
    assert_answer(commit_steps(lab, &client, steps, LONG), WIRE_BAD_REQUEST, 0, LONG - 1);
    lab = lab_restarted(lab); // with the checks of release 0.6.0
    assert_answer(commit_steps(lab, &client, steps, LONG - 1), WIRE_OK, 0, LONG - 1);
    assert_int_equal(pieces_at_rest(), 4 + 2); // the name and the value of the last key
}

static void its_bytes_are_limited(void **state) {
    const uint32_t most = WIRE_STEPS_BYTES_MAX / WIRE_VALUE_MAX;
    fill_steps(WIRE_ACTION_PUT, 8, WIRE_VALUE_MAX - 8 - sizeof(struct wire_step));
    assert_answer(commit_steps(lab, &client, steps, most + 9), WIRE_TOO_LARGE, 0, most);
    assert_int_equal(pieces_at_rest(), 0);
    assert_answer(commit_steps(lab, &client, steps, most), WIRE_OK, 0, most);
}

static void its_results_are_limited(void **state) {
    static const char value[128];
    const uint32_t each = sizeof(struct wire_result) + sizeof(struct wire_key) + sizeof value;
    assert_int_equal(LONG * each, WIRE_RESULTS_MAX);
    for (uint32_t i = 0; i < LONG; i++) steps[i] = (struct step){WIRE_ACTION_GET, "a"};
    OK(COMMIT(lab, &client, {WIRE_ACTION_PUT, "a", value, .value_length = sizeof value}));
    struct machine_reply reply = commit_in_mode(lab, &client, WIRE_COMMIT_RESULTS, steps, LONG);
    OK(reply);
    assert_int_equal(((const struct wire_outcome *)reply.value)->length, WIRE_RESULTS_MAX);
    static const char longer[sizeof value + 1];
    steps[0] = (struct step){WIRE_ACTION_PUT, "a", longer, .value_length = sizeof longer};
    uint64_t changed = machine_changes(lab->machine).changed;
    assert_answer(commit_in_mode(lab, &client, WIRE_COMMIT_RESULTS, steps, LONG), WIRE_TOO_LARGE, 0,
                  LONG);
    assert_int_equal(machine_changes(lab->machine).changed, changed);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(machine_long_commit) {
    const struct CMUnitTest tests[] = {
        TEST(it_needs_its_level_and_an_upload),
        TEST(it_has_at_most_8192_steps_even_with_the_longest_names),
        TEST(its_bytes_are_limited),
        TEST(its_results_are_limited),
    };
    return cmocka_run_group_tests_name("machine_long_commit", tests, NULL, NULL);
}
