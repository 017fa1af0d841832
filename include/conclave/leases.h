// Leases that the program renews itself, and those of other clients. Most programs need only
// conclave_lease_open() in conclave.h.
#ifndef CONCLAVE_LEASES_H
#define CONCLAVE_LEASES_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

struct conclave_lease { // one lease in the answer of lease_list
    uint64_t lease;
    uint64_t remaining_ms; // 0: expired, and about to be removed
    uint32_t ttl_ms;
    uint32_t delay_ms; // lock-delay
    uint32_t claims;   // locks and leaderships held or waited for under it
    uint32_t keys;     // keys that are deleted when it ends
};

// Grants a lease that you renew yourself. It uses only ttl_ms (10 ms to 24 h; conclave/keys.h
// allows more) and delay_ms. CONCLAVE_OK, _FULL, _UNKNOWN, _TIMEOUT.
enum conclave_status conclave_lease_grant_with_start(conclave_t *handle,
                                                     const struct conclave_lease_options *options,
                                                     conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lease_grant_with_start);
enum conclave_status conclave_lease_grant_with(conclave_t *handle,
                                               const struct conclave_lease_options *options,
                                               uint64_t *lease)
    CONCLAVE_SIZED(conclave_lease_grant_with);

// Renews a lease once, for its full TTL. CONCLAVE_OK, _NO_LEASE, _LEASE_EXPIRED, _UNKNOWN,
// _TIMEOUT.
enum conclave_status conclave_lease_keepalive_start(conclave_t *handle, uint64_t lease,
                                                    conclave_done_fn done, void *context);
enum conclave_status conclave_lease_keepalive(conclave_t *handle, uint64_t lease, uint64_t *ttl_ms);

// Renews 1 to CONCLAVE_KEEPALIVE_MAX leases with one packet, for programs that keep thousands of
// leases for others. CONCLAVE_OK: result.renewed shows which were renewed; the others no longer
// exist. _UNKNOWN, _TIMEOUT.
#define CONCLAVE_KEEPALIVE_MAX 128
enum conclave_status conclave_lease_keepalive_many_start(conclave_t *handle, const uint64_t *leases,
                                                         uint32_t count, conclave_done_fn done,
                                                         void *context);
enum conclave_status conclave_lease_keepalive_many(conclave_t *handle, const uint64_t *leases,
                                                   uint32_t count, uint64_t renewed[2]);

// Ends a lease now, with everything held under it. Statuses as for lease_keepalive.
enum conclave_status conclave_lease_revoke_start(conclave_t *handle, uint64_t lease,
                                                 conclave_done_fn done, void *context);
enum conclave_status conclave_lease_revoke(conclave_t *handle, uint64_t lease);

// Reads a lease's remaining time. CONCLAVE_OK, _NO_LEASE, _LEASE_EXPIRED, _TIMEOUT.
enum conclave_status conclave_lease_ttl_start(conclave_t *handle, uint64_t lease,
                                              conclave_done_fn done, void *context);
enum conclave_status conclave_lease_ttl(conclave_t *handle, uint64_t lease, uint64_t *remaining_ms,
                                        uint64_t *ttl_ms);

// Lists the cluster's leases. Start with next = 0, and continue with result.next until it is 0. The
// first result has all leases of one revision. You get pages only below feature level 15, and from
// the blocking call if `max` is below *count or at most CONCLAVE_LIST_MAX. CONCLAVE_OK, _COMPACTED
// (the leader has changed between two pages: start again), _BUSY, _SYSTEM, _TIMEOUT.
enum conclave_status conclave_lease_list_start(conclave_t *handle, uint64_t next,
                                               conclave_done_fn done, void *context);
enum conclave_status conclave_lease_list(conclave_t *handle, uint64_t *next,
                                         struct conclave_lease *leases, uint32_t max,
                                         uint32_t *listed, uint64_t *count);

// Keeps an existing lease alive: renews it at once and learns its TTL. Statuses as for
// lease_keepalive, and CONCLAVE_BAD_REQUEST if margin_ms is more than half the TTL. If this handle
// has lost the lease, call conclave_lease_forget() first.
enum conclave_status conclave_lease_adopt_start(conclave_t *handle, uint64_t lease,
                                                const struct conclave_lease_options *options,
                                                conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lease_adopt_start);
enum conclave_status conclave_lease_adopt(conclave_t *handle, uint64_t lease,
                                          const struct conclave_lease_options *options,
                                          uint64_t *ttl_ms) CONCLAVE_SIZED(conclave_lease_adopt);

// Stops renewing a lease, which then expires at the cluster unless another handle adopts it. Locks
// that are only kept go back. CONCLAVE_OK, or _NO_LEASE if this handle does not keep it alive. You
// may call it from callbacks.
enum conclave_status conclave_lease_forget(conclave_t *handle, uint64_t lease);

#ifdef __cplusplus
}
#endif

#endif
