// A store is what the commands of one commit see: the mirror, and their own changes on top of it. It remembers what
// they have read and written, and makes a plan of that. The mirror must not change while commands use it.
//
// Its functions cannot fail. If something is not possible, they set `failure`, and the caller of the command undoes
// all that it has done.
#ifndef CONCLAVE_GATEWAY_REDIS_STORE_H
#define CONCLAVE_GATEWAY_REDIS_STORE_H

#include "commit/plan.h"
#include "commit/upstream.h"
#include "items.h"
#include "mirror/names.h"

#define STORE_NAME_BYTES   (64 * KIB)
#define STORE_CHANGE_BYTES (8 * MIB) // of the values and messages of one commit

enum store_failure {
    STORE_GOOD,
    STORE_DENIED,
    STORE_NAME_TOO_LONG,
    STORE_VALUE_TOO_LARGE,
    STORE_TOO_MANY_CHANGES,
    STORE_LOCK_DELAY,
    STORE_NEEDS_COMMIT, // a script has asked for the revision of a key that does not exist yet
    STORE_OUT_OF_TIME,
    STORE_OUT_OF_MEMORY,
    STORE_REPLY_TOO_LONG,
    STORE_BUFFERS_FULL,
};

// Names from layout.h have a zero byte after them.
static inline struct range range_of_name(struct bytes name) {
    return (struct range){name, {name.data, name.length + 1}};
}

struct content {          // of a key
    enum value_type type; // TYPE_NONE unless it exists
    bool exists;
    bool is_guarded, was_deleted;
    bool has_new_value, has_new_ttl; // a deletion sets both
    uint32_t flips;                  // how often the key was created or deleted
    uint32_t writes, value_writes;   // how often it was changed, and how often its value was
    struct bytes value;              // after store_put_items(), only the length is known
    uint64_t ttl_ms;                 // the new one. 0: none
    void *memory;                    // of a new value: a counted box of GLib
    struct items *items;             // NULL: it is no collection, or has not been decoded
};

static inline bool content_is_changed(const struct content *content) {
    return content->has_new_value || content->has_new_ttl;
}

struct redis_slot {
    struct bytes *name;
    const struct version *base; // in the mirror. NULL: the key is not there
    struct content now;
    struct content before; // the current command, if that has touched it
    bool is_touched;
    struct { // what the current command has shown of it to its client, who may cache that
        bool was;
        uint8_t database;
        uint32_t first, last; // now.writes at those times
    } shown;
};

struct store_totals {
    uint32_t guards, actions; // of the plan, at most
    size_t bytes;
};

struct joining {        // see steps.c
    GArray *neighbours; // NULL: the steps fit without it
    unsigned closeness; // from which neighbours are joined
};

// Only store.c, listing.c and steps.c change it, apart from its first two fields and `unknown`.
struct redis_store {
    bool wants_barrier; // a reply depends on something that no guard covers
    enum store_failure failure;
    struct upstream *upstream;
    struct denial denial;  // of STORE_DENIED
    struct bytes *unknown; // the first unknown command that the current one has called, or NULL
    struct store_totals totals;
    GHashTable *by_name;
    GPtrArray *slots;
    GPtrArray *touched;     // the slots of the current command
    GPtrArray *messages;    // packed, as in message.h
    GPtrArray *ranges;      // struct store_range
    bool has_deleted_range; // at some time
    GPtrArray *garbage;     // replaced values
    struct store_totals totals_before;
    guint messages_before, ranges_before;
    struct joining joining;
};

struct store_range {
    struct range range;
    bool is_deleted; // or else it was read
};

void store_init(struct redis_store *store, struct upstream *upstream);
void store_clear(struct redis_store *store);
void store_fail(struct redis_store *store, enum store_failure failure); // the first one counts

// ---------------------------------------------------------------- for the caller of a command

// Each command, with all that it calls, ends with store_keep() or store_undo(). Before that, store_check() may fail it.
void store_check(struct redis_store *store);
// False: the command needs a commit of its own. A key that is deleted and created again must get a new fencing token,
// and others must be able to watch a key that exists only briefly.
bool store_can_share(const struct redis_store *store);
bool store_was_unused(const struct redis_store *store); // before the current command
void store_keep(struct redis_store *store);
void store_undo(struct redis_store *store);

// ---------------------------------------------------------------- for commands

// For long loops. False: the command has failed, or fails now because its script has no time left.
bool store_may_go_on(struct redis_store *store);

// It takes the name, which is from layout.h. Look at the slot's content only after store_read().
struct redis_slot *store_find(struct redis_store *store, struct bytes *name);
bool store_is_collection(const struct version *version);
void store_read(struct redis_store *store, struct redis_slot *slot);
void store_show(struct redis_slot *slot, uint8_t database);
// After store_read(), for a collection. It is decoded only once. NULL: it is malformed, or the
// command has failed.
struct items *store_items(struct redis_store *store, struct redis_slot *slot);
struct bytes store_value(struct redis_slot *slot); // encodes a collection if that is necessary
bool store_may(const struct upstream *upstream, uint8_t permission,
               struct bytes name); // from layout.h
void store_require(struct redis_store *store, uint8_t permission, struct bytes name);
void store_require_range(struct redis_store *store, uint8_t permission, struct range range);
// After store_read(). -1: the key has no TTL, or does not exist.
int64_t store_ttl_ms(const struct redis_store *store, const struct redis_slot *slot);
// After store_read(), for a key that exists: its fencing token. 0: that will be the revision of this commit.
uint64_t store_token(const struct redis_slot *slot);
// False: the cluster is too old. A key that one commit deletes and creates again would keep its token.
bool store_has_tokens(const struct redis_store *store);

// This copies the value, and keeps the TTL. The former value stays valid until store_sweep().
void store_put(struct redis_store *store, struct redis_slot *slot, struct bytes value,
               enum value_type type);
// Call this after each change of store_items(), or with new ones. They are encoded for the plan.
void store_put_items(struct redis_store *store, struct redis_slot *slot, struct items *items);
void store_set_ttl(struct redis_store *store, struct redis_slot *slot, uint64_t ttl_ms); // 0: none
void store_delete(struct redis_store *store, struct redis_slot *slot);
void store_publish(struct redis_store *store, struct bytes channel, struct bytes text);
void store_sweep(struct redis_store *store);

// ---------------------------------------------------------------- the commit (steps.c)

uint32_t store_steps_max(const struct redis_store *store); // that the cluster accepts at present
bool store_join(
    struct redis_store *store); // for store_check(). False: the steps are still too many
void store_plan(struct redis_store *store, struct plan *plan); // it points into the store

// ---------------------------------------------------------------- ranges (listing.c)

#define STORE_SLICE_KEYS 8192 // which take about a millisecond

struct store_walk {
    bool (*visit)(void *context, struct bytes name, enum value_type type); // false: stop before it
    void *context;
    uint64_t revision; // of the mirror
    int64_t work;      // that is left. Each key takes 1, even a deleted one
    size_t name_work;  // and this much for each 256 bytes of its name
    struct bytes next; // the name before which it has stopped
};
// Visits the keys in the order of their names, apart from those that may not be read. False: it
// has stopped.
bool store_visit(struct redis_store *store, struct range range, struct store_walk *walk);
void store_delete_range(struct redis_store *store, struct range range);
bool store_range_is_deleted(const struct redis_store *store, struct bytes name);

#endif
