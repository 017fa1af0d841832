// The names of locks, elections and keys: hashing, comparing and copying them.
#ifndef CONCLAVE_CLIENT_COMMON_NAME_H
#define CONCLAVE_CLIENT_COMMON_NAME_H

#include <string.h>

#include "conclave_ops.h"
#include "list.h"

struct engine_name {
    uint32_t hash; // of the text
    enum wire_space space;
    uint8_t length;
    char text[WIRE_NAME_MAX];
};

struct name_view { // an engine_name that points to its text
    const char *text;
    uint32_t length;
    uint32_t hash;
    uint8_t space;
};

// With LTO, gcc would leave some calls of these functions in those that are FLATTENED.
#define TEXT_INLINE __attribute__((always_inline)) static inline

TEXT_INLINE uint64_t text_word(const char *text) {
    uint64_t word;
    memcpy(&word, text, sizeof word);
    return word;
}
TEXT_INLINE bool text_equal(const char *a, uint32_t a_length, const char *b, uint32_t b_length) {
    if (a_length != b_length) return false;
    if (a_length < 16 || a_length > 32) return memcmp(a, b, a_length) == 0;
    return memcmp(a, b, 16) == 0 &&
           memcmp(a + a_length - 16, b + a_length - 16, 16) == 0; // no call
}
// Hashes sixteen bytes at a time. The last sixteen may overlap those before them.
TEXT_INLINE uint32_t text_hash(const char *text, uint32_t length) {
    uint64_t hash = length, first = 0, last = 0;
    uint32_t at = 0;
    for (; at + 16 < length; at += 16)
        hash = hash_pair(hash ^ text_word(text + at), text_word(text + at + 8));
    if (length >= 8) {
        first = text_word(text + (length < 16 ? 0 : length - 16));
        last = text_word(text + length - 8);
    } else {
        for (; at < length; at++) last = last << 8 | (uint8_t)text[at];
    }
    return (uint32_t)hash_pair(hash ^ first, last);
}
// Like memcpy(), whose call costs more than the copy of a short text. `from` may be NULL if the
// text is empty.
TEXT_INLINE void text_copy(char *to, const char *from, size_t length) {
    if (length >= 16 && length <= 32) {
        memcpy(to, from, 16);
        memcpy(to + length - 16, from + length - 16, 16);
    } else if (length >= 8 && length < 16) {
        memcpy(to, from, 8);
        memcpy(to + length - 8, from + length - 8, 8);
    } else if (length > 0) {
        memcpy(to, from, length);
    }
}

static inline bool name_fits(const void *name, size_t length) { // the name may be empty
    return length <= WIRE_NAME_MAX && (name || length == 0);
}
static inline struct name_view name_view(uint8_t space, const char *text, uint32_t length) {
    return (struct name_view){text, length, text_hash(text, length), space};
}
static inline struct name_view name_view_of(const struct engine_name *name) {
    return (struct name_view){name->text, name->length, name->hash, name->space};
}
static inline bool name_is(const struct engine_name *name, struct name_view view) {
    return name->hash == view.hash && name->space == view.space &&
           text_equal(name->text, name->length, view.text, view.length);
}
static inline bool name_equal(const struct engine_name *a, const struct engine_name *b) {
    return name_is(a, name_view_of(b));
}
static inline void name_store(struct engine_name *name, struct name_view view) {
    name->hash = view.hash;
    name->space = view.space;
    name->length = (uint8_t)view.length;
    text_copy(name->text, view.text, view.length);
}
static inline void name_set(struct engine_name *name, uint8_t space, const char *text,
                            uint32_t length) {
    name_store(name, name_view(space, text, length));
}

// ---- ranges of names. conclave/keys.h describes their ends
static inline size_t range_prefix_end(const void *prefix, size_t length, char *end) {
    const uint8_t *bytes = prefix;
    while (length > 0 && bytes[length - 1] == UINT8_MAX) length--;
    if (length == 0) return 0;
    memmove(end, bytes, length);
    end[length - 1] = (char)(bytes[length - 1] + 1);
    return length;
}

// Writes the end of the range that has only this name: at most length + 1 bytes.
static inline size_t range_name_end(const void *name, size_t length, char *end) {
    if (length == WIRE_NAME_MAX) return range_prefix_end(name, length, end);
    memmove(end, name, length);
    end[length] = 0;
    return length + 1;
}

// Below, at or above 0 as `a` comes before `b`, equals it, or comes after it.
static inline int range_order(const void *a, size_t a_length, const void *b, size_t b_length) {
    size_t shorter = a_length < b_length ? a_length : b_length;
    int order = shorter > 0 ? memcmp(a, b, shorter) : 0;
    return order != 0 ? order : (a_length > b_length) - (a_length < b_length);
}

// ---- lists of locks
struct wanted_lock { // one of the locks that an acquire takes together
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
