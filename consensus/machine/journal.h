// The newest events, for watches. The machine adds them to a ring while it applies entries. They
// are stored as they are sent: struct wire_happened, then name and value.
//
// The *place* of an event is the number of its log entry (the revision), and its own number within
// that revision. It is the same on all nodes. So a client can continue a watch at any node. The
// journal is not part of the replicated state, and its size can differ between nodes. From the
// journal's *floor* on, no event is missing.
//
// The ring consists of blocks. Each block begins with the first place that it can contain, which is
// the place after the last event of the previous block. An event is never split between two blocks.
// If the ring is full, the oldest block is removed as a whole. So a search can compare the first
// places of the blocks, and the floor is the place of the oldest block.
//
// One entry can have more events than the ring holds, and no reader can take them that fast. So a
// journal may have an *overflow*: a second ring, to which the oldest blocks move instead of being
// removed. It is used only while the journal has such a large entry, and by as much as the entry
// has beyond half of the ring. Otherwise its memory is not touched.
//
// A reader remembers an offset. Offsets count all bytes that were ever written, so they only rise,
// and are never 0. Events at offsets below `first` have been removed.
#ifndef CONCLAVE_MACHINE_JOURNAL_H
#define CONCLAVE_MACHINE_JOURNAL_H

#include <stddef.h>
#include <stdint.h>

#include "base.h"
#include "conclave_ops.h"

// A block has room for about 50 events of locks, or for 3 of the largest events. A search reads at
// most one block.
#define JOURNAL_BLOCK_BYTES 4096u
#define JOURNAL_BYTES_MIN   (16u * JOURNAL_BLOCK_BYTES)
#define JOURNAL_EVENT_MAX   PADDED(40u + WIRE_NAME_MAX + WIRE_VALUE_MAX)

struct journal_place {
    uint64_t revision;
    uint64_t number;
};

struct journal {
    uint8_t *bytes;
    uint64_t mask;             // capacity - 1
    uint64_t first;            // offset of the oldest block
    uint64_t last;             // offset after the newest event
    struct journal_place next; // place after the newest event
    uint64_t in_ring;          // blocks before this offset are in the overflow
    struct journal_overflow {
        uint8_t *bytes;
        uint64_t capacity;        // 0: there is none
        uint64_t allowed, end;    // so much may be in use while `first` is before `end`
        uint64_t revision, since; // of the newest entry that has begun a block, and where it did
    } overflow;
    // May be NULL. Called before a block begins, so before the oldest one is removed. That is in the
    // middle of an entry: the function may read the journal, and nothing else of the machine.
    void (*before_block)(void *context);
    void *context;
};

// `bytes` is a power of two, and at least JOURNAL_BYTES_MIN. The caller keeps the memory, which
// must be aligned to 8.
void journal_create(struct journal *journal, void *memory, size_t bytes);
void journal_set_overflow(struct journal *journal, void *memory, size_t bytes); // likewise
// Removes all events, and sets the floor to `from`. All earlier offsets are then below `first`.
void journal_clear(struct journal *journal, struct journal_place from);

static inline bool journal_before(struct journal_place a, struct journal_place b) {
    return a.revision < b.revision || (a.revision == b.revision && a.number < b.number);
}

// From this place on, no event is missing.
struct journal_place journal_floor(const struct journal *journal);

// Adds an event. Revisions must not fall. The caller sets what, space, lease and token, and copies
// name and value after the struct. All other fields and the padding are set.
struct wire_happened *journal_add(struct journal *journal, uint64_t revision, uint32_t name_length,
                                  uint32_t value_length);

// The newest event, whose name and value have these lengths.
struct wire_happened *journal_last(struct journal *journal, uint32_t name_length,
                                   uint32_t value_length);

// The offset of about the newest `bytes` of the journal, or of all events if there are fewer. From
// *from on, no event is missing after that offset.
uint64_t journal_newest(const struct journal *journal, uint64_t bytes, struct journal_place *from);
// Offset of the first event at or after `place`, which must not be before the floor.
uint64_t journal_seek(const struct journal *journal, struct journal_place place);
// The next event at or after *offset, which must not be below journal->first. Moves *offset behind
// it. NULL: there is none yet.
const struct wire_happened *journal_next(const struct journal *journal, uint64_t *offset);

static inline uint32_t journal_event_bytes(uint32_t name_length, uint32_t value_length) {
    return PADDED((uint32_t)sizeof(struct wire_happened) + name_length + value_length);
}

#endif
