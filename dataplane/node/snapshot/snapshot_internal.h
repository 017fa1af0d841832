// The state of snapshot.h, and the files that share it:
//
//   snapshot.c  which job may run, and which entries leave the log
//   take.c      writes the next part of this node's snapshot
//   pace.c      how fast the log may grow meanwhile
//   send.c      sends the newest snapshot to followers (thesis 5.3), with chunk_window.c
//   receive.c   receives and installs the leader's
//   restore.c   rebuilds the state machine from it
//   backup.c    lets a client read the newest snapshot
//   space.c     reserves disk space
//   trim.c      returns it
//   scrub.c     looks for damage on the disk
//
// A node has one job at a time, and a new one begins only when there is none. Sending is no job,
// because it only reads.
#ifndef CONCLAVE_NODE_SNAPSHOT_INTERNAL_H
#define CONCLAVE_NODE_SNAPSHOT_INTERNAL_H

#include "base.h"
#include "chunk_window.h"
#include "snapshot.h"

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
};

#define SNAPSHOT_SLICE_BYTES (32u * 1024u) // at most from the state machine at once: about 15 us

struct snapshot_taker {
    struct snapshot_id id; // bytes: submitted so far
    enum store_part part;
    struct store_request *filling;    // NULL: no request was free yet
    uint32_t in_flight;               // requests that the wal stage is writing
    uint32_t slice_from, slice_bytes; // the part of `slice` that is not in a request yet
    uint32_t rounds;
    bool failed;
    uint64_t retry_ns; // after a failure, the next attempt begins at this time
    uint8_t slice[SNAPSHOT_SLICE_BYTES];
};

struct snapshot_sender { // to one follower
    uint16_t peer;
    bool reading; // the read in flight is for this transfer
    struct snapshot_id id;
    struct chunk_window window;
    uint64_t block_offset; // of its block in the stream
    uint32_t block_bytes;
};

struct snapshot_senders {         // the arrays are indexed by the number of raft_peer_bit()
    struct store_request *reader; // shared, and kept while any transfer runs. NULL: none is taken
    bool reading;                 // the wal stage has `reader`
    uint32_t served;              // the sender that began the last read
    struct snapshot_sender list[WIRE_MEMBERS_MAX];
    uint8_t blocks[WIRE_MEMBERS_MAX][STORE_SNAPSHOT_BYTES];
};

// Each follower may answer a whole window of chunks in one round.
#define SNAPSHOT_MESSAGES_MAX (WIRE_MEMBERS_MAX * WINDOW_CHUNKS)

struct received_block {            // one request's share of the snapshot that is being received
    struct store_request *request; // NULL: no chunk of it has arrived
    uint64_t have;                 // bit i: chunk i has arrived
};

struct snapshot_receiver {
    uint16_t peer;
    struct snapshot_id id;
    uint64_t received; // all bytes before this offset have arrived
    uint64_t heard_ns;
    uint64_t context;                // of the newest chunk
    struct received_block blocks[2]; // the block of the next missing byte, and the one after it
    uint32_t in_flight;              // blocks that the wal stage is writing
    bool failed;
};

struct snapshot_restorer {
    uint64_t asked, restored; // offsets in the stream
};

struct snapshot_pace {
    uint32_t began;     // share of the log when the snapshot began
    uint32_t from, top; // shares of the log between which commands are paced
    uint64_t hurry_ns;  // without a log on disk: the snapshot lags from then on
};

struct snapshot_space {
    bool snapshot_failed; // the last one, for lack of space
    // The consensus stage writes these.
    _Atomic uint64_t packed_bytes; // of the state, when it was last measured
    _Atomic uint64_t state_bytes;  // at the same time
    _Atomic uint64_t merge_bytes;  // of the parts of a merge that has not ended
    _Atomic uint64_t missed_bytes; // of a leader's snapshot that did not fit, until one is stored
    // The thread that reserves writes these.
    _Atomic uint64_t reserved; // bytes in each snapshot file
    _Atomic uint32_t room_kib; // the largest state that fits. 0: there is enough space
    uint64_t most_bytes;       // of the state, while space is short. 0: not chosen yet
};

enum trim_step { TRIM_NONE, TRIM_NEEDS_WHOLE, TRIM_ASKED, TRIM_ALLOWED, TRIM_RUNS };

struct snapshot_trim {
    _Atomic enum trim_step step;
    // Only for the thread that reserves.
    bool has_looked;
    uint32_t wholes;      // snapshots that this attempt has asked for
    uint64_t found_bytes; // what a file occupied at start. 0 after the first attempt
};

struct snapshot_scrub {
    uint64_t due_ns; // of the next read. UINT64_MAX: one is in flight, or there is no scrub
    uint64_t wanted; // the log is damaged, until the snapshot has reached this index
};

#define BACKUP_WAITING_MAX 128u

struct backup_question {
    uint64_t endpoint, sequence, offset;
};

struct snapshot_backup {
    uint64_t stream;   // a random number for the snapshot's stream. 0: it has been replaced since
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
    struct machine_mask mask; // of this stream
};

struct snapshots {
    struct core *core;
    struct comms *comms;
    struct writer *writer;
    const struct raft *raft;
    struct machine *machine;

    struct checkpoints *checkpoints; // only in the Byzantine mode, where `raft` is NULL
    enum snapshot_job job;
    uint32_t message_count;
    struct snapshot_id newest; // durable: taken or received
    bool needs_whole;          // the next part can't continue the newest snapshot
    bool is_one_part;          // the newest snapshot is known to be a single whole part
    bool unreadable;           // the disk can't read the newest snapshot, so another one is needed
    uint32_t sending;          // raft_peer_bit() of the followers that are getting a snapshot
    struct snapshot_pace pace;
    struct snapshot_space space;
    struct snapshot_trim trim;
    struct snapshot_scrub scrub;
    struct snapshot_receiver receiver;
    struct snapshot_restorer restorer;
    struct {                          // of this round. They are handled after raft_step()
        const struct wire_head *head; // WIRE_SNAPSHOT or WIRE_SNAPSHOT_REPLY
        uint16_t peer;
    } messages[SNAPSHOT_MESSAGES_MAX];
    struct snapshot_taker taker;
    struct snapshot_senders senders;
    struct snapshot_backup backup;
};

// *_wake_ns() is when *_step() next has something to do.

bool snapshot_stream_stays(const struct snapshots *snapshots); // readable, and not being replaced
bool snapshot_may_send(const struct snapshots *snapshots);
// Submits a request with request->bytes of this snapshot.
void snapshot_submit(struct snapshots *snapshots, struct store_request *request,
                     const struct snapshot_id *id, uint64_t offset, bool final);
void snapshot_set_newest(struct snapshots *snapshots, const struct store_request *final);

// The end of a merge would end a transfer or a backup that is making progress.
bool snapshot_is_read(const struct snapshots *snapshots);
void snapshot_take_begin(struct snapshots *snapshots, bool whole); // false: as is best
uint32_t
snapshot_take_slice(struct snapshots *snapshots); // reads the next one, and returns its length
void snapshot_take_finish(struct snapshots *snapshots); // the last write
uint32_t snapshot_take_step(struct snapshots *snapshots, bool busy);
uint64_t snapshot_take_wake_ns(const struct snapshots *snapshots);
void snapshot_take_written(struct snapshots *snapshots, struct store_request *request);

uint32_t snapshot_send_step(struct snapshots *snapshots);
uint64_t snapshot_send_wake_ns(const struct snapshots *snapshots);
void snapshot_send_read(struct snapshots *snapshots, struct store_request *request);
void snapshot_send_report(struct snapshots *snapshots, const struct wire_snapshot_reply *reply,
                          uint16_t peer);
void snapshot_send_end(struct snapshots *snapshots); // all transfers
// Has any follower received a part of what it is being sent?
bool snapshot_send_has_progress(const struct snapshots *snapshots);
// Does a follower with a full disk need a shorter snapshot than the newest one?
bool snapshot_send_needs_whole(const struct snapshots *snapshots);
// The index of the oldest snapshot that is being sent, or else of the newest one.
uint64_t snapshot_send_oldest(const struct snapshots *snapshots);

void snapshot_receive_chunk(struct snapshots *snapshots, const struct wire_snapshot *chunk,
                            uint16_t peer);
void snapshot_receive_step(struct snapshots *snapshots);
uint64_t snapshot_receive_wake_ns(const struct snapshots *snapshots);
void snapshot_receive_written(struct snapshots *snapshots, struct store_request *request);

void snapshot_restore_begin(struct snapshots *snapshots);
uint32_t snapshot_restore_step(struct snapshots *snapshots);
uint64_t snapshot_restore_wake_ns(const struct snapshots *snapshots);
void snapshot_restore_read(struct snapshots *snapshots, struct store_request *request);

void snapshot_pace_begin(struct snapshots *snapshots); // a snapshot begins
// True: if snapshot and log go on at their rates, commands will have to wait.
bool snapshot_lags(const struct snapshots *snapshots);

void snapshot_backup_read(struct snapshots *snapshots, struct store_request *request);
bool snapshot_backup_runs(const struct snapshots *snapshots);

// What each file should have reserved for a state of this size, which packs to `packed_bytes`.
uint64_t snapshot_space_wanted(const struct snapshot_space *space, uint64_t state_bytes,
                               uint64_t packed_bytes);
void snapshot_space_measure(struct snapshots *snapshots); // how well the state packs
// Before a part of a snapshot begins: adds the limits of the reserved space to its rules.
void snapshot_space_plan_part(struct snapshots *snapshots, struct machine_merging *rules);
void snapshot_space_part_stored(struct snapshot_space *space, enum store_part part, uint64_t bytes);

// For the thread that reserves.
void snapshot_trim_tend(struct snapshots *snapshots, struct store *store, uint64_t state_bytes);
uint32_t snapshot_trim_step(struct snapshots *snapshots); // while there is no job
// Call this before a job that writes begins. False: the files are being trimmed, so it must wait.
bool snapshot_trim_make_way(struct snapshots *snapshots);

// checkpoint.c
void checkpoint_hash_slice(struct snapshots *snapshots, const void *bytes,
                           uint32_t length); // 0: the end
bool checkpoint_holds_up_entries(const struct snapshots *snapshots);
bool checkpoint_stream_stays(const struct snapshots *snapshots);
uint64_t checkpoint_stream_id(const struct snapshots *snapshots); // the same on all nodes

void snapshot_scrub_begin(struct snapshots *snapshots);
void snapshot_scrubbed(struct snapshots *snapshots, struct store_request *request);

// Sender and receiver end a transfer after this time without progress.
#define SNAPSHOT_GIVE_UP_NS (5 * SECOND_NS)

#endif
