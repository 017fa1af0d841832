// Locks, permits and leaderships that the caller holds. The engine needs them for holds and for
// re-entry. It lists only grants under leases that it renews, because only of these it
// knows how long they live. The cluster has the final say: a protected resource decides by token.
//
// The cluster can take away a grant whose lease is alive: an operator releases it by force, another
// client releases it with its token, or a candidate with a higher priority takes over. An event
// reports this at once, but it may be lost.
// So the replies to keepalives contain a count of such losses. When it has risen, all grants of the
// lease are suspect, and the engine asks the cluster for each of them.
#include "private.h"

static struct clist *grant_lease_bucket(const struct engine_locks *locks, uint64_t lease) {
    return clist_bucket(&locks->grants_by_lease, clist_hash(lease));
}

void grant_suspect(struct engine_locks *locks, struct engine_grant *grant) {
    if (!grant->check && !grant->suspect.list) list_append(&locks->suspects, &grant->suspect);
}

static inline void unlist_grant(struct engine_locks *locks, struct engine_grant *grant) {
    if (grant->holds.first)
        hold_lose_all(grant, WIRE_NO_LEASE); // unless the caller knew a better reason
    list_remove(&grant->suspect);
    clist_remove(&grant->by_lease);
    clist_unlink(&grant->by_name);
    if (grant->acquire_flags.bits != 0 || grant->state != GRANT_OPEN) keep_forget(locks, grant);
    grant->state = GRANT_FREE;
    grant->generation++;
    local_wake_next(locks, &grant->name, grant->lease);
    if (!grant->check) return;
    request_cancel(locks->requests, grant->check);
    grant->check = NULL;
    locks->checks--;
}

void grant_drop(struct engine_locks *locks, struct engine_grant *grant) {
    unlist_grant(locks, grant);
    grant_free_slot(locks, grant);
}

// Can these two not be held at the same time? Then the older one was taken away, or the engine
// hears of it late.
static bool grants_conflict(const struct engine_grant *a, const struct engine_grant *b) {
    if (!name_equal(&a->name, &b->name)) return false;
    return a->name.space == WIRE_SPACE_ELECTION || a->mode != b->mode ||
           a->mode == WIRE_MODE_EXCLUSIVE;
}

OUT_OF_LINE static void suspect_conflicts(struct engine_locks *locks, struct engine_grant *newest) {
    CLIST_EACH(engine_grant, grant, grant_bucket(locks, newest->name.hash), by_name) {
        if (grants_conflict(grant, newest))
            grant_suspect(locks, grant->token < newest->token ? grant : newest);
    }
}

static struct engine_grant *new_grant(struct engine_locks *locks, const struct engine_claim *claim,
                                      uint64_t token,
                                      const struct engine_acquire_flags *acquire_flags) {
    struct engine_grant *grant = locks->free_grants;
    assert(grant); // claim_new() has counted the slots
    locks->free_grants = grant->next_free;
    locks->free_grant_count--;
    grant->depth = 1; // a free slot is in no list and has no check
    grant->state = GRANT_OPEN;
    grant->told = TOLD_NOTHING;
    grant->mode = grant->granted_mode = grant->used_mode = claim->mode;
    grant->upgrade = NULL;
    grant->admitting = false;
    grant->open_writes = 0;
    grant->acquire_flags = *acquire_flags;
    grant->lock_count = claim->lock_count;
    grant->lease = claim->lease;
    grant->claim = claim->id ? claim->id : token; // it was granted without waiting
    grant->token = token;
    grant->granted_ns = locks->requests->now_ns;
    name_store(&grant->name, name_view_of(&claim->name));
    if (lease_grant_is_suspect(locks, grant->lease, token)) grant_suspect(locks, grant);
    struct clist *bucket = grant_bucket(locks, grant->name.hash);
    if (!clist_is_empty(bucket)) suspect_conflicts(locks, grant);
    clist_append(bucket, &grant->by_name);
    clist_append(grant_lease_bucket(locks, grant->lease), &grant->by_lease);
    if (acquire_flags->bits != 0) wanted_listen(locks, grant);
    return grant;
}

// The new grant takes over the state, the acquire flags and the hold of the old one.
OUT_OF_LINE static struct engine_grant *convert_grant(struct engine_locks *locks,
                                                      struct engine_grant *old,
                                                      const struct engine_claim *claim,
                                                      uint64_t token) {
    uint8_t state = old->state;
    const struct engine_acquire_flags acquire_flags = old->acquire_flags;
    struct engine_hold *hold = OBJECT_OF(old->holds.first, engine_hold, link);
    if (hold) list_remove(&hold->link);
    grant_drop(locks, old);
    struct engine_grant *grant = new_grant(locks, claim, token, &acquire_flags);
    grant->state = state;
    if (hold) {
        hold->grant = NULL;
        hold->told_wanted = false;
        hold_attach(hold, grant);
    }
    if (acquire_flags.bits != 0) grant_suspect(locks, grant); // as in grant_add()
    return grant;
}

struct engine_grant *grant_add(struct engine_locks *locks, const struct engine_claim *claim,
                               uint64_t token) {
    struct engine_grant *old = grant_find(locks, &claim->name, claim->lease);
    if (old && claim->converts) return convert_grant(locks, old, claim, token);
    if (old) grant_drop(locks, old);
    struct engine_grant *grant = new_grant(locks, claim, token, &claim->acquire_flags);
    if (claim->hold && !claim->converts) hold_attach(hold_find(locks, claim->hold), grant);
    // The event that it is wanted may have come before the grant was known.
    if (claim->acquire_flags.bits != 0 &&
        (claim->state == CLAIM_POLLING || locks->stray_index >= token))
        grant_suspect(locks, grant);
    return grant;
}

// ---------------------------------------------------------------- grants that are taken away

static void report_taken(struct engine_locks *locks, struct engine_grant *grant,
                         enum wire_status_code reason) {
    assert(grant->state == GRANT_OPEN || grant->state == GRANT_CLOSED);
    struct engine_grant copy = *grant;
    hold_lose_all(grant, reason);
    grant_drop(locks, grant);
    requests_count(locks->requests, ENGINE_COUNT_TAKEN);
    if (locks->requests->options.taken && copy.depth > 0) {
        locks->requests->options.taken(locks->requests->options.context, copy.name.space,
                                       copy.name.text, copy.name.length, copy.token, reason);
    }
    hold_tell(locks);
}

bool grant_event(struct engine_locks *locks, const struct wire_event *event) {
    enum wire_status_code reason = event->status == WIRE_NOT_HOLDER ? WIRE_FORCED : event->status;
    // Another session has released or converted it. Only a check tells whether that was one of
    // ours.
    bool is_stale = reason == WIRE_STALE_TOKEN;
    if (reason != WIRE_PREEMPTED && reason != WIRE_FORCED && !is_stale) return false;
    // The reply that reports this grant may still be on its way.
    lease_note_taken(locks, event->lease, event->index);
    bool found = false;
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, event->lease), by_lease) {
        if (grant->lease != event->lease || grant->claim != event->claim) continue;
        found = true;
        grant_suspect(locks, grant);
        if (is_stale) continue;
        if (grant->lock_count > 0) continue; // the event does not say which lock it means
        report_taken(locks, grant, reason);
        return true;
    }
    return found;
}

void grant_suspect_lease(struct engine_locks *locks, uint64_t lease) {
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        if (grant->lease == lease) grant_suspect(locks, grant);
    }
}

enum wire_status_code grant_taken_reason(const struct engine_name *name, uint8_t mode) {
    bool preempts = name->space == WIRE_SPACE_ELECTION && mode == WIRE_POLICY_PREEMPT;
    return preempts ? WIRE_PREEMPTED : WIRE_FORCED;
}

static void on_checked(void *context, const struct engine_result *result) {
    struct engine_grant *grant = context;
    struct engine_locks *locks = grant->locks;
    grant->check = NULL;
    locks->checks--;
    // This says nothing about the grant. Renewals are refused too, so the lease ends unless it
    // passes.
    if (reply_refuses_client(result->status, result->detail)) {
        lease_check_grants_later(locks, grant->lease);
        return;
    }
    switch (result->status) {
    case WIRE_OK:
        list_remove(&grant->recalled);
        if (result->detail != 0 && grant->acquire_flags.bits != 0) wanted_note(locks, grant);
        return;
    case ENGINE_CLOSED:
        return;
    case ENGINE_TIMEOUT: // ask again
        grant_suspect(locks, grant);
        requests_wake_at(locks->requests, locks->requests->now_ns);
        return;
    case WIRE_NO_LEASE:
    case WIRE_LEASE_EXPIRED:
        (void)lease_ended(locks, grant->lease, result->status);
        return;
    case WIRE_FORCED:
    case WIRE_PREEMPTED:
        report_taken(locks, grant, result->status);
        return;
    default: // the cluster no longer knows the claim
        if (grant->upgrade) return;
        report_taken(locks, grant, grant_taken_reason(&grant->name, grant->mode));
    }
}

void grant_tick(struct engine_locks *locks) {
    EACH(engine_grant, grant, &locks->suspects, suspect) {
        if (locks->checks == GRANT_CHECKS_MAX) return; // the others follow when replies arrive
        list_remove(&grant->suspect);
        struct engine_call call = grant_call(grant, WIRE_OP_CLAIM);
        call.claim = grant->claim;
        grant->check = request_create(locks->requests, &call, false, on_checked, grant);
        locks->checks++;
    }
}

void grant_drop_lease(struct engine_locks *locks, uint64_t lease, enum wire_status_code reason) {
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        if (grant->lease != lease) continue;
        hold_lose_all(grant, reason);
        grant_drop(locks, grant);
    }
}

void grant_inherit_lease(struct engine_locks *locks, uint64_t lease) {
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        if (grant->lease != lease) continue;
        hold_lose_all(grant, WIRE_UNKNOWN);
        unlist_grant(locks, grant);
        grant->state = GRANT_INHERITED;
        clist_append(&locks->inherited, &grant->by_name);
        list_append(hash_bucket(&locks->kept.by_token, grant->token), &grant->by_token);
    }
}

void grant_leave_lease(struct engine_locks *locks, uint64_t lease) {
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        if (grant->lease != lease) continue;
        if (grant_users(grant) > 0)
            grant_drop(locks, grant);
        else
            keep_give_back(locks, grant);
    }
}

struct engine_request *grant_evict_unused(struct engine_locks *locks, uint64_t lease) {
    struct engine_request *last = NULL;
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        if (grant->lease != lease || grant->depth > 0) continue;
        struct engine_request *release = keep_release_now(locks, grant);
        if (!release) break;
        last = release;
    }
    return last;
}

uint32_t grant_count_of_lease(const struct engine_locks *locks, uint64_t lease) {
    uint32_t count = 0;
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        count += grant->lease == lease;
    }
    return count;
}

uint64_t grant_oldest_in_use_ns(const struct engine_locks *locks, uint64_t lease) {
    uint64_t oldest_ns = NEVER;
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        if (grant->lease == lease && grant->depth > 0)
            oldest_ns = min_u64(oldest_ns, grant->granted_ns);
    }
    return oldest_ns;
}

bool grant_any_has_acquire_flags(const struct engine_locks *locks, uint64_t lease) {
    CLIST_EACH(engine_grant, grant, grant_lease_bucket(locks, lease), by_lease) {
        if (grant->lease == lease && grant->acquire_flags.bits != 0) return true;
    }
    return false;
}

// ---------------------------------------------------------------- releasing

static struct name_view released_name(const struct engine_release_options *options) {
    return name_view(options->space, options->name, options->name_length);
}

static bool is_released_by(const struct engine_grant *grant,
                           const struct engine_release_options *options, struct name_view name) {
    return grant->token == options->token &&
           (options->lease == 0 || grant->lease == options->lease) && name_is(&grant->name, name);
}

// Finds the grant that a release means: one with its token, and preferably in use. NULL: there is
// none, or several grants in use have the token.
static inline struct engine_grant *find_released(const struct engine_locks *locks,
                                                 const struct engine_release_options *options,
                                                 struct name_view name) {
    struct engine_grant *found = NULL;
    CLIST_EACH(engine_grant, grant, grant_bucket(locks, name.hash), by_name) {
        if (!is_released_by(grant, options, name)) continue;
        if (found && found->depth > 0 && grant->depth > 0) return NULL;
        if (!found || grant->depth > 0) found = grant;
    }
    return found;
}

// Does a copy of this process hold it? `grant` is what find_released() has found.
static bool grant_is_inherited(const struct engine_locks *locks, const struct engine_grant *grant,
                               const struct engine_release_options *options) {
    if (grant) return lease_is_overdue(locks, grant->lease) && lease_is_copied(locks, grant->lease);
    if (clist_is_empty(&locks->inherited)) return false;
    EACH(engine_grant, other, hash_bucket(&locks->kept.by_token, options->token), by_token) {
        if (other->state == GRANT_INHERITED &&
            is_released_by(other, options, released_name(options)))
            return true;
    }
    return false;
}

// For a release by token. Such a release can't name one hold, so it ends them all.
// Once the lease is overdue, only the cluster knows whether the work was protected.
static bool outlives_release(const struct engine_locks *locks, const struct engine_grant *grant) {
    if (grant->depth == 1 && !grant_is_kept(grant)) return false;
    return !grant_has_only_holds(grant) && !lease_is_overdue(locks, grant->lease);
}

OUT_OF_LINE static enum wire_status_code release_locally(struct engine_locks *locks,
                                                         struct engine_grant *grant,
                                                         engine_done_fn done, void *context) {
    bool is_used = grant_users(grant) > 0;
    struct engine_result result = {.op = WIRE_OP_RELEASE,
                                   .status = is_used ? WIRE_OK : WIRE_NOT_HOLDER,
                                   .lease = grant->lease,
                                   .token = grant->token};
    enum wire_status_code status = request_finish_later(locks->requests, &result, done, context);
    if (status == WIRE_OK && is_used) keep_end_hold(locks, grant);
    return status;
}

enum wire_status_code grant_release(struct engine_locks *locks,
                                    const struct engine_release_options *options,
                                    engine_done_fn done, void *context) {
    if (options->name_length > WIRE_NAME_MAX) return WIRE_BAD_REQUEST;
    const struct name_view name = released_name(options);
    struct engine_grant *grant = find_released(locks, options, name);
    if (locks->has_copies && grant_is_inherited(locks, grant, options)) {
        struct engine_result refusal = {.op = WIRE_OP_RELEASE, .status = WIRE_NOT_HOLDER};
        return request_finish_later(locks->requests, &refusal, done, context);
    }
    if (grant && grant->upgrade && grant->depth == 1) return WIRE_BUSY;
    if (grant && outlives_release(locks, grant))
        return release_locally(locks, grant, done, context);
    struct engine_call call = {
        .op = WIRE_OP_RELEASE,
        .mode = options->space,
        .name = options->name,
        .name_length = (uint8_t)options->name_length,
        .name_hash = name.hash,
        .lease = grant ? grant->lease : options->lease,
        .token = options->token,
    };
    enum wire_status_code status = request_start(locks->requests, &call, done, context);
    if (status != WIRE_OK || !grant) return status;
    if (grant->holds.first) hold_lose_all(grant, WIRE_FORCED);
    grant_drop(locks, grant);
    return WIRE_OK;
}
