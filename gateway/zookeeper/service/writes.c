// How the requests that change nodes run in a batch (commit/batch.h).
#include "commit/denials.h"
#include "service.h"

static_assert(BATCH_REQUESTS_MAX <= 1u << ZXID_INDEX_BITS, "each request has its own zxid");

struct zk_member {
    struct batch_member common;
    GByteArray *replies; // NULL until a request has run
    GArray *stats;       // the offsets in `replies` of stats whose zxids await the commit
};

struct zk_batch {
    struct batch common;
    struct key_store store;
    uint64_t now_ms;
    uint64_t planned_at; // the mirror's last whole revision when the batch was planned
    // The current request
    const struct zk_request *request;
    struct zk_writer writer;
    guint replies_before, stats_before;
};

static struct zk_client *client_of(const struct batch_member *member) {
    return (struct zk_client *)member->pipeline;
}

bool zk_needs_commit(const struct zk_request *request) {
    return request->is_sweep ||
           (request->form == ZK_WELL_FORMED && zk_is_change(request->operation.type));
}

// ---------------------------------------------------------------- refusals

static void add_refusal(GByteArray *out, const struct zk_request *request, uint32_t operation,
                        enum zk_error error) {
    if (request->is_sweep) return;
    size_t at = zk_begin_reply(out, request->xid);
    zk_end_reply(out, at, 0, zk_refuse_change(&request->operation, operation, error, out));
    metrics[error == ZK_NO_AUTH ? COUNT_ZOOKEEPER_DENIED : COUNT_ZOOKEEPER_OVERSIZED]++;
}

// Logs the reason and returns `error`, because ZooKeeper's errors have no text.
static enum zk_error explain(const struct zk_client *client, enum zk_error error, const char *why) {
    if (client->flow.connection != NULL)
        server_warn(client->flow.connection->server, "refused a request of a ZooKeeper client: %s",
                    why);
    return error;
}

static enum zk_error refuse_size(const struct zk_client *client) {
    return explain(client, ZK_BAD_ARGUMENTS,
                   "a multi can have about 4,000 creations, 2,700 deletions or 2,000 sets, and "
                   "fewer with long ACLs. Split it");
}

static enum zk_error error_of_store(const struct zk_client *client, const struct key_store *store,
                                    enum store_failure failure) {
    if (failure == STORE_CLUSTER_FULL)
        return explain(client, ZK_QUOTA_EXCEEDED,
                       "its session needs a lease and a key, but the cluster is full or its user "
                       "has reached a quota. Until there is room, it can only read and delete");
    if (failure != STORE_DENIED) return refuse_size(client);
    denials_report(store->upstream, &store->denial);
    return ZK_NO_AUTH;
}

// ZK_OK: the protocol has no error for this.
static enum zk_error error_of_cluster(const struct zk_client *client,
                                      enum wire_status_code status) {
    if (status == WIRE_FULL)
        return explain(client, ZK_QUOTA_EXCEEDED,
                       "the cluster or its user's quota has no room for it, or its session already "
                       "has 32,767 ephemeral znodes. A znode takes two keys");
    if (status == WIRE_TOO_LARGE) return refuse_size(client);
    return status == WIRE_DENIED ? ZK_NO_AUTH : ZK_OK;
}

// ---------------------------------------------------------------- planning

static bool can_follow(const struct batch *batch, const struct queued_request *before,
                       const struct queued_request *request) {
    return zk_needs_commit((const struct zk_request *)request);
}

static struct key_store *open_store(struct batch *common) {
    struct zk_batch *batch = (struct zk_batch *)common;
    struct zookeeper *zookeeper = OBJECT_OF(common->batcher, zookeeper, batcher);
    batch->now_ms = (uint64_t)registry_day_ns(zookeeper->registrar) / MS_NS;
    batch->planned_at = mirror_state(zookeeper->tree.mirror)->complete;
    store_init(&batch->store, common->job.upstream, NULL);
    return &batch->store;
}

static void close_store(struct batch *batch) {
    store_clear(batch->store);
}

static void clear(struct batch_member *common) {
    struct zk_member *member = (struct zk_member *)common;
    g_clear_pointer(&member->replies, g_byte_array_unref);
    g_clear_pointer(&member->stats, g_array_unref);
}

static void run_change(struct zk_writer *writer, const struct zk_request *request) {
    if (request->is_sweep) {
        zk_sweep_container(writer, request->operation.path);
        return;
    }
    size_t at = zk_begin_reply(writer->reply, request->xid);
    zk_end_reply(writer->reply, at, 0, zk_run_change(writer, &request->operation));
}

static bool only_deletes(const struct zk_operation *request) {
    if (request->type != ZK_MULTI) return request->type == ZK_DELETE;
    struct zk_operation operation;
    for (struct jute_reader list = {request->list}; zk_next_operation(&list, &operation);)
        if (operation.type != ZK_DELETE && operation.type != ZK_CHECK) return false;
    return true;
}

// A session that is not stored may only delete, which frees space in the full cluster.
static void limit_session_without_lease(struct zk_client *client, struct zk_batch *batch) {
    if (!zk_session_awaits_storing(&client->session))
        zk_end_for(client, COUNT_ZOOKEEPER_LOST); // a read-only session, whose user may now write
    else if (!only_deletes(&batch->request->operation))
        store_fail(&batch->store, STORE_CLUSTER_FULL);
}

// Kafka and Hadoop give up after any error for an ephemeral node, so the request waits instead.
static void delay(const struct zk_client *client, struct zk_request *request) {
    request->is_delayed = true;
    metrics[COUNT_ZOOKEEPER_DELAYED]++;
    if (client->flow.connection != NULL)
        server_warn(client->flow.connection->server,
                    "a ZooKeeper client waits for an ephemeral node, because the cluster has been "
                    "restored with a lock-delay");
}

static bool run(struct batch *common, struct batch_member *of, struct queued_request *queued) {
    struct zk_batch *batch = (struct zk_batch *)common;
    struct zk_member *member = (struct zk_member *)of;
    struct zk_client *client = client_of(of);
    struct key_store *store = &batch->store;
    if (member->replies == NULL) {
        member->replies = g_byte_array_new();
        member->stats = g_array_new(false, false, sizeof(size_t));
    }
    batch->request = (const struct zk_request *)queued;
    batch->replies_before = member->replies->len;
    batch->stats_before = member->stats->len;
    batch->writer = (struct zk_writer){{&client->zookeeper->tree, store},
                                       &client->caller,
                                       client->session.id,
                                       client->session.lease,
                                       (uint8_t)common->requests,
                                       batch->now_ms,
                                       member->replies,
                                       member->stats,
                                       client->zookeeper->options->wraps_sequences};
    if (of->count == 0 && !zk_session_is_own(client)) zk_end_for(client, COUNT_ZOOKEEPER_LOST);
    if (client->pipeline.is_over) return false;
    // The cluster was full when the session opened. client.c must first try again to store it.
    if (zk_session_awaits_storing(&client->session) && !batch->request->has_waited) return false;
    store->totals.guards += of->count == 0; // for the session
    run_change(&batch->writer, batch->request);
    store_check(store);
    if (client->session.lease == 0 && store->failure == STORE_GOOD &&
        store->totals.actions > store->totals_before.actions)
        limit_session_without_lease(client, batch);
    if (store->failure == STORE_LOCK_DELAY) delay(client, (struct zk_request *)queued);
    return !client->pipeline.is_over && !batch->writer.must_wait &&
           store->failure != STORE_LOCK_DELAY;
}

static void keep(struct batch *common, struct batch_member *member) {
    const struct zk_batch *batch = (struct zk_batch *)common;
    store_keep(common->store);
    common->reply_bytes += batch->writer.reply->len - batch->replies_before;
}

static void undo(struct batch *common, struct batch_member *member, enum store_failure failure) {
    const struct zk_batch *batch = (struct zk_batch *)common;
    store_undo(common->store);
    g_byte_array_set_size(batch->writer.reply, batch->replies_before);
    g_array_set_size(batch->writer.stats, batch->stats_before);
    if (failure != STORE_GOOD)
        add_refusal(batch->writer.reply, batch->request, batch->writer.operation,
                    error_of_store(client_of(member), common->store, failure));
}

// A write must fail if its session has ended, or has moved to another connection.
static void plan(struct batch *batch) {
    struct plan *plan = &batch->job.plan;
    store_plan(batch->store, plan);
    for (guint i = 0; plan->actions > 0 && i < batch->members->len; i++) {
        const struct zk_client *client = client_of(batch_member_at(batch, i));
        if (client->session.lease != 0)
            (void)lease_plan_read(
                plan, zk_name_of_session(&client->zookeeper->tree.layout, client->session.id));
    }
}

// ---------------------------------------------------------------- the end

static void send_replies(struct zk_client *client, GByteArray *replies) {
    int64_t zxid = zk_last_zxid(client->zookeeper);
    for (struct jute_reader packets = {{replies->data, replies->len}}; packets.rest.length > 0;) {
        zk_set_reply_zxid(replies, replies->len - packets.rest.length, zxid);
        (void)jute_read_bytes(&packets);
    }
    if (!client->pipeline.is_over && !zk_events_precede_reply(client))
        zk_end_for(client, COUNT_ZOOKEEPER_UNAVAILABLE);
    share_charge(pipeline_share(&client->pipeline), (uint64_t)replies->len * SHARE_BYTE_NS);
    jute_write_raw(client->output, (struct bytes){replies->data, replies->len});
    if (replies->len > 0) zk_session_touch(client); // its pings may wait behind these requests
    zk_send(client);
}

// The cluster reports an older revision for a commit that has changed no key. But that commit is
// the first after the plan to have written a record which it has guarded.
static uint64_t find_revision(const struct zk_batch *batch) {
    const struct job *job = &batch->common.job;
    const struct mirror *mirror = job->upstream->keyspace->mirror;
    for (guint i = 0; job->committed && job->changed_keys == 0 && i < batch->store.slots->len;
         i++) {
        const struct key_slot *slot = batch->store.slots->pdata[i];
        if (!slot->is_internal || !slot->now.is_guarded || !slot->now.has_new_value ||
            !slot->now.exists)
            continue;
        const struct stored_name name = names_store(mirror_prefix(mirror), *slot->name);
        struct cursor cursor = mirror_cursor(mirror, (struct range){stored_bytes(&name)}, true);
        const struct mirror_key *key = cursor_next_key(&cursor);
        const struct version *version = key != NULL ? key->newest : NULL;
        for (; version != NULL; version = version->older)
            if (version->older == NULL || version->older->modified <= batch->planned_at)
                return version->modified;
    }
    return job->after;
}

static void answer(struct batch *batch, struct batch_member *of) {
    struct zk_member *member = (struct zk_member *)of;
    struct zk_client *client = client_of(of);
    zk_resolve_stats(member->replies, member->stats, find_revision((struct zk_batch *)batch));
    for (uint32_t i = 0; i < of->count; i++) zk_finish_head(client);
    send_replies(client, member->replies);
    clear(of);
    pipeline_resume(of->pipeline);
}

// After a lost connection, clients know that their open requests may or may not have run.
static void fail(struct batch *batch, struct batch_member *member, enum batch_fate fate,
                 enum wire_status_code status) {
    struct zk_client *client = client_of(member);
    enum zk_error error = fate == BATCH_REFUSED ? error_of_cluster(client, status) : ZK_OK;
    if (error != ZK_OK) {
        g_autoptr(GByteArray) reply = g_byte_array_new();
        add_refusal(reply, zk_head(client), 0, error);
        zk_finish_head(client);
        send_replies(client, reply);
    } else if (fate != BATCH_REPEATED) {
        zk_end_for(client,
                   fate == BATCH_UNKNOWN ? COUNT_ZOOKEEPER_UNKNOWN : COUNT_ZOOKEEPER_UNAVAILABLE);
    }
    pipeline_resume(member->pipeline);
}

const struct batch_hooks zk_batch_hooks = {.batch_bytes = sizeof(struct zk_batch),
                                           .member_bytes = sizeof(struct zk_member),
                                           .deferrals = COUNT_ZOOKEEPER_DEFERRALS,
                                           .wants_view = true,
                                           .advance = zk_client_advance,
                                           .can_follow = can_follow,
                                           .open_store = open_store,
                                           .close_store = close_store,
                                           .clear = clear,
                                           .run = run,
                                           .keep = keep,
                                           .undo = undo,
                                           .plan = plan,
                                           .answer = answer,
                                           .fail = fail};
