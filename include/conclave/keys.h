// Keys and transactions. A name has 1 to 255 bytes of any kind, and a value up to 1.5 MiB.
//
//     enum conclave_status status = conclave_key_put(c, "mode", 4, "blue", 4, NULL, NULL);
//
//     const struct conclave_entry *key;
//     if (conclave_key_get(c, "mode", 4, 0, &key) == CONCLAVE_OK) {
//         // Write only if nobody else has, and while we hold our lock. Delete it in an hour.
//         struct conclave_write_options options = {
//             .revision = key->modified, .grant = &grant, .ttl_ms = 3600000};
//         status = conclave_key_put(c, "mode", 4, "green", 5, &options, NULL);
//     }
//     conclave_free(key);
//
// Each change in the cluster has a revision, and later changes have higher ones. A key's version
// counts the changes of this key since it was created. So a version comes again after a deletion or
// a restore, and a revision never does. Reads are linearizable: a read sees every change that was
// acknowledged before the read started.
//
// A call counts as one operation of its handle, however many packets it needs. A value of more than
// CONCLAVE_VALUE_MAX bytes is *large*. It travels in parts, as do the steps of a long transaction,
// and each part restarts the call's timeout. Besides the statuses named below, all calls can end
// with CONCLAVE_TIMEOUT, _DENIED, _OTHER_GROUP and _SYSTEM (no memory), and changes with _UNKNOWN.
// docs/reference/keys.md has the rules and limits.
#ifndef CONCLAVE_KEYS_H
#define CONCLAVE_KEYS_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_LARGE_MAX 1572864 // bytes of a key's value: 1.5 MiB

// ---------------------------------------------------------------- reading

struct conclave_entry { // a key as it was read
    const char *name;   // a zero byte follows that does not count
    const void *value;  // the same. NULL: the value is large, and was not read
    uint32_t name_length;
    uint32_t value_length; // also if `value` is NULL
    uint64_t created;      // revision that created it
    uint64_t modified;     // revision that changed it last
    uint64_t version;      // 1 after creation; each change adds 1
    uint64_t lease;        // the key is deleted when this lease ends; 0: none
    uint64_t deadline_ms;  // see conclave_time(). 0: the key has no TTL
    uint32_t tag;
    uint32_t reserved;
};

// Flags for reading.
#define CONCLAVE_READ_NO_VALUES 1u // all values are empty
#define CONCLAVE_READ_NO_LARGE  2u // large values are NULL
#define CONCLAVE_READ_DEADLINE  4u // get: sets `deadline_ms` and `tag`. A miss takes two requests
#define CONCLAVE_READ_INTERNAL  8u // list with `end`: only the keys of CONCLAVE_STEP_INTERNAL

// Reads a key: result.entries[0]. It gets one whole value, even if the key changes meanwhile.
// CONCLAVE_OK, _NOT_FOUND, _BUSY (a large value kept changing until the timeout).
enum conclave_status conclave_key_get_start(conclave_t *handle, const void *name,
                                            size_t name_length, uint32_t flags,
                                            conclave_done_fn done, void *context);
enum conclave_status conclave_key_get(conclave_t *handle, const void *name, size_t name_length,
                                      uint32_t flags, const struct conclave_entry **key);
// Frees what a blocking get, list or transaction has returned. These calls always set their
// pointer, to NULL if they have nothing, so lists and transactions need one. NULL is allowed here.
void conclave_free(const void *copy);

// ---------------------------------------------------------------- writing

enum conclave_put {
    CONCLAVE_PUT_ANY = 0,     // whether the key exists or not
    CONCLAVE_PUT_CREATE = 1,  // only if the key does not exist, else CONCLAVE_CONFLICT
    CONCLAVE_PUT_REPLACE = 2, // only if the key exists, else CONCLAVE_NOT_FOUND
    // Creates a key and appends the revision to its name, in CONCLAVE_SEQUENTIAL_DIGITS digits, so
    // names sort by age. The value must not be large, and the only other option is a lease.
    CONCLAVE_PUT_SEQUENTIAL = 3,
};
#define CONCLAVE_SEQUENTIAL_DIGITS 20

#define CONCLAVE_TAG_MAX    15
#define CONCLAVE_FENCES_MAX 32
// The longest TTL of a key, and of a lease that you renew yourself: 136 years. The cluster rounds
// the TTL of a lease up to whole seconds if it is above CONCLAVE_TTL_MS_MAX.
#define CONCLAVE_LONG_TTL_MS_MAX 4294967295000

struct conclave_step; // below

struct conclave_write_options { // zeros: write in any case, and keep the key for ever
    size_t size;
    uint64_t version; // only if the key has this version; 0: any
    // Fences. The write happens only while this grant of the same handle holds, if it is not NULL,
    // and while all these conditions hold: CONCLAVE_IF_GRANT, _LOCK, _EXCLUSIVE or _LEADER.
    const struct conclave_grant *grant;
    const struct conclave_step *fences;
    size_t fence_count; // at most CONCLAVE_FENCES_MAX
    // Only for put.
    uint64_t lease;  // delete the key when this lease ends ...
    uint64_t ttl_ms; // ... or after this time
    enum conclave_put how;
    uint32_t tag; // stored with the value. Gateways mark their own formats with it
    // Compare and swap: only if the key's last change has this revision, which is entry.modified or
    // written.revision. 0: any. It excludes `version`.
    uint64_t revision;
};

struct conclave_written { // with CONCLAVE_OK and _CONFLICT, as in the result
    uint64_t revision;
    uint64_t version;
};

// Writes a key. `options` may be NULL. CONCLAVE_OK: result.revision and .version, and .name of a
// sequential key. Otherwise nothing was changed:
//   CONCLAVE_STALE_TOKEN  a fence does not hold. result.step is its index in `fences`, or
//                         fence_count for `grant`. result.name is its lock or election, or NULL if
//                         the handle knew that the grant had ended. Fences are tested first.
//   CONCLAVE_CONFLICT     result.revision and .version are the key's present ones. They are 0 if it
//                         is missing, and can be 0 if you may not read it.
//   CONCLAVE_NOT_FOUND, _NO_LEASE, _LEASE_EXPIRED, _FULL, _BUSY
CONCLAVE_MUST_CHECK enum conclave_status
conclave_key_put_start(conclave_t *handle, const void *name, size_t name_length, const void *value,
                       size_t value_length, const struct conclave_write_options *options,
                       conclave_done_fn done, void *context)
    CONCLAVE_SIZED_2(conclave_key_put_start);
CONCLAVE_MUST_CHECK enum conclave_status
conclave_key_put(conclave_t *handle, const void *name, size_t name_length, const void *value,
                 size_t value_length, const struct conclave_write_options *options,
                 struct conclave_written *written) CONCLAVE_SIZED_2(conclave_key_put);

// Deletes a key. As put, but result.version is the key's last one, and a missing key is always
// CONCLAVE_NOT_FOUND. A transaction can delete many keys at once.
CONCLAVE_MUST_CHECK enum conclave_status
conclave_key_delete_start(conclave_t *handle, const void *name, size_t name_length,
                          const struct conclave_write_options *options, conclave_done_fn done,
                          void *context) CONCLAVE_SIZED_2(conclave_key_delete_start);
CONCLAVE_MUST_CHECK enum conclave_status
conclave_key_delete(conclave_t *handle, const void *name, size_t name_length,
                    const struct conclave_write_options *options, struct conclave_written *written)
    CONCLAVE_SIZED_2(conclave_key_delete);

// ---------------------------------------------------------------- lists and watches

struct conclave_list_options { // zeros: all keys of the handle's group
    size_t size;
    const void *name; // the keys that begin with this
    size_t name_length;
    // Not NULL: instead, the keys from `name` up to, but not including, `end`. Either may be empty,
    // which means no bound. Only such a range has deadlines and tags.
    const void *end;
    size_t end_length;
    const void *after; // leave out the keys up to and including this name
    size_t after_length;
    uint32_t max;   // most keys; 0: all
    uint32_t flags; // CONCLAVE_READ_NO_VALUES, _NO_LARGE or _INTERNAL
};

// Lists keys, sorted by name: result.entries and .listed, which can exceed CONCLAVE_LIST_MAX. They
// are the state of one revision, result.index. result.count is the number of all keys with the
// prefix, or that of the range after `after`. Keys that you may not read are left out. The timeout
// counts from the latest packet. CONCLAVE_OK, _BUSY (it had to begin again until the timeout).
//
// With `max`, or below feature level 15, the result can be a page. While result.more is true, ask
// for the page after the last name. That page may be empty, and has its own revision. A watch from
// the first revision + 1 reports every change that the list lacks.
enum conclave_status conclave_keys_list_start(conclave_t *handle,
                                              const struct conclave_list_options *options,
                                              conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_keys_list_start);
enum conclave_status conclave_keys_list(conclave_t *handle,
                                        const struct conclave_list_options *options,
                                        const struct conclave_result **page)
    CONCLAVE_SIZED(conclave_keys_list);

struct conclave_event; // conclave/watch.h

struct conclave_keys_watch_options { // fields without a comment are as in struct conclave_watch
    size_t size;
    const void *name;
    size_t name_length;
    uint32_t prefix;
    uint32_t present; // true: begin with a put for each key that exists. `from` must be 0
    uint64_t from;
    void (*on_event)(void *context, const struct conclave_event *event);
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision);
    void *context;
    uint32_t flags; // CONCLAVE_READ_NO_LARGE: report large values as CONCLAVE_PUT_UNREAD
    uint32_t reserved;
};

// Reports each change of a key, or of all keys with a prefix, until conclave_watch_close(). It
// never waits. conclave/watch.h describes the events. CONCLAVE_OK, _BAD_REQUEST, _LIMIT.
//
// Rarely, the watch has to read a large value afterwards: if it was written at the same time as
// another one, or just when the watch began. If the cluster no longer has it, the event is
// CONCLAVE_PUT_UNREAD, and a later event reports the key's next change. That read, and the list for
// `present`, count as one operation of the handle. If they fail, the watch ends.
enum conclave_status conclave_keys_watch(conclave_t *handle,
                                         const struct conclave_keys_watch_options *options,
                                         uint64_t *id) CONCLAVE_SIZED(conclave_keys_watch);

// ---------------------------------------------------------------- transactions
//
// A transaction is an array of steps: conditions, then actions, then actions with
// CONCLAVE_STEP_ELSE. If all conditions hold, the cluster executes the first actions, and otherwise
// the others: all in one revision, or none. This one replaces a tree of keys if "site/version" is
// unchanged and we still hold our lock. Otherwise it reads that key:
//
//     const struct conclave_step steps[] = {
//         {CONCLAVE_IF_GRANT, .grant = &grant},
//         {CONCLAVE_IF_MODIFIED, CONCLAVE_NAMED("site/version"), .revision = key->modified},
//         {CONCLAVE_DO_DELETE_PREFIX, CONCLAVE_NAMED("site/")},
//         {CONCLAVE_DO_ADD, CONCLAVE_NAMED("site/version"), .addend = 1},
//         {CONCLAVE_DO_PUT, CONCLAVE_NAMED("site/map"), .value = map, .value_length = length},
//         {CONCLAVE_DO_GET, CONCLAVE_STEP_ELSE, CONCLAVE_NAMED("site/version")},
//     };
//     const struct conclave_result *result;
//     if (conclave_transact(c, steps, 6, &result) == CONCLAVE_OK && result->succeeded) ...
//     conclave_free(result);

#define CONCLAVE_STEPS_MAX      1024  // that always fit
#define CONCLAVE_LONG_STEPS_MAX 8192  // if their names and values are short enough
#define CONCLAVE_RANGE_KEYS_MAX 65536 // that a transaction's ranges test, and as many deleted
#define CONCLAVE_NO_STEP        UINT32_MAX
#define CONCLAVE_NAMED(literal) .name = "" literal, .name_length = sizeof(literal) - 1

// Each comment names the fields of the step beside its name. The numbers never change.
// A range goes from `name` up to, but not including, `value`. Either may be empty: no bound.
// But an unset variable must not delete all keys, so a deletion with an empty prefix, or with two
// empty bounds, is CONCLAVE_BAD_REQUEST.
enum conclave_step_kind {
    // These three take a `relation`. A missing key has revision 0 and version 0. It has no value,
    // so every comparison of its value is false.
    CONCLAVE_IF_MODIFIED = 1, // `revision` of the key's last change
    CONCLAVE_IF_VERSION = 2,  // `version`
    CONCLAVE_IF_VALUE = 10,   // `value`, byte by byte
    CONCLAVE_IF_RANGE = 3,    // the range has `count` keys, and none is newer than `revision`

    // Fences. If this handle holds a lock exclusively when the write starts, the first two also
    // demand that it is still exclusive. So a late write can't follow a downgrade.
    CONCLAVE_IF_GRANT = 32,    // `grant` of the same handle holds. It counts once for each name
    CONCLAVE_IF_LOCK = 4,      // `token` holds this lock, in any mode
    CONCLAVE_IF_EXCLUSIVE = 9, // `token` holds this lock exclusively
    CONCLAVE_IF_LEADER = 5,    // `token` leads this election

    // A list of actions can change each name only once. A range leaves out the names that other
    // actions of its list change. A get sees what the actions before it have done.
    CONCLAVE_DO_PUT = 6,            // `value`, and perhaps `how`, `tag`, and `lease` or `ttl_ms`
    CONCLAVE_DO_DELETE = 7,         // a missing key is no error
    CONCLAVE_DO_DELETE_RANGE = 8,   // `value`
    CONCLAVE_DO_DELETE_PREFIX = 33, // the keys that begin with `name`
    CONCLAVE_DO_DELETE_ALL = 34,    // all keys. It has no name
    CONCLAVE_DO_GET = 11,           // a missing key is no error
    CONCLAVE_DO_ADD = 12,           // `addend`, as conclave_add()
};

enum conclave_relation { // the current version, revision or value is ... the given one
    CONCLAVE_EQUAL = 0,
    CONCLAVE_NOT_EQUAL = 1,
    CONCLAVE_LESS = 2,
    CONCLAVE_GREATER = 3,
};

// Flags of a step.
#define CONCLAVE_STEP_INTERNAL   1u  // for gateways: a key that lists and watches don't show
#define CONCLAVE_STEP_KEEP_VALUE 2u  // put: keep value and tag; the key must exist
#define CONCLAVE_STEP_KEEP_LEASE 4u  // put: keep the lease or the deadline
#define CONCLAVE_STEP_ANEW       8u  // put: `created` and `version` begin again
#define CONCLAVE_STEP_ELSE       16u // the action is executed if a condition does not hold
// On any step: if no key changes, result.revision is that of the last change of any key, and not
// that of the transaction. Without a put, it is never short then.
#define CONCLAVE_STEP_LAST_CHANGE 32u

struct conclave_step { // start with zeros. The fields of a union share one place
    uint8_t kind;      // enum conclave_step_kind
    uint8_t flags;
    uint8_t tag;
    union {
        uint8_t reserved[5];
        uint8_t relation; // enum conclave_relation
        uint8_t how;      // enum conclave_put, but not CONCLAVE_PUT_SEQUENTIAL
    };
    const void *name;
    size_t name_length;
    const void *value;
    size_t value_length;
    union {
        uint64_t revision;
        uint64_t version;
        uint64_t token;
        uint64_t lease;
        const struct conclave_grant *grant;
    };
    union {
        uint64_t count;
        uint64_t ttl_ms;
        int64_t addend;
    };
};

// The result of one action. Its status is CONCLAVE_OK, or _NOT_FOUND for a get or delete. In rare
// cases the action has happened, but the library could not read all of a long answer in time:
// CONCLAVE_TOO_LARGE (a get lacks only its value) and _UNKNOWN (the result lacks everything).
struct conclave_txn_result {
    enum conclave_status status;
    uint64_t revision; // of the key's last change; 0 for a range that had no keys
    uint64_t version;  // put, get; delete: the last one
    int64_t sum;       // add; a range or prefix: the number of deleted keys
    const void *value; // get; a zero byte follows that does not count
    uint32_t value_length;
};

// Runs 1 to CONCLAVE_LONG_STEPS_MAX steps. They may take 3 MiB, not counting large values, and
// their results 1.5 MiB. Up to CONCLAVE_STEPS_MAX steps always fit.
//
// CONCLAVE_OK: one list of actions was executed, perhaps an empty one. result.succeeded is true for
// the first. Otherwise result.step is the index of a condition that does not hold. result.results
// and .listed have a result for each action of the list. result.count keys have changed, in
// result.revision.
//
// With these statuses nothing was changed, and result.step is the index of the refused step, or
// CONCLAVE_NO_STEP: CONCLAVE_CONFLICT and _NOT_FOUND (`how`, CONCLAVE_STEP_KEEP_VALUE), _MISMATCH
// (add), _NO_LEASE, _LEASE_EXPIRED, _FULL, _TOO_LARGE (ranges, bytes), _BAD_REQUEST (a name twice),
// _BUSY. The blocking call returns such results too.
//
// A transaction without get, add and else also runs if the cluster has no room for its results.
// Versions and numbers of deleted keys can then be 0, also after a single put, and the delete of a
// missing key can be CONCLAVE_OK.
CONCLAVE_MUST_CHECK enum conclave_status
conclave_transact_start(conclave_t *handle, const struct conclave_step *steps, size_t count,
                        conclave_done_fn done, void *context);
CONCLAVE_MUST_CHECK enum conclave_status conclave_transact(conclave_t *handle,
                                                           const struct conclave_step *steps,
                                                           size_t count,
                                                           const struct conclave_result **result);

// These write the end of a range and return its length, which is 0 if the range has no end. From
// `prefix` to its end are all names that begin with it. From `name` to its end is only that name.
// Both have at most CONCLAVE_NAME_MAX bytes.
size_t conclave_prefix_end(const void *prefix, size_t length, char end[CONCLAVE_NAME_MAX]);
size_t conclave_name_end(const void *name, size_t length, char end[CONCLAVE_NAME_MAX]);
// As conclave_group_of() in groups.h. A range covers only the keys of the handle's group.
uint32_t conclave_group_of_bytes(const void *name, size_t length, uint32_t groups);

// Reads the clock of this handle's group, on which deadlines are measured: result.time_ms. It is
// not the time of day. Only a read of a key tells whether that has expired.
enum conclave_status conclave_time_start(conclave_t *handle, conclave_done_fn done, void *context);
enum conclave_status conclave_time(conclave_t *handle, uint64_t *time_ms);

// ---------------------------------------------------------------- numbers
//
// From here on, names are C strings.

// Adds to a key whose value is a decimal number. A missing key is created and counts as 0. Results:
// result.sum, .revision. CONCLAVE_OK, _MISMATCH (the value is not a number, or the sum does not fit
// into 64 bits), _FULL, _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_add_start(conclave_t *handle, const char *name, int64_t addend,
                                        conclave_done_fn done, void *context);
enum conclave_status conclave_add(conclave_t *handle, const char *name, int64_t addend,
                                  int64_t *sum);
// Sets a key whose value is a decimal number to `least`, unless the number is higher already. A
// missing key is created. The number never falls, so it can be an epoch, a checkpoint, or the
// highest token that a storage has seen. Results: result.sum, the number now, and .revision, its
// last change. CONCLAVE_OK, _MISMATCH (the value is not a number), _FULL, _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_raise_start(conclave_t *handle, const char *name, int64_t least,
                                          conclave_done_fn done, void *context);
enum conclave_status conclave_raise(conclave_t *handle, const char *name, int64_t least,
                                    int64_t *number);

// ---------------------------------------------------------------- decisions
//
// A decision is made once and never changes. Its value has at most CONCLAVE_VALUE_MAX bytes.

// Proposes a value for a decision. The first proposal for a name becomes the decision and never
// changes; every client that proposes receives it. Results: result.value, .revision, and .ours
// (this call decided). CONCLAVE_OK, _FULL, _UNKNOWN (propose again to get the decision), _TIMEOUT.
enum conclave_status conclave_decide_start(conclave_t *handle, const char *name, const void *value,
                                           uint32_t value_length, conclave_done_fn done,
                                           void *context);
// Reads a decision without proposing a value: result.value, .revision. CONCLAVE_OK, _NOT_FOUND,
// _TIMEOUT.
enum conclave_status conclave_decided_start(conclave_t *handle, const char *name,
                                            conclave_done_fn done, void *context);
// Lists decisions: result.entries, .listed, .more, .count and .index, as for keys with a prefix.
// "" is allowed for `prefix` and `after`.
enum conclave_status conclave_decisions_start(conclave_t *handle, const char *prefix,
                                              const char *after, uint32_t max, bool names_only,
                                              conclave_done_fn done, void *context);
// Deletes an old decision to make room for others, if it has this revision; 0: any revision. The
// name stays closed for a while: clients that propose a value for it, or read it, get
// CONCLAVE_COMPACTED (see docs/reference/semantics.md). Result: result.revision. CONCLAVE_OK,
// _NOT_FOUND, _CONFLICT (result.revision is the decision's revision), _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_forget_start(conclave_t *handle, const char *name, uint64_t revision,
                                           conclave_done_fn done, void *context);
// *decided_length: set it to the size of your buffer `decided`. The call replaces it with the
// length of the decision. A decision that does not fit is cut off. *ours: this call decided; may be
// NULL.
enum conclave_status conclave_decide(conclave_t *handle, const char *name, const void *value,
                                     uint32_t value_length, void *decided, uint32_t *decided_length,
                                     bool *ours);
enum conclave_status conclave_decided(conclave_t *handle, const char *name, void *decided,
                                      uint32_t *decided_length);
enum conclave_status conclave_forget(conclave_t *handle, const char *name, uint64_t revision);

#ifdef __cplusplus
}
#endif

#endif
