// The lists that clients are reading (lists.h). They are not replicated, and no entry depends on
// them. Only apply/list*.c change them.
#ifndef CONCLAVE_MACHINE_LIST_STATE_H
#define CONCLAVE_MACHINE_LIST_STATE_H

#include "lists.h"
#include "machine/format/records.h"

// The parts that a client may ask for, and some more.
#define LIST_OWN_PARTS (WIRE_LIST_PARTS_AHEAD + 64u)

struct list_bound {
    uint8_t length;
    uint8_t bytes[WIRE_NAME_MAX];
};

struct open_list {
    uint64_t id; // 0: this place is free
    uint64_t nonce, revision;
    uint64_t time_ns, used_ns; // cluster time of its beginning, and of its last request
    uint64_t length;           // of the stream so far
    uint64_t total;            // as in wire_list_head
    uint32_t stamp;            // of its client
    // The parts from `first_part` on, each in a block. Blocks are numbered from 1.
    uint32_t first_part, first_block, last_block, blocks;
    // What is not in the stream yet: so many records, between the bounds or from `slot` on.
    uint32_t left, slot;
    enum wire_listing listing;
    uint8_t flags; // WIRE_LISTING_*
    bool more;
    bool is_copying;            // some records are not in the stream yet
    bool is_delivered;          // the last part has been sent
    struct list_bound from, to; // claims: `from` is the prefix
};

struct list_table {
    uint16_t copying[TABLES]; // how many lists still lack records of each table
    void (*save)(struct machine *m, enum machine_table table, uint32_t slot); // while any does
    struct machine *machine;                                                  // for reads
    uint64_t work;

    struct open_list *all;
    uint32_t capacity, high;

    uint8_t (*blocks)[WIRE_LIST_PART_BYTES];
    uint32_t *next_block; // in its list, or among the free ones
    uint32_t block_count, blocks_high, free_block;
    uint32_t own_blocks;    // that each list may have: LIST_OWN_PARTS, or fewer with small tables
    uint32_t shared_blocks; // that all lists but the oldest may have together, beyond their own

    // By slot: the revision of the last change for which a list has saved the record.
    uint64_t *claim_changes, *lease_changes;
    bool has_changes;
};

#endif
