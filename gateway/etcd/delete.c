// DeleteRange. If one commit cannot delete that many keys, the range is deleted in parts, from its beginning on.
#include "service.h"

#define REFUSALS_MAX 5u // of parts that have grown too large before they ran

struct deletion {
    struct mirror_task mirror_task; // first. It sends the response for several parts
    struct rpc_call *call;
    const Etcd__DeleteRangeRequest *request;
    Etcd__DeleteRangeRequest part;
    struct bytes *from, *to; // of the part. NULL: as in the request
    uint32_t refusals;
    GPtrArray *previous; // Etcd__KeyValue, in `copies`
    struct view copies;
    size_t copied; // of the part's keys
    Etcd__ResponseHeader header;
    Etcd__DeleteRangeResponse response;
    struct upstream_wait wait;
};

static void run_part(struct deletion *deletion);

static bool is_whole(const struct deletion *deletion) {
    return deletion->from == NULL && deletion->to == NULL;
}

static void finish(struct deletion *deletion, enum etcd_error error) {
    // Other errors say that nothing has happened.
    if (error != ETCD_OK && deletion->response.deleted > 0) error = ETCD_TIMEOUT;
    etcd_finish(deletion->call, error);
    g_clear_pointer(&deletion->previous, g_ptr_array_unref);
    view_clear(&deletion->copies);
    g_free(deletion->from);
    g_free(deletion->to);
    g_free(deletion);
}

static bool send_response(struct mirror_task *mirror_task, struct slice *slice) {
    struct deletion *deletion = (struct deletion *)mirror_task;
    deletion->response.header = &deletion->header;
    if (deletion->previous != NULL) {
        deletion->response.n_prev_kvs = deletion->previous->len;
        deletion->response.prev_kvs = (Etcd__KeyValue **)deletion->previous->pdata;
    }
    slice_spend(slice, SLICE_UNITS);
    if (!rpc_send_slice(deletion->call, &deletion->response.base)) return true;
    finish(deletion, ETCD_OK);
    return false;
}

static void start_part(void *context, enum wire_status_code status) {
    struct deletion *deletion = context;
    struct etcd *etcd = rpc_context(deletion->call);
    Etcd__DeleteRangeRequest *part = &deletion->part;
    if (status != WIRE_OK) {
        finish(deletion, etcd_error_of(status));
        return;
    }
    *part = *deletion->request;
    if (deletion->from != NULL) part->key = etcd_data(*deletion->from);
    struct view view = {0};
    const struct bytes *end =
        plan_deletion_end(etcd->mirror, view_range(&view, part->key, part->range_end));
    view_clear(&view);
    g_free(deletion->to);
    deletion->to = end != NULL ? bytes_copy(*end) : NULL;
    if (end != NULL) part->range_end = etcd_data(*deletion->to);
    run_part(deletion);
}

static void plan_part(struct deletion *deletion) {
    deletion->wait = (struct upstream_wait){.done = start_part, .context = deletion};
    upstream_sync(rpc_user(deletion->call), &deletion->wait);
}

static size_t copy_bytes(const Etcd__KeyValue *message) {
    return PADDED(sizeof *message + message->key.len + message->value.len);
}

// The keys of a slice share one allocation, so that millions are quickly freed.
static void copy_keys(struct deletion *deletion, const Etcd__DeleteRangeResponse *part) {
    size_t end = deletion->copied, bytes = 0;
    while (end < part->n_prev_kvs && bytes < SLICE_UNITS * UNIT_BYTES)
        bytes += copy_bytes(part->prev_kvs[end++]);
    if (deletion->previous == NULL) deletion->previous = g_ptr_array_new();
    for (uint8_t *at = view_alloc(&deletion->copies, bytes); deletion->copied < end;) {
        const Etcd__KeyValue *from = part->prev_kvs[deletion->copied++];
        Etcd__KeyValue *copy = memcpy(at, from, sizeof *from);
        copy->key.data = memcpy(copy + 1, from->key.data, from->key.len);
        copy->value.data =
            memcpy(copy->key.data + from->key.len, from->value.data, from->value.len);
        g_ptr_array_add(deletion->previous, copy);
        at += copy_bytes(from);
    }
}

static bool on_part(void *context, const Etcd__ResponseOp *response) {
    struct deletion *deletion = context;
    const Etcd__DeleteRangeResponse *part = response->response_delete_range;
    if (is_whole(deletion)) return rpc_send_slice(deletion->call, &part->base);
    copy_keys(deletion, part);
    return deletion->copied == part->n_prev_kvs;
}

static void end_part(void *context, enum etcd_error error, const Etcd__ResponseOp *response) {
    struct deletion *deletion = context;
    if (error == ETCD_TOO_MANY_KEYS && deletion->refusals++ < REFUSALS_MAX) {
        metrics[COUNT_DELETIONS_CUT] += deletion->refusals == 1;
        plan_part(deletion);
        return;
    }
    if (error != ETCD_OK || is_whole(deletion)) {
        finish(deletion, error);
        return;
    }
    deletion->response.deleted += response->response_delete_range->deleted;
    deletion->header = *response->response_delete_range->header;
    if (deletion->to == NULL) {
        mirror_task_start(((struct etcd *)rpc_context(deletion->call))->mirror,
                          &deletion->mirror_task);
        return;
    }
    g_free(deletion->from);
    deletion->from = g_steal_pointer(&deletion->to);
    plan_part(deletion);
}

static void run_part(struct deletion *deletion) {
    deletion->copied = 0;
    txn_start_large(rpc_context(deletion->call), rpc_user(deletion->call),
                    txn_op_of_delete(&deletion->part), (struct txn_hooks){end_part, on_part},
                    deletion);
}

void kv_delete(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__DeleteRangeRequest *request = (const void *)message;
    if (!kv_accept(call, txn_op_of_delete(request))) return;
    struct deletion *deletion = g_new(struct deletion, 1);
    const struct upstream *upstream = rpc_user(call);
    *deletion =
        (struct deletion){{send_response, .share = upstream->share}, call, request, *request};
    etcd__delete_range_response__init(&deletion->response);
    run_part(deletion);
}
