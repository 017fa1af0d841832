// How long replies take, and so how long the engine waits before it sends a request again. The time
// is smoothed as in TCP (RFC 6298). Requests that were sent more than once are not measured,
// because the reply may belong to any copy (Karn's algorithm). Requests that were sent together
// and are answered in one frame count as one.
//
// If all replies come later than the timer, nothing is measured, and each request would be sent
// several times for ever. A crowd of such clients keeps a slow leader slow. So a node keeps the
// doubled time of a repeat for later requests, until one of them is measured.
#include "private.h"

#define BACKOFF_LASTS_NS (10 * SECOND_NS) // for a client that has sent nothing since

OUT_OF_LINE static void add_sample(struct engine_requests *requests,
                                   const struct engine_request *answered) {
    uint64_t ns = requests->now_ns - answered->first_sent_ns;
    requests->endpoints[answered->target].backoff_until_ns = 0;
    if (answered->endpoint == ROUTE_MAX)
        requests->congestion.answered_sent_ns = answered->first_sent_ns;
    early_copy_note_reply(requests);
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

void round_trip_measure(struct engine_requests *requests, const struct engine_request *answered) {
    if (answered->first_sent_ns == requests->frame_measures_ns || answered->attempts != 1) return;
    if (answered->first_sent_ns < requests->sendable_ns) return;
    requests->frame_measures_ns = answered->first_sent_ns;
    add_sample(requests, answered);
}

void round_trip_back_off(struct engine_requests *requests, const struct engine_request *request) {
    uint64_t waited_ns = min_u64(request->next_ns - request->last_sent_ns, RETRY_NS_MAX / 2);
    struct engine_endpoint *node = &requests->endpoints[request->target];
    node->backoff_ns = max_u64(2 * waited_ns, round_trip_backoff_ns(requests, request->target));
    node->backoff_until_ns = requests->now_ns + BACKOFF_LASTS_NS;
}

uint64_t round_trip_timeout_ns(const struct engine_requests *requests) {
    if (!requests->measured) return RETRY_NS_FIRST;
    uint64_t ns = round_trip_longest_ns(requests);
    if (ns < RETRY_NS_MIN) return RETRY_NS_MIN;
    return ns < RETRY_NS_MAX ? ns : RETRY_NS_MAX;
}
