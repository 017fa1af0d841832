// The cluster's members change, so the endpoints that a program was given go out of date. While nodes send
// anything, the engine asks one of them for the table now and then, and sooner after trouble. (Nodes can't
// announce changes: released clients drop frames with new fields.) The engine never forgets a configured
// endpoint: the nodes may know each other by addresses that this client can't reach.
//
// A client with a watch or a lease may hear nothing for long, and all nodes can move meanwhile. So it also asks
// by the clock. A member that has just become silent may be moving, and the next one may follow soon.
#include "members.h"

#include "engine_internal.h"

#define ASK_NS       SECOND_NS
#define ASK_SOON_NS  (200 * MS_NS)
#define ASK_OLDER_NS (10 * SECOND_NS) // a cluster without a table may have been upgraded
#define MOVING_NS    (5 * SECOND_NS)  // a member that has been silent for longer is just down
#define TRY_AGAIN_NS (5 * SECOND_NS)

static bool member_may_be_moving(const struct engine *engine) {
    for (uint32_t i = 0; i < engine->endpoint_count; i++) {
        const struct engine_endpoint *one = &engine->endpoints[i];
        if (one->member && one->silent > 0 && engine->now_ns - one->heard_ns < MOVING_NS)
            return true;
    }
    return false;
}

static void on_members(void *context, const struct engine_result *result) {
    struct engine *engine = context;
    engine->members.request = NULL;
    if (result->status != WIRE_OK || !members_are_sound(result->value, result->value_length))
        return;
    const struct wire_members *table = result->value;
    retired_note_table(engine, table);
    engine->members.supported = true;
    bool changes = table->version != engine->members.version || member_may_be_moving(engine);
    engine->members.ask_ns = engine->members.asked_ns + (changes ? ASK_SOON_NS : ASK_NS);
    engine->members.version = table->version;
    for (uint32_t i = 0; i < engine->endpoint_count; i++) engine->endpoints[i].member = false;
    for (const struct wire_member *member = table->list; member < table->list + table->count;
         member++) {
        if (member->port == 0) continue;
        uint64_t address =
            endpoint_of_node(member->ip, member->port) + wire_group_number(engine->group);
        engine->endpoints[route_find_or_add(engine, address)].member = true;
    }
    engine_count(engine, ENGINE_COUNT_MEMBERS_LEARNED);
}

// Programs that end at once need no table, unless they lack some nodes.
void members_begin(struct engine *engine) {
    engine->members.ask_ns = engine->now_ns + ASK_NS;
}

void members_note_status(struct engine *engine, const struct wire_status *status, uint32_t bytes) {
    const struct wire_health *health = (const void *)(status + 1);
    // A node that has lost its data tells level 0, but a cluster that has had a table keeps one.
    engine->members.supported =
        engine->members.version != 0 ||
        (bytes >= sizeof *status + sizeof *health && health->level >= FEATURE_MEMBERS);
    if (status->nodes > engine->options.endpoint_count) members_suspect(engine);
}

// A handle that was given the cluster's id has not asked for a status, and knows nothing before its first question.
static bool may_have_table(const struct engine *engine) {
    if (engine_agrees(engine)) return false;
    return engine->members.supported ||
           (engine->options.cluster != 0 && engine->members.asked_ns == 0);
}

// If no node answers, there is nobody to ask sooner.
void members_suspect(struct engine *engine) {
    struct engine_members *members = &engine->members;
    uint64_t soon_ns = members->asked_ns != 0 ? members->asked_ns + ASK_SOON_NS : 0;
    if (may_have_table(engine) && soon_ns < members->ask_ns && !engine_misses_nodes(engine)) {
        members->ask_ns = soon_ns;
        engine_wake_at(engine, soon_ns);
    }
}

void members_ask(struct engine *engine, uint32_t endpoint) {
    struct engine_members *members = &engine->members;
    if (engine->closed) return;
    if (members->request) request_cancel(engine, members->request);
    members->asked_ns = engine->now_ns;
    members->endpoint = endpoint;
    members->ask_ns = engine->now_ns + (members->supported ? ASK_NS : ASK_OLDER_NS);
    struct engine_call call = {
        .op = WIRE_OP_MEMBERS, .endpoint = endpoint, .timeout_ns = RETRY_NS_MAX};
    members->request = request_create(engine, &call, false, on_members, engine);
}

// Watches pass over silent nodes. If nobody tried these again, a watch could stay with one node that is cut off.
static bool is_worth_another_try(const struct engine *engine, uint32_t index) {
    const struct engine_endpoint *endpoint = &engine->endpoints[index];
    return engine->open_watches > 0 && endpoint->silent >= ROUTE_SILENT &&
           engine->now_ns - endpoint->silence_ns >= TRY_AGAIN_NS &&
           route_is_worth_trying(engine, index);
}

// The leader has the newest table, and its channel is open anyway. Otherwise the others have their turns, those
// that answer first.
static uint32_t node_to_ask(const struct engine *engine) {
    for (uint32_t i = 0; i < engine->endpoint_count; i++)
        if (is_worth_another_try(engine, i)) return i;
    if (engine->endpoints[engine->leader].silent == 0) return engine->leader;
    uint32_t next = route_after(engine, engine->members.endpoint);
    for (uint32_t i = 0, at = next; i < engine->endpoint_count; i++, at = route_after(engine, at))
        if (engine->endpoints[at].silent == 0) return at;
    return next;
}

void members_tick(struct engine *engine) {
    if (may_have_table(engine) && engine_is_due(engine, engine->members.ask_ns)) {
        members_ask(engine, node_to_ask(engine));
        engine_wake_at(engine, engine->members.ask_ns);
    }
}

// ---------------------------------------------------------------- names

void engine_note_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                           uint32_t count) {
    struct engine_addresses *noted = &engine->addresses[endpoint];
    noted->count = count < ENGINE_ADDRESSES_MAX ? count : ENGINE_ADDRESSES_MAX;
    for (uint32_t i = 0; i < noted->count; i++) noted->list[i] = addresses[i];
}

void engine_set_addresses(struct engine *engine, uint32_t endpoint, const uint64_t *addresses,
                          uint32_t count) {
    uint32_t group = wire_group_number(engine->group), own = 0;
    assert(endpoint < engine->options.endpoint_count && count > 0);
    engine_note_addresses(engine, endpoint, addresses, count);
    for (uint32_t i = 0; i < count; i++)
        if (addresses[i] + group == engine->endpoints[endpoint].address) own = i;
    uint64_t address = addresses[own] + group;
    uint32_t there = route_find(engine, address);
    // Replies are matched by their address, so it must have only one place.
    if (there >= engine->options.endpoint_count) {
        struct engine_endpoint fresh = {.address = address};
        engine->endpoints[endpoint] = there != ROUTE_MAX ? engine->endpoints[there] : fresh;
        if (there != ROUTE_MAX) engine->endpoints[there] = (struct engine_endpoint){0};
    }
    for (uint32_t i = 0; i < count; i++) (void)route_find_or_add(engine, addresses[i] + group);
}
