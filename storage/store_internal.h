// Internal to the store: its state, and the functions that its files share.
//
//   store.c          requests in and out         recovery.c       finds the log when a node starts
//   wal.c            appends to the log          wal_read.c       reads batches
//   hard_state.c     term and vote               evidence.c       torn tail or damage?
//   snapshot_file.c  snapshots                   log_end.c        how far the log has come
//   members.c        the nodes of the cluster    remnants.c       entries after the damage
//   survey.c         which files there are       condition.c      what the node may rely on
//   rebuild.c        conclave cluster recover    disk*.c          the device
//   snapshot_open.c  finds the newest snapshot   scrub.c          looks for damage meanwhile
//   wal_inspect.c    conclave wal inspect        invariants.c     checks the state, for tests
#ifndef CONCLAVE_STORE_INTERNAL_H
#define CONCLAVE_STORE_INTERNAL_H

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base.h"
#include "disk.h"
#include "store.h"
#include "wal_format.h"

#define WAL_SEGMENT_NAME   "wal-%02u.seg"
#define STORE_SEGMENTS_MAX 32u
// Log writes in flight. More than one only helps disks that overlap flushes.
#define STORE_IN_FLIGHT 8u
// Chunks of a snapshot, and so the size of the table of their checksums: 8 GiB in all parts.
#define STORE_CHUNKS_MAX 131072u
#define STORE_PARTS_MAX  1536u
// Recovery reads this much ahead. Reading 64 MiB takes 0.1 s this way, and 0.8 s block by block.
#define STORE_WINDOW_BYTES (1024u * 1024u)
#define STORE_GLANCE_BYTES (32u * 1024u) // the first read at a new place
#define STORE_DONE_MAX     64u
static_assert(STORE_WINDOW_BYTES >= STORE_BATCH_BYTES, "a batch fits the window");
static_assert(STORE_SEGMENTS_MAX <= 32, "sets of segments are 32-bit masks");

// File numbers for disk.h. The segments of the log have 0 to STORE_SEGMENTS_MAX - 1.
#define STORE_FILE_LOG_END 35u
#define STORE_FILE_HARD    36u
#define STORE_FILE_SNAP    DISK_FILE_GROWING // and the next one
#define STORE_FILE_MEMBERS DISK_FILE_STILL
static_assert(STORE_FILE_MEMBERS < DISK_FILES_MAX, "file numbers");
static_assert(STORE_SEGMENTS_MAX <= STORE_FILE_LOG_END, "file numbers");

// A disk operation returns its cookie when it is finished: the kind in the high byte, and a number.
enum { COOKIE_APPEND = 1, COOKIE_HARD, COOKIE_SNAPSHOT, COOKIE_READ, COOKIE_LOG_END, COOKIE_SCRUB };
#define COOKIE(kind, number) ((uint64_t)(kind) << 56 | (number))

// ---------------------------------------------------------------- the log

struct wal_position {
    uint32_t segment;
    uint64_t offset;
};

struct wal_segment {
    uint64_t first_sequence; // of its first batch; 0: unused
    uint64_t max_index; // highest entry that was not replaced; a snapshot of it frees the segment
};

struct wal_end { // the end of the log after a batch
    uint64_t boot_count, hash;
    uint64_t term, index; // of the last entry
};

struct wal_flight {                // a write on its way to the disk
    struct store_request *request; // NULL: a batch with WAL_RESET
    uint64_t sequence;
    struct wal_end end;
    uint32_t expected; // bytes
    bool landed;       // the disk has finished it
    int32_t result;
};

enum wal_reset { RESET_NONE, RESET_FOR_SNAPSHOT, RESET_FOR_APPEND };

struct wal {
    uint32_t current; // segment
    uint64_t offset;  // in the segment, for the next batch
    uint64_t boot_count;
    uint64_t sequence;              // of the next batch
    uint64_t last_hash;             // of the newest batch
    uint64_t last_index, last_term; // of the newest entry written
    uint64_t replacing;             // the newest batch that replaced entries
    uint64_t durable;               // the newest durable batch
    struct wal_end durable_end;
    struct wal_segment segments[STORE_SEGMENTS_MAX];
    struct wal_flight flights[STORE_IN_FLIGHT];
    uint64_t flight_first, flight_last; // ring, without modulo
    enum wal_reset resetting;           // why reset_block is on its way to the disk
    uint64_t differs_at; // the snapshot's last index, if the log may have another entry there

    // For store_replay().
    struct wal_position start;             // no needed entry is before this batch
    uint64_t replay_from, replay_to;       // batches with the entries that are needed
    uint64_t replay_entries, replay_bytes; // number and size of these entries
};

struct wal_shown {        // how far a set of batches proves that the log went (evidence.c)
    bool loss;            // acknowledged entries may be missing
    uint64_t boot_count;  // the highest
    uint64_t term, index; // of the highest entry
    struct {              // the newest batch
        uint64_t boot_count, sequence, hash;
        struct wal_position end;
    } newest;
};

struct wal_seen { // the valid batches at the start of a segment that recovery has read already
    uint64_t bytes;
    uint64_t sequence, durable; // the highest in their headers
    struct wal_shown shown;
};

// ---------------------------------------------------------------- snapshots

enum snapshot_step { STEP_IDLE, STEP_DATA, STEP_TABLE, STEP_HEADER, STEP_RESET };

struct snapshot_part {
    uint64_t offset; // of its header
    uint64_t bytes;  // of its content
    uint32_t file;   // 0 or 1
    uint32_t chunk;  // number of its first chunk in the stream
};

struct snapshot_chunk {
    uint64_t offset;
    uint32_t file;
    uint32_t stored, bytes; // on disk, and in the stream
    uint32_t crc;
};

struct snapshot_file {
    uint32_t part_count;                // 0: there is no snapshot
    struct snapshot_file_header header; // of the newest part
    uint64_t header_hash;
    uint32_t *table;                  // checksums of all chunks in the stream
    uint64_t highest_sequence;        // of all parts, including damaged ones
    uint64_t shown_term, shown_index; // of the newest header, even if its content is damaged
    struct store_request *read;       // one at a time
    struct snapshot_chunk read_chunk;

    // The next part.
    enum snapshot_step step;
    struct store_request *request;
    bool moving; // a write is on its way
    struct snapshot_part_header next;
    uint32_t next_file;
    uint64_t next_offset;
    uint64_t written;
    uint32_t *next_table;
    uint8_t *block; // STORE_BLOCK, for the header

    struct snapshot_part parts[STORE_PARTS_MAX]; // of the newest snapshot, oldest first
};

struct scrub {                     // a running search for damage on the disk (scrub.c)
    struct store_request *request; // NULL: no read is in flight
    uint64_t snapshot;             // header_hash of the snapshot at the last step
    uint64_t offset;               // in the stream
    struct snapshot_chunk chunk;
    bool in_log;
    bool gap; // batches that a start needs are missing
    struct wal_position place;
    uint64_t sequence, until; // the last good batch, and the last one of this pass
};

// ---------------------------------------------------------------- the store

struct store {
    struct store_options options;
    struct disk *disk;
    enum store_state state;
    int32_t failed_result; // of the first write that failed
    struct wal wal;
    struct snapshot_file snapshot;
    struct scrub scrub;

    // The hard state.
    uint64_t hard_sequence;           // of the newest
    uint64_t hard_durable;            // of the newest durable hard state
    uint8_t *hard_block;              // STORE_BLOCK
    struct hard_state_extension more; // written with each hard state
    struct store_request *hard_request;
    uint32_t hard_copies; // durable copies of the request
    bool hard_moving;     // a copy is on its way

    // log-end.
    struct {
        struct log_end_block mark; // the newest, perhaps still on its way
        uint8_t *block;            // STORE_BLOCK
        bool moving;               // a write is on its way
    } end;

    // What this start has found, before it wrote anything.
    struct {
        uint32_t hard_first; // the copy of the hard state that is written first
        bool hard_known;     // there is a valid copy
        bool hard_blank;     // no copy is valid, and at least one copy was never written
        bool hard_same;      // both copies are equal
        uint16_t hard_flags;
        uint64_t term;
        struct hard_state_extension more;   // zeros: written by format 1
        bool used;                          // a node has completed a start here before
        bool members_whole;                 // both copies of `members` are valid
        uint32_t bad_marks;                 // copies in log-end that are not valid
        int64_t sizes[DISK_FILES_MAX];      // -1: missing
        uint64_t segment_bytes;             // size of the segments when they were created
        uint64_t there[STORE_SEGMENTS_MAX]; // bytes of each segment that existed
        bool snapshot_lost;                 // the log may need a snapshot that is missing
        bool end_lost;                      // the end of the log is not known
        uint64_t identity;                  // disk_ops.identity; 0: not known
    } found;

    struct wal_shown shown; // by all batches on the disk, whether or not they belong to the log
    struct wal_seen seen[STORE_SEGMENTS_MAX];

    uint8_t *reset_block; // STORE_BLOCK, for the batch with WAL_RESET
    uint8_t *scan;        // STORE_BATCH_BYTES, for blocking reads and writes
    const uint8_t *batch; // the batch that was read last
    struct {              // read ahead
        uint8_t *bytes;   // STORE_WINDOW_BYTES
        uint32_t segment;
        uint64_t offset;
        uint64_t length; // 0: empty
    } window;

    struct store_request *done[STORE_DONE_MAX]; // ring
    uint32_t done_first, done_last;
    uint64_t landed; // finished disk operations
    uint64_t counters[STORE_COUNTERS];
};

#define STORE_COUNT(store, name, n) ((store)->counters[STORE_COUNT_##name] += (n))

static inline uint64_t store_padded(uint64_t bytes) {
    return ROUND_UP(bytes, STORE_BLOCK);
}
// Opens a file, or creates it with `bytes`. Blocks. 0, or -errno with a message in `error`.
int store_open_file(struct store *store, uint32_t file, const char *name, uint64_t bytes,
                    char *error);
uint32_t store_crc(const void *bytes, uint32_t length);
void store_finish(struct store *store, struct store_request *request, int32_t status);
void store_failed(struct store *store, int32_t result); // the result of the write that failed

// Is (boot count, sequence) later in the history of the log than the other pair? Sequences alone do
// not tell, because recovery can cut off batches, and their numbers are used again. The same
// comparison is right for (term, index).
static inline bool is_later(uint64_t boot_count, uint64_t sequence, uint64_t than_boot_count,
                            uint64_t than_sequence) {
    return boot_count > than_boot_count ||
           (boot_count == than_boot_count && sequence > than_sequence);
}

// wal.c. Here and below, a function that submits a write returns false if it must be retried.
void wal_init(struct store *store);
bool wal_append(struct store *store, struct store_request *request);
bool wal_append_reset(struct store *store, enum wal_reset reason);
void wal_landed(struct store *store, uint64_t flight, int32_t result);
void wal_replace(struct store *store, uint64_t first_index); // a batch that starts with this entry
uint64_t wal_room(const struct store *store);                // free bytes
uint64_t wal_reserve(const struct store *store);             // of these, for urgent appends
bool wal_segment_free(const struct store *store, uint32_t segment);

// wal_read.c. Is there a valid header, or a whole valid batch, of this node's log? Its bytes stay
// in store->batch until the next call.
bool wal_read_header(struct store *store, struct wal_position at, struct wal_batch_header *header);
bool wal_read_batch(struct store *store, struct wal_position at, struct wal_batch_header *header);
// The same checks for bytes in memory. The header must be valid before the body is checked.
bool wal_header_is_intact(const struct wal_batch_header *header);
bool wal_header_is_ours(const struct store *store, const struct wal_batch_header *header);
bool wal_records_fit(const struct wal_batch_header *header, const uint8_t *body);
bool wal_body_is_intact(const struct wal_batch_header *header, const uint8_t *body);
uint32_t wal_padded_bytes(const struct wal_batch_header *header);
uint64_t wal_batch_hash(const struct store *store, const struct wal_batch_header *header);
// Term of an entry in the batch that was read last; 0: the entry is not in this batch.
uint64_t wal_term_in_batch(const struct store *store, const struct wal_batch_header *header,
                           uint64_t index);
enum wal_loss {
    WAL_THERE,      // the next batch can be read, or there is none
    WAL_UNREADABLE, // the device can't read its place
    WAL_GONE,       // its place is missing, because the file is too short
};
// Can a durable batch after `end` have been lost? The next batch would have this sequence, and
// follow one with this hash.
enum wal_loss wal_loss_behind(struct store *store, struct wal_position end, uint64_t sequence,
                              uint64_t hash);
// Is the next batch there, but with changed bits?
bool wal_rotten_behind(struct store *store, struct wal_position end, uint64_t sequence,
                       uint64_t hash);

// recovery.c
void wal_recover(struct store *store, struct store_recovered *recovered);
int wal_replay(struct store *store, store_entry_fn fn, void *context);
// Moves from the batch that was read last, at *place, to the next one in the chain. False: there is
// none, and *header is not valid.
bool wal_next_batch(struct store *store, struct wal_position *place,
                    struct wal_batch_header *header);
// Calls fn for the entries of the batch that was read last. False: fn returned false.
bool wal_replay_batch(const struct store *store, const struct wal_batch_header *header,
                      store_entry_fn fn, void *context);

// evidence.c
// Notes the valid batch that was read last, so that evidence_of_loss() need not read it again.
void evidence_remember(struct store *store, struct wal_position place,
                       const struct wal_batch_header *header, uint64_t hash);
// Fills store->shown. Is something missing? EVIDENCE_NEAR is for a log that ends at a final mark.
enum evidence_scope {
    EVIDENCE_ALL,  // every block of every segment
    EVIDENCE_NEAR, // the blocks behind the log's end, and the next unread block of other segments
};
bool evidence_of_loss(struct store *store, enum evidence_scope scope);
void evidence_evaluate(struct store *store, struct store_recovered *recovered);

// log_end.c
int log_end_open(struct store *store, char *error);
// Is a copy missing that may have shown a longer log, or a newer hard state?
bool log_end_is_damaged(const struct store *store);
// Does the mark prove that no batch after its own was acknowledged? It does if the node was
// stopped, and no start has followed.
bool log_end_is_final(const struct store *store);
// A chain whose last batch is this one: does it reach the recorded end of the log?
bool log_end_fits(const struct store *store, uint64_t boot_count, uint64_t sequence);
// Did recovery cut the log before this batch, which follows a batch with this hash?
bool log_end_cuts(const struct store *store, uint64_t boot_count, uint64_t sequence, uint64_t hash);
// A chain whose last batch is this one, and that did not go through the recorded end: was it cut
// off?
bool log_end_passed(const struct store *store, uint64_t boot_count, uint64_t sequence);
// Blocks. At start, after hard_state_settle(): from now on, the log continues from here.
int log_end_settle(struct store *store, char *error);
void log_end_landed(struct store *store, int32_t result);

// survey.c
// Blocks until no write of an earlier process can land any more. Comes before any file is read.
int survey_await_writes(struct disk *disk, char *error);
int survey_files(struct store *store, char *error); // blocks, and creates nothing
// After the hard state was read: notes which files are missing, and checks the size and number of
// the segments against the options.
int survey_evaluate(struct store *store, struct store_recovered *recovered, char *error);

// rebuild.c
int rebuild_check(const struct store *store, struct store_recovered *recovered, char *error);

// members.c
int members_open(struct store *store, struct store_recovered *recovered, char *error);
int members_settle(struct store *store, char *error); // blocks. At start, as the last write
// Reads the file of any node. False: there is no valid copy.
bool members_read(struct disk *disk, uint8_t *block, struct members_block *members);

// hard_state.c
int hard_state_open(struct store *store, struct store_recovered *recovered, char *error);
// Reads the newest valid copy of any node; `block` has STORE_BLOCK bytes. False: there is none.
bool hard_state_read(struct disk *disk, uint8_t *block, struct hard_state_block *state,
                     struct hard_state_extension *more);
// Blocks. At start, records what was found, before anything overwrites the damage. The node must
// remember its condition over restarts, until a leader says that it has everything again.
int hard_state_settle(struct store *store, const struct store_recovered *recovered, char *error);
int hard_state_put(struct store *store, uint64_t term, uint16_t vote, uint16_t flags,
                   char *error); // blocks
bool hard_state_write(struct store *store, struct store_request *request);
void hard_state_move(struct store *store); // begins to write the next copy, if there is one
void hard_state_landed(struct store *store, int32_t result);

// condition.c
// Before the log is read: is the directory whole so far, with nothing left to repair?
bool condition_is_spotless(const struct store *store, const struct store_recovered *recovered);
void condition_evaluate(struct store *store, struct store_recovered *recovered);
// The condition that the next hard state records.
enum store_condition condition_after(const struct store *store, bool recovering);
// Sets recovered->trouble. Only the first call counts, because the rest follows from the first
// problem.
__attribute__((format(printf, 2, 3))) void condition_trouble(struct store_recovered *recovered,
                                                             const char *format, ...);

// snapshot_open.c
int snapshot_open(struct store *store, struct store_recovered *recovered, char *error);
// After log-end was read: reports if it knows of a newer part than the files have.
void snapshot_check_mark(struct store *store, struct store_recovered *recovered);

// snapshot_file.c
static inline uint32_t snapshot_chunk_bytes(uint64_t left) {
    return left < STORE_SNAPSHOT_BYTES ? (uint32_t)left : STORE_SNAPSHOT_BYTES;
}
static inline uint32_t snapshot_chunks(uint64_t bytes) {
    return (uint32_t)((bytes + STORE_SNAPSHOT_BYTES - 1) / STORE_SNAPSHOT_BYTES);
}
uint64_t snapshot_part_bytes(const struct snapshot_file_header *header); // in its file
uint64_t snapshot_part_end(const struct snapshot_part *part);            // likewise
// Where the last part in this file ends that the newest snapshot needs. 0: there is none.
uint64_t snapshot_needed_end(const struct snapshot_file *s, uint32_t file);
struct store_extent snapshot_extent(const struct snapshot_file *s);
uint64_t snapshot_stream_bytes(const struct snapshot_file *s);
uint64_t snapshot_header_hash(const struct snapshot_part_header *header); // never 0
// Sets the version, the owner and the checksums.
void snapshot_seal(const struct store *store, struct snapshot_part_header *header);
// The snapshot now consists of its newest `keep` parts and this one, whose checksums are in next_table.
void snapshot_add_part(struct snapshot_file *s, const struct snapshot_part_header *header,
                       uint32_t file, uint64_t offset, uint32_t keep);
bool snapshot_write(struct store *store, struct store_request *request);
bool snapshot_read(struct store *store, struct store_request *request);
void snapshot_landed(struct store *store, int32_t result, int32_t expected);
void snapshot_reset_landed(struct store *store, int32_t status);
void snapshot_read_landed(struct store *store, int32_t result);
bool snapshot_move(struct store *store); // begins the next write. False: there is none, or no room
// False: no chunk of the stream begins at this offset.
bool snapshot_locate(const struct snapshot_file *s, uint64_t offset, struct snapshot_chunk *chunk);

// ---- scrub.c
bool scrub_read(struct store *store, struct store_request *request);
void scrub_landed(struct store *store, int32_t result);

#endif
