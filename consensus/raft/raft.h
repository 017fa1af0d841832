// The Raft core: a pure step function. Events go in, effects come out.
//
// The core implements Raft as described in Diego Ongaro's thesis "Consensus: Bridging Theory and
// Practice" (2014), with PreVote, CheckQuorum, pipelined AppendEntries, ReadIndex, leader leases,
// leadership transfer and changes of members. Numbers in comments, such as (3.4), are sections of the thesis.
//
// The core makes no system calls, reads no clock, starts no threads, allocates no memory and has no
// source of randomness. The caller passes in the time, a seed and memory. So the same code runs in
// a server and in a simulator, and the same events always have the same effects.
//
//     struct raft *raft = raft_create(memory, &options);
//     ... raft_restore_*() with what is on disk ...
//     raft_start(raft, now_ns);
//     for (;;) {
//         ... collect events until there are some, or until raft_wake_ns() ...
//         raft_step(raft, now_ns, events, count, &effects);
//         ... carry out the effects ...
//     }
//
// What the caller does in each round:
//
//  1. Collect events and pass them to one raft_step(). The effects are valid until the next step.
//  2. Send effects->messages. Read the entries of an AppendEntries message with raft_entry_at().
//     Messages may be lost, repeated and reordered: Raft sends again.
//  3. If effects->hard_state_changed, write raft_hard_state() to disk. Then pass its sequence in
//     RAFT_EVENT_HARD_STATE_DURABLE. Until then, the core holds back the messages that depend on
//     it.
//  4. If the log writer is free, write the entries of raft_unpersisted() in order, and call
//     raft_persist_begun() when the write begins. Pass RAFT_EVENT_DURABLE when it has finished.
//     Writes finish in the order in which they began. An entry replaces the one with the same index
//     on disk, and all later ones.
//  5. Apply the entries up to raft_commit(), in order, each exactly once.
//  6. For each of effects->reads, run the next `count` reads, oldest first, as soon as entries up
//     to its index are applied. Refuse the oldest effects->reads_aborted reads with not_leader.
//  7. Send the newest snapshot to each of effects->snapshot_peers. When a peer has it on its disk,
//     pass RAFT_EVENT_SNAPSHOT_SENT.
//  8. Take snapshots only of states whose last applied entry is on this node's own disk: applied <=
//     raft_durable(). Otherwise the disk could have a snapshot followed by entries of another
//     leader that are truncated later, and a restart would join the two. Pass RAFT_EVENT_COMPACT
//     when the snapshot is durable.
//
// Cluster time. Each entry has a time, `time_ns`. A new leader continues from the time of the last
// entry in its log: it adds the time since that entry arrived, and from then on follows its own
// clock. So cluster time never goes back, and apart from clock drift it never runs faster than real
// time. It only loses the time that messages need, and time during which nodes are down. So leases
// that end at a cluster time never end too early, and elections neither reset nor shorten them.
#ifndef CONCLAVE_RAFT_H
#define CONCLAVE_RAFT_H

#include <stddef.h>
#include <stdint.h>

#include "base.h"
#include "conclave_wire.h"
#include "node_counters.def"

#define RAFT_NODES_MAX WIRE_VOTERS_MAX
#define RAFT_PEERS_MAX WIRE_MEMBERS_MAX // a node that is not a member has all members as peers
#define RAFT_ENTRY_MAX 1344u // bytes of an entry: WIRE_APPEND_ENTRY_BYTES without its header

#define RAFT_RESTORE_SPARE 16u // entries that a restored log must leave free

#define RAFT_EVENTS_MAX 256u // in one step
#define RAFT_BURST      16u  // AppendEntries with entries for one peer in one step
// Messages of one step: a reply to each event, and for each peer a burst and two more.
#define RAFT_MESSAGES_MAX (RAFT_EVENTS_MAX + RAFT_PEERS_MAX * (RAFT_BURST + 2))
#define RAFT_READ_BATCHES 64u // that wait for their confirmation at the same time

// ---------------------------------------------------------------- log entries

enum raft_entry_type {
    RAFT_ENTRY_NOOP = 1,    // the first entry of each leader
    RAFT_ENTRY_COMMAND = 2, // from RAFT_EVENT_PROPOSE
    RAFT_ENTRY_MEMBERS = 3, // struct wire_members
    RAFT_ENTRY_PACK = 7,    // from RAFT_EVENT_PROPOSE too: several commands (command_pack.h)
};

struct raft_entry {
    uint64_t term;
    uint64_t time_ns; // cluster time
    const void *data; // from the core: valid until the next step. In events: copied
    uint16_t length;
    uint8_t type; // enum raft_entry_type
};

// Windows count commands. Each entry that is no pack counts as one.
static inline uint32_t raft_entry_commands(const struct raft_entry *entry) {
    bool is_pack = entry->type == RAFT_ENTRY_PACK && entry->length > 0;
    return is_pack ? max_u32(*(const uint8_t *)entry->data, 1) : 1;
}

struct raft_log_end { // the last entry of a log
    uint64_t term;
    uint64_t index;
};
// Is log `a` less up to date than log `b`? (3.6.1)
static inline bool raft_log_end_before(struct raft_log_end a, struct raft_log_end b) {
    return a.term != b.term ? a.term < b.term : a.index < b.index;
}

struct raft_log_size { // powers of two
    uint32_t entries, bytes;
};

// ---------------------------------------------------------------- messages

// The fields are those of the messages in conclave_wire.h.
struct raft_message {
    uint16_t peer;       // node id: the receiver in effects, the sender in events
    enum wire_type type; // WIRE_VOTE .. WIRE_SNAPSHOT_REPLY
    uint32_t flags;      // WIRE_VOTE_*, WIRE_APPEND_*
    uint64_t term;
    union {
        struct {
            uint64_t last_index;
            uint64_t last_term;
        } vote;
        struct {
            uint64_t prev_index;
            uint64_t prev_term;
            uint64_t commit;
            uint64_t context;     // the reply returns it
            uint32_t count;       // entries
            uint32_t incarnation; // with WIRE_APPEND_RECOVERED: that of the receiver; otherwise 0
            const struct raft_entry *entries; // only in events; to send, use raft_entry_at()
        } append;
        struct {
            uint64_t match; // the sender's disk agrees with the leader's log up to here
            uint64_t hint;  // accepted: last index received; rejected: prev_index to try
            uint64_t prev;  // prev_index of the request; with WIRE_APPEND_COMMITTED the commit
            uint64_t context;
            uint32_t incarnation; // while recovering: random number of this start; otherwise 0
            uint32_t promise_us;  // the sender votes for no other node for this long; 0: no promise
        } append_reply;
        struct { // also for replies. The caller moves the snapshot itself
            uint64_t last_index;
            uint64_t last_term;
            uint64_t context;
            uint64_t offset; // only in replies: so many bytes have arrived
        } snapshot;
    };
};

// ---------------------------------------------------------------- events

enum raft_event_type {
    RAFT_EVENT_MESSAGE = 1,        // from another node
    RAFT_EVENT_PROPOSE,            // a command for the log
    RAFT_EVENT_READ,               // one linearizable read
    RAFT_EVENT_DURABLE,            // a log write has finished
    RAFT_EVENT_HARD_STATE_DURABLE, // a hard state is on disk
    RAFT_EVENT_COMPACT,            // a durable snapshot has the entries up to an index

    RAFT_EVENT_SNAPSHOT_SENT,   // a peer has the snapshot, or the entries that it covers
    RAFT_EVENT_SNAPSHOT_FAILED, // the caller has given up sending it to the peer
    // This node has received a snapshot, and it is durable. If the log does not have the snapshot's
    // last entry by now, the log starts anew after it: raft_first() is then index + 1, and the
    // caller restores the state machine.
    RAFT_EVENT_SNAPSHOT_INSTALLED,

    // Transfer leadership to `peer`, or to the most up-to-date follower if it is 0. Does nothing if
    // this node does not lead or no node can take over. See raft_transferee().
    RAFT_EVENT_TRANSFER_LEADERSHIP,

    // Nodes that have lost data: see recovery.c.
    RAFT_EVENT_READMITTED,    // this recovering node may vote again: all nodes have told their logs
    RAFT_EVENT_OLD_DISK_COPY, // another node has proof that this one has acknowledged more than it has
    RAFT_EVENT_REPAIR_LOG, // another node's log has the entry that follows this node's damaged log

    // Members: see members.c.
    RAFT_EVENT_CHANGE_MEMBERS, // a new table for the log. Ignored unless raft_may_change_members()
    RAFT_EVENT_MEMBERS_RESTORED, // the table of an installed snapshot. NULL: it has none
    RAFT_EVENT_REMOVED, // another node has a committed table from which this node was removed

    // A leader that has crashed: see suspicion.c.
    RAFT_EVENT_LEADER_MISSED, // by a client
    RAFT_EVENT_LEADER_GONE,   // the process has ended. Ignored before raft_leader_overdue_ns()

    RAFT_EVENT_DEFERRABLE, // whether a leader may send this node its entries late: see defer.c

    // Use no more of the log than this: the size of the smallest one in the cluster. A new leader
    // commits nothing until a majority holds all its entries that are not known to be committed.
    // After a restart, that can be its whole log.
    RAFT_EVENT_LIMIT_LOG,
};

struct raft_keep {    // for followers that still need compacted entries, see backlog.c
    uint64_t bytes;   // size of a backlog (a log of such entries) that begins now. 0: none
    uint64_t offered; // index of the snapshot that the snapshot_peers get
};

struct raft_event {
    enum raft_event_type type;
    union {
        struct raft_message message;
        struct {
            const void *data;
            uint16_t length;
            bool is_pack;
        } propose;
        struct { // the last entry that was written, and the epoch from raft_unpersisted()
            uint64_t index;
            uint64_t term;
            uint64_t epoch;
        } durable;
        struct {
            uint64_t sequence;
        } hard_state;
        struct { // COMPACT and SNAPSHOT_*
            uint16_t peer;
            uint64_t index; // of the last entry in the snapshot
            uint64_t term;
            uint64_t time_ns;      // only INSTALLED
            struct raft_keep keep; // only COMPACT
            bool members_follow;   // only INSTALLED: no election until MEMBERS_RESTORED
        } snapshot;
        const struct wire_members *members;
        bool deferrable;
        struct raft_log_size log_limit;
        struct {
            uint16_t peer;
        } transfer;
        struct {
            uint64_t term; // in which that process has led
        } gone;
        struct {
            uint64_t term;      // the highest that any node knows: this node does not vote in it
            uint64_t last_term; // the end of the most up-to-date log of all
            uint64_t last_index;
        } readmitted;
        struct {
            uint64_t index;
            uint64_t prev_term;      // of the entry before it
            struct raft_entry entry; // type 0: the other log does not have the entry before it
        } repair;
    };
};

// ---------------------------------------------------------------- effects

// What a node must not forget when it restarts. The caller writes it to disk as a whole.
struct raft_hard_state {
    uint64_t term;
    uint16_t vote;     // 0: none
    uint64_t sequence; // rises with each change
    // These come back in raft_options after a restart.
    bool recovering;                  // the node may have lost its vote or entries
    uint64_t floor_term, floor_index; // the end of the log before damage has cut it. 0: none
    uint32_t promise_us;              // the longest promise not to vote that may still be valid
    // These belong to the caller.
    uint64_t cluster_uid; // 0: not known
    bool seed_node;       // a new cluster started with this node's state
};

struct raft_read_release {
    uint32_t count;
    uint64_t index; // the reads run when this entry is applied
};

struct raft_effects {
    uint32_t message_count;
    uint32_t proposed;       // proposals accepted: the first of this step. The others are refused
    uint64_t proposed_first; // the proposals' indices start here ...
    uint64_t proposed_term;  // ... in this term. A later leader may replace them
    uint32_t read_count;     // of `reads`
    uint32_t reads_aborted;
    uint32_t snapshot_peers; // a raft_peer_bit() for each peer that needs a snapshot now
    uint32_t outdated_peers; // and for each that lost entries: its disk was put back to an old copy
    bool hard_state_changed;
    bool role_changed;
    bool leader_lost;     // by a follower that starts no election
    bool heartbeat;       // the leader has sent one
    bool members_changed; // raft_members()
    struct raft_read_release reads[RAFT_READ_BATCHES];
    struct raft_message messages[RAFT_MESSAGES_MAX];
};

// ---------------------------------------------------------------- create and restore

// A busy leader waits this long for another entry before it tells followers of a commit in a message
// of its own. A client in the same data centre needs less time to send its next request.
#define RAFT_NOTICE_DELAY_NS (400 * US_NS)

// A node's resend_ns: a few round trips in a data centre. The leader may learn a longer timeout.
#define RAFT_RESEND_NS (100 * US_NS)

// After so many timely acknowledgements in a row, a leader *defers* the followers that a majority
// does not need: it sends them entries in batches (defer.c).
#define RAFT_PROMPT_ACKS    8u
#define RAFT_BATCH_COMMANDS 32u // that a deferred follower then gets together

struct raft_options {
    uint16_t id;
    // The voters until the log has a table of members, including this node: 1 to RAFT_NODES_MAX.
    uint16_t node_count;
    uint16_t nodes[RAFT_NODES_MAX];
    uint64_t election_ns;  // election timeout (3.4): followers wait one to two times this
    uint64_t heartbeat_ns; // at most a third of election_ns
    uint64_t answer_ns;    // a leader's time to answer a follower's question. 0: none is asked
    uint64_t pause_ns;  // a longer gap between two steps means that the node stood still. 0: never
    uint64_t late_ns;   // an acknowledgement is late after this time. 0: no follower is deferred
    uint64_t resend_ns; // the shortest timeout for a follower's reply (loss.c). 0: there is none
    uint32_t log_entries;    // in memory; a power of two
    uint32_t log_bytes;      // in memory; a power of two, at least 4 * RAFT_ENTRY_MAX
    uint32_t window_entries; // commands that a peer may have not acknowledged yet
    uint64_t seed;           // for election timeouts; different for each node
    const void *noop;        // content of the first entry of each leader; the pointer stays in use
    uint16_t noop_length;
    bool lease_reads; // answer reads without asking a majority (6.4.1): see read.c
    bool memory;      // there is no log on disk: entries count as durable at once
    // The largest backlog: a power of two, at least log_bytes, and raft_backlog_memory() for it. Not
    // needed if no RAFT_EVENT_COMPACT asks for a backlog.
    uint32_t backlog_bytes;
    void *backlog;

    // From the hard state on disk, and from what the store says about the data directory.
    bool recovering; // the node may have lost its vote or entries that it had acknowledged
    // If the log was cut because of damage: the highest entry that the node may have acknowledged.
    // 0: the log is complete.
    uint64_t floor_term, floor_index;
    uint64_t promise_ns; // raft_hard_state.promise_us
};

struct raft;

// Bytes of memory that raft_create() needs, aligned to 64.
size_t raft_bytes(const struct raft_options *options);
size_t raft_backlog_memory(uint32_t backlog_bytes);
void raft_set_backlog(struct raft *raft, void *memory, uint32_t bytes); // for the next backlog
// NULL: an option is out of range. The memory stays the caller's.
struct raft *raft_create(void *memory, const struct raft_options *options);

// Restore what is on disk, in this order: hard state, snapshot, then entries as they were written.
void raft_restore_hard_state(struct raft *raft, uint64_t term, uint16_t vote);
void raft_restore_snapshot(struct raft *raft, uint64_t index, uint64_t term, uint64_t time_ns);
void raft_restore_members(struct raft *raft, const struct wire_members *members); // the snapshot's
// Replaces the entry with the same index and all later ones. False: there is a gap, or no room.
bool raft_restore_entry(struct raft *raft, uint64_t index, const struct raft_entry *entry);
void raft_start(struct raft *raft, uint64_t now_ns);

// ---------------------------------------------------------------- run

// One round: handles `count` events (0 to RAFT_EVENTS_MAX), and whatever is due at now_ns.
//
// now_ns comes from any clock that never goes back. Read it after taking the last event off its
// queue. With an older time, leases that were just renewed could expire, promises could end too
// early, and reads could be stale.
void raft_step(struct raft *raft, uint64_t now_ns, const struct raft_event *events, uint32_t count,
               struct raft_effects *effects);
// Without events, a step before this time does nothing. 0: step again at once. Ask after each step.
uint64_t raft_wake_ns(const struct raft *raft);

// Returns the number of entries that the log writer does not have yet, from *first on. Pass *epoch
// back in RAFT_EVENT_DURABLE: it rises when entries are truncated, and older writes then no longer
// count. Always 0 with raft_options.memory.
uint64_t raft_unpersisted(const struct raft *raft, uint64_t *first, uint64_t *epoch);
// The caller has begun to write the entries up to `last`.
void raft_persist_begun(struct raft *raft, uint64_t last);

// ---------------------------------------------------------------- queries

enum wire_role raft_role(const struct raft *raft);
uint64_t raft_term(const struct raft *raft);
uint16_t raft_leader(const struct raft *raft); // 0: not known
// Follower: from this time on, the leader has failed to answer its question. UINT64_MAX: none is open.
uint64_t raft_leader_overdue_ns(const struct raft *raft);
struct raft_hard_state raft_hard_state(const struct raft *raft);
uint64_t raft_hard_sequence(const struct raft *raft); // raft_hard_state().sequence

// The first entry in memory; raft_last() + 1 if there is none.
uint64_t raft_first(const struct raft *raft);
uint64_t raft_oldest(const struct raft *raft); // the same, including the backlog
uint64_t raft_last(const struct raft *raft);
uint64_t raft_commit(const struct raft *raft);
uint64_t raft_durable(const struct raft *raft); // this node's disk has the entries up to here
struct raft_entry raft_entry_at(const struct raft *raft, uint64_t index); // in memory
uint64_t raft_term_at(const struct raft *raft, uint64_t index);           // 0: not known
// The commands in the entries after `after`, up to `last`. Compacted entries count as one each.
uint64_t raft_commands(const struct raft *raft, uint64_t after, uint64_t last);
struct raft_log_size raft_log_limit(const struct raft *raft); // the most that may be used
// The part of raft_log_limit() that the entries after `after` use, 0 to `scale`. The caller takes a
// snapshot when the entries after the last snapshot use too much.
uint32_t raft_log_used(const struct raft *raft, uint64_t after, uint32_t scale);
uint32_t raft_log_usable(const struct raft *raft, uint32_t scale); // beyond this, proposals fail
bool raft_has_room(const struct raft *raft, uint32_t entries, uint32_t bytes);

// Leader: would proposals of this total size be accepted? Always false on other nodes.
bool raft_can_propose(const struct raft *raft, uint32_t entries, uint32_t bytes);
// Leader: has it committed an entry of its own term? From then on the state machine is current.
bool raft_leader_ready(const struct raft *raft);
// Leader: have entries waited for longer than wait_ns, in which nothing was committed?
bool raft_commit_is_overdue(const struct raft *raft, uint64_t now_ns, uint64_t wait_ns);
// Leader: the node to which it is transferring leadership; 0: none. Meanwhile it refuses proposals.
// The transfer ends when another node leads, or after an election timeout.
uint16_t raft_transferee(const struct raft *raft);
// Leader: the highest entry that `node` has on disk; 0: not known, or the node is recovering.
uint64_t raft_match(const struct raft *raft, uint16_t node);
uint64_t raft_received(const struct raft *raft, uint16_t node); // the same, also while it recovers
// Leader: the highest entry that any other node has on disk. Only for measurements.
uint64_t raft_acknowledged(const struct raft *raft);
bool raft_peer_recovering(const struct raft *raft, uint16_t node); // only the leader knows
// Leader: cluster time at now_ns, as new entries get it.
uint64_t raft_time(const struct raft *raft, uint64_t now_ns);
// Leader: the inverse. The now_ns at which cluster time reaches time_ns; UINT64_MAX: never.
uint64_t raft_local_time(const struct raft *raft, uint64_t time_ns);
uint64_t raft_context(const struct raft *raft); // leader: its newest heartbeat number, for chunks

// Leader: has one of the snapshot_peers answered recently?
bool raft_snapshot_awaited(const struct raft *raft);
// Should this node accept a chunk of this snapshot from `peer`?
bool raft_wants_snapshot(const struct raft *raft, uint16_t peer, uint64_t term,
                         uint64_t last_index);

// The newest table in the log, even if it is not committed (4.1).
const struct wire_members *raft_members(const struct raft *raft);
bool raft_members_committed(const struct raft *raft);
// Leader: would it append a table now? The table must keep the leader as a voter, and may add or
// remove one other voter.
bool raft_may_change_members(const struct raft *raft);
// Another member's bit in raft_effects, which stays while the node is a member. 0: it is none.
uint32_t raft_peer_bit(const struct raft *raft, uint16_t node);
// Leader: has this member answered within an election timeout? It *works* if it also has its data.
bool raft_peer_answers(const struct raft *raft, uint16_t node, uint64_t now_ns);
bool raft_peer_works(const struct raft *raft, uint16_t node, uint64_t now_ns);

// Leader: have 1 % or more of its recent messages to this member, or of the replies, been lost?
bool raft_peer_is_lossy(const struct raft *raft, uint16_t node);
bool raft_peer_has_batch(const struct raft *raft, uint16_t node); // leader: entries wait for it
bool raft_is_deferrable(const struct raft *raft); // by the last RAFT_EVENT_DEFERRABLE
bool raft_is_deferred(const struct raft *raft);   // follower: no commit waits for this node

bool raft_recovering(const struct raft *raft); // this node may have lost its vote or entries
// Was the log cut because of damage, and does it not reach the floor again yet?
bool raft_below_floor(const struct raft *raft);
// The newest entry that this node has, or had before its log was damaged. This node votes only for
// nodes that have this entry.
void raft_newest(const struct raft *raft, uint64_t *term, uint64_t *index);

// ---------------------------------------------------------------- counters

// Since raft_create(). Any thread may read them.
enum raft_counter { RAFT_COUNTER_ROWS(COUNTER_SYMBOL) RAFT_COUNTERS };
uint64_t raft_counter(const struct raft *raft, enum raft_counter counter);
const char *raft_counter_name(enum raft_counter counter);

#endif
