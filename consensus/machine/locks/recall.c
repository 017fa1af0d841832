// Holders that want to know when another client wants their lock (enum wire_acquire_flag).
//
// Such a holder is *recalled* when a client waits for its lock, or has tried in vain. It gets a notice, and
// stays recalled until its grant ends or is converted. The notice can be lost. So the first waiter's
// questions repeat it, and renewals tell the sum of the marks of the lease's recalled grants.
//
// The cluster never takes a lock from a recalled holder, and does not know whether a kept lock is in use.
#include "machine/locks/locks.h"

void claim_count_flags(struct machine *m, const struct claim *claim, int32_t sign) {
    if (claim->flags & CLAIM_KEEPS) m->keepers += (uint32_t)sign;
    if (claim->flags & CLAIM_CACHES) m->caches += (uint32_t)sign;
    if (!(claim->flags & CLAIM_RECALLED)) return;
    m->recalled += (uint32_t)sign;
    m->recall_sums[claim->lease] += (uint32_t)sign * wire_recall_mark(claim->token);
}

static bool awaits_recall(const struct claim *claim) {
    return claim->token != 0 && (claim->flags & (CLAIM_LISTENS | CLAIM_RECALLED)) == CLAIM_LISTENS;
}

void claim_set_flags(struct machine *m, uint32_t slot, uint32_t flags) {
    struct claim *claim = claim_edit(m, slot);
    assert((flags == 0 || claim->lease != 0) && "notices and recalls need a lease");
    claim_count_flags(m, claim, -1);
    claim->flags = (uint8_t)flags;
    claim_count_flags(m, claim, 1);
    if (awaits_recall(claim)) lock_edit(m, claim->lock)->has_listeners = true;
}

static void begin_recall(struct machine *m, uint32_t slot, uint32_t spared_lease) {
    struct running_recalls *recalls = &m->unfinished.recalls;
    struct lock *lock = lock_edit(m, slot);
    assert(recalls->count < WIRE_WANTED_MAX);
    lock->has_listeners = false;
    recalls->list[recalls->count++] = (struct running_recall){lock->first_holder, spared_lease};
}

static void recall_holder(struct machine *m, uint32_t slot, uint32_t spared_lease) {
    const struct claim *holder = claim_at(m, slot);
    if (!awaits_recall(holder)) return;
    if (holder->lease == spared_lease) {
        lock_edit(m, holder->lock)->has_listeners = true;
        return;
    }
    claim_set_flags(m, slot, holder->flags | CLAIM_RECALLED);
    claim_notify(m, slot, WIRE_WANTED);
}

// False: the slice has ended.
static bool run_recalls(struct machine *m) {
    struct running_recalls *recalls = &m->unfinished.recalls;
    for (; recalls->done < recalls->count; recalls->done++) {
        struct running_recall *one = &recalls->list[recalls->done];
        for (; one->holder != 0; one->holder = claim_at(m, one->holder)->next, m->work++) {
            if (slice_has_ended(m)) return false;
            recall_holder(m, one->holder, one->spared_lease);
        }
    }
    recalls->count = recalls->done = 0;
    return true;
}

static void continue_recalls(struct machine *m, const struct wire_request *request,
                             struct machine_reply *reply) {
    if (!run_recalls(m)) m->unfinished.next = continue_recalls;
}

void lock_recall_listeners(struct machine *m, uint32_t slot, uint32_t spared_lease) {
    begin_recall(m, slot, spared_lease);
    continue_recalls(m, NULL, NULL);
}

bool lock_recall_some(struct machine *m, uint32_t slot) {
    if (lock_at(m, slot)->has_listeners) begin_recall(m, slot, 0);
    return run_recalls(m);
}

void lock_recall_for_waiters(struct machine *m, uint32_t slot) {
    const struct lock *lock = lock_at(m, slot);
    if (lock->waiters > 0)
        lock_recall(m, slot, lock->waiters == 1 ? claim_at(m, lock->first_waiter)->lease : 0);
}

// ---------------------------------------------------------------- for the leader; the state stays as it is

uint32_t machine_lease_slot(const struct machine *m, uint64_t lease) {
    return lease_find(m, lease) - 1;
}

static void notify_holders(const struct machine *m, uint32_t slot, uint8_t flag,
                           uint32_t spared_lease) {
    for (uint32_t at = lock_at(m, slot)->first_holder; at != 0; at = claim_at(m, at)->next) {
        const struct claim *holder = claim_at(m, at);
        if (holder->flags & flag && holder->lease != spared_lease) claim_notify(m, at, WIRE_WANTED);
    }
}

void machine_repeat_recall(const struct machine *m, uint32_t claim_slot) {
    if (m->recalled == 0) return;
    const struct claim *waiter = claim_at(m, claim_slot + 1);
    for (uint32_t name_index = 0; name_index < max_u32(waiter->together, 1); name_index++) {
        uint32_t at = claim_find(m, waiter->id, name_index), lock = claim_at(m, at)->lock;
        if (lock_at(m, lock)->first_waiter == at)
            notify_holders(m, lock, CLAIM_RECALLED, waiter->lease);
    }
}

enum obstacle { NO_OBSTACLE, KEEPER, OTHER_OBSTACLE };

// Looks only at the newest holder. If that one gives the lock back, the next call sees the one before.
static enum obstacle obstacle_of(const struct machine *m, const struct claim_request *request,
                                 uint32_t slot, bool converts, uint64_t since) {
    if (slot == 0) return NO_OBSTACLE;
    const struct lock *lock = lock_at(m, slot);
    uint32_t holder = lock->first_holder;
    if (converts && holder != 0 && claim_at(m, holder)->lease == request->lease)
        holder = claim_at(m, holder)->next;
    if (lock->last_waiter == 0 && lock_admits(m, lock, request->mode)) return NO_OBSTACLE;
    bool next = converts || lock->last_waiter == 0 ||
                (request->mode == WIRE_MODE_SHARED &&
                 claim_at(m, lock->first_waiter)->mode == WIRE_MODE_SHARED);
    if (!next || holder == 0) return OTHER_OBSTACLE;
    const struct claim *claim = claim_at(m, holder);
    // A newer grant shows that the lock was in use while the try waited.
    bool kept = claim->flags & CLAIM_KEEPS && claim->token <= since;
    return kept && claim->lease != request->lease ? KEEPER : OTHER_OBSTACLE;
}

bool machine_try_meets_keepers(const struct machine *m, const struct wire_request *request,
                               uint64_t since, bool asks) {
    struct claim_requests all;
    uint32_t lease, kept = 0;
    if (m->keepers == 0 || lease_check(m, request->lease, m->head.time_ns, &lease) != WIRE_OK)
        return false;
    lock_read_names(m, request, lease, &all);
    for (uint32_t i = 0; i < all.count; i++) {
        enum obstacle obstacle = obstacle_of(m, &all.requests[i], all.locks[i],
                                             request->op == WIRE_OP_CONVERT_UP, since);
        if (obstacle == OTHER_OBSTACLE) return false;
        if (obstacle == KEEPER) kept |= 1u << i;
    }
    if (kept == 0 || (request->head.flags != 0 && machine_denial(m, request) != 0)) return false;
    for (uint32_t i = 0; asks && i < all.count; i++)
        if (kept >> i & 1) notify_holders(m, all.locks[i], CLAIM_KEEPS, lease);
    return true;
}
