// The form of a key: its tag, its large value and its deadline (commit.h). key.c changes plain keys, and calls
// this file before and after that if there is a form.
//
// A key stays at its place in the wheel when its deadline becomes later, as a lease does.
#include "machine/access/access.h"
#include "machine/keys/keys.h"

struct wire_large key_large(const struct machine *m, const struct key *key) {
    struct wire_large large;
    text_copy(m, key->value, &large, sizeof large);
    return large;
}

void key_index_deadline(struct machine *m, uint32_t slot) {
    wheel_put_by(&m->key_wheel, slot, key_deadline(key_at(m, slot)));
    if (!m->has_used_commits) __atomic_store_n(&m->has_used_commits, true, __ATOMIC_RELAXED);
}

void key_set_deadline(struct machine *m, uint32_t slot, uint64_t deadline_ns) {
    struct key *key = key_edit(m, slot);
    key_store_deadline(key, deadline_ns);
    if (deadline_ns != 0) {
        key->form |= WIRE_FORM_EXPIRES;
        key_index_deadline(m, slot);
    } else {
        key->form &= (uint8_t)~WIRE_FORM_EXPIRES;
        wheel_remove(&m->key_wheel, slot);
    }
}

void key_clear_form(struct machine *m, uint32_t slot, const struct key_change *next) {
    struct key *key = key_edit(m, slot);
    uint8_t next_form = next != NULL ? next->form : 0;
    if (key->form & WIRE_FORM_LARGE) {
        struct wire_large large = key_large(m, key);
        if (!(next_form & WIRE_FORM_LARGE) || memcmp(&large, next->value, sizeof large) != 0)
            upload_end(m, upload_find(m, large.upload, UPLOAD_HEAD));
    }
    if (key->form & WIRE_FORM_EXPIRES) key_store_deadline(key, 0);
    if (key->form & ~next_form & WIRE_FORM_EXPIRES) wheel_remove(&m->key_wheel, slot);
    owner_charge_key(m, key, -1);
    key->form = key->length = 0;
    owner_charge_key(m, key, 1);
}

void key_set_form(struct machine *m, const struct key_change *change) {
    struct key *key = key_edit(m, change->slot);
    owner_charge_key(m, key, -1);
    key->form = change->form;
    key->length = change->large_length & KEY_LENGTH_MASK;
    owner_charge_key(m, key, 1);
    if (change->form & WIRE_FORM_EXPIRES) key_set_deadline(m, change->slot, change->deadline_ns);
    if (m->journal == NULL) return;
    struct wire_happened *event =
        journal_last(m->journal, change->name_length, change->value_length);
    event->form = change->form;
    if (change->form & WIRE_FORM_EXPIRES) event->lease = change->deadline_ns;
}
