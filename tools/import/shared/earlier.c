// Keeps a repeated import from bringing back deleted keys. See earlier.h.
#include "earlier.h"

#define SCOPE_AT   3u
#define TAIL_BYTES 9u // 'i' and the source

static struct stored_name name_of_record(struct bytes prefix, uint64_t source) {
    struct stored_name name = {{WIRE_INTERNAL_SHARED, WIRE_SHARED_COMMON, (uint8_t)prefix.length},
                               (uint8_t)(SCOPE_AT + prefix.length + TAIL_BYTES)};
    source = GUINT64_TO_BE(source);
    memcpy(name.data + SCOPE_AT, prefix.data, prefix.length);
    name.data[SCOPE_AT + prefix.length] = 'i';
    memcpy(name.data + SCOPE_AT + prefix.length + 1, &source, sizeof source);
    return name;
}

// ---------------------------------------------------------------- reading

static void take_if_record(struct earlier *earlier, const struct conclave_entry *key) {
    const struct bytes name = {(const uint8_t *)key->name, key->name_length};
    if (name.length < SCOPE_AT + TAIL_BYTES) return;
    const struct bytes prefix = {name.data + SCOPE_AT, name.length - SCOPE_AT - TAIL_BYTES};
    const struct stored_name expected = name_of_record(prefix, earlier->source);
    if (!bytes_equal(name, stored_bytes(&expected))) return;
    const struct earlier_record record = {
        names_store((struct bytes){name.data, 0}, prefix),
        names_read_number((struct bytes){key->value, key->value_length})};
    g_array_append_val(earlier->records, record);
}

static void read_records(struct target *target, struct earlier *earlier) {
    char after[CONCLAVE_NAME_MAX];
    struct conclave_list_options options = {
        .name = (const char[]){WIRE_INTERNAL_SHARED, WIRE_SHARED_COMMON},
        .name_length = 2,
        .end = (const char[]){WIRE_INTERNAL_SHARED, WIRE_SHARED_COMMON + 1},
        .end_length = 2,
        .after = after,
        .flags = CONCLAVE_READ_INTERNAL};
    for (bool more = true; more;) {
        const struct conclave_result *page;
        target_require("Looking for earlier imports",
                       conclave_keys_list(target->handle, &options, &page));
        for (uint32_t i = 0; i < page->listed; i++) {
            take_if_record(earlier, &page->entries[i]);
            options.after_length = page->entries[i].name_length;
            memcpy(after, page->entries[i].name, options.after_length);
        }
        more = page->more;
        conclave_free(page);
    }
}

static const struct earlier_record *record_at(const struct earlier *earlier, guint index) {
    return &g_array_index(earlier->records, struct earlier_record, index);
}

struct earlier earlier_read(struct target *target, uint64_t source) {
    struct earlier earlier = {source, g_array_new(FALSE, FALSE, sizeof(struct earlier_record))};
    read_records(target, &earlier);
    return earlier;
}

void earlier_free(struct earlier *earlier) {
    g_clear_pointer(&earlier->records, g_array_unref);
}

// ---------------------------------------------------------------- deciding

// The import of a subtree also creates the znodes above it, so those that exist count as recorded.
static bool is_recorded(const struct earlier *earlier, struct bytes name, uint64_t created,
                        bool exists) {
    for (guint i = 0; i < earlier->records->len; i++) {
        const struct earlier_record *record = record_at(earlier, i);
        const struct bytes prefix = stored_bytes(&record->prefix);
        if (created <= record->newest &&
            (bytes_begin_with(name, prefix) || (exists && bytes_begin_with(prefix, name))))
            return true;
    }
    return false;
}

void earlier_note(struct earlier *earlier, struct bytes name, uint64_t created, bool exists) {
    if (created == 0) return; // ZooKeeper's own znodes
    if (is_recorded(earlier, name, created, exists)) {
        earlier->lacks_recorded |= !exists;
    } else if (exists) {
        earlier->oldest_skipped = earlier->oldest_missing;
        earlier->newest_present = MAX(earlier->newest_present, created);
    } else if (earlier->oldest_missing == 0 || created < earlier->oldest_missing) {
        earlier->oldest_missing = created;
    }
}

// A skipped key that is newer than all present ones may be new in the source.
bool earlier_has_deleted_keys(const struct earlier *earlier) {
    return earlier->lacks_recorded ||
           (earlier->oldest_skipped != 0 && earlier->oldest_skipped < earlier->newest_present);
}

// ---------------------------------------------------------------- writing

void earlier_count_room(const struct target *target, const struct earlier *earlier,
                        struct room_need *need) {
    const struct bytes own = stored_bytes(&target->prefix);
    for (guint i = 0; i < earlier->records->len; i++)
        if (bytes_equal(stored_bytes(&record_at(earlier, i)->prefix), own)) return;
    room_count_key(need, SCOPE_AT + own.length + TAIL_BYTES, sizeof(uint64_t), 1);
}

void earlier_write(struct target *target, const struct earlier *earlier, uint64_t newest) {
    const struct stored_name name = name_of_record(stored_bytes(&target->prefix), earlier->source);
    const struct conclave_step put = {CONCLAVE_DO_PUT,   CONCLAVE_STEP_INTERNAL,
                                      .name = name.data, .name_length = name.length,
                                      .value = &newest,  .value_length = sizeof newest};
    const struct conclave_result *result;
    enum conclave_status status = conclave_transact(target->handle, &put, 1, &result);
    conclave_free(result);
    target_require("Recording the import", status);
}
