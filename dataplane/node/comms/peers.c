// The list of the other nodes, and their addresses.
//
// Two processes with the same id must never both count. So a node gets another address only while the
// one in use is silent. An address that no operator has named also needs a sender with all its data. A
// copy of a data directory is not such a sender, until a leader or all other nodes have admitted it.
// The Byzantine mode checks senders itself.
#include "comms_internal.h"
#include "members.h"

static int listed_at(const struct comms *comms, uint16_t id) {
    for (int i = 0; i < comms->core->options.node_count; i++)
        if (comms->core->options.nodes[i].id == id) return i;
    return -1;
}

bool comms_is_listed(const struct comms *comms, uint16_t id) {
    return listed_at(comms, id) >= 0;
}

void comms_set_addresses(struct comms *comms, uint16_t id, const uint64_t *endpoints,
                         uint32_t count) {
    int at = listed_at(comms, id);
    for (uint32_t i = 0; at >= 0 && i < NODE_ADDRESSES_MAX; i++)
        atomic_store_explicit(&comms->peers.listed[at][i], i < count ? endpoints[i] : 0,
                              memory_order_release);
}

uint64_t comms_member_endpoint(const struct comms *comms, const struct wire_member *member) {
    if (member->port == 0) return 0;
    return endpoint_of_node(member->ip, member->port) +
           wire_group_number(comms->core->options.group);
}

static uint32_t add_endpoint(uint64_t *endpoints, uint32_t count, uint64_t endpoint) {
    for (uint32_t i = 0; i < count; i++)
        if (endpoints[i] == endpoint) return count;
    endpoints[count] = endpoint;
    return count + (endpoint != 0);
}

uint32_t comms_peer_endpoints(const struct comms *comms, const struct peer *peer,
                              uint64_t endpoints[PEER_ENDPOINTS_MAX]) {
    uint32_t count =
        add_endpoint(endpoints, add_endpoint(endpoints, 0, peer->endpoint), peer->recorded);
    int at = listed_at(comms, peer->id);
    for (uint32_t i = 0; at >= 0 && i < NODE_ADDRESSES_MAX; i++)
        count =
            add_endpoint(endpoints, count,
                         atomic_load_explicit(&comms->peers.listed[at][i], memory_order_acquire));
    return count;
}

bool comms_peer_is_silent(const struct comms *comms, const struct peer *peer) {
    return peer->heard_ns == 0 ||
           comms->core->now_ns - peer->heard_ns > comms->core->options.election_ns;
}

// ---------------------------------------------------------------- the list

struct peer *comms_find_peer(struct comms *comms, uint16_t id) {
    return peers_find(&comms->peers, id);
}

struct peer *comms_peer_at(struct comms *comms, uint32_t number) {
    return number < comms->peers.count ? &comms->peers.list[number] : NULL;
}

uint64_t comms_own_endpoint(const struct comms *comms) {
    return comms->peers.own;
}

uint64_t comms_endpoint_of(const struct comms *comms, uint16_t node) {
    if (node == comms->core->options.id) return comms->peers.own;
    const struct peer *peer = peers_find(&comms->peers, node);
    return peer != NULL ? peer->endpoint : 0;
}

// Of the nodes that are neither members nor listed, the one that has been silent longest.
static struct peer *least_needed(struct comms *comms) {
    struct peer *found = NULL;
    for (struct peer *peer = comms->peers.list; peer < comms->peers.list + PEERS_MAX; peer++)
        if (members_find(replica_members(&comms->core->replica), peer->id) == NULL &&
            !comms_is_listed(comms, peer->id) &&
            (found == NULL || peer->heard_ns < found->heard_ns))
            found = peer;
    static_assert(PEERS_MAX > WIRE_MEMBERS_MAX + RAFT_NODES_MAX, "there is such a node");
    return found;
}

struct peer *comms_add_peer(struct comms *comms, uint16_t id) {
    struct peers *peers = &comms->peers;
    struct peer *peer = peers_find(peers, id);
    if (peer != NULL) return peer;
    peer = peers->count < PEERS_MAX ? &peers->list[peers->count++] : least_needed(comms);
    *peer = (struct peer){.id = id};
    return peer;
}

static void use_endpoint(struct peer *peer, uint64_t endpoint) {
    if (peer->endpoint == endpoint) return;
    peer->endpoint = endpoint;
    peer->heard_ns = peer->hello.heard_ns = 0;
    peer->path = (struct path){0};
}

void comms_follow_table(struct comms *comms) {
    const struct wire_members *table = replica_members(&comms->core->replica);
    for (const struct wire_member *member = table->list; member < table->list + table->count;
         member++) {
        uint64_t recorded = comms_member_endpoint(comms, member);
        if (member->id == comms->core->options.id) continue;
        struct peer *peer = comms_add_peer(comms, member->id);
        if (recorded == peer->recorded) continue;
        peer->recorded = recorded;
        peer->moved = false;
        if (recorded != 0 && comms_peer_is_silent(comms, peer)) use_endpoint(peer, recorded);
    }
}

void comms_begin(struct comms *comms) {
    for (uint32_t i = 0; i < comms->core->options.node_count; i++) {
        const struct node_peer *node = &comms->core->options.nodes[i];
        comms_set_addresses(comms, node->id, &node->endpoint, 1);
        if (node->id == comms->core->options.id)
            comms->peers.own = node->endpoint;
        else
            comms_add_peer(comms, node->id)->endpoint = node->endpoint;
    }
    comms_follow_table(comms);
}

// ---------------------------------------------------------------- other addresses

static bool is_named(const struct comms *comms, const struct peer *peer, uint64_t endpoint) {
    uint64_t endpoints[PEER_ENDPOINTS_MAX] = {0};
    uint32_t count = peer != NULL ? comms_peer_endpoints(comms, peer, endpoints) : 0;
    for (uint32_t i = 0; i < count; i++)
        if (endpoints[i] == endpoint) return true;
    return false;
}

void comms_try_named_address(struct comms *comms, struct peer *peer) {
    uint64_t next = comms->core->now_ns / SECOND_NS % NODE_ADDRESSES_MAX;
    const _Atomic uint64_t *named = comms->peers.listed[listed_at(comms, peer->id)];
    uint64_t endpoint = named[next] != 0 ? named[next] : named[0];
    if (endpoint != 0 && comms_peer_is_silent(comms, peer)) use_endpoint(peer, endpoint);
}

// For a frame that does not come from the address in use. `vouched`: it shows that its sender belongs
// to this cluster and has all its data. Returns the peer, or NULL if the frame must be dropped.
static struct peer *admit_stranger(struct comms *comms, uint16_t id, uint64_t endpoint,
                                   bool vouched) {
    struct peer *peer = peers_find(&comms->peers, id);
    if (id == comms->core->options.id || (!vouched && !is_named(comms, peer, endpoint)) ||
        (peer != NULL && !comms_peer_is_silent(comms, peer)))
        return NULL;
    uint8_t ip[16];
    if (endpoint_ip(endpoint, ip))
        (void)endpoint_of_node(ip, 0); // so that the address book keeps it
    peer = comms_add_peer(comms, id);
    use_endpoint(peer, endpoint);
    peer->heard_ns = comms->core->now_ns;
    peer->moved = endpoint != peer->recorded;
    core_count(comms->core, CONSENSUS_COUNT_ADDRESSES_LEARNED, 1);
    core_ask_for_review(comms->core);
    return peer;
}

// Only a node with all its data leads, campaigns, or calls its disk whole.
static bool vouches_for_sender(const struct comms *comms, const struct wire_frame *frame,
                               const struct wire_head *first) {
    if (frame->counter == 0 || frame->flags != 0) return false;
    if (first->type == WIRE_HELLO)
        return comms->core->cluster_uid != 0 &&
               ((const struct wire_hello *)first)->state == WIRE_DISK_WHOLE;
    return first->type == WIRE_APPEND || first->type == WIRE_SNAPSHOT || first->type == WIRE_VOTE;
}

static void note_misplaced(struct comms *comms, uint16_t id, uint64_t endpoint) {
    if (id == comms->core->options.id || peers_find(&comms->peers, id) != NULL)
        comms->misplaced = (struct node_misplaced){.from = endpoint,
                                                   .expected = comms_endpoint_of(comms, id),
                                                   .heard_ns = comms->core->now_ns,
                                                   .id = id};
}

bool comms_is_foreign(const struct comms *comms, const struct wire_frame *frame) {
    return frame->counter != comms->core->cluster_uid && frame->counter != 0 &&
           comms->core->cluster_uid != 0 && !(frame->flags & WIRE_FRAME_RELAY);
}

struct peer *comms_admit_sender_at(struct comms *comms, const struct packet *packet,
                                   const struct wire_head *first, enum peer_place place) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    const struct wire_members *applied = machine_members(comms->machine);
    struct peer *peer = peers_find(&comms->peers, frame->source);
    bool foreign = comms_is_foreign(comms, frame);
    if (foreign || place == PEER_NOWHERE ||
        (applied != NULL && members_have_retired(applied, frame->source)))
        peer = NULL;
    else if (peer != NULL && peer->endpoint == packet->endpoint)
        peer->heard_ns = comms->core->now_ns;
    else
        peer = admit_stranger(comms, frame->source, packet->endpoint, place == PEER_ANYWHERE);
    if (peer == NULL && !foreign) note_misplaced(comms, frame->source, packet->endpoint);
    if (peer == NULL && first->type != WIRE_HELLO)
        core_count(comms->core,
                   foreign ? CONSENSUS_COUNT_DROP_CLUSTER_UID : CONSENSUS_COUNT_DROP_SOURCE, 1);
    return peer;
}

struct peer *comms_admit_sender(struct comms *comms, const struct packet *packet,
                                const struct wire_head *first) {
    bool vouched = vouches_for_sender(comms, (const struct wire_frame *)packet->data, first);
    return comms_admit_sender_at(comms, packet, first,
                                 vouched ? PEER_ANYWHERE : PEER_AT_KNOWN_ADDRESS);
}

void comms_note_reported(struct comms *comms, struct peer *peer,
                         const struct wire_append_reply *in) {
    if (in->room_kib != peer->reported.room_kib) core_ask_for_review(comms->core);
    peer->reported.limits = in->limits;
    peer->reported.room_kib = in->room_kib;
    peer->reported.log_size = (uint16_t)(in->head.flags >> WIRE_APPEND_LOG_SIZE_SHIFT);
    peer->reported.fitness = in->head.flags & WIRE_APPEND_FITNESS;
    peer->reported.heard_ns = comms->core->now_ns;
}

struct node_misplaced comms_misplaced(const struct comms *comms) {
    return comms->misplaced;
}
