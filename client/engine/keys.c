// Starts gets, lists and transactions. Also connects a transaction with the grants that fence it,
// from its start until its status is final (locks/fence.c).
#include "parts.h"
#include "transfers/task.h"

size_t engine_task_bytes(void) {
    return sizeof(struct key_task);
}

static bool begin(struct engine *engine, uint64_t now_ns, const struct engine_task *given) {
    requests_advance(&engine->requests, now_ns);
    task_prepare(given, &engine->transfers);
    return !engine->requests.closed;
}

enum wire_status_code engine_get(struct engine *engine, uint64_t now_ns,
                                 const struct engine_get_options *options,
                                 const struct engine_task *task) {
    if (!begin(engine, now_ns, task)) return ENGINE_CLOSED;
    return task_started(task->memory, get_start(task->memory, options));
}

static enum wire_status_code start_list(struct engine *engine, uint64_t now_ns,
                                        struct task_listing listing,
                                        const struct engine_task *task) {
    if (!begin(engine, now_ns, task)) return ENGINE_CLOSED;
    listing.pages_until_ns = &engine->pages_until_ns;
    return task_started(task->memory, listing_start(task->memory, listing));
}

enum wire_status_code engine_list(struct engine *engine, uint64_t now_ns, enum wire_listing listing,
                                  const struct conclave_list_options *options,
                                  const struct engine_task *task) {
    return start_list(engine, now_ns, (struct task_listing){*options, listing}, task);
}

enum wire_status_code engine_list_for_mirror(struct engine *engine, uint64_t now_ns,
                                             const struct conclave_list_options *options,
                                             const struct engine_task *task) {
    const struct task_listing listing = {*options, WIRE_LISTING_KEYS, .for_mirror = true};
    return start_list(engine, now_ns, listing, task);
}

void engine_give_up_task(struct key_task *task) {
    task->given_up = true;
    transfer_give_up(task->transfers, task);
}

// ---------------------------------------------------------------- copying steps

static uint32_t count_names(const struct engine *engine, const struct conclave_grant *grant) {
    struct engine_release_options lock;
    uint32_t count = 0;
    while (grant && hold_describe(&engine->locks, grant->id, count, &lock)) count++;
    return count;
}

// A grant that has ended has no name any more. Its step only keeps the place, and is never sent.
static enum wire_status_code add_grant(struct engine *engine, struct key_task *task,
                                       struct conclave_step step, uint32_t origin) {
    const struct conclave_grant *grant = step.grant;
    if (!grant || step.name_length != 0) return WIRE_BAD_REQUEST;
    struct engine_release_options lock = {.name = "?", .name_length = 1};
    lock.token = ENGINE_TOKEN_VOID;
    if (!hold_describe(&engine->locks, grant->id, 0, &lock) &&
        task->transaction.ended == CONCLAVE_NO_STEP)
        task->transaction.ended = task->transaction.count;
    enum wire_status_code status;
    uint32_t index = 0;
    do {
        step.kind = lock.space == WIRE_SPACE_LOCK ? CONCLAVE_IF_LOCK : CONCLAVE_IF_LEADER;
        step.name = lock.name;
        step.name_length = lock.name_length;
        step.token = lock.token;
        status = transaction_copy_step(task, &step, origin);
    } while (status == WIRE_OK && hold_describe(&engine->locks, grant->id, ++index, &lock));
    return status;
}

static enum wire_status_code add_prefix(struct key_task *task, struct conclave_step step,
                                        uint32_t origin) {
    char end[CONCLAVE_NAME_MAX];
    if (!name_fits(step.name, step.name_length) || step.value_length != 0) return WIRE_BAD_REQUEST;
    if (step.kind == CONCLAVE_DO_DELETE_ALL && step.name_length != 0) return WIRE_BAD_REQUEST;
    step.kind = CONCLAVE_DO_DELETE_RANGE;
    step.value = end;
    step.value_length = range_prefix_end(step.name, step.name_length, end);
    return transaction_copy_step(task, &step, origin);
}

static enum wire_status_code copy_steps(struct engine *engine, struct key_task *task,
                                        const struct engine_transaction *given) {
    if (!given->steps || given->count == 0 || given->count > CONCLAVE_LONG_STEPS_MAX)
        return WIRE_BAD_REQUEST;
    uint32_t count = 0;
    for (uint32_t i = 0; i < given->count; i++) {
        const struct conclave_step *step = &given->steps[i];
        count += step->kind == CONCLAVE_IF_GRANT ? max_u32(count_names(engine, step->grant), 1) : 1;
    }
    enum wire_status_code status = transaction_reserve(task, count, given->is_single);
    for (uint32_t i = 0; i < given->count && status == WIRE_OK; i++) {
        const struct conclave_step *step = &given->steps[i];
        if (step->kind == CONCLAVE_IF_GRANT)
            status = add_grant(engine, task, *step, i);
        else if (step->kind == CONCLAVE_DO_DELETE_PREFIX || step->kind == CONCLAVE_DO_DELETE_ALL)
            status = add_prefix(task, *step, i);
        else
            status = transaction_copy_step(task, step, i);
    }
    return status == WIRE_OK ? transaction_check(task, given->needs_no_results) : status;
}

// ---------------------------------------------------------------- fences

static void end_fences(struct key_task *task, enum wire_status_code status) {
    struct engine *engine = OBJECT_OF(task->transfers, engine, transfers);
    const struct task_transaction *txn = &task->transaction;
    for (uint32_t i = 0; i < txn->shape.conditions; i++)
        engine_fence_end(engine, txn->notes[i].fence, status);
}

// The cluster can't tell that, because a kept lock stays exclusive while it serves readers.
static bool is_used_by_readers(enum engine_standing standing, struct grant_reference fence) {
    return standing == ENGINE_STANDING_OTHER && fence.grant;
}

// Returns a fence that certainly does not hold, or CONCLAVE_NO_STEP.
static uint32_t begin_fences(struct engine *engine, struct task_transaction *txn) {
    for (uint32_t i = 0; i < txn->shape.conditions && i < txn->ended; i++) {
        struct conclave_step *step = &txn->steps[i];
        if (step->kind != CONCLAVE_IF_LOCK && step->kind != CONCLAVE_IF_EXCLUSIVE) continue;
        enum engine_standing standing = engine_fence_begin(
            engine, step->name, (uint32_t)step->name_length, step->token, &txn->notes[i].fence);
        if (standing == ENGINE_STANDING_RELEASED) return i;
        if (is_used_by_readers(standing, txn->notes[i].fence) &&
            step->kind == CONCLAVE_IF_EXCLUSIVE) {
            requests_count(&engine->requests, ENGINE_COUNT_FENCES_VOIDED);
            return i;
        }
        if (standing == ENGINE_STANDING_EXCLUSIVE) step->kind = CONCLAVE_IF_EXCLUSIVE;
    }
    if (txn->ended != CONCLAVE_NO_STEP)
        requests_count(&engine->requests, ENGINE_COUNT_FENCES_VOIDED);
    return txn->ended;
}

enum wire_status_code engine_transact(struct engine *engine, uint64_t now_ns,
                                      const struct engine_transaction *transaction,
                                      const struct engine_task *given) {
    if (!begin(engine, now_ns, given)) return ENGINE_CLOSED;
    struct key_task *task = given->memory;
    enum wire_status_code status = copy_steps(engine, task, transaction);
    if (status != WIRE_OK) return task_started(task, status);
    uint32_t lost = begin_fences(engine, &task->transaction);
    if (lost != CONCLAVE_NO_STEP) {
        end_fences(task, WIRE_OK);
        return task_started(task, transaction_start_else(task, lost));
    }
    task->on_end = end_fences;
    return task_started(task, transaction_start(task));
}
