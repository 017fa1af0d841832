// Locks, semaphores and elections. The engine treats them alike; space and mode tell which one it
// is.
#include "announce.h"
#include "handle.h"

// The guard must see that this process is its descendant before the process ends. That takes
// microseconds. The limit is short, because the handle renews no lease meanwhile.
#define GUARD_TIMEOUT_MS 100

FLATTENED enum conclave_status handle_acquire(conclave_t *handle,
                                              const struct engine_acquire_options *acquire,
                                              conclave_done_fn done, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    if (acquire->keep_ns != 0) atomic_store(&handle->has_kept, true);
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    bool is_timed = acquire->wait_ms != 0 && acquire->wait_ms != WIRE_WAIT_FOREVER;
    uint64_t now_ns = is_timed ? handle_now_ns() : handle_start_ns(handle); // no wait may end early
    return handle_started(
        handle, &target, engine_acquire(handle->engine, now_ns, acquire, target.done, target.call));
}

OUT_OF_LINE static void announce_to_guard(const char *name, uint64_t token) {
    announce_release(name, token, GUARD_TIMEOUT_MS);
}

FLATTENED enum conclave_status handle_release(conclave_t *handle, uint8_t space, const char *name,
                                              uint64_t token, uint64_t lease, conclave_done_fn done,
                                              void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct engine_release_options release = {
        .space = space, .name = name, .token = token, .lease = lease};
    struct handle_target target;
    if (!handle_take_name(name, &release.name_length)) return CONCLAVE_BAD_REQUEST;
    if (token == handle->guarded_token) announce_to_guard(name, token);
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(
        handle, &target,
        engine_release(handle->engine, handle_now_ns(), &release, target.done, target.call));
}

// ---------------------------------------------------------------- locks

enum conclave_status handle_acquire_all(conclave_t *handle, const char *const *names,
                                        uint32_t count, uint64_t lease, uint64_t wait_ms,
                                        const struct engine_user *user, conclave_done_fn done,
                                        void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    uint8_t list[WIRE_VALUE_MAX];
    uint32_t bytes = 0;
    static_assert(CONCLAVE_ALL_MAX == WIRE_WANTED_MAX, "names at once");
    if (count > CONCLAVE_ALL_MAX) return CONCLAVE_BAD_REQUEST;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t length;
        if (!handle_take_name(names[i], &length)) return CONCLAVE_BAD_REQUEST;
        struct wire_wanted wanted = {.mode = WIRE_MODE_EXCLUSIVE, .name_length = (uint8_t)length};
        if (bytes + sizeof wanted + length > sizeof list) return CONCLAVE_TOO_LARGE;
        memcpy(list + bytes, &wanted, sizeof wanted);
        memcpy(list + bytes + sizeof wanted, names[i], length);
        bytes += (uint32_t)sizeof wanted + length;
    }
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(handle, &target,
                          engine_acquire_all(handle->engine, handle_now_ns(), list, bytes, lease,
                                             wait_ms, user, target.done, target.call));
}

enum conclave_status conclave_lock_release_start(conclave_t *handle, const char *name,
                                                 uint64_t token, conclave_done_fn done,
                                                 void *context) {
    return handle_release(handle, WIRE_SPACE_LOCK, name, token, 0, done, context);
}

FLATTENED enum conclave_status
conclave_lock_release_under_start(conclave_t *handle, const char *name, uint64_t token,
                                  uint64_t lease, conclave_done_fn done, void *context) {
    return handle_release(handle, WIRE_SPACE_LOCK, name, token, lease, done, context);
}

enum conclave_status conclave_lock_check_start(conclave_t *handle, const char *name, uint64_t token,
                                               conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_CHECK, .mode = WIRE_SPACE_LOCK, .token = token};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_lock_force_release_start(conclave_t *handle, const char *name,
                                                       uint64_t token, conclave_done_fn done,
                                                       void *context) {
    struct engine_call call = {
        .op = WIRE_OP_FORCE_RELEASE, .mode = WIRE_SPACE_LOCK, .token = token};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_lock_holders_start(conclave_t *handle, const char *name,
                                                 conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_HOLDERS, .mode = WIRE_SPACE_LOCK};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_lock_queue_start(conclave_t *handle, const char *name, uint64_t skip,
                                               conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_QUEUE, .mode = WIRE_SPACE_LOCK, .skip = skip};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

// ---------------------------------------------------------------- elections

enum conclave_status conclave_proclaim_start(conclave_t *handle, const char *name, uint64_t token,
                                             const void *value, uint32_t value_length,
                                             conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_PROCLAIM, .token = token};
    if (value_length > CONCLAVE_VALUE_MAX) return CONCLAVE_TOO_LARGE;
    return handle_start_named(handle, &call, name, value, value_length, done, context);
}

enum conclave_status conclave_resign_start(conclave_t *handle, const char *name, uint64_t token,
                                           conclave_done_fn done, void *context) {
    return handle_release(handle, WIRE_SPACE_ELECTION, name, token, 0, done, context);
}

enum conclave_status conclave_leader_start(conclave_t *handle, const char *name,
                                           conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_LEADER};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_election_check_start(conclave_t *handle, const char *name,
                                                   uint64_t token, conclave_done_fn done,
                                                   void *context) {
    struct engine_call call = {.op = WIRE_OP_CHECK, .mode = WIRE_SPACE_ELECTION, .token = token};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_election_force_release_start(conclave_t *handle, const char *name,
                                                           uint64_t token, conclave_done_fn done,
                                                           void *context) {
    struct engine_call call = {
        .op = WIRE_OP_FORCE_RELEASE, .mode = WIRE_SPACE_ELECTION, .token = token};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_election_holders_start(conclave_t *handle, const char *name,
                                                     conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_HOLDERS, .mode = WIRE_SPACE_ELECTION};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_election_queue_start(conclave_t *handle, const char *name,
                                                   uint64_t skip, conclave_done_fn done,
                                                   void *context) {
    struct engine_call call = {.op = WIRE_OP_QUEUE, .mode = WIRE_SPACE_ELECTION, .skip = skip};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}
