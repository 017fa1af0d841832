// The calls that run in a batch (commit/batch.h): those that change entries, and transactions.
#include "commit/denials.h"
#include "service.h"

#define REFUSALS_MAX 5u // of parts of a tree that had more keys than the mirror knew

struct consul_write {
    struct consul_call call;
    struct consul_operation single; // of /v1/kv
    struct consul_txn txn;          // all zeros for /v1/kv
    unsigned refusals;
    // Of the last plan
    struct rest_response response;
    enum store_failure failure;
    bool is_unfinished; // a part of its tree is left
};

struct consul_batch {
    struct batch common;
    struct consul_writer writer;
    guint sessions_before; // the length of writer.sessions before the current request
};

static struct consul_write *write_of(const struct batch_member *member) {
    return (struct consul_write *)member->pipeline;
}

static bool is_txn(const struct consul_write *write) {
    return write->txn.operations != NULL;
}

static bool only_reads(const struct consul_write *write) {
    return is_txn(write) && consul_only_reads(write->txn.operations);
}

static void join(struct consul_call *call) { // queues the call for a batch
    call->step = join;
    if (consul_has_lost_cluster(call->consul))
        consul_fail(call, ENGINE_TIMEOUT);
    else
        pipeline_join_queue(&call->pipeline, only_reads((struct consul_write *)call));
}

// ---------------------------------------------------------------- planning

static struct key_store *open_store(struct batch *common) {
    struct consul_batch *batch = (struct consul_batch *)common;
    struct consul *consul = OBJECT_OF(common->batcher, consul, batcher);
    consul_writer_open(&batch->writer, &consul->layout, common->job.upstream);
    return &batch->writer.store;
}

static void close_store(struct batch *batch) {
    consul_writer_close(&((struct consul_batch *)batch)->writer);
}

static void clear(struct batch_member *member) {
    buffer_clear(&write_of(member)->response.body);
    write_of(member)->failure = STORE_GOOD;
}

static bool run(struct batch *common, struct batch_member *member, struct queued_request *queued) {
    struct consul_batch *batch = (struct consul_batch *)common;
    struct consul_writer *writer = &batch->writer;
    struct consul_write *write = write_of(member);
    struct rest_response *response = &write->response;
    batch->sessions_before = writer->sessions->len;
    writer->must_wait = false;
    if (is_txn(write)) {
        response->status = consul_run_txn(writer, write->txn.operations, &response->body);
    } else if (write->single.action != CONSUL_DELETE_TREE) {
        response->status = consul_run_single(writer, &write->single, &response->body);
    } else {
        write->is_unfinished = !consul_delete_part(writer, write->single.key);
        response->status = 200;
        buffer_add_text(&response->body, "true");
    }
    store_check(&writer->store);
    return !writer->must_wait;
}

static void keep(struct batch *batch, struct batch_member *member) {
    store_keep(batch->store);
    batch->reply_bytes += buffer_length(&write_of(member)->response.body);
}

static void undo(struct batch *common, struct batch_member *member, enum store_failure failure) {
    struct consul_batch *batch = (struct consul_batch *)common;
    struct consul_write *write = write_of(member);
    store_undo(common->store);
    g_array_set_size(batch->writer.sessions, batch->sessions_before);
    clear(member);
    write->failure = failure;
    if (failure != STORE_DENIED) return;
    denials_report(common->store->upstream, &common->store->denial);
    if (!is_txn(write)) return;
    metrics[COUNT_CONSUL_DENIED]++;
    write->failure = STORE_GOOD;
    write->response.status =
        consul_deny_txn(&batch->writer, write->txn.operations, &write->response.body);
}

static void plan(struct batch *batch) {
    consul_writer_plan(&((struct consul_batch *)batch)->writer, &batch->job.plan);
}

// ---------------------------------------------------------------- the end

static void reply(struct consul_write *write, uint64_t revision) {
    static const char *const of_reads[] = {"X-Consul-Knownleader", "true", "X-Consul-Lastcontact",
                                           "0"};
    struct rest_response *response = &write->response;
    if (is_txn(write)) consul_resolve_indexes(&response->body, revision);
    response->only_reads = only_reads(write);
    if (response->only_reads) memcpy(response->headers, of_reads, sizeof of_reads);
    if (response->status != 500) response->content_type = CONSUL_JSON_TYPE;
    consul_reply(&write->call, response);
}

static void answer(struct batch *batch, struct batch_member *member) {
    struct consul_write *write = write_of(member);
    struct consul_call *call = &write->call;
    if (write->failure == STORE_NAME_TOO_LONG) {
        consul_refuse(call, 413, "A key may have at most 64 KiB");
    } else if (write->failure == STORE_REPLY_TOO_LONG) {
        consul_refuse(call, 413, "The results are too large for a transaction. Use GET /v1/kv");
    } else if (write->failure != STORE_GOOD) {
        consul_fail(call, write->failure == STORE_DENIED ? WIRE_DENIED : WIRE_TOO_LARGE);
    } else if (write->is_unfinished) {
        consul_sync(call, join);
    } else {
        reply(write, batch->job.after);
    }
}

static void fail(struct batch *batch, struct batch_member *member, enum batch_fate fate,
                 enum wire_status_code status) {
    struct consul_write *write = write_of(member);
    if (fate == BATCH_REPEATED)
        pipeline_resume(member->pipeline);
    else if (status == WIRE_TOO_LARGE && write->single.action == CONSUL_DELETE_TREE &&
             write->refusals++ < REFUSALS_MAX)
        consul_sync(&write->call, join);
    else
        consul_fail(&write->call, fate == BATCH_UNKNOWN ? WIRE_UNKNOWN : status);
}

const struct batch_hooks consul_batch_hooks = {.batch_bytes = sizeof(struct consul_batch),
                                               .member_bytes = sizeof(struct batch_member),
                                               .deferrals = COUNT_CONSUL_DEFERRALS,
                                               .advance = consul_advance,
                                               .open_store = open_store,
                                               .close_store = close_store,
                                               .clear = clear,
                                               .run = run,
                                               .keep = keep,
                                               .undo = undo,
                                               .plan = plan,
                                               .answer = answer,
                                               .fail = fail};

// ---------------------------------------------------------------- the beginning

static void clear_write(struct consul_call *call) {
    struct consul_write *write = (struct consul_write *)call;
    buffer_clear(&write->response.body);
    consul_txn_clear(&write->txn);
}

// `choices`: how many parameters it has that exclude each other.
static void begin_single(struct consul_call *call, enum consul_action action, unsigned choices,
                         const char *session) {
    struct consul_operation *single = &((struct consul_write *)call)->single;
    const char *flags = action < CONSUL_DELETE ? consul_parameter(&call->target, "flags") : NULL;
    const char *index = consul_parameter(&call->target, "cas");
    *single = (struct consul_operation){action, call->subject, session, "", call->request.body};
    g_autofree char *error = flags != NULL ? consul_read_number(flags, &single->flags) : NULL;
    if (error == NULL && index != NULL) error = consul_read_number(index, &single->index);
    g_autofree char *query = choices > 1 ? consul_target_sorted_query(&call->target) : NULL;
    call->clear = clear_write;
    call->queued.is_alone = action == CONSUL_DELETE_TREE;
    if (call->subject[0] == 0 && action != CONSUL_DELETE_TREE)
        consul_refuse(call, 400, "Missing key name");
    else if (query != NULL)
        consul_refuse(call, 400, "Conflicting flags: %s", query);
    else if (error != NULL)
        consul_refuse(call, 500, "%s", error);
    else
        join(call);
}

static void put_key(struct consul_call *call) {
    const char *acquire = consul_parameter(&call->target, "acquire");
    const char *release = consul_parameter(&call->target, "release");
    bool compares = consul_has(call, "cas");
    unsigned choices = (unsigned)(acquire != NULL) + (release != NULL) + compares;
    if (acquire != NULL)
        begin_single(call, CONSUL_LOCK, choices, acquire);
    else if (release != NULL)
        begin_single(call, CONSUL_UNLOCK, choices, release);
    else
        begin_single(call, compares ? CONSUL_CAS : CONSUL_SET, choices, "");
}

static void delete_keys(struct consul_call *call) {
    bool recurses = consul_has(call, "recurse"), compares = consul_has(call, "cas");
    begin_single(call,
                 recurses   ? CONSUL_DELETE_TREE
                 : compares ? CONSUL_DELETE_CAS
                            : CONSUL_DELETE,
                 (unsigned)recurses + compares, "");
}

static void put_txn(struct consul_call *call) {
    struct consul_txn *txn = &((struct consul_write *)call)->txn;
    const struct consul_refusal refusal = consul_read_txn(call->request.body, txn);
    g_autofree char *text = refusal.text;
    call->clear = clear_write;
    for (guint i = 0; i < txn->operations->len; i++) {
        enum consul_action action =
            g_array_index(txn->operations, struct consul_operation, i).action;
        call->queued.is_alone |= action == CONSUL_DELETE_TREE || action == CONSUL_GET_TREE;
    }
    if (refusal.status != 0)
        consul_refuse(call, refusal.status, "%s", text);
    else
        join(call);
}

const struct consul_handler consul_put_key = {sizeof(struct consul_write), put_key},
                            consul_delete_keys = {sizeof(struct consul_write), delete_keys},
                            consul_put_txn = {sizeof(struct consul_write), put_txn};
