// Finds the holders that have a token, in a time that does not depend on the lock's other holders.
//
// The list of holders begins with the highest token. Holders that were granted by one entry have
// the same token, and follow each other. Most claims were granted by the entry that requested them.
// Their token is also their id, so the index of claims finds them. The index of tokens has the
// others: the first holder with each such token, unless it begins the list.
#include "machine/locks/locks.h"

static uint32_t hash_of(uint32_t lock, uint64_t token) {
    return (uint32_t)index_hash(index_hash(token) + lock);
}

uint32_t token_hash(const struct machine *m, uint32_t slot) {
    return hash_of(claim_at(m, slot)->lock, claim_at(m, slot)->token);
}

static bool is_indexed(const struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    if (claim->token == claim->id || claim->prev == 0) return false;
    return claim_at(m, claim->prev)->token != claim->token;
}

void token_index(struct machine *m, uint32_t slot) {
    if (!is_indexed(m, slot)) return;
    if (!m->has_used_tokens) __atomic_store_n(&m->has_used_tokens, true, __ATOMIC_RELAXED);
    index_add(&m->tokens, token_hash(m, slot), slot);
}

void token_unindex(struct machine *m, uint32_t slot) {
    if (is_indexed(m, slot)) index_remove(&m->tokens, token_hash(m, slot), slot);
}

static uint32_t find_indexed(const struct machine *m, uint32_t lock, uint64_t token) {
    if (!m->has_used_tokens) return 0;
    uint32_t hash = hash_of(lock, token);
    for (struct index_at at = index_first(&m->tokens, hash); at.slot != 0;
         at = index_next(&m->tokens, hash, at))
        if (claim_at(m, at.slot)->token == token && claim_at(m, at.slot)->lock == lock)
            return at.slot;
    return 0;
}

uint32_t lock_find_by_token(const struct machine *m, uint32_t slot, uint64_t token) {
    uint32_t at = claim_find_on_lock(m, token, slot) ?: lock_at(m, slot)->first_holder;
    if (at == 0 || claim_at(m, at)->token < token) return 0;
    return claim_at(m, at)->token == token ? at : find_indexed(m, slot, token);
}

static bool has_token(const struct machine *m, uint32_t at, uint64_t token) {
    return at != 0 && claim_at(m, at)->token == token;
}

bool lock_holds(const struct machine *m, uint32_t slot, uint64_t token, uint64_t time_ns) {
    uint32_t at = lock_find_by_token(m, slot, token);
    while (has_token(m, at, token) && !claim_alive(m, at, time_ns)) at = claim_at(m, at)->next;
    return has_token(m, at, token);
}

bool lock_holds_now(struct machine *m, uint32_t slot, uint64_t token) {
    uint32_t at = m->unfinished.held ?: lock_find_by_token(m, slot, token);
    for (; has_token(m, at, token) && !claim_alive(m, at, m->head.time_ns); m->work++) {
        if (slice_has_ended(m)) {
            m->unfinished.held = at;
            return false;
        }
        at = claim_at(m, at)->next;
    }
    m->unfinished.held = 0;
    return has_token(m, at, token);
}
