// The side that opens channels: a client to the nodes, and each node to the other nodes. A dialer
// has one link for each peer, and opens the link's channel when the first frame is sent.
//
// Any node can accept an OPEN, and an attacker on the path can redirect it. So the dialer checks
// which node has accepted. Otherwise a vote for one candidate could count for another.
//
// A client has one ticket (struct held_ticket) for all nodes. A node has one for each link, which
// the dialer requests from its caller.
//
// A dialer has no timers. Whoever waits for an answer sends the frame again, and that repeats the OPEN.
// Nothing here allocates or calls the system.
#ifndef CONCLAVE_SECURITY_DIALER_H
#define CONCLAVE_SECURITY_DIALER_H

#include "channel.h"
#include "node_counters.def"
#include "ticket.h"

#define DIALER_LINKS 48u // with more peers, the least recently used link is forgotten
#define DIALER_HELD  4u  // frames that wait for a link's channel

enum dialer_counter { DIALER_COUNTER_ROWS(COUNTER_SYMBOL) DIALER_COUNTERS };
const char *dialer_counter_name(uint32_t counter);

struct dialer_peer {
    uint64_t address;
    // 0: any. A client can use every node, and each frame tells it which one has answered.
    uint16_t node;
};

struct dialer_link {
    uint64_t id[2];  // own ids of the channels. 0: none
    uint32_t newest; // index of the newer channel. The other one only receives
    bool doubted;    // the newest channel may be gone, or is due to be replaced
    uint64_t opened_ns, used_ns;
    uint64_t incarnation;            // a random number of the peer's start
    uint64_t next_open_ns, pause_ns; // the earliest next OPEN, and the gap before it
    struct sealed_open open;         // the OPEN that waits for its answer. head.id 0: none
    bool has_ticket;
    struct held_ticket held_ticket; // only in a node's dialer
    uint32_t held_count;            // frames put into `held`, a ring
    bool has_copy;         // held[0] has a copy of a sent frame. With held_count > 0: a RESET came
    uint64_t copy_channel; // own id of the channel that carried that frame. 0: it was not sealed
    struct channel channels[2];
    struct {
        uint64_t since_ns;
        uint64_t frame[WIRE_FRAME_MAX / 8];
    } held[DIALER_HELD];
};

struct dialer { // the caller zeroes it, and sets the first fields
    struct cipher *cipher;
    struct cipher_random random;
    sealed_send_fn send; // for all datagrams except the frames that dialer_seal() returns
    void *context;
    uint64_t incarnation; // a random number of this node's start. 0: a client
    bool accepts_open;    // plaintext is allowed while a link has no channel. Unrelated to OPEN
    bool follows_leader;  // the caller reads `leader`
    // Called if a link has no ticket, or a refused one. Must not call the dialer. NULL: a client.
    void (*want_ticket)(void *context, struct dialer_peer peer);

    // Read after DIALER_COUNT_RESETS has risen. Not 0: resend the last frame to this endpoint.
    uint64_t leader;
    uint64_t sealed_until_ns; // no plaintext until then, because a node has refused some
    bool has_ticket;
    bool refused; // a node has refused the ticket. The caller reads and clears this
    struct held_ticket held_ticket;
    _Atomic uint64_t counters[DIALER_COUNTERS];
    uint32_t link_count;
    struct dialer_peer peers[DIALER_LINKS];
    struct dialer_link links[DIALER_LINKS];
};

// Sets the ticket for all links, or for one link. Opens the channels that frames wait for. The
// other channels are replaced when they are next used.
void dialer_set_ticket(struct dialer *dialer, uint64_t now_ns,
                       const struct held_ticket *held_ticket);

void dialer_set_link_ticket(struct dialer *dialer, uint64_t now_ns, struct dialer_peer peer,
                            const struct held_ticket *held_ticket);
// The node of a link to this address. 0: there is no such link.
uint16_t dialer_node_at(const struct dialer *dialer, uint64_t address);

enum dialer_way {
    DIALER_SEALED, // send `sealed`
    DIALER_PLAIN,  // send the frame as it is
    DIALER_TAKEN,  // send nothing: the frame waits for a channel, or was dropped
};
// Seals a frame for a peer, and opens a channel if necessary. `sealed` may be `frame`.
enum dialer_way dialer_seal(struct dialer *dialer, uint64_t now_ns, struct dialer_peer to,
                            const void *frame, uint32_t length, void *sealed);
// Takes any datagram. True: `data` is now a plain frame, see channel_unseal().
bool dialer_receive(struct dialer *dialer, uint64_t now_ns, uint64_t from, void *data,
                    uint32_t length);

// The peer has proved that it runs in this incarnation, so a channel to an older one is replaced.
void dialer_note_node(struct dialer *dialer, struct dialer_peer peer, uint64_t incarnation);
// If plaintext is allowed: the peer has sent an unsealed frame, so it may have lost its keys.
void dialer_note_plain(struct dialer *dialer, uint64_t now_ns, struct dialer_peer peer);
// The peer has refused an unsealed frame. That frame is sent again as soon as there is a channel,
// and for a while frames wait for their channels.
void dialer_note_sealed_only(struct dialer *dialer, uint64_t now_ns, struct dialer_peer peer);

void dialer_close_channels(struct dialer *dialer); // tells the nodes
// Discards the frames that wait for a channel, and the copies of sent frames.
void dialer_drop_frames(struct dialer *dialer);
void dialer_forget_links(struct dialer *dialer); // and wipes their keys

#endif
