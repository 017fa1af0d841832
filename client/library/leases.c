// Leases: single requests, and leases that the library renews.
#include "blocking.h"
#include "list_calls.h"

enum conclave_status conclave_lease_grant_with_start(conclave_t *handle,
                                                     const struct conclave_lease_options *options,
                                                     conclave_done_fn done, void *context) {
    if (!SIZED_FITS(options)) return CONCLAVE_BAD_REQUEST;
    struct engine_call call = {
        .op = WIRE_OP_LEASE_GRANT, .delay_ms = options->delay_ms, .ttl_ms = options->ttl_ms};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_keepalive_many_start(conclave_t *handle, const uint64_t *leases,
                                                         uint32_t count, conclave_done_fn done,
                                                         void *context) {
    if (count == 0 || count > CONCLAVE_KEEPALIVE_MAX) return CONCLAVE_BAD_REQUEST;
    struct engine_call call = {
        .op = WIRE_OP_KEEPALIVE_MANY,
        .value = leases,
        .value_length = (uint16_t)(count * sizeof *leases),
    };
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_list_start(conclave_t *handle, uint64_t next,
                                               conclave_done_fn done, void *context) {
    static const struct conclave_list_options all;
    if (next == 0) return handle_start_list(handle, WIRE_LISTING_LEASES, &all, done, context);
    struct engine_call call = {.op = WIRE_OP_LEASE_LIST, .page = next};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_keepalive_start(conclave_t *handle, uint64_t lease,
                                                    conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_KEEPALIVE, .lease = lease};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_revoke_start(conclave_t *handle, uint64_t lease,
                                                 conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_REVOKE, .lease = lease};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_ttl_start(conclave_t *handle, uint64_t lease,
                                              conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_TTL, .lease = lease};
    return handle_start(handle, &call, done, context);
}

static enum conclave_status start_keeping(conclave_t *handle,
                                          const struct engine_lease_options *keep,
                                          conclave_done_fn done, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    char error[CONCLAVE_ERROR_BYTES];
    if (handle->revoker && keep->lease == 0 && revoker_start(handle, error) != CONCLAVE_OK)
        return CONCLAVE_SYSTEM;
    if (!standby_start(handle))
        return blocking_explain(CONCLAVE_SYSTEM,
                                "Cannot start the thread that renews leases: raise the limit of "
                                "threads, or set the option `polled` and drive the handle.");
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    handle->has_had_lease = true;
    if (target.call) target.call->gain = keep->lease ? QUEUE_GAIN_ADOPTION : QUEUE_GAIN_LEASE;
    return handle_started(
        handle, &target,
        engine_lease_keep(handle->engine, handle_now_ns(), keep, target.done, target.call));
}

enum conclave_status conclave_lease_open_start(conclave_t *handle,
                                               const struct conclave_lease_options *options,
                                               conclave_done_fn done, void *context) {
    char note[WIRE_NOTE_MAX];
    struct engine_lease_options keep = {
        .note = note,
        .note_length = holder_write(handle, options, note),
        .ttl_ms = options->ttl_ms,
        .margin_ms = options->margin_ms,
        .delay_ms = options->delay_ms,
        .lost = options->on_lost,
        .lost_context = options->context,
    };
    if (keep.note_length == 0) return CONCLAVE_BAD_REQUEST;
    return start_keeping(handle, &keep, done, context);
}

enum conclave_status conclave_lease_adopt_start(conclave_t *handle, uint64_t lease,
                                                const struct conclave_lease_options *options,
                                                conclave_done_fn done, void *context) {
    if (!SIZED_FITS(options)) return CONCLAVE_BAD_REQUEST;
    struct engine_lease_options keep = {
        .lease = lease,
        .margin_ms = options->margin_ms,
        .lost = options->on_lost,
        .lost_context = options->context,
    };
    if (lease == 0) return CONCLAVE_BAD_REQUEST;
    return start_keeping(handle, &keep, done, context);
}

enum conclave_status conclave_lease_close_start(conclave_t *handle, uint64_t lease,
                                                conclave_done_fn done, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_lease_close(handle->engine, handle_now_ns(), lease, target.done, target.call));
}

enum conclave_status conclave_lease_forget(conclave_t *handle, uint64_t lease) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    handle_enter(handle);
    bool kept = engine_lease_forget(handle->engine, handle_now_ns(), lease);
    return kept ? CONCLAVE_OK : CONCLAVE_NO_LEASE;
}

// This function does not take the guard, which would wait for a callback.
void conclave_watchdog(conclave_t *handle, uint32_t limit_ms) {
    uint64_t now_ns = handle_now_ns();
    conclave_t *each = handle;
    do {
        atomic_store(&each->alive_ns, now_ns);
        atomic_store(&each->watchdog_ms, limit_ms);
    } while ((each = each->next) != handle);
}

uint64_t conclave_lease_remaining_ms(const conclave_t *handle, uint64_t lease) {
    HANDLE_READ(handle);
    if (!owner_is_here(&handle->owner)) return 0; // it belongs to the parent process
    return engine_lease_remaining_ns(handle->engine, handle_now_ns(), lease) / MS_NS;
}
