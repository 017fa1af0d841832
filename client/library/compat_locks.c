// The kept locks and conversions of conclave/compat.h.
#include "blocking.h"

static bool read_options(const char *name, uint64_t lease, const struct conclave_lock_options *from,
                         struct engine_acquire_options *to) {
    if (!from || !SIZED_FITS(from) || from->reserved != 0) return false;
    if (!handle_times_fit(from->wait_ms, from->keep_ms)) return false;
    *to = (struct engine_acquire_options){
        .mode = from->shared ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE,
        .name = name,
        .lease = lease,
        .wait_ms = from->wait_ms,
        .wishes = engine_wish(handle_keep_ns(from->keep_ms), from->on_wanted, from->context),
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
    if (status == CONCLAVE_OK) store(new_token, waiter.result.token);
    return status;
}
