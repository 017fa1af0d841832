// Sends a transaction in the form that plan.h chooses, and takes its answer. A transaction is sent
// again only after a refusal from the log, which is final.
#include "private.h"
#include "task.h"

static const char long_steps[] =
    "The names and small values of the transaction take more than 3 MiB: split it.";
static const char long_results[] =
    "The results of the transaction would take more than 1.5 MiB: get fewer keys at once.";
static const char twice[] = "A list of actions can change each key only once.";

// ---------------------------------------------------------------- preparing

enum wire_status_code transaction_reserve(struct key_task *task, uint32_t count, bool is_single) {
    struct task_transaction *txn = &task->transaction;
    if (count > WIRE_LONG_STEPS_MAX) return WIRE_TOO_LARGE;
    task->changes_keys = true;
    *txn = (struct task_transaction){.ended = CONCLAVE_NO_STEP, .is_single = is_single};
    txn->steps = scratch_take(&task->scratch, count * sizeof *txn->steps);
    txn->notes = scratch_take(&task->scratch, count * sizeof *txn->notes);
    return txn->steps && txn->notes ? WIRE_OK : ENGINE_SYSTEM;
}

enum wire_status_code transaction_copy_step(struct key_task *task, const struct conclave_step *step,
                                            uint32_t origin) {
    struct task_transaction *txn = &task->transaction;
    enum wire_status_code status = step_check(step);
    if (status != WIRE_OK) return status;
    char *name = scratch_take(&task->scratch, step->name_length + 1 + step->value_length);
    if (!name) return ENGINE_SYSTEM;
    char *value = name + step->name_length + 1;
    if (step->name_length > 0) memcpy(name, step->name, step->name_length);
    name[step->name_length] = 0;
    if (step->value_length > 0) memcpy(value, step->value, step->value_length);
    txn->notes[txn->count] = (struct step_note){.origin = origin};
    struct conclave_step *copy = &txn->steps[txn->count++];
    *copy = *step;
    txn->tells_last_change |= step->flags & CONCLAVE_STEP_LAST_CHANGE;
    copy->flags &= (uint8_t)~CONCLAVE_STEP_LAST_CHANGE;
    copy->name = name;
    copy->value = value;
    return WIRE_OK;
}

enum wire_status_code transaction_check(struct key_task *task, bool needs_no_results) {
    struct task_transaction *txn = &task->transaction;
    enum wire_status_code status = steps_check(txn->steps, txn->count);
    if (status != WIRE_OK) return status;
    for (uint32_t i = 0; i < txn->count; i++) {
        if (step_is_fence(&txn->steps[i]) && txn->steps[i].relation != CONCLAVE_EQUAL)
            return WIRE_BAD_REQUEST;
    }
    txn->shape = plan_shape_of(txn->steps, txn->count, txn->is_single);
    txn->shape.needs_no_results = needs_no_results;
    txn->tells_last_change |= needs_no_results;
    txn->shape.fits_txn &= !txn->tells_last_change || txn->shape.has_puts;
    return WIRE_OK;
}

// ---------------------------------------------------------------- the end

void transaction_blame(struct key_task *task, uint32_t condition) {
    task->transaction.failed = &task->transaction.steps[condition];
    task->result.step = task->transaction.notes[condition].origin;
}

void transaction_end(struct key_task *task, enum wire_status_code status) {
    if (status == ENGINE_TIMEOUT && task->transaction.repeated) {
        status = WIRE_BUSY;
        task->result.reason = "The keys of its conditions kept changing until the timeout.";
    }
    if (task->transaction.is_single)
        single_end(task, status);
    else if (status == WIRE_OK && !task->transaction.shape.needs_no_results)
        outcome_report(task);
    else
        task_finish(task, status);
}

static void transaction_go_on(struct key_task *task, enum wire_status_code started) {
    if (started != WIRE_OK) transaction_end(task, started);
}

// ---------------------------------------------------------------- answers

// A node has refused the transaction before the log, because it lacks a feature. Another copy may
// run once the level has risen, even if the engine has sent only one: networks duplicate packets,
// and in the Byzantine mode every node gets them.
static void end_as_too_new(struct key_task *task) {
    task_note(task, ENGINE_COUNT_TRANSACTIONS_TOO_NEW);
    task->result.reason = PROBLEM_TOO_OLD;
    transaction_end(task, WIRE_UNKNOWN);
}

// A commit without results answers WIRE_CONFLICT for each failed condition: for the caller's own,
// for one added to a put that only creates or replaces, and for a key changed since we read it.
static void on_conflict_without_results(struct key_task *task, uint32_t step,
                                        uint64_t last_change) {
    struct task_transaction *txn = &task->transaction;
    if (step >= txn->shape.conditions) {
        task->result.step = txn->notes[step].origin;
        bool replaces = txn->steps[step].how == CONCLAVE_PUT_REPLACE;
        transaction_end(task, replaces ? WIRE_NOT_FOUND : WIRE_CONFLICT);
    } else if (plan_must_read(&txn->steps[step])) {
        transaction_go_on(task, transaction_repeat(task));
    } else {
        task->result.revision = txn->shape.needs_no_results ? last_change : task->result.index;
        transaction_blame(task, step);
        transaction_end(task, WIRE_OK);
    }
}

static void on_answer(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    struct task_transaction *txn = &task->transaction;
    task_take_numbers(task, answer);
    if (answer->status == WIRE_OK) {
        outcome_take(task, answer);
        return;
    }
    uint32_t step = plan_find_refused(txn->steps, &txn->shape, txn->form, answer);
    if (answer->status == WIRE_BAD_REQUEST && answer->index == 0) {
        end_as_too_new(task);
    } else if (plan_can_omit_results(&txn->shape, txn->form, answer)) {
        task_note(task, ENGINE_COUNT_RESULTS_OMITTED);
        txn->shape.lacks_room = true;
        transaction_go_on(task, transaction_start(task));
    } else if (answer->status == WIRE_CONFLICT && txn->form == PLAN_PLAIN &&
               step != CONCLAVE_NO_STEP) {
        on_conflict_without_results(task, step, answer->revision);
    } else {
        task->result.step = step != CONCLAVE_NO_STEP ? txn->notes[step].origin : step;
        if (answer->status == WIRE_BAD_REQUEST) task->result.reason = twice;
        if (answer->status == WIRE_TOO_LARGE && step == CONCLAVE_NO_STEP && txn->shape.has_gets)
            task->result.reason = long_results;
        transaction_end(task, answer->status);
    }
}

// ---------------------------------------------------------------- sending

static enum wire_status_code send_txn(struct key_task *task) {
    const struct task_transaction *txn = &task->transaction;
    _Alignas(8) uint8_t value[WIRE_VALUE_MAX];
    struct engine_call call = {.op = WIRE_OP_TXN, .value = value};
    call.value_length = plan_write_txn(txn->steps, &txn->shape, value);
    return task_ask(task, call, on_answer);
}

static enum wire_status_code send_commit(struct key_task *task, const struct conclave_step *steps,
                                         uint32_t count, enum wire_commit mode) {
    struct transfer_parameters order;
    enum wire_status_code status = task_prepare_transfer(task, on_answer, &order);
    return status == WIRE_OK ? commit_start(task->transfers, steps, count, mode, order) : status;
}

enum wire_status_code transaction_send_without_results(struct key_task *task) {
    const struct task_transaction *txn = &task->transaction;
    return send_commit(task, txn->plain, plan_plain_count(&txn->shape), WIRE_COMMIT_PLAIN);
}

enum wire_status_code transaction_start(struct key_task *task) {
    struct task_transaction *txn = &task->transaction;
    uint32_t repeated =
        txn->shape.fits_txn ? plan_find_repeated_name(txn->steps, &txn->shape) : CONCLAVE_NO_STEP;
    if (repeated != CONCLAVE_NO_STEP) {
        task->result.step = txn->notes[repeated].origin;
        task->result.reason = twice;
        return task_finish_later(task, WIRE_BAD_REQUEST);
    }
    if (txn->count > WIRE_STEPS_MAX && steps_bytes(txn->steps, txn->count) > WIRE_STEPS_BYTES_MAX) {
        task->result.reason = long_steps;
        return task_finish_later(task, WIRE_TOO_LARGE);
    }
    txn->form = plan_choose(&txn->shape);
    if (txn->form == PLAN_TXN) return send_txn(task);
    if (txn->form == PLAN_PLAIN) return emulate_start(task);
    return send_commit(task, txn->steps, txn->count,
                       txn->shape.has_gets ? WIRE_COMMIT_PINNED : WIRE_COMMIT_RESULTS);
}

enum wire_status_code transaction_repeat(struct key_task *task) {
    task_note(task, ENGINE_COUNT_TRANSACTIONS_REPEATED);
    task->transaction.repeated = true;
    if (!task->transaction.is_else) {
        task->transaction.failed = NULL;
        task->result.step = CONCLAVE_NO_STEP;
    }
    task->result.revision = 0;
    return transaction_start(task);
}

// The cluster could not tell: it has no name for a grant that has ended, and it still accepts the
// token of a kept lock. So the other actions run as a transaction without conditions.
enum wire_status_code transaction_start_else(struct key_task *task, uint32_t lost_fence) {
    struct task_transaction *txn = &task->transaction;
    uint32_t skipped = txn->shape.conditions + txn->shape.thens;
    transaction_blame(task, lost_fence);
    if (txn->is_single) {
        if (lost_fence != txn->ended) task->result.name = txn->failed->name;
        return task_finish_later(task, WIRE_STALE_TOKEN);
    }
    txn->is_else = true;
    txn->steps += skipped;
    txn->notes += skipped;
    txn->count -= skipped;
    for (uint32_t i = 0; i < txn->count; i++) txn->steps[i].flags &= (uint8_t)~CONCLAVE_STEP_ELSE;
    txn->shape = plan_shape_of(txn->steps, txn->count, false);
    return txn->count > 0 ? transaction_start(task) : task_finish_later(task, WIRE_OK);
}
