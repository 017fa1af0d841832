// The stream of a snapshot. A change here is a change of the disk format: see
// docs/internals/storage-format.md.
#ifndef CONCLAVE_MACHINE_SNAPSHOT_FORMAT_H
#define CONCLAVE_MACHINE_SNAPSHOT_FORMAT_H

#include "containers/codec.h"
#include "machine/format/records.h"

// Each part of a snapshot is a stream of units. Each unit begins with a snapshot_mark.
//   head      SNAPSHOT_HEAD, then struct snapshot_stream_header
//   cluster   SNAPSHOT_CLUSTER, then struct machine_cluster; always from level 1 on, else never
//   link      SNAPSHOT_LINK, then struct snapshot_link; always in the encoded format, else never
//   members   SNAPSHOT_MEMBERS, then struct wire_members; if the cluster has them
//   closed    SNAPSHOT_CLOSED, then closed_until_ns; if that is not 0
//   revoked   SNAPSHOT_REVOKED and the number of records in the table of revocations; if that is not 0
//   former    SNAPSHOT_FORMER and machine_former_nodes(); if that is not 0
//   newest    SNAPSHOT_NEWEST, then struct machine_newest; always from FEATURE_COMMITS on, else never
//   writers   SNAPSHOT_WRITERS and its length, then struct machine_writers; if any wait
//   label     SNAPSHOT_LABEL, then MACHINE_LABEL_BYTES; only from a uniform machine
//   block     encoded format: SNAPSHOT_BLOCK and its length, then struct snapshot_block and records
//   object    older formats: table and slot, then the object
//   place     SNAPSHOT_PLACE, then a journal_place: from here on, no event is missing
//   event     SNAPSHOT_EVENT and its length, then an event of the journal
//   filler    SNAPSHOT_FILLER, without content. A read returns it if it has found nothing else
//   end       SNAPSHOT_END, then the hash of all units of this part before it
// Later levels and formats keep these lengths and the hash. In a new kind of unit, `slot` is the
// length of the content, a multiple of 8. So every release can check every stream
// (machine_survey_stream()).
#define SNAPSHOT_HEAD     0x434e434cu
#define SNAPSHOT_FILLER   0x20202020u
#define SNAPSHOT_END      0x21444e45u
#define SNAPSHOT_EVENT    0x544e5645u
#define SNAPSHOT_PLACE    0x43414c50u
#define SNAPSHOT_CLUSTER  0x54534c43u
#define SNAPSHOT_LINK     0x4b4e494cu
#define SNAPSHOT_BLOCK    0x4b434c42u
#define SNAPSHOT_MEMBERS  0x424d454du
#define SNAPSHOT_CLOSED   0x54554853u
#define SNAPSHOT_REVOKED  0x4b564552u
#define SNAPSHOT_FORMER   0x4d524f46u
#define SNAPSHOT_NEWEST   0x5357454eu
#define SNAPSHOT_LABEL    0x4c42414cu
#define SNAPSHOT_WRITERS  0x53525457u
#define SNAPSHOT_FORMAT_0 5u // at level 0
#define SNAPSHOT_FORMAT_1 6u // from level 1 on
#define SNAPSHOT_ENCODED  7u // from FEATURE_SNAPSHOT_PARTS on
#define SNAPSHOT_UNIT_MAX 16384u

// A stream above this level has its level a second time, in seen[0].reserved of the cluster. Its
// hash is that of the *masked* stream, in which `level` is this one. Releases 0.7.0 and 0.8.0 check
// that hash, and have served their backups masked.
#define SNAPSHOT_MASK_LEVEL 12u
static inline uint32_t snapshot_level_of(const struct machine_cluster *stored) {
    return max_u32(stored->level, stored->seen[0].reserved);
}

// Levels 13 and 14 store these numbers in `reserved` of the next entries of `seen`.
// Each number takes two entries, beginning at this index.
enum snapshot_spare { SPARE_PAUSED_MS = 1, SPARE_RESUMED_NS = 3, SPARE_PACKED = 5 };
#define SPARE_LOG_SIZE    7u // these two take only one entry each
#define SPARE_LAST_BACKUP 8u
static inline void snapshot_put_spare(struct machine_cluster *stored, enum snapshot_spare place,
                                      uint64_t number) {
    stored->seen[place].reserved = (uint32_t)number;
    stored->seen[place + 1].reserved = (uint32_t)(number >> 32);
}
// Returns the number, and leaves zeros in its place.
static inline uint64_t snapshot_take_spare(struct machine_cluster *stored,
                                           enum snapshot_spare place) {
    uint64_t number =
        (uint64_t)stored->seen[place + 1].reserved << 32 | stored->seen[place].reserved;
    snapshot_put_spare(stored, place, 0);
    return number;
}

// A snapshot contains this much of the journal's newest events, so that clients can continue their
// watches after a node has restarted. The amount is small, because each snapshot writes it to disk.
// Clients that are further behind continue at a node that did not restart.
#define SNAPSHOT_EVENTS_BYTES (256u << 10)

struct snapshot_mark { // the header of a unit
    uint32_t what;     // enum machine_table, or one of the above
    uint32_t slot;     // objects: slot; events and blocks: length in bytes
};

struct snapshot_stream_header { // the store has a header of its own in front of the stream
    uint32_t format;
    uint32_t tables;
    struct machine_head head;
    uint32_t counts[TABLES_FIRST]; // objects in each table
};
static_assert(sizeof(struct snapshot_stream_header) == 8 + 48 + 4 * TABLES_FIRST &&
                  sizeof(struct snapshot_stream_header) % 8 == 0,
              "no padding");

struct snapshot_link {     // how a part continues the earlier ones, see snapshot_plan.c
    uint64_t previous;     // applied index of the previous part; 0: this one is whole
    uint64_t weight;       // of all parts that are needed: the size of their content in memory
    uint64_t merge_weight; // of the parts since the last merge began
    uint32_t merging;      // 1: the next part continues a merge, at this table and group of slots
    uint32_t merge_table, merge_group;
    uint32_t principals; // objects in that table
};
static_assert(sizeof(struct snapshot_link) == 40, "no padding");

// Two encoded batches follow this struct (codec.h): for each record the distance of its slot from
// the previous one, as a word; and the records. Zeros pad the block to a multiple of 8 bytes.
//
// A block names its table and the size of its records, and a value of any length is a list of
// pieces. So new tables, new fields and larger values need no other format.
enum block_kind {
    BLOCK_OBJECTS, // if objects are larger than the records, the rest is zero
    BLOCK_FIELDS,  // the records replace some bytes of objects
    BLOCK_FREED,   // there are only slots
    BLOCK_KINDS
};
struct snapshot_block {
    uint16_t table;
    uint16_t kind;
    uint16_t offset, bytes; // of a record in its object
    uint32_t records;
    uint32_t slot; // the first distance counts from here
};
static_assert(sizeof(struct snapshot_block) == 16, "no padding");
#define BLOCK_RECORDS_MAX 128u
#define BLOCK_UNIT_MAX(records, bytes)                                                             \
    (sizeof(struct snapshot_mark) + sizeof(struct snapshot_block) +                                \
     ENCODED_BYTES_MAX(records, (bytes) + 8) + 7)

#endif
