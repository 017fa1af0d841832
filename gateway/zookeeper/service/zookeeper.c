// Creates, drives and frees the service for ZooKeeper's protocol. See zookeeper.h.
#include "cluster/handles.h"
#include "service.h"

#define TICK_US 100000

bool zk_can_serve(const struct zookeeper *zookeeper) {
    const struct keyspace *keyspace = zookeeper->keyspace;
    return mirror_state(keyspace->mirror)->open && keyspace_has_leader(keyspace);
}

int64_t zk_last_zxid(const struct zookeeper *zookeeper) {
    uint64_t revision = mirror_state(zookeeper->keyspace->mirror)->revision;
    return (int64_t)zxid_of(MAX(revision, zookeeper->tree.changed) + 1) - 1;
}

// ---------------------------------------------------------------- what it is told

static void tick(int fd, short what, void *context) {
    struct zookeeper *zookeeper = context;
    uint64_t now_ns = keyspace_now_ns(zookeeper->keyspace);
    for (GList *link = zookeeper->clients.head; link != NULL; link = link->next)
        zk_session_review(link->data, now_ns);
    if (zookeeper->tree.entries == NULL) return;
    zk_sweep(zookeeper, now_ns);
    metrics[GAUGE_ZOOKEEPER_NODES] =
        zk_index_find(&zookeeper->tree, bytes_of_text("/"))->descendants + 1;
    metrics[GAUGE_ZOOKEEPER_SEQUENCE] =
        zookeeper->options->wraps_sequences ? 0 : zk_index_most_creates(&zookeeper->tree);
}

// Clients find out what they have missed when they set their watches again.
static void lose_mirror(void *context) {
    struct zookeeper *zookeeper = context;
    for (GList *link = zookeeper->clients.head; link != NULL; link = link->next)
        zk_end_for(link->data, COUNT_ZOOKEEPER_UNAVAILABLE);
    zk_index_clear(&zookeeper->tree);
}

// ---------------------------------------------------------------- beginning and end

struct zookeeper *zookeeper_create(struct event_base *loop,
                                   const struct zookeeper_options *options) {
    struct zookeeper *zookeeper = g_new(struct zookeeper, 1);
    *zookeeper = (struct zookeeper){options,
                                    loop,
                                    .listener = {zk_events_on_internal, lose_mirror, zookeeper,
                                                 zk_events_on_key, zk_events_end_revision},
                                    .tick = event_new(loop, -1, EV_PERSIST, tick, zookeeper),
                                    .sessions = table_of_numbers(NULL),
                                    .unseen_creates = table_of_bytes_with_values(g_free, NULL)};
    batcher_open(&zookeeper->batcher, &zk_batch_hooks);
    zk_watches_open(&zookeeper->watches);
    return zookeeper;
}

struct listener_kind zookeeper_listener_kind(struct zookeeper *zookeeper, bool with_tls) {
    return (struct listener_kind){with_tls, &zk_protocol, zookeeper};
}

void zookeeper_attach(struct zookeeper *zookeeper, struct cluster *cluster, struct users *users,
                      struct registrar *registrar) {
    struct keyspace *keyspace = cluster_keyspace(cluster);
    zookeeper->keyspace = zookeeper->batcher.keyspace = keyspace;
    zookeeper->users = users;
    zookeeper->registrar = registrar;
    zookeeper->tree = (struct zk_tree){
        keyspace->mirror, {mirror_prefix(keyspace->mirror), zookeeper->options->prefix}};
    zookeeper->started_ns = keyspace_now_ns(zookeeper->keyspace);
    zookeeper->sweeper.due_ns = zookeeper->started_ns + zookeeper->options->sweep_ns;
    (void)renewals_hold(keyspace);
    mirror_listen(keyspace->mirror, &zookeeper->listener);
    event_add(zookeeper->tick, &(struct timeval){.tv_usec = TICK_US});
}

bool zookeeper_has_work(const struct zookeeper *zookeeper) {
    return batcher_has_work(&zookeeper->batcher);
}

void zookeeper_flush(struct zookeeper *zookeeper) {
    if (zookeeper->tree.entries == NULL && mirror_state(zookeeper->tree.mirror)->open)
        zk_index_build(&zookeeper->tree);
    if (zookeeper_has_work(zookeeper)) batcher_work(&zookeeper->batcher);
}

void zookeeper_free(struct zookeeper *zookeeper) {
    for (GList *link = zookeeper->clients.head; link != NULL; link = link->next) zk_end(link->data);
    while (zookeeper_has_work(zookeeper)) batcher_work(&zookeeper->batcher);
    if (zookeeper->keyspace != NULL) {
        mirror_unlisten(zookeeper->keyspace->mirror, &zookeeper->listener);
        renewals_let_go(zookeeper->keyspace);
    }
    g_queue_clear_full(&zookeeper->sweeper.paths, g_free);
    zk_watches_close(&zookeeper->watches);
    zk_index_clear(&zookeeper->tree);
    batcher_close(&zookeeper->batcher);
    g_hash_table_unref(zookeeper->sessions);
    g_hash_table_unref(zookeeper->unseen_creates);
    event_free(zookeeper->tick);
    g_free(zookeeper);
}
