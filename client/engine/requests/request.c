// Requests: one slot for each, from its start to the one call of `done`.
//
//   WAITING   for the cluster's id, a session, and room in its window
//     |  ^
//     |  +--no_session, and certainly not executed--+
//     v                                             |
//   OPEN      sent. After silence, busy or not_leader the engine sends the same bytes again
//     |
//     +--reply--> the result is reported
//
//   FINISHED  for results that are known without asking the cluster. The next tick reports them
//
// A request is either in the queue for its next step, or it sleeps until its next_ns.
//
// Almost all requests end long before any of their times has come. So a *young* request usually has
// no timer, only a place in a list, which costs much less.
#include "private.h"

#define YOUNG_NS (RETRY_NS_MIN * 3 / 4) // the earliest retry, with jitter

static void request_wake_at(struct engine_requests *requests, struct engine_request *request,
                            uint64_t time_ns) {
    if (time_ns >= request->young_ns) return;
    timer_wake_at(&requests->request_timers, &request->timer, time_ns);
}

// ---------------------------------------------------------------- states

void request_open(struct engine_requests *requests, struct engine_request *request,
                  uint64_t session, uint64_t sequence) {
    assert(request->state == REQUEST_WAITING);
    request->state = REQUEST_OPEN;
    request->replied = 0;
    request->wire.session = session;
    request->wire.sequence = sequence;
    clist_append(request_bucket(requests, session, sequence), &request->by_sequence);
    requests->for_leader += request->endpoint == ROUTE_MAX;
    retry_first_attempt(requests, request);
}

// Takes the request out of the lists of OPEN requests.
static void withdraw(struct engine_requests *requests, struct engine_request *request) {
    if (request->state != REQUEST_OPEN) return;
    clist_unlink(&request->by_sequence);
    requests->for_leader -= request->endpoint == ROUTE_MAX;
    requests->congestion.excluded -= request->is_excluded;
    clist_remove(&request->silence);
    list_remove(&request->probe);
    if (request->session) session_leave(requests, request);
}

// The request will not be sent any more.
static void deactivate(struct engine_requests *requests, struct engine_request *request) {
    withdraw(requests, request);
    clist_remove(&request->by_age);
    if (request->timer.position) timer_stop(&requests->request_timers, &request->timer);
    clist_remove(&request->by_name);
    EACH(engine_request, blocked, &request->blocked, queue) admit_enqueue(requests, blocked);
}

void request_sleep(struct engine_requests *requests, struct engine_request *request,
                   uint64_t until_ns) {
    list_remove(&request->queue);
    request->next_ns = until_ns;
    request_wake_at(requests, request, until_ns);
}

void request_set_deadline(struct engine_requests *requests, struct engine_request *request,
                          uint64_t time_ns) {
    request->deadline_ns = time_ns;
    request_wake_at(requests, request, time_ns);
}

void request_start_again(struct engine_requests *requests, struct engine_request *request,
                         uint64_t pause_ns) {
    assert(request->state == REQUEST_OPEN);
    withdraw(requests, request);
    request->state = REQUEST_WAITING;
    request->wire.session = 0;
    request->awaiting = request->doubled = request->is_excluded = false;
    request->attempts = request->redirected_at = request->early_copies = 0;
    request_sleep(requests, request, requests->now_ns + pause_ns);
}

void request_set_result(struct engine_requests *requests, struct engine_request *request,
                        const struct engine_result *result) {
    assert(request_is_active(request));
    deactivate(requests, request);
    request->state = REQUEST_FINISHED;
    request->result = *result;
    list_append(&requests->finished, &request->queue);
    requests_wake_at(requests, requests->now_ns);
}

// ---------------------------------------------------------------- ending

static void free_request(struct engine_requests *requests, struct engine_request *request) {
    assert(request->state != REQUEST_FREE);
    deactivate(requests, request);
    request->state = REQUEST_FREE;
    if (request->block) requests_free_block(requests, request->block);
    if (request->owned) requests->owned--;
    if (request->spare) requests->spare_calls--;
    list_remove(&request->queue);
    request->next_free = requests->free_requests;
    requests->free_requests = request;
    requests->used_requests--;
}

OUT_OF_LINE void request_cancel(struct engine_requests *requests, struct engine_request *request) {
    abandoned_note_request(requests, request);
    free_request(requests, request);
}

// If it has no reply yet, the next one goes to another node. Otherwise a caller with short timeouts
// would ask a dead node for ever.
void request_give_up(struct engine_requests *requests, struct engine_request **own) {
    struct engine_request *request = *own;
    if (request->awaiting) route_silence(requests, request->target, request->last_sent_ns);
    request_cancel(requests, request);
    *own = NULL;
}

void request_finish(struct engine_requests *requests, struct engine_request *request,
                    const struct engine_result *result) {
    engine_done_fn done = request->done;
    void *context = request->context;
    free_request(requests, request);
    if (done) done(context, result);
}

void request_fail(struct engine_requests *requests, struct engine_request *request,
                  enum wire_status_code status) {
    struct engine_result result;
    request_describe(request, &result);
    result.status = status;
    result.sequence = request->wire.sequence;
    if (status == WIRE_UNKNOWN) requests_count(requests, ENGINE_COUNT_UNKNOWN);
    if (status == ENGINE_TIMEOUT) requests_count(requests, ENGINE_COUNT_TIMEOUTS);
    abandoned_note_request(requests, request);
    request_finish(requests, request, &result);
}

// Only a logged request that was sent can have changed anything.
static bool was_sent_to_log(const struct engine_request *request) {
    return request->attempts > 0 && wire_op_is_logged(request->wire.op);
}

static struct engine_request *find_with_context(const struct clist *list, const void *context) {
    CLIST_EACH(engine_request, request, list, by_age) {
        if (request->context == context) return request;
    }
    return NULL;
}

// A caller that always cancels soon must not ask a dead node for ever, as in request_give_up().
void request_abandon(struct engine_requests *requests, const void *context) {
    struct engine_request *request = find_with_context(&requests->young_requests, context)
                                         ?: find_with_context(&requests->old_requests, context);
    if (!request || (wire_op_is_logged(request->wire.op) && !call_changes_data(request->wire.op)))
        return;
    if (request->awaiting && request->attempts > 1u + request->early_copies)
        route_silence(requests, request->target, request->last_sent_ns);
    request_fail(requests, request, was_sent_to_log(request) ? WIRE_UNKNOWN : WIRE_CANCELLED);
}

static bool requests_equal(const struct engine_request *a, const struct engine_request *b) {
    return a->wire.op == b->wire.op && a->wire.mode == b->wire.mode &&
           a->wire.token == b->wire.token && a->wire.lease == b->wire.lease &&
           text_equal(a->name, a->wire.name_length, b->name, b->wire.name_length);
}

bool request_release_in_background(struct engine_requests *requests,
                                   struct engine_request *request) {
    CLIST_EACH(engine_request, other, release_bucket(requests, request_name_hash(request)),
               by_name) {
        if (other != request && other->deadline_ns == NEVER && requests_equal(other, request))
            return false;
    }
    struct engine_result result;
    request_describe(request, &result);
    result.status = WIRE_UNKNOWN;
    requests_count(requests, ENGINE_COUNT_UNKNOWN);
    engine_done_fn done = request->done;
    request->done = NULL;
    request->awaiting = false;
    request->deadline_ns = NEVER;
    request_wake_at(requests, request, request->next_ns);
    if (done) done(request->context, &result);
    return true;
}

uint32_t request_count_releases(const struct engine_requests *requests) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < requests->request_count; i++)
        count += clist_is_linked(&requests->slots[i].by_name);
    return count;
}

static void time_out_request(struct engine_requests *requests, struct engine_request *request) {
    if (request->awaiting) route_silence(requests, request->target, request->last_sent_ns);
    if (request->awaiting && request->wire.op == WIRE_OP_FEED)
        question_note_timeout(requests, request);
    // The engine no longer lists what it releases. So nobody would release it again, even if this
    // request was never sent.
    bool releases = request->wire.op == WIRE_OP_RELEASE;
    if (releases && request_release_in_background(requests, request)) return;
    bool may_have_happened = releases || was_sent_to_log(request);
    request_fail(requests, request, may_have_happened ? WIRE_UNKNOWN : ENGINE_TIMEOUT);
}

// ---------------------------------------------------------------- starting

OUT_OF_LINE static void choose_node(struct engine_requests *requests,
                                    struct engine_request *request, uint32_t endpoint) {
    request->sent_once = wire_op_watches(request->wire.op); // the reply may take long
    request->configured = (uint8_t)endpoint;
    request->endpoint = request->owned ? route_to_node(requests, endpoint, 0) : endpoint;
}

static void fill_wire(struct wire_request *wire, const struct engine_call *call) {
    wire->session = wire->sequence = 0;
    wire->op = call->op;
    wire->mode = call->mode;
    wire->name_length = call->name_length;
    wire->value_length = call->value_length;
    wire->count = call->count;
    wire->lease = call->lease;
    wire->token = call->token;
    wire->amount = call->amount;
}

static void request_init(struct engine_requests *requests, struct engine_request *request,
                         const struct engine_call *call, bool owned) {
    uint64_t timeout_ns = call->timeout_ns ? call->timeout_ns : requests->options.timeout_ns;
    memset(request, 0, offsetof(struct engine_request, order));

    request->state = REQUEST_WAITING;
    request->owned = owned;
    request->urgent = call->urgent;
    request->is_cleanup = call->is_cleanup;
    request->endpoint = ROUTE_MAX;

    request->order = ++requests->order;
    request->deadline_ns = time_add(requests->now_ns, timeout_ns);
    fill_wire(&request->wire, call);
    if (wire_op_is_for_any_node(call->op)) choose_node(requests, request, call->endpoint);
    request->name_hash = call->name_hash;
    text_copy(request->name, call->name, call->name_length);
    request->value = call->value;
    if (call->value_length == 0 || call->value_stays) return;
    uint32_t offset = PADDED(call->name_length);
    if (offset + call->value_length > sizeof request->name)
        request->block = requests_take_block(requests);
    void *copy = request->block ? request->block : request->name + offset;
    request->value = memcpy(copy, call->value, call->value_length);
}

OUT_OF_LINE static struct engine_request *take_new_slot(struct engine_requests *requests) {
    assert(requests->request_count < requests->request_limit);
    return memset(&requests->slots[requests->request_count++], 0, sizeof *requests->slots);
}

// It is WAITING, and in no queue yet.
static struct engine_request *new_request(struct engine_requests *requests,
                                          const struct engine_call *call, bool owned,
                                          engine_done_fn done, void *context) {
    if (owned && requests->owned >= requests->options.operations) {
        requests_count(requests, ENGINE_COUNT_LIMIT);
        return NULL;
    }
    struct engine_request *request = requests->free_requests ?: take_new_slot(requests);
    requests->free_requests = request->next_free;
    requests->used_requests++;
    if (owned) requests->owned++;
    request_init(requests, request, call, owned);
    request->done = done;
    request->context = context;
    if (call->op == WIRE_OP_RELEASE)
        clist_append(release_bucket(requests, request_name_hash(request)), &request->by_name);
    request->young_ns = requests->now_ns + YOUNG_NS;
    clist_append(&requests->young_requests, &request->by_age);
    request_wake_at(requests, request, request->deadline_ns);
    return request;
}

struct engine_request *request_create(struct engine_requests *requests,
                                      const struct engine_call *call, bool owned,
                                      engine_done_fn done, void *context) {
    struct engine_request *request = new_request(requests, call, owned, done, context);
    if (request) admit_new(requests, request, call);
    return request;
}

OUT_OF_LINE enum wire_status_code request_finish_later(struct engine_requests *requests,
                                                       const struct engine_result *result,
                                                       engine_done_fn done, void *context) {
    struct engine_call call = {.op = result->op, .endpoint = ROUTE_MAX};
    struct engine_request *request = new_request(requests, &call, true, done, context);
    if (!request) return ENGINE_LIMIT;
    request_set_result(requests, request, result);
    return WIRE_OK;
}

// May a program start this call with engine_start()?
static bool call_is_possible(const struct engine_requests *requests,
                             const struct engine_call *call) {
    return wire_operation_exists(call->op) && wire_operation(call->op)->call == WIRE_PLAIN_CALL &&
           call->value_length <= WIRE_VALUE_MAX &&
           (!wire_op_is_local(call->op) || call->endpoint < requests->options.endpoint_count);
}

enum wire_status_code request_start(struct engine_requests *requests,
                                    const struct engine_call *call, engine_done_fn done,
                                    void *context) {
    if (!call_is_possible(requests, call)) return WIRE_BAD_REQUEST;
    if (call->spare && requests->spare_calls == ENGINE_SPARE_CALLS) {
        requests_count(requests, ENGINE_COUNT_LIMIT);
        return ENGINE_LIMIT;
    }
    struct engine_request *request = new_request(requests, call, !call->spare, done, context);
    if (!request) return ENGINE_LIMIT;
    request->spare = call->spare;
    requests->spare_calls += call->spare;
    // The cluster checks the same, but here the caller learns of a mistake at once.
    struct wire_request wire; // unlike request->wire, the compiler knows its constant fields
    fill_wire(&wire, call);
    if (!wire_request_fits(&wire, request->value)) {
        request_cancel(requests, request);
        return WIRE_BAD_REQUEST;
    }
    admit_new(requests, request, call);
    return WIRE_OK;
}

// ---------------------------------------------------------------- time

static void report_finished(struct engine_requests *requests, struct engine_request *request) {
    if (request->result.index != 0 && abandoned_precedes(requests, request)) {
        list_append(&requests->abandoned.held, &request->queue); // one more was given up since
        return;
    }
    struct engine_result result = request->result;
    _Alignas(8) uint8_t value[WIRE_VALUE_MAX]; // the request's block is freed first
    if (result.value_length > 0) result.value = memcpy(value, result.value, result.value_length);
    bool acquires = result.op == WIRE_OP_LOCK_ACQUIRE || result.op == WIRE_OP_CAMPAIGN;
    // The caller acquired it again, and has lost or closed the lease since.
    if (acquires && result.status == WIRE_OK && !requests->hooks->renews(requests, result.lease)) {
        result.status = WIRE_LEASE_EXPIRED;
    }
    request_finish(requests, request, &result);
}

// Results that the callbacks add wait for the next tick.
void request_report_finished(struct engine_requests *requests) {
    for (uint32_t left = requests->finished.count; left > 0 && requests->finished.first; left--)
        report_finished(requests, request_in_queue(requests->finished.first));
}

void request_start_timer(struct engine_requests *requests) {
    struct engine_request *request =
        CLIST_OBJECT(requests->young_requests.next, engine_request, by_age);
    clist_move(&requests->old_requests, &request->by_age);
    request->young_ns = NEVER;
    if (!request->queue.list) request_wake_at(requests, request, request->next_ns);
    request_wake_at(requests, request, request->deadline_ns);
}

void request_tick(struct engine_requests *requests, struct timer *timer) {
    struct engine_request *request = OBJECT_OF(timer, engine_request, timer);
    struct timers *timers = &requests->request_timers;
    if (timer_is_due(timers, timer, request->deadline_ns, requests->now_ns)) {
        time_out_request(requests, request);
        return;
    }
    if (request->queue.list || !timer_is_due(timers, timer, request->next_ns, requests->now_ns))
        return;
    if (request->state == REQUEST_WAITING) {
        admit_enqueue(requests, request);
    } else { // engine_send() decides, because the reply may be received before
        list_append(&requests->retry.due, &request->queue);
    }
}

void request_close_all(struct engine_requests *requests) {
    for (uint32_t i = 0; i < requests->request_count; i++) {
        struct engine_request *request = &requests->slots[i];
        if (request->state != REQUEST_FREE) request_fail(requests, request, ENGINE_CLOSED);
    }
}

// New credentials may come while the lease of a release lasts.
static void request_refuse(struct engine_requests *requests, struct engine_request *request,
                           uint64_t since_ns) {
    if (since_ns != 0 && request->wire.op == WIRE_OP_RELEASE &&
        (request->deadline_ns == NEVER || request_release_in_background(requests, request)))
        return;
    bool may_have_happened = was_sent_to_log(request) && request->first_sent_ns < since_ns;
    request_fail(requests, request, may_have_happened ? WIRE_UNKNOWN : WIRE_UNAUTHENTICATED);
}

void request_refuse_all(struct engine_requests *requests, uint64_t since_ns) {
    uint64_t newest = requests->order; // callbacks may start more
    for (uint32_t i = 0; i < requests->request_count; i++) {
        struct engine_request *request = &requests->slots[i];
        if (request_is_active(request) && request->order <= newest)
            request_refuse(requests, request, since_ns);
    }
}
