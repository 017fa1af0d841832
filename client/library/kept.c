// See conclave/kept.h. The blocking calls use a kept lock without an operation of the engine.
#include "blocking.h"

// A program without a background thread may do nothing but acquire and release kept locks. Its handle must
// still renew leases, and hear that a lock is wanted.
#define PROCESS_NS 100000u
// A handle that is being closed waits so long for the next of its locks to be back.
#define RETURN_NS (250 * MS_NS)

static bool read_options(const char *name, uint64_t lease, const struct conclave_lock_options *from,
                         struct engine_acquire_options *to) {
    if (!from || !SIZED_FITS(from) || from->reserved != 0) return false;
    bool forever = from->keep_ms == CONCLAVE_KEEP_FOREVER;
    if (!forever && from->keep_ms > CONCLAVE_TTL_MS_MAX) return false;
    if (from->wait_ms != CONCLAVE_WAIT_FOREVER && from->wait_ms > CONCLAVE_TTL_MS_MAX) return false;
    *to = (struct engine_acquire_options){
        .mode = from->shared ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE,
        .name = name,
        .lease = lease,
        .wait_ms = from->wait_ms,
        .wishes = engine_wish(forever ? UINT64_MAX : from->keep_ms * MS_NS, from->on_wanted,
                              from->context),
    };
    return handle_take_name(name, &to->name_length);
}

static enum conclave_status start_acquire(conclave_t *handle,
                                          const struct engine_acquire_options *acquire,
                                          conclave_done_fn done, void *context) {
    if (acquire->wishes.bits & WIRE_WISH_KEEP) atomic_store(&handle->has_kept, true);
    return handle_acquire(handle, acquire, done, context);
}

enum conclave_status conclave_lock_acquire_with_start(conclave_t *handle, const char *name,
                                                      uint64_t lease,
                                                      const struct conclave_lock_options *options,
                                                      conclave_done_fn done, void *context) {
    struct engine_acquire_options acquire;
    if (!read_options(name, lease, options, &acquire)) return CONCLAVE_BAD_REQUEST;
    return start_acquire(handle, &acquire, done, context);
}

// In all other cases, the ordinary blocking call knows what to do.
static bool is_undisturbed(const conclave_t *handle) {
    return owner_is_here(&handle->owner) && !handle_calls_back(handle) && !handle->batching &&
           !atomic_load(&handle->interrupted);
}

// Returns the time, after it has let the handle hear the news.
static uint64_t catch_up(conclave_t *handle) {
    uint64_t now_ns = handle_now_ns();
    if (handle->background || now_ns - handle->processed_ns <= PROCESS_NS) return now_ns;
    handle_process_ring(handle);
    return handle_now_ns();
}

static uint64_t reuse_kept(conclave_t *handle, const struct engine_acquire_options *acquire) {
    HANDLE_USE(handle, 0);
    return is_undisturbed(handle) ? engine_reuse_kept(handle->engine, catch_up(handle), acquire)
                                  : 0;
}

bool handle_release_kept(conclave_t *handle, const char *name, uint64_t token, uint64_t lease) {
    if (!atomic_load(&handle->has_kept)) return false;
    HANDLE_USE(handle, false);
    struct engine_release_options release = {.name = name, .token = token, .lease = lease};
    if (!is_undisturbed(handle) || !handle_take_name(name, &release.name_length)) return false;
    bool goes_back;
    if (!engine_release_kept(handle->engine, catch_up(handle), &release, &goes_back)) return false;
    if (goes_back && !handle->background) handle_process_ring(handle);
    return true;
}

enum conclave_status conclave_lock_acquire_with(conclave_t *handle, const char *name,
                                                uint64_t lease,
                                                const struct conclave_lock_options *options,
                                                uint64_t *token) {
    struct engine_acquire_options acquire;
    if (!read_options(name, lease, options, &acquire)) return CONCLAVE_BAD_REQUEST;
    pthread_testcancel(); // it is postponed in callbacks
    uint64_t kept = reuse_kept(handle, &acquire);
    if (kept != 0) {
        store(token, kept);
        return CONCLAVE_OK;
    }
    struct waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, start_acquire, handle, &acquire);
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

enum conclave_status conclave_lock_give_back(conclave_t *handle, const char *name, uint64_t lease) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    uint32_t length;
    if (!handle_take_name(name, &length)) return CONCLAVE_BAD_REQUEST;
    handle_enter(handle);
    return (enum conclave_status)engine_give_back(handle->engine, handle_now_ns(), name, length,
                                                  lease);
}

// The program has released them. Otherwise they would stay held for a TTL, or for as long as a
// successor renews their lease.
void handle_give_back_all(conclave_t *handle) {
    if (!owner_is_here(&handle->owner) || !atomic_load(&handle->has_kept)) return;
    uint64_t now_ns = handle_now_ns(), end_ns = 0;
    for (uint32_t fewest = UINT32_MAX, left;
         (left = engine_give_back_all(handle->engine, now_ns)) > 0; now_ns = handle_now_ns()) {
        if (left < fewest) end_ns = now_ns + RETURN_NS;
        if (now_ns >= end_ns) return;
        fewest = min_u32(fewest, left);
        (void)handle_round(handle, end_ns - now_ns);
    }
}

// ---------------------------------------------------------------- conversions

static enum conclave_status start_conversion(conclave_t *handle,
                                             struct engine_convert_options *convert,
                                             conclave_done_fn done, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_target target;
    if (!handle_take_name(convert->grant.name, &convert->grant.name_length))
        return CONCLAVE_BAD_REQUEST;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_convert(handle->engine, handle_now_ns(), convert, target.done, target.call));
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
    struct waiter waiter = {0};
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
    struct waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_lock_upgrade_start, handle, name, lease, token, wait_ms);
    if (status == CONCLAVE_OK) store(new_token, waiter.result.token);
    return status;
}
