// The store: everything that a node keeps on disk.
//
//   wal-NN.seg      the log: files of fixed size, used in a ring
//   hard-state      term and vote, in two copies
//   snapshot-a, -b  the parts of the newest snapshot
//   log-end         how far the log has come, so that a start notices if its end is missing
//   members         this node, its cluster, and the cluster's nodes
//   lock            locked while a node runs, so that no two nodes use the same directory
//
// Calls: store_open(), store_replay(), store_remnants() and store_snapshot_load() block, and run
// at start. After that, one thread owns the store, and nothing blocks. That thread gives requests
// to the store with store_submit() and gets them back from store_poll() with their status. Appends
// come back in the order in which they were submitted.
//
// Failed writes: after a failed write, nobody knows what is on the disk, and a second attempt may
// succeed without writing anything ("Can Applications Recover from fsync Failures?", ATC 2020). So
// the store never tries again. It changes to STORE_FAILED, all later requests fail, and the node
// must stop. The exceptions are snapshots that fail before their header is written, or for lack of
// space: they are abandoned, and the store goes on. All other files get their full size at the
// first start. An operation that the kernel has only put off has not failed (disk_job.c).
//
// Recovery: a start reads the log up to its end. If the last write was interrupted, it was never
// acknowledged, and is cut off (a torn tail). If there is evidence that more had been written, or
// if the device can't read the next batch, acknowledged entries may be missing (damage). The log is
// then cut as well, and `condition` and `floor` tell what the node may have forgotten, so that it
// does not vote as if it had everything ("Protocol-Aware Recovery for Consensus-Based Storage",
// FAST 2018).
#ifndef CONCLAVE_STORE_H
#define CONCLAVE_STORE_H

#include <stddef.h>
#include <stdint.h>

#include "node_counters.def"
#include "raft/raft.h"

#define STORE_BLOCK       4096u          // every write starts and ends on this boundary
#define STORE_BATCH_BYTES (256u * 1024u) // one append is at most this much in one write
// Part of the log that only `urgent` appends may use, in addition to what store_options.log_bytes
// needs: 64 appends of one block.
#define STORE_RESERVE_BYTES  (256u * 1024u)
#define STORE_SNAPSHOT_BYTES (64u * 1024u) // snapshots are read and written in chunks of this size
#define STORE_ERROR_BYTES    256u

struct disk; // disk.h

// Gets the content of the snapshot while store_open() checks it, so that it is read only once. If
// the snapshot is damaged, the loader gets an older one, or there is none (store_recovered).
struct store_loader {
    void (*begin)(void *context);
    void (*on_bytes)(void *context, const void *bytes, uint32_t length);
    void (*end)(void *context); // optional: the snapshot was intact. The store reads the log next
    void *context;
};

// A bit in `group`: the directory is one of the Byzantine mode. Every file has it, so earlier releases refuse them all.
#define STORE_GROUP_BFT 0x8000u
#define STORE_GROUP_AT  16u // the offset of `group` in each file

struct store_options {
    struct disk *disk;
    uint64_t cluster;
    uint32_t group; // wire_group_encode()
    uint16_t node;
    // The nodes that a new directory records, including this one. A later start with other nodes
    // fails, unless `nodes_may_differ`.
    uint16_t node_count;
    uint16_t nodes[RAFT_NODES_MAX];
    bool nodes_may_differ;
    bool memory;            // durability = memory: no log on disk, and no appends
    uint32_t segment_bytes; // multiple of STORE_BLOCK, at least 4 * STORE_BATCH_BYTES
    uint32_t segment_count; // at least 3
    // Size of the log in memory (raft_options). In the worst case, all of it has to be written
    // before a snapshot frees a segment. So a part of the segments, at most half, is reserved for
    // that.
    uint32_t log_bytes;
    uint32_t log_entries;       // 0: no limit
    bool log_may_grow;          // if the log on disk does not fit: see store_recovered.sizes
    uint64_t random;            // seed for the disk id of a new directory
    bool rebuild;               // allows store_rebuild_begin()
    struct store_loader loader; // optional
};

// What a start concludes about the data directory. With any condition but STORE_WHOLE, the node
// starts as `recovering` (raft_options). The condition survives restarts, until a hard state with
// `recovering` false has been written.
enum store_condition : uint16_t {
    STORE_BLANK, // never used for a vote or an acknowledgement: a new or an emptied directory
    STORE_WHOLE, // has its term and vote. If the log was cut, there is a floor
    STORE_MOVED, // the files may be out of date: they are a copy, or log-end is damaged
    STORE_LOST,  // the directory was used, but the vote or the end of the log is missing
};
#define STORE_TROUBLE_BYTES 200u

struct store_extent { // of the newest snapshot
    uint64_t end;     // of its last part, in that part's file
    bool in_one_file; // so the other one is free
};

struct store_recovered {
    enum store_condition condition;
    bool existed; // the directory was used before
    bool damaged; // STORE_LOST or a floor: the vote or acknowledged entries may be missing
    bool copied;  // STORE_MOVED, and not because this start has found log-end damaged
    uint64_t term;
    uint16_t vote;
    // If the log ends before the highest entry that is known to have existed: that entry. The node
    // votes only for nodes that have it. 0: none. The floor survives restarts, until a hard state
    // without it has been written.
    uint64_t floor_term, floor_index;
    uint32_t promise_us; // the longest promise not to vote. From the hard state, like the next two
    uint64_t cluster_uid;
    bool seed_node;   // a new cluster starts with this node's state
    uint64_t disk_id; // random; stays the same from the first start on
    bool unfinished;  // store_rebuild_begin() was called, but not store_rebuild_end()
    // For the operator: which file is missing or damaged, and what the node does about it. Empty:
    // all files are in order.
    char trouble[STORE_TROUBLE_BYTES];
    uint16_t node_count; // the nodes that the directory has recorded
    uint16_t nodes[RAFT_NODES_MAX];
    char other_nodes[STORE_ERROR_BYTES]; // if they differ: the error that was not reported
    uint64_t snapshot_index;             // 0: none
    uint64_t snapshot_term;
    uint64_t snapshot_time_ns;
    uint64_t snapshot_bytes;
    struct store_extent snapshot_extent;
    uint64_t entries;    // in the log, including those that were truncated later
    uint64_t torn_bytes; // of an interrupted write, cut off
    // The sizes in the options, or larger ones if the files were written with larger ones.
    struct store_sizes {
        uint32_t segment_bytes, log_bytes, log_entries;
    } sizes;
};

enum store_state { STORE_RUNNING = 0, STORE_FAILED };

enum store_request_type {
    STORE_APPEND = 1,
    STORE_HARD_STATE,
    // Whole chunks of a part, in order, from offset 0. The `final` request may be shorter, and makes
    // the part count. -EFBIG: there are too many parts or bytes. Write a whole snapshot instead.
    STORE_SNAPSHOT_WRITE,
    // A chunk of the stream: all parts of the newest snapshot, each but the last filled up to whole
    // chunks with zeros. Only WHOLE and MERGE_END parts change what is already in the stream.
    STORE_SNAPSHOT_READ,
    // Checks the next bytes of the snapshot or the log. -EBADMSG: a start could not read it all.
    STORE_SCRUB,
};

enum store_part {
    STORE_PART_WHOLE,       // needs no earlier part
    STORE_PART_DELTA,       // needs all parts of the newest snapshot
    STORE_PART_MERGE_BEGIN, // the same
    STORE_PART_MERGE_END,   // needs only the parts from the last MERGE_BEGIN or WHOLE on
};

struct store_request {
    enum store_request_type type;
    int32_t status; // result: 0 or -errno, usually -ENOSPC or -EIO
    // Buffer aligned to STORE_BLOCK: STORE_BATCH_BYTES, or one chunk if it is not registered.
    uint8_t *data;
    uint32_t bytes; // used
    union {
        struct {
            uint32_t entries;
            uint64_t last_index;
            uint64_t last_term;
            uint64_t epoch; // from raft_unpersisted(). The store ignores it
            // Only this append makes a snapshot possible, which can free the log: after a restart,
            // old entries are committed only with an entry of the new term. It may use the reserve.
            bool urgent;
        } append;
        struct {         // results
            bool in_log; // otherwise in the snapshot
            bool done;   // the next request begins another pass
        } scrub;
        struct raft_hard_state hard_state;
        struct {
            uint64_t index; // the last entry that the snapshot includes
            uint64_t term;
            uint64_t time_ns;
            uint64_t offset;
            uint64_t total;             // result of a final write: bytes in the stream
            struct store_extent extent; // likewise
            enum store_part part;
            bool final;
            bool refused;  // result of a write: the disk gave an error, and is not just full
            bool install;  // received from the leader: the log starts anew after `index`
            uint16_t peer; // the store ignores it
        } snapshot;
    };
    uint64_t submitted_ns; // for the caller's latency counters. The store ignores it
};

struct store;

size_t store_bytes(const struct store_options *options);
// Waits for the writes of earlier processes, and opens or creates all files. Logs its progress
// if that takes long. 0, or -errno with a message in `error` that says what happened and what to do.
int store_open(void *memory, const struct store_options *options, struct store **store,
               struct store_recovered *recovered, char error[STORE_ERROR_BYTES]);
void store_close(struct store *store);

// Calls fn for all entries in the order in which they were written, as raft_restore_entry() needs
// them: an entry replaces the one with the same index and all later ones. fn returns false to stop.
// 0 or -errno.
//
// Entries come back if the batch that replaced them is missing, even if the snapshot contradicts them.
// The floor does not depend on which entries come back: it is the highest entry that the disk shows.
typedef bool (*store_entry_fn)(void *context, uint64_t index, const struct raft_entry *entry);
int store_replay(struct store *store, store_entry_fn fn, void *context);
struct store_remnant {
    uint64_t index;
    uint64_t prev_term; // of the entry that it followed; 0: not known
    uint64_t written;   // higher for entries that were written later
    struct raft_entry entry;
};
// Calls fn for every entry after the snapshot that can be read, whether or not it belongs to the log: in
// no particular order, and perhaps several times. Call it before the first append, which may overwrite
// those behind damage. The data is valid during the call.
typedef void (*store_remnant_fn)(void *context, const struct store_remnant *remnant);
void store_remnants(struct store *store, store_remnant_fn fn, void *context);
// Reads the newest snapshot. Returns the number of bytes, 0 at the end, or -errno (-EBADMSG: wrong
// checksum).
int32_t store_snapshot_load(struct store *store, uint64_t offset, void *buffer, uint32_t capacity);

// Fill an append. Any thread may do that. False: the batch is full.
void store_batch_reset(struct store_request *request);
bool store_batch_add(struct store_request *request, uint64_t index, const struct raft_entry *entry);

// Registers the buffers of the requests with io_uring. Call it once, before the first submit.
int store_register_buffers(struct store *store, struct store_request **requests, uint32_t count);

// False: the queue is full, or the log is full until a snapshot frees a segment. Try again later
// with the same request.
bool store_submit(struct store *store, struct store_request *request);
// Continues work that has begun. Returns up to `max` finished requests.
uint32_t store_poll(struct store *store, struct store_request **done, uint32_t max);
// Is there work for store_poll(), even without a finished disk operation?
bool store_busy(const struct store *store);
// store_mark() writes to `log-end` how far the log has come. A mark is due if something was written
// since the last one. Nothing waits for this write. False: the queue is full.
bool store_mark_due(const struct store *store);
bool store_mark(struct store *store);
// True: the log has begun another file. Until the next mark, nothing would show if that file lost
// all its content.
bool store_mark_urgent(const struct store *store);
// A blocking store_mark(), for when the node stops. It saves the next start from searching all
// segments for evidence. Afterwards, the store accepts no requests, and no append succeeds.
void store_rest(struct store *store);
uint64_t store_landed(const struct store *store); // finished disk operations
enum store_state store_state(const struct store *store);
int32_t store_error(const struct store *store); // the errno of its first failure. 0: it runs
// For tests, on the thread that owns the store: what is wrong with its state, or NULL.
const char *store_check(const struct store *store);
bool store_wal_full(const struct store *store);
// The part of the log's segments in use, 0 to 100. Snapshots free all segments but the current one.
// While only that one is in use, the result is 0, so that nobody takes snapshots in vain.
uint32_t store_wal_used_percent(const struct store *store);

// Allocates this much space for each of the two snapshot files. Blocks, but any one thread may call it
// at any time. False: the disk is too full. If the file system can't do it, nothing happens.
bool store_reserve(struct store *store, uint64_t bytes);
// The space that the larger snapshot file occupies, with what is reserved. For the same thread.
uint64_t store_occupied(struct store *store);
// Cuts each snapshot file that occupies more than `most` down to `least`, or to the parts of the newest
// snapshot. Such a file loses its reserved space. Blocks. The same thread may call it while no snapshot is
// being written. False: these parts reach beyond `most`, which a whole snapshot would change.
bool store_trim(struct store *store, uint64_t least, uint64_t most);

// ---------------------------------------------------------------- conclave cluster recover

// These functions make the directory of one node the start of a new cluster, when most of the
// old cluster's directories are lost.
struct store_owner { // what store_open() needs to know about an existing directory
    uint64_t cluster;
    uint32_t group;
    uint16_t node;
    uint16_t node_count; // 0: not known
    uint16_t nodes[RAFT_NODES_MAX];
    bool memory;
    uint32_t segment_bytes, segment_count;
};
// False: the directory has never been used.
bool store_read_owner(struct disk *disk, struct store_owner *owner);
// The caller replaces the state between the two calls, with a snapshot that has `install` set.
// During that time, no node can start from this directory. If power fails, repeat everything. Both
// calls block, and no request may be pending. After the second one, the store accepts no requests.
// 0, or -errno with a message in `error`.
int store_rebuild_begin(struct store *store, uint64_t cluster_uid, const uint16_t *nodes,
                        uint16_t count, char error[STORE_ERROR_BYTES]);
int store_rebuild_end(struct store *store, uint64_t term, char error[STORE_ERROR_BYTES]);

// ---------------------------------------------------------------- conclave wal inspect

struct store_batch {
    uint64_t offset, bytes; // in the file
    bool intact;            // otherwise the fields below are 0
    bool reset;             // a snapshot up to first_index has replaced the log
    uint16_t node;
    uint32_t entries;
    uint64_t cluster, sequence, first_index;
};
// Finds the batch after *batch, which is zero at first, in the content of a segment. False: there is none.
bool store_next_batch(const uint8_t *file, uint64_t bytes, struct store_batch *batch);
void store_batch_entries(const uint8_t *file, const struct store_batch *batch, store_entry_fn fn,
                         void *context);

enum store_counter { STORE_COUNTER_ROWS(COUNTER_SYMBOL) STORE_COUNTERS };
uint64_t store_counter(const struct store *store, enum store_counter counter);
const char *store_counter_name(enum store_counter counter);

#endif
