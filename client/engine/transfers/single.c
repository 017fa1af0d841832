// A put or delete that one request cannot say. It runs as a transaction: its fences, perhaps a
// comparison of the key's revision or version, and the action. This file gives it the result of PUT
// or DELETE.
#include "private.h"
#include "task.h"

static const struct conclave_step *action_of(const struct task_transaction *txn) {
    return &txn->steps[txn->count - 1];
}

static const struct conclave_step *comparison_of(const struct task_transaction *txn) { // or NULL
    return txn->count > 1 && !step_is_fence(action_of(txn) - 1) ? action_of(txn) - 1 : NULL;
}

static uint64_t wanted_version(const struct task_transaction *txn) { // 0: any
    const struct conclave_step *comparison = comparison_of(txn);
    return comparison && comparison->kind == CONCLAVE_IF_VERSION ? comparison->version : 0;
}

static void look_up(struct key_task *task, uint32_t flags, lookup_done_fn done) {
    const struct conclave_step *action = action_of(&task->transaction);
    enum wire_status_code status = lookup_start(task, action->name, action->name_length,
                                                CONCLAVE_READ_NO_VALUES | flags, done);
    if (status != WIRE_OK) done(task, status, NULL);
}

// A conflict must not name a state in which the write would have happened. So it is repeated then.
static void on_present(struct key_task *task, enum wire_status_code status,
                       const struct conclave_entry *key) {
    const struct conclave_step *action = action_of(&task->transaction);
    const struct conclave_step *comparison = comparison_of(&task->transaction);
    bool is_missing = status == WIRE_NOT_FOUND;
    bool fits_now = comparison ? plan_holds(comparison, key) : is_missing;
    if (fits_now && transaction_repeat(task) == WIRE_OK) return;
    bool must_exist = action->kind == CONCLAVE_DO_DELETE || action->how == CONCLAVE_PUT_REPLACE;
    task->result.revision = key ? key->modified : 0;
    task->result.version = key ? key->version : 0;
    task_finish(task, is_missing && must_exist ? WIRE_NOT_FOUND : WIRE_CONFLICT);
}

// The answer has the key as the comparison has seen it, which saves a round trip.
static bool answer_has_key(const struct task_transaction *txn) {
    return txn->form == PLAN_TXN && txn->shape.gets_if_false &&
           txn->results_length >= sizeof(struct wire_result);
}

static void end_with_answered_key(struct key_task *task) {
    struct wire_result got;
    memcpy(&got, task->transaction.results, sizeof got);
    const struct conclave_entry key = {.modified = got.revision, .version = got.number};
    bool is_missing = got.status == WIRE_NOT_FOUND;
    on_present(task, is_missing ? WIRE_NOT_FOUND : WIRE_OK, is_missing ? NULL : &key);
}

static void on_written(struct key_task *task, enum wire_status_code status,
                       const struct conclave_entry *key) {
    if (key && key->modified == task->result.revision) task->result.version = key->version;
    task_finish(task, WIRE_OK);
}

// A commit without results reports no version, so the key may have to be read afterwards.
static void end_success(struct key_task *task) {
    const struct conclave_txn_result result = outcome_first(task);
    uint64_t wanted = wanted_version(&task->transaction);
    bool puts = action_of(&task->transaction)->kind == CONCLAVE_DO_PUT;
    task->result.version = wanted != 0 ? wanted + puts : result.version;
    if (result.status == CONCLAVE_NOT_FOUND) {
        task->result.revision = 0;
        task_finish(task, WIRE_NOT_FOUND);
    } else if (puts && task->result.version == 0) {
        look_up(task, CONCLAVE_READ_DEADLINE, on_written); // so it does not ask for a large value
    } else {
        task_finish(task, WIRE_OK);
    }
}

void single_end(struct key_task *task, enum wire_status_code status) {
    const struct task_transaction *txn = &task->transaction;
    if (status == WIRE_OK && task->result.succeeded) {
        end_success(task);
        return;
    }
    task->result.revision = 0;
    if (status == WIRE_OK && step_is_fence(txn->failed)) {
        task->result.name = txn->failed->name;
        task_finish(task, WIRE_STALE_TOKEN);
    } else if (status == WIRE_OK && answer_has_key(txn)) {
        end_with_answered_key(task);
    } else if (status == WIRE_OK || status == WIRE_CONFLICT) {
        look_up(task, 0, on_present);
    } else {
        task_finish(task, status);
    }
}
