// The second half of a restore: checks all objects and their references, and builds the indexes and
// wheels. It does so in passes over the tables, a few slots at a time.
//
// The hash of the stream is not enough. If the node that wrote the snapshot had a damaged state, the
// hash is right, but the damage must not spread to this node.
#include "machine/access/access.h"
#include "machine/locks/locks.h"
#include "machine/sessions/sessions.h"
#include "machine/snapshot/snapshot.h"

#define STEP_SLOTS 2048u // about 100 us
// No cluster comes near it. Beyond it, numbers could wrap around, and tokens would fall.
#define NUMBER_MAX (UINT64_MAX / 2)

// ---------------------------------------------------------------- single objects

// The id of an object must be new, and nothing in it may be later than the snapshot.

static bool ends_by(uint64_t until_ns, uint64_t time_ns, uint64_t most_ms) {
    return until_ns <= time_ns || until_ns - time_ns <= most_ms * MS_NS;
}

static bool flags_are_valid(const struct machine *m, const struct claim *c) {
    uint32_t allowed = c->flags & CLAIM_LISTENS ? CLAIM_ACQUIRE_FLAGS : 0;
    if (allowed != 0 && c->token != 0) allowed |= CLAIM_RECALLED;
    if (allowed & CLAIM_RECALLED && machine_has(m, FEATURE_CACHES)) allowed |= CLAIM_CACHES;
    if (c->token == 0 && c->prev == 0 && c->mode == WIRE_MODE_EXCLUSIVE) allowed |= CLAIM_CONVERTS;
    return machine_has(m, FEATURE_KEPT_LOCKS) && c->lease != 0 && c->together == 0 &&
           (c->flags & ~allowed) == 0;
}

static bool claim_is_valid(const struct machine *m, const struct claim *c) {
    uint64_t number = m->number, time_ns = m->in.header.head.time_ns;
    if (c->id == 0 || c->id > number || c->token > number || c->since_ns > time_ns) return false;
    if (c->value_length > WIRE_VALUE_MAX || claim_find(m, c->id, c->name_index) != 0) return false;
    if (c->flags != 0 && !flags_are_valid(m, c)) return false;
    if (c->name_index >= WIRE_WANTED_MAX || c->together > WIRE_WANTED_MAX) return false;
    if (c->together != 0 && (c->token != 0 || c->lease == 0 || c->name_index >= c->together ||
                             (c->name_index != 0 && c->until_ns != UINT64_MAX)))
        return false;
    if (c->lease == 0)
        return c->token != 0 && c->lease_prev == 0 && c->lease_next == 0 &&
               ends_by(c->until_ns, time_ns, WIRE_DELAY_MS_MAX);
    return c->until_ns == UINT64_MAX ||
           (c->token == 0 && ends_by(c->until_ns, time_ns, WIRE_WAIT_MS_MAX));
}

static bool admit_claim(struct machine *m, uint32_t slot) {
    const struct claim *c = claim_at(m, slot);
    bool valid = claim_is_valid(m, c) && (c->lease == 0 || table_has(m, TABLE_LEASE, c->lease)) &&
                 (c->owner == 0 || machine_has(m, FEATURE_WHOLE_QUOTAS)) &&
                 restore_check_owner(m, c->owner);
    if (!valid || !restore_check_text(m, c->value, text_pieces(c->value_length))) return false;
    claim_index(m, slot);
    claim_count_flags(m, c, 1);
    owner_charge(m, claim_owner(m, c), WIRE_QUOTA_CLAIMS, 1);
    owner_charge_text(m, claim_owner(m, c), c->value_length);
    return true;
}

static bool admit_session(struct machine *m, uint32_t slot) {
    const struct session *s = session_at(m, slot);
    bool valid = s->id > 0 && s->id <= s->last_index && s->last_index <= m->number &&
                 s->last_ns <= m->in.header.head.time_ns && session_is_unique(m, s) &&
                 restore_check_owner(m, s->owner);
    if (valid) session_index(m, slot);
    return valid;
}

static bool ttl_is_valid(const struct machine *m, const struct lease *l) {
    if (l->ttl_in_seconds)
        return machine_has(m, FEATURE_COMMITS) && lease_ttl_ms(l) > WIRE_TTL_MS_MAX;
    return l->ttl >= WIRE_TTL_MS_MIN && l->ttl <= WIRE_TTL_MS_MAX;
}

static bool admit_lease(struct machine *m, uint32_t slot) {
    const struct lease *l = lease_at(m, slot);
    bool valid = l->id > 0 && l->id <= m->number && ttl_is_valid(m, l) &&
                 l->delay_ms <= WIRE_DELAY_MS_MAX &&
                 l->deadline_ns <= restored_deadline_max(m, lease_ttl_ms(l)) &&
                 l->note_length <= (machine_has(m, FEATURE_NOTES) ? WIRE_NOTE_MAX : 0) &&
                 restore_check_text(m, l->note, text_pieces(l->note_length)) &&
                 lease_find(m, l->id) == 0 && restore_check_owner(m, l->owner);
    if (!valid) return false;
    lease_index(m, slot);
    owner_charge_text(m, l->owner, l->note_length);
    return true;
}

static bool admit_lock(struct machine *m, uint32_t slot) {
    const struct lock *lock = lock_at(m, slot);
    bool valid = lock->created <= m->number &&
                 lock->has_listeners <= machine_has(m, FEATURE_KEPT_LOCKS) &&
                 lock->has_caches <= machine_has(m, FEATURE_CACHES) && lock->reserved == 0 &&
                 restore_check_label(m, &lock->label);
    if (valid) lock_index(m, slot);
    return valid;
}

// ---------------------------------------------------------------- references between objects

static bool lock_is_valid(struct machine *m, uint32_t slot) {
    m->in.claims_of_locks += (uint64_t)lock_at(m, slot)->holders + lock_at(m, slot)->waiters;
    if (lock_check_claims(m, slot) != NULL) return false;
    for (uint32_t at = lock_at(m, slot)->first_holder; at != 0; at = claim_at(m, at)->next)
        token_index(m, at);
    return true;
}

static bool lease_is_valid(struct machine *m, uint32_t slot) {
    m->in.claims_of_leases += lease_at(m, slot)->claim_count;
    return lease_check_claims(m, slot) == NULL && restore_check_keys_of_lease(m, slot);
}

static bool claim_is_linked(struct machine *m, uint32_t slot) {
    m->in.claims_with_lease += claim_at(m, slot)->lease != 0;
    return claim_check_together(m, slot) == NULL;
}

// Each claim must be in the list of exactly one lock. Each claim and key must be in the list of its
// lease, if it has one. Each piece must belong to exactly one name or value, and each part to an
// upload. After the lists have been checked, it is enough to compare the totals.
static bool totals_are_equal(const struct machine *m) {
    const struct snapshot_in *in = &m->in;
    for (uint32_t t = 0; t < TABLES_FIRST; t++)
        if (m->pools[t].used != in->header.counts[t]) return false;
    return in->link.principals == m->pools[TABLE_PRINCIPAL].used &&
           in->revocations == m->pools[TABLE_REVOCATION].used &&
           in->claims_of_locks == m->pools[TABLE_CLAIM].used &&
           in->claims_of_leases == in->claims_with_lease &&
           in->keys_of_leases == in->keys_with_lease && in->large_keys == in->bound_uploads &&
           in->records_of_uploads == m->upload_records &&
           in->pieces_of_texts == m->pools[TABLE_PIECE].used;
}

// ---------------------------------------------------------------- passes

static const struct check_pass {
    enum machine_table table;
    bool (*check)(struct machine *m, uint32_t slot);
} passes[] = {
    {TABLE_PRINCIPAL, principal_restore},
    {TABLE_SESSION, admit_session},
    {TABLE_LEASE, admit_lease},
    {TABLE_LOCK, admit_lock},
    {TABLE_CLAIM, admit_claim},
    {TABLE_KEY, restore_admit_key},
    {TABLE_LOCK, lock_is_valid},
    {TABLE_LEASE, lease_is_valid},
    {TABLE_CLAIM, claim_is_linked},
    {TABLE_SESSION, restore_check_replies},
    {TABLE_REVOCATION, revocation_restore},
    {TABLE_KEY, restore_link_upload},
};
#define PASSES (sizeof passes / sizeof passes[0])

// Returns the number of slots that it has seen, at most `budget`.
static uint32_t continue_pass(struct machine *m, uint32_t budget) {
    struct snapshot_in *in = &m->in;
    const struct check_pass *pass = &passes[in->pass];
    const struct pool *pool = &m->pools[pass->table];
    uint32_t seen = 0;
    if (pass->check == restore_link_upload && m->upload_records == 0) in->checked = pool->high;
    for (; seen < budget && in->checked < pool->high && !in->bad; seen++) {
        uint32_t slot = ++in->checked;
        in->bad = pool_is_live(pool, slot) && !pass->check(m, slot);
        seen += min_u32(in->extra_work, budget - seen - 1);
        in->extra_work = 0;
    }
    if (in->checked == pool->high) {
        in->pass++;
        in->checked = 0;
    }
    return seen;
}

bool machine_restore_step(struct machine *m) {
    struct snapshot_in *in = &m->in;
    if (!in->active || !in->ended || in->buffered != 0) in->bad = true;
    for (uint32_t budget = STEP_SLOTS; budget > 0 && in->pass < PASSES && !in->bad;)
        budget -= continue_pass(m, budget);
    return !in->bad && (in->pass < PASSES || restore_sort_names(m));
}

static void adopt_state(struct machine *m) { // all checks have passed: the machine can run again
    const struct snapshot_in *in = &m->in;
    for (uint32_t t = 0; t < TABLES; t++) pool_put_end(&m->pools[t]);
    pool_unselect(&m->pools[TABLE_PIECE]); // see restore_check_text()
    for (uint32_t slot = 1; slot <= m->pools[TABLE_SESSION].high; slot++)
        if (!pool_is_live(&m->pools[TABLE_SESSION], slot)) m->session_last[slot] = UINT64_MAX;
    principal_link_roles(m);
    m->head = in->header.head;
    m->hashes_from = m->head.applied;
    m->hashes[m->head.applied % MACHINE_HASHES] = m->head.hash;
    m->stored = in->link;
    m->stored.previous = m->head.applied;
    if (m->journal != NULL && !in->placed) // the node that wrote the snapshot had no journal
        journal_clear(m->journal, (struct journal_place){.revision = m->number + 1});
}

bool machine_restore_end(struct machine *m) {
    while (machine_restore_step(m)) continue;
    bool good = !m->in.bad && m->number <= NUMBER_MAX && totals_are_equal(m) &&
                restore_check_forgotten_decisions(m) &&
                (m->newest.key != 0) == machine_has(m, FEATURE_COMMITS);
    if (good)
        adopt_state(m);
    else
        machine_clear(m);
    m->in.active = false;
    return good;
}
