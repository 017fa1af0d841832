// The other nodes: where they are, and what this node knows about them.
//
// A node has up to three kinds of addresses: the one in the table of members, those in this node's
// configuration, and the one that it was last heard from. The last one is in use.
#ifndef CONCLAVE_NODE_PEERS_H
#define CONCLAVE_NODE_PEERS_H

#include "address.h"
#include "core/core.h"
#include "path.h"

// The members, the nodes of the configuration, and those that this node's table does not have yet.
#define PEERS_MAX 31u
static_assert(PEERS_MAX <= ENDPOINT_RELAY >> ENDPOINT_RELAY_SHIFT,
              "an endpoint can name each peer");

struct consensus_peer {
    uint16_t id;
    bool moved;        // it has changed its address, and the table does not have the new one yet
    bool knows_target; // its release accepts frames that name it
    uint64_t endpoint; // in use. 0: none is known
    uint64_t heard_ns; // from there. 0: never
    uint64_t recorded; // in the table. 0: none

    struct {                    // roll_call.c
        uint64_t nonce;         // of the newest question
        uint64_t open_until_ns; // it may be repeated until then
        uint64_t asked_ns;      // 0: not asked yet
        uint64_t heard_ns;      // when its last valid answer arrived. 0: none yet
        struct wire_hello said; // its last answer
    } roll;
    struct raft_log_end witnessed; // witness.c: it had this entry, by ticks that were not applied
    struct {                       // from its replies to AppendEntries
        uint32_t limits;           // machine_limits_mark()
        uint32_t room_kib;
        uint64_t heard_ns;
    } reported;
    struct { // members.c: a learner has caught up if a round takes at most an election timeout
        uint64_t index, began_ns;
        bool short_enough;
    } round;
    struct path path;
    struct { // paths.c: at the last look
        uint64_t received, last, probed_ns;
    } seen;
};

// Where a message goes. An address may lead to another node than the one that is meant, and a vote or
// an acknowledgement must count for no other.
struct consensus_route {
    uint64_t endpoint; // 0: none is known
    uint16_t node;     // 0: a client
    bool named; // in the frame. A sealed frame does not need that: its channel ends at the node
};

struct consensus_peers {
    uint32_t count;
    uint64_t own;    // this node's endpoint
    bool have_table; // then all members support feature level 4
    struct consensus_peer list[PEERS_MAX];
    // The endpoints of options.nodes. Another thread writes them when names resolve differently.
    _Atomic uint64_t listed[RAFT_NODES_MAX][NODE_ADDRESSES_MAX];
};

struct stage_consensus;

void consensus_peers_begin(struct stage_consensus *stage);
void consensus_peers_follow_table(
    struct stage_consensus *stage); // after raft_members() has changed
struct consensus_peer *consensus_add_peer(struct stage_consensus *stage,
                                          uint16_t id);                     // or finds it
bool consensus_is_listed(const struct stage_consensus *stage, uint16_t id); // in the configuration
// Of this node's group. 0: the member has no address.
uint64_t consensus_member_endpoint(const struct stage_consensus *stage,
                                   const struct wire_member *member);
// All addresses at which a node may be, the one in use first. Returns their number.
#define PEER_ENDPOINTS_MAX (2 + NODE_ADDRESSES_MAX)
uint32_t consensus_peer_endpoints(const struct stage_consensus *stage,
                                  const struct consensus_peer *peer,
                                  uint64_t endpoints[PEER_ENDPOINTS_MAX]);
bool consensus_peer_is_silent(const struct stage_consensus *stage,
                              const struct consensus_peer *peer);
// For a frame that does not come from the address in use. `vouched`: it shows that its sender belongs
// to this cluster and has all its data. Returns the peer, or NULL if the frame must be dropped.
struct consensus_peer *consensus_admit_stranger(struct stage_consensus *stage, uint16_t id,
                                                uint64_t endpoint, bool vouched);

static inline struct consensus_peer *peers_find(const struct consensus_peers *peers, uint16_t id) {
    for (uint32_t i = 0; i < peers->count; i++)
        if (peers->list[i].id == id) return (struct consensus_peer *)(uintptr_t)&peers->list[i];
    return NULL;
}
static inline struct consensus_route peer_route(const struct consensus_peer *peer) {
    return (struct consensus_route){peer->endpoint | (peer->path.narrow ? ENDPOINT_NARROW : 0),
                                    peer->id, peer->knows_target};
}

// Visits the other members of a table.
#define EACH_MEMBER(stage, table, member, peer)                                                    \
    for (const struct wire_member *member = (table)->list;                                         \
         member < (table)->list + (table)->count; member++)                                        \
        for (struct consensus_peer *peer = peers_find(&(stage)->peers, member->id); peer != NULL;  \
             peer = NULL)

#endif
