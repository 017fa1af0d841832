// See peers.h.
//
// Two processes with the same id must never both count. So a node gets another address only while the
// one in use is silent. An address that no operator has named also needs a sender with all its data. A
// copy of a data directory is not such a sender, until a leader or all other nodes have admitted it.
#include "members.h"
#include "stage_consensus.h"

static int listed_at(const struct stage_consensus *stage, uint16_t id) {
    for (int i = 0; i < stage->core.options.node_count; i++)
        if (stage->core.options.nodes[i].id == id) return i;
    return -1;
}

bool consensus_is_listed(const struct stage_consensus *stage, uint16_t id) {
    return listed_at(stage, id) >= 0;
}

void stage_consensus_set_addresses(struct stage_consensus *stage, uint16_t id,
                                   const uint64_t *endpoints, uint32_t count) {
    int at = listed_at(stage, id);
    for (uint32_t i = 0; at >= 0 && i < NODE_ADDRESSES_MAX; i++)
        atomic_store_explicit(&stage->peers.listed[at][i], i < count ? endpoints[i] : 0,
                              memory_order_release);
}

uint64_t consensus_member_endpoint(const struct stage_consensus *stage,
                                   const struct wire_member *member) {
    if (member->port == 0) return 0;
    return endpoint_of_node(member->ip, member->port) +
           wire_group_number(stage->core.options.group);
}

static uint32_t add_endpoint(uint64_t *endpoints, uint32_t count, uint64_t endpoint) {
    for (uint32_t i = 0; i < count; i++)
        if (endpoints[i] == endpoint) return count;
    endpoints[count] = endpoint;
    return count + (endpoint != 0);
}

uint32_t consensus_peer_endpoints(const struct stage_consensus *stage,
                                  const struct consensus_peer *peer,
                                  uint64_t endpoints[PEER_ENDPOINTS_MAX]) {
    uint32_t count =
        add_endpoint(endpoints, add_endpoint(endpoints, 0, peer->endpoint), peer->recorded);
    int at = listed_at(stage, peer->id);
    for (uint32_t i = 0; at >= 0 && i < NODE_ADDRESSES_MAX; i++)
        count =
            add_endpoint(endpoints, count,
                         atomic_load_explicit(&stage->peers.listed[at][i], memory_order_acquire));
    return count;
}

bool consensus_peer_is_silent(const struct stage_consensus *stage,
                              const struct consensus_peer *peer) {
    return peer->heard_ns == 0 ||
           stage->core.now_ns - peer->heard_ns > stage->core.options.election_ns;
}

// ---------------------------------------------------------------- the list

// Of the nodes that are neither members nor listed, the one that has been silent longest.
static struct consensus_peer *least_needed(struct stage_consensus *stage) {
    struct consensus_peer *found = NULL;
    for (struct consensus_peer *peer = stage->peers.list; peer < stage->peers.list + PEERS_MAX;
         peer++)
        if (members_find(raft_members(stage->raft), peer->id) == NULL &&
            !consensus_is_listed(stage, peer->id) &&
            (found == NULL || peer->heard_ns < found->heard_ns))
            found = peer;
    static_assert(PEERS_MAX > WIRE_MEMBERS_MAX + RAFT_NODES_MAX, "there is such a node");
    return found;
}

struct consensus_peer *consensus_add_peer(struct stage_consensus *stage, uint16_t id) {
    struct consensus_peers *peers = &stage->peers;
    struct consensus_peer *peer = peers_find(peers, id);
    if (peer != NULL) return peer;
    peer = peers->count < PEERS_MAX ? &peers->list[peers->count++] : least_needed(stage);
    *peer = (struct consensus_peer){.id = id};
    return peer;
}

static void use_endpoint(struct consensus_peer *peer, uint64_t endpoint) {
    if (peer->endpoint == endpoint) return;
    peer->endpoint = endpoint;
    peer->heard_ns = peer->roll.heard_ns = 0;
    peer->path = (struct path){0};
}

void consensus_peers_follow_table(struct stage_consensus *stage) {
    const struct wire_members *table = raft_members(stage->raft);
    stage->peers.have_table = table->version != 0;
    for (const struct wire_member *member = table->list; member < table->list + table->count;
         member++) {
        uint64_t recorded = consensus_member_endpoint(stage, member);
        if (member->id == stage->core.options.id) continue;
        struct consensus_peer *peer = consensus_add_peer(stage, member->id);
        if (recorded == peer->recorded) continue;
        peer->recorded = recorded;
        peer->moved = false;
        if (recorded != 0 && consensus_peer_is_silent(stage, peer)) use_endpoint(peer, recorded);
    }
}

void consensus_peers_begin(struct stage_consensus *stage) {
    for (uint32_t i = 0; i < stage->core.options.node_count; i++) {
        const struct node_peer *node = &stage->core.options.nodes[i];
        stage_consensus_set_addresses(stage, node->id, &node->endpoint, 1);
        if (node->id == stage->core.options.id)
            stage->peers.own = node->endpoint;
        else
            consensus_add_peer(stage, node->id)->endpoint = node->endpoint;
    }
    consensus_peers_follow_table(stage);
}

// ---------------------------------------------------------------- other addresses

static bool is_named(const struct stage_consensus *stage, const struct consensus_peer *peer,
                     uint64_t endpoint) {
    uint64_t endpoints[PEER_ENDPOINTS_MAX] = {0};
    uint32_t count = peer != NULL ? consensus_peer_endpoints(stage, peer, endpoints) : 0;
    for (uint32_t i = 0; i < count; i++)
        if (endpoints[i] == endpoint) return true;
    return false;
}

struct consensus_peer *consensus_admit_stranger(struct stage_consensus *stage, uint16_t id,
                                                uint64_t endpoint, bool vouched) {
    struct consensus_peer *peer = peers_find(&stage->peers, id);
    if (id == stage->core.options.id || (!vouched && !is_named(stage, peer, endpoint)) ||
        (peer != NULL && !consensus_peer_is_silent(stage, peer)))
        return NULL;
    uint8_t ip[16];
    if (endpoint_ip(endpoint, ip))
        (void)endpoint_of_node(ip, 0); // so that the address book keeps it
    peer = consensus_add_peer(stage, id);
    use_endpoint(peer, endpoint);
    peer->heard_ns = stage->core.now_ns;
    peer->moved = endpoint != peer->recorded;
    core_count(&stage->core, CONSENSUS_COUNT_ADDRESSES_LEARNED, 1);
    core_ask_for_review(&stage->core);
    return peer;
}
