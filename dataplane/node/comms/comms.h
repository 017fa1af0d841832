// How the consensus stage talks to clients and other nodes: the frames that arrive and leave, the
// addresses of the other nodes, and the paths to them.
//
// This module owns the rings to the port stage, the outgoing packets, and the list of peers.
// It reads the replica and the state machine, and changes neither. It does not know what a request
// means.
#ifndef CONCLAVE_NODE_COMMS_H
#define CONCLAVE_NODE_COMMS_H

#include <string.h>

#include "address.h"
#include "core/core.h"
#include "packet.h"
#include "path.h"
#include "wire.h"

#define OUTBOX_PACKETS 1024u

struct comms_links {
    struct rte_ring *from_port, *to_port_empty; // received packets, and their way back
    struct rte_ring *to_port, *from_port_empty; // packets to send, and their way back
    struct gate *gate; // NULL: the node is open. Only for its functions "for any thread"
};

struct comms;

// NULL: `error` says what to do.
struct comms *comms_open(struct core *core, const struct machine *machine,
                         const struct comms_links *links, char error[256]);
void comms_close(struct comms *comms);              // may be NULL
const char *comms_check(const struct comms *comms); // a broken invariant, or NULL

// ---- Peers
//
// A peer has up to three kinds of addresses: the one in the table of members, those in this node's
// configuration, and the one that it was last heard from. This node sends to the last of these.

// The members, the nodes of the configuration, and those that this node's table does not have yet.
#define PEERS_MAX 31u

struct peer {
    uint16_t id;
    bool moved; // the peer has changed its address, and the table does not have the new one yet
    uint64_t endpoint;     // in use. 0: none is known
    uint64_t heard_ns;     // last heard from `endpoint`. 0: never
    uint64_t recorded;     // in the newest table that this node knows. 0: none
    struct {               // from its replies to AppendEntries
        uint32_t limits;   // a hash of its table sizes
        uint32_t room_kib; // the largest state that fits on its disk
        uint16_t log_size; // wire_log_size(). 0: not told
        uint16_t fitness;  // flags that say how well it could lead
        uint64_t heard_ns;
    } reported;
    struct path path; // whether it is *narrow*: full-size frames get lost, so halves are sent
    struct {          // for probes: at the last look
        uint64_t received, last, probed_ns; // end of its log, and of this node's; the last probe
    } seen;

    // raft/members/ writes the rest. It is stored here so that it is forgotten with the peer.
    struct {                    // hello.c
        uint64_t nonce;         // of the newest question
        uint64_t open_until_ns; // the question may be repeated until then
        uint64_t asked_ns;      // 0: not asked yet
        uint64_t heard_ns;      // when its last valid answer arrived from `endpoint`. 0: none yet
        struct wire_hello said; // the peer's last answer
        bool holds;             // the peer keeps the feature level from rising
    } hello;
    struct raft_log_end known_end; // rollback.c: unapplied ticks show that the peer had this entry
    struct { // changes.c: a learner has caught up if a round takes at most an election timeout
        uint64_t index, began_ns;
        bool short_enough;
    } round;
};

void comms_begin(struct comms *comms);        // after the log has been read
void comms_follow_table(struct comms *comms); // after replica_members() has changed
// The name of this configured node now resolves to these endpoints. Any thread may call this.
void comms_set_addresses(struct comms *comms, uint16_t id, const uint64_t *endpoints,
                         uint32_t count);

struct peer *comms_find_peer(struct comms *comms, uint16_t id);   // NULL: not known, or this node
struct peer *comms_add_peer(struct comms *comms, uint16_t id);    // or finds it
struct peer *comms_peer_at(struct comms *comms, uint32_t number); // from 0. NULL: there are no more
#define EACH_PEER(comms, peer)                                                                     \
    for (uint32_t number_ = 0; comms_peer_at(comms, number_) != NULL; number_++)                   \
        for (struct peer *peer = comms_peer_at(comms, number_); peer != NULL; peer = NULL)
// Visits the other members of a table.
#define EACH_MEMBER(comms, table, member, peer)                                                    \
    for (const struct wire_member *member = (table)->list;                                         \
         member < (table)->list + (table)->count; member++)                                        \
        for (struct peer *peer = comms_find_peer(comms, member->id); peer != NULL; peer = NULL)

bool comms_is_listed(const struct comms *comms, uint16_t id); // in the configuration
bool comms_peer_is_silent(const struct comms *comms, const struct peer *peer);
uint64_t comms_own_endpoint(const struct comms *comms);
uint64_t comms_endpoint_of(const struct comms *comms, uint16_t node); // 0: there is no such node
// The member's endpoint for this node's group. 0: the member has no address.
uint64_t comms_member_endpoint(const struct comms *comms, const struct wire_member *member);
// All addresses at which a node may be, the one in use first. Returns their number.
#define PEER_ENDPOINTS_MAX (2 + NODE_ADDRESSES_MAX)
uint32_t comms_peer_endpoints(const struct comms *comms, const struct peer *peer,
                              uint64_t endpoints[PEER_ENDPOINTS_MAX]);
struct node_misplaced comms_misplaced(const struct comms *comms);
// If this node of the configuration is silent, uses the next address of its name.
void comms_try_named_address(struct comms *comms, struct peer *peer);
// Finds out whether long frames reach this peer (path.h).
void comms_probe(struct comms *comms, struct peer *peer);
#define PROBE_AGAIN_NS SECOND_NS                           // a narrow path may become wide again
void comms_tell_gate_who_leads(const struct comms *comms); // only in a secure node

// ---- Receiving

void comms_begin_round(struct comms *comms);
bool comms_has_packets(const struct comms *comms);
// The next frame of this round. NULL: there is none, or the round has had PACKET_BURST.
struct packet *comms_next_packet(struct comms *comms);
const struct packet *comms_current_packet(const struct comms *comms); // the last one returned
// The node that has sent this frame, whose first message is `first`. NULL: the frame must be dropped.
struct peer *comms_admit_sender(struct comms *comms, const struct packet *packet,
                                const struct wire_head *first);
// The same for a protocol that knows better where this sender may be. In any case, a node gets
// another address only while the one in use is silent.
enum peer_place { PEER_NOWHERE, PEER_AT_KNOWN_ADDRESS, PEER_ANYWHERE };
struct peer *comms_admit_sender_at(struct comms *comms, const struct packet *packet,
                                   const struct wire_head *first, enum peer_place place);
// Does the sender have another cluster UID? Such a sender is never admitted.
bool comms_is_foreign(const struct comms *comms, const struct wire_frame *frame);
void comms_note_reported(struct comms *comms, struct peer *peer,
                         const struct wire_append_reply *in);
// Sends all frames, and returns the received packets to the port stage. Until then, events may
// point into these packets.
void comms_end_round(struct comms *comms);

// ---- Sending

// Where a message goes. An address may lead to another node than the one that is meant, and a vote or
// an acknowledgement must count for no other.
struct route {
    uint64_t endpoint; // 0: none is known
    uint16_t node;     // 0: a client
    bool to_anyone;    // the frame does not name the node, so whoever has the address takes it
};

static inline struct route peer_route(const struct peer *peer) {
    return (struct route){peer->endpoint | (peer->path.narrow ? ENDPOINT_NARROW : 0), peer->id};
}

// Adds a message of `length` bytes to the frame for this client, and fills in its head. The
// caller writes the rest. NULL: there is no packet left.
void *comms_new_message(struct comms *comms, uint64_t endpoint, uint16_t type, uint32_t flags,
                        uint32_t length);
// The same for a message to another node. Also NULL if the route has no endpoint.
void *comms_node_message(struct comms *comms, struct route route, uint16_t type, uint32_t flags,
                         uint32_t length);
void comms_send_reply(struct comms *comms, uint64_t endpoint, const struct machine_reply *from,
                      uint64_t index, const void *value, uint32_t bytes);
// Replies with this status, and without a result. NOT_LEADER tells the client who leads.
void comms_refuse(struct comms *comms, uint64_t endpoint, const struct wire_request *request,
                  enum wire_status_code status);
uint32_t comms_free_packets(const struct comms *comms);
// Closes all frames and hands them to the port stage.
void comms_flush(struct comms *comms);
// The same for frames that a request waits for. A port stage on this thread sends them before the
// call returns, instead of after the round.
void comms_send_now(struct comms *comms);
// From now on, the port stage runs on this thread. `send` makes that stage send its frames.
void comms_share_thread(struct comms *comms, void (*send)(void *context), void *context);
struct route comms_route_to(const struct comms *comms, uint16_t node);
// The packet of the frame that is being filled for this endpoint. NULL: there is none.
struct packet *comms_packet_for(struct comms *comms, uint64_t endpoint);

// Log entries in a frame: each is a struct wire_entry and its data.
static inline uint32_t comms_entry_bytes(uint32_t length) {
    return (uint32_t)sizeof(struct wire_entry) + PADDED(length);
}
static inline void comms_write_entry(uint8_t *at, const struct raft_entry *entry) {
    struct wire_entry *header = (struct wire_entry *)(void *)at;
    header->term = entry->term;
    header->time_ns = entry->time_ns;
    header->length = entry->length;
    header->type = entry->type;
    memcpy(header + 1, entry->data, entry->length);
}

// ---- Clients that can't reach the leader
//
// A follower passes their frames on, and the leader's replies back. Neither node keeps any state for
// that: the frames between them contain the client's endpoint, and in the leader that endpoint also
// names the follower (address.h).

bool comms_can_relay(const struct comms *comms); // another node leads, and its address is known
// For a client's frame with WIRE_FRAME_RELAY, and for the leader's.
void comms_relay_to_leader(struct comms *comms, const struct packet *packet);
void comms_relay_to_client(struct comms *comms, const struct packet *packet);
// Leader: the endpoint of the client whose frame this follower has passed on.
uint64_t comms_relayed_client(const struct comms *comms, const struct peer *follower,
                              const struct packet *packet);
// The address of a client, or of the follower that relays for it. 0: it is no longer known.
uint64_t comms_client_address(const struct comms *comms, uint64_t endpoint);

#endif
