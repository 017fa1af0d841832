// See txn.h.
#include "txn.h"

#include "check.h"
#include "commit/job.h"
#include "lease.h"
#include "view.h"

// A short transaction can name the same large range thousands of times. Its ranges may have so many keys together.
#define TXN_KEYS_MAX 2000000u

struct run {
    struct job job; // first, so that a job is a run
    struct etcd *etcd;
    Etcd__RequestOp op;
    txn_done_fn *done;
    void *context;
    enum etcd_error error; // of the last plan
    GByteArray *branches;  // whether each transaction has succeeded, in the order of their planning
    struct view view;
    uint64_t keys; // in the ranges of the last plan, or more
    size_t branches_read;
    bool has_changed; // by the operations whose responses are made
};

// The generated messages have no const members. Nothing changes a request.
#define WRAP(name, type, field, CASE)                                                              \
    Etcd__RequestOp name(const type *request) {                                                    \
        Etcd__RequestOp op = ETCD__REQUEST_OP__INIT;                                               \
        op.request_case = ETCD__REQUEST_OP__REQUEST_REQUEST_##CASE;                                \
        op.field = (type *)(uintptr_t)request;                                                     \
        return op;                                                                                 \
    }
WRAP(txn_op_of_range, Etcd__RangeRequest, request_range, RANGE)
WRAP(txn_op_of_put, Etcd__PutRequest, request_put, PUT)
WRAP(txn_op_of_delete, Etcd__DeleteRangeRequest, request_delete_range, DELETE_RANGE)
WRAP(txn_op_of_txn, Etcd__TxnRequest, request_txn, TXN)

// False: the transaction has too many keys. One range alone is never refused, and few are not even counted.
static bool charge_range(struct run *run, ProtobufCBinaryData key, ProtobufCBinaryData end) {
    if (end.len == 0) return true;
    uint64_t all = mirror_key_count(run->etcd->mirror);
    if (run->keys == 0 || run->keys + all <= TXN_KEYS_MAX / 4) {
        run->keys += 1 + min_u64(all, TXN_KEYS_MAX / 4);
        return true;
    }
    struct cursor cursor =
        mirror_cursor(run->etcd->mirror, view_range(&run->view, key, end), false);
    while (run->keys <= TXN_KEYS_MAX && cursor_next_key(&cursor) != NULL) run->keys++;
    return run->keys <= TXN_KEYS_MAX;
}

// ---------------------------------------------------------------- comparisons

// A comparison whose number is in the field of another target compares with 0.
#define GIVEN(compare, CASE, field)                                                                \
    ((compare)->target_union_case == ETCD__COMPARE__TARGET_UNION_##CASE ? (compare)->field : 0)

static int order_by(const Etcd__Compare *compare, const struct version *version) {
    switch (compare->target) {
    case ETCD__COMPARE__COMPARE_TARGET__VERSION:
        return ORDER_OF((int64_t)version->number, GIVEN(compare, VERSION, version));
    case ETCD__COMPARE__COMPARE_TARGET__CREATE:
        return ORDER_OF((int64_t)version->created,
                        GIVEN(compare, CREATE_REVISION, create_revision));
    case ETCD__COMPARE__COMPARE_TARGET__MOD:
        return ORDER_OF((int64_t)version->modified, GIVEN(compare, MOD_REVISION, mod_revision));
    case ETCD__COMPARE__COMPARE_TARGET__LEASE:
        return ORDER_OF(version->lease_id, GIVEN(compare, LEASE, lease));
    case ETCD__COMPARE__COMPARE_TARGET__VALUE:
        return bytes_compare(
            version_value(version),
            (struct bytes){GIVEN(compare, VALUE, value.data), GIVEN(compare, VALUE, value.len)});
    default:
        return 0;
    }
}

static bool holds_for(const Etcd__Compare *compare, const struct version *version) {
    int order = order_by(compare, version);
    switch (compare->result) {
    case ETCD__COMPARE__COMPARE_RESULT__EQUAL:
        return order == 0;
    case ETCD__COMPARE__COMPARE_RESULT__GREATER:
        return order > 0;
    case ETCD__COMPARE__COMPARE_RESULT__LESS:
        return order < 0;
    case ETCD__COMPARE__COMPARE_RESULT__NOT_EQUAL:
        return order != 0;
    default:
        return true;
    }
}

static bool plan_compare(struct run *run, const Etcd__Compare *compare) {
    static const struct version missing;
    struct range range = view_range(&run->view, compare->key, compare->range_end);
    plan_guard_range(&run->job.plan, range);
    struct cursor cursor = mirror_cursor(run->etcd->mirror, range, false);
    const struct version *version = cursor_next(&cursor, run->job.before);
    if (version == NULL)
        return compare->target != ETCD__COMPARE__COMPARE_TARGET__VALUE &&
               holds_for(compare, &missing);
    for (; version != NULL; version = cursor_next(&cursor, run->job.before))
        if (!holds_for(compare, version)) return false;
    return true;
}

// ---------------------------------------------------------------- planning

static enum etcd_error plan_range(struct run *run, const Etcd__RangeRequest *range) {
    struct job *job = &run->job;
    if (!charge_range(run, range->key, range->range_end)) return ETCD_READS_TOO_MUCH;
    job->wants_view = true;
    // For etcd, a negative revision is the newest one only outside transactions.
    if (range->revision < 0 && run->op.request_case == ETCD__REQUEST_OP__REQUEST_REQUEST_TXN &&
        mirror_state(run->etcd->mirror)->compacted != 0)
        return ETCD_COMPACTED;
    if (range->revision > 0 && (job->oldest == 0 || (uint64_t)range->revision < job->oldest))
        job->oldest = (uint64_t)range->revision;
    return view_check_revision(run->etcd->mirror, range->revision);
}

static enum etcd_error plan_one_put(struct run *run, const Etcd__PutRequest *put) {
    struct plan *plan = &run->job.plan;
    uint64_t lease = put->lease != 0 ? lease_find_usable(run->etcd->mirror, put->lease) : 0;
    uint8_t flags = (put->ignore_value ? CONCLAVE_STEP_KEEP_VALUE : 0) |
                    (put->ignore_lease ? CONCLAVE_STEP_KEEP_LEASE : 0);
    if (put->lease != 0 && lease == 0) return ETCD_LEASE_NOT_FOUND;
    // Such a key may be a lock, which a client from before the restore still believes to hold.
    if (lease != 0 && (run->etcd->keyspace->barrier.flags & WIRE_BARRIER_CLOSED))
        return ETCD_CLOSED;
    if (flags != 0 && plan_read(plan, etcd_bytes(put->key)) == NULL) return ETCD_KEY_NOT_FOUND;
    run->job.wants_view |= put->prev_kv;
    plan_put(plan, etcd_bytes(put->key), etcd_bytes(put->value), lease, flags);
    return ETCD_OK;
}

static enum etcd_error plan_op(struct run *run, const Etcd__RequestOp *op);

static enum etcd_error plan_txn(struct run *run, const Etcd__TxnRequest *txn) {
    guint8 holds = true;
    for (size_t i = 0; i < txn->n_compare && holds; i++) {
        const Etcd__Compare *compare = txn->compare[i];
        if (!charge_range(run, compare->key, compare->range_end)) return ETCD_READS_TOO_MUCH;
        holds = plan_compare(run, compare);
    }
    if (run->branches == NULL) run->branches = g_byte_array_new();
    g_byte_array_append(run->branches, &holds, 1);
    enum etcd_error error = ETCD_OK;
    for (size_t i = 0; i < (holds ? txn->n_success : txn->n_failure) && error == ETCD_OK; i++)
        error = plan_op(run, (holds ? txn->success : txn->failure)[i]);
    return error;
}

static enum etcd_error plan_op(struct run *run, const Etcd__RequestOp *op) {
    const Etcd__DeleteRangeRequest *deletion = op->request_delete_range;
    switch (op->request_case) {
    case ETCD__REQUEST_OP__REQUEST_REQUEST_RANGE:
        return plan_range(run, op->request_range);
    case ETCD__REQUEST_OP__REQUEST_REQUEST_PUT:
        return plan_one_put(run, op->request_put);
    case ETCD__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
        if (!charge_range(run, deletion->key, deletion->range_end)) return ETCD_READS_TOO_MUCH;
        // The cluster counts the keys of a request that is only this deletion.
        run->job.wants_view |= deletion->prev_kv || op != &run->op;
        plan_delete(&run->job.plan, view_range(&run->view, deletion->key, deletion->range_end));
        return ETCD_OK;
    default:
        return plan_txn(run, op->request_txn);
    }
}

static void make_plan(struct job *job) {
    struct run *run = (struct run *)job;
    view_clear(&run->view);
    if (run->branches != NULL) g_byte_array_set_size(run->branches, 0);
    job->wants_view = false;
    run->keys = 0;
    run->error =
        check_permissions(job->link, &run->op) ? plan_op(run, &run->op) : ETCD_PERMISSION_DENIED;
    if (run->error != ETCD_OK) plan_clear(&job->plan);
    // The client may know this revision from another gateway.
    if (run->error == ETCD_FUTURE_REVISION) job->serializable = false;
}

// ---------------------------------------------------------------- responses

struct response { // to one operation
    Etcd__ResponseOp op;
    Etcd__ResponseHeader header;
    union {
        Etcd__RangeResponse range;
        Etcd__PutResponse put;
        Etcd__DeleteRangeResponse deletion;
        Etcd__TxnResponse txn;
    };
    Etcd__KeyValue previous;
};

static void respond_to_range(struct run *run, const Etcd__RangeRequest *request,
                             struct response *out) {
    etcd__range_response__init(&out->range);
    view_read(&run->view, request, &out->range);
    out->range.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
    out->op.response_range = &out->range;
}

static void respond_to_put(struct run *run, const Etcd__PutRequest *request, struct response *out) {
    struct view *view = &run->view;
    etcd__put_response__init(&out->put);
    const struct version *previous =
        request->prev_kv ? mirror_get(view->mirror, etcd_bytes(request->key), view->before) : NULL;
    if (previous != NULL) {
        out->previous = view_key_value(previous);
        out->put.prev_kv = &out->previous;
    }
    if (run->job.wants_view)
        view_note_written(view, view_range(view, request->key, (ProtobufCBinaryData){0}));
    run->has_changed = true;
    out->put.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_PUT;
    out->op.response_put = &out->put;
}

static void respond_to_delete(struct run *run, const Etcd__DeleteRangeRequest *request,
                              struct response *out) {
    Etcd__RangeRequest read = ETCD__RANGE_REQUEST__INIT;
    Etcd__RangeResponse found = ETCD__RANGE_RESPONSE__INIT;
    if (run->job.wants_view) {
        read.key = request->key;
        read.range_end = request->range_end;
        read.count_only = !request->prev_kv;
        view_read(&run->view, &read, &found);
        view_note_written(&run->view, view_range(&run->view, request->key, request->range_end));
    }
    etcd__delete_range_response__init(&out->deletion);
    out->deletion.deleted = run->job.wants_view ? found.count : (int64_t)run->job.changed_keys;
    out->deletion.n_prev_kvs = found.n_kvs;
    out->deletion.prev_kvs = found.kvs;
    run->has_changed |= out->deletion.deleted > 0;
    out->deletion.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE;
    out->op.response_delete_range = &out->deletion;
}

static void respond(struct run *run, const Etcd__RequestOp *op, struct response *out);

static void respond_to_txn(struct run *run, const Etcd__TxnRequest *request, struct response *out) {
    bool holds = run->branches->data[run->branches_read++];
    size_t count = holds ? request->n_success : request->n_failure;
    struct response *responses = view_take(&run->view, count * sizeof *responses);
    etcd__txn_response__init(&out->txn);
    out->txn.succeeded = holds;
    out->txn.n_responses = count;
    out->txn.responses = view_take(&run->view, count * sizeof *out->txn.responses);
    for (size_t i = 0; i < count; i++) {
        respond(run, (holds ? request->success : request->failure)[i], &responses[i]);
        out->txn.responses[i] = &responses[i].op;
    }
    out->txn.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_TXN;
    out->op.response_txn = &out->txn;
}

// The header of an inner operation has only a revision, and that of an inner transaction has nothing.
static void respond(struct run *run, const Etcd__RequestOp *op, struct response *out) {
    etcd__response_op__init(&out->op);
    etcd__response_header__init(&out->header);
    switch (op->request_case) {
    case ETCD__REQUEST_OP__REQUEST_REQUEST_RANGE:
        respond_to_range(run, op->request_range, out);
        break;
    case ETCD__REQUEST_OP__REQUEST_REQUEST_PUT:
        respond_to_put(run, op->request_put, out);
        break;
    case ETCD__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE:
        respond_to_delete(run, op->request_delete_range, out);
        break;
    default:
        respond_to_txn(run, op->request_txn, out);
        return;
    }
    out->header.revision = (int64_t)(run->has_changed ? run->job.after : run->job.before);
}

// After a commit, a denial would say that nothing has happened.
static enum etcd_error find_error(const struct run *run, uint16_t status) {
    const struct job *job = &run->job;
    if (!job->committed) return status != WIRE_OK ? etcd_error_of(status) : run->error;
    return status == WIRE_OK && (!job->wants_view || check_permissions(job->link, &run->op))
               ? ETCD_OK
               : ETCD_TIMEOUT;
}

static void finish(struct job *job, uint16_t status) {
    struct run *run = (struct run *)job;
    enum etcd_error error = find_error(run, status);
    struct response response;
    if (error == ETCD_OK) {
        run->view.before = job->before;
        run->view.after = job->after;
        respond(run, &run->op, &response);
        response.header = etcd_header(run->etcd, job->after);
    }
    run->done(run->context, error, error == ETCD_OK ? &response.op : NULL);
    view_clear(&run->view);
    if (run->branches != NULL) g_byte_array_unref(run->branches);
    g_free(run);
}

void txn_start(struct etcd *etcd, struct link *link, Etcd__RequestOp op, txn_done_fn *done,
               void *context) {
    struct run *run = g_new(struct run, 1);
    *run = (struct run){{link, make_plan, finish, .serializable = check_is_serializable(&op)},
                        etcd,
                        op,
                        done,
                        context,
                        .view = {etcd->mirror, .counts = &etcd->counts}};
    job_run(&run->job);
}
