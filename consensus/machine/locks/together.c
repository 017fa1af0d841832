// Claims that wait together: an ACQUIRE_ALL that waits has one claim in the queue of each lock.
//
// All these claims are granted by the same entry, when each of them is the first in its queue and
// is admitted by the holders. They also join their queues in the same entry. So if two such
// requests have several locks in common, the older one is ahead in all these queues. Therefore they
// can't deadlock or starve. While they wait, their free locks stay reserved.
//
// The claim with name_index 0 represents all: it has the end of the wait, and notices are about it.
#include "machine/locks/locks.h"

// When claims that wait together are granted or end, other waiters may get one of their locks. This
// adds such a lock to a list. lock_settle() handles the list one by one, since each lock can add
// more. That avoids recursion.
static void unsettle(struct machine *m, uint32_t lock) {
    if (m->unsettled_next[lock] != 0) return;
    m->unsettled_next[lock] = m->unsettled != 0 ? m->unsettled : UINT32_MAX;
    m->unsettled = lock;
}

uint32_t lock_next_unsettled(struct machine *m) {
    uint32_t lock = m->unsettled;
    uint32_t next = m->unsettled_next[lock];
    assert(next != 0 && pool_is_live(&m->pools[TABLE_LOCK], lock));
    m->unsettled_next[lock] = 0;
    m->unsettled = next != UINT32_MAX ? next : 0;
    return lock;
}

uint32_t claim_first_together(const struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    return claim->together == 0 || claim->name_index == 0 ? slot : claim_find(m, claim->id, 0);
}

void lock_end_together(struct machine *m, uint32_t slot, enum wire_status_code status) {
    const struct claim *claim = claim_at(m, slot);
    uint32_t own = claim->lock, count = claim->together;
    uint64_t id = claim->id;
    claim_notify(m, claim_find(m, id, 0), status);
    for (uint32_t name_index = 0; name_index < count; name_index++) {
        uint32_t at = claim_find(m, id, name_index), lock = claim_at(m, at)->lock;
        claim_dequeue(m, at);
        claim_destroy(m, at);
        if (lock != own) unsettle(m, lock);
    }
}

bool lock_grant_together(struct machine *m, uint32_t slot) {
    uint32_t all[WIRE_WANTED_MAX] = {0}, count = claim_at(m, slot)->together;
    uint32_t own = claim_at(m, slot)->lock;
    assert(count > 0 && count <= WIRE_WANTED_MAX);
    for (uint32_t name_index = 0; name_index < count; name_index++) {
        uint32_t at = all[name_index] = claim_find(m, claim_at(m, slot)->id, name_index);
        const struct lock *lock = lock_at(m, claim_at(m, at)->lock);
        if (lock->first_waiter != at || !lock_admits(m, lock, claim_at(m, at)->mode)) return false;
    }
    uint16_t over = claim_wait_status(m, all[0]);
    if (over != WIRE_OK) {
        lock_end_together(m, slot, over);
        return true;
    }
    wheel_remove(&m->wait_wheel, all[0]);
    for (uint32_t name_index = 0; name_index < count; name_index++) {
        uint32_t lock = claim_at(m, all[name_index])->lock;
        claim_dequeue(m, all[name_index]);
        claim_edit(m, all[name_index])->together = 0;
        lock_grant(m, all[name_index]);
        if (lock != own) unsettle(m, lock);
    }
    claim_notify(m, all[0], WIRE_OK);
    return true;
}
