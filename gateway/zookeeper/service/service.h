// What the files of the service share. A *client* is one connection. Its session outlasts it.
//
//   input.c -> client.c -> greeting.c: the first packet opens or resumes a session
//                       -> reads.c:    answered from the mirror at once
//                       -> writes.c:   many clients share one commit (commit/batch.h)
//   the mirror -> events.c -> watches.c
//
// Events are sent when the mirror gets them, and a write is answered when the mirror has it. So a
// client always gets an event before a reply that shows its change.
//
// Callbacks only put a client into the batcher's queue. The client goes on, and is freed, in
// zookeeper_flush().
#ifndef CONCLAVE_GATEWAY_ZOOKEEPER_SERVICE_H
#define CONCLAVE_GATEWAY_ZOOKEEPER_SERVICE_H

#include "commit/leases.h"
#include "common/tables.h"
#include "flow/flow.h"
#include "zookeeper/tree/changes.h"
#include "zookeeper/zookeeper.h"

struct zk_watches {
    GHashTable *by_path; // struct zk_watched
    uint64_t recursive;  // the number of recursive watches
    uint64_t visits;     // numbers the calls of zk_watches_fire()
};

struct zk_sweeper { // deletes empty containers
    uint64_t due_ns;
    GQueue paths; // struct bytes, of the containers that were empty at that time
};

struct zookeeper {
    const struct zookeeper_options *options;
    struct event_base *loop;
    struct keyspace *keyspace; // NULL until it is attached
    struct users *users;
    struct registrar *registrar;
    struct batcher batcher;
    struct zk_tree tree;
    struct mirror_listener listener;
    struct event *tick;
    GQueue clients;
    GHashTable *sessions; // the clients that have a lease, by the id of their session
    struct zk_watches watches;
    GHashTable *unseen_creates; // by parent: children that one revision has created and deleted
    struct zk_sweeper sweeper;
    uint64_t started_ns;
};

struct zk_request {
    struct queued_request queued;
    int32_t xid;
    enum zk_form form;             // whether the packet could be parsed
    struct zk_operation operation; // points into the packet
    bool is_sweep;                 // of the container at the operation's path. A sweep has no reply
    bool has_waited;               // for the barrier of a sync, or an attempt to store the session
    bool is_delayed;               // until the lock-delay of a restore is over
    size_t length;
    uint8_t packet[];
};

#define ZK_READING_SESSION 1 // a bit of the id: its user may only read

struct zk_session {
    int64_t id;
    uint64_t lease; // 0: not stored, because the user may only read or the cluster was full
    struct upstream_wait storing; // the callback of zk_session_store()
    struct zk_session_record record;
    uint64_t heard_ns;   // when the client was last active
    uint64_t renewed_ns; // when the last successful renewal began
    uint64_t renewal_ns; // when the open renewal began. 0: there is none
    bool is_closing;
};

struct zk_client {
    struct request_pipeline pipeline;
    struct zookeeper *zookeeper;
    struct flow_control flow;
    GList in_all;
    bool is_served; // the client has a session
    struct zk_session session;
    struct zk_caller caller; // the ids that ACLs are checked against

    struct buffer partial; // the beginning of a packet ...
    size_t missing;        // ... that lacks so many bytes
    bool must_leave;       // the gateway stops: close after the requests that have begun
    bool has_pinged;       // since the last review. A further ping counts against the quota
    struct room_wait room; // the wait for buffer space for the reply to its oldest request
    size_t reserved_bytes; // for that reply, after the wait
    struct upstream_wait wait;

    GByteArray *output; // held back until the session is certain

    GHashTable *watches; // NULL, or struct zk_watch by its struct zk_watched
    uint64_t visit;      // the last of zk_watches.visits that gave the client an event
    GByteArray *inbox;   // NULL, or events that wait for its user's rights
};

static inline struct zk_request *zk_head(const struct zk_client *client) {
    return client->pipeline.requests.head != NULL ? client->pipeline.requests.head->data : NULL;
}

static inline bool zk_is_delayed(const struct zk_client *client) {
    return zk_head(client) != NULL && zk_head(client)->is_delayed;
}

// ---------------------------------------------------------------- zookeeper.c

bool zk_can_serve(const struct zookeeper *zookeeper);    // with a leader, a mirror, internal keys
int64_t zk_last_zxid(const struct zookeeper *zookeeper); // no visible change is later

// ---------------------------------------------------------------- input.c and output.c

extern const struct connection_protocol zk_protocol;
extern const struct flow_hooks zk_flow_hooks;

struct zk_request *zk_add_request(struct zk_client *client, struct bytes packet);
void zk_finish_head(struct zk_client *client); // removes the oldest request, and frees it

// Call this after adding to client->output. The output is held back while the session is not
// certain.
void zk_send(struct zk_client *client);
// Closes the connection, and drops all output that has not left the gateway yet.
void zk_drop_connection(struct zk_client *client);
void zk_check_output(struct connection *connection); // before a write: the same, if uncertain

// ---------------------------------------------------------------- client.c

struct zk_client *zk_client_create(struct zookeeper *zookeeper, struct connection *connection);
bool zk_client_advance(struct request_pipeline *pipeline, uint64_t now_ns);
void zk_poke(struct zk_client *client); // the client goes on, unless it waits for something
// Ends the client's connection, but not its session. The client gets nothing further.
void zk_end(struct zk_client *client);
void zk_end_for(struct zk_client *client, enum metric reason); // and counts that

// ---------------------------------------------------------------- greeting.c and session.c

// Handles the hello, which is the client's first request. The client is busy meanwhile.
void zk_greet(struct zk_client *client);

// A client that has left may be at another gateway. Its old packets must not take its session back.
static inline bool zk_has_left(const struct zk_client *client) {
    return client->flow.connection == NULL || client->flow.connection->is_deaf ||
           client->pipeline.is_over;
}
// The cluster was full when the session opened. The gateway tries again to store it before a write.
static inline bool zk_session_awaits_storing(const struct zk_session *session) {
    return session->lease == 0 && !(session->id & ZK_READING_SESSION);
}

// Gets a lease and a key for the session. The client must be busy until `done`.
void zk_session_store(struct zk_client *client,
                      void (*done)(void *context, enum wire_status_code status), void *context);
void zk_session_follow(struct zk_client *client); // the client has a lease, so events can end it
bool zk_session_is_own(const struct zk_client *client); // no other connection has taken it
// If the client gets a byte now, will the session last for as long as the client then believes?
bool zk_session_is_certain(const struct zk_client *client);
void zk_session_touch(struct zk_client *client);                   // the client is active
void zk_session_review(struct zk_client *client, uint64_t now_ns); // ten times a second
void zk_session_close(struct zk_client *client); // the client is busy until that is done
void zk_sessions_on_event(struct zookeeper *zookeeper, const struct version *event);

// ---------------------------------------------------------------- reads.c and writes.c

// Adds the reply for a request that changes no node. False: it waits for buffer space and a poke.
bool zk_answer(struct zk_client *client, const struct zk_request *request);
// May the client's user see that this node exists, its stat and its children?
bool zk_may_see(const struct zk_client *client, struct bytes path);

extern const struct batch_hooks zk_batch_hooks;
bool zk_needs_commit(const struct zk_request *request);

// ---------------------------------------------------------------- watches.c and events.c

enum zk_watch_mode {   // bits
    ZK_WATCH_DATA = 1, // these two end with their event
    ZK_WATCH_CHILDREN = 2,
    ZK_WATCH_PERSISTENT = 4,
    ZK_WATCH_RECURSIVE = 8,
};

void zk_watches_open(struct zk_watches *watches);
void zk_watches_close(struct zk_watches *watches);
// False: the watch would exceed the user's quota or the memory for watches.
bool zk_watch_add(struct zk_client *client, struct bytes path, enum zk_watch_mode mode);
// False: the client has no watch on this path with any of these modes.
bool zk_watch_find(struct zk_client *client, struct bytes path, unsigned modes, bool removes);
void zk_watch_remove_all(struct zk_client *client);
// Calls `visit` once for each client that watches for this event, and ends the watches that do not
// persist. `visit` must not change watches.
void zk_watches_fire(struct zk_watches *watches, enum zk_event event, struct bytes path,
                     void (*visit)(void *context, struct zk_client *client), void *context);

void zk_events_on_internal(void *zookeeper, const struct version *event); // of an internal key
void zk_events_on_key(void *zookeeper, const struct version *event);      // of any other
void zk_events_end_revision(void *zookeeper, uint64_t revision);
// Sends the events that have waited. False: the user's rights are not current.
bool zk_events_flush(struct zk_client *client);
// The same, before a reply that is ready. That needs no rights unless an event waits.
static inline bool zk_events_precede_reply(struct zk_client *client) {
    return client->inbox == NULL || zk_events_flush(client);
}
// The request setWatches, without its reply. False: its watches or ACLs exceed a limit.
bool zk_events_catch_up(struct zk_client *client, const struct zk_operation *operation);

// ---------------------------------------------------------------- words.c and sweeper.c

bool zk_answer_word(struct zk_client *client, struct bytes word); // false: no four-letter command
void zk_sweep(struct zookeeper *zookeeper, uint64_t now_ns);      // ten times a second

#endif
