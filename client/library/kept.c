// Locks that a handle keeps after their release, and lock conversions. See conclave/kept.h.
#include "blocking.h"

// A program without a background thread may do nothing but acquire and release kept locks. Its handle must
// still renew leases, and hear that a lock is wanted.
#define PROCESS_NS 100000u
// A handle that is being closed waits so long for the next of its locks to be back.
#define RETURN_NS (250 * MS_NS)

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

uint64_t handle_reuse_kept(conclave_t *handle, const struct engine_acquire_options *acquire,
                           uint64_t *hold) {
    if (!atomic_load(&handle->has_kept)) return 0;
    HANDLE_USE(handle, 0);
    return is_undisturbed(handle)
               ? engine_reuse_kept(handle->engine, catch_up(handle), acquire, hold)
               : 0;
}

bool handle_release_kept_hold(conclave_t *handle, uint64_t hold) {
    if (!atomic_load(&handle->has_kept)) return false;
    HANDLE_USE(handle, false);
    bool goes_back;
    if (!is_undisturbed(handle) ||
        !engine_hold_release_kept(handle->engine, catch_up(handle), hold, &goes_back))
        return false;
    if (goes_back && !handle->background) handle_process_ring(handle);
    return true;
}

enum conclave_status conclave_lock_give_back(conclave_t *handle, const char *name, uint64_t lease) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    uint32_t length;
    if (!handle_take_name(name, &length)) return CONCLAVE_BAD_REQUEST;
    handle_enter(handle);
    return (enum conclave_status)engine_give_back(handle->engine, handle_now_ns(), name, length,
                                                  lease);
}

// The program has released them: kept locks, and grants whose release had no `done`. Otherwise they
// would stay held for a TTL, or for as long as a successor renews their lease.
void handle_give_back_all(conclave_t *handle) {
    if (!owner_is_here(&handle->owner)) return;
    uint64_t now_ns = handle_now_ns(), end_ns = 0;
    for (uint32_t fewest = UINT32_MAX, left;
         (left = engine_give_back_all(handle->engine, now_ns)) > 0; now_ns = handle_now_ns()) {
        if (left < fewest) end_ns = now_ns + RETURN_NS;
        if (now_ns >= end_ns) return;
        fewest = min_u32(fewest, left);
        handle->closing = true;
        (void)handle_round(handle, end_ns - now_ns);
    }
}

uint64_t conclave_lock_kept(conclave_t *handle, const char *name, uint64_t lease) {
    HANDLE_USE(handle, 0);
    struct engine_acquire_options acquire = {
        .mode = WIRE_MODE_SHARED, .name = name, .lease = lease, .user = &(struct engine_user){0}};
    if (!is_undisturbed(handle) || !handle_take_name(name, &acquire.name_length)) return 0;
    uint64_t now_ns = catch_up(handle), hold = 0,
             token = engine_reuse_kept(handle->engine, now_ns, &acquire, &hold);
    if (token != 0) (void)engine_hold_release(handle->engine, now_ns, hold, NULL, NULL);
    return token;
}

uint32_t conclave_lease_locks(const conclave_t *handle, uint64_t lease) {
    HANDLE_READ(handle);
    return owner_is_here(&handle->owner) ? engine_lease_locks(handle->engine, lease) : 0;
}

// ---------------------------------------------------------------- conversions

static enum conclave_status kept_start_conversion(conclave_t *handle, uint64_t hold, uint8_t mode,
                                                  uint64_t wait_ms, conclave_done_fn done,
                                                  void *context) {
    const struct engine_convert_options convert = {.hold = hold, .mode = mode, .wait_ms = wait_ms};
    if (hold == 0) return CONCLAVE_NOT_HOLDER;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_convert(handle->engine, handle_now_ns(), &convert, target.done, target.call));
}

enum conclave_status conclave_grant_downgrade_start(const struct conclave_grant *grant,
                                                    conclave_done_fn done, void *context) {
    return kept_start_conversion(grant->handle, grant->id, WIRE_MODE_SHARED, 0, done, context);
}

enum conclave_status conclave_grant_downgrade(const struct conclave_grant *grant) {
    struct blocking_waiter waiter = {0};
    if (!grant->id) return blocking_refuse(CONCLAVE_NOT_HOLDER);
    return WAIT_FOR(&waiter, kept_start_conversion, grant->handle, grant->id, WIRE_MODE_SHARED, 0);
}

enum conclave_status conclave_grant_upgrade_start(const struct conclave_grant *grant,
                                                  uint64_t wait_ms, conclave_done_fn done,
                                                  void *context) {
    return kept_start_conversion(grant->handle, grant->id, WIRE_MODE_EXCLUSIVE, wait_ms, done,
                                 context);
}

enum conclave_status conclave_grant_upgrade(struct conclave_grant *grant, uint64_t wait_ms) {
    struct blocking_waiter waiter = {0};
    if (!grant->id) return blocking_refuse(CONCLAVE_NOT_HOLDER);
    enum conclave_status status = WAIT_FOR(&waiter, kept_start_conversion, grant->handle, grant->id,
                                           WIRE_MODE_EXCLUSIVE, wait_ms);
    if (status == CONCLAVE_OK) *grant = waiter.result.grant;
    return status;
}
