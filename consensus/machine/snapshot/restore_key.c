// Checks restored names, values, keys and cached replies, and sorts the keys. See restore_check.c.
#include "machine/access/access.h"
#include "machine/keys/keys.h"
#include "machine/sessions/sessions.h"
#include "machine/snapshot/snapshot.h"

#define SORT_STEP_ENTRIES 32768u // about 100 us

// No snapshot is written during a restore. So the pool's selection is free to mark the pieces that
// already belong to a text.
bool restore_check_text(struct machine *m, uint32_t first, uint32_t pieces) {
    const struct pool *pool = &m->pools[TABLE_PIECE];
    uint32_t count = 0;
    for (uint32_t at = first; at != 0; count++) {
        if (!table_has(m, TABLE_PIECE, at) || pool->selected[at / POOL_GROUP].any & pool_bit(at))
            return false;
        pool->selected[at / POOL_GROUP].any |= pool_bit(at);
        at = ((const struct piece *)pool_at(pool, at))->next;
    }
    m->in.pieces_of_texts += count;
    return count == pieces;
}

// The whole name. Only a long one is copied to the buffer.
static const uint8_t *name_of(const struct machine *m, const struct label *label,
                              uint8_t buffer[WIRE_NAME_MAX]) {
    if (label->more == 0) return label->bytes;
    label_copy(m, label, buffer);
    return buffer;
}

bool restore_check_label(struct machine *m, const struct label *label) {
    uint8_t buffer[WIRE_NAME_MAX];
    static const uint8_t zeros[LABEL_INLINE];
    uint32_t here = label_here(label->length);
    // The journal copies the bytes after the name as padding.
    if (memcmp(label->bytes + here, zeros, LABEL_INLINE - here) != 0) return false;
    if (label->length == 0 || !restore_check_text(m, label->more, label_pieces(label->length)))
        return false;
    return label->hash ==
           (uint32_t)label_hash(label->space, name_of(m, label, buffer), label->length);
}

static bool name_is_unique(const struct machine *m, const struct label *label) {
    uint8_t buffer[WIRE_NAME_MAX];
    return index_first(&m->keys, label->hash).slot == 0 ||
           key_find(m, label->space, name_of(m, label, buffer), label->length) == 0;
}

static bool restore_check_decision(const struct machine *m, const struct key *key) {
    if (key->version != 1 || key->lease != 0) return false;
    if (key->forgotten_s == 0)
        return key->modified == key->created && key->lease_prev == 0 && key->lease_next == 0;
    return machine_has(m, FEATURE_FORGET) && key->modified > key->created &&
           key->value_length == 0 && (key->owner == 0 || machine_has(m, FEATURE_WHOLE_QUOTAS)) &&
           key->forgotten_s <= decision_seconds(m->in.header.head.time_ns);
}

static bool key_is_valid(struct machine *m, const struct key *key) {
    if (key->created == 0 || key->created > key->modified || key->modified > m->number ||
        key->value_length > WIRE_VALUE_MAX)
        return false;
    return restore_check_label(m, &key->label) &&
           restore_check_text(m, key->value, text_pieces(key->value_length));
}

// The index of keys and decisions has less room than their table.
static bool named_key_is_valid(const struct machine *m, const struct key *key) {
    bool decision = key->label.space == WIRE_SPACE_DECISION;
    return (decision ? restore_check_decision(m, key) : restore_check_form(m, key)) &&
           m->in.named_keys < m->capacity.keys + decisions_max(m->capacity.keys) &&
           name_is_unique(m, &key->label);
}

// The keys that have to be sorted. They use the pool's room for copies.
static struct tree_entry *unsorted_names(const struct machine *m) {
    return (void *)m->pools[TABLE_KEY].copies;
}

static uint64_t window_of(const void *machine, uint32_t slot, uint32_t from) {
    const struct label *label = &key_at(machine, slot)->label;
    uint8_t buffer[WIRE_NAME_MAX];
    return tree_window(name_of(machine, label, buffer), label->length, from);
}

// Checks a restored key, charges its owner's quotas and indexes it. False: the snapshot is damaged.
bool restore_admit_key(struct machine *m, uint32_t slot) {
    const struct key *key = key_at(m, slot);
    if (!key_is_valid(m, key) || !restore_check_owner(m, key->owner)) return false;
    owner_charge_key(m, key, 1);
    if (key_form(key) & WIRE_FORM_EXPIRES) key_index_deadline(m, slot);
    if (key->label.space == WIRE_SPACE_UPLOAD) return restore_admit_upload(m, slot);
    if (!named_key_is_valid(m, key)) return false;
    key_index(m, slot);
    m->in.named_keys++;
    m->in.large_keys += (key_form(key) & WIRE_FORM_LARGE) != 0;
    m->in.keys_with_lease += key->lease != 0;
    if (key->label.space == WIRE_SPACE_KEY) {
        unsorted_names(m)[m->in.names++] = (struct tree_entry){window_of(m, slot, 0), slot};
        return true;
    }
    key_sort(m, slot);
    if (key->label.space == WIRE_SPACE_INTERNAL) return true;
    decision_count_new(m, slot);
    m->in.forgotten += key->forgotten_s != 0;
    if (key->forgotten_s != 0 && key->lease_prev == 0) m->forgotten = slot;
    return true;
}

// Is the list of forgotten decisions intact, and does it contain all of them?
bool restore_check_forgotten_decisions(struct machine *m) {
    const struct pool *keys = &m->pools[TABLE_KEY];
    uint32_t left = m->in.forgotten, prev = 0;
    uint32_t least_step = machine_has(m, FEATURE_FORGET_PREFIX) ? 0 : 1; // between their revisions
    for (uint32_t at = m->forgotten; at != 0; at = key_at(m, at)->lease_next) {
        if (!table_has(m, TABLE_KEY, at) || left-- == 0) return false;
        const struct key *key = key_at(m, at);
        if (!key_is_forgotten(key) || key->lease_prev != prev) return false;
        if (prev != 0 && key->modified < key_at(m, prev)->modified + least_step) return false;
        if (m->forgotten_owned == 0 && key->owner != 0) m->forgotten_owned = at;
        prev = at;
    }
    m->forgotten_last = prev;
    limits_update_shared(m);
    return left == 0 && keys->used <= keys->limit &&
           m->pools[TABLE_PIECE].used <= m->pools[TABLE_PIECE].limit;
}

bool restore_sort_names(struct machine *m) {
    struct tree_builder *builder = &m->in.tree;
    if (builder->tree == NULL) tree_build_begin(builder, &m->names, unsorted_names(m), m->in.names);
    return tree_build_step(builder, window_of, m, SORT_STEP_ENTRIES);
}

bool restore_check_keys_of_lease(struct machine *m, uint32_t slot) {
    const struct lease *lease = lease_at(m, slot);
    uint32_t count = 0, prev = 0;
    for (uint32_t at = lease->keys; at != 0; at = key_at(m, at)->lease_next) {
        if (!table_has(m, TABLE_KEY, at) || count++ == lease->key_count) return false;
        const struct key *key = key_at(m, at);
        if (key->lease != slot || key->lease_prev != prev) return false;
        prev = at;
    }
    m->in.keys_of_leases += count;
    return count == lease->key_count;
}

static bool cached_reply_is_valid(struct machine *m, const struct cached_reply *cached) {
    if (cached->op == WIRE_OP_TXN)
        return cached->value_length <= WIRE_VALUE_MAX &&
               restore_check_text(m, cached->value, text_pieces(cached->value_length));
    if (cached->value_length != 0) return false;
    if (session_retry_of(cached) != WIRE_RETRY_DECISION || cached->status != WIRE_OK)
        return cached->value == 0;
    if (machine_has(m, FEATURE_COMMAND_MARKS)) return true; // from level 1 on, nothing uses `value`
    return table_has(m, TABLE_KEY, cached->value) &&
           key_at(m, cached->value)->label.space == WIRE_SPACE_DECISION &&
           key_at(m, cached->value)->created == cached->token;
}

bool restore_check_replies(struct machine *m, uint32_t slot) {
    for (uint32_t i = 0; i < WIRE_SESSION_WINDOW; i++)
        if (!cached_reply_is_valid(m, &session_at(m, slot)->replies[i])) return false;
    return true;
}
