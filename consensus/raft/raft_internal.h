// Internal to the Raft core: its state, and the functions that its files share.
//
//   raft.c                  the step function            log.c          the entries in memory
//   role.c                  changes of role, elections   timers.c       what happens as time passes
//   recv_*.c                one file per message type    replicate.c    the leader sends entries
//   read.c                  linearizable reads           persist.c      what the disk reports
//   leadership_transfer.c   TimeoutNow                   recovery.c     nodes that have lost data
//   invariants.c            checks after every step      observe.c      what callers can query
//   members.c               changes of members           defer.c        followers that get batches
//   loss.c                  lost messages
#ifndef CONCLAVE_RAFT_INTERNAL_H
#define CONCLAVE_RAFT_INTERNAL_H

#include <string.h>

#include "base.h"
#include "log.h"
#include "members.h"
#include "raft.h"

// Entries that only the no-op of a new leader may use. So a full log can still get a leader, and
// full followers can still take the entries that it must commit. The reserve lasts for 64 elections
// without a compaction; a cluster that needs more is broken.
#define RAFT_NOOP_RESERVE 64u

// Higher terms in messages are ignored: no cluster gets there by elections, and if a node believed
// them, no term would be left for the next election.
#define RAFT_TERM_MAX (UINT64_MAX / 2)
// So are terms that are further ahead than this. No node misses so many elections.
#define RAFT_TERM_JUMP (1ull << 32)

// A write or a commit has stalled if it makes no progress for this many election timeouts. A leader
// then steps down. If its followers commit without its disk, it hands over after one timeout.
#define RAFT_STALL_TIMEOUTS 10u
// Another leader would not help if all disks are slow. So a leader waits longer, by this many times
// the time that a commit is known to take.
#define RAFT_STALL_COMMITS 4u
#define RAFT_COMMIT_NS_MAX (15 * SECOND_NS)
// After a leader has stepped down for a stalled commit, the others get this many timeouts to win.
#define RAFT_YIELD_TIMEOUTS 4u
// A node with a stalled disk starts no election for this many election timeouts. After that it may
// be the only node that can win. And if its log is full, only as leader can it make room.
#define RAFT_DELAY_TIMEOUTS 10u

// Longer election timeouts are not needed. An election includes two synced writes, one after the
// other. Most take less than a millisecond, but on common disks one in a thousand takes 20 ms.
#define RAFT_ELECTION_NS_ENOUGH (100 * MS_NS)

// After the loss of a leader, a lost request for a vote costs this part of an election timeout.
#define RAFT_HURRY_PARTS 64u

// The clocks of two machines run apart by at most one part in 1000 (docs/reference/semantics.md).
#define RAFT_CLOCK_RATES 1000u
// The leader remembers when it sent this many heartbeats. Usually that covers an election timeout.
#define RAFT_HEARTBEATS 8u

enum raft_peer_state {
    RAFT_PEER_PROBE,     // the last common entry is not known: one message at a time
    RAFT_PEER_REPLICATE, // several messages in flight (10.2.1)
    RAFT_PEER_SNAPSHOT,  // the peer needs entries that this node has compacted
};

struct raft_loss {          // detects messages to or from one peer that were lost (loss.c)
    uint64_t due_ns;        // of the next early heartbeat. UINT64_MAX: none
    uint64_t timeout_ns[2]; // by awaits_disk
    uint64_t check_context; // a message was lost if the next reply returns this one. 0: none
    uint64_t sent, lost;    // recent messages
    uint8_t backoff;        // how often the timeout is doubled
    bool awaits_disk;       // the awaited reply comes only after a write
    bool checks_disk;       // awaits_disk when check_context was set
    bool suspected;         // of a loss, which is not counted yet
};

// What a leader knows of another node.
struct raft_peer {
    uint16_t id;
    uint8_t number; // of its bit in raft_effects
    bool votes;     // otherwise it is a learner
    enum raft_peer_state state;
    bool probe_sent;          // PROBE: waits for the reply
    uint64_t next;            // nextIndex: first entry to send
    uint64_t match;           // matchIndex: the peer has all entries up to here on its disk
    uint64_t received;        // and up to here in memory, by its last reply
    uint64_t heard_ns;        // time of its last reply to a new context
    uint64_t snapshot_offset; // in its last reply to a chunk
    bool vote_answered;       // in the election that this node has started
    bool vote_granted;

    // Contexts number heartbeats and reads; see struct raft.
    uint64_t context_sent;
    uint64_t context_acked;
    uint64_t match_context;  // the leader's own context when the peer last confirmed `match`
    uint64_t resend_context; // first of the messages since `next` has last gone back

    uint32_t window_cut; // commands that losses have taken off its window: see replicate.c
    struct raft_loss loss;

    uint64_t promise_until_ns; // the peer votes for no other node until then, by this node's clock

    // Whether the peer gets its entries late, in batches: see defer.c.
    bool needed;       // the peer gets each entry at once, so that a majority does
    bool deferrable;   // by its last reply
    bool held;         // entries wait for its next batch
    uint64_t released; // entries up to here no longer wait

    // See recovery.c.
    bool recovering;      // the peer may have lost data
    uint64_t quorum_mask; // 0 if it is recovering or a learner, otherwise all ones
    uint32_t incarnation; // from its replies while it recovers
    // The peer has recovered when it has this entry, and the entry is committed.
    uint64_t recover_target;
    uint64_t lost_context; // older replies come from the time before it lost data
};

struct raft_read_batch { // reads that are confirmed together
    uint64_t context;    // confirmed when a majority has acknowledged this context
    uint64_t index;      // the commit index when the reads arrived
    uint32_t count;
};

struct raft_heartbeat {
    uint64_t context;
    uint64_t sent_ns;
};

struct raft_suspicion {      // a follower's check whether its leader has crashed (suspicion.c)
    uint64_t overdue_ns;     // when the leader's answer is overdue. 0: it owes none
    uint64_t ask_ns;         // no further question before this time
    uint64_t gone_term;      // of this step's RAFT_EVENT_LEADER_GONE, or 0
    uint64_t hurry_until_ns; // the leader is lost, so votes are requested more often
};

struct raft_deferral {      // sending entries late, in batches, to some followers (defer.c)
    uint64_t timed;         // leader: the entry that the needed followers have to acknowledge, or 0
    uint64_t timed_context; // and the context
    uint64_t late_ns;       // their deadline
    uint32_t prompt_acks;   // in a row, up to RAFT_PROMPT_ACKS
    bool allowed;           // follower: the leader may send it entries late
    bool told;              // the leader's last message had WIRE_APPEND_DEFERRED
};

struct raft {
    struct raft_options options;
    struct raft_log log;
    struct raft_log backlog; // compacted entries for slow followers. Valid if `log` continues it
    uint64_t now_ns;         // of this step
    uint64_t random;         // state of the generator

    // Figure 3.1, persistent state. The caller writes it as part of struct raft_hard_state.
    uint64_t term;
    uint16_t vote;
    uint64_t hard_sequence; // counts changes of the hard state
    uint64_t hard_durable;  // the newest that is on disk

    enum wire_role role;
    uint16_t leader; // 0: not known
    uint64_t commit;
    uint64_t last_led_term; // the newest term that is known to have had a leader
    uint64_t leader_heard_ns;
    uint64_t promise_until_ns; // with lease_reads: this node votes for no other node until then

    // Timers: see timers.c. UINT64_MAX: not running.
    uint64_t resumed_until_ns;     // after a pause, no election begins before
    uint64_t election_deadline_ns; // followers and candidates start an election then
    uint64_t vote_resend_ns;       // candidates ask again then
    uint64_t candidate_since_ns;   // when this node last started an election
    uint64_t elections_delayed_ns; // when a stalled disk began to delay elections; 0: it does not
    uint64_t heartbeat_due_ns;
    uint64_t notice_due_ns; // when followers are told of a commit in a message of its own
    bool work_left;         // this step could not send all messages: the caller steps again at once

    // The node's own disk.
    uint64_t durable;          // the log is on disk up to here
    uint64_t persist_next;     // first entry that the log writer does not have yet
    uint64_t epoch;            // counts truncations
    uint64_t disk_progress_ns; // last progress, or when the disk last got work after being idle
    uint64_t last_entry_ns;    // time when the log's last entry arrived here, or later

    // Follower.
    uint64_t leader_match;   // highest entry known to be the same in the leader's log
    uint64_t leader_commit;  // highest commit index that a leader sent; the log may be shorter
    uint64_t match_reported; // in the last reply
    uint64_t context_seen;   // the newest in this term; the next reply returns it
    uint64_t prev_seen;      // prev_index of the last append
    bool leader_lags;        // the leader's last append had a lower commit index than this node
    bool reply_owed;         // reply in this step, even without new durable entries
    uint16_t vote_pending;   // candidate that gets this node's vote when the vote is on disk

    struct raft_suspicion suspicion;
    struct raft_deferral deferral;

    // Lost data: see recovery.c.
    bool recovering;
    uint64_t floor_term, floor_index; // as in raft_options; 0: no floor, or the log has reached it
    uint64_t old_promise_until_ns;    // a promise from before the restart may be valid until then
    uint32_t incarnation;             // random, changes with each start and each loss
    bool restore_stale;               // raft_restore_entry(): skip entries that were truncated

    // Leader.
    uint64_t led_since_ns;
    uint64_t time_base_ns; // cluster time at led_since_ns
    uint64_t noop_index;   // the first entry of this leader's term
    uint64_t context;      // counts heartbeats and read batches. Peers return the newest they got
    uint64_t context_for_all;           // of the newest heartbeat or commit notice
    uint64_t context_awaited;           // of the newest read batch or commit notice
    uint64_t commit_ns, commit_context; // when the commit index last rose
    uint64_t commit_awaited_ns;         // that time, or when an entry came to a committed log
    uint64_t catch_up_ns;               // when a voter that lags behind has last stored more
    uint64_t commit_takes_ns;           // an estimate of how long a commit takes
    bool helps_recovery;                // a peer was recovering at some time in this term
    bool lease_disabled; // TimeoutNow was sent, so promises of this term do not hold any more
    struct raft_heartbeat heartbeats[RAFT_HEARTBEATS]; // ring
    uint32_t heartbeat_next;
    uint32_t reads_waiting;         // not yet in a batch
    uint32_t read_first, read_last; // ring of batches, without modulo: [first, last)
    struct raft_read_batch reads[RAFT_READ_BATCHES];

    // Leadership transfer.
    bool timeout_now_received;     // candidate: the last leader asked for this election
    uint16_t transferee;           // leader: the next one; 0: no transfer
    uint64_t transfer_deadline_ns; // the leader gives up then
    uint64_t timeout_now_due_ns;   // TimeoutNow is sent again then; UINT64_MAX: not sent yet
    uint64_t transferred_ns;       // when a stalled disk last caused a transfer

    // Members: see members.c.
    uint32_t peer_count;
    uint32_t majority;      // of the voters
    bool votes;             // this node is a voter
    bool members_unknown;   // until RAFT_EVENT_MEMBERS_RESTORED
    bool removed;           // this node, from the cluster
    uint64_t members_index; // of the entry with the newest table. 0: it is not in the log
    const struct wire_members *members_proposed; // only during a step
    struct raft_peer peers[RAFT_PEERS_MAX];

    struct raft_effects *effects; // only during a step
    uint64_t commit_checked;      // invariants.c: the commit index after the last step
    uint64_t counters[RAFT_COUNTERS];
    struct wire_members members, base_members; // the newest table, and the one before the log
};

// Other threads may read the counters while this one writes them.
#define RAFT_COUNT_N(raft, name, n)                                                                \
    __atomic_store_n(&(raft)->counters[RAFT_COUNT_##name],                                         \
                     (raft)->counters[RAFT_COUNT_##name] + (n), __ATOMIC_RELAXED)
#define RAFT_COUNT(raft, name) RAFT_COUNT_N(raft, name, 1)

// The highest value that a majority has reached: this node has `own`, and each peer has value_of().
// Learners and peers that are recovering count as 0.
static inline __attribute__((always_inline)) uint64_t
raft_majority_value(const struct raft *raft, uint64_t own,
                    uint64_t (*value_of)(const struct raft_peer *)) {
    uint64_t values[RAFT_PEERS_MAX + 1]; // highest first
    values[0] = own;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        uint64_t value = value_of(&raft->peers[i]) & raft->peers[i].quorum_mask;
        uint32_t at = i + 1;
        for (; at > 0 && values[at - 1] < value; at--) values[at] = values[at - 1];
        values[at] = value;
    }
    return values[raft->majority - 1];
}

// Is the newest term, vote and so on in the hard state on disk?
static inline bool raft_hard_ready(const struct raft *raft) {
    return raft->hard_durable == raft->hard_sequence;
}
// Without a log writer, entries count as durable at once.
static inline void raft_settle_in_memory(struct raft *raft) {
    raft->durable = raft->log.last;
    raft->persist_next = raft->log.last + 1;
}
static inline uint32_t raft_noop_bytes(const struct raft *raft) { // that RAFT_NOOP_RESERVE needs
    return RAFT_NOOP_RESERVE * (raft->options.noop_length + 8u);
}
struct raft_peer *raft_peer_by_id(struct raft *raft, uint16_t id);
// Replies count only if they come from a member. NULL: this one is counted as stale.
static inline struct raft_peer *raft_peer_of_reply(struct raft *raft,
                                                   const struct raft_message *reply) {
    struct raft_peer *peer = raft_peer_by_id(raft, reply->peer);
    if (peer == NULL) RAFT_COUNT(raft, STALE_MESSAGES);
    return peer;
}
// A new outgoing message, with peer, type and term set and the rest 0. NULL if the step has no room
// for more: the caller may leave it at that, because there will be another step at once.
struct raft_message *raft_send(struct raft *raft, uint16_t peer, uint16_t type);

// backlog.c
// Call this before the entries up to `upto` leave the log.
void raft_keep_backlog(struct raft *raft, uint64_t upto, const struct raft_keep *keep);
static inline const struct raft_log *raft_log_with(const struct raft *raft, uint64_t index) {
    return index >= raft->log.first ? &raft->log : &raft->backlog;
}

// members.c
void raft_members_begin(struct raft *raft);    // from the options
void raft_members_appended(struct raft *raft); // the last entry of the log is a table
void raft_members_truncated(struct raft *raft);
void raft_members_compact(struct raft *raft, uint64_t upto); // before these entries leave the log
void raft_members_reset(struct raft *raft, bool unknown);    // the log has started anew
void raft_append_members(struct raft *raft);                 // members_proposed
bool raft_member_may_recover(const struct raft *raft, const struct raft_peer *peer);
static inline bool raft_may_lead(const struct raft *raft) {
    return raft->votes && !raft->members_unknown && !raft->removed;
}
static inline bool raft_is_alone(const struct raft *raft) { // the only voter
    return raft->votes && raft->majority == 1;
}
// Appends an entry to the log. False: no room.
static inline bool raft_append(struct raft *raft, const struct raft_entry *entry) {
    if (!raft_log_append(&raft->log, entry)) return false;
    if (__builtin_expect(entry->type == RAFT_ENTRY_MEMBERS, 0)) raft_members_appended(raft);
    return true;
}

// role.c
void raft_become_follower(struct raft *raft, uint64_t term, uint16_t leader);
void raft_become_leader(struct raft *raft);
void raft_start_prevote(struct raft *raft);
void raft_start_election(struct raft *raft);
void raft_resume_election(struct raft *raft); // a pre-candidate has got a late vote
// Waits for another election timeout, because another node may be able to lead.
void raft_postpone_election(struct raft *raft);
void raft_ask_for_vote(struct raft *raft, uint16_t peer, uint32_t flags);
void raft_ask_for_votes(struct raft *raft);
void raft_count_votes(struct raft *raft);
void raft_begin_progress(struct raft *raft, struct raft_peer *peer); // the leader knows nothing yet

// timers.c
void raft_resume(struct raft *raft, uint64_t now_ns); // after a pause; raft->now_ns is still old
void raft_tick(struct raft *raft);
void raft_reset_election_deadline(struct raft *raft);
void raft_on_leader_message(struct raft *raft,
                            uint16_t leader);    // the leader has sent a valid message
void raft_overtake_candidate(struct raft *raft); // campaigns sooner, as a candidate lacks entries
bool raft_disk_stalled(const struct raft *raft);
bool raft_could_campaign(const struct raft *raft); // a voter with all its data, and its vote stored
struct raft_position { // of this node among the voters, in the order of the ids after the leader's
    uint32_t before, followers; // the voters ahead of it, and all voters but the leader
};
struct raft_position raft_position_after(const struct raft *raft, uint16_t leader);

// suspicion.c
void raft_suspect_leader(struct raft *raft, bool tells_others); // probes it with a PreVote
void raft_on_leader_gone(struct raft *raft);
void raft_hurry_election(struct raft *raft); // the cluster has just lost its leader
uint64_t raft_vote_interval_ns(const struct raft *raft);

// recv_*.c
void raft_recv_vote(struct raft *raft, const struct raft_message *message);
void raft_recv_vote_reply(struct raft *raft, const struct raft_message *message);
void raft_recv_append(struct raft *raft, const struct raft_message *message);
void raft_recv_append_reply(struct raft *raft, const struct raft_message *message);
void raft_recv_snapshot(struct raft *raft, const struct raft_message *message);
void raft_recv_snapshot_reply(struct raft *raft, const struct raft_message *message);
// Appends an entry from another node's log. False: no room.
bool raft_take_entry(struct raft *raft, const struct raft_entry *entry, uint64_t leader_term);
// True if the log has the snapshot's last entry. The logs are then equal up to there (3.5, Log
// Matching), and because snapshots contain only committed entries, so is the commit index. Nothing
// has to be installed.
bool raft_meet_snapshot(struct raft *raft, uint64_t index, uint64_t term);
void raft_answer_vote(struct raft *raft, uint16_t candidate, uint32_t flags, uint64_t term);
void raft_flush_follower(struct raft *raft); // sends the reply to this step's appends

// replicate.c
void raft_replicate(struct raft *raft);
void raft_advance_commit(struct raft *raft);
bool raft_append_own(struct raft *raft, uint8_t type, const void *data, uint16_t length);
void raft_truncate(struct raft *raft, uint64_t from);
void raft_peer_heard(struct raft *raft, struct raft_peer *peer, uint64_t context);

// defer.c
void raft_choose_needed(struct raft *raft); // who gets entries at once, after a change of members
void raft_time_acks(struct raft *raft);     // in each step of a leader, before it sends
uint64_t raft_ack_deadline_ns(const struct raft *raft);
bool raft_defers(const struct raft *raft, const struct raft_peer *peer); // it gets batches
uint64_t raft_deferral_end_ns(const struct raft *raft, const struct raft_peer *peer); // if silent
bool raft_hold_batch(struct raft *raft, struct raft_peer *peer); // true: send the peer nothing now
void raft_on_deferrable(struct raft *raft, bool deferrable);

// loss.c
void raft_begin_loss(const struct raft *raft, struct raft_loss *loss);
void raft_begin_early_heartbeat(struct raft *raft, struct raft_loss *loss); // the caller sends one
// Call this for each reply to AppendEntries, before it changes the peer's progress.
void raft_review_reply(struct raft *raft, struct raft_peer *peer, const struct raft_message *reply);
void raft_age_losses(struct raft *raft); // with each heartbeat
bool raft_loss_is_high(const struct raft_loss *loss);
// A request, a read or a watcher waits for the peer's reply. Ordinary heartbeats limit the wait.
static inline void raft_await_reply(const struct raft *raft, struct raft_loss *loss,
                                    bool awaits_disk) {
    uint64_t timeout_ns = loss->timeout_ns[awaits_disk] << loss->backoff;
    if (timeout_ns >= raft->options.heartbeat_ns || raft->now_ns + timeout_ns >= loss->due_ns)
        return;
    loss->due_ns = raft->now_ns + timeout_ns;
    loss->awaits_disk = awaits_disk;
}
// A reply is overdue, and the current context goes out. An earlier check that is still open stays.
static inline void raft_begin_loss_check(const struct raft *raft, struct raft_loss *loss) {
    if (loss->check_context != 0) return;
    loss->check_context = raft->context;
    loss->checks_disk = loss->awaits_disk;
}

// read.c
void raft_read_request(struct raft *raft);
void raft_read_abort(struct raft *raft);
void raft_read_advance(struct raft *raft);
void raft_note_heartbeat(struct raft *raft); // after the heartbeat has raised the context
void raft_note_promise(struct raft *raft, struct raft_peer *peer,
                       const struct raft_message *message);

// persist.c
void raft_change_hard_state(struct raft *raft, uint64_t term, uint16_t vote);
void raft_on_durable(struct raft *raft, uint64_t index, uint64_t term, uint64_t epoch);
void raft_on_hard_state_durable(struct raft *raft, uint64_t sequence);
void raft_on_compact(struct raft *raft, uint64_t index, const struct raft_keep *keep);
void raft_on_snapshot_sent(struct raft *raft, uint16_t peer, uint64_t index);
void raft_on_snapshot_installed(struct raft *raft, const struct raft_event *event);

// leadership_transfer.c
void raft_start_transfer(struct raft *raft, uint16_t peer);
void raft_stop_transfer(struct raft *raft); // if there is one
void raft_fail_transfer(struct raft *raft); // the same, and counts it as failed
void raft_advance_transfer(struct raft *raft);
void raft_name_successor(struct raft *raft);                // a leader that is about to step down
void raft_on_timeout_now(struct raft *raft, uint64_t last); // last: end of the leader's log

// recovery.c: the node that has lost data
bool raft_log_reaches_floor(const struct raft *raft);
void raft_drop_floor(struct raft *raft); // once the log has reached it
void raft_repair_log(struct raft *raft, uint64_t index, uint64_t prev_term,
                     const struct raft_entry *entry);
void raft_on_old_disk_copy(struct raft *raft);
void raft_on_readmitted(struct raft *raft, uint64_t term, struct raft_log_end newest);
void raft_end_recovery(struct raft *raft);
uint32_t raft_longest_promise_us(const struct raft *raft);

// recovery.c: the leader of such a node
static inline void raft_set_recovering(struct raft_peer *peer, bool recovering) {
    peer->recovering = recovering;
    peer->quorum_mask = recovering || !peer->votes ? 0 : UINT64_MAX;
}
// Notes from a reply whether the peer is recovering. False: ignore the reply, because the peer sent
// it before it lost data.
bool raft_note_recovering(struct raft *raft, struct raft_peer *peer,
                          const struct raft_message *message);
void raft_help_recovery(struct raft *raft);
bool raft_has_recovered(const struct raft *raft, const struct raft_peer *peer);

// invariants.c
void raft_check_invariants(struct raft *raft);

#endif
