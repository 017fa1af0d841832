// What to do when the leader is silent.
//
// A slow disk and a dead machine look the same to a client, but the other nodes know more. So long
// before it sends a request again, the engine asks another node to reply as soon as it knows
// another leader. Then all requests go to that leader. The engine asks in the same way when a node
// names no leader, or the silent one. That node may be down, too. So each time the silence has lasted
// twice as long, the engine asks the next one.
#include "engine_internal.h"

// A silence of this length is worth a question. It is ten times as long as a synced write, so that
// questions are rare while all is well, and a third of the fastest election.
#define SEEK_NS_MIN   (3 * MS_NS)
#define SEEK_NS_FIRST (10 * MS_NS) // before a round trip was measured

// When the leader began to owe us an answer without saying anything. NEVER: it does not owe one.
static uint64_t silent_since_ns(const struct engine *engine) {
    const struct engine_request *oldest =
        OBJECT_OF(engine->silences[engine->leader].first, engine_request, silence);
    if (!oldest) return NEVER;
    uint64_t heard_ns = engine->endpoints[engine->leader].heard_ns;
    return heard_ns > oldest->silent_ns ? heard_ns : oldest->silent_ns;
}

// The requests go to a node only because it is next in turn. There may be many such addresses, each
// worth a whole timeout.
static bool is_a_poor_guess(const struct engine *engine) {
    return engine->trouble == TROUBLE_SILENT && engine->leader != engine->leader_confirmed;
}

// When to ask the next node. NEVER: there is no reason to ask.
static uint64_t question_due_ns(const struct engine *engine) {
    uint64_t since_ns = NEVER, first_ns;
    if (engine_agrees(engine)) return NEVER; // it sends to all nodes
    // A sealed engine is still waiting for its handshake, which tries the other nodes by itself.
    if (engine->cluster == 0 && (engine->options.sealed || engine->learn_request == NULL))
        return NEVER;
    if (engine->leaderless_ns != 0) {
        if (engine->for_leader.first) since_ns = engine->leaderless_ns;
        first_ns = since_ns;
    } else {
        uint64_t trip_ns =
            engine->measured ? engine->round_trip_ns + 4 * engine->variation_ns : SEEK_NS_FIRST;
        if (is_a_poor_guess(engine)) trip_ns = 0;
        if (engine->endpoint_count > 1) since_ns = silent_since_ns(engine);
        first_ns = time_add(since_ns, trip_ns > SEEK_NS_MIN ? trip_ns : SEEK_NS_MIN);
    }
    if (since_ns == NEVER || engine->seek_asked_ns < first_ns) return first_ns;
    uint64_t so_far_ns = engine->seek_asked_ns - since_ns;
    return engine->seek_asked_ns + (so_far_ns > SEEK_NS_MIN ? so_far_ns : SEEK_NS_MIN);
}

static void on_leader_named(void *context, const struct engine_result *result) {
    struct engine *engine = context;
    engine->seek_request = NULL;
    if (result->status != WIRE_OK || result->value_length < sizeof(struct wire_status)) return;
    const struct wire_status *status = result->value;
    bool leaderless = engine->leaderless_ns != 0;
    uint64_t silent = engine->endpoints[engine->leader].address;
    if (!leaderless && (status->leader_endpoint == silent || silent_since_ns(engine) == NEVER))
        return;
    if (!route_follow(engine, leaderless ? ROUTE_MAX : engine->leader, status->leader_endpoint))
        return;
    engine->leaderless_ns = 0;
    retry_all_at(engine, engine->leader);
}

// The first endpoint is silent, and another one has told the cluster's id.
static void on_first_answer(void *context, const struct engine_result *result) {
    struct engine *engine = context;
    engine->seek_request = NULL;
    if (result->status != WIRE_OK || engine->learn_request == NULL) return;
    request_cancel(engine, engine->learn_request);
    engine->leader = engine->seek_endpoint;
    admit_take_cluster(engine, result);
}

// The node replies when it knows another leader than this one. If there was none, any leader is
// news: no endpoint has the address 1.
static uint64_t leader_that_is_no_news(const struct engine *engine) {
    return engine->leaderless_ns != 0 ? max_u64(engine->named_leader, 1)
                                      : engine->endpoints[engine->leader].address;
}

uint64_t seek_due_ns(const struct engine *engine) {
    uint64_t due_ns = question_due_ns(engine);
    bool obsolete = due_ns == NEVER && engine->seek_request != NULL; // to be cancelled
    return obsolete ? engine->now_ns : due_ns;
}

void seek_tick(struct engine *engine) {
    uint64_t due_ns = question_due_ns(engine);
    if (due_ns != NEVER && engine->now_ns < due_ns) return; // engine_send() sets the timer
    if (engine->seek_request) request_cancel(engine, engine->seek_request); // silent, or obsolete
    engine->seek_request = NULL;
    if (due_ns == NEVER) return;
    engine->seek_endpoint = route_after(engine, engine->seek_endpoint);
    if (engine->seek_endpoint == engine->leader)
        engine->seek_endpoint = route_after(engine, engine->leader);
    if (engine->endpoints[engine->seek_endpoint].address == leader_that_is_no_news(engine))
        engine->seek_endpoint = route_after(engine, engine->seek_endpoint);
    engine->seek_asked_ns = engine->now_ns;
    engine_count(engine, ENGINE_COUNT_LEADER_QUESTIONS);
    struct engine_call call = {.op = WIRE_OP_STATUS,
                               .endpoint = engine->seek_endpoint,
                               .lost_leader =
                                   engine->cluster != 0 ? leader_that_is_no_news(engine) : 0};
    engine->seek_request = request_create(
        engine, &call, false, engine->cluster != 0 ? on_leader_named : on_first_answer, engine);
}

// ---------------------------------------------------------------- another cluster

// Nodes don't answer frames with the id of another cluster. So a cluster that was set up again with
// a new id is silent for clients that know the old one. After this time the engine asks for the id
// again, unless the caller has given it.
#define MISSING_NS (3 * SECOND_NS)

// When the cluster counts as missing if no node is heard before.
static uint64_t missing_at_ns(const struct engine *engine) {
    if (engine->cluster == 0 || engine->options.cluster != 0) return NEVER;
    if (wire_group_number(engine->group) != 0)
        return NEVER; // its ports are not the configured ones
    uint32_t requests = engine->request_count - engine->free_requests.count;
    if (requests == (engine->learn_request ? 1 : 0)) return NEVER; // nobody needs the cluster
    uint64_t heard_ns = 0, silence_ns = 0;
    for (uint32_t i = 0; i < engine->endpoint_count; i++) {
        if (engine->endpoints[i].heard_ns > heard_ns) heard_ns = engine->endpoints[i].heard_ns;
        if (engine->endpoints[i].silence_ns > silence_ns)
            silence_ns = engine->endpoints[i].silence_ns;
    }
    return silence_ns > heard_ns ? heard_ns + MISSING_NS : NEVER; // else the client was only idle
}

bool seek_cluster_is_missing(struct engine *engine) {
    return engine_is_due(engine, missing_at_ns(engine));
}

// The engine keeps the id that it learned first. Otherwise a client would write to any cluster that
// later gets these addresses. But if most nodes belong to another cluster, no watch can get events
// any more, so the watches end.
void seek_foreign(struct engine *engine, uint32_t endpoint) {
    uint32_t count = 0;
    if (endpoint >= engine->options.endpoint_count) return;
    engine->foreign |= 1u << endpoint;
    for (uint32_t i = 0; i < engine->options.endpoint_count; i++) count += engine->foreign >> i & 1;
    if (count <= engine->options.endpoint_count / 2) return;
    engine->foreign = 0;
    watch_end_all(engine, ENGINE_TIMEOUT);
}
