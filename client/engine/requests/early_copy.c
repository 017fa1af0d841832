// Early copies: a lost datagram costs a few round trips, and not the 20 ms of a request's own
// timer.
//
// This follows TCP's tail loss probe (RFC 8985). One timer watches the oldest request that the
// leader has not answered. When that is overdue, it is sent again. If the leader has said anything
// since, so are the requests that were sent together with it. So a leader that stalls gets
// EARLY_COPIES_MAX requests more, however many are open. An early copy does not count as silence.
//
// A second reply shows that a copy was needless. The engine then waits twice as long, and shortens
// that time slowly, so it settles where about one request in 300 is copied in vain. Copies also use
// up a credit that replies restore. That bounds them when an overloaded network drops datagrams.
// The copy of a lone request is cheaper: its caller sends only one datagram in each round trip, and
// no later reply could reveal the loss.
#include "private.h"

#define EARLY_COPIES_MAX 2u
#define TOGETHER_MAX     32u // about a datagram of short requests

#define MARGIN_NS_FIRST (2 * MS_NS)
#define MARGIN_NS_MIN   (100 * US_NS)
#define MARGIN_NS_MAX   (RETRY_NS_MIN / 2)
#define SHRINK_FIRST    16u // each reply takes this share off the margin, until a copy was needless
#define SHRINK_LATER    512u

#define CREDIT_MAX    512 // in replies
#define COPY_COST     8
#define LONE_COST     2
#define NEEDLESS_COST 200

void early_copy_begin(struct engine_requests *requests) {
    requests->early = (struct engine_early_copies){
        .margin_ns = MARGIN_NS_FIRST, .shrink = SHRINK_FIRST, .credit = CREDIT_MAX};
}

void early_copy_note_reply(struct engine_requests *requests) {
    struct engine_early_copies *early = &requests->early;
    early->credit += early->credit < CREDIT_MAX;
    if (early->margin_ns > MARGIN_NS_MIN) early->margin_ns -= early->margin_ns / early->shrink;
}

void early_copy_note_stale(struct engine_requests *requests, const struct wire_reply *reply) {
    struct engine_early_copies *early = &requests->early;
    if (reply->sequence != early->sequence || reply->op != early->op) return;
    requests_count(requests, ENGINE_COUNT_EARLY_COPIES_NEEDLESS);
    early->credit = early->credit > -CREDIT_MAX ? early->credit - NEEDLESS_COST : early->credit;
    early->shrink = SHRINK_LATER;
    early->margin_ns = min_u64(2 * early->margin_ns + requests->round_trip_ns, MARGIN_NS_MAX);
}

// Only its own timer can tell that a node gets no GSO batches (gso.c).
static bool may_copy(const struct engine_requests *requests, const struct engine_request *request) {
    return request->awaiting && !request->queue.list && request->early_copies < EARLY_COPIES_MAX &&
           request_attempts_since_redirect(request) == request->early_copies + 1u &&
           (!request->tests_gso || requests->endpoints[request->target].gso_works);
}

uint64_t early_copy_due_ns(const struct engine_requests *requests) {
    const struct engine_request *oldest = request_oldest_unanswered(requests);
    if (!oldest || requests->early.credit < COPY_COST || !may_copy(requests, oldest)) return NEVER;
    // In the Byzantine mode a request goes to all nodes, and some of them are enough.
    if (!requests->measured || requests_agree(requests)) return NEVER;
    if (requests->endpoints[oldest->target].backoff_ns != 0) return NEVER;
    uint64_t wait_ns = (round_trip_longest_ns(requests) + requests->early.margin_ns)
                       << oldest->early_copies;
    return wait_ns <= MARGIN_NS_MAX ? oldest->last_sent_ns + wait_ns : NEVER;
}

void early_copy_enqueue(struct engine_requests *requests) {
    struct engine_early_copies *early = &requests->early;
    early->is_due = false;
    if (early_copy_due_ns(requests) > requests->now_ns) return;
    const struct engine_request *oldest = request_oldest_unanswered(requests);
    requests_count(requests, ENGINE_COUNT_EARLY_COPIES);
    early->credit -= oldest->silence.next == oldest->silence.previous ? LONE_COST : COPY_COST;
    early->sequence = oldest->wire.sequence;
    early->op = oldest->wire.op;
    bool is_overtaken = requests->endpoints[requests->leader].heard_ns > oldest->last_sent_ns;
    congestion_note_repeat(requests, oldest);
    uint32_t left = is_overtaken ? TOGETHER_MAX : 1;
    CLIST_EACH(engine_request, request, &requests->silences[requests->leader], silence) {
        if (request->last_sent_ns != oldest->last_sent_ns || left-- == 0 ||
            !may_copy(requests, request))
            break;
        request->early_copies++;
        retry_now(requests, request);
    }
}
