// The blocking forms of the calls in keys.c and txn.c.
#include "blocking.h"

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

enum conclave_status conclave_add(conclave_t *handle, const char *name, int64_t addend,
                                  int64_t *sum) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_add_start, handle, name, addend);
    if (status == CONCLAVE_OK && sum) *sum = waiter.result.sum;
    return status;
}

enum conclave_status conclave_raise(conclave_t *handle, const char *name, int64_t least,
                                    int64_t *number) {
    struct blocking_waiter waiter = {0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_raise_start, handle, name, least);
    if (status == CONCLAVE_OK && number) *number = waiter.result.sum;
    return status;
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
    if (status != CONCLAVE_OK) return status;
    store_list(&waiter, listed, count);
    store(revision, waiter.result.index);
    return status;
}

enum conclave_status conclave_range(conclave_t *handle, const char *prefix, const char *after,
                                    bool names_only, struct conclave_key *keys, uint32_t max,
                                    void *room, size_t room_bytes, uint32_t *listed,
                                    uint64_t *count) {
    return conclave_range_with_revision(handle, prefix, after, names_only, keys, max, room,
                                        room_bytes, listed, count, NULL);
}

// ---------------------------------------------------------------- decisions

enum conclave_status conclave_decide(conclave_t *handle, const char *name, const void *value,
                                     uint32_t value_length, void *decided, uint32_t *decided_length,
                                     bool *ours) {
    struct blocking_waiter waiter = {.room = decided,
                                     .room_bytes = decided_length ? *decided_length : 0};
    enum conclave_status status =
        WAIT_FOR(&waiter, conclave_decide_start, handle, name, value, value_length);
    if (status != CONCLAVE_OK) return status;
    if (decided_length) *decided_length = waiter.result.value_length;
    if (ours) *ours = waiter.result.ours;
    return status;
}

enum conclave_status conclave_decided(conclave_t *handle, const char *name, void *decided,
                                      uint32_t *decided_length) {
    struct blocking_waiter waiter = {.room = decided,
                                     .room_bytes = decided_length ? *decided_length : 0};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_decided_start, handle, name);
    if (status == CONCLAVE_OK && decided_length) *decided_length = waiter.result.value_length;
    return status;
}

enum conclave_status conclave_forget(conclave_t *handle, const char *name, uint64_t revision) {
    struct blocking_waiter waiter = {0};
    return WAIT_FOR(&waiter, conclave_forget_start, handle, name, revision);
}

// ---------------------------------------------------------------- transactions

enum conclave_status conclave_txn_run(conclave_t *handle, const struct conclave_txn *txn,
                                      bool *succeeded, struct conclave_txn_result *results,
                                      uint32_t max, void *room, size_t room_bytes,
                                      uint32_t *listed) {
    struct blocking_waiter waiter = {
        .list = results, .max = max, .room = room, .room_bytes = room_bytes};
    enum conclave_status status = WAIT_FOR(&waiter, conclave_txn_start, handle, txn);
    if (status != CONCLAVE_OK) return status;
    if (succeeded) *succeeded = waiter.result.succeeded;
    if (listed) *listed = waiter.result.listed;
    return status;
}
