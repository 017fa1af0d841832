// The state of snapshot.h, what it asks of the node's protocol, and what it offers to it.
//
// A node has one snapshot job at a time. Sending is no job, because it only reads. The protocol
// begins each job, and calls its steps. Only the protocol receives snapshots, so it begins and ends
// JOB_RECEIVE and JOB_INSTALL itself. Beside `job`, the protocol may write only `unreadable` and
// the state of the disk space.
#ifndef CONCLAVE_NODE_SNAPSHOT_PROTOCOL_H
#define CONCLAVE_NODE_SNAPSHOT_PROTOCOL_H

#include "base.h"
#include "snapshot.h"

// Sender and receiver end a transfer after this time without progress.
#define SNAPSHOT_GIVE_UP_NS (5 * SECOND_NS)

enum snapshot_job { //  apply entries   write the log   begin to send
    JOB_NONE,       //  yes             yes             yes
    JOB_TAKE,       //  yes             yes             unless the new part replaces others
    JOB_RECEIVE,    //  yes             yes             no
    JOB_INSTALL,    //  yes             no              no
    JOB_RESTORE,    //  no              yes             no
};

struct snapshot_id {
    uint64_t index, term, time_ns; // of its last entry. Index 0: there is none
    uint64_t bytes;
    uint32_t edition; // how often this process has stored it anew, with the same last entry
};

#define SNAPSHOT_SLICE_BYTES (32u * 1024u) // at most from the state machine at once: about 15 us

struct snapshot_taker {
    struct snapshot_id id; // bytes: submitted so far
    uint64_t number;       // of its last command
    enum store_part part;
    struct store_request *filling;    // NULL: no request was free yet
    uint32_t in_flight;               // requests that the wal stage is writing
    uint32_t slice_from, slice_bytes; // the part of `slice` that is not in a request yet
    uint32_t rounds;                  // so far. A busy node writes a slice only in some of them
    bool failed;
    uint64_t retry_ns; // after a failure, the next attempt begins at this time
    uint8_t slice[SNAPSHOT_SLICE_BYTES];
};

struct snapshot_restorer {
    uint64_t asked, restored; // offsets in the stream: requested from the disk, and loaded
};

struct snapshot_space {
    bool ran_out; // the last snapshot has failed for lack of space
    struct store_extent extent;
    // The consensus stage writes these.
    _Atomic uint64_t encoded_bytes; // of the state, when it was last measured
    _Atomic uint64_t state_bytes;   // at the same time
    _Atomic uint64_t merge_bytes;   // used in the file of a merge that has not ended
    _Atomic uint64_t missed_bytes;  // of a leader's snapshot that did not fit, until one is stored
    // The thread that reserves space writes these.
    _Atomic uint64_t reserved; // bytes in each snapshot file
    _Atomic uint32_t room_kib; // the largest state that fits. 0: there is enough space
    uint64_t most_bytes;       // of the state, while space is short. 0: not chosen yet
};

struct snapshot_scrub {
    uint64_t due_ns; // of the next read. UINT64_MAX: one is in flight, or there is no scrub
    uint64_t wanted; // the log is damaged, until the snapshot has reached this index
};

#define BACKUP_WAITING_MAX 128u

struct backup_question {
    uint64_t endpoint, sequence, offset;
    uint16_t op;
};

struct backup_log {       // the entries after a snapshot, as a stream
    uint64_t stream;      // a random number. 0: there is none
    uint64_t after, last; // the index of that snapshot, and of the last entry
    uint64_t last_term;
    uint64_t bytes;
    uint64_t index, offset; // of the entry that was read last
};

struct snapshot_backup {
    uint64_t stream;   // a random number for the snapshot's stream. 0: the snapshot was replaced
    uint64_t wanted;   // index that the snapshot must reach
    uint64_t heard_ns; // the last request
    uint64_t reading;  // the stream of which the disk is reading a block. 0: none
    uint64_t total;    // the size that the newest backup was told. The stream may have grown since
    uint64_t ended_ns; // when the last byte of a backup was sent. 0: never
    uint64_t block_offset;
    uint32_t block_bytes;
    uint32_t waiting_count;
    struct backup_question waiting[BACKUP_WAITING_MAX];
    uint8_t block[STORE_SNAPSHOT_BYTES];
    struct backup_log log;
};

struct snapshots {
    struct core *core;
    struct comms *comms;
    struct writer *writer;
    struct machine *machine;
    const struct snapshot_hooks *hooks;
    void *context; // of the hooks

    enum snapshot_job job;
    struct snapshot_id newest; // durable: taken or received
    uint64_t newest_number;    // of its last command. 0: not known, because it was only received
    bool needs_whole;          // the next part can't continue the newest snapshot
    bool unreadable;           // the disk can't read the newest snapshot, so another one is needed
    struct snapshot_space space;
    struct snapshot_scrub scrub;
    struct snapshot_restorer restorer;
    struct snapshot_taker taker;
    struct snapshot_backup backup;
};

// ---- What this module asks. A protocol fills in every field

struct snapshot_hooks {
    // True: entries will have to wait for the snapshot that is being taken, so it must hurry.
    bool (*lags)(const void *context);
    // For each slice of the state. A length of 0 is the end: the protocol then calls
    // snapshot_take_finish(), at once or in a later round.
    void (*on_slice)(void *context, const void *bytes, uint32_t length);
    // The last write of a snapshot is durable, and `newest` is that snapshot now.
    void (*stored)(void *context, const struct store_request *final);

    bool (*may_begin_backup)(const void *context);
    bool (*stream_stays)(const void *context); // the newest snapshot is not being replaced
    uint64_t (*new_stream_id)(void *context);  // by which a backup names that snapshot. Not 0

    // On the thread that reserves space, before it does so. It may return space that is not needed.
    void (*trim)(void *context, struct store *store, uint64_t state_bytes);
};

// Before snapshots_begin().
void snapshots_set_hooks(struct snapshots *snapshots, const struct snapshot_hooks *hooks,
                         void *context);

// ---- The stream on the disk

static inline bool part_replaces_stream(enum store_part part) {
    return part == STORE_PART_WHOLE || part == STORE_PART_MERGE_END;
}
bool snapshot_stream_stays(const struct snapshots *snapshots); // readable, and not being replaced
// Submits a request with request->bytes of this snapshot.
void snapshot_submit(struct snapshots *snapshots, struct store_request *request,
                     const struct snapshot_id *id, uint64_t offset, bool final);
void snapshot_set_newest(struct snapshots *snapshots, const struct store_request *final);

// ---- The jobs. *_wake_ns() is when *_step() next has something to do

struct snapshot_terms { // options for the next part
    bool whole;         // false: whichever kind is best
    bool is_read; // a transfer or a backup makes progress, and the end of a merge would end it
};
void snapshot_take_begin(struct snapshots *snapshots, struct snapshot_terms terms);
// Reads the next slice of the state, and returns its length.
uint32_t snapshot_take_slice(struct snapshots *snapshots);
void snapshot_take_finish(struct snapshots *snapshots);              // the last write
uint32_t snapshot_take_step(struct snapshots *snapshots, bool busy); // the round has had other work
uint64_t snapshot_take_wake_ns(const struct snapshots *snapshots);

void snapshot_restore_begin(struct snapshots *snapshots);
uint32_t snapshot_restore_step(struct snapshots *snapshots);
uint64_t snapshot_restore_wake_ns(const struct snapshots *snapshots);

bool snapshot_backup_runs(const struct snapshots *snapshots);
uint64_t snapshot_backup_ends_ns(const struct snapshots *snapshots); // without a further question

// ---- Finished requests to the disk. The protocol hands each one to the file that submitted it

void snapshot_take_written(struct snapshots *snapshots, struct store_request *request);
void snapshot_restore_read(struct snapshots *snapshots, struct store_request *request);
// For a read whose `peer` is this node.
void snapshot_backup_read(struct snapshots *snapshots, struct store_request *request);
void snapshot_scrubbed(struct snapshots *snapshots, struct store_request *request);

// ---- Disk space

// What each file should have reserved for a state with these sizes in memory and encoded.
uint64_t snapshot_space_wanted(const struct snapshot_space *space, uint64_t state_bytes,
                               uint64_t encoded_bytes);
void snapshot_space_measure(struct snapshots *snapshots); // how well the state compresses
// A leader's snapshot is stored in one file. If the snapshot ends within a merge, the merge goes on
// behind all older parts, where it may never fit a full disk. A whole snapshot begins the other
// file.
bool snapshot_space_needs_whole(const struct snapshots *snapshots);

#endif
