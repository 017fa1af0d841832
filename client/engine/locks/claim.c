// Claims: locks, permits and leaderships, from the request to the grant.
//
//   LOCAL (local.c) --> granted from a kept lock
//     |
//   REQUESTED --OK--> granted
//     |
//     +--QUEUED--> QUEUED <--> POLLING
//                    |  |         |
//                    |  +--event--+--> granted, or the wait is over
//                    |
//                    +--a conversion is given up--> CANCELLING --> over; or granted before that
//
// The cluster sends an event when it grants a queued claim, or ends the wait. Events go only to the
// address that asked last, and may be lost unless the engine has subscribed. So it also polls: soon
// at first, then less often, and at once when another node leads.
//
// Thousands of waiters would flood the leader with polls. So if there are many claims, they poll
// round robin at a fixed rate. A poll skips that queue if an event is likely to be missing: after a
// repeated request, and at the end of the wait. After a change of leader, POLL_FEW are open at a
// time, so that they don't delay other requests.
//
// Only the cluster can end a claim. Until it has confirmed a cancellation, it may grant the claim,
// and a grant that the caller does not know of would be held until its lease ends. So a claim
// that ends without the cluster's word becomes an orphan (orphan.c).
#include "private.h"

static uint16_t claim_op(const struct engine_claim *claim) {
    if (claim->lock_count) return WIRE_OP_ACQUIRE_ALL;
    if (claim->converts) return WIRE_OP_CONVERT_UP;
    return claim->name.space == WIRE_SPACE_ELECTION ? WIRE_OP_CAMPAIGN : WIRE_OP_LOCK_ACQUIRE;
}

static void free_claim(struct engine_locks *locks, struct engine_claim *claim) {
    claim->state = CLAIM_FREE;
    locks->requests->owned--;
    locks->claimed -= claim->reserved_grants;
    if (claim->timer.position) timer_stop(&locks->claim_timers, &claim->timer);
    clist_unlink(&claim->by_lease);
    clist_unlink(&claim->by_name);
    claim->next_free = locks->free_claims;
    locks->free_claims = claim;
    locks->used_claims--;
}

void claim_finish(struct engine_locks *locks, struct engine_claim *claim,
                  const struct engine_result *answer) {
    assert(claim->state != CLAIM_FREE); // `done` is called once
    struct engine_result result = *answer;
    result.op = claim_op(claim);
    result.lease = claim->lease;
    engine_done_fn done = claim->done;
    void *context = claim->context;
    if (claim->request) request_cancel(locks->requests, claim->request);
    claim->request = NULL;
    if (claim->wanted) requests_free_block(locks->requests, claim->wanted);
    claim->wanted = NULL;
    locks->claims_of_several -= claim->lock_count != 0;
    list_remove(&claim->held_poll);
    list_remove(&claim->by_id);
    locks->kept.local_claims -= claim->was_local;
    free_claim(locks, claim);
    if (claim->hold && result.status == WIRE_OK) result.hold = claim->hold;
    if (claim->converts) {
        convert_ended(locks, claim, &result);
        if (convert_begin_again(locks, claim, &result)) return;
    } else if (claim->hold && result.status != WIRE_OK) {
        hold_free(hold_find(locks, claim->hold));
    }
    local_wake_next(locks, &claim->name, claim->lease);
    if (done) done(context, &result);
}

void claim_fail(struct engine_locks *locks, struct engine_claim *claim,
                enum wire_status_code status) {
    struct engine_result result = {.status = status, .blocking = claim->blocking};
    if (status == WIRE_UNKNOWN) requests_count(locks->requests, ENGINE_COUNT_UNKNOWN);
    claim_finish(locks, claim, &result);
}

static void add_all_grants(struct engine_locks *locks, struct engine_claim *claim, uint64_t token) {
    struct wanted_lock lock;
    for (uint32_t at = 0; wanted_next(claim->wanted, claim->wanted_length, &at, &lock);) {
        claim->name = lock.name;
        claim->mode = lock.head.mode;
        grant_add(locks, claim, token);
    }
}

void claim_granted(struct engine_locks *locks, struct engine_claim *claim,
                   const struct engine_result *answer) {
    bool kept = lease_remaining_ns(locks, locks->requests->now_ns, claim->lease) > 0;
    // The caller already knows that the lease is lost, or is closing it.
    if (claim->lease_closing || (!kept && lease_is_lost(locks, claim->lease))) {
        claim_fail(locks, claim, WIRE_LEASE_EXPIRED);
        return;
    }

    if (!kept && claim->hold) { // the lease was handed over, and nobody would release the grant
        orphan_create(locks, claim, answer);
        claim_fail(locks, claim, WIRE_LEASE_EXPIRED);
        return;
    }
    if (kept && claim->lock_count) add_all_grants(locks, claim, answer->token);
    struct engine_grant *grant =
        kept && !claim->lock_count ? grant_add(locks, claim, answer->token) : NULL;
    if (grant && locks->kept.local_claims > claim->was_local &&
        keep_admits(grant, WIRE_MODE_SHARED))
        local_finish_with_readers(locks, claim, grant, answer);
    else
        claim_finish(locks, claim, answer);
}

// Can the cluster still have the claim, or get it, after this answer?
static bool may_remain(const struct engine_claim *claim, const struct engine_result *answer) {
    enum wire_status_code status = answer->status;
    // It speaks of only one lock. That may have been granted and taken away, and the others not.
    bool is_partial = answer->op == WIRE_OP_CLAIM || (status == WIRE_FORCED && answer->token != 0);
    if (claim->lock_count != 0 && is_partial) return true;
    bool not_executed =
        status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED || status == WIRE_FULL;
    return status == WIRE_UNKNOWN || (claim->id != 0 && not_executed);
}

// For a queued claim about which the cluster has been silent for too long.
static void time_out_queued_claim(struct engine_locks *locks, struct engine_claim *claim) {
    orphan_create(locks, claim, &(struct engine_result){.status = WIRE_UNKNOWN});
    claim_fail(locks, claim, WIRE_UNKNOWN);
}

void claim_refused(struct engine_locks *locks, struct engine_claim *claim,
                   const struct engine_result *answer) {
    // If the lease has ended, the caller must hear of that first.
    bool ended = answer->status == WIRE_NO_LEASE || answer->status == WIRE_LEASE_EXPIRED;
    if (ended && lease_ended(locks, claim->lease, answer->status)) return;
    if (may_remain(claim, answer)) orphan_create(locks, claim, answer);
    claim_finish(locks, claim, answer);
}

// ---------------------------------------------------------------- waiting in the queue

// The engine polls once more just after the wait should have ended.
static uint64_t last_poll_ns(const struct engine_claim *claim) {
    return time_add(claim->wait_ends_ns, 10 * MS_NS);
}

static void poll_urgently_at(struct engine_claim *claim, uint64_t time_ns) {
    claim->poll_is_urgent = true;
    claim->poll_ns = time_ns;
    claim_wake_at(claim, time_ns);
}

static void wait_for_event(struct engine_locks *locks, struct engine_claim *claim) {
    claim->state = CLAIM_QUEUED;
    claim->poll_is_urgent = false;
    claim->poll_ns = requests_routine_time(locks->requests, claim->poll_interval_ns);
    claim->poll_interval_ns =
        min_u64(2 * claim->poll_interval_ns,
                requests_are_subscribed(locks->requests) ? POLL_NS_SUBSCRIBED : POLL_NS_MAX);
    uint64_t after_ns = last_poll_ns(claim);
    if (locks->requests->now_ns < after_ns && claim->poll_ns > after_ns) claim->poll_ns = after_ns;
    claim_wake_at(claim, claim->poll_ns);
}

// Sends WIRE_OP_CLAIM or WIRE_OP_CANCEL for this claim.
static void send_about_claim(struct engine_locks *locks, struct engine_claim *claim, uint16_t op,
                             engine_done_fn done) {
    struct engine_call call = {
        .op = op,
        .mode = claim->name.space,
        .name = claim->name.text,
        .name_length = claim->name.length,
        .lease = claim->lease,
        .claim = claim->id,
    };
    list_remove(&claim->held_poll);
    if (claim->request) request_cancel(locks->requests, claim->request);
    claim->request = request_create(locks->requests, &call, false, done, claim);
}

static void on_polled(void *context, const struct engine_result *result) {
    struct engine_claim *claim = context;
    struct engine_locks *locks = claim->locks;
    claim->request = NULL;
    list_remove(&claim->held_poll);
    if (result->status == WIRE_QUEUED || result->status == ENGINE_TIMEOUT) {
        wait_for_event(locks, claim);
    } else if (result->status == WIRE_OK) {
        requests_count(locks->requests, ENGINE_COUNT_GRANTS_BY_POLL);
        locks->poll_round_ns = locks->requests->now_ns; // events are often lost together
        requests_wake_at(locks->requests, locks->requests->now_ns);
        claim_granted(locks, claim, result);
    } else {
        struct engine_result end = *result;
        end.blocking = claim->blocking;
        // The wait should still go on. So the claim was granted and then taken away, and both
        // events were lost.
        if (end.status == WIRE_WAIT_TIMEOUT && locks->requests->now_ns < claim->wait_ends_ns)
            end.status = grant_taken_reason(&claim->name, claim->mode);
        claim_refused(locks, claim, &end);
    }
}

static void poll_claim(struct engine_locks *locks, struct engine_claim *claim) {
    send_about_claim(locks, claim, WIRE_OP_CLAIM, on_polled);
    claim->state = CLAIM_POLLING;
    list_append(&locks->open_polls, &claim->held_poll);
    requests_count(locks->requests, ENGINE_COUNT_POLLS);
}

static void poll_or_hold(struct engine_locks *locks, struct engine_claim *claim) {
    bool few = locks->used_claims <= POLL_FEW;
    if (few || claim->poll_is_urgent || locks->requests->now_ns >= claim->wait_ends_ns) {
        poll_claim(locks, claim);
        return;
    }
    list_append(&locks->held_polls, &claim->held_poll);
    requests_count(locks->requests, ENGINE_COUNT_POLLS_HELD);
    poll_urgently_at(claim, last_poll_ns(claim));
}

void claim_poll_held(struct engine_locks *locks) {
    while (locks->urgent_polls.first && locks->open_polls.count < POLL_FEW)
        poll_claim(locks, OBJECT_OF(locks->urgent_polls.first, engine_claim, held_poll));
    if (!locks->held_polls.first || !requests_is_due(locks->requests, locks->poll_round_ns)) return;
    for (uint32_t i = 0; i < POLL_ROUND && locks->held_polls.first; i++)
        poll_claim(locks, OBJECT_OF(locks->held_polls.first, engine_claim, held_poll));
    locks->poll_round_ns =
        locks->requests->now_ns +
        (requests_are_subscribed(locks->requests) ? POLL_NS_SUBSCRIBED : POLL_ROUND_NS);
    requests_wake_at(locks->requests, locks->poll_round_ns);
}

static void on_cancelled(void *context, const struct engine_result *result) {
    struct engine_claim *claim = context;
    struct engine_locks *locks = claim->locks;
    claim->request = NULL;
    if (result->status == WIRE_OK && result->token != 0) {
        claim_granted(locks, claim, result);
    } else if (result->status == WIRE_OK) {
        claim_fail(locks, claim, WIRE_CANCELLED);
    } else if (result->status == ENGINE_TIMEOUT) { // it may still be in the queue
        time_out_queued_claim(locks, claim);
    } else {
        claim_refused(locks, claim, result);
    }
}

void claim_queued(struct engine_locks *locks, struct engine_claim *claim,
                  const struct engine_result *answer) {
    assert(!claim->request);
    claim->session = answer->session;
    claim->id = answer->queued_claim;
    list_append(hash_bucket(&locks->claims_by_id, claim->id), &claim->by_id);
    claim->poll_interval_ns = POLL_NS_FIRST;
    wait_for_event(locks, claim);
    // The first copy of a repeated request may have been queued, and even granted, some time ago.
    // An event can also overtake the reply.
    if (answer->attempts > 1 || locks->stray_index >= claim->id)
        poll_urgently_at(claim, locks->requests->now_ns);
    claim_wake_at(claim, locks->requests->now_ns); // it may have been cancelled meanwhile
}

// Is this all that claim_granted() has to do for the answer to the claim's own request: list the
// grant, free the claim, and pass the answer on? It is for one name, and has not been in any queue.
static bool is_simply_granted(const struct engine_locks *locks, const struct engine_claim *claim) {
    return !locks->requests->options.takes_no_shortcuts && !claim->converts &&
           !claim->lease_closing && locks->kept.local_claims == 0 &&
           lease_remaining_ns(locks, locks->requests->now_ns, claim->lease) > 0;
}

OUT_OF_LINE static void claim_take_answer(struct engine_locks *locks, struct engine_claim *claim,
                                          const struct engine_result *result) {
    if (result->status == WIRE_OK) {
        claim_granted(locks, claim, result);
    } else if (result->status == WIRE_QUEUED) {
        claim_queued(locks, claim, result);
    } else if (keep_relieve_cluster(locks, result) && claim->name.space == WIRE_SPACE_LOCK) {
        claim_request_late(locks, claim);
    } else {
        claim_refused(locks, claim, result);
    }
}

FLATTENED static void on_answered(void *context, const struct engine_result *result) {
    struct engine_claim *claim = context;
    struct engine_locks *locks = claim->locks;
    claim->request = NULL;
    if (result->status != WIRE_OK || !is_simply_granted(locks, claim)) {
        claim_take_answer(locks, claim, result);
        return;
    }
    (void)grant_add(locks, claim, result->token);
    free_claim(locks, claim);
    struct engine_result granted = *result;
    granted.hold = claim->hold;
    if (claim->done) claim->done(claim->context, &granted);
}

// ---------------------------------------------------------------- starting

OUT_OF_LINE static bool is_among_wanted(const struct engine_claim *claim, struct name_view name) {
    struct wanted_lock lock;
    for (uint32_t at = 0; wanted_next(claim->wanted, claim->wanted_length, &at, &lock);) {
        if (name_is(&lock.name, name)) return true;
    }
    return false;
}

bool claim_wants(const struct engine_claim *claim, struct name_view name) {
    return claim->lock_count ? is_among_wanted(claim, name) : name_is(&claim->name, name);
}

// For claims of several locks, name_hash is 0.
static struct clist *name_bucket(const struct engine_locks *locks, uint32_t name_hash,
                                 uint64_t lease) {
    return clist_bucket(&locks->claims_by_name, name_hash + clist_hash(lease));
}

void claim_put_first(struct engine_locks *locks, struct engine_claim *claim) {
    clist_unlink(&claim->by_name);
    clist_append(name_bucket(locks, claim->name.hash, claim->lease)->next, &claim->by_name);
}

static struct engine_claim *find_in(const struct clist *bucket, struct name_view name,
                                    uint64_t lease) {
    CLIST_EACH(engine_claim, claim, bucket, by_name) {
        if (claim->lease == lease && claim_wants(claim, name)) return claim;
    }
    return NULL;
}

struct engine_claim *claim_for_view(const struct engine_locks *locks, struct name_view name,
                                    uint64_t lease) {
    struct engine_claim *claim = find_in(name_bucket(locks, name.hash, lease), name, lease);
    if (claim || locks->claims_of_several == 0) return claim;
    return find_in(name_bucket(locks, 0, lease), name, lease);
}

struct engine_claim *claim_new(struct engine_locks *locks, const struct name_view *name,
                               uint32_t count, uint64_t lease, const struct engine_user *user) {
    // There must be slots for all grants if all claims are granted.
    bool room = locks->claimed + count <= locks->free_grant_count || keep_make_room(locks, count);
    uint32_t parts = user ? max_u32(count, 1) : 0;
    if (!room || parts > locks->free_holds.count ||
        locks->requests->owned >= locks->requests->options.operations) {
        requests_count(locks->requests, ENGINE_COUNT_LIMIT);
        return NULL;
    }
    struct engine_claim *claim = locks->free_claims;
    assert(claim); // there is one for each operation of the caller
    locks->free_claims = claim->next_free;
    locks->used_claims++;
    memset(claim, 0, offsetof(struct engine_claim, lease));
    claim->acquire_flags = (struct engine_acquire_flags){0};
    claim->state = CLAIM_REQUESTED;
    claim->lock_count = name ? 0 : (uint8_t)count;
    claim->lease = lease;
    claim->known_revision = locks->requests->newest;
    if (user) claim->hold = hold_reserve(locks, parts, user);
    if (name) name_store(&claim->name, *name);
    clist_append(name_bucket(locks, name ? name->hash : 0, lease), &claim->by_name);
    clist_append(&locks->new_claims, &claim->by_lease);
    locks->requests->owned++;
    claim->reserved_grants = (uint8_t)count;
    locks->claimed += count;
    locks->claims_of_several += name == NULL;
    return claim;
}

static bool options_are_sound(const struct engine_acquire_options *options) {
    bool elects = options->space == WIRE_SPACE_ELECTION;
    bool permit = !elects && options->mode == WIRE_MODE_PERMIT;
    if (!elects &&
        (options->space != WIRE_SPACE_LOCK || options->value_length || options->priority)) {
        return false;
    }
    return options->name_length >= 1 && options->name_length <= WIRE_NAME_MAX &&
           options->lease != 0 && options->mode < (elects ? (int)WIRE_POLICIES : (int)WIRE_MODES) &&
           permit == (options->permits != 0) && options->value_length <= WIRE_VALUE_MAX &&
           (options->wait_ms == WIRE_WAIT_FOREVER || options->wait_ms <= WIRE_WAIT_MS_MAX);
}

// The caller already holds it under this lease. The cluster is not asked.
OUT_OF_LINE static enum wire_status_code acquire_again(struct engine_locks *locks,
                                                       const struct engine_acquire_options *options,
                                                       struct engine_grant *grant,
                                                       engine_done_fn done, void *context) {
    // An exclusive lock may be acquired again as shared. No other change of mode is possible.
    bool fits = grant->mode == options->mode ||
                (options->space == WIRE_SPACE_LOCK && grant->mode == WIRE_MODE_EXCLUSIVE &&
                 options->mode == WIRE_MODE_SHARED);
    struct engine_result result = {
        .op = options->space == WIRE_SPACE_ELECTION ? WIRE_OP_CAMPAIGN : WIRE_OP_LOCK_ACQUIRE,
        .status = fits ? WIRE_OK : WIRE_MISMATCH,
        .lease = options->lease,
        .token = grant->token,
    };
    enum wire_status_code status = request_finish_later(locks->requests, &result, done, context);
    if (status != WIRE_OK || !fits) return status;
    grant->depth++;
    requests_count(locks->requests, ENGINE_COUNT_REENTRIES);
    return WIRE_OK;
}

static void request_claim(struct engine_locks *locks, struct engine_claim *claim,
                          const struct engine_acquire_options *options, uint64_t converts) {
    uint16_t op = options->space == WIRE_SPACE_ELECTION ? WIRE_OP_CAMPAIGN : WIRE_OP_LOCK_ACQUIRE;
    struct engine_call call = {
        .op = converts ? WIRE_OP_CONVERT_UP : op,
        .mode = options->mode,
        .count = options->permits,
        .name = options->name,
        .name_length = (uint8_t)options->name_length,
        .name_hash = claim->name.hash,
        .value = options->value,
        .value_length = options->value_length,
        .lease = options->lease,
        .priority = options->priority,
        .wait_ms = options->wait_ms,
    };
    if (claim->acquire_flags.bits != 0) call.acquire_flags = claim->acquire_flags.bits;
    if (converts) call.token = converts;
    claim->request = request_create(locks->requests, &call, false, on_answered, claim);
}

uint64_t claim_wait_left_ms(const struct engine_locks *locks, const struct engine_claim *claim) {
    if (claim->wait_ends_ns == NEVER) return WIRE_WAIT_FOREVER;
    if (claim->wait_ends_ns <= locks->requests->now_ns) return 0;
    return (claim->wait_ends_ns - locks->requests->now_ns + MS_NS - 1) / MS_NS;
}

void claim_request_late(struct engine_locks *locks, struct engine_claim *claim) {
    struct engine_acquire_options options = {
        .space = claim->name.space,
        .mode = claim->mode,
        .permits = claim->permits,
        .name = claim->name.text,
        .name_length = claim->name.length,
        .lease = claim->lease,
        .wait_ms = claim_late_wait_ms(locks, claim),
    };
    if (!keep_make_room(locks, 1u - claim->reserved_grants)) {
        requests_count(locks->requests, ENGINE_COUNT_LIMIT);
        claim_fail(locks, claim, ENGINE_LIMIT);
        return;
    }
    locks->claimed += 1u - claim->reserved_grants;
    claim->reserved_grants = 1;
    claim->state = CLAIM_REQUESTED;
    claim->known_revision = locks->requests->newest;
    request_claim(locks, claim, &options, claim->converts);
}

// Does a new acquire queue behind the lease's grant and its other claim? Both may be NULL.
static bool takes_turns(const struct engine_acquire_options *options,
                        const struct engine_grant *grant, const struct engine_claim *other) {
    if (other) return other->lock_count == 0 && (options->user || other->hold || other->was_local);
    return grant && (options->user || grant->acquire_flags.bits != 0 || grant->holds.first ||
                     grant->depth == 0);
}

// A shared hold listens so that later readers don't join it while a writer waits.
static struct engine_acquire_flags acquire_flags_of(const struct engine_acquire_options *options) {
    if (!options->user || options->space != WIRE_SPACE_LOCK) return (struct engine_acquire_flags){};
    if (options->keep_ns != 0)
        return (struct engine_acquire_flags){WIRE_ACQUIRE_LISTEN | WIRE_ACQUIRE_KEEP,
                                             options->keep_ns};
    bool listens = options->user->on_wanted || options->mode == WIRE_MODE_SHARED;
    return (struct engine_acquire_flags){listens ? WIRE_ACQUIRE_LISTEN : 0};
}

enum wire_status_code claim_start(struct engine_locks *locks,
                                  const struct engine_acquire_options *options, engine_done_fn done,
                                  void *context) {
    if (!options_are_sound(options)) return WIRE_BAD_REQUEST;
    bool kept = lease_remaining_ns(locks, locks->requests->now_ns, options->lease) > 0;
    if (!kept && lease_is_lost(locks, options->lease)) {
        struct engine_result lost = {
            .op = WIRE_OP_LOCK_ACQUIRE, .status = WIRE_LEASE_EXPIRED, .lease = options->lease};
        return request_finish_later(locks->requests, &lost, done, context);
    }
    const struct name_view name = name_view(options->space, options->name, options->name_length);

    if (!kept && options->user) return lease_status(locks, options->lease);
    struct engine_grant *grant = grant_find_view(locks, name, options->lease);
    if (grant && grant->depth == 0 && options->space == WIRE_SPACE_ELECTION) { // it is going back
        if (!keep_evict(locks, grant)) return ENGINE_LIMIT;
        grant = NULL;
    }
    const struct engine_claim *other = claim_for_view(locks, name, options->lease);
    bool local = takes_turns(options, grant, other);
    if (local && options->space == WIRE_SPACE_ELECTION) return WIRE_BUSY;
    if (!local && grant && kept) return acquire_again(locks, options, grant, done, context);
    if (!local && other) return WIRE_BUSY;
    struct engine_claim *claim =
        claim_new(locks, &name, local ? 0 : 1, options->lease, options->user);
    if (!claim) return ENGINE_LIMIT;
    claim->mode = options->mode;
    claim->permits = options->permits;
    claim->acquire_flags = acquire_flags_of(options);
    claim_set_caller(locks, claim, options->wait_ms, done, context);
    if (local)
        local_begin(locks, claim);
    else
        request_claim(locks, claim, options, 0);
    return WIRE_OK;
}

static bool claim_is_queued(const struct engine_claim *claim) {
    return claim->state == CLAIM_QUEUED || claim->state == CLAIM_POLLING ||
           claim->state == CLAIM_CANCELLING;
}

// Ends it with WIRE_CANCELLED, and leaves an orphan if the cluster may have it.
static void claim_cut_short(struct engine_locks *locks, struct engine_claim *claim) {
    struct engine_result end = {0};
    if (claim->state == CLAIM_REQUESTED && claim->request->attempts > 0) {
        end.session = claim->request->wire.session;
        end.sequence = claim->request->wire.sequence;
    }
    if (end.session != 0 || claim_is_queued(claim)) orphan_create(locks, claim, &end);
    claim_fail(locks, claim, WIRE_CANCELLED);
}

// An orphan would cost the hold its shared lock. So the conversion goes on without its caller.
static void leave_conversion(struct engine_locks *locks, struct engine_claim *claim) {
    engine_done_fn done = claim->done;
    void *context = claim->context;
    claim->done = NULL;
    claim->context = NULL;
    claim->has_no_caller = true;
    claim->cancelled = true;
    claim->begins_again = false;
    claim_wake_at(claim, locks->requests->now_ns);
    if (done)
        done(context, &(struct engine_result){.op = claim_op(claim), .status = WIRE_CANCELLED});
}

bool claim_give_up(struct engine_locks *locks, const void *context) {
    for (uint32_t i = 0; i < locks->requests->options.operations; i++) {
        struct engine_claim *claim = &locks->claims[i];
        if (claim->state == CLAIM_FREE || claim->context != context) continue;
        if (claim->converts && claim->state != CLAIM_LOCAL)
            leave_conversion(locks, claim);
        else
            claim_cut_short(locks, claim);
        return true;
    }
    return false;
}

// ---------------------------------------------------------------- events

bool claim_event(struct engine_locks *locks, const struct wire_event *event) {
    EACH(engine_claim, claim, hash_bucket(&locks->claims_by_id, event->claim), by_id) {
        if (!claim_is_queued(claim) || claim->id != event->claim) continue;
        if (claim->lease != event->lease || claim->session != event->session) continue;
        if (event->index > locks->requests->newest) locks->requests->newest = event->index;
        struct engine_result result = {
            .status = event->status,
            .session = event->session,
            .token = event->token,
            .blocking = event->status == WIRE_OK ? 0 : claim->blocking,
            .index = event->index,
        };
        if (result.status == WIRE_NOT_HOLDER) result.status = WIRE_FORCED; // as in grant_event()
        switch (result.status) {
        case WIRE_OK:
            claim_granted(locks, claim, &result);
            break;
        case WIRE_WAIT_TIMEOUT:
        case WIRE_CANCELLED:
        case WIRE_FORCED:
        case WIRE_PREEMPTED: // granted and then taken away; the first event was lost
        case WIRE_LEASE_EXPIRED:
        case WIRE_NO_LEASE:
            claim_refused(locks, claim, &result);
            break;
        default:
            requests_count(locks->requests, ENGINE_COUNT_DROP_STATUS);
        }
        return true;
    }
    return false;
}

void claim_leader_changed(struct engine_locks *locks) {
    for (uint32_t i = 0; i < locks->requests->options.operations; i++) {
        struct engine_claim *claim = &locks->claims[i];
        if (!claim_is_queued(claim)) continue;
        claim->poll_interval_ns = POLL_NS_FIRST; // an open poll may have the old leader's answer
        if (claim->state != CLAIM_QUEUED) continue;
        list_append(&locks->urgent_polls, &claim->held_poll);
        if (locks->requests->now_ns < claim->wait_ends_ns)
            poll_urgently_at(claim, last_poll_ns(claim));
    }
    locks->poll_round_ns = locks->requests->now_ns;
    requests_wake_at(locks->requests, locks->requests->now_ns);
}

// Most claims end before anybody asks for those of a lease, so they are sorted into the table only
// then.
static const struct clist *lease_bucket(struct engine_locks *locks, uint64_t lease) {
    CLIST_EACH(engine_claim, claim, &locks->new_claims, by_lease) {
        clist_move(clist_bucket(&locks->claims_by_lease, clist_hash(claim->lease)),
                   &claim->by_lease);
    }
    return clist_bucket(&locks->claims_by_lease, clist_hash(lease));
}

bool claim_any_has_lease(struct engine_locks *locks, uint64_t lease) {
    const struct clist *bucket = lease_bucket(locks, lease);
    CLIST_EACH(engine_claim, claim, bucket, by_lease) {
        if (claim->lease == lease) return true;
    }
    return false;
}

void claim_lease_closing(struct engine_locks *locks, uint64_t lease) {
    const struct clist *bucket = lease_bucket(locks, lease);
    CLIST_EACH(engine_claim, claim, bucket, by_lease) {
        if (claim->lease == lease) claim->lease_closing = true;
    }
}

void claim_fail_lease(struct engine_locks *locks, uint64_t lease, enum wire_status_code status) {
    const struct clist *bucket = lease_bucket(locks, lease);
    struct clist *failing = &locks->failing_claims; // the callbacks may change the bucket
    CLIST_EACH(engine_claim, claim, bucket, by_lease) {
        if (claim->lease == lease) clist_move(failing, &claim->by_lease);
    }
    while (!clist_is_empty(failing))
        claim_fail(locks, CLIST_OBJECT(failing->next, engine_claim, by_lease), status);
}

void claim_close_all(struct engine_locks *locks) {
    for (uint32_t i = 0; i < locks->requests->options.operations; i++) {
        if (locks->claims[i].state != CLAIM_FREE)
            claim_fail(locks, &locks->claims[i], ENGINE_CLOSED);
    }
}

// In a child after fork(): the parent goes on waiting. Here, the next tick reports WIRE_UNKNOWN.
void claim_abandon_all(struct engine_locks *locks) {
    for (uint32_t i = 0; i < locks->requests->options.operations; i++) {
        struct engine_claim *claim = &locks->claims[i];
        if (claim->state == CLAIM_FREE) continue;
        if (claim->request) request_cancel(locks->requests, claim->request);
        claim->request = NULL;
        claim->state = CLAIM_ABANDONED;
        list_remove(&claim->held_poll);
        clist_move(&locks->new_claims, &claim->by_lease); // it may have been failing
        claim_wake_at(claim, locks->requests->now_ns);
    }
}

// ---------------------------------------------------------------- time

// Can the cancellation begin? While a request is unanswered, the cluster's id of the claim is not
// known.
static bool can_cancel(const struct engine_claim *claim) {
    if (!claim->cancelled || claim->state == CLAIM_CANCELLING) return false;
    return claim->state != CLAIM_REQUESTED || claim->request->attempts == 0;
}

static void cancel_claim(struct engine_locks *locks, struct engine_claim *claim) {
    if (!claim_is_queued(claim)) {
        claim_fail(locks, claim, WIRE_CANCELLED);
        return;
    }
    send_about_claim(locks, claim, WIRE_OP_CANCEL, on_cancelled);
    claim->state = CLAIM_CANCELLING;
    claim_wake_at(claim, claim->deadline_ns);
}

void claim_tick(struct engine_locks *locks, struct timer *timer) {
    struct engine_claim *claim = OBJECT_OF(timer, engine_claim, timer);
    if (claim->state == CLAIM_ABANDONED) {
        claim_fail(locks, claim, WIRE_UNKNOWN);
    } else if (claim->ends_hold) {
        claim_cut_short(locks, claim);
    } else if (can_cancel(claim)) {
        cancel_claim(locks, claim);
    } else if (claim->state == CLAIM_LOCAL) {
        local_tick(locks, claim);
    } else if (claim_is_queued(claim) && claim_is_due(claim, claim->deadline_ns)) {
        time_out_queued_claim(locks, claim);
    } else if (claim->state == CLAIM_QUEUED && claim_is_due(claim, claim->poll_ns)) {
        poll_or_hold(locks, claim);
    }
}
