// The completion queue of conclave/queue.h. The completions lie one after the other in a list of
// chunks, each with the copies of what it points to. When one arrives after the *taker* (the
// reading thread) has found none, the eventfd becomes readable, and a taker that waits is woken.
//
// The taker waits on a futex. Unlike a condition variable, that can be woken after the mutex is
// free, although the taker may have closed the queue by then.
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/eventfd.h>
#include <time.h>

#include "clocks.h"
#include "futex.h"
#include "handle.h"
#include "result_copy.h"

#define QUEUE_CHUNK_BYTES (64u << 10)

struct queued_result { // followed by the copies
    size_t bytes;      // with them
    const conclave_t *handle;
    enum queue_gain gain;
    bool withdrawn;
    struct conclave_completion completion;
};

struct chunk {
    struct chunk *next;
    size_t size, written, taken; // bytes
    _Alignas(8) char bytes[];
};

struct conclave_queue {
    pthread_mutex_t mutex;
    int fd; // -1: nobody has asked for it
    bool signalled;
    _Atomic uint32_t taker_waits; // the futex
    struct chunk *first, *last, *spare;
    _Atomic size_t bytes;   // of the records that have not been taken
    conclave_queue_t *next; // in `all`
};

static _Thread_local struct queue_filler *filler;

// ---------------------------------------------------------------- fork()

// The handlers of fork() take no mutex of a queue, so their order does not matter. A child process
// just forgets the chunks, which another thread may have been changing.
static pthread_mutex_t queue_all_mutex = PTHREAD_MUTEX_INITIALIZER;
static conclave_queue_t *queue_all;
static int queue_setup_error;

static void lock_all(void) {
    (void)pthread_mutex_lock(&queue_all_mutex);
}

static void unlock_all(void) {
    (void)pthread_mutex_unlock(&queue_all_mutex);
}

static int open_eventfd(bool readable) {
    return eventfd(readable, EFD_CLOEXEC | EFD_NONBLOCK);
}

// The old descriptor is closed first, so that there is room for the new one.
static int replace_eventfd(int old) {
    (void)close(old);
    int fd = open_eventfd(false);
    if (fd < 0 || fd == old || dup3(fd, old, O_CLOEXEC) < 0) return fd;
    (void)close(fd);
    return old;
}

static void begin_empty_in_child(void) {
    POSTPONE_CANCEL();
    for (conclave_queue_t *queue = queue_all; queue; queue = queue->next) {
        int fd = queue->fd < 0 ? -1 : replace_eventfd(queue->fd);
        *queue =
            (conclave_queue_t){.mutex = PTHREAD_MUTEX_INITIALIZER, .fd = fd, .next = queue->next};
    }
    unlock_all();
}

static void queue_set_up(void) {
    queue_setup_error = pthread_atfork(lock_all, unlock_all, begin_empty_in_child);
}

// ---------------------------------------------------------------- opening and closing

enum conclave_status conclave_queue_open(conclave_queue_t **result) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, queue_set_up);
    errno = queue_setup_error;
    // With one chunk in use or spare, a loss gets through although the heap is full.
    struct chunk *spare = queue_setup_error ? NULL : malloc(sizeof *spare + QUEUE_CHUNK_BYTES);
    conclave_queue_t *queue = *result = spare ? malloc(sizeof *queue) : NULL;
    if (!queue) {
        free(spare);
        return CONCLAVE_SYSTEM;
    }
    *queue = (conclave_queue_t){.mutex = PTHREAD_MUTEX_INITIALIZER, .fd = -1, .spare = spare};
    lock_all();
    queue->next = queue_all;
    queue_all = queue;
    unlock_all();
    return CONCLAVE_OK;
}

void conclave_queue_close(conclave_queue_t *queue) {
    if (!queue) return;
    POSTPONE_CANCEL();
    lock_all();
    conclave_queue_t **link = &queue_all;
    while (*link != queue) link = &(*link)->next;
    *link = queue->next;
    unlock_all();
    for (struct chunk *chunk = queue->first, *next; chunk; chunk = next) {
        next = chunk->next;
        free(chunk);
    }
    free(queue->spare);
    if (queue->fd >= 0) (void)close(queue->fd);
    (void)pthread_mutex_destroy(&queue->mutex);
    free(queue);
}

void conclave_use_queue(conclave_t *handle, conclave_queue_t *queue) {
    HANDLE_USE(handle);
    conclave_t *each = handle;
    do {
        each->queue = queue;
    } while ((each = each->next) != handle);
}

int conclave_queue_fd(conclave_queue_t *queue) {
    (void)pthread_mutex_lock(&queue->mutex);
    if (queue->fd < 0) queue->fd = open_eventfd(queue->signalled);
    int fd = queue->fd;
    (void)pthread_mutex_unlock(&queue->mutex);
    return fd;
}

// ---------------------------------------------------------------- adding

void queue_begin_filling(struct queue_filler *inner) {
    inner->outer = filler;
    filler = inner;
}

void queue_end_filling(const struct queue_filler *inner) {
    filler = inner->outer;
}

bool queue_is_full(const conclave_queue_t *queue) {
    return queue && atomic_load(&queue->bytes) > CONCLAVE_QUEUE_BYTES;
}

// With the mutex. NULL: there is no memory.
static struct chunk *find_room(conclave_queue_t *queue, size_t bytes) {
    if (queue->last && queue->last->size - queue->last->written >= bytes) return queue->last;
    size_t size = bytes > QUEUE_CHUNK_BYTES ? bytes : QUEUE_CHUNK_BYTES;
    struct chunk *chunk = size == QUEUE_CHUNK_BYTES ? queue->spare : NULL;
    if (chunk)
        queue->spare = NULL;
    else
        chunk = malloc(sizeof *chunk + size);
    if (!chunk) return NULL;
    *chunk = (struct chunk){.size = size};
    *(queue->last ? &queue->last->next : &queue->first) = chunk;
    return queue->last = chunk;
}

static void copy_parts(struct copier *copier, struct conclave_completion *completion) {
    if (completion->result) completion->result = copy_result(copier, completion->result);
    if (completion->event) completion->event = copy_event(copier, completion->event);
    completion->name = copy_text(copier, completion->name);
}

// Without memory it waits, because a loss must not be dropped. Leases then end by the clock.
static void add(conclave_queue_t *queue, struct queued_result record) {
    POSTPONE_CANCEL();
    struct conclave_completion measured = record.completion;
    struct copier copier = {.bytes = sizeof record};
    copy_parts(&copier, &measured);
    record.bytes = copier.bytes;
    struct chunk *chunk;
    (void)pthread_mutex_lock(&queue->mutex);
    while ((chunk = find_room(queue, record.bytes)) == NULL) {
        (void)pthread_mutex_unlock(&queue->mutex);
        (void)nanosleep(&(struct timespec){.tv_nsec = MS_NS}, NULL);
        (void)pthread_mutex_lock(&queue->mutex);
    }
    copier = (struct copier){chunk->bytes + chunk->written, sizeof record};
    copy_parts(&copier, &record.completion);
    memcpy(copier.memory, &record, sizeof record);
    chunk->written += record.bytes;
    queue->bytes += record.bytes;
    if (!queue->signalled && queue->fd >= 0) (void)eventfd_write(queue->fd, 1);
    queue->signalled = true;
    void *futex = atomic_exchange(&queue->taker_waits, 0) ? &queue->taker_waits : NULL;
    (void)pthread_mutex_unlock(&queue->mutex);
    if (futex) futex_wake(futex);
}

static void add_from_callback(struct conclave_completion completion) {
    assert(filler && "call conclave_use_queue() first");
    filler->has_added = true;
    add(filler->queue, (struct queued_result){.handle = filler->handle,
                                              .gain = filler->gain,
                                              .completion = completion});
}

void conclave_queue_done(void *context, const struct conclave_result *result) {
    add_from_callback((struct conclave_completion){CONCLAVE_COMPLETION_DONE, result->status,
                                                   context, .result = result});
}

void conclave_queue_event(void *context, const struct conclave_event *event) {
    add_from_callback((struct conclave_completion){CONCLAVE_COMPLETION_EVENT, CONCLAVE_OK, context,
                                                   .event = event});
}

void conclave_queue_end(void *context, enum conclave_status status, uint64_t revision) {
    add_from_callback((struct conclave_completion){CONCLAVE_COMPLETION_END, status, context,
                                                   .revision = revision});
}

void conclave_queue_lease_lost(void *context, uint64_t lease, enum conclave_status reason) {
    add_from_callback((struct conclave_completion){CONCLAVE_COMPLETION_LEASE_LOST, reason, context,
                                                   .lease = lease});
}

void conclave_queue_grant_lost(void *context, const struct conclave_grant *grant,
                               enum conclave_status reason) {
    add_from_callback((struct conclave_completion){CONCLAVE_COMPLETION_GRANT_LOST, reason, context,
                                                   .grant = *grant});
}

void conclave_queue_wanted(void *context, const struct conclave_grant *grant) {
    add_from_callback((struct conclave_completion){CONCLAVE_COMPLETION_WANTED, CONCLAVE_OK, context,
                                                   .grant = *grant});
}

void conclave_queue_taken(void *context, const char *name, uint64_t token,
                          enum conclave_status reason) {
    add_from_callback((struct conclave_completion){CONCLAVE_COMPLETION_TAKEN, reason, context,
                                                   .name = name, .grant = {.token = token}});
}

void queue_add(conclave_queue_t *queue, const struct conclave_completion *completion) {
    add(queue, (struct queued_result){.completion = *completion});
}

void conclave_queue_post(conclave_queue_t *queue, void *context) {
    queue_add(queue, &(struct conclave_completion){CONCLAVE_COMPLETION_POST, CONCLAVE_OK, context});
}

// ---------------------------------------------------------------- taking

static struct queued_result *record_at(struct chunk *chunk, size_t offset) {
    return (struct queued_result *)(void *)(chunk->bytes + offset);
}

// With the mutex. The record that was taken before becomes invalid.
static const struct queued_result *take_record(conclave_queue_t *queue) {
    struct chunk *chunk;
    while ((chunk = queue->first) != NULL && chunk->taken == chunk->written) {
        queue->first = chunk->next;
        if (!queue->first) queue->last = NULL;
        if (chunk->size == QUEUE_CHUNK_BYTES && !queue->spare)
            queue->spare = chunk;
        else
            free(chunk);
    }
    if (!chunk) return NULL;
    const struct queued_result *record = record_at(chunk, chunk->taken);
    chunk->taken += record->bytes;
    queue->bytes -= record->bytes;
    return record;
}

static const struct conclave_completion *take_now(conclave_queue_t *queue, bool waits) {
    POSTPONE_CANCEL();
    const struct queued_result *record;
    (void)pthread_mutex_lock(&queue->mutex);
    while ((record = take_record(queue)) != NULL && record->withdrawn) continue;
    if (!record && queue->signalled) {
        if (queue->fd >= 0) (void)eventfd_read(queue->fd, &(eventfd_t){0});
        queue->signalled = false;
    }
    queue->taker_waits = waits && !record;
    (void)pthread_mutex_unlock(&queue->mutex);
    return record ? &record->completion : NULL;
}

const struct conclave_completion *conclave_queue_take(conclave_queue_t *queue, uint64_t wait_ms) {
    const struct conclave_completion *completion = take_now(queue, wait_ms > 0);
    if (completion || wait_ms == 0) return completion;
    uint64_t now_ns = handle_now_ns();
    uint64_t end_ns =
        wait_ms < (UINT64_MAX - now_ns) / MS_NS ? now_ns + wait_ms * MS_NS : UINT64_MAX;
    while (now_ns < end_ns && futex_sleep(&queue->taker_waits, end_ns - now_ns) &&
           (completion = take_now(queue, true)) == NULL)
        now_ns = handle_now_ns();
    return completion;
}

static struct queued_result *find_result(const conclave_queue_t *queue, const conclave_t *handle,
                                         const void *context) {
    for (struct chunk *chunk = queue->first; chunk; chunk = chunk->next) {
        for (size_t at = chunk->taken; at < chunk->written; at += record_at(chunk, at)->bytes) {
            struct queued_result *record = record_at(chunk, at);
            if (record->completion.result && record->completion.context == context &&
                record->handle == handle && !record->withdrawn)
                return record;
        }
    }
    return NULL;
}

bool queue_withdraw(conclave_queue_t *queue, const conclave_t *handle, const void *context,
                    struct queue_gains *gains) {
    (void)pthread_mutex_lock(&queue->mutex);
    struct queued_result *record = find_result(queue, handle, context);
    uint8_t gain =
        record && record->completion.status == CONCLAVE_OK ? record->gain : QUEUE_GAIN_NOTHING;
    bool withdraws = record && gain != QUEUE_GAIN_TOKEN;
    if (withdraws) record->withdrawn = true;
    *gains = (struct queue_gains){
        .hold = gain == QUEUE_GAIN_HOLD ? record->completion.result->grant.id : 0,
        .lease = gain == QUEUE_GAIN_LEASE ? record->completion.result->lease : 0,
        .adopted = gain == QUEUE_GAIN_ADOPTION ? record->completion.result->lease : 0};
    (void)pthread_mutex_unlock(&queue->mutex);
    return withdraws;
}
