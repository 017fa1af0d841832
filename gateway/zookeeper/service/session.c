// Keeps the session of a connected client alive, and ends the connection when the session is gone,
// has moved, or is in doubt. greeting.c opens it.
//
// With the timeout T, the lease lasts for T and a slack after a renewal began. Any activity renews
// it once the last renewal is older than the slack. So a session lasts for T after the last packet.
#include "service.h"

#define ZK_PING_XID (-2)

static uint64_t timeout_of(const struct zk_session *session) {
    return session->record.timeout_ms * MS_NS;
}

static uint64_t slack_of(const struct zk_session *session) {
    return zk_slack_ms(session->record.timeout_ms) * MS_NS;
}

static struct lease_name name_of(const struct zk_client *client) {
    return zk_name_of_session(&client->zookeeper->tree.layout, client->session.id);
}

// `key` may be NULL, or a deletion.
static bool names_client(const struct version *key, const struct zk_session *session) {
    struct zk_session_record record;
    return key != NULL && key->lease == session->lease &&
           zk_session_record_read(lease_record(key), &record) &&
           record.connection == session->record.connection;
}

bool zk_session_is_own(const struct zk_client *client) {
    return client->session.lease == 0 ||
           names_client(lease_find_key(client->zookeeper->tree.mirror, name_of(client)),
                        &client->session);
}

static bool is_certain_at(const struct zk_client *client, uint64_t now_ns) {
    const struct zk_session *session = &client->session;
    if (session->lease == 0 || !client->is_served || session->is_closing) return true;
    uint64_t end_ns = session->renewed_ns + timeout_of(session) + slack_of(session);
    return now_ns + timeout_of(session) * 2 / 3 < end_ns;
}

bool zk_session_is_certain(const struct zk_client *client) {
    return is_certain_at(client, keyspace_now_ns(client->zookeeper->keyspace));
}

void zk_sessions_on_event(struct zookeeper *zookeeper, const struct version *event) {
    const struct zk_layout *layout = &zookeeper->tree.layout;
    struct lease_name name = zk_name_of_session(layout, 0);
    if (!names_read_any_lease(layout->mirror_prefix, event->key->name, &name)) return;
    struct zk_client *client = g_hash_table_lookup(zookeeper->sessions, &name.id);
    if (client == NULL || client->session.is_closing || names_client(event, &client->session))
        return;
    metrics[COUNT_ZOOKEEPER_LOST]++;
    zk_drop_connection(client);
}

// ---------------------------------------------------------------- storing

void zk_session_follow(struct zk_client *client) {
    g_hash_table_replace(client->zookeeper->sessions, &client->session.id, client);
}

static void on_view(void *context, enum wire_status_code status) {
    struct zk_client *client = context;
    struct zk_session *session = &client->session;
    if (status == WIRE_OK)
        session->lease = lease_find_usable(client->zookeeper->tree.mirror, name_of(client));
    if (status == WIRE_OK && session->lease == 0) status = WIRE_NO_LEASE;
    session->storing.done(session->storing.context, status);
}

static void on_grant(void *context, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    struct zk_client *client = context;
    client->wait = (struct upstream_wait){on_view, client};
    if (status == WIRE_OK)
        upstream_sync(client->pipeline.upstream, &client->wait);
    else
        on_view(client, status);
}

void zk_session_store(struct zk_client *client,
                      void (*done)(void *context, enum wire_status_code status), void *context) {
    struct zk_session *session = &client->session;
    g_autofree char *title = g_strdup_printf("ZooKeeper session 0x%" PRIx64, session->id);
    g_autofree char *host = connection_peer_host(client->flow.connection);
    uint64_t ttl_ms = (timeout_of(session) + slack_of(session)) / MS_NS;
    session->storing = (struct upstream_wait){done, context};
    session->record.safe_timeout_ms = ttl_ms * 4 / 5;
    session->renewed_ns = keyspace_now_ns(client->zookeeper->keyspace);
    const struct bytes record = {(const uint8_t *)&session->record, sizeof session->record};
    const struct lease_parameters parameters = {name_of(client), ttl_ms, record, title, host};
    lease_grant_named(client->pipeline.upstream, &parameters, on_grant, client);
}

// ---------------------------------------------------------------- renewals

static void on_renewal(void *context, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    struct zk_client *client = context;
    struct zk_session *session = &client->session;
    if (status == WIRE_OK) session->renewed_ns = session->renewal_ns;
    session->renewal_ns = 0;
    if (status != WIRE_OK && !session->is_closing)
        zk_end_for(client,
                   lease_is_gone(status) ? COUNT_ZOOKEEPER_LOST : COUNT_ZOOKEEPER_UNAVAILABLE);
    if (client->output->len > 0) zk_send(client);
    if (client->pipeline.is_over) zk_poke(client);
}

static void renew_if_due(struct zk_client *client) {
    struct zk_session *session = &client->session;
    if (session->lease == 0 || session->renewal_ns != 0 || session->is_closing ||
        client->pipeline.is_over || session->heard_ns < session->renewed_ns + slack_of(session))
        return;
    session->renewal_ns = keyspace_now_ns(client->zookeeper->keyspace);
    renewals_start(client->zookeeper->keyspace->renewals, client->pipeline.upstream,
                   name_of(client), on_renewal, client);
}

void zk_session_touch(struct zk_client *client) {
    if (!client->is_served || client->flow.connection == NULL) return;
    client->session.heard_ns = keyspace_now_ns(client->zookeeper->keyspace);
    renew_if_due(client);
}

// The C client sends no ping while a request is open, but needs a reply within its timeout.
static void keep_delayed_client_alive(struct zk_client *client, uint64_t now_ns) {
    zk_poke(client);
    if (now_ns < client->session.heard_ns + timeout_of(&client->session) / 4) return;
    zk_end_reply(client->output, zk_begin_reply(client->output, ZK_PING_XID), 0, ZK_OK);
    zk_session_touch(client);
    zk_send(client);
}

// A client that is sent away has the rest of its lease to reach another gateway.
void zk_session_review(struct zk_client *client, uint64_t now_ns) {
    const struct zk_session *session = &client->session;
    client->has_pinged = false;
    if (!client->is_served) return;
    if (zk_is_delayed(client) && !zk_has_left(client)) keep_delayed_client_alive(client, now_ns);
    bool hangs = session->renewal_ns != 0 && now_ns > session->renewal_ns + timeout_of(session) / 4;
    bool is_silent = now_ns > session->heard_ns + timeout_of(session);
    if (client->pipeline.is_over) {
        if (is_silent) zk_drop_connection(client); // it does not read its last replies
    } else if (upstream_is_shut_out(client->pipeline.upstream)) {
        metrics[COUNT_ZOOKEEPER_REVOKED]++;
        zk_drop_connection(client);
    } else if (hangs && !is_certain_at(client, now_ns)) {
        metrics[COUNT_ZOOKEEPER_UNCERTAIN]++;
        zk_drop_connection(client);
    } else if (session->lease == 0 && is_silent) {
        zk_end_for(client, COUNT_ZOOKEEPER_LOST);
    } else {
        renew_if_due(client);
    }
}

// ---------------------------------------------------------------- closing

static void on_closed(void *context, enum wire_status_code status) {
    struct zk_client *client = context;
    if (status == WIRE_OK && zk_events_precede_reply(client)) {
        zk_end_reply(client->output, zk_begin_reply(client->output, zk_head(client)->xid),
                     zk_last_zxid(client->zookeeper), ZK_OK);
        zk_send(client);
        metrics[COUNT_ZOOKEEPER_CLOSED]++;
        zk_end(client);
    } else {
        zk_end_for(client, COUNT_ZOOKEEPER_UNAVAILABLE);
    }
    pipeline_resume(&client->pipeline);
}

// After the reply, no client of this gateway may see its ephemeral nodes.
static void on_revocation(void *context, const struct engine_result *result) {
    struct zk_client *client = context;
    client->wait = (struct upstream_wait){on_closed, client};
    if (result->status == WIRE_OK || lease_is_gone(result->status))
        upstream_sync(client->pipeline.upstream, &client->wait);
    else
        on_closed(client, result->status);
}

void zk_session_close(struct zk_client *client) {
    const struct engine_call revoke = {.op = WIRE_OP_LEASE_REVOKE, .lease = client->session.lease};
    client->pipeline.is_busy = client->session.is_closing = true;
    if (revoke.lease == 0) {
        on_closed(client, WIRE_OK);
        return;
    }
    enum wire_status_code status =
        upstream_call(client->pipeline.upstream, &revoke, on_revocation, client);
    if (status != WIRE_OK) on_closed(client, status);
}
