// How claims end: by a release or a cancel, by force, and when a lease or a wait ends. Also how a
// leader changes its value. lock.c grants the lock to the next waiters.
#include "machine/locks/locks.h"

// Finds the only holder with this token. WIRE_OK, WIRE_NOT_HOLDER, or WIRE_MISMATCH if there are
// several: holders that were granted by the same entry have the same token.
static enum wire_status_code find_only_holder(const struct machine *m, uint32_t slot,
                                              uint64_t token, uint32_t *holder) {
    uint32_t at = lock_find_by_token(m, slot, token);
    *holder = 0;
    for (; at != 0 && claim_at(m, at)->token == token; at = claim_at(m, at)->next) {
        if (claim_at(m, at)->lease == 0) continue;
        if (*holder != 0) return WIRE_MISMATCH;
        *holder = at;
    }
    return *holder != 0 ? WIRE_OK : WIRE_NOT_HOLDER;
}

// Finds the holder with this token and, unless `lease` is 0, this lease. Same results.
static enum wire_status_code find_holder(const struct machine *m, uint32_t slot, uint64_t token,
                                         uint64_t lease, uint32_t *holder) {
    const struct lock *lock = lock_at(m, slot);
    if (lock->holders == 1) {
        const struct claim *claim = claim_at(m, lock->first_holder);
        *holder = lock->first_holder;
        bool meant = claim->token == token && claim->lease != 0 &&
                     (lease == 0 || lease_at(m, claim->lease)->id == lease);
        return meant ? WIRE_OK : WIRE_NOT_HOLDER;
    }
    if (lease == 0) return find_only_holder(m, slot, token, holder);
    uint32_t lease_slot = lease_find(m, lease);
    *holder = lease_slot != 0 ? lock_find_by_lease(m, slot, lease_slot) : 0;
    return *holder != 0 && claim_at(m, *holder)->token == token ? WIRE_OK : WIRE_NOT_HOLDER;
}

// The lease of the holder that a RELEASE means, or 0.
static uint32_t lease_of_token(const struct machine *m, const struct wire_request *request) {
    uint32_t slot = lock_find(m, request->mode, request + 1, request->name_length), holder;
    if (slot == 0 || find_only_holder(m, slot, request->token, &holder) != WIRE_OK) return 0;
    return claim_at(m, holder)->lease;
}

bool lock_request_is_own(const struct machine *m, const struct wire_request *request) {
    uint16_t op = request->op;
    if (op != WIRE_OP_RELEASE && op != WIRE_OP_CANCEL && op != WIRE_OP_CLAIM &&
        op != WIRE_OP_CONVERT_DOWN)
        return false;
    uint32_t lease =
        request->lease != 0 ? lease_find(m, request->lease) : lease_of_token(m, request);
    return lease != 0 && lease_at(m, lease)->owner == wire_stamp_owner(request->head.flags);
}

// Tokens are no secret, so a request without a lease must come from the holder's identity.
static bool deny_foreign_holder(const struct machine *m, const struct wire_request *request,
                                uint32_t holder, struct machine_reply *reply) {
    bool foreign = m->owner != 0 && !access_may_use(m, request->head.flags,
                                                    lease_at(m, claim_at(m, holder)->lease)->owner);
    if (foreign) access_deny(reply, WIRE_DENIED_OWNER);
    return foreign;
}

// A kept lock is used without asking the cluster, so its holder can't wait for the next renewal.
void lock_warn_listener(const struct machine *m, uint32_t holder) {
    if (claim_at(m, holder)->flags & CLAIM_LISTENS && machine_has(m, FEATURE_END_NOTICES))
        claim_notify(m, holder, WIRE_STALE_TOKEN);
}

// The holder of this claim may not be the client that releases it. The holder must then learn of the
// release, or it would work beside the next one.
//
// A client can have several sessions, so another session is no proof. The lease only counts the
// release, and the holder checks its grants when a renewal shows another count. But libconclave names
// the lease of each grant that it keeps. Without the lease, the holder also gets a notice.
//
// Older clients ignore this count and this notice, unlike those of a forced release. That is
// intended: an older `conclave elect` would kill a command that has resigned itself.
__attribute__((noinline)) static void release_from_other_session(struct machine *m,
                                                                 const struct wire_request *request,
                                                                 uint32_t holder,
                                                                 struct machine_reply *reply) {
    struct lease *lease = lease_edit(m, claim_at(m, holder)->lease);
    bool tells = machine_has(m, FEATURE_RELEASE_NOTICES);
    access_note_use(m, lease);
    reply->by_token = request->lease == 0;
    if (tells && access_is_foreign(m->owner, lease->owner)) {
        lock_take_away(m, holder, WIRE_WHAT_FORCED);
        return;
    }
    lock_write_event(m, holder, WIRE_WHAT_RELEASED);
    if (tells) lease->released++;
    if (tells && reply->by_token) claim_notify(m, holder, WIRE_NOT_HOLDER);
    if (!reply->by_token) lock_warn_listener(m, holder);
    lock_drop_holder(m, holder);
}

void lock_release(struct machine *m, const struct wire_request *request,
                  struct machine_reply *reply) {
    uint32_t slot = lock_find(m, request->mode, request + 1, request->name_length), holder;
    enum wire_status_code status = WIRE_NOT_HOLDER;
    if (slot != 0) status = find_holder(m, slot, request->token, request->lease, &holder);
    if (status != WIRE_OK) {
        reply->status = status;
        return;
    }
    if (deny_foreign_holder(m, request, holder, reply)) return;
    if (request->session == claim_at(m, holder)->session) {
        lock_write_event(m, holder, WIRE_WHAT_RELEASED);
        lock_drop_holder(m, holder);
    } else {
        release_from_other_session(m, request, holder, reply);
    }
    lock_settle(m, slot);
}

void lock_proclaim(struct machine *m, const struct wire_request *request,
                   struct machine_reply *reply) {
    const uint8_t *name = (const uint8_t *)(request + 1);
    uint32_t slot = lock_find(m, WIRE_SPACE_ELECTION, name, request->name_length);
    uint32_t leader = slot != 0 ? lock_at(m, slot)->first_holder : 0;
    const struct claim *claim = leader != 0 ? claim_at(m, leader) : NULL;
    if (claim == NULL || claim->token != request->token || claim->lease == 0) {
        reply->status = WIRE_NOT_HOLDER;
        return;
    }
    if (deny_foreign_holder(m, request, leader, reply)) return;
    uint32_t pieces = text_pieces(request->value_length), had = text_pieces(claim->value_length);
    if (!claim_alive(m, leader, m->head.time_ns)) {
        reply->status = WIRE_LEASE_EXPIRED;
    } else if (owner_exceeds_with_text(m, claim_owner(m, claim),
                                       request->value_length - claim->value_length)) {
        reply->status = WIRE_FULL;
        reply->detail = WIRE_TABLE_QUOTA + WIRE_QUOTA_BYTES;
    } else if (pieces > had && !text_room(m, pieces - had)) {
        reply->status = WIRE_FULL;
        reply->detail = WIRE_TABLE_PIECE;
    } else {
        claim_set_value(m, leader, name + request->name_length, request->value_length);
        lock_write_event(m, leader, WIRE_WHAT_PROCLAIMED);
        access_note_use(m, lease_at(m, claim->lease));
    }
}

// A client gives up its wait. If the lock was granted before this request arrived, the client keeps
// it and gets the token: it may already know that it has the lock.
void lock_cancel(struct machine *m, const struct wire_request *request,
                 struct machine_reply *reply) {
    uint32_t slot = lock_find(m, request->mode, request + 1, request->name_length);
    uint32_t claim = slot != 0 ? claim_find_on_lock(m, request->claim, slot) : 0;
    if (claim == 0 || claim_lease_id(m, claim) != request->lease) return; // the wait has ended
    reply->token = claim_at(m, claim)->token;
    if (reply->token != 0) return;
    access_note_use(m, lease_at(m, claim_at(m, claim)->lease));
    lock_end_waiter(m, claim, WIRE_CANCELLED);
    lock_settle(m, slot);
}

static void continue_force(struct machine *m, const struct wire_request *request,
                           struct machine_reply *reply) {
    for (uint32_t at; (at = m->unfinished.held) != 0; m->work++) {
        if (slice_has_ended(m)) {
            m->unfinished.next = continue_force;
            return;
        }
        m->unfinished.held = claim_at(m, at)->next;
        if (request->token != 0 && claim_at(m, at)->token != request->token) continue;
        lock_take_away(m, at, WIRE_WHAT_FORCED);
        reply->total++;
    }
    lock_settle(m, m->unfinished.forced_lock);
}

void lock_force_release(struct machine *m, const struct wire_request *request,
                        struct machine_reply *reply) {
    uint32_t slot = lock_find(m, request->mode, request + 1, request->name_length);
    if (slot == 0) return;
    m->unfinished.forced_lock = slot;
    m->unfinished.held = lock_at(m, slot)->first_holder;
    continue_force(m, request, reply);
}

// Most holders of an expired lease are gone, and the others have seen its end on their own clocks.
static void tell_holder(const struct machine *m, uint32_t slot, enum wire_status_code status,
                        uint64_t session) {
    const struct claim *claim = claim_at(m, slot);
    bool tells = status == WIRE_NO_LEASE ? claim->session != session : claim->flags & CLAIM_LISTENS;
    if (tells && machine_has(m, FEATURE_END_NOTICES)) claim_notify(m, slot, status);
}

// The lease of this holder has ended, but its client may not know that yet and continue to work. So
// if there is a lock-delay, the claim stays for that time, and keeps other clients from the lock.
static void end_holder_of_lease(struct machine *m, uint32_t slot, uint64_t delay_ms) {
    lock_write_event(m, slot, WIRE_WHAT_ENDED);
    if (delay_ms == 0) {
        lock_drop_holder(m, slot);
        return;
    }
    claim_unbind(m, slot);
    claim_set_wait(m, slot, delay_ms);
}

// Ends the newest claims first. Otherwise, when a lock of this lease becomes free, it could be
// granted to a claim of the same lease that waits for several locks. Such a claim is newer than the
// lock. Each claim takes about 100 ns if it is in the CPU's cache.
bool lock_end_all_of_lease(struct machine *m, uint32_t lease, enum wire_status_code status,
                           uint64_t session) {
    if (!lock_settle_rest(m)) return false;
    for (uint32_t slot; (slot = lease_at(m, lease)->claims) != 0;) {
        if (slice_has_ended(m)) return false;
        uint32_t lock = claim_at(m, slot)->lock;
        if (claim_at(m, slot)->token == 0) {
            lock_end_waiter(m, slot, status);
        } else {
            tell_holder(m, slot, status, session);
            end_holder_of_lease(m, slot, lease_at(m, lease)->delay_ms);
        }
        m->work++;
        if (!lock_settle_some(m, lock)) return false;
    }
    return true;
}

// ---------------------------------------------------------------- by time

// Returns the lock that must be settled, or 0.
static uint32_t expire_wait(struct machine *m, const struct wire_wait_expiry *wait,
                            uint32_t name_index) {
    uint32_t slot = claim_find(m, wait->claim, name_index);
    if (slot == 0) return 0;
    uint32_t lock = claim_at(m, slot)->lock;
    if (claim_at(m, slot)->until_ns > m->head.time_ns) {
        if (m->closed_until_ns == 0 || locks_are_closed(m)) return 0;
        claim_time_wait(m, slot); // it was due because the locks have opened
        return lock;
    }
    bool waits = claim_at(m, slot)->token == 0;
    if (lock_at(m, lock)->created != wait->lock || claim_lease_id(m, slot) != wait->lease) return 0;
    if (waits)
        lock_end_waiter(m, slot, WIRE_WAIT_TIMEOUT);
    else if (wait->lease == 0)
        lock_drop_holder(m, slot);
    return lock;
}

// False: the slice has ended.
static bool expire_some_waits(struct machine *m, const struct wire_request *request) {
    const struct wire_wait_expiry *waits = wire_request_value(request);
    uint32_t *done = &m->unfinished.waits_done;
    if (!lock_settle_rest(m)) return false;
    while (*done / WIRE_WANTED_MAX < request->value_length / sizeof *waits) {
        struct wire_wait_expiry wait;
        if (slice_has_ended(m)) return false;
        memcpy(&wait, &waits[*done / WIRE_WANTED_MAX], sizeof wait);
        uint32_t lock = expire_wait(m, &wait, *done % WIRE_WANTED_MAX);
        // Locks that were acquired by one ACQUIRE_ALL have the same claim id, and their lock-delays
        // end together. The order is the same on all nodes.
        *done += wait.lease == 0 ? 1 : WIRE_WANTED_MAX;
        m->work += lock != 0;
        if (lock != 0 && !lock_settle_some(m, lock)) return false;
    }
    *done = 0;
    return true;
}

void lock_expire_waits(struct machine *m, const struct wire_request *request,
                       struct machine_reply *reply) {
    if (!expire_some_waits(m, request)) m->unfinished.next = lock_expire_waits;
}

uint32_t machine_due_waits(struct machine *m, uint64_t time_ns, struct wire_wait_expiry *out,
                           uint32_t max) {
    uint32_t count = 0, slot, budget = MACHINE_WHEEL_BUDGET;
    while (count < max && (slot = wheel_pop(&m->wait_wheel, time_ns, &budget)) != 0) {
        const struct claim *claim = claim_at(m, slot);
        out[count++] = (struct wire_wait_expiry){.claim = claim->id,
                                                 .lock = lock_at(m, claim->lock)->created,
                                                 .lease = claim_lease_id(m, slot)};
        wheel_put(&m->wait_wheel, slot, time_ns + MACHINE_RETRY_NS);
    }
    return count;
}
