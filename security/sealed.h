// The datagrams of a secure cluster, and the place to begin in this folder. A TLS handshake
// (handshake.h) yields a ticket (ticket.h). With the ticket, a dialer (dialer.h) opens a channel
// (channel.h) to a node's acceptor (acceptor.h). Frames on a channel are *sealed*: encrypted and
// authenticated. authority.h makes the key files. See docs/internals/security-design.md.
//
// The datagrams begin like the frames of conclave_wire.h, with another version. Older releases drop
// them.
#ifndef CONCLAVE_SEALED_H
#define CONCLAVE_SEALED_H

#include "conclave_ops.h"

#define SEALED_VERSION 2u

enum sealed_kind : uint8_t {
    SEALED_INWARD = 1, // a frame from the side that has opened the channel
    SEALED_OUTWARD,    // a frame to that side
    SEALED_CLOSE,      // like INWARD, without messages: the channel is no longer needed
    SEALED_OPEN,       // asks for a channel, with a ticket
    SEALED_ACCEPT,     // the answer: the channel exists
    // Two hints. Anybody who sees the traffic can forge them, so they never end a working channel.
    SEALED_RESET,  // the node does not know this channel
    SEALED_REFUSE, // the node does not accept the ticket of this OPEN
    // The handshake that leads to a ticket.
    SEALED_KNOCK,  // asks for a cookie
    SEALED_COOKIE, // the sender repeats it, to prove its address
    SEALED_TLS_ASK,
    SEALED_TLS_ANSWER,
};

struct sealed_head {
    uint32_t magic;
    uint8_t version;
    enum sealed_kind kind;
    uint16_t flags; // of the frame, or of a COOKIE; else 0
    // Frames and RESET: the id that the frame's receiver has given to the channel. OPEN, ACCEPT and
    // REFUSE: the opener's id for the channel. Handshakes: a random number of the client.
    uint64_t id;
};

// Takes the place of struct wire_frame, so a sealed frame is not longer. Cluster, group and source
// are those of the channel. The fields before the tag are the associated data of AES-GCM.
struct sealed_frame {
    struct sealed_head head;
    uint64_t sequence; // counts the frames of this channel and direction, from 1
    uint64_t counter;  // as in wire_frame: the cluster UID, or a relayed client's endpoint
    uint8_t tag[16];
};
static_assert(sizeof(struct sealed_frame) == sizeof(struct wire_frame), "the same length");

struct sealed_ticket { // only nodes can read it: see ticket.h
    uint32_t key;      // the id of the key that has sealed it
    uint8_t iv[12];
    uint8_t content[192];
    uint8_t tag[16];
};

struct sealed_open {
    struct sealed_head head;
    uint64_t incarnation; // nodes: a random number of this start
    uint8_t nonce[16];
    struct sealed_ticket ticket;
    uint8_t proof[16]; // proves that the sender has the ticket's secret
};
static_assert(sizeof(struct sealed_open) == 280, "no padding");

struct sealed_accept {
    struct sealed_head head;
    uint64_t channel; // the node's id for the channel
    uint64_t incarnation;
    uint64_t cluster;
    uint32_t group;
    uint16_t node;
    uint16_t reserved;
    uint8_t nonce[16];
    uint8_t proof[16];
};
static_assert(sizeof(struct sealed_accept) == 80, "shorter than the OPEN");

struct sealed_reset {
    struct sealed_head head;
    uint64_t leader; // the leader's endpoint, if the node knows that another one leads. Else 0
};

// A node sends this as the first byte of its KNOCK. A node with a certificate answers with the same
// flag in its COOKIE.
#define SEALED_BETWEEN_NODES 1u
// The same for a client with a pre-shared key, and a node that accepts no such keys. The flag only
// chooses the text of an error.
#define SEALED_NO_PRE_SHARED 2u
struct sealed_cookie { // also the layout of a KNOCK, whose unused bytes are zero
    struct sealed_head head;
    uint8_t cookie[16];
};

// TLS is a stream of bytes in each direction. The client sends one ASK at a time, and repeats it
// until the ANSWER arrives. Both always have this full length, which also fits a small MTU.
#define SEALED_TLS_BYTES 976u
struct sealed_tls {
    struct sealed_head head;
    uint8_t cookie[16];
    uint32_t offset;   // of `bytes` in the sender's stream
    uint32_t length;   // of `bytes`
    uint32_t received; // bytes of the other stream that the sender has
    uint32_t reserved;
    uint8_t bytes[SEALED_TLS_BYTES];
};
static_assert(sizeof(struct sealed_tls) == 1024, "no padding");

static inline struct sealed_head sealed_head(enum sealed_kind kind, uint64_t id) {
    return (struct sealed_head){
        .magic = WIRE_MAGIC, .version = SEALED_VERSION, .kind = (uint8_t)kind, .id = id};
}

// The kind of a datagram that is aligned to 8. 0: the kind is unknown, or the length wrong.
static inline enum sealed_kind sealed_kind_of(const void *data, uint32_t length) {
    static const uint16_t lengths[] = {[SEALED_CLOSE] = sizeof(struct sealed_frame),
                                       [SEALED_OPEN] = sizeof(struct sealed_open),
                                       [SEALED_ACCEPT] = sizeof(struct sealed_accept),
                                       [SEALED_RESET] = sizeof(struct sealed_reset),
                                       [SEALED_REFUSE] = sizeof(struct sealed_head),
                                       [SEALED_KNOCK] = sizeof(struct sealed_cookie),
                                       [SEALED_COOKIE] = sizeof(struct sealed_cookie),
                                       [SEALED_TLS_ASK] = sizeof(struct sealed_tls),
                                       [SEALED_TLS_ANSWER] = sizeof(struct sealed_tls)};
    const struct sealed_head *head = data;
    if (length < sizeof *head || head->magic != WIRE_MAGIC || head->version != SEALED_VERSION ||
        head->kind == 0 || head->kind > SEALED_TLS_ANSWER)
        return 0;
    bool fits =
        head->kind <= SEALED_OUTWARD
            ? length > sizeof(struct sealed_frame) && length <= WIRE_FRAME_MAX
            : length == lengths[head->kind] && (head->flags == 0 || head->kind == SEALED_COOKIE);
    return fits ? head->kind : 0;
}

// Sends a datagram. The function must copy the bytes, and must not call back.
typedef void (*sealed_send_fn)(void *context, uint64_t to, const void *bytes, uint32_t length);

#endif
