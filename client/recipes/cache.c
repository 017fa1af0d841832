// A cache that is never stale. A value is valid for the token under which it was read: each write needs the
// exclusive lock, so the next reader gets a new token.
#include <string.h>

#include "conclave.h"

static enum conclave_status acquire(const struct conclave_cache *cache, bool shared,
                                    uint64_t wait_ms, uint64_t *token) {
    struct conclave_lock_options options = {
        .shared = shared, .wait_ms = wait_ms, .keep_ms = CONCLAVE_KEEP_FOREVER};
    return conclave_lock_acquire_with(cache->handle, cache->name, cache->lease, &options, token);
}

static enum conclave_status load(struct conclave_cache *cache, uint64_t token) {
    struct conclave_key key = {.value = ""};
    char room[CONCLAVE_ROOM_BYTES];
    enum conclave_status status = conclave_get(cache->handle, cache->name, &key, room, sizeof room);
    if (status != CONCLAVE_OK && status != CONCLAVE_NOT_FOUND) return status;
    // The program may have kept this lock exclusively. Its next write must not get the same token.
    status =
        conclave_lock_downgrade_start(cache->handle, cache->name, cache->lease, token, NULL, NULL);
    cache->token = status == CONCLAVE_OK ? token : 0;
    cache->revision = key.modified;
    cache->value_length = key.value_length;
    memcpy(cache->value, key.value, key.value_length + 1u);
    return CONCLAVE_OK;
}

enum conclave_status conclave_cache_get(struct conclave_cache *cache, uint64_t wait_ms) {
    uint64_t token;
    enum conclave_status status = acquire(cache, true, wait_ms, &token);
    if (status != CONCLAVE_OK) return status;
    if (token != cache->token) status = load(cache, token);
    (void)conclave_lock_release_under(cache->handle, cache->name, token, cache->lease);
    return status == CONCLAVE_OK && cache->revision == 0 ? CONCLAVE_NOT_FOUND : status;
}

// The write is fenced, so a delayed one can't change the key behind the next readers.
static enum conclave_status store(const struct conclave_cache *cache, uint64_t token,
                                  const void *value, uint32_t value_length) {
    size_t length = strlen(cache->name);
    struct conclave_step steps[] = {
        {.kind = CONCLAVE_IF_LOCK, .name = cache->name, .name_length = length, .token = token},
        {.kind = value ? CONCLAVE_DO_PUT : CONCLAVE_DO_DELETE,
         .name = cache->name,
         .name_length = length,
         .value = value,
         .value_length = value_length},
    };
    enum conclave_status status = conclave_commit(cache->handle, steps, 2, NULL, NULL);
    return status == CONCLAVE_CONFLICT ? CONCLAVE_STALE_TOKEN : status;
}

enum conclave_status conclave_cache_put(struct conclave_cache *cache, const void *value,
                                        uint32_t value_length, uint64_t wait_ms) {
    uint64_t token;
    if (value_length > CONCLAVE_VALUE_MAX) return CONCLAVE_TOO_LARGE;
    enum conclave_status status = acquire(cache, false, wait_ms, &token);
    if (status != CONCLAVE_OK) return status;
    // No reader of this handle may get the writer's token.
    (void)conclave_lock_give_back(cache->handle, cache->name, cache->lease);
    status = store(cache, token, value, value_length);
    (void)conclave_lock_release_under(cache->handle, cache->name, token, cache->lease);
    return status;
}
