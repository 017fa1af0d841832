// Requests that wait while an upstream's engine (the core of the client library) has too many open.
// So a burst is served late instead of refused.
//
// The requests start in their order, except that barriers, reads of rights and urgent calls come
// first. A request that has waited for longer than the keyspace's timeout ends with ENGINE_TIMEOUT,
// unsent.
#ifndef CONCLAVE_GATEWAY_BACKLOG_H
#define CONCLAVE_GATEWAY_BACKLOG_H

#include "upstream.h"

#define BACKLOG_MAX 65536u // of one upstream

// Like engine_start(). ENGINE_LIMIT: the backlog is full.
enum wire_status_code backlog_call(struct upstream *upstream, const struct engine_call *call,
                                   engine_done_fn done, void *context);
// The same for engine_transact(), without results. This also wakes the upstream.
enum wire_status_code backlog_transact(struct upstream *upstream, const struct conclave_step *steps,
                                       size_t count, const struct engine_task *task);
// Starts the requests that now fit, and may run callbacks. After engine_close(), all requests end.
void backlog_flush(struct upstream *upstream);

#endif
