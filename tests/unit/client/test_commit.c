// Commits with uploads, and fetches of large values, on a network that loses and reorders their parts.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/capacity.h"
#include "feed.h"
#include "harness.h"
#include "operations.h"
#include "suite.h"

#define BYTES (40u * WIRE_VALUE_MAX + 7)

static uint8_t value[WIRE_LARGE_MAX], buffer[WIRE_LARGE_MAX];

static struct harness *open_roomy(uint64_t seed, uint32_t pieces) {
    struct harness *h = harness_open(seed);
    h->fake.limits = (struct machine_limits){.keys = 2048, .pieces = pieces};
    fake_open(&h->fake, 100);
    for (uint32_t i = 0; i < sizeof value; i++) value[i] = (uint8_t)(i * 31 + i / 1021 + seed);
    return h;
}

static struct conclave_step put(const char *name, size_t length) {
    return (struct conclave_step){.kind = CONCLAVE_DO_PUT,
                                  .name = name,
                                  .name_length = strlen(name),
                                  .value = value,
                                  .value_length = length};
}

// As a gateway does. The result has the numbers of a commit.
static void on_task_done(void *context, struct conclave_result *result, uint16_t detail) {
    bool is_refused = result->status == CONCLAVE_OK && !result->succeeded;
    struct engine_result numbers = {.status = is_refused ? WIRE_CONFLICT : (uint16_t)result->status,
                                    .detail = detail};
    numbers.revision = result->revision;
    numbers.total = numbers.status == WIRE_OK ? result->count : result->step;
    outcome_done(context, &numbers);
}

static struct key_task *newest_task;

static uint16_t try_start(struct harness *h, const struct conclave_step *steps, uint32_t count,
                          struct outcome *outcome) {
    static _Alignas(8) char memory[128][8192];
    static uint32_t started;
    assert_true(engine_task_bytes() <= sizeof *memory);
    newest_task = (void *)memory[started++ % 128];
    *outcome = (struct outcome){.harness = h};
    const struct engine_transaction transaction = {steps, count, .needs_no_results = true};
    return engine_transact(h->engine, h->now_ns, &transaction,
                           &(struct engine_task){newest_task, on_task_done, outcome});
}

static void start(struct harness *h, const struct conclave_step *steps, uint32_t count,
                  struct outcome *outcome) {
    assert_int_equal(try_start(h, steps, count, outcome), WIRE_OK);
}

static uint16_t finish(struct harness *h, struct outcome *outcome) {
    assert_true(harness_until(h, &outcome->told, 10 * SECOND));
    return outcome->result.status;
}

static struct engine_result commit(struct harness *h, const struct conclave_step *steps,
                                   uint32_t count) {
    struct outcome outcome;
    start(h, steps, count, &outcome);
    (void)finish(h, &outcome);
    return outcome.result;
}

struct found {
    struct wire_key key;
    struct wire_large large;
};

// From the state machine, without the engine. Version 0: there is no such key.
static struct found find(struct harness *h, const char *name) {
    struct {
        struct wire_request request;
        char name[WIRE_NAME_MAX];
    } scan = {{.op = WIRE_OP_SCAN, .count = 1, .name_length = (uint8_t)strlen(name)}};
    memcpy(scan.name, name, strlen(name));
    _Alignas(8) uint8_t answer[WIRE_ANSWER_MAX];
    struct machine_reply reply;
    struct found found = {0};
    if (machine_query(h->fake.machine, h->now_ns, &scan.request, &reply, answer) == 0) return found;
    memcpy(&found.key, answer, sizeof found.key);
    memcpy(&found.large, answer + sizeof found.key + found.key.name_length, sizeof found.large);
    return found;
}

static uint16_t fetch(struct harness *h, const char *name, struct wire_large large) {
    struct outcome outcome = {0};
    memset(buffer, 0, large.length);
    assert_int_equal(engine_fetch(h->engine, h->now_ns, name, (uint32_t)strlen(name), large, buffer,
                                  outcome_done, &outcome),
                     WIRE_OK);
    return finish(h, &outcome);
}

static void expect_written_once(struct harness *h, const char *name, uint32_t length) {
    struct found found = find(h, name);
    assert_int_equal(found.key.version, 1);
    assert_int_equal(found.large.length, length);
    assert_int_equal(fetch(h, name, found.large), WIRE_OK);
    assert_memory_equal(buffer, value, length);
}

static uint64_t counted(const struct harness *h, enum engine_counter counter) {
    return engine_counter(h->engine, counter);
}

// ---------------------------------------------------------------- sizes

static void only_what_does_not_fit_is_uploaded(void **state) {
    struct harness *h = open_roomy(1, 65536);
    const uint32_t fits = WIRE_VALUE_MAX - sizeof(struct wire_step) - 1;
    const struct {
        uint32_t length, parts;
    } cases[] = {{0, 0}, {fits, 0}, {fits + 1, 1}, {WIRE_VALUE_MAX, 1}, {WIRE_VALUE_MAX + 1, 2}};
    for (uint32_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct conclave_step step = put("k", cases[i].length);
        uint64_t before = h->fake.by_op[WIRE_OP_UPLOAD];
        assert_int_equal(commit(h, &step, 1).total, 1);
        assert_int_equal(h->fake.by_op[WIRE_OP_UPLOAD] - before, cases[i].parts);
        assert_int_equal(find(h, "k").key.form, cases[i].parts > 1 ? WIRE_FORM_LARGE : 0);
    }
    assert_int_equal(h->fake.by_op[WIRE_OP_COMMIT], sizeof cases / sizeof *cases);
    struct conclave_step longest = put("longest", WIRE_LARGE_MAX);
    assert_int_equal(commit(h, &longest, 1).status, WIRE_OK);
    expect_written_once(h, "longest", WIRE_LARGE_MAX);
    harness_close(h);
}

static void a_long_commit_has_one_revision_and_names_the_refused_step(void **state) {
    static char names[WIRE_STEPS_MAX][8];
    static struct conclave_step steps[WIRE_STEPS_MAX];
    struct harness *h = open_roomy(2, 65536);
    for (uint32_t i = 0; i < WIRE_STEPS_MAX; i++) {
        (void)snprintf(names[i], sizeof names[i], "k%04u", i);
        steps[i] = put(names[i], i < 500 ? 0 : i % 100 ? 20 : 3000);
        if (i < 500) steps[i].kind = CONCLAVE_IF_VERSION;
    }
    steps[321].version = 9;
    struct engine_result result = commit(h, steps, WIRE_STEPS_MAX);
    assert_int_equal(result.status, WIRE_CONFLICT);
    assert_int_equal(result.blocking, 321);
    assert_int_equal(counted(h, ENGINE_COUNT_UPLOADS_DROPPED), 6);
    steps[321].version = 0;
    result = commit(h, steps, WIRE_STEPS_MAX);
    assert_int_equal(result.total, WIRE_STEPS_MAX - 500);
    assert_int_equal(find(h, "k0500").key.modified, result.revision);
    assert_int_equal(find(h, "k1023").key.modified, result.revision);
    expect_written_once(h, "k0700", 3000);
    harness_close(h);
}

static void bad_steps_are_not_started(void **state) {
    struct harness *h = harness_open(3);
    const struct conclave_step guard = {.kind = CONCLAVE_IF_VERSION, .name = "k", .name_length = 1};
    struct conclave_step bad[][2] = {{put("k", 990), guard}, {guard, put("", 1)},
                                     {guard, put("k", 1)},   {guard, put("k", 1)},
                                     {guard, put("k", 1)},   {guard, guard}};
    bad[2][1].tag = CONCLAVE_TAG_MAX + 1;
    bad[3][1].name_length = WIRE_NAME_MAX + 2;
    bad[4][1].value = NULL;
    bad[5][1].kind = 0;
    for (uint32_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(try_start(h, bad[i], 2, &(struct outcome){}), WIRE_BAD_REQUEST);
    struct conclave_step huge = put("k", WIRE_LARGE_MAX + 1);
    assert_int_equal(try_start(h, &huge, 1, &(struct outcome){}), WIRE_TOO_LARGE);
    assert_int_equal(try_start(h, &guard, 0, &(struct outcome){}), WIRE_BAD_REQUEST);
    harness_close(h);
}

// ---------------------------------------------------------------- faults

static void a_bad_network_and_new_leaders_change_no_value(void **state) {
    uint64_t repeated = 0;
    for (uint64_t seed = 10; seed < 30; seed++) {
        struct harness *h = open_roomy(seed, 4096);
        h->loss = h->duplication = 10;
        h->reorder = 30;
        const struct conclave_step steps[] = {put("a", BYTES), put("b", 900), put("c", 2000)};
        struct outcome outcome;
        start(h, steps, 3, &outcome);
        harness_run(h, seed * MS);
        h->fake.leader = (uint32_t)(seed % FAKE_NODES);
        assert_int_equal(finish(h, &outcome), WIRE_OK);
        expect_written_once(h, "a", BYTES);
        expect_written_once(h, "c", 2000);
        assert_int_equal(counted(h, ENGINE_COUNT_UPLOADS_REPEATED), 0);
        repeated += counted(h, ENGINE_COUNT_COMMITS_REPEATED);
        harness_close(h);
    }
    assert_true(repeated > 0);
}

static uint32_t to_swallow;
static bool swallow_first_parts(struct fake_cluster *fake, uint32_t node,
                                const struct wire_request *request, struct wire_reply *reply) {
    bool swallows = request->op == WIRE_OP_UPLOAD && request->mode == WIRE_UPLOAD_VALUE &&
                    request->count == 0 && node == fake->leader && to_swallow > 0;
    to_swallow -= swallows;
    return swallows;
}

static void an_upload_that_is_gone_is_sent_again_a_few_times(void **state) {
    struct harness *h = open_roomy(4, 4096);
    struct conclave_step step = put("k", 3000);
    h->fake.before = swallow_first_parts;
    to_swallow = UINT32_MAX;
    assert_int_equal(commit(h, &step, 1).status, WIRE_BUSY);
    assert_int_equal(h->fake.by_op[WIRE_OP_COMMIT], 4);
    to_swallow = 1;
    assert_int_equal(commit(h, &step, 1).status, WIRE_OK);
    expect_written_once(h, "k", 3000);
    harness_close(h);
}

static void a_full_table_is_reported_and_the_upload_is_dropped(void **state) {
    struct harness *h = open_roomy(5, 512);
    const struct conclave_step steps[] = {put("a", 1), put("b", BYTES)}, fitting = put("b", 16000);
    struct engine_result result = commit(h, steps, 2);
    assert_int_equal(result.status, WIRE_FULL);
    assert_int_equal(result.detail, WIRE_TABLE_PIECE);
    assert_int_equal(result.blocking, 1);
    assert_non_null(strstr(engine_problem(h->engine), "pieces"));
    assert_int_equal(find(h, "a").key.version, 0);
    harness_run(h, SECOND);
    assert_int_equal(commit(h, &fitting, 1).status, WIRE_OK);
    harness_close(h);
}

// A commit that has overtaken a part is refused, and sent again.
static void go_deaf_at_commit(struct fake_cluster *fake, uint32_t node,
                              const struct wire_request *request, struct wire_reply *reply) {
    struct harness *h = fake->context;
    if (request->op == WIRE_OP_COMMIT && reply->status == WIRE_OK) h->deaf = true;
}

static void the_result_is_unknown_only_once_the_commit_was_sent(void **state) {
    struct harness *h = open_roomy(6, 4096);
    struct conclave_step step = put("k", BYTES);
    (void)harness_must_grant(h);
    h->deaf = true;
    assert_int_equal(commit(h, &step, 1).status, ENGINE_TIMEOUT);
    assert_int_equal(h->fake.by_op[WIRE_OP_COMMIT], 0);
    h->deaf = false;
    h->fake.after = go_deaf_at_commit;
    assert_int_equal(commit(h, &step, 1).status, WIRE_UNKNOWN);
    assert_int_equal(find(h, "k").key.version, 1);
    harness_close(h);
}

static void a_session_that_is_lost_between_parts_costs_no_commit(void **state) {
    struct harness *h = open_roomy(7, 4096);
    struct conclave_step step = put("k", 2 * BYTES);
    struct outcome outcome;
    (void)harness_must_grant(h);
    start(h, &step, 1, &outcome);
    harness_run(h, 2 * MS);
    fake_close_session(&h->fake, engine_session(h->engine));
    assert_int_equal(finish(h, &outcome), WIRE_OK);
    expect_written_once(h, "k", 2 * BYTES);
    harness_close(h);
}

// Watches and gateways begin again after a timeout, so they would never get past this value.
static void a_slow_transfer_ends_only_by_silence(void **state) {
    struct harness *h = open_roomy(10, 65536);
    struct conclave_step step = put("k", WIRE_LARGE_MAX);
    assert_int_equal(commit(h, &step, 1).status, WIRE_OK);
    struct wire_large large = find(h, "k").large;
    uint64_t timeout_ns = harness_options().timeout_ns;
    h->latency_ns = timeout_ns / 20;
    for (int falls_silent = 0; falls_silent <= 1; falls_silent++) {
        struct outcome slow = {0}, later;
        assert_int_equal(
            engine_fetch(h->engine, h->now_ns, "k", 1, large, buffer, outcome_done, &slow),
            WIRE_OK);
        struct conclave_step other = put("other", WIRE_LARGE_MAX);
        start(h, &other, 1, &later);
        harness_run(h, timeout_ns + MS);
        assert_false(slow.told || later.told);
        h->deaf = falls_silent;
        assert_true(harness_until(h, &slow.told, (falls_silent ? 2 : 100) * timeout_ns));
        assert_int_equal(slow.result.status, falls_silent ? ENGINE_TIMEOUT : WIRE_OK);
        assert_true(harness_until(h, &later.told, (falls_silent ? 1 : 100) * timeout_ns));
        assert_int_equal(later.result.status, slow.result.status);
    }
    assert_memory_equal(buffer, value, WIRE_LARGE_MAX);
    harness_close(h);
}

static void slow_fetches_take_turns_with_commits(void **state) {
    struct harness *h = open_roomy(11, 65536);
    struct conclave_step step = put("k", WIRE_LARGE_MAX), other = put("other", BYTES);
    assert_int_equal(commit(h, &step, 1).status, WIRE_OK);
    h->latency_ns = harness_options().timeout_ns / 20;
    struct outcome slow[2] = {0};
    for (int i = 0; i < 2; i++) { // together, they can take all slots
        assert_int_equal(engine_fetch(h->engine, h->now_ns, "k", 1, find(h, "k").large, buffer,
                                      outcome_done, &slow[i]),
                         WIRE_OK);
    }
    while (!slow[0].told) assert_int_equal(commit(h, &other, 1).status, WIRE_OK);
    assert_int_equal(slow[0].result.status, WIRE_OK);
    harness_close(h);
}

static void a_fetch_that_waits_for_a_slot_does_not_time_out(void **state) {
    struct harness *h = open_roomy(12, 65536);
    struct conclave_step step = put("k", WIRE_LARGE_MAX / 8);
    assert_int_equal(commit(h, &step, 1).status, WIRE_OK);
    uint64_t timeout_ns = harness_options().timeout_ns;
    h->latency_ns = timeout_ns / 7;
    struct outcome slow[16] = {0};
    for (int i = 0; i < 16; i++) {
        assert_int_equal(engine_fetch(h->engine, h->now_ns, "k", 1, find(h, "k").large, buffer,
                                      outcome_done, &slow[i]),
                         WIRE_OK);
    }
    for (int i = 0; i < 16; i++) {
        assert_true(harness_until(h, &slow[i].told, 100 * timeout_ns));
        assert_int_equal(slow[i].result.status, WIRE_OK);
    }
    harness_close(h);
}

static void a_fetch_outlasts_a_change_and_notices_a_missing_value(void **state) {
    struct harness *h = open_roomy(9, 4096);
    struct conclave_step step = put("k", BYTES);
    assert_int_equal(commit(h, &step, 1).status, WIRE_OK);
    struct wire_large large = find(h, "k").large, shorter = {large.upload, BYTES - 1};
    assert_int_equal(fetch(h, "k", shorter), WIRE_MISMATCH);
    fake_put(&h->fake, "k");
    assert_int_equal(fetch(h, "k", large), WIRE_OK);
    large.upload++;
    assert_int_equal(fetch(h, "k", large), WIRE_NOT_FOUND);
    harness_close(h);
}

// ---------------------------------------------------------------- many at once

static void small_commits_overtake_a_queue_of_large_ones(void **state) {
    static char names[64][8];
    struct conclave_step steps[64];
    struct outcome outcomes[64];
    struct harness *h = open_roomy(31, 65536);
    for (uint32_t i = 0; i < 64; i++) {
        (void)snprintf(names[i], sizeof names[i], "k%02u", i);
        steps[i] = put(names[i], i < 63 ? 20000 : 1);
        start(h, &steps[i], 1, &outcomes[i]);
        harness_run(h, i == 62 ? 2 * MS : 0);
    }
    assert_int_equal(try_start(h, steps, 1, &(struct outcome){}), ENGINE_LIMIT);
    for (uint32_t i = 0; i < 64; i++) assert_int_equal(finish(h, &outcomes[i]), WIRE_OK);
    assert_true(outcomes[63].when_ns < outcomes[5].when_ns);
    assert_true(outcomes[5].when_ns < outcomes[62].when_ns);
    harness_close(h);
}

static void queued_commits_end_at_their_deadline_and_with_the_engine(void **state) {
    struct harness *h = open_roomy(32, 4096);
    struct conclave_step step = put("k", BYTES);
    struct outcome outcomes[8];
    uint64_t began_ns = h->now_ns;
    h->deaf = true;
    for (uint32_t i = 0; i < 8; i++) {
        start(h, &step, 1, &outcomes[i]);
        if (i == 3) engine_give_up_task(newest_task);
    }
    for (uint32_t i = 0; i < 8; i++)
        assert_int_equal(finish(h, &outcomes[i]), i == 3 ? WIRE_CANCELLED : ENGINE_TIMEOUT);
    assert_int_equal(outcomes[7].when_ns - began_ns, harness_options().timeout_ns);
    for (uint32_t i = 0; i < 8; i++) start(h, &step, 1, &outcomes[i]);
    harness_run(h, MS);
    harness_close(h);
    for (uint32_t i = 0; i < 8; i++) assert_int_equal(outcomes[i].result.status, ENGINE_CLOSED);
}

static void a_child_process_leaves_a_commit_to_its_parent(void **state) {
    struct harness *h = open_roomy(33, 4096);
    struct conclave_step step = put("k", 2 * BYTES);
    struct outcome sending, queued;
    (void)harness_must_grant(h);
    start(h, &step, 1, &sending);
    harness_run(h, MS);
    start(h, &step, 1, &queued);
    engine_forked(h->engine, h->now_ns, 77);
    harness_run(h, SECOND);
    assert_int_equal(sending.result.status, WIRE_UNKNOWN);
    assert_int_equal(queued.result.status, WIRE_UNKNOWN);
    assert_int_equal(h->fake.by_op[WIRE_OP_COMMIT], 0);
    harness_close(h);
}

static struct harness *open_for_long_uploads(void) {
    struct engine_options options = harness_options();
    options.operations = 1024;
    options.more_sessions = 8;
    options.timeout_ns = 60 * SECOND;
    struct harness *h = harness_open_with(1, &options);
    h->fake.limits = (struct machine_limits){.keys = 2048, .pieces = 65536};
    fake_open(&h->fake, 100);
    return h;
}

static uint64_t upload_ns(struct harness *h, size_t bytes) {
    const struct conclave_step step = put("k", bytes);
    struct outcome outcome;
    uint64_t began_ns = h->now_ns;
    start(h, &step, 1, &outcome);
    assert_true(harness_until(h, &outcome.told, 60 * SECOND));
    assert_int_equal(outcome.result.status, WIRE_OK);
    return h->now_ns - began_ns;
}

// The line has 1 Mbit/s, so the value needs 4.5 s.
static void a_large_value_on_a_slow_line_costs_no_lease(void **state) {
    struct harness *h = open_for_long_uploads();
    h->byte_ns = 8000;
    uint64_t lease = harness_keep(h, 1000);
    assert_in_range(upload_ns(h, 500000), 4 * SECOND, 7 * SECOND);
    assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_LEASES_LOST), 0);
    assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns));
    harness_close(h);
}

// As with a disk that becomes slow: each answer is late, however few parts are on their way.
static void a_delay_that_is_not_ours_does_not_shrink_the_window_for_good(void **state) {
    struct harness *h = open_for_long_uploads();
    (void)upload_ns(h, 500000);
    h->latency_ns = 50 * MS;
    assert_in_range(upload_ns(h, 500000), SECOND / 2, 3 * SECOND);
    harness_close(h);
}

// As the library opens a handle for so many operations.
static struct harness *open_as_library(uint32_t operations, uint64_t round_trip_ns) {
    struct engine_options options = harness_options();
    options.operations = operations;
    options.more_sessions = capacity_more_sessions(operations);
    struct harness *h = harness_open_with(1, &options);
    h->fake.limits = (struct machine_limits){.keys = 2048, .pieces = 1u << 18};
    fake_open(&h->fake, 100);
    h->latency_ns = round_trip_ns / 2;
    for (uint32_t i = 0; i < sizeof value; i++) value[i] = (uint8_t)(i * 31 + i / 1021);
    return h;
}

// The first put also finds the leader, opens the sessions, and widens the window.
static void a_megabyte_takes_few_round_trips(void **state) {
    for (uint32_t operations = 31; operations <= 64; operations += 33) { // command line, default
        struct harness *h = open_as_library(operations, 40 * MS);
        static const uint64_t most_trips[] = {14, 4, 3};
        for (int i = 0; i < 3; i++)
            assert_in_range(upload_ns(h, 1000000), 0, most_trips[i] * 40 * MS);
        assert_int_equal(h->fake.by_op[WIRE_OP_COMMIT], 3);
        harness_close(h);
    }
}

static void a_lock_does_not_wait_for_an_upload(void **state) {
    for (int has_one_session = 0; has_one_session <= 1; has_one_session++) {
        struct harness *h = has_one_session ? open_roomy(1, 65536) : open_as_library(64, 0);
        h->latency_ns = 20 * MS;
        const struct conclave_step step = put("k", WIRE_LARGE_MAX);
        struct outcome upload;
        (void)harness_must_grant(h);
        start(h, &step, 1, &upload);
        while (!upload.told) {
            uint64_t began_ns = h->now_ns;
            (void)harness_must_grant(h);
            assert_in_range(h->now_ns - began_ns, 0, 3 * 40 * MS);
        }
        assert_int_equal(upload.result.status, WIRE_OK);
        harness_close(h);
    }
}

static void a_wide_window_survives_losses_and_a_new_leader(void **state) {
    for (uint64_t seed = 0; seed < 4; seed++) {
        struct harness *h = open_as_library(12, 2 * MS);
        (void)upload_ns(h, 600000);
        h->random = seed;
        h->loss = 3;
        h->reorder = 10;
        const struct conclave_step step = put("wide", 600000);
        struct outcome outcome;
        start(h, &step, 1, &outcome);
        harness_run(h, (1 + seed) * MS);
        h->fake.leader = (h->fake.leader + 1) % FAKE_NODES;
        assert_int_equal(finish(h, &outcome), WIRE_OK);
        expect_written_once(h, "wide", 600000);
        assert_int_equal(counted(h, ENGINE_COUNT_UPLOADS_REPEATED), 0);
        harness_close(h);
    }
}

// The line has 1 Mbit/s, so the third one waits for a slot for longer than the timeout.
static void commits_outlast_the_timeout_while_those_before_them_get_answers(void **state) {
    struct harness *h = open_as_library(64, 150 * MS);
    h->byte_ns = 8000;
    const struct conclave_step steps[] = {put("a", 700000), put("b", 700000), put("c", 700000)};
    struct outcome outcomes[3];
    uint64_t lease = harness_keep(h, 3000), began_ns = h->now_ns;
    for (int i = 0; i < 3; i++) start(h, &steps[i], 1, &outcomes[i]);
    for (int i = 0; i < 3; i++) {
        assert_true(harness_until(h, &outcomes[i].told, 60 * SECOND));
        assert_int_equal(outcomes[i].result.status, WIRE_OK);
        assert_true(outcomes[i].when_ns - began_ns > harness_options().timeout_ns);
    }
    assert_true(fake_lease_is_alive(&h->fake, lease, h->now_ns));
    harness_close(h);
}

static bool fail_first_guard(struct fake_cluster *fake, uint32_t node,
                             const struct wire_request *request, struct wire_reply *reply) {
    if (request->op != WIRE_OP_COMMIT || node != fake->leader) return false;
    reply->status = WIRE_CONFLICT;
    return true;
}

// The engine reads the value to test the condition, and reads it again if its key has changed.
static void a_task_goes_on_after_a_slow_transfer_but_not_for_ever(void **state) {
    struct harness *h = open_roomy(13, 65536);
    struct conclave_step steps[] = {put("k", 200000), put("other", 1)};
    assert_int_equal(commit(h, steps, 1).status, WIRE_OK);
    steps[0].kind = CONCLAVE_IF_VALUE;
    h->latency_ns = 700 * MS;
    for (int keeps_changing = 0; keeps_changing <= 1; keeps_changing++) {
        struct outcome outcome;
        uint64_t began_ns = h->now_ns;
        h->fake.before = keeps_changing ? fail_first_guard : NULL;
        start(h, steps, 2, &outcome);
        assert_true(harness_until(h, &outcome.told, 100 * SECOND));
        assert_int_equal(outcome.result.status, keeps_changing ? WIRE_BUSY : WIRE_OK);
        assert_true(outcome.when_ns - began_ns > harness_options().timeout_ns + 2 * SECOND);
    }
    harness_close(h);
}

static void the_answers_of_many_fetches_fit_into_a_socket(void **state) {
    struct harness *h = open_as_library(64, 40 * MS);
    (void)upload_ns(h, 1000000);
    struct outcome outcomes[4] = {0};
    for (int i = 0; i < 4; i++) {
        assert_int_equal(engine_fetch(h->engine, h->now_ns, "k", 1, find(h, "k").large, buffer,
                                      outcome_done, &outcomes[i]),
                         WIRE_OK);
    }
    harness_run(h, 30 * MS);
    assert_int_equal(h->fake.by_op[WIRE_OP_READ_PART], WIRE_FEED_FRAMES_MAX);
    for (int i = 0; i < 4; i++) assert_int_equal(finish(h, &outcomes[i]), WIRE_OK);
    harness_close(h);
}

SUITE(client_commit) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_value_on_a_slow_line_costs_no_lease),
        cmocka_unit_test(a_delay_that_is_not_ours_does_not_shrink_the_window_for_good),
        cmocka_unit_test(a_megabyte_takes_few_round_trips),
        cmocka_unit_test(a_lock_does_not_wait_for_an_upload),
        cmocka_unit_test(a_wide_window_survives_losses_and_a_new_leader),
        cmocka_unit_test(commits_outlast_the_timeout_while_those_before_them_get_answers),
        cmocka_unit_test(the_answers_of_many_fetches_fit_into_a_socket),
        cmocka_unit_test(a_task_goes_on_after_a_slow_transfer_but_not_for_ever),
        cmocka_unit_test(only_what_does_not_fit_is_uploaded),
        cmocka_unit_test(a_long_commit_has_one_revision_and_names_the_refused_step),
        cmocka_unit_test(bad_steps_are_not_started),
        cmocka_unit_test(a_bad_network_and_new_leaders_change_no_value),
        cmocka_unit_test(an_upload_that_is_gone_is_sent_again_a_few_times),
        cmocka_unit_test(a_full_table_is_reported_and_the_upload_is_dropped),
        cmocka_unit_test(the_result_is_unknown_only_once_the_commit_was_sent),
        cmocka_unit_test(a_session_that_is_lost_between_parts_costs_no_commit),
        cmocka_unit_test(a_slow_transfer_ends_only_by_silence),
        cmocka_unit_test(slow_fetches_take_turns_with_commits),
        cmocka_unit_test(a_fetch_that_waits_for_a_slot_does_not_time_out),
        cmocka_unit_test(a_fetch_outlasts_a_change_and_notices_a_missing_value),
        cmocka_unit_test(small_commits_overtake_a_queue_of_large_ones),
        cmocka_unit_test(queued_commits_end_at_their_deadline_and_with_the_engine),
        cmocka_unit_test(a_child_process_leaves_a_commit_to_its_parent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
