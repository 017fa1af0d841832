// The core of the Byzantine mode: a pure step function, like raft.h. It orders entries although up to
// f of 3f + 1 nodes do anything at all.
//
// The core has the three phases of PBFT (Castro and Liskov 2002) over a chain of batches, with one
// write to the disk and no signatures. docs/internals/byzantine-protocol.md has its rules, and
// tests/spin/view_change.pml is its model. It makes no system calls, reads no clock, allocates no
// memory and sees no keys. A *point* names a batch and the log up to it. A *voter* is a node's
// number from 0, and *voters* is a bit mask of them. *Weight* is the room that entries take.
//
// What the caller does in each round:
//
//  1. Pass events to bft_step(). The sender of each message must be proved. Send effects->messages;
//     they may be lost, repeated and reordered.
//  2. If bft_unchecked() has a batch, check that a correct primary could have proposed each entry.
//     Then pass BFT_EVENT_APPROVE. Without that, this node votes only after f + 1 others have.
//  3. If bft_room() is not 0, pass BFT_EVENT_PROPOSE with the entries that wait.
//  4. If bft_hard_state() has a new sequence, write it, and pass BFT_EVENT_HARD_STATE_DURABLE.
//  5. While bft_write_is_due(), call bft_begin_write(). Write its entries and its record in one atomic
//     write, and pass BFT_EVENT_DURABLE. Writes end in the order in which they began.
//  6. Apply the entries up to bft_commit(). Take a snapshot wherever bft_next_checkpoint() says so.
//     Replace the previous snapshot only when bft_is_stable(), and then pass BFT_EVENT_CHECKPOINT.
//  7. If bft_needs_checkpoint() and bft_vouchers_needed() nodes name the same one, fetch it. Unless
//     bft_has() its point, begin no write while it replaces the log on the disk. Pass BFT_EVENT_CHECKPOINT.
//  8. Pass BFT_EVENT_SUSPECT if the primary withholds or delays work.
//
// Cluster time. Between any two batches, it advances by at most the real time plus `tolerance_ns`,
// apart from clock drift. So a lease that gets this much longer never ends early. See clock.c.
#ifndef CONCLAVE_BFT_H
#define CONCLAVE_BFT_H

#include "byzantine.h"
#include "node_counters.def"
#include "raft/raft.h"

enum bft_entry_type {   // beside RAFT_ENTRY_NOOP, which opens each view, and RAFT_ENTRY_COMMAND
    BFT_ENTRY_READ = 4, // all nodes answer it from the same state
    BFT_ENTRY_CHECKPOINT = 5, // asks for a checkpoint ahead of time
    BFT_ENTRY_RECORD = 6,     // only on disk, after the last entry of a write
};

#define BFT_BATCH_BYTES      (48u << 10) // the largest weight of a batch
#define BFT_ENTRY_WEIGHT_MIN 128u
#define BFT_BATCH_ENTRIES    (BFT_BATCH_BYTES / BFT_ENTRY_WEIGHT_MIN)
#define BFT_WRITE_BYTES      (240u << 10) // of the entries in one write
#define BFT_WRITES_MAX       2u           // in flight
#define BFT_LOG_BYTES_MIN    (256u << 10)

static inline uint32_t bft_entry_weight(uint32_t length) {
    return max_u32((uint32_t)sizeof(struct wire_entry) + PADDED(length), BFT_ENTRY_WEIGHT_MIN);
}

// ---------------------------------------------------------------- events and effects

enum bft_lie {           // what a correct node never sends
    BFT_LIE_VOTES,       // two different votes in one round
    BFT_LIE_CERTIFICATE, // without valid votes
    BFT_LIE_BATCH,       // malformed, or with a command that no primary may give
    BFT_LIE_COMMIT,      // of another log
    BFT_LIE_CHECKPOINT,  // with other content than the correct nodes have
    BFT_LIES
};

enum bft_event_type {
    BFT_EVENT_MESSAGE = 1,
    BFT_EVENT_PROPOSE,
    BFT_EVENT_APPROVE,
    BFT_EVENT_DURABLE,         // the oldest write has finished
    BFT_EVENT_WRITE_CANCELLED, // the oldest write: a checkpoint has replaced the log
    BFT_EVENT_HARD_STATE_DURABLE,
    BFT_EVENT_RECORD_COMMIT, // a checkpoint is waiting to become stable
    BFT_EVENT_CHECKPOINT,    // has been stored. A log that lacks its point starts anew there
    BFT_EVENT_SUSPECT,       // of the primary. If this node is the primary, it resigns
    BFT_EVENT_ACCUSE,        // the caller has caught `voter` in a `lie`
};

struct bft_event {
    enum bft_event_type type;
    uint32_t voter; // MESSAGE, ACCUSE
    union {
        const struct wire_head *message; // has passed wire_bft_is_sound()
        struct {
            const struct raft_entry *entries; // without term and time
            uint32_t count;
        } propose;
        struct bft_point point; // APPROVE, CHECKPOINT
        uint64_t sequence;      // HARD_STATE_DURABLE
        enum bft_lie lie;
    };
};

struct bft_message {
    uint32_t voters; // the receivers, as a bit mask
    uint32_t body_bytes;
    const struct wire_head *head; // the head's length includes the body
    const void *body;
};

#define BFT_BURST        40u // parts of batches in one answer. The largest batch has fewer
#define BFT_MESSAGES_MAX (BFT_NODES_MAX * (BFT_BURST + 2) + 8)

struct bft_effects { // valid until the next step
    // This primary has resigned, because its backups run but do not vote for its batch.
    bool refused;
    uint32_t message_count;
    struct bft_message messages[BFT_MESSAGES_MAX];
};

// ---------------------------------------------------------------- create and restore

struct bft_crypto { // pure functions
    void (*hash)(const struct bft_point *parent, const void *batch, uint32_t bytes,
                 uint8_t digest[BFT_DIGEST_BYTES]);
    // With a key that only these two voters have. One of them is this node's.
    void (*mac)(const void *keys, uint32_t from, uint32_t to, const struct bft_point *point,
                uint8_t mac[BFT_MAC_BYTES]);
    const void *keys;
};

enum bft_disk {
    BFT_DISK_WHOLE,  // has all that the node has written
    BFT_DISK_BLANK,  // new or emptied, or there is no log on it
    BFT_DISK_COPIED, // complete, but perhaps old
    BFT_DISK_DAMAGED,
};

struct bft_options {
    uint32_t voter, node_count;
    uint64_t timeout_ns;   // for a primary. It doubles with each view that fails
    uint64_t heartbeat_ns; // at most a third of timeout_ns
    uint64_t tenure_ns;    // a primary's tenure: it resigns after this time
    uint64_t idle_ns;      // the caller proposes something at least this often
    uint64_t tolerance_ns; // how far a batch's time may be ahead of a voter's clock
    uint32_t log_bytes;    // a power of two. A checkpoint is taken after each quarter of the log
    uint32_t limits;       // a hash of the node's table sizes, which it tells the others
    uint64_t start;        // a random number for this start: not 0, and unpredictable
    bool memory;           // there is no log on disk
    bool never_founds;     // it begins a cluster with an empty state only when it is ordered to
    enum bft_disk disk;
    uint64_t view;    // from the hard state
    const void *noop; // content of the first entry of each view; the pointer stays in use
    uint16_t noop_length;
    struct bft_crypto crypto;
};

struct bft;

// Both regions are zeroed and aligned to 64. The region for drafts has a part for each node, and
// usually only the beginning of each part is used.
size_t bft_bytes(const struct bft_options *options);
size_t bft_draft_bytes(const struct bft_options *options);
// NULL: an option is out of range.
struct bft *bft_create(void *memory, void *draft, const struct bft_options *options);

// Call these in this order, with entries and records as written. False: the log is too small.
void bft_restore_checkpoint(struct bft *bft, const struct bft_point *point);
bool bft_restore_entry(struct bft *bft, uint64_t index, const struct raft_entry *entry);
void bft_start(struct bft *bft, uint64_t now_ns);

// ---------------------------------------------------------------- run

// Read now_ns after the last event and the last request of a client were taken.
void bft_step(struct bft *bft, uint64_t now_ns, const struct bft_event *events, uint32_t count,
              struct bft_effects *effects);
uint64_t bft_wake_ns(const struct bft *bft); // without events, a step before this time does nothing
// The next step, and no later one, may begin a cluster in spite of never_founds.
void bft_order_founding(struct bft *bft);

struct bft_batch { // valid until the next step
    struct bft_point point;
    const uint8_t *at, *end;
};
bool bft_unchecked(const struct bft *bft, struct bft_batch *batch);     // false: no batch waits
bool bft_next_entry(struct bft_batch *batch, struct raft_entry *entry); // false: there are no more

// The weight that this node can propose now.
uint32_t bft_room(const struct bft *bft);

struct bft_write {
    uint64_t first, last;     // first is last + 1 if there is only the record
    struct raft_entry record; // gets index last + 1, and the next write replaces it
};
bool bft_write_is_due(const struct bft *bft);
struct bft_write bft_begin_write(struct bft *bft);
struct raft_hard_state bft_hard_state(const struct bft *bft);

// The committed point at which the next checkpoint after `last` is due. `asked`: it is due at the end
// of the batch with this index at the latest. NULL: it is not committed yet.
const struct bft_point *bft_next_checkpoint(const struct bft *bft, const struct bft_point *last,
                                            uint64_t asked);
// Do the disks of this node and of a quorum say that this index is committed? Then f + 1 correct nodes
// can compute its checkpoint again after a power cut.
bool bft_is_stable(const struct bft *bft, uint64_t index);
bool bft_needs_checkpoint(const struct bft *bft, uint64_t now_ns);
// How many nodes must name this checkpoint before it may be fetched: f + 1, or 1 in a new cluster.
uint32_t bft_vouchers_needed(const struct bft *bft, const struct bft_point *point);
bool bft_has(const struct bft *bft, const struct bft_point *point); // in the log

// ---------------------------------------------------------------- queries

uint64_t bft_view(const struct bft *bft);
uint32_t bft_primary(const struct bft *bft); // the primary's voter
bool bft_view_works(const struct bft *bft);  // a batch of this view is committed
// Was something committed lately? So a short view change does not count as a missing leader.
bool bft_has_leader(const struct bft *bft);
bool bft_is_behind(const struct bft *bft);      // the node is getting batches that it has missed
bool bft_recovering(const struct bft *bft);     // it may have lost data, and does not vote yet
uint64_t bft_timeout_ns(const struct bft *bft); // options.timeout_ns with its doublings
uint64_t bft_time(const struct bft *bft, uint64_t now_ns);        // cluster time
uint64_t bft_local_time(const struct bft *bft, uint64_t time_ns); // the inverse of bft_time()

// The log has only entries that are certified or committed. These queries are as in raft.h.
uint64_t bft_first(const struct bft *bft);
uint64_t bft_last(const struct bft *bft);
uint64_t bft_commit(const struct bft *bft);
uint64_t bft_durable(const struct bft *bft);
struct raft_entry bft_entry_at(const struct bft *bft, uint64_t index);
uint64_t bft_view_at(const struct bft *bft, uint64_t index);
uint64_t bft_truncations(const struct bft *bft); // rises when entries of the log are replaced

// What another node has last said. NULL: nothing within a timeout.
const struct wire_bft_state *bft_peer(const struct bft *bft, uint32_t voter, uint64_t now_ns);
// The voters that were caught lying in the last hour.
uint32_t bft_accused(const struct bft *bft);
void bft_set_limits(struct bft *bft, uint32_t limits); // replaces bft_options.limits
uint32_t bft_misfits(const struct bft *bft);           // the voters whose `log_bytes` differ

enum bft_counter {
    BFT_COUNTER_ROWS(COUNTER_SYMBOL) BFT_COUNT_LIES, // plus enum bft_lie
    BFT_COUNTERS = BFT_COUNT_LIES + BFT_LIES
};
uint64_t bft_counter(const struct bft *bft, uint32_t counter); // any thread may read them
const char *bft_counter_name(uint32_t counter);

#endif
