// Which node gets the requests: the one that the engine takes for the leader.
//
// The engine changes to another node in three cases: a node that does not lead names the leader (a
// hint), a node is silent, or a reply shows that another node leads. Hints can be out of date, lead
// in a circle, or be wrong. So the engine does not follow a hint to a node that has been silent.
// Without a useful hint it tries the next endpoint, so in the end it asks every node.
#include "private.h"

#define ELECTION_NS_USUAL (500 * MS_NS)

uint32_t route_find(const struct engine_requests *requests, uint64_t address) {
    for (uint32_t i = 0; i < requests->endpoint_count; i++) {
        if (requests->endpoints[i].address == address) return i;
    }
    return ROUTE_MAX;
}

// A hint may name a node that the caller did not configure. The engine adds a limited number of
// such nodes, and then replaces the oldest of them that is not a member.
uint32_t route_find_or_add(struct engine_requests *requests, uint64_t address) {
    uint32_t found = route_find(requests, address);
    if (found != ROUTE_MAX) return found;
    uint32_t slot = requests->endpoint_count;
    if (slot < requests->options.endpoint_count + ROUTE_HINTED_MAX) {
        requests->endpoint_count++;
    } else {
        do {
            slot = requests->options.endpoint_count + requests->hinted_next;
            requests->hinted_next = (requests->hinted_next + 1) % ROUTE_HINTED_MAX;
        } while (requests->endpoints[slot].member);
        if (requests->leader_confirmed == slot) requests->leader_confirmed = ROUTE_MAX;
    }
    requests->endpoints[slot] = (struct engine_endpoint){.address = address};
    subscription_renew(requests, slot);
    requests_count(requests, ENGINE_COUNT_ENDPOINTS_ADDED);
    return slot;
}

// The addresses of a name are tried in turn only until one has answered: they may belong to
// different nodes.
uint32_t route_to_node(struct engine_requests *requests, uint32_t configured, uint32_t attempts) {
    const struct engine_addresses *addresses = &requests->addresses[configured];
    uint32_t group = wire_group_number(requests->group);
    if (addresses->count < 2 || requests->endpoints[configured].heard_ns != 0) return configured;
    for (uint32_t i = 0; i < addresses->count; i++) {
        uint32_t found = route_find(requests, addresses->list[i] + group);
        if (found != ROUTE_MAX && requests->endpoints[found].heard_ns != 0) return found;
    }
    return route_find_or_add(requests, addresses->list[attempts % addresses->count] + group);
}

bool route_set_cluster(struct engine_requests *requests, uint64_t cluster, uint32_t groups) {
    if (groups > WIRE_GROUPS_MAX) return false; // the frame makes no sense
    uint64_t hash = requests->options.name_hash;
    uint32_t number = hash != 0 ? (uint32_t)(hash % groups) : requests->options.group;
    if (number >= groups) return false;
    requests->cluster = cluster;
    requests->group = wire_group_encode(number, groups);
    for (uint32_t i = 0; i < requests->endpoint_count; i++)
        requests->endpoints[i].address += number;
    return true;
}

static bool any_node_answers(const struct engine_requests *requests) {
    for (uint32_t i = 0; i < requests->endpoint_count; i++) {
        if (requests->endpoints[i].heard_ns > 0 && requests->endpoints[i].silent == 0) return true;
    }
    return false;
}

// The nodes that answer may no longer be members, and then never learn of a leader.
static bool is_lost(const struct engine_requests *requests) {
    if (requests->trouble == TROUBLE_NO_AGREEMENT) return true;
    return !any_node_answers(requests) ||
           (requests->leaderless_ns != 0 &&
            requests->now_ns - requests->leaderless_ns > ELECTION_NS_USUAL);
}

bool route_misses_nodes(const struct engine_requests *requests) {
    return requests->trouble != TROUBLE_NONE && is_lost(requests);
}

bool route_is_worth_trying(const struct engine_requests *requests, uint32_t index) {
    const struct engine_endpoint *endpoint = &requests->endpoints[index];
    bool gone = requests->members.version != 0 && !endpoint->member && endpoint->silent > 0;
    return endpoint->address >> 16 != 0 && (!gone || is_lost(requests));
}

uint32_t route_after(const struct engine_requests *requests, uint32_t endpoint) {
    uint32_t tries = requests->endpoint_count;
    do endpoint = (endpoint + 1) % requests->endpoint_count;
    while (!route_is_worth_trying(requests, endpoint) && tries-- > 0);
    return endpoint;
}

uint32_t route_nodes(const struct engine_requests *requests, uint64_t addresses[ENGINE_NODES_MAX]) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < requests->endpoint_count; i++)
        if (route_is_worth_trying(requests, i)) addresses[count++] = requests->endpoints[i].address;
    return count;
}

static void try_next_node(struct engine_requests *requests) {
    requests->leader = route_after(requests, requests->leader);
    requests_count(requests, ENGINE_COUNT_ROTATIONS);
}

bool route_follow(struct engine_requests *requests, uint32_t from, uint64_t hint) {
    // The engine can send to an IPv6 endpoint only if it has learned its address.
    bool usable = hint & ENDPOINT_IPV6 ? route_find(requests, hint) != ROUTE_MAX : hint >> 48 == 0;
    if (hint >> 16 == 0 || (hint & 0xffff) == 0 || !usable) return false;
    uint32_t endpoint = route_find_or_add(requests, hint);
    if (endpoint == from || requests->endpoints[endpoint].silent >= ROUTE_SILENT) {
        requests_count(requests, ENGINE_COUNT_HINTS_IGNORED);
        return false;
    }
    requests->leader = endpoint;
    requests_count(requests, ENGINE_COUNT_HINTS_FOLLOWED);
    return true;
}

void route_heard(struct engine_requests *requests, uint32_t endpoint) {
    requests->heard_ns = requests->endpoints[endpoint].heard_ns = requests->now_ns;
    requests->endpoints[endpoint].silent = 0;
}

void route_silence(struct engine_requests *requests, uint32_t index, uint64_t since_ns) {
    struct engine_endpoint *endpoint = &requests->endpoints[index];
    if (requests_agree(requests)) { // no other node is left to try
        if (requests->paths.probes == 0)
            paths_suspect(requests, requests->agreement.probed++ % requests->endpoint_count);
        requests->trouble = TROUBLE_NO_AGREEMENT;
        return;
    }
    paths_suspect(requests, index);
    members_suspect(requests);
    // The node has sent something else, or another request has already counted this silence.
    if (endpoint->heard_ns >= since_ns || endpoint->silence_ns > since_ns) return;
    requests->silence_ns = endpoint->silence_ns = requests->now_ns;
    endpoint->silent++;
    // What a node has said explains more than the silence of another one: there is no leader, or
    // the node does not belong to the expected cluster or group. And a node that has just refused
    // requests is not silent because one was sent too late for a reply.
    bool explained =
        requests->trouble == TROUBLE_CLUSTER || requests->trouble == TROUBLE_GROUP ||
        (requests->trouble == TROUBLE_NO_LEADER && any_node_answers(requests)) ||
        (requests->trouble == TROUBLE_BUSY && requests->now_ns - endpoint->heard_ns < RETRY_NS_MAX);
    if (!explained) requests->trouble = TROUBLE_SILENT;
    bool keep = requests->leader_confirmed == index && endpoint->silent < ROUTE_SILENT;
    if (!keep && requests->leader == index) try_next_node(requests);
}

void route_silence_is_over(struct engine_requests *requests) {
    if (requests->trouble == TROUBLE_SILENT || requests->trouble == TROUBLE_NO_AGREEMENT)
        requests->trouble = TROUBLE_NONE;
}

// Until their election timeout, the followers of a dead leader still name it.
static void note_named_leader(struct engine_requests *requests, uint64_t hint) {
    uint32_t named = route_find(requests, hint);
    requests->named_leader = hint;
    if (hint != 0 && (named == ROUTE_MAX || requests->endpoints[named].silent < ROUTE_SILENT))
        requests->leaderless_ns = 0;
    else if (requests->leaderless_ns == 0)
        requests->leaderless_ns = requests->now_ns;
}

uint64_t route_not_leader(struct engine_requests *requests, uint32_t endpoint, uint64_t hint) {
    requests_count(requests, ENGINE_COUNT_NOT_LEADER);
    if (hint == 0) requests->trouble = TROUBLE_NO_LEADER;
    note_named_leader(requests, hint);
    // The reply to another request may have changed the node already.
    if (requests->leader == endpoint && !route_follow(requests, endpoint, hint) &&
        !paths_relay(requests, endpoint, hint))
        try_next_node(requests);
    return paths_until_relay_ns(requests, hint);
}

// A node that has just won an election gets another try, however silent it was before.
bool route_note_term(struct engine_requests *requests, uint64_t term, uint64_t leader) {
    if (leader == 0 || term <= requests->term) return false;
    bool is_first = requests->term == 0;
    requests->term = term;
    if (is_first) return false;
    uint32_t named = route_find(requests, leader);
    if (named != ROUTE_MAX) {
        struct engine_endpoint *winner = &requests->endpoints[named];
        winner->silent = min_u32(winner->silent, ROUTE_SILENT - 1);
        winner->backoff_ns = 0;
    }
    if (route_follow(requests, ROUTE_MAX, leader)) {
        requests->leaderless_ns = 0;
        retry_all_at(requests, requests->leader);
    }
    requests->hooks->leader_changed(requests);
    return true;
}

OUT_OF_LINE static void confirm_leader(struct engine_requests *requests, uint32_t endpoint) {
    if (requests->leader_confirmed != ROUTE_MAX) members_suspect(requests);
    subscription_renew(requests, endpoint); // the node may have restarted
    requests->leader_confirmed = endpoint;
    requests_count(requests, ENGINE_COUNT_LEADER_CHANGES);
    if (requests->options.notice) {
        requests->options.notice(requests->options.context, ENGINE_NOTICE_LEADER,
                                 requests->endpoints[endpoint].address);
    }
    retry_all_at(requests, endpoint);
    requests->hooks->leader_changed(requests);
}

bool route_leader_answered(struct engine_requests *requests, uint32_t endpoint) {
    requests->trouble = TROUBLE_NONE;
    requests->leaderless_ns = 0;
    requests->leader = endpoint;
    if (requests->leader_confirmed == endpoint) return false;
    confirm_leader(requests, endpoint);
    return true;
}

void route_suggest(struct engine_requests *requests, uint64_t address) {
    uint32_t endpoint = route_find(requests, address);
    if (requests->leader_confirmed != ROUTE_MAX || endpoint == ROUTE_MAX ||
        endpoint == requests->leader)
        return;
    requests->leader = endpoint;
    retry_all_at(requests, endpoint);
    requests_wake_at(requests, requests->now_ns);
}
