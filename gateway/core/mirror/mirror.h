// The mirror: a copy of the cluster's keys with one prefix, in byte order, with their recent versions.
//
// Events come in through mirror_apply(), and become visible with mirror_advance(). So readers never see a part
// of a revision. Names are whole, however long they are, and lack the prefix. The mirror has no sockets and
// no clock. A version stays valid until the next mirror_work() or mirror_reset(), or while a pin holds it.
//
//   mirror.c    keys and versions         waits.c     waits for a revision
//   history.c   old versions, and pins    watchers.h  watchers of ranges
//   names.h     how the cluster stores long names, lease ids and the compaction
//   catalog.h   finds keys by their names
//   tombstones.c  when each tree of keys last lost one
//   work.h      long work, in slices
//   image.h     the mirror as a stream of bytes, for its file and for other gateways
#ifndef CONCLAVE_GATEWAY_MIRROR_H
#define CONCLAVE_GATEWAY_MIRROR_H

#include "catalog.h"
#include "conclave_ops.h"

struct mirror;
struct share;

struct mirror_key {
    struct bytes name; // first, for catalog.h
    struct version *newest;
    bool internal; // a hidden key, in which gateways keep their own state
};

struct version { // one version of a key, and also the event that made it
    struct mirror_key *key;
    struct version *older;      // NULL: no older version, or a forgotten one
    uint64_t created, modified; // revisions, as in etcd
    uint64_t number;            // etcd's `version`: 1 after creation. 0: this version is a deletion
    uint64_t lease;             // the cluster's id, or the deadline if `form` says so
    int64_t lease_id;           // what clients of gateways call the lease
    uint64_t upload;            // the upload that brought a large value. 0: none, or not known
    uint32_t length;
    uint8_t form;      // WIRE_FORM_TAG and WIRE_FORM_EXPIRES. Of a deletion: the key has expired
    bool in_history;   // the history of events still has it
    bool is_confirmed; // mirror_confirm() has found the same version at the nodes
    uint8_t value[];
};

static inline struct bytes version_value(const struct version *version) {
    return (struct bytes){version->value, version->length};
}

// NULL if the key did not exist before.
static inline const struct version *version_before(const struct version *version) {
    return version->older != NULL && version->older->number != 0 ? version->older : NULL;
}

// The caller keeps the prefix. Old versions take at most about history_bytes.
struct mirror *mirror_create(struct bytes prefix, uint64_t history_bytes);
void mirror_free(struct mirror *mirror); // after all waits, pins and watchers have ended
struct bytes mirror_prefix(const struct mirror *mirror);

// ---------------------------------------------------------------- filling

struct record { // a key as the cluster stores it, but with its whole value
    struct bytes name, value;
    uint64_t created; // 0: derive it from the previous version
    uint64_t modified, number, lease;
    uint8_t form;
    bool internal;
    uint64_t upload; // of a large value, or 0
};

// Empties the mirror, and ends all waits with WIRE_COMPACTED. Watchers continue after mirror_open(), unless
// `other_cluster` is true.
void mirror_reset(struct mirror *mirror, bool other_cluster);
void mirror_load(struct mirror *mirror, const struct record *record); // only before the first event
// Adds an event. The event has no effect if the mirror was loaded with a later version.
void mirror_apply(struct mirror *mirror, const struct record *record);
// The same for an event that keeps the key's large value. False: the mirror does not have the record's upload.
bool mirror_apply_kept(struct mirror *mirror, const struct record *record);
// Compares the mirror with a key that was read from the nodes at `min_revision` or later. False:
// the mirror certainly differs. A stale version may show only by its lack of `is_confirmed`.
bool mirror_confirm(struct mirror *mirror, const struct record *record, uint64_t min_revision);
// All events up to `complete_revision` have been applied. The other two revisions are those of the
// last changes of a client's key and of access rights, or lower.
void mirror_advance(struct mirror *mirror, uint64_t complete_revision, uint64_t changed_revision,
                    uint64_t access_revision);
// The mirror is exact from the revision `horizon` on, and has all events from `floor` on. Reading
// may begin.
void mirror_open(struct mirror *mirror, uint64_t horizon, uint64_t floor);
// The mirror also does this by itself when it gets the stored compaction.
void mirror_compact(struct mirror *mirror, uint64_t revision);
// Does a slice of all deferred work, and forgets old versions. True: there is more to do.
bool mirror_work(struct mirror *mirror);

// ---------------------------------------------------------------- reading

struct mirror_state {
    bool open;
    uint64_t revision;   // the newest change; at least 1
    uint64_t complete;   // the revision up to which it has all events, also of internal keys
    uint64_t access;     // the revision of the last change of roles that it has heard of
    uint64_t compacted;  // the revision to which clients have compacted. 0: never
    uint64_t horizon;    // the oldest revision that can be read
    uint64_t floor;      // the oldest revision from which a watcher can start
    uint64_t generation; // rises with each reset
};
const struct mirror_state *mirror_state(const struct mirror *mirror);

uint64_t mirror_key_count(const struct mirror *mirror); // including remembered deletions
// NULL: there is no such key at this revision.
const struct version *mirror_get(const struct mirror *mirror, struct bytes name, uint64_t revision);
// Internal keys have their stored names. The first function also sees unfinished revisions.
const struct version *mirror_get_internal(const struct mirror *mirror, struct bytes name);
const struct version *mirror_get_internal_at(const struct mirror *mirror, struct bytes name,
                                             uint64_t revision);
// The whole name of the key with this stored name. NULL: the name is not long.
const struct bytes *mirror_whole_name(const struct mirror *mirror, struct bytes stored);
const struct version *key_version(const struct mirror_key *key, uint64_t revision);
// The revision of the last change of a key before this revision. 0: the history does not have it.
uint64_t mirror_change_before(const struct mirror *mirror, uint64_t revision);

// A revision after which the key has not changed. It may be too high if a deletion is forgotten.
uint64_t mirror_last_change(const struct mirror *mirror, struct bytes name);
// The last version that has ended by its TTL or lease after this revision. NULL: the history has none.
const struct version *mirror_expired_after(const struct mirror *mirror, struct bytes name,
                                           uint64_t revision);

// From now on, the deletions of keys with this prefix leave a trace when the history forgets them.
// The caller keeps the prefix.
void mirror_keep_tombstones(struct mirror *mirror, struct bytes scope);
struct tree_deletions {
    uint64_t newest; // the revision of the last forgotten deletion, or 0
    uint64_t since;  // up to this revision, other deletions may be unrecorded
};
// For a prefix within that scope. Deletions older than all keys with the prefix are left out.
struct tree_deletions mirror_tree_deletions(const struct mirror *mirror, struct bytes prefix);

// Visits the keys of a range in their order, including deleted ones. The mirror must not change meanwhile.
struct cursor {
    struct catalog_position position;
    struct range range;
};
struct cursor mirror_cursor(const struct mirror *mirror, struct range range, bool internal);
const struct mirror_key *cursor_next_key(struct cursor *cursor);             // NULL at the end
const struct version *cursor_next(struct cursor *cursor, uint64_t revision); // skips deleted keys

// The newest versions of the keys that are bound to this lease of the cluster, sorted. The caller frees the array.
GPtrArray *mirror_keys_of_lease(const struct mirror *mirror, uint64_t lease);

// ---------------------------------------------------------------- waiting

struct mirror_wait {           // the caller's memory
    uint64_t awaited_revision; // wait until the mirror has all events up to here
    uint64_t changed_revision; // the newest change of a key up to there, or 0
    uint64_t deadline_ns;
    void (*done)(void *context,
                 enum wire_status_code status); // WIRE_OK, WIRE_COMPACTED, or the engine's
    void *context;
    struct share *share; // the waits of one share end in their order
    GList link;
};
// Calls `done`, perhaps at once, when the mirror has the awaited revision or is not open. If many
// waits end together, mirror_work() calls the later ones.
void mirror_await(struct mirror *mirror, struct mirror_wait *wait);
// The same, but not at once, unless the mirror has stopped. So `done` can start the next wait of a
// long series without recursion.
void mirror_await_later(struct mirror *mirror, struct mirror_wait *wait);
void mirror_end_late_waits(struct mirror *mirror, uint64_t now_ns);

// The caller's memory. The hooks run while the mirror is open, and must not change keys.
struct mirror_listener {
    void (*on_internal_event)(void *context, const struct version *event); // may be NULL
    void (*missed)(void *context); // the mirror is reset, so events may be missed
    void *context;
    void (*on_key_event)(void *context, const struct version *event); // of other keys, or NULL
    void (*on_revision_end)(void *context, uint64_t revision); // after its last event. May be NULL
};
void mirror_listen(struct mirror *mirror, const struct mirror_listener *listener);
void mirror_unlisten(struct mirror *mirror, const struct mirror_listener *listener);

struct mirror_pin { // the caller's memory
    uint64_t revision;
    GList link;
};
// The versions of this revision and later ones stay until mirror_unpin() or mirror_reset().
void mirror_pin(struct mirror *mirror, struct mirror_pin *pin, uint64_t revision);
void mirror_unpin(struct mirror *mirror, struct mirror_pin *pin); // the pin need not be pinned

#endif
