// The public calls for a grant: one acquire of a lock, permit or leadership (the engine's *hold*).
#include "blocking.h"

static_assert((int)CONCLAVE_SHARED == (int)WIRE_MODE_SHARED &&
                  (int)CONCLAVE_PERMIT == (int)WIRE_MODE_PERMIT,
              "the same numbers");
static_assert(sizeof(struct conclave_grant_options) ==
                  offsetof(struct conclave_grant_options, value) + sizeof(void *),
              "no padding at the end");

// What is wrong with them, or NULL.
static const char *check_options(const struct conclave_grant_options *options) {
    if (!options || !SIZED_FITS(options)) return BLOCKING_BAD_SIZE;
    if ((uint32_t)options->kind > CONCLAVE_LEADERSHIP) return "`kind` is unknown.";
    if (!handle_times_fit(options->wait_ms, options->keep_ms))
        return "`wait_ms` and `keep_ms` must be at most 24 hours, or for ever.";
    if (options->permits > UINT16_MAX ||
        (options->permits != 0) != (options->kind == CONCLAVE_PERMIT))
        return "`permits` must be 1 to 65535 for CONCLAVE_PERMIT, and otherwise 0.";
    if (options->more_count > 0 &&
        (options->kind != CONCLAVE_EXCLUSIVE || options->more_count >= CONCLAVE_ALL_MAX ||
         !options->more_names))
        return "`more_names` must be up to 15 further names of exclusive locks.";
    if ((options->keep_ms || options->on_wanted) &&
        (options->kind > CONCLAVE_SHARED || options->more_count > 0))
        return "`keep_ms` and `on_wanted` are only for one exclusive or shared lock.";
    if (options->kind != CONCLAVE_LEADERSHIP &&
        (options->policy || options->priority || options->value_length))
        return "`policy`, `priority` and `value` are only for CONCLAVE_LEADERSHIP.";
    if ((uint32_t)options->policy > CONCLAVE_PREEMPT) return "`policy` is unknown.";
    return options->value_length && !options->value ? "`value` is NULL, but has a length." : NULL;
}

struct acquire {
    struct engine_acquire_options options;
    struct engine_user user;
    const struct conclave_grant_options *given;
};

static enum conclave_status grants_read_options(const char *name,
                                                const struct conclave_grant_options *from,
                                                struct acquire *to) {
    if (check_options(from)) return CONCLAVE_BAD_REQUEST;
    if (from->value_length > CONCLAVE_VALUE_MAX) return CONCLAVE_TOO_LARGE;
    bool leads = from->kind == CONCLAVE_LEADERSHIP;
    to->given = from;
    to->user = (struct engine_user){from->on_lost, from->on_wanted, from->context};
    to->options = (struct engine_acquire_options){
        .space = leads ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK,
        .mode = leads ? (uint8_t)from->policy : (uint8_t)from->kind,
        .permits = (uint16_t)from->permits,
        .priority = from->priority,
        .name = name,
        .value = from->value,
        .value_length = (uint16_t)from->value_length,
        .lease = from->lease,
        .wait_ms = from->wait_ms,
        .keep_ns = handle_keep_ns(from->keep_ms),
        .user = &to->user,
    };
    return handle_take_name(name, &to->options.name_length) ? CONCLAVE_OK : CONCLAVE_BAD_REQUEST;
}

// Nobody could release a grant that nobody hears of.
static enum conclave_status grants_start_acquire(conclave_t *handle, const struct acquire *acquire,
                                                 conclave_done_fn done, void *context) {
    const struct conclave_grant_options *given = acquire->given;
    if (!done) return CONCLAVE_BAD_REQUEST;
    if (given->more_count == 0) return handle_acquire(handle, &acquire->options, done, context);
    const char *names[CONCLAVE_ALL_MAX] = {acquire->options.name};
    memcpy(names + 1, given->more_names, given->more_count * sizeof *names);
    return handle_acquire_all(handle, names, 1 + given->more_count, given->lease, given->wait_ms,
                              &acquire->user, done, context);
}

enum conclave_status conclave_grant_acquire_start(conclave_t *handle, const char *name,
                                                  const struct conclave_grant_options *options,
                                                  conclave_done_fn done, void *context) {
    struct acquire acquire;
    enum conclave_status status = grants_read_options(name, options, &acquire);
    return status == CONCLAVE_OK ? grants_start_acquire(handle, &acquire, done, context) : status;
}

enum conclave_status conclave_grant_acquire(conclave_t *handle, const char *name,
                                            const struct conclave_grant_options *options,
                                            struct conclave_grant *grant) {
    struct acquire acquire;
    if (!grant) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    *grant = (struct conclave_grant){.handle = handle};
    enum conclave_status status = grants_read_options(name, options, &acquire);
    if (status == CONCLAVE_BAD_REQUEST)
        return blocking_explain(blocking_refuse(status),
                                check_options(options) ?: BLOCKING_BAD_NAME);
    if (status != CONCLAVE_OK) return blocking_refuse(status);
    pthread_testcancel(); // it is postponed in callbacks
    if (options->more_count == 0 && options->kind <= CONCLAVE_SHARED)
        grant->token = handle_reuse_kept(handle, &acquire.options, &grant->id);
    if (grant->token != 0) return CONCLAVE_OK;
    struct blocking_waiter waiter = {0};
    status = WAIT_FOR(&waiter, grants_start_acquire, handle, &acquire);
    if (status == CONCLAVE_OK) *grant = waiter.result.grant;
    if (waiter_was_refused(&waiter, status) && !conclave_lease_remaining_ms(handle, options->lease))
        return blocking_explain(status, "`lease` must be one that this handle renews: open it "
                                        "with conclave_lease_open().");
    return status;
}

static bool is_at_rest(const conclave_t *handle) {
    return owner_is_here(&handle->owner) && !handle->calling_back;
}

bool handle_reuse_grant(conclave_t *handle, const struct engine_acquire_options *acquire,
                        struct conclave_grant *grant) {
    if (!is_at_rest(handle)) return false;
    grant->handle = handle;
    grant->token = engine_reuse_kept(handle->engine, handle_now_ns(), acquire, &grant->id);
    return grant->token != 0;
}

bool handle_leave_kept_grant(const struct conclave_grant *grant) {
    bool goes_back;
    return is_at_rest(grant->handle) &&
           engine_hold_release_kept(grant->handle->engine, handle_now_ns(), grant->id, &goes_back);
}

bool conclave_grant_held(const struct conclave_grant *grant) {
    if (!grant->id) return false;
    HANDLE_READ(grant->handle);
    return owner_is_here(&grant->handle->owner) &&
           engine_hold_is_held(grant->handle->engine, handle_now_ns(), grant->id);
}

uint64_t conclave_grant_token(const struct conclave_grant *grant, uint32_t index) {
    if (!grant->id) return 0;
    HANDLE_READ(grant->handle);
    if (!owner_is_here(&grant->handle->owner)) return 0;
    return engine_hold_token(grant->handle->engine, handle_now_ns(), grant->id, index);
}

static enum conclave_status grants_start_release(conclave_t *handle, uint64_t hold,
                                                 conclave_done_fn done, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_hold_release(handle->engine, handle_now_ns(), hold, target.done, target.call));
}

enum conclave_status conclave_grant_release_start(const struct conclave_grant *grant,
                                                  conclave_done_fn done, void *context) {
    return grant->id ? grants_start_release(grant->handle, grant->id, done, context)
                     : CONCLAVE_NOT_HOLDER;
}

enum conclave_status conclave_grant_release(const struct conclave_grant *grant) {
    if (!grant->id) return blocking_refuse(CONCLAVE_NOT_HOLDER);
    if (handle_release_kept_hold(grant->handle, grant->id)) return CONCLAVE_OK;
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, grants_start_release, grant->handle, grant->id);
    if (status != CONCLAVE_LIMIT) return status;
    status = grants_start_release(grant->handle, grant->id, NULL, NULL);
    return status == CONCLAVE_OK ? CONCLAVE_UNKNOWN : status;
}
