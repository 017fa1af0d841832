// A hash of the whole state, which is equal for equal states. It is the sum of the hashes of all
// objects, so their order does not matter. References are hashed as ids and names, so slot numbers
// don't matter either.
#include "machine/format/hash.h"
#include "machine/locks/locks.h"

static uint64_t session_digest(const struct machine *m, uint32_t slot) {
    struct session session = *session_at(m, slot);
    uint8_t value[WIRE_VALUE_MAX];
    uint64_t digest = TABLE_SESSION;
    for (uint32_t i = 0; i < WIRE_SESSION_WINDOW; i++) {
        struct cached_reply *cached = &session.replies[i];
        text_copy(m, cached->value, value, cached->value_length);
        digest = hash_bytes(digest, value, cached->value_length);
        cached->value = 0;
    }
    if (machine_has(m, FEATURE_RETRY_NUMBERS))
        digest = hash_bytes(digest, session.executed, sizeof session.executed);
    return hash_bytes(digest + session.owner, &session, offsetof(struct session, owner));
}

static uint64_t lease_digest(const struct machine *m, const struct lease *lease) {
    uint64_t facts[] = {lease->id,           lease->deadline_ns, lease->renewals,
                        lease_ttl_ms(lease), lease->claim_count, lease->key_count,
                        lease->taken,        lease->delay_ms};
    uint64_t digest = hash_bytes(TABLE_LEASE + ((uint64_t)lease->owner << 32), facts, sizeof facts);
    digest += lease->released;
    uint8_t note[WIRE_NOTE_MAX];
    text_copy(m, lease->note, note, lease->note_length);
    return lease->note != 0 ? hash_bytes(digest, note, lease->note_length) : digest;
}

static uint64_t claim_digest(const struct machine *m, uint64_t seed, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    uint64_t facts[] = {claim->id,
                        claim->token,
                        claim->session,
                        claim->since_ns,
                        claim->until_ns,
                        claim_lease_id(m, slot),
                        claim->priority,
                        claim->mode,
                        claim->name_index | (uint64_t)claim->together << 8 |
                            (uint64_t)claim->flags << 16 | (uint64_t)claim->owner << 24};
    uint8_t value[WIRE_VALUE_MAX];
    text_copy(m, claim->value, value, claim->value_length);
    return hash_bytes(hash_bytes(seed, facts, sizeof facts), value, claim->value_length);
}

// Contains the holders and the queue in their order.
static uint64_t lock_digest(const struct machine *m, uint32_t slot) {
    const struct lock *lock = lock_at(m, slot);
    uint8_t name[WIRE_NAME_MAX];
    label_copy(m, &lock->label, name);
    uint64_t digest = hash_bytes(TABLE_LOCK + lock->created, name, lock->label.length);
    digest += (uint64_t)lock->has_listeners << 24 | (uint64_t)lock->limit << 8 | lock->policy;
    digest += (uint64_t)lock->has_caches << 25;
    for (uint32_t at = lock->first_holder; at != 0; at = claim_at(m, at)->next)
        digest = claim_digest(m, digest, at);
    for (uint32_t at = lock->first_waiter; at != 0; at = claim_at(m, at)->next)
        digest = claim_digest(m, digest, at);
    return digest;
}

static uint64_t key_digest(const struct machine *m, uint32_t slot) {
    const struct key *key = key_at(m, slot);
    uint64_t facts[] = {key->created, key->modified, key->version,
                        key->lease != 0 ? lease_at(m, key->lease)->id : 0};
    uint8_t name[WIRE_NAME_MAX], value[WIRE_VALUE_MAX];
    label_copy(m, &key->label, name);
    text_copy(m, key->value, value, key->value_length);
    uint64_t digest = hash_bytes(TABLE_KEY + key->label.space, facts, sizeof facts);
    digest += key->forgotten_s + ((uint64_t)key->owner << 32);
    if (key_form(key) & WIRE_FORM_EXPIRES || key->label.space == WIRE_SPACE_UPLOAD)
        digest += key_deadline(key);
    digest = hash_bytes(digest, name, key->label.length);
    return hash_bytes(digest, value, key->value_length);
}

// With what it uses, which each node counts for itself.
static uint64_t principal_digest(const struct machine *m, const struct principal *principal) {
    const struct owner *owner = &m->owners[wire_stamp_owner(principal->stamp)];
    return hash_bytes(hash_bytes(owner->role_count, principal, sizeof *principal), owner->used,
                      sizeof owner->used);
}

uint64_t machine_digest(const struct machine *m) {
    uint64_t digest = hash_bytes(TABLES_FIRST, &m->head, sizeof m->head);
    if (machine_has(m, FEATURE_CLUSTER_UID))
        digest = hash_bytes(digest, &m->cluster, sizeof m->cluster);
    if (machine_has(m, FEATURE_COMMITS)) digest = hash_bytes(digest, &m->newest, sizeof m->newest);
    digest += m->closed_until_ns + m->former_nodes + m->outages.paused_ms + m->outages.resumed_ns;
    digest += m->packed + m->log_size + m->last_backup_s;
    if (m->writers.used != 0) digest = hash_bytes(digest, &m->writers, sizeof m->writers);
    if (m->members.version > 0) digest = hash_bytes(digest, &m->members, sizeof m->members);
    for (uint32_t t = 0; t < TABLES; t++) {
        const struct pool *pool = &m->pools[t];
        for (uint32_t slot = 1; slot <= pool->high; slot++) {
            if (!pool_is_live(pool, slot)) continue;
            if (t == TABLE_SESSION)
                digest += session_digest(m, slot);
            else if (t == TABLE_LEASE)
                digest += lease_digest(m, lease_at(m, slot));
            else if (t == TABLE_LOCK)
                digest += lock_digest(m, slot);
            else if (t == TABLE_KEY)
                digest += key_digest(m, slot);
            else if (t == TABLE_PRINCIPAL)
                digest += principal_digest(m, principal_at(m, slot));
            else if (t == TABLE_REVOCATION)
                digest +=
                    hash_bytes(slot, revocation_at(m, slot), record_bytes(t, m->cluster.level));
        }
    }
    return digest;
}
