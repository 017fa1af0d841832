// The leases, locks and elections of conclave/compat.h. This folder has the calls that newer ones
// have replaced. They must keep working, and get no new features.
#include "blocking.h"

// ---------------------------------------------------------------- leases

enum conclave_status conclave_lease_grant_start(conclave_t *handle, uint64_t ttl_ms,
                                                conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_GRANT, .ttl_ms = ttl_ms};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_grant(conclave_t *handle, uint64_t ttl_ms, uint64_t *lease) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_lease_grant_start, handle, ttl_ms);
    return store_if_ok(status, lease, waiter.result.lease);
}

// ---------------------------------------------------------------- locks

static enum conclave_status start_acquire(conclave_t *handle,
                                          struct engine_acquire_options *acquire, const char *name,
                                          conclave_done_fn done, void *context) {
    if (!handle_take_name(name, &acquire->name_length)) return CONCLAVE_BAD_REQUEST;
    acquire->name = name;
    return handle_acquire(handle, acquire, done, context);
}

static enum conclave_status cancel_wait(conclave_t *handle, uint8_t space, const char *name,
                                        uint64_t lease) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    uint32_t length;
    if (!handle_take_name(name, &length)) return CONCLAVE_BAD_REQUEST;
    handle_enter(handle);
    uint16_t status = engine_cancel(handle->engine, handle_now_ns(), space, name, length, lease);
    return (enum conclave_status)status;
}

static bool is_held(const conclave_t *handle, uint8_t space, const char *name, uint64_t *token) {
    HANDLE_READ(handle);
    uint32_t length;
    if (!handle_take_name(name, &length) || !owner_is_here(&handle->owner)) return false;
    uint64_t held = engine_held_token(handle->engine, handle_now_ns(), space, name, length);
    if (token && held) *token = held;
    return held != 0;
}

FLATTENED enum conclave_status conclave_lock_acquire_start(conclave_t *handle, const char *name,
                                                           uint64_t lease, uint64_t wait_ms,
                                                           conclave_done_fn done, void *context) {
    struct engine_acquire_options acquire = {
        .mode = WIRE_MODE_EXCLUSIVE, .lease = lease, .wait_ms = wait_ms};
    return start_acquire(handle, &acquire, name, done, context);
}

enum conclave_status conclave_lock_acquire(conclave_t *handle, const char *name, uint64_t lease,
                                           uint64_t wait_ms, uint64_t *token) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lock_acquire_start, handle, name, lease, wait_ms);
    return store_token(&waiter, status, token);
}

enum conclave_status conclave_lock_share_start(conclave_t *handle, const char *name, uint64_t lease,
                                               uint64_t wait_ms, conclave_done_fn done,
                                               void *context) {
    struct engine_acquire_options acquire = {
        .mode = WIRE_MODE_SHARED, .lease = lease, .wait_ms = wait_ms};
    return start_acquire(handle, &acquire, name, done, context);
}

enum conclave_status conclave_lock_share(conclave_t *handle, const char *name, uint64_t lease,
                                         uint64_t wait_ms, uint64_t *token) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lock_share_start, handle, name, lease, wait_ms);
    return store_token(&waiter, status, token);
}

enum conclave_status conclave_semaphore_acquire_start(conclave_t *handle, const char *name,
                                                      uint32_t permits, uint64_t lease,
                                                      uint64_t wait_ms, conclave_done_fn done,
                                                      void *context) {
    struct engine_acquire_options acquire = {
        .mode = WIRE_MODE_PERMIT, .permits = (uint16_t)permits, .lease = lease, .wait_ms = wait_ms};
    if (permits > UINT16_MAX) return CONCLAVE_BAD_REQUEST;
    return start_acquire(handle, &acquire, name, done, context);
}

enum conclave_status conclave_semaphore_acquire(conclave_t *handle, const char *name,
                                                uint32_t permits, uint64_t lease, uint64_t wait_ms,
                                                uint64_t *token) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_semaphore_acquire_start, handle, name, permits, lease, wait_ms);
    return store_token(&waiter, status, token);
}

enum conclave_status conclave_lock_acquire_all_start(conclave_t *handle, const char *const *names,
                                                     uint32_t count, uint64_t lease,
                                                     uint64_t wait_ms, conclave_done_fn done,
                                                     void *context) {
    return handle_acquire_all(handle, names, count, lease, wait_ms, NULL, done, context);
}

enum conclave_status conclave_lock_acquire_all(conclave_t *handle, const char *const *names,
                                               uint32_t count, uint64_t lease, uint64_t wait_ms,
                                               uint64_t *token, uint32_t *blocking) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lock_acquire_all_start, handle, names, count, lease, wait_ms);
    bool blocked = status == CONCLAVE_WOULD_BLOCK || status == CONCLAVE_WAIT_TIMEOUT;
    if (blocked && blocking) *blocking = (uint32_t)waiter.result.count;
    return store_token(&waiter, status, token);
}

enum conclave_status conclave_lock_cancel(conclave_t *handle, const char *name, uint64_t lease) {
    return cancel_wait(handle, WIRE_SPACE_LOCK, name, lease);
}

bool conclave_lock_held(const conclave_t *handle, const char *name, uint64_t *token) {
    return is_held(handle, WIRE_SPACE_LOCK, name, token);
}

// ---------------------------------------------------------------- elections

enum conclave_status conclave_campaign_start(conclave_t *handle, const char *name, uint64_t lease,
                                             const struct conclave_campaign_options *options,
                                             conclave_done_fn done, void *context) {
    if (!SIZED_FITS(options)) return CONCLAVE_BAD_REQUEST;
    struct engine_acquire_options acquire = {
        .space = WIRE_SPACE_ELECTION,
        .mode = (uint8_t)options->policy,
        .priority = options->priority,
        .value = options->value,
        .value_length = (uint16_t)options->value_length,
        .lease = lease,
        .wait_ms = options->wait_ms,
    };
    if (options->value_length > CONCLAVE_VALUE_MAX) return CONCLAVE_TOO_LARGE;
    return start_acquire(handle, &acquire, name, done, context);
}

enum conclave_status conclave_campaign(conclave_t *handle, const char *name, uint64_t lease,
                                       const struct conclave_campaign_options *options,
                                       uint64_t *token) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_campaign_start, handle, name, lease, options);
    return store_token(&waiter, status, token);
}

enum conclave_status conclave_campaign_cancel(conclave_t *handle, const char *name,
                                              uint64_t lease) {
    return cancel_wait(handle, WIRE_SPACE_ELECTION, name, lease);
}

bool conclave_leading(const conclave_t *handle, const char *name, uint64_t *token) {
    return is_held(handle, WIRE_SPACE_ELECTION, name, token);
}

// ---------------------------------------------------------------- kept locks

static bool read_options(const char *name, uint64_t lease, const struct conclave_lock_options *from,
                         struct engine_acquire_options *to) {
    if (!from || !SIZED_FITS(from) || from->reserved != 0) return false;
    if (!handle_times_fit(from->wait_ms, from->keep_ms)) return false;
    *to = (struct engine_acquire_options){
        .mode = from->shared ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE,
        .name = name,
        .lease = lease,
        .wait_ms = from->wait_ms,
        .acquire_flags =
            engine_acquire_flags_for(handle_keep_ns(from->keep_ms), from->on_wanted, from->context),
    };
    return handle_take_name(name, &to->name_length);
}

enum conclave_status conclave_lock_acquire_with_start(conclave_t *handle, const char *name,
                                                      uint64_t lease,
                                                      const struct conclave_lock_options *options,
                                                      conclave_done_fn done, void *context) {
    struct engine_acquire_options acquire;
    if (!read_options(name, lease, options, &acquire)) return CONCLAVE_BAD_REQUEST;
    return handle_acquire(handle, &acquire, done, context);
}

enum conclave_status conclave_lock_acquire_with(conclave_t *handle, const char *name,
                                                uint64_t lease,
                                                const struct conclave_lock_options *options,
                                                uint64_t *token) {
    struct engine_acquire_options acquire;
    if (!read_options(name, lease, options, &acquire)) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    pthread_testcancel(); // it is postponed in callbacks
    uint64_t kept = handle_reuse_kept(handle, &acquire, NULL);
    if (kept != 0) {
        store(token, kept);
        return CONCLAVE_OK;
    }
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, handle_acquire, handle, &acquire);
    return store_token(&waiter, status, token);
}

enum conclave_status conclave_lock_cancel_with(conclave_t *handle, const void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    handle_enter(handle);
    for (struct handle_call *call = handle->calls; call < handle->calls + handle->call_count;
         call++) {
        if (call->context == context &&
            engine_cancel_with(handle->engine, handle_now_ns(), call) == WIRE_OK)
            return CONCLAVE_OK;
    }
    return CONCLAVE_NOT_FOUND;
}

// ---------------------------------------------------------------- conversions

static enum conclave_status start_conversion(conclave_t *handle,
                                             struct engine_convert_options *convert,
                                             conclave_done_fn done, void *context) {
    if (!handle_take_name(convert->grant.name, &convert->grant.name_length))
        return CONCLAVE_BAD_REQUEST;
    return handle_convert(handle, convert, done, context);
}

enum conclave_status conclave_lock_downgrade_start(conclave_t *handle, const char *name,
                                                   uint64_t lease, uint64_t token,
                                                   conclave_done_fn done, void *context) {
    struct engine_convert_options convert = {
        .grant = {.name = name, .lease = lease, .token = token}, .mode = WIRE_MODE_SHARED};
    return start_conversion(handle, &convert, done, context);
}

enum conclave_status conclave_lock_downgrade(conclave_t *handle, const char *name, uint64_t lease,
                                             uint64_t token) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_lock_downgrade_start, handle, name, lease, token);
}

enum conclave_status conclave_lock_upgrade_start(conclave_t *handle, const char *name,
                                                 uint64_t lease, uint64_t token, uint64_t wait_ms,
                                                 conclave_done_fn done, void *context) {
    struct engine_convert_options convert = {
        .grant = {.name = name, .lease = lease, .token = token}, .wait_ms = wait_ms};
    return start_conversion(handle, &convert, done, context);
}

enum conclave_status conclave_lock_upgrade(conclave_t *handle, const char *name, uint64_t lease,
                                           uint64_t token, uint64_t wait_ms, uint64_t *new_token) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lock_upgrade_start, handle, name, lease, token, wait_ms);
    return store_if_ok(status, new_token, waiter.result.token);
}
