// Compares the cluster with the copy of ZooKeeper's tree. It gets the keys by name, many at once.
#include "zookeeper_import.h"

#include "common/tables.h"
#include "key_walk.h"

#define BATCH_BYTES (4 * MIB)
#define WHAT        "Reading the cluster's znodes"

struct key_probe {
    struct target *target;
    const struct stored_key *key; // as it should be
    uint64_t modified;            // 0: the cluster lacks it
    uint32_t length;
    bool is_equal;
    struct bytes *value; // of an internal key, or NULL
};

struct tree_prober {
    struct tree_comparison *comparison;
    bool is_empty; // the cluster has no keys of the subtree
    GArray *puts;  // of the present batch
    struct key_probe probes[TARGET_OPERATIONS];
    uint64_t found; // internal keys of the subtree
    size_t upload_bytes;
};

// ---------------------------------------------------------------- reading

static void on_entry(void *context, const struct conclave_result *result) {
    struct key_probe *probe = context;
    const struct stored_key *key = probe->key;
    target_ended(probe->target, result->status == CONCLAVE_NOT_FOUND ? NULL : result);
    if (result->status != CONCLAVE_OK || (key->is_internal && result->listed == 0)) return;
    const struct conclave_entry *entry = &result->entries[0];
    const struct bytes value = {entry->value, entry->value_length};
    probe->modified = entry->modified;
    probe->length = entry->value_length;
    probe->is_equal = entry->value != NULL && bytes_equal(value, key->value);
    if (key->is_internal) probe->value = bytes_copy(value);
}

static void start_probe(struct key_probe *probe) {
    const struct stored_name *name = &probe->key->name;
    struct target *target = probe->target;
    uint32_t flags = probe->key->value.length > CONCLAVE_VALUE_MAX ? 0 : CONCLAVE_READ_NO_LARGE;
    if (probe->key->is_internal)
        target_start_internal(target, name, on_entry, probe);
    else
        target_started(target, conclave_key_get_start(target->handle, name->data, name->length,
                                                      flags, on_entry, probe));
}

// The key of the subtree's top is not among those that were counted. Its get also shows whether
// this identity may read: a list would not tell.
static void probe_all(struct tree_prober *prober) {
    struct target *target = prober->comparison->target;
    conclave_batch_begin(target->handle);
    for (guint i = 0; i < prober->puts->len; i++) {
        const struct stored_key *key = &g_array_index(prober->puts, struct import_put, i).key;
        prober->probes[i] = (struct key_probe){target, key};
        if (!prober->is_empty || key->origin.length <= prober->comparison->top.length)
            start_probe(&prober->probes[i]);
    }
    target_wait(target, WHAT);
}

// ---------------------------------------------------------------- comparing

static struct znode_found summarize_probes(const struct key_probe *probes, size_t count) {
    const struct key_probe *record = &probes[STORED_RECORD], *data = &probes[STORED_DATA];
    struct znode_found found = {
        .has_equal_parts = true, .key_modified = data->modified, .has_equal_value = data->is_equal};
    found.has_record =
        record->value != NULL && zk_record_read(*record->value, record->modified, &found.record);
    for (size_t i = STORED_FIRST_PART; i < count; i++) found.has_equal_parts &= probes[i].is_equal;
    return found;
}

// Adds what writing this znode would take in the cluster's fixed-size tables.
static void count_room(struct tree_prober *prober, const struct key_probe *probes, size_t count) {
    struct room_need *need = &prober->comparison->need;
    size_t commit_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        const struct stored_key *key = probes[i].key;
        room_count_key(need, key->name.length, key->value.length, 1);
        if (probes[i].modified != 0) room_count_key(need, key->name.length, probes[i].length, -1);
        // Its guard and its put, and perhaps a guard of the next commit.
        commit_bytes += 3 * PADDED(sizeof(struct wire_step) + key->name.length) +
                        MIN(key->value.length, WIRE_VALUE_MAX);
    }
    if (commit_bytes > WIRE_VALUE_MAX) prober->upload_bytes += commit_bytes + 2 * WIRE_VALUE_MAX;
}

// With a slash at its end, the top of a subtree has the prefix of its import.
static void note_znode(struct earlier *earlier, const struct key_probe *probes, bool exists) {
    const struct znode *znode = probes[STORED_RECORD].key->source;
    uint8_t room[WIRE_NAME_MAX];
    if (znode->is_above) return;
    earlier_note(earlier,
                 names_join(stored_bytes(&probes[STORED_DATA].key->name), bytes_of_text("/"), room,
                            sizeof room),
                 znode->stat.created, exists);
}

static void compare_znode(struct tree_prober *prober, const struct key_probe *probes,
                          size_t count) {
    struct tree_comparison *comparison = prober->comparison;
    const struct znode *znode = probes[STORED_RECORD].key->source;
    const struct znode_found found = summarize_probes(probes, count);
    struct znode_plan *plan = &comparison->plans[znode->number];
    enum difference why;
    verdict_reach(znode, &found, comparison->is_exact, plan, &why);
    note_znode(comparison->earlier, probes, found.has_record);
    for (size_t i = 0; i < count && !znode->is_above; i++) prober->found += probes[i].value != NULL;
    if (!plan->is_due) return;
    comparison->due++;
    differences_add(comparison->differences, why, znode->path);
    count_room(prober, probes, count);
}

// Only the first key of a znode has a source.
static void compare_batch(struct tree_prober *prober) {
    guint count = prober->puts->len;
    for (guint first = 0, end = 1; first < count; first = end++) {
        while (end < count && prober->probes[end].key->source == NULL) end++;
        compare_znode(prober, &prober->probes[first], end - first);
    }
    for (guint i = 0; i < count; i++) {
        g_free(prober->probes[i].value);
        stored_key_clear(&g_array_index(prober->puts, struct import_put, i).key);
    }
}

// ---------------------------------------------------------------- running

static void fill(struct tree_prober *prober, struct znode_cursor *cursor) { // with the next batch
    const struct tree_comparison *comparison = prober->comparison;
    g_array_set_size(prober->puts, 0);
    struct znode *znode;
    for (size_t bytes = 0; prober->puts->len + STORED_KEYS_MAX <= TARGET_OPERATIONS &&
                           bytes < BATCH_BYTES && (znode = znodes_next(cursor)) != NULL;) {
        const struct znode_plan plan = {znode->stat.children_changed, znode_creates(&znode->stat)};
        storing_add_puts(comparison->target, comparison->layout, znode, &plan, prober->puts);
        bytes += znode->path.length + znode->data.length;
    }
}

void comparison_clear(struct tree_comparison *comparison) {
    static const enum difference kinds[] = {DIFFERENCE_MISSING, DIFFERENCE_CONTENT,
                                            DIFFERENCE_COUNTS, DIFFERENCE_EXTRA};
    for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++)
        differences_forget(comparison->differences, kinds[i]);
    g_clear_pointer(&comparison->plans, g_free);
    g_clear_pointer(&comparison->surplus, g_array_unref);
    comparison->due = 0;
    comparison->need = (struct room_need){0};
}

void comparison_run(struct tree_comparison *comparison, const char *phase) {
    struct target *target = comparison->target;
    struct znodes *znodes = comparison->znodes;
    g_autoptr(GArray) puts = g_array_new(FALSE, FALSE, sizeof(struct import_put));
    g_autofree struct tree_prober *prober = g_new0(struct tree_prober, 1);
    uint64_t internal_keys = key_walk_count(target, CONCLAVE_READ_INTERNAL);
    comparison_clear(comparison);
    comparison->plans = g_new(struct znode_plan, znodes->count);
    prober->comparison = comparison;
    prober->is_empty = internal_keys == 0 && key_walk_count(target, 0) == 0;
    prober->puts = puts;
    progress_begin(phase);
    for (struct znode_cursor cursor = {znodes}; cursor.number < znodes->count;) {
        fill(prober, &cursor);
        probe_all(prober);
        compare_batch(prober);
        progress_tell(cursor.number, znodes->count);
    }
    progress_end();
    room_count_upload(&comparison->need, prober->upload_bytes);
    comparison->surplus = surplus_new();
    if (internal_keys != prober->found)
        surplus_find(target, comparison->layout, znodes, comparison->surplus);
    for (guint i = 0; i < comparison->surplus->len; i++)
        differences_add(comparison->differences, DIFFERENCE_EXTRA,
                        *g_array_index(comparison->surplus, struct znode_surplus, i).path);
}
