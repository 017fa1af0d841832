// The state of bft.h, and the files that share it. Names such as V1 are rules of
// docs/internals/byzantine-protocol.md.
//
//   logs.c         the log, and the drafts beside it    fetch.c     batches from other nodes
//   propose.c      the primary's batches                votes.c     PREPARE and certificates
//   commit.c       COMMIT                               persist.c   what is written, and read again
//   views.c        when a view ends                     view_change.c  which log the next one continues
//   recovery.c     first start and emptied disks        clock.c     cluster time
//   send.c         messages and their repetition        observe.c   queries and counters
//   invariants.c   the rules as assertions
//
// A message only changes what is known about its sender. Each step then draws the conclusions. So the
// order of messages does not matter, and a faulty node counts once, however often it sends.
//
// A function that asks a question takes a const pointer. A module with a timer has one function
// that says when it is due. Its step acts at that time, and bft_step() picks the earliest time.
#ifndef CONCLAVE_BFT_INTERNAL_H
#define CONCLAVE_BFT_INTERNAL_H

#include "chain.h"

#define BFT_NEVER         UINT64_MAX
#define BFT_NOBODY        BFT_NODES_MAX
#define BFT_DOUBLINGS_MAX 5u
// What is certified but not committed must fit into one write, see persist.c.
#define BFT_WINDOW_BYTES (128u << 10)

struct bft_assembly { // a batch of which parts have arrived
    struct wire_bft_batch first;
    uint32_t have; // bytes so far
    _Alignas(8) uint8_t bytes[BFT_BATCH_BYTES];
};

enum bft_need { BFT_NEEDS_NOTHING, BFT_NEEDS_NEAR, BFT_NEEDS_FAR }; // how far beyond the log

struct bft_fetch { // from one voter
    enum bft_need need;
    bool asked, answered, gained; // a fetch is open; its last part has come; it has brought data
    uint64_t asked_height;        // the answer should begin after this height
    uint64_t due_ns;              // of the next question, or the end of the wait for an answer
    struct bft_point at;          // the last batch that has arrived
};

struct bft_voter {     // what a node has said. This node is one of them
    uint64_t heard_ns; // 0: never
    struct wire_bft_state state;
    struct wire_bft_vote votes[2]; // by round % 2: others may still need the one before the newest
    struct wire_bft_report report; // its newest certificate, for a view change
    struct wire_bft_endorse endorsed; // the reported logs that it finds safe to continue
    uint64_t checked;                 // the view of the last report whose certificate was checked
    bool valid;                       // that certificate has the vote of a correct node
    uint64_t waited_ns;               // how long its last vote has waited for its clock
    const struct wire_bft_fetch *question; // its request for batches in this step, or NULL
    struct bft_assembly assembly;          // this node's own: for proposals and the replay
    struct chain draft; // its batches outside the log. Own: the way to the last vote
    struct bft_fetch fetch;
};

struct bft_record { // the content of BFT_ENTRY_RECORD
    struct bft_point commit;
    struct bft_certificate certificate;
};

struct bft_writes {
    uint64_t height;          // of the last batch whose write has begun
    uint64_t durable;         // index
    uint64_t wanted;          // the commit index that the disk must know
    struct bft_record record; // the last one
    uint32_t begun, ended;    // counts of writes
    struct bft_flight {
        struct bft_point certified, commit;
        uint64_t last;
    } flights[BFT_WRITES_MAX];
    struct bft_point commit;              // on the disk
    uint64_t hard_sequence, hard_durable; // of the hard state: the newest, and the one on disk
    uint64_t replayed;                    // the index that the replay expects. 0: none
};

struct bft_views {
    uint64_t gathered_ns; // when a quorum had come to this view. 0: not yet
    uint64_t progress_ns; // the last commit, or the vote that ended an idle time
    uint64_t proposed_ns;
    uint32_t failures; // views in a row
    uint32_t endorsed; // the voters whose reports this node has endorsed
    bool suspects;     // BFT_EVENT_SUSPECT has come in this view
};

struct bft_source {   // of the batches that lie far ahead
    uint32_t voter;   // or BFT_NOBODY
    uint32_t next;    // the search for the next one begins here
    uint64_t ends_ns; // the latest end of the source's time slice
};

struct bft_clock {
    uint64_t offset_ns;     // cluster time minus local time
    struct bft_point timed; // the clock respects all batches up to here
    uint64_t lost_ns;       // how far this view's batches have set the clock back
    uint64_t waits_ns;      // since then, a vote waits for the clock. 0: none does
    uint64_t awaited_ns;    // the cluster time that this vote waits for, as of this step. 0: none
};

struct bft_outbox { // the sets of voters are those that get the message after this step
    uint32_t state, asks, votes[2], report, endorsed; // asks: a state that asks for a repeat
    uint64_t heartbeat_ns, repeat_ns, pause_ns; // when these two are due; the repeats' interval
    struct wire_bft_state states[BFT_NODES_MAX];
    struct wire_bft_fetch fetches[BFT_NODES_MAX];
    struct wire_bft_batch parts[BFT_MESSAGES_MAX];
};

struct bft {
    struct bft_options options;
    uint32_t quorum, weak_quorum; // a weak quorum is f + 1 nodes, so one is correct
    uint32_t others;              // all other voters, as a bit mask
    uint64_t now_ns, wake_ns;
    bool steps_again; // at once, because a late stage of this step has work for an early one
    struct bft_effects *effects;

    uint64_t view;
    uint64_t first_view; // in which this node may vote. BFT_NEVER: not known yet
    bool recovering;
    bool is_ordered; // to begin a cluster, in this step
    struct bft_certificate newest;
    struct bft_point commit, checkpoint;
    struct bft_point unchecked, approved; // the proposal that awaits the caller; the last approved
    struct chain log;
    uint32_t misfits, accused; // voters: with another log size, and caught lying
    uint64_t accused_ns[BFT_NODES_MAX];
    uint64_t resign_paid_ns[BFT_NODES_MAX]; // token buckets for early resignations: views.c
    uint64_t committed_ns;                  // of the last commit since this start. 0: none
    uint64_t advanced_ns;                   // the same, or else the time of the start

    struct bft_writes writes;
    struct bft_views views;
    struct bft_source source;
    struct bft_clock clock;
    struct bft_outbox out;
    uint64_t counters[BFT_COUNTERS];
    struct bft_voter *self, voters[BFT_NODES_MAX];
};

#define EACH_VOTER(bft, voter)                                                                     \
    for (__typeof__(&(bft)->voters[0]) voter = (bft)->voters;                                      \
         voter < (bft)->voters + (bft)->options.node_count; voter++)

static inline uint32_t bft_number_of(const struct bft *bft, const struct bft_voter *voter) {
    return (uint32_t)(voter - bft->voters);
}
static inline void bft_count(struct bft *bft, uint32_t counter, uint64_t n) {
    __atomic_store_n(&bft->counters[counter], bft->counters[counter] + n, __ATOMIC_RELAXED);
}
static inline bool bft_leads(const struct bft *bft) {
    return bft_primary(bft) == bft->options.voter;
}
static inline bool bft_is_mute(const struct bft *bft) { // it may not vote in this view
    return bft->recovering || bft->view < bft->first_view;
}
static inline bool bft_may_vote(const struct bft *bft) { // only in a view that is on the disk
    return !bft_is_mute(bft) && bft->self->state.view == bft->view;
}
static inline bool bft_voter_has_its_data(const struct bft_voter *voter) {
    return voter->heard_ns != 0 && !(voter->state.head.flags & WIRE_BFT_RECOVERING);
}
static inline const struct bft_point *bft_last_vote(const struct bft_voter *voter) {
    return &voter->votes[bft_ranks_below(&voter->votes[0].point, &voter->votes[1].point)].point;
}

// bft.c
void bft_accuse(struct bft *bft, uint32_t voter, enum bft_lie lie);
// The highest value of this field of their states that `enough` voters have reached.
#define BFT_REACHED(bft, field, enough)                                                            \
    bft_field_reached(bft, offsetof(struct wire_bft_state, field), enough)
uint64_t bft_field_reached(const struct bft *bft, size_t offset, uint32_t enough);

// logs.c
bool bft_holds(const struct bft *bft, const struct bft_point *point); // in the log or in a draft
// The log or draft that has the ancestor at this height of a point that this node holds.
const struct chain *bft_way_to(const struct bft *bft, const struct bft_point *point,
                               uint64_t height);
bool bft_descends(const struct bft *bft, const struct bft_point *point,
                  const struct bft_point *from); // or equals it
const struct bft_point *bft_parent(const struct bft *bft, const struct bft_point *point);
// Makes a batch of the assembled bytes. False: it is malformed, or cannot follow `parent`.
bool bft_link(const struct bft *bft, const struct bft_point *parent,
              const struct bft_assembly *assembly, struct bft_batch *batch);
bool bft_is_near(const struct bft *bft, const struct bft_point *point); // to the end of the log
bool bft_may_extend(const struct bft *bft, const struct bft_voter *voter,
                    const struct bft_point *parent); // may its draft continue there?
// Adds to the voter's draft, after bft_may_extend() or for this node itself. False: no room.
bool bft_draft(struct bft *bft, struct bft_voter *voter, struct bft_point parent,
               const struct bft_batch *batch);
void bft_keep(struct bft *bft, const struct bft_point *point); // in this node's own draft
void bft_trim_drafts(struct bft *bft); // after a change of the log or of the commit point
// Moves the batches up to this point from a draft into the log. Returns how far there was room.
const struct bft_point *bft_settle(struct bft *bft, struct bft_point point);
uint64_t bft_weight_limit(const struct bft *bft); // for new batches, unless they open a view

// fetch.c
void bft_on_part(struct bft *bft, struct bft_voter *from, const struct wire_bft_batch *part);
void bft_fetch_step(struct bft *bft);
uint64_t bft_fetch_due_ns(const struct bft *bft);
// The height at which this voter is asked to name its committed point.
uint64_t bft_fetched_height(const struct bft *bft, const struct bft_voter *voter);
// Sends at most `budget` parts of the batch, and returns their number.
uint32_t bft_send_batch(struct bft *bft, uint32_t voters, const struct chain *chain,
                        uint64_t height, uint32_t offset, uint32_t budget);

// propose.c
void bft_propose_step(struct bft *bft, const struct bft_event *proposal); // which may be NULL

// votes.c
void bft_on_vote(struct bft *bft, struct bft_voter *from, const struct wire_bft_vote *vote);
uint32_t bft_voters(const struct bft *bft, const struct bft_point *point); // that voted for it
void bft_vote(struct bft *bft, const struct bft_point *point);
bool bft_votes_step(struct bft *bft); // true: there is a new certificate

// commit.c
bool bft_commit_step(struct bft *bft); // true: the commit index has risen
void bft_on_checkpoint(struct bft *bft, const struct bft_point *point);

// persist.c
void bft_on_written(struct bft *bft, bool durable);
void bft_cut_writes(struct bft *bft); // after the log was truncated
void bft_persist_step(struct bft *bft);
void bft_end_replay(struct bft *bft);

// views.c
void bft_enter_view(struct bft *bft, uint64_t view);
bool bft_is_idle(const struct bft *bft); // all that this node has voted for is committed
void bft_views_step(struct bft *bft);
uint64_t bft_views_due_ns(const struct bft *bft);

// view_change.c
void bft_on_report(struct bft *bft, struct bft_voter *from, const struct wire_bft_report *report);
void bft_on_endorse(struct bft *bft, struct bft_voter *from,
                    const struct wire_bft_endorse *endorse);
void bft_view_change_step(struct bft *bft);
uint32_t bft_count_endorsements(const struct bft *bft, const struct bft_point *point);
bool bft_is_safe_base(const struct bft *bft, const struct bft_point *point); // for a new view
// For the primary: this voter's log, if all correct nodes will accept it as the base. Otherwise
// NULL.
const struct bft_point *bft_candidate(const struct bft *bft, const struct bft_voter *voter);

// recovery.c
void bft_recovery_step(struct bft *bft);

// clock.c
bool bft_clock_allows(const struct bft *bft, const struct bft_point *point); // a vote for it now
void bft_clock_await(struct bft *bft, const struct bft_point *point);        // not allowed yet
uint64_t bft_clock_due_ns(const struct bft *bft);
// A correct node has voted for the point, so the clock must not be ahead of its time.
void bft_clock_pass(struct bft *bft, const struct bft_point *point);
void bft_clock_reset(struct bft *bft, const struct bft_point *point);
void bft_clock_compare(struct bft *bft, const struct bft_voter *from);   // after its state has come
void bft_clock_open_view(struct bft *bft, const struct bft_point *base); // for the primary

// invariants.c
void bft_check_vote(const struct bft *bft, const struct bft_point *point);
void bft_check_endorsement(const struct bft *bft, const struct bft_point *point);
void bft_check_commit(const struct bft *bft, const struct bft_point *point);
void bft_check_view_vote(const struct bft *bft, uint64_t view);
void bft_check_invariants(const struct bft *bft);

// send.c
void bft_emit(struct bft *bft, uint32_t voters, const struct wire_head *head);
void bft_repeat_to(struct bft *bft, uint32_t voters);
void bft_describe_self(struct bft *bft); // updates self->state
void bft_send_step(struct bft *bft);
uint64_t bft_send_due_ns(const struct bft *bft);

#endif
