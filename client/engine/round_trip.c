// How long replies take, and so how long the engine waits before it sends a request again. The time
// is smoothed as in TCP (RFC 6298). Requests that were sent more than once are not measured,
// because the reply may belong to any copy (Karn's algorithm).
#include "engine_internal.h"

void round_trip_measure(struct engine *engine, const struct engine_request *answered) {
    if (answered->attempts != 1) return;
    uint64_t ns = engine->now_ns - answered->first_sent_ns;
    if (!engine->measured || ns < engine->shortest_ns) engine->shortest_ns = ns;
    if (!engine->measured) {
        engine->measured = true;
        engine->round_trip_ns = ns;
        engine->variation_ns = ns / 2;
        return;
    }
    uint64_t difference_ns =
        ns > engine->round_trip_ns ? ns - engine->round_trip_ns : engine->round_trip_ns - ns;
    engine->variation_ns = (3 * engine->variation_ns + difference_ns) / 4;
    engine->round_trip_ns = (7 * engine->round_trip_ns + ns) / 8;
}

uint64_t round_trip_patience_ns(const struct engine *engine) {
    if (!engine->measured) return RETRY_NS_FIRST;
    uint64_t ns = engine->round_trip_ns + 4 * engine->variation_ns;
    // Replies that arrive together have taken equally long, which hides the variation.
    if (ns < 2 * engine->round_trip_ns) ns = 2 * engine->round_trip_ns;
    if (ns < RETRY_NS_MIN) return RETRY_NS_MIN;
    return ns < RETRY_NS_MAX ? ns : RETRY_NS_MAX;
}
