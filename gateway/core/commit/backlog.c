// Queues copies of requests while the client library has too many open. See backlog.h.
#include "backlog.h"

struct waiting { // a call or a transaction that the engine has not taken yet
    GList node;
    uint64_t deadline_ns;
    bool is_transaction;
    struct engine_call call;
    engine_done_fn done;
    struct engine_transaction transaction;
    struct engine_task task; // only its context for a call
    uint64_t copies[];       // its steps, names and values
};

// ---------------------------------------------------------------- waiting

// NULL: the backlog is full.
static struct waiting *add(struct upstream *upstream, size_t bytes, bool comes_first) {
    if (upstream->backlog.length >= BACKLOG_MAX && !comes_first) {
        metrics[COUNT_BACKLOG_REFUSALS]++;
        return NULL;
    }
    struct waiting *waiting = g_malloc(sizeof *waiting + bytes);
    *waiting =
        (struct waiting){.node.data = waiting,
                         .deadline_ns = upstream_now_ns(upstream) + upstream->keyspace->timeout_ns};
    (comes_first ? g_queue_push_head_link : g_queue_push_tail_link)(&upstream->backlog,
                                                                    &waiting->node);
    metrics[GAUGE_BACKLOG]++;
    return waiting;
}

static void *copy(uint8_t **next, const void *bytes, size_t length) {
    if (bytes == NULL) return NULL;
    void *place = memcpy(*next, bytes, length);
    *next += PADDED(length);
    return place;
}

enum wire_status_code backlog_call(struct upstream *upstream, const struct engine_call *call,
                                   engine_done_fn done, void *context) {
    bool comes_first = call->urgent || call->op == WIRE_OP_BARRIER || call->op == WIRE_OP_RIGHTS;
    if (comes_first || upstream->backlog.length == 0) {
        enum wire_status_code status =
            engine_start(upstream->engine, upstream_now_ns(upstream), call, done, context);
        if (status != ENGINE_LIMIT) return status;
    }
    struct waiting *waiting =
        add(upstream, PADDED(call->name_length) + PADDED(call->value_length), comes_first);
    if (waiting == NULL) return ENGINE_LIMIT;
    uint8_t *next = (uint8_t *)waiting->copies;
    waiting->call = *call;
    waiting->call.name = copy(&next, call->name, call->name_length);
    waiting->call.value = copy(&next, call->value, call->value_length);
    waiting->done = done;
    waiting->task.context = context;
    return WIRE_OK;
}

enum wire_status_code backlog_transact(struct upstream *upstream, const struct conclave_step *steps,
                                       size_t count, const struct engine_task *task) {
    const struct engine_transaction transaction = {
        .steps = steps, .count = count, .needs_no_results = true};
    upstream->wake(upstream);
    if (upstream->backlog.length == 0) {
        enum wire_status_code status =
            engine_transact(upstream->engine, upstream_now_ns(upstream), &transaction, task);
        if (status != ENGINE_LIMIT) return status;
    }
    size_t step_bytes = count * sizeof *steps, bytes = step_bytes;
    for (size_t i = 0; i < count; i++)
        bytes += PADDED(steps[i].name_length) + PADDED(steps[i].value_length);
    struct waiting *waiting = add(upstream, bytes, false);
    if (waiting == NULL) return ENGINE_LIMIT;
    uint8_t *next = (uint8_t *)waiting->copies;
    struct conclave_step *copies = copy(&next, steps, step_bytes);
    for (size_t i = 0; i < count; i++) {
        copies[i].name = copy(&next, steps[i].name, steps[i].name_length);
        copies[i].value = copy(&next, steps[i].value, steps[i].value_length);
    }
    g_assert(next <= (uint8_t *)waiting->copies + bytes);
    waiting->is_transaction = true;
    waiting->transaction = transaction;
    waiting->transaction.steps = copies;
    waiting->task = *task;
    return WIRE_OK;
}

// ---------------------------------------------------------------- starting

static enum wire_status_code start(struct upstream *upstream, const struct waiting *waiting) {
    uint64_t now_ns = upstream_now_ns(upstream);
    if (now_ns >= waiting->deadline_ns) {
        metrics[COUNT_BACKLOG_REFUSALS]++;
        return ENGINE_TIMEOUT;
    }
    if (waiting->is_transaction)
        return engine_transact(upstream->engine, now_ns, &waiting->transaction, &waiting->task);
    return engine_start(upstream->engine, now_ns, &waiting->call, waiting->done,
                        waiting->task.context);
}

static void fail(const struct waiting *waiting, enum wire_status_code status) {
    struct conclave_result result = {.status = (enum conclave_status)status,
                                     .step = CONCLAVE_NO_STEP};
    if (waiting->is_transaction)
        waiting->task.done(waiting->task.context, &result, 0);
    else if (waiting->done != NULL)
        waiting->done(waiting->task.context,
                      &(struct engine_result){.op = waiting->call.op, .status = status});
}

void backlog_flush(struct upstream *upstream) {
    for (struct waiting *waiting; (waiting = g_queue_peek_head(&upstream->backlog)) != NULL;) {
        enum wire_status_code status = start(upstream, waiting);
        if (status == ENGINE_LIMIT) return;
        g_queue_unlink(&upstream->backlog, &waiting->node);
        metrics[GAUGE_BACKLOG]--;
        if (status != WIRE_OK) fail(waiting, status);
        g_free(waiting);
    }
}
