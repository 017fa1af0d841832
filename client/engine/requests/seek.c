// What to do when the leader is silent.
//
// A slow disk and a dead machine look the same to a client, but the other nodes know more. So long
// before it sends a request again, the engine asks another node to reply as soon as it knows
// another leader. Then all requests go to that leader. The engine asks in the same way when a node
// names no leader, or the silent one. That node may be down, too. So each time the silence has
// lasted twice as long, the engine asks the next one.
#include "private.h"

// A silence of this length is worth a question. It is ten times as long as a synced write, so that
// questions are rare while all is well, and a third of the fastest election.
#define SEEK_NS_MIN   (3 * MS_NS)
#define SEEK_NS_FIRST (10 * MS_NS) // before a round trip was measured

// When the leader began to owe us an answer without saying anything. NEVER: it does not owe one.
static uint64_t silent_since_ns(const struct engine_requests *requests) {
    const struct engine_request *oldest = request_oldest_unanswered(requests);
    if (!oldest) return NEVER;
    return max_u64(requests->endpoints[requests->leader].heard_ns, oldest->silent_ns);
}

// The requests go to a node only because it is next in turn. There may be many such addresses, each
// worth a whole timeout.
static bool is_a_poor_guess(const struct engine_requests *requests) {
    return requests->trouble == TROUBLE_SILENT && requests->leader != requests->leader_confirmed;
}

// A crowd that has long waited for its leader must not begin again with the quickest questions. But
// an address that has never answered may belong to no node.
static uint64_t shortest_pause_ns(const struct engine_requests *requests) {
    bool is_stranger = requests->endpoints[requests->leader].heard_ns == 0;
    if (is_stranger || requests->leader_confirmed == ROUTE_MAX) return SEEK_NS_MIN;
    return max_u64(requests->endpoints[requests->leader_confirmed].backoff_ns / 4, SEEK_NS_MIN);
}

// When to ask the next node. NEVER: there is no reason to ask.
static uint64_t question_due_ns(const struct engine_requests *requests) {
    uint64_t since_ns = NEVER, first_ns;
    if (requests_agree(requests)) return NEVER; // it sends to all nodes
    // A sealed engine is still waiting for its handshake, which tries the other nodes by itself.
    if (requests->cluster == 0 && (requests->options.sealed || requests->learn_request == NULL))
        return NEVER;
    if (requests->leaderless_ns != 0) {
        if (requests_need_leader(requests)) since_ns = requests->leaderless_ns;
        first_ns = since_ns;
    } else {
        uint64_t trip_ns = requests->measured ? requests->round_trip_ns + 4 * requests->variation_ns
                                              : SEEK_NS_FIRST;
        trip_ns = max_u64(trip_ns, requests->slow.peak_ns);
        trip_ns = max_u64(trip_ns, requests->endpoints[requests->leader].backoff_ns / 2);
        if (is_a_poor_guess(requests)) trip_ns = 0;
        if (requests->endpoint_count > 1) since_ns = silent_since_ns(requests);
        first_ns = time_add(since_ns, max_u64(trip_ns, shortest_pause_ns(requests)));
    }
    if (since_ns == NEVER || requests->seek_asked_ns < first_ns) return first_ns;
    return requests->seek_asked_ns +
           max_u64(requests->seek_asked_ns - since_ns, shortest_pause_ns(requests));
}

static void on_leader_named(void *context, const struct engine_result *result) {
    struct engine_requests *requests = context;
    requests->seek_request = NULL;
    if (result->status != WIRE_OK || result->value_length < sizeof(struct wire_status)) return;
    const struct wire_status *status = result->value;
    if (route_note_term(requests, status->term, status->leader_endpoint)) return;
    bool leaderless = requests->leaderless_ns != 0;
    uint64_t silent = requests->endpoints[requests->leader].address;
    if (!leaderless && (status->leader_endpoint == silent || silent_since_ns(requests) == NEVER))
        return;
    if (!route_follow(requests, leaderless ? ROUTE_MAX : requests->leader, status->leader_endpoint))
        return;
    requests->leaderless_ns = 0;
    retry_all_at(requests, requests->leader);
}

// The first endpoint is silent, and another one has told the cluster's id.
static void on_first_answer(void *context, const struct engine_result *result) {
    struct engine_requests *requests = context;
    requests->seek_request = NULL;
    if (result->status != WIRE_OK || requests->learn_request == NULL) return;
    request_cancel(requests, requests->learn_request);
    requests->leader = requests->seek_endpoint;
    admit_take_cluster(requests, result);
}

// The node replies when it knows another leader than this one. If there was none, any leader is
// news: no endpoint has the address 1.
static uint64_t leader_that_is_no_news(const struct engine_requests *requests) {
    return requests->leaderless_ns != 0 ? max_u64(requests->named_leader, 1)
                                        : requests->endpoints[requests->leader].address;
}

uint64_t seek_due_ns(const struct engine_requests *requests) {
    uint64_t due_ns = question_due_ns(requests);
    bool obsolete = due_ns == NEVER && requests->seek_request != NULL; // to be cancelled
    return obsolete ? requests->now_ns : due_ns;
}

void seek_tick(struct engine_requests *requests) {
    uint64_t due_ns = question_due_ns(requests);
    if (due_ns != NEVER && requests->now_ns < due_ns) return; // engine_send() sets the timer
    if (requests->seek_request)
        request_cancel(requests, requests->seek_request); // silent, or obsolete
    requests->seek_request = NULL;
    if (due_ns == NEVER) return;
    requests->seek_endpoint = route_after(requests, requests->seek_endpoint);
    if (requests->seek_endpoint == requests->leader)
        requests->seek_endpoint = route_after(requests, requests->leader);
    if (requests->endpoints[requests->seek_endpoint].address == leader_that_is_no_news(requests))
        requests->seek_endpoint = route_after(requests, requests->seek_endpoint);
    requests->seek_asked_ns = requests->now_ns;
    requests_count(requests, ENGINE_COUNT_LEADER_QUESTIONS);
    struct engine_call call = {.op = WIRE_OP_STATUS,
                               .endpoint = requests->seek_endpoint,
                               .lost_leader =
                                   requests->cluster != 0 ? leader_that_is_no_news(requests) : 0};
    requests->seek_request =
        request_create(requests, &call, false,
                       requests->cluster != 0 ? on_leader_named : on_first_answer, requests);
    // If the node does not say who leads, the next one is asked.
    requests->seek_request->sent_once = true;
}

// ---------------------------------------------------------------- another cluster

// Nodes don't answer frames with the id of another cluster. So a cluster that was set up again with
// a new id is silent for clients that know the old one. After this time the engine asks for the id
// again, unless the caller has given it.
#define MISSING_NS (3 * SECOND_NS)

// When the cluster counts as missing if no node is heard before.
static uint64_t missing_at_ns(const struct engine_requests *requests) {
    if (requests->silence_ns <= requests->heard_ns) return NEVER; // at most, the client was idle
    if (requests->cluster == 0 || requests->options.cluster != 0) return NEVER;
    if (wire_group_number(requests->group) != 0)
        return NEVER; // its ports are not the configured ones
    if (requests->used_requests == (requests->learn_request ? 1 : 0))
        return NEVER; // nobody needs the cluster
    return requests->heard_ns + MISSING_NS;
}

bool seek_cluster_is_missing(struct engine_requests *requests) {
    return requests_is_due(requests, missing_at_ns(requests));
}

// The engine keeps the id that it learned first. Otherwise a client would write to any cluster that
// later gets these addresses. But if most nodes belong to another cluster, no watch can get events
// any more, so the watches end.
void seek_foreign(struct engine_requests *requests, uint32_t endpoint) {
    if (endpoint >= requests->options.endpoint_count) return;
    requests->foreign |= 1u << endpoint;
    uint32_t count = (uint32_t)__builtin_popcount(requests->foreign);
    if (count <= requests->options.endpoint_count / 2) return;
    requests->foreign = 0;
    requests->hooks->cluster_replaced(requests);
}
