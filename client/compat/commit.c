// The commits and scans of conclave/compat.h.
#include "blocking.h"
#include "feed.h"

static_assert(sizeof(struct conclave_scan) ==
                  offsetof(struct conclave_scan, names_only) + sizeof(uint16_t),
              "no padding at the end");

// What came later is only for conclave_transact().
static bool has_only_first_kinds(const struct conclave_step *steps, uint32_t count) {
    static const uint8_t zeros[sizeof steps->reserved];
    for (const struct conclave_step *step = steps; step < steps + count; step++) {
        if (step->kind > CONCLAVE_DO_DELETE_RANGE || step->flags & CONCLAVE_STEP_ELSE ||
            memcmp(step->reserved, zeros, sizeof zeros) != 0)
            return false;
    }
    return true;
}

enum conclave_status conclave_commit_start(conclave_t *handle, const struct conclave_step *steps,
                                           uint32_t count, conclave_done_fn done, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_target target;
    if (!steps || count > CONCLAVE_STEPS_MAX || !has_only_first_kinds(steps, count))
        return CONCLAVE_BAD_REQUEST;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_commit(handle->engine, handle_now_ns(), steps, count, target.done, target.call));
}

enum conclave_status conclave_scan_start(conclave_t *handle, const struct conclave_scan *scan,
                                         conclave_done_fn done, void *context) {
    if (!SIZED_FITS(scan) || !name_fits(scan->from, scan->from_length) ||
        !name_fits(scan->to, scan->to_length))
        return CONCLAVE_BAD_REQUEST;
    const struct engine_call call = {
        .op = WIRE_OP_SCAN,
        .mode = (uint8_t)((scan->after ? WIRE_SCAN_AFTER : 0) |
                          (scan->names_only ? WIRE_SCAN_NAMES : 0)),
        .count =
            (uint16_t)(scan->max < CONCLAVE_LIST_MAX ? scan->max : 0), // more do not fit anyway
        .name = scan->from,
        .name_length = (uint8_t)scan->from_length,
        .value = scan->to,
        .value_length = (uint16_t)scan->to_length,
    };
    return handle_start(handle, &call, done, context);
}

// ---------------------------------------------------------------- blocking calls

enum conclave_status conclave_commit(conclave_t *handle, const struct conclave_step *steps,
                                     uint32_t count, uint64_t *revision, uint64_t *changed) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_commit_start, handle, steps, count);
    if (status == CONCLAVE_OK) store(revision, waiter.result.revision);
    store(changed, waiter.result.count);
    return status;
}

enum conclave_status conclave_scan_run(conclave_t *handle, const struct conclave_scan *scan,
                                       struct conclave_entry *entries, void *room,
                                       size_t room_bytes, uint32_t *listed, uint64_t *count,
                                       uint64_t *revision) {
    struct blocking_waiter waiter = {.entries = entries,
                                     .max = scan->max ? scan->max : CONCLAVE_LIST_MAX,
                                     .room = room,
                                     .room_bytes = room_bytes};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_scan_start, handle, scan);
    if (status == CONCLAVE_OK) store(revision, waiter.result.index);
    return store_list(&waiter, status, listed, count);
}
