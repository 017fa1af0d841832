// Finds the newest events in the history by the hash of their names.
//
// A question that arrives late has many events to look at, and few of them concern it. If thousands
// of questions each read them all, their answers are late too, and the watchers never catch up. With
// this index, they skip the events of other names.
//
// Events are numbered in the order in which they are added. A ring has a link for each of the newest
// ones, and the links of a bucket form a chain from new to old. Offsets are those of
// machine/journal.h.
#ifndef CONCLAVE_WATCH_INDEX_H
#define CONCLAVE_WATCH_INDEX_H

#include <stddef.h>
#include <stdint.h>

#define WATCH_INDEX_EVENTS_PER_BUCKET 4u

struct watch_link {
    uint64_t end;      // offset after the event
    uint64_t previous; // number of the previous event in its bucket
};

struct watch_index {
    struct watch_link *links;
    uint64_t *heads;         // number of the newest event in each bucket
    uint64_t mask;           // links - 1
    uint64_t oldest, newest; // the index knows the events after `oldest`, up to `newest`
};

// `buckets` is a power of two. Takes zeroed memory from *memory, and moves *memory behind it.
size_t watch_index_bytes(uint32_t buckets);
void watch_index_create(struct watch_index *index, uint32_t buckets, uint8_t **memory);

// Forgets all events. The next one that is added is the first at or after `offset`.
void watch_index_restart(struct watch_index *index, uint64_t offset);
// Adds the event between watch_index_end() and `end`.
void watch_index_add(struct watch_index *index, uint32_t bucket, uint64_t end);
uint64_t watch_index_end(const struct watch_index *index);

// Returns where a reader at `offset` can continue without missing an event of this bucket. The last
// event of the index is never skipped. Subtracts the links that it follows from *steps. If these are
// not enough, or the index does not reach back to `offset`, it returns `offset`.
uint64_t watch_index_skip(const struct watch_index *index, uint32_t bucket, uint64_t offset,
                          uint32_t *steps);

#endif
