// How conclave_backup() waits for a snapshot and copies it. The test plays the handle's requests
// and its clock.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "blocking.h"
#include "conclave/admin.h"

#define TIMEOUT_NS (5 * SECOND_NS)
#define OPERATIONS 5u

static struct played {
    uint64_t snapshot_ns; // there is one from then on
    uint64_t down_ns;     // the cluster answers nothing from then on
    uint32_t replaced;    // so many streams end early
    uint64_t total;       // bytes of the stream that does not
    uint64_t now_ns, reads, asked_for, written;
    uint32_t open;
    struct {
        uint64_t offset;
        engine_done_fn done;
        void *context;
    } requests[OPERATIONS];
} played;

uint64_t handle_now_ns(void) {
    return played.now_ns;
}

struct engine_result blocking_request(conclave_t *handle, const struct engine_call *call,
                                      void *value, size_t room) {
    bool is_read = call->op != WIRE_OP_BACKUP;
    if (played.now_ns >= played.down_ns || (!is_read && played.now_ns < played.snapshot_ns)) {
        played.now_ns += TIMEOUT_NS;
        return (struct engine_result){.status = ENGINE_TIMEOUT};
    }
    if (is_read) return (struct engine_result){.status = WIRE_NO_LEASE, .index = ++played.reads};
    played.asked_for = call->revision;
    uint64_t total = played.replaced + played.total;
    return (struct engine_result){.stream = 1, .total = total, .index = played.reads};
}

enum wire_status_code engine_start(struct engine *engine, uint64_t now_ns,
                                   const struct engine_call *call, engine_done_fn done,
                                   void *context) {
    if (played.replaced > 0) {
        played.replaced--;
        return WIRE_COMPACTED;
    }
    if (played.open == OPERATIONS) return ENGINE_LIMIT;
    played.requests[played.open].offset = call->offset;
    played.requests[played.open].done = done;
    played.requests[played.open++].context = context;
    return WIRE_OK;
}

static uint8_t byte_at(uint64_t offset) {
    return (uint8_t)(offset % 251);
}

// Answers the newest request first, and always with a whole piece, as if the stream had grown.
bool handle_round(conclave_t *handle, uint64_t wait_ns) {
    uint8_t piece[WIRE_BACKUP_BYTES];
    assert_true(played.open > 0);
    uint32_t last = --played.open;
    for (uint32_t i = 0; i < sizeof piece; i++)
        piece[i] = byte_at(played.requests[last].offset + i);
    const struct engine_result result = {.value = piece, .value_length = sizeof piece};
    played.requests[last].done(played.requests[last].context, &result);
    return true;
}

void handle_flush(conclave_t *handle) {}

// The handle has no background thread.
#define UNUSED(declaration)                                                                        \
    declaration {                                                                                  \
        abort();                                                                                   \
    }
UNUSED(bool handle_calls_back(const conclave_t *handle))
UNUSED(uint32_t conclave_endpoint_count(const conclave_t *handle))
UNUSED(enum conclave_status blocking_refuse(enum conclave_status status))
UNUSED(void background_lock(struct background *background))
UNUSED(void background_unlock(struct background *background))
UNUSED(bool background_revive(struct background *background))
UNUSED(bool background_is_locked(const struct background *background))
UNUSED(bool background_is_own_thread(const struct background *background))
UNUSED(void background_end_callback(struct background *background, uint32_t depth))
UNUSED(uint32_t background_leave(struct background *background))
UNUSED(void background_return(struct background *background, uint32_t depth))

static bool check_block(void *context, uint64_t offset, const void *bytes, size_t length) {
    assert_int_equal(offset, played.written);
    for (size_t i = 0; i < length; i++)
        assert_int_equal(((const uint8_t *)bytes)[i], byte_at(played.written++));
    return true;
}

static enum conclave_status save(struct played cluster) {
    static conclave_t handle = {.standby = &handle.own_standby};
    struct conclave_backup_sink sink = {.write = check_block};
    played = cluster;
    return conclave_backup(&handle, &sink);
}

static void it_waits_beyond_the_timeout_while_the_cluster_works(void **state) {
    assert_int_equal(save((struct played){60 * SECOND_NS, UINT64_MAX}), CONCLAVE_OK);
    assert_int_equal(played.asked_for, 1);
}

static void it_ends_soon_after_the_cluster_has_stopped(void **state) {
    assert_int_equal(save((struct played){UINT64_MAX, 2 * TIMEOUT_NS}), CONCLAVE_TIMEOUT);
    assert_int_equal(played.now_ns, 3 * TIMEOUT_NS);
}

static void it_does_not_wait_for_ever(void **state) {
    assert_int_equal(save((struct played){3600 * SECOND_NS, UINT64_MAX}), CONCLAVE_TIMEOUT);
    assert_int_equal(played.now_ns, 300 * SECOND_NS);
}

static void a_second_attempt_needs_no_newer_snapshot(void **state) {
    assert_int_equal(save((struct played){0, UINT64_MAX, .replaced = 2}), CONCLAVE_OK);
    assert_int_equal(played.replaced, 0);
    assert_int_equal(played.asked_for, 1);
}

static void the_sink_gets_each_byte_once_and_in_order(void **state) {
    const uint64_t total = 2 * WIRE_BACKUP_BLOCK + WIRE_BACKUP_BYTES + 1;
    assert_int_equal(save((struct played){0, UINT64_MAX, 1, total}), CONCLAVE_OK);
    assert_int_equal(played.written, total);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_waits_beyond_the_timeout_while_the_cluster_works),
        cmocka_unit_test(it_ends_soon_after_the_cluster_has_stopped),
        cmocka_unit_test(it_does_not_wait_for_ever),
        cmocka_unit_test(a_second_attempt_needs_no_newer_snapshot),
        cmocka_unit_test(the_sink_gets_each_byte_once_and_in_order),
    };
    return cmocka_run_group_tests_name("client_backup", tests, NULL, NULL);
}
