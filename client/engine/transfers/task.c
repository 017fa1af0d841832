// Memory, deadline and end of a *task*: a get, list or transaction of the caller. See task.h.
#include "task.h"

#define CHUNK_BYTES (16u << 10)

// ---------------------------------------------------------------- memory

struct scratch_chunk {
    struct scratch_chunk *next;
    _Alignas(8) char bytes[];
};

void *scratch_allocate(struct scratch *scratch, size_t bytes) {
    struct scratch_chunk *chunk = scratch->options->allocate(sizeof *chunk + bytes);
    if (!chunk) return NULL;
    chunk->next = scratch->chunks;
    scratch->chunks = chunk;
    return chunk->bytes;
}

void *scratch_take(struct scratch *scratch, size_t bytes) {
    bytes = PADDED(bytes);
    if (bytes > scratch->left) {
        if (bytes > CHUNK_BYTES / 4) return scratch_allocate(scratch, bytes);
        char *chunk = scratch_allocate(scratch, CHUNK_BYTES);
        if (!chunk) return NULL;
        scratch->next = chunk;
        scratch->left = CHUNK_BYTES;
    }
    scratch->next += bytes;
    scratch->left -= bytes;
    return scratch->next - bytes;
}

void *scratch_copy(struct scratch *scratch, const void *bytes, size_t length) {
    char *copy = scratch_take(scratch, length + 1);
    if (!copy) return NULL;
    if (length > 0) memcpy(copy, bytes, length);
    copy[length] = 0;
    return copy;
}

void scratch_free(struct scratch *scratch) {
    for (struct scratch_chunk *chunk; (chunk = scratch->chunks) != NULL;) {
        scratch->chunks = chunk->next;
        scratch->options->release(chunk);
    }
}

void task_free_buffer(struct key_task *task) {
    if (!task->buffer) return;
    task->scratch.options->release(task->buffer);
    task->buffer = NULL;
}

// ---------------------------------------------------------------- the beginning

void task_prepare(const struct engine_task *given, struct engine_transfers *transfers) {
    const struct engine_requests *requests = transfers->requests;
    struct key_task *task = memset(given->memory, 0, offsetof(struct key_task, lookup));
    task->transfers = transfers;
    task->done = given->done;
    task->context = given->context;
    task->deadline_ns = time_add(requests->now_ns, requests->options.timeout_ns);
    task->forks = transfers->forks;
    task->scratch = (struct scratch){&requests->options, task->room, sizeof task->room};
    task->result.step = CONCLAVE_NO_STEP;
}

enum wire_status_code task_started(struct key_task *task, enum wire_status_code status) {
    if (status == WIRE_OK) return status;
    if (task->on_end) task->on_end(task, status);
    scratch_free(&task->scratch);
    return status;
}

// ---------------------------------------------------------------- requests

bool task_belongs_to_parent(const struct key_task *task) {
    return task->changes_keys && task->forks != task->transfers->forks;
}

static enum wire_status_code may_go_on(const struct key_task *task) {
    if (task->transfers->requests->closed) return ENGINE_CLOSED;
    if (task_belongs_to_parent(task)) return WIRE_UNKNOWN;
    return task->given_up ? WIRE_CANCELLED : WIRE_OK;
}

enum wire_status_code task_order_results(struct key_task *task, engine_done_fn done,
                                         struct transfer_parameters *order) {
    *order = (struct transfer_parameters){done, task, .is_background = true,
                                          .kept_until_ns = task->transaction.kept_until_ns};
    return may_go_on(task);
}

enum wire_status_code task_prepare_transfer(struct key_task *task, engine_done_fn done,
                                            struct transfer_parameters *order) {
    struct engine_requests *requests = task->transfers->requests;
    *order = (struct transfer_parameters){done, task, task->deadline_ns};
    // A transaction that keeps being repeated makes no progress, even if its transfers do.
    if (!task->changes_keys || !task->transaction.repeated)
        order->task_deadline_ns = &task->deadline_ns;
    enum wire_status_code status = may_go_on(task);
    if (status != WIRE_OK) return status;
    if (requests->now_ns < task->deadline_ns) return WIRE_OK;
    requests_count(requests, ENGINE_COUNT_TIMEOUTS);
    return ENGINE_TIMEOUT;
}

enum wire_status_code task_ask(struct key_task *task, struct engine_call call,
                               engine_done_fn done) {
    struct engine_requests *requests = task->transfers->requests;
    struct transfer_parameters order;
    enum wire_status_code status = task_prepare_transfer(task, done, &order);
    if (status != WIRE_OK) return status;
    call.timeout_ns = order.deadline_ns - requests->now_ns;
    return request_start(requests, &call, done, task);
}

void task_take_numbers(struct key_task *task, const struct engine_result *answer) {
    task->detail = answer->detail;
    task->result.index = answer->index;
    task->result.round_trip_us = answer->round_trip_ns / US_NS;
}

// ---------------------------------------------------------------- the end

void task_finish(struct key_task *task, enum wire_status_code status) {
    struct conclave_result result = task->result;
    struct scratch scratch = task->scratch;
    char *buffer = task->buffer;
    result.status = (enum conclave_status)status;
    char name[WIRE_NAME_MAX + 1];
    if (result.name) result.name = memcpy(name, result.name, strlen(result.name) + 1);
    if (status == ENGINE_SYSTEM) result.reason = "There is not enough memory for the value.";
    if (task_belongs_to_parent(task))
        result = (struct conclave_result){.status = CONCLAVE_UNKNOWN, .step = CONCLAVE_NO_STEP};
    if (task->on_end) task->on_end(task, (enum wire_status_code)result.status);
    task->done(task->context, &result, task->detail);
    scratch_free(&scratch);
    if (buffer) scratch.options->release(buffer);
}

// The keys of one answer and the name of a lookup always fit.
void task_finish_with_keys(struct key_task *task, struct conclave_entry *keys, uint32_t count) {
    _Alignas(8) char room[WIRE_ANSWER_MAX + PADDED(WIRE_NAME_MAX + 1u)];
    struct scratch texts = {task->scratch.options, room, sizeof room};
    for (struct conclave_entry *key = keys; key < keys + count; key++) {
        key->name = scratch_copy(&texts, key->name, key->name_length);
        if (key->value && key->value != task->buffer)
            key->value = scratch_copy(&texts, key->value, key->value_length);
    }
    assert(!texts.chunks);
    task->result.entries = keys;
    task->result.listed = count;
    task_finish(task, WIRE_OK);
}

static void on_later(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    task_finish(task, (enum wire_status_code)task->result.status);
}

enum wire_status_code task_finish_later(struct key_task *task, enum wire_status_code status) {
    struct engine_requests *requests = task->transfers->requests;
    task->result.status = (enum conclave_status)status;
    if (requests->closed) return ENGINE_CLOSED;
    return request_finish_later(requests, &(struct engine_result){.op = WIRE_OP_TXN}, on_later,
                                task);
}
