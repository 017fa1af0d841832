// Locks by name and token: for resources that check tokens, for operators, and for locks that
// another process holds. To hold a lock yourself, use conclave_grant_acquire() in conclave.h.
#ifndef CONCLAVE_LOCKS_H
#define CONCLAVE_LOCKS_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

// Releases the grant with this token, of any kind, and no other grant. If this handle has it as a
// struct conclave_grant, that is lost with CONCLAVE_FORCED. For the acquires of call.h it ends one
// acquire, and only the last release reaches the cluster.
//
// CONCLAVE_OK, _NOT_HOLDER, _UNKNOWN (the library keeps retrying the release), _MISMATCH: several
// shared holders were granted at the same moment and have the same token, so the handle does not
// know which lease you mean. Nothing was released: use lock_release_under.
enum conclave_status conclave_lock_release_start(conclave_t *handle, const char *name,
                                                 uint64_t token, conclave_done_fn done,
                                                 void *context);
enum conclave_status conclave_lock_release_under_start(conclave_t *handle, const char *name,
                                                       uint64_t token, uint64_t lease,
                                                       conclave_done_fn done, void *context);
enum conclave_status conclave_lock_release(conclave_t *handle, const char *name, uint64_t token);
enum conclave_status conclave_lock_release_under(conclave_t *handle, const char *name,
                                                 uint64_t token, uint64_t lease);

// Asks whether this token still holds the lock. CONCLAVE_OK: yes. _STALE_TOKEN: no; result.token is
// the newest holder's token, or 0 if the lock is free. _TIMEOUT.
enum conclave_status conclave_lock_check_start(conclave_t *handle, const char *name, uint64_t token,
                                               conclave_done_fn done, void *context);
// With CONCLAVE_STALE_TOKEN, *newest is the newest holder's token, or 0 if the lock is free.
enum conclave_status conclave_lock_check(conclave_t *handle, const char *name, uint64_t token,
                                         uint64_t *newest);

// For operators: takes the lock from the holder with this token, or from all holders if token is 0.
// A holder may still be working: only a resource that checks tokens can refuse its writes. Every
// node logs the call. CONCLAVE_OK: result.count holders lost the lock, perhaps 0. _UNKNOWN,
// _TIMEOUT.
enum conclave_status conclave_lock_force_release_start(conclave_t *handle, const char *name,
                                                       uint64_t token, conclave_done_fn done,
                                                       void *context);
// *lost: number of holders that lost the lock.
enum conclave_status conclave_lock_force_release(conclave_t *handle, const char *name,
                                                 uint64_t token, uint64_t *lost);

// Lists the holders. CONCLAVE_OK (count 0: the lock is free), _TIMEOUT.
enum conclave_status conclave_lock_holders_start(conclave_t *handle, const char *name,
                                                 conclave_done_fn done, void *context);
enum conclave_status conclave_lock_holders(conclave_t *handle, const char *name,
                                           struct conclave_claim *claims, uint32_t max,
                                           uint32_t *listed, uint64_t *count);

// Lists the waiting clients in order, after skipping the first `skip`. CONCLAVE_OK, _TIMEOUT.
enum conclave_status conclave_lock_queue_start(conclave_t *handle, const char *name, uint64_t skip,
                                               conclave_done_fn done, void *context);
enum conclave_status conclave_lock_queue(conclave_t *handle, const char *name, uint64_t skip,
                                         struct conclave_claim *claims, uint32_t max,
                                         uint32_t *listed, uint64_t *count);

#ifdef __cplusplus
}
#endif

#endif
