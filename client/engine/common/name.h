// The names of locks, elections and keys.
#ifndef CONCLAVE_CLIENT_COMMON_NAME_H
#define CONCLAVE_CLIENT_COMMON_NAME_H

#include <stdbool.h>
#include <string.h>

#include "conclave_ops.h"
#include "list.h"

struct engine_name {
    uint8_t space; // enum wire_space
    uint8_t length;
    char text[WIRE_NAME_MAX];
};

static inline bool text_equal(const char *a, uint32_t a_length, const char *b, uint32_t b_length) {
    return a_length == b_length && memcmp(a, b, a_length) == 0;
}
// Eight bytes at a time: each acquire and release hashes its name several times.
static inline uint64_t text_hash(const char *text, uint32_t length) {
    uint64_t hash = length, word = 0;
    if (length < sizeof word) {
        for (uint32_t i = 0; i < length; i++) word = word << 8 | (uint8_t)text[i];
    } else {
        for (uint32_t at = 0; at + sizeof word < length; at += sizeof word) {
            memcpy(&word, text + at, sizeof word);
            hash = hash_mix(hash ^ word);
        }
        memcpy(&word, text + length - sizeof word, sizeof word); // may overlap the one before
    }
    return hash_mix(hash ^ word);
}
static inline bool name_is(const struct engine_name *name, uint8_t space, const char *text,
                           uint32_t length) {
    return name->space == space && text_equal(name->text, name->length, text, length);
}
static inline bool name_equal(const struct engine_name *a, const struct engine_name *b) {
    return name_is(a, b->space, b->text, b->length);
}
static inline void name_set(struct engine_name *name, uint8_t space, const char *text,
                            uint32_t length) {
    name->space = space;
    name->length = (uint8_t)length;
    if (length) memcpy(name->text, text, length); // a watch of all names has no text
}

struct wanted_lock { // one of several locks
    struct wire_wanted head;
    struct engine_name name;
};
// Reads the lock at *at and moves *at behind it. False: there are no more.
static inline bool wanted_next(const void *list, uint32_t length, uint32_t *at,
                               struct wanted_lock *lock) {
    const uint8_t *bytes = list;
    if (*at + sizeof lock->head > length) return false;
    memcpy(&lock->head, bytes + *at, sizeof lock->head);
    uint32_t end = *at + (uint32_t)sizeof lock->head + lock->head.name_length;
    if (end > length || lock->head.name_length == 0) return false;
    name_set(&lock->name, WIRE_SPACE_LOCK, (const char *)bytes + *at + sizeof lock->head,
             lock->head.name_length);
    *at = end;
    return true;
}

#endif
