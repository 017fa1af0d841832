// The structures on disk. docs/internals/storage-format.md describes the files. All numbers are
// little-endian.
//
// A segment of the log is a sequence of batches. One write makes one batch durable. Batches start
// on 4 KiB boundaries:
//
//   +------------------+--------------------+--------------------+-----+------+
//   | wal_batch_header | wal_record + bytes | wal_record + bytes | ... | zero |
//   +------------------+--------------------+--------------------+-----+------+
//
// Batches are numbered across all segments, and each has the hash of the previous one. This chain
// reveals missing batches, writes to the wrong place, and old batches from an earlier use of a
// segment, even if their checksums are correct.
//
// `boot_count` counts the starts of the node. If recovery has cut off a batch, it can't come back:
// new batches have a higher boot count, so their hashes differ, and the old batch no longer fits
// the chain.
//
// A batch with WAL_RESET has no records. It follows the installation of a snapshot: everything
// before it no longer counts. If a power failure or damage removes that batch, the node writes it
// again before the next entry. So new entries never continue the replaced ones.
#ifndef CONCLAVE_WAL_FORMAT_H
#define CONCLAVE_WAL_FORMAT_H

#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#include "base.h"

#define WAL_MAGIC   0x4c415743u // "CWAL" as it lies in memory
#define WAL_VERSION 1
#define WAL_RESET   1u

struct wal_batch_header {
    uint32_t magic;
    uint16_t version;
    uint16_t node;
    uint64_t cluster;
    uint32_t group;
    uint32_t flags;
    uint64_t boot_count;
    uint64_t sequence; // number of this batch
    uint64_t durable;  // the newest batch that was known to be durable when this one was written
    uint64_t previous_hash; // of batch sequence - 1
    uint64_t first_index;   // of the first record; WAL_RESET: the snapshot's last index
    uint64_t term;          // of the last record, 0 in format 1; WAL_RESET: of that index
    uint64_t time_ns;       // WAL_RESET: of that index
    uint32_t entries;
    uint32_t bytes;      // of the records, without this header and the padding
    uint32_t body_crc;   // CRC32C of the records
    uint32_t header_crc; // CRC32C of this header with this field zero
};
static_assert(sizeof(struct wal_batch_header) == 96, "batch header is 96 bytes");
static_assert(offsetof(struct wal_batch_header, boot_count) == 24, "no padding");
static_assert(offsetof(struct wal_batch_header, entries) == 80, "no padding");

// The entry's bytes follow, padded to 8. Its index is first_index plus its position in the batch.
// An entry can be a pack of several commands: see command_pack.h.
struct wal_record {
    uint64_t term;
    uint64_t time_ns;
    uint16_t length;
    uint8_t type;
    uint8_t reserved8;
    uint32_t reserved;
};
static_assert(sizeof(struct wal_record) == 24, "record is 24 bytes");

static inline uint32_t wal_record_bytes(const struct wal_record *record) {
    return (uint32_t)sizeof *record + PADDED(record->length);
}

#define HARD_STATE_MAGIC      0x44524843u // "CHRD"
#define HARD_STATE_RECOVERING 1u          // entries or votes may be missing: the node does not vote
#define HARD_STATE_MEMORY     2u          // durability = memory: entries are not on disk
struct hard_state_block {                 // two copies, each in its own 4 KiB block
    uint32_t magic;
    uint16_t version;
    uint16_t node;
    uint64_t cluster;
    uint32_t group;
    uint32_t crc; // CRC32C of this struct with this field zero
    uint64_t sequence;
    uint64_t term;
    uint16_t vote;
    uint16_t flags;
    uint32_t reserved;
};
static_assert(sizeof(struct hard_state_block) == 48, "hard state is 48 bytes");

// Follows the hard state in the same sector. Programs of format 1 ignore it, and write zeros
// instead.
#define HARD_EXTENSION_MAGIC 0x58524843u // "CHRX"
#define HARD_EXTENSION_NODES 15u
#define HARD_SEED_NODE       1u // a new cluster starts with this node's state: see rebuild.c
#define HARD_UNFINISHED      2u // making that state is not finished: no node may start
struct hard_state_extension {
    uint32_t magic;
    uint16_t bytes; // of this struct. Later releases may add fields at the end
    enum store_condition condition;
    uint32_t crc;        // CRC32C of the hard state and this struct, with this field zero
    uint32_t promise_us; // the length of the last promise for reads by lease
    uint64_t disk_id;
    uint64_t cluster_uid;
    uint64_t floor_term; // the floor: how far a log that has lost its end once went
    uint64_t floor_index;
    uint64_t identity;      // disk_ops.identity at the last start; 0: not known
    uint32_t segment_bytes; // of the log; 0: there is no log on disk
    uint16_t segment_count;
    uint16_t node_count; // of the cluster, as in members_block
    uint16_t nodes[HARD_EXTENSION_NODES];
    uint16_t flags;
};
static_assert(sizeof(struct hard_state_extension) == 96, "extension is 96 bytes");
static_assert(offsetof(struct hard_state_extension, disk_id) == 16, "no padding");
static_assert(offsetof(struct hard_state_extension, nodes) == 64, "no padding");
#define HARD_STATE_SECTOR 512u

#define LOG_END_MAGIC  0x444e4543u // "CEND"
#define LOG_END_CLOSED 1u          // the node was stopped: nothing was written after this
// The node was stopped: nothing after this was acknowledged, and the next start writes a new hard
// state. Programs before format 14 ignore this flag.
#define LOG_END_FINAL 2u
struct log_end_block { // two copies, each in its own 4 KiB block, written in turn
    uint32_t magic;
    uint16_t version;
    uint16_t node;
    uint64_t cluster;
    uint32_t group;
    uint32_t crc;        // CRC32C of this struct with this field zero
    uint64_t number;     // the copy with the higher number counts
    uint64_t running;    // boot count when this was written
    uint64_t boot_count; // of the newest durable batch, like the next two
    uint64_t sequence;
    uint64_t hash;
    uint64_t term; // of the last entry in that batch or before it, or of a newer snapshot
    uint64_t index;
    uint64_t hard_state; // sequence of the newest durable hard state
    uint32_t flags;
    uint32_t snapshots; // sequence of the newest snapshot
};
static_assert(sizeof(struct log_end_block) == 96, "log end is 96 bytes");
static_assert(offsetof(struct log_end_block, number) == 24, "no padding");

#define MEMBERS_MAGIC 0x424d4d43u // "CMMB"
#define MEMBERS_NODES 15u
struct members_block { // two copies, each in its own 4 KiB block
    uint32_t magic;
    uint16_t version;
    uint16_t node;
    uint64_t cluster;
    uint32_t group;
    uint32_t crc; // CRC32C of this struct with this field zero
    uint16_t count;
    uint16_t nodes[MEMBERS_NODES]; // sorted
};
static_assert(sizeof(struct members_block) == 56, "members are 56 bytes");

#define SNAPSHOT_MAGIC 0x504e5343u // "CSNP"
// A snapshot file is a sequence of parts. Each has a block with its header, the content in chunks of
// 64 KiB and, from the next 4 KiB boundary on, a CRC32C for each chunk. The header is written last.
struct snapshot_file_header {
    uint32_t magic;
    uint16_t version;
    uint16_t node;
    uint64_t cluster;
    uint32_t group;
    uint32_t crc; // CRC32C of this struct with this field zero
    uint64_t sequence;
    uint64_t index;
    uint64_t term;
    uint64_t time_ns;
    uint64_t bytes;
    uint32_t chunks;
    uint32_t table_crc;
};
static_assert(sizeof(struct snapshot_file_header) == 72, "snapshot header is 72 bytes");

// A whole snapshot at the start of a file has only that header, as in format 1. All other parts have
// this one.
#define SNAPSHOT_VERSION_LINKED 2
struct snapshot_part_header {
    struct snapshot_file_header head;
    uint64_t previous; // hash of this struct in the part that was the newest before
    uint32_t earlier;  // the snapshot consists of so many previous parts, and this one
    uint32_t crc;      // CRC32C of this struct with this field zero
};
static_assert(sizeof(struct snapshot_part_header) == 88, "part header is 88 bytes");

#endif
