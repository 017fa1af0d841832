// Compares the cluster with the copy of etcd. It gets the keys by their names, many at once.
#include "etcd_import.h"

#include "commit.h"
#include "key_walk.h"
#include "order.h"

#define BATCH_BYTES (4u << 20)
#define WHAT        "Reading the cluster's keys"

struct key_look {
    struct target *target;
    struct stored_key key;
    struct order_event event;
    uint32_t length; // of the value in the cluster
};

struct surveyor {
    struct target *target;
    struct differences *differences;
    struct room_need *need;
    struct earlier *earlier;
    size_t step_bytes; // any key can share its revision with others, and so need an upload
    struct order_check order;
    uint64_t found;      // keys
    bool source_is_ours; // it is a gateway of the cluster, which must then have another prefix
};

static bool is_last_event(const struct key_look *look) {
    return look->event.revision == look->event.modified;
}

static bool is_equal(const struct stored_key *key, const struct conclave_entry *entry) {
    const struct etcd_key *from = key->source;
    return entry->value != NULL && entry->tag == key->tag && entry->deadline_ms == 0 &&
           entry->lease == key->lease && (key->lease != 0) == (from->lease != 0) &&
           bytes_equal((struct bytes){entry->value, entry->value_length}, key->value);
}

static void on_entry(void *context, const struct conclave_result *result) {
    struct key_look *look = context;
    target_ended(look->target, result->status == CONCLAVE_NOT_FOUND ? NULL : result);
    if (result->status != CONCLAVE_OK) return;
    const struct conclave_entry *entry = &result->entries[0];
    look->event.cluster.created = entry->created;
    look->event.cluster.modified = entry->modified;
    look->event.cluster.is_equal = is_equal(&look->key, entry);
    look->length = entry->value_length;
}

static void start_look(struct key_look *look) {
    bool needs_large = is_last_event(look) && look->key.value.length > CONCLAVE_VALUE_MAX;
    uint32_t flags = CONCLAVE_READ_DEADLINE | (needs_large ? 0 : CONCLAVE_READ_NO_LARGE);
    target_started(look->target,
                   conclave_key_get_start(look->target->handle, look->key.name.data,
                                          look->key.name.length, flags, on_entry, look));
}

// A key whose lease has ended in the cluster was not deleted, and returns only for one TTL.
static void note_creation(struct surveyor *surveyor, const struct key_look *look) {
    const struct etcd_key *from = look->key.source;
    if (look->event.revision != from->created || (from->lease != 0 && look->key.lease == 0)) return;
    earlier_note(surveyor->earlier, stored_bytes(&look->key.name), (uint64_t)from->created,
                 look->event.cluster.created != 0);
}

static void compare_key(struct surveyor *surveyor, const struct key_look *look) {
    const struct stored_key *key = &look->key;
    bool exists = look->event.cluster.created != 0, equal = look->event.cluster.is_equal;
    if (surveyor->source_is_ours && look->event.cluster.modified == (uint64_t)look->event.modified)
        import_fail(EXIT_USAGE, "usage",
                    "The URLs lead to a gateway of this cluster, so both sides are the same keys. "
                    "Name the etcd, and check ETCDCTL_ENDPOINTS.");
    if (order_check_event(&surveyor->order, &look->event) && exists &&
        (equal || !is_last_event(look)))
        differences_add(surveyor->differences, DIFFERENCE_ORDER, key->origin);
    if (!is_last_event(look)) return;
    surveyor->found += exists;
    if (equal) return;
    differences_add(surveyor->differences,
                    key->value.length > CONCLAVE_LARGE_MAX ? DIFFERENCE_TOO_LARGE
                    : exists                               ? DIFFERENCE_CONTENT
                                                           : DIFFERENCE_MISSING,
                    key->origin);
    room_count_key(surveyor->need, key->name.length, key->value.length, 1);
    surveyor->step_bytes +=
        2 * (sizeof(struct wire_step) + key->name.length) + MIN(key->value.length, WIRE_VALUE_MAX);
    if (exists) room_count_key(surveyor->need, key->name.length, look->length, -1);
}

static uint32_t fill(struct key_look *looks, struct target *target, struct copy *copy) {
    uint32_t count = 0;
    struct event event;
    for (size_t bytes = 0; count < TARGET_OPERATIONS && bytes < BATCH_BYTES &&
                           events_next(copy->spool.events, &event);) {
        struct stored_key key = copy_read_stored(copy, target, event.offset);
        const struct etcd_key *from = key.source;
        looks[count++] =
            (struct key_look){target, key, {event.revision, from->created, from->modified}};
        bytes += key.value.length;
    }
    return count;
}

struct import_survey survey_run(struct target *target, struct copy *copy, const char *phase,
                                struct differences *differences, struct room_need *need,
                                struct earlier *earlier) {
    static const enum difference kinds[] = {DIFFERENCE_MISSING, DIFFERENCE_CONTENT,
                                            DIFFERENCE_ORDER, DIFFERENCE_TOO_LARGE};
    for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++) differences_forget(differences, kinds[i]);
    struct surveyor surveyor = {target, differences, need, earlier};
    surveyor.source_is_ours = source_cluster(copy->source) == conclave_cluster(target->handle);
    g_autofree struct key_look *looks = g_new(struct key_look, TARGET_OPERATIONS);
    uint64_t keys = key_walk_count(target, 0), done = 0;
    progress_begin(phase);
    events_rewind(copy->spool.events);
    for (uint32_t count; (count = fill(looks, target, copy)) > 0;) {
        conclave_batch_begin(target->handle);
        // The first get also shows whether this identity may read: a list would not tell.
        for (uint32_t i = 0; i < count && (keys > 0 || done + i == 0); i++) start_look(&looks[i]);
        target_wait(target, WHAT);
        for (uint32_t i = 0; i < count; i++) {
            note_creation(&surveyor, &looks[i]);
            compare_key(&surveyor, &looks[i]);
            stored_key_clear(&looks[i].key);
        }
        progress_tell(done += count, events_count(copy->spool.events));
    }
    progress_end();
    room_count_upload(need, surveyor.step_bytes);
    return (struct import_survey){surveyor.order.broken_at, keys - MIN(keys, surveyor.found)};
}
