// The wal stage: queues the disk requests of consensus, and passes them to the store.
#include "stage_wal.h"

#include <errno.h>
#include <stdatomic.h>

#include "counters.h"
#include "rings/rings.h"

static enum io_queue queue_of(const struct store_request *request) {
    switch (request->type) {
    case STORE_APPEND:
        return IO_QUEUE_LOG;
    case STORE_HARD_STATE:
        return IO_QUEUE_HARD_STATE;
    case STORE_SNAPSHOT_WRITE:
        return IO_QUEUE_SNAPSHOT_WRITE;
    default:
        return IO_QUEUE_SNAPSHOT_READ;
    }
}

static void sort_into_queues(struct stage_wal *stage, uint64_t now_ns) {
    void *arrived[STAGE_WAL_REQUESTS];
    uint32_t count = ring_take(stage->from_consensus, arrived, STAGE_WAL_REQUESTS);
    for (uint32_t i = 0; i < count; i++) {
        struct store_request *request = arrived[i];
        request->submitted_ns = now_ns;
        enum io_queue queue = queue_of(request);
        assert(stage->queues[queue].last - stage->queues[queue].first < STAGE_WAL_REQUESTS);
        uint32_t at = stage->queues[queue].last++ % STAGE_WAL_REQUESTS;
        stage->queues[queue].waiting[at] = request;
    }
}

static struct store_request *first_of(const struct stage_wal *stage, enum io_queue queue) {
    const uint32_t first = stage->queues[queue].first;
    if (first == stage->queues[queue].last) return NULL;
    return stage->queues[queue].waiting[first % STAGE_WAL_REQUESTS];
}

// True: the store would refuse the queue's first request again. That changes when a disk operation
// completes, or when log writes become urgent.
static bool is_refused(const struct stage_wal *stage, enum io_queue queue) {
    bool more_urgent =
        queue == IO_QUEUE_LOG &&
        atomic_load_explicit(&stage->urgent, memory_order_relaxed) > stage->refused_urgent;
    return stage->queues[queue].refused_at == 1 + store_landed(stage->store) && !more_urgent;
}

static void try_all_again(struct stage_wal *stage) {
    for (uint32_t i = 0; i < IO_QUEUES; i++) stage->queues[i].refused_at = 0;
}

static inline uint64_t queue_due_ns(const struct stage_wal *stage, enum io_queue queue) {
    if (first_of(stage, queue) == NULL || is_refused(stage, queue)) return UINT64_MAX;
    if (queue == IO_QUEUE_LOG && stage->installing != NULL) return UINT64_MAX;
    return queue == IO_QUEUE_SNAPSHOT_WRITE ? write_budget_snapshot_ns(&stage->budget) : 0;
}

static void pay(struct stage_wal *stage, uint64_t now_ns, const struct store_request *request) {
    struct write_budget *budget = &stage->budget;
    if (request->type == STORE_APPEND) {
        write_budget_pay(budget, now_ns, 1);
        if (write_budget_log_ns(budget) > now_ns)
            COUNTER_ADD(stage->counters[WAL_COUNT_BUDGET_USED_UP], 1);
    } else if (request->type == STORE_HARD_STATE) {
        write_budget_pay(budget, now_ns, 2); // it has two copies
    } else if (request->type == STORE_SNAPSHOT_WRITE) {
        // A part ends with its table and its header.
        write_budget_pay_snapshot(budget, now_ns, request->snapshot.final ? 3 : 1);
    }
}

static uint32_t submit_requests(struct stage_wal *stage, uint64_t now_ns) {
    uint32_t submitted = 0;
    uint32_t urgent = atomic_load_explicit(&stage->urgent, memory_order_relaxed);
    sort_into_queues(stage, now_ns);
    for (uint32_t i = 0; i < IO_QUEUES; i++) {
        struct store_request *request;
        while ((request = first_of(stage, i)) != NULL && queue_due_ns(stage, i) <= now_ns) {
            if (i == IO_QUEUE_LOG) request->append.urgent = urgent != 0;
            if (!store_submit(stage->store, request)) {
                COUNTER_ADD(stage->counters[WAL_COUNT_HELD_FULL], 1);
                stage->queues[i].refused_at = 1 + store_landed(stage->store);
                if (i == IO_QUEUE_LOG) stage->refused_urgent = urgent;
                break;
            }
            pay(stage, now_ns, request);
            bool restarts = i == IO_QUEUE_SNAPSHOT_WRITE && request->snapshot.install;
            if (restarts && request->snapshot.final) stage->installing = request;
            stage->queues[i].first++;
            submitted++;
        }
    }
    return submitted;
}

// The received snapshot is installed, or its installation has failed and the old log continues. If
// it is installed, the waiting log writes are cancelled. They go back to consensus after the
// snapshot's request, so that consensus learns of the snapshot first.
static uint32_t end_install(struct stage_wal *stage, int32_t status, struct store_request **done) {
    struct store_request *request;
    uint32_t count = 0;
    stage->installing = NULL;
    while (status == 0 && (request = first_of(stage, IO_QUEUE_LOG)) != NULL) {
        request->status = -ECANCELED;
        done[count++] = request;
        stage->queues[IO_QUEUE_LOG].first++;
    }
    return count;
}

static void keep_max(_Atomic uint64_t *max, uint64_t us) {
    if (us > atomic_load_explicit(max, memory_order_relaxed))
        atomic_store_explicit(max, us, memory_order_relaxed);
}

// Measures how long the disk took. If it is slow to write term and vote, elections are slow.
static void measure_write(struct stage_wal *stage, uint64_t now_ns, const struct store_request *r) {
    uint64_t us = (now_ns - r->submitted_ns) / 1000;
    if (r->type == STORE_APPEND || r->type == STORE_HARD_STATE) stage->written_ns = now_ns;
    if (r->type == STORE_HARD_STATE) keep_max(&stage->counters[WAL_COUNT_HARD_STATE_US_MAX], us);
    if (r->type != STORE_APPEND) return;
    COUNTER_ADD(stage->counters[WAL_COUNT_APPEND_US_SUM], us);
    keep_max(&stage->counters[WAL_COUNT_APPEND_US_MAX], us);
}

static void publish_state(struct stage_wal *stage) {
    for (uint32_t i = 0; i < STORE_COUNTERS; i++)
        atomic_store_explicit(&stage->counters[i],
                              store_counter(stage->store, (enum store_counter)i),
                              memory_order_relaxed);
    atomic_store_explicit(&stage->counters[WAL_COUNT_WRITE_BUDGET], stage->budget.rate,
                          memory_order_relaxed);
    atomic_store_explicit(&stage->append_ns, write_budget_log_ns(&stage->budget),
                          memory_order_relaxed);
    atomic_store_explicit(&stage->used_percent, store_wal_used_percent(stage->store),
                          memory_order_relaxed);
    atomic_store_explicit(&stage->failed, store_error(stage->store), memory_order_relaxed);
}

// The node marks the end of the log on disk, so that a restart notices if a log file was replaced
// by an older one. It does so QUIET_NS after the last write, when no request waits for the disk,
// and only from what the log has left of the budget. If there is no such pause, it does so every
// MARK_NS, and when the log has begun another file.
#define QUIET_NS (5 * MS_NS)
#define MARK_NS  SECOND_NS

static uint64_t mark_due_ns(const struct stage_wal *stage) {
    if (!stage->marks || !store_mark_due(stage->store)) return UINT64_MAX;
    if (store_mark_urgent(stage->store)) return 0;
    uint64_t quiet_ns =
        max_u64(stage->written_ns + QUIET_NS, write_budget_spare_ns(&stage->budget));
    return min_u64(quiet_ns, stage->marked_ns + MARK_NS);
}

static uint32_t mark_log_end(struct stage_wal *stage, uint64_t now_ns) {
    if (now_ns < mark_due_ns(stage) || !store_mark(stage->store)) return 0;
    stage->marked_ns = now_ns;
    write_budget_pay(&stage->budget, now_ns, 1);
    return 1;
}

void stage_wal_begin(struct stage_wal *stage, bool memory) {
    stage->marks = !memory;
    publish_state(stage);
}

uint32_t stage_wal_poll(struct stage_wal *stage, uint64_t now_ns) {
    struct store_request *done[STAGE_WAL_REQUESTS];
    uint32_t work = submit_requests(stage, now_ns) + mark_log_end(stage, now_ns);
    uint32_t count = store_poll(stage->store, done, STAGE_WAL_REQUESTS);
    if (count > 0) try_all_again(stage);
    for (uint32_t i = 0; i < count; i++) measure_write(stage, now_ns, done[i]);
    for (uint32_t i = 0, polled = count; i < polled; i++)
        if (done[i] == stage->installing)
            count += end_install(stage, done[i]->status, done + count);
    // A write of log-end belongs to no request, but can fail too.
    if (work + count == 0 && store_state(stage->store) != STORE_FAILED) return 0;
    // Publish before the completions: a thread that sees a completion also sees the new counters.
    publish_state(stage);
    if (count > 0) ring_put(stage->to_consensus, (void *const *)done, count);
    return work + count;
}

uint64_t stage_wal_wake_ns(const struct stage_wal *stage) {
    if (!ring_is_empty(stage->from_consensus) || store_busy(stage->store)) return 0;
    uint64_t wake_ns = mark_due_ns(stage);
    for (uint32_t i = 0; i < IO_QUEUES; i++) wake_ns = min_u64(wake_ns, queue_due_ns(stage, i));
    return wake_ns;
}

const char *stage_wal_counter_name(uint32_t counter) {
    static const char *const names[STAGE_WAL_COUNTERS] = {WAL_COUNTER_ROWS(COUNTER_NAME)};
    const char *name = names[counter];
    return name != NULL ? name : store_counter_name((enum store_counter)counter);
}
