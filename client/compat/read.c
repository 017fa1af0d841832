// conclave_read() of compat.h: a get into the caller's buffer.
#include "blocking.h"

static void tell_read(void *context, struct conclave_result *result, uint16_t detail) {
    struct handle_call *call = context;
    struct conclave_result told = *result;
    struct conclave_entry key;
    if (result->status == CONCLAVE_OK && !handle_call_is_dropped(call)) {
        key = *result->entries;
        told.entries = &key;
        bool fits = key.value_length < call->buffer_bytes;
        if (fits && key.value != call->buffer)
            memcpy(call->buffer, key.value, key.value_length + 1);
        key.value = fits ? call->buffer : NULL;
        if (!fits) told.status = CONCLAVE_TOO_LARGE;
    }
    handle_report(call, &told);
}

enum conclave_status conclave_read_start(conclave_t *handle, const void *name, size_t name_length,
                                         void *buffer, size_t buffer_bytes, conclave_done_fn done,
                                         void *context) {
    const struct engine_get_options options = {name, name_length, CONCLAVE_READ_DEADLINE,
                                               true, buffer,      buffer_bytes};
    struct handle_target target;
    struct engine_task task;
    if (!done || name_length == 0 || !name_fits(name, name_length) || (!buffer && buffer_bytes))
        return CONCLAVE_BAD_REQUEST;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    if (!handle_take_task(handle, done, context, &target, &task)) return CONCLAVE_LIMIT;
    target.call->buffer = buffer;
    target.call->buffer_bytes = buffer_bytes;
    task.done = tell_read;
    return handle_started(handle, &target,
                          engine_get(handle->engine, handle_now_ns(), &options, &task));
}

enum conclave_status conclave_read(conclave_t *handle, const void *name, size_t name_length,
                                   void *buffer, size_t buffer_bytes,
                                   struct conclave_entry *entry) {
    struct blocking_waiter waiter = {.entry = entry};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_read_start, handle, name, name_length, buffer, buffer_bytes);
    if (entry && waiter.result.entries) entry->name = name;
    return status;
}
