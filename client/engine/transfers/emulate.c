// Starts a *plain* commit, which has no results and can only test for equality. So the engine tests
// the other conditions itself, and the commit demands that their keys have not changed since.
#include "private.h"
#include "task.h"

static void on_compared_key(struct key_task *task, enum wire_status_code status,
                            const struct conclave_entry *key);

static enum wire_status_code read_next_key_or_commit(struct key_task *task) {
    struct task_transaction *txn = &task->transaction;
    for (; txn->cursor < txn->shape.conditions; txn->cursor++) {
        const struct conclave_step *step = &txn->steps[txn->cursor];
        if (!plan_must_read(step)) continue;
        uint32_t flags = step->kind == CONCLAVE_IF_VALUE ? 0 : CONCLAVE_READ_NO_VALUES;
        return lookup_start(task, step->name, step->name_length, flags, on_compared_key);
    }
    return transaction_send_without_results(task);
}

static void on_compared_key(struct key_task *task, enum wire_status_code status,
                            const struct conclave_entry *key) {
    struct task_transaction *txn = &task->transaction;
    if (status != WIRE_OK && status != WIRE_NOT_FOUND) {
        transaction_end(task, status);
    } else if (!plan_holds(&txn->steps[txn->cursor], key)) {
        task->result.index = task->result.revision = task->lookup.index;
        transaction_blame(task, txn->cursor);
        transaction_end(task, WIRE_OK);
    } else {
        txn->plain[txn->cursor++].revision = key ? key->modified : 0;
        status = read_next_key_or_commit(task);
        if (status != WIRE_OK) transaction_end(task, status);
    }
}

enum wire_status_code emulate_start(struct key_task *task) {
    struct task_transaction *txn = &task->transaction;
    if (!txn->plain) {
        txn->plain =
            scratch_take(&task->scratch, plan_plain_count(&txn->shape) * sizeof *txn->plain);
        txn->plain_ends = scratch_take(&task->scratch, txn->shape.ends_bytes);
    }
    if (!txn->plain || !txn->plain_ends) return ENGINE_SYSTEM;
    plan_write_plain(txn->steps, &txn->shape, txn->plain, txn->plain_ends);
    txn->cursor = 0;
    return read_next_key_or_commit(task);
}
