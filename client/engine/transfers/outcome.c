// The results of a transaction's actions. It has happened, so whatever fails here, its status stays
// WIRE_OK. Only the result of an action can say that something is missing.
#include "common/entry.h"
#include "task.h"

#define REREADS_MAX 8u // each keeps its memory until the task ends

// ---------------------------------------------------------------- decoding

// Reads the result at *at, and moves *at behind it. CONCLAVE_TOO_LARGE: the value of the get is
// large, and *large says where it is.
static struct conclave_txn_result decode(const struct task_transaction *txn, uint8_t kind,
                                         uint32_t *at, struct wire_large *large) {
    const struct conclave_txn_result missing = {.status = CONCLAVE_UNKNOWN, .value = ""};
    struct wire_result wire;
    if (*at + sizeof wire > txn->results_length) return missing;
    memcpy(&wire, txn->results + *at, sizeof wire);
    const struct engine_result rest = {.value = txn->results + *at + sizeof wire,
                                       .value_length = wire.value_length};
    if (*at + sizeof wire + wire.value_length > txn->results_length) return missing;
    *at += (uint32_t)sizeof wire + PADDED((uint32_t)wire.value_length);
    bool sums = kind == CONCLAVE_DO_ADD || kind == CONCLAVE_DO_DELETE_RANGE;
    struct conclave_txn_result result = {.status = (enum conclave_status)wire.status,
                                         .revision = wire.revision,
                                         .version = sums ? 0 : wire.number,
                                         .sum = sums ? (int64_t)wire.number : 0,
                                         .value = ""};
    if (kind != CONCLAVE_DO_GET || wire.status != WIRE_OK) return result;
    struct conclave_entry key = {};
    if (!entry_next(&rest, &(uint32_t){0}, &key, large)) return missing;
    if (!key.value) {
        result.status = CONCLAVE_TOO_LARGE;
        return result;
    }
    result.value = key.value;
    result.value_length = key.value_length;
    return result;
}

struct deletions { // of a commit without results, whose answer only counts the changed keys
    uint32_t actions;
    uint64_t keys;
    bool is_known; // how many keys each of these actions has deleted
};

static struct deletions count_deletions(const struct key_task *task) {
    const struct task_transaction *txn = &task->transaction;
    struct deletions deletions = {.keys = task->result.count};
    bool has_internal = false; // they don't count
    for (uint32_t i = txn->first; i < txn->end; i++) {
        has_internal |= (txn->steps[i].flags & CONCLAVE_STEP_INTERNAL) != 0;
        if (txn->steps[i].kind == CONCLAVE_DO_PUT)
            deletions.keys--;
        else
            deletions.actions++;
    }
    deletions.is_known = !has_internal && (deletions.actions == 1 || deletions.keys == 0);
    return deletions;
}

static struct conclave_txn_result infer_result(const struct conclave_step *action,
                                               uint64_t revision, struct deletions deletions) {
    struct conclave_txn_result result = {.revision = revision, .value = ""};
    if (action->kind == CONCLAVE_DO_PUT) {
        result.version = action->how == CONCLAVE_PUT_CREATE || action->flags & CONCLAVE_STEP_ANEW;
    } else if (deletions.is_known && deletions.keys == 0) {
        result.revision = 0;
        if (action->kind == CONCLAVE_DO_DELETE) result.status = CONCLAVE_NOT_FOUND;
    } else if (deletions.is_known && action->kind == CONCLAVE_DO_DELETE_RANGE) {
        result.sum = (int64_t)deletions.keys;
    }
    return result;
}

struct conclave_txn_result outcome_first(const struct key_task *task) {
    const struct task_transaction *txn = &task->transaction;
    const struct conclave_step *action = &txn->steps[txn->first];
    if (txn->form == PLAN_PLAIN)
        return infer_result(action, task->result.revision, count_deletions(task));
    return decode(txn, action->kind, &(uint32_t){0}, &(struct wire_large){0});
}

// ---------------------------------------------------------------- reporting

// The callback may reuse the task, so values must leave its memory. False: there is no memory.
static bool write_results(struct key_task *task, struct scratch *scratch,
                          struct conclave_txn_result *result) {
    const struct task_transaction *txn = &task->transaction;
    struct deletions deletions = {0};
    if (txn->form == PLAN_PLAIN) deletions = count_deletions(task);
    for (uint32_t i = txn->first, at = 0; i < txn->end; i++, result++) {
        uint8_t kind = txn->steps[i].kind;
        *result = txn->form == PLAN_PLAIN
                      ? infer_result(&txn->steps[i], task->result.revision, deletions)
                      : decode(txn, kind, &at, &(struct wire_large){0});
        if (result->status == CONCLAVE_TOO_LARGE && txn->notes[i].value) {
            result->status = CONCLAVE_OK;
            result->value = txn->notes[i].value;
            result->value_length = txn->notes[i].value_length;
        } else if (result->value_length > 0) {
            result->value = scratch_copy(scratch, result->value, result->value_length);
            if (!result->value) return false;
        }
        if (result->status == CONCLAVE_TOO_LARGE || result->status == CONCLAVE_UNKNOWN)
            task_note(task, ENGINE_COUNT_RESULTS_LOST);
        if (txn->form == PLAN_TXN && result->status == CONCLAVE_OK) task->result.count++;
    }
    return true;
}

void outcome_report(struct key_task *task) {
    _Alignas(8) char room[WIRE_TXN_MAX * sizeof(struct conclave_txn_result) + WIRE_ANSWER_MAX];
    struct scratch scratch = {task->scratch.options, room, sizeof room};
    uint32_t count = task->transaction.end - task->transaction.first;
    struct conclave_txn_result *results = scratch_take(&scratch, count * sizeof *results);
    bool is_complete = results && write_results(task, &scratch, results);
    if (is_complete) {
        task->result.results = results;
        task->result.listed = count;
    } else {
        task->result.reason = "The transaction has run, but there is no memory for its results.";
    }
    task_finish(task, is_complete ? WIRE_OK : WIRE_UNKNOWN);
    scratch_free(&scratch);
}

// ---------------------------------------------------------------- values that the answer lacks

static void read_values(struct key_task *task);

static bool only_gets(const struct task_transaction *txn) {
    for (uint32_t i = txn->first; i < txn->end; i++)
        if (txn->steps[i].kind != CONCLAVE_DO_GET) return false;
    return true;
}

// The cluster pins no value for a branch that only reads, because that one can simply run again.
static bool read_again(struct key_task *task) {
    struct task_transaction *txn = &task->transaction;
    if (!only_gets(txn) || txn->rereads == REREADS_MAX) return false;
    txn->rereads++;
    for (uint32_t i = txn->first; i < txn->end; i++) txn->notes[i].value = NULL;
    enum wire_status_code status = transaction_repeat(task);
    if (status != WIRE_OK) transaction_end(task, status);
    return true;
}

static void give_up_value(struct key_task *task, uint64_t upload) {
    if (task->transaction.kept_until_ns != 0 && !task_belongs_to_parent(task))
        cleanup_pin(task->transfers, upload);
}

static void on_value(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    struct task_transaction *txn = &task->transaction;
    struct step_note *note = &txn->notes[txn->cursor++];
    if (answer->status != WIRE_OK) note->value = NULL;
    if (answer->status == WIRE_CANCELLED) give_up_value(task, txn->fetched);
    if (answer->status == WIRE_NOT_FOUND && read_again(task)) return;
    if (answer->status == ENGINE_TIMEOUT) txn->cursor = txn->end; // each would wait as long
    read_values(task);
}

static enum wire_status_code fetch_value(struct key_task *task, struct wire_large large) {
    struct task_transaction *txn = &task->transaction;
    const struct conclave_step *get = &txn->steps[txn->cursor];
    struct transfer_parameters order;
    enum wire_status_code status = task_order_results(task, on_value, &order);
    if (status != WIRE_OK || large.length > WIRE_LARGE_MAX) return WIRE_TOO_LARGE;
    char *value = scratch_allocate(&task->scratch, large.length + 1u);
    if (!value) return ENGINE_SYSTEM;
    value[large.length] = 0;
    status = (only_gets(txn) ? fetch_start : fetch_pinned_start)(
        task->transfers, get->name, (uint32_t)get->name_length, large, value, order);
    if (status != WIRE_OK) return status;
    txn->fetched = large.upload;
    txn->notes[txn->cursor].value = value;
    txn->notes[txn->cursor].value_length = large.length;
    return WIRE_OK;
}

static void read_values(struct key_task *task) {
    struct task_transaction *txn = &task->transaction;
    for (; txn->shape.has_gets && txn->cursor < txn->end; txn->cursor++) {
        const struct conclave_step *step = &txn->steps[txn->cursor];
        struct wire_large large = {0};
        struct conclave_txn_result result = decode(txn, step->kind, &txn->results_at, &large);
        if (result.status != CONCLAVE_TOO_LARGE) continue;
        if (fetch_value(task, large) == WIRE_OK) return;
        give_up_value(task, large.upload);
    }
    transaction_end(task, WIRE_OK);
}

// ---------------------------------------------------------------- the answer

static void give_up_results(struct key_task *task, uint64_t upload, uint32_t length) {
    if (!task_belongs_to_parent(task))
        cleanup_results(task->transfers, (struct wire_outcome){.length = length, .upload = upload});
}

static void on_stored_results(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    struct task_transaction *txn = &task->transaction;
    if (answer->status == WIRE_CANCELLED) give_up_results(task, txn->fetched, txn->results_length);
    if (answer->status != WIRE_OK) txn->results_length = 0;
    read_values(task);
}

static enum wire_status_code fetch_results(struct key_task *task, struct wire_outcome outcome) {
    struct task_transaction *txn = &task->transaction;
    struct transfer_parameters order;
    enum wire_status_code status = task_order_results(task, on_stored_results, &order);
    if (status != WIRE_OK || outcome.length > WIRE_RESULTS_MAX) return WIRE_TOO_LARGE;
    uint8_t *results = scratch_allocate(&task->scratch, outcome.length);
    if (!results) return ENGINE_SYSTEM;
    status =
        fetch_pinned_start(task->transfers, "", 0,
                           (struct wire_large){outcome.upload, outcome.length}, results, order);
    if (status != WIRE_OK) return status;
    txn->fetched = outcome.upload;
    txn->results = results;
    txn->results_length = outcome.length;
    return WIRE_OK;
}

void outcome_take(struct key_task *task, const struct engine_result *answer) {
    struct task_transaction *txn = &task->transaction;
    struct wire_outcome outcome = {.failed = WIRE_NONE_FAILED};
    uint32_t head = txn->form == PLAN_RESULTS ? sizeof outcome : 0;
    if (head > 0 && answer->value_length >= head) memcpy(&outcome, answer->value, head);
    if (txn->form == PLAN_TXN && answer->succeeded != 1) outcome.failed = 0; // its only condition
    if (answer->value_length < head || answer->value_length > sizeof task->answer ||
        (outcome.failed != WIRE_NONE_FAILED && outcome.failed >= txn->shape.conditions)) {
        transaction_end(task, WIRE_UNKNOWN);
        return;
    }
    bool holds = outcome.failed == WIRE_NONE_FAILED;
    if (!holds) transaction_blame(task, outcome.failed);
    task->result.succeeded = holds && !txn->is_else;
    if (txn->form != PLAN_TXN) task->result.count = answer->total;
    task->result.revision = txn->form == PLAN_TXN || answer->total > 0 || txn->tells_last_change
                                ? answer->revision
                                : answer->index;
    txn->first = txn->cursor = txn->shape.conditions + (holds ? 0 : txn->shape.thens);
    txn->end = txn->first + (holds ? txn->shape.thens : txn->shape.elses);
    txn->results = task->answer;
    txn->results_length = answer->value_length - head;
    txn->results_at = 0;
    txn->kept_until_ns =
        only_gets(txn) ? 0 : task->transfers->requests->now_ns + WIRE_UPLOAD_IDLE_MS * MS_NS;
    if (txn->results_length > 0)
        memcpy(task->answer, (const uint8_t *)answer->value + head, txn->results_length);
    if (outcome.upload != 0 && fetch_results(task, outcome) == WIRE_OK) return;
    if (outcome.upload != 0) give_up_results(task, outcome.upload, outcome.length);
    read_values(task);
}
