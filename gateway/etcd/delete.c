// DeleteRange. If one commit cannot delete that many keys, the range is deleted in parts, from its beginning on.
#include "commit/plan.h"
#include "common/metrics.h"
#include "common/tables.h"
#include "kv.h"
#include "view.h"

#define REFUSALS_MAX 5u // of parts that have grown too large before they ran

struct deletion {
    struct rpc_call *call;
    const Etcd__DeleteRangeRequest *request;
    Etcd__DeleteRangeRequest part;
    struct bytes *from, *to; // of the part. NULL: as in the request
    uint32_t refusals;
    int64_t deleted;
    GPtrArray *previous; // Etcd__KeyValue, each in one allocation with its bytes
    struct link_wait wait;
};

static txn_done_fn take_part;

static void finish(struct deletion *deletion, enum etcd_error error, Etcd__ResponseHeader *header) {
    Etcd__DeleteRangeResponse response = ETCD__DELETE_RANGE_RESPONSE__INIT;
    response.header = header;
    response.deleted = deletion->deleted;
    if (deletion->previous != NULL) {
        response.n_prev_kvs = deletion->previous->len;
        response.prev_kvs = (Etcd__KeyValue **)deletion->previous->pdata;
    }
    // Other errors say that nothing has happened.
    if (error != ETCD_OK && deletion->deleted > 0) error = ETCD_TIMEOUT;
    etcd_answer(deletion->call, error, &response.base);
    g_clear_pointer(&deletion->previous, g_ptr_array_unref);
    g_free(deletion->from);
    g_free(deletion->to);
    g_free(deletion);
}

static void start_part(void *context, uint16_t status) {
    struct deletion *deletion = context;
    struct etcd *etcd = rpc_context(deletion->call);
    Etcd__DeleteRangeRequest *part = &deletion->part;
    if (status != WIRE_OK) {
        finish(deletion, etcd_error_of(status), NULL);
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
    txn_start(etcd, rpc_user(deletion->call), txn_op_of_delete(part), take_part, deletion);
}

static void plan_part(struct deletion *deletion) {
    deletion->wait = (struct link_wait){.done = start_part, .context = deletion};
    link_sync(rpc_user(deletion->call), &deletion->wait);
}

static Etcd__KeyValue *copy_key_value(const Etcd__KeyValue *from) {
    Etcd__KeyValue *copy = g_malloc(sizeof *copy + from->key.len + from->value.len);
    *copy = *from;
    copy->key.data = memcpy(copy + 1, from->key.data, from->key.len);
    copy->value.data = memcpy(copy->key.data + from->key.len, from->value.data, from->value.len);
    return copy;
}

static void take_part(void *context, enum etcd_error error, const Etcd__ResponseOp *response) {
    struct deletion *deletion = context;
    if (error == ETCD_TOO_MANY_KEYS && deletion->refusals++ < REFUSALS_MAX) {
        metrics[COUNT_DELETIONS_CUT] += deletion->refusals == 1;
        plan_part(deletion);
        return;
    }
    if (error != ETCD_OK) {
        finish(deletion, error, NULL);
        return;
    }
    const Etcd__DeleteRangeResponse *part = response->response_delete_range;
    deletion->deleted += part->deleted;
    if (part->n_prev_kvs > 0 && deletion->previous == NULL)
        deletion->previous = g_ptr_array_new_with_free_func(g_free);
    for (size_t i = 0; i < part->n_prev_kvs; i++)
        g_ptr_array_add(deletion->previous, copy_key_value(part->prev_kvs[i]));
    if (deletion->to == NULL) {
        finish(deletion, ETCD_OK, part->header);
        return;
    }
    g_free(deletion->from);
    deletion->from = g_steal_pointer(&deletion->to);
    plan_part(deletion);
}

void kv_delete(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__DeleteRangeRequest *request = (const void *)message;
    if (!kv_accept(call, txn_op_of_delete(request))) return;
    struct deletion *deletion = g_new(struct deletion, 1);
    *deletion = (struct deletion){call, request};
    txn_start(rpc_context(call), rpc_user(call), txn_op_of_delete(request), take_part, deletion);
}
