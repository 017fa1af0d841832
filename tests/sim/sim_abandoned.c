// Starts a client's calls on keys, and follows the changes that it gives up, or that time out.
// Checked during the run:
//   - the client never sends such a change again;
//   - once it has the result of a change that it started later, the cluster would refuse the
//     abandoned one, whenever a datagram with it arrives.
#include "sim_client.h"
#include "transfers/task.h"

static void check_earlier(const struct key_call *later) {
    struct client *client = later->client;
    for (uint32_t i = 0; i < CLIENT_ABANDONED; i++) {
        const struct key_call *call = &client->abandoned[i];
        if (call->sequence == 0 || call->order > later->order) continue;
        if (sim_would_accept(client->sim, call->session, call->sequence))
            sim_broken(client->sim, "change %lu of session %lu can undo a later one of client %u",
                       (unsigned long)call->sequence, (unsigned long)call->session, client->number);
    }
}

static void note_answer(struct key_call call, const struct engine_result *result) {
    struct client *client = call.client;
    if (result->status == WIRE_UNKNOWN && result->sequence != 0) {
        call.session = result->session;
        call.sequence = result->sequence;
        client->abandoned[client->abandoned_count++ % CLIENT_ABANDONED] = call;
    } else if (result->status == WIRE_OK && wire_op_is_logged(result->op)) {
        check_earlier(&call);
    }
}

static struct key_task *task_of(const struct key_call *slot) {
    return client_key_task(slot->client, (size_t)(slot - slot->client->key_calls));
}

// NULL: all are in use.
static struct key_call *take_slot(struct client *client) {
    struct key_call *slot = &client->key_calls[sim_draw(client->sim, CLIENT_OPERATIONS)];
    if (slot->client != NULL && sim_strikes(client->sim, SIM_HASTY)) {
        if (slot->task_done != NULL)
            engine_give_up_task(task_of(slot));
        else
            engine_give_up_call(client->engine, slot);
    }
    for (uint32_t i = 0; i < CLIENT_OPERATIONS && slot->client != NULL; i++)
        slot = &client->key_calls[i];
    if (slot->client != NULL) return NULL;
    *slot = (struct key_call){
        .client = client, .order = ++client->key_call_count, .begun_ns = client->sim->now_ns};
    return slot;
}

static bool note_start(struct key_call *slot, uint16_t status) {
    if (status != WIRE_OK) slot->client = NULL;
    return status == WIRE_OK;
}

// ---------------------------------------------------------------- single requests

static void on_done(void *context, const struct engine_result *result) {
    struct key_call *slot = context, call = *slot;
    slot->client = NULL;
    note_answer(call, result);
    call.done(call.client, result);
}

void abandoned_start_call(struct client *client, const struct engine_call *call,
                          engine_done_fn done) {
    struct key_call *slot = take_slot(client);
    if (slot == NULL) return;
    slot->done = done;
    (void)note_start(slot, engine_start(client->engine, client_clock(client), call, on_done, slot));
}

// ---------------------------------------------------------------- tasks

static void on_task_done(void *context, struct conclave_result *result, uint16_t detail) {
    struct key_call *slot = context, call = *slot;
    slot->client = NULL;
    (call.changes ? told_end : told_entries)(&call, result);
    call.task_done(call.client, result);
}

// The result of a task does not name its request. So the linker shows us each answer.
// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(task_take_numbers) __real_task_take_numbers, __wrap_task_take_numbers;
void __wrap_task_take_numbers(struct key_task *task, const struct engine_result *answer) {
    if (task->done == on_task_done) {
        struct key_call *call = task->context;
        call->is_page = answer->op != WIRE_OP_LIST;
        call->has_parts = answer->value_length == sizeof(struct wire_list_head) &&
                          ((const struct wire_list_head *)answer->value)->id != 0;
        note_answer(*call, answer);
    }
    __real_task_take_numbers(task, answer);
}
// NOLINTEND(bugprone-reserved-identifier)

static struct engine_task prepare(struct key_call *slot, key_task_fn done) {
    slot->task_done = done;
    return (struct engine_task){task_of(slot), on_task_done, slot};
}

bool abandoned_get(struct client *client, const struct engine_get_options *options,
                   key_task_fn done) {
    struct key_call *slot = take_slot(client);
    if (slot == NULL) return false;
    const struct engine_task task = prepare(slot, done);
    slot->reads_values = !(options->flags & CONCLAVE_READ_NO_VALUES);
    return note_start(slot, engine_get(client->engine, client_clock(client), options, &task));
}

bool abandoned_list(struct client *client, enum wire_listing listing,
                    const struct conclave_list_options *options, key_task_fn done) {
    struct key_call *slot = take_slot(client);
    if (slot == NULL) return false;
    const struct engine_task task = prepare(slot, done);
    slot->reads_values =
        listing == WIRE_LISTING_KEYS && !(options->flags & CONCLAVE_READ_NO_VALUES);
    told_list_begin(slot, listing, options);
    return note_start(slot,
                      engine_list(client->engine, client_clock(client), listing, options, &task));
}

bool abandoned_transact(struct client *client, const struct engine_transaction *transaction,
                        key_task_fn done) {
    struct key_call *slot = take_slot(client);
    if (slot == NULL) return false;
    const struct engine_task task = prepare(slot, done);
    uint16_t status = engine_transact(client->engine, client_clock(client), transaction, &task);
    if (status == WIRE_BAD_REQUEST)
        sim_broken(client->sim, "the engine of client %u refuses sound steps", client->number);
    slot->changes = true;
    if (status == WIRE_OK) told_begin(slot, transaction);
    return note_start(slot, status);
}

// ---------------------------------------------------------------- what the client sends

static void check_request(const struct client *client, const struct wire_request *request) {
    for (uint32_t i = 0; i < CLIENT_ABANDONED && request->session != 0; i++) {
        const struct key_call *call = &client->abandoned[i];
        if (call->session == request->session && call->sequence == request->sequence)
            sim_broken(client->sim, "client %u sends change %lu again after giving it up",
                       client->number, (unsigned long)call->sequence);
    }
}

void abandoned_check_frame(const struct client *client, const void *frame) {
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(frame, &offset)) != NULL;)
        if (head->type == WIRE_REQUEST) check_request(client, (const struct wire_request *)head);
}
