// A store is what the requests of one commit (transaction) see: the mirror, and their own changes
// on top. The store makes a plan (store_plan.c) with a *guard*, or precondition, for each of their
// reads, and an action for each write. The mirror must not change while requests use it.
//
// The store's functions cannot fail. If something is not possible, they set `failure`, and the
// caller of the request undoes all that the request has done.
#ifndef CONCLAVE_GATEWAY_KEY_STORE_H
#define CONCLAVE_GATEWAY_KEY_STORE_H

#include "plan.h"
#include "upstream.h"

#define STORE_NAME_BYTES   (64 * KIB)
#define STORE_CHANGE_BYTES (8 * MIB) // of the values and messages of one commit

enum store_failure {
    STORE_GOOD,
    STORE_DENIED,
    STORE_NAME_TOO_LONG,
    STORE_VALUE_TOO_LARGE,
    STORE_TOO_MANY_CHANGES,
    // Only protocols set these.
    STORE_LOCK_DELAY,
    STORE_CLUSTER_FULL,
    STORE_NEEDS_COMMIT, // a script has asked for the revision of a key that does not exist yet
    STORE_OUT_OF_TIME,
    STORE_OUT_OF_MEMORY,
    STORE_REPLY_TOO_LONG,
    STORE_BUFFERS_FULL,
};

// The names of a store are those of the mirror, also for internal keys, and have a zero byte after
// them. This joins the parts to such a name. Free it with g_free().
struct bytes *store_make_name(struct bytes head, struct bytes middle, struct bytes tail);
static inline struct bytes *store_copy_name(const struct bytes *name) {
    return store_make_name(*name, (struct bytes){0}, (struct bytes){0});
}

static inline struct range range_of_name(struct bytes name) {
    return (struct range){name, {name.data, name.length + 1}};
}

struct content {  // of a key
    uint8_t type; // as `type_of` of struct store_forms gives it. 0 unless the key exists
    bool exists;
    bool is_guarded, was_deleted;    // the key was read, and was deleted at some time
    bool has_new_value, has_new_ttl; // a deletion sets both
    bool takes_over;                 // a change makes the key count for the store's identity
    bool is_companion;               // of another slot, which plans this one
    struct key_slot *companion;      // an internal key that gets this key's owner. NULL: none
    uint32_t flips;                  // how often the key was created or deleted
    uint32_t writes, value_writes;   // how often it was changed, and how often its value was
    uint32_t rank;                   // of its change in the plan, the lowest first. 0: none
    struct bytes value;              // after store_put_decoded(), only the length is known
    uint64_t ttl_ms, lease;          // the new TTL and lease. 0: none
    void *memory;                    // of a new value: a counted box of GLib
    void *decoded;                   // the value in the protocol's form, or NULL
};

static inline bool content_is_changed(const struct content *content) {
    return content->has_new_value || content->has_new_ttl;
}

struct key_slot { // one key that the commit reads or writes
    struct bytes *name;
    const struct version *base; // in the mirror. NULL: the key is not there
    struct content now;
    struct content before;        // `now` before the current request, if that has touched the slot
    bool is_touched, is_internal; // the current request has used the slot; clients can't see it
    struct { // what the current request has shown of the key to its client, who may cache it
        bool was;
        uint8_t database;
        uint32_t first, last; // now.writes at those times
    } shown;
};

struct store_forms { // for a protocol with several types of values, which it keeps decoded
    uint8_t (*type_of)(const struct version *version);
    uint8_t (*tag_of)(uint8_t type); // the tag that the cluster stores with such a value
    void (*acquire)(void *decoded);  // these two count references
    void (*release)(void *decoded);
    void (*keep)(void *decoded); // these two end a request: its changes stay, or are undone
    void (*undo)(void *decoded);
    void (*encode)(void *decoded, uint8_t *room); // writes the value's bytes to `room`
};

struct store_totals {
    uint32_t guards, actions; // of the plan, at most
    size_t bytes;
};

struct joining {        // merges the steps for neighbouring keys into ranges, if there are too many
    GArray *neighbours; // NULL: the steps fit without joining
    unsigned closeness; // the least shared prefix of joined neighbours, as store_plan.c rates it
};

struct store_range {
    struct range range;
    bool is_deleted; // or else the range was read
};

// A protocol may set the first two, and add the steps that it plans by itself to `totals`.
struct key_store {
    bool wants_barrier; // a reply depends on something that no guard covers
    bool is_of_gateway; // the identity must be a gateway's, or the nodes deny the plan
    enum store_failure failure;
    struct upstream *upstream;
    const struct store_forms *forms;           // NULL: values are untyped, and never decoded
    struct denial denial;                      // of STORE_DENIED
    struct store_totals totals, totals_before; // now, and before the current request
    GHashTable *by_name[2]; // keys, and internal keys. The second is NULL until there is one
    GPtrArray *slots;
    GPtrArray *touched;     // the slots of the current request
    GPtrArray *ranges;      // struct store_range
    guint ranges_before;    // their number before the current request
    bool has_deleted_range; // at some time
    uint32_t ranks;         // calls of store_rank()
    GPtrArray *garbage;     // replaced values
    struct joining joining;
};

void store_init(struct key_store *store, struct upstream *upstream,
                const struct store_forms *forms);
void store_clear(struct key_store *store);                            // the store may be all zeros
void store_fail(struct key_store *store, enum store_failure failure); // the first failure counts

// ---------------------------------------------------------------- for the caller of a request

// Each request ends with store_keep() or store_undo(). Before that, store_check() fails it if its
// changes do not fit a commit, or if it lacks the permission for a range.
void store_check(struct key_store *store);
// False: the request needs a commit of its own. A key that is deleted and created again must get a
// new fencing token, and others must be able to watch a key that exists only briefly.
bool store_can_share(const struct key_store *store);
bool store_was_unused(const struct key_store *store); // before the current request
void store_keep(struct key_store *store);
void store_undo(struct key_store *store);
// Undoes the changes of the current request, which goes on with its guards. The request must have
// used no range and no decoded value.
void store_undo_changes(struct key_store *store);

// ---------------------------------------------------------------- for requests

// These take ownership of the name. Look at the slot's content only after store_read(), or if
// another guard covers it.
struct key_slot *store_find(struct key_store *store, struct bytes *name);
struct key_slot *store_find_internal(struct key_store *store, struct bytes *name);
void store_read(struct key_store *store, struct key_slot *slot);
// Encodes the value first if the store has it decoded.
struct bytes store_value(const struct key_store *store, struct key_slot *slot);
// This name needs no zero byte after it, so it may point into the mirror.
bool store_may(const struct upstream *upstream, uint8_t permission, struct bytes name);
void store_require(struct key_store *store, uint8_t permission, struct bytes name);
void store_require_range(struct key_store *store, uint8_t permission, struct range range);

// This copies the value, and keeps the TTL or the lease. The former value stays valid until
// store_free_garbage().
void store_put(struct key_store *store, struct key_slot *slot, struct bytes value, uint8_t type);
// The same for a value that will have this length. False: the request has failed.
bool store_put_decoded(struct key_store *store, struct key_slot *slot, void *decoded, size_t length,
                       uint8_t type);
void store_set_ttl(struct key_store *store, struct key_slot *slot, uint64_t ttl_ms); // 0: none
void store_set_lease(struct key_store *store, struct key_slot *slot, uint64_t lease);
void store_delete(struct key_store *store, struct key_slot *slot);
// The slot's change comes after all that the store has so far, and so does its event. Without
// this, deletions come first.
void store_rank(struct key_store *store, struct key_slot *slot);
void store_free_garbage(struct key_store *store); // the values that store_put() has replaced

// For cleaning up after others. Unless another change takes the key over, the key stays with its
// owner and needs no quota, within the rules of WIRE_STEP_KEEP_OWNER. The key must have been read.
void store_amend(struct key_store *store, struct key_slot *slot, struct bytes value);
// The key gets a new revision and loses its TTL or lease. The cluster keeps its value.
void store_touch(struct key_store *store, struct key_slot *slot);
// Puts an empty internal key. With `is_of_gateway`, it counts for the quota of the owner of `of`,
// an internal key that the store must have changed. Otherwise it counts for the store's identity.
void store_put_companion(struct key_store *store, struct key_slot *slot, uint64_t ttl_ms,
                         struct key_slot *of);

void store_read_range(struct key_store *store, struct range range); // only adds a guard
void store_delete_range(struct key_store *store, struct range range);
bool store_range_is_deleted(const struct key_store *store, struct bytes name);

// ---------------------------------------------------------------- the commit (store_plan.c)

bool store_join(struct key_store *store); // merges steps to ranges. False: still too many
void store_plan(struct key_store *store, struct plan *plan); // the plan points into the store

#endif
