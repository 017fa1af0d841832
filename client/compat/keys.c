// The small keys of conclave/compat.h, and its watch with a buffer of the program.
#include "blocking.h"

enum conclave_status conclave_put_start(conclave_t *handle, const char *name, const void *value,
                                        uint32_t value_length,
                                        const struct conclave_put_options *options,
                                        conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_PUT};
    if (options) {
        if (!SIZED_FITS(options)) return CONCLAVE_BAD_REQUEST;
        call.mode = (uint8_t)options->how;
        call.version = options->version;
        call.lease = options->lease;
    }
    return handle_start_named(handle, &call, name, value, value_length, done, context);
}

enum conclave_status conclave_get_start(conclave_t *handle, const char *name, conclave_done_fn done,
                                        void *context) {
    struct engine_call call = {.op = WIRE_OP_GET, .mode = WIRE_SPACE_KEY};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_delete_start(conclave_t *handle, const char *name, uint64_t version,
                                           conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_DELETE, .version = version};
    return handle_start_named(handle, &call, name, NULL, 0, done, context);
}

enum conclave_status conclave_range_start(conclave_t *handle, const char *prefix, const char *after,
                                          uint32_t max, bool names_only, conclave_done_fn done,
                                          void *context) {
    uint8_t mode = names_only ? WIRE_RANGE_NAMES : 0;
    return handle_start_range(handle, mode, prefix, after, max, done, context);
}

enum conclave_status
conclave_key_watch_open(conclave_t *handle, const struct conclave_key_watch *wanted, uint64_t *id) {
    return key_watch_open(handle, wanted, false, id);
}

// ---------------------------------------------------------------- blocking calls

static enum conclave_status store_written(const struct blocking_waiter *waiter,
                                          enum conclave_status status, uint64_t *revision,
                                          uint64_t *version) {
    if (status != CONCLAVE_OK && status != CONCLAVE_CONFLICT) return status;
    store(revision, waiter->result.revision);
    store(version, waiter->result.version);
    return status;
}

enum conclave_status conclave_put(conclave_t *handle, const char *name, const void *value,
                                  uint32_t value_length, const struct conclave_put_options *options,
                                  uint64_t *revision, uint64_t *version) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_put_start, handle, name, value, value_length, options);
    return store_written(&waiter, status, revision, version);
}

enum conclave_status conclave_put_sequential(conclave_t *handle, const char *prefix,
                                             const void *value, uint32_t value_length,
                                             uint64_t lease, char created[CONCLAVE_NAME_MAX + 1]) {
    struct blocking_waiter waiter = {.name = created};
    struct conclave_put_options options = {.how = CONCLAVE_PUT_SEQUENTIAL, .lease = lease};
    return WAIT_FOR(&waiter, conclave_put_start, handle, prefix, value, value_length, &options);
}

enum conclave_status conclave_get(conclave_t *handle, const char *name, struct conclave_key *key,
                                  void *room, size_t room_bytes) {
    struct blocking_waiter waiter = {.list = key, .max = 1, .room = room, .room_bytes = room_bytes};
    return WAIT_FOR(&waiter, conclave_get_start, handle, name);
}

enum conclave_status conclave_delete(conclave_t *handle, const char *name, uint64_t version,
                                     uint64_t *revision) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_delete_start, handle, name, version);
    return store_written(&waiter, status, revision, NULL);
}

enum conclave_status conclave_range_with_revision(conclave_t *handle, const char *prefix,
                                                  const char *after, bool names_only,
                                                  struct conclave_key *keys, uint32_t max,
                                                  void *room, size_t room_bytes, uint32_t *listed,
                                                  uint64_t *count, uint64_t *revision) {
    struct blocking_waiter waiter = {
        .list = keys, .max = max, .room = room, .room_bytes = room_bytes};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_range_start, handle, prefix, after, max, names_only);
    if (status == CONCLAVE_OK) store(revision, waiter.result.index);
    return store_list(&waiter, status, listed, count);
}

enum conclave_status conclave_range(conclave_t *handle, const char *prefix, const char *after,
                                    bool names_only, struct conclave_key *keys, uint32_t max,
                                    void *room, size_t room_bytes, uint32_t *listed,
                                    uint64_t *count) {
    return conclave_range_with_revision(handle, prefix, after, names_only, keys, max, room,
                                        room_bytes, listed, count, NULL);
}
