// Retired values (commit.h): large values that stay readable after their key has changed.
//
// A reader needs many round trips for a large value. Without this, it would never finish if the key
// changes more often than that.
//
// A retired value is an ended upload with a later deadline. It counts for no quota, and
// apply/growth.c frees it as soon as a command may need its room. All nodes must free the same
// ones. So the list is sorted by what is replicated, and a restore builds the same list.
//
// A transaction that has changed something cannot run again, so the values of its GETs must not
// give way. They are *pinned*: such a value stays out of the list, and so counts as used, until the
// last of its readers has finished or its deadline has come. The first part has the number of pins
// in the place of a deadline, which all releases keep in a backup.
//
// A pinned value that its key no longer has counts for the identity that pinned it first, like a
// private upload. Until then that identity's number is in the upper half of the number of pins.
#include "machine/access/access.h"
#include "machine/keys/keys.h"

#define PIECES_MAX (WIRE_RETIRED_BYTES / WIRE_VALUE_MAX * text_pieces(WIRE_VALUE_MAX))
// Only a value that a GET has named can have more time left.
#define UNPROMISED_NS (30 * SECOND_NS)

static bool ends_before(const struct key *a, const struct key *b) {
    if (key_deadline(a) != key_deadline(b)) return key_deadline(a) < key_deadline(b);
    return upload_name_of(a).id < upload_name_of(b).id;
}

// The place that this head has in the list, or would have.
static uint32_t place_of(const struct machine *m, const struct key *head) {
    uint32_t low = 0, high = m->retired.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (ends_before(key_at(m, m->retired.slots[middle]), head))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint32_t pieces_of(const struct key *head) {
    return text_pieces(head->value_length) +
           upload_pieces(head->length - head->upload.freed * WIRE_VALUE_MAX);
}

bool retired_index(struct machine *m, uint32_t slot) {
    struct retired_values *all = &m->retired;
    const struct key *head = key_at(m, slot);
    if (all->count == WIRE_RETIRED_MAX) return false;
    uint32_t at = place_of(m, head);
    memmove(all->slots + at + 1, all->slots + at, (all->count++ - at) * sizeof *all->slots);
    all->slots[at] = slot;
    all->pieces += pieces_of(head);
    all->records += 1u + head->upload.present;
    return true;
}

void retired_unindex(struct machine *m, uint32_t slot) {
    struct retired_values *all = &m->retired;
    const struct key *head = key_at(m, slot);
    uint32_t at = place_of(m, head);
    assert(at < all->count && all->slots[at] == slot);
    memmove(all->slots + at, all->slots + at + 1, (--all->count - at) * sizeof *all->slots);
    all->pieces -= pieces_of(head);
    all->records -= 1u + head->upload.present;
}

// It becomes an ordinary ended upload, which later entries free. This entry is in the middle of a
// change, and must not touch the limits of the pools.
static void unretire_earliest(struct machine *m) {
    uint32_t slot = m->retired.slots[0];
    struct key *head = pool_edit(&m->pools[TABLE_KEY], slot);
    retired_unindex(m, slot);
    head->created = head->modified;
    key_set_deadline(m, slot, min_u64(key_deadline(head), m->head.time_ns + UPLOAD_GATHERED_NS));
}

static uint32_t first_part(const struct machine *m, uint32_t slot) { // 0: it has been freed
    return upload_find(m, upload_name_of(key_at(m, slot)).id, 0);
}

// In the lower half. If there are none, both halves are 0.
static uint64_t pins_of(const struct machine *m, uint32_t slot) {
    uint32_t part = first_part(m, slot);
    return part != 0 ? key_deadline(key_at(m, part)) : 0;
}

static void set_pins(struct machine *m, uint32_t slot, uint64_t pins) {
    key_store_deadline(key_edit(m, first_part(m, slot)), (uint32_t)pins != 0 ? pins : 0);
}

// The readers of a value whose promise has run out are gone.
void retired_drop_old_pins(struct machine *m, uint32_t slot) {
    if (key_deadline(key_at(m, slot)) <= m->head.time_ns && pins_of(m, slot) != 0)
        set_pins(m, slot, 0);
}

// After key_edit(), the next part of a snapshot would lack `created`.
static void set_role(struct machine *m, uint32_t slot, enum upload_role role) {
    struct key *head = pool_edit(&m->pools[TABLE_KEY], slot);
    head->created = role;
}

static void charge_reader(struct machine *m, uint32_t slot, uint32_t reader) {
    if (reader < WIRE_OWNER_FIRST || owner_of_stamp(m, reader)->stamp == 0) return; // or removed
    struct key *head = pool_edit(&m->pools[TABLE_KEY], slot);
    head->owner = (uint16_t)wire_stamp_owner(reader);
    head->form |= WIRE_FORM_LARGE;
    owner_charge_key(m, head, 1);
    upload_charge_private(m, head, 1);
}

void retired_disown(struct machine *m, uint32_t slot) {
    if (!upload_is_pinned(key_at(m, slot)) || key_at(m, slot)->owner == 0) return;
    struct key *head = pool_edit(&m->pools[TABLE_KEY], slot);
    owner_charge_key(m, head, -1);
    upload_charge_private(m, head, -1);
    head->owner = 0;
    head->form &= (uint8_t)~WIRE_FORM_LARGE;
}

void retired_add(struct machine *m, uint32_t slot) {
    uint64_t pins = pins_of(m, slot);
    if (pins != 0) {
        set_role(m, slot, UPLOAD_PINNED);
        if (key_at(m, slot)->owner == 0) charge_reader(m, slot, (uint32_t)(pins >> 32));
        return;
    }
    retired_disown(m, slot);
    if (m->retired.count == WIRE_RETIRED_MAX) unretire_earliest(m);
    set_role(m, slot, UPLOAD_RETIRED);
    (void)retired_index(m, slot);
    while (m->retired.pieces > PIECES_MAX &&
           key_deadline(key_at(m, m->retired.slots[0])) <= m->head.time_ns + UNPROMISED_NS)
        unretire_earliest(m);
}

// A GET has named this key's large value, so it stays readable for a while even if it is replaced.
void retired_promise(struct machine *m, const struct key *key, bool pins) {
    uint32_t slot = upload_find(m, key_large(m, key).upload, UPLOAD_HEAD);
    retired_drop_old_pins(m, slot);
    key_store_deadline(key_edit(m, slot), m->head.time_ns + WIRE_UPLOAD_IDLE_MS * MS_NS);
    if (!pins) return;
    uint64_t reader = machine_has(m, FEATURE_PIN_QUOTAS) ? m->owner : 0, before = pins_of(m, slot);
    set_pins(m, slot,
             (before >> 32 >= WIRE_OWNER_FIRST ? before : reader << 32 | (uint32_t)before) + 1);
}

void retired_unpin(struct machine *m, uint32_t slot) {
    const struct key *head = key_at(m, slot);
    bool may_have_pins = head->upload.stage == UPLOAD_BOUND || upload_is_pinned(head);
    if (!may_have_pins || pins_of(m, slot) == 0) return;
    set_pins(m, slot, pins_of(m, slot) - 1);
    if (upload_is_pinned(head)) retired_add(m, slot);
}

bool retired_free_first(struct machine *m) { // the one with the earliest deadline. False: none
    // Below the level, only a backup that release 0.6.0 has restored can have brought some.
    if (m->retired.count == 0 || !machine_has(m, FEATURE_RETIRED_VALUES)) return false;
    upload_free(m, m->retired.slots[0], &(uint32_t){UINT32_MAX});
    return true;
}
