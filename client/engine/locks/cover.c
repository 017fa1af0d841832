// What can't wait while nobody drives the engine, because its caller works or a callback blocks.
// The *deputy*, a second engine with a socket of its own, then
//
//   - renews the leases,
//   - asks for suspect grants, so that a forced release is noticed, and
//   - returns unused grants that are closed or wanted, and releases those of orphans, so that
//     renewed leases block nobody.
//
// A tick may be in the middle of a callback, so nothing here frees a lease or a grant. It only
// moves deadlines and marks losses. The engine keeps its own timers and counts, so when it is
// driven again, it renews at once and finds out the same. That renewal also tells the leader where
// to send notices.
#include "private.h"

#define COVER_RETRY_NS  (10 * MS_NS)  // if the deputy has no room, or does not exist
#define COVER_ORPHAN_NS (250 * MS_NS) // between two searches for one orphan
#define COVER_OPEN_MAX  64u // with more open operations, the deputy keeps its room for renewals

// ---------------------------------------------------------------- leases

// See compare_taken() in lease.c. The upper half of `taken` is a checksum of the wanted grants.
static void cover_compare_counts(struct engine_locks *locks, struct engine_lease *lease,
                                 const struct engine_result *keepalive) {
    uint32_t taken = (uint32_t)keepalive->taken;
    uint64_t counts = (uint64_t)taken << 16 | keepalive->detail;
    bool are_known = taken <= lease->taken && keepalive->detail == lease->released;
    if (!are_known && counts != lease->covered_counts) grant_suspect_lease(locks, lease->id);
    lease->covered_counts = counts;
    if (keepalive->taken >> 32 == 0) return;
    EACH(engine_grant, grant, &locks->kept.unused, unused) {
        if (grant->lease == lease->id && grant->state == GRANT_OPEN) grant_suspect(locks, grant);
    }
}

// An overdue lease stays lost, because the caller may have seen that.
static void cover_on_renewed(void *context, const struct engine_result *result) {
    struct engine_locks *locks = context;
    requests_advance(locks->requests, result->first_sent_ns); // the deputy's clock may be ahead
    if (lease_remaining_ns(locks, locks->requests->now_ns, result->lease) == 0) return;
    struct engine_lease *lease = lease_find_lease(locks, result->lease);
    if (result->status == WIRE_OK) {
        (void)lease_move_deadline(lease, result->first_sent_ns);
        lease->cover_ns = result->first_sent_ns + lease_period_ns(lease);
        cover_compare_counts(locks, lease, result);
        return;
    }
    requests_count(locks->requests, ENGINE_COUNT_STANDBY_FAILURES);
    if (result->status != WIRE_NO_LEASE && result->status != WIRE_LEASE_EXPIRED) return;
    lease->ended = result->status;
    lease->deadline_ns = 0;
    timer_wake_at(&locks->lease_timers, &lease->timer, locks->requests->now_ns);
}

// Returns the time until the next try.
static uint64_t cover_renew(struct engine_locks *locks, struct engine_requests *deputy,
                            struct engine_lease *lease) {
    uint64_t withheld_ns = lease_withheld_ns(locks, lease);
    if (withheld_ns != 0) return withheld_ns;
    const struct engine_call call = lease_renewal_call(locks, lease);
    if (!deputy || !request_create(deputy, &call, true, cover_on_renewed, locks))
        return min_u64(COVER_RETRY_NS, call.timeout_ns);
    requests_count(locks->requests, ENGINE_COUNT_STANDBY_RENEWALS);
    return call.timeout_ns;
}

static void cover_notice_clone(struct engine_locks *locks, const struct engine_requests *deputy) {
    if (deputy->counters[ENGINE_COUNT_SESSIONS_SHARED] == locks->covered_copies) return;
    locks->covered_copies = deputy->counters[ENGINE_COUNT_SESSIONS_SHARED];
    lease_expire_all(locks);
}

static uint64_t cover_due_ns(const struct engine_lease *lease) {
    return max_u64(lease->renew_ns, lease->cover_ns);
}

// ---------------------------------------------------------------- grants

static void cover_on_checked(void *context, const struct engine_result *result) {
    struct engine_locks *locks = context;
    const struct grant_reference asked = locks->covered;
    struct engine_grant *grant = asked.grant;
    locks->covered.grant = NULL;
    if (!grant_is_there(asked) || reply_refuses_client(result->status, result->detail)) return;
    switch (result->status) {
    case WIRE_OK:
        if (result->detail != 0 && grant->depth == 0) keep_give_back(locks, grant);
        return;
    case ENGINE_TIMEOUT:
        grant_suspect(locks, grant);
        return;
    case ENGINE_CLOSED:
    case WIRE_UNKNOWN: // in a child process
    case WIRE_NO_LEASE:
    case WIRE_LEASE_EXPIRED: // the next renewal hears that too
        return;
    default:
        if (grant->upgrade) return;
        bool says_why = result->status == WIRE_FORCED || result->status == WIRE_PREEMPTED;
        hold_note_taken(grant,
                        says_why ? result->status : grant_taken_reason(&grant->name, grant->mode));
        keep_give_back(locks, grant);
    }
}

// One at a time is enough, because grants are rarely suspect.
static void cover_check(struct engine_locks *locks, struct engine_requests *deputy) {
    struct engine_grant *grant = OBJECT_OF(locks->suspects.first, engine_grant, suspect);
    if (!grant || locks->covered.grant) return;
    struct engine_call call = grant_call(grant, WIRE_OP_CLAIM);
    call.claim = grant->claim;
    if (!request_create(deputy, &call, true, cover_on_checked, locks)) return;
    locks->covered = grant_refer(grant);
    list_remove(&grant->suspect);
    lease_check_grants_later(locks, grant->lease);
}

// The grant stays until the engine has returned it too, so no new acquire can overtake a release.
static void cover_return(struct engine_locks *locks, struct engine_requests *deputy,
                         struct engine_grant *grant) {
    if (grant->state != GRANT_CLOSED || grant->covered == grant->generation + 1 ||
        lease_remaining_ns(locks, locks->requests->now_ns, grant->lease) == 0)
        return;
    const struct engine_call call = grant_call(grant, WIRE_OP_RELEASE);
    if (request_create(deputy, &call, true, NULL, NULL)) grant->covered = grant->generation + 1;
}

// The engine's own return may have been lost, and nobody repeats it.
static void cover_returns(struct engine_locks *locks, struct engine_requests *deputy) {
    EACH(engine_grant, grant, &locks->kept.unused, unused) cover_return(locks, deputy, grant);
    EACH(engine_grant, grant, &locks->kept.due, unused) cover_return(locks, deputy, grant);
    for (uint32_t i = 0; locks->kept.returning > 0 && i < locks->requests->options.locks; i++)
        if (locks->grants[i].returning) cover_return(locks, deputy, &locks->grants[i]);
}

// ---------------------------------------------------------------- orphans
//
// The orphan stays until the engine has settled it, and keeps new acquires of its names out. So the
// deputy needs no fence: it searches the holders again and again, and releases by token. A search
// reads one page at a time. If the orphan moves to an earlier page, the next search finds it.

// The lock that the search has reached. Returns where the next one begins in `wanted`; 0: nowhere.
static uint32_t cover_searched_name(const struct engine_orphan *orphan, struct engine_name *name) {
    struct wanted_lock lock = {.name = orphan->name};
    uint32_t next = orphan->cover_bytes;
    if (orphan->wanted) (void)wanted_next(orphan->wanted, orphan->wanted_length, &next, &lock);
    *name = lock.name;
    return next < orphan->wanted_length ? next : 0;
}

static struct engine_call cover_call(const struct engine_orphan *orphan, uint16_t op,
                                     const struct engine_name *name) {
    return (struct engine_call){.op = op,
                                .mode = name->space,
                                .name = name->text,
                                .name_length = name->length,
                                .timeout_ns = orphan->locks->requests->options.timeout_ns};
}

// Holders are listed by falling tokens, so the orphan is not behind one from before its request.
static bool cover_needs_next_page(const struct engine_orphan *orphan,
                                  const struct engine_result *page) {
    struct wire_claim last;
    size_t count = page->value_length / sizeof last;
    if (count == 0 || orphan->cover_skip + count >= page->total) return false;
    memcpy(&last, (const uint8_t *)page->value + (count - 1) * sizeof last, sizeof last);
    return last.token > orphan->before;
}

static void cover_ask_holders(struct engine_orphan *orphan);

static void cover_on_holders(void *context, const struct engine_result *page) {
    struct engine_orphan *orphan = context;
    struct engine_locks *locks = orphan->locks;
    if (orphan->link.list != &locks->orphans) return; // the engine has settled it meanwhile
    struct engine_name name;
    uint32_t next = cover_searched_name(orphan, &name);
    if (!name_is(&name, name_view(page->mode, page->name, page->name_length))) return;
    orphan->cover_ns = locks->requests->now_ns + COVER_ORPHAN_NS;
    if (page->status != WIRE_OK) return;
    struct engine_call release = cover_call(orphan, WIRE_OP_RELEASE, &name);
    release.lease = orphan->lease;
    release.token = orphan_find_token(orphan, page);
    if (release.token == 0 && cover_needs_next_page(orphan, page)) {
        orphan->cover_skip += page->value_length / (uint32_t)sizeof(struct wire_claim);
    } else {
        orphan->cover_skip = 0;
        orphan->cover_bytes = next;
    }
    if (release.token != 0) (void)request_create(locks->deputy, &release, true, NULL, NULL);
    if (orphan->cover_skip != 0 || orphan->cover_bytes != 0) cover_ask_holders(orphan);
}

static void cover_ask_holders(struct engine_orphan *orphan) {
    struct engine_locks *locks = orphan->locks;
    struct engine_name name;
    (void)cover_searched_name(orphan, &name);
    struct engine_call call = cover_call(orphan, WIRE_OP_HOLDERS, &name);
    call.skip = orphan->cover_skip;
    if (request_create(locks->deputy, &call, true, cover_on_holders, orphan))
        orphan->cover_ns = time_add(locks->requests->now_ns, call.timeout_ns);
}

static void cover_orphans(struct engine_locks *locks, struct engine_requests *deputy) {
    uint64_t now_ns = locks->requests->now_ns;
    locks->deputy = deputy;
    EACH(engine_orphan, orphan, &locks->orphans, link) {
        if (deputy->owned >= COVER_OPEN_MAX) return;
        if (orphan->cover_ns <= now_ns && lease_remaining_ns(locks, now_ns, orphan->lease) > 0)
            cover_ask_holders(orphan);
    }
}

// ---------------------------------------------------------------- a round

struct engine_cover cover_run(struct engine_locks *locks, struct engine_requests *deputy) {
    uint64_t now_ns = locks->requests->now_ns;
    struct engine_cover cover = {.next_ns = NEVER};
    if (deputy) cover_notice_clone(locks, deputy);
    for (uint32_t i = 0; i < locks->requests->options.leases; i++) {
        struct engine_lease *lease = &locks->leases[i];
        if (lease->state != LEASE_OPEN || lease->is_given_up) continue;
        if (lease->deadline_ns <= now_ns) {
            cover.has_losses = true;
            continue;
        }
        if (cover_due_ns(lease) <= now_ns) {
            lease->cover_ns = now_ns + cover_renew(locks, deputy, lease);
            cover.has_renewals = true;
        }
        cover.next_ns = min_u64(cover.next_ns, min_u64(cover_due_ns(lease), lease->deadline_ns));
    }
    EACH(engine_hold, hold, &locks->untold_holds, untold) {
        cover.has_losses |= hold->state == HOLD_LOST;
    }
    if (deputy) {
        cover_check(locks, deputy);
        cover_returns(locks, deputy);
        cover_orphans(locks, deputy);
    }
    return cover;
}
