// How a command uses a hash, list, set or sorted set: it opens the key, works on its items
// (items.h), and saves it. The store keeps the items for the next command.
#ifndef CONCLAVE_GATEWAY_REDIS_COLLECTION_H
#define CONCLAVE_GATEWAY_REDIS_COLLECTION_H

#include "run.h"

struct collection {
    struct run *run;
    struct key_slot *slot;
    struct items *items; // NULL: the collection is not open
    uint64_t changes;    // of the items, when the collection was opened
};

void collection_clear(struct collection *collection);
#define SCOPED_COLLECTION(name)                                                                    \
    __attribute__((cleanup(collection_clear))) struct collection name = {0}

// A missing key is empty. False: the key has another type, and the reply says so.
bool collection_open(struct collection *collection, struct run *run, struct bytes key,
                     enum value_type type);
bool collection_open_slot(struct collection *collection, struct run *run, struct key_slot *slot,
                          enum value_type type); // likewise, for a slot that was read
// Writes the collection if it has changed. An empty collection is deleted.
void collection_save(struct collection *collection);
void collection_write(struct collection *collection); // likewise, in any case

static inline size_t collection_length(const struct collection *collection) {
    return collection->items != NULL ? items_length(collection->items) : 0;
}

void collection_remove_span(struct collection *collection, struct span span);
size_t collection_random_position(const struct items *items); // the items must not be empty

// An array of items. With their values or scores, these are pairs in RESP 3.
void collection_reply_head(struct reply *reply, size_t count, bool with_values);
void collection_reply_item(struct reply *reply, struct items *items, size_t at, bool with_value);

#endif
