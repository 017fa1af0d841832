// etcd's rules for the leases of commit/leases.h.
#ifndef CONCLAVE_GATEWAY_ETCD_LEASE_H
#define CONCLAVE_GATEWAY_ETCD_LEASE_H

#include "commit/leases.h"

#define ETCD_TTL_S_MIN 2 // as with its default timing

// id 0: a random one. `host` may be NULL.
static inline void lease_grant_id(struct upstream *upstream, int64_t id, int64_t ttl_s,
                                  const char *host, lease_granted_fn *done, void *context) {
    ttl_s = CLAMP(ttl_s, ETCD_TTL_S_MIN, (int64_t)(WIRE_LONG_TTL_MS_MAX / 1000));
    const struct lease_order order = {names_of_etcd(id != 0 ? id : lease_draw_id()),
                                      (uint64_t)ttl_s * 1000, bytes_of_text(upstream->identity),
                                      "etcd lease", host};
    lease_grant_named(upstream, &order, done, context);
}

#endif
