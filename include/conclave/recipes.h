// Recipes: common tools built from locks, keys and watches, with their failure cases handled.
//
// The recipes use only the public calls, so client/recipes/ also serves as example code. All calls
// here block, except those of the guard and the observer. The rules for blocking calls in
// conclave.h apply: other callbacks of the handle run during the wait, and from a callback these
// calls return CONCLAVE_BAD_REQUEST. Besides the statuses named here, they return those of the
// calls they use. wait_ms is the longest wait: 0 checks once, CONCLAVE_WAIT_FOREVER has no limit.
// After it, a call returns CONCLAVE_WAIT_TIMEOUT.
#ifndef CONCLAVE_RECIPES_H
#define CONCLAVE_RECIPES_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

// ---------------------------------------------------------------- fenced resource
//
// A process can be paused while it holds a lock: by a debugger, a suspended machine, or a long
// garbage collection. Meanwhile its lease ends and another client gets the lock. When the process
// continues, it still writes, and no lock service can stop it. The protected resource can: it
// remembers the highest token it has seen and refuses lower ones.
//
//     struct conclave_guard guard = {0}; // store it with the resource
//     if (!conclave_guard_admit(&guard, token)) return refuse();
//
// If the resource outlives the process, write the guard together with the data and read it back.

struct conclave_guard { // zeros: admits any token
    uint64_t token;     // highest token admitted
    uint64_t check;     // checksum of it: a damaged guard admits no token
};
// True: no higher token was admitted before; the guard remembers this one. False: the token is
// stale or 0, or the guard is damaged. Threads that share a guard must call this under the mutex
// that protects the resource.
bool conclave_guard_admit(struct conclave_guard *guard, uint64_t token);

// ---------------------------------------------------------------- numbers
//
// A counter is a key whose value is a decimal number. conclave_add() creates and changes it.

// Reads a counter. CONCLAVE_OK, _NOT_FOUND, _MISMATCH (the value is not a decimal number).
enum conclave_status conclave_count(conclave_t *handle, const char *name, int64_t *value);

// Creates a latch. It opens when it has been counted down to 0, and then stays open. Delete it with
// conclave_key_delete(). CONCLAVE_CONFLICT: the latch exists already.
enum conclave_status conclave_latch_set(conclave_t *handle, const char *name, int64_t count);
// Counts down by 1. *left receives the new count; `left` may be NULL. CONCLAVE_NOT_FOUND: the latch
// does not exist, so nothing was counted. _UNKNOWN: the call may have counted.
enum conclave_status conclave_latch_count_down(conclave_t *handle, const char *name, int64_t *left);
// Waits until the latch is open. CONCLAVE_OK: it is open. _NOT_FOUND: it does not exist.
enum conclave_status conclave_latch_wait(conclave_t *handle, const char *name, uint64_t wait_ms);

// ---------------------------------------------------------------- barriers

// Sets a barrier. Clients that call conclave_barrier_wait() then wait until it is lifted, or until
// `lease` ends (0: no lease). CONCLAVE_CONFLICT: the barrier is already set.
enum conclave_status conclave_barrier_set(conclave_t *handle, const char *name, uint64_t lease);
enum conclave_status conclave_barrier_lift(conclave_t *handle, const char *name);
enum conclave_status conclave_barrier_wait(conclave_t *handle, const char *name, uint64_t wait_ms);

// A double barrier lets `count` members begin a round together and end it together, any number of
// times. Enter waits until `count` members have entered.
// CONCLAVE_OK: the round has begun; pass *round to leave. You can get this even at the end of
// wait_ms, if the others have just begun with this member.
// CONCLAVE_CONFLICT: a member with this name has already entered.
// CONCLAVE_UNKNOWN: the member may count as entered until its lease ends. Close the lease.
// Other statuses: the member has left again, and no round began with it.
// A member whose lease ends counts as having left. The barrier uses the keys NAME and NAME/MEMBER,
// and for a moment NAME?.
enum conclave_status conclave_double_barrier_enter(conclave_t *handle, const char *name,
                                                   const char *member, uint32_t count,
                                                   uint64_t lease, uint64_t wait_ms,
                                                   uint64_t *round);
// Leaves, and waits until all members of this round have left: CONCLAVE_OK.
enum conclave_status conclave_double_barrier_leave(conclave_t *handle, const char *name,
                                                   const char *member, uint64_t round,
                                                   uint64_t wait_ms);

// ---------------------------------------------------------------- groups
//
// Group membership: each member is a key GROUP/MEMBER, which is deleted when the member's lease
// ends. conclave_keys_list() with the prefix "GROUP/" lists the members and their values. A watch
// on that prefix reports who joins and leaves.

// Joins a group. If the member has already joined under this lease, the call changes its value.
// CONCLAVE_CONFLICT: a member with this name has joined under another lease.
enum conclave_status conclave_group_join(conclave_t *handle, const char *group, const char *member,
                                         const void *value, uint32_t value_length, uint64_t lease);
// Removes the member with this name, whatever its lease. If your lease may have ended, another
// process may have taken the name: then close your lease instead, which removes only your member.
enum conclave_status conclave_group_leave(conclave_t *handle, const char *group,
                                          const char *member);
// Waits until the group has at least `count` members. *members receives their number; `members` may
// be NULL.
enum conclave_status conclave_group_wait(conclave_t *handle, const char *group, uint64_t count,
                                         uint64_t wait_ms, uint64_t *members);

// ---------------------------------------------------------------- rate limit

// Succeeds at most `count` times (1 to 65535) in any interval of interval_ms (10 to
// CONCLAVE_TTL_MS_MAX), for all clients together. All clients must pass the same count. Each
// success takes one permit of a semaphore, which becomes free again after interval_ms. CONCLAVE_OK,
// _WAIT_TIMEOUT, _WOULD_BLOCK (wait_ms is 0).
enum conclave_status conclave_rate_take(conclave_t *handle, const char *name, uint32_t count,
                                        uint64_t interval_ms, uint64_t wait_ms);

// ---------------------------------------------------------------- a linearizable cache
//
// Readers keep the shared lock that has the key's name (kept.h), and mark it in the cluster. Every
// write, deletion or expiry of the key first recalls the lock from all readers. So a read sees
// every write that has ended before it, and needs no packet unless there was one. Each thread needs
// a struct of its own, but they can share handle and lease. If an operator takes the lock away, a
// reader keeps its value until it is notified.

struct conclave_cache { // your memory. Start with zeros, and set the first three fields
    conclave_t *handle;
    const char *name; // must stay valid and unchanged
    uint64_t lease;   // which the handle keeps alive. Replace it if it is lost
    // What the last conclave_cache_get() has found.
    uint64_t revision; // of the key's last change; 0: it does not exist
    uint32_t value_length;
    char value[CONCLAVE_VALUE_MAX + 1]; // a zero byte follows that does not count
    uint64_t token;                     // for the library only
};
// Brings the struct up to date. It waits only for writers. CONCLAVE_OK, _NOT_FOUND, _TOO_LARGE
// (the value has more than CONCLAVE_VALUE_MAX bytes).
enum conclave_status conclave_cache_get(struct conclave_cache *cache, uint64_t wait_ms);
// Writes the key, or deletes it if `value` is NULL. It waits for all readers, and so for the lease
// of a reader that has crashed. CONCLAVE_OK, _STALE_TOKEN (the lock was lost, and nothing was
// written).
enum conclave_status conclave_cache_put(struct conclave_cache *cache, const void *value,
                                        uint32_t value_length, uint64_t wait_ms);

// ---------------------------------------------------------------- observer of an election
//
// An observer reports the current leader, and each change. Like a watch it never blocks: its
// callback runs while the handle processes packets. The handle asks a majority of the nodes once a
// second. If no answer comes within its timeout, the observer reports that the leader is not known.
// It goes on, and reports the leader again when the cluster answers.

struct conclave_observer { // your memory; keep it until the observer is stopped
    // CONCLAVE_OK while it observes. Otherwise it has ended for this reason, after a last
    // on_change.
    enum conclave_status status;
    bool known; // false: the leader is not known, and the next four fields are empty
    // The leader's token, lease and value. Token 0: there is no leader, or none is known.
    uint64_t token;
    uint64_t lease;
    uint32_t value_length;
    char value[CONCLAVE_VALUE_MAX + 1]; // a zero byte follows that does not count
    // For the library only.
    conclave_t *handle;
    void (*on_change)(void *context, const struct conclave_observer *observer);
    void *context;
    uint64_t watch;
    char name[CONCLAVE_NAME_MAX + 1];
    bool reading;
    bool stopped;
    bool requires_quorum; // these two take the place of padding, so the struct keeps its size
    bool is_cut_off;
};
// Starts an observer. on_change runs once it is known who leads, or that there is no leader. It
// then runs at each change of the leader or its value, and when the cluster falls silent.
enum conclave_status
conclave_observer_start(conclave_t *handle, const char *name, struct conclave_observer *observer,
                        void (*on_change)(void *context, const struct conclave_observer *),
                        void *context);
// As conclave_watch_require_quorum(): a silent cluster ends the observer with CONCLAVE_TIMEOUT.
void conclave_observer_require_quorum(struct conclave_observer *observer);
// Stops an observer: on_change does not run again. True: you may free its memory. False: an answer
// is still expected, so keep the memory until observer->reading is false.
bool conclave_observer_stop(struct conclave_observer *observer);

#ifdef __cplusplus
}
#endif

#endif
