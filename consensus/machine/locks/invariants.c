// Invariants of the tables of locks, claims and leases. These checks walk lists, and return what is
// wrong, or NULL.
//
// The first group trusts no reference, and a restore refuses a snapshot that fails it. The
// assertions in the other files rely only on what a restore checks, so no snapshot can make them
// fail. The second group is for the simulator and the tests.
#include "machine/locks/locks.h"

// ---------------------------------------------------------------- also for a restore

// Can this claim be in the lock's list of holders (`holds`) or in its queue?
static bool claim_fits_lock(const struct lock *lock, const struct claim *claim, bool holds) {
    if ((claim->token != 0) != holds) return false;
    if (claim->flags & CLAIM_CACHES && !lock->has_caches) return false;
    if (lock->limit != 0) return claim->mode == WIRE_MODE_PERMIT;
    if (claim->mode == WIRE_MODE_SHARED) return lock->label.space == WIRE_SPACE_LOCK;
    return claim->mode == WIRE_MODE_EXCLUSIVE && (!holds || lock->holders == 1);
}

// Checks the list of holders or the queue.
static const char *check_list(const struct machine *m, uint32_t slot, bool holds) {
    const struct lock *lock = lock_at(m, slot);
    uint32_t last = 0, count = 0, expected = holds ? lock->holders : lock->waiters;
    for (uint32_t at = holds ? lock->first_holder : lock->first_waiter; at != 0; count++) {
        if (!table_has(m, TABLE_CLAIM, at)) return "a lock lists a claim that has ended";
        const struct claim *claim = claim_at(m, at);
        if (claim->lock != slot || claim->prev != last) // this also ends a cycle
            return "a claim does not point back to its lock";
        if (!claim_fits_lock(lock, claim, holds)) return "a claim does not fit its lock";
        last = at;
        at = claim->next;
    }
    if (count != expected) return "a lock has miscounted its claims";
    return holds || last == lock->last_waiter ? NULL : "a queue does not end at its last waiter";
}

static uint32_t count_of_lease(const struct machine *m, uint32_t first, uint32_t lease) {
    uint32_t count = 0;
    for (uint32_t at = first; at != 0; at = claim_at(m, at)->next)
        count += claim_at(m, at)->lease == lease;
    return count;
}

// A conversion drops the other claim of its lease, which must therefore be a holder.
static bool conversion_has_holder(const struct machine *m, const struct lock *lock) {
    const struct claim *waiter = claim_at(m, lock->first_waiter);
    return lock->label.space == WIRE_SPACE_LOCK &&
           count_of_lease(m, lock->first_holder, waiter->lease) == 1 &&
           count_of_lease(m, waiter->next, waiter->lease) == 0;
}

static bool lock_kind_is_valid(const struct lock *lock) {
    if (lock->label.space == WIRE_SPACE_LOCK) return lock->policy == 0;
    return lock->label.space == WIRE_SPACE_ELECTION && lock->policy < WIRE_POLICIES &&
           lock->limit == 0;
}

// Does a search for the lock's name find this lock, and not another one with the same name?
static bool lock_is_indexed(const struct machine *m, uint32_t slot) {
    const struct label *label = &lock_at(m, slot)->label;
    uint8_t name[WIRE_NAME_MAX];
    label_copy(m, label, name);
    return lock_find(m, label->space, name, label->length) == slot;
}

const char *lock_check_claims(const struct machine *m, uint32_t slot) {
    const struct lock *lock = lock_at(m, slot);
    const char *broken = check_list(m, slot, true);
    if (broken == NULL) broken = check_list(m, slot, false);
    if (broken != NULL) return broken;
    if (!lock_kind_is_valid(lock)) return "a lock is of no known kind";
    if (lock->limit != 0 && lock->holders > lock->limit)
        return "a semaphore has more holders than permits";
    // A free lock has waiters only if the first one also waits for other locks, or if locks have
    // been closed.
    if (lock->holders == 0 &&
        (lock->waiters == 0 ||
         (claim_at(m, lock->first_waiter)->together == 0 && m->closed_until_ns == 0)))
        return "a free lock was neither granted nor deleted";
    if (lock_is_converting(m, lock) && !conversion_has_holder(m, lock))
        return "a conversion has no grant to replace";
    return lock_is_indexed(m, slot) ? NULL : "a lock is not found by its name";
}

const char *lease_check_claims(const struct machine *m, uint32_t slot) {
    const struct lease *lease = lease_at(m, slot);
    uint32_t count = 0, prev = 0;
    for (uint32_t at = lease->claims; at != 0; at = claim_at(m, at)->lease_next, count++) {
        if (!table_has(m, TABLE_CLAIM, at)) return "a lease lists a claim that has ended";
        if (claim_at(m, at)->lease != slot || claim_at(m, at)->lease_prev != prev)
            return "a claim does not point back to its lease";
        prev = at;
    }
    return count == lease->claim_count ? NULL : "a lease has miscounted its claims";
}

const char *claim_check_together(const struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    bool complete = claim->token != 0 || claim->name_index == 0;
    if (claim->together != 0) {
        uint32_t next = claim_find(m, claim->id, (claim->name_index + 1u) % claim->together);
        complete = next != 0 && claim_at(m, next)->together == claim->together &&
                   claim_at(m, next)->lease == claim->lease;
    }
    return complete ? NULL : "one of several claims that wait together is missing";
}

// ---------------------------------------------------------------- only for tests

struct totals {
    uint64_t of_locks, of_leases, with_lease; // claims
    uint32_t keepers, recalled, caches;
};

// Should lock_settle() have granted the lock to this waiter?
static bool is_grantable(const struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    if (claim->since_ns < m->closed_until_ns) return false; // it waits for an EXPIRE_WAITS
    if (claim->flags & CLAIM_CONVERTS)
        return lock_at(m, claim->lock)->holders == 1 && !locks_are_closed(m);
    for (uint32_t name_index = 0; name_index < max_u32(claim->together, 1); name_index++) {
        uint32_t at = claim->together != 0 ? claim_find(m, claim->id, name_index) : slot;
        if (at == 0) return false; // claim_check_together() reports it
        const struct lock *lock = lock_at(m, claim_at(m, at)->lock);
        if (lock->first_waiter != at || !lock_admits(m, lock, claim_at(m, at)->mode)) return false;
    }
    return true;
}

static const char *check_lock(const struct machine *m, uint32_t slot, struct totals *totals) {
    totals->of_locks += (uint64_t)lock_at(m, slot)->holders + lock_at(m, slot)->waiters;
    return lock_check_claims(m, slot);
}

static const char *check_lease(const struct machine *m, uint32_t slot, struct totals *totals) {
    const struct lease *lease = lease_at(m, slot);
    const char *broken = lease_check_claims(m, slot);
    if (broken != NULL) return broken;
    totals->of_leases += lease->claim_count;
    if (lease_find(m, lease->id) != slot) return "a lease is not found by its id";
    if (m->lease_wheel.links[slot].when_ns == 0) return "a lease would never expire";
    uint32_t sum = 0;
    for (uint32_t at = lease->claims; at != 0; at = claim_at(m, at)->lease_next)
        if (claim_at(m, at)->flags & CLAIM_RECALLED)
            sum += wire_recall_mark(claim_at(m, at)->token);
    return sum == m->recall_sums[slot] ? NULL : "a renewal would report the wrong recalls";
}

static const char *check_holder(const struct machine *m, const struct claim *claim) {
    uint64_t newer = claim->prev != 0 ? claim_at(m, claim->prev)->token : m->number;
    if (claim->token < claim->id || claim->token > newer) return "the tokens of a lock do not rise";
    if (lock_find_by_token(m, claim->lock, claim->token) == 0)
        return "a holder is not found by its token";
    if ((claim->lease == 0) != (claim->until_ns != UINT64_MAX))
        return "a grant would end without its lease, or outlast it for ever";
    bool listens = (claim->flags & (CLAIM_LISTENS | CLAIM_RECALLED)) == CLAIM_LISTENS;
    if (listens && !lock_at(m, claim->lock)->has_listeners) return "a holder would miss its recall";
    return NULL;
}

static const char *check_waiter(const struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    if (claim->lease == 0) return "a waiter has outlasted its lease";
    if (claim->prev == 0) return is_grantable(m, slot) ? "a waiter was not given its lock" : NULL;
    const struct claim *ahead = claim_at(m, claim->prev);
    bool ranked = lock_at(m, claim->lock)->policy != WIRE_POLICY_FIFO;
    bool in_order = ranked && ahead->priority != claim->priority
                        ? ahead->priority > claim->priority
                        : ahead->id < claim->id || ahead->flags & CLAIM_CONVERTS;
    return in_order ? NULL : "a waiter has overtaken another";
}

static const char *check_claim(const struct machine *m, uint32_t slot, struct totals *totals) {
    const struct claim *claim = claim_at(m, slot);
    totals->with_lease += claim->lease != 0;
    totals->keepers += (claim->flags & CLAIM_KEEPS) != 0;
    totals->recalled += (claim->flags & CLAIM_RECALLED) != 0;
    totals->caches += (claim->flags & CLAIM_CACHES) != 0;
    if (claim_is_indexed(m, claim) != (claim_find(m, claim->id, claim->name_index) == slot))
        return "the index of claims is wrong";
    if (claim->until_ns != UINT64_MAX && m->wait_wheel.links[slot].when_ns == 0)
        return "a wait or a lock-delay would never end";
    if (claim->lease != 0 && !(claim->flags & CLAIM_CONVERTS) &&
        lock_find_by_lease(m, claim->lock, claim->lease) != slot)
        return "a lease has two claims on one lock";
    const char *broken = claim_check_together(m, slot);
    if (broken != NULL) return broken;
    return claim->token != 0 ? check_holder(m, claim) : check_waiter(m, slot);
}

const char *machine_check_locks(const struct machine *m) {
    static const struct {
        enum machine_table table;
        const char *(*check)(const struct machine *m, uint32_t slot, struct totals *totals);
    } passes[] = {{TABLE_LOCK, check_lock}, {TABLE_LEASE, check_lease}, {TABLE_CLAIM, check_claim}};
    struct totals totals = {0};
    if (m->in.active) return NULL;
    if (m->unsettled != 0) return "an entry has left a lock unsettled";
    for (size_t i = 0; i < sizeof passes / sizeof *passes; i++) {
        const struct pool *pool = &m->pools[passes[i].table];
        for (uint32_t slot = 1; slot <= pool->high; slot++) {
            const char *broken =
                pool_is_live(pool, slot) ? passes[i].check(m, slot, &totals) : NULL;
            if (broken != NULL) return broken;
        }
    }
    if (totals.of_locks != m->pools[TABLE_CLAIM].used || totals.of_leases != totals.with_lease)
        return "a claim is missing from the list of its lock or lease";
    bool counted = totals.keepers == m->keepers && totals.recalled == m->recalled &&
                   totals.caches == m->caches;
    return counted ? NULL : "the kept locks are miscounted";
}
