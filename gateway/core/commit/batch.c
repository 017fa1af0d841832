// Runs the requests of many connections as one *batch*, which shares one commit (transaction). A
// *pipeline* is one connection's queue of requests. See batch.h.
//
// A request that does not fit leaves the batch with those behind it, and its pipeline goes back to
// its batch queue. Requests join a running batch only after it has waited in a key queue. The job's
// barrier is older than those requests, so it no longer counts.
//
// The keys that a batch writes are *pending* until the mirror has its commit. A request that reads
// a pending key waits, since its guard would fail. So the requests for a busy key gather, and share
// the next commit. This is only for speed: the guards make commits correct.
#include "batch.h"

#define MEMBERS_MAX 128u
// No further request runs after one of these three. The first request does not count, so that the
// commands for a large collection share its decoding and its commit.
#define STEPS_MAX      512u
#define BYTES_MAX      MIB // of changes, or of replies
#define PLAN_NS        MS_NS
#define DEFERRALS_MAX  8u // then a request ignores pending keys, or with several it could starve
#define PLANS_UNHALVED 3u // after more conflicts, the requests that have none should get through

static const struct batch_hooks *hooks_of(const struct batch *batch) {
    return batch->batcher->hooks;
}

static struct batch_member *member_at(const struct batch *batch, guint index) {
    return batch_member_at(batch, index);
}

static struct queued_request *head_of(const struct request_pipeline *pipeline) {
    return pipeline->requests.head->data;
}

// ---------------------------------------------------------------- members

static bool pay_quota_now(const struct batch *batch, struct queued_request *request) {
    if (!request->is_paid) request->is_paid = share_admit_now(batch->share);
    return request->is_paid;
}

static bool may_follow(const struct batch *batch, const struct queued_request *before,
                       struct queued_request *request) {
    return !before->is_alone && !request->is_alone &&
           hooks_of(batch)->can_follow(batch, before, request) && pay_quota_now(batch, request);
}

static void add_member(struct batch *batch, struct request_pipeline *pipeline) {
    g_array_set_size(batch->members, batch->members->len + 1);
    struct batch_member *member = member_at(batch, batch->members->len - 1);
    *member = (struct batch_member){pipeline, 1};
    for (GList *link = pipeline->requests.head;
         link->next != NULL && batch->requests + member->count < BATCH_REQUESTS_MAX &&
         may_follow(batch, link->data, link->next->data);
         link = link->next)
        member->count++;
    batch->requests += member->count;
    pipeline_wait_in(pipeline, NULL);
    pipeline->is_busy = true;
}

static bool has_room_for_member(const struct batch *batch) {
    return batch->members->len < MEMBERS_MAX && batch->requests < BATCH_REQUESTS_MAX &&
           !head_of(member_at(batch, 0)->pipeline)->is_alone;
}

void batch_dismiss(struct batch *batch, struct batch_member *member, GQueue *queue) {
    hooks_of(batch)->clear(member);
    pipeline_resume(member->pipeline);
    if (queue != NULL && !member->pipeline->is_over) pipeline_wait_in(member->pipeline, queue);
}

// A gateway gets only some of the turns on a busy key, so each must serve all who wait.
static void add_waiting_pipelines(struct batch *batch) {
    batch->plans = MIN(batch->plans, 1);
    for (GList *link = batch->waiting.head, *next; link != NULL && has_room_for_member(batch);
         link = next) {
        struct request_pipeline *pipeline = link->data;
        next = link->next;
        if (pipeline->upstream != batch->job.upstream || head_of(pipeline)->is_alone) continue;
        add_member(batch, pipeline);
        batch->job.synced = false;
    }
}

// ---------------------------------------------------------------- pending keys

static void mark_keys_pending(struct batch *batch) {
    for (guint i = 0; i < batch->store->slots->len; i++) {
        struct key_slot *slot = batch->store->slots->pdata[i];
        if (content_is_changed(&slot->now))
            g_hash_table_replace(batch->batcher->pending_keys, slot->name, batch);
    }
}

static void release_keys(struct batch *batch) {
    GHashTable *pending_keys = batch->batcher->pending_keys;
    if (batch->store == NULL) return;
    for (guint i = 0; i < batch->store->slots->len; i++) {
        const struct key_slot *slot = batch->store->slots->pdata[i];
        if (content_is_changed(&slot->now) &&
            g_hash_table_lookup(pending_keys, slot->name) == batch)
            g_hash_table_remove(pending_keys, slot->name);
    }
    hooks_of(batch)->close_store(batch);
}

// The batch with a pending key that the current request has read, or NULL. Nobody waits for the
// quota of another identity.
static struct batch *find_rival(const struct batch *batch, const struct queued_request *request) {
    if (batch->only_reads || batch->batch_queue == NULL || request->deferrals >= DEFERRALS_MAX)
        return NULL;
    for (guint i = 0; i < batch->store->touched->len; i++) {
        const struct key_slot *slot = batch->store->touched->pdata[i];
        struct batch *rival = slot->now.is_guarded
                                  ? g_hash_table_lookup(batch->batcher->pending_keys, slot->name)
                                  : NULL;
        if (rival != NULL && (rival->share == batch->share || !rival->is_paced)) return rival;
    }
    return NULL;
}

// ---------------------------------------------------------------- planning

struct planning { // the limits of one plan, and how far it has come
    uint64_t began_ns;
    uint64_t end_ns;           // 0: the first request has not ended
    struct store_totals first; // after the first request, which no limit counts
    uint32_t most;             // requests
    bool is_full;
    GQueue *queue; // in which the pipeline of a request that has left waits. NULL: it is ready
};

// Decides about a request that has run. False: it leaves the batch.
static bool may_stay(struct batch *batch, struct planning *planning,
                     struct queued_request *request) {
    const struct key_store *store = batch->store;
    struct batch *rival = find_rival(batch, request);
    if (rival != NULL) {
        metrics[hooks_of(batch)->deferrals]++;
        request->deferrals++;
        planning->queue = &rival->waiting;
        return false;
    }
    return store_was_unused(store) || (store->failure == STORE_GOOD && store_can_share(store));
}

static bool run_request(struct batch *batch, struct planning *planning, struct batch_member *member,
                        struct queued_request *request) {
    bool stays = hooks_of(batch)->run(batch, member, request) && may_stay(batch, planning, request);
    enum store_failure failure = batch->store->failure;
    if (stays && failure == STORE_GOOD) {
        hooks_of(batch)->keep(batch, member);
    } else {
        // A refusal has no guards, so it needs a barrier. A write behind it would prevent that.
        hooks_of(batch)->undo(batch, member, stays && batch->job.synced ? failure : STORE_GOOD);
        planning->is_full = stays && !batch->job.synced;
    }
    return stays;
}

static bool is_full(const struct batch *batch, struct planning *planning) {
    const struct store_totals *totals = &batch->store->totals, *first = &planning->first;
    uint64_t now_ns = upstream_now_ns(batch->job.upstream);
    if (planning->end_ns == 0) {
        planning->end_ns = now_ns + max_u64(PLAN_NS, now_ns - planning->began_ns);
        planning->first = *totals;
    }
    return batch->requests >= planning->most ||
           totals->guards + totals->actions >= first->guards + first->actions + STEPS_MAX ||
           totals->bytes >= first->bytes + BYTES_MAX || batch->reply_bytes >= BYTES_MAX ||
           now_ns > planning->end_ns;
}

static void run_member(struct batch *batch, struct planning *planning,
                       struct batch_member *member) {
    uint32_t most = member->count;
    GList *link = member->pipeline->requests.head;
    *member = (struct batch_member){member->pipeline};
    hooks_of(batch)->clear(member);
    planning->queue = NULL;
    for (bool stays = true;
         stays && member->count < most && !member->has_stopped && !planning->is_full;
         link = link->next) {
        stays = run_request(batch, planning, member, link->data);
        member->count += stays;
        batch->requests += stays;
        planning->is_full |= is_full(batch, planning);
    }
}

static void plan_members(struct batch *batch) {
    const struct batch_hooks *hooks = hooks_of(batch);
    struct job *job = &batch->job;
    if (job->has_waited) add_waiting_pipelines(batch);
    if (batch->only_reads && !job->synced) return; // it would run again behind the barrier
    if (hooks->may_plan != NULL && !hooks->may_plan(batch)) return;
    struct planning planning = {upstream_now_ns(job->upstream), .most = batch->requests};
    if (++batch->plans > PLANS_UNHALVED) planning.most = (planning.most + 1) / 2;
    release_keys(batch);
    batch->store = hooks->open_store(batch);
    batch->requests = 0;
    batch->reply_bytes = 0;
    guint kept = 0;
    for (guint i = 0; i < batch->members->len; i++) {
        struct batch_member *member = member_at(batch, i);
        run_member(batch, &planning, member);
        if (member->count > 0)
            memmove(member_at(batch, kept++), member, hooks->member_bytes);
        else
            batch_dismiss(batch, member, planning.queue);
    }
    g_array_set_size(batch->members, kept);
    job->serializable = kept == 0; // it needs no barrier for nobody
    if (job->synced || !batch->store->wants_barrier) {
        hooks->plan(batch);
        mark_keys_pending(batch);
    }
    if (batch->batch_queue == NULL)
        batch->busy_ns += upstream_now_ns(job->upstream) - planning.began_ns;
}

static void make_plan(struct job *job) {
    struct batch *batch = (struct batch *)job;
    uint64_t began_ns = share_work_clock_ns(batch->share);
    bool is_vital = batch->members->len == 1 && head_of(member_at(batch, 0)->pipeline)->is_vital;
    plan_members(batch);
    uint64_t work_ns = share_work_clock_ns(batch->share) - began_ns;
    if (is_vital)
        share_charge_vital(batch->share, work_ns);
    else
        share_charge(batch->share, work_ns);
}

// ---------------------------------------------------------------- the end

static void fail(struct batch *batch, struct batch_member *member, enum wire_status_code status) {
    enum batch_fate fate = BATCH_REFUSED;
    if (status == WIRE_UNKNOWN || status == ENGINE_CLOSED || batch->job.committed)
        fate = BATCH_UNKNOWN;
    else if (batch->requests > 1 && job_part_may_cause(status))
        fate = BATCH_REPEATED;
    GList *link = member->pipeline->requests.head;
    for (uint32_t i = 0; fate == BATCH_REPEATED && i < member->count; i++, link = link->next)
        ((struct queued_request *)link->data)->is_alone = true;
    hooks_of(batch)->clear(member);
    hooks_of(batch)->fail(batch, member, fate, status);
}

static void free_batch(void *context, enum wire_status_code status) {
    struct batch *batch = context;
    release_keys(batch);
    while (batch->waiting.length > 0) pipeline_resume(batch->waiting.head->data);
    g_array_unref(batch->members);
    g_free(batch);
}

static void finish(struct job *job, enum wire_status_code status) {
    struct batch *batch = (struct batch *)job;
    const struct keyspace *keyspace = batch->batcher->keyspace;
    for (guint i = 0; i < batch->members->len; i++)
        if (status == WIRE_OK)
            hooks_of(batch)->answer(batch, member_at(batch, i));
        else
            fail(batch, member_at(batch, i), status);
    if (batch->batch_queue != NULL)
        batch_queue_end_batch(batch->batch_queue);
    else
        hooks_of(batch)->end_without_queue(batch);
    uint64_t awaited_revision = job->changed_keys > 0 ? job->after : 0;
    bool waits = awaited_revision > mirror_state(keyspace->mirror)->complete;
    batch->catch_up = (struct mirror_wait){
        .awaited_revision = awaited_revision,
        .deadline_ns = waits ? keyspace_now_ns(keyspace) + keyspace->timeout_ns : 0,
        .done = free_batch,
        .context = batch};
    mirror_await(keyspace->mirror, &batch->catch_up);
}

// ---------------------------------------------------------------- the beginning

void batch_begin(struct batcher *batcher, struct batch_queue *batch_queue, GQueue *pipelines) {
    const struct batch_hooks *hooks = batcher->hooks;
    struct request_pipeline *first = pipelines->head->data;
    struct batch *batch = g_malloc0(hooks->batch_bytes);
    *batch = (struct batch){{first->upstream, make_plan, finish, .wants_view = hooks->wants_view,
                             .views_internal = hooks->wants_view},
                            batcher,
                            batch_queue,
                            batch_queue != NULL && batch_queue->only_reads,
                            pipeline_share(first),
                            share_is_paced(pipeline_share(first)),
                            .members = g_array_new(false, true, (guint)hooks->member_bytes)};
    add_member(batch, first);
    while (pipelines->length > 0 && has_room_for_member(batch) &&
           !head_of(pipelines->head->data)->is_alone)
        add_member(batch, pipelines->head->data);
    job_run(&batch->job);
}
