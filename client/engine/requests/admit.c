// From WAITING to OPEN: which requests may be sent for the first time.
//
// A request waits in the queue for the thing that it lacks, and the engine looks only at the first
// request of each queue. Changes get their sequence numbers in the order in which they were
// started, whichever session they use. Urgent ones go before others that wait. A new change that
// has nothing to wait for passes through no queue.
#include "private.h"

static struct list *queue_for(struct engine_requests *requests,
                              const struct engine_request *request) {
    if (!request_needs_session(request)) return &requests->waiting.reads;
    if (request_renews(request)) return &requests->waiting.renewals;
    return request->urgent ? &requests->waiting.urgent : &requests->waiting.changes;
}

OUT_OF_LINE void admit_enqueue(struct engine_requests *requests, struct engine_request *request) {
    request_enqueue(queue_for(requests, request), request);
}

// ---------------------------------------------------------------- the cluster's id

// Is the cluster's id known, if this request needs it?
static bool cluster_is_known_for(const struct engine_requests *requests,
                                 const struct engine_request *request) {
    if (requests->cluster != 0 || request == requests->seek_request) return true;
    bool first_group = requests->options.group == 0 && requests->options.name_hash == 0;
    return first_group && request->wire.op == WIRE_OP_STATUS;
}

void admit_take_cluster(void *context, const struct engine_result *result) {
    struct engine_requests *requests = context;
    requests->learn_request = NULL;
    if (result->status != WIRE_OK || result->value_length < sizeof(struct wire_status)) return;
    const struct wire_status *status = result->value;
    members_note_status(requests, status);
    if (wire_group_number(requests->group) != 0) return; // it named the leader of the first group
    (void)route_note_term(requests, status->term, status->leader_endpoint);
    if (requests->leader_confirmed == ROUTE_MAX)
        (void)route_follow(requests, ROUTE_MAX, status->leader_endpoint);
}

// Asks for the cluster's id for exactly as long as it is needed.
static void learn_cluster(struct engine_requests *requests) {
    bool needed = requests->cluster == 0
                      ? requests->learn_requested || requests->waiting.for_cluster.first
                      : seek_cluster_is_missing(requests);
    if (!needed && requests->learn_request) request_give_up(requests, &requests->learn_request);
    if (!needed || requests->learn_request) return;
    struct engine_call call = {.op = WIRE_OP_STATUS, .endpoint = ROUTE_MAX, .timeout_ns = NEVER};
    requests->learn_request = request_create(requests, &call, false, admit_take_cluster, requests);
    request_open(requests, requests->learn_request, 0, requests->read_sequence++);
}

// ---------------------------------------------------------------- admitting

static void admit_reads(struct engine_requests *requests, const struct list *queue) {
    EACH(engine_request, request, queue, queue) {
        if (!cluster_is_known_for(requests, request)) {
            list_append(&requests->waiting.for_cluster, &request->queue);
        } else if (request->owned && requests->starting_watches > 0 &&
                   !wire_op_is_local(request->wire.op)) {
            list_append(&requests->waiting.for_watch, &request->queue);
        } else {
            bool further = request->wire.op == WIRE_OP_SESSION_OPEN &&
                           session_is_further(requests, request->context);
            request_open(requests, request, 0,
                         requests->read_sequence++ | (further ? WIRE_SESSION_OPTIONAL : 0));
            if (request->sent_once) congestion_exclude(requests, request); // it waits at the nodes
        }
    }
}

static struct engine_request *find_release_of(const struct engine_requests *requests,
                                              const struct engine_request *request,
                                              const char *name, uint32_t length, uint32_t hash) {
    uint8_t space = request->wire.op == WIRE_OP_CAMPAIGN ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK;
    CLIST_EACH(engine_request, release, release_bucket(requests, hash), by_name) {
        if (release->order > request->order || release->wire.mode != space) continue;
        if (release->wire.lease != 0 && release->wire.lease != request->wire.lease) continue;
        if (text_equal(release->name, release->wire.name_length, name, length)) return release;
    }
    return NULL;
}

// If the new request overtook the release, the cluster would answer it with the old grant, which
// the release then ends.
static struct engine_request *find_earlier_release(const struct engine_requests *requests,
                                                   const struct engine_request *request) {
    if (request->wire.op != WIRE_OP_ACQUIRE_ALL)
        return find_release_of(requests, request, request->name, request->wire.name_length,
                               request_name_hash(request));
    struct engine_request *release = NULL;
    struct wanted_lock lock;
    uint32_t at = 0;
    while (!release && wanted_next(request->value, request->wire.value_length, &at, &lock))
        release =
            find_release_of(requests, request, lock.name.text, lock.name.length, lock.name.hash);
    return release;
}

// False: it has found no room in a session. Otherwise it is open, or waits for something else.
static bool admit_change(struct engine_requests *requests, struct engine_request *request,
                         bool acquires) {
    if (acquires && requests->unsettled > 0 && requests->hooks->holds_back(requests, request))
        return true; // the hook has queued the request
    if (requests->abandoned.order < request->order && abandoned_holds_back(requests, request))
        return true;
    struct engine_request *release = acquires ? find_earlier_release(requests, request) : NULL;
    if (!release) return session_admit(requests, request);
    request_follow(request, release);
    return true;
}

// Returns the number of changes that found no room in a session.
static uint32_t admit_changes(struct engine_requests *requests, const struct list *queue) {
    EACH(engine_request, request, queue, queue) {
        if (admit_change(requests, request, request_acquires(request))) continue;
        if (!request->window_full) requests_count(requests, ENGINE_COUNT_WINDOW_FULL);
        request->window_full = true;
        break;
    }
    return queue->count;
}

static bool changes_wait(const struct engine_waiting *waiting) {
    return (waiting->renewals.count | waiting->urgent.count | waiting->changes.count) != 0;
}

// The creators of urgent and settling requests may still want to choose their place.
void admit_new(struct engine_requests *requests, struct engine_request *request,
               const struct engine_call *call) {
    const struct wire_operation *operation = wire_operation(call->op);
    bool is_next = (operation->must & WIRE_FIELD_SESSION) && !call->urgent && !call->is_cleanup &&
                   !changes_wait(&requests->waiting) && requests->sessions->id != 0 &&
                   requests->starting_watches == 0;
    if (!is_next || !admit_change(requests, request, operation->call == WIRE_ACQUIRING_CALL))
        admit_enqueue(requests, request);
}

void admit_requests(struct engine_requests *requests) {
    struct engine_waiting *waiting = &requests->waiting;
    if (requests->sessions->id == 0) {
        session_open_first(requests, changes_wait(waiting));
    } else if (changes_wait(waiting)) {
        (void)admit_changes(requests, &waiting->renewals);
        uint32_t left =
            session_surplus_renewals(requests) + admit_changes(requests, &waiting->urgent);
        if (requests->starting_watches == 0) left += admit_changes(requests, &waiting->changes);
        if (left > 0) session_open_more(requests, left);
    }
    if (waiting->for_cluster.first && requests->cluster)
        admit_reads(requests, &waiting->for_cluster);
    if (waiting->for_watch.first && requests->starting_watches == 0)
        admit_reads(requests, &waiting->for_watch);
    if (waiting->reads.first) admit_reads(requests, &waiting->reads);
    learn_cluster(requests);
    if (requests->congestion.free_up_to == 0) retry_pass_window(requests);
}

bool admit_postpones(struct engine_requests *requests) {
    const struct engine_waiting *waiting = &requests->waiting;
    uint32_t unsent = requests->to_send[ROUTE_MAX].count;
    if (requests->open_changes < WIRE_SESSION_WINDOW + unsent ||
        unsent + waiting->changes.count >= GATHER_MAX)
        return false;
    if (waiting->reads.first || waiting->urgent.first || waiting->renewals.first) return false;
    requests_wake_at(requests, requests->now_ns);
    return true;
}
