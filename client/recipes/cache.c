// A cache under kept locks. A value is valid for the token under which it was read, if the grant was
// marked before (WIRE_OP_CACHE): the key then does not change until the grant has gone back.
#include "blocking.h"

static enum conclave_status acquire(const struct conclave_cache *cache,
                                    enum conclave_grant_kind kind, uint64_t wait_ms,
                                    struct conclave_grant *grant) {
    struct conclave_grant_options options = {
        .lease = cache->lease, .kind = kind, .wait_ms = wait_ms, .keep_ms = CONCLAVE_KEEP_FOREVER};
    return conclave_grant_acquire(cache->handle, cache->name, &options, grant);
}

static void release_at_once(void *grant) {
    (void)conclave_grant_release_start(grant, NULL, NULL);
}

// CONCLAVE_WOULD_BLOCK: the key may be read, but not cached. A writer waits, the grant has just
// ended or is the program's own and hears no recall, or the cluster's feature level is too low.
static enum conclave_status mark(const struct conclave_cache *cache,
                                 const struct conclave_grant *grant) {
    const struct engine_call call = {.op = WIRE_OP_CACHE,
                                     .name = cache->name,
                                     .name_length = (uint8_t)strlen(cache->name),
                                     .lease = cache->lease,
                                     .token = grant->token};
    // The program may have kept this lock exclusively. Its next write must not get the same token.
    if (conclave_grant_downgrade_start(grant, NULL, NULL) != CONCLAVE_OK)
        return CONCLAVE_WOULD_BLOCK;
    enum wire_status_code status = blocking_request(cache->handle, &call, NULL, 0).status;
    if (status == WIRE_UNKNOWN) return CONCLAVE_TIMEOUT; // the caller has changed nothing
    bool is_refused = status == WIRE_BAD_REQUEST || status == WIRE_NOT_HOLDER ||
                      status == WIRE_NO_LEASE || status == WIRE_LEASE_EXPIRED ||
                      status == WIRE_MISMATCH;
    return is_refused ? CONCLAVE_WOULD_BLOCK : (enum conclave_status)status;
}

// The struct has no room for a large value.
static enum conclave_status load(struct conclave_cache *cache, const struct conclave_grant *grant) {
    const struct conclave_entry missing = {.value = ""}, *found;
    enum conclave_status marked = mark(cache, grant);
    if (marked != CONCLAVE_OK && marked != CONCLAVE_WOULD_BLOCK) return marked;
    enum conclave_status status = conclave_key_get(cache->handle, cache->name, strlen(cache->name),
                                                   CONCLAVE_READ_NO_LARGE, &found);
    if (status != CONCLAVE_OK && status != CONCLAVE_NOT_FOUND) return status;
    const struct conclave_entry *key = found ? found : &missing;
    if (!key->value || key->value_length > CONCLAVE_VALUE_MAX) {
        conclave_free(found);
        return CONCLAVE_TOO_LARGE;
    }
    cache->token = marked == CONCLAVE_OK ? grant->token : 0;
    cache->revision = key->modified;
    cache->value_length = key->value_length;
    memcpy(cache->value, key->value, key->value_length + 1u);
    conclave_free(found);
    return CONCLAVE_OK;
}

static enum conclave_status refresh(struct conclave_cache *cache, uint64_t wait_ms) {
    struct conclave_grant grant;
    volatile enum conclave_status status = acquire(cache, CONCLAVE_SHARED, wait_ms, &grant);
    if (status != CONCLAVE_OK) return status;
    pthread_cleanup_push(release_at_once, &grant); // this is a setjmp()
    if (grant.token != cache->token) status = load(cache, &grant);
    (void)conclave_grant_release(&grant);
    pthread_cleanup_pop(0);
    return status;
}

enum conclave_status conclave_cache_get(struct conclave_cache *cache, uint64_t wait_ms) {
    pthread_testcancel();
    bool hit = cache->token != 0 &&
               conclave_lock_kept(cache->handle, cache->name, cache->lease) == cache->token;
    enum conclave_status status = hit ? CONCLAVE_OK : refresh(cache, wait_ms);
    return status == CONCLAVE_OK && cache->revision == 0 ? blocking_refuse(CONCLAVE_NOT_FOUND)
                                                         : status;
}

// The exclusive lock also empties the caches of release 0.8.0, which mark nothing. The write is
// fenced, so a delayed one can't change the key behind them.
static enum conclave_status write_key(const struct conclave_cache *cache,
                                      const struct conclave_grant *grant, const void *value,
                                      uint32_t value_length) {
    const struct conclave_write_options fenced = {.grant = grant};
    size_t length = strlen(cache->name);
    if (value)
        return conclave_key_put(cache->handle, cache->name, length, value, value_length, &fenced,
                                NULL);
    enum conclave_status status =
        conclave_key_delete(cache->handle, cache->name, length, &fenced, NULL);
    return status == CONCLAVE_NOT_FOUND ? CONCLAVE_OK : status;
}

enum conclave_status conclave_cache_put(struct conclave_cache *cache, const void *value,
                                        uint32_t value_length, uint64_t wait_ms) {
    struct conclave_grant grant;
    if (value_length > CONCLAVE_VALUE_MAX) return blocking_refuse(CONCLAVE_TOO_LARGE);
    volatile enum conclave_status status = acquire(cache, CONCLAVE_EXCLUSIVE, wait_ms, &grant);
    if (status != CONCLAVE_OK) return status;
    // No reader of this handle may get the writer's token.
    (void)conclave_lock_give_back(cache->handle, cache->name, cache->lease);
    pthread_cleanup_push(release_at_once, &grant);
    status = write_key(cache, &grant, value, value_length);
    (void)conclave_grant_release(&grant);
    pthread_cleanup_pop(0);
    return status;
}
