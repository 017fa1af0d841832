// Checked credentials and tickets that the handles of a process share. See credentials_cache.h.
#include "credentials_cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#include "key_text.h"
#include "libraries.h"
#include "undumped.h"

// ---------------------------------------------------------------- digests

struct credentials_digest credentials_digest_of(const char *text, size_t bytes) {
    struct credentials_digest digest = {0};
    struct cipher_hash hash;
    cipher_hash_begin(&hash);
    cipher_hash_add(&hash, text, bytes);
    cipher_hash_end(&hash, digest.bytes);
    explicit_bzero(&hash, sizeof hash);
    return digest;
}

bool credentials_digest_read(const char *path, struct credentials_digest *digest) {
    char error[256], *text = openssl_load(error) ? undumped_alloc(KEY_TEXT_BYTES) : NULL;
    ssize_t length = text != NULL ? key_text_read(path, text, error) : -1;
    if (length >= 0) *digest = credentials_digest_of(text, (size_t)length);
    undumped_free(text, KEY_TEXT_BYTES);
    undumped_wipe_traces();
    return length >= 0;
}

// ---------------------------------------------------------------- the memory

struct ticket_slot {
    struct cached_ticket_key key;
    uint64_t awaited_until_ns;
    struct cached_ticket ticket; // valid_s 0: none
};

// All zeros are an empty cache, with a free mutex. So fork() can happen at any moment.
struct credentials_cache {
    pthread_mutex_t mutex;
    uint32_t usable_count, ticket_count; // ever added
    struct usable_credentials {
        struct credentials_digest digest;
        struct summary summary;
    } usable[CREDENTIALS_CACHE_ENTRIES];
    struct ticket_slot tickets[CREDENTIALS_CACHE_ENTRIES];
};

static struct credentials_cache *_Atomic process_cache;

// NULL: there is no cache.
static struct credentials_cache *lock_cache(void) {
    struct credentials_cache *cache = process_cache, *other = NULL;
    if (cache == NULL) {
        if ((cache = undumped_alloc(sizeof *cache)) == NULL) return NULL;
        if (madvise(cache, sizeof *cache, MADV_WIPEONFORK) != 0 ||
            !atomic_compare_exchange_strong(&process_cache, &other, cache)) {
            undumped_free(cache, sizeof *cache);
            cache = other;
        }
    }
    if (cache != NULL) (void)pthread_mutex_lock(&cache->mutex);
    return cache;
}

static void unlock_cache(struct credentials_cache **cache) {
    if (*cache != NULL) (void)pthread_mutex_unlock(&(*cache)->mutex);
}

#define WITH_CACHE(name)                                                                           \
    [[gnu::cleanup(unlock_cache)]] struct credentials_cache *name = lock_cache()

// ---------------------------------------------------------------- usable credentials

static struct usable_credentials *find_usable(struct credentials_cache *cache,
                                              const struct credentials_digest *digest) {
    for (uint32_t i = 0; cache != NULL && i < CREDENTIALS_CACHE_ENTRIES; i++)
        if (memcmp(&cache->usable[i].digest, digest, sizeof *digest) == 0) return &cache->usable[i];
    return NULL;
}

void credentials_cache_put_summary(const struct credentials_digest *digest,
                                   const struct summary *summary) {
    WITH_CACHE(cache);
    if (cache == NULL || find_usable(cache, digest) != NULL) return;
    cache->usable[cache->usable_count++ % CREDENTIALS_CACHE_ENTRIES] =
        (struct usable_credentials){*digest, *summary};
}

bool credentials_cache_get_summary(const struct credentials_digest *digest, struct summary *found) {
    WITH_CACHE(cache);
    const struct usable_credentials *usable = find_usable(cache, digest);
    if (usable != NULL) *found = usable->summary;
    return usable != NULL;
}

// ---------------------------------------------------------------- tickets

static struct ticket_slot *find_ticket_slot(struct credentials_cache *cache,
                                            const struct cached_ticket_key *key) {
    static_assert(sizeof *key == sizeof key->digest + sizeof key->endpoints, "no padding");
    for (uint32_t i = 0; cache != NULL && i < CREDENTIALS_CACHE_ENTRIES; i++)
        if (memcmp(&cache->tickets[i].key, key, sizeof *key) == 0) return &cache->tickets[i];
    return NULL;
}

static struct ticket_slot *use_ticket_slot(struct credentials_cache *cache,
                                           const struct cached_ticket_key *key) {
    struct ticket_slot *slot = find_ticket_slot(cache, key);
    if (slot != NULL) return slot;
    slot = &cache->tickets[cache->ticket_count++ % CREDENTIALS_CACHE_ENTRIES];
    *slot = (struct ticket_slot){*key};
    return slot;
}

enum cached_ticket_state credentials_cache_get_ticket(const struct cached_ticket_key *key,
                                                      uint64_t now_ns,
                                                      struct cached_ticket *found) {
    WITH_CACHE(cache);
    if (cache == NULL) return CACHED_TICKET_MISSING;
    struct ticket_slot *slot = use_ticket_slot(cache, key);
    if (now_ns < slot->ticket.from_ns + slot->ticket.valid_s * SECOND_NS / 2) {
        *found = slot->ticket;
        return CACHED_TICKET_FOUND;
    }
    if (now_ns < slot->awaited_until_ns) return CACHED_TICKET_AWAITED;
    *slot = (struct ticket_slot){*key, now_ns + CREDENTIALS_CACHE_WAIT_NS};
    return CACHED_TICKET_MISSING;
}

void credentials_cache_put_ticket(const struct cached_ticket_key *key,
                                  const struct cached_ticket *ticket) {
    WITH_CACHE(cache);
    if (cache != NULL) *use_ticket_slot(cache, key) = (struct ticket_slot){*key, .ticket = *ticket};
}

void credentials_cache_drop_ticket(const struct cached_ticket_key *key,
                                   const struct sealed_ticket *ticket) {
    WITH_CACHE(cache);
    struct ticket_slot *slot = find_ticket_slot(cache, key);
    if (slot != NULL && memcmp(&slot->ticket.held_ticket.ticket, ticket, sizeof *ticket) == 0)
        *slot = (struct ticket_slot){*key};
}

void credentials_cache_give_up(const struct cached_ticket_key *key) {
    WITH_CACHE(cache);
    struct ticket_slot *slot = find_ticket_slot(cache, key);
    if (slot != NULL) slot->awaited_until_ns = 0;
}
