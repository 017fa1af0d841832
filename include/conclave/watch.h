// Watches: report every change of a lock, an election, a key or a decision, or of all names with a
// common prefix. Events arrive in order, without gaps, and each one once.
//
// A watch continues after lost packets, changes of leader and restarts of nodes. It ends when you
// close it, or for one of the reasons listed at on_end. Events usually arrive as fast as a packet,
// and within about a second if a packet was lost or a node has failed.
//
// Watches of keys are opened with conclave_keys_watch(), which takes any name and any value.
#ifndef CONCLAVE_WATCH_H
#define CONCLAVE_WATCH_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

enum conclave_space { // the same name in two spaces means two different things
    CONCLAVE_SPACE_LOCK = 0,
    CONCLAVE_SPACE_ELECTION = 1,
    CONCLAVE_SPACE_KEY = 2,
    CONCLAVE_SPACE_DECISION = 3,
};

enum conclave_what {      // what happened
    CONCLAVE_GRANTED = 1, // a client acquired the lock, or was elected
    CONCLAVE_RELEASED,    // the holder released the lock, or the leader resigned
    CONCLAVE_ENDED, // its lease expired or was revoked: a grant, or a key. Or a key's TTL is over
    CONCLAVE_WAS_FORCED,    // an operator released it by force
    CONCLAVE_WAS_PREEMPTED, // a candidate with higher priority replaced the leader
    CONCLAVE_PROCLAIMED,    // the leader changed its value
    CONCLAVE_PUT,
    CONCLAVE_DELETED,
    CONCLAVE_DECIDED,
    CONCLAVE_PUT_UNREAD = 32, // only from conclave_keys_watch(): the event lacks the large value
    CONCLAVE_LEADER_UNKNOWN = 33, // only from the observer of an agent: the cluster is silent
};
// Short name for logs and scripts, such as "granted". Never NULL; valid forever.
const char *conclave_what_name(enum conclave_what what);

struct conclave_event { // valid only during the callback
    enum conclave_what what;
    enum conclave_space space;
    const char *name;
    const void *value; // of a leader, key or decision; a zero byte follows that does not count
    uint32_t value_length;
    uint64_t revision;      // several events can have the same one; they still arrive in order
    uint64_t token;         // of the grant
    uint64_t version;       // of the key
    uint64_t lease;         // of the grant or the key, 0: none
    uint32_t name_length;   // the name of a key can contain zero bytes
    uint32_t unread_length; // CONCLAVE_PUT_UNREAD: of the value
    // These two as in struct conclave_entry. They are 0 for the keys that were present at the start.
    uint64_t deadline_ms;
    uint32_t tag;
};

struct conclave_watch {
    enum conclave_space space;
    const char *name; // if prefix is true, "" selects all names
    bool prefix;      // watch all names that begin with `name`
    // The first revision to report. 0: report everything that happens after the start of this call,
    // and perhaps events from before it, for as long as the cluster took to answer.
    uint64_t from;
    void (*on_event)(void *context, const struct conclave_event *event);
    // The watch has ended, and its id is no longer valid. May be NULL. It does not run after
    // conclave_watch_close(). The reasons:
    //   CONCLAVE_COMPACTED    the cluster no longer has the events before `revision`. Or
    //                         it was set up again, or `from` was too high; then `revision` is its
    //                         next one. In all cases, read the current state and open a new watch
    //                         from result.index + 1 of that read.
    //   CONCLAVE_CLOSED       the handle was closed.
    //   CONCLAVE_TIMEOUT      the nodes now belong to another cluster: open a new handle. Silence
    //                         ends a watch only after conclave_watch_require_quorum().
    //   CONCLAVE_TOO_LARGE    a key got a large value in `revision`. To follow such keys, use
    //                         conclave_keys_watch() of conclave/keys.h.
    //   CONCLAVE_BAD_REQUEST  the cluster refused the watch.
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision);
    void *context;
    size_t size;
};

// Starts a watch; never waits. To follow a value without a gap, open the watch first and then read
// the value with the same handle: the watch reports every change that the read did not see, and
// perhaps some that it did. *id is for conclave_watch_close(); `id` may be NULL. CONCLAVE_OK,
// _BAD_REQUEST, _LIMIT (conclave_options.watches). You may call it from callbacks.
enum conclave_status conclave_watch_open(conclave_t *handle, const struct conclave_watch *watch,
                                         uint64_t *id) CONCLAVE_SIZED(conclave_watch_open);
// Ends a watch; no event arrives after this call. CONCLAVE_OK, _NOT_FOUND. You may call it from
// callbacks.
enum conclave_status conclave_watch_close(conclave_t *handle, uint64_t id);
// Lets a watch tell a silent cluster from a quiet name. The handle then asks a majority of the
// nodes once a second. If no answer comes within its timeout, the watch ends with CONCLAVE_TIMEOUT.
// CONCLAVE_OK, _NOT_FOUND.
enum conclave_status conclave_watch_require_quorum(conclave_t *handle, uint64_t id);

// ---------------------------------------------------------------- follower of keys
//
// A follower is a watch that begins with the present state. It reports each key that exists as
// CONCLAVE_PUT, or each decision as CONCLAVE_DECIDED, in the order of their names and with the revision
// of their last change. Then it reports every later change. A key that changes while the others are read
// arrives with that change, so its first event can also be its deletion. It never blocks. Like a watch,
// it ends at a large value: for keys, prefer conclave_keys_watch() with `present`.

struct conclave_follower { // your memory; keep it until the follower is stopped or has ended
    bool reading;          // the present state is not complete yet
    // For the library only.
    bool prefix;
    bool stopped;
    uint8_t after_length;
    enum conclave_space space;
    conclave_t *handle;
    void (*on_event)(void *context, const struct conclave_event *event);
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision);
    void *context;
    uint64_t revision;
    uint64_t watch;
    char name[CONCLAVE_NAME_MAX + 1];
    char after[CONCLAVE_NAME_MAX + 1];
};
// The arguments mean the same as in struct conclave_watch. on_end also reports a read that has failed,
// for example with CONCLAVE_DENIED. CONCLAVE_OK, _LIMIT, _BAD_REQUEST (also for locks and elections).
enum conclave_status conclave_follower_start(
    conclave_t *handle, enum conclave_space space, const char *name, bool prefix,
    struct conclave_follower *follower,
    void (*on_event)(void *context, const struct conclave_event *event),
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision), void *context);
// Stops a follower: its callbacks do not run again. True: you may free its memory. False: keep the
// memory until follower->reading is false.
bool conclave_follower_stop(struct conclave_follower *follower);

#ifdef __cplusplus
}
#endif

#endif
