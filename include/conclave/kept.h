// Locks that a handle keeps until another client wants them, and conversions between shared and exclusive.
// docs/kept-locks.md says when to use them.
//
// Everything here needs a lease that this handle keeps alive, and a cluster with feature level 12.
// Otherwise the result is CONCLAVE_BAD_REQUEST. The other clients of the lock can be of any release.
#ifndef CONCLAVE_KEPT_H
#define CONCLAVE_KEPT_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_KEEP_FOREVER UINT64_MAX // for keep_ms; other values: up to CONCLAVE_TTL_MS_MAX

// Another client waits for this lock, or has tried to get it. You hold it until you release it. It runs once
// for a grant, and once more after a conversion if the lock is wanted then. It also runs when an acquire under
// the same lease has to wait for you. The rules of conclave_done_fn apply.
typedef void (*conclave_wanted_fn)(void *context, const char *name, uint64_t token);

struct conclave_lock_options { // zeros: exclusive, don't wait, don't keep
    uint64_t wait_ms;          // as for conclave_lock_acquire_start()
    // After its release, the handle keeps the lock for this time, or until it is wanted. 0: not at all.
    uint64_t keep_ms;
    // May be NULL. It replaces that of an earlier acquire of the same grant. For a kept lock it also runs after
    // your release, just before the handle gives the lock back. `context` must then stay valid until the lease
    // is closed or lost, or until conclave_lock_give_back().
    conclave_wanted_fn on_wanted;
    void *context;
    size_t size;
    uint32_t shared; // true: as conclave_lock_share_start()
    uint32_t reserved;
};

// Acquires a lock. Release it with conclave_lock_release(). Statuses as for conclave_lock_acquire_start().
//
// If the handle has kept the lock, it sends no packet, and the token is the same as before. A kept exclusive
// lock also serves shared acquires. Once a kept lock is wanted, nobody gets it from the handle any more. It goes
// back as soon as it is unused, and the next acquire joins the cluster's queue.
//
// With keep_ms or on_wanted there is no re-entry. Acquires of the name under the same lease exclude each other
// as those of different clients do, and are served in order. conclave_lock_cancel() cancels the oldest one.
// Another handle that uses the lease gets CONCLAVE_MISMATCH for a kept lock. Once the lease is lost, the first
// release ends the grant for all threads that share it, so don't release it then.
//
// Kept locks count towards conclave_options.locks. At that limit, the one that has been unused longest goes back.
// If all are in use, the result is CONCLAVE_LIMIT, perhaps only in `done`.
enum conclave_status conclave_lock_acquire_with_start(conclave_t *handle, const char *name,
                                                      uint64_t lease,
                                                      const struct conclave_lock_options *options,
                                                      conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lock_acquire_with_start);
enum conclave_status
conclave_lock_acquire_with(conclave_t *handle, const char *name, uint64_t lease,
                           const struct conclave_lock_options *options, uint64_t *token)
    CONCLAVE_SIZED(conclave_lock_acquire_with);

// Like conclave_lock_cancel(), for the acquire or upgrade that was started with a callback and this context.
enum conclave_status conclave_lock_cancel_with(conclave_t *handle, const void *context);

// Stops keeping a lock: it goes back as soon as it is unused, and on_wanted does not run any more. Never waits.
// CONCLAVE_OK, or _NOT_FOUND if the handle does not have the lock. You may call it from callbacks.
enum conclave_status conclave_lock_give_back(conclave_t *handle, const char *name, uint64_t lease);

// Conversions work for every lock that you hold, kept or not. No writer gets the lock in between. The calls
// themselves return CONCLAVE_NOT_HOLDER, and _MISMATCH for a permit or after re-entry.

// From exclusive to shared, with the same token. From this call on you may only read, whatever the result.
// CONCLAVE_OK, _NOT_HOLDER, _NO_LEASE, _LEASE_EXPIRED; with _TIMEOUT and _UNKNOWN, other readers may still wait.
enum conclave_status conclave_lock_downgrade_start(conclave_t *handle, const char *name,
                                                   uint64_t lease, uint64_t token,
                                                   conclave_done_fn done, void *context);
enum conclave_status conclave_lock_downgrade(conclave_t *handle, const char *name, uint64_t lease,
                                             uint64_t token);

// From shared to exclusive. It waits until the other holders have released, ahead of all other waiters. With
// CONCLAVE_OK, a new token replaces the old one. Statuses as for conclave_lock_acquire_start(), and:
//   CONCLAVE_CONFLICT  another holder is upgrading, and waits for you. Release the lock, and acquire it again.
//   CONCLAVE_UNKNOWN   you hold nothing any more, and the handle releases the lock. conclave_interrupt() and
//                      pthread_cancel() also have this effect once the request has been sent.
// After _CONFLICT, _WOULD_BLOCK, _WAIT_TIMEOUT, _CANCELLED, _FULL and _TIMEOUT you still hold the shared lock.
// Don't release your share while your upgrade is open: the handle can't tell it from that of another thread.
// A downgrade and the last release return CONCLAVE_BUSY then.
enum conclave_status conclave_lock_upgrade_start(conclave_t *handle, const char *name,
                                                 uint64_t lease, uint64_t token, uint64_t wait_ms,
                                                 conclave_done_fn done, void *context);
enum conclave_status conclave_lock_upgrade(conclave_t *handle, const char *name, uint64_t lease,
                                           uint64_t token, uint64_t wait_ms, uint64_t *new_token);

#ifdef __cplusplus
}
#endif

#endif
