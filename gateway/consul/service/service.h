// What the files of the service share.
//
//   login.c: who may call -> routes.c -> queries.c:  reads, and blocking queries (readings.c)
//                                    -> writes.c:   many calls share one commit (commit/batch.h)
//                                    -> sessions.c: create, renew and destroy (renewer.c)
//                                    -> agent.c:    what the gateway says about itself
//   the mirror -> sweeper.c: releases the locks of ended sessions
//
// Each call is a pipeline with one request. So calls that can go on wait in the batcher's queue,
// where identities take turns.
#ifndef CONCLAVE_GATEWAY_CONSUL_SERVICE_H
#define CONCLAVE_GATEWAY_CONSUL_SERVICE_H

#include <event2/event.h>
#include <inttypes.h>

#include "commit/batch.h"
#include "commit/leases.h"
#include "common/tables.h"
#include "consul/consul.h"
#include "consul/data/changes.h"
#include "consul/text/target.h"
#include "mirror/watchers.h"
#include "mirror/work.h"
#include "serve/rest.h"
#include "serve/state.h"

#define CONSUL_JSON_TYPE "application/json"
// Clients look for its first words.
#define CONSUL_UNKNOWN_USER                                                                        \
    "ACL not found. The token or certificate is not that of a current identity. A token "          \
    "overrides a certificate, so remove an old one"

struct consul {
    const struct consul_options *options;
    struct event_base *loop;
    struct server *server;
    struct keyspace *keyspace;
    struct users *users;
    struct rpc_service service;
    struct consul_layout layout;
    struct batcher batcher;
    struct mirror_listener listener;
    struct event *tick;
    bool is_stopping;

    uint64_t fresh_ns; // the mirror has all that was committed before this time. 0: not yet
    uint64_t probe_ns; // when the open barrier for that began. 0: there is none
    struct upstream_wait probe;

    GHashTable *logins;        // the calls that wait for their login, as struct rpc_call
    GQueue queries;            // that have no answer yet
    GHashTable *waiting;       // GQueue of calls by the number of a session. 0 stands for any
    uint64_t sessions_changed; // no session has begun or ended after this revision
    GHashTable *old_trees;     // gives each tree that is older than the mirror its own index
    GHashTable *kept;          // the sessions that this gateway renews, by number
    struct consul_sweeper *sweeper;
};

struct consul_call { // the first field of a larger struct, whose other fields start as zeros
    struct request_pipeline pipeline; // without an upstream if the call needs no login
    struct queued_request queued;
    struct consul *consul;
    struct rpc_call *rpc;
    struct rest_request request;
    struct consul_target target;
    const char *subject;                     // the rest of the path, such as a key
    void (*step)(struct consul_call *call);  // the call's next step
    void (*clear)(struct consul_call *call); // frees the other fields. May be NULL
    struct upstream_wait wait;
    GList in_waiting;        // the link's data is NULL unless the call is in `waiting` ...
    int64_t awaited_session; // ... for this number
};

struct consul_handler {
    size_t bytes; // of its struct
    void (*begin)(struct consul_call *call);
};

static inline bool consul_has(const struct consul_call *call, const char *parameter) {
    return consul_parameter(&call->target, parameter) != NULL;
}
// True if the mirror has long been unconfirmed. Queries fail then, so that holders learn of it.
bool consul_has_lost_cluster(const struct consul *consul);

// ---------------------------------------------------------------- login.c and routes.c

enum { CONSUL_HEADER_NAMESPACE, CONSUL_HEADER_PARTITION }; // in rest_request.more_headers

struct rpc_service consul_service(struct consul *consul);
void consul_logins_review(struct consul *consul); // several times a second
void consul_route(struct rpc_call *rpc, const ProtobufCMessage *message);

// ---------------------------------------------------------------- call.c

// `step` runs later: when the batcher gets to it, after a barrier, or once the rights are current.
void consul_later(struct consul_call *call, void (*step)(struct consul_call *call));
void consul_sync(struct consul_call *call, void (*step)(struct consul_call *call)); // or fails it
void consul_await_rights(struct consul_call *call, void (*step)(struct consul_call *call));
bool consul_advance(struct request_pipeline *pipeline, uint64_t now_ns);

// The call's `step` follows when this session begins or ends, or is swept, or with consul_wake().
void consul_await_session(struct consul_call *call, int64_t number);
void consul_wake_for_session(struct consul *consul, int64_t number);
void consul_wake(struct consul_call *call); // the call need not wait for a session

void consul_respond_text(struct rpc_call *rpc, int status, const char *text); // and no more
// All these free the call.
void consul_finish(struct consul_call *call);
void consul_reply(struct consul_call *call, struct rest_response *response);
void consul_reply_json(struct consul_call *call, const char *text);
G_GNUC_PRINTF(3, 4)
void consul_refuse(struct consul_call *call, int status, const char *format, ...);
void consul_fail(struct consul_call *call,
                 enum wire_status_code status); // of the cluster or the engine
void consul_refuse_size(struct consul *consul, struct rpc_call *rpc,
                        uint64_t bytes); // also finishes the rpc

// ---------------------------------------------------------------- queries.c and readings.c
// Reads, which may block. queries.c decides when they run, and readings.c what they read.
//
// A query *looks* at the mirror. If the client has sent an index, and nothing that the query reads
// has changed since, the query blocks. An event, the deadline, or a change of the user's rights
// makes it look again.

struct consul_query {
    struct consul_call call;
    // Reads the mirror with current rights, and calls consul_query_block() or _answer().
    void (*read)(struct consul_query *query);
    uint64_t index;       // that the client has seen. 0: the query must not block (any more)
    uint64_t seen_index;  // the same, also after the query has blocked
    uint64_t deadline_ns; // by node_clock_ns()
    uint64_t cluster_uid; // when the query began. Another cluster does not know the index
    bool is_stale;        // the client accepts a stale answer, so no barrier is needed
    // The query fails if the gateway loses the cluster. A holder may watch its lock with `stale`
    // too.
    bool needs_cluster;
    GList in_queries;

    // What the query reads: these names, or else this session. 0 stands for all sessions.
    struct bytes *name; // or NULL
    uint8_t *end;       // of the range
    struct range range;
    struct consul_id session;

    bool is_blocked;
    uint64_t rights_seen; // the last change of the user's rights that the query has seen
    struct watcher watcher;
    struct deadline deadline;
};

void consul_query_begin(struct consul_query *query, void (*read)(struct consul_query *query));
void consul_query_look(struct consul_call *call);
void consul_query_block(struct consul_query *query, uint64_t revision); // at which it was read
void consul_query_answer(struct consul_query *query, uint64_t index,
                         struct rest_response *response);

// ---------------------------------------------------------------- the handlers

extern const struct consul_handler consul_get_keys, consul_get_session, consul_get_sessions;
void consul_queries_review(struct consul *consul); // several times a second

extern const struct consul_handler consul_put_key, consul_delete_keys, consul_put_txn;
extern const struct batch_hooks consul_batch_hooks;

extern const struct consul_handler consul_create_session, consul_renew_session,
    consul_destroy_session;

extern const struct consul_handler consul_get_self, consul_get_leader, consul_get_peers;

// ---------------------------------------------------------------- renewer.c and sweeper.c

#define CONSUL_KEPT_MS 30000u // the lease of a session that this gateway renews
// Keeps renewing the session's lease, so that it lasts at least so long from now. 0: for ever.
void consul_keep(struct consul *consul, struct upstream *upstream, int64_t number,
                 uint64_t lifetime_ns);
void consul_renewer_review(struct consul *consul, uint64_t now_ns); // several times a second
void consul_renewer_clear(struct consul *consul);

// Must the sweeper skip the entries that the gateway may not write? That is so if all clients have
// the gateway's identity, and that identity may write only some entries.
bool consul_sweeps_part(const struct consul *consul);
// There is a sweeper while the mirror is open. A new sweeper looks at all records.
void consul_sweeper_begin(struct consul *consul);
void consul_sweeper_end(struct consul *consul); // there need not be one
void consul_sweeper_on_record(struct consul_sweeper *sweeper, const struct version *event);
void consul_sweeper_on_key(struct consul_sweeper *sweeper, const struct version *event);
void consul_sweeper_on_session_end(struct consul_sweeper *sweeper, int64_t session);
bool consul_sweeper_has_work(const struct consul_sweeper *sweeper);
void consul_sweeper_work(struct consul_sweeper *sweeper);
bool consul_sweeper_knows_locks(const struct consul_sweeper *sweeper, int64_t session);

#endif
