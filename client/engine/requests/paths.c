// Paths to nodes that work only in part.
//
// Narrow paths (path.h). When a request gets no answer, the engine probes the node. If the path
// turns out to be narrow, it cuts its long frames in two, and asks the node to do the same.
//
// Relays. A follower may name a leader that this client can't reach. The engine then asks that
// follower to pass its requests on. It stops after a second, and probes the leader. If the leader
// is still silent, the next redirection begins another second.
#include "private.h"

#define ROUNDS         3u
#define PROBE_AGAIN_NS SECOND_NS
#define WIDEN_NS       (10 * SECOND_NS) // a narrow path is probed again after this time
// A leader that has died is silent too, but followers soon stop naming it.
#define UNREACHABLE_NS (300 * MS_NS)
#define RELAY_NS       SECOND_NS

void paths_suspect(struct engine_requests *requests, uint32_t endpoint) {
    struct engine_paths *paths = &requests->paths;
    uint64_t *probed_ns = &requests->endpoints[endpoint].probed_ns;
    bool lately = *probed_ns != 0 && requests->now_ns - *probed_ns < PROBE_AGAIN_NS;
    if (requests->cluster == 0 || paths->probes > 0 || lately) return;
    *probed_ns = paths->due_ns = requests->now_ns;
    paths->endpoint = endpoint;
    paths->probes = 2 * ROUNDS;
    requests_wake_at(requests, requests->now_ns);
}

// From when on a follower may pass requests on to the leader that it names. NEVER: it is not
// silent.
static uint64_t unreachable_from_ns(const struct engine_requests *requests, uint64_t hint) {
    uint32_t leader = hint != 0 ? route_find(requests, hint) : ROUTE_MAX;
    if (leader == ROUTE_MAX) return NEVER;
    const struct engine_endpoint *endpoint = &requests->endpoints[leader];
    return endpoint->silent >= ROUTE_SILENT ? endpoint->heard_ns + UNREACHABLE_NS : NEVER;
}

uint64_t paths_until_relay_ns(const struct engine_requests *requests, uint64_t hint) {
    if (requests->paths.relay_until_ns == requests->now_ns + RELAY_NS) return 0;
    uint64_t from_ns = unreachable_from_ns(requests, hint);
    return from_ns > requests->now_ns ? from_ns - requests->now_ns : NEVER;
}

bool paths_relay(struct engine_requests *requests, uint32_t follower, uint64_t hint) {
    uint32_t leader = route_find(requests, hint);
    if (leader == follower || requests->now_ns < unreachable_from_ns(requests, hint)) return false;
    if (paths_relay_at(requests, follower)) return true;
    requests->paths.relay = follower;
    requests->paths.relay_until_ns = requests->now_ns + RELAY_NS;
    requests_count(requests, ENGINE_COUNT_RELAYS);
    paths_suspect(requests, leader);
    return true;
}

// ---------------------------------------------------------------- sending

static bool send_probe(struct engine_requests *requests, struct engine_datagram *datagram) {
    struct engine_paths *paths = &requests->paths;
    struct engine_endpoint *endpoint = &requests->endpoints[paths->endpoint];
    bool is_long = paths->probes % 2 == 0;
    if (!requests_is_due(requests, paths->due_ns)) return false;
    // A node that says nothing at all is down or overloaded, and further rounds would show nothing.
    bool is_settled = endpoint->path.long_answered || endpoint->heard_ns < endpoint->probed_ns;
    if (is_long && paths->probes < 2 * ROUNDS && is_settled) {
        paths->probes = 0;
        return false;
    }
    if (is_long && path_begin_round(&endpoint->path))
        requests_count(requests, ENGINE_COUNT_PATHS_NARROW);
    if (!is_long)
        paths->due_ns = requests->now_ns + round_trip_routine_ns(requests, paths->endpoint);
    paths->probes--;
    struct wire_writer writer;
    send_begin_frame(requests, &writer, 0);
    path_write_probe(&writer, is_long);
    send_finish_datagram(requests, datagram, &writer, paths->endpoint);
    requests_count(requests, ENGINE_COUNT_PROBES);
    return true;
}

bool paths_send(struct engine_requests *requests, struct engine_datagram *datagram) {
    struct engine_paths *paths = &requests->paths;
    requests->gso_batch.count = 0;
    if (paths->cut_for == 0) return send_probe(requests, datagram);
    *datagram = (struct engine_datagram){paths->cut_for,
                                         path_cut(requests->frame, true, paths->sent), paths->sent};
    paths->cut_for = 0;
    requests_count(requests, ENGINE_COUNT_DATAGRAMS_SENT);
    return true;
}

void paths_cut(struct engine_requests *requests, struct engine_datagram *datagram,
               uint32_t target) {
    const struct engine_endpoint *endpoint = &requests->endpoints[target];
    if (endpoint->path.narrow && requests->now_ns - endpoint->probed_ns >= WIDEN_NS)
        paths_suspect(requests, target);
    if (datagram->length <= PATH_NARROW_MAX) return;
    requests->paths.cut_for = datagram->endpoint;
    datagram->length = path_cut(requests->frame, false, requests->paths.sent);
    datagram->bytes = requests->paths.sent;
}

// ---------------------------------------------------------------- receiving

const void *paths_join(struct engine_requests *requests, uint64_t from, const void *bytes,
                       uint32_t *length) {
    struct engine_paths *paths = &requests->paths;
    memcpy(paths->joined, bytes, *length);
    *length = path_join(paths->halves, PATH_HALVES, from, paths->joined);
    return *length != 0 ? paths->joined : NULL;
}
