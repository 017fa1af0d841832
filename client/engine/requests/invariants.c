// Invariants of requests and sessions. These checks visit every slot, so only the simulator and the
// tests run them. Each returns what is wrong, or NULL.
#include "private.h"

// A request that nothing wakes would never call its callback.
static const char *check_progress(const struct engine_requests *requests,
                                  const struct engine_request *request) {
    if (request->state == REQUEST_FINISHED) {
        const struct list *queue = request->queue.list;
        bool is_listed = queue == &requests->finished || queue == &requests->abandoned.held;
        return is_listed ? NULL : "a result is never reported";
    }
    if (!clist_is_linked(&request->by_age)) return "a request is missing from the list by age";
    uint64_t wake_ns =
        min_u64(request->young_ns, timer_next_ns(&requests->request_timers, &request->timer));
    if (wake_ns > request->deadline_ns) return "a request sleeps beyond its deadline";
    if (!request->queue.list && wake_ns > request->next_ns) return "a request misses its retry";
    return NULL;
}

// Outside the window, the cluster could no longer tell a retry from a new command.
static const char *check_window(const struct engine_requests *requests,
                                const struct engine_request *request) {
    const struct engine_session *session = request->session;
    if (request->state != REQUEST_OPEN || request->wire.session != session->id)
        return "a request refers to a session that it has left";
    uint64_t age = session->sequence - request->wire.sequence;
    if (age >= WIRE_SESSION_WINDOW) return "an open request is outside its session's window";
    return session->open >> age & 1 ? NULL : "a session has forgotten an open request";
}

static const char *check_slots(const struct engine_requests *requests) {
    uint32_t used = 0, spare = 0, for_leader = 0, in_sessions = 0, excluded = 0;
    for (uint32_t i = 0; i < requests->request_count; i++) {
        const struct engine_request *request = &requests->slots[i];
        if (request->state == REQUEST_FREE) {
            if (request->session || request->timer.position || request->queue.list)
                return "a free request is still in use";
            continue;
        }
        const char *broken = check_progress(requests, request);
        if (!broken && request->session) broken = check_window(requests, request);
        if (broken) return broken;
        used++;
        spare += request->spare;
        for_leader += request->state == REQUEST_OPEN && request->endpoint == ROUTE_MAX;
        excluded += request->state == REQUEST_OPEN && request->is_excluded;
        in_sessions += request->session != NULL;
    }
    if (excluded != requests->congestion.excluded) return "the congestion window is miscounted";
    bool counts_agree = used == requests->used_requests && spare == requests->spare_calls &&
                        for_leader == requests->for_leader && in_sessions == requests->open_changes;
    return counts_agree ? NULL : "requests are miscounted";
}

static const char *check_sessions(const struct engine_requests *requests) {
    uint32_t open = 0;
    for (uint32_t i = 0; i < session_count(&requests->options); i++) {
        const struct engine_session *session = &requests->sessions[i];
        open += (uint32_t)__builtin_popcount(session->open);
        if ((session->abandoned != 0) != (session->abandoned_link.list != NULL))
            return "an abandoned change is never skipped";
        if (session->abandoned > session->sequence) return "a session abandons an unused number";
    }
    return open == requests->open_changes ? NULL : "a window is blocked by a request that is over";
}

static const char *check_abandoned(const struct engine_abandoned *abandoned) {
    bool holds_back =
        abandoned->order != NEVER || abandoned->waiting.first || abandoned->held.first;
    return holds_back && !abandoned->sessions.first ? "changes wait for no abandoned change" : NULL;
}

const char *requests_check(const struct engine_requests *requests) {
    const char *broken = check_slots(requests) ?: check_sessions(requests);
    return broken ?: check_abandoned(&requests->abandoned);
}
