// A gateway that starts over must stop reading large values: they would delay the new load. And it
// must not load the keys of a cluster whose level is too low.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "follow/follow_internal.h"
#include "follow/scan.h"
#include "follow/syncer.h"
#include "harness.h"
#include "mirror/work.h"
#include "suite.h"

#define PARTS 1000u

static struct harness *h;
static struct keyspace keyspace;
static struct upstream upstream;

static uint64_t now_ns(void *context) {
    return h->now_ns;
}

static void wake(struct upstream *woken) {}

static void ignore_progress(void *context, const struct engine_progress *progress) {}

static void must_not_end(void *context, enum wire_status_code status) {
    fail_msg("it has ended with status %u", status);
}

static int set_up(void **state) {
    struct engine_options options = harness_options();
    options.allocate = malloc;
    options.release = free;
    h = harness_open_with(1, &options);
    h->fake.limits = (struct machine_limits){.keys = 2048, .pieces = 65536};
    fake_open(&h->fake, 100);
    keyspace = (struct keyspace){mirror_create((struct bytes){0}, MIB), &upstream, SECOND, now_ns};
    upstream = (struct upstream){&keyspace, h->engine, false, "", wake};
    return 0;
}

static int tear_down(void **state) {
    harness_close(h);
    upstream_clear(&upstream);
    mirror_free(keyspace.mirror);
    return 0;
}

static void on_put(void *context, struct conclave_result *result, uint16_t detail) {
    struct outcome *put = context;
    assert_int_equal(result->status, CONCLAVE_OK);
    put->result.index = result->revision;
    put->told++;
}

// Returns the revision.
static uint64_t put_large(void) {
    static uint8_t value[PARTS * WIRE_VALUE_MAX];
    const struct conclave_step step = {.kind = CONCLAVE_DO_PUT,
                                       .name = "k",
                                       .name_length = 1,
                                       .value = value,
                                       .value_length = sizeof value};
    struct outcome put = {0};
    g_autofree struct key_task *memory = g_malloc(engine_task_bytes());
    const struct engine_transaction transaction = {&step, 1, .needs_no_results = true};
    const struct engine_task task = {memory, on_put, &put};
    assert_int_equal(engine_transact(h->engine, h->now_ns, &transaction, &task), WIRE_OK);
    assert_true(harness_until(h, &put.told, 10 * SECOND));
    return put.result.index;
}

static uint64_t parts_read(void) {
    return h->fake.by_op[WIRE_OP_READ_PART] + h->fake.by_op[WIRE_OP_READ_LIST];
}

static void await_first_part(void) {
    for (int i = 0; i < 1000 && parts_read() == 0; i++) harness_run(h, h->latency_ns);
}

static void expect_few_parts(void) {
    harness_run(h, 10 * SECOND);
    assert_in_range(parts_read(), 1, PARTS / 10);
}

static void an_abandoned_scan_reads_no_further(void **state) {
    struct scan *scan;
    (void)put_large();
    scan_begin(&upstream, &scan, must_not_end, NULL);
    await_first_part();
    scan_abandon(&scan);
    expect_few_parts();
}

static struct loaded {
    int done;
    uint32_t keys;
    struct record large, expiring; // without their texts
} loaded;

static void note_key(void *context, const struct record *record, uint64_t min_revision) {
    loaded.keys++;
    *(record->value.length > WIRE_VALUE_MAX ? &loaded.large : &loaded.expiring) = *record;
}

static void note_end(void *context, enum wire_status_code status) {
    assert_int_equal(status, WIRE_OK);
    loaded.done = 1;
}

static bool refuse_lists(struct fake_cluster *fake, uint32_t node,
                         const struct wire_request *request, struct wire_reply *reply) {
    if (request->op == WIRE_OP_LIST) reply->status = WIRE_BAD_REQUEST;
    return request->op == WIRE_OP_LIST;
}

static struct loaded scan_all(void) {
    struct scan *scan;
    loaded = (struct loaded){};
    scan_begin_paced(&upstream, &scan, note_key, note_end, NULL);
    scan_allow(scan, 10 * PARTS, 10 * PARTS);
    assert_true(harness_until(h, &loaded.done, 10 * SECOND));
    return loaded;
}

static void lists_and_the_pages_of_a_lower_level_give_the_same_records(void **state) {
    const struct conclave_step step = {CONCLAVE_DO_PUT, CONCLAVE_NAMED("t"), .tag = 3,
                                       .ttl_ms = 90000};
    struct outcome put = {0};
    g_autofree struct key_task *memory = g_malloc(engine_task_bytes());
    (void)put_large();
    assert_int_equal(engine_transact(h->engine, h->now_ns, &(struct engine_transaction){&step, 1},
                                     &(struct engine_task){memory, on_put, &put}),
                     WIRE_OK);
    assert_true(harness_until(h, &put.told, SECOND));
    const struct loaded lists = scan_all();
    h->fake.before = refuse_lists;
    const struct loaded pages = scan_all();
    assert_true(lists.keys == 2 && pages.keys == 2);
    assert_true(lists.large.upload != 0 && lists.large.upload == pages.large.upload);
    assert_true(lists.large.form == 0 && pages.large.form == 0);
    assert_true(lists.expiring.lease > 90 * SECOND && lists.expiring.lease == pages.expiring.lease);
    assert_true(lists.expiring.form == (WIRE_FORM_EXPIRES | 3) &&
                pages.expiring.form == lists.expiring.form);
}

static void a_closed_stream_reads_no_further(void **state) {
    const struct stream_hooks hooks = {.progress = ignore_progress, .ended = must_not_end};
    struct stream *stream = stream_open(&upstream, put_large(), false, &hooks, NULL);
    await_first_part();
    stream_close(stream);
    expect_few_parts();
}

// ---------------------------------------------------------------- clusters at a low level

static struct syncer *syncer;
static struct wire_barrier low; // what such a cluster answers. Without a cluster UID, it refuses

static bool answer_low(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                       struct wire_reply *reply) {
    if (request->op != WIRE_OP_BARRIER || node != fake->leader) return false;
    if (low.cluster_uid != 0) {
        reply->index = fake_revision(fake);
        reply->value_length = sizeof low;
        fake_send(fake, node, CLIENT_ADDRESS, WIRE_REPLY, reply, sizeof *reply, &low, sizeof low);
        reply->sequence = 0; // so the engine ignores the fake's own reply, which has no value
    }
    reply->status = WIRE_BAD_REQUEST;
    return true;
}

static void ignore_news(void *context, enum syncer_news news, enum wire_status_code status) {}

static int start_syncer(void **state) {
    set_up(state);
    syncer = syncer_create(&keyspace, (struct image_content){0}, (struct syncer_source){0},
                           ignore_news, NULL);
    return 0;
}

static int stop_syncer(void **state) {
    syncer_stop(syncer);
    engine_close(h->engine);
    upstream_flush(&upstream);
    syncer_free(syncer);
    return tear_down(state);
}

static void run_and_expect_waiting(bool waits) {
    for (int tick = 0; tick < 100; tick++) {
        syncer_tick(syncer);
        mirror_work(keyspace.mirror);
        upstream_flush(&upstream);
        harness_run(h, SYNCER_TICK_NS);
    }
    assert_int_equal(mirror_state(keyspace.mirror)->open, !waits);
    assert_int_equal(syncer_lacks_level(syncer), waits);
}

static void the_mirror_opens_only_when_the_level_has_risen(void **state) {
    const struct wire_barrier answers[] = {
        {0}, {.cluster_uid = 1}, {.cluster_uid = 1, .level = FEATURE_LEVEL_OLDEST_SERVED - 1}};
    h->fake.before = answer_low;
    for (size_t i = 0; i < G_N_ELEMENTS(answers); i++) {
        low = answers[i];
        run_and_expect_waiting(true);
    }
    low.level = FEATURE_LEVEL_OLDEST_SERVED;
    run_and_expect_waiting(false);
}

static void a_restore_to_a_low_level_closes_the_mirror(void **state) {
    run_and_expect_waiting(false);
    low = (struct wire_barrier){.cluster_uid = 2, .level = FEATURE_LEVEL_OLDEST_SERVED - 1};
    h->fake.before = answer_low;
    run_and_expect_waiting(true);
}

SUITE(mirror_follow) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_abandoned_scan_reads_no_further, set_up, tear_down),
        cmocka_unit_test_setup_teardown(lists_and_the_pages_of_a_lower_level_give_the_same_records,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_closed_stream_reads_no_further, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_mirror_opens_only_when_the_level_has_risen,
                                        start_syncer, stop_syncer),
        cmocka_unit_test_setup_teardown(a_restore_to_a_low_level_closes_the_mirror, start_syncer,
                                        stop_syncer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
