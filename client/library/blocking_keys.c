// The blocking forms of the calls in keys.c.
#include "blocking.h"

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
    if (status == CONCLAVE_OK) store(time_ms, waiter.result.time_ms);
    return status;
}

// ---------------------------------------------------------------- decisions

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
