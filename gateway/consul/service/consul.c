// Creates, drives and stops the service for Consul's HTTP API. See consul.h.
#include "cluster/handles.h"
#include "service.h"

#define TICK_US  250000
#define PROBE_NS SECOND_NS
// As long as Consul holds a request during an election. A session with the shortest usual TTL lasts
// at least 10 s longer than its holder's last chance to renew it.
#define LOST_NS (7 * SECOND_NS)

// ---------------------------------------------------------------- contact

bool consul_has_lost_cluster(const struct consul *consul) {
    return keyspace_now_ns(consul->keyspace) > consul->fresh_ns + LOST_NS;
}

static void on_probe(void *context, enum wire_status_code status) {
    struct consul *consul = context;
    if (status == WIRE_OK) consul->fresh_ns = consul->probe_ns;
    consul->probe_ns = 0;
}

// A barrier each second shows that the gateway still reaches the cluster.
static void probe(struct consul *consul, uint64_t now_ns) {
    if (consul->probe_ns != 0 || now_ns < consul->fresh_ns + PROBE_NS || consul->sweeper == NULL)
        return;
    consul->probe_ns = now_ns;
    consul->probe = (struct upstream_wait){on_probe, consul};
    upstream_sync(consul->keyspace->own, &consul->probe);
}

static void tick(int fd, short what, void *context) {
    struct consul *consul = context;
    uint64_t now_ns = keyspace_now_ns(consul->keyspace);
    probe(consul, now_ns);
    consul_logins_review(consul);
    consul_queries_review(consul);
    consul_renewer_review(consul, now_ns);
}

// ---------------------------------------------------------------- the mirror

static void on_internal_event(void *context, const struct version *event) {
    struct consul *consul = context;
    int64_t number;
    if (consul->sweeper == NULL) return;
    if (!consul_number_of_session(&consul->layout, event->key->name, &number)) {
        consul_sweeper_on_record(consul->sweeper, event);
        return;
    }
    consul->sessions_changed = event->modified;
    metrics[GAUGE_CONSUL_SESSIONS] +=
        (uint64_t)(event->number != 0) - (version_before(event) != NULL);
    if (event->number == 0) consul_sweeper_on_session_end(consul->sweeper, number);
    consul_wake_for_session(consul, number);
    consul_wake_for_session(consul, 0);
}

static void on_key_event(void *context, const struct version *event) {
    struct consul *consul = context;
    if (consul->sweeper != NULL) consul_sweeper_on_key(consul->sweeper, event);
}

static void wake_all(struct consul *consul) {
    for (GHashTableIter each; g_hash_table_size(consul->waiting) > 0;) {
        gpointer number;
        g_hash_table_iter_init(&each, consul->waiting);
        g_hash_table_iter_next(&each, &number, NULL);
        consul_wake_for_session(consul, *(int64_t *)number);
    }
}

static void lose_mirror(void *consul) {
    consul_sweeper_end(consul);
    wake_all(consul);
}

// Once the mirror has loaded: counts the sessions, and starts the sweeper.
// The horizon is only for keys. The mirror may lack the end of a session at any earlier revision.
static void survey(struct consul *consul) {
    uint64_t complete = mirror_state(consul->layout.mirror)->complete;
    struct stored_name room[2];
    struct cursor cursor = consul_session_cursor(&consul->layout, room);
    int64_t number;
    consul->sessions_changed = MAX(complete, 1);
    metrics[GAUGE_CONSUL_SESSIONS] = 0;
    for (const struct version *each; (each = cursor_next(&cursor, complete)) != NULL;)
        metrics[GAUGE_CONSUL_SESSIONS] +=
            consul_number_of_session(&consul->layout, each->key->name, &number);
    g_hash_table_remove_all(consul->old_trees);
    consul_sweeper_begin(consul);
    probe(consul, keyspace_now_ns(consul->keyspace));
}

// ---------------------------------------------------------------- beginning and end

struct consul *consul_create(struct event_base *loop, struct server *server,
                             struct cluster *cluster, struct users *users,
                             const struct consul_options *options) {
    struct keyspace *keyspace = cluster_keyspace(cluster);
    struct consul *consul = g_new(struct consul, 1);
    *consul = (struct consul){options,
                              loop,
                              server,
                              keyspace,
                              users,
                              consul_service(consul),
                              {keyspace->mirror, options->prefix},
                              .listener = {on_internal_event, lose_mirror, consul, on_key_event},
                              .tick = event_new(loop, -1, EV_PERSIST, tick, consul),
                              .logins = g_hash_table_new(NULL, NULL),
                              .waiting = table_of_numbers(g_free),
                              .old_trees = table_of_bytes(g_free),
                              .kept = table_of_numbers(g_free)};
    batcher_open(&consul->batcher, &consul_batch_hooks);
    consul->batcher.keyspace = keyspace;
    (void)renewals_hold(keyspace);
    mirror_keep_tombstones(keyspace->mirror, options->prefix);
    mirror_listen(keyspace->mirror, &consul->listener);
    event_add(consul->tick, &(struct timeval){.tv_usec = TICK_US});
    server_serve_rest(server, &consul->service);
    return consul;
}

bool consul_is_ready(const struct consul *consul) {
    return consul->fresh_ns != 0;
}

static bool may_sweep_all(const struct consul *consul) {
    uint8_t room[CONSUL_PREFIX_MAX];
    struct range all = range_of_prefix(consul->layout.prefix, room);
    return upstream_may(consul->keyspace->own, WIRE_MAY_READ, all) &&
           upstream_may(consul->keyspace->own, WIRE_MAY_WRITE, all);
}

bool consul_sweeps_part(const struct consul *consul) {
    return !users_must_log_in(consul->users) && !may_sweep_all(consul);
}

bool consul_may_sweep(const struct consul *consul) {
    return !users_must_log_in(consul->users) || may_sweep_all(consul);
}

bool consul_has_work(const struct consul *consul) {
    return batcher_has_work(&consul->batcher) ||
           (consul->sweeper != NULL && consul_sweeper_has_work(consul->sweeper));
}

void consul_flush(struct consul *consul) {
    if (consul->sweeper == NULL && mirror_state(consul->layout.mirror)->open) survey(consul);
    if (consul->sweeper != NULL) consul_sweeper_work(consul->sweeper);
    if (batcher_has_work(&consul->batcher)) batcher_work(&consul->batcher);
}

void consul_stop(struct consul *consul) {
    consul->is_stopping = true;
    consul_queries_review(consul);
}

void consul_free(struct consul *consul) {
    consul_stop(consul);
    lose_mirror(consul);
    while (batcher_has_work(&consul->batcher) || server_flush(consul->server))
        batcher_work(&consul->batcher);
    consul_renewer_clear(consul);
    mirror_unlisten(consul->keyspace->mirror, &consul->listener);
    renewals_let_go(consul->keyspace);
    batcher_close(&consul->batcher);
    g_hash_table_unref(consul->logins);
    g_hash_table_unref(consul->waiting);
    g_hash_table_unref(consul->old_trees);
    g_hash_table_unref(consul->kept);
    event_free(consul->tick);
    g_free(consul);
}
