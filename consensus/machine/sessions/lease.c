// Leases: a client can hold things only while it renews its lease.
//
// The deadline is in cluster time (raft.h), so it is the same on every replica. A renewal changes
// only the deadline and not the timer wheel, so it touches one cache line. When the wheel reaches
// the old deadline, the lease gets its new place there. A lease that ends stays in the wheel, too,
// and the next lease in its slot usually takes over that place.
//
// After its deadline, a lease is dead for every command. But other clients get its locks only when
// EXPIRE_LEASES is applied. The leader proposes that entry with its term and the number of renewals
// that it has seen. So a delayed proposal can't end a lease that has been renewed since.
//
// A pausable lease lasts until that entry, and outages delay it: see outage.c.
//
// A lease ends with all its locks and keys in one entry, after the caches of its keys have gone
// (locks/cache.c). But an expired lease loses its locks at once, so no reader can delay a failover.
// That entry can take many slices (machine.h), and m->unfinished.leases says how far it has come.
#include "machine/access/access.h"
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"
#include "machine/sessions/sessions.h"

void lease_index(struct machine *m, uint32_t slot) {
    const struct lease *lease = lease_at(m, slot);
    index_add(&m->leases, index_hash_id(&m->leases, lease->id), slot);
    wheel_put_by(&m->lease_wheel, slot, lease->deadline_ns);
    owner_charge(m, lease->owner, WIRE_QUOTA_LEASES, 1);
}

// A note is only information for people, so a full table or quota does not make the request fail.
__attribute__((noinline)) static void set_note(struct machine *m, struct lease *lease,
                                               const struct wire_request *request) {
    for (uint32_t claim = lease->claims; claim != 0 && m->lists.copying[TABLE_CLAIM] != 0;
         claim = claim_at(m, claim)->lease_next)
        save_for_lists(m, TABLE_CLAIM, claim); // a list shows each claim with the note
    text_free(m, lease->note);
    bool fits =
        text_room(m, text_pieces(request->value_length)) &&
        !owner_exceeds_with_text(m, lease->owner, request->value_length - lease->note_length);
    uint16_t length = fits ? request->value_length : 0;
    owner_charge_text(m, lease->owner, length - lease->note_length);
    lease->note_length = length & INT16_MAX;
    lease->note = text_store(m, wire_request_value(request), lease->note_length);
}

void lease_grant(struct machine *m, const struct wire_request *request,
                 struct machine_reply *reply) {
    bool exceeds = owner_exceeds(m, m->owner, WIRE_QUOTA_LEASES, 1) ||
                   shared_exceeds(m, request->head.flags, WIRE_QUOTA_LEASES, 1);
    uint32_t slot = exceeds ? 0 : pool_take(&m->pools[TABLE_LEASE]);
    if (slot == 0) {
        reply->status = WIRE_FULL;
        reply->detail = exceeds ? WIRE_TABLE_QUOTA + WIRE_QUOTA_LEASES : WIRE_TABLE_LEASE;
        return;
    }
    struct lease *lease = lease_at(m, slot);
    bool in_seconds = request->ttl_ms > WIRE_TTL_MS_MAX;
    uint64_t ttl = in_seconds ? (request->ttl_ms + 999) / 1000 : request->ttl_ms;
    *lease = (struct lease){
        .id = m->number,
        .deadline_ns = deadline_from_now(m, in_seconds ? ttl * 1000 : ttl),
        .ttl = (uint32_t)ttl,
        .ttl_in_seconds = in_seconds,
        .delay_ms = (uint16_t)request->delay_ms,
        .owner = m->owner,
    };
    if (request->value_length > 0) set_note(m, lease, request);
    if (request->mode & WIRE_LEASE_PAUSABLE) lease_mark_pausable(m, lease);
    lease_index(m, slot);
    reply->new_lease = lease->id;
    reply->ttl_ms = lease_ttl_ms(lease);
}

static void lease_renew(struct machine *m, struct lease *lease) {
    lease->deadline_ns = deadline_from_now(m, lease_ttl_ms(lease));
    if (lease_is_pausable(m, lease))
        lease_mark_pausable(m, lease);
    else
        lease->renewals++;
}

void lease_keepalive(struct machine *m, const struct wire_request *request,
                     struct machine_reply *reply) {
    uint32_t slot;
    reply->status = access_use_lease(m, request->lease, &slot);
    if (reply->status != WIRE_OK) return;
    struct lease *lease = lease_edit(m, slot);
    lease_renew(m, lease);
    if (request->mode & WIRE_LEASE_PAUSABLE) lease_mark_pausable(m, lease);
    reply->ttl_ms = lease_ttl_ms(lease);
    reply->taken = lease->taken;
    if (request->acquire_flags != 0) reply->taken |= (uint64_t)m->recall_sums[slot] << 32;
    reply->detail = lease->released;
    if (request->value_length > 0) set_note(m, lease, request);
}

void lease_keepalive_many(struct machine *m, const struct wire_request *request,
                          struct machine_reply *reply) {
    uint64_t id, renewed[2] = {0};
    const uint8_t *ids = (const uint8_t *)(request + 1);
    for (uint32_t i = 0; i < request->value_length / sizeof id; i++) {
        uint32_t slot;
        memcpy(&id, ids + i * sizeof id, sizeof id);
        if (access_use_lease(m, id, &slot) != WIRE_OK) continue;
        lease_renew(m, lease_edit(m, slot));
        renewed[i / 64] |= 1ull << (i % 64);
    }
    reply->renewed = renewed[0];
    reply->renewed_more = renewed[1];
}

bool lease_end(struct machine *m, uint32_t slot, enum wire_status_code status, uint64_t session) {
    if (!lock_end_all_of_lease(m, slot, status, session)) return false;
    while (lease_at(m, slot)->keys != 0) {
        if (slice_has_ended(m)) return false;
        key_destroy(m, lease_at(m, slot)->keys, WIRE_WHAT_ENDED);
    }
    assert(lease_at(m, slot)->claim_count == 0 && lease_at(m, slot)->key_count == 0 &&
           "the next lease in this slot inherits nothing");
    save_for_lists(m, TABLE_LEASE, slot);
    text_free(m, lease_at(m, slot)->note);
    owner_charge_text(m, lease_at(m, slot)->owner, -lease_at(m, slot)->note_length);
    owner_charge(m, lease_at(m, slot)->owner, WIRE_QUOTA_LEASES, -1);
    index_remove(&m->leases, index_hash_id(&m->leases, lease_at(m, slot)->id), slot);
    pool_free(&m->pools[TABLE_LEASE], slot);
    m->work++;
    return true;
}

// Finds out whether the end of the lease must wait for caches. False: the slice has ended.
static bool recall_keys(struct machine *m, uint32_t slot, uint64_t writer) {
    struct ending_leases *ending = &m->unfinished.leases;
    if (!ending->has_begun) {
        ending->has_begun = true;
        ending->waits = false;
        ending->key = m->caches != 0 ? lease_at(m, slot)->keys : 0;
    }
    for (; ending->key != 0; ending->key = key_at(m, ending->key)->lease_next, m->work++) {
        if (slice_has_ended(m)) return false;
        ending->waits |= key_recall(m, writer, ending->key, slot);
        if (lock_walk_has_stopped(m)) return false;
    }
    return true;
}

static bool end_revoked_lease(struct machine *m, const struct wire_request *request,
                              struct machine_reply *reply) {
    uint32_t slot = m->unfinished.leases.slots[0];
    if (!recall_keys(m, slot, cache_writer_of(reply))) return false;
    if (m->unfinished.leases.waits) {
        cache_postpone(reply);
        return true;
    }
    if (lease_at(m, slot)->owner != m->owner) m->foreign = request->lease; // even if it has none
    return lease_end(m, slot, WIRE_NO_LEASE, request->session);
}

static void continue_revoke(struct machine *m, const struct wire_request *request,
                            struct machine_reply *reply) {
    if (end_revoked_lease(m, request, reply))
        m->unfinished.leases.has_begun = false;
    else
        m->unfinished.next = continue_revoke;
}

void lease_revoke(struct machine *m, const struct wire_request *request,
                  struct machine_reply *reply) {
    reply->status = access_use_lease(m, request->lease, &m->unfinished.leases.slots[0]);
    if (reply->status == WIRE_OK) continue_revoke(m, request, reply);
}

static bool end_dead_lease(struct machine *m, uint32_t slot, struct machine_reply *reply) {
    const struct lease *lease = lease_at(m, slot);
    uint64_t writer = cache_writer(lease->id, 0);
    if (!recall_keys(m, slot, writer)) return false;
    if (m->unfinished.leases.waits) {
        if (!lock_end_all_of_lease(m, slot, WIRE_LEASE_EXPIRED, 0)) return false;
        wheel_put(&m->lease_wheel, slot, key_expiry_again_ns(m, lease->deadline_ns));
        cache_postpone(reply);
        return true;
    }
    if (m->writers.used != 0) cache_end_wait(m, writer);
    return lease_end(m, slot, WIRE_LEASE_EXPIRED, 0);
}

static void continue_expiry(struct machine *m, const struct wire_request *request,
                            struct machine_reply *reply) {
    struct ending_leases *ending = &m->unfinished.leases;
    for (; ending->done < ending->count; ending->done++, ending->has_begun = false) {
        uint32_t slot = ending->slots[ending->done];
        if (!pool_is_live(&m->pools[TABLE_LEASE], slot)) continue; // the list names it twice
        if (slice_has_ended(m) || !end_dead_lease(m, slot, reply)) {
            m->unfinished.next = continue_expiry;
            return;
        }
    }
    ending->count = ending->done = 0;
}

// All these leases are dead before the first one ends. Otherwise a pausable lease could get a lock
// of the first one, and pass it on in this entry, and two holders would have the same token.
void lease_expire(struct machine *m, const struct wire_request *request,
                  struct machine_reply *reply) {
    const struct wire_expiry *expiries = wire_request_value(request);
    struct ending_leases *dead = &m->unfinished.leases;
    assert(request->value_length <= WIRE_VALUE_MAX);
    for (uint32_t i = 0; i < request->value_length / sizeof *expiries; i++) {
        struct wire_expiry expiry;
        memcpy(&expiry, &expiries[i], sizeof expiry);
        uint32_t slot = lease_find(m, expiry.lease);
        if (slot == 0 || expiry.term != m->term) continue;
        const struct lease *lease = lease_at(m, slot);
        if (lease->renewals != expiry.renewals && !lease_is_pausable(m, lease)) continue;
        if (lease_end_ns(m, lease) > m->head.time_ns) continue;
        lease_edit(m, slot)->renewals &= LEASE_PAUSABLE - 1;
        dead->slots[dead->count++] = slot;
    }
    continue_expiry(m, request, reply);
}

uint32_t machine_due_leases(struct machine *m, uint64_t time_ns, struct wire_expiry *out,
                            uint32_t max) {
    uint32_t count = 0, weight = 0, slot, budget = MACHINE_WHEEL_BUDGET;
    while (count < max && weight < m->slice &&
           (slot = wheel_pop(&m->lease_wheel, time_ns, &budget)) != 0) {
        if (!pool_is_live(&m->pools[TABLE_LEASE], slot)) continue;
        const struct lease *lease = lease_at(m, slot);
        uint64_t end_ns = max_u64(lease_end_ns(m, lease), lease_spared_until_ns(m, lease, time_ns));
        if (end_ns > time_ns) { // it has been renewed, or there was an outage
            wheel_put(&m->lease_wheel, slot, end_ns);
            continue;
        }
        weight += lease_weight(lease);
        out[count++] = (struct wire_expiry){.lease = lease->id, .renewals = lease->renewals};
        wheel_put(&m->lease_wheel, slot, time_ns + MACHINE_RETRY_NS);
    }
    return count;
}
