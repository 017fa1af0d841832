// Decisions: how much room they have, and how they are forgotten. key.c makes them.
//
// At level 0, decisions share the room of keys and can't be removed. From level 1 on, they have
// room in addition to the [limits]. So keys can't fill the room of decisions, and decisions can't
// fill the room of keys.
//
// FORGET frees the value of a decision, but the name stays closed. Otherwise a late proposal could
// make a second, different decision. A closed name is deleted only when a new decision needs the
// room: the oldest one first, and none within FORGOTTEN_KEPT_S after its FORGET. (Databases keep
// tombstones of deleted rows for the same reason.)
//
// From FEATURE_WHOLE_QUOTAS on, a closed name counts for the decision's owner during that time.
// Afterwards any new decision can have its room.
#include "machine/access/access.h"
#include "machine/keys/keys.h"

#define FORGOTTEN_KEPT_S 60u
// At most this many closed names are deleted for one new decision, unless the pieces that it lacks
// are those of closed names.
#define GO_AT_ONCE 32u
// At most this many closed names lose their owner in one entry, which takes about 100 us.
#define DISOWNED_AT_ONCE 1024u
// By one FORGET_PREFIX. That is the work of one slice, so the entry needs no second one.
#define FORGOTTEN_AT_ONCE 1024u

static uint32_t decision_pieces(const struct key *key) {
    return label_pieces(key->label.length) + text_pieces(key->value_length);
}

void decision_count_new(struct machine *m, uint32_t slot) {
    m->decisions++;
    m->decided_pieces += decision_pieces(key_at(m, slot));
    if (key_at(m, slot)->forgotten_s != 0) m->forgotten_pieces += decision_pieces(key_at(m, slot));
}

// ---------------------------------------------------------------- list of forgotten decisions

static void append_forgotten(struct machine *m, uint32_t slot) {
    struct key *key = key_edit(m, slot);
    key->lease_prev = m->forgotten_last;
    key->lease_next = 0;
    if (m->forgotten_last != 0)
        key_edit(m, m->forgotten_last)->lease_next = slot;
    else
        m->forgotten = slot;
    m->forgotten_last = slot;
    m->forgotten_pieces += decision_pieces(key);
    if (m->forgotten_owned == 0 && key->owner != 0) m->forgotten_owned = slot;
}

static bool must_be_kept(const struct machine *m, uint32_t slot) {
    return decision_seconds(m->head.time_ns) - key_at(m, slot)->forgotten_s < FORGOTTEN_KEPT_S;
}

static void disown_oldest(struct machine *m) {
    uint32_t slot = m->forgotten_owned;
    owner_charge_key(m, key_at(m, slot), -1);
    key_edit(m, slot)->owner = 0;
    while (slot != 0 && key_at(m, slot)->owner == 0) slot = key_at(m, slot)->lease_next;
    m->forgotten_owned = slot;
}

void decision_disown_forgotten(struct machine *m) {
    for (uint32_t left = DISOWNED_AT_ONCE;
         left > 0 && m->forgotten_owned != 0 && !must_be_kept(m, m->forgotten_owned); left--)
        disown_oldest(m);
}

static bool drop_oldest_forgotten(struct machine *m) {
    uint32_t slot = m->forgotten;
    if (slot == 0 || must_be_kept(m, slot)) return false;
    const struct key *key = key_at(m, slot);
    if (slot == m->forgotten_owned) disown_oldest(m);
    m->forgotten = key->lease_next;
    if (m->forgotten != 0)
        key_edit(m, m->forgotten)->lease_prev = 0;
    else
        m->forgotten_last = 0;
    m->decisions--;
    m->decided_pieces -= decision_pieces(key);
    m->forgotten_pieces -= decision_pieces(key);
    index_remove(&m->keys, key->label.hash, slot);
    label_free(m, &key->label);
    pool_free(&m->pools[TABLE_KEY], slot);
    limits_update_shared(m);
    return true;
}

uint16_t decision_reserve(struct machine *m, const struct key_change *change) {
    const struct machine_limits *agreed = &m->head.agreed;
    uint32_t pieces = label_pieces(change->name_length) + text_pieces(change->value_length);
    uint32_t tries = GO_AT_ONCE;
    if (!machine_has(m, FEATURE_FORGET)) return 0;
    // Otherwise one identity could keep the pieces from all others, with long names behind short ones.
    if (machine_has(m, FEATURE_WHOLE_QUOTAS) &&
        m->decided_pieces - m->forgotten_pieces + pieces <= decisions_max(agreed->pieces))
        tries = UINT32_MAX;
    while (m->decisions >= decisions_max(agreed->keys) ||
           m->decided_pieces + pieces > decisions_max(agreed->pieces))
        if (tries-- == 0 || !drop_oldest_forgotten(m)) return WIRE_TABLE_DECISION;
    m->pools[TABLE_KEY].limit++; // like limits_update_shared() after the decision has been made
    m->pools[TABLE_PIECE].limit += pieces;
    return 0;
}

// ---------------------------------------------------------------- forgetting

static void forget(struct machine *m, uint32_t slot, const uint8_t *name) {
    struct key *key = key_edit(m, slot);
    save_for_lists(m, TABLE_KEY, slot);
    journal_write(m, WIRE_WHAT_DELETED, &key->label, 0, key->version, 0, 0);
    tree_remove(&m->decided, name, key->label.length, slot);
    m->decided_pieces -= text_pieces(key->value_length);
    text_free(m, key->value);
    owner_charge_key(m, key, -1);
    key->value = key->value_length = 0;
    if (!machine_has(m, FEATURE_WHOLE_QUOTAS)) key->owner = 0;
    owner_charge_key(m, key, 1);
    key->modified = m->number;
    key->forgotten_s = decision_seconds(m->head.time_ns);
    append_forgotten(m, slot);
    limits_update_shared(m);
}

static void forget_name(struct machine *m, const struct wire_request *request,
                        struct machine_reply *reply) {
    uint32_t slot = key_find(m, WIRE_SPACE_DECISION, request + 1, request->name_length);
    if (slot == 0 || key_at(m, slot)->forgotten_s != 0) {
        reply->status = WIRE_NOT_FOUND;
        return;
    }
    reply->revision = key_at(m, slot)->created;
    if (request->revision != 0 && request->revision != reply->revision)
        reply->status = WIRE_CONFLICT;
    else
        forget(m, slot, wire_request_name(request));
}

// For a prefix that the stamp may read. False: a decision with that prefix is left.
static bool forget_readable(struct machine *m, uint32_t stamp, struct prefix prefix,
                            struct machine_reply *reply) {
    struct { // each decision needs the permissions of this request
        struct wire_request request;
        uint8_t name[WIRE_NAME_MAX];
    } single = {{.head.flags = stamp, .op = WIRE_OP_FORGET}};
    struct tree_span rest = key_span(m, &m->decided, prefix.bytes, prefix.length, "", 0);
    for (; rest.keys > 0; rest.keys--, reply->total++, m->work++) {
        struct tree_walk walk;
        tree_walk(&walk, &m->decided, rest.before); // forgetting changes the tree
        uint32_t slot = tree_next(&walk);
        const struct label *label = &key_at(m, slot)->label;
        label_copy(m, label, single.name);
        single.request.name_length = label->length;
        if (label->length < prefix.length || memcmp(single.name, prefix.bytes, prefix.length) != 0)
            break;
        uint16_t denial = machine_denial(m, &single.request);
        if (denial != 0 && reply->total == 0) access_deny(reply, denial);
        if (denial != 0 || reply->total == FORGOTTEN_AT_ONCE) return false;
        forget(m, slot, single.name);
    }
    return true;
}

static void forget_prefix(struct machine *m, const struct wire_request *request,
                          struct machine_reply *reply) {
    struct prefix asked = {wire_request_name(request), request->name_length},
                  parts[ACCESS_PREFIXES_MAX];
    uint32_t count = access_readable(m, request->head.flags, WIRE_SPACE_KEY, asked, parts);
    uint32_t done = 0;
    while (done < count && forget_readable(m, request->head.flags, parts[done], reply)) done++;
    reply->next_page = done < count && reply->status == WIRE_OK;
}

void decision_forget(struct machine *m, const struct wire_request *request,
                     struct machine_reply *reply) {
    (request->op == WIRE_OP_FORGET ? forget_name : forget_prefix)(m, request, reply);
}
