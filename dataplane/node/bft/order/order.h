// The Byzantine mode: requests on their way into the log. Clients send each one to all nodes. The primary
// proposes its copies. A backup compares the proposal with its own, and sees what the primary withholds.
//
// A request that waits too long is *broadcast*, as in Bracha's protocol: each node sends its copy
// to the others. f + 1 copies prove that the client has sent the request, and with 2 f + 1 every
// correct primary must order it. So neither a lost packet nor a client that sends to only some
// nodes makes a primary look like a censor.
//
// The primary does not wait for the broadcast, so a client can hold up a batch by sending to the
// backups late. The backups then complain, and the primary *doubts* the client's identity: it
// proposes that identity's requests only after their broadcast. A request that only the primary has
// gets no votes, and ends the tenure. That primary then doubts the identity for ten minutes.
//
// This module reads the state machine, sends through io/, and changes the core only by events.
#ifndef CONCLAVE_NODE_ORDER_H
#define CONCLAVE_NODE_ORDER_H

#include "bft/io/bft_io.h"

struct order;

struct order *order_open(struct stage_consensus *stage, struct bft_io *io, char error[256]);

// ---- Requests, which the caller has checked, and stamped with their sender's identity

struct order_answer {
    uint64_t endpoint; // of the client. 0: the client's own copy has not arrived
    struct machine_reply reply;
};

enum order_verdict {
    ORDER_WAITS,    // the request waits for its proposal
    ORDER_ANSWERED, // the request has been applied a moment ago
    ORDER_FULL,     // too many requests wait
    ORDER_DECLINED, // because of order_options.declined
};

struct order_options {
    // How long a try-acquire may wait for kept locks to be returned, or a heavy command for earlier
    // ones.
    uint64_t delay_ns;
    uint32_t weight; // see work_ahead.h
    bool declined;   // this node refuses the request, but would vote for it
};

// After ORDER_ANSWERED, *answer is valid until the next call.
enum order_verdict order_submit(struct order *order, uint64_t endpoint,
                                const struct wire_request *request, struct order_options options,
                                const struct order_answer **answer);
void order_on_copy(struct order *order, uint32_t voter, const struct wire_bft_copy *copy);
// For each applied entry of a client. Keeps the reply for retries, and returns the client's endpoint or 0.
uint64_t order_applied(struct order *order, const struct wire_request *request,
                       const struct machine_reply *reply);
// Could a log entry that is not applied yet change roles, identities or revocations?
bool order_access_may_change(const struct order *order);

// What all nodes say that they support. An entry that needs more would stop a node, so the backups
// check this too.
struct order_common {
    uint32_t level;   // feature level
    bool limits;      // all nodes have the same limits as this node
    uint16_t too_old; // a running node that does not support FEATURE_LEVEL_OLDEST_SERVED, or 0
};
struct order_common order_common(const struct order *order);

// ---- In the order of a round

bool order_can_propose(const struct order *order);
// After order_can_propose(): adds an entry of the primary itself, and returns its zeroed bytes.
// NULL: there is no room.
void *order_own_entry(struct order *order, uint8_t type, uint32_t length);
void order_step(struct order *order);    // proposes or approves a batch, and broadcasts requests
void order_stepped(struct order *order); // after each bft_step()
uint64_t order_wake_ns(const struct order *order);

// Is this node a backup that is up to date, in a view that has worked for a timeout? Only then can it
// blame the primary for work that is not done.
bool order_may_blame(const struct order *order);
void order_blame(struct order *order, enum order_counter reason); // votes for the next view

#endif
