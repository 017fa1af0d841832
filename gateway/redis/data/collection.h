// A hash, list, set or sorted set is one value with the tag NAMES_TAG_COLLECTION. Each change writes all of it.
//
// The value is the type's name, and then each string as a blank, its length, a colon and its bytes. Hashes and sorted
// sets have two strings for each item. So people can read it: `hash 5:owner 1:7`, `zset 3:ann 3:2.5`. Sorted sets are in
// the order of scores and members, the others in that of insertion. All gateways and releases must agree on this.
#ifndef CONCLAVE_GATEWAY_REDIS_COLLECTION_H
#define CONCLAVE_GATEWAY_REDIS_COLLECTION_H

#include "run.h"

extern const char *const type_names[TYPES];

enum value_type type_of(struct bytes value, bool is_collection);
enum value_type slot_type(const struct slot *slot);

struct item {
    struct bytes name;  // the field, element or member
    struct bytes value; // of a field, or the score as text
    double score;
    bool is_removed;
};

struct
    collection { // for one command. Its items point into the key's value and the command's arguments
    struct run *run;
    struct slot *slot;
    enum value_type type;
    struct item *items; // with room for one more for each argument
    size_t length;      // with those that are removed
    size_t removed;
    bool is_changed;

    // Only collection.c uses these.
    unsigned searches;
    GHashTable *index;
    GStringChunk *texts;
};

void collection_clear(struct collection *collection);
#define SCOPED_COLLECTION(name)                                                                    \
    __attribute__((cleanup(collection_clear))) struct collection name = {0}

// A missing key is empty. False: it has replied that the key has another type.
bool collection_open(struct collection *collection, struct run *run, struct bytes key,
                     enum value_type type);
// Writes it if it has changed. An empty one is deleted.
void collection_save(struct collection *collection);

struct item *collection_find(struct collection *collection,
                             struct bytes name); // NULL: there is none
struct item *collection_add(struct collection *collection, struct bytes name); // at the end
// Makes room for items of a list, which the caller fills in.
struct item *collection_insert(struct collection *collection, size_t at, size_t count);
void collection_set(struct collection *collection, struct item *item,
                    struct bytes value); // copies the value
void collection_remove(struct collection *collection, struct item *item);
void collection_remove_span(struct collection *collection, struct span span);

// Commands that several types share. The key is the first argument.
void collection_reply_length(struct run *run, enum value_type type);
void collection_reply_presence(struct run *run, enum value_type type); // of the second argument
void collection_remove_names(struct run *run, enum value_type type);   // all further arguments

#endif
