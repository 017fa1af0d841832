// Renews leases that clients know by an id of their protocol (leases.h), with these requests:
//
//   SCAN             finds the cluster's lease for the id, if the mirror has none or a dead one
//   LEASE_KEEPALIVE  renews that lease for the first time. It tells the TTL, and makes it pausable
//   KEEPALIVE_MANY   renews it later, together with others. Its answer has no TTLs
#include "leases.h"

#define BATCH_LEASES (WIRE_VALUE_MAX / sizeof(uint64_t))
#define BATCHES_MAX  4u // open requests of an upstream. Renewals gather while they wait for one
#define SINGLES_MAX  (ENGINE_SPARE_CALLS - BATCHES_MAX)
#define TTLS_NS      (120 * SECOND_NS) // a TTL is forgotten after one or two such times without use

struct renewals {
    struct keyspace *keyspace;
    uint32_t holds;
    GHashTable *queues;          // by upstream
    GHashTable *ttls, *old_ttls; // in ms, by the cluster's lease
    uint64_t ttls_ns;            // when `ttls` was begun ...
    uint64_t cluster_uid;        // ... and for which cluster
};

struct way { // one kind of renewals: with a request each, or with shared ones
    GQueue waiting;
    uint32_t open; // requests
};

struct renewal_queue { // the renewals of one upstream. It exists while there are any
    struct renewals *renewals;
    struct upstream *upstream;
    struct way singles, batches;
    bool is_held; // a function further up in the stack will continue its work
};

struct renewal {
    struct renewal_queue *queue;
    struct lease_name name;
    uint64_t ttl_ms;
    uint64_t lease; // 0: it must be looked up
    uint64_t deadline_ns;
    bool looked_up;
    renewal_done_fn *done;
    void *context;
};

struct renewal_batch {
    struct renewal_queue *queue;
    uint32_t count;
    struct renewal *renewals[BATCH_LEASES];
};

// ---------------------------------------------------------------- TTLs

static void age_ttls(struct renewals *renewals) {
    g_hash_table_unref(renewals->old_ttls);
    renewals->old_ttls = renewals->ttls;
    renewals->ttls = g_hash_table_new(NULL, NULL);
}

// Another cluster can use the same numbers.
static void forget_old_ttls(struct renewals *renewals, uint64_t now_ns) {
    const struct wire_barrier *barrier = &renewals->keyspace->barrier;
    bool has_changed = barrier->cluster_uid != renewals->cluster_uid;
    if (!has_changed && now_ns < renewals->ttls_ns + TTLS_NS) return;
    age_ttls(renewals);
    if (has_changed) age_ttls(renewals);
    renewals->ttls_ns = now_ns;
    renewals->cluster_uid = barrier->cluster_uid;
}

static uint64_t find_ttl(const struct renewals *renewals, uint64_t lease) { // 0: it is not known
    void *ttl = g_hash_table_lookup(renewals->ttls, GSIZE_TO_POINTER(lease));
    if (ttl == NULL) ttl = g_hash_table_lookup(renewals->old_ttls, GSIZE_TO_POINTER(lease));
    return GPOINTER_TO_SIZE(ttl);
}

// ---------------------------------------------------------------- one renewal

static void finish(struct renewal *renewal, enum wire_status_code status) {
    if (status == WIRE_OK)
        g_hash_table_insert(renewal->queue->renewals->ttls, GSIZE_TO_POINTER(renewal->lease),
                            GSIZE_TO_POINTER(renewal->ttl_ms));
    metrics[status == WIRE_OK ? COUNT_RENEWALS : COUNT_RENEWALS_FAILED]++;
    renewal->done(renewal->context, status, renewal->name.id,
                  status == WIRE_OK ? renewal->ttl_ms : 0);
    g_free(renewal);
}

static void enqueue(struct renewal *renewal, uint64_t lease) {
    struct renewal_queue *queue = renewal->queue;
    renewal->lease = lease;
    renewal->ttl_ms = find_ttl(queue->renewals, lease);
    g_queue_push_tail(renewal->ttl_ms != 0 ? &queue->batches.waiting : &queue->singles.waiting,
                      renewal);
}

// The mirror may be out of date, and the id may belong to another lease by now.
static void finish_or_look_up(struct renewal *renewal, enum wire_status_code status) {
    if (lease_is_gone(status) && !renewal->looked_up)
        enqueue(renewal, 0);
    else
        finish(renewal, status);
}

static struct stored_name name_of(const struct renewal *renewal) {
    return names_of_lease(mirror_prefix(renewal->queue->renewals->keyspace->mirror), renewal->name);
}

// The scan has the first key from this name on. As in lease_find_usable(), 0 means none.
static uint64_t scanned_lease(const struct renewal *renewal, const struct engine_result *scan) {
    const struct stored_name name = name_of(renewal);
    struct wire_key key;
    if (scan->value_length < sizeof key) return 0;
    memcpy(&key, scan->value, sizeof key);
    struct bytes rest = bytes_after((struct bytes){scan->value, scan->value_length}, sizeof key);
    if (rest.length < (size_t)key.name_length + key.value_length ||
        !bytes_equal(bytes_head(rest, key.name_length), stored_bytes(&name)))
        return 0;
    struct bytes value = bytes_head(bytes_after(rest, key.name_length), key.value_length);
    return key.lease == names_read_number(value) ? key.lease : 0;
}

// ---------------------------------------------------------------- answers

static void continue_queue(struct renewal_queue *queue);

static void take_scan(struct renewal *renewal, const struct engine_result *result) {
    uint64_t lease = result->status == WIRE_OK ? scanned_lease(renewal, result) : 0;
    renewal->looked_up = true;
    if (lease != 0)
        enqueue(renewal, lease);
    else
        finish(renewal, result->status == WIRE_OK ? WIRE_NO_LEASE : result->status);
}

static void on_single(void *context, const struct engine_result *result) {
    struct renewal *renewal = context;
    struct renewal_queue *queue = renewal->queue;
    bool was_held = queue->is_held;
    queue->is_held = true;
    queue->singles.open--;
    if (renewal->lease == 0) {
        take_scan(renewal, result);
    } else {
        renewal->ttl_ms = result->ttl_ms;
        finish_or_look_up(renewal, result->status);
    }
    queue->is_held = was_held;
    continue_queue(queue);
}

// One lease of another identity is enough to deny the whole request.
static void on_batch(void *context, const struct engine_result *result) {
    g_autofree struct renewal_batch *batch = context;
    struct renewal_queue *queue = batch->queue;
    bool was_held = queue->is_held;
    queue->is_held = true;
    queue->batches.open--;
    for (uint32_t i = 0; i < batch->count; i++) {
        bool renewed = (i < 64 ? result->renewed : result->renewed_more) >> i % 64 & 1;
        if (result->status == WIRE_DENIED)
            g_queue_push_tail(&queue->singles.waiting, batch->renewals[i]);
        else
            finish_or_look_up(batch->renewals[i], result->status == WIRE_OK && !renewed
                                                      ? WIRE_NO_LEASE
                                                      : result->status);
    }
    queue->is_held = was_held;
    continue_queue(queue);
}

// ---------------------------------------------------------------- requests

static void send_call(struct renewal_queue *queue, struct engine_call call, engine_done_fn done,
                      void *context) {
    call.urgent = call.spare = true;
    metrics[call.op == WIRE_OP_SCAN ? COUNT_RENEWAL_LOOKUPS : COUNT_RENEWAL_REQUESTS]++;
    enum wire_status_code status = upstream_call(queue->upstream, &call, done, context);
    assert(status != ENGINE_LIMIT && "only this queue uses the spare calls");
    if (status != WIRE_OK) done(context, &(struct engine_result){.status = status});
}

// NULL: none is waiting. During an outage, the queue must not grow for ever.
static struct renewal *take_next(struct renewal_queue *queue, struct way *way) {
    struct renewal *next;
    while ((next = g_queue_pop_head(&way->waiting)) != NULL &&
           next->deadline_ns <= upstream_now_ns(queue->upstream))
        finish(next, ENGINE_TIMEOUT);
    return next;
}

static void send_single(struct renewal_queue *queue) {
    struct renewal *renewal = take_next(queue, &queue->singles);
    if (renewal == NULL) return;
    const struct stored_name name = name_of(renewal);
    const struct engine_call scan = {.op = WIRE_OP_SCAN,
                                     .mode = WIRE_SCAN_INTERNAL,
                                     .count = 1,
                                     .name = (const char *)name.data,
                                     .name_length = name.length};
    const struct engine_call renew = {
        .op = WIRE_OP_LEASE_KEEPALIVE, .mode = WIRE_LEASE_PAUSABLE, .lease = renewal->lease};
    queue->singles.open++;
    send_call(queue, renewal->lease == 0 ? scan : renew, on_single, renewal);
}

static void send_batch(struct renewal_queue *queue) {
    struct renewal *next = take_next(queue, &queue->batches);
    if (next == NULL) return;
    uint64_t leases[BATCH_LEASES];
    struct renewal_batch *batch = g_new(struct renewal_batch, 1);
    batch->queue = queue;
    batch->count = 0;
    do {
        leases[batch->count] = next->lease;
        batch->renewals[batch->count++] = next;
    } while (batch->count < BATCH_LEASES && (next = take_next(queue, &queue->batches)) != NULL);
    const struct engine_call call = {.op = WIRE_OP_KEEPALIVE_MANY,
                                     .value = leases,
                                     .value_length = (uint16_t)(batch->count * sizeof *leases)};
    queue->batches.open++;
    send_call(queue, call, on_batch, batch);
}

static bool can_send(const struct way *way, uint32_t most) {
    return way->waiting.length > 0 && way->open < most;
}

// May free the queue.
static void continue_queue(struct renewal_queue *queue) {
    if (queue->is_held) return;
    queue->is_held = true;
    for (;;) {
        if (can_send(&queue->batches, BATCHES_MAX))
            send_batch(queue);
        else if (can_send(&queue->singles, SINGLES_MAX))
            send_single(queue);
        else
            break;
    }
    queue->is_held = false;
    if (queue->singles.open + queue->batches.open == 0)
        g_hash_table_remove(queue->renewals->queues, queue->upstream);
}

void renewals_start(struct renewals *renewals, struct upstream *upstream, struct lease_name name,
                    renewal_done_fn *done, void *context) {
    const struct keyspace *keyspace = renewals->keyspace;
    uint64_t now_ns = upstream_now_ns(upstream);
    struct renewal_queue *queue = g_hash_table_lookup(renewals->queues, upstream);
    if (queue == NULL) {
        queue = g_new(struct renewal_queue, 1);
        *queue = (struct renewal_queue){renewals, upstream};
        g_hash_table_insert(renewals->queues, upstream, queue);
    }
    struct renewal *renewal = g_new(struct renewal, 1);
    *renewal = (struct renewal){queue, name, .deadline_ns = now_ns + keyspace->timeout_ns,
                                .done = done, .context = context};
    forget_old_ttls(renewals, now_ns);
    enqueue(renewal,
            mirror_state(keyspace->mirror)->open ? lease_find_usable(keyspace->mirror, name) : 0);
    continue_queue(queue);
}

// ---------------------------------------------------------------- the object

struct renewals *renewals_hold(struct keyspace *keyspace) {
    if (keyspace->renewals == NULL) {
        keyspace->renewals = g_new(struct renewals, 1);
        *keyspace->renewals =
            (struct renewals){.keyspace = keyspace,
                              .queues = g_hash_table_new_full(NULL, NULL, NULL, g_free),
                              .ttls = g_hash_table_new(NULL, NULL),
                              .old_ttls = g_hash_table_new(NULL, NULL)};
    }
    keyspace->renewals->holds++;
    return keyspace->renewals;
}

void renewals_let_go(struct keyspace *keyspace) {
    struct renewals *renewals = keyspace->renewals;
    if (--renewals->holds > 0) return;
    assert(g_hash_table_size(renewals->queues) == 0);
    g_hash_table_unref(renewals->queues);
    g_hash_table_unref(renewals->ttls);
    g_hash_table_unref(renewals->old_ttls);
    g_clear_pointer(&keyspace->renewals, g_free);
}
