// Reads a key of any size. GET has the exact answer, but refuses a large value, and lacks the tag
// and the deadline. A SCAN of the name has these, and the upload with the large value. But it finds
// nothing if the caller may not read the key, or if the key belongs to another group. So each of
// them follows the other when that is not enough.
#include "task.h"

static void on_key(void *context, const struct engine_result *answer);

static enum wire_status_code ask_for_key(struct key_task *task, uint16_t op) {
    const struct engine_name *name = &task->lookup.name;
    char end[CONCLAVE_NAME_MAX];
    struct engine_call call = {.op = op, .name = name->text, .name_length = name->length};
    if (op == WIRE_OP_GET) {
        call.mode = WIRE_SPACE_KEY;
    } else {
        call.value = end;
        call.value_length = (uint16_t)range_name_end(name->text, name->length, end);
    }
    return task_ask(task, call, on_key);
}

static void end(struct key_task *task, enum wire_status_code status) {
    struct lookup *lookup = &task->lookup;
    if (status == ENGINE_TIMEOUT && lookup->repeated) status = WIRE_BUSY;
    lookup->done(task, status, status == WIRE_OK ? &lookup->key : NULL);
}

static void ask_again(struct key_task *task, uint16_t op) {
    enum wire_status_code status = ask_for_key(task, op);
    if (status != WIRE_OK) end(task, status);
}

static void on_fetched(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    struct lookup *lookup = &task->lookup;
    if (answer->status == WIRE_NOT_FOUND) {
        task_note(task, ENGINE_COUNT_READS_REPEATED);
        lookup->repeated = true;
        ask_again(task, WIRE_OP_SCAN);
        return;
    }
    if (answer->status == WIRE_OK) {
        task->buffer[lookup->key.value_length] = 0;
        lookup->key.value = task->buffer;
    }
    end(task, answer->status);
}

static enum wire_status_code fetch(struct key_task *task, struct wire_large large) {
    const struct engine_name *name = &task->lookup.name;
    struct transfer_parameters order;
    enum wire_status_code status = task_prepare_transfer(task, on_fetched, &order);
    if (status != WIRE_OK) return status;
    if (large.length > WIRE_LARGE_MAX) return WIRE_BAD_REQUEST;
    task_free_buffer(task);
    task->buffer = task->scratch.options->allocate(large.length + 1u);
    if (!task->buffer) return ENGINE_SYSTEM;
    return fetch_start(task->transfers, name->text, name->length, large, task->buffer, order);
}

static void take_key(struct key_task *task, struct wire_large large) {
    struct lookup *lookup = &task->lookup;
    lookup->key.name = lookup->name.text;
    lookup->key.name_length = lookup->name.length;
    if (lookup->flags & CONCLAVE_READ_NO_VALUES) {
        lookup->key.value = "";
        lookup->key.value_length = 0;
    }
    bool fetches = !lookup->key.value && !(lookup->flags & CONCLAVE_READ_NO_LARGE);
    enum wire_status_code status = fetches ? fetch(task, large) : WIRE_OK;
    if (!fetches || status != WIRE_OK) end(task, status);
}

static void on_key(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    struct lookup *lookup = &task->lookup;
    size_t at = 0;
    bool scanned = answer->op == WIRE_OP_SCAN;
    bool found = answer->status == WIRE_OK &&
                 entry_read(answer->value, answer->value_length, &at, &lookup->key, &lookup->form);
    lookup->index = answer->index;
    if (!task->changes_keys) task->result.round_trip_us = answer->round_trip_ns / US_NS;
    if (found && (scanned || !(lookup->flags & CONCLAVE_READ_DEADLINE)))
        take_key(task, lookup->form.large);
    else if (scanned && answer->status == WIRE_OK)
        ask_again(task, WIRE_OP_GET);
    else if (answer->status == WIRE_OK || answer->status == WIRE_TOO_LARGE)
        ask_again(task, WIRE_OP_SCAN);
    else
        end(task, answer->status);
}

enum wire_status_code lookup_start(struct key_task *task, const void *name, size_t length,
                                   uint32_t flags, lookup_done_fn done) {
    struct lookup *lookup = &task->lookup;
    memset(lookup, 0, offsetof(struct lookup, key));
    lookup->done = done;
    lookup->flags = flags;
    name_set(&lookup->name, WIRE_SPACE_KEY, name, (uint32_t)length);
    return ask_for_key(task, flags & CONCLAVE_READ_DEADLINE ? WIRE_OP_SCAN : WIRE_OP_GET);
}

// ---------------------------------------------------------------- the caller's get

static void on_got(struct key_task *task, enum wire_status_code status,
                   const struct conclave_entry *key) {
    task->result.index = task->lookup.index;
    if (!key) {
        task_finish(task, status);
        return;
    }
    struct conclave_entry copy = *key;
    task->result.revision = key->modified;
    task->result.version = key->version;
    task_finish_with_keys(task, &copy, 1);
}

enum wire_status_code get_start(struct key_task *task, const struct engine_get_options *options) {
    const uint32_t known =
        CONCLAVE_READ_NO_VALUES | CONCLAVE_READ_NO_LARGE | CONCLAVE_READ_DEADLINE;
    if (options->name_length == 0 || !name_fits(options->name, options->name_length) ||
        options->flags & ~known)
        return WIRE_BAD_REQUEST;
    return lookup_start(task, options->name, options->name_length, options->flags, on_got);
}
