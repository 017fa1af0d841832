// The cluster's members change, so the endpoints that a program was given go out of date. While
// nodes send anything, the engine asks one of them for the table now and then, and sooner after
// trouble. (Nodes can't announce changes: released clients drop frames with new fields.) The engine
// never forgets a configured endpoint: the nodes may know each other by addresses that this client
// can't reach.
//
// A client with a watch or a lease may hear nothing for long, and all nodes can move meanwhile. So
// it also asks by the clock. A member that has just become silent may be moving, and the next one
// may follow soon.
#include "members.h"

#include "private.h"

#define ASK_NS       SECOND_NS
#define ASK_SOON_NS  (200 * MS_NS)
#define MOVING_NS    (5 * SECOND_NS) // a member that has been silent for longer is just down
#define TRY_AGAIN_NS (5 * SECOND_NS)

static bool member_may_be_moving(const struct engine_requests *requests) {
    for (uint32_t i = 0; i < requests->endpoint_count; i++) {
        const struct engine_endpoint *one = &requests->endpoints[i];
        if (one->member && one->silent > 0 && requests->now_ns - one->heard_ns < MOVING_NS)
            return true;
    }
    return false;
}

static void on_members(void *context, const struct engine_result *result) {
    struct engine_requests *requests = context;
    requests->members.request = NULL;
    if (result->status != WIRE_OK || !members_are_sound(result->value, result->value_length))
        return;
    const struct wire_members *table = result->value;
    retired_note_table(requests, table);
    bool changes = table->version != requests->members.version || member_may_be_moving(requests);
    requests->members.ask_ns = requests->members.asked_ns + (changes ? ASK_SOON_NS : ASK_NS);
    requests->members.version = table->version;
    for (uint32_t i = 0; i < requests->endpoint_count; i++) requests->endpoints[i].member = false;
    for (const struct wire_member *member = table->list; member < table->list + table->count;
         member++) {
        if (member->port == 0) continue;
        uint64_t address =
            endpoint_of_node(member->ip, member->port) + wire_group_number(requests->group);
        requests->endpoints[route_find_or_add(requests, address)].member = true;
    }
    requests_count(requests, ENGINE_COUNT_MEMBERS_LEARNED);
}

// Programs that end at once need no table, unless they lack some nodes.
void members_begin(struct engine_requests *requests) {
    requests->members.ask_ns = requests->now_ns + ASK_NS;
}

void members_note_status(struct engine_requests *requests, const struct wire_status *status) {
    if (status->nodes > requests->options.endpoint_count) members_suspect(requests);
}

// A question needs the cluster's id. The members of the Byzantine mode never change.
static bool may_ask(const struct engine_requests *requests) {
    return requests->cluster != 0 && !requests_agree(requests);
}

// If no node answers, there is nobody to ask sooner.
void members_suspect(struct engine_requests *requests) {
    struct engine_members *members = &requests->members;
    uint64_t soon_ns = members->asked_ns != 0 ? members->asked_ns + ASK_SOON_NS : 0;
    if (may_ask(requests) && soon_ns < members->ask_ns && !route_misses_nodes(requests)) {
        members->ask_ns = soon_ns;
        requests_wake_at(requests, soon_ns);
    }
}

void members_ask(struct engine_requests *requests, uint32_t endpoint) {
    struct engine_members *members = &requests->members;
    if (requests->closed) return;
    if (members->request) request_cancel(requests, members->request);
    members->asked_ns = requests->now_ns;
    members->endpoint = endpoint;
    members->ask_ns = requests->now_ns + ASK_NS;
    struct engine_call call = {
        .op = WIRE_OP_MEMBERS, .endpoint = endpoint, .timeout_ns = RETRY_NS_MAX};
    members->request = request_create(requests, &call, false, on_members, requests);
}

// Watches pass over silent nodes. If nobody tried these again, a watch could stay with one node
// that is cut off.
static bool is_worth_another_try(const struct engine_requests *requests, uint32_t index) {
    const struct engine_endpoint *endpoint = &requests->endpoints[index];
    return requests->open_watches > 0 && endpoint->silent >= ROUTE_SILENT &&
           requests->now_ns - endpoint->silence_ns >= TRY_AGAIN_NS &&
           route_is_worth_trying(requests, index);
}

// The leader has the newest table, and its channel is open anyway. Otherwise the others are asked
// round robin, and those that answer come first.
static uint32_t node_to_ask(const struct engine_requests *requests) {
    for (uint32_t i = 0; i < requests->endpoint_count; i++)
        if (is_worth_another_try(requests, i)) return i;
    if (requests->endpoints[requests->leader].silent == 0) return requests->leader;
    uint32_t next = route_after(requests, requests->members.endpoint);
    for (uint32_t i = 0, at = next; i < requests->endpoint_count;
         i++, at = route_after(requests, at))
        if (requests->endpoints[at].silent == 0) return at;
    return next;
}

// A subscriber hears the version about every second. That replaces the next question, if the
// question would go to the leader and come by the clock alone.
void members_note_version(struct engine_requests *requests, uint64_t version) {
    struct engine_members *members = &requests->members;
    if (version == members->version && members->ask_ns >= members->asked_ns + ASK_NS &&
        !member_may_be_moving(requests) && node_to_ask(requests) == requests->leader)
        members->ask_ns = max_u64(members->ask_ns, requests->now_ns + ASK_NS * 3 / 2);
}

void members_tick(struct engine_requests *requests) {
    if (may_ask(requests) && requests_is_due(requests, requests->members.ask_ns)) {
        members_ask(requests, node_to_ask(requests));
        requests_wake_at(requests, requests->members.ask_ns);
    }
}

// ---------------------------------------------------------------- names

void members_note_addresses(struct engine_requests *requests, uint32_t endpoint,
                            const uint64_t *addresses, uint32_t count) {
    struct engine_addresses *noted = &requests->addresses[endpoint];
    noted->count = count < ENGINE_ADDRESSES_MAX ? count : ENGINE_ADDRESSES_MAX;
    for (uint32_t i = 0; i < noted->count; i++) noted->list[i] = addresses[i];
}

void members_set_addresses(struct engine_requests *requests, uint32_t endpoint,
                           const uint64_t *addresses, uint32_t count) {
    uint32_t group = wire_group_number(requests->group), own = 0;
    assert(endpoint < requests->options.endpoint_count && count > 0);
    members_note_addresses(requests, endpoint, addresses, count);
    for (uint32_t i = 0; i < count; i++)
        if (addresses[i] + group == requests->endpoints[endpoint].address) own = i;
    uint64_t address = addresses[own] + group;
    uint32_t there = route_find(requests, address);
    // Replies are matched by their address, so it must have only one place.
    if (there >= requests->options.endpoint_count) {
        struct engine_endpoint fresh = {.address = address};
        requests->endpoints[endpoint] = there != ROUTE_MAX ? requests->endpoints[there] : fresh;
        if (there != ROUTE_MAX) requests->endpoints[there] = (struct engine_endpoint){0};
    }
    for (uint32_t i = 0; i < count; i++) (void)route_find_or_add(requests, addresses[i] + group);
}
