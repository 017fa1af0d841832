// Claims: the places of clients at locks, as holders or waiters. Each claim is in the list of its
// lock's holders or in its lock's queue, and in the list of its lease. If the lease of a holder
// ends and has a lock-delay, the claim stays for that time, without a lease.
//
// The index of claims finds them by id. An exclusive holder that got its lock at once is not in the
// index, because it can be found through the lock. Most claims are of this kind, so this saves
// time. A restored machine has all claims of the snapshot in the index, since the restore must
// check that no id occurs twice.
#include "machine/locks/locks.h"

void claim_index_if_needed(struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    if (claim_is_indexed(m, claim))
        index_add(&m->claims, index_hash_id(&m->claims, claim->id), slot);
}

uint32_t claim_find(const struct machine *m, uint64_t id, uint32_t name_index) {
    uint32_t hash = index_hash_id(&m->claims, id);
    for (struct index_at at = index_first(&m->claims, hash); at.slot != 0;
         at = index_next(&m->claims, hash, at))
        if (claim_at(m, at.slot)->id == id && claim_at(m, at.slot)->name_index == name_index)
            return at.slot;
    return 0;
}

uint32_t claim_find_on_lock(const struct machine *m, uint64_t id, uint32_t lock) {
    uint32_t holder = lock_at(m, lock)->first_holder;
    if (holder != 0 && claim_at(m, holder)->id == id) return holder;
    uint32_t hash = index_hash_id(&m->claims, id);
    for (struct index_at at = index_first(&m->claims, hash); at.slot != 0;
         at = index_next(&m->claims, hash, at))
        if (claim_at(m, at.slot)->id == id && claim_at(m, at.slot)->lock == lock) return at.slot;
    return 0;
}

bool claim_alive(const struct machine *m, uint32_t slot, uint64_t time_ns) {
    uint32_t lease = claim_at(m, slot)->lease;
    return lease != 0 && lease_alive(m, lease_at(m, lease), time_ns);
}

enum wire_status_code claim_wait_status(const struct machine *m, uint32_t slot) {
    if (!claim_alive(m, slot, m->head.time_ns)) return WIRE_LEASE_EXPIRED;
    return claim_at(m, slot)->until_ns <= m->head.time_ns ? WIRE_WAIT_TIMEOUT : WIRE_OK;
}

// Sets the claim's timer to the end of its wait or lock-delay, or stops it if there is no end.
void claim_time_wait(struct machine *m, uint32_t slot) {
    if (claim_at(m, slot)->until_ns != UINT64_MAX)
        wheel_put(&m->wait_wheel, slot, claim_at(m, slot)->until_ns);
    else
        wheel_remove(&m->wait_wheel, slot);
}

// A claim that began to wait while locks were closed is also due when they open.
static void schedule_reopening(struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    if (claim->since_ns < m->closed_until_ns && claim->token == 0 && claim->name_index == 0 &&
        claim->until_ns > m->closed_until_ns)
        wheel_put(&m->wait_wheel, slot, m->closed_until_ns);
}

static void continue_opening(struct machine *m, const struct wire_request *request,
                             struct machine_reply *reply) {
    const struct pool *pool = &m->pools[TABLE_CLAIM];
    for (uint32_t *slot = &m->unfinished.opened; *slot < pool->high; m->work += *slot % 4 == 0) {
        if (slice_has_ended(m)) {
            m->unfinished.next = continue_opening;
            return;
        }
        if (pool_is_live(pool, ++*slot)) schedule_reopening(m, *slot);
    }
    m->unfinished.opened = 0;
}

// The locks open just after this entry, so that all present waiters count as having come before.
void lock_open_all(struct machine *m, const struct wire_request *request,
                   struct machine_reply *reply) {
    if (m->closed_until_ns <= m->head.time_ns + 1) return;
    reply->remaining_ms = (m->closed_until_ns - m->head.time_ns + MS_NS - 1) / MS_NS;
    m->closed_until_ns = m->head.time_ns + 1;
    continue_opening(m, request, reply);
}

void claim_index(struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    index_add(&m->claims, index_hash_id(&m->claims, claim->id), slot);
    if (claim->until_ns != UINT64_MAX) wheel_put(&m->wait_wheel, slot, claim->until_ns);
    schedule_reopening(m, slot);
}

__attribute__((noinline)) void claim_set_value(struct machine *m, uint32_t slot, const void *value,
                                               uint16_t length) {
    struct claim *claim = claim_edit(m, slot);
    owner_charge_text(m, claim_owner(m, claim), length - claim->value_length);
    text_free(m, claim->value);
    claim->value = text_store(m, value, length);
    claim->value_length = length;
}

uint32_t claim_create(struct machine *m, const struct claim_request *request, uint32_t lock) {
    uint32_t slot = pool_take(&m->pools[TABLE_CLAIM]);
    assert(slot != 0 && "the caller has checked that there is room");
    struct claim *claim = claim_at(m, slot);
    const struct lease *lease = lease_at(m, request->lease);
    *claim = (struct claim){
        .id = m->number,
        .session = request->session,
        .since_ns = m->head.time_ns,
        .until_ns = UINT64_MAX,
        .lock = lock,
        .lease = request->lease,
        .priority = request->priority,
        .mode = request->mode,
        .name_index = request->name_index,
    };
    uint32_t owner = claim_new_owner(m, lease);
    if (owner != lease->owner) claim->owner = (uint16_t)owner;
    owner_charge(m, owner, WIRE_QUOTA_CLAIMS, 1);
    if (request->value_length > 0) claim_set_value(m, slot, request->value, request->value_length);
    claim_link_to_lease(m, slot);
    if (request->acquire_flags != 0) claim_set_flags(m, slot, request->acquire_flags);
    return slot;
}

void claim_unbind(struct machine *m, uint32_t slot) {
    struct claim *claim = claim_edit(m, slot);
    assert(claim->token != 0 && "only a holder outlasts its lease");
    bool was_indexed = claim_is_indexed(m, claim);
    claim_set_flags(m, slot, 0);
    if (machine_has(m, FEATURE_WHOLE_QUOTAS))
        claim->owner = (uint16_t)claim_owner(m, claim);
    else
        owner_charge(m, claim_owner(m, claim), WIRE_QUOTA_CLAIMS, -1);
    claim_unlink_from_lease(m, claim);
    claim->lease = claim->lease_prev = claim->lease_next = 0;
    if (!was_indexed) claim_index_if_needed(m, slot);
}

void claim_make_shared(struct machine *m, uint32_t slot) {
    struct claim *claim = claim_edit(m, slot);
    assert(claim->mode == WIRE_MODE_EXCLUSIVE && lock_at(m, claim->lock)->first_holder == slot);
    bool was_indexed = claim_is_indexed(m, claim);
    claim->mode = WIRE_MODE_SHARED;
    if (!was_indexed) claim_index_if_needed(m, slot);
}

void claim_destroy(struct machine *m, uint32_t slot) {
    save_for_lists(m, TABLE_CLAIM, slot);
    const struct claim *claim = claim_at(m, slot);
    owner_charge(m, claim_owner(m, claim), WIRE_QUOTA_CLAIMS, -1);
    if (claim->flags != 0) claim_count_flags(m, claim, -1);
    if (claim->lease != 0) claim_unlink_from_lease(m, claim);
    if (claim->value != 0) claim_set_value(m, slot, NULL, 0);
    if (claim_is_indexed(m, claim))
        index_remove(&m->claims, index_hash_id(&m->claims, claim->id), slot);
    // Most claims are not in the wheel. This check avoids a cache miss in wheel_remove().
    if (claim->until_ns != UINT64_MAX || claim->token == 0) wheel_remove(&m->wait_wheel, slot);
    pool_free(&m->pools[TABLE_CLAIM], slot);
}

// The waiter after which a candidate with this priority joins the queue; 0: it becomes the first.
// The search starts from both ends, since usually many candidates have the same priority.
static uint32_t find_predecessor(const struct machine *m, const struct lock *lock,
                                 uint32_t priority) {
    uint32_t back = lock->last_waiter, front = lock->first_waiter;
    while (back != 0 && claim_at(m, back)->priority < priority) {
        if (claim_at(m, front)->priority < priority) return claim_at(m, front)->prev;
        back = claim_at(m, back)->prev;
        front = claim_at(m, front)->next;
    }
    return back;
}

void claim_enqueue(struct machine *m, uint32_t slot) {
    struct claim *claim = claim_edit(m, slot);
    struct lock *lock = lock_edit(m, claim->lock);
    assert(claim->token == 0 && claim->prev == 0 && claim->next == 0 && "it is in no list");
    assert((lock->waiters == 0) == (lock->last_waiter == 0));
    assert(!(claim->flags & CLAIM_CONVERTS && lock_is_converting(m, lock)) &&
           "two conversions would wait for each other");
    bool ranked = lock->policy != WIRE_POLICY_FIFO;
    claim->prev = ranked ? find_predecessor(m, lock, claim->priority) : lock->last_waiter;
    if (claim->flags & CLAIM_CONVERTS) claim->prev = 0;
    claim->next = claim->prev != 0 ? claim_at(m, claim->prev)->next : lock->first_waiter;
    if (claim->prev != 0)
        claim_edit(m, claim->prev)->next = slot;
    else
        lock->first_waiter = slot;
    if (claim->next != 0)
        claim_edit(m, claim->next)->prev = slot;
    else
        lock->last_waiter = slot;
    if (++lock->waiters >= LIST_CURSOR_MIN) listing_note_added(m, slot);
}

void claim_begin_wait(struct machine *m, uint32_t slot, uint64_t wait_ms,
                      struct machine_reply *reply) {
    claim_enqueue(m, slot);
    claim_index_if_needed(m, slot);
    claim_set_wait(m, slot, wait_ms);
    claim_reply(m, slot, reply);
}

void claim_dequeue(struct machine *m, uint32_t slot) {
    struct claim *claim = claim_edit(m, slot);
    struct lock *lock = lock_edit(m, claim->lock);
    assert(claim->token == 0 && lock->waiters > 0);
    assert((claim->prev == 0) == (lock->first_waiter == slot));
    assert((claim->next == 0) == (lock->last_waiter == slot));
    if (lock->waiters >= LIST_CURSOR_MIN) listing_note_removal(m, slot, lock->waiters);
    m->work++;
    if (claim->prev != 0)
        claim_edit(m, claim->prev)->next = claim->next;
    else
        lock->first_waiter = claim->next;
    if (claim->next != 0)
        claim_edit(m, claim->next)->prev = claim->prev;
    else
        lock->last_waiter = claim->prev;
    lock->waiters--;
    claim->prev = claim->next = 0;
}

void claim_set_wait(struct machine *m, uint32_t slot, uint64_t wait_ms) {
    struct claim *claim = claim_edit(m, slot);
    assert((claim->token == 0 || claim->lease == 0) && "a grant lasts as long as its lease");
    bool bounded = wait_ms != WIRE_WAIT_FOREVER;
    claim->until_ns = bounded ? m->head.time_ns + wait_ms * MS_NS : UINT64_MAX;
    claim_time_wait(m, slot);
    schedule_reopening(m, slot);
}

void claim_reply(const struct machine *m, uint32_t slot, struct machine_reply *reply) {
    const struct claim *claim = claim_at(m, slot);
    bool waits = claim->token == 0;
    reply->status = waits ? WIRE_QUEUED : WIRE_OK;
    reply->token = waits ? claim->id : claim->token;
    if (!waits && lock_at(m, claim->lock)->label.space != WIRE_SPACE_ELECTION) return;
    reply->claim = claim->id;
    reply->claim_slot = claim_first_together(m, slot) - 1;
}

void claim_notify(const struct machine *m, uint32_t slot, enum wire_status_code status) {
    if (m->notice == NULL) return;
    const struct claim *claim = claim_at(m, slot);
    struct machine_notice notice = {
        .session = claim->session,
        .claim = claim->id,
        .lease = lease_at(m, claim->lease)->id,
        .token = claim->token,
        .status = status,
        .claim_slot = slot - 1,
        .lease_slot = claim->lease - 1,
        .listens = claim->flags & CLAIM_LISTENS,
    };
    m->notice(m->notice_context, &notice);
}
