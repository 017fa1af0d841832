// Conversions: a holder changes its mode, and nobody else gets the lock exclusively in between.
//
// Down, the grant stays the same. Up, a new claim replaces it. If there are other holders, that claim waits at
// the head of the queue: behind a writer, each would wait for the other. So would two conversions, and the
// second one is refused. While a conversion waits, its lease has two claims on the lock.
//
// A conversion up makes a new grant even if the old one is exclusive. A client may have sent a conversion
// down that has not arrived yet, and that request must not find its token any more.
#include "machine/locks/locks.h"

uint32_t lock_find_grant(struct machine *m, const struct wire_request *request,
                         struct machine_reply *reply) {
    uint32_t lease;
    reply->status = access_use_lease(m, request->lease, &lease);
    if (reply->status != WIRE_OK) return 0;
    uint32_t lock = lock_find(m, WIRE_SPACE_LOCK, request + 1, request->name_length);
    uint32_t holder = lock != 0 ? lock_find_by_lease(m, lock, lease) : 0;
    if (holder == 0 || claim_at(m, holder)->token != request->token)
        reply->status = WIRE_NOT_HOLDER;
    else if (claim_at(m, holder)->mode == WIRE_MODE_PERMIT)
        reply->status = WIRE_MISMATCH;
    return reply->status == WIRE_OK ? holder : 0;
}

void lock_convert_down(struct machine *m, const struct wire_request *request,
                       struct machine_reply *reply) {
    uint32_t holder = lock_find_grant(m, request, reply);
    if (holder == 0) return;
    const struct claim *claim = claim_at(m, holder);
    reply->token = claim->token;
    if (claim->mode == WIRE_MODE_SHARED) return;
    claim_make_shared(m, holder);
    claim_set_flags(m, holder,
                    claim->flags & ~(uint32_t)CLAIM_RECALLED); // the waiters may be content now
    lock_settle(m, claim->lock);
}

// For its holder, a conversion from another session is like a release from there (release.c).
static void drop_converted(struct machine *m, uint32_t holder, uint64_t session) {
    if (session != claim_at(m, holder)->session && machine_has(m, FEATURE_END_NOTICES)) {
        lease_edit(m, claim_at(m, holder)->lease)->released++;
        lock_warn_listener(m, holder);
    }
    lock_write_event(m, holder, WIRE_WHAT_RELEASED);
    lock_drop_holder(m, holder);
}

static void wait_for_others(struct machine *m, const struct claim_request *request, uint32_t slot,
                            struct machine_reply *reply) {
    if (request->wait_ms == 0) {
        reply->status = WIRE_WOULD_BLOCK;
        reply->token = claim_at(m, lock_at(m, slot)->first_holder)->token;
    } else {
        uint32_t claim = claim_create(m, request, slot);
        claim_set_flags(m, claim, request->acquire_flags | CLAIM_CONVERTS);
        claim_begin_wait(m, claim, request->wait_ms, reply);
    }
    lock_recall(m, slot, request->lease);
}

void lock_convert_up(struct machine *m, const struct wire_request *request,
                     struct machine_reply *reply) {
    uint32_t holder = lock_find_grant(m, request, reply);
    if (holder == 0) return;
    uint32_t slot = claim_at(m, holder)->lock;
    const struct lock *lock = lock_at(m, slot);
    const struct claim_request asked = {.session = request->session,
                                        .wait_ms = request->wait_ms,
                                        .lease = claim_at(m, holder)->lease,
                                        .acquire_flags =
                                            claim_at(m, holder)->flags & CLAIM_ACQUIRE_FLAGS};
    if (lock_is_converting(m, lock)) {
        reply->status = WIRE_CONFLICT;
    } else if (lock->holders == 1 && !locks_are_closed(m)) {
        drop_converted(m, holder, request->session);
        lock_grant_new(m, &asked, slot, reply);
        lock_settle(m, slot);
    } else if (asked.wait_ms == 0 || lock_has_room(m, asked.lease, 0, 1, 0, reply)) {
        wait_for_others(m, &asked, slot, reply);
    }
}

bool lock_settle_conversion(struct machine *m, uint32_t slot) {
    const struct lock *lock = lock_at(m, slot);
    uint32_t waiter = lock->first_waiter;
    uint32_t holder = lock_find_by_lease(m, slot, claim_at(m, waiter)->lease);
    if (holder != 0 && (lock->holders > 1 || locks_are_closed(m))) return false;
    uint16_t over = holder != 0 ? claim_wait_status(m, waiter) : WIRE_NOT_HOLDER;
    if (over != WIRE_OK) {
        lock_end_waiter(m, waiter, over);
        return true;
    }
    drop_converted(m, holder, claim_at(m, waiter)->session);
    claim_set_flags(m, waiter, claim_at(m, waiter)->flags & CLAIM_ACQUIRE_FLAGS);
    return true;
}
