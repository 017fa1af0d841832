// Runs a *job*: plans a request against the mirror (the local copy of the keys), commits the plan
// as one transaction, and plans again if a guard (precondition) fails. See job.h.
#include "job.h"

#include "backlog.h"

#define SMALL_BYTES      (2 * KIB)  // of a commit that never waits for others
#define OWN_BYTES        (64 * KIB) // of an identity's commits that don't wait for others either
#define UPLOAD_BYTES_MAX MIB        // or one commit. The nodes' default history has room for that
#define LEAP             (UINT64_C(1) << 20) // revisions. A restore skips FIRST_NUMBER_LEAP_MIN

static void attempt(struct job *job);
static void attempt_later(struct job *job, uint64_t awaited_revision);

static struct mirror *mirror_of(const struct job *job) {
    return job->upstream->keyspace->mirror;
}

static void count(const struct job *job, enum metric metric) { // only clients' jobs count
    metrics[metric] += !job->is_own;
}

// ---------------------------------------------------------------- room for large commits

// A *room* is a budget for the bytes of commits that the mirror lacks yet. Identities take turns in
// the gateway's room. Each also has a room of its own, for small commits. One that its quota slows
// down has only that, or the others would wait for its uploads.
struct job_room {
    struct keyspace *keyspace;
    struct share *owner; // NULL: it is the gateway's
};

static struct job_room room_of(const struct job *job) {
    return (struct job_room){job->upstream->keyspace,
                             job->has_own_room ? job->upstream->share : NULL};
}

static void fill_room(struct job_room room, int64_t bytes) {
    if (room.owner != NULL)
        share_hold(room.owner, SHARE_UPLOAD_BYTES, bytes);
    else
        room.keyspace->upload_bytes += (uint64_t)bytes;
}

static bool has_room(struct job_room room, const struct job *job) {
    uint64_t taken = room.owner != NULL ? share_held(room.owner, SHARE_UPLOAD_BYTES)
                                        : room.keyspace->upload_bytes;
    return taken == 0 || taken + job->upload_bytes <= UPLOAD_BYTES_MAX;
}

static struct job *next_uploader(struct job_room room) {
    GQueue *line = room.owner != NULL ? fair_line(&room.keyspace->paced_uploaders, room.owner)
                                      : fair_first(&room.keyspace->uploaders);
    return line != NULL ? g_queue_peek_head(line) : NULL;
}

static GQueue *line_of(const struct job *job) {
    struct keyspace *keyspace = job->upstream->keyspace;
    return fair_line(job->has_own_room ? &keyspace->paced_uploaders : &keyspace->uploaders,
                     job->upstream->share);
}

// False: it is attempted again when it has its room.
static bool take_room(struct job *job) {
    const struct share *share = job->upstream->share;
    uint64_t bytes = plan_bytes(&job->plan);
    if (job->upload_bytes != 0 || bytes <= SMALL_BYTES) return true;
    job->upload_bytes = bytes;
    job->has_own_room =
        share_is_paced(share) ||
        (share != NULL && share_held(share, SHARE_UPLOAD_BYTES) + bytes <= OWN_BYTES);
    if (next_uploader(room_of(job)) == NULL && has_room(room_of(job), job)) {
        fill_room(room_of(job), (int64_t)bytes);
        return true;
    }
    count(job, COUNT_COMMITS_QUEUED);
    g_queue_push_tail(line_of(job), job);
    return false;
}

static void pass_room(struct job_room room, uint64_t bytes) { // to the jobs that wait for it
    fill_room(room, -(int64_t)bytes);
    for (struct job *next; (next = next_uploader(room)) != NULL && has_room(room, next);) {
        g_queue_pop_head(room.owner != NULL ? line_of(next) : fair_next(&room.keyspace->uploaders));
        fill_room(room, (int64_t)next->upload_bytes);
        attempt_later(next, 0);
    }
}

// The holder of a key queue may need the room, so a job that waits in the queue gives it up.
static void give_up_room(struct job *job) {
    uint64_t bytes = job->upload_bytes;
    job->upload_bytes = 0;
    if (bytes != 0) pass_room(room_of(job), bytes);
}

// ---------------------------------------------------------------- the gateway's own quota

// Clients without a login use the gateway's identity, whose quota the nodes apply. So only as many
// commits are open as it allows in a quarter second. While the nodes refuse some commits, only just
// enough are open to use the quota: new ones are repeated more often than old ones, which would
// time out.
static bool window_has_room(struct upstream *upstream) {
    uint64_t refusals = engine_counter(upstream->engine, ENGINE_COUNT_BUSY);
    uint64_t now_ns = upstream_now_ns(upstream);
    if (refusals != upstream->window.refusals)
        upstream->window.narrow_until_ns = now_ns + SECOND_NS;
    upstream->window.refusals = refusals;
    uint64_t open_ms = now_ns < upstream->window.narrow_until_ns ? 2 : 250;
    return upstream->requests_per_s == 0 ||
           upstream->window.open <= upstream->requests_per_s * open_ms / 1000;
}

// False: too many commits are open. The job is attempted again later, and its timeout begins then.
static bool enter_window(struct job *job) {
    struct upstream *upstream = job->upstream;
    if (job->is_in_window || job->is_own || upstream->requests_per_s == 0 ||
        upstream->share != NULL)
        return true;
    job->is_in_window = window_has_room(upstream);
    upstream->window.open += job->is_in_window;
    if (job->is_in_window) return true;
    metrics[COUNT_REQUESTS_OVER_QUOTA]++;
    g_queue_push_tail(&upstream->window.waiting, job);
    return false;
}

static void leave_window(struct upstream *upstream) {
    upstream->window.open--;
    while (upstream->window.waiting.length > 0 && window_has_room(upstream)) {
        struct job *next = g_queue_pop_head(&upstream->window.waiting);
        if (!keyspace_has_leader(upstream->keyspace))
            next->deadline_ns = 1; // or each would try in turn
        next->is_in_window = true;
        upstream->window.open++;
        attempt_later(next, 0);
    }
}

// ---------------------------------------------------------------- key queues

static void wake(struct contender *contender) {
    struct job *job = OBJECT_OF(contender, job, contender);
    job->has_waited = true;
    attempt_later(job, job->conflict);
}

// False: it waits.
static bool take_queues_and_room(struct job *job) {
    if (!key_queues_take(&job->contender, &job->plan)) {
        give_up_room(job);
        return false;
    }
    if (!take_room(job)) return false;
    uint32_t actions = job->plan.actions;
    if (!job->failed_to_hand_over) key_queues_hand_over(&job->contender, &job->plan);
    job->hands_over = job->plan.actions > actions;
    return true;
}

// ---------------------------------------------------------------- steps

static void finish(struct job *job, enum wire_status_code status) {
    const struct job_room room = room_of(job);
    uint64_t upload_bytes = job->upload_bytes;
    mirror_unpin(mirror_of(job), &job->pin); // nothing is forgotten during `done`
    plan_clear(&job->plan);
    g_clear_pointer(&job->task, g_free);
    key_queues_release(&job->contender);
    if (job->is_in_window) leave_window(job->upstream);
    job->done(job, status);
    if (upload_bytes != 0) pass_room(room, upload_bytes);
}

static void attempt_after_wait(void *context, enum wire_status_code status) {
    if (status == WIRE_OK)
        attempt(context);
    else
        finish(context, status);
}

static void await_attempt(struct job *job, uint64_t awaited_revision) {
    job->wait = (struct upstream_wait){.done = attempt_after_wait, .context = job};
    upstream_await(job->upstream, &job->wait, awaited_revision, 0);
}

// For a job that another one wakes. If it fails at once, it wakes the next, and so on.
static void attempt_later(struct job *job, uint64_t awaited_revision) {
    job->wait = (struct upstream_wait){.done = attempt_after_wait, .context = job};
    upstream_await_later(job->upstream, &job->wait, awaited_revision);
}

static void sync_and_attempt(struct job *job) {
    key_queues_release(&job->contender); // it is probably only a read now
    job->synced = true;
    job->wait = (struct upstream_wait){.done = attempt_after_wait, .context = job};
    upstream_sync(job->upstream, &job->wait);
}

// A restore keeps the revisions of keys, so a plan for the former cluster can pass its guards, and
// give away a lock during the lock-delay. Only the leap of the revisions hints at that. The mirror
// then decides: after a restore, it is reset before it gets there.
static bool may_follow_restore(const struct job *job) {
    return job->after > job->plan.revision + LEAP;
}

static void finish_with_view(void *context, enum wire_status_code status) {
    struct job *job = context;
    if (status == WIRE_OK && mirror_state(mirror_of(job))->generation != job->generation)
        status = WIRE_COMPACTED;
    if (status == WIRE_OK && job->changed_keys > 0)
        job->before = max_u64(job->before, mirror_change_before(mirror_of(job), job->after));
    finish(job, job->wants_view || may_follow_restore(job) ? status : WIRE_OK);
}

static void on_committed(struct job *job, const struct conclave_result *result) {
    struct keyspace *keyspace = job->upstream->keyspace;
    job->committed = true;
    job->changed_keys = result->count;
    job->after = max_u64(result->revision, 1);
    if (job->changed_keys == 0) job->before = job->after;
    if (mirror_state(keyspace->mirror)->generation == job->generation)
        keyspace->acknowledged = max_u64(keyspace->acknowledged, job->after);
    // The next in turn must see this change.
    if (!job->wants_view && !key_queues_are_held(&job->contender) && job->upload_bytes == 0 &&
        !may_follow_restore(job)) {
        finish(job, WIRE_OK);
        return;
    }
    job->wait = (struct upstream_wait){.done = finish_with_view, .context = job};
    if (job->views_internal && job->changed_keys == 0) // such a commit reports an older revision
        upstream_sync(job->upstream, &job->wait);
    else
        upstream_await(job->upstream, &job->wait, result->revision, result->revision);
}

static void on_guard_failed(struct job *job, const struct conclave_result *result) {
    count(job, COUNT_COMMIT_CONFLICTS);
    job->synced = true; // the refusal is as good as a barrier
    job->conflict = result->revision;
    if (result->step < job->plan.guards &&
        key_queues_lose(&job->contender,
                        &g_array_index(job->plan.steps, struct conclave_step, result->step)))
        give_up_room(job);
    else
        await_attempt(job, job->conflict);
}

static void on_commit_done(void *context, struct conclave_result *result, uint16_t detail) {
    struct job *job = context;
    enum wire_status_code status = (enum wire_status_code)result->status;
    bool no_lease = status == WIRE_NO_LEASE || status == WIRE_LEASE_EXPIRED;
    if (status == WIRE_OK && result->succeeded) {
        on_committed(job, result);
    } else if (status == WIRE_OK) {
        on_guard_failed(job, result);
    } else if (job->hands_over && job_part_may_cause(status)) {
        metrics[COUNT_RESERVATIONS_FAILED]++;
        job->failed_to_hand_over = true;
        await_attempt(job, 0);
    } else if (no_lease && !job->lease_failed) { // its id may belong to a new lease by now
        count(job, COUNT_COMMIT_CONFLICTS);
        job->lease_failed = true;
        sync_and_attempt(job);
    } else {
        count(job, status == WIRE_UNKNOWN ? COUNT_COMMITS_UNKNOWN : COUNT_COMMITS_REFUSED);
        job->upstream->was_full |= status == WIRE_FULL && !job->is_own;
        finish(job, status);
    }
}

// Each part of an upload counts as a request, as it does at a node.
static enum wire_status_code send_plan(struct job *job) {
    const GArray *steps = job->plan.steps;
    if (share_is_paced(job->upstream->share))
        share_charge(job->upstream->share,
                     plan_bytes(&job->plan) / WIRE_VALUE_MAX * SHARE_REQUEST_NS);
    if (job->task == NULL) job->task = g_malloc(engine_task_bytes());
    return backlog_transact(job->upstream, (const void *)steps->data, steps->len,
                            &(struct engine_task){job->task, on_commit_done, job});
}

static bool fits(const struct job *job) {
    return plan_fits(&job->plan, WIRE_LONG_STEPS_MAX);
}

static void commit(struct job *job) {
    struct upstream *upstream = job->upstream;
    if (!enter_window(job)) return;
    uint64_t now_ns = upstream_now_ns(upstream);
    if (job->deadline_ns == 0) job->deadline_ns = now_ns + upstream->keyspace->timeout_ns;
    job->contender.deadline_ns = job->deadline_ns;
    enum wire_status_code status = now_ns >= job->deadline_ns ? ENGINE_TIMEOUT
                                   : !fits(job)               ? WIRE_TOO_LARGE
                                                              : WIRE_OK;
    if (status == WIRE_OK && !take_queues_and_room(job)) return;
    if (status == WIRE_OK) status = send_plan(job);
    count(job, status == WIRE_OK ? COUNT_COMMITS : COUNT_COMMITS_REFUSED);
    if (status != WIRE_OK)
        finish(job, status);
    else if (job->wants_view)
        mirror_pin(mirror_of(job), &job->pin, job_oldest(job));
}

static void use_plan(struct job *job) { // commits it, ends a read, or waits for a barrier
    job->has_waited = false;
    mirror_unpin(mirror_of(job), &job->pin);
    plan_close(&job->plan);
    // A plan that is too large is a refusal, which needs a barrier.
    if (job->plan.actions > 0 && (job->synced || fits(job)))
        commit(job);
    else if (job->plan.actions == 0 && (job->synced || job->serializable))
        finish(job, WIRE_OK);
    else
        sync_and_attempt(job);
}

static bool plan_slice(struct mirror_task *mirror_task, struct slice *slice) {
    struct job *job = OBJECT_OF(mirror_task, job, mirror_task);
    enum wire_status_code status = mirror_check(mirror_of(job), job->generation);
    if (status == WIRE_OK && !job->continue_plan(job, slice)) {
        mirror_pin(mirror_of(job), &job->pin, job_oldest(job));
        return true;
    }
    if (status == WIRE_OK)
        use_plan(job);
    else
        finish(job, status);
    return false;
}

static void attempt(struct job *job) { // plans anew, at the mirror's newest revision
    struct mirror *mirror = mirror_of(job);
    const struct mirror_state *state = mirror_state(mirror);
    if (job->generation == 0) job->generation = state->generation;
    enum wire_status_code status =
        state->open ? mirror_check(mirror, job->generation) : WIRE_COMPACTED;
    if (status != WIRE_OK) {
        finish(job, status);
        return;
    }
    job->plan.mirror = mirror;
    plan_clear(&job->plan);
    job->plan.revision = job->before = job->after = state->revision;
    job->oldest = 0;
    if (job->continue_plan != NULL) {
        job->make_plan(job);
        job->mirror_task = (struct mirror_task){plan_slice, .share = job->upstream->share};
        mirror_task_start(mirror, &job->mirror_task);
        return;
    }
    uint64_t began_ns = upstream_now_ns(job->upstream);
    job->make_plan(job);
    mirror_charge(mirror, upstream_now_ns(job->upstream) - began_ns);
    use_plan(job);
}

void job_run(struct job *job) {
    job->contender = (struct contender){job->upstream, .wake = wake};
    await_attempt(job, job->serializable ? job->upstream->keyspace->acknowledged : 0);
}
