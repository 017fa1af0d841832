// Commits: long transactions, large values, ranges, keys that expire, and names with any bytes.
//
// A commit is a list of steps: guards, which must all hold, and then actions, which all happen in one
// revision. This one replaces a tree of keys, unless another client has changed "site/version":
//
//     char end[CONCLAVE_NAME_MAX];
//     struct conclave_step steps[] = {
//         {.kind = CONCLAVE_IF_VERSION, .name = "site/version", .name_length = 12, .version = 3},
//         {.kind = CONCLAVE_DO_DELETE_RANGE, .name = "site/", .name_length = 5,
//          .value = end, .value_length = conclave_prefix_end("site/", 5, end)},
//         {.kind = CONCLAVE_DO_PUT, .name = "site/version", .name_length = 12},
//         {.kind = CONCLAVE_DO_PUT, .name = "site/map", .name_length = 8,
//          .value = map, .value_length = map_length, .ttl_ms = 3600000},
//     };
//     enum conclave_status status = conclave_commit(c, steps, 4, &revision, &count);
//
// A value of more than CONCLAVE_VALUE_MAX bytes is *large*. The functions of keys.h and watch.h report
// CONCLAVE_TOO_LARGE for it. Those of this header read it into a buffer that you provide.
//
// Commits, scans and the cluster's time need feature level 10. Below it they end with CONCLAVE_BAD_REQUEST, and
// conclave_problem() says to upgrade the cluster. Reads and watches work at every level.
#ifndef CONCLAVE_COMMIT_H
#define CONCLAVE_COMMIT_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_LARGE_MAX      1572864 // bytes of a value in a commit: 1.5 MiB
#define CONCLAVE_STEPS_MAX      1024
#define CONCLAVE_RANGE_KEYS_MAX 65536 // that a commit's ranges guard, and as many that they delete
#define CONCLAVE_TAG_MAX        15
#define CONCLAVE_BUFFER_BYTES   (CONCLAVE_LARGE_MAX + 1) // room for every value, and a zero after it
// The longest TTL of a key, and of a lease from conclave_lease_grant(): 136 years. The cluster rounds the TTL
// of a lease up to whole seconds if it is above CONCLAVE_TTL_MS_MAX.
#define CONCLAVE_LONG_TTL_MS_MAX 4294967295000

// ---------------------------------------------------------------- names

// These write the end of a range and return its length, which is 0 if the range has no end. From `prefix` to
// its end are all names that begin with it. From `name` to its end is only that name. Both have at most
// CONCLAVE_NAME_MAX bytes.
size_t conclave_prefix_end(const void *prefix, size_t length, char end[CONCLAVE_NAME_MAX]);
size_t conclave_name_end(const void *name, size_t length, char end[CONCLAVE_NAME_MAX]);
// As conclave_group_of() in groups.h. A range covers only the keys of the handle's group.
uint32_t conclave_group_of_bytes(const void *name, size_t length, uint32_t groups);

// ---------------------------------------------------------------- commits

// A range goes from `name` up to, but not including, `value`. Either may be empty, which means no bound.
enum conclave_step_kind {
    CONCLAVE_IF_MODIFIED = 1, // the key's last change has this `revision`; 0: it is missing
    CONCLAVE_IF_VERSION,      // the key has this `version`; 0: it is missing
    CONCLAVE_IF_RANGE,        // the range has `count` keys, and none is newer than `revision`
    CONCLAVE_IF_LOCK,         // `token` holds this lock
    CONCLAVE_IF_LEADER,       // `token` leads this election
    CONCLAVE_DO_PUT,          // value [tag, and lease or ttl_ms]
    CONCLAVE_DO_DELETE,       // a missing key is no error
    CONCLAVE_DO_DELETE_RANGE, // leaves out the keys that other actions of the commit name
};

#define CONCLAVE_STEP_INTERNAL   1u // for gateways: a key that lists and watches don't show
#define CONCLAVE_STEP_KEEP_VALUE 2u // put: keep value and tag; the key must exist
#define CONCLAVE_STEP_KEEP_LEASE 4u // put: keep the lease or the deadline
// put: `created` and `version` begin again, as if the key had been deleted first. Needs feature level 11.
#define CONCLAVE_STEP_ANEW 8u

struct conclave_step { // start with zeros
    uint8_t kind;      // enum conclave_step_kind
    uint8_t flags;
    uint8_t tag; // stored with the value. Gateways mark their own formats with it
    uint8_t reserved[5];
    const void *name;
    size_t name_length;
    const void *value;
    size_t value_length;
    union {
        uint64_t revision;
        uint64_t version;
        uint64_t token;
        uint64_t lease;
    };
    union {
        uint64_t count;
        uint64_t ttl_ms; // the cluster deletes the key after this time
    };
};

// Runs 1 to CONCLAVE_STEPS_MAX steps. Guards come first, and no two actions have the same name. Unlike other
// calls, this one does not copy its arguments: keep the steps, names and values unchanged until `done` runs.
//
// CONCLAVE_OK: result.count keys have changed, in result.revision. If none has, that is the revision of the
// last change of any key. With the following statuses nothing was changed, and result.count is the index of the
// refused step: _CONFLICT (a guard does not hold), _NOT_FOUND (CONCLAVE_STEP_KEEP_VALUE), _NO_LEASE,
// _LEASE_EXPIRED, _FULL, _DENIED, _TOO_LARGE (more than CONCLAVE_RANGE_KEYS_MAX keys), _BAD_REQUEST (a name
// twice). Also _BUSY, _OTHER_GROUP, _UNKNOWN, _TIMEOUT. The handle's timeout is for the whole commit.
enum conclave_status conclave_commit_start(conclave_t *handle, const struct conclave_step *steps,
                                           uint32_t count, conclave_done_fn done, void *context);

// ---------------------------------------------------------------- reading

struct conclave_entry { // a key as it was read
    const char *name;   // a zero byte follows that does not count
    const void *value;  // the same. NULL: the value is large, and was not read
    uint32_t name_length;
    uint32_t value_length;                      // also if `value` is NULL
    uint64_t created, modified, version, lease; // as in struct conclave_key
    uint64_t deadline_ms;                       // see conclave_time(). 0: the key has no TTL
    uint32_t tag;
    uint32_t reserved;
};

// Reads a key of any size: result.entries[0]. Its value is in `buffer`, which you must keep until `done` runs.
// If the key changes meanwhile, the call starts again. CONCLAVE_OK, _NOT_FOUND, _TOO_LARGE (the buffer needs
// entries[0].value_length + 1 bytes), _BUSY (the key kept changing until the timeout), _TIMEOUT.
enum conclave_status conclave_read_start(conclave_t *handle, const void *name, size_t name_length,
                                         void *buffer, size_t buffer_bytes, conclave_done_fn done,
                                         void *context);

struct conclave_scan { // start with zeros
    size_t size;       // see docs/c.md
    const void *from;  // the range, as in a step
    size_t from_length;
    const void *to;
    size_t to_length;
    uint32_t max;        // most keys; 0: as many as fit into one packet
    uint16_t after;      // true: leave out the key `from` itself
    uint16_t names_only; // true: leave out the values and their lengths, so that more keys fit
};

// Lists the first keys of a range, sorted by name: result.entries, .listed, and .count, the number of keys up to
// the end of the range. While .listed is less, continue after the last name. Each page is read at its own
// revision, result.index. Keys that you may not read are left out. CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_scan_start(conclave_t *handle, const struct conclave_scan *scan,
                                         conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_scan_start);

// Reads the clock of this handle's group, on which deadlines are measured: result.time_ms. It is not the time
// of day. CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_time_start(conclave_t *handle, conclave_done_fn done, void *context);

// ---------------------------------------------------------------- watching

struct conclave_event; // conclave/watch.h

struct
    conclave_key_watch { // start with zeros. Fields without a comment are as in struct conclave_watch
    size_t size;
    const void *name;
    size_t name_length;
    uint32_t prefix;
    uint32_t present; // true: begin with the keys that exist, as a follower does. `from` must be 0
    uint64_t from;
    // For large values, or NULL. Keep it until the watch is closed or has ended. Each watch needs its own.
    void *buffer;
    size_t buffer_bytes;
    void (*on_event)(void *context, const struct conclave_event *event);
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision);
    void *context;
};

// Like conclave_watch_open() for keys, but large values don't end it. Close it with conclave_watch_close().
//
// A large value arrives in `buffer`, as CONCLAVE_PUT. The event is CONCLAVE_PUT_UNREAD instead if the buffer is
// too small. Rarely, the watch has to read the value afterwards: if it was written at the same time as another
// large one, or just when the watch began. If the key has changed again by then, the event is also
// CONCLAVE_PUT_UNREAD, and a later event reports that change. That read, and the list for `present`, count as
// one operation of the handle. If they fail, for example with CONCLAVE_LIMIT, the watch ends.
enum conclave_status conclave_key_watch_open(conclave_t *handle,
                                             const struct conclave_key_watch *watch, uint64_t *id)
    CONCLAVE_SIZED(conclave_key_watch_open);

// ---------------------------------------------------------------- blocking calls
//
// The rules in conclave.h and keys.h apply.

// *changed is also written after a refusal: it is result.count.
enum conclave_status conclave_commit(conclave_t *handle, const struct conclave_step *steps,
                                     uint32_t count, uint64_t *revision, uint64_t *changed);
// entry->name is `name`, so no zero need follow it. *entry is also written with CONCLAVE_TOO_LARGE.
enum conclave_status conclave_read(conclave_t *handle, const void *name, size_t name_length,
                                   void *buffer, size_t buffer_bytes, struct conclave_entry *entry);
// `entries` has room for scan->max keys, or for CONCLAVE_LIST_MAX if that is 0.
enum conclave_status conclave_scan_run(conclave_t *handle, const struct conclave_scan *scan,
                                       struct conclave_entry *entries, void *room,
                                       size_t room_bytes, uint32_t *listed, uint64_t *count,
                                       uint64_t *revision) CONCLAVE_SIZED(conclave_scan_run);
enum conclave_status conclave_time(conclave_t *handle, uint64_t *time_ms);

#ifdef __cplusplus
}
#endif

#endif
