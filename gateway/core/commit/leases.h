// Leases that clients know by an id of their protocol. Such an id is an internal key
// (mirror/names.h), bound to a *pausable* lease of the cluster, whose time stops in an outage.
// renewals.c renews them.
#ifndef CONCLAVE_GATEWAY_LEASES_H
#define CONCLAVE_GATEWAY_LEASES_H

#include "plan.h"
#include "upstream.h"

// The key of this id. NULL: the mirror has no such key.
const struct version *lease_find_key(const struct mirror *mirror, struct lease_name name);
// The cluster's lease with this id, if keys can be bound to it. 0: the mirror has none. A restore
// gives each lease a new number, so that it runs out.
uint64_t lease_find_usable(const struct mirror *mirror, struct lease_name name);
struct bytes lease_record(const struct version *key); // the protocol's data in the key's value
const struct version *lease_plan_read(struct plan *plan, struct lease_name name); // guards its key
// Gives the key of a usable lease another record.
void lease_plan_record(struct plan *plan, struct lease_name name, uint64_t lease,
                       struct bytes record);

int64_t lease_draw_id(void); // above 0

struct lease_parameters { // what to grant
    struct lease_name name;
    uint64_t ttl_ms;
    struct bytes record;      // for the key. The record and the texts are copied
    const char *title, *host; // of the client, for the lease's note. NULL: no note
};
// WIRE_CONFLICT: the id is in use. `done` may be called at once, here and below.
typedef void lease_granted_fn(void *context, enum wire_status_code status, int64_t id,
                              uint64_t ttl_ms);
void lease_grant_named(struct upstream *upstream, const struct lease_parameters *parameters,
                       lease_granted_fn *done, void *context);

// Sends WIRE_OP_LEASE_REVOKE or _TTL. `result` is NULL after an error.
typedef void lease_done_fn(void *context, enum wire_status_code status, int64_t id,
                           const struct engine_result *result);
void lease_send(struct upstream *upstream, uint16_t op, struct lease_name name, lease_done_fn *done,
                void *context);

static inline bool lease_is_gone(enum wire_status_code status) {
    return status == WIRE_NO_LEASE || status == WIRE_LEASE_EXPIRED;
}

// ---------------------------------------------------------------- renewals.c
// Renews these leases. No sockets and no clock are used here.
//
// A renewal waits for no other work of the gateway. The renewal uses the engine's spare calls, and
// asks the cluster for what the mirror does not have. Renewals of one identity share requests.

// Returns the one shared object, which stays in keyspace->renewals until all holders have let go.
// Hold it, and the upstream, until your renewals are done. Don't let go in `done`.
struct renewals *renewals_hold(struct keyspace *keyspace);
void renewals_let_go(struct keyspace *keyspace);

// WIRE_OK: the renewal is committed. Otherwise ttl_ms is 0. `done` may be called at once.
typedef void renewal_done_fn(void *context, enum wire_status_code status, int64_t id,
                             uint64_t ttl_ms);
void renewals_start(struct renewals *renewals, struct upstream *upstream, struct lease_name name,
                    renewal_done_fn *done, void *context);

#endif
