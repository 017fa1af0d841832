// The *subjects* of watches: the names and prefixes that clients have asked about lately. For each,
// the node knows since which place in the history no event has concerned it.
//
// So a watch needs only its own events from the history. However many other events the history has
// dropped, a question from that place or a later one has missed nothing. A subject outlasts its
// questions, because a watch asks the nodes in turn, and datagrams get lost.
//
// A subject has only the hash of its name. Names with the same hash share it, and the events of
// each then count for all. That can end a watch early, but hides no event.
#ifndef CONCLAVE_WATCH_SUBJECTS_H
#define CONCLAVE_WATCH_SUBJECTS_H

#include "containers/index.h"
#include "machine/journal.h"

// After the last wait for it, unless another subject needs the room.
#define WATCH_SUBJECT_NS (60 * SECOND_NS)

struct watch_subject {
    uint64_t hash;
    struct journal_place quiet; // no event from here on that was compared has concerned it
    uint64_t until_ns;
    uint32_t questions;
    uint32_t older, newer; // in the ring of those without questions. `newer` also links free slots
    uint8_t mode;
    uint8_t length;
};

struct watch_subjects {
    struct watch_subject *slots; // from 1. Slot 0 is the head of the ring
    struct index index;
    uint32_t capacity, used, free, count;
    uint32_t in_space[WIRE_SPACES];
    uint32_t of_length[2][WIRE_NAME_MAX + 1]; // whole names, and prefixes
};

// Enough for `capacity` questions. Takes zeroed memory from *memory, and moves *memory behind it.
size_t watch_subjects_bytes(uint32_t capacity);
void watch_subjects_create(struct watch_subjects *subjects, uint32_t capacity, uint8_t **memory);

// The slot of the subject of a question that waits until `until_ns`. `compared` is the place of the
// next event that the caller will compare.
uint32_t watch_subjects_take(struct watch_subjects *subjects, const struct wire_request *question,
                             struct journal_place compared, uint64_t until_ns);
void watch_subjects_release(struct watch_subjects *subjects, uint32_t slot); // its question is gone
// Forgets one subject whose time is over. False: there is none.
bool watch_subjects_expire(struct watch_subjects *subjects, uint64_t now_ns);

// Notes the event in the subjects that it concerns, lists their slots, and returns their number.
// Call this for each event, in order. The newest one may be repeated.
#define WATCH_SUBJECTS_OF_EVENT (WIRE_NAME_MAX + 2u)
uint32_t watch_subjects_compare(struct watch_subjects *subjects, const struct wire_happened *event,
                                uint32_t slots[WATCH_SUBJECTS_OF_EVENT]);

// FNV-1a. It takes one byte after the other, so one pass over a name gives the hashes of all its
// prefixes.
static inline uint64_t watch_hash_more(uint64_t hash, uint8_t byte) {
    return (hash ^ byte) * 0x100000001b3ull;
}
static inline uint64_t watch_hash(uint8_t space, const uint8_t *name, uint32_t length) {
    uint64_t hash = 0xcbf29ce484222325ull ^ space;
    for (uint32_t i = 0; i < length; i++) hash = watch_hash_more(hash, name[i]);
    return hash;
}

#endif
