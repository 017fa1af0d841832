// Renews the leases of etcd's clients. No sockets and no clock are used here.
//
// A renewal waits for no other work of the gateway. It uses the engine's spare calls, and asks the
// cluster for what the mirror does not have. Renewals of one identity share requests.
#ifndef CONCLAVE_GATEWAY_ETCD_RENEWALS_H
#define CONCLAVE_GATEWAY_ETCD_RENEWALS_H

#include "service.h"

// Each call returns the same object, which is in etcd->renewals until all have let go of it. Hold
// it, and the upstream, until your renewals are done. Don't let go of it in `done`.
struct renewals *renewals_hold(struct etcd *etcd);
void renewals_let_go(struct etcd *etcd);

// ETCD_OK: the renewal is committed. Otherwise ttl_s is 0. It may be called at once.
typedef void renewal_done_fn(void *context, enum etcd_error error, int64_t id, int64_t ttl_s);
void renewals_start(struct renewals *renewals, struct upstream *upstream, int64_t id,
                    renewal_done_fn *done, void *context);

#endif
