// Creates, renews and destroys sessions.
//
// Consul ends a session twice its TTL after the last renewal, and clients rely on that. So that is
// the time of its lease, unless renewer.c renews a shorter one.

#include "service.h"

#define TTL_NS_MAX (24 * 3600 * (int64_t)SECOND_NS)

struct consul_session_call {
    struct consul_call call;
    struct consul_id id;
    bool is_kept;         // this gateway keeps renewing its lease (renewer.c)
    uint64_t lifetime_ms; // twice its TTL. 0: it has none
    bool has_synced;      // the mirror has every session that the client can know
    struct buffer out;    // the reply to a renewal
    struct event *timer;
    bool is_late; // a destroy has waited long enough for the release of the session's locks
};

static struct lease_name name_of(const struct consul_session_call *asked) {
    return consul_name_of_session(&asked->call.consul->layout, asked->id.number);
}

static uint64_t lifetime_ms_of(int64_t ttl_ns) {
    return (2 * (uint64_t)ttl_ns + MS_NS - 1) / MS_NS;
}

static void clear(struct consul_call *call) {
    struct consul_session_call *asked = (struct consul_session_call *)call;
    buffer_clear(&asked->out);
    g_clear_pointer(&asked->timer, event_free);
}

// ---------------------------------------------------------------- creating

static void on_grant(void *context, enum wire_status_code status, int64_t number, uint64_t ttl_ms) {
    struct consul_session_call *asked = context;
    struct consul_call *call = &asked->call;
    char id[CONSUL_ID_BYTES];
    if (status != WIRE_OK) {
        consul_fail(call, status);
        return;
    }
    if (asked->is_kept && !rpc_may_be_abandoned(call->rpc))
        consul_keep(call->consul, call->pipeline.upstream, number, asked->lifetime_ms * MS_NS);
    consul_id_write(asked->id, id);
    g_autofree char *json = g_strdup_printf("{\"ID\":\"%s\"}", id);
    metrics[COUNT_CONSUL_CREATED]++;
    consul_reply_json(call, json);
}

static void grant(struct consul_session_call *asked, const struct consul_session_options *wanted,
                  const char *node) {
    struct upstream *upstream = asked->call.pipeline.upstream;
    char id[CONSUL_ID_BYTES];
    asked->id = (struct consul_id){lease_draw_id(), (uint64_t)lease_draw_id()};
    asked->lifetime_ms = lifetime_ms_of(wanted->ttl_ns);
    bool outlasts_host =
        asked->call.consul->options->checks_host && asked->lifetime_ms > CONSUL_KEPT_MS;
    asked->is_kept = wanted->has_check && (asked->lifetime_ms == 0 || outlasts_host);
    const struct consul_session session = {
        {asked->id.proof, consul_owner_of(asked->id.proof, upstream->identity),
         wanted->lock_delay_ns, wanted->deletes, wanted->has_check},
        wanted->name,
        node,
        wanted->ttl};
    g_autoptr(GByteArray) record = consul_session_write(&session);
    consul_id_write(asked->id, id);
    g_autofree char *title = g_strconcat("Consul session ", id, NULL);
    g_autofree char *host = rpc_peer_host(asked->call.rpc);
    uint64_t ttl_ms = asked->is_kept            ? CONSUL_KEPT_MS
                      : asked->lifetime_ms != 0 ? asked->lifetime_ms
                                                : CONCLAVE_LONG_TTL_MS_MAX;
    const struct lease_parameters parameters = {
        name_of(asked), ttl_ms, {record->data, record->len}, title, host};
    lease_grant_named(upstream, &parameters, on_grant, asked);
}

static void create(struct consul_call *call) {
    const struct consul_options *options = call->consul->options;
    struct consul_session_options wanted;
    const struct consul_refusal refusal = consul_read_session_options(call->request.body, &wanted);
    const char *node = wanted.node != NULL ? wanted.node : options->node;
    if (refusal.status != 0)
        consul_refuse(call, refusal.status, "%s", refusal.text);
    else if (wanted.ttl_ns != 0 &&
             (wanted.ttl_ns < (int64_t)options->min_ttl_ns || wanted.ttl_ns > TTL_NS_MAX))
        consul_refuse(call, 500, "Invalid Session TTL '%" PRId64 "', must be between [%gs=24h0m0s]",
                      wanted.ttl_ns, (double)options->min_ttl_ns / SECOND_NS);
    else if (strlen(wanted.name) + strlen(node) + strlen(wanted.ttl) > CONSUL_TEXTS_MAX)
        consul_refuse(call, 413, "Name, Node and TTL of a session may have %u bytes together",
                      CONSUL_TEXTS_MAX);
    else if (consul_has_lost_cluster(call->consul))
        consul_fail(call, ENGINE_TIMEOUT);
    else
        grant((struct consul_session_call *)call, &wanted, node);
    g_free(refusal.text);
    consul_session_options_clear(&wanted);
}

// ---------------------------------------------------------------- finding

enum finding { FOUND, MISSING, UNDECIDED };

// UNDECIDED: the call has ended, or `again` follows. Only a barrier shows that a session is gone.
static enum finding find(struct consul_session_call *asked, struct consul_session *session,
                         void (*again)(struct consul_call *call)) {
    struct consul_call *call = &asked->call;
    const char *error = consul_id_read(call->subject, &asked->id);
    call->clear = clear;
    if (error != NULL) {
        consul_refuse(call, 500, "%s", error);
        return UNDECIDED;
    }
    if (consul_session_find(&call->consul->layout, asked->id, session)) return FOUND;
    if (asked->has_synced) return MISSING;
    asked->has_synced = true;
    consul_sync(call, again);
    return UNDECIDED;
}

// ---------------------------------------------------------------- renewing

static void on_renewal(void *context, enum wire_status_code status, int64_t number,
                       uint64_t ttl_ms) {
    struct consul_session_call *asked = context;
    struct rest_response response = {200, CONSUL_JSON_TYPE, .body = asked->out};
    if (lease_is_gone(status)) {
        metrics[COUNT_CONSUL_EXPIRED]++;
        consul_refuse(&asked->call, 404, "Session id '%s' not found", asked->call.subject);
    } else if (status != WIRE_OK) {
        consul_fail(&asked->call, status);
    } else {
        if (ttl_ms == CONSUL_KEPT_MS && asked->lifetime_ms > ttl_ms)
            consul_keep(asked->call.consul, asked->call.pipeline.upstream, number,
                        asked->lifetime_ms * MS_NS);
        asked->out = (struct buffer){0};
        consul_reply(&asked->call, &response);
    }
}

static void renew(struct consul_call *call) {
    struct consul_session_call *asked = (struct consul_session_call *)call;
    struct consul_session session;
    enum finding finding = find(asked, &session, renew);
    if (finding == MISSING) on_renewal(asked, WIRE_NO_LEASE, 0, 0);
    if (finding != FOUND) return;
    int64_t ttl_ns = 0;
    g_autofree char *error =
        session.ttl[0] != 0 ? consul_read_duration(session.ttl, &ttl_ns) : NULL;
    asked->lifetime_ms = error == NULL ? lifetime_ms_of(CLAMP(ttl_ns, 0, TTL_NS_MAX)) : 0;
    buffer_add_text(&asked->out, "[");
    consul_session_to_json(&session, &asked->out);
    buffer_add_text(&asked->out, "]");
    renewals_start(call->consul->keyspace->renewals, call->pipeline.upstream, name_of(asked),
                   on_renewal, asked);
}

// ---------------------------------------------------------------- destroying

static void on_deadline(int fd, short what, void *context) {
    struct consul_session_call *asked = context;
    asked->is_late = true;
    if (asked->call.in_waiting.data != NULL) consul_wake(&asked->call);
}

// Replies once the sweeper has freed the session's locks, or is late. The session is gone anyway.
static void await_sweep(struct consul_call *call) {
    struct consul_session_call *asked = (struct consul_session_call *)call;
    struct consul *consul = call->consul;
    if (asked->is_late || consul->sweeper == NULL ||
        !consul_sweeper_knows_locks(consul->sweeper, asked->id.number)) {
        consul_reply_json(call, "true");
        return;
    }
    if (asked->timer == NULL) {
        asked->timer = evtimer_new(consul->loop, on_deadline, asked);
        timer_start(asked->timer, consul->keyspace->timeout_ns);
    }
    consul_await_session(call, asked->id.number);
}

static void on_revocation(void *call, enum wire_status_code status, int64_t number,
                          const struct engine_result *result) {
    metrics[COUNT_CONSUL_DESTROYED] += status == WIRE_OK;
    if (status == WIRE_OK || lease_is_gone(status))
        consul_sync(call, await_sweep);
    else
        consul_fail(call, status);
}

static void destroy(struct consul_call *call) {
    struct consul_session_call *asked = (struct consul_session_call *)call;
    enum finding finding = find(asked, &(struct consul_session){0}, destroy);
    if (finding == MISSING) consul_reply_json(call, "true");
    if (finding == FOUND)
        lease_send(call->pipeline.upstream, WIRE_OP_LEASE_REVOKE, name_of(asked), on_revocation,
                   call);
}

const struct consul_handler consul_create_session = {sizeof(struct consul_session_call), create},
                            consul_renew_session = {sizeof(struct consul_session_call), renew},
                            consul_destroy_session = {sizeof(struct consul_session_call), destroy};
