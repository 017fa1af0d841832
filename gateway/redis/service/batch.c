// A batch is one job (commit/job.h) for the first requests of several sessions. They run one after the other on one
// store, and run again whenever the job needs a new plan. Their replies are sent when the job is done.
//
// A request that does not fit leaves the batch with those behind it, and its session goes back to
// its lane. Requests join later only after a wait for a turn. The job's barrier is older than they
// are, so it no longer counts.
//
// A batch *reserves* the keys that it writes, until the mirror has its commit. A request that reads
// such a key waits for that, since its guard would fail. So the commands for a busy key gather, and
// share the next commit. Reservations are only for speed: the guards make it correct.
#include "clocks.h"
#include "commit/job.h"
#include "redis/data/warnings.h"
#include "redis/data/watchdog.h"
#include "service.h"

#define MEMBERS_MAX  128u
#define REQUESTS_MAX 256u
// No further request runs after one of these three. The first request does not count, so that the
// commands for a large collection share its decoding and its commit.
#define STEPS_MAX 512u
#define BYTES_MAX MIB // of changes, or of replies
#define PLAN_NS   MS_NS
#define TRIAL_MS  2u
#define DEFERRALS_MAX                                                                              \
    8u // then a request ignores reservations, or one with several keys could starve
#define PLANS_UNHALVED 3u // after more conflicts, the requests that have none should get through
#define SLOW_PLANS_MAX 3u // in one turn. The third usually has no rivals at this gateway
#define SLOW_TURNS_MAX 8u

struct member {
    struct redis_session *session;
    uint32_t count; // of its requests
    struct reply reply;
    struct place place;       // after them
    enum run_outcome outcome; // of the last
    uint32_t waited_keys;
    uint64_t wait_ms;
    struct progress slice;
    GArray *accesses; // for tracking.c, or NULL
    GSList *unknown;  // the names of commands that its scripts have called in vain
};

struct batch {
    struct job job;
    struct redis *redis;
    struct lane *lane; // NULL: it is a slow script
    struct share *share;
    bool is_paced;
    struct redis_store store;
    GArray *members;
    uint32_t requests, plans;
    uint64_t busy_ns;
    GQueue waiting; // sessions, for its reservations
    struct mirror_wait catch_up;
};

static struct member *member_at(const struct batch *batch, guint index) {
    return &g_array_index(batch->members, struct member, index);
}

static bool is_reading(const struct batch *batch) {
    return batch->lane != NULL && batch->lane->is_reading;
}

// Forgets what its requests have produced.
static void clear_member(struct member *member) {
    reply_clear(&member->reply);
    progress_clear(&member->slice);
    g_clear_pointer(&member->accesses, g_array_unref);
    g_clear_slist(&member->unknown, g_free);
}

// ---------------------------------------------------------------- reservations

static void reserve_keys(struct batch *batch) {
    for (guint i = 0; i < batch->store.keys.slots->len; i++) {
        struct key_slot *slot = batch->store.keys.slots->pdata[i];
        if (content_is_changed(&slot->now))
            g_hash_table_replace(batch->redis->reservations, slot->name, batch);
    }
}

static void release_keys(struct batch *batch) {
    for (guint i = 0; batch->store.keys.slots != NULL && i < batch->store.keys.slots->len; i++) {
        const struct key_slot *slot = batch->store.keys.slots->pdata[i];
        if (content_is_changed(&slot->now) &&
            g_hash_table_lookup(batch->redis->reservations, slot->name) == batch)
            g_hash_table_remove(batch->redis->reservations, slot->name);
    }
    redis_store_clear(&batch->store);
}

// The batch that has reserved a key which the current request has read, or NULL. Nobody waits for
// the quota of another identity.
static struct batch *find_rival(const struct batch *batch, const struct request *request) {
    if (is_reading(batch) || request->is_slow || request->deferrals >= DEFERRALS_MAX) return NULL;
    for (guint i = 0; i < batch->store.keys.touched->len; i++) {
        const struct key_slot *slot = batch->store.keys.touched->pdata[i];
        struct batch *rival = slot->now.is_guarded
                                  ? g_hash_table_lookup(batch->redis->reservations, slot->name)
                                  : NULL;
        if (rival != NULL && (rival->share == batch->share || !rival->is_paced)) return rival;
    }
    return NULL;
}

// ---------------------------------------------------------------- planning

struct planning {
    uint64_t began_ns;
    uint64_t end_ns;           // 0: the first request has not ended
    struct store_totals first; // after that
    uint32_t most;             // requests
    size_t reply_bytes;
    bool is_full;
    GQueue *queue; // in which the session of a request that has left waits. NULL: it is ready
};

// Decides about a request that has run. False: it leaves the batch.
static bool may_stay(struct batch *batch, struct planning *planning, struct request *request) {
    struct key_store *store = &batch->store.keys;
    struct batch *rival = find_rival(batch, request);
    if (store->failure == STORE_OUT_OF_TIME && !request->is_slow) {
        metrics[COUNT_REDIS_SCRIPTS_SLOW]++;
        request->is_slow = request->is_alone = true;
        request->is_paid = false; // so that it waits for the work of the identity's earlier scripts
        return false;
    }
    if (rival != NULL) {
        metrics[COUNT_REDIS_DEFERRALS]++;
        request->deferrals++;
        planning->queue = &rival->waiting;
        return false;
    }
    return store_was_unused(store) || (store->failure == STORE_GOOD && store_can_share(store));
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

static bool run_request(struct batch *batch, struct planning *planning, struct member *member,
                        struct request *request) {
    struct key_store *store = &batch->store.keys;
    struct place place = member->place;
    struct run run = session_run(member->session, request, &member->reply);
    size_t length = reply_length(run.reply);
    run.place = &place;
    run.store = store;
    run.progress = member->count == 0 ? slices_progress(member->session) : &(struct progress){0};
    execute(&run, request, batch->redis->options->script_ms);
    enum store_failure failure = store->failure;
    bool stays = may_stay(batch, planning, request);
    if (stays && failure == STORE_GOOD) {
        tracking_note(member->session, store, member->count == 0, &member->accesses);
        if (batch->store.unknown != NULL)
            member->unknown =
                g_slist_prepend(member->unknown, g_steal_pointer(&batch->store.unknown));
        redis_store_keep(&batch->store);
        member->place = place;
        member->outcome = run.outcome;
        member->waited_keys = run.waited_keys;
        member->wait_ms = run.wait_ms;
        member->slice = run.slice;
    } else {
        progress_clear(&run.slice);
        redis_store_undo(&batch->store);
        transaction_rewind(member->session);
        reply_cut(run.reply, length);
        // A refusal has no guards, so it needs a barrier. A write behind it would prevent that.
        if (stays && batch->job.synced) run_refuse_failure(&run, failure);
        planning->is_full = stays && !batch->job.synced;
    }
    planning->reply_bytes += reply_length(run.reply) - length;
    return stays;
}

static bool is_full(const struct batch *batch, struct planning *planning) {
    const struct store_totals *totals = &batch->store.keys.totals, *first = &planning->first;
    uint64_t now_ns = node_clock_ns();
    if (planning->end_ns == 0) {
        planning->end_ns = now_ns + max_u64(PLAN_NS, now_ns - planning->began_ns);
        planning->first = *totals;
    }
    return batch->requests >= planning->most ||
           totals->guards + totals->actions >= first->guards + first->actions + STEPS_MAX ||
           totals->bytes >= first->bytes + BYTES_MAX || planning->reply_bytes >= BYTES_MAX ||
           now_ns > planning->end_ns;
}

static void run_member(struct batch *batch, struct planning *planning, struct member *member) {
    uint32_t most = member->count;
    GList *link = member->session->requests.head;
    clear_member(member);
    *member =
        (struct member){member->session, .reply = member->reply, .place = member->session->place};
    planning->queue = NULL;
    for (bool stays = true;
         stays && member->count < most && member->outcome == RUN_DONE && !planning->is_full;
         link = link->next) {
        stays = run_request(batch, planning, member, link->data);
        member->count += stays;
        batch->requests += stays;
        planning->is_full |= is_full(batch, planning);
    }
}

static void dismiss(struct member *member, GQueue *queue) {
    clear_member(member);
    session_resume(member->session);
    if (queue != NULL && !member->session->is_over) session_wait_in(member->session, queue);
}

// A slow script with conflicts goes to the end of the queue, and in the end gives up.
static void yield_to_slow_scripts(struct batch *batch) {
    struct member *member = member_at(batch, 0);
    clear_member(member);
    transaction_rewind(member->session);
    session_head(member->session)->is_paid = false;
    if (++session_head(member->session)->slow_turns == SLOW_TURNS_MAX) {
        session_refuse(&member->reply, ENGINE_TIMEOUT);
        warn_about_refusal(batch->job.upstream, session_head(member->session)->command->name,
                           "it is slow, and others have changed its keys during each run");
        session_finish_head(member->session);
        session_send(member->session, &member->reply, 0);
    }
    dismiss(member, NULL);
    g_array_set_size(batch->members, 0);
}

static void add_member(struct batch *batch, struct redis_session *session);

// A gateway gets only some of the turns on a busy key, so each must serve all who wait.
static void take_in_waiting(struct batch *batch) {
    batch->plans = MIN(batch->plans, 1);
    if (batch->lane == NULL || session_head(member_at(batch, 0)->session)->is_alone) return;
    for (GList *link = batch->waiting.head, *next;
         link != NULL && batch->members->len < MEMBERS_MAX && batch->requests < REQUESTS_MAX;
         link = next) {
        struct redis_session *session = link->data;
        next = link->next;
        if (session->upstream != batch->job.upstream || session_head(session)->is_alone) continue;
        add_member(batch, session);
        batch->job.synced = false;
    }
}

static void plan_members(struct batch *batch) {
    struct job *job = &batch->job;
    if (job->has_waited) take_in_waiting(batch);
    // What changes nothing would run again behind the barrier, and so would a script that is stopped.
    if ((is_reading(batch) || batch->lane == NULL) && !job->synced) return;
    if (batch->lane == NULL && batch->plans == SLOW_PLANS_MAX) {
        yield_to_slow_scripts(batch);
        return;
    }
    struct planning planning = {.began_ns = node_clock_ns(), .most = batch->requests};
    if (++batch->plans > PLANS_UNHALVED) planning.most = (planning.most + 1) / 2;
    release_keys(batch);
    redis_store_init(&batch->store, job->upstream);
    batch->requests = 0;
    guint kept = 0;
    for (guint i = 0; i < batch->members->len; i++) {
        struct member *member = member_at(batch, i);
        run_member(batch, &planning, member);
        if (member->count > 0)
            *member_at(batch, kept++) = *member;
        else
            dismiss(member, planning.queue);
    }
    g_array_set_size(batch->members, kept);
    job->serializable = kept == 0; // it needs no barrier for nobody
    if (job->synced || !batch->store.keys.wants_barrier) {
        redis_store_plan(&batch->store, &job->plan);
        reserve_keys(batch);
    }
    if (batch->lane == NULL) batch->busy_ns += node_clock_ns() - planning.began_ns;
}

static void make_plan(struct job *job) {
    struct batch *batch = (struct batch *)job;
    uint64_t began_ns = work_clock_ns(batch->share);
    plan_members(batch);
    share_charge(batch->share, work_clock_ns(batch->share) - began_ns);
}

// ---------------------------------------------------------------- the end

static void answer(const struct batch *batch, struct member *member) {
    struct redis_session *session = member->session;
    session->place = member->place;
    for (uint32_t i = member->outcome != RUN_DONE; i < member->count; i++)
        session_finish_head(session);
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
    tracking_take(session, member->accesses, batch->job.before, batch->job.after);
    clear_member(member);
    if (member->outcome != RUN_BLOCKED) return;
    tracking_flush(session); // the session does not advance while it is blocked
    struct request *request = session_head(session);
    if (request->deadline_ns == 0)
        request->deadline_ns =
            member->wait_ms != 0 ? node_clock_ns() + member->wait_ms * MS_NS : UINT64_MAX;
    request->deferrals = 0;
    blocking_begin(session, member->waited_keys, batch->job.before);
}

// One request may be to blame for these, and must not fail the others.
static bool depends_on_content(uint16_t status) {
    return status == WIRE_FULL || status == WIRE_DENIED || status == WIRE_TOO_LARGE;
}

// Redis has no error for a command that may have run. Its clients know that this is so when a connection ends.
static void fail(const struct batch *batch, struct member *member, uint16_t status) {
    struct redis_session *session = member->session;
    GList *link = session->requests.head;
    clear_member(member);
    transaction_rewind(session);
    if (status == WIRE_UNKNOWN || status == ENGINE_CLOSED) {
        metrics[COUNT_REDIS_UNKNOWN]++;
        session_end(session);
    } else if (batch->requests > 1 && depends_on_content(status)) {
        for (uint32_t i = 0; i < member->count; i++, link = link->next)
            ((struct request *)link->data)->is_alone = true;
    } else {
        for (uint32_t i = 0; i < member->count; i++) {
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

static void free_batch(void *context, uint16_t status) {
    struct batch *batch = context;
    release_keys(batch);
    while (batch->waiting.length > 0) session_resume(batch->waiting.head->data);
    g_array_unref(batch->members);
    g_free(batch);
}

static void finish(struct job *job, uint16_t status) {
    struct batch *batch = (struct batch *)job;
    const struct keyspace *keyspace = batch->redis->keyspace;
    for (guint i = 0; i < batch->members->len; i++)
        if (status == WIRE_OK)
            answer(batch, member_at(batch, i));
        else
            fail(batch, member_at(batch, i), status);
    if (batch->lane != NULL)
        lanes_end_batch(batch->lane);
    else
        lanes_end_slow(batch->redis, batch->is_paced ? batch->share : NULL, batch->busy_ns);
    uint64_t position = job->changed_keys > 0 ? job->after : 0;
    bool waits = position > mirror_state(keyspace->mirror)->complete;
    batch->catch_up = (struct mirror_wait){
        .position = position,
        .deadline_ns = waits ? upstream_now_ns(keyspace->own) + keyspace->timeout_ns : 0,
        .done = free_batch,
        .context = batch};
    mirror_await(keyspace->mirror, &batch->catch_up);
}

// ---------------------------------------------------------------- the beginning

// Commands for keys do not change what a session may do next, apart from EXEC.
static bool can_follow(const struct batch *batch, const struct request *before,
                       const struct request *request) {
    return !before->is_alone && before->command->run != transaction_run && !request->is_alone &&
           request->command != NULL && request->command->run != transaction_run &&
           (request->command->flags & (is_reading(batch) ? COMMAND_READS : COMMAND_KEYS));
}

static bool pay_now(const struct batch *batch, struct request *request) {
    if (!request->is_paid) request->is_paid = share_admit_now(batch->share);
    return request->is_paid;
}

static void add_member(struct batch *batch, struct redis_session *session) {
    struct member member = {session, 1, {session->version}};
    for (GList *link = session->requests.head;
         link->next != NULL && batch->requests + member.count < REQUESTS_MAX &&
         can_follow(batch, link->data, link->next->data) && pay_now(batch, link->next->data);
         link = link->next)
        member.count++;
    batch->requests += member.count;
    g_array_append_val(batch->members, member);
    session_wait_in(session, NULL);
    session->is_busy = true;
}

void batch_begin(struct redis *redis, struct lane *lane, GQueue *sessions) {
    struct redis_session *first = sessions->head->data;
    struct batch *batch = g_new(struct batch, 1);
    *batch = (struct batch){{first->upstream, make_plan, finish},
                            redis,
                            lane,
                            session_share(first),
                            share_is_paced(session_share(first)),
                            .members = g_array_new(false, false, sizeof(struct member))};
    add_member(batch, first);
    while (!session_head(first)->is_alone && sessions->length > 0 &&
           !session_head(sessions->head->data)->is_alone && batch->members->len < MEMBERS_MAX &&
           batch->requests < REQUESTS_MAX)
        add_member(batch, sessions->head->data);
    job_run(&batch->job);
}
