// Which node gets the requests: the one that the engine takes for the leader.
//
// The engine changes to another node in three cases: a node that does not lead names the leader (a
// hint), a node is silent, or a reply shows that another node leads. Hints can be out of date, lead
// in a circle, or be wrong. So the engine does not follow a hint to a node that has been silent.
// Without a useful hint it tries the next endpoint, so in the end it asks every node.
#include "engine_internal.h"

#define ELECTION_NS_USUAL (500 * MS_NS)

uint32_t route_find(const struct engine *engine, uint64_t address) {
    for (uint32_t i = 0; i < engine->endpoint_count; i++) {
        if (engine->endpoints[i].address == address) return i;
    }
    return ROUTE_MAX;
}

// A hint may name a node that the caller did not configure. The engine adds a limited number of
// such nodes, and then replaces the oldest of them that is not a member.
uint32_t route_find_or_add(struct engine *engine, uint64_t address) {
    uint32_t found = route_find(engine, address);
    if (found != ROUTE_MAX) return found;
    uint32_t slot = engine->endpoint_count;
    if (slot < engine->options.endpoint_count + ROUTE_HINTED_MAX) {
        engine->endpoint_count++;
    } else {
        do {
            slot = engine->options.endpoint_count + engine->hinted_next;
            engine->hinted_next = (engine->hinted_next + 1) % ROUTE_HINTED_MAX;
        } while (engine->endpoints[slot].member);
        if (engine->leader_confirmed == slot) engine->leader_confirmed = ROUTE_MAX;
    }
    engine->endpoints[slot] = (struct engine_endpoint){.address = address};
    engine_count(engine, ENGINE_COUNT_ENDPOINTS_ADDED);
    return slot;
}

// The addresses of a name are tried in turn only until one has answered: they may belong to different nodes.
uint32_t route_to_node(struct engine *engine, uint32_t configured, uint32_t attempts) {
    const struct engine_addresses *addresses = &engine->addresses[configured];
    uint32_t group = wire_group_number(engine->group);
    if (addresses->count < 2 || engine->endpoints[configured].heard_ns != 0) return configured;
    for (uint32_t i = 0; i < addresses->count; i++) {
        uint32_t found = route_find(engine, addresses->list[i] + group);
        if (found != ROUTE_MAX && engine->endpoints[found].heard_ns != 0) return found;
    }
    return route_find_or_add(engine, addresses->list[attempts % addresses->count] + group);
}

bool route_set_cluster(struct engine *engine, uint64_t cluster, uint32_t groups) {
    if (groups > WIRE_GROUPS_MAX) return false; // the frame makes no sense
    uint64_t hash = engine->options.name_hash;
    uint32_t number = hash != 0 ? (uint32_t)(hash % groups) : engine->options.group;
    if (number >= groups) return false;
    engine->cluster = cluster;
    engine->group = wire_group_pack(number, groups);
    for (uint32_t i = 0; i < engine->endpoint_count; i++) engine->endpoints[i].address += number;
    return true;
}

static bool any_node_answers(const struct engine *engine) {
    for (uint32_t i = 0; i < engine->endpoint_count; i++) {
        if (engine->endpoints[i].heard_ns > 0 && engine->endpoints[i].silent == 0) return true;
    }
    return false;
}

// The nodes that answer may no longer be members, and then never learn of a leader.
static bool is_lost(const struct engine *engine) {
    if (engine->trouble == TROUBLE_NO_AGREEMENT) return true;
    return !any_node_answers(engine) ||
           (engine->leaderless_ns != 0 &&
            engine->now_ns - engine->leaderless_ns > ELECTION_NS_USUAL);
}

bool engine_misses_nodes(const struct engine *engine) {
    return engine->trouble != TROUBLE_NONE && is_lost(engine);
}

bool route_is_worth_trying(const struct engine *engine, uint32_t index) {
    const struct engine_endpoint *endpoint = &engine->endpoints[index];
    bool gone = engine->members.version != 0 && !endpoint->member && endpoint->silent > 0;
    return endpoint->address >> 16 != 0 && (!gone || is_lost(engine));
}

uint32_t route_after(const struct engine *engine, uint32_t endpoint) {
    uint32_t tries = engine->endpoint_count;
    do endpoint = (endpoint + 1) % engine->endpoint_count;
    while (!route_is_worth_trying(engine, endpoint) && tries-- > 0);
    return endpoint;
}

uint32_t engine_nodes(const struct engine *engine, uint64_t addresses[ENGINE_NODES_MAX]) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < engine->endpoint_count; i++)
        if (route_is_worth_trying(engine, i)) addresses[count++] = engine->endpoints[i].address;
    return count;
}

static void try_next_node(struct engine *engine) {
    engine->leader = route_after(engine, engine->leader);
    engine_count(engine, ENGINE_COUNT_ROTATIONS);
}

bool route_follow(struct engine *engine, uint32_t from, uint64_t hint) {
    // The engine can send to an IPv6 endpoint only if it has learned its address.
    bool usable = hint & ENDPOINT_IPV6 ? route_find(engine, hint) != ROUTE_MAX : hint >> 48 == 0;
    if (hint >> 16 == 0 || (hint & 0xffff) == 0 || !usable) return false;
    uint32_t endpoint = route_find_or_add(engine, hint);
    if (endpoint == from || engine->endpoints[endpoint].silent >= ROUTE_SILENT) {
        engine_count(engine, ENGINE_COUNT_HINTS_IGNORED);
        return false;
    }
    engine->leader = endpoint;
    engine_count(engine, ENGINE_COUNT_HINTS_FOLLOWED);
    return true;
}

void route_heard(struct engine *engine, uint32_t endpoint) {
    engine->endpoints[endpoint].heard_ns = engine->now_ns;
    engine->endpoints[endpoint].silent = 0;
}

void route_silence(struct engine *engine, uint32_t index, uint64_t since_ns) {
    struct engine_endpoint *endpoint = &engine->endpoints[index];
    if (engine_agrees(engine)) { // no other node is left to try
        if (engine->paths.probes == 0)
            paths_suspect(engine, engine->agreement.probed++ % engine->endpoint_count);
        engine->trouble = TROUBLE_NO_AGREEMENT;
        return;
    }
    paths_suspect(engine, index);
    members_suspect(engine);
    // The node has sent something else, or another request has already counted this silence.
    if (endpoint->heard_ns >= since_ns || endpoint->silence_ns > since_ns) return;
    endpoint->silence_ns = engine->now_ns;
    endpoint->silent++;
    // What a node has said explains more than the silence of another one: there is no leader, or
    // the node does not belong to the expected cluster or group.
    bool explained = engine->trouble == TROUBLE_CLUSTER || engine->trouble == TROUBLE_GROUP ||
                     (engine->trouble == TROUBLE_NO_LEADER && any_node_answers(engine));
    if (!explained) engine->trouble = TROUBLE_SILENT;
    bool keep = engine->leader_confirmed == index && endpoint->silent < ROUTE_SILENT;
    if (!keep && engine->leader == index) try_next_node(engine);
}

// Until their election timeout, the followers of a dead leader still name it.
static void note_named_leader(struct engine *engine, uint64_t hint) {
    uint32_t named = route_find(engine, hint);
    engine->named_leader = hint;
    if (hint != 0 && (named == ROUTE_MAX || engine->endpoints[named].silent < ROUTE_SILENT))
        engine->leaderless_ns = 0;
    else if (engine->leaderless_ns == 0)
        engine->leaderless_ns = engine->now_ns;
}

uint64_t route_not_leader(struct engine *engine, uint32_t endpoint, uint64_t hint) {
    engine_count(engine, ENGINE_COUNT_NOT_LEADER);
    if (hint == 0) engine->trouble = TROUBLE_NO_LEADER;
    note_named_leader(engine, hint);
    // The reply to another request may have changed the node already.
    if (engine->leader == endpoint && !route_follow(engine, endpoint, hint) &&
        !paths_relay(engine, endpoint, hint))
        try_next_node(engine);
    return paths_until_relay_ns(engine, hint);
}

void route_leader_answered(struct engine *engine, uint32_t endpoint) {
    engine->trouble = TROUBLE_NONE;
    engine->leaderless_ns = 0;
    engine->leader = endpoint;
    if (engine->leader_confirmed == endpoint) return;
    if (engine->leader_confirmed != ROUTE_MAX) members_suspect(engine);
    engine->leader_confirmed = endpoint;
    engine_count(engine, ENGINE_COUNT_LEADER_CHANGES);
    if (engine->options.notice) {
        engine->options.notice(engine->options.context, ENGINE_NOTICE_LEADER,
                               engine->endpoints[endpoint].address);
    }
    retry_all_at(engine, endpoint);
    claim_leader_changed(engine);
    lease_leader_changed(engine);
}

void engine_suggest_node(struct engine *engine, uint64_t address) {
    uint32_t endpoint = route_find(engine, address);
    if (engine->leader_confirmed != ROUTE_MAX || endpoint == ROUTE_MAX ||
        endpoint == engine->leader)
        return;
    engine->leader = endpoint;
    retry_all_at(engine, endpoint);
    engine_wake_at(engine, engine->now_ns);
}
