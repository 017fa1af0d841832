// Kept locks: grants that outlive their release.
//
//   in use (depth > 0) <--> unused --wanted, or time is up--> returning --confirmed--> dropped
//
// A grant that is closed gets no new users. It stays in the table until the cluster has confirmed
// its return, so that a refused return is repeated, and a new acquire can't overtake it.
//
// Returns start only in a tick, after the leases. A child process has lost its leases by then, and
// does not give back what its parent still keeps.
#include "private.h"

static bool lease_is_alive(const struct engine_locks *locks, const struct engine_grant *grant) {
    return lease_remaining_ns(locks, locks->requests->now_ns, grant->lease) > 0;
}

bool keep_admits(const struct engine_grant *grant, uint8_t mode) {
    if (grant->state != GRANT_OPEN || grant->told == TOLD_WANTED) return false;
    if (grant->acquire_flags.bits == 0 &&
        (!grant->holds.first || grant->name.space != WIRE_SPACE_LOCK))
        return false;
    if (mode == WIRE_MODE_SHARED) return grant->depth == 0 || grant->used_mode == mode;
    return grant->depth == 0 && grant->mode == mode;
}

void keep_begin_hold(struct engine_locks *locks, struct engine_grant *grant, uint8_t mode,
                     uint64_t keep_ns) {
    assert(grant->state == GRANT_OPEN || grant->depth > 0); // or it may be going back
    grant->depth++;
    grant->used_mode = mode;
    grant->told = TOLD_NOTHING;
    list_remove(&grant->unused);
    if (keep_ns != 0) grant->acquire_flags.keep_ns = keep_ns;
    requests_count(locks->requests, ENGINE_COUNT_KEPT_REUSED);
}

static void return_at(struct engine_locks *locks, struct engine_grant *grant, uint64_t time_ns) {
    grant->return_ns = time_ns;
    timer_wake_at(&locks->kept.timers, &grant->timer, time_ns);
}

// The timer is usually running already, so that a release costs little. The time to keep begins at
// a tick soon after it.
void keep_end_hold(struct engine_locks *locks, struct engine_grant *grant) {
    assert(grant->depth > 0);
    local_wake_next(locks, &grant->name, grant->lease);
    if (grant->open_writes > 0) fence_close(locks, grant);
    if (--grant->depth > 0) return;
    list_append(&locks->kept.unused, &grant->unused);
    uint64_t keep_ns = grant->state == GRANT_CLOSED ? 0 : grant->acquire_flags.keep_ns;
    grant->return_ns = NEVER;
    if (keep_ns != NEVER)
        timer_wake_at(&locks->kept.timers, &grant->timer,
                      locks->requests->now_ns + min_u64(keep_ns / 8, SECOND_NS));
}

void keep_leave(struct engine_locks *locks, struct engine_grant *grant) {
    if (grant->depth == 1 && !grant_is_kept(grant)) keep_give_back(locks, grant);
    keep_end_hold(locks, grant);
}

uint64_t keep_reuse(struct engine_locks *locks, const struct engine_acquire_options *options,
                    uint64_t *hold) {
    struct engine_grant *grant = grant_find_view(
        locks, name_view(options->space, options->name, options->name_length), options->lease);
    if (!grant || !keep_admits(grant, options->mode) || !lease_is_alive(locks, grant)) return 0;
    if (!keep_can_tell(grant, options->user)) return 0;
    if (locks->kept.local_claims > 0 && claim_for(locks, &grant->name, grant->lease)) return 0;
    if (!locks->free_holds.first) return 0;
    *hold = hold_reserve(locks, 1, options->user);
    hold_attach(hold_find(locks, *hold), grant);
    keep_begin_hold(locks, grant, options->mode, options->keep_ns);
    return grant->token;
}

// ---------------------------------------------------------------- giving back

void keep_give_back(struct engine_locks *locks, struct engine_grant *grant) {
    if (grant->state == GRANT_OPEN && grant->depth == 0)
        return_at(locks, grant, locks->requests->now_ns);
    grant->state = GRANT_CLOSED;
}

enum wire_status_code keep_no_longer(struct engine_locks *locks, const char *name,
                                     uint32_t name_length, uint64_t lease) {
    struct engine_grant *grant =
        grant_find_view(locks, name_view(WIRE_SPACE_LOCK, name, name_length), lease);
    if (!grant) return WIRE_NOT_FOUND;
    keep_give_back(locks, grant);
    return WIRE_OK;
}

void keep_nothing(struct engine_locks *locks) {
    EACH(engine_grant, grant, &locks->kept.unused, unused) keep_give_back(locks, grant);
}

// Also what the caller has released in other ways, or has never got. Nobody else would end it.
uint32_t keep_returns_left(const struct engine_locks *locks) {
    uint32_t left = locks->kept.unused.count + locks->kept.due.count + locks->orphans.count +
                    request_count_releases(locks->requests);
    for (uint32_t i = 0; i < locks->requests->options.operations; i++)
        left += locks->claims[i].state != CLAIM_FREE && locks->claims[i].ends_hold;
    return left;
}

// Then a return is repeated even under a lease that has been handed over. The refusal of a second
// copy is reported as WIRE_UNKNOWN. So is a return that a child leaves to its parent, but without
// attempts.
static bool is_temporary(const struct engine_result *refusal) {
    return reply_refuses_client(refusal->status, refusal->detail) ||
           (refusal->status == WIRE_UNKNOWN && refusal->attempts > 0);
}

static void on_returned(void *context, const struct engine_result *result) {
    struct engine_grant *grant = context;
    struct engine_locks *locks = grant->locks;
    grant->returning = NULL;
    locks->kept.returning--;
    requests_wake_at(locks->requests, locks->requests->now_ns);
    if (result->status == WIRE_OK || result->status == WIRE_NOT_HOLDER ||
        (!lease_is_alive(locks, grant) && !is_temporary(result))) {
        grant_drop(locks, grant);
        return;
    }
    requests_count(locks->requests, ENGINE_COUNT_KEPT_RETURNS_REFUSED);
    list_append(&locks->kept.unused, &grant->unused);
    return_at(locks, grant,
              locks->requests->now_ns + requests_jitter(locks->requests, RETRY_NS_MAX));
}

void keep_start_returns(struct engine_locks *locks) {
    EACH(engine_grant, grant, &locks->kept.due, unused) {
        if (locks->kept.returning == KEPT_RETURNS_MAX || locks->requests->closed) return;
        assert(grant->depth == 0 && grant->state == GRANT_CLOSED); // nobody works under it
        struct engine_call call = grant_call(grant, WIRE_OP_RELEASE);
        call.timeout_ns = NEVER;
        call.is_cleanup = true;
        list_remove(&grant->unused);
        grant->returning = request_create(locks->requests, &call, false, on_returned, grant);
        locks->kept.returning++;
        requests_count(locks->requests, ENGINE_COUNT_KEPT_RETURNS);
    }
}

void keep_tick(struct engine_locks *locks, struct timer *timer) {
    struct engine_grant *grant = OBJECT_OF(timer, engine_grant, timer);
    if (grant->depth > 0) return;
    if (grant->return_ns == NEVER)
        grant->return_ns =
            time_add(locks->requests->now_ns,
                     grant->state == GRANT_CLOSED ? 0 : grant->acquire_flags.keep_ns);
    if (!timer_is_due(&locks->kept.timers, timer, grant->return_ns, locks->requests->now_ns))
        return;
    grant->state = GRANT_CLOSED;
    list_append(&locks->kept.due, &grant->unused);
}

struct engine_request *keep_release_now(struct engine_locks *locks, struct engine_grant *grant) {
    assert(grant->depth == 0);
    struct engine_call call = grant_call(grant, WIRE_OP_RELEASE);
    call.timeout_ns = NEVER;
    struct engine_request *release = request_create(locks->requests, &call, true, NULL, NULL);
    if (release) grant_drop(locks, grant);
    return release;
}

OUT_OF_LINE bool keep_evict(struct engine_locks *locks, struct engine_grant *grant) {
    if (lease_is_overdue(locks, grant->lease))
        grant_drop(locks, grant);
    else if (!keep_release_now(locks, grant))
        return false;
    requests_count(locks->requests, ENGINE_COUNT_KEPT_EVICTED);
    return true;
}

static bool evict_oldest(struct engine_locks *locks) {
    const struct list *from = locks->kept.due.first ? &locks->kept.due : &locks->kept.unused;
    struct engine_grant *oldest = OBJECT_OF(from->first, engine_grant, unused);
    return oldest && keep_evict(locks, oldest);
}

bool keep_relieve_cluster(struct engine_locks *locks, const struct engine_result *answer) {
    uint16_t table = answer->status == WIRE_FULL ? answer->detail : 0;
    return (table == WIRE_TABLE_LOCK || table == WIRE_TABLE_CLAIM ||
            table == WIRE_TABLE_QUOTA + WIRE_QUOTA_CLAIMS) &&
           evict_oldest(locks);
}

OUT_OF_LINE bool keep_make_room(struct engine_locks *locks, uint32_t count) {
    while (locks->claimed + count > locks->free_grant_count) {
        if (!clist_is_empty(&locks->inherited))
            grant_drop(locks, CLIST_OBJECT(locks->inherited.next, engine_grant, by_name));
        else if (!evict_oldest(locks))
            return false;
    }
    return true;
}

OUT_OF_LINE void keep_forget(struct engine_locks *locks, struct engine_grant *grant) {
    list_remove(&grant->unused);
    list_remove(&grant->by_token);
    list_remove(&grant->recalled);
    timer_stop(&locks->kept.timers, &grant->timer);
    if (!grant->returning) return;
    request_cancel(locks->requests, grant->returning);
    grant->returning = NULL;
    locks->kept.returning--;
    requests_wake_at(locks->requests, locks->requests->now_ns);
}
