// Checks of a request that do not depend on the keys. They look at all its branches, as etcd does.
#ifndef CONCLAVE_GATEWAY_ETCD_CHECK_H
#define CONCLAVE_GATEWAY_ETCD_CHECK_H

#include "service.h"

// `most` limits the length of each list of a transaction, together with those of the transactions around it.
enum etcd_error check_form(const Etcd__RequestOp *op, size_t most);
bool check_permissions(struct upstream *upstream, const Etcd__RequestOp *op);
void check_report_denial(struct upstream *upstream, const Etcd__RequestOp *op); // to the audit log
bool check_only_reads(const Etcd__RequestOp *op);
bool check_is_serializable(const Etcd__RequestOp *op);

#endif
