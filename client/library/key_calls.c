// Get, put, delete, list and transactions for keys of any size. A put or delete that one request
// can say is only that request. Everything else is a task of the engine.
#include "blocking.h"
#include "list_calls.h"

#define ENDS_WITH(type, field)                                                                     \
    static_assert(sizeof(struct type) ==                                                           \
                      offsetof(struct type, field) + sizeof((struct type *)0)->field,              \
                  "no padding at the end")
ENDS_WITH(conclave_write_options, revision);
ENDS_WITH(conclave_list_options, flags);
ENDS_WITH(conclave_keys_watch_options, reserved);

// ---------------------------------------------------------------- tasks

static void key_calls_tell(void *context, struct conclave_result *result, uint16_t detail) {
    result->table = handle_table_name((enum wire_status_code)result->status, detail);
    handle_report(context, result);
}

static void ignore_result(void *context, const struct conclave_result *result) {}

// Each task needs a slot, because that has its memory. No caller can abandon one without `done`.
static bool take_task(conclave_t *handle, conclave_done_fn done, void *context,
                      struct handle_target *target, struct engine_task *task) {
    if (!handle_take_call(handle, done ? done : ignore_result, done ? context : handle->tasks,
                          target))
        return false;
    struct handle_call *call = target->call;
    call->task = (void *)(handle->tasks + (size_t)(call - handle->calls) * engine_task_bytes());
    *task = (struct engine_task){call->task, key_calls_tell, call};
    return true;
}

enum conclave_status conclave_key_get_start(conclave_t *handle, const void *name,
                                            size_t name_length, uint32_t flags,
                                            conclave_done_fn done, void *context) {
    const struct engine_get_options options = {name, name_length, flags};
    struct handle_target target;
    struct engine_task task;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    if (!take_task(handle, done, context, &target, &task)) return CONCLAVE_LIMIT;
    return handle_started(handle, &target,
                          engine_get(handle->engine, handle_start_ns(handle), &options, &task));
}

static void tell_locks(void *context, struct conclave_result *result, uint16_t detail) {
    void *memory = results_convert_places(result, false);
    key_calls_tell(context, result, detail);
    free(memory);
}

static void tell_elections(void *context, struct conclave_result *result, uint16_t detail) {
    void *memory = results_convert_places(result, true);
    key_calls_tell(context, result, detail);
    free(memory);
}

static void tell_leases(void *context, struct conclave_result *result, uint16_t detail) {
    void *memory = results_convert_leases(result);
    key_calls_tell(context, result, detail);
    free(memory);
}

enum conclave_status handle_start_list(conclave_t *handle, enum wire_listing listing,
                                       const struct conclave_list_options *options,
                                       conclave_done_fn done, void *context) {
    struct handle_target target;
    struct engine_task task;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    if (!take_task(handle, done, context, &target, &task)) return CONCLAVE_LIMIT;
    if (listing == WIRE_LISTING_LOCKS) task.done = tell_locks;
    if (listing == WIRE_LISTING_ELECTIONS) task.done = tell_elections;
    if (listing == WIRE_LISTING_LEASES) task.done = tell_leases;
    return handle_started(
        handle, &target,
        engine_list(handle->engine, handle_start_ns(handle), listing, options, &task));
}

enum conclave_status conclave_keys_list_start(conclave_t *handle,
                                              const struct conclave_list_options *options,
                                              conclave_done_fn done, void *context) {
    if (!options || !SIZED_FITS(options)) return CONCLAVE_BAD_REQUEST;
    return handle_start_list(handle, WIRE_LISTING_KEYS, options, done, context);
}

// The ids of another handle's grants mean something else here.
static bool has_own_grants(const conclave_t *handle, const struct conclave_step *steps,
                           size_t count) {
    for (size_t i = 0; i < count; i++) {
        const struct conclave_step *step = &steps[i];
        if (step->kind == CONCLAVE_IF_GRANT && step->grant && step->grant->id != 0 &&
            step->grant->handle != handle)
            return false;
    }
    return true;
}

// An unset variable gives an empty text. Whoever means all keys uses CONCLAVE_DO_DELETE_ALL.
static bool deletes_all_unasked(const struct conclave_step *steps, size_t count) {
    for (const struct conclave_step *step = steps; step < steps + count; step++)
        if ((step->kind == CONCLAVE_DO_DELETE_PREFIX || step->kind == CONCLAVE_DO_DELETE_RANGE) &&
            step->name_length == 0 && step->value_length == 0)
            return true;
    return false;
}

static enum conclave_status start_transaction(conclave_t *handle,
                                              const struct engine_transaction *transaction,
                                              conclave_done_fn done, void *context) {
    struct handle_target target;
    struct engine_task task;
    if (!transaction->steps || transaction->count > CONCLAVE_LONG_STEPS_MAX ||
        !has_own_grants(handle, transaction->steps, transaction->count) ||
        deletes_all_unasked(transaction->steps, transaction->count))
        return CONCLAVE_BAD_REQUEST;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    if (!take_task(handle, done, context, &target, &task)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_transact(handle->engine, handle_start_ns(handle), transaction, &task));
}

enum conclave_status conclave_transact_start(conclave_t *handle, const struct conclave_step *steps,
                                             size_t count, conclave_done_fn done, void *context) {
    return start_transaction(handle, &(struct engine_transaction){steps, count}, done, context);
}

// ---------------------------------------------------------------- put and delete

// What is wrong with them, or NULL. The engine checks the rest.
static const char *key_calls_check_options(const struct conclave_write_options *options,
                                           uint8_t kind) {
    if (!SIZED_FITS(options)) return BLOCKING_BAD_SIZE;
    if (options->fence_count > CONCLAVE_FENCES_MAX ||
        (options->fence_count > 0 && !options->fences))
        return "`fences` must have `fence_count` steps, and at most 32.";
    for (size_t i = 0; i < options->fence_count; i++) {
        if (!handle_is_fence(options->fences[i].kind))
            return "Only a grant, a lock or a leadership can be a fence: use conclave_transact().";
    }
    if (kind == CONCLAVE_DO_DELETE &&
        (options->lease || options->ttl_ms || options->how || options->tag))
        return "`lease`, `ttl_ms`, `how` and `tag` are only for a put.";
    if ((uint32_t)options->how > CONCLAVE_PUT_SEQUENTIAL) return "`how` is unknown.";
    if (options->tag > CONCLAVE_TAG_MAX) return "`tag` must be at most 15.";
    if (options->revision && options->version) return "Compare either `revision` or `version`.";
    if (options->how == CONCLAVE_PUT_CREATE && (options->revision || options->version))
        return "CONCLAVE_PUT_CREATE contradicts `revision` and `version`.";
    return NULL;
}

static enum conclave_status start_as_transaction(conclave_t *handle, struct conclave_step action,
                                                 const struct conclave_write_options *options,
                                                 conclave_done_fn done, void *context) {
    struct conclave_step steps[CONCLAVE_FENCES_MAX + 3];
    size_t count = 0;
    for (; count < options->fence_count; count++) steps[count] = options->fences[count];
    if (options->grant)
        steps[count++] = (struct conclave_step){CONCLAVE_IF_GRANT, .grant = options->grant};
    if (options->revision || options->version)
        steps[count++] = (struct conclave_step){
            options->revision ? CONCLAVE_IF_MODIFIED : CONCLAVE_IF_VERSION, .name = action.name,
            .name_length = action.name_length, .revision = options->revision ?: options->version};
    action.how = (uint8_t)options->how;
    action.tag = (uint8_t)options->tag;
    action.lease = options->lease;
    action.ttl_ms = options->ttl_ms;
    steps[count++] = action;
    return start_transaction(handle, &(struct engine_transaction){steps, count, true}, done,
                             context);
}

static enum conclave_status start_write(conclave_t *handle, const struct conclave_step *action,
                                        const struct conclave_write_options *options,
                                        conclave_done_fn done, void *context) {
    static const struct conclave_write_options none;
    if (!options) options = &none;
    if (key_calls_check_options(options, action->kind) ||
        (action->value_length > 0 && !action->value) ||
        !name_fits(action->name, action->name_length))
        return CONCLAVE_BAD_REQUEST;
    bool is_large = action->value_length > CONCLAVE_VALUE_MAX;
    if (is_large && options->how == CONCLAVE_PUT_SEQUENTIAL) return CONCLAVE_TOO_LARGE;
    if (is_large || options->revision || options->grant || options->fence_count ||
        options->ttl_ms || options->tag)
        return start_as_transaction(handle, *action, options, done, context);
    const struct engine_call call = {
        .op = action->kind == CONCLAVE_DO_PUT ? WIRE_OP_PUT : WIRE_OP_DELETE,
        .mode = (uint8_t)options->how,
        .name = action->name,
        .name_length = (uint8_t)action->name_length,
        .value = action->value,
        .value_length = (uint16_t)action->value_length,
        .version = options->version,
        .lease = options->lease,
    };
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_key_put_start(conclave_t *handle, const void *name,
                                            size_t name_length, const void *value,
                                            size_t value_length,
                                            const struct conclave_write_options *options,
                                            conclave_done_fn done, void *context) {
    const struct conclave_step put = {CONCLAVE_DO_PUT, .name = name, .name_length = name_length,
                                      .value = value, .value_length = value_length};
    return start_write(handle, &put, options, done, context);
}

enum conclave_status conclave_key_delete_start(conclave_t *handle, const void *name,
                                               size_t name_length,
                                               const struct conclave_write_options *options,
                                               conclave_done_fn done, void *context) {
    const struct conclave_step step = {CONCLAVE_DO_DELETE, .name = name,
                                       .name_length = name_length};
    return start_write(handle, &step, options, done, context);
}

// ---------------------------------------------------------------- reasons
//
// A call that does not start has only a status. These functions find the cause afterwards.

static const char foreign_grant[] =
    "The grant belongs to another handle: use that one, or CONCLAVE_IF_LOCK with its token.";

static bool is_name(const void *name, size_t length) {
    return length > 0 && name_fits(name, length);
}

static const char *explain_write(const conclave_t *handle, uint8_t kind, const void *name,
                                 size_t name_length, const struct conclave_write_options *options) {
    if (!is_name(name, name_length)) return BLOCKING_BAD_NAME;
    if (!options) return NULL;
    const char *problem = key_calls_check_options(options, kind);
    if (problem) return problem;
    const struct conclave_step fence = {CONCLAVE_IF_GRANT, .grant = options->grant};
    if (!has_own_grants(handle, &fence, 1) ||
        !has_own_grants(handle, options->fences, options->fence_count))
        return foreign_grant;
    if (options->how == CONCLAVE_PUT_SEQUENTIAL)
        return "A sequential put takes a name of up to 235 bytes, and no option but `lease`.";
    if (options->lease && options->ttl_ms) return "A key has either a lease or a TTL.";
    return options->ttl_ms > CONCLAVE_LONG_TTL_MS_MAX ? "`ttl_ms` must be at most 136 years."
                                                      : NULL;
}

static const char *explain_steps(const conclave_t *handle, const struct conclave_step *steps,
                                 size_t count) {
    if (!steps || count == 0 || count > CONCLAVE_LONG_STEPS_MAX)
        return "A transaction must have 1 to 8,192 steps.";
    if (!has_own_grants(handle, steps, count)) return foreign_grant;
    return "The steps must be conditions, then actions, then actions with CONCLAVE_STEP_ELSE. Each "
           "needs the fields of its kind, and all others must be 0.";
}

// ---------------------------------------------------------------- blocking calls

static enum conclave_status key_calls_store_written(const struct blocking_waiter *waiter,
                                                    enum conclave_status status,
                                                    struct conclave_written *written) {
    if (written && (status == CONCLAVE_OK || status == CONCLAVE_CONFLICT))
        *written = (struct conclave_written){waiter->result.revision, waiter->result.version};
    return status;
}

enum conclave_status conclave_key_put(conclave_t *handle, const void *name, size_t name_length,
                                      const void *value, size_t value_length,
                                      const struct conclave_write_options *options,
                                      struct conclave_written *written) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_key_put_start, handle, name,
                                           name_length, value, value_length, options);
    if (waiter_was_refused(&waiter, status))
        return blocking_explain(status,
                                explain_write(handle, CONCLAVE_DO_PUT, name, name_length, options));
    return key_calls_store_written(&waiter, status, written);
}

enum conclave_status conclave_key_delete(conclave_t *handle, const void *name, size_t name_length,
                                         const struct conclave_write_options *options,
                                         struct conclave_written *written) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_key_delete_start, handle, name, name_length, options);
    if (waiter_was_refused(&waiter, status))
        return blocking_explain(
            status, explain_write(handle, CONCLAVE_DO_DELETE, name, name_length, options));
    return key_calls_store_written(&waiter, status, written);
}

enum conclave_status conclave_key_get(conclave_t *handle, const void *name, size_t name_length,
                                      uint32_t flags, const struct conclave_entry **key) {
    struct blocking_waiter waiter = {.key_copy = key};
    if (key) *key = NULL;
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_key_get_start, handle, name, name_length, flags);
    if (waiter_was_refused(&waiter, status))
        return blocking_explain(status, is_name(name, name_length) ? "A flag is unknown."
                                                                   : BLOCKING_BAD_NAME);
    return status == CONCLAVE_OK && key && !*key ? CONCLAVE_SYSTEM : status;
}

enum conclave_status conclave_keys_list(conclave_t *handle,
                                        const struct conclave_list_options *options,
                                        const struct conclave_result **page) {
    struct blocking_waiter waiter = {.copy = page};
    if (!page) return blocking_explain(blocking_refuse(CONCLAVE_BAD_REQUEST), "`page` is NULL.");
    *page = NULL;
    enum conclave_status status = WAIT_FOR(&waiter, conclave_keys_list_start, handle, options);
    return status == CONCLAVE_OK && !*page ? CONCLAVE_SYSTEM : status;
}

// Without its result, the caller does not know which actions were executed.
enum conclave_status conclave_transact(conclave_t *handle, const struct conclave_step *steps,
                                       size_t count, const struct conclave_result **result) {
    struct blocking_waiter waiter = {.copy = result};
    if (!result)
        return blocking_explain(blocking_refuse(CONCLAVE_BAD_REQUEST), "`result` is NULL.");
    *result = NULL;
    enum conclave_status status = WAIT_FOR(&waiter, conclave_transact_start, handle, steps, count);
    if (waiter_was_refused(&waiter, status))
        return blocking_explain(status, explain_steps(handle, steps, count));
    return status == CONCLAVE_OK && !*result ? CONCLAVE_UNKNOWN : status;
}

void conclave_free(const void *copy) {
    free((void *)(uintptr_t)copy);
}
