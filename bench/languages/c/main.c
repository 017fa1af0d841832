// The driver for C, and the helper of all Conclave's drivers: see bench/languages/README.md.
//
//     CONCLAVE_ENDPOINTS=... language_c default|thread|polled
#include <poll.h>
#include <semaphore.h>

#include "driver.h"

#define KEYS       1000u // of a list
#define STEPS      100u  // most in a transaction
#define CACHES_MAX 100u
#define NAME_BYTES 48
#define WAIT_MS    10000

static const char *mode; // also the name of the kept lock
static struct conclave_options settings;
static conclave_t *handle;
static uint64_t lease;
static sem_t called; // a callback has run

static uint64_t open_lease(conclave_t *owner) {
    const struct conclave_lease_options options = {.ttl_ms = 5000};
    uint64_t opened;
    workload_require(conclave_lease_open(owner, &options, &opened), "open a lease");
    return opened;
}

// One round of an event loop. True: `other`, which may be -1, is readable.
static bool drive(conclave_t *driven, int other) {
    struct pollfd files[] = {{other, POLLIN}, {conclave_fd(driven), POLLIN}};
    (void)poll(files, 2, conclave_timeout_ms(driven));
    conclave_process(driven);
    return files[0].revents != 0;
}

static void await_callback(conclave_t *owner, bool drives) {
    while (drives ? sem_trywait(&called) : sem_wait(&called))
        if (drives) drive(owner, -1);
}

// ---------------------------------------------------------------- locks

static struct conclave_grant acquire(const char *name, struct conclave_grant_options options) {
    struct conclave_grant grant;
    options.lease = lease;
    options.wait_ms = WAIT_MS;
    workload_require(conclave_grant_acquire(handle, name, &options, &grant), "acquire");
    return grant;
}

static void release(struct conclave_grant grant) {
    workload_require(conclave_grant_release(&grant), "release");
}

static void lock(void) {
    release(acquire("lock", (struct conclave_grant_options){}));
}

static void kept(void) {
    release(acquire(mode, (struct conclave_grant_options){.keep_ms = CONCLAVE_KEEP_FOREVER}));
}

static void on_lost(void *lost_ns, const struct conclave_grant *, enum conclave_status) {
    *(int64_t *)lost_ns = (int64_t)clock_read_ns(CLOCK_REALTIME);
    sem_post(&called);
}

static int64_t hold(void) {
    int64_t lost_ns = 0;
    acquire("held", (struct conclave_grant_options){.on_lost = on_lost, .context = &lost_ns});
    answer(0);
    await_callback(handle, settings.polled);
    return lost_ns;
}

static int64_t force(void) {
    int64_t began_ns = (int64_t)clock_read_ns(CLOCK_REALTIME);
    workload_require(conclave_lock_force_release(handle, "held", 0, nullptr), "force");
    return began_ns;
}

static void renew(void) {
    workload_require(conclave_lease_keepalive(handle, lease, nullptr), "renew");
}

// ---------------------------------------------------------------- keys

static void put_with(size_t bytes, const struct conclave_write_options *options) {
    workload_require(conclave_key_put(handle, "key", 3, value, bytes, options, nullptr), "put");
}

static void put(void) {
    put_with(size, nullptr);
}

static uint64_t read_revision(void) {
    const struct conclave_entry *key;
    workload_require(conclave_key_get(handle, "key", 3, 0, &key), "get");
    uint64_t revision = key->modified;
    conclave_free(key);
    return revision;
}

static void get(void) {
    read_revision();
}

static void cas(void) {
    put_with(size, &(struct conclave_write_options){.revision = read_revision()});
}

static struct conclave_step fences[CONCLAVE_FENCES_MAX];

static void fenced_put(void) {
    put_with(SMALL_BYTES, &(struct conclave_write_options){.fences = fences, .fence_count = size});
}

static int64_t fence(void) {
    struct conclave_grant grants[CONCLAVE_FENCES_MAX];
    if (size > CONCLAVE_FENCES_MAX) return -1;
    for (size_t i = 0; i < size; i++) {
        char name[NAME_BYTES];
        snprintf(name, sizeof name, "fence/%zu", i);
        grants[i] = acquire(name, (struct conclave_grant_options){});
        fences[i] = (struct conclave_step){.kind = CONCLAVE_IF_GRANT, .grant = &grants[i]};
    }
    int64_t ns = median_ns(fenced_put);
    for (size_t i = 0; i < size; i++) release(grants[i]);
    return ns;
}

static void transact(const struct conclave_step *steps, size_t count) {
    const struct conclave_result *result;
    workload_require(conclave_transact(handle, steps, count, &result), "transact");
    conclave_free(result);
}

static void put_many(const char *prefix, size_t first, size_t count, size_t bytes) {
    char names[STEPS][2 * NAME_BYTES];
    struct conclave_step steps[STEPS];
    if (count > STEPS) errx(2, "usage: a transaction has at most %u puts", STEPS);
    for (size_t i = 0; i < count; i++) {
        snprintf(names[i], sizeof names[i], "%s%zu", prefix, first + i);
        steps[i] = (struct conclave_step){.kind = CONCLAVE_DO_PUT,
                                          .name = names[i],
                                          .name_length = strlen(names[i]),
                                          .value = value,
                                          .value_length = bytes};
    }
    transact(steps, count);
}

static void txn(void) {
    put_many("txn/", 0, size, SMALL_BYTES);
}

static const char *list_prefix(void) {
    static char prefix[NAME_BYTES];
    snprintf(prefix, sizeof prefix, "list/%zu/", size);
    return prefix;
}

static void fill(void) {
    for (size_t first = 0; first < KEYS; first += STEPS)
        put_many(list_prefix(), first, STEPS, size);
}

static void list(void) {
    char after[CONCLAVE_NAME_MAX];
    struct conclave_list_options options = {.name = list_prefix(), .after = after};
    options.name_length = strlen(options.name);
    uint32_t listed = 0;
    for (bool more = true; more;) {
        const struct conclave_result *page;
        workload_require(conclave_keys_list(handle, &options, &page), "list");
        if (page->listed > 0) {
            options.after_length = page->entries[page->listed - 1].name_length;
            memcpy(after, page->entries[page->listed - 1].name, options.after_length);
        }
        listed += page->listed;
        more = page->more;
        conclave_free(page);
    }
    if (listed != KEYS) errx(1, "the list has %" PRIu32 " keys", listed);
}

static void delete_prefix(void) {
    struct conclave_step step = {.kind = CONCLAVE_DO_DELETE_PREFIX, .name = list_prefix()};
    step.name_length = strlen(step.name);
    transact(&step, 1);
}

// ---------------------------------------------------------------- caches and watches

static void cached(void) {
    static struct conclave_cache cache = {.name = "key"};
    cache.handle = handle;
    cache.lease = lease;
    workload_require(conclave_cache_get(&cache, WAIT_MS), "read the cache");
}

static void read_caches(void) {
    static struct conclave_cache caches[CACHES_MAX];
    if (size > CACHES_MAX) errx(2, "usage: there are at most %u caches", CACHES_MAX);
    for (struct conclave_cache *cache = caches; cache < caches + size; cache++) {
        if (!cache->handle) {
            *cache = (struct conclave_cache){.handle = workload_open(settings), .name = "key"};
            cache->lease = open_lease(cache->handle);
        }
        workload_require(conclave_cache_get(cache, WAIT_MS), "read a cache");
    }
}

// Without `background`, a watch needs an event loop, which would change how `handle` tells a loss.
static conclave_t *watcher;

static void on_event(void *, const struct conclave_event *) {
    sem_post(&called);
}

static void put_and_see(void) {
    workload_require(conclave_key_put(watcher, "watched", 7, value, SMALL_BYTES, nullptr, nullptr),
                     "put");
    await_callback(watcher, !settings.background);
}

static int64_t watch(void) {
    const struct conclave_keys_watch_options options = {CONCLAVE_NAMED("watched"),
                                                        .on_event = on_event};
    watcher = workload_open(settings);
    workload_require(conclave_keys_watch(watcher, &options, nullptr), "watch");
    conclave_pump(watcher, 20); // until the watch has begun
    while (sem_trywait(&called) == 0) continue;
    int64_t ns = median_ns(put_and_see);
    conclave_close(watcher);
    return ns;
}

static const struct operation operations[] = {
    {"lock", lock},
    {"kept", kept},
    {"hold", .own = hold},
    {"force", .own = force},
    {"renew", renew},
    {"put", put},
    {"get", get},
    {"cas", cas},
    {"fence", .own = fence},
    {"txn", txn},
    {"fill", fill},
    {"list", list},
    {"delete", delete_prefix},
    {"cached", cached},
    {"caches", read_caches},
    {"watch", .own = watch},
    {},
};

int main(int argc, char **argv) {
    mode = argc == 2 ? argv[1] : "";
    settings = (struct conclave_options){.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                         .background = strcmp(mode, "thread") == 0,
                                         .polled = strcmp(mode, "polled") == 0};
    if (!settings.background && !settings.polled && strcmp(mode, "default") != 0)
        tool_usage("usage: language_c default|thread|polled\n", false);
    sem_init(&called, 0, 0);
    handle = workload_open(settings);
    lease = open_lease(handle);
    do {
        while (settings.polled && !drive(handle, STDIN_FILENO)) continue;
    } while (serve_request(operations));
    return 0;
}
