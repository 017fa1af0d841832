// Locks, semaphores and elections: their holders and queues, and who gets them next.
//
// A claim is granted when it is the first in the queue and the current holders admit it. Shared
// holders admit other shared ones, and a semaphore admits as many holders as it has permits. All
// others hold alone. So no client of a lock overtakes another, and a steady stream of readers can't
// starve a writer.
//
// Each function that ends a claim is followed by lock_settle(). It grants the lock to the first
// waiters, in the same log entry. It checks each waiter's lease and wait again, because they may
// have ended without an EXPIRE_LEASES or EXPIRE_WAITS so far (compare etcd issues 11456 and 9921).
//
// The fencing token is the number of the entry that makes the grant. So the tokens of a name rise
// strictly, even if the lock's record is deleted and created again. The record exists while there
// are holders or waiters. A lock can have waiters but no holder: if the first waiter also waits for
// other locks, or while locks are closed (machine_closed_until()).
#include "machine/locks/locks.h"

uint32_t lock_search(const struct machine *m, uint64_t hash, uint8_t space, const void *name,
                     uint32_t length) {
    for (struct index_at at = index_first(&m->locks, (uint32_t)hash); at.slot != 0;
         at = index_next(&m->locks, (uint32_t)hash, at))
        if (label_equals(m, &lock_at(m, at.slot)->label, hash, space, name, length)) return at.slot;
    return 0;
}

void lock_index(struct machine *m, uint32_t slot) {
    index_add(&m->locks, lock_at(m, slot)->label.hash, slot);
}

uint32_t lock_create(struct machine *m, const struct claim_request *request) {
    uint32_t slot = pool_take(&m->pools[TABLE_LOCK]);
    assert(slot != 0 && "the caller has checked that there is room");
    struct lock *lock = lock_at(m, slot);
    *lock = (struct lock){.created = m->number, .limit = request->limit, .policy = request->policy};
    label_store(m, &lock->label, request->hash, request->space, request->name,
                request->name_length);
    index_add(&m->locks, (uint32_t)request->hash, slot);
    return slot;
}

static void lock_destroy(struct machine *m, uint32_t slot) {
    const struct lock *lock = lock_at(m, slot);
    assert(lock->first_holder == 0 && lock->waiters == 0 && "the counts agree with the lists");
    index_remove(&m->locks, lock->label.hash, slot);
    label_free(m, &lock->label);
    pool_free(&m->pools[TABLE_LOCK], slot);
}

bool lock_admits(const struct machine *m, const struct lock *lock, uint8_t mode) {
    if (locks_are_closed(m)) return false;
    if (lock->holders == 0) return true;
    if (lock->limit != 0) return lock->holders < lock->limit;
    return mode == WIRE_MODE_SHARED && claim_at(m, lock->first_holder)->mode == WIRE_MODE_SHARED;
}

static bool is_claim_of(const struct claim *claim, uint32_t lock, uint32_t lease) {
    return claim->lock == lock && claim->lease == lease && !(claim->flags & CLAIM_CONVERTS);
}

uint32_t lock_find_by_lease(const struct machine *m, uint32_t slot, uint32_t lease_slot) {
    const struct lock *lock = lock_at(m, slot);
    const struct lease *lease = lease_at(m, lease_slot);
    if (lease->claim_count <= lock->holders + lock->waiters) { // search the shorter list
        for (uint32_t at = lease->claims; at != 0; at = claim_at(m, at)->lease_next)
            if (is_claim_of(claim_at(m, at), slot, lease_slot)) return at;
        return 0;
    }
    for (uint32_t at = lock->first_holder; at != 0; at = claim_at(m, at)->next)
        if (claim_at(m, at)->lease == lease_slot) return at;
    for (uint32_t at = lock->first_waiter; at != 0; at = claim_at(m, at)->next)
        if (is_claim_of(claim_at(m, at), slot, lease_slot)) return at;
    return 0;
}

bool lock_is_exclusive(const struct machine *m, uint32_t slot) {
    return claim_at(m, lock_at(m, slot)->first_holder)->mode == WIRE_MODE_EXCLUSIVE;
}

void lock_journal_event(struct machine *m, uint32_t slot, enum wire_what what) {
    const struct claim *claim = claim_at(m, slot);
    journal_write(m, what, &lock_at(m, claim->lock)->label, claim_lease_id(m, slot), claim->token,
                  claim->value, claim->value_length);
}

// Mutual exclusion. This does not use lock_admits(), so that it also catches a bug there.
static void assert_may_join(const struct machine *m, const struct lock *lock,
                            const struct claim *claim) {
    const struct claim *newest = claim_at(m, lock->first_holder);
    assert(newest->token <= m->number && "tokens never fall");
    if (claim->mode == WIRE_MODE_PERMIT)
        assert(lock->limit > lock->holders && "a permit is free");
    else
        assert(newest->mode == WIRE_MODE_SHARED && claim->mode == WIRE_MODE_SHARED);
}

void lock_grant(struct machine *m, uint32_t slot) {
    struct claim *claim = claim_edit(m, slot);
    struct lock *lock = lock_edit(m, claim->lock);
    assert(!locks_are_closed(m) && "clients of the old cluster may still hold it");
    if (lock->first_holder != 0) assert_may_join(m, lock, claim);
    claim->token = m->number;
    claim->since_ns = m->head.time_ns;
    claim->until_ns = UINT64_MAX;
    claim->next = lock->first_holder;
    if (claim->next != 0) {
        claim_edit(m, claim->next)->prev = slot;
        token_index(m, claim->next);
    }
    lock->first_holder = slot;
    if (++lock->holders >= LIST_CURSOR_MIN) listing_note_added(m, slot);
    lock->has_listeners |= claim->flags & CLAIM_LISTENS;
    lock_write_event(m, slot, WIRE_WHAT_GRANTED);
}

void lock_drop_holder(struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    struct lock *lock = lock_edit(m, claim->lock);
    assert(claim->prev != 0 ? claim->token != 0 : lock->first_holder == slot);
    if (lock->holders >= LIST_CURSOR_MIN) listing_note_removal(m, slot, lock->holders);
    if (claim->prev != 0) {
        token_unindex(m, slot);
        claim_edit(m, claim->prev)->next = claim->next;
    } else {
        lock->first_holder = claim->next;
    }
    if (claim->next != 0) {
        token_unindex(m, claim->next);
        claim_edit(m, claim->next)->prev = claim->prev;
        token_index(m, claim->next);
    }
    lock->holders--;
    claim_destroy(m, slot);
}

void lock_take_away(struct machine *m, uint32_t slot, enum wire_what what) {
    uint32_t lease = claim_at(m, slot)->lease;
    lock_write_event(m, slot, what);
    if (lease != 0) { // else the client has already lost the lock with its lease
        lease_edit(m, lease)->taken++;
        claim_notify(m, slot, what == WIRE_WHAT_FORCED ? WIRE_FORCED : WIRE_PREEMPTED);
    }
    lock_drop_holder(m, slot);
}

void lock_end_waiter(struct machine *m, uint32_t slot, enum wire_status_code status) {
    if (claim_at(m, slot)->together != 0) {
        lock_end_together(m, slot, status);
        return;
    }
    claim_dequeue(m, slot);
    claim_notify(m, slot, status);
    claim_destroy(m, slot);
}

// Grants the lock to the first waiter, or ends its claim if its lease or its wait is over. False:
// it continues to wait, for another lock.
static bool lock_grant_first(struct machine *m, uint32_t slot) {
    if (claim_at(m, slot)->together != 0) return lock_grant_together(m, slot);
    uint16_t over = claim_wait_status(m, slot);
    if (over != WIRE_OK) {
        lock_end_waiter(m, slot, over);
        return true;
    }
    assert(claim_alive(m, slot, m->head.time_ns) && "a dead lease gets no lock");
    claim_dequeue(m, slot);
    wheel_remove(&m->wait_wheel, slot);
    lock_grant(m, slot);
    claim_notify(m, slot, WIRE_OK);
    return true;
}

// False: the slice has ended. What this function has done is then not done again by the next call.
static bool lock_grant_waiters(struct machine *m, uint32_t slot) {
    const struct lock *lock = lock_at(m, slot);
    if (lock_is_converting(m, lock) && !lock_settle_conversion(m, slot)) return true;
    while (lock->first_waiter != 0 && lock_admits(m, lock, claim_at(m, lock->first_waiter)->mode)) {
        if (slice_has_ended(m)) return false;
        if (!lock_grant_first(m, lock->first_waiter)) break;
    }
    if (lock->first_waiter != 0) return lock_recall_some(m, slot);
    if (lock->holders == 0) lock_destroy(m, slot);
    return true;
}

bool lock_settle_some(struct machine *m, uint32_t slot) {
    while (lock_grant_waiters(m, slot)) {
        if (m->unsettled == 0) {
            m->unfinished.settling = 0;
            return true;
        }
        slot = lock_next_unsettled(m);
    }
    m->unfinished.settling = slot;
    return false;
}

static void continue_settling(struct machine *m, const struct wire_request *request,
                              struct machine_reply *reply) {
    lock_settle(m, m->unfinished.settling);
}

void lock_settle(struct machine *m, uint32_t slot) {
    if (!lock_settle_some(m, slot)) m->unfinished.next = continue_settling;
}
