// Reads a key of any size. A scan of its name returns the key, or else the upload that has its value.
//
// A scan finds nothing if the caller may not read the key, or if the key belongs to another group. And older
// clusters refuse scans. So in these cases a GET follows, which has the exact answer.
#include <string.h>

#include "blocking.h"
#include "entry.h"

static struct handle_read *read_of(const struct handle_call *call) {
    return &call->handle->reads[call - call->handle->calls];
}

static void on_key(void *context, const struct engine_result *answer);

static uint16_t ask_for_key(struct handle_call *call, uint16_t op) {
    const struct handle_read *read = read_of(call);
    char end[CONCLAVE_NAME_MAX];
    struct engine_call ask = {.op = op, .name = read->name, .name_length = read->name_length};
    if (op == WIRE_OP_GET) {
        ask.mode = WIRE_SPACE_KEY;
    } else {
        ask.value = end;
        ask.value_length = (uint16_t)conclave_name_end(read->name, read->name_length, end);
    }
    return engine_start(call->handle->engine, handle_now_ns(), &ask, on_key, call);
}

static void report_status(struct handle_call *call, uint16_t status, uint64_t index) {
    handle_report(
        call, &(struct conclave_result){.status = (enum conclave_status)status, .index = index});
}

// CONCLAVE_OK: the buffer has the value. The callback may use the call's memory again.
static void report_entry(struct handle_call *call, enum conclave_status status) {
    struct handle_read read = *read_of(call);
    read.entry.name = read.name;
    read.entry.value = status == CONCLAVE_OK ? read.buffer : NULL;
    if (status == CONCLAVE_OK) read.buffer[read.entry.value_length] = 0;
    handle_report(call, &(struct conclave_result){.status = status,
                                                  .index = read.index,
                                                  .revision = read.entry.modified,
                                                  .version = read.entry.version,
                                                  .entries = &read.entry,
                                                  .listed = 1});
}

static void ask_again(struct handle_call *call, uint16_t op) {
    bool late = op == WIRE_OP_SCAN && handle_now_ns() >= read_of(call)->end_ns;
    uint16_t status = late ? WIRE_BUSY : ask_for_key(call, op);
    if (status != WIRE_OK) report_status(call, status, 0);
}

static void on_fetched(void *context, const struct engine_result *answer) {
    if (answer->status == WIRE_OK) {
        report_entry(context, CONCLAVE_OK);
    } else if (answer->status == WIRE_NOT_FOUND) {
        ask_again(context, WIRE_OP_SCAN);
    } else {
        report_status(context, answer->status, answer->index);
    }
}

static void take_entry(struct handle_call *call, struct wire_large large) {
    struct handle_read *read = read_of(call);
    if (read->entry.value_length >= read->buffer_bytes) {
        report_entry(call, CONCLAVE_TOO_LARGE);
    } else if (read->entry.value) {
        memcpy(read->buffer, read->entry.value, read->entry.value_length);
        report_entry(call, CONCLAVE_OK);
    } else {
        uint16_t status = engine_fetch(call->handle->engine, handle_now_ns(), read->name,
                                       read->name_length, large, read->buffer, on_fetched, call);
        if (status != WIRE_OK) report_status(call, status, 0);
    }
}

static void on_key(void *context, const struct engine_result *answer) {
    struct handle_call *call = context;
    struct handle_read *read = read_of(call);
    struct wire_large large = {0};
    uint32_t at = 0;
    bool scanned = answer->op == WIRE_OP_SCAN;
    bool found = answer->status == WIRE_OK && entry_next(answer, &at, &read->entry, &large);
    read->index = answer->index;
    if (scanned) read->cannot_scan = answer->status == WIRE_BAD_REQUEST;
    if (handle_call_is_dropped(call)) {
        report_status(call, WIRE_CANCELLED, 0);
    } else if (found && (scanned || read->cannot_scan)) {
        take_entry(call, large);
    } else if (scanned && (answer->status == WIRE_OK || read->cannot_scan)) {
        ask_again(call, WIRE_OP_GET);
    } else if (answer->status == WIRE_OK || answer->status == WIRE_TOO_LARGE) {
        ask_again(call, WIRE_OP_SCAN); // the key is new, and a GET lacks its tag and deadline
    } else {
        report_status(call, answer->status, answer->index);
    }
}

enum conclave_status conclave_read_start(conclave_t *handle, const void *name, size_t name_length,
                                         void *buffer, size_t buffer_bytes, conclave_done_fn done,
                                         void *context) {
    if (!done || name_length == 0 || !handle_bytes_fit(name, name_length) ||
        (!buffer && buffer_bytes))
        return CONCLAVE_BAD_REQUEST;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    struct handle_read *read = read_of(target.call);
    *read = (struct handle_read){.buffer = buffer,
                                 .buffer_bytes = buffer_bytes,
                                 .end_ns = handle_now_ns() + handle->timeout_ns,
                                 .name_length = (uint8_t)name_length};
    memcpy(read->name, name, name_length);
    return handle_started(handle, &target, ask_for_key(target.call, WIRE_OP_SCAN));
}

enum conclave_status conclave_read(conclave_t *handle, const void *name, size_t name_length,
                                   void *buffer, size_t buffer_bytes,
                                   struct conclave_entry *entry) {
    struct waiter waiter = {.entry = entry};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_read_start, handle, name, name_length, buffer, buffer_bytes);
    if (entry && waiter.result.entries) entry->name = name;
    return status;
}
