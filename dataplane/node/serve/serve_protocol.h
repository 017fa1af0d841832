// What the service asks of the node's protocol, and what it offers to it.
//
// The service checks a request, and hands it to the protocol. The protocol decides whether this
// node may act on it, and brings it into the log. It applies the committed entries to the state
// machine, and has the results sent.
#ifndef CONCLAVE_NODE_SERVE_PROTOCOL_H
#define CONCLAVE_NODE_SERVE_PROTOCOL_H

#include "core/work_ahead.h"
#include "operations.h"
#include "serve.h"

struct caller_stamp {
    uint32_t stamp;                     // identifies the sender, in the log too. It is no time
    uint16_t denial;                    // enum wire_denial. 0: the identity is accepted
    bool lacks_note;                    // the log must first note that its credentials are early
    uint16_t follower;                  // that has stamped the request. 0: this node has
    uint64_t dates;                     // if revoked by date: both dates, for the denial
    const struct packet_sender *sender; // NULL: a follower has stamped the request
};

// ---- What the service asks. A protocol fills in every field

struct service_hooks {
    // Checks the caller of a sealed request, with service_stamp_request(). Only the protocol knows
    // whether this node's state is recent enough for that. False: the request has been answered.
    bool (*admit)(void *context, uint64_t endpoint, struct wire_request *request,
                  const struct caller_stamp *caller);
    // Answers a request that is checked and admitted, or keeps it until an answer is possible.
    void (*route)(void *context, uint64_t endpoint, const struct wire_request *request);
    // Proposes a command of the leader itself, and returns its zeroed bytes. NULL: no room.
    void *(*own_command)(void *context, uint32_t length);
    // Lifts never_founds for one decision, which the node takes in this round.
    void (*order_founding)(void *context);

    uint8_t status_flags; // that the node's status always has
    void (*health)(const void *context, struct wire_health *health);
    struct wire_release (*release)(const void *context);        // the node's software version
    const struct wire_members *(*members)(const void *context); // the newest that the node knows
    // Does this node hear from all members now? Only then are the last three hooks called.
    bool (*knows_progress)(const void *context);
    struct wire_progress (*progress)(const void *context, const struct wire_members *table,
                                     uint32_t position);
    bool (*is_silent)(const void *context, const struct wire_members *table, uint32_t position);
    bool (*is_lossy)(const void *context, const struct wire_members *table, uint32_t position);
};

// Before the first round.
void service_set_hooks(struct service *service, const struct service_hooks *hooks, void *context);

// ---- Requests

static inline bool request_is_try(const struct wire_request *request) {
    uint16_t op = request->op;
    return (op == WIRE_OP_LOCK_ACQUIRE || op == WIRE_OP_ACQUIRE_ALL || op == WIRE_OP_CONVERT_UP) &&
           request->wait_ms == 0;
}

// How long a try-acquire may wait for clients to return the locks that they cache.
uint64_t service_try_timeout_ns(const struct service *service);
// True: the request opens a session that its client can do without, and sessions are scarce.
static inline bool request_wastes_session(const struct wire_request *request,
                                          const struct machine *machine) {
    return request->op == WIRE_OP_SESSION_OPEN && (request->sequence & WIRE_SESSION_OPTIONAL) &&
           machine_sessions_are_scarce(machine);
}

// The messages of a packet that the stage owns, and may change. NULL: there are no more.
static inline struct wire_head *packet_next_message(struct packet *packet, uint32_t *offset) {
    const struct wire_head *head = wire_next(packet->data, offset);
    return head != NULL
               ? (struct wire_head *)(packet->data + ((const uint8_t *)head - packet->data))
               : NULL;
}

// Checks one message of a client, and hands it to the hooks. `caller` is NULL if it was not sealed.
void service_on_message(struct service *service, struct wire_head *head, uint64_t endpoint,
                        const struct caller_stamp *caller);
void service_refuse(struct service *service, uint64_t endpoint, const struct wire_request *request,
                    enum wire_status_code status, enum consensus_counter counter);
// For WIRE_BY_NODE and WIRE_BY_NODE_FOR_ALL, except WIRE_OP_TRACES.
void service_answer_locally(struct service *service, uint64_t endpoint,
                            const struct wire_request *request);
void service_answer_backup(struct service *service, uint64_t endpoint,
                           const struct wire_request *request);

// Keeps this STATUS request, and answers it when a node other than its `lost_leader` leads.
void service_hold_status(struct service *service, uint64_t endpoint,
                         const struct wire_request *request);
// Call this whenever leader or term may have changed. `leader` is the one for clients, or 0.
void service_note_leader(struct service *service, uint16_t leader, uint64_t term);

// ---- Callers: who has sent a request

// For a packet whose endpoint is a channel.
struct caller_stamp service_identify(struct service *service, const struct packet *packet);
// Writes the caller's stamp into the request. Returns why this node's state denies it, or 0.
uint16_t service_stamp_request(struct service *service, struct wire_request *request,
                               const struct caller_stamp *caller);
void service_deny(struct service *service, uint64_t endpoint, const struct wire_request *request,
                  const struct caller_stamp *caller, uint16_t denial);
// Refuses with WIRE_BUSY, because this node cannot check the caller yet. Returns false.
bool service_ask_to_repeat(struct service *service, uint64_t endpoint,
                           const struct wire_request *request);
// The state machine denies a request whose stamp has become outdated on the way,
// although the credentials may still be valid. This changes such a reply to WIRE_BUSY, so the next
// attempt is stamped anew.
void service_excuse_old_stamp(struct service *service, const struct wire_request *request,
                              struct machine_reply *reply);

// ---- The leader's own commands

// Proposes a command with a value of `bytes` bytes, which the caller writes. NULL: the log is full,
// or this round already has enough such commands.
struct wire_request *service_propose_own(struct service *service, uint16_t op, uint32_t bytes);
void service_expire(struct service *service, uint64_t time_ns); // proposes what is due
// The cluster time from which service_expire() has work. UINT64_MAX: none, or entries come first.
uint64_t service_expiry_due_ns(const struct service *service);
void service_propose_limits(struct service *service);             // those of this node
bool service_propose_level(struct service *service, uint32_t to); // false: the log has no room
void service_propose_state_limit(struct service *service, uint32_t kib); // or ROOM_UNLIMITED

// ---- Work (work_ahead.h)

// Like machine_weigh(), but the steps that were uploaded count for their commit.
uint32_t service_weigh(struct service *service, const struct wire_request *request);
void service_stepped(struct service *service); // the round's proposals are in the log
// Call this after an entry, or its last slice, that has done this much work in the present round.
void service_time_entry(struct service *service, uint64_t work);
void service_note_unfinished(struct service *service); // after each other slice

// ---- Committed entries, and reads

void service_prefetch_entries(const struct service *service, uint64_t next, uint64_t last);
void service_fail_at(struct service *service, uint64_t index, enum machine_fault fault);
void service_note_full(struct service *service, uint16_t table); // this enum wire_table was full
void service_send_result(struct service *service, uint64_t endpoint,
                         const struct wire_request *request, const struct machine_reply *reply);
// What the node adds to the state machine's answer. `value` is NULL if the answer has none.
void service_complete_read(struct service *service, const struct wire_request *request,
                           struct machine_reply *reply, void *value);
// Remembers where to send events about the claim in this reply, if it has one that can change.
void service_remember_waiter(struct service *service, const struct machine_reply *reply,
                             uint64_t endpoint);
// For a reply that is sent again. True: a newer claim has taken the slot of the reply's claim.
bool service_claim_is_replaced(const struct service *service, const struct machine_reply *reply);

#endif
