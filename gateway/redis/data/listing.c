// The ranges of a store. See store.h.
#include "layout.h"
#include "mirror/names.h"
#include "store.h"

static void add_range(struct store *store, struct range range, bool is_deleted) {
    struct store_range *copy = g_malloc(sizeof *copy + range.from.length + range.to.length);
    struct bytes both = names_join(range.from, range.to, (uint8_t *)(copy + 1), SIZE_MAX);
    *copy = (struct store_range){
        {bytes_head(both, range.from.length), bytes_after(both, range.from.length)}, is_deleted};
    g_ptr_array_add(store->ranges, copy);
    ++*(is_deleted ? &store->totals.actions : &store->totals.guards);
}

void store_delete_range(struct store *store, struct range range) {
    for (guint i = 0; i < store->slots->len; i++) {
        const struct slot *slot = store->slots->pdata[i];
        if (range_contains(range, *slot->name))
            store_delete(store, store_find(store, layout_copy(slot->name)));
    }
    add_range(store, range, true);
    store->has_deleted_range = true;
}

bool store_range_is_deleted(const struct store *store, struct bytes name) {
    if (!store->has_deleted_range) return false;
    for (guint i = 0; i < store->ranges->len; i++) {
        const struct store_range *range = store->ranges->pdata[i];
        if (range->is_deleted && range_contains(range->range, name)) return true;
    }
    return false;
}

// ---------------------------------------------------------------- visiting

struct visit {
    const struct store *store;
    bool may_read_all;
    struct store_walk *walk;
};

static bool may_read(const struct visit *visit, struct bytes name) {
    if (visit->may_read_all) return true;
    uint8_t room[WIRE_NAME_MAX + 1];
    name = bytes_head(name, WIRE_NAME_MAX); // no rule is longer
    struct bytes end = names_join(name, (struct bytes){(const uint8_t *)"", 1}, room, sizeof room);
    return link_may(visit->store->link, WIRE_MAY_READ, (struct range){name, end});
}

static bool visit_slot(const struct visit *visit, const struct slot *slot) {
    return !slot->now.exists || !may_read(visit, *slot->name) ||
           visit->walk->visit(visit->walk->context, *slot->name, slot->now.type);
}

static bool visit_key(const struct visit *visit, const struct key *key) {
    const struct version *version = key_version(key, visit->walk->revision);
    return version == NULL || store_range_is_deleted(visit->store, key->name) ||
           !may_read(visit, key->name) ||
           visit->walk->visit(visit->walk->context, key->name,
                              type_of(version_value(version), store_is_collection(version)));
}

static gint compare_slots(gconstpointer a, gconstpointer b) {
    return bytes_compare(*(*(const struct slot *const *)a)->name,
                         *(*(const struct slot *const *)b)->name);
}

static GPtrArray *sorted_changes(const struct store *store, struct range range) {
    GPtrArray *slots = g_ptr_array_new();
    for (guint i = 0; i < store->slots->len; i++) {
        struct slot *slot = store->slots->pdata[i];
        if (slot->now.has_new_value && range_contains(range, *slot->name))
            g_ptr_array_add(slots, slot);
    }
    g_ptr_array_sort(slots, compare_slots);
    return slots;
}

bool store_visit(struct store *store, struct range range, struct store_walk *walk) {
    if (range_is_empty(range)) return true;
    const struct visit visit = {store, link_may(store->link, WIRE_MAY_READ, range), walk};
    g_autoptr(GPtrArray) changes = sorted_changes(store, range);
    struct cursor cursor = mirror_cursor(store->link->keyspace->mirror, range, false);
    const struct key *key = cursor_next_key(&cursor);
    for (guint i = 0; (i < changes->len || key != NULL) && store_may_go_on(store);) {
        const struct slot *slot = i < changes->len ? changes->pdata[i] : NULL;
        int order = slot == NULL ? 1 : key == NULL ? -1 : bytes_compare(*slot->name, key->name);
        struct bytes name = order <= 0 ? *slot->name : key->name;
        if (walk->work <= 0 || !(order <= 0 ? visit_slot(&visit, slot) : visit_key(&visit, key))) {
            add_range(store, (struct range){range.from, name}, false);
            walk->next = name;
            return false;
        }
        walk->work -= (int64_t)(1 + name.length * walk->name_work / 256);
        if (order <= 0) i++;
        if (order >= 0) key = cursor_next_key(&cursor);
    }
    add_range(store, range, false);
    return true;
}
