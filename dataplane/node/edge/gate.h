// The gate of a node with [security]: the part of the port stage that seals and opens frames. Behind it,
// all frames are plain.
//
// A frame from another node keeps its endpoint, and its source is what that node has proved. A client's
// endpoint is replaced by its channel (address.h), so a reply can only reach the identity that has asked.
// A node sends to other nodes only on channels that it has opened itself, and that the node in the packet's
// `to_node` has accepted. The node's handshaker (security/handshaker.h) provides the node tickets
// for these channels, and the keys of clients' tickets.
#ifndef CONCLAVE_NODE_GATE_H
#define CONCLAVE_NODE_GATE_H

#include "acceptor.h"
#include "core/core.h"
#include "core/pacers.h"
#include "dialer.h"
#include "node_counters.def"
#include "port/port.h"

enum gate_counter {
    GATE_COUNTER_ROWS(COUNTER_SYMBOL) GATE_OWN_COUNTERS,
    GATE_COUNTERS = GATE_OWN_COUNTERS + ACCEPTOR_COUNTERS + DIALER_COUNTERS + HANDSHAKER_COUNTERS
};

struct gate {
    struct port *port;
    uint64_t now_ns;
    bool accepts_open; // unsealed frames are served too
    _Atomic uint64_t counters[GATE_OWN_COUNTERS];
    // The last refused address of each kind. 0: none since gate_take_refused().
    _Atomic uint64_t refused[NODE_REFUSALS];
    struct handshake_queue *handshakes;
    struct packet control; // for what the acceptor and the dialer send
    // Gets each such datagram that is not for a node. True: the gate must not send it. May be NULL.
    bool (*hold)(void *context, uint64_t now_ns, const struct packet *packet);
    void *hold_context;
    const struct node_security *security;
    struct pacers pacers; // gateways that apply their users' quotas themselves
    uint32_t channels;    // for which gate_grow() has memory
    struct gate_room {
        _Alignas(64) uint32_t channels; // the acceptor's memory follows
    } * _Atomic larger;                 // from gate_grow(). NULL: the port stage has taken it
    struct acceptor acceptor;           // the channels that others open
    struct dialer dialer;               // the channels to other nodes
};

// NULL: see `error`.
struct gate *gate_open(const struct node_options *options, struct node_memory *memory,
                       char error[256]);
// Makes room for the channels of more sessions. One other thread may call it. False: no memory.
bool gate_grow(struct gate *gate, uint32_t sessions, struct node_memory *memory, char error[256]);
void gate_close(struct gate *gate); // before the memory is returned

enum gate_verdict {
    GATE_DONE,   // the gate has handled or dropped the packet
    GATE_PLAIN,  // the frame is not sealed
    GATE_OPENED, // the frame was sealed, and is plain now
};
// For a client's frame, also sets *account and packet->sender.
enum gate_verdict gate_receive(struct gate *gate, uint64_t now_ns, struct packet *packet,
                               struct account **account);
// For a plain frame that has passed its checks. False: it must be refused.
bool gate_admits_plain(struct gate *gate, uint64_t now_ns, const struct packet *packet);
// Seals the packet in place, and gives it its address. False: do not send it.
bool gate_seal(struct gate *gate, uint64_t now_ns, struct packet *packet);
uint32_t gate_send_handshakes(struct gate *gate, uint64_t now_ns); // and takes tickets and keys

// For a client's opened frame that begins with WIRE_PACED. True: a gateway has applied the quota.
bool gate_is_paced(struct gate *gate, struct packet_sender *sender, uint64_t secret);
// May this request of an identity pass? `scarce`: the node is short of packets.
bool gate_allows_request(struct gate *gate, struct account *account, uint64_t now_ns,
                         const struct wire_request *request, bool scarce);
static inline bool gate_limits(const struct account *account) { // is there a rate limit?
    return atomic_load_explicit(&account->per_second, memory_order_relaxed) != 0;
}

// For any thread.
static inline void gate_name_leader(struct gate *gate, uint64_t endpoint) { // 0: none, or this node
    if (atomic_load_explicit(&gate->acceptor.leader, memory_order_relaxed) != endpoint)
        atomic_store_explicit(&gate->acceptor.leader, endpoint, memory_order_relaxed);
}
uint64_t gate_address_of(const struct gate *gate, uint64_t endpoint); // 0: its channel has ended
// Tickets end by `wall_s`, in seconds since 1970. Taking the last refused address resets it to 0.
void gate_set_wall_clock(struct gate *gate, uint64_t wall_s);
uint64_t gate_take_refused(struct gate *gate, enum node_refusal refusal);
const char *gate_cipher(const struct gate *gate);
const char *gate_counter_name(uint32_t counter);
uint64_t gate_counter(const void *gate, uint32_t counter); // `gate` is NULL in an open node

#endif
