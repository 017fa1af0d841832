// How the gateway waits for a snapshot, and what it asks for when a copy begins again. The test
// plays the cluster.
#include "etcd/snapshot_copy.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base.h"
#include "cluster/handles.h"
#include "suite.h"

static uint64_t clock_ns;
static uint64_t read_clock(void *context) {
    return clock_ns;
}
static struct keyspace keyspace = {.now_ns = read_clock};
static struct upstream cluster = {.keyspace = &keyspace};

static struct engine_call asked;
static engine_done_fn answer_to;
static void *asker;
static int ended; // with this status. -1: not yet

uint16_t upstream_call(struct upstream *upstream, const struct engine_call *call,
                       engine_done_fn done, void *context) {
    asked = *call, answer_to = done, asker = context;
    return WIRE_OK;
}
struct upstream *users_upstream_to_group(struct users *users, struct upstream *upstream,
                                         uint32_t group) {
    return upstream;
}
conclave_t *upstream_handle(const struct upstream *upstream) {
    return NULL;
}

static void answer(uint8_t op, uint16_t status, uint64_t index) {
    assert_int_equal(ended, -1);
    assert_int_equal(asked.op, op);
    answer_to(asker, &(struct engine_result){.status = status, .index = index});
}

static void end(void *context, uint16_t status, uint64_t bytes) {
    ended = status;
}

static int begin(void **state) {
    static struct snapshot_order order = {.upstream = &cluster, .done = end};
    ended = -1;
    snapshot_copy(&order);
    answer(WIRE_OP_BARRIER, WIRE_OK, 7);
    return 0;
}

static void a_second_attempt_needs_no_newer_snapshot(void **state) {
    answer(WIRE_OP_BACKUP, WIRE_COMPACTED, 0);
    answer(WIRE_OP_BARRIER, WIRE_OK, 9);
    assert_int_equal(asked.revision, 7);
    answer(WIRE_OP_BACKUP, WIRE_DENIED, 0);
    assert_int_equal(ended, WIRE_DENIED);
}

static void it_waits_five_minutes_while_reads_work(void **state) {
    for (uint64_t minute = 1; minute < 5; minute++) {
        clock_ns += 60 * SECOND_NS;
        answer(WIRE_OP_BACKUP, ENGINE_TIMEOUT, 0);
        answer(WIRE_OP_BARRIER, WIRE_OK, 7 + minute);
        assert_int_equal(asked.revision, 7);
    }
    clock_ns += 60 * SECOND_NS;
    answer(WIRE_OP_BACKUP, ENGINE_TIMEOUT, 0);
    assert_int_equal(ended, ENGINE_TIMEOUT);
}

static void it_does_not_wait_for_a_silent_cluster(void **state) {
    answer(WIRE_OP_BACKUP, ENGINE_TIMEOUT, 0);
    answer(WIRE_OP_BARRIER, ENGINE_TIMEOUT, 0);
    assert_int_equal(ended, ENGINE_TIMEOUT);
}

SUITE(snapshot_copy) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_second_attempt_needs_no_newer_snapshot, begin),
        cmocka_unit_test_setup(it_waits_five_minutes_while_reads_work, begin),
        cmocka_unit_test_setup(it_does_not_wait_for_a_silent_cluster, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
