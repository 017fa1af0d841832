// Keys: names with values. Decisions are stored in the same table, in a space of their own.
//
// The revision of a key is the number of the entry that last changed it. So revisions rise over all
// keys, and they are the same on every replica. The version counts the changes of one key since it
// was created. A client can require a certain version, so that it does not overwrite a change that
// it has not seen.
//
// Every change takes four steps, whether it is a command or part of a transaction:
//   key_check_change()   is the change allowed?
//   key_reserve()        is there room for it?
//   key_recall_change()  have all caches given the key up?
//   key_change()         makes the change, and cannot fail
//
// The entry that ends a lease also deletes the keys that are bound to the lease. Until that entry
// is applied, clients can read the keys, even after the lease's deadline. If that matters to a
// client, it asks for the state of the lease.
#include <stdckdint.h>

#include "machine/access/access.h"
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"

uint32_t key_find(const struct machine *m, uint8_t space, const void *name, uint32_t length) {
    return key_find_in(m, &m->keys, space, name, length);
}

static struct tree *tree_of(struct machine *m, uint8_t space) {
    return space == WIRE_SPACE_KEY        ? &m->names
           : space == WIRE_SPACE_DECISION ? &m->decided
                                          : &m->internal;
}

void key_index(struct machine *m, uint32_t slot) {
    index_add(&m->keys, key_at(m, slot)->label.hash, slot);
}

void key_sort(struct machine *m, uint32_t slot) { // adds the key to its tree of names
    const struct label *label = &key_at(m, slot)->label;
    uint8_t name[WIRE_NAME_MAX], other[WIRE_NAME_MAX];
    struct tree *tree = tree_of(m, label->space);
    if (key_is_forgotten(key_at(m, slot))) return;
    label_copy(m, label, name);
    uint32_t nearest = tree_nearest(tree, name, label->length), place = 0;
    if (nearest != 0) {
        const struct label *near = &key_at(m, nearest)->label;
        label_copy(m, near, other);
        place = tree_place(name, label->length, other, near->length);
    }
    tree_add(tree, name, label->length, slot, place);
}

// ---------------------------------------------------------------- leases

static void key_unbind(struct machine *m, uint32_t slot) {
    struct key *key = key_edit(m, slot);
    if (key->lease == 0) return;
    struct lease *lease = lease_edit(m, key->lease);
    if (key->lease_prev != 0)
        key_edit(m, key->lease_prev)->lease_next = key->lease_next;
    else
        lease->keys = key->lease_next;
    if (key->lease_next != 0) key_edit(m, key->lease_next)->lease_prev = key->lease_prev;
    lease->key_count--;
    key->lease = key->lease_prev = key->lease_next = 0;
}

static void key_bind(struct machine *m, uint32_t slot, uint32_t lease_slot) {
    struct key *key = key_edit(m, slot);
    if (key->lease == lease_slot) return;
    key_unbind(m, slot);
    if (lease_slot == 0) return;
    struct lease *lease = lease_edit(m, lease_slot);
    key->lease = lease_slot;
    key->lease_next = lease->keys;
    if (lease->keys != 0) key_edit(m, lease->keys)->lease_prev = slot;
    lease->keys = slot;
    lease->key_count++;
}

// ---------------------------------------------------------------- records

static uint32_t key_create(struct machine *m, uint8_t space, const void *name, uint32_t length) {
    uint32_t slot = pool_take(&m->pools[TABLE_KEY]);
    assert(slot != 0 && "the caller has checked that there is room");
    struct key *key = key_at(m, slot);
    *key = (struct key){.created = m->number};
    label_store(m, &key->label, label_hash(space, name, length), space, name, length);
    key_index(m, slot);
    key_sort(m, slot);
    return slot;
}

// Reports a change to watchers, with the new value if there is one.
static void key_write_event(struct machine *m, uint32_t slot, enum wire_what what) {
    const struct key *key = key_at(m, slot);
    uint64_t lease = key->lease != 0 ? lease_at(m, key->lease)->id : 0;
    bool there = what == WIRE_WHAT_PUT || what == WIRE_WHAT_DECIDED;
    if (key->label.space == WIRE_SPACE_KEY)
        m->newest.key = m->number;
    else if (key->label.space == WIRE_SPACE_INTERNAL)
        m->newest.internal_key = m->number;
    journal_write(m, what, &key->label, lease, key->version, key->value,
                  there ? key->value_length : 0);
}

void key_destroy(struct machine *m, uint32_t slot, enum wire_what why) {
    const struct key *key = key_at(m, slot);
    uint8_t name[WIRE_NAME_MAX];
    save_for_lists(m, TABLE_KEY, slot);
    m->work += 1 + (key->label.length + key->value_length) / 128u; // each piece can miss the cache
    if (key->form != 0) key_clear_form(m, slot, NULL);
    key_write_event(m, slot, why);
    owner_charge_key(m, key, -1);
    label_copy(m, &key->label, name);
    key_unbind(m, slot);
    tree_remove(tree_of(m, key->label.space), name, key->label.length, slot);
    index_remove(&m->keys, key->label.hash, slot);
    label_free(m, &key->label);
    text_free(m, key->value);
    pool_free(&m->pools[TABLE_KEY], slot);
}

static void key_store(struct machine *m, const struct key_change *change) {
    save_for_lists(m, TABLE_KEY, change->slot);
    struct key *key = key_edit(m, change->slot);
    uint32_t length = change->value_length;
    if (__builtin_expect(key->form != 0, 0)) key_clear_form(m, change->slot, change);
    uint16_t owner = change->is_for_owner ? change->owner : (uint16_t)m->owner;
    if (key->owner != owner) {
        owner_charge_key(m, key, -1);
        key->owner = owner;
        owner_charge_key(m, key, 1);
    }
    owner_charge(m, owner, WIRE_QUOTA_BYTES, (int64_t)length - key->value_length);
    key->value = text_replace(m, key->value, change->value, length);
    key->value_length = (uint16_t)length;
    key->modified = m->number;
    key->version++;
}

void key_reset_history(struct machine *m, uint32_t slot) {
    save_for_lists(m, TABLE_KEY, slot);
    struct key *key = pool_edit(&m->pools[TABLE_KEY], slot);
    key->created = m->number;
    key->version = 0;
}

// ---------------------------------------------------------------- changes

static void read_current(const struct machine *m, struct key_change *change) {
    const struct key *key = change->slot != 0 ? key_at(m, change->slot) : NULL;
    change->revision = key != NULL ? key->modified : 0;
    change->number = key != NULL ? key->version : 0;
}

// A counter is stored as decimal text, so that clients can write and read it like any other value.
// False: the value is not such a number, or the sum overflows.
static bool add_to_counter(const struct machine *m, struct key_change *change) {
    const struct key *key = change->slot != 0 ? key_at(m, change->slot) : NULL;
    int64_t sum = 0;
    if (key != NULL && !text_read_number(m, key->value, key->value_length, &sum)) return false;
    if (change->absolute)
        sum = (int64_t)change->addend;
    else if (ckd_add(&sum, sum, (int64_t)change->addend))
        return false;
    change->value = change->sum;
    change->value_length = (uint16_t)text_number(sum, change->sum);
    change->number = (uint64_t)sum;
    change->lease_slot = key != NULL ? key->lease : 0;
    if (key != NULL && key->form & WIRE_FORM_EXPIRES) {
        change->form = WIRE_FORM_EXPIRES;
        change->deadline_ns = key_deadline(key);
    }
    return true;
}

__attribute__((always_inline)) static inline uint16_t check_found(const struct machine *m,
                                                                  struct key_change *change) {
    read_current(m, change);
    if (change->op == WIRE_OP_ADD) return add_to_counter(m, change) ? WIRE_OK : WIRE_MISMATCH;
    if (change->lease != 0) {
        enum wire_status_code status =
            lease_check(m, change->lease, m->head.time_ns, &change->lease_slot);
        if (status != WIRE_OK) return status;
    }
    bool must_be = change->op == WIRE_OP_DELETE || change->mode == WIRE_PUT_REPLACE;
    bool must_not = change->mode == WIRE_PUT_CREATE || change->mode == WIRE_PUT_SEQUENTIAL;
    if (must_be && change->slot == 0) return WIRE_NOT_FOUND;
    if (must_not && change->slot != 0) return WIRE_CONFLICT;
    return change->version == 0 || change->version == change->number ? WIRE_OK : WIRE_CONFLICT;
}

enum wire_status_code key_check_found(const struct machine *m, struct key_change *change) {
    return check_found(m, change);
}

enum wire_status_code key_check_change(const struct machine *m, struct key_change *change) {
    change->slot = key_find(m, change->space, change->name, change->name_length);
    return check_found(m, change);
}

struct key_room key_room(const struct machine *m) { // how many keys and pieces are free
    const struct pool *keys = &m->pools[TABLE_KEY], *pieces = &m->pools[TABLE_PIECE];
    return (struct key_room){.keys = keys->limit - keys->used,
                             .pieces = pieces->limit - pieces->used};
}

static bool has_key_quotas(const struct machine *m) {
    const uint64_t *quotas = m->owners[m->owner].quotas;
    return m->owner != 0 && (quotas[WIRE_QUOTA_KEYS] | quotas[WIRE_QUOTA_BYTES]) != 0;
}

// Above a quota, an identity may still exchange keys. But a gateway can add a key for each of them
// (WIRE_STEP_KEEP_OWNER), so that would have no end while the identity has such keys.
static bool exceeds(const struct machine *m, enum wire_quota quota, bool gains_key, int64_t more,
                    int64_t of_uploads) {
    const struct owner *own = &m->owners[m->owner];
    bool must_fit = more > 0 || (gains_key && own->empty_expiring_keys > 0 &&
                                 machine_has(m, FEATURE_KEEP_OWNER));
    return must_fit && own->quotas[quota] != 0 &&
           owner_shared_use(own, quota) - (uint64_t)of_uploads + (uint64_t)more >
               own->quotas[quota];
}

// A key counts for whoever has written it last. Returns 0, or the quota that the change would exceed.
static uint16_t reserve_quota(const struct machine *m, const struct key_change *change,
                              struct key_room *room) {
    const struct key *key = change->slot != 0 ? key_at(m, change->slot) : NULL;
    bool gains_key = key == NULL || key->owner != m->owner;
    if (!gains_key) {
        room->more_keys--;
        room->more_bytes -= key_bytes(key);
    }
    if (change->op == WIRE_OP_DELETE) return 0;
    room->more_keys++;
    room->more_bytes +=
        change->name_length +
        (change->form & WIRE_FORM_LARGE ? (int32_t)change->large_length : change->value_length);
    if (exceeds(m, WIRE_QUOTA_KEYS, gains_key, room->more_keys, room->uploads))
        return WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS;
    return exceeds(m, WIRE_QUOTA_BYTES, gains_key, room->more_bytes, room->uploaded)
               ? WIRE_TABLE_QUOTA + WIRE_QUOTA_BYTES
               : 0;
}

static inline uint16_t reserve_tables(const struct machine *m, const struct key_change *change,
                                      struct key_room *room) {
    bool creates = change->slot == 0;
    uint32_t name = label_pieces(change->name_length), value = text_pieces(change->value_length);
    if (!creates) room->pieces += text_pieces(key_at(m, change->slot)->value_length);
    if (change->op == WIRE_OP_DELETE) {
        room->keys++;
        room->pieces += name;
        return 0;
    }
    uint32_t pieces = creates ? name + value : value, lease = change->lease_slot;
    if (lease != 0 && (creates || key_at(m, change->slot)->lease != lease) &&
        lease_at(m, lease)->key_count + room->bound++ >= WIRE_LEASE_KEYS_MAX)
        return WIRE_TABLE_LEASE_KEYS;
    if (creates && room->keys == 0) return WIRE_TABLE_KEY;
    if (room->pieces < pieces) return WIRE_TABLE_PIECE;
    room->keys -= creates;
    room->pieces -= pieces;
    return 0;
}

__attribute__((noinline)) static uint16_t reserve_quota_and_tables(const struct machine *m,
                                                                   const struct key_change *change,
                                                                   struct key_room *room) {
    uint16_t quota = change->is_for_owner ? 0 : reserve_quota(m, change, room);
    return quota != 0 ? quota : reserve_tables(m, change, room);
}

uint16_t key_reserve(const struct machine *m, const struct key_change *change,
                     struct key_room *room) {
    return has_key_quotas(m) ? reserve_quota_and_tables(m, change, room)
                             : reserve_tables(m, change, room);
}

void key_change(struct machine *m, struct key_change *change) {
    change->revision = m->number;
    if (change->op == WIRE_OP_DELETE) {
        key_destroy(m, change->slot, WIRE_WHAT_DELETED);
        return;
    }
    if (change->slot == 0)
        change->slot = key_create(m, change->space, change->name, change->name_length);
    key_store(m, change);
    if (change->lease != 0) access_note_use(m, lease_at(m, change->lease_slot));
    key_bind(m, change->slot, change->lease_slot);
    key_write_event(m, change->slot,
                    change->space == WIRE_SPACE_DECISION ? WIRE_WHAT_DECIDED : WIRE_WHAT_PUT);
    if (change->form != 0) key_set_form(m, change);
    if (change->op != WIRE_OP_ADD) change->number = key_at(m, change->slot)->version;
}

// ---------------------------------------------------------------- commands

// False: the key must not change now. If the slice has ended, the next one runs `command` again,
// whose checks then have the same result.
__attribute__((noinline)) static bool caches_allow(struct machine *m,
                                                   const struct key_change *change,
                                                   struct machine_reply *reply,
                                                   command_fn *command) {
    bool waits = key_recall_change(m, change, reply);
    if (lock_walk_has_stopped(m)) m->unfinished.next = command;
    return !waits && !lock_walk_has_stopped(m);
}

static void key_execute(struct machine *m, struct key_change *change, struct machine_reply *reply,
                        command_fn *command) {
    if (!lock_walk_has_stopped(m)) decision_update_quotas(m); // once for each command
    reply->status = key_check_change(m, change);
    if (reply->status == WIRE_OK) {
        bool decides = change->space == WIRE_SPACE_DECISION;
        reply->detail = decides ? decision_reserve(m, change) : 0;
        struct key_room room = key_room(m);
        if (reply->detail == 0) reply->detail = key_reserve(m, change, &room);
        if (reply->detail != 0)
            reply->status = WIRE_FULL;
        else if (m->caches == 0 || caches_allow(m, change, reply, command))
            key_change(m, change);
    }
    if (reply->status != WIRE_OK && reply->status != WIRE_CONFLICT) return;
    reply->revision = change->revision;
    reply->version = change->number; // ADD: the sum
}

static struct key_change change_of_request(const struct wire_request *request) {
    const uint8_t *name = (const uint8_t *)request + sizeof *request;
    return (struct key_change){
        .op = request->op,
        .mode = request->mode,
        .name = name,
        .name_length = request->name_length,
        .value = name + request->name_length,
        .value_length = request->value_length,
        .lease = request->lease,
        .version = request->version,
        .addend = request->addend,
        .space = WIRE_SPACE_KEY,
    };
}

void key_put(struct machine *m, const struct wire_request *request, struct machine_reply *reply) {
    struct key_change change = change_of_request(request);
    uint8_t name[WIRE_NAME_MAX];
    if (request->mode == WIRE_PUT_SEQUENTIAL) {
        uint32_t length = request->name_length;
        memcpy(name, change.name, length);
        text_digits(m->number, name + length);
        change.name = name;
        change.name_length = (uint8_t)(length + WIRE_SEQUENTIAL_DIGITS);
    }
    key_execute(m, &change, reply, key_put);
}

void key_delete(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    struct key_change change = change_of_request(request);
    key_execute(m, &change, reply, key_delete);
}

void key_add(struct machine *m, const struct wire_request *request, struct machine_reply *reply) {
    struct key_change change = change_of_request(request);
    key_execute(m, &change, reply, key_add);
}

// Raises a counter to `least`, unless it is that high already.
void key_raise(struct machine *m, const struct wire_request *request, struct machine_reply *reply) {
    struct key_change change = change_of_request(request);
    uint32_t slot = key_find(m, WIRE_SPACE_KEY, change.name, change.name_length);
    const struct key *key = slot != 0 ? key_at(m, slot) : NULL;
    int64_t number;
    if (key != NULL && text_read_number(m, key->value, key->value_length, &number) &&
        number >= (int64_t)request->least) {
        reply->revision = key->modified;
        reply->sum = (uint64_t)number;
        return;
    }
    change.op = WIRE_OP_ADD;
    change.absolute = true;
    key_execute(m, &change, reply, key_raise);
}

void key_reply_value(struct machine *m, uint32_t slot, struct machine_reply *reply) {
    const struct key *key = key_at(m, slot);
    text_copy(m, key->value, m->answer, key->value_length);
    reply->value = m->answer;
    reply->value_length = key->value_length;
}

// The first proposal creates the decision, and later ones do not change it. All of them get its
// value. If the decision has been forgotten, its value is gone and they get WIRE_COMPACTED.
void key_decide(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    struct key_change change = change_of_request(request);
    change.op = WIRE_OP_PUT;
    change.mode = WIRE_PUT_CREATE;
    change.space = WIRE_SPACE_DECISION;
    key_execute(m, &change, reply, key_decide);
    bool ours = reply->status == WIRE_OK;
    if (ours) decision_count_new(m, change.slot);
    // A quota can refuse the decision after decision_reserve() has raised the limits for it.
    if (ours || machine_has(m, FEATURE_EXACT_DECISION_ROOM)) limits_update_shared(m);
    if (!ours && reply->status != WIRE_CONFLICT) return;
    if (key_at(m, change.slot)->forgotten_s != 0) {
        reply->status = WIRE_COMPACTED;
        reply->revision = key_at(m, change.slot)->created;
        reply->ours = 0;
        return;
    }
    reply->status = WIRE_OK;
    reply->ours = ours;
    key_reply_value(m, change.slot, reply);
}
