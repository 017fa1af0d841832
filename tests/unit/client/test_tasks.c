// Gets, lists and transactions of the engine, also in a cluster that is nearly full. tests/client
// has the results that a caller sees. Here the test decides what happens between two requests.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_harness, close_harness)
#define STEPS(...)                                                                                 \
    (const struct conclave_step[]){__VA_ARGS__},                                                   \
        sizeof((const struct conclave_step[]){__VA_ARGS__}) / sizeof(struct conclave_step)
#define STEP(kind, key, ...)                                                                       \
    { CONCLAVE_##kind, CONCLAVE_NAMED(key), __VA_ARGS__ }
#define PUT(key, length, ...) STEP(DO_PUT, key, .value = value, .value_length = length, __VA_ARGS__)
#define ELSE                  .flags = CONCLAVE_STEP_ELSE

enum { LARGE = 5000 };
enum room { ROOMY, CRAMPED }; // a cramped cluster has no room for the results of a commit

static struct harness *h;
static char value[LARGE];

static struct world {
    enum room room;
    uint32_t level;
    uint32_t steps;        // of the last transaction
    uint16_t stalled_op;   // the leader is too busy for it
    uint16_t trigger_op;   // before the next such request ...
    void (*trigger)(void); // ... this runs
    uint32_t allocations, blocks, failing_allocation;
} world;

static struct told {
    int done;
    uint64_t when_ns;
    struct conclave_result result;
    struct conclave_txn_result last; // of the actions
    struct conclave_entry key;       // the first one
    char name[CONCLAVE_NAME_MAX + 1];
    bool has_value; // all values that it has got are beginnings of `value`
    _Alignas(8) char memory[8192];
} told;

static void *allocate(size_t bytes) {
    if (++world.allocations == world.failing_allocation) return NULL;
    world.blocks++;
    return malloc(bytes);
}

static void release(void *memory) {
    world.blocks--;
    free(memory);
}

static bool before(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                   struct wire_reply *reply) {
    if (node != fake->leader) return false;
    if (world.room == CRAMPED && request->op == WIRE_OP_COMMIT &&
        request->mode != WIRE_COMMIT_PLAIN) {
        reply->status = WIRE_FULL;
        reply->detail = WIRE_TABLE_PIECE;
        reply->blocking = world.steps;
        return true;
    }
    if (request->op == world.trigger_op) {
        world.trigger_op = 0;
        world.trigger();
    }
    bool too_new = machine_level_of(request) > world.level;
    if (!too_new && request->op != world.stalled_op) return false;
    reply->status = too_new ? WIRE_BAD_REQUEST : WIRE_BUSY;
    return true;
}

static void open_with(uint64_t seed, enum room room, uint32_t pieces) {
    struct engine_options options = harness_options();
    options.allocate = allocate;
    options.release = release;
    world = (struct world){.room = room, .level = FEATURE_LEVEL_NEWEST};
    h = harness_open_with(seed, &options);
    h->fake.limits = (struct machine_limits){.keys = 2048, .pieces = pieces};
    fake_open(&h->fake, 100);
    h->fake.before = before;
    for (uint32_t i = 0; i < sizeof value; i++) value[i] = (char)(i * 31 + i / 1021 + 1);
}

static int open_harness(void **state) {
    open_with(1, ROOMY, 8192);
    return 0;
}

static int close_harness(void **state) {
    harness_close(h);
    assert_int_equal(world.blocks, 0);
    return 0;
}

static void reopen(uint64_t seed, enum room room) {
    close_harness(NULL);
    open_with(seed, room, 8192);
}

static bool is_value(const char *bytes, uint32_t length) {
    return bytes && memcmp(bytes, value, length) == 0 && bytes[length] == 0;
}

// A callback may use the task's memory again, so this one ruins it first.
static void on_done(void *context, struct conclave_result *result, uint16_t detail) {
    assert_false(told.done);
    memset(told.memory, 0xee, sizeof told.memory);
    told.done = 1;
    told.when_ns = h->now_ns;
    told.result = *result;
    told.has_value = true;
    if (result->name) strcpy(told.name, result->name);
    for (uint32_t i = 0; result->results && i < result->listed; i++) {
        told.last = result->results[i];
        told.has_value &= is_value(told.last.value, told.last.value_length);
    }
    if (!result->entries || result->listed == 0) return;
    told.key = *result->entries;
    strcpy(told.name, told.key.name);
    told.has_value = is_value(told.key.value, told.key.value_length);
}

static const struct engine_task *new_task(void) {
    static const struct engine_task task = {(void *)told.memory, on_done};
    assert_true(engine_task_bytes() <= sizeof told.memory);
    memset(&told, 0, offsetof(struct told, memory));
    return &task;
}

static uint16_t start(const struct conclave_step *steps, size_t count, bool is_single) {
    const struct engine_transaction transaction = {steps, count, is_single};
    world.steps = (uint32_t)count;
    return engine_transact(h->engine, h->now_ns, &transaction, new_task());
}

static uint16_t await(uint16_t started) {
    if (started != WIRE_OK) return started;
    assert_false(told.done);
    assert_true(harness_until(h, &told.done, 70 * SECOND));
    return (uint16_t)told.result.status;
}

static uint16_t transact(const struct conclave_step *steps, size_t count) {
    return await(start(steps, count, false));
}

static uint16_t write_one(const struct conclave_step *steps, size_t count) {
    return await(start(steps, count, true));
}

static uint16_t get(const char *name) {
    const struct engine_get_options options = {name, strlen(name)};
    return await(engine_get(h->engine, h->now_ns, &options, new_task()));
}

static uint64_t counted(enum engine_counter counter) {
    return engine_counter(h->engine, counter);
}

static void at(uint16_t op, void (*trigger)(void)) {
    world.trigger_op = op;
    world.trigger = trigger;
}

static void change_k(void) {
    fake_put(&h->fake, "k");
}

// ---------------------------------------------------------------- forms

static void small_tasks_are_one_request_and_allocate_nothing(void **state) {
    static char names[WIRE_TXN_MAX][3];
    struct conclave_step many[WIRE_TXN_MAX];
    for (uint32_t i = 0; i < WIRE_TXN_MAX; i++) {
        (void)snprintf(names[i], sizeof names[i], "%02u", i);
        many[i] = (struct conclave_step){CONCLAVE_DO_PUT, .name = names[i], .name_length = 2};
    }
    assert_int_equal(write_one(STEPS(PUT("k", 900, .ttl_ms = 60000))), WIRE_OK);
    uint64_t sent = counted(ENGINE_COUNT_REQUESTS_SENT);
    assert_int_equal(get("k"), WIRE_OK);
    assert_true(told.has_value);
    assert_int_equal(get("missing"), WIRE_NOT_FOUND);
    assert_int_equal(transact(many, WIRE_TXN_MAX), WIRE_OK);
    assert_int_equal(told.result.count, WIRE_TXN_MAX);
    assert_int_equal(transact(STEPS(STEP(IF_VERSION, "k"), STEP(DO_GET, "k", ELSE))), WIRE_OK);
    assert_true(told.has_value && told.last.value_length == 900);
    assert_int_equal(transact(STEPS(STEP(IF_VERSION, "j"), PUT("j", 1))), WIRE_OK);
    assert_int_equal(h->fake.by_op[WIRE_OP_TXN], 1);
    assert_int_equal(counted(ENGINE_COUNT_REQUESTS_SENT) - sent, 5);
    assert_int_equal(world.allocations, 0);
}

static void a_transaction_without_results_is_one_commit(void **state) {
    static char names[200][4];
    struct conclave_step steps[201] = {STEP(IF_MODIFIED, "001")};
    for (uint32_t i = 0; i < 200; i++) {
        (void)snprintf(names[i], sizeof names[i], "%03u", i);
        steps[i + 1] = (struct conclave_step){CONCLAVE_DO_PUT, .name = names[i], .name_length = 3};
    }
    const struct engine_transaction transaction = {steps, 201, .needs_no_results = true};
    assert_int_equal(await(engine_transact(h->engine, h->now_ns, &transaction, new_task())),
                     WIRE_OK);
    const uint64_t revision = told.result.revision;
    assert_true(told.result.succeeded && told.result.count == 200 && !told.result.results);
    assert_int_equal(await(engine_transact(h->engine, h->now_ns, &transaction, new_task())),
                     WIRE_OK);
    assert_true(!told.result.succeeded && told.result.step == 0);
    assert_int_equal(told.result.revision, revision);
    assert_int_equal(h->fake.by_op[WIRE_OP_READ_RESULTS], 0);
}

static void bad_transactions_are_not_started(void **state) {
    const struct conclave_step bad[][2] = {
        {PUT("k", 1), STEP(IF_VERSION, "k")},
        {PUT("k", 1, ELSE), PUT("j", 1)},
        {STEP(IF_VERSION, "k", ELSE), PUT("k", 1)},
        {STEP(IF_VERSION, "k", .relation = 4), PUT("k", 1)},
        {STEP(IF_LOCK, "k", .token = 5, .relation = CONCLAVE_NOT_EQUAL), PUT("k", 1)},
        {STEP(IF_EXCLUSIVE, "k"), PUT("k", 1)},
        {{CONCLAVE_IF_GRANT}, PUT("k", 1)},
        {PUT("j", 1), PUT("", 1)},
        {PUT("j", 1), PUT("k", 1, .how = CONCLAVE_PUT_SEQUENTIAL)},
        {PUT("j", 1), PUT("k", 1, .lease = 5, .ttl_ms = 5)},
        {PUT("j", 1), STEP(DO_DELETE_PREFIX, "k", .value = "l", .value_length = 1)},
        {PUT("j", 1), {CONCLAVE_DO_DELETE_PREFIX, .name = value, .name_length = 256}},
        {PUT("j", LARGE), {77, CONCLAVE_NAMED("k")}},
    };
    for (uint32_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(start(bad[i], 2, false), WIRE_BAD_REQUEST);
    assert_int_equal(start(bad[0], 0, false), WIRE_BAD_REQUEST);
    assert_int_equal(start(STEPS(PUT("k", WIRE_LARGE_MAX + 1)), false), WIRE_TOO_LARGE);
    harness_run(h, SECOND);
    assert_int_equal(h->sent, 0);
}

// Release 0.8.0 serves such a cluster if its level is held. A weaker fence would be a wrong result.
static void a_level_that_is_too_low_is_named_and_changes_nothing(void **state) {
    const struct conclave_step steps[][2] = {
        {STEP(IF_EXCLUSIVE, "a", .token = 5), PUT("k", 1)},
        {PUT("k", LARGE), STEP(DO_GET, "j")},
    };
    world.level = FEATURE_EXCLUSIVE_GUARD - 1;
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(transact(steps[i], 2), WIRE_UNKNOWN);
        assert_non_null(strstr(told.result.reason, "upgrade"));
        assert_int_equal(get("k"), WIRE_NOT_FOUND);
    }
    assert_int_equal(counted(ENGINE_COUNT_TRANSACTIONS_TOO_NEW), 2);
}

// Guards for missing keys with the longest names, and a put: their steps need three uploads.
static struct conclave_step *long_steps(void) {
    static struct conclave_step steps[CONCLAVE_LONG_STEPS_MAX + 1];
    close_harness(NULL);
    open_with(1, ROOMY, 150000);
    for (uint32_t i = 0; i < CONCLAVE_LONG_STEPS_MAX - 1; i++)
        steps[i] = (struct conclave_step){CONCLAVE_IF_VERSION, .name = value,
                                          .name_length = CONCLAVE_NAME_MAX};
    steps[CONCLAVE_LONG_STEPS_MAX - 1] = steps[CONCLAVE_LONG_STEPS_MAX] =
        (struct conclave_step)PUT("k", LARGE);
    return steps;
}

static void a_long_transaction_runs_once_and_names_its_step(void **state) {
    struct conclave_step *steps = long_steps();
    h->loss = h->duplication = h->reorder = 1;
    assert_int_equal(transact(steps, CONCLAVE_LONG_STEPS_MAX), WIRE_OK);
    assert_true(told.result.succeeded && told.last.version == 1);
    steps[CONCLAVE_LONG_STEPS_MAX - 1].how = CONCLAVE_PUT_CREATE;
    steps[8000].version = 1;
    assert_int_equal(transact(steps, CONCLAVE_LONG_STEPS_MAX), WIRE_OK);
    assert_true(!told.result.succeeded && told.result.step == 8000);
    steps[8000].version = 0;
    steps[CONCLAVE_LONG_STEPS_MAX - 1].lease = 1;
    assert_int_equal(transact(steps, CONCLAVE_LONG_STEPS_MAX), WIRE_NO_LEASE);
    assert_int_equal(told.result.step, CONCLAVE_LONG_STEPS_MAX - 1);
    assert_int_equal(counted(ENGINE_COUNT_UPLOADS_DROPPED), 1 + 3);
}

static void too_long_a_transaction_is_not_sent(void **state) {
    struct conclave_step *steps = long_steps();
    assert_int_equal(start(steps, CONCLAVE_LONG_STEPS_MAX + 1, false), WIRE_BAD_REQUEST);
    for (uint32_t i = 0; i < 4000; i++) steps[i] = (struct conclave_step)PUT("k", 900);
    assert_int_equal(transact(steps, 4000), WIRE_TOO_LARGE);
    assert_non_null(strstr(told.result.reason, "3 MiB"));
    assert_int_equal(h->fake.by_op[WIRE_OP_UPLOAD], 0);
}

static void upgrade(void) {
    world.level = FEATURE_LEVEL_NEWEST;
}

static void fall_behind_for_one_packet(void) {
    world.level = 0;
    at(WIRE_OP_COMMIT, upgrade);
}

static void a_refusal_for_a_level_that_has_fallen_repeats_nothing(void **state) {
    assert_int_equal(write_one(STEPS(PUT("k", 1, .ttl_ms = 60000))), WIRE_OK);
    h->duplication = 100;
    at(WIRE_OP_COMMIT, fall_behind_for_one_packet);
    uint16_t status = write_one(STEPS(PUT("k", 1, .ttl_ms = 60000)));
    assert_int_equal(get("k"), WIRE_OK);
    assert_int_equal(told.key.version, 2);
    assert_int_equal(status, WIRE_UNKNOWN);
}

static void spare_calls_pass_the_operations_of_the_caller(void **state) {
    static struct outcome renewals[ENGINE_SPARE_CALLS];
    const uint64_t leases[WIRE_VALUE_MAX / sizeof(uint64_t)] = {harness_must_grant(h)};
    const struct engine_call put = {WIRE_OP_PUT, .name = "k", .name_length = 1, .value = value,
                                    .value_length = 900};
    const struct engine_call renewal = {WIRE_OP_KEEPALIVE_MANY, .urgent = true, .spare = true,
                                        .value = leases, .value_length = sizeof leases};
    while (engine_start(h->engine, h->now_ns, &put, NULL, NULL) == WIRE_OK) continue;
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < ENGINE_SPARE_CALLS; i++) {
            renewals[i] = (struct outcome){.harness = h};
            assert_int_equal(
                engine_start(h->engine, h->now_ns, &renewal, outcome_done, &renewals[i]), WIRE_OK);
        }
        assert_int_equal(engine_start(h->engine, h->now_ns, &renewal, NULL, NULL), ENGINE_LIMIT);
        for (uint32_t i = 0; i < ENGINE_SPARE_CALLS; i++) {
            assert_true(harness_until(h, &renewals[i].told, SECOND));
            assert_int_equal(renewals[i].result.renewed, 1);
        }
    }
}

// ---------------------------------------------------------------- commits without results

static void a_key_that_changes_after_its_test_is_tested_again(void **state) {
    world.room = CRAMPED;
    assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
    at(WIRE_OP_COMMIT, change_k);
    assert_int_equal(
        transact(STEPS(STEP(IF_VERSION, "k", .relation = CONCLAVE_GREATER),
                       STEP(IF_VALUE, "k", .value = value, .value_length = LARGE), PUT("j", 1))),
        WIRE_OK);
    assert_false(told.result.succeeded);
    assert_int_equal(told.result.step, 1);
    assert_int_equal(counted(ENGINE_COUNT_TRANSACTIONS_REPEATED), 1);
    assert_int_equal(get("j"), WIRE_NOT_FOUND);
}

static void change_k_for_ever(void) {
    change_k();
    at(WIRE_OP_COMMIT, change_k_for_ever);
}

static void all_requests_of_a_task_share_one_timeout(void **state) {
    world.room = CRAMPED;
    uint64_t began_ns = h->now_ns;
    h->latency_ns = 100 * MS;
    at(WIRE_OP_COMMIT, change_k_for_ever);
    uint16_t status =
        transact(STEPS(STEP(IF_VERSION, "k", .relation = CONCLAVE_LESS, .version = 99),
                       PUT("j", 1, .ttl_ms = 60000)));
    assert_true(status == WIRE_BUSY || status == WIRE_UNKNOWN);
    assert_int_equal(told.when_ns - began_ns, harness_options().timeout_ns);
}

static void a_bad_network_changes_no_result(void **state) {
    for (uint64_t seed = 10; seed < 30; seed++) {
        reopen(seed, seed % 2 ? ROOMY : CRAMPED);
        h->loss = h->duplication = 10;
        h->reorder = 30;
        assert_int_equal(write_one(STEPS(PUT("k", LARGE, .how = CONCLAVE_PUT_CREATE))), WIRE_OK);
        assert_int_equal(start(STEPS(STEP(IF_VALUE, "k", .value = value, .value_length = LARGE),
                                     PUT("k", LARGE - 1, .how = CONCLAVE_PUT_REPLACE)),
                               false),
                         WIRE_OK);
        harness_run(h, seed * MS / 4);
        h->fake.leader = (uint32_t)(seed % FAKE_NODES);
        assert_true(harness_until(h, &told.done, 30 * SECOND));
        assert_true(told.result.succeeded);
        world.room = ROOMY;
        assert_int_equal(transact(STEPS(STEP(DO_GET, "k"))), WIRE_OK);
        assert_true(told.has_value && told.last.value_length == LARGE - 1);
        assert_int_equal(told.last.version, 2);
    }
}

static void fill_pieces(void) {
    fake_fill_pieces(&h->fake);
}

static void replace_k_and_fill_pieces(void) {
    change_k();
    fill_pieces();
}

static void a_removed_value_is_returned_although_the_table_fills(void **state) {
    assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
    at(WIRE_OP_READ_PART, fill_pieces);
    assert_int_equal(transact(STEPS(STEP(DO_GET, "k"), STEP(DO_DELETE, "k"))), WIRE_OK);
    assert_true(told.has_value && world.trigger_op == 0);
    assert_int_equal(counted(ENGINE_COUNT_RESULTS_LOST), 0);
    assert_int_equal(write_one(STEPS(PUT("j", 900))), WIRE_OK); // it has given the room back
}

static void a_transaction_that_only_reads_runs_again_if_its_value_is_gone(void **state) {
    assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
    at(WIRE_OP_READ_PART, replace_k_and_fill_pieces);
    uint16_t status = transact(STEPS(STEP(DO_GET, "k")));
    assert_int_equal(counted(ENGINE_COUNT_TRANSACTIONS_REPEATED), 1);
    assert_true(status == WIRE_FULL || (told.last.status == CONCLAVE_OK && told.last.version == 2));
}

static void the_timeout_does_not_cost_a_transaction_its_results(void **state) {
    assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
    world.stalled_op = WIRE_OP_COMMIT;
    assert_int_equal(start(STEPS(STEP(DO_GET, "k"), STEP(DO_DELETE, "k")), false), WIRE_OK);
    harness_run(h, 3 * SECOND);
    world.stalled_op = WIRE_OP_READ_PART;
    harness_run(h, 3 * SECOND);
    world.stalled_op = 0;
    assert_int_equal(await(WIRE_OK), WIRE_OK);
    assert_true(told.has_value && counted(ENGINE_COUNT_RESULTS_LOST) == 0);
}

static void a_removed_value_is_fetched_for_as_long_as_it_is_pinned(void **state) {
    for (uint32_t late = 0; late < 2; late++) {
        assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
        world.stalled_op = WIRE_OP_READ_PART;
        assert_int_equal(start(STEPS(STEP(DO_GET, "k"), STEP(DO_DELETE, "k")), false), WIRE_OK);
        harness_run(h, (WIRE_UPLOAD_IDLE_MS - 2000) * MS);
        assert_false(told.done);
        harness_run(h, late * 3 * SECOND);
        world.stalled_op = 0;
        harness_run(h, 1500 * MS);
        assert_true(told.done && told.result.status == CONCLAVE_OK && told.has_value);
        assert_int_equal(counted(ENGINE_COUNT_RESULTS_LOST), late);
    }
}

// The transaction takes the large values "a" and "b". With `longer`, its results are stored.
static void start_taking(bool longer) {
    assert_int_equal(write_one(STEPS(PUT("a", LARGE))), WIRE_OK);
    assert_int_equal(write_one(STEPS(PUT("b", LARGE))), WIRE_OK);
    assert_int_equal(write_one(STEPS(PUT("c", longer ? 1000 : 1))), WIRE_OK);
    h->fake.by_op[WIRE_OP_UPLOAD] = 0;
    assert_int_equal(start(STEPS(STEP(DO_GET, "a"), STEP(DO_GET, "c"), STEP(DO_GET, "b"),
                                 STEP(DO_DELETE, "a"), STEP(DO_DELETE, "b")),
                           false),
                     WIRE_OK);
}

static void give_up_now(void) {
    engine_give_up_task((void *)told.memory);
}

static void a_cancelled_transaction_ends_each_of_its_pins_once(void **state) {
    const uint16_t moments[] = {WIRE_OP_COMMIT, WIRE_OP_READ_RESULTS, WIRE_OP_READ_PART};
    for (uint32_t i = 0; i < 6; i++) {
        bool longer = i % 2;
        if (moments[i / 2] == WIRE_OP_READ_RESULTS && !longer) continue;
        reopen(1, ROOMY);
        start_taking(longer);
        at(moments[i / 2], give_up_now);
        harness_run(h, SECOND);
        assert_true(told.done && world.trigger_op == 0);
        assert_int_equal(h->fake.by_op[WIRE_OP_UPLOAD], 2 + longer);
        struct wire_fill fills[WIRE_FILLS];
        machine_fills(h->fake.machine, fills);
        assert_in_range(fills[WIRE_FILL_PIECES].used, 0, LARGE / 60 - 1); // neither "a" nor "b"
        assert_int_equal(world.blocks, 0);
    }
}

// It would end the pin of another reader.
static void a_cancelled_transaction_that_only_reads_unpins_nothing(void **state) {
    assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
    h->fake.by_op[WIRE_OP_UPLOAD] = 0;
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(start(STEPS(STEP(DO_GET, "k"), STEP(DO_GET, "j")), false), WIRE_OK);
        at(i == 0 ? WIRE_OP_COMMIT : WIRE_OP_READ_PART, give_up_now);
        harness_run(h, SECOND);
        assert_true(told.done && h->fake.by_op[WIRE_OP_UPLOAD] == 0);
    }
}

static void closing_frees_what_waits_to_be_unpinned(void **state) {
    start_taking(false);
    world.stalled_op = WIRE_OP_UPLOAD;
    at(WIRE_OP_READ_PART, give_up_now);
    harness_run(h, SECOND);
    assert_int_equal(world.blocks, 2); // close_harness() checks that they are freed
}

static void a_conflict_never_names_the_wanted_version(void **state) {
    change_k();
    at(WIRE_OP_GET, change_k);
    assert_int_equal(write_one(STEPS(STEP(IF_VERSION, "k", .version = 2), PUT("k", LARGE))),
                     WIRE_OK);
    assert_int_equal(told.result.version, 3);
}

static void the_version_of_a_later_write_is_not_reported(void **state) {
    world.room = CRAMPED;
    at(WIRE_OP_SCAN, change_k);
    assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
    assert_int_equal(told.result.version, 0);
}

// ---------------------------------------------------------------- results

static void stall_results(void) {
    world.stalled_op = WIRE_OP_READ_RESULTS;
}

static void long_results_are_dropped_and_their_loss_repeats_nothing(void **state) {
    assert_int_equal(write_one(STEPS(PUT("k", 1000))), WIRE_OK);
    for (uint32_t lost = 0; lost < 2; lost++) {
        uint64_t uploads = h->fake.by_op[WIRE_OP_UPLOAD];
        if (lost) at(WIRE_OP_COMMIT, stall_results);
        assert_int_equal(
            transact(STEPS(STEP(DO_ADD, "n", .addend = 1), STEP(DO_GET, "k"), STEP(DO_GET, "k"))),
            WIRE_OK);
        assert_true(told.result.succeeded && told.has_value);
        assert_int_equal(told.last.status, lost ? CONCLAVE_UNKNOWN : CONCLAVE_OK);
        assert_int_equal(h->fake.by_op[WIRE_OP_UPLOAD] - uploads, !lost);
    }
    assert_int_equal(get("n"), WIRE_OK);
    assert_int_equal(told.key.version, 2);
}

static void a_full_cluster_still_deletes(void **state) {
    close_harness(NULL);
    open_with(4, ROOMY, 1024);
    struct outcome outcome = {0};
    char name[8];
    struct engine_call put = {.op = WIRE_OP_PUT, .name = name, .name_length = 4, .value = value};
    change_k();
    for (uint32_t i = 0; outcome.result.status == WIRE_OK || put.value_length > 1; i++) {
        if (i == 0 || outcome.result.status != WIRE_OK) put.value_length = i == 0 ? 1024 : 1;
        (void)snprintf(name, sizeof name, "f%03u", i % 1000);
        outcome = (struct outcome){0};
        assert_int_equal(engine_start(h->engine, h->now_ns, &put, outcome_done, &outcome), WIRE_OK);
        assert_true(harness_until(h, &outcome.told, SECOND));
    }
    assert_int_equal(transact(STEPS(STEP(DO_DELETE, "k"))), WIRE_OK);
    assert_int_equal(transact(STEPS(STEP(DO_DELETE_PREFIX, "f"))), WIRE_OK);
    assert_true(told.last.sum > 50 && (uint64_t)told.last.sum == told.result.count);
    assert_int_equal(counted(ENGINE_COUNT_RESULTS_OMITTED), 2);
}

static void each_lack_of_memory_is_reported(void **state) {
    for (enum room room = ROOMY; room <= CRAMPED; room++) {
        for (uint32_t failing = 1; failing < 6; failing++) {
            reopen(5, room);
            assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
            world.failing_allocation = world.allocations + failing;
            uint16_t status = transact(
                STEPS(STEP(IF_VALUE, "k", .value = value, .value_length = LARGE), PUT("j", LARGE)));
            assert_true(status == CONCLAVE_SYSTEM || (status == WIRE_OK && told.result.succeeded));
            world.room = ROOMY;
            assert_int_equal(transact(STEPS(STEP(DO_GET, "k"))), WIRE_OK);
            assert_true(told.has_value);
            assert_int_equal(told.last.status == CONCLAVE_OK, told.last.value_length == LARGE);
            world.failing_allocation = 0;
            assert_int_equal(get("j"), status == WIRE_OK ? WIRE_OK : WIRE_NOT_FOUND);
        }
    }
}

static void delete_a(void) {
    const struct engine_call call = {.op = WIRE_OP_DELETE, .name = "a", .name_length = 1};
    assert_int_equal(engine_start(h->engine, h->now_ns, &call, NULL, NULL), WIRE_OK);
    world.stalled_op = WIRE_OP_SCAN;
}

static void a_page_goes_on_behind_a_large_key_that_is_deleted(void **state) {
    assert_int_equal(transact(STEPS(PUT("a", LARGE), PUT("b", LARGE), PUT("c", 1))), WIRE_OK);
    world.level = FEATURE_LISTS - 1;
    at(WIRE_OP_SCAN, delete_a);
    assert_int_equal(engine_list(h->engine, h->now_ns, WIRE_LISTING_KEYS,
                                 &(struct conclave_list_options){0}, new_task()),
                     WIRE_OK);
    harness_run(h, 100 * MS);
    world.stalled_op = 0;
    assert_int_equal(await(WIRE_OK), WIRE_OK);
    assert_string_equal(told.name, "b");
    assert_true(told.has_value && told.result.more && told.result.count == 2);
}

static uint16_t list(struct conclave_list_options options) {
    return await(engine_list(h->engine, h->now_ns, WIRE_LISTING_KEYS, &options, new_task()));
}

static void a_short_list_is_one_request_and_allocates_nothing(void **state) {
    assert_int_equal(transact(STEPS(PUT("a", 7), PUT("b", 8), PUT("c", 9))), WIRE_OK);
    uint64_t sent = counted(ENGINE_COUNT_REQUESTS_SENT);
    assert_int_equal(list((struct conclave_list_options){.after = "a", .after_length = 1}),
                     WIRE_OK);
    assert_string_equal(told.name, "b");
    assert_true(told.has_value && told.result.listed == 2 && told.result.count == 3);
    assert_int_equal(counted(ENGINE_COUNT_REQUESTS_SENT) - sent, 1);
    assert_int_equal(world.allocations, 0);
}

static void only_the_first_page_tries_a_level_that_is_missing(void **state) {
    const struct conclave_list_options rest = {.after = "a", .after_length = 1};
    assert_int_equal(transact(STEPS(PUT("a", 900), PUT("b", 900), PUT("c", 900))), WIRE_OK);
    uint64_t sent = counted(ENGINE_COUNT_REQUESTS_SENT);
    world.level = FEATURE_LISTS - 1;
    assert_true(list((struct conclave_list_options){}) == WIRE_OK && told.result.more);
    assert_true(list(rest) == WIRE_OK && told.result.listed == 1);
    assert_int_equal(counted(ENGINE_COUNT_REQUESTS_SENT) - sent, 3);
    assert_null(engine_problem(h->engine));
    upgrade();
    harness_run(h, 2 * SECOND);
    assert_true(list(rest) == WIRE_OK && told.result.listed == 2);
}

static void a_list_without_memory_says_so(void **state) {
    assert_int_equal(transact(STEPS(PUT("a", LARGE), PUT("b", LARGE))), WIRE_OK);
    world.failing_allocation = world.allocations + 1;
    assert_int_equal(list((struct conclave_list_options){}), ENGINE_SYSTEM);
    assert_true(list((struct conclave_list_options){}) == WIRE_OK && told.has_value);
}

static bool forget_lists(struct fake_cluster *fake, uint32_t node,
                         const struct wire_request *request, struct wire_reply *reply) {
    if (request->op != WIRE_OP_READ_LIST || request->first_part + request->count == 0) return false;
    reply->status = WIRE_COMPACTED;
    return true;
}

static void a_list_that_never_gets_further_ends(void **state) {
    assert_int_equal(transact(STEPS(PUT("a", LARGE))), WIRE_OK);
    h->fake.before = forget_lists;
    uint16_t status = list((struct conclave_list_options){});
    assert_true(status == WIRE_BUSY || status == ENGINE_TIMEOUT);
    assert_true(counted(ENGINE_COUNT_READS_REPEATED) > 1);
}

// ---------------------------------------------------------------- fences

static struct conclave_grant acquire(uint64_t lease, uint8_t mode, uint64_t keep_ns) {
    struct outcome outcome = {0};
    const struct engine_acquire_options options = {.mode = mode,
                                                   .name = "a",
                                                   .name_length = 1,
                                                   .lease = lease,
                                                   .wait_ms = WIRE_WAIT_FOREVER,
                                                   .keep_ns = keep_ns,
                                                   .user = &(struct engine_user){0}};
    assert_int_equal(engine_acquire(h->engine, h->now_ns, &options, outcome_done, &outcome),
                     WIRE_OK);
    assert_true(harness_until(h, &outcome.told, 30 * SECOND));
    assert_int_equal(outcome.result.status, WIRE_OK);
    return (struct conclave_grant){.id = outcome.result.hold, .token = outcome.result.token};
}

static void release_grant(struct conclave_grant grant) {
    assert_int_equal(engine_hold_release(h->engine, h->now_ns, grant.id, NULL, NULL), WIRE_OK);
}

static void a_write_under_an_exclusive_grant_does_not_follow_its_downgrade(void **state) {
    for (uint32_t way = 0; way < 4; way++) {
        reopen(6, ROOMY);
        const struct conclave_grant grant = acquire(harness_keep(h, 60000), WIRE_MODE_EXCLUSIVE, 0);
        struct conclave_step steps[] = {{CONCLAVE_IF_GRANT, .grant = &grant},
                                        PUT("k", way < 2 ? 1 : LARGE)};
        if (way % 2) steps[0] = (struct conclave_step)STEP(IF_LOCK, "a", .token = grant.token);
        world.stalled_op = way < 2 ? WIRE_OP_TXN : WIRE_OP_COMMIT;
        assert_int_equal(start(steps, 2, true), WIRE_OK);
        const struct engine_convert_options down = {.hold = grant.id, .mode = WIRE_MODE_SHARED};
        struct outcome converted = {0};
        assert_int_equal(engine_convert(h->engine, h->now_ns, &down, outcome_done, &converted),
                         WIRE_OK);
        assert_true(harness_until(h, &converted.told, SECOND));
        world.stalled_op = 0;
        assert_int_equal(await(WIRE_OK), WIRE_STALE_TOKEN);
        assert_string_equal(told.name, "a");
        assert_int_equal(write_one(steps, 2), WIRE_OK); // under a shared grant
        assert_int_equal(told.result.version, 1);
    }
}

static void a_kept_lock_goes_back_if_its_use_ends_during_a_task(void **state) {
    static const uint16_t stalls[] = {WIRE_OP_UPLOAD, WIRE_OP_GET, WIRE_OP_COMMIT};
    for (uint32_t way = 0; way < 4; way++) {
        reopen(7, way == 0 ? ROOMY : CRAMPED);
        uint64_t lease = harness_keep(h, 60000);
        struct conclave_grant grant = acquire(lease, WIRE_MODE_EXCLUSIVE, UINT64_MAX);
        const struct conclave_step steps[] = {
            {CONCLAVE_IF_GRANT, .grant = &grant},
            STEP(IF_VERSION, "k", .relation = CONCLAVE_LESS, .version = 9),
            PUT("k", LARGE)};
        world.stalled_op = stalls[way < 3 ? way : 2];
        assert_int_equal(start(steps, 3, false), WIRE_OK);
        harness_run(h, 100 * MS);
        if (way == 3) engine_give_up_task((void *)told.memory);
        release_grant(grant);
        assert_true(acquire(lease, WIRE_MODE_EXCLUSIVE, UINT64_MAX).token > grant.token);
        world.stalled_op = 0;
        assert_true(harness_until(h, &told.done, 10 * SECOND));
        assert_int_equal(told.result.status, way < 3 ? WIRE_OK : WIRE_UNKNOWN);
        assert_int_equal(get("k"), WIRE_NOT_FOUND);
    }
}

static void a_use_that_has_ended_never_holds_although_its_lock_is_kept(void **state) {
    uint64_t lease = harness_keep(h, 60000);
    const struct conclave_grant first = acquire(lease, WIRE_MODE_EXCLUSIVE, UINT64_MAX);
    const struct conclave_step fence = {CONCLAVE_IF_GRANT, .grant = &first};
    assert_int_equal(write_one(STEPS(fence, PUT("j", 1))), WIRE_OK);
    release_grant(first);
    assert_int_equal(write_one(STEPS(STEP(IF_LOCK, "a", .token = first.token), PUT("k", 1))),
                     WIRE_STALE_TOKEN);
    assert_int_equal(acquire(lease, WIRE_MODE_EXCLUSIVE, UINT64_MAX).token, first.token);
    assert_int_equal(write_one(STEPS(fence, PUT("k", 1))), WIRE_STALE_TOKEN);
    assert_int_equal(transact(STEPS(STEP(IF_VERSION, "k"), fence, PUT("k", 1),
                                    STEP(DO_ADD, "n", ELSE, .addend = 4))),
                     WIRE_OK);
    assert_false(told.result.succeeded);
    assert_true(told.result.step == 1 && told.result.listed == 1 && told.last.sum == 4);
    assert_int_equal(get("k"), WIRE_NOT_FOUND);
}

static void readers_of_a_kept_exclusive_lock_do_not_hold_it_exclusively(void **state) {
    uint64_t lease = harness_keep(h, 60000);
    const struct conclave_grant writer = acquire(lease, WIRE_MODE_EXCLUSIVE, UINT64_MAX);
    const struct conclave_step fence = STEP(IF_EXCLUSIVE, "a", .token = writer.token);
    release_grant(writer);
    const struct conclave_grant reader = acquire(lease, WIRE_MODE_SHARED, UINT64_MAX);
    assert_int_equal(reader.token, writer.token);
    assert_int_equal(write_one(STEPS(fence, PUT("k", 1))), WIRE_STALE_TOKEN);
    assert_string_equal(told.name, "a");
    release_grant(reader);
    assert_int_equal(acquire(lease, WIRE_MODE_EXCLUSIVE, UINT64_MAX).token, writer.token);
    assert_int_equal(write_one(STEPS(fence, PUT("k", 1))), WIRE_OK);
    assert_int_equal(told.result.version, 1);
}

// ---------------------------------------------------------------- early ends

static void a_task_sends_no_change_after_a_fork_or_when_it_is_given_up(void **state) {
    for (uint32_t way = 0; way < 2; way++) {
        reopen(8, ROOMY);
        assert_int_equal(start(STEPS(PUT("k", 1, .ttl_ms = 60000)), true), WIRE_OK);
        if (way == 0) engine_forked(h->engine, h->now_ns, 77);
        if (way == 1) engine_give_up_task((void *)told.memory);
        assert_int_equal(way == 0 ? await(WIRE_OK) : told.result.status,
                         way == 0 ? WIRE_UNKNOWN : WIRE_CANCELLED);
        harness_run(h, SECOND);
        assert_int_equal(h->fake.by_op[WIRE_OP_COMMIT], 0);
    }
}

static void a_task_ends_with_its_engine_at_any_moment(void **state) {
    for (uint32_t ms = 0; ms < 24; ms++) {
        reopen(9, ROOMY);
        assert_int_equal(write_one(STEPS(PUT("k", LARGE))), WIRE_OK);
        assert_int_equal(start(STEPS(STEP(IF_VERSION, "j", .version = 1), STEP(IF_VERSION, "i"),
                                     STEP(DO_GET, "k", ELSE), STEP(DO_GET, "k", ELSE)),
                               false),
                         WIRE_OK);
        harness_run(h, ms * MS);
        engine_close(h->engine);
        assert_true(told.done);
    }
}

SUITE(client_tasks) {
    const struct CMUnitTest tests[] = {
        TEST(small_tasks_are_one_request_and_allocate_nothing),
        TEST(a_transaction_without_results_is_one_commit),
        TEST(a_removed_value_is_returned_although_the_table_fills),
        TEST(a_transaction_that_only_reads_runs_again_if_its_value_is_gone),
        TEST(the_timeout_does_not_cost_a_transaction_its_results),
        TEST(bad_transactions_are_not_started),
        TEST(a_level_that_is_too_low_is_named_and_changes_nothing),
        TEST(a_long_transaction_runs_once_and_names_its_step),
        TEST(too_long_a_transaction_is_not_sent),
        TEST(a_refusal_for_a_level_that_has_fallen_repeats_nothing),
        TEST(spare_calls_pass_the_operations_of_the_caller),
        TEST(a_key_that_changes_after_its_test_is_tested_again),
        TEST(all_requests_of_a_task_share_one_timeout),
        TEST(a_bad_network_changes_no_result),
        TEST(a_removed_value_is_fetched_for_as_long_as_it_is_pinned),
        TEST(a_cancelled_transaction_ends_each_of_its_pins_once),
        TEST(a_cancelled_transaction_that_only_reads_unpins_nothing),
        TEST(closing_frees_what_waits_to_be_unpinned),
        TEST(a_conflict_never_names_the_wanted_version),
        TEST(the_version_of_a_later_write_is_not_reported),
        TEST(long_results_are_dropped_and_their_loss_repeats_nothing),
        TEST(a_full_cluster_still_deletes),
        TEST(each_lack_of_memory_is_reported),
        TEST(a_short_list_is_one_request_and_allocates_nothing),
        TEST(only_the_first_page_tries_a_level_that_is_missing),
        TEST(a_list_without_memory_says_so),
        TEST(a_list_that_never_gets_further_ends),
        TEST(a_page_goes_on_behind_a_large_key_that_is_deleted),
        TEST(a_write_under_an_exclusive_grant_does_not_follow_its_downgrade),
        TEST(a_kept_lock_goes_back_if_its_use_ends_during_a_task),
        TEST(a_use_that_has_ended_never_holds_although_its_lock_is_kept),
        TEST(readers_of_a_kept_exclusive_lock_do_not_hold_it_exclusively),
        TEST(a_task_sends_no_change_after_a_fork_or_when_it_is_given_up),
        TEST(a_task_ends_with_its_engine_at_any_moment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
