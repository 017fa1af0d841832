// How the gateway waits for a snapshot and copies it, and what it asks for when a copy begins
// again. The test plays the cluster.
#include "etcd/snapshot_copy.h"
#include <setjmp.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "backup_format.h"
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
static struct piece_request {
    uint64_t offset;
    void *context;
} pieces[64];
static uint32_t open_pieces;
static int file;
static int ended; // with this status. -1: not yet

enum wire_status_code upstream_call(struct upstream *upstream, const struct engine_call *call,
                                    engine_done_fn done, void *context) {
    asked = *call, answer_to = done, asker = context;
    if (call->stream != 0) pieces[open_pieces++] = (struct piece_request){call->offset, context};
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

// Answers the newest request for a piece. The bytes depend on their offsets in the stream.
static void answer_piece(uint16_t length) {
    uint8_t bytes[WIRE_BACKUP_BYTES];
    const struct piece_request piece = pieces[--open_pieces];
    for (uint32_t i = 0; i < length; i++) bytes[i] = (uint8_t)((piece.offset + i) % 251);
    answer_to(piece.context, &(struct engine_result){.value = bytes, .value_length = length});
}

static int open_file(void *context) {
    return file = memfd_create("snapshot", MFD_CLOEXEC);
}

static void end(void *context, enum wire_status_code status, uint64_t bytes) {
    ended = status;
}

static int begin(void **state) {
    static struct snapshot_parameters parameters = {
        .upstream = &cluster, .open = open_file, .done = end};
    ended = -1;
    snapshot_copy(&parameters);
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

static void it_writes_whole_blocks_and_begins_again_after_a_short_piece(void **state) {
    static uint8_t stored[WIRE_BACKUP_BLOCK + 1];
    answer_to(asker, &(struct engine_result){.stream = 1, .total = WIRE_BACKUP_BLOCK + 100});
    assert_int_equal(open_pieces, 32);
    while (pieces[0].offset == 0) answer_piece(WIRE_BACKUP_BYTES);
    assert_int_equal(open_pieces, 1);
    assert_int_equal(pieces[0].offset, WIRE_BACKUP_BLOCK);
    answer_piece(99);
    assert_int_equal(pread(file, stored, sizeof stored, sizeof(struct backup_header)),
                     WIRE_BACKUP_BLOCK);
    for (uint32_t i = 0; i < WIRE_BACKUP_BLOCK; i++) assert_int_equal(stored[i], i % 251);
    answer(WIRE_OP_BARRIER, WIRE_DENIED, 0);
    assert_int_equal(ended, WIRE_DENIED);
    assert_int_equal(close(file), 0);
}

SUITE(snapshot_copy) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_second_attempt_needs_no_newer_snapshot, begin),
        cmocka_unit_test_setup(it_waits_five_minutes_while_reads_work, begin),
        cmocka_unit_test_setup(it_does_not_wait_for_a_silent_cluster, begin),
        cmocka_unit_test_setup(it_writes_whole_blocks_and_begins_again_after_a_short_piece, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
