// Runs the requests of a client in their order. See service.h.
#include "service.h"

#define TIME_SLICE_NS MS_NS // then the other clients go first
#define HELD_BYTES    MIB   // of output that waits for a renewal. Then the requests wait too

struct zk_client *zk_client_create(struct zookeeper *zookeeper, struct connection *connection) {
    struct zk_client *client = g_new(struct zk_client, 1);
    *client = (struct zk_client){{&zookeeper->batcher, .in_queue = {client}},
                                 zookeeper,
                                 .in_all = {client},
                                 .output = g_byte_array_new()};
    flow_open(&client->flow, &zk_flow_hooks, &client->pipeline, connection);
    g_queue_push_tail_link(&zookeeper->clients, &client->in_all);
    metrics[GAUGE_ZOOKEEPER_CONNECTIONS] = zookeeper->clients.length;
    return client;
}

static void free_client(struct zk_client *client) {
    struct zookeeper *zookeeper = client->zookeeper;
    pipeline_wait_in(&client->pipeline, NULL);
    g_queue_unlink(&zookeeper->clients, &client->in_all);
    metrics[GAUGE_ZOOKEEPER_CONNECTIONS] = zookeeper->clients.length;
    if (client->pipeline.upstream != NULL)
        users_release(zookeeper->users, client->pipeline.upstream);
    zk_caller_clear(&client->caller);
    g_byte_array_unref(client->output);
    g_free(client);
}

// ---------------------------------------------------------------- waiting and ending

void zk_poke(struct zk_client *client) {
    if (!client->pipeline.is_busy && client->pipeline.queue == NULL)
        pipeline_resume(&client->pipeline);
}

void zk_end(struct zk_client *client) {
    GHashTable *sessions = client->zookeeper->sessions;
    if (client->pipeline.is_over) return;
    client->pipeline.is_over = client->flow.has_read_all = true;
    if (g_hash_table_lookup(sessions, &client->session.id) == client)
        g_hash_table_remove(sessions, &client->session.id);
    if (client->flow.connection != NULL) connection_touch(client->flow.connection);
    if (!client->pipeline.is_busy) pipeline_resume(&client->pipeline);
}

void zk_end_for(struct zk_client *client, enum metric reason) {
    metrics[reason] += !client->pipeline.is_over;
    zk_end(client);
}

static void release_client_state(struct zk_client *client) {
    zk_end(client);
    while (zk_head(client) != NULL) zk_finish_head(client);
    share_cancel(&client->flow.pace);
    postponed_remove(&client->room);
    client->reserved_bytes = 0;
    zk_watch_remove_all(client);
    g_clear_pointer(&client->inbox, g_byte_array_unref);
    zk_send(client);
    pipeline_wait_in(&client->pipeline, NULL);
    if (client->flow.connection == NULL && client->session.renewal_ns == 0) free_client(client);
}

// ZooKeeper's clients have no other way to learn that a server cannot serve them.
static void on_rights(void *context, enum wire_status_code status) {
    struct zk_client *client = context;
    bool is_refused = status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED;
    if (status != WIRE_OK)
        zk_end_for(client, is_refused ? COUNT_ZOOKEEPER_REVOKED : COUNT_ZOOKEEPER_UNAVAILABLE);
    pipeline_resume(&client->pipeline);
}

static void on_barrier(void *client, enum wire_status_code status) {
    zk_head(client)->has_waited = true;
    on_rights(client, status);
}

static void await(struct zk_client *client,
                  void (*done)(void *context, enum wire_status_code status),
                  void (*begin)(struct upstream *upstream, struct upstream_wait *wait)) {
    client->pipeline.is_busy = true;
    client->wait = (struct upstream_wait){done, client};
    begin(client->pipeline.upstream, &client->wait);
}

// After store_session(). If the cluster is still full, the write goes on, but may only delete.
// A client that has left may have been told that its session is over, so its write must not run.
static void on_stored(void *context, enum wire_status_code status) {
    struct zk_client *client = context;
    if (zk_has_left(client) || !zk_session_is_own(client)) status = WIRE_NO_LEASE;
    if (status == WIRE_OK) zk_session_follow(client);
    on_barrier(client, status == WIRE_FULL ? WIRE_OK : status);
}

// ---------------------------------------------------------------- one request

// Charges the request to the quota `requests`; closing a session is free. False: it must wait. If
// the connection has closed, the client ends instead: no buffer limit counts its requests any more.
static bool charge_to_quota(struct zk_client *client, struct zk_request *request) {
    request->queued.is_paid |= request->operation.type == ZK_CLOSE_SESSION;
    if (flow_pay(&client->flow, &request->queued, PACE_ORDINARY)) return true;
    if (client->flow.connection == NULL) zk_end(client);
    return false;
}

// After a restore, ephemeral nodes wait for the lock-delay. zk_session_review() pokes the client.
static bool awaits_lock_delay(struct zk_client *client, struct zk_request *request) {
    if (!(client->zookeeper->keyspace->barrier.flags & WIRE_BARRIER_CLOSED))
        request->is_delayed = false;
    if (request->is_delayed && zk_has_left(client)) zk_end(client);
    return request->is_delayed;
}

// For buffer space, a lock-delay, unread output or the quota. Reserved space is already counted.
static bool must_wait(struct zk_client *client, struct zk_request *request) {
    if (client->room.link.data != NULL || awaits_lock_delay(client, request)) return true;
    if (client->reserved_bytes == 0 &&
        flow_must_stall(&client->flow, client->output->len >= HELD_BYTES))
        return true;
    return !charge_to_quota(client, request);
}

// Before a write: tries again to store a session for which the cluster was too full at its opening.
static void store_session(struct zk_client *client) {
    client->pipeline.is_busy = true;
    if (zk_has_left(client))
        on_stored(client, WIRE_NO_LEASE);
    else
        zk_session_store(client, on_stored, client);
}

// Answers the oldest request, or starts what it must wait for. False: the request waits.
static bool serve(struct zk_client *client, struct zk_request *request) {
    int32_t type = request->form == ZK_WELL_FORMED ? request->operation.type : 0;
    if (must_wait(client, request)) return false;
    if (zk_needs_commit(request) && zk_session_awaits_storing(&client->session) &&
        !request->has_waited) {
        store_session(client);
    } else if (zk_needs_commit(request)) {
        pipeline_join_queue(&client->pipeline, false);
    } else if (type == ZK_SYNC && !request->has_waited) {
        await(client, on_barrier, upstream_sync);
    } else if (type == ZK_CLOSE_SESSION) {
        zk_session_close(client);
    } else if (zk_answer(client, request)) {
        zk_finish_head(client);
        return true;
    }
    return false;
}

// ---------------------------------------------------------------- all requests

// False: the client waits.
static bool run_requests(struct zk_client *client, uint64_t end_ns) {
    if (!zk_events_flush(client)) {
        await(client, on_rights, upstream_await_rights);
        return false;
    }
    for (struct zk_request *head; !client->pipeline.is_over && (head = zk_head(client)) != NULL;) {
        if (!serve(client, head)) return false;
        if (zk_head(client) == NULL) flow_read_on(&client->flow);
        pipeline_wait_in(&client->pipeline, NULL);
        if (zk_head(client) != NULL && keyspace_now_ns(client->zookeeper->keyspace) > end_ns) {
            zk_session_touch(client); // its pings may wait behind these requests
            pipeline_resume(&client->pipeline);
            return false;
        }
    }
    return true;
}

bool zk_client_advance(struct request_pipeline *pipeline, uint64_t now_ns) {
    struct zk_client *client = (struct zk_client *)pipeline;
    flow_read_on(&client->flow);
    pipeline_wait_in(pipeline, NULL);
    bool goes_on = !pipeline->is_over && !client->must_leave;
    bool only_queues = zk_head(client) != NULL && zk_needs_commit(zk_head(client));
    if (goes_on && !client->is_served && zk_head(client) != NULL) {
        zk_greet(client);
        return true;
    }
    if (goes_on && client->is_served && !run_requests(client, now_ns + shares_slice(TIME_SLICE_NS)))
        return !only_queues;
    if (pipeline->is_over || !goes_on || client->flow.connection == NULL ||
        client->flow.connection->is_deaf)
        release_client_state(client);
    return true;
}
