// How the commands of Redis run in a batch (commit/batch.h).
#include "redis/data/watchdog.h"
#include "service.h"

#define TRIAL_MS          2u // a script's first attempt. One that needs longer runs again as slow
#define SLOW_PLANS_MAX    3u // in one attempt. The third usually has no rivals at this gateway
#define SLOW_ATTEMPTS_MAX 8u

struct redis_member {
    struct batch_member common;
    struct reply reply;
    struct redis_namespace space; // after its requests
    enum run_outcome outcome;     // of the last
    uint32_t waited_keys;
    uint64_t wait_ms;
    struct progress slice;
    GArray *accesses; // for tracking.c, or NULL
    GSList *written;  // the slots that it has changed
    GSList *unknown;  // the names of commands that its scripts have called in vain
};

struct redis_batch { // a batch without a batch queue runs a slow script
    struct batch common;
    struct redis_store store;
    // The current request
    struct run run;
    struct redis_namespace space;
    size_t reply_length; // before it
};

static struct redis_session *session_of(const struct batch_member *member) {
    return (struct redis_session *)member->pipeline;
}

// ---------------------------------------------------------------- planning

// Commands for keys do not change what a session may do next, apart from EXEC.
static bool can_follow(const struct batch *batch, const struct queued_request *before,
                       const struct queued_request *next) {
    const struct command *command = ((const struct request *)next)->command;
    return ((const struct request *)before)->command->run != transaction_run && command != NULL &&
           command->run != transaction_run &&
           (command->flags & (batch->only_reads ? COMMAND_READS : COMMAND_KEYS));
}

static void clear(struct batch_member *common) {
    struct redis_member *member = (struct redis_member *)common;
    reply_clear(&member->reply);
    progress_clear(&member->slice);
    g_clear_pointer(&member->accesses, g_array_unref);
    g_clear_slist(&member->unknown, g_free);
    g_clear_slist(&member->written, NULL);
    *member =
        (struct redis_member){*common, {session_of(common)->version}, session_of(common)->space};
}

// A slow script with conflicts goes to the end of the queue, and in the end gives up.
static void yield_to_slow_scripts(struct batch *batch) {
    struct redis_member *member = batch_member_at(batch, 0);
    struct redis_session *session = session_of(&member->common);
    clear(&member->common);
    transaction_rewind(session);
    session_head(session)->queued.is_paid = false;
    if (++session_head(session)->slow_attempts == SLOW_ATTEMPTS_MAX) {
        session_refuse(&member->reply, ENGINE_TIMEOUT);
        warn_about_refusal(batch->job.upstream, session_head(session)->command->name,
                           "it is slow, and others have changed its keys during each run");
        session_finish_head(session);
        session_send(session, &member->reply, 0);
    }
    batch_dismiss(batch, &member->common, NULL);
    g_array_set_size(batch->members, 0);
}

static bool may_plan(struct batch *batch) {
    if (registry_day_is_pending(session_of(batch_member_at(batch, 0))->redis->registrar)) {
        batch->job.synced = false;
        return false;
    }
    if (batch->batch_queue != NULL) return true;
    // A script that is stopped would run again behind the barrier.
    if (!batch->job.synced) return false;
    if (batch->plans < SLOW_PLANS_MAX) return true;
    yield_to_slow_scripts(batch);
    return false;
}

static struct key_store *open_store(struct batch *common) {
    struct redis_batch *batch = (struct redis_batch *)common;
    redis_store_init(&batch->store, common->job.upstream);
    return &batch->store.keys;
}

static void close_store(struct batch *batch) {
    redis_store_clear(redis_store_of(batch->store));
}

static void execute(struct run *run, const struct request *request, uint32_t script_ms) {
    size_t length = reply_length(run->reply);
    run->has_waited = request->deadline_ns != 0;
    if (run->command->flags & COMMAND_TIMED)
        watchdog_start(request->is_slow ? script_ms : MIN(script_ms, TRIAL_MS));
    run->command->run(run);
    watchdog_stop();
    if (run->outcome == RUN_BLOCKED && run->has_waited &&
        (node_clock_ns() >= request->deadline_ns ||
         blocking_has_missed(run->session, request, run->waited_keys))) {
        reply_null_array(run->reply);
        run->outcome = RUN_DONE;
    }
    store_fail(run->store, session_check_reply(run->session, run->reply, length));
    redis_store_check(redis_store_of(run->store));
}

static bool run(struct batch *common, struct batch_member *of, struct queued_request *queued) {
    static const struct progress none;
    struct redis_batch *batch = (struct redis_batch *)common;
    struct redis_member *member = (struct redis_member *)of;
    struct redis_session *session = session_of(of);
    struct request *request = (struct request *)queued;
    batch->space = member->space;
    batch->reply_length = reply_length(&member->reply);
    batch->run = session_run(session, request, &member->reply);
    batch->run.space = &batch->space;
    batch->run.store = common->store;
    batch->run.progress = of->count == 0 ? slices_progress(session) : &none;
    execute(&batch->run, request, session->redis->options->script_ms);
    if (queued->is_vital && !pace_is_renewal(&batch->run)) {
        metrics[COUNT_REDIS_NO_RENEWALS]++;
        queued->is_vital = queued->is_alone = queued->is_paid = false;
        return false;
    }
    if (common->store->failure != STORE_OUT_OF_TIME || request->is_slow) return true;
    metrics[COUNT_REDIS_SCRIPTS_SLOW]++;
    request->is_slow = queued->is_alone = true;
    queued->is_paid = false; // so that it waits for the work of the identity's earlier scripts
    return false;
}

static void keep(struct batch *common, struct batch_member *of) {
    struct redis_batch *batch = (struct redis_batch *)common;
    struct redis_member *member = (struct redis_member *)of;
    tracking_note(session_of(of), common->store, of->count == 0, &member->accesses);
    if (batch->store.unknown != NULL)
        member->unknown = g_slist_prepend(member->unknown, g_steal_pointer(&batch->store.unknown));
    for (guint i = 0; i < common->store->touched->len; i++) {
        struct key_slot *slot = common->store->touched->pdata[i];
        if (slot->now.writes != slot->before.writes)
            member->written = g_slist_prepend(member->written, slot);
    }
    redis_store_keep(&batch->store);
    member->space = batch->space;
    member->outcome = batch->run.outcome;
    member->waited_keys = batch->run.waited_keys;
    member->wait_ms = batch->run.wait_ms;
    member->slice = batch->run.slice;
    of->has_stopped = member->outcome != RUN_DONE;
    common->reply_bytes += reply_length(&member->reply) - batch->reply_length;
}

static void undo(struct batch *common, struct batch_member *member, enum store_failure failure) {
    struct redis_batch *batch = (struct redis_batch *)common;
    progress_clear(&batch->run.slice);
    redis_store_undo(&batch->store);
    transaction_rewind(session_of(member));
    reply_cut(batch->run.reply, batch->reply_length);
    if (failure != STORE_GOOD) run_refuse_failure(&batch->run, failure);
}

static void plan(struct batch *batch) {
    redis_store_plan(redis_store_of(batch->store), &batch->job.plan);
}

// ---------------------------------------------------------------- the end

static void block(const struct batch *batch, const struct redis_member *member) {
    struct redis_session *session = session_of(&member->common);
    struct request *request = session_head(session);
    tracking_flush(session); // the session does not advance while it is blocked
    if (request->deadline_ns == 0)
        request->deadline_ns =
            member->wait_ms != 0 ? node_clock_ns() + member->wait_ms * MS_NS : UINT64_MAX;
    request->queued.deferrals = 0;
    blocking_begin(session, member->waited_keys, batch->job.before);
}

static void answer(struct batch *batch, struct batch_member *of) {
    struct redis_member *member = (struct redis_member *)of;
    struct redis_session *session = session_of(of);
    session->space = member->space;
    for (GSList *link = member->written; link != NULL; link = link->next)
        writers_note(session, link->data, batch->job.after);
    for (uint32_t i = member->outcome != RUN_DONE; i < of->count; i++) session_finish_head(session);
    if (member->outcome == RUN_BLOCKED &&
        !blocking_admit(session, member->waited_keys, &member->reply)) {
        member->outcome = RUN_DONE;
        session_finish_head(session);
    }
    share_charge(batch->share, reply_length(&member->reply) * SHARE_BYTE_NS);
    session_send(session, &member->reply, batch->job.after);
    session_resume(session);
    if (member->outcome == RUN_UNFINISHED) slices_add(session, &member->slice);
    for (GSList *link = member->unknown; link != NULL; link = link->next) {
        metrics[COUNT_REDIS_SCRIPTS_LACKING]++;
        warn_about_unknown_command(batch->job.upstream, *(const struct bytes *)link->data);
    }
    tracking_apply(session, member->accesses, batch->job.before, batch->job.after);
    if (member->outcome == RUN_BLOCKED) block(batch, member);
    clear(of);
}

// Redis has no error for a command that may have run. Its clients know that this is so when a
// connection ends.
static void fail(struct batch *batch, struct batch_member *of, enum batch_fate fate,
                 enum wire_status_code status) {
    struct redis_member *member = (struct redis_member *)of;
    struct redis_session *session = session_of(of);
    transaction_rewind(session);
    if (fate == BATCH_UNKNOWN) {
        metrics[COUNT_REDIS_UNKNOWN]++;
        session_end(session);
    } else if (fate == BATCH_REFUSED) {
        for (uint32_t i = 0; i < of->count; i++) {
            session_refuse(&member->reply, status);
            if (status == WIRE_TOO_LARGE)
                warn_about_refusal(batch->job.upstream, session_head(session)->command->name,
                                   "it concerns more keys than one commit can have");
            session_finish_head(session);
        }
        session_send(session, &member->reply, 0);
    }
    session_resume(session);
}

static void end_slow(struct batch *batch) {
    slow_end(OBJECT_OF(batch->batcher, redis, batcher), batch->is_paced ? batch->share : NULL,
             batch->busy_ns);
}

static bool advance(struct request_pipeline *pipeline, uint64_t now_ns) {
    return session_advance((struct redis_session *)pipeline, now_ns);
}

const struct batch_hooks redis_batch_hooks = {.batch_bytes = sizeof(struct redis_batch),
                                              .member_bytes = sizeof(struct redis_member),
                                              .deferrals = COUNT_REDIS_DEFERRALS,
                                              .advance = advance,
                                              .can_follow = can_follow,
                                              .may_plan = may_plan,
                                              .open_store = open_store,
                                              .close_store = close_store,
                                              .clear = clear,
                                              .run = run,
                                              .keep = keep,
                                              .undo = undo,
                                              .plan = plan,
                                              .answer = answer,
                                              .fail = fail,
                                              .end_without_queue = end_slow};
