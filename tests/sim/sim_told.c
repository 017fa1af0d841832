// Records gets, lists and transactions as their caller sees them: its steps, and the results that
// the engine reports. recorder.c has the requests that the engine has made of them. A read is
// recorded as a transaction of gets. A list is also recorded as a whole, with its revision, and the
// replay compares it with the model's state there. Checked at once:
//   - a transaction has one result for each action of the list that has run;
//   - one that has not succeeded names one of its conditions;
//   - a page is sorted by name.
#include <string.h>

#include "sim_client.h"

static struct history_operation *add_call(struct client *client, uint64_t begun_ns) {
    struct history_operation *o = history_add_operation(client->sim->recorder.history);
    if (o == NULL) return NULL;
    o->asked.op = HISTORY_OP_CALL;
    o->asked.name = HISTORY_NO_NAME;
    o->invoked_ns = begun_ns;
    o->client = (uint8_t)client->number;
    return o;
}

// ---------------------------------------------------------------- transactions

static bool is_action(const struct conclave_step *step) {
    return step->kind == CONCLAVE_DO_PUT || step->kind == CONCLAVE_DO_DELETE ||
           step->kind == CONCLAVE_DO_GET || step->kind == CONCLAVE_DO_ADD ||
           step->kind == CONCLAVE_DO_DELETE_PREFIX;
}

// Fences say nothing about keys. The keys below a prefix have a TTL, so they may go at any time.
static void add_step(struct history *history, struct history_list *list,
                     const struct conclave_step *step) {
    static const uint8_t codes[] = {[CONCLAVE_IF_MODIFIED] = WIRE_COMPARE_REVISION,
                                    [CONCLAVE_IF_VERSION] = WIRE_COMPARE_VERSION,
                                    [CONCLAVE_IF_VALUE] = WIRE_COMPARE_VALUE,
                                    [CONCLAVE_DO_PUT] = WIRE_OP_PUT,
                                    [CONCLAVE_DO_DELETE] = WIRE_OP_DELETE,
                                    [CONCLAVE_DO_GET] = WIRE_OP_GET,
                                    [CONCLAVE_DO_ADD] = WIRE_OP_ADD,
                                    [CONCLAVE_DO_DELETE_PREFIX] = WIRE_OP_DELETE};
    if (step->kind == CONCLAVE_IF_GRANT || step->kind == CONCLAVE_IF_LOCK ||
        step->kind == CONCLAVE_IF_LEADER)
        return;
    struct history_part *part = history_add_part(history, list);
    if (part == NULL) return;
    part->what = codes[step->kind];
    part->how = step->how;
    part->more = (step->flags & CONCLAVE_STEP_ELSE) != 0;
    part->a = step->lease;
    part->b = step->ttl_ms;
    if (step->kind == CONCLAVE_DO_DELETE_PREFIX) return;
    part->name = history_name(history, WIRE_SPACE_KEY, step->name, (uint32_t)step->name_length);
    if (step->value_length > 0)
        part->text = history_text(history, step->value, (uint32_t)step->value_length);
}

void told_begin(struct key_call *call, const struct engine_transaction *transaction) {
    struct history *history = call->client->sim->recorder.history;
    struct history_operation *o = add_call(call->client, call->begun_ns);
    call->record = o != NULL ? history->operation_count : 0;
    call->is_single = transaction->is_single;
    call->needs_no_results = transaction->needs_no_results;
    for (size_t i = 0; i < transaction->count; i++) {
        const struct conclave_step *step = &transaction->steps[i];
        call->conditions += !is_action(step);
        call->actions[!(step->flags & CONCLAVE_STEP_ELSE)] += is_action(step);
        if (o != NULL) add_step(history, &o->asked.list, step);
    }
}

// conclave/keys.h allows this if the cluster has had no room for the results.
static bool lacks_version(const struct client *client, const struct history_part *action,
                          const struct conclave_txn_result *result) {
    return action->what != WIRE_OP_ADD && result->status == CONCLAVE_OK && result->version == 0 &&
           engine_counter(client->engine, ENGINE_COUNT_RESULTS_OMITTED) > 0;
}

static void add_result(struct client *client, struct history_operation *o,
                       const struct history_part *action,
                       const struct conclave_txn_result *result) {
    struct history *history = client->sim->recorder.history;
    struct history_part *part = history_add_part(history, &o->list);
    if (part == NULL) return;
    part->what = lacks_version(client, action, result) ? WIRE_UNKNOWN : (uint8_t)result->status;
    part->a = result->revision;
    part->b = action->what == WIRE_OP_ADD ? (uint64_t)result->sum : result->version;
    if (result->value_length > 0)
        part->text = history_text(history, result->value, result->value_length);
}

static void add_results(const struct key_call *call, struct history_operation *o,
                        const struct conclave_result *result) {
    const struct history *history = call->client->sim->recorder.history;
    const struct conclave_txn_result single = {.revision = result->revision,
                                               .version = result->version};
    const struct conclave_txn_result *next = call->is_single ? &single : result->results;
    for (uint32_t i = 0; i < o->asked.list.count; i++) {
        const struct history_part *step = &history->parts[o->asked.list.first + i];
        if (step->what >= WIRE_COMPARES && step->more != o->amount)
            add_result(call->client, o, step, next++);
    }
}

static void check_shape(const struct key_call *call, const struct conclave_result *result) {
    struct client *client = call->client;
    if (result->listed != call->actions[result->succeeded])
        sim_broken(client->sim, "client %u gets %u results for %u actions", client->number,
                   result->listed, call->actions[result->succeeded]);
    if (!result->succeeded && result->step >= call->conditions)
        sim_broken(client->sim,
                   "a transaction of client %u fails at step %u, but has %u conditions",
                   client->number, result->step, call->conditions);
}

void told_end(const struct key_call *call, const struct conclave_result *result) {
    struct sim *sim = call->client->sim;
    bool has_run = result->status == CONCLAVE_OK, has_list = !call->needs_no_results;
    if (has_run && has_list && !call->is_single) check_shape(call, result);
    if (call->record == 0 || result->status == CONCLAVE_UNKNOWN) return;
    struct history_operation *o = &sim->recorder.history->operations[call->record - 1];
    o->returned_ns = sim->now_ns;
    o->status = (uint16_t)result->status;
    o->token = result->revision;
    o->amount = call->is_single || result->succeeded;
    if (has_run && has_list) add_results(call, o, result);
}

// ---------------------------------------------------------------- reads

static void add_entry(const struct key_call *call, const struct conclave_entry *entry) {
    struct client *client = call->client;
    struct history *history = client->sim->recorder.history;
    struct history_operation *o = add_call(client, call->begun_ns);
    if (o == NULL) return;
    add_step(history, &o->asked.list,
             &(struct conclave_step){CONCLAVE_DO_GET, .name = entry->name,
                                     .name_length = entry->name_length});
    if (o->asked.list.count == 0) return;
    o->returned_ns = client->sim->now_ns;
    o->amount = true;
    const struct conclave_txn_result got = {.revision = entry->modified,
                                            .version = entry->version,
                                            .value = entry->value,
                                            .value_length = entry->value_length};
    add_result(client, o, &history->parts[o->asked.list.first], &got);
}

// The request has the end of a range as its value, and `after` as its only part.
void told_list_begin(struct key_call *call, enum wire_listing listing,
                     const struct conclave_list_options *options) {
    struct history *history = call->client->sim->recorder.history;
    struct history_operation *o = add_call(call->client, call->begun_ns);
    struct history_part *after = o != NULL ? history_add_part(history, &o->asked.list) : NULL;
    if (after == NULL) return;
    call->record = history->operation_count;
    o->asked.op = WIRE_OP_LIST;
    o->asked.mode = options->end ? WIRE_LISTING_RANGE : listing;
    o->asked.most = options->max;
    if (options->name_length > 0)
        o->asked.name =
            history_name(history, WIRE_SPACE_KEY, options->name, (uint32_t)options->name_length);
    if (options->end)
        o->asked.value = history_text(history, options->end, (uint32_t)options->end_length);
    if (options->after)
        after->text = history_text(history, options->after, (uint32_t)options->after_length);
}

// Only the name and the numbers. add_entry() ties the value to the key's revision.
static void add_listed_keys(struct history *history, struct history_operation *o,
                            const struct conclave_result *result) {
    for (const struct conclave_entry *key = result->entries; key < result->entries + result->listed;
         key++) {
        struct history_part *part = history_add_part(history, &o->list);
        if (part == NULL) return;
        *part = (struct history_part){key->created,
                                      key->modified,
                                      key->version,
                                      key->lease,
                                      .text = history_text(history, key->name, key->name_length),
                                      .name = HISTORY_NO_NAME};
    }
}

static void add_listed_claims(struct history *history, struct history_operation *o,
                              const struct conclave_result *result) {
    struct wire_place place;
    for (uint32_t at = 0; at < result->value_length;
         at += PADDED((uint32_t)sizeof place + place.name_length + place.note_length)) {
        const char *record = (const char *)result->value + at;
        memcpy(&place, record, sizeof place);
        const struct wire_claim *claim = &place.claim;
        struct history_part *part = history_add_part(history, &o->list);
        if (part == NULL) return;
        *part = (struct history_part){
            claim->claim,
            claim->lease,
            claim->token,
            claim->session,
            o->asked.mode == WIRE_LISTING_ELECTIONS ? claim->priority : claim->limit,
            .text = history_text(history, record + sizeof place, place.name_length),
            .name = HISTORY_NO_NAME,
            .what = claim->mode};
    }
}

static void add_list(const struct key_call *call, const struct conclave_result *result) {
    struct sim *sim = call->client->sim;
    struct history *history = sim->recorder.history;
    struct history_operation *o = &history->operations[call->record - 1];
    uint64_t lost = history->lost;
    o->returned_ns = sim->now_ns;
    o->index = result->index;
    o->total = result->count;
    o->next_page = result->more;
    if (wire_listing_has_keys(o->asked.mode)) {
        add_listed_keys(history, o, result);
    } else if (o->asked.mode != WIRE_LISTING_LEASES) {
        add_listed_claims(history, o, result);
    } else {
        o->asked.op = WIRE_OP_LEASE_LIST; // it has the same records
        history_take_answer(history, o, result->value, result->value_length);
        o->asked.op = WIRE_OP_LIST;
    }
    o->is_cut = history->lost != lost;
    sim->stats.lists[call->has_parts]++;
}

void told_entries(const struct key_call *call, const struct conclave_result *result) {
    struct client *client = call->client;
    if (call->record != 0 && result->status == CONCLAVE_OK && !call->is_page)
        add_list(call, result);
    for (uint32_t i = 0; i < result->listed; i++) {
        const struct conclave_entry *entry = &result->entries[i];
        if (i > 0 && strcmp(entry[-1].name, entry->name) >= 0)
            sim_broken(client->sim, "a page of client %u is not sorted", client->number);
        if (call->reads_values && entry->value != NULL) add_entry(call, entry);
    }
}
