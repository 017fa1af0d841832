// The state of raft_service.h, and the files that share it:
//
//   requests.c  where each request goes           callers.c      when its sender can be checked
//   propose.c   commands for the log              paced.c        commands that must wait
//   apply.c     committed entries                 tries.c        tries that wait for kept locks
//   reads.c     linearizable reads                seek.c         clients that miss their leader
//   maintenance.c    what a leader proposes by itself  state_limit.c  full disks
//   level.c     higher feature levels             heavy.c        commands with much work
#ifndef CONCLAVE_NODE_RAFT_SERVICE_INTERNAL_H
#define CONCLAVE_NODE_RAFT_SERVICE_INTERNAL_H

#include <string.h>

#include "base.h"
#include "members.h"
#include "raft_service.h"
#include "serve/serve_protocol.h"

#define OWN_COMMANDS_MAX 6u // commands of the leader itself in a round

// Commands that have waited fill at most so many events of a round. Other nodes need the rest.
#define RELEASE_MAX 128u
#define PROPOSALS_MAX                                                                              \
    (RELEASE_MAX + OWN_COMMANDS_MAX + PACKET_BURST * (WIRE_FRAME_MAX / sizeof(struct wire_request)))
#define ROUND_PACK_BYTES (PACKET_BURST * WIRE_FRAME_MAX) // commands beyond them are not packed

struct proposal {
    uint64_t endpoint; // of the client. 0: the leader's own command
    const struct wire_request *request;
};

struct proposals {      // of this round
    uint32_t count;     // commands
    uint32_t own_count; // the leader's own among them
    uint32_t entries;
    struct raft_event *open;           // of the last entry. NULL: no command may join it
    struct wire_pack_writer pack;      // the last one
    uint32_t pack_bytes;               // that the earlier packs of this round use
    uint8_t commands[RAFT_EVENTS_MAX]; // of each entry
    struct proposal made[PROPOSALS_MAX];
    _Alignas(8) uint8_t own[OWN_COMMANDS_MAX][WIRE_COMMAND_MAX];
    uint8_t packs[ROUND_PACK_BYTES];
};

// The leader packs commands only while fewer than this many wait to be applied.
#define PENDING_PACKED 65536u

struct pending_reply {
    uint64_t index;
    uint64_t term;
    union {
        uint64_t endpoint; // of an entry with one command
        uint64_t first;    // of a pack: where its clients begin in the ring
    };
};

struct pending_replies {           // the clients that get a reply when their command is applied
    struct pending_reply *entries; // by index & mask
    uint64_t mask;
    uint64_t term;       // the newest term in `entries`, so followers seldom have to read them
    uint64_t *packed;    // a ring of PENDING_PACKED endpoints
    uint64_t packed_end; // rises endlessly
};

#define PACED_BYTES(log_bytes) ((log_bytes) / 16)

struct token_rate {
    uint64_t from_ns;  // commands wait until then
    uint32_t commands; // proposed since `from_ns` was set
};

struct paced_commands {
    struct token_rate rate;
    bool pacing;         // new commands must wait
    bool for_clock;      // `rate` was the last reason for that
    uint32_t first, end; // offsets in `queue`
    uint64_t stall_ns;   // commits have stalled if none has happened for this long
    uint8_t *queue;      // for each command the client's endpoint, then the request
};

#define TRIES_MAX 256u // that can wait at the same time. The leader refuses more with BUSY

struct waiting_try {   // a try-acquire that waits for clients to return cached (*kept*) locks
    uint64_t endpoint; // 0: the try has been proposed
    uint64_t since;    // number of the last applied entry when the try arrived
    uint64_t until_ns;
    uint64_t quiet_ns; // until then, tries for the same names do not ask the holders again
    union {
        struct wire_request request;
        uint8_t bytes[WIRE_COMMAND_MAX];
    } asked;
};

struct tries {
    uint32_t count;
    uint64_t seen; // the applied index when the tries were last looked at
    uint64_t due_ns;
    struct waiting_try *waiting;
};

#define READS_MAX 1024u // reads that can wait at the same time. The leader refuses more with BUSY

struct waiting_read {
    uint64_t endpoint;
    uint64_t index; // once it is confirmed: entries up to here must be applied before its answer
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
    struct waiting_read *waiting;
};

#define HEAVY_LINE_MAX 64u

struct heavy_commands {
    struct work_ahead ahead;
    uint32_t count;
    struct heavy_client { // has been refused
        uint64_t endpoint, since_ns, asked_ns;
        uint32_t weight;
    } line[HEAVY_LINE_MAX];
};

struct running_entry { // the one that is being applied, which can take several rounds
    uint64_t index, term;
    const struct wire_pack *pack; // NULL: it is no pack
    uint32_t position;            // of the running command in the pack
};

struct maintenance {
    uint64_t term;         // of the last maintenance
    uint64_t ticked_ns;    // cluster time of the last tick proposed
    uint64_t ticked_index; // entries up to here need no further tick
    uint64_t raised_ns;    // when this leader last proposed a higher feature level. 0: never
    uint16_t yielded_to;   // the last too old member that this node has asked to lead. 0: none
    bool level_is_newest;  // the cluster's feature level is the highest that this release knows
};

struct state_limit {
    bool proposed;        // a limit, in the last step
    uint64_t proposed_to; // the log has all proposed limits up to this index
};

struct raft_service {
    struct service *shared;
    struct core *core;
    struct machine *machine;
    struct raft_io *io;
    const struct raft *raft;
    struct comms *comms;
    struct audit *audit;
    struct tracer *tracer;
    struct watches *watches;
    struct snapshots *snapshots;
    struct raft_snapshots *raft_snapshots;
    struct membership *membership;

    uint64_t informed_term; // a term that this node leads, and before which all is applied
    uint64_t access_index;  // no later entry has changed roles, identities or revocations
    uint64_t next_note_ns;  // no WIRE_OP_NOTE_EARLY is proposed before this time
    struct running_entry running;
    struct heavy_commands heavy;
    struct tries tries;
    struct reads reads;
    struct maintenance maintenance;
    struct state_limit limit;
    struct paced_commands paced;
    struct pending_replies pending;
    struct proposals proposals;
    uint16_t noted_leader; // the last one that seek.c has seen
};

// ---- The hooks for requests (struct service_hooks). A caller_stamp says which identity is calling

bool raft_service_admit(void *context, uint64_t endpoint, struct wire_request *request,
                        const struct caller_stamp *caller);
void raft_service_route(void *context, uint64_t endpoint, const struct wire_request *request);
void *raft_service_own_command(void *context, uint32_t length);

// ---- callers.c and seek.c

// For a leader and a client's own frame. True: the frame's requests for locks need only the
// caller's stamp (its identity), and no further check.
bool raft_service_admits_commands(struct raft_service *service, const struct caller_stamp *caller);
// Stamps the requests of a frame for the leader. False: the frame must not be relayed.
bool raft_service_stamp_frame(struct raft_service *service, struct packet *packet);
// Keeps the client's STATUS request until another leader is known. False: answer it now.
bool raft_service_hold_status(struct raft_service *service, uint64_t endpoint,
                              const struct wire_request *request);
void raft_service_note_leader(struct raft_service *service);

// ---- propose.c, paced.c and tries.c

void raft_service_propose(struct raft_service *service, uint64_t endpoint,
                          const struct wire_request *request);
// The node leads, and is ready.
bool raft_service_proposes_at_once(const struct raft_service *service);
// Like raft_service_propose(), for a command that has waited in paced.c, or need not wait.
void raft_service_add_proposal(struct raft_service *service, uint64_t endpoint,
                               const struct wire_request *request);
// After raft_step(): remembers the clients whose proposals are in the log, and refuses the others.
void raft_service_settle_proposals(struct raft_service *service);

// May this round take another command that has waited?
static inline bool raft_service_may_release(const struct raft_service *service) {
    return max_u32(service->io->event_count, service->proposals.count) < RELEASE_MAX;
}
bool raft_service_is_stalled(const struct raft_service *service); // commits are overdue
// Would a command of the leader itself get into the log now?
bool raft_service_takes_own(const struct raft_service *service, uint32_t length);
uint64_t raft_service_paced_wake_ns(const struct raft_service *service);
// After commands have entered the log. Delays the next ones if tokens rise too fast.
void raft_service_limit_token_rate(struct raft_service *service, uint32_t proposed);
// False: too many commands wait already.
bool raft_service_pace(struct raft_service *service, uint64_t endpoint,
                       const struct wire_request *request);
// Lets a try-acquire wait for kept locks. False: the caller proposes the request now.
bool raft_service_delay_try(struct raft_service *service, uint64_t endpoint,
                            const struct wire_request *request);
uint64_t raft_service_tries_wake_ns(const struct raft_service *service);

// ---- heavy.c

// False: the command must wait until earlier heavy ones have been applied. Its client repeats it.
bool raft_service_admit_weight(struct raft_service *service, uint64_t endpoint,
                               const struct wire_request *request);

// ---- The clients that propose.c has remembered

// NULL: this node has not proposed the entry.
static inline const struct pending_reply *pending_find(const struct pending_replies *pending,
                                                       uint64_t index, uint64_t term) {
    if (term > pending->term) return NULL;
    const struct pending_reply *entry = &pending->entries[index & pending->mask];
    return entry->index == index && entry->term == term ? entry : NULL;
}
// The client of a command in a pack. 0: packs that were cut from the log have taken its place.
static inline uint64_t pending_in_pack(const struct pending_replies *pending,
                                       const struct pending_reply *pack, uint32_t position) {
    bool kept = pending->packed_end - pack->first <= PENDING_PACKED;
    return kept ? pending->packed[(pack->first + position) % PENDING_PACKED] : 0;
}

// ---- apply.c and reads.c

uint64_t raft_service_unapplied(const struct raft_service *service); // commands in the log
bool raft_service_apply_due(const struct raft_service *service);
void raft_service_queue_read(struct raft_service *service, uint64_t endpoint,
                             const struct wire_request *request);
bool raft_service_reads_due(const struct raft_service *service); // some can be answered now

// ---- space_limit.c
//
// How large the state may become while disks are full: a pure decision. state_limit.c acts on it.

struct rooms {       // the largest state that fits on each disk, in KiB
    uint32_t voters; // all of them, including the leader
    uint32_t own_kib;
    uint32_t count; // the other voters that work
    struct {
        uint16_t id;
        uint32_t kib;
    } others[WIRE_MEMBERS_MAX];
};

struct space_verdict {
    uint32_t limit_kib; // the most that the leader and a majority can store. 0: no majority works
    uint16_t successor; // a voter that could lead without a limit, if the leader can't. 0: none
};

struct space_verdict space_limit(const struct rooms *rooms);

// ---- maintenance.c, level.c and state_limit.c, for a leader

uint64_t raft_service_maintenance_wake_ns(const struct raft_service *service);
uint64_t raft_service_level_due_ns(const struct raft_service *service);
void raft_service_raise_level(struct raft_service *service); // if that is due
void raft_service_confirm_upgrade(struct raft_service *service, uint64_t endpoint,
                                  const struct wire_request *request);
// Proposes the limit, or hands over to a node with more space. True: some node lacks space.
bool raft_service_limit_state(struct raft_service *service);

#endif
