// Changes that were sent, and then cancelled or timed out. The engine never sends them again. But a
// delayed datagram could still arrive, and undo a change that the caller has made since.
//
// Nodes of all releases refuse a sequence number below the session's window. So the engine *skips*
// the change: it sends a command without effect, whose number moves the window beyond it. That is
// the renewal of a lease that does not exist, which needs no permission and no quota.
//
// Until the answer comes, new changes of data wait. Those that were sent after the abandoned one
// keep their results to themselves. So once the caller has the result of a change, no earlier one
// that it has given up can take effect any more.
//
// Releases, revocations and conversions down wait too. The next holder acts as soon as they are
// executed, so for them it would not be enough to keep the result back.
#include "private.h"

// Acquires are settled (locks/orphan.c), and unused leases and uploads expire.
bool call_changes_data(uint16_t op) {
    const struct wire_operation *operation = wire_operation(op);
    return wire_op_is_logged(op) && operation->call == WIRE_PLAIN_CALL &&
           operation->urgency == WIRE_ORDINARY && op != WIRE_OP_LEASE_GRANT && op != WIRE_OP_UPLOAD;
}

static bool call_gives_back(uint16_t op) {
    return op == WIRE_OP_RELEASE || op == WIRE_OP_LEASE_REVOKE || op == WIRE_OP_CONVERT_DOWN;
}

bool abandoned_holds_back(struct engine_requests *requests, struct engine_request *request) {
    if (!call_changes_data(request->wire.op) && !call_gives_back(request->wire.op)) return false;
    list_append(&requests->abandoned.waiting, &request->queue);
    requests_wake_at(requests, requests->now_ns); // abandoned_start_skips() may have run already
    return true;
}

void abandoned_add(struct engine_requests *requests, uint64_t session_id, uint64_t sequence) {
    struct engine_session *session = session_id ? session_with_id(requests, session_id) : NULL;
    if (!session) return; // the cluster has forgotten it, or it belongs to a copy of this process
    if (sequence <= session->skipped) return;
    session->abandoned = max_u64(session->abandoned, sequence);
    list_append(&requests->abandoned.sessions, &session->abandoned_link);
    requests_wake_at(requests, requests->now_ns);
}

bool abandoned_may_run(const struct engine_requests *requests, uint64_t session_id,
                       uint64_t sequence) {
    EACH(engine_session, session, &requests->abandoned.sessions, abandoned_link) {
        if (session->id == session_id) return sequence > session->skipped;
    }
    return false;
}

void abandoned_note_request(struct engine_requests *requests,
                            const struct engine_request *request) {
    struct engine_session *session = request->session;
    if (!session || request->attempts == 0 || !call_changes_data(request->wire.op)) return;
    requests_count(requests, ENGINE_COUNT_CHANGES_ABANDONED);
    requests->abandoned.order = min_u64(requests->abandoned.order, request->order);
    session->abandoned_data = max_u64(session->abandoned_data, request->wire.sequence);
    abandoned_add(requests, session->id, request->wire.sequence);
    if (request->wire.op == WIRE_OP_COMMIT)
        requests->hooks->commit_abandoned(requests, &request->wire);
}

void abandoned_hold_result(struct engine_requests *requests, struct engine_request *request,
                           const struct engine_result *result) {
    assert(requests->abandoned.sessions.first); // or nothing would release it
    request_set_result(requests, request, result);
    list_append(&requests->abandoned.held, &request->queue);
    requests->abandoned.deadline_ns =
        min_u64(requests->abandoned.deadline_ns, request->deadline_ns);
    if (result->value_length == 0) return;
    if (!request->block) request->block = requests_take_block(requests);
    request->result.value_length = (uint16_t)min_u32(result->value_length, WIRE_VALUE_MAX);
    request->result.value = memcpy(request->block, result->value, request->result.value_length);
}

static void report_held(struct engine_requests *requests, struct engine_request *request) {
    list_append(&requests->finished, &request->queue);
    requests_wake_at(requests, requests->now_ns);
}

// Later changes wait only for changes of data. There is no end to acquires that are given up.
static void release_later_changes(struct engine_requests *requests) {
    struct engine_abandoned *abandoned = &requests->abandoned;
    EACH(engine_session, session, &abandoned->sessions, abandoned_link) {
        if (session->abandoned_data > session->skipped) return;
    }
    abandoned->order = NEVER;
    EACH(engine_request, request, &abandoned->held, queue) report_held(requests, request);
    EACH(engine_request, request, &abandoned->waiting, queue) admit_enqueue(requests, request);
}

void abandoned_forget(struct engine_requests *requests, struct engine_session *session) {
    session->abandoned = session->abandoned_data = session->skipped = 0;
    list_remove(&session->abandoned_link);
    release_later_changes(requests);
}

// In a busy session, other requests move the window before there is room for a skip.
OUT_OF_LINE void abandoned_note_reply(struct engine_requests *requests,
                                      const struct engine_request *request,
                                      const struct wire_reply *reply) {
    struct engine_session *session = request->session;
    bool is_of_session = reply->index != 0 && !reply_refuses_client(reply->status, reply->detail);
    if (!is_of_session || request->wire.sequence <= session->skipped + WIRE_SESSION_WINDOW) return;
    session->skipped = request->wire.sequence - WIRE_SESSION_WINDOW;
    if (session->abandoned <= session->skipped)
        abandoned_forget(requests, session);
    else
        release_later_changes(requests);
}

// ---------------------------------------------------------------- skipping

// Nobody would release the lock again.
static bool release_must_go_on(const struct engine_request *request) {
    return request->wire.op == WIRE_OP_RELEASE && !request->is_cleanup &&
           (request->done == NULL || request->persists);
}

// The cluster would refuse them for the same reason.
static void refuse_waiting(struct engine_requests *requests, const struct engine_result *refusal) {
    EACH(engine_request, request, &requests->abandoned.waiting, queue) {
        if (release_must_go_on(request)) { // new credentials may let it through
            request_sleep(requests, request, requests->abandoned.next_ns);
            continue;
        }
        struct engine_result result;
        request_describe(request, &result);
        result.status = refusal->status;
        result.detail = refusal->detail;
        request_set_result(requests, request, &result);
    }
}

static void on_skipped(void *context, const struct engine_result *answer) {
    struct engine_session *session = context;
    struct engine_requests *requests = session->requests;
    session->is_skipping = false;
    if (answer->status == WIRE_UNKNOWN || answer->status == ENGINE_CLOSED) return;
    if (answer->index != 0 && !reply_refuses_client(answer->status, answer->detail)) return;
    requests->abandoned.next_ns = requests->now_ns + requests_jitter(requests, SESSION_PAUSE_NS);
    refuse_waiting(requests, answer);
}

static void start_skip(struct engine_requests *requests, struct engine_session *session) {
    const struct engine_call call = {.op = WIRE_OP_LEASE_KEEPALIVE,
                                     .is_cleanup = true,
                                     .lease = session->id, // no lease has the id of a session
                                     .timeout_ns = NEVER};
    assert(session->id != 0 && session->abandoned != 0);
    session->is_skipping = true;
    session_skip(requests, session, session->abandoned,
                 request_create(requests, &call, false, on_skipped, session));
}

static void time_out_held(struct engine_requests *requests) {
    struct engine_abandoned *abandoned = &requests->abandoned;
    abandoned->deadline_ns = NEVER;
    EACH(engine_request, request, &abandoned->held, queue) {
        if (!requests_is_due(requests, request->deadline_ns)) {
            abandoned->deadline_ns = min_u64(abandoned->deadline_ns, request->deadline_ns);
            continue;
        }
        request_describe(request, &request->result);
        request->result.status = WIRE_UNKNOWN;
        requests_count(requests, ENGINE_COUNT_UNKNOWN);
        report_held(requests, request);
    }
}

static bool release_waits(const struct engine_abandoned *abandoned) {
    EACH(engine_request, request, &abandoned->waiting, queue) {
        if (call_gives_back(request->wire.op)) return true;
    }
    return false;
}

// A skip waits for older changes. One of these may wait for the very cache that a release ends.
void abandoned_start_skips(struct engine_requests *requests) {
    struct engine_abandoned *abandoned = &requests->abandoned;
    if (requests_is_due(requests, abandoned->deadline_ns)) time_out_held(requests);
    if (!abandoned->waiting.first && !requests_is_due(requests, abandoned->next_ns)) return;
    EACH(engine_session, session, &abandoned->sessions, abandoned_link) {
        if (session->is_skipping) continue;
        if (session_can_skip(session, session->abandoned))
            start_skip(requests, session);
        else if (release_waits(abandoned))
            session_hurry_skip(requests, session);
    }
}
