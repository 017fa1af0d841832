// Earlier forms of calls that other headers have in a better form. They keep working, and
// conclave.h includes this header. New programs don't need it.
//
//     acquires, campaigns, conclave_lock_held()   conclave_grant_acquire(), conclave_grant_held()
//     cancelling them                             conclave_abandon()
//     conversions by name and token               conclave_grant_upgrade(), _downgrade()
//     conclave_lease_grant()                      conclave_lease_grant_with()
#ifndef CONCLAVE_COMPAT_H
#define CONCLAVE_COMPAT_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

// ---------------------------------------------------------------- leases

// Grants a lease of ttl_ms (10 ms to 24 h; conclave/commit.h allows more) that you renew yourself.
// CONCLAVE_OK, _FULL, _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_lease_grant_start(conclave_t *handle, uint64_t ttl_ms,
                                                conclave_done_fn done, void *context);
enum conclave_status conclave_lease_grant(conclave_t *handle, uint64_t ttl_ms, uint64_t *lease);

// ---------------------------------------------------------------- locks
//
// These acquires return only a token. Release it with conclave_lock_release() of conclave/locks.h.
// conclave.h explains names, tokens and the order of requests.
//
// Re-entry: if this handle already holds the name under the same lease, acquire returns CONCLAVE_OK
// and the same token without asking the cluster. You then need one more release. So a lease can
// hold only one permit of a semaphore: for two permits, use two leases. An exclusive acquire of a
// lock that you share returns CONCLAVE_MISMATCH: release it first, or use conclave_lock_upgrade().
//
// If an acquire of any kind, or a campaign, ends with CONCLAVE_UNKNOWN, you don't hold the name,
// but the cluster may have granted it. The handle settles this as soon as it reaches the cluster
// again: it voids the request, gives up its place in the queue, and releases its grant. It never
// releases a grant that it has reported to you. You can keep the lease and acquire again at once:
// the new request is sent after the settling, so its answer is final. Use the same handle for that.
// If handles that share a lease acquire the same name at the same time, one may release what the
// other has just got. After conclave_close() nothing is settled any more, so close the lease first.

// Acquires a lock exclusively. wait_ms 0: don't wait; CONCLAVE_WAIT_FOREVER: wait while the lease
// lives. CONCLAVE_OK, _WOULD_BLOCK (wait_ms is 0 and the lock is held), _WAIT_TIMEOUT, _MISMATCH,
// _CANCELLED, _FORCED (an operator ended the wait), _NO_LEASE, _LEASE_EXPIRED, _FULL, _TIMEOUT,
// _UNKNOWN (see above). The call itself returns CONCLAVE_BUSY while this handle is already
// acquiring the same name under the same lease.
enum conclave_status conclave_lock_acquire_start(conclave_t *handle, const char *name,
                                                 uint64_t lease, uint64_t wait_ms,
                                                 conclave_done_fn done, void *context);
// With CONCLAVE_WOULD_BLOCK, *token is a holder's token.
enum conclave_status conclave_lock_acquire(conclave_t *handle, const char *name, uint64_t lease,
                                           uint64_t wait_ms, uint64_t *token);

// Like lock_acquire, but shares the lock with other shared holders.
enum conclave_status conclave_lock_share_start(conclave_t *handle, const char *name, uint64_t lease,
                                               uint64_t wait_ms, conclave_done_fn done,
                                               void *context);
enum conclave_status conclave_lock_share(conclave_t *handle, const char *name, uint64_t lease,
                                         uint64_t wait_ms, uint64_t *token);

// Like lock_acquire, for one permit of a semaphore that has `permits` (1 to 65535) in total.
enum conclave_status conclave_semaphore_acquire_start(conclave_t *handle, const char *name,
                                                      uint32_t permits, uint64_t lease,
                                                      uint64_t wait_ms, conclave_done_fn done,
                                                      void *context);
enum conclave_status conclave_semaphore_acquire(conclave_t *handle, const char *name,
                                                uint32_t permits, uint64_t lease, uint64_t wait_ms,
                                                uint64_t *token);

// Acquires 2 to CONCLAVE_ALL_MAX different locks exclusively, all at the same moment and with one
// token, or none of them. While it waits it has a place in each queue, and it gets the locks when
// it is first in all of them. So two clients that list the same names in a different order can't
// deadlock. Until then, names that are free stay reserved for it. Statuses as for lock_acquire;
// with CONCLAVE_WOULD_BLOCK and _WAIT_TIMEOUT, result.count is the index of the first name that was
// not free. The call itself returns CONCLAVE_TOO_LARGE if the names have more than
// CONCLAVE_VALUE_MAX - 4 * count bytes in total, and CONCLAVE_BUSY if this handle already holds or
// acquires one of them under this lease. Release each name separately.
enum conclave_status conclave_lock_acquire_all_start(conclave_t *handle, const char *const *names,
                                                     uint32_t count, uint64_t lease,
                                                     uint64_t wait_ms, conclave_done_fn done,
                                                     void *context);
// With CONCLAVE_WOULD_BLOCK and _WAIT_TIMEOUT, *blocking is the index of the first name that was
// not free.
enum conclave_status conclave_lock_acquire_all(conclave_t *handle, const char *const *names,
                                               uint32_t count, uint64_t lease, uint64_t wait_ms,
                                               uint64_t *token, uint32_t *blocking);

// Cancels an open acquire of any kind; for acquire_all, pass any of its names. The acquire then
// ends in its own callback. CONCLAVE_CANCELLED: nothing is held or waited for. Any other status:
// the result was already on its way. If that is CONCLAVE_OK, you hold the lock and must release it.
// Returns CONCLAVE_OK, or _NOT_FOUND if no such acquire is open. You may call it from callbacks.
enum conclave_status conclave_lock_cancel(conclave_t *handle, const char *name, uint64_t lease);
// True if this handle holds the name, in any mode, under a lease that is certainly alive. *token
// receives the token, the newest one if there are several. `token` may be NULL.
bool conclave_lock_held(const conclave_t *handle, const char *name, uint64_t *token);

// ---------------------------------------------------------------- kept locks and conversions
//
// conclave/kept.h explains both. These calls need a lease that this handle keeps alive, and a
// cluster with feature level 12. Otherwise the result is CONCLAVE_BAD_REQUEST.

// Another client waits for this lock, or has tried to get it. You hold it until you release it. It
// runs once for a grant, and once more after a conversion if the lock is wanted then. It also runs
// when an acquire under the same lease has to wait for you. The rules of conclave_done_fn apply.
typedef void (*conclave_wanted_fn)(void *context, const char *name, uint64_t token);

struct conclave_lock_options { // zeros: exclusive, don't wait, don't keep
    uint64_t wait_ms;          // as for conclave_lock_acquire_start()
    uint64_t keep_ms;          // as in conclave_grant_options
    // May be NULL. It replaces that of an earlier acquire of the same grant. For a kept lock it
    // also runs after your release, just before the handle gives the lock back. `context` must then
    // stay valid until the lease is closed or lost, or until conclave_lock_give_back().
    conclave_wanted_fn on_wanted;
    void *context;
    size_t size;
    uint32_t shared; // true: as conclave_lock_share_start()
    uint32_t reserved;
};

// Acquires a lock. Release it with conclave_lock_release(). Statuses as for
// conclave_lock_acquire_start().
//
// If the handle has kept the lock, it sends no packet, and the token is the same as before. A kept
// exclusive lock also serves shared acquires. Once a kept lock is wanted, nobody gets it from the
// handle any more. It goes back as soon as it is unused, and the next acquire joins the cluster's
// queue.
//
// With keep_ms or on_wanted there is no re-entry. Acquires of the name under the same lease exclude
// each other as those of different clients do, and are served in order. conclave_lock_cancel()
// cancels the oldest one. Another handle that uses the lease gets CONCLAVE_MISMATCH for a kept
// lock. Once the lease is lost, the first release ends the grant for all threads that share it, so
// don't release it then.
//
// Kept locks count towards conclave_options.locks. At that limit, the one that has been unused
// longest goes back. If all are in use, the result is CONCLAVE_LIMIT, perhaps only in `done`.
enum conclave_status conclave_lock_acquire_with_start(conclave_t *handle, const char *name,
                                                      uint64_t lease,
                                                      const struct conclave_lock_options *options,
                                                      conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lock_acquire_with_start);
enum conclave_status
conclave_lock_acquire_with(conclave_t *handle, const char *name, uint64_t lease,
                           const struct conclave_lock_options *options, uint64_t *token)
    CONCLAVE_SIZED(conclave_lock_acquire_with);

// Like conclave_lock_cancel(), for the acquire or upgrade that was started with a callback and this
// context.
enum conclave_status conclave_lock_cancel_with(conclave_t *handle, const void *context);

// Conversions work for every lock that you hold, kept or not. No writer gets the lock in between.
// The calls themselves return CONCLAVE_NOT_HOLDER, and _MISMATCH for a permit or after re-entry.

// From exclusive to shared, with the same token. From this call on you may only read, whatever the
// result. CONCLAVE_OK, _NOT_HOLDER, _NO_LEASE, _LEASE_EXPIRED; with _TIMEOUT and _UNKNOWN, other
// readers may still wait.
enum conclave_status conclave_lock_downgrade_start(conclave_t *handle, const char *name,
                                                   uint64_t lease, uint64_t token,
                                                   conclave_done_fn done, void *context);
enum conclave_status conclave_lock_downgrade(conclave_t *handle, const char *name, uint64_t lease,
                                             uint64_t token);

// From shared to exclusive. It waits until the other holders have released, ahead of all other
// waiters. With CONCLAVE_OK, a new token replaces the old one. Statuses as for
// conclave_lock_acquire_start(), and:
//   CONCLAVE_CONFLICT  another holder is upgrading, and waits for you. Release the lock, and
//                      acquire it again.
//   CONCLAVE_UNKNOWN   you hold nothing any more, and the handle releases the lock.
//                      conclave_interrupt(), conclave_abandon() and pthread_cancel() also have this
//                      effect once the request has been sent.
// After _CONFLICT, _WOULD_BLOCK, _WAIT_TIMEOUT, _CANCELLED, _FULL and _TIMEOUT you still hold the
// shared lock. Don't release your share while your upgrade is open: the handle can't tell it from
// that of another thread. A downgrade and the last release return CONCLAVE_BUSY then.
enum conclave_status conclave_lock_upgrade_start(conclave_t *handle, const char *name,
                                                 uint64_t lease, uint64_t token, uint64_t wait_ms,
                                                 conclave_done_fn done, void *context);
enum conclave_status conclave_lock_upgrade(conclave_t *handle, const char *name, uint64_t lease,
                                           uint64_t token, uint64_t wait_ms, uint64_t *new_token);

// ---------------------------------------------------------------- elections
//
// conclave/election.h explains them. End such a leadership with conclave_resign().

struct conclave_campaign_options { // zeros: CONCLAVE_FIFO, don't wait, no value
    enum conclave_policy policy;
    uint32_t priority;     // a higher number wins; not used by CONCLAVE_FIFO
    uint64_t wait_ms;      // 0: don't wait; CONCLAVE_WAIT_FOREVER: wait while the lease lives
    const void *value;     // what other clients read while this candidate leads
    uint32_t value_length; // at most CONCLAVE_VALUE_MAX
    size_t size;
};

// Campaigns for the leadership. CONCLAVE_OK: this candidate leads now, and result.token is its
// token. Other statuses and re-entry are as for conclave_lock_acquire_start(). Re-entry does not
// change the value: use conclave_proclaim_start() for that.
enum conclave_status conclave_campaign_start(conclave_t *handle, const char *name, uint64_t lease,
                                             const struct conclave_campaign_options *options,
                                             conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_campaign_start);
// With CONCLAVE_WOULD_BLOCK, *token is the leader's token.
enum conclave_status conclave_campaign(conclave_t *handle, const char *name, uint64_t lease,
                                       const struct conclave_campaign_options *options,
                                       uint64_t *token) CONCLAVE_SIZED(conclave_campaign);
// Cancels an open campaign, as conclave_lock_cancel() cancels an acquire.
enum conclave_status conclave_campaign_cancel(conclave_t *handle, const char *name, uint64_t lease);
// True if this handle leads under a lease that is certainly alive. *token receives the token;
// `token` may be NULL.
bool conclave_leading(const conclave_t *handle, const char *name, uint64_t *token);

#ifdef __cplusplus
}
#endif

#endif
