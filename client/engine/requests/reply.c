// Matches a node's reply to the request that waits for it, and acts on its status.
#include "lists.h"
#include "private.h"

struct engine_request *request_find_open(struct engine_requests *requests,
                                         const struct wire_reply *reply) {
    // The reply that opens a session may name the new session.
    uint64_t session = reply->op == WIRE_OP_SESSION_OPEN ? 0 : reply->session;
    CLIST_EACH(engine_request, request, request_bucket(requests, session, reply->sequence),
               by_sequence) {
        if (request->wire.session != session || request->wire.sequence != reply->sequence) continue;
        if (request->wire.op == reply->op && request->attempts != 0) return request;
    }
    return NULL;
}

static struct engine_request *find_open(struct engine_requests *requests, uint32_t from,
                                        const struct wire_reply *reply) {
    struct engine_request *request = request_find_open(requests, reply);
    if (request == NULL || request->target == from) return request;
    // The node answers only for itself, so the reply must come from the node that was asked.
    bool own = wire_op_is_for_any_node(reply->op) || reply->status == WIRE_NOT_LEADER ||
               reply->status == WIRE_BUSY;
    return own ? NULL : request;
}

static void on_not_leader(struct engine_requests *requests, struct engine_request *request,
                          uint32_t from, uint64_t hint) {
    bool was_leaderless = requests->leaderless_ns != 0;
    uint64_t longest_ns = route_not_leader(requests, from, hint);
    // The pauses so far were for the election, which is over.
    if (was_leaderless && requests->leaderless_ns == 0) longest_ns = 0;
    request_note_redirected(request);
    uint32_t times = request->redirects++;
    uint64_t pause_ns = 0;
    if (times >= REDIRECTS_AT_ONCE)
        pause_ns =
            requests_backoff(requests, REDIRECT_NS, REDIRECT_NS_MAX, times - REDIRECTS_AT_ONCE);
    retry_refused(requests, request, pause_ns < longest_ns ? pause_ns : longest_ns);
}

static void on_busy(struct engine_requests *requests, struct engine_request *request,
                    uint16_t detail) {
    requests_count(requests, ENGINE_COUNT_BUSY);
    requests->trouble = TROUBLE_BUSY;
    requests->detail = detail;
    request->was_busy = true;
    request->meets_caches = detail == WIRE_BUSY_CACHED;
    uint64_t wait_ns = (requests->now_ns - max_u64(request->first_sent_ns, request->moved_ns)) / 4;
    if (wait_ns < BUSY_NS) wait_ns = BUSY_NS;
    wait_ns = min_u64(wait_ns, request->meets_caches ? CACHED_NS_MAX : BUSY_NS_MAX);
    retry_refused(requests, request, requests_jitter(requests, wait_ns));
}

static void finish_with_reply(struct engine_requests *requests, struct engine_request *request,
                              const struct wire_reply *reply) {
    const struct engine_result result = {
        // it has all fields, so it need not be zeroed first
        .op = reply->op,
        .status = reply->status,
        .value_length = reply->value_length,
        .detail = reply->detail,
        .mode = request->wire.mode,
        .name_length = request->wire.name_length,
        .attempts = request->attempts,
        .session = request->wire.session,
        .sequence = 0,
        .lease = request->wire.lease,
        .token = reply->token,
        .amount = reply->amount,
        .index = reply->index,
        .hold = 0,
        .first_sent_ns = request->first_sent_ns,
        .round_trip_ns = request->attempts == 1 ? requests->now_ns - request->first_sent_ns : 0,
        .name = request->name,
        .value = wire_reply_value(reply),
    };
    if (requests->abandoned.sessions.first && request->session && request->session->abandoned)
        abandoned_note_reply(requests, request, reply);
    if (abandoned_precedes(requests, request))
        abandoned_hold_result(requests, request, &result);
    else
        request_finish(requests, request, &result);
}

// True: the reply is such a refusal.
static bool note_refusal(struct engine_requests *requests, const struct wire_reply *reply) {
    if (reply->status != WIRE_FULL && reply->status != WIRE_DENIED &&
        reply->status != WIRE_UNAUTHENTICATED)
        return false;
    requests->trouble = reply->status == WIRE_FULL     ? TROUBLE_FULL
                        : reply->status == WIRE_DENIED ? TROUBLE_DENIED
                                                       : TROUBLE_NONE;
    if (requests->trouble == TROUBLE_DENIED && wire_op_is_for_backups(reply->op) &&
        reply->detail == WIRE_MAY_ADMIN)
        requests->trouble = TROUBLE_NO_BACKUP;
    requests->detail = reply->detail;
    requests->dates = reply->dates;
    return true;
}

// The engine checks the fields of a request. So if a node refuses one before the log, it lacks the
// feature. Only for members and access does the node know more rules.
static bool is_too_new(const struct engine_request *request, const struct wire_reply *reply) {
    const struct wire_request *wire = &request->wire;
    if (reply->status != WIRE_BAD_REQUEST || reply->index != 0) return false;
    if (wire->op == WIRE_OP_MEMBER_CHANGE || wire->op == WIRE_OP_ACCESS_CHANGE ||
        wire->op == WIRE_OP_ACCESS_LIST)
        return false;
    return wire_request_level(wire) > 0 ||
           (wire->op == WIRE_OP_LEASE_GRANT && wire->ttl_ms > WIRE_TTL_MS_MAX);
}

// A refusal of the client itself does not come from its session, so an earlier copy may have been
// executed.
static bool may_have_happened(const struct engine_request *request,
                              const struct wire_reply *reply) {
    return reply_refuses_client(reply->status, reply->detail) && request->wire.session != 0 &&
           request->doubled;
}

// The engine repeats a release whose result the caller does not learn. New credentials may let it
// through.
static bool release_goes_on(const struct engine_request *request, const struct wire_reply *reply) {
    return request->wire.op == WIRE_OP_RELEASE && !request->is_cleanup &&
           reply_refuses_client(reply->status, reply->detail) &&
           (request->done == NULL || request->persists || may_have_happened(request, reply));
}

static void repeat_release(struct engine_requests *requests, struct engine_request *request,
                           const struct wire_reply *reply) {
    note_refusal(requests, reply);
    retry_refused(requests, request, 1 + requests_jitter(requests, RETRY_NS_MAX));
    if (request->done != NULL && !request_release_in_background(requests, request))
        request_fail(requests, request, WIRE_UNKNOWN);
}

static void count_reply(struct engine_requests *requests, struct engine_request *request,
                        const struct wire_reply *reply) {
    requests_count(requests, ENGINE_COUNT_REPLIES);
    if (request->tests_gso) gso_test_answered(requests, request);
    if (reply->index <= requests->newest) return;
    requests->newest = reply->index;
    requests->credentials.revoked_ns = 0; // a restore can undo a revocation
}

// False: a callback has ended the request.
static bool note_leader(struct engine_requests *requests, struct engine_request *request,
                        uint32_t from) {
    uint64_t order = request->order;
    retry_answered(requests, request);
    return !route_leader_answered(requests, from) ||
           (request->state == REQUEST_OPEN && request->order == order);
}

static void take_answer(struct engine_requests *requests, struct engine_request *request,
                        const struct wire_reply *reply) {
    if (reply->status == WIRE_DENIED && reply->detail == WIRE_DENIED_OWNER && request->session)
        session_verify(requests, request->session);
    if (reply->status == WIRE_NO_SESSION && request->wire.session != 0) {
        session_lost(requests, request);
    } else if (reply->status == WIRE_STALE_SEQUENCE) {
        bool noticed = !request->session; // and the session was given up
        requests_count(requests, ENGINE_COUNT_STALE_SEQUENCE);
        request_fail(requests, request, WIRE_UNKNOWN);
        if (!noticed) session_is_shared(requests);
    } else if (release_goes_on(request, reply)) {
        repeat_release(requests, request, reply);
    } else if (reply->status >= WIRE_FULL && note_refusal(requests, reply) &&
               may_have_happened(request, reply)) {
        request_fail(requests, request, WIRE_UNKNOWN);
    } else {
        if (is_too_new(request, reply)) requests->trouble = TROUBLE_TOO_OLD;
        finish_with_reply(requests, request, reply);
    }
}

static bool has_part(const struct wire_reply *reply) {
    return wire_op_reads_parts(reply->op) && reply->status == WIRE_OK;
}

// The request stays open. If no further frame comes in time, it asks only for the later parts.
static void await_next_part(struct engine_requests *requests, struct engine_request *request,
                            uint32_t from, const struct wire_reply *reply) {
    struct wire_request *wire = &request->wire;
    uint64_t passed = reply->part - (wire->first_part + wire->count);
    if (!note_leader(requests, request, from)) return;
    if (passed < wire->mode) {
        wire->count += (uint16_t)(passed + 1);
        wire->mode -= (uint8_t)(passed + 1);
    }
    request->awaiting = false;
    clist_remove(&request->silence);
    request_sleep(requests, request, requests->now_ns + round_trip_timeout_ns(requests));
}

OUT_OF_LINE static void take_reply(struct engine_requests *requests, struct engine_request *request,
                                   uint32_t from, const struct wire_reply *reply) {
    bool no_session =
        reply->op == WIRE_OP_SESSION_OPEN && reply->status == WIRE_OK && reply->new_session == 0;
    if (reply->status >= WIRE_STATUS_COUNT || no_session) {
        requests_count(requests, ENGINE_COUNT_DROP_STATUS);
        return;
    }
    count_reply(requests, request, reply);
    if (reply->status == WIRE_DENIED && reply->detail == WIRE_DENIED_REVOKED) {
        if (!requests->frame_is_outdated) note_refusal(requests, reply);
        if (revoked_postpone(requests, request)) return;
    }
    if (wire_op_watches(reply->op)) { // shows neither who leads nor how long a packet takes
        route_silence_is_over(requests);
        note_refusal(requests, reply);
        if (reply->op == WIRE_OP_FEED && reply->status == WIRE_OK)
            requests->hooks->feed_frame(requests, request, reply);
        else
            finish_with_reply(requests, request, reply);
        return;
    }
    if (reply->status == WIRE_NOT_LEADER) {
        on_not_leader(requests, request, from, reply->leader_endpoint);
        return;
    }
    if (has_part(reply) && !request->owned && request->wire.proof != 0) { // of a fetch (lists.h)
        requests->hooks->feed_frame(requests, request, reply);
        if (reply->detail & WIRE_PART_MORE) {
            await_next_part(requests, request, from, reply);
            return;
        }
    }
    round_trip_measure(requests, request);
    if (reply->status == WIRE_BUSY)
        on_busy(requests, request, reply->detail);
    else if (wire_op_is_local(reply->op) || note_leader(requests, request, from))
        take_answer(requests, request, reply);
}

void request_reply(struct engine_requests *requests, uint32_t from,
                   const struct wire_reply *reply) {
    struct engine_request *request = find_open(requests, from, reply);
    if (!request && reply->op == WIRE_OP_SUBSCRIBE) {
        subscription_reply(requests, from, reply);
    } else if (!request) {
        requests_count(requests, ENGINE_COUNT_DROP_STALE);
        early_copy_note_stale(requests, reply);
        round_trip_note_stale(requests, reply);
        congestion_note_stale(requests, reply);
        if (reply->op == WIRE_OP_FEED) question_note_stale(requests, reply);
        if (has_part(reply) && reply->detail == WIRE_PART_MORE)
            requests->hooks->feed_frame(requests, NULL, reply);
        if (reply->op == WIRE_OP_COMMIT) requests->hooks->late_commit(requests, reply);
    } else if (reply->status != WIRE_OK || !request->session ||
               requests->options.takes_no_shortcuts) {
        take_reply(requests, request, from, reply);
    } else { // what remains of take_reply() for a change that has succeeded
        count_reply(requests, request, reply);
        round_trip_measure(requests, request);
        if (note_leader(requests, request, from)) finish_with_reply(requests, request, reply);
    }
}
