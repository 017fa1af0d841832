// For the handlers of the service KV.
#ifndef CONCLAVE_GATEWAY_ETCD_KV_H
#define CONCLAVE_GATEWAY_ETCD_KV_H

#include "txn.h"

// Checks the form and size of the call's request. False: it has finished the call with an error.
bool kv_accept(struct rpc_call *call, Etcd__RequestOp op);

#endif
