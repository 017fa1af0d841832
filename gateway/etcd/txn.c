// Runs one Range, Put, DeleteRange or Txn: first as a job (commit/job.h), then fills in responses.

#include "service.h"

#define OP_UNITS    8u
#define HEAVY_BYTES (4 * MIB) // of a response

struct response { // to one operation
    const Etcd__RequestOp *request;
    struct response *next; // of those that are no transactions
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

struct txn_job {
    struct job job; // first, so that it can be cast to this struct
    struct etcd *etcd;
    Etcd__RequestOp op;
    struct txn_hooks hooks;
    void *context;
    struct etcd_planner planner;
    bool has_paused, has_planned_again; // has_paused: this stage has needed several slices

    struct mirror_task mirror_task;
    struct mirror_pin pin;
    struct view view;
    struct response root, *unfilled, **last; // `unfilled`: a list of those still to fill in
    size_t branches_read;
    struct reading reading;     // for `unfilled`
    Etcd__RangeRequest deleted; // what a deletion reads
    Etcd__RangeResponse found;
    bool has_changed; // by the operations whose responses are filled in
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

// Only work that has needed several slices asks.
static bool is_abandoned(const struct txn_job *run) {
    bool answer =
        run->has_paused && run->hooks.is_abandoned != NULL && run->hooks.is_abandoned(run->context);
    metrics[COUNT_REQUESTS_ABANDONED] += answer;
    return answer;
}

static void end_run(struct txn_job *run, enum etcd_error error) {
    mirror_unpin(run->etcd->mirror, &run->pin); // nothing is forgotten during `done`
    run->hooks.done(run->context, error, error == ETCD_OK ? &run->root.op : NULL);
    reading_clear(&run->reading);
    view_clear(&run->view);
    planner_clear(&run->planner);
    g_free(run);
}

// ---------------------------------------------------------------- planning

static void make_plan(struct job *job) {
    struct txn_job *run = (struct txn_job *)job;
    run->has_paused = false;
    planner_begin(&run->planner, job, &run->op);
}

static bool continue_plan(struct job *job, struct slice *slice) {
    struct txn_job *run = (struct txn_job *)job;
    struct etcd_planner *planner = &run->planner;
    if (!job->synced && !job->serializable && check_only_reads(&run->op))
        return true; // it is planned behind the barrier
    if (is_abandoned(run)) planner->error = ETCD_CANCELED;
    if (!planner_continue(planner, slice)) {
        run->has_paused = true;
        return false;
    }
    // The client may know this revision from another gateway.
    if (planner->error == ETCD_FUTURE_REVISION) job->serializable = false;
    // Leases have no history. This one may have ended after the revision of the comparisons.
    if (planner->error == ETCD_LEASE_NOT_FOUND && run->has_paused && job->synced &&
        !run->has_planned_again) {
        run->has_planned_again = true;
        job->synced = false;
    }
    return true;
}

// ---------------------------------------------------------------- responses

static bool read_range(struct txn_job *run, const Etcd__RangeRequest *request,
                       Etcd__RangeResponse *response, struct slice *slice) {
    if (run->reading.view == NULL) {
        etcd__range_response__init(response);
        reading_begin(&run->reading, &run->view, request, response);
    }
    if (!reading_continue(&run->reading, slice)) return false;
    reading_clear(&run->reading);
    return true;
}

// Lets the later operations of the transaction see this write.
static void note_written(struct txn_job *run, ProtobufCBinaryData key, ProtobufCBinaryData end) {
    if (run->job.wants_view && run->unfilled->next != NULL)
        range_set_add(&run->view.written, view_range(&run->view, key, end));
}

static bool fill_range(struct txn_job *run, struct response *out, struct slice *slice) {
    if (!read_range(run, out->request->request_range, &out->range, slice)) return false;
    out->range.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
    out->op.response_range = &out->range;
    return true;
}

static bool fill_put(struct txn_job *run, struct response *out) {
    const Etcd__PutRequest *request = out->request->request_put;
    struct view *view = &run->view;
    etcd__put_response__init(&out->put);
    const struct version *previous =
        request->prev_kv ? mirror_get(view->mirror, etcd_bytes(request->key), view->before) : NULL;
    if (previous != NULL) {
        out->previous = view_key_value(previous);
        out->put.prev_kv = &out->previous;
        view->bytes += previous->length;
    }
    note_written(run, request->key, (ProtobufCBinaryData){0});
    run->has_changed = true;
    out->put.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_PUT;
    out->op.response_put = &out->put;
    return true;
}

static bool fill_deletion(struct txn_job *run, struct response *out, struct slice *slice) {
    const Etcd__DeleteRangeRequest *request = out->request->request_delete_range;
    etcd__delete_range_response__init(&out->deletion);
    out->deletion.deleted = (int64_t)run->job.changed_keys;
    if (run->job.wants_view) {
        etcd__range_request__init(&run->deleted);
        run->deleted.key = request->key;
        run->deleted.range_end = request->range_end;
        run->deleted.count_only = !request->prev_kv;
        if (!read_range(run, &run->deleted, &run->found, slice)) return false;
        out->deletion.deleted = run->found.count;
        out->deletion.n_prev_kvs = run->found.n_kvs;
        out->deletion.prev_kvs = run->found.kvs;
    }
    note_written(run, request->key, request->range_end);
    run->has_changed |= out->deletion.deleted > 0;
    out->deletion.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE;
    out->op.response_delete_range = &out->deletion;
    return true;
}

// The header of an inner operation has only a revision, and that of an inner transaction is empty.
static bool fill_all(struct txn_job *run, struct slice *slice) {
    for (struct response *out; (out = run->unfilled) != NULL; run->unfilled = out->next) {
        if (slice_is_over(slice)) return false;
        Etcd__RequestOp__RequestCase kind = out->request->request_case;
        if (!(kind == ETCD__REQUEST_OP__REQUEST_REQUEST_RANGE ? fill_range(run, out, slice)
              : kind == ETCD__REQUEST_OP__REQUEST_REQUEST_PUT ? fill_put(run, out)
                                                              : fill_deletion(run, out, slice)))
            return false;
        if (out != &run->root)
            out->header.revision = (int64_t)(run->has_changed ? run->job.after : run->job.before);
        slice_spend(slice, OP_UNITS);
    }
    return true;
}

// Makes the responses of the transactions, and lists the others.
static void outline(struct txn_job *run, const Etcd__RequestOp *op, struct response *out) {
    *out = (struct response){op};
    etcd__response_op__init(&out->op);
    etcd__response_header__init(&out->header);
    if (op->request_case != ETCD__REQUEST_OP__REQUEST_REQUEST_TXN) {
        *run->last = out;
        run->last = &out->next;
        return;
    }
    const Etcd__TxnRequest *request = op->request_txn;
    g_assert(run->branches_read < run->planner.branches->len);
    bool holds = run->planner.branches->data[run->branches_read++];
    size_t count = holds ? request->n_success : request->n_failure;
    struct response *responses = view_alloc(&run->view, count * sizeof *responses);
    etcd__txn_response__init(&out->txn);
    out->txn.succeeded = holds;
    out->txn.n_responses = count;
    out->txn.responses = view_alloc(&run->view, count * sizeof *out->txn.responses);
    for (size_t i = 0; i < count; i++) {
        outline(run, (holds ? request->success : request->failure)[i], &responses[i]);
        out->txn.responses[i] = &responses[i].op;
    }
    out->txn.header = &out->header;
    out->op.response_case = ETCD__RESPONSE_OP__RESPONSE_RESPONSE_TXN;
    out->op.response_txn = &out->txn;
}

// After a commit, any other error would say that nothing has happened.
static enum etcd_error find_error(const struct txn_job *run, enum wire_status_code status) {
    const struct job *job = &run->job;
    if (!job->committed) return status != WIRE_OK ? etcd_error_of(status) : run->planner.error;
    return status == WIRE_OK && (!job->wants_view || check_permissions(job->upstream, &run->op))
               ? ETCD_OK
               : ETCD_TIMEOUT;
}

static bool run_response_hook(struct txn_job *run, struct slice *slice) {
    if (run->hooks.on_response == NULL) return true;
    bool has_taken = run->hooks.on_response(run->context, &run->root.op);
    slice_spend(slice,
                has_taken ? min_u64(run->view.bytes / UNIT_BYTES, SLICE_UNITS) : SLICE_UNITS);
    return has_taken;
}

static bool respond(struct mirror_task *mirror_task, struct slice *slice) {
    struct txn_job *run = OBJECT_OF(mirror_task, txn_job, mirror_task);
    const struct job *job = &run->job;
    enum wire_status_code status = run->has_paused && job->wants_view
                                       ? mirror_check(run->etcd->mirror, job->generation)
                                       : WIRE_OK;
    if (status != WIRE_OK || is_abandoned(run)) {
        end_run(run, status != WIRE_OK ? find_error(run, status) : ETCD_CANCELED);
        return false;
    }
    if (fill_all(run, slice) && run_response_hook(run, slice)) {
        end_run(run, ETCD_OK);
        return false;
    }
    if (!run->has_paused && job->wants_view)
        mirror_pin(run->etcd->mirror, &run->pin, job_oldest(job));
    run->has_paused = true;
    mirror_task->is_heavy = run->view.bytes > HEAVY_BYTES;
    return true;
}

static void finish_job(struct job *job, enum wire_status_code status) {
    struct txn_job *run = (struct txn_job *)job;
    enum etcd_error error = find_error(run, status);
    if (error != ETCD_OK) {
        if (error == ETCD_PERMISSION_DENIED && status == WIRE_OK)
            check_report_denial(job->upstream, &run->op);
        end_run(run, error);
        return;
    }
    run->view.before = job->before;
    run->view.after = job->after;
    run->last = &run->unfilled;
    outline(run, &run->op, &run->root);
    run->root.header = etcd_header(run->etcd, job->after);
    run->has_paused = false;
    mirror_task_start(run->etcd->mirror, &run->mirror_task);
}

void txn_start_large(struct etcd *etcd, struct upstream *upstream, Etcd__RequestOp op,
                     struct txn_hooks hooks, void *context) {
    struct txn_job *run = g_new(struct txn_job, 1);
    *run = (struct txn_job){
        {upstream, make_plan, finish_job, continue_plan, check_is_serializable(&op)},
        etcd,
        op,
        hooks,
        context,
        .mirror_task = {respond, .share = upstream->share},
        .view = {etcd->mirror, .counts = &etcd->counts}};
    job_run(&run->job);
}

void txn_start(struct etcd *etcd, struct upstream *upstream, Etcd__RequestOp op, txn_done_fn *done,
               void *context) {
    txn_start_large(etcd, upstream, op, (struct txn_hooks){done}, context);
}
