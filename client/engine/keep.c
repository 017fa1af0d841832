// Kept locks: grants that outlive their release.
//
//   in use (depth > 0) <--> unused --wanted, or kept long enough--> returning --confirmed--> dropped
//
// A grant that is `leaving` gets no new users. It stays in the table until the cluster has confirmed its
// return, so that a refused return is repeated, and a new acquire can't overtake it.
//
// Returns start only in a tick, after the leases. A child process has lost its leases by then, and does not
// give back what its parent still keeps.
#include "engine_internal.h"

static bool lease_is_alive(const struct engine *engine, const struct engine_grant *grant) {
    return engine_lease_remaining_ns(engine, engine->now_ns, grant->lease) > 0;
}

bool keep_admits(const struct engine_grant *grant, uint8_t mode) {
    if (grant->wishes.bits == 0 || grant->leaving || grant->told) return false;
    if (mode == WIRE_MODE_SHARED) return grant->depth == 0 || grant->used_mode == mode;
    return grant->depth == 0 && grant->mode == mode;
}

void keep_use(struct engine *engine, struct engine_grant *grant, uint8_t mode,
              const struct engine_wishes *wishes) {
    grant->depth++;
    grant->used_mode = mode;
    grant->told_locally = false;
    list_remove(&grant->unused);
    if (wishes->bits & WIRE_WISH_KEEP) grant->wishes.keep_ns = wishes->keep_ns;
    if (wishes->on_wanted) {
        grant->wishes.on_wanted = wishes->on_wanted;
        grant->wishes.context = wishes->context;
    }
    engine_count(engine, ENGINE_COUNT_KEPT_REUSED);
}

static void return_at(struct engine *engine, struct engine_grant *grant, uint64_t time_ns) {
    grant->return_ns = time_ns;
    timer_wake_at(&engine->kept.timers, &grant->timer, time_ns);
}

// A release does not read the clock, which would be a fifth of the cost of a use. So the time to keep begins
// at a tick soon after it.
void keep_end_use(struct engine *engine, struct engine_grant *grant) {
    local_wake_next(engine, &grant->name, grant->lease);
    if (--grant->depth > 0) return;
    list_append(&engine->kept.unused, &grant->unused);
    uint64_t keep_ns = grant->leaving ? 0 : grant->wishes.keep_ns;
    grant->return_ns = NEVER;
    if (keep_ns != NEVER)
        timer_wake_at(&engine->kept.timers, &grant->timer,
                      engine->now_ns + min_u64(keep_ns / 8, SECOND_NS));
}

uint64_t engine_reuse_kept(struct engine *engine, uint64_t now_ns,
                           const struct engine_acquire_options *options) {
    engine_advance(engine, now_ns);
    struct engine_grant *grant = grant_find_text(engine, options->space, options->name,
                                                 options->name_length, options->lease);
    if (!grant || !keep_admits(grant, options->mode) || !lease_is_alive(engine, grant)) return 0;
    if (engine->kept.local_claims > 0 && claim_for(engine, &grant->name, grant->lease)) return 0;
    keep_use(engine, grant, options->mode, &options->wishes);
    return grant->token;
}

bool engine_release_kept(struct engine *engine, const struct engine_release_options *options,
                         bool *goes_back) {
    struct engine_grant *grant = grant_find_released(engine, options);
    if (!grant || !grant_is_kept(grant) || grant->depth == 0 ||
        (grant->converting && grant->depth == 1))
        return false;
    keep_end_use(engine, grant);
    *goes_back = grant->leaving;
    return true;
}

// ---------------------------------------------------------------- giving back

void keep_give_back(struct engine *engine, struct engine_grant *grant) {
    if (!grant->leaving && grant->depth == 0) return_at(engine, grant, engine->now_ns);
    grant->leaving = true;
}

uint16_t engine_give_back(struct engine *engine, uint64_t now_ns, const char *name,
                          uint32_t name_length, uint64_t lease) {
    engine_advance(engine, now_ns);
    struct engine_grant *grant = grant_find_text(engine, WIRE_SPACE_LOCK, name, name_length, lease);
    if (!grant) return WIRE_NOT_FOUND;
    grant->wishes.on_wanted = NULL;
    keep_give_back(engine, grant);
    return WIRE_OK;
}

static void on_returned(void *context, const struct engine_result *result) {
    struct engine_grant *grant = context;
    struct engine *engine = grant->engine;
    grant->returning = NULL;
    engine->kept.returning--;
    engine_wake_at(engine, engine->now_ns);
    if (result->status == WIRE_OK || result->status == WIRE_NOT_HOLDER ||
        !lease_is_alive(engine, grant)) {
        grant_drop(engine, grant);
        return;
    }
    engine_count(engine, ENGINE_COUNT_KEPT_RETURNS_REFUSED);
    return_at(engine, grant, engine->now_ns + engine_jitter(engine, RETRY_NS_MAX));
}

void keep_start_returns(struct engine *engine) {
    EACH(engine_grant, grant, &engine->kept.due, unused) {
        if (engine->kept.returning == KEPT_RETURNS_MAX || engine->closed) return;
        struct engine_call call = grant_call(grant, WIRE_OP_RELEASE);
        call.timeout_ns = NEVER;
        list_remove(&grant->unused);
        grant->returning = request_create(engine, &call, false, on_returned, grant);
        grant->returning->settles = true;
        engine->kept.returning++;
        engine_count(engine, ENGINE_COUNT_KEPT_RETURNS);
    }
}

void keep_tick(struct engine *engine, struct timer *timer) {
    struct engine_grant *grant = OBJECT_OF(timer, engine_grant, timer);
    if (grant->depth > 0) return;
    if (grant->return_ns == NEVER)
        grant->return_ns = time_add(engine->now_ns, grant->leaving ? 0 : grant->wishes.keep_ns);
    if (!timer_is_due(&engine->kept.timers, timer, grant->return_ns, engine->now_ns)) return;
    grant->leaving = true;
    list_append(&engine->kept.due, &grant->unused);
}

bool keep_evict(struct engine *engine, struct engine_grant *grant) {
    struct engine_call call = grant_call(grant, WIRE_OP_RELEASE);
    call.timeout_ns = NEVER;
    bool releases = !lease_is_overdue(engine, grant->lease);
    if (releases && !request_create(engine, &call, true, NULL, NULL)) return false;
    grant_drop(engine, grant);
    engine_count(engine, ENGINE_COUNT_KEPT_EVICTED);
    return true;
}

static bool evict_oldest(struct engine *engine) {
    const struct list *from = engine->kept.due.first ? &engine->kept.due : &engine->kept.unused;
    struct engine_grant *oldest = OBJECT_OF(from->first, engine_grant, unused);
    return oldest && keep_evict(engine, oldest);
}

bool keep_relieve_cluster(struct engine *engine, const struct engine_result *answer) {
    uint16_t table = answer->status == WIRE_FULL ? answer->detail : 0;
    return (table == WIRE_TABLE_LOCK || table == WIRE_TABLE_CLAIM ||
            table == WIRE_TABLE_QUOTA + WIRE_QUOTA_CLAIMS) &&
           evict_oldest(engine);
}

bool keep_make_room(struct engine *engine, uint32_t locks) {
    while (engine->claimed + locks > engine->free_grants.count)
        if (!evict_oldest(engine)) return false;
    return true;
}

void keep_forget(struct engine *engine, struct engine_grant *grant) {
    list_remove(&grant->unused);
    list_remove(&grant->by_token);
    list_remove(&grant->recalled);
    timer_stop(&engine->kept.timers, &grant->timer);
    if (!grant->returning) return;
    request_cancel(engine, grant->returning);
    grant->returning = NULL;
    engine->kept.returning--;
    engine_wake_at(engine, engine->now_ns);
}
