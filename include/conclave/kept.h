// Locks that a handle keeps until another client wants them (conclave_grant_options.keep_ms), and
// conversions between shared and exclusive. docs/guides/kept-locks.md says when to use them.
//
// If the handle has kept the lock, an acquire sends no packet, and gets the same token as before. A
// kept exclusive lock also serves shared acquires. The lock goes back as soon as it is unused
//   - if another client wants it,
//   - if a write of this handle that it fences has no answer when you release it,
//   - if it has been unused longest, and the handle has reached conclave_options.locks.
// Another handle that uses the lease gets CONCLAVE_MISMATCH for a kept lock.
#ifndef CONCLAVE_KEPT_H
#define CONCLAVE_KEPT_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

// Stops keeping a lock: it goes back as soon as it is unused, and the next acquire gets a new
// token. Call it before the release if a write to another resource may still be on its way. Never
// waits. CONCLAVE_OK, or _NOT_FOUND if the handle does not have the lock.
enum conclave_status conclave_lock_give_back(conclave_t *handle, const char *name, uint64_t lease);

// The token that a shared acquire would get without a packet, or 0. The call counts as an acquire
// of the kept lock that is released at once. While the token stays the same, no other handle has
// held the lock exclusively. This handle may have, unless you have downgraded the lock. Never waits
// for the cluster.
uint64_t conclave_lock_kept(conclave_t *handle, const char *name, uint64_t lease);

// How many locks and leaderships the handle holds, keeps or is giving back under this lease. With
// 0, and no acquire open, closing the lease costs no kept lock.
uint32_t conclave_lease_locks(const conclave_t *handle, uint64_t lease);

// Conversions work for a single lock, kept or not. No writer gets the lock in between. The calls
// themselves return CONCLAVE_NOT_HOLDER if the grant has ended, and _MISMATCH for other kinds of
// grants.

// From exclusive to shared, with the same token. From this call on you may only read, whatever the
// result. CONCLAVE_OK, _NOT_HOLDER, _NO_LEASE, _LEASE_EXPIRED; with _TIMEOUT and _UNKNOWN, other
// readers may still wait. Without keep_ms and on_wanted, the handle's other readers join the
// downgraded grant only until you release it, and readers with on_wanted wait for a new grant.
enum conclave_status conclave_grant_downgrade_start(const struct conclave_grant *grant,
                                                    conclave_done_fn done, void *context);
enum conclave_status conclave_grant_downgrade(const struct conclave_grant *grant);

// From shared to exclusive. It waits until the other holders have released, ahead of all other
// waiters. With CONCLAVE_OK the grant has a new token: result.grant, or *grant in the blocking
// call. Statuses as for conclave_grant_acquire(), and:
//   CONCLAVE_CONFLICT  another holder is upgrading, and waits for you. Release the lock, and
//                      acquire it again.
//   CONCLAVE_UNKNOWN   the grant is lost, and the handle releases the lock.
// After other statuses you still hold the shared lock. An upgrade that is abandoned or interrupted
// may still succeed: see conclave_grant_token(). You can upgrade again at once. You can release
// the grant at any time, which cancels its upgrade.
CONCLAVE_MUST_CHECK enum conclave_status
conclave_grant_upgrade_start(const struct conclave_grant *grant, uint64_t wait_ms,
                             conclave_done_fn done, void *context);
CONCLAVE_MUST_CHECK enum conclave_status conclave_grant_upgrade(struct conclave_grant *grant,
                                                                uint64_t wait_ms);

#ifdef __cplusplus
}
#endif

#endif
