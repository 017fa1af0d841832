// Checks restored uploads, whose chunks are called *parts*, and keys' flags. See restore_check.c.
#include "machine/keys/keys.h"
#include "machine/snapshot/snapshot.h"

static bool expires_within(const struct machine *m, const struct key *key, uint64_t ttl_ms) {
    return key->lease == 0 && key_deadline(key) <= restored_deadline_max(m, ttl_ms);
}

// Do the key's WIRE_FORM_* flags (large value, expires) agree with its length and its deadline?
bool restore_check_form(const struct machine *m, const struct key *key) {
    bool internal = key->label.space == WIRE_SPACE_INTERNAL;
    if (key->version == 0 || (!internal && key->label.space != WIRE_SPACE_KEY)) return false;
    if ((internal || key->form != 0) && !machine_has(m, FEATURE_COMMITS)) return false;
    if (key->form & ~(WIRE_FORM_TAG | WIRE_FORM_LARGE | WIRE_FORM_EXPIRES)) return false;
    if (key->form & WIRE_FORM_EXPIRES ? !expires_within(m, key, WIRE_LONG_TTL_MS_MAX)
                                      : key->lease == 0 && key_deadline(key) != 0)
        return false;
    if (!(key->form & WIRE_FORM_LARGE)) return key->length == 0;
    return !internal && key->length > WIRE_VALUE_MAX &&
           key->value_length == sizeof(struct wire_large);
}

static bool head_is_valid(const struct machine *m, const struct key *head) {
    const struct upload_head *upload = &head->upload;
    uint32_t parts = wire_large_parts(head->length);
    bool sound = upload->kind == WIRE_UPLOAD_VALUE
                     ? head->length <= WIRE_LARGE_MAX && head->value_length > 0 &&
                           head->value_length <= WIRE_NAME_MAX
                     : upload->kind == WIRE_UPLOAD_STEPS && parts <= WIRE_STEPS_MAX &&
                           head->value_length == 0;
    if (!sound || parts == 0 || !expires_within(m, head, WIRE_UPLOAD_IDLE_MS)) return false;
    if (upload_is_private(head) && upload->stage == UPLOAD_BOUND) return false;
    if (upload_is_pinned(head) && machine_has(m, FEATURE_PINNED_VALUES) &&
        (upload->stage != UPLOAD_ENDED || upload->kind != WIRE_UPLOAD_VALUE ||
         upload->freed + upload->present != parts))
        return false;
    if (upload_is_retired(head) &&
        (upload->stage != UPLOAD_ENDED || upload->kind != WIRE_UPLOAD_VALUE ||
         upload->present == 0 || upload->freed + upload->present != parts))
        return false;
    switch (upload->stage) {
    case UPLOAD_OPEN:
        return head->form == (WIRE_FORM_LARGE | WIRE_FORM_EXPIRES) && upload->freed == 0;
    case UPLOAD_BOUND:
        return head->form == 0 && head->owner == 0 && upload->present == parts;
    case UPLOAD_ENDED:
        if (upload_is_pinned(head) && head->owner != 0)
            return machine_has(m, FEATURE_PIN_QUOTAS) &&
                   head->form == (WIRE_FORM_LARGE | WIRE_FORM_EXPIRES);
        return head->form == WIRE_FORM_EXPIRES && head->owner == 0;
    default:
        return false;
    }
}

bool restore_admit_upload(struct machine *m, uint32_t slot) { // checks and indexes a head or a part
    const struct key *record = key_at(m, slot);
    struct upload_name name = upload_name_of(record);
    bool sound = name.part == UPLOAD_HEAD
                     ? head_is_valid(m, record)
                     : record->form == 0 && record->owner == 0 && record->lease == 0;
    if (!sound || !machine_has(m, FEATURE_COMMITS) || record->label.length != sizeof name ||
        m->upload_records == upload_records_max(m->head.agreed.pieces) ||
        upload_find(m, name.id, name.part) != 0)
        return false;
    upload_index(m, slot);
    if (name.part != UPLOAD_HEAD) return true;
    upload_charge_private(m, record, 1);
    if (record->upload.stage == UPLOAD_BOUND) m->large_values[wire_large_parts(record->length)]++;
    return !upload_is_retired(record) || retired_index(m, slot);
}

// A commit trusts the steps of a part.
static bool part_is_valid(struct machine *m, const struct key *head, uint32_t number,
                          const struct key *part) {
    uint8_t steps[WIRE_VALUE_MAX];
    if (head->upload.kind == WIRE_UPLOAD_VALUE)
        return part->wrapped == 0 &&
               part->value_length ==
                   min_u32(head->length - number * WIRE_VALUE_MAX, WIRE_VALUE_MAX);
    m->step_pieces += text_pieces(part->value_length);
    text_copy(m, part->value, steps, part->value_length);
    if (!wire_steps_fit(steps, part->value_length) ||
        wire_steps_level(steps, part->value_length) > SNAPSHOT_MASK_LEVEL)
        return false;
    if (part->wrapped != 0) steps_unwrap(part, steps);
    return wire_steps_fit(steps, part->value_length);
}

static bool has_its_parts(struct machine *m, const struct key *head) {
    uint32_t parts = wire_large_parts(head->length), found = 0;
    for (uint32_t number = head->upload.freed; number < parts; number++) {
        uint32_t slot = upload_find(m, upload_name_of(head).id, number);
        if (slot != 0 && !part_is_valid(m, head, number, key_at(m, slot))) return false;
        found += slot != 0;
    }
    m->in.extra_work = parts;
    m->in.records_of_uploads += 1 + found;
    m->in.bound_uploads += head->upload.stage == UPLOAD_BOUND;
    return found == head->upload.present;
}

// The upload names the key, so no other key can have it.
static bool has_its_upload(const struct machine *m, const struct key *key) {
    struct wire_large large = key_large(m, key);
    uint32_t slot = upload_find(m, large.upload, UPLOAD_HEAD);
    uint8_t name[WIRE_NAME_MAX];
    label_copy(m, &key->label, name);
    return slot != 0 && key_at(m, slot)->upload.stage == UPLOAD_BOUND && large.reserved == 0 &&
           large.length == key->length && large.length == key_at(m, slot)->length &&
           upload_is_for(m, key_at(m, slot), name, key->label.length);
}

bool restore_link_upload(struct machine *m, uint32_t slot) { // finds its parts, or a key's upload
    const struct key *key = key_at(m, slot);
    if (key->label.space == WIRE_SPACE_UPLOAD)
        return upload_name_of(key).part != UPLOAD_HEAD || has_its_parts(m, key);
    return !(key_form(key) & WIRE_FORM_LARGE) || has_its_upload(m, key);
}
