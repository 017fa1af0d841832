// Fast paths for the two most frequent commands of a pack: acquire a free lock, and release a
// lock that nobody else wants.
//
// A fast path either changes nothing and returns false, or leaves exactly the state, the events and
// the reply of the general code. Commands outside packs always take the general code, and the fuzz
// target `packs` compares the two.
#include "machine/locks/locks.h"

static bool has_room(const struct machine *m, const struct lease *lease) {
    const struct pool *locks = &m->pools[TABLE_LOCK], *claims = &m->pools[TABLE_CLAIM];
    return locks->used < locks->limit && claims->used < claims->limit &&
           lease->claim_count < WIRE_LEASE_CLAIMS_MAX &&
           !owner_exceeds(m, lease->owner, WIRE_QUOTA_CLAIMS, 1);
}

bool lock_acquire_fast_path(struct machine *restrict m, const struct wire_request *restrict request,
                            uint32_t hash) {
    if (request->name_length > LABEL_INLINE || locks_are_closed(m) ||
        index_first(&m->locks, hash).slot != 0)
        return false;
    uint32_t lease_slot =
        find_again(&m->pack.lease, &m->leases, &m->pools[TABLE_LEASE], request->lease);
    if (lease_slot == 0) return false;
    struct lease *lease = lease_at(m, lease_slot);
    if (lease->owner != m->owner || !lease_alive(m, lease, m->head.time_ns) || !has_room(m, lease))
        return false;

    uint32_t slot = pool_take(&m->pools[TABLE_LOCK]), holder = pool_take(&m->pools[TABLE_CLAIM]);
    struct lock *lock = lock_at(m, slot);
    *lock = (struct lock){.created = m->number,
                          .first_holder = holder,
                          .holders = 1,
                          .label = {.hash = hash, .length = request->name_length}};
    memcpy(lock->label.bytes, request + 1, request->name_length);
    index_add(&m->locks, hash, slot);
    *claim_at(m, holder) = (struct claim){.id = m->number,
                                          .token = m->number,
                                          .session = request->session,
                                          .since_ns = m->head.time_ns,
                                          .until_ns = UINT64_MAX,
                                          .lock = slot,
                                          .lease = lease_slot};
    claim_link_to_lease(m, holder);
    owner_charge(m, m->owner, WIRE_QUOTA_CLAIMS, 1);
    journal_write(m, WIRE_WHAT_GRANTED, &lock->label, request->lease, m->number, 0, 0);
    return true;
}

bool lock_release_fast_path(struct machine *restrict m, const struct wire_request *restrict request,
                            uint32_t hash) {
    uint32_t slot = index_first(&m->locks, hash).slot;
    if (slot == 0 || request->name_length > LABEL_INLINE) return false;
    const struct lock *lock = lock_at(m, slot);
    if (lock->holders != 1 || lock->first_waiter != 0 ||
        !label_equals(m, &lock->label, hash, WIRE_SPACE_LOCK, request + 1, request->name_length))
        return false;
    uint32_t holder = lock->first_holder;
    const struct claim *claim = claim_at(m, holder);
    assert(claim->lock == slot && claim->next == 0 && "it is the only holder of this lock");
    if (claim->token != request->token || claim_is_indexed(m, claim) || claim->flags != 0 ||
        claim->owner != 0)
        return false;
    const struct lease *lease = lease_at(m, claim->lease);
    bool same_session = claim->session == request->session;
    if (lease->owner != m->owner ||
        (request->lease != 0 ? request->lease != lease->id : !same_session))
        return false;

    save_for_lists(m, TABLE_CLAIM, holder);
    journal_write(m, WIRE_WHAT_RELEASED, &lock->label, lease->id, claim->token, 0, 0);
    if (!same_session) lease_edit(m, claim->lease)->released++;
    owner_charge(m, m->owner, WIRE_QUOTA_CLAIMS, -1);
    claim_unlink_from_lease(m, claim);
    pool_free(&m->pools[TABLE_CLAIM], holder);
    index_remove(&m->locks, hash, slot);
    pool_free(&m->pools[TABLE_LOCK], slot);
    return true;
}
