// Retired values (commit.h): large values that stay readable after their key has changed.
//
// A reader needs many round trips for a large value. Without this, it would never finish if the key
// changes more often than that.
//
// A retired value is an ended upload with a later deadline. It counts for no quota, and
// apply/growth.c frees it as soon as a command may need its room. All nodes must free the same
// ones. So the list is sorted by what is replicated, and a restore builds the same list.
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
static void give_up_first(struct machine *m) {
    uint32_t slot = m->retired.slots[0];
    struct key *head = pool_edit(&m->pools[TABLE_KEY], slot);
    retired_unindex(m, slot);
    head->created = head->modified;
    key_set_deadline(m, slot, min_u64(key_deadline(head), m->head.time_ns + UPLOAD_GATHERED_NS));
}

void retired_add(struct machine *m, uint32_t slot) {
    if (m->retired.count == WIRE_RETIRED_MAX) give_up_first(m);
    ((struct key *)pool_edit(&m->pools[TABLE_KEY], slot))->created = UPLOAD_RETIRED;
    (void)retired_index(m, slot);
    while (m->retired.pieces > PIECES_MAX &&
           key_deadline(key_at(m, m->retired.slots[0])) <= m->head.time_ns + UNPROMISED_NS)
        give_up_first(m);
}

void retired_promise(struct machine *m, const struct key *key) {
    key_store_deadline(key_edit(m, upload_find(m, key_large(m, key).upload, UPLOAD_HEAD)),
                       m->head.time_ns + WIRE_UPLOAD_IDLE_MS * MS_NS);
}

bool retired_free_first(struct machine *m) {
    // Below the level, only a backup that release 0.6.0 has restored can have brought some.
    if (m->retired.count == 0 || !machine_has(m, FEATURE_RETIRED_VALUES)) return false;
    upload_free(m, m->retired.slots[0], &(uint32_t){UINT32_MAX});
    return true;
}
