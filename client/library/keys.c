// Numbers, decisions, the time of the cluster, and the ends of ranges.
#include "blocking.h"
#include "list_calls.h"

enum conclave_status handle_start_named(conclave_t *handle, struct engine_call *call,
                                        const char *name, const void *value, uint32_t value_length,
                                        conclave_done_fn done, void *context) {
    uint32_t length;
    if (!handle_take_name(name, &length)) return CONCLAVE_BAD_REQUEST;
    if (value_length > CONCLAVE_VALUE_MAX) return CONCLAVE_TOO_LARGE;
    call->name = name;
    call->name_length = (uint8_t)length;
    call->value = value;
    call->value_length = (uint16_t)value_length;
    return handle_start(handle, call, done, context);
}

enum conclave_status conclave_add_start(conclave_t *handle, const char *name, int64_t addend,
                                        conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_ADD, .addend = (uint64_t)addend};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_raise_start(conclave_t *handle, const char *name, int64_t least,
                                          conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_RAISE, .least = (uint64_t)least};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_decisions_start(conclave_t *handle, const char *prefix,
                                              const char *after, uint32_t max, bool names_only,
                                              conclave_done_fn done, void *context) {
    const struct conclave_list_options options = {
        .name = prefix,
        .name_length = strnlen(prefix, CONCLAVE_NAME_MAX + 1),
        .after = after,
        .after_length = strnlen(after, CONCLAVE_NAME_MAX + 1),
        .max = max,
        .flags = names_only ? CONCLAVE_READ_NO_VALUES : 0};
    return handle_start_list(handle, WIRE_LISTING_DECISIONS, &options, done, context);
}

enum conclave_status conclave_forget_start(conclave_t *handle, const char *name, uint64_t revision,
                                           conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_FORGET, .revision = revision};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_decide_start(conclave_t *handle, const char *name, const void *value,
                                           uint32_t value_length, conclave_done_fn done,
                                           void *context) {
    struct engine_call call = {.op = WIRE_OP_DECIDE};
    return handle_start_named(handle, &call, name, value, value_length, done, context);
}

enum conclave_status conclave_decided_start(conclave_t *handle, const char *name,
                                            conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_GET, .mode = WIRE_SPACE_DECISION};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

size_t conclave_prefix_end(const void *prefix, size_t length, char end[CONCLAVE_NAME_MAX]) {
    return range_prefix_end(prefix, length, end);
}

size_t conclave_name_end(const void *name, size_t length, char end[CONCLAVE_NAME_MAX]) {
    return range_name_end(name, length, end);
}

enum conclave_status conclave_time_start(conclave_t *handle, conclave_done_fn done, void *context) {
    return handle_start(handle, &(struct engine_call){.op = WIRE_OP_BARRIER}, done, context);
}

// ---------------------------------------------------------------- blocking calls

enum conclave_status conclave_add(conclave_t *handle, const char *name, int64_t addend,
                                  int64_t *sum) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_add_start, handle, name, addend);
    if (status == CONCLAVE_OK && sum) *sum = waiter.result.sum;
    return status;
}

enum conclave_status conclave_raise(conclave_t *handle, const char *name, int64_t least,
                                    int64_t *number) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_raise_start, handle, name, least);
    if (status == CONCLAVE_OK && number) *number = waiter.result.sum;
    return status;
}

enum conclave_status conclave_time(conclave_t *handle, uint64_t *time_ms) {
    struct blocking_waiter waiter = {0};
    const struct engine_call call = {.op = WIRE_OP_BARRIER};
    enum conclave_status status = WAIT_FOR(&waiter, handle_start, handle, &call);
    return store_if_ok(status, time_ms, waiter.result.time_ms);
}

enum conclave_status conclave_decide(conclave_t *handle, const char *name, const void *value,
                                     uint32_t value_length, void *decided, uint32_t *decided_length,
                                     bool *ours) {
    struct blocking_waiter waiter = {.room = decided,
                                     .room_bytes = decided_length ? *decided_length : 0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_decide_start, handle, name, value, value_length);
    if (status != CONCLAVE_OK) return status;
    if (decided_length) *decided_length = waiter.result.value_length;
    if (ours) *ours = waiter.result.ours;
    return status;
}

enum conclave_status conclave_decided(conclave_t *handle, const char *name, void *decided,
                                      uint32_t *decided_length) {
    struct blocking_waiter waiter = {.room = decided,
                                     .room_bytes = decided_length ? *decided_length : 0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_decided_start, handle, name);
    if (status == CONCLAVE_OK && decided_length) *decided_length = waiter.result.value_length;
    return status;
}

enum conclave_status conclave_forget(conclave_t *handle, const char *name, uint64_t revision) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_forget_start, handle, name, revision);
}
