// The congestion window: how many requests may be on their way to the leader and back.
//
// It follows TCP (RFC 5681), but counts requests. It doubles with each round trip until the first
// loss, and then grows slowly. It grows only while requests wait for it. A loss shrinks it, once in
// a round trip. Silence alone does not: a slow disk is silent too, and a full window sends nothing.
// So a request counts as lost only if a later one was answered (RFC 8985). If both of its copies
// are answered after all, the window gets its size back (RFC 3708).
//
// Requests pass the window in their order. Renewals and the engine's own few requests never wait.
// Requests that a node has refused or keeps on purpose take no room: they may wait for a later one.
#include "private.h"

#define CONGESTION_FIRST 64u // three datagrams of short requests
#define CONGESTION_MIN   8u
#define CONGESTION_STEP  4u // in each round trip after the first loss

void congestion_begin(struct engine_requests *requests) {
    requests->congestion = (struct engine_congestion){
        .window = CONGESTION_FIRST, .free_up_to = CONGESTION_FIRST, .threshold = UINT32_MAX};
}

// The window is full. Uses the replies since it was last full, up to those of one window.
static void grow_window(struct engine_requests *requests) {
    struct engine_congestion *congestion = &requests->congestion;
    uint64_t replies = requests->counters[ENGINE_COUNT_REPLIES];
    uint32_t fresh = (uint32_t)min_u64(replies - congestion->replies, congestion->window);
    congestion->replies = replies;
    if (congestion->window < congestion->threshold) {
        congestion->window = min_u32(congestion->window + fresh, congestion->threshold);
    } else {
        congestion->credit += fresh * CONGESTION_STEP;
        uint32_t steps = congestion->credit / congestion->window;
        congestion->credit -= steps * congestion->window;
        congestion->window += steps;
    }
}

static uint32_t in_flight(const struct engine_requests *requests) {
    return requests->for_leader - requests->congestion.held.count - requests->congestion.excluded;
}

static void note_free_room(struct engine_congestion *congestion) {
    congestion->free_up_to = congestion->held.first ? 0 : congestion->window;
}

static bool never_waits(const struct engine_request *request) {
    return request->endpoint != ROUTE_MAX || request->sent_once || request->urgent ||
           request->spare || request->is_cleanup || request_renews(request) ||
           request->wire.op == WIRE_OP_SESSION_OPEN;
}

bool congestion_holds(struct engine_requests *requests, struct engine_request *request) {
    struct engine_congestion *congestion = &requests->congestion;
    if (never_waits(request)) return false;
    if (!congestion->held.first && in_flight(requests) <= congestion->window) return false;
    requests_count(requests, ENGINE_COUNT_CONGESTION_WAITS);
    list_append(&congestion->held, &request->queue);
    note_free_room(congestion);
    return true;
}

struct engine_request *congestion_next(struct engine_requests *requests) {
    struct engine_congestion *congestion = &requests->congestion;
    if (congestion->held.first && in_flight(requests) >= congestion->window) grow_window(requests);
    struct engine_request *request = NULL;
    if (congestion->held.first && in_flight(requests) < congestion->window) {
        request = request_in_queue(congestion->held.first);
        list_remove(&request->queue);
    }
    note_free_room(congestion);
    return request;
}

void congestion_exclude(struct engine_requests *requests, struct engine_request *request) {
    if (request->is_excluded || request->endpoint != ROUTE_MAX) return;
    request->is_excluded = true;
    requests->congestion.excluded++;
}

// ---------------------------------------------------------------- losses

void congestion_note_loss(struct engine_requests *requests, const struct engine_request *lost) {
    struct engine_congestion *congestion = &requests->congestion;
    if (lost->first_sent_ns <= congestion->cut_ns || lost->is_excluded) return;
    // A handle that hardly uses its window has not caused the loss.
    if (in_flight(requests) + congestion->held.count <= CONGESTION_MIN) return;
    requests_count(requests, ENGINE_COUNT_CONGESTION_CUTS);
    congestion->undo = (struct engine_congestion_undo){lost->wire.session, lost->wire.sequence,
                                                       congestion->window, congestion->threshold};
    congestion->cut_ns = requests->now_ns;
    congestion->window = congestion->threshold = max_u32(congestion->window / 2, CONGESTION_MIN);
    congestion->credit = 0;
    note_free_room(congestion);
}

void congestion_note_repeat(struct engine_requests *requests,
                            const struct engine_request *request) {
    bool is_overtaken = request->last_sent_ns < requests->congestion.answered_sent_ns;
    if (is_overtaken && request->awaiting && request->endpoint == ROUTE_MAX)
        congestion_note_loss(requests, request);
}

void congestion_note_stale(struct engine_requests *requests, const struct wire_reply *reply) {
    struct engine_congestion *congestion = &requests->congestion;
    struct engine_congestion_undo *undo = &congestion->undo;
    if (undo->window == 0 || reply->sequence != undo->sequence || reply->session != undo->session)
        return;
    congestion->window = max_u32(congestion->window, undo->window);
    congestion->threshold = undo->threshold;
    undo->window = 0;
    note_free_room(congestion);
}
