// From WAITING to OPEN: which requests may be sent for the first time.
//
// A request waits in the queue for the thing that it lacks, and the engine looks only at the first
// request of each queue. Changes get their sequence numbers in the order in which they were
// started, whichever session they use. Urgent ones go first.
#include "engine_internal.h"

static struct list *queue_for(struct engine *engine, const struct engine_request *request) {
    if (!request_needs_session(request)) return &engine->waiting.reads;
    if (!request->urgent) return &engine->waiting.changes;
    return wire_operation(request->wire.op)->urgency == WIRE_RENEWAL ? &engine->waiting.renewals
                                                                     : &engine->waiting.urgent;
}

void admit_enqueue(struct engine *engine, struct engine_request *request) {
    request_enqueue(queue_for(engine, request), request);
}

// ---------------------------------------------------------------- the cluster's id

// Is the cluster's id known, if this request needs it?
static bool cluster_is_known_for(const struct engine *engine,
                                 const struct engine_request *request) {
    if (engine->cluster != 0 || request == engine->seek_request) return true;
    bool first_group = engine->options.group == 0 && engine->options.name_hash == 0;
    return first_group && request->wire.op == WIRE_OP_STATUS;
}

void admit_take_cluster(void *context, const struct engine_result *result) {
    struct engine *engine = context;
    engine->learn_request = NULL;
    if (result->status != WIRE_OK || result->value_length < sizeof(struct wire_status)) return;
    const struct wire_status *status = result->value;
    members_note_status(engine, status, result->value_length);
    if (wire_group_number(engine->group) != 0) return; // it named the leader of the first group
    if (engine->leader_confirmed == ROUTE_MAX)
        (void)route_follow(engine, ROUTE_MAX, status->leader_endpoint);
}

// Asks for the cluster's id for exactly as long as it is needed.
static void learn_cluster(struct engine *engine) {
    bool needed = engine->cluster == 0
                      ? engine->learn_requested || engine->waiting.for_cluster.first
                      : seek_cluster_is_missing(engine);
    if (!needed && engine->learn_request) request_give_up(engine, &engine->learn_request);
    if (!needed || engine->learn_request) return;
    struct engine_call call = {.op = WIRE_OP_STATUS, .endpoint = ROUTE_MAX, .timeout_ns = NEVER};
    engine->learn_request = request_create(engine, &call, false, admit_take_cluster, engine);
    request_open(engine, engine->learn_request, 0, engine->read_sequence++);
}

// ---------------------------------------------------------------- admitting

static void admit_reads(struct engine *engine, const struct list *queue) {
    EACH(engine_request, request, queue, queue) {
        if (!cluster_is_known_for(engine, request)) {
            list_append(&engine->waiting.for_cluster, &request->queue);
        } else if (request->owned && watch_is_starting(engine) &&
                   !wire_op_is_local(request->wire.op)) {
            list_append(&engine->waiting.for_watch, &request->queue);
        } else {
            bool further =
                request->wire.op == WIRE_OP_SESSION_OPEN && request != engine->sessions->opening;
            request_open(engine, request, 0,
                         engine->read_sequence++ | (further ? WIRE_SESSION_OPTIONAL : 0));
        }
    }
}

// Returns the number of changes that found no room in a session.
static inline uint32_t admit_changes(struct engine *engine, const struct list *queue) {
    EACH(engine_request, request, queue, queue) {
        bool acquires = request_acquires(request);
        if (acquires && engine->orphans.first && orphan_blocks(engine, request)) continue;
        struct engine_request *release = acquires ? grant_find_release(engine, request) : NULL;
        if (release) {
            list_append(&release->blocked, &request->queue);
        } else if (!session_admit(engine, request, queue == &engine->waiting.renewals)) {
            if (!request->window_full) engine_count(engine, ENGINE_COUNT_WINDOW_FULL);
            request->window_full = true;
            break;
        }
    }
    return queue->count;
}

void admit_requests(struct engine *engine) {
    struct engine_waiting *waiting = &engine->waiting;
    if (engine->due_orphans.first) orphan_start_steps(engine);
    if (engine->transfers.ready.first) transfer_start_requests(engine);
    if (engine->sessions->id == 0) {
        session_open_first(engine, waiting->renewals.first || waiting->urgent.first ||
                                       waiting->changes.first);
    } else {
        (void)admit_changes(engine, &waiting->renewals); // more sessions don't help them
        uint32_t left = admit_changes(engine, &waiting->urgent);
        if (!watch_is_starting(engine)) left += admit_changes(engine, &waiting->changes);
        if (left > 0) session_open_more(engine, left);
    }
    if (waiting->for_cluster.first && engine->cluster) admit_reads(engine, &waiting->for_cluster);
    if (waiting->for_watch.first && !watch_is_starting(engine))
        admit_reads(engine, &waiting->for_watch);
    if (waiting->reads.first) admit_reads(engine, &waiting->reads);
    learn_cluster(engine);
}

bool engine_postpone_send(struct engine *engine) {
    const struct engine_waiting *waiting = &engine->waiting;
    if (engine->open_changes < WIRE_SESSION_WINDOW || waiting->changes.count >= GATHER_MAX)
        return false;
    if (waiting->reads.first || waiting->urgent.first || waiting->renewals.first) return false;
    engine_wake_at(engine, engine->now_ns);
    return true;
}
