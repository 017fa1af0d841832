// The state of serve.h, and the files that share it:
//
//   requests.c  where each request goes            callers.c      who has sent it
//   propose.c   commands for the log               hold.c         commands that wait for a snapshot
//   apply.c     committed entries                  reads.c        linearizable reads
//   upkeep.c    what a leader proposes by itself   state_limit.c  full disks
//   status.c    answers about this node            seek.c         clients that miss their leader
//   report.c    the report for monitoring          waits.c        the locks that are waited for longest
//   level.c     higher feature levels              tries.c        tries that wait for kept locks
//
// The files bft_*.c are for the Byzantine mode.
#ifndef CONCLAVE_NODE_SERVE_INTERNAL_H
#define CONCLAVE_NODE_SERVE_INTERNAL_H

#include "operations.h"
#include "serve.h"

struct caller_stamp {
    uint32_t stamp;
    uint16_t denial;                    // enum wire_denial. 0: the identity is accepted
    bool lacks_note;                    // see machine_lacks_note()
    uint16_t follower;                  // that has stamped the request. 0: this node has
    uint64_t dates;                     // for the denial, if a limit has revoked the credentials
    const struct packet_sender *sender; // NULL: a follower has stamped the request
};

#define OWN_COMMANDS_MAX 6u // commands of the leader itself in a round

struct proposal {
    uint64_t endpoint; // of the client. 0: the leader's own command
    const struct wire_request *request;
};

struct pending_reply {
    uint64_t index;
    uint64_t term;
    uint64_t endpoint;
};

struct proposals {
    uint32_t count;     // proposals in this round
    uint32_t own_count; // the leader's own among them
    // The clients that get a reply when their entry is applied: by index & pending_mask.
    struct pending_reply *pending;
    uint64_t pending_mask;
    uint64_t pending_term; // the newest term in the table. Followers seldom have to read it
    struct proposal made[RAFT_EVENTS_MAX]; // in the order of their events
    _Alignas(8) uint8_t own[OWN_COMMANDS_MAX][WIRE_COMMAND_MAX];
};

// Commands that have waited fill at most so many events of a round. Other nodes need the rest.
#define RELEASE_MAX           128u
#define HELD_BYTES(log_bytes) ((log_bytes) / 16)

struct held_commands {
    bool holding;        // new commands must wait
    uint32_t first, end; // offsets in `queue`
    uint8_t *queue;      // for each command the client's endpoint, then the request
};

struct waiter {     // a client that gets events about its claim
    uint64_t claim; // 0: none
    uint64_t endpoint;
};

struct lease_user {       // the client that gets the events about a lease's grants
    uint64_t lease : 63;  // 0: none
    uint64_t listens : 1; // it has WIRE_WISH_LISTEN, and only such a client replaces it
    uint64_t endpoint;
};

#define TRIES_MAX 256u // that can wait at the same time. The leader refuses more with BUSY

struct waiting_try {
    uint64_t endpoint; // 0: it has been proposed
    uint64_t since;    // number of the last applied entry when it arrived
    uint64_t until_ns;
    uint64_t quiet_ns; // until then, tries for the same names do not ask the keepers again
    union {
        struct wire_request request;
        uint8_t bytes[WIRE_COMMAND_MAX];
    } asked;
};

struct tries {
    uint32_t count;
    uint64_t seen; // index of the last applied entry when they were last looked at
    uint64_t due_ns;
    struct waiting_try *waiting;
};

#define READS_MAX 1024u // reads that can wait at the same time. The leader refuses more with BUSY

struct waiting_read {
    uint64_t endpoint;
    struct {
        struct wire_request request;
        uint8_t text[2 * WIRE_NAME_MAX + 2]; // the name, and a value that is not longer than a name
    } asked;
};

struct reads {
    // A ring. The numbers rise endlessly: first <= ready <= last.
    uint32_t first;
    uint32_t ready; // Raft has confirmed all reads before this one
    uint32_t last;
    uint64_t index; // entries up to here must be applied before the confirmed reads are answered
    struct waiting_read *waiting;
};

struct upkeep {
    uint64_t term;          // of the last upkeep
    uint64_t ticked_ns;     // cluster time of the last tick proposed
    uint64_t ticked_index;  // entries up to here need no further tick
    uint64_t raised_ns;     // when this leader last proposed a higher feature level. 0: never
    uint64_t next_raise_ns; // only in the Byzantine mode
    bool level_is_newest;   // the cluster's feature level is the highest that this release knows
};

struct state_limit {
    bool proposed;        // a limit, in the last step
    uint64_t proposed_to; // the log has all proposed limits up to this index
};

#define SEEKERS_MAX 256u

struct seeker {
    uint64_t endpoint; // 0: this slot is free
    uint64_t until_ns;
    struct wire_request request;
};

struct seekers {
    uint16_t leader; // the one that the clients were last told about. 0: none
    // Slot of the next client. It rises endlessly: a new client replaces the oldest, which asks
    // again.
    uint32_t next;
    struct seeker waiting[SEEKERS_MAX];
};

struct pace_window { // what was counted when the present window began
    uint64_t began_ns, requests, applied, traced;
    uint64_t hop_ns[WIRE_HOPS];
    struct histogram_copy request, disk;
};

struct follower_pace {
    uint32_t id, p50_ns, p99_ns;
    struct histogram_copy before;
};

struct reporting {
    struct pace_window window;
    struct wire_pace pace; // of the last whole window
    struct follower_pace followers[WIRE_MEMBERS_MAX];
    uint64_t refused_ns[WIRE_ALL_FILLS]; // when a table last had no room. 0: never
};

struct wait_search {
    uint64_t due_ns, wanted_until_ns;
    uint64_t time_ns; // cluster time when the present search began
    uint32_t slot;    // 0: between two searches
    struct waited_locks found, last;
};

struct service {
    struct core *core;
    struct machine *machine;
    const struct raft *raft;
    struct comms *comms;
    struct audit *audit;
    struct tracer *tracer;
    struct watches *watches;
    struct snapshots *snapshots;
    struct membership *membership;
    struct order *order;
    const struct counters *counters;

    uint64_t informed_term;         // as its leader, this node has applied all earlier entries
    uint64_t access_index;          // no later entry has changed roles, identities or revocations
    uint64_t next_note_ns;          // no WIRE_OP_NOTE_EARLY is proposed before this time
    struct waiter *waiters;         // by the slots of claims
    struct lease_user *lease_users; // by the slots of leases
    struct lease_user told_of_end;  // the last one that got an event about the end of its lease
    struct tries tries;
    struct reads reads;
    struct upkeep upkeep;
    struct state_limit limit;
    struct held_commands held;
    struct proposals proposals;
    struct seekers seekers;
    struct reporting reporting;
    struct wait_search search;
};

// ---- callers.c

// For a packet whose endpoint is a channel.
struct caller_stamp service_identify(struct service *service, const struct packet *packet);
// Stamps a checked request. False: it was refused.
bool service_admit_caller(struct service *service, uint64_t endpoint, struct wire_request *request,
                          const struct caller_stamp *caller);
// For the state machine's reply. It denies a request whose stamp has become outdated on the way, although the
// credentials may still be valid. The reply then becomes WIRE_BUSY, so the next attempt is stamped anew.
void service_excuse_old_stamp(struct service *service, const struct wire_request *request,
                              struct machine_reply *reply);
bool service_is_gateway(void *service, uint32_t stamp);
// Adds what only the node knows to the answer to WIRE_LIST_STANDING.
void service_complete_standing(const struct service *service, const struct wire_request *request,
                               struct wire_standing *standing);
// Stamps the requests of a frame for the leader. False: it must not be passed on.
bool service_stamp_frame(struct service *service, struct packet *packet);

// ---- propose.c and hold.c

void service_propose(struct service *service, uint64_t endpoint,
                     const struct wire_request *request);
// The same for a command that has waited for its turn (hold.c).
void service_add_proposal(struct service *service, uint64_t endpoint,
                          const struct wire_request *request);
// Proposes a command of the leader itself, with a value of `bytes` bytes that the caller writes.
// NULL: the log is full, or this round already has enough of them.
struct wire_request *service_propose_own(struct service *service, uint16_t op, uint32_t bytes);
// After raft_step(): remembers the clients whose proposals are in the log, and refuses the others.
void service_settle_proposals(struct service *service);

// The client that proposed this entry to this leader. 0: none did.
static inline uint64_t proposer_of(const struct proposals *proposals, uint64_t index,
                                   uint64_t term) {
    if (term > proposals->pending_term) return 0;
    const struct pending_reply *pending = &proposals->pending[index & proposals->pending_mask];
    return pending->index == index && pending->term == term ? pending->endpoint : 0;
}

bool service_held_due(const struct service *service); // one could be proposed now
// False: too many commands wait already.
bool service_hold(struct service *service, uint64_t endpoint, const struct wire_request *request);

// ---- tries.c

static inline bool request_is_try(const struct wire_request *request) {
    uint16_t op = request->op;
    return (op == WIRE_OP_LOCK_ACQUIRE || op == WIRE_OP_ACQUIRE_ALL || op == WIRE_OP_CONVERT_UP) &&
           request->wait_ms == 0;
}
// False: the caller proposes it now.
bool service_delay_try(struct service *service, uint64_t endpoint,
                       const struct wire_request *request);
uint64_t service_try_patience_ns(const struct service *service);
uint64_t service_tries_wake_ns(const struct service *service);

// ---- apply.c and reads.c

bool service_apply_due(const struct service *service);
void service_prefetch_entries(const struct service *service, uint64_t next, uint64_t last);
void service_fail_at(struct service *service, uint64_t index, enum machine_fault fault);
void service_send_result(struct service *service, uint64_t endpoint,
                         const struct wire_request *request, const struct machine_reply *reply);
// What the node adds to the state machine's answer. `value` is NULL if that has none.
void service_complete_read(struct service *service, const struct wire_request *request,
                           struct machine_reply *reply, void *value);
// Remembers where to send events about the claim in this reply, if it has one that can change.
void service_remember_waiter(struct service *service, const struct machine_reply *reply,
                             uint64_t endpoint);
// The state machine calls this when a claim changes that its client did not ask about.
void service_on_notice(void *context, const struct machine_notice *notice);

void service_queue_read(struct service *service, uint64_t endpoint,
                        const struct wire_request *request);
bool service_reads_due(const struct service *service); // some can be answered now

// ---- level.c, for a leader

uint64_t service_level_due_ns(const struct service *service);
bool service_propose_level(struct service *service, uint32_t to); // false: the log has no room
void service_raise_level(struct service *service);                // if that is due
void service_confirm_upgrade(struct service *service, uint64_t endpoint,
                             const struct wire_request *request);

// ---- upkeep.c and state_limit.c

void service_propose_limits(struct service *service);           // those of this node
void service_expire(struct service *service, uint64_t time_ns); // proposes what is due
uint64_t service_upkeep_wake_ns(const struct service *service);
// Leader: proposes the limit, or hands over to a node with more space. True: some node lacks space.
bool service_limit_state(struct service *service);

// ---- report.c and waits.c

void service_note_full(struct service *service, uint16_t table); // enum wire_table
uint64_t service_search_wake_ns(const struct service *service);
// Answers WIRE_OP_WAITS for a client with this stamp. Returns the number of bytes.
uint32_t service_write_waits(struct service *service, uint32_t stamp, void *value);

// ---- requests.c and bft_*.c

static inline bool service_saves_session(const struct service *service,
                                         const struct wire_request *request) {
    return request->op == WIRE_OP_SESSION_OPEN && (request->sequence & WIRE_SESSION_OPTIONAL) &&
           machine_sessions_are_scarce(service->machine);
}
void service_bft_route(struct service *service, uint64_t endpoint,
                       const struct wire_request *request);
void service_bft_health(const struct service *service, struct wire_health *health);
void service_bft_report(const struct service *service, struct wire_report *report);

// ---- status.c and seek.c

const struct wire_members *
service_members(const struct service *service); // the newest that it knows
void service_answer_locally(struct service *service, uint64_t endpoint,
                            const struct wire_request *request);
// Keeps the client's STATUS request until another leader is known. False: answer it now.
bool service_keep_seeker(struct service *service, uint64_t endpoint,
                         const struct wire_request *request);
void service_answer_seekers(struct service *service);

#endif
