// Everything that a node does with snapshots.
//
//   snapshot.c          which job may run, and which entries leave the log
//   snapshot_take.c     writes the next part of this node's snapshot
//   snapshot_send.c     sends the newest snapshot to followers (thesis 5.3), with chunk_window.c
//   snapshot_receive.c  receives and installs the leader's
//   snapshot_restore.c  rebuilds the state machine from it
//
// A node has one job at a time, and a new one begins only when there is none. Sending is no job,
// because it only reads.
#ifndef CONCLAVE_NODE_SNAPSHOT_H
#define CONCLAVE_NODE_SNAPSHOT_H

#include "base.h"
#include "chunk_window.h"
#include "packet.h"
#include "persist/persist.h"
#include "store.h"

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

struct consensus_snapshots {
    enum snapshot_job job;
    uint32_t message_count;
    struct snapshot_id newest; // durable: taken or received
    bool needs_whole;          // the next part can't continue the newest snapshot
    bool unreadable;           // the disk can't read the newest snapshot, so another one is needed
    uint32_t sending;          // raft_peer_bit() of the followers that are getting a snapshot
    struct snapshot_receiver receiver;
    struct snapshot_restorer restorer;
    struct {                          // of this round. They are handled after raft_step()
        const struct wire_head *head; // WIRE_SNAPSHOT or WIRE_SNAPSHOT_REPLY
        uint16_t peer;
    } messages[SNAPSHOT_MESSAGES_MAX];
    struct snapshot_taker taker;
    struct snapshot_senders senders;
};

struct stage_consensus;

// ---- for the rest of the stage, in the order of a round

void consensus_snapshot_completed(void *context, struct store_request *request);
void consensus_keep_chunk(struct stage_consensus *stage, const struct wire_head *head,
                          uint16_t peer);
void consensus_snapshot_stepped(struct stage_consensus *stage); // after raft_step()
// `busy`: this round has had other work.
uint32_t consensus_snapshot_step(struct stage_consensus *stage, bool busy);
uint64_t consensus_snapshot_wake_ns(const struct stage_consensus *stage);
// True: the log is so full, on disk or in memory, that it needs a snapshot. Or a backup or the scrub does.
bool consensus_needs_snapshot(const struct stage_consensus *stage);
struct writer_rules consensus_log_rules(const struct stage_consensus *stage);

// ---- for the files above. *_wake_ns() is when *_step() next has something to do

bool snapshot_stream_stays(const struct stage_consensus *stage); // readable, and not being replaced
bool snapshot_may_send(const struct stage_consensus *stage);
// Submits a request with request->bytes of this snapshot.
void snapshot_submit(struct stage_consensus *stage, struct store_request *request,
                     const struct snapshot_id *id, uint64_t offset, bool final);
void snapshot_set_newest(struct stage_consensus *stage, const struct store_request *final);

void snapshot_take_begin(struct stage_consensus *stage);
uint32_t snapshot_take_step(struct stage_consensus *stage, bool busy);
uint64_t snapshot_take_wake_ns(const struct stage_consensus *stage);
void snapshot_take_written(struct stage_consensus *stage, struct store_request *request);

uint32_t snapshot_send_step(struct stage_consensus *stage);
uint64_t snapshot_send_wake_ns(const struct stage_consensus *stage);
void snapshot_send_read(struct stage_consensus *stage, struct store_request *request);
void snapshot_send_report(struct stage_consensus *stage, const struct wire_snapshot_reply *reply,
                          uint16_t peer);
void snapshot_send_end(struct stage_consensus *stage); // all transfers
// Has any follower received a part of what it is being sent?
bool snapshot_send_has_progress(const struct stage_consensus *stage);
// The index of the oldest snapshot that is being sent, or else of the newest one.
uint64_t snapshot_send_oldest(const struct stage_consensus *stage);

void snapshot_receive_chunk(struct stage_consensus *stage, const struct wire_snapshot *chunk,
                            uint16_t peer);
void snapshot_receive_step(struct stage_consensus *stage);
uint64_t snapshot_receive_wake_ns(const struct stage_consensus *stage);
void snapshot_receive_written(struct stage_consensus *stage, struct store_request *request);

void snapshot_restore_begin(struct stage_consensus *stage);
uint32_t snapshot_restore_step(struct stage_consensus *stage);
uint64_t snapshot_restore_wake_ns(const struct stage_consensus *stage);
void snapshot_restore_read(struct stage_consensus *stage, struct store_request *request);

// Sender and receiver end a transfer after this time without progress.
#define SNAPSHOT_GIVE_UP_NS (5 * SECOND_NS)

#endif
