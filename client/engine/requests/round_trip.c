// How long replies take, and so how long the engine waits before it sends a request again. The time
// is smoothed as in TCP (RFC 6298). Requests that were sent more than once are not measured,
// because the reply may belong to any copy (Karn's algorithm). Requests that were sent together
// and are answered in one frame count as one.
//
// If all replies come later than the timer, nothing is measured, and each request would be sent
// several times for ever. A crowd of such clients keeps a slow leader slow. So a node keeps the
// doubled time of a repeat for later requests, until one of them is measured.
//
// On a crowded host, quick and slow replies alternate, and the smoothed time forgets the slow ones
// too soon. So the timers also outlast the slowest recent round trip. That of a repeated request
// counts if a second reply shows that the first copy had arrived (RFC 4015).
#include "private.h"

#define BACKOFF_LASTS_NS (10 * SECOND_NS) // for a client that has sent nothing since
#define PEAK_LASTS_NS    (2 * SECOND_NS)
#define PEAK_WEAR        64u // each quicker reply takes this share off the peak

static void note_peak(struct engine_requests *requests, uint64_t ns) {
    struct engine_slow_replies *slow = &requests->slow;
    uint64_t peak_ns = requests->slow.peak_ns;
    slow->peak_ns = max_u64(ns, peak_ns - peak_ns / PEAK_WEAR);
    if (2 * ns >= peak_ns) slow->until_ns = requests->now_ns + PEAK_LASTS_NS;
}

OUT_OF_LINE static void add_sample(struct engine_requests *requests,
                                   const struct engine_request *answered) {
    uint64_t ns = requests->now_ns - answered->first_sent_ns;
    requests->endpoints[answered->target].backoff_ns = 0;
    if (answered->endpoint == ROUTE_MAX)
        requests->congestion.answered_sent_ns = answered->first_sent_ns;
    early_copy_note_reply(requests);
    note_peak(requests, ns);
    if (!requests->measured || ns < requests->shortest_ns) requests->shortest_ns = ns;
    if (!requests->measured) {
        requests->measured = true;
        requests->round_trip_ns = ns;
        requests->variation_ns = ns / 2;
        return;
    }
    uint64_t difference_ns =
        ns > requests->round_trip_ns ? ns - requests->round_trip_ns : requests->round_trip_ns - ns;
    requests->variation_ns = (3 * requests->variation_ns + difference_ns) / 4;
    requests->round_trip_ns = (7 * requests->round_trip_ns + ns) / 8;
}

OUT_OF_LINE static void note_repeated(struct engine_requests *requests,
                                      const struct engine_request *answered) {
    struct engine_slow_replies *slow = &requests->slow;
    if (answered->was_busy || answered->moved_ns != 0) return;
    slow->session = answered->wire.session;
    slow->sequence = answered->wire.sequence;
    slow->took_ns = requests->now_ns - answered->first_sent_ns;
}

void round_trip_note_stale(struct engine_requests *requests, const struct wire_reply *reply) {
    struct engine_slow_replies *slow = &requests->slow;
    if (slow->took_ns == 0 || reply->sequence != slow->sequence || reply->session != slow->session)
        return;
    note_peak(requests, slow->took_ns);
    slow->took_ns = 0;
}

void round_trip_measure(struct engine_requests *requests, const struct engine_request *answered) {
    if (answered->first_sent_ns == requests->frame_measures_ns) return;
    if (answered->first_sent_ns < requests->sendable_ns) return;
    if (answered->attempts != 1) {
        note_repeated(requests, answered);
        return;
    }
    requests->frame_measures_ns = answered->first_sent_ns;
    add_sample(requests, answered);
}

void round_trip_back_off(struct engine_requests *requests, const struct engine_request *request) {
    uint64_t waited_ns = min_u64(requests->now_ns - request->last_sent_ns, RETRY_NS_MAX / 2);
    struct engine_endpoint *node = &requests->endpoints[request->target];
    node->backoff_ns = max_u64(2 * waited_ns, node->backoff_ns);
    node->backoff_until_ns = requests->now_ns + BACKOFF_LASTS_NS;
}

void round_trip_forget_old(struct engine_requests *requests, uint32_t endpoint) {
    struct engine_endpoint *node = &requests->endpoints[endpoint];
    if (requests->now_ns >= node->backoff_until_ns) node->backoff_ns = 0;
    if (requests->now_ns >= requests->slow.until_ns) requests->slow.peak_ns = 0;
}

uint64_t round_trip_timeout_ns(const struct engine_requests *requests) {
    if (!requests->measured) return RETRY_NS_FIRST;
    uint64_t ns = max_u64(round_trip_longest_ns(requests), 2 * requests->slow.peak_ns);
    if (ns < RETRY_NS_MIN) return RETRY_NS_MIN;
    return ns < RETRY_NS_MAX ? ns : RETRY_NS_MAX;
}

uint64_t round_trip_routine_ns(const struct engine_requests *requests, uint32_t endpoint) {
    uint64_t ns =
        max_u64(round_trip_timeout_ns(requests), requests->endpoints[endpoint].backoff_ns);
    if (requests->leader_confirmed == ROUTE_MAX) return ns;
    return max_u64(ns, requests->endpoints[requests->leader_confirmed].backoff_ns);
}
