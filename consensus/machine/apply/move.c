// Moves a machine to larger tables. Objects keep their slots, so only the indexes are built anew.
#include "machine/access/access.h"
#include "machine/locks/locks.h"

static uint32_t hash_in(const struct machine *m, const struct index *index, uint32_t slot) {
    if (index == &m->sessions) return index_hash_id(index, session_at(m, slot)->id);
    if (index == &m->nonces) return (uint32_t)index_hash(session_at(m, slot)->nonce);
    if (index == &m->leases) return index_hash_id(index, lease_at(m, slot)->id);
    if (index == &m->claims) return index_hash_id(index, claim_at(m, slot)->id);
    if (index == &m->tokens) return token_hash(m, slot);
    if (index == &m->locks) return lock_at(m, slot)->label.hash;
    if (index == &m->principals) return principal_hash(m, slot);
    if (index == &m->revocations) return revocation_hash(m, slot);
    return key_at(m, slot)->label.hash;
}

// Not every object is in an index, so the old index says which ones are.
static void move_index(struct machine *m, struct index *index, const struct index *larger) {
    const struct index old = *index;
    *index = *larger;
    for (const struct index_bucket *at = old.buckets; at <= old.buckets + old.mask; at++)
        for (uint32_t place = 1; place < INDEX_WORDS; place++) {
            uint32_t slot = at->words[place] & old.slots;
            if (slot != 0) index_add(index, hash_in(m, index, slot), slot);
        }
}

#define MOVE_ARRAY(field, highest)                                                                 \
    (move(larger->field, m->field, ((size_t)(highest) + 1) * sizeof *m->field),                    \
     m->field = larger->field)

struct machine_region machine_move(struct machine *m, void *memory,
                                   const struct machine_limits *limits, carve_move_fn move) {
    assert(limits_fit(&m->capacity, limits));
    const struct machine *larger = machine_create(memory, limits);
    const struct machine_region old = {m->pools[TABLE_SESSION].groups,
                                       machine_bytes(&m->capacity) - carve_bytes(sizeof *m)};
    MOVE_ARRAY(owners, WIRE_OWNER_FIRST - 1 + m->pools[TABLE_PRINCIPAL].capacity);
    MOVE_ARRAY(session_last, m->pools[TABLE_SESSION].high);
    MOVE_ARRAY(session_owners, m->pools[TABLE_SESSION].high);
    MOVE_ARRAY(recall_sums, m->pools[TABLE_LEASE].high);
    MOVE_ARRAY(unsettled_next, m->pools[TABLE_LOCK].high);
    MOVE_ARRAY(names.nodes, m->pools[TABLE_KEY].high);
    m->decided.nodes = m->internal.nodes = m->names.nodes;
    m->commit = larger->commit;
    uint64_t list_work = m->lists.work;
    m->lists = larger->lists; // their clients begin again
    m->lists.machine = m;
    m->lists.work = list_work;
    for (uint32_t t = 0; t < TABLES; t++) pool_move(&m->pools[t], &larger->pools[t], move);
    wheel_move(&m->lease_wheel, &larger->lease_wheel);
    wheel_move(&m->wait_wheel, &larger->wait_wheel);
    wheel_move(&m->key_wheel, &larger->key_wheel);
    move_index(m, &m->sessions, &larger->sessions);
    move_index(m, &m->nonces, &larger->nonces);
    move_index(m, &m->leases, &larger->leases);
    move_index(m, &m->locks, &larger->locks);
    move_index(m, &m->claims, &larger->claims);
    move_index(m, &m->tokens, &larger->tokens);
    move_index(m, &m->keys, &larger->keys);
    move_index(m, &m->uploads, &larger->uploads);
    move_index(m, &m->principals, &larger->principals);
    move_index(m, &m->revocations, &larger->revocations);
    m->capacity = *limits;
    return old;
}
