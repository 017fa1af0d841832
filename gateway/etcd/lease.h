// Leases. An id of etcd is an internal key that is bound to a lease of the cluster (mirror/names.h).
#ifndef CONCLAVE_GATEWAY_ETCD_LEASE_H
#define CONCLAVE_GATEWAY_ETCD_LEASE_H

#include "service.h"

const struct version *lease_find_key(const struct mirror *mirror,
                                     int64_t id); // NULL: there is none
// The cluster's lease with this id, if keys can be bound to it. 0: the mirror has none. A restore gives each lease
// a new number, so that it runs out.
uint64_t lease_find_usable(const struct mirror *mirror, int64_t id);

// The `mode` of a grant or a renewal: patient, if the cluster has such leases.
uint8_t lease_flags(const struct upstream *upstream);

// id 0: a random one. `done` may be called at once, here and below.
typedef void lease_granted_fn(void *context, enum etcd_error error, int64_t id, int64_t ttl_s);
void lease_grant_id(struct upstream *upstream, int64_t id, int64_t ttl_s, lease_granted_fn *done,
                    void *context);

// Sends WIRE_OP_LEASE_REVOKE or _TTL for the lease with this id. `result` is NULL after an error.
typedef void lease_done_fn(void *context, enum etcd_error error, int64_t id,
                           const struct engine_result *result);
void lease_send(struct upstream *upstream, uint16_t op, int64_t id, lease_done_fn *done,
                void *context);

#endif
