// Doubly linked lists, and hash tables made of them. The links are fields of the listed objects, so
// nothing is allocated. A zeroed list is empty, and a zeroed link is in no list.
#ifndef CONCLAVE_CLIENT_LIST_H
#define CONCLAVE_CLIENT_LIST_H

#include <stddef.h>
#include <stdint.h>

#include "base.h"

struct list_link {
    struct list *list; // NULL: in none
    struct list_link *next;
    struct list_link *previous;
};

struct list {
    struct list_link *first;
    struct list_link *last;
    uint32_t count;
};

// Visits the objects of a list. The body may remove the current object, but no other.
#define EACH(type, object, list, field)                                                            \
    for (struct type *object = OBJECT_OF((list)->first, type, field), *following;                  \
         object && (following = OBJECT_OF(object->field.next, type, field), 1);                    \
         object = following)

// Does nothing if the link is in no list.
static inline void list_remove(struct list_link *link) {
    struct list *list = link->list;
    if (!list) return;
    *(link->previous ? &link->previous->next : &list->first) = link->next;
    *(link->next ? &link->next->previous : &list->last) = link->previous;
    list->count--;
    link->list = NULL;
}

// Moves the link from the list that it is in, if any, to the place before `next`. NULL: to the end.
static inline void list_insert(struct list *list, struct list_link *link, struct list_link *next) {
    list_remove(link);
    struct list_link *previous = next ? next->previous : list->last;
    *link = (struct list_link){.list = list, .next = next, .previous = previous};
    *(previous ? &previous->next : &list->first) = link;
    *(next ? &next->previous : &list->last) = link;
    list->count++;
}

static inline void list_append(struct list *list, struct list_link *link) {
    list_insert(list, link, NULL);
}

// Removes the first link, which must exist.
static inline void list_shift(struct list *list) {
    struct list_link *link = list->first, *next = link->next;
    list->first = next;
    if (next)
        next->previous = NULL;
    else
        list->last = NULL;
    list->count--;
    link->list = NULL;
}

// Removes the last link and returns it. NULL: the list is empty.
static inline struct list_link *list_pop(struct list *list) {
    struct list_link *link = list->last;
    if (link) list_remove(link);
    return link;
}

struct hash_table {
    struct list *buckets;
    uint32_t size; // at least 1
};

// Lets every bit of the number affect the low and the high half of the result.
static inline uint64_t hash_mix(uint64_t number) {
    __uint128_t product = (__uint128_t)number * 0xd6e8feb86659fd93ull;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

// The same for two numbers.
static inline uint64_t hash_pair(uint64_t a, uint64_t b) {
    __uint128_t product = (__uint128_t)(a ^ 0xd6e8feb86659fd93ull) * (b ^ 0x9e3779b97f4a7c15ull);
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

// The list for objects with this key. It may also contain objects with other keys.
static inline struct list *hash_bucket(const struct hash_table *table, uint64_t key) {
    uint64_t hash = key * 0x9e3779b97f4a7c15ull >> 32;
    return &table->buckets[hash * table->size >> 32];
}

#endif
