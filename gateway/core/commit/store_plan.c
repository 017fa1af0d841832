// Makes the steps of a commit from the reads and writes of a transaction. See store.h.
//
// Each key that was read takes a guard, and each change an action. If that is more than a commit
// can have, neighbours in the order of names are *joined*: one guard for their range replaces
// theirs, and one deletion of a range replaces several. Such a guard also fails if another key of
// the range changes. So only as much is joined as is necessary, and the closest neighbours first.
// Ranges have no internal keys, so a store with one of these joins nothing.
#include <assert.h>

#include "store.h"

#define STRANGERS_MAX 8u   // other keys between two that are joined
#define SKIPPED_MAX   256u // likewise, with deleted ones
#define ADJACENT      256u // more than a shared prefix can count
#define NEVER_JOINED  (2 * ADJACENT)

struct neighbour { // a key that was read, and the gap before it
    struct key_slot *slot;
    uint16_t closeness; // 0: the gap cannot be joined
    uint8_t strangers;  // keys in the gap, which the store has not read
    bool may_delete;    // one deletion of a range may cover the gap
};

static const struct mirror *mirror_of(const struct key_store *store) {
    return store->upstream->keyspace->mirror;
}

static bool is_deletion(const struct key_slot *slot) {
    return !slot->now.exists && content_is_changed(&slot->now);
}

static struct range range_between(const struct key_slot *first, const struct key_slot *last) {
    return (struct range){*first->name, range_of_name(*last->name).to};
}

// ---------------------------------------------------------------- gaps

// The cluster knows only the beginning of a long name, so that cannot be a bound.
static bool can_be_bound(const struct key_store *store, const struct key_slot *slot) {
    return mirror_prefix(mirror_of(store)).length + slot->name->length < NAMES_LONG_HEAD;
}

// More than STRANGERS_MAX: too many.
static unsigned count_strangers(const struct mirror *mirror, struct range gap) {
    struct cursor cursor = mirror_cursor(mirror, gap, false);
    unsigned count = 0, skipped = 0;
    for (const struct mirror_key *key;
         count <= STRANGERS_MAX && (key = cursor_next_key(&cursor)) != NULL;) {
        if (++skipped > SKIPPED_MAX) return STRANGERS_MAX + 1;
        count += key_version(key, mirror_state(mirror)->revision) != NULL;
    }
    return count;
}

// The longer the prefix that two names share, the less likely is a new key between them.
static void measure_gap(const struct key_store *store, const struct key_slot *before,
                        struct neighbour *neighbour) {
    const struct key_slot *slot = neighbour->slot;
    struct range both = range_between(before, slot);
    if (!can_be_bound(store, before) || !can_be_bound(store, slot) ||
        !upstream_may(store->upstream, WIRE_MAY_READ, both))
        return;
    unsigned strangers = count_strangers(
        mirror_of(store), (struct range){range_of_name(*before->name).to, *slot->name});
    if (strangers > STRANGERS_MAX) return;
    unsigned shared = 0;
    while (shared < before->name->length && before->name->data[shared] == slot->name->data[shared])
        shared++;
    neighbour->closeness = (uint16_t)(1 + shared + (strangers == 0 ? ADJACENT : 0));
    neighbour->strangers = (uint8_t)strangers;
    neighbour->may_delete = strangers == 0 && !before->now.exists && !slot->now.exists &&
                            upstream_may(store->upstream, WIRE_MAY_WRITE, both);
}

static gint compare_names(gconstpointer a, gconstpointer b) {
    return bytes_compare(*((const struct neighbour *)a)->slot->name,
                         *((const struct neighbour *)b)->slot->name);
}

static GArray *find_neighbours(const struct key_store *store) {
    GArray *all = g_array_sized_new(false, false, sizeof(struct neighbour), store->totals.guards);
    for (guint i = 0; i < store->slots->len; i++) {
        const struct neighbour neighbour = {store->slots->pdata[i]};
        if (neighbour.slot->now.is_guarded) g_array_append_val(all, neighbour);
    }
    g_array_sort(all, compare_names);
    for (guint i = 1; i < all->len; i++)
        measure_gap(store, g_array_index(all, struct neighbour, i - 1).slot,
                    &g_array_index(all, struct neighbour, i));
    return all;
}

// ---------------------------------------------------------------- joining

struct series { // of neighbours that one step covers
    guint end;  // the first one after it
    const struct key_slot *first, *last;
    uint32_t keys;      // that exist in its range
    uint32_t deletions; // among its slots
};

static struct series series_at(const struct joining *joining, guint at, bool is_for_deleting) {
    const struct neighbour *all = (const void *)joining->neighbours->data;
    struct series series = {at, all[at].slot};
    do {
        const struct neighbour *neighbour = &all[series.end++];
        series.keys +=
            (neighbour->slot->base != NULL) + (series.last != NULL ? neighbour->strangers : 0u);
        series.deletions += is_deletion(neighbour->slot);
        series.last = neighbour->slot;
    } while (series.end < joining->neighbours->len &&
             all[series.end].closeness >= joining->closeness &&
             (!is_for_deleting || all[series.end].may_delete));
    return series;
}

struct cost {
    uint32_t steps, keys_in_ranges;
};

static struct cost cost_of(const struct key_store *store, const struct joining *joining) {
    struct cost cost = {store->totals.guards + store->totals.actions};
    struct series series;
    for (guint at = 0; at < joining->neighbours->len; at = series.end) {
        series = series_at(joining, at, false);
        cost.steps -= series.end - at - 1;
        if (series.first != series.last) cost.keys_in_ranges += series.keys;
    }
    for (guint at = 0; at < joining->neighbours->len; at = series.end) {
        series = series_at(joining, at, true);
        if (series.deletions > 0) cost.steps -= series.deletions - 1;
    }
    return cost;
}

bool store_join(struct key_store *store) {
    struct joining *joining = &store->joining;
    unsigned fits = 1, is_too_high = NEVER_JOINED;
    if (store->totals.guards > CONCLAVE_RANGE_KEYS_MAX || store->by_name[true] != NULL)
        return false;
    assert(joining->neighbours == NULL);
    joining->neighbours = find_neighbours(store);
    while (fits + 1 < is_too_high) {
        joining->closeness = (fits + is_too_high) / 2;
        *(cost_of(store, joining).steps <= WIRE_LONG_STEPS_MAX ? &fits : &is_too_high) =
            joining->closeness;
    }
    joining->closeness = fits;
    struct cost cost = cost_of(store, joining);
    return cost.steps <= WIRE_LONG_STEPS_MAX && cost.keys_in_ranges <= CONCLAVE_RANGE_KEYS_MAX;
}

// ---------------------------------------------------------------- the plan

static void plan_slot_guard(const struct key_slot *slot, struct plan *plan) {
    if (!slot->is_internal) {
        plan_guard(plan, *slot->name, slot->base);
        return;
    }
    struct stored_name stored = names_store(mirror_prefix(plan->mirror), *slot->name);
    plan_guard_internal(plan, stored_bytes(&stored), slot->base);
}

// Only a gateway may change how long another identity's key lasts.
static uint8_t flags_for_owner(const struct key_store *store, const struct key_slot *slot) {
    const struct content *now = &slot->now;
    if (now->takes_over) return 0;
    bool can_expire = now->ttl_ms != 0 || (slot->base != NULL && slot->base->lease != 0);
    if (!now->has_new_ttl || !can_expire) return WIRE_STEP_KEEP_OWNER | CONCLAVE_STEP_KEEP_LEASE;
    return store->is_of_gateway ? WIRE_STEP_KEEP_OWNER : 0;
}

static void plan_action(const struct key_store *store, struct key_slot *slot, struct plan *plan) {
    const struct content *now = &slot->now;
    struct stored_name stored;
    struct bytes name = *slot->name;
    if (slot->is_internal) {
        stored = names_store(mirror_prefix(plan->mirror), name);
        name = stored_bytes(&stored);
    }
    if (!now->exists) {
        if (slot->is_internal)
            plan_delete_internal(plan, name);
        else
            plan_delete(plan, range_of_name(name));
        return;
    }
    const struct conclave_step step = {
        .flags = (now->has_new_value ? 0 : CONCLAVE_STEP_KEEP_VALUE) |
                 (now->has_new_ttl ? 0 : CONCLAVE_STEP_KEEP_LEASE) |
                 (now->was_deleted ? CONCLAVE_STEP_ANEW : 0) |
                 (slot->is_internal ? CONCLAVE_STEP_INTERNAL : 0) | flags_for_owner(store, slot),
        .tag = now->has_new_value && store->forms != NULL ? store->forms->tag_of(now->type) : 0,
        .lease = now->lease,
        .ttl_ms = now->ttl_ms};
    plan_put_as(plan, name, now->has_new_value ? store_value(store, slot) : (struct bytes){0},
                step);
}

// A companion gets its owner from the action before it.
static void plan_change(const struct key_store *store, struct key_slot *slot, struct plan *plan) {
    if (slot->now.is_companion) return;
    plan_action(store, slot, plan);
    if (slot->now.companion != NULL) plan_action(store, slot->now.companion, plan);
}

static void plan_guards(const struct key_store *store, struct plan *plan) {
    const struct joining *joining = &store->joining;
    struct series series;
    for (guint at = 0; joining->neighbours != NULL && at < joining->neighbours->len;
         at = series.end) {
        series = series_at(joining, at, false);
        plan_guard_range(plan, range_between(series.first, series.last));
    }
    for (guint i = 0; joining->neighbours == NULL && i < store->slots->len; i++) {
        const struct key_slot *slot = store->slots->pdata[i];
        if (slot->now.is_guarded) plan_slot_guard(slot, plan);
    }
}

static void plan_deletions(const struct key_store *store, struct plan *plan) {
    const struct joining *joining = &store->joining;
    struct series series;
    for (guint at = 0; joining->neighbours != NULL && at < joining->neighbours->len;
         at = series.end) {
        series = series_at(joining, at, true);
        if (series.deletions > 0) plan_delete(plan, range_between(series.first, series.last));
    }
    for (guint i = 0; i < store->slots->len; i++) {
        struct key_slot *slot = store->slots->pdata[i];
        if (is_deletion(slot) && slot->now.rank == 0 &&
            (joining->neighbours == NULL || !slot->now.is_guarded))
            plan_change(store, slot, plan);
    }
}

// Changes with a rank keep their order. So only the deletions at their beginning can come first.
static void plan_writes(const struct key_store *store, struct plan *plan) {
    g_autofree struct key_slot **ranked = g_new0(struct key_slot *, store->ranks);
    for (guint i = 0; store->ranks > 0 && i < store->slots->len; i++) {
        struct key_slot *slot = store->slots->pdata[i];
        if (slot->now.rank != 0 && content_is_changed(&slot->now))
            ranked[slot->now.rank - 1] = slot;
    }
    uint32_t next = 0;
    for (; next < store->ranks && (ranked[next] == NULL || !ranked[next]->now.exists); next++)
        if (ranked[next] != NULL) plan_change(store, ranked[next], plan);
    for (guint i = 0; i < store->slots->len; i++) {
        struct key_slot *slot = store->slots->pdata[i];
        if (slot->now.rank == 0 && slot->now.exists && content_is_changed(&slot->now))
            plan_change(store, slot, plan);
    }
    for (; next < store->ranks; next++)
        if (ranked[next] != NULL) plan_change(store, ranked[next], plan);
}

// Deletions come first, so that the writes can use their room in a full cluster or quota.
void store_plan(struct key_store *store, struct plan *plan) {
    if (store->totals.actions == 0) return;
    plan_guards(store, plan);
    plan_deletions(store, plan);
    plan_writes(store, plan);
    for (guint i = 0; i < store->ranges->len; i++) {
        const struct store_range *range = store->ranges->pdata[i];
        (range->is_deleted ? plan_delete : plan_guard_range)(plan, range->range);
    }
}
