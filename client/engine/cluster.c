// What the engine knows about the cluster and its own credentials, and what its caller adds to
// that.
#include "parts.h"

void engine_set_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                          uint32_t count) {
    members_set_addresses(&engine->requests, endpoint, addresses, count);
}

void engine_note_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                           uint32_t count) {
    members_note_addresses(&engine->requests, endpoint, addresses, count);
}

bool engine_misses_nodes(const struct engine *engine) {
    return route_misses_nodes(&engine->requests);
}

uint32_t engine_nodes(const struct engine *engine, uint64_t addresses[ENGINE_NODES_MAX]) {
    return route_nodes(&engine->requests, addresses);
}

void engine_suggest_node(struct engine *engine, uint64_t address) {
    route_suggest(&engine->requests, address);
}

bool engine_has_retired(const struct engine *engine, uint16_t node) {
    return retired_has(&engine->requests, node);
}

bool engine_refuses_node(struct engine *engine, uint64_t now_ns, uint16_t node) {
    return retired_refuses(&engine->requests, now_ns, node);
}

void engine_can_send_again(struct engine *engine, uint64_t now_ns) {
    retry_can_send_again(&engine->requests, now_ns);
}

void engine_refuse_all(struct engine *engine, uint64_t since_ns) {
    request_refuse_all(&engine->requests, since_ns);
}

bool engine_is_revoked(const struct engine *engine) {
    return revoked_is_known(&engine->requests);
}

void engine_set_renewing(struct engine *engine, bool renewing) {
    revoked_set_renewing(&engine->requests, renewing);
}

void engine_credentials_replaced(struct engine *engine, uint64_t now_ns) {
    revoked_replaced(&engine->requests, now_ns);
}

const char *engine_problem(const struct engine *engine) {
    return problem_sentence(&engine->requests);
}

bool engine_is_outdated(const struct engine *engine, uint64_t *issued_s, uint64_t *before_s) {
    return problem_is_outdated(&engine->requests, issued_s, before_s);
}

uint64_t engine_cluster(const struct engine *engine) {
    return engine->requests.cluster ? engine->requests.cluster : engine->requests.options.cluster;
}

uint32_t engine_groups(const struct engine *engine) {
    return engine->requests.cluster ? wire_group_count(engine->requests.group) : 0;
}

uint32_t engine_group(const struct engine *engine) {
    return wire_group_number(engine->requests.group);
}

void engine_learn_cluster(struct engine *engine) {
    engine->requests.learn_requested = true;
}

void engine_inherit_session(struct engine *engine, uint64_t session) {
    struct engine_session *first = engine->requests.sessions;
    assert(first->id == 0 && !first->opening);
    first->id = session;
    first->sequence = 1ull << 62; // beyond any number that it has used
    first->requests = &engine->requests;
}

uint64_t engine_session(const struct engine *engine) {
    return engine->requests.sessions->id;
}

uint64_t engine_round_trip_ns(const struct engine *engine) {
    const struct engine_requests *requests = &engine->requests;
    if (!requests->measured) return NEVER;
    return max_u64(requests->round_trip_ns, requests->endpoints[requests->leader].backoff_ns);
}

bool engine_has_results(const struct engine *engine) {
    return engine->requests.finished.first != NULL;
}

uint64_t engine_leader(const struct engine *engine) {
    return engine->requests.endpoints[engine->requests.leader].address;
}

uint64_t engine_counter(const struct engine *engine, enum engine_counter counter) {
    return engine->requests.counters[counter];
}

void engine_note(struct engine *engine, enum engine_counter counter) {
    requests_count(&engine->requests, counter);
}
