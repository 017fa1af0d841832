// Paths to nodes that work only in part.
//
// Narrow paths (path.h). When a request gets no answer, the engine probes the node. If the path turns out
// to be narrow, it cuts its long frames in two, and asks the node to do the same.
//
// Relays. A follower may name a leader that this client can't reach. The engine then asks that follower to
// pass its requests on. It stops after a second, and probes the leader. If the leader is still silent, the
// next redirection begins another second.
#include "engine_internal.h"

#define ROUNDS         3u
#define PROBE_AGAIN_NS SECOND_NS
#define WIDEN_NS       (10 * SECOND_NS) // a narrow path is probed again after this time
// A leader that has died is silent too, but followers soon stop naming it.
#define UNREACHABLE_NS (300 * MS_NS)
#define RELAY_NS       SECOND_NS

void paths_suspect(struct engine *engine, uint32_t endpoint) {
    struct engine_paths *paths = &engine->paths;
    uint64_t *probed_ns = &engine->endpoints[endpoint].probed_ns;
    bool lately = *probed_ns != 0 && engine->now_ns - *probed_ns < PROBE_AGAIN_NS;
    if (!engine->members.supported || paths->probes > 0 || lately)
        return; // older nodes don't answer
    *probed_ns = paths->due_ns = engine->now_ns;
    paths->endpoint = endpoint;
    paths->probes = 2 * ROUNDS;
    engine_wake_at(engine, engine->now_ns);
}

// From when on a follower may pass requests on to the leader that it names. NEVER: it is not silent.
static uint64_t unreachable_from_ns(const struct engine *engine, uint64_t hint) {
    uint32_t leader = hint != 0 ? route_find(engine, hint) : ROUTE_MAX;
    if (!engine->members.supported || leader == ROUTE_MAX) return NEVER;
    const struct engine_endpoint *endpoint = &engine->endpoints[leader];
    return endpoint->silent >= ROUTE_SILENT ? endpoint->heard_ns + UNREACHABLE_NS : NEVER;
}

uint64_t paths_until_relay_ns(const struct engine *engine, uint64_t hint) {
    if (engine->paths.relay_until_ns == engine->now_ns + RELAY_NS) return 0;
    uint64_t from_ns = unreachable_from_ns(engine, hint);
    return from_ns > engine->now_ns ? from_ns - engine->now_ns : NEVER;
}

bool paths_relay(struct engine *engine, uint32_t follower, uint64_t hint) {
    uint32_t leader = route_find(engine, hint);
    if (leader == follower || engine->now_ns < unreachable_from_ns(engine, hint)) return false;
    if (paths_relay_at(engine, follower)) return true;
    engine->paths.relay = follower;
    engine->paths.relay_until_ns = engine->now_ns + RELAY_NS;
    engine_count(engine, ENGINE_COUNT_RELAYS);
    paths_suspect(engine, leader);
    return true;
}

// ---------------------------------------------------------------- sending

static bool send_probe(struct engine *engine, struct engine_datagram *datagram) {
    struct engine_paths *paths = &engine->paths;
    struct engine_endpoint *endpoint = &engine->endpoints[paths->endpoint];
    bool is_long = paths->probes % 2 == 0;
    if (!engine_is_due(engine, paths->due_ns)) return false;
    if (is_long && paths->probes < 2 * ROUNDS && endpoint->path.long_answered) {
        paths->probes = 0;
        return false;
    }
    if (is_long && path_begin_round(&endpoint->path))
        engine_count(engine, ENGINE_COUNT_PATHS_NARROW);
    if (!is_long) paths->due_ns = engine->now_ns + round_trip_patience_ns(engine);
    paths->probes--;
    struct wire_writer writer;
    wire_begin(&writer, engine->frame, sizeof engine->frame, engine->cluster, engine->group, 0);
    path_write_probe(&writer, is_long);
    send_finish_datagram(engine, datagram, &writer, paths->endpoint);
    engine_count(engine, ENGINE_COUNT_PROBES);
    return true;
}

bool paths_send(struct engine *engine, struct engine_datagram *datagram) {
    struct engine_paths *paths = &engine->paths;
    engine->train.count = 0;
    if (paths->cut_for == 0) return send_probe(engine, datagram);
    *datagram = (struct engine_datagram){paths->cut_for, path_cut(engine->frame, true, paths->sent),
                                         paths->sent};
    paths->cut_for = 0;
    engine_count(engine, ENGINE_COUNT_DATAGRAMS_SENT);
    return true;
}

void paths_cut(struct engine *engine, struct engine_datagram *datagram, uint32_t target) {
    const struct engine_endpoint *endpoint = &engine->endpoints[target];
    if (endpoint->path.narrow && engine->now_ns - endpoint->probed_ns >= WIDEN_NS)
        paths_suspect(engine, target);
    if (datagram->length <= PATH_NARROW_MAX) return;
    engine->paths.cut_for = datagram->endpoint;
    datagram->length = path_cut(engine->frame, false, engine->paths.sent);
    datagram->bytes = engine->paths.sent;
}

// ---------------------------------------------------------------- receiving

const void *paths_join(struct engine *engine, uint64_t from, const void *bytes, uint32_t *length) {
    struct engine_paths *paths = &engine->paths;
    memcpy(paths->joined, bytes, *length);
    *length = path_join(paths->halves, PATH_HALVES, from, paths->joined);
    return *length != 0 ? paths->joined : NULL;
}
