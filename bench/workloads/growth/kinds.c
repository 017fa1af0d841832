// See kinds.h.
#include "kinds.h"

#include <string.h>

struct name {
    char text[sizeof "o/0000000"];
};

// Takes the same time for every number, unlike snprintf().
static struct name name_of(const struct object *object) {
    struct name name = {"o/"};
    uint32_t number = run_number(object);
    for (size_t i = sizeof name.text - 2; i >= 2; i--, number /= 10)
        name.text[i] = (char)('0' + number % 10);
    return name;
}

// ---------------------------------------------------------------- keys

// The values are random, so that snapshots can't pack them.
static void put(struct object *object, conclave_done_fn done) {
    static uint64_t value[2];
    for (size_t i = 0; i < 2; i++) value[i] = value[!i] * 6364136223846793005u + 1;
    workload_require(conclave_put_start(run_writer(), name_of(object).text, value, sizeof value,
                                        NULL, done, object),
                     "put");
}

static void on_put(void *object, const struct conclave_result *result) {
    workload_require(result->status, "put");
    run_finish(object);
}

static void key_write(struct object *object) {
    put(object, on_put);
}

// ---------------------------------------------------------------- leases

static void on_granted(void *context, const struct conclave_result *result) {
    struct object *object = context;
    workload_require(result->status, "grant");
    object->id = result->lease;
    run_finish(object);
}

static void lease_create(struct object *object) {
    workload_require(conclave_lease_grant_start(run_writer(), RUN_TTL_MS, on_granted, object),
                     "grant");
}

static void on_revoked(void *object, const struct conclave_result *result) {
    workload_require(result->status, "revoke");
    run_count(object);
    lease_create(object);
}

static void lease_write(struct object *object) {
    workload_require(conclave_lease_revoke_start(run_writer(), object->id, on_revoked, object),
                     "revoke");
}

// ---------------------------------------------------------------- locks

// Each grant of a lock is under another lease than the one before.
static void acquire(conclave_t *handle, struct object *object, conclave_done_fn done) {
    uint64_t lease = run.leases[(run_number(object) + object->acquires++) % RUN_LEASES];
    workload_require(conclave_lock_acquire_start(handle, name_of(object).text, lease,
                                                 CONCLAVE_WAIT_FOREVER, done, object),
                     "acquire");
}

static void release(struct object *object, conclave_done_fn done) {
    workload_require(
        conclave_lock_release_start(run_writer(), name_of(object).text, object->id, done, object),
        "release");
}

static void keep_token(struct object *object, const struct conclave_result *result) {
    workload_require(result->status, "acquire");
    object->id = result->token;
}

static void on_acquired(void *object, const struct conclave_result *result) {
    keep_token(object, result);
    run_finish(object);
}

static void lock_create(struct object *object) {
    acquire(run_writer(), object, on_acquired);
}

static void on_released(void *object, const struct conclave_result *result) {
    workload_require(result->status, "release");
    run_count(object);
    lock_create(object);
}

static void lock_write(struct object *object) {
    release(object, on_released);
}

// ---------------------------------------------------------------- writes that a listener hears of

static void on_reply(void *context, const struct conclave_result *result) {
    struct object *object = context;
    workload_require(result->status, "write");
    if (result->index > run.revision) run.revision = result->index;
    object->awaits_reply = false;
    if (!object->awaits_listener) run_finish(object);
}

static void note_heard(struct object *object) {
    if (!object->awaits_listener) return;
    object->awaits_listener = false;
    if (!object->awaits_reply) run_finish(object);
}

// ---------------------------------------------------------------- watchers

static void open_watch(struct object *object, uint64_t from);

static void on_event(void *object, const struct conclave_event *event) {
    note_heard(object);
}

static void on_watch_ended(void *context, enum conclave_status status, uint64_t revision) {
    struct object *object = context;
    if (status == CONCLAVE_CLOSED) return;
    if (status != CONCLAVE_COMPACTED) workload_require(status, "watch");
    run.figures.lost_watches++;
    open_watch(object, run.revision + 1);
    note_heard(object);
}

static void open_watch(struct object *object, uint64_t from) {
    struct name name = name_of(object);
    struct conclave_watch watch = {.space = CONCLAVE_SPACE_KEY,
                                   .name = name.text,
                                   .from = from,
                                   .on_event = on_event,
                                   .on_end = on_watch_ended,
                                   .context = object};
    workload_require(conclave_watch_open(run_listener(object), &watch, NULL), "watch");
}

static void on_watched_key_created(void *object, const struct conclave_result *result) {
    open_watch(object, result->revision + 1);
    on_reply(object, result);
}

static void watcher_create(struct object *object) {
    put(object, on_watched_key_created);
}

static void watcher_write(struct object *object) {
    object->awaits_reply = object->awaits_listener = true;
    put(object, on_reply);
}

// ---------------------------------------------------------------- waiters

static void on_handed_over(void *object, const struct conclave_result *result) {
    if (result->status == CONCLAVE_CLOSED) return;
    keep_token(object, result);
    acquire(run_listener(object), object, on_handed_over);
    note_heard(object);
}

static void waiter_create(struct object *object) {
    object->awaits_listener = true;
    acquire(run_listener(object), object, on_handed_over);
}

static void waiter_write(struct object *object) {
    object->awaits_reply = object->awaits_listener = true;
    release(object, on_reply);
}

const struct kind *kind_find(const char *name) {
    static const struct kind kinds[] = {
        {.name = "keys", .create = key_write, .write = key_write, .stateless = true},
        {.name = "locks", .create = lock_create, .write = lock_write, .needs_leases = true},
        {.name = "leases", .create = lease_create, .write = lease_write},
        {.name = "watchers", .create = watcher_create, .write = watcher_write, .listens = true},
        {.name = "waiters",
         .create = waiter_create,
         .write = waiter_write,
         .needs_leases = true,
         .listens = true},
    };
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(kinds[i].name, name) == 0) return &kinds[i];
    return NULL;
}
