// A node's side of the encrypted channels that others open, and the cookies of handshakes.
//
// A party without keys gets at most one reply to a datagram, and no reply is longer than the
// datagram. An OPEN can be replayed, so a channel is only tentative until its first frame arrives.
// Tentative channels have a quota of their own. The first frame also proves the sender's address,
// and frames from other addresses are dropped.
//
// A channel lasts only while ticket_evaluate() accepts its ticket. The holder of a ticket that is
// about to expire gets the hints RESET and REFUSE, and renews it while the channel still works.
//
// Nothing here allocates or calls the system.
#ifndef CONCLAVE_SECURITY_ACCEPTOR_H
#define CONCLAVE_SECURITY_ACCEPTOR_H

#include "channel.h"
#include "node_counters.def"
#include "ticket.h"

#define ACCEPTOR_SLOT_BITS 22u
#define ACCEPTOR_ID_BITS   56u // of a channel's id: its slot, and random bits above

enum acceptor_counter { ACCEPTOR_COUNTER_ROWS(COUNTER_SYMBOL) ACCEPTOR_COUNTERS };
const char *acceptor_counter_name(uint32_t counter);

struct account {   // all channels of one identity or node
    uint64_t name; // a keyed hash
    uint32_t count;
    uint32_t first, last; // slots, oldest first
    // For the caller, who limits the rate of requests. Zero in a new account.
    _Atomic uint32_t per_second;
    uint64_t busy_until_ns[7]; // a token bucket for each kind of request
};

struct accepted {             // one channel
    _Atomic uint64_t id;      // 0: the slot is free
    _Atomic uint64_t address; // of the other side
    uint64_t expires_ns;
    uint64_t review_ns; // the first frame after this time has the channel's ticket checked again
    uint64_t hint_ns;   // the holder gets no further hint to renew the ticket before this time
    struct ticket_origin origin;
    uint64_t incarnation; // a random number of the other node's start. 0: a client
    struct account *account;
    uint32_t prev, next;  // slots in the account's list
    uint64_t fingerprint; // of the other side's credentials
    struct identity identity;
    struct channel channel; // `source` is the node, or 0 for a client
};

struct acceptor_options {
    uint64_t cluster;
    uint32_t group;
    uint16_t node;
    uint64_t incarnation; // a random number of this node's start
    uint32_t channels;    // 16 to 2^ACCEPTOR_SLOT_BITS - 1. A quarter is for tentative ones
    uint8_t seed[CIPHER_SECRET_BYTES];
    struct cipher *cipher;
    sealed_send_fn send;
    void *context;
};

struct acceptor {
    _Alignas(64) struct acceptor_options options; // so that its memory can follow it
    _Atomic uint64_t wall_s;                      // seconds since 1970. Any thread may set it
    _Atomic uint64_t leader; // the leader's endpoint, for RESET. Any thread may set it
    struct cipher_random random;
    uint8_t local_secret[CIPHER_SECRET_BYTES]; // for cookies and the names of accounts
    struct accepted *slots;                    // numbered from 1
    struct account *accounts;
    uint32_t account_mask;
    uint32_t high;     // slots that were ever used
    uint32_t free;     // the first free slot. `next` links the others
    uint32_t definite; // how many channels are not tentative
    uint32_t hand;     // the clock hand that looks for expired channels
    struct account tentative;
    _Atomic uint64_t counters[ACCEPTOR_COUNTERS];
    // The client of the last OPEN, if its ticket had expired. Otherwise the name is empty.
    struct identity expired;
    struct ticket_keys keys; // the caller sets these, and may change them between two calls
};

size_t acceptor_bytes(uint32_t channels);
// `memory` is zeroed and aligned to 64. Only the pages of channels in use are touched. The seed is
// not kept.
void acceptor_begin(struct acceptor *acceptor, void *memory,
                    const struct acceptor_options *options);
// Moves to larger memory, as for acceptor_begin(). All channels go on. The old memory must stay,
// because other threads may still read it.
void acceptor_move(struct acceptor *acceptor, void *memory, uint32_t channels);

// Answers an OPEN. False: the ticket is refused, unless it is only a node's ticket from before this
// node's restart.
bool acceptor_on_open(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                      const struct sealed_open *open);
// For INWARD and CLOSE. If the result is not NULL, `data` is a plain frame: see channel_unseal().
struct accepted *acceptor_on_frame(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                                   void *data, uint32_t length);
// Seals a frame in place, and returns the address to send it to. 0: the channel has ended.
uint64_t acceptor_seal(struct acceptor *acceptor, uint64_t channel, void *frame, uint32_t length);
// Any thread may call this. 0: the channel has ended.
uint64_t acceptor_address_of(const struct acceptor *acceptor, uint64_t channel);

void acceptor_on_knock(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                       const struct sealed_cookie *knock); // answers with a cookie
// Has the sender of this ASK lately received a cookie at its address?
bool acceptor_admits_handshake(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                               const struct sealed_tls *ask);

#endif
