// Converts between frames and the structs of the agent. See frames.h.
#include "frames.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "waiter.h"

#define STEPS_ON_STACK 64

// ---------------------------------------------------------------- from Java

static char *text_at(uint64_t *frame, uint64_t span) {
    return span ? (char *)frame + (span >> SPAN_SHIFT) : NULL;
}

static struct conclave_bytes bytes_at(uint64_t *frame, uint64_t span) {
    return (struct conclave_bytes){text_at(frame, span), (uint32_t)span};
}

enum conclave_status frame_open(uint64_t *frame, conclave_agent_fn deliver) {
    const struct conclave_agent_options options = {
        .endpoints = text_at(frame, frame[OPEN_ENDPOINTS]),
        .credentials = text_at(frame, frame[OPEN_CREDENTIALS]),
        .cluster = frame[OPEN_CLUSTER],
        .timeout_ms = (uint32_t)frame[OPEN_TIMEOUT_MS],
        .accept_open = (uint32_t)frame[OPEN_ACCEPT_OPEN],
        .revoke_on_exit = (uint32_t)frame[OPEN_REVOKE_ON_EXIT],
        .operations = (uint32_t)frame[OPEN_OPERATIONS],
        .waits = (uint32_t)frame[OPEN_WAITS],
        .locks = (uint32_t)frame[OPEN_LOCKS],
        .watches = (uint32_t)frame[OPEN_WATCHES],
        .polled = (uint32_t)frame[OPEN_POLLED],
        .deliver = frame[OPEN_POLLED] ? deliver : NULL,
    };
    conclave_agent_t *agent = NULL;
    char *error = text_at(frame, frame[OPEN_ERROR]);
    enum conclave_status status = conclave_agent_open(&options, &agent, error);
    if (status != CONCLAVE_OK) return status;
    status = conclave_agent_use_watchdog(agent, frame[OPEN_WATCHDOG_MS]);
    if (status == CONCLAVE_OK) {
        frame[OPEN_AGENT] = (uintptr_t)agent;
    } else {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, "The watchdog's limit is 10 ms to 24 hours.");
        conclave_agent_free(agent);
    }
    return status;
}

// It names every field. Otherwise GCC clears the struct first, which delays a kept lock.
static struct conclave_agent_call read_call(uint64_t *frame) {
    return (struct conclave_agent_call){
        .size = 0,
        .operation = (uint32_t)frame[CALL_OPERATION],
        .flags = (uint32_t)frame[CALL_FLAGS],
        .context = (void *)(uintptr_t)frame[CALL_CONTEXT],
        .done = frame[CALL_HAS_WAITER] ? waiter_done : NULL,
        .name = bytes_at(frame, frame[CALL_NAME]),
        .value = bytes_at(frame, frame[CALL_VALUE]),
        .after = bytes_at(frame, frame[CALL_AFTER]),
        .note = bytes_at(frame, frame[CALL_NOTE]),
        .item = frame[CALL_ITEM],
        .lease = frame[CALL_LEASE],
        .token = frame[CALL_TOKEN],
        .version = frame[CALL_VERSION],
        .revision = frame[CALL_REVISION],
        .addend = (int64_t)frame[CALL_ADDEND],
        .ttl_ms = frame[CALL_TTL_MS],
        .margin_ms = frame[CALL_MARGIN_MS],
        .delay_ms = frame[CALL_DELAY_MS],
        .wait_ms = frame[CALL_WAIT_MS],
        .keep_ms = frame[CALL_KEEP_MS],
        .kind = (uint32_t)frame[CALL_KIND],
        .policy = (uint32_t)frame[CALL_POLICY],
        .permits = (uint32_t)frame[CALL_PERMITS],
        .priority = (uint32_t)frame[CALL_PRIORITY],
        .space = (uint32_t)frame[CALL_SPACE],
        .reserved = 0,
        .more_names = NULL,
        .more_count = frame[CALL_MORE_COUNT],
        .steps = NULL,
        .step_count = frame[CALL_STEP_COUNT],
    };
}

static enum conclave_status start_with_steps(uint64_t *frame, conclave_agent_t *agent,
                                             frame_start_fn start, struct conclave_agent_call call,
                                             struct conclave_receipt *receipt) {
    struct conclave_agent_step few[STEPS_ON_STACK], *many = NULL;
    if (call.step_count > STEPS_ON_STACK && !(many = malloc(call.step_count * sizeof *many)))
        return CONCLAVE_SYSTEM;
    struct conclave_agent_step *steps = many ? many : few;
    for (size_t i = 0; i < call.step_count; i++) {
        const uint64_t *row = frame + CALL_SLOTS + i * STEP_SLOTS;
        steps[i] = (struct conclave_agent_step){
            .kind = (uint8_t)row[STEP_KIND],
            .flags = (uint8_t)row[STEP_FLAGS],
            .relation = (uint8_t)row[STEP_RELATION],
            .name = bytes_at(frame, row[STEP_NAME]),
            .value = bytes_at(frame, row[STEP_VALUE]),
            .number = row[STEP_NUMBER],
            .amount = (int64_t)row[STEP_AMOUNT],
        };
    }
    call.steps = steps;
    enum conclave_status status = start(agent, &call, receipt);
    free(many);
    return status;
}

enum conclave_status frame_start(uint64_t *frame, conclave_agent_t *agent, frame_start_fn start) {
    struct conclave_agent_call call = read_call(frame);
    struct conclave_receipt receipt = {0};
    struct conclave_bytes more_names[CONCLAVE_ALL_MAX];
    // One name too many is enough for the agent to refuse them.
    if (call.more_count > CONCLAVE_ALL_MAX) call.more_count = CONCLAVE_ALL_MAX;
    for (size_t i = 0; i < call.more_count; i++)
        more_names[i] = bytes_at(frame, frame[CALL_SLOTS + i]);
    if (call.more_count > 0) call.more_names = more_names;
    enum conclave_status status = call.step_count > 0
                                      ? start_with_steps(frame, agent, start, call, &receipt)
                                      : start(agent, &call, &receipt);
    frame[CALL_RECEIPT_ITEM] = receipt.item;
    frame[CALL_RECEIPT_TOKEN] = receipt.token;
    frame[CALL_RECEIPT_REASON] = (uintptr_t)receipt.reason;
    return status;
}

// ---------------------------------------------------------------- to Java

struct frame_writer { // it goes on counting when the frame is full
    uint64_t *frame;
    size_t capacity, used;
};

static uint64_t write_bytes(struct frame_writer *writer, const void *data, size_t length) {
    size_t offset = writer->used;
    if (!data) return 0;
    writer->used += length;
    if (writer->used <= writer->capacity) memcpy((char *)writer->frame + offset, data, length);
    return (uint64_t)offset << SPAN_SHIFT | length;
}

static void read_row(struct frame_writer *writer, const struct conclave_result *result,
                     uint32_t index, uint64_t row[ROW_SLOTS]) {
    if (result->entries) {
        const struct conclave_entry *entry = &result->entries[index];
        row[ROW_NAME] = write_bytes(writer, entry->name, entry->name_length);
        row[ROW_VALUE] = write_bytes(writer, entry->value, entry->value_length);
        row[ROW_CREATED] = entry->created;
        row[ROW_MODIFIED] = entry->modified;
        row[ROW_VERSION] = entry->version;
        row[ROW_LEASE] = entry->lease;
    } else {
        const struct conclave_txn_result *action = &result->results[index];
        row[ROW_STATUS] = action->status;
        row[ROW_VALUE] = write_bytes(writer, action->value, action->value_length);
        row[ROW_MODIFIED] = action->revision;
        row[ROW_VERSION] = action->version;
        row[ROW_SUM] = (uint64_t)action->sum;
    }
}

static void write_result(struct frame_writer *writer, const struct conclave_result *result) {
    uint64_t *frame = writer->frame;
    uint32_t rows = result->entries || result->results ? result->listed : 0;
    writer->used += (size_t)rows * ROW_SLOTS * sizeof *frame;
    for (uint32_t i = 0; i < rows; i++) {
        uint64_t row[ROW_SLOTS] = {0};
        read_row(writer, result, i, row);
        if (writer->used <= writer->capacity)
            memcpy(frame + ANSWER_SLOTS + (size_t)i * ROW_SLOTS, row, sizeof row);
    }
    frame[ANSWER_ROWS] = rows;
    frame[ANSWER_REASON] = (uintptr_t)result->reason;
    frame[ANSWER_VALUE] = write_bytes(writer, result->value, result->value_length);
    frame[ANSWER_TOKEN] = result->token;
    frame[ANSWER_LEASE] = result->lease;
    frame[ANSWER_REVISION] = result->revision;
    frame[ANSWER_INDEX] = result->index;
    frame[ANSWER_VERSION] = result->version;
    frame[ANSWER_SUM] = (uint64_t)result->sum;
    frame[ANSWER_OURS] = result->ours;
    frame[ANSWER_SUCCEEDED] = result->succeeded;
    frame[ANSWER_STEP] = result->step == CONCLAVE_NO_STEP ? UINT64_MAX : result->step;
    frame[ANSWER_MORE] = result->more;
    frame[ANSWER_COUNT] = result->count;
}

static void write_event(struct frame_writer *writer, const struct conclave_event *event) {
    uint64_t *frame = writer->frame;
    frame[ANSWER_WHAT] = event->what;
    frame[ANSWER_NAME] = write_bytes(writer, event->name, event->name_length);
    frame[ANSWER_VALUE] = write_bytes(writer, event->value, event->value_length);
    frame[ANSWER_TOKEN] = event->token;
    frame[ANSWER_LEASE] = event->lease;
    frame[ANSWER_REVISION] = event->revision;
    frame[ANSWER_VERSION] = event->version;
}

void frame_answer(uint64_t *frame, size_t capacity, const struct conclave_completion *completion) {
    struct frame_writer writer = {frame, capacity, ANSWER_SLOTS * sizeof *frame};
    memset(frame, 0, writer.used);
    frame[ANSWER_KIND] = completion->kind;
    frame[ANSWER_STATUS] = completion->status;
    frame[ANSWER_CONTEXT] = (uintptr_t)completion->context;
    frame[ANSWER_ITEM] = completion->item;
    frame[ANSWER_BYTES] = completion->bytes;
    frame[ANSWER_REVISION] = completion->revision;
    if (completion->result) write_result(&writer, completion->result);
    if (completion->event) write_event(&writer, completion->event);
    frame[ANSWER_SIZE] = writer.used;
}
