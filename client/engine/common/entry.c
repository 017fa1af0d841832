// Converts the keys in answers and events to the structs of the public API. See entry.h.
#include "entry.h"

#include <string.h>

// A deadline has the place of the lease.
static uint64_t lease_of(uint8_t form, uint64_t lease) {
    return form & WIRE_FORM_EXPIRES ? 0 : lease;
}
static uint64_t deadline_ms_of(uint8_t form, uint64_t lease) {
    return form & WIRE_FORM_EXPIRES ? lease / MS_NS : 0;
}

static bool is_large(uint8_t form, const void *value, uint32_t length, struct wire_large *large) {
    if (!(form & WIRE_FORM_LARGE) || length != sizeof *large) return false;
    memcpy(large, value, sizeof *large);
    return true;
}

// If the last record is incomplete, the list ends before it.
bool entry_read(const void *keys, size_t length, size_t *at, struct conclave_entry *entry,
                struct entry_form *form) {
    struct wire_key key;
    if (*at + sizeof key > length) return false;
    const char *bytes = (const char *)keys + *at;
    memcpy(&key, bytes, sizeof key);
    uint32_t own = (uint32_t)sizeof key + key.name_length + key.value_length;
    if (*at + own > length) return false;
    *at += PADDED(own);
    const char *value = bytes + sizeof key + key.name_length;
    *form = (struct entry_form){.deadline_ns = key.form & WIRE_FORM_EXPIRES ? key.lease : 0};
    bool elsewhere = is_large(key.form, value, key.value_length, &form->large);
    *entry = (struct conclave_entry){
        .name = bytes + sizeof key,
        .name_length = key.name_length,
        .value = elsewhere ? NULL : value,
        .value_length = elsewhere ? form->large.length : key.value_length,
        .created = key.created,
        .modified = key.modified,
        .version = key.version,
        .lease = lease_of(key.form, key.lease),
        .deadline_ms = deadline_ms_of(key.form, key.lease),
        .tag = key.form & WIRE_FORM_TAG,
    };
    return true;
}

bool entry_next(const struct engine_result *answer, uint32_t *at, struct conclave_entry *entry,
                struct wire_large *large) {
    struct entry_form form;
    size_t next = *at;
    if (!entry_read(answer->value, answer->value_length, &next, entry, &form)) return false;
    *at = (uint32_t)next;
    *large = form.large;
    return true;
}

struct conclave_event entry_event(const struct wire_happened *from, struct wire_large *large) {
    const char *name = (const char *)(from + 1), *value = name + from->name_length;
    bool unread = is_large(from->form, value, from->value_length, large);
    bool versioned = from->space == WIRE_SPACE_KEY;
    return (struct conclave_event){
        .what = unread ? CONCLAVE_PUT_UNREAD : (enum conclave_what)from->what,
        .space = (enum conclave_space)from->space,
        .name = name,
        .name_length = from->name_length,
        .value = value,
        .value_length = unread ? 0 : min_u32(from->value_length, WIRE_VALUE_MAX),
        .unread_length = unread ? large->length : 0,
        .revision = from->revision,
        .token = versioned ? 0 : from->token,
        .version = versioned ? from->token : 0,
        .lease = lease_of(from->form, from->lease),
        .deadline_ms = deadline_ms_of(from->form, from->lease),
        .tag = from->form & WIRE_FORM_TAG,
    };
}

struct conclave_event entry_present(const struct conclave_entry *entry, enum conclave_space space) {
    bool decision = space == CONCLAVE_SPACE_DECISION, unread = entry->value == NULL;
    return (struct conclave_event){
        .what = decision ? CONCLAVE_DECIDED
                : unread ? CONCLAVE_PUT_UNREAD
                         : CONCLAVE_PUT,
        .space = space,
        .name = entry->name,
        .name_length = entry->name_length,
        .value = unread ? "" : entry->value,
        .value_length = unread ? 0 : entry->value_length,
        .unread_length = unread ? entry->value_length : 0,
        .revision = entry->modified,
        .version = decision ? 0 : entry->version,
        .lease = entry->lease,
    };
}
