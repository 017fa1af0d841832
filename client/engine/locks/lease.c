// Leases that the engine renews, at a third of the TTL. It considers a lease lost before the
// cluster can end it.
//
// The cluster counts the TTL from the time when it accepted a renewal. This is never earlier than
// the time when the engine first sent that renewal. So the engine counts from its own time, allows
// for clocks that differ by 1 part in 1000, and subtracts a margin in which the caller can still
// stop its work:
//
//     deadline = first send of the last confirmed renewal + TTL * (1 - 1/1000) - margin
//
// If a renewal gets no reply within a sixth of the TTL, the engine sends a new one instead: its
// reply moves the deadline further than a late reply to the old one would.
//
// A lost lease frees its slot at once, but the engine remembers its id. The cluster may still know
// the lease for a moment, and nothing may be acquired under it then. The caller can close or forget
// such a lease as if the engine still renewed it. The engine drops the oldest ids first. By then
// the cluster has ended these leases too, unless a copy of this process renews them.
//
// A lease that was lost because a copy of this process has it too still belongs to that copy. So
// closing it revokes nothing, and releasing its grants sends nothing. It stays lost after it is
// closed, because the cluster would answer an acquire under it with a grant of that copy.
#include "private.h"

struct engine_lease *lease_find_lease(const struct engine_locks *locks, uint64_t id) {
    CLIST_EACH(engine_lease, lease, clist_bucket(&locks->leases_by_id, clist_hash(id)), by_id) {
        if (lease->id == id) return lease;
    }
    return NULL;
}

static void set_id(struct engine_locks *locks, struct engine_lease *lease, uint64_t id) {
    lease->id = id;
    if (id != 0) clist_append(clist_bucket(&locks->leases_by_id, clist_hash(id)), &lease->by_id);
}

static void wake_at(struct engine_lease *lease, uint64_t time_ns) {
    timer_wake_at(&lease->locks->lease_timers, &lease->timer, time_ns);
}

// The slot of this id among the lost ones; LEASE_LOST_MAX(engine): it is not there.
static uint32_t find_lost(const struct engine_locks *locks, uint64_t id) {
    uint32_t i = 0;
    while (i < locks->lost_used && locks->lost[i].id != id) i++;
    return id != 0 && i < locks->lost_used ? i : LEASE_LOST_MAX(locks);
}

static void remember_lost(struct engine_locks *locks, const struct engine_lease *lease) {
    locks->lost[locks->lost_next] = (struct lost_lease){lease->id, lease->process_copied};
    locks->lost_next = (locks->lost_next + 1) % LEASE_LOST_MAX(locks);
    if (locks->lost_used < LEASE_LOST_MAX(locks)) locks->lost_used++;
}

// False: it was not remembered.
static bool forget_lost(struct engine_locks *locks, uint64_t id) {
    uint32_t slot = find_lost(locks, id);
    if (slot == LEASE_LOST_MAX(locks)) return false;
    locks->lost[slot].id = 0;
    return true;
}

static uint64_t margin_ns(const struct engine_lease *lease) {
    if (lease->margin_ms) return lease->margin_ms * MS_NS;
    uint64_t ns = MS_NS + lease->ttl_ms * MS_NS / 20;
    return ns < 1000 * MS_NS ? ns : 1000 * MS_NS;
}

static bool margin_is_sound(uint64_t ttl_ms, uint64_t margin_ms) {
    return margin_ms <= ttl_ms / 2;
}

static void note_lease(const struct engine_lease *lease, uint64_t id) {
    const struct engine_options *options = &lease->locks->requests->options;
    if (options->note_lease && !lease->adopted)
        options->note_lease(options->context, (uint32_t)(lease - lease->locks->leases), id,
                            lease->deadline_ns);
}

uint64_t lease_period_ns(const struct engine_lease *lease) {
    return min_u64(lease->ttl_ms * MS_NS / 3, lease->listens ? LISTEN_NS : NEVER);
}

bool lease_move_deadline(struct engine_lease *lease, uint64_t first_sent_ns) {
    assert(lease->state == LEASE_OPEN && !lease->process_copied);
    assert(first_sent_ns <= lease->locks->requests->now_ns);
    uint64_t ttl_ns = lease->ttl_ms * MS_NS;
    uint64_t deadline_ns =
        first_sent_ns + ttl_ns - ttl_ns / ENGINE_DRIFT_DIVISOR - margin_ns(lease);
    if (deadline_ns <= lease->deadline_ns || lease->is_given_up || lease->ended != WIRE_OK)
        return false;
    lease->deadline_ns = deadline_ns;
    note_lease(lease, lease->id);
    return true;
}

static void extend_deadline(struct engine_lease *lease, uint64_t first_sent_ns) {
    if (lease_move_deadline(lease, first_sent_ns))
        lease->renew_ns = first_sent_ns + lease_period_ns(lease);
    wake_at(lease, lease->renew_ns); // the margin is so small that this is before the deadline
}

static void free_lease(struct engine_locks *locks, struct engine_lease *lease) {
    assert(lease->state != LEASE_FREE);
    if (lease->renewal) request_cancel(locks->requests, lease->renewal);
    lease->state = LEASE_FREE;
    note_lease(lease, 0);
    timer_stop(&locks->lease_timers, &lease->timer);
    clist_remove(&lease->by_id);
    list_append(&locks->free_leases, &lease->free);
}

static void drop_grants(struct engine_locks *locks, const struct engine_lease *lease,
                        enum wire_status_code reason) {
    if (lease->process_copied)
        grant_inherit_lease(locks, lease->id);
    else
        grant_drop_lease(locks, lease->id, reason);
}

static void tell_lost(const struct engine_lease *lease, enum wire_status_code reason) {
    const struct engine_options *options = &lease->locks->requests->options;
    if (lease->lost && options->tell_lost)
        options->tell_lost(options->context, lease->lost, lease->lost_context, lease->id, reason);
    else if (lease->lost)
        lease->lost(lease->lost_context, lease->id, (enum conclave_status)reason);
}

static void lose_lease(struct engine_locks *locks, struct engine_lease *lease,
                       enum wire_status_code reason) {
    assert(lease->state == LEASE_OPEN); // each loss is reported once
    struct engine_lease lost = *lease;
    free_lease(locks, lease);
    remember_lost(locks, &lost);
    requests_count(locks->requests, ENGINE_COUNT_LEASES_LOST);
    drop_grants(locks, &lost, reason);
    tell_lost(&lost, reason);
    hold_tell(locks);
    claim_fail_lease(locks, lost.id, WIRE_LEASE_EXPIRED);
}

// The interrupted tick may still use a lease and its grants, so these stay until the next one. A
// reply that waits behind the callback must not revive such a lease.
void lease_tell_losses(struct engine_locks *locks, bool closes) {
    struct engine_lease *end = locks->leases + locks->requests->options.leases;
    for (struct engine_lease *lease = locks->leases; lease < end; lease++) {
        if (lease->state == LEASE_OPEN)
            lease->is_given_up = lease->deadline_ns <= locks->requests->now_ns;
    }
    hold_note_losses(locks, closes);
    for (struct engine_lease *lease = locks->leases; lease < end; lease++) {
        if (lease->state != LEASE_OPEN || !(lease->is_given_up || closes)) continue;
        const struct engine_lease lost = *lease;
        lease->lost = NULL;
        tell_lost(&lost, lost.is_given_up ? lease_overdue_reason(&lost) : ENGINE_CLOSED);
    }
    hold_tell_losses(locks);
}

bool lease_ended(struct engine_locks *locks, uint64_t id, enum wire_status_code reason) {
    struct engine_lease *lease = lease_find_lease(locks, id);
    if (!lease || lease->state != LEASE_OPEN) return false;
    lose_lease(locks, lease, reason);
    return true;
}

OUT_OF_LINE bool lease_is_lost(const struct engine_locks *locks, uint64_t id) {
    const struct engine_lease *lease = lease_find_lease(locks, id);
    return lease ? lease->process_copied : find_lost(locks, id) != LEASE_LOST_MAX(locks);
}

OUT_OF_LINE bool lease_is_overdue(const struct engine_locks *locks, uint64_t id) {
    const struct engine_lease *lease = lease_find_lease(locks, id);
    return lease && lease->state == LEASE_OPEN && lease->deadline_ns <= locks->requests->now_ns;
}

OUT_OF_LINE bool lease_is_copied(const struct engine_locks *locks, uint64_t id) {
    const struct engine_lease *lease = lease_find_lease(locks, id);
    if (lease) return lease->process_copied;
    uint32_t slot = find_lost(locks, id);
    return slot != LEASE_LOST_MAX(locks) && locks->lost[slot].process_copied;
}

OUT_OF_LINE enum wire_status_code lease_status(const struct engine_locks *locks, uint64_t id) {
    if (lease_remaining_ns(locks, locks->requests->now_ns, id) > 0) return WIRE_OK;
    return lease_is_overdue(locks, id) || lease_is_lost(locks, id) ? WIRE_LEASE_EXPIRED
                                                                   : WIRE_BAD_REQUEST;
}

static void renew_by(struct engine_lease *lease, uint64_t time_ns) {
    lease->renew_ns = min_u64(lease->renew_ns, time_ns);
    wake_at(lease, lease->renew_ns);
}

void lease_listen(struct engine_locks *locks, uint64_t id) {
    struct engine_lease *lease = lease_find_lease(locks, id);
    if (!lease || lease->listens) return;
    lease->listens = true;
    renew_by(lease, locks->requests->now_ns + LISTEN_NS);
}

// A leader learns from a renewal where to send notices.
void lease_leader_changed(struct engine_locks *locks) {
    for (uint32_t i = 0; i < locks->requests->options.leases; i++) {
        struct engine_lease *lease = &locks->leases[i];
        if (lease->state == LEASE_OPEN) renew_by(lease, locks->requests->now_ns);
    }
}

void lease_check_grants_later(struct engine_locks *locks, uint64_t id) {
    struct engine_lease *lease = lease_find_lease(locks, id);
    if (lease) lease->unchecked = true;
}

void lease_note_taken(struct engine_locks *locks, uint64_t id, uint64_t index) {
    struct engine_lease *lease = lease_find_lease(locks, id);
    if (lease && index > lease->taken_index) lease->taken_index = index;
    if (lease && index > locks->taken_index) locks->taken_index = index;
}

bool lease_grant_is_suspect(const struct engine_locks *locks, uint64_t id, uint64_t token) {
    const struct engine_lease *lease =
        token < locks->taken_index ? lease_find_lease(locks, id) : NULL;
    return lease && token < lease->taken_index;
}

// ---------------------------------------------------------------- renewing

// The reply to a keepalive contains the cluster's count of grants that it took from this lease, and
// of those that another session released. That may also be a session of this engine.
static void compare_taken(struct engine_locks *locks, struct engine_lease *lease,
                          const struct engine_result *keepalive) {
    if (lease->unchecked) grant_suspect_lease(locks, lease->id);
    lease->unchecked = false;
    if (lease->listens) wanted_compare(locks, lease->id, (uint32_t)(keepalive->taken >> 32));
    uint32_t taken = (uint32_t)keepalive->taken;
    if (taken <= lease->taken && keepalive->detail == lease->released) return;
    if (taken > lease->taken) lease->taken = taken; // else: a late reply
    lease->released = keepalive->detail;
    lease_note_taken(locks, lease->id, keepalive->index);
    grant_suspect_lease(locks, lease->id);
}

static void on_renewed(void *context, const struct engine_result *result) {
    struct engine_lease *lease = context;
    struct engine_locks *locks = lease->locks;
    lease->renewal = NULL;
    if (result->status == WIRE_OK) {
        extend_deadline(lease, result->first_sent_ns);
        compare_taken(locks, lease, result);
        return;
    }
    if (result->status == ENGINE_CLOSED) return;
    requests_count(locks->requests, ENGINE_COUNT_KEEPALIVES_FAILED);
    if (result->status == WIRE_NO_LEASE || result->status == WIRE_LEASE_EXPIRED) {
        lose_lease(locks, lease, result->status);
        return;
    }
    // A hundredth of the TTL would flood the cluster, a tenth would waste time.
    uint64_t pause_ns = lease->ttl_ms * MS_NS / 20;
    lease->renew_ns =
        locks->requests->now_ns +
        requests_jitter(locks->requests, pause_ns < 500 * MS_NS ? pause_ns : 500 * MS_NS);
    wake_at(lease, lease->renew_ns);
}

struct engine_call lease_renewal_call(struct engine_locks *locks, struct engine_lease *lease) {
    uint64_t answer_timeout_ns = lease->ttl_ms * MS_NS / 6;
    if (answer_timeout_ns > locks->requests->options.timeout_ns)
        answer_timeout_ns = locks->requests->options.timeout_ns;
    lease->listens = lease->listens && grant_any_has_acquire_flags(locks, lease->id);
    return (struct engine_call){
        .op = WIRE_OP_LEASE_KEEPALIVE,
        .acquire_flags = lease->listens ? WIRE_ACQUIRE_LISTEN : 0,
        .urgent = true,
        .lease = lease->id,
        .timeout_ns = answer_timeout_ns,
    };
}

static void renew_lease(struct engine_locks *locks, struct engine_lease *lease) {
    assert(lease->state == LEASE_OPEN && !lease->renewal);
    const struct engine_call call = lease_renewal_call(locks, lease);
    lease->renewal = request_create(locks->requests, &call, false, on_renewed, lease);
    requests_count(locks->requests, ENGINE_COUNT_KEEPALIVES);
}

// A program that waits for a lock can give no liveness signal. So the limit begins again with a
// lease's first grant. Later grants don't count: other threads would hide one that is stuck.
static bool watchdog_withholds(struct engine_locks *locks, const struct engine_lease *lease) {
    const struct engine_requests *requests = locks->requests;
    if (!requests->options.read_watchdog) return false;
    struct engine_watchdog watchdog = requests->options.read_watchdog(requests->options.context);
    if (watchdog.limit_ns == 0 || requests->now_ns < watchdog.alive_ns + watchdog.limit_ns)
        return false;
    uint64_t since_ns = grant_oldest_in_use_ns(locks, lease->id);
    if (since_ns == NEVER && !claim_any_has_lease(locks, lease->id)) since_ns = lease->opened_ns;
    return requests->now_ns >= time_add(since_ns, watchdog.limit_ns);
}

// Nothing wakes the engine for a liveness signal, so it looks more often as the deadline comes
// near.
uint64_t lease_withheld_ns(struct engine_locks *locks, const struct engine_lease *lease) {
    if (!watchdog_withholds(locks, lease)) return 0;
    requests_count(locks->requests, ENGINE_COUNT_RENEWALS_WITHHELD);
    return MS_NS + min_u64((lease->deadline_ns - locks->requests->now_ns) / 4, SECOND_NS);
}

void lease_tick(struct engine_locks *locks, struct timer *timer) {
    struct engine_lease *lease = OBJECT_OF(timer, engine_lease, timer);
    struct timers *timers = &locks->lease_timers;
    if (timer_is_due(timers, timer, lease->deadline_ns, locks->requests->now_ns)) {
        lose_lease(locks, lease, lease_overdue_reason(lease));
    } else if (!lease->renewal &&
               timer_is_due(timers, timer, lease->renew_ns, locks->requests->now_ns)) {
        uint64_t withheld_ns = lease_withheld_ns(locks, lease);
        if (withheld_ns == 0) {
            renew_lease(locks, lease);
            return;
        }
        lease->renew_ns = locks->requests->now_ns + withheld_ns;
        wake_at(lease, lease->renew_ns);
    }
}

// ---------------------------------------------------------------- opening and closing

static void note_opened(const struct engine_locks *locks, const struct engine_lease *lease) {
    const struct engine_options *options = &locks->requests->options;
    if (options->note_opened)
        options->note_opened(options->context, lease->renew_ns,
                             lease->deadline_ns - lease->renew_ns, locks->lease_timers.count == 1);
}

static void lease_on_opened(void *context, const struct engine_result *answer) {
    struct engine_lease *lease = context;
    struct engine_locks *locks = lease->locks;
    struct engine_result result = *answer;
    engine_done_fn done = lease->done;
    void *done_context = lease->context;
    lease->renewal = NULL;
    if (result.status == WIRE_OK) {
        if (result.op == WIRE_OP_LEASE_GRANT) set_id(locks, lease, result.new_lease);
        lease->ttl_ms = result.ttl_ms;
        result.lease = lease->id;
        if (lease->id == 0 || !margin_is_sound(lease->ttl_ms, lease->margin_ms)) {
            result.status = WIRE_BAD_REQUEST;
        }
    }
    if (result.status != WIRE_OK) {
        free_lease(locks, lease);
    } else {
        lease->state = LEASE_OPEN;
        lease->opened_ns = locks->requests->now_ns;
        extend_deadline(lease, result.first_sent_ns);
        if (result.op == WIRE_OP_LEASE_KEEPALIVE) compare_taken(locks, lease, &result);
        if (lease->deadline_ns <=
            locks->requests->now_ns) { // the reply took as long as the lease lasts
            result.status = WIRE_LEASE_EXPIRED;
            free_lease(locks, lease);
        }
    }
    if (result.status == WIRE_OK) note_opened(locks, lease);
    if (done) done(done_context, &result);
}

static bool lease_options_are_sound(const struct engine_locks *locks,
                                    const struct engine_lease_options *options) {
    if (options->lease == 0 &&
        (options->ttl_ms < WIRE_TTL_MS_MIN || options->ttl_ms > WIRE_TTL_MS_MAX ||
         !margin_is_sound(options->ttl_ms, options->margin_ms)))
        return false;
    return options->margin_ms <= WIRE_TTL_MS_MAX && options->delay_ms <= WIRE_DELAY_MS_MAX &&
           !lease_find_lease(locks, options->lease) && !lease_is_lost(locks, options->lease);
}

enum wire_status_code lease_keep(struct engine_locks *locks,
                                 const struct engine_lease_options *options, engine_done_fn done,
                                 void *context) {
    if (!lease_options_are_sound(locks, options)) return WIRE_BAD_REQUEST;
    struct engine_lease *lease = OBJECT_OF(locks->free_leases.last, engine_lease, free);
    bool grant = options->lease == 0;
    struct engine_call call = {
        .op = grant ? WIRE_OP_LEASE_GRANT : WIRE_OP_LEASE_KEEPALIVE,
        .urgent = true,
        .lease = options->lease,
        .delay_ms = grant ? options->delay_ms : 0,
        .ttl_ms = grant ? options->ttl_ms : 0,
        .value = options->note,
        .value_length = options->note_length,
    };
    struct engine_request *request =
        lease ? request_create(locks->requests, &call, true, lease_on_opened, lease) : NULL;
    if (!request) return ENGINE_LIMIT;
    list_remove(&lease->free);
    *lease = (struct engine_lease){
        .state = LEASE_OPENING,
        .ttl_ms = options->ttl_ms,
        .margin_ms = options->margin_ms,
        .delay_ms = (uint32_t)options->delay_ms,
        .adopted = !grant,
        .renewal = request,
        .lost = options->lost,
        .lost_context = options->lost_context,
        .done = done,
        .context = context,
        .locks = locks,
    };
    set_id(locks, lease, options->lease);
    return WIRE_OK;
}

void lease_give_up(struct engine_locks *locks, const void *context) {
    for (uint32_t i = 0; i < locks->requests->options.leases; i++) {
        struct engine_lease *lease = &locks->leases[i];
        if (lease->state == LEASE_OPENING && lease->context == context)
            request_fail(locks->requests, lease->renewal, WIRE_CANCELLED);
    }
}

bool lease_forget(struct engine_locks *locks, uint64_t id) {
    if (forget_lost(locks, id)) return true;
    struct engine_lease *lease = lease_find_lease(locks, id);
    if (!lease || lease->state == LEASE_OPENING) return false;
    if (lease_is_overdue(locks, id)) drop_grants(locks, lease, WIRE_UNKNOWN);
    free_lease(locks, lease);
    grant_leave_lease(locks, id);
    return true;
}

// A lock that was released is not closed for the lock-delay. So those that are only kept go back
// first.
static enum wire_status_code revoke_lease(struct engine_locks *locks, uint64_t id, bool delays,
                                          engine_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_REVOKE, .urgent = true, .lease = id};
    struct engine_request *request = request_create(locks->requests, &call, true, done, context);
    if (!request) return ENGINE_LIMIT;
    struct engine_request *last_release = delays ? grant_evict_unused(locks, id) : NULL;
    if (last_release) request_follow(request, last_release);
    return WIRE_OK;
}

enum wire_status_code lease_close(struct engine_locks *locks, uint64_t id, engine_done_fn done,
                                  void *context) {
    struct engine_lease *lease = lease_find_lease(locks, id);
    bool is_open = lease && lease->state == LEASE_OPEN;
    if (!is_open && !lease_is_lost(locks, id)) return WIRE_BAD_REQUEST;
    bool copied = lease_is_copied(locks, id);
    struct engine_result unsent = {.op = WIRE_OP_LEASE_REVOKE, .lease = id};
    enum wire_status_code status =
        copied ? request_finish_later(locks->requests, &unsent, done, context)
               : revoke_lease(locks, id, is_open && lease->delay_ms > 0, done, context);
    if (status != WIRE_OK) return status;
    claim_lease_closing(locks, id);
    if (!copied) {
        grant_drop_lease(locks, id, WIRE_NO_LEASE);
        (void)lease_forget(locks, id);
    } else if (is_open) {
        lease->lost = NULL; // the next tick loses it without a callback
    }
    return WIRE_OK;
}

uint64_t lease_remaining_ns(const struct engine_locks *locks, uint64_t now_ns, uint64_t id) {
    const struct engine_lease *lease = lease_find_lease(locks, id);
    if (!lease || lease->state != LEASE_OPEN || lease->deadline_ns <= now_ns) return 0;
    return lease->deadline_ns - now_ns;
}

void lease_close_all(struct engine_locks *locks) {
    for (uint32_t i = 0; i < locks->requests->options.leases; i++) {
        struct engine_lease *lease = &locks->leases[i];
        if (lease->state == LEASE_OPEN) free_lease(locks, lease);
    }
}

void lease_expire_all(struct engine_locks *locks) {
    for (uint32_t i = 0; i < locks->requests->options.leases; i++) {
        struct engine_lease *lease = &locks->leases[i];
        if (lease->state != LEASE_OPEN) continue;
        if (lease->renewal)
            request_cancel(locks->requests, lease->renewal); // its reply must not revive it
        lease->renewal = NULL;
        lease->process_copied = locks->has_copies = true;
        lease->deadline_ns = 0;
        wake_at(lease, locks->requests->now_ns);
    }
}
