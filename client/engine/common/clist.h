// Circular lists, for the links that every request or lock passes through. They take a third of
// the instructions of list.h, because no end of the list is a special case. In return, the head
// must be initialized, it has no count, and a link does not know its list.
#ifndef CONCLAVE_CLIENT_CLIST_H
#define CONCLAVE_CLIENT_CLIST_H

#include <stddef.h>
#include <stdint.h>

struct clist {          // the head of a list, or a link. A zeroed link is in no list
    struct clist *next; // of the head: the first link
    struct clist *previous;
};

struct clist_walk {
    const struct clist *head;
    struct clist *link, *next;
};
static inline struct clist_walk clist_walk(const struct clist *head) {
    return (struct clist_walk){.head = head, .next = head->next};
}
static inline bool clist_step(struct clist_walk *walk) {
    walk->link = walk->next;
    walk->next = walk->link->next;
    return walk->link != walk->head;
}

#define CLIST_OBJECT(link, type, field)                                                            \
    ((struct type *)(void *)((char *)(link)-offsetof(struct type, field)))
// NULL: the list is empty.
#define CLIST_FIRST(head, type, field)                                                             \
    (clist_is_empty(head) ? NULL : CLIST_OBJECT((head)->next, type, field))

// Visits the objects of a list. The body may remove the current object, but no other, and must not
// append to this list. The outer loop only declares a variable, so `break` ends both.
#define CLIST_EACH(type, object, list, field)                                                      \
    for (struct clist_walk walk = clist_walk(list); walk.head; walk.head = NULL)                   \
        for (struct type * object;                                                                 \
             clist_step(&walk) && (object = CLIST_OBJECT(walk.link, type, field), true);)

static inline void clist_init(struct clist *head) {
    head->next = head->previous = head;
}

static inline bool clist_is_empty(const struct clist *head) {
    return head->next == head;
}

static inline bool clist_is_linked(const struct clist *link) {
    return link->next != NULL;
}

// The link must be in no list. If `head` is itself a link, `link` is inserted before it.
static inline void clist_append(struct clist *head, struct clist *link) {
    struct clist *last = head->previous;
    link->next = head;
    last->next = link;
    link->previous = last;
    head->previous = link;
}

// The link must be in a list.
static inline void clist_unlink(struct clist *link) {
    struct clist *next = link->next, *previous = link->previous;
    previous->next = next;
    next->previous = previous;
    link->next = NULL;
}

// Does nothing if the link is in no list.
static inline void clist_remove(struct clist *link) {
    if (clist_is_linked(link)) clist_unlink(link);
}

// Moves the link from its present list to the end of this one.
static inline void clist_move(struct clist *head, struct clist *link) {
    clist_unlink(link);
    clist_append(head, link);
}

struct clist_table {
    struct clist *buckets;
    uint32_t mask; // the buckets' number is a power of two
};

// The bucket for objects with this hash. It may also contain objects with other hashes.
static inline struct clist *clist_bucket(const struct clist_table *table, uint32_t hash) {
    return &table->buckets[hash & table->mask];
}

// For ids, whose low bits may all be the same.
static inline uint32_t clist_hash(uint64_t id) {
    return (uint32_t)(id * 0x9e3779b97f4a7c15ull >> 40);
}

#endif
