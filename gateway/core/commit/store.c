// A *store* is what one transaction sees: its own changes on top of the mirror (the local copy of
// the keys). It tracks each key that is read or written in a *slot*. See store.h.
#include "store.h"

struct bytes *store_make_name(struct bytes head, struct bytes middle, struct bytes tail) {
    size_t length = head.length + middle.length + tail.length;
    struct bytes *name = g_malloc(sizeof *name + length + 1);
    uint8_t *data = (uint8_t *)(name + 1);
    size_t used = names_join(head, middle, data, length).length;
    if (tail.length > 0) memcpy(data + used, tail.data, tail.length);
    data[length] = 0;
    *name = (struct bytes){data, length};
    return name;
}

static void release(void *memory) {
    if (memory != NULL) g_rc_box_release(memory);
}

static void release_content(const struct key_store *store, const struct content *content) {
    release(content->memory);
    if (content->decoded != NULL) store->forms->release(content->decoded);
}

static struct content acquire_content(const struct key_store *store, struct content content) {
    if (content.memory != NULL) (void)g_rc_box_acquire(content.memory);
    if (content.decoded != NULL) store->forms->acquire(content.decoded);
    return content;
}

void store_init(struct key_store *store, struct upstream *upstream,
                const struct store_forms *forms) {
    *store = (struct key_store){.upstream = upstream,
                                .forms = forms,
                                .by_name = {table_of_bytes(NULL)},
                                .slots = g_ptr_array_new(),
                                .touched = g_ptr_array_new(),
                                .ranges = g_ptr_array_new_with_free_func(g_free),
                                .garbage = g_ptr_array_new_with_free_func(release)};
}

void store_clear(struct key_store *store) {
    if (store->upstream == NULL) return;
    for (guint i = 0; i < store->slots->len; i++) {
        struct key_slot *slot = store->slots->pdata[i];
        release_content(store, &slot->now);
        if (slot->is_touched) release_content(store, &slot->before);
        g_free(slot->name);
        g_free(slot);
    }
    g_hash_table_unref(store->by_name[false]);
    g_clear_pointer(&store->by_name[true], g_hash_table_unref);
    g_ptr_array_unref(store->slots);
    g_ptr_array_unref(store->touched);
    g_ptr_array_unref(store->ranges);
    g_ptr_array_unref(store->garbage);
    g_clear_pointer(&store->joining.neighbours, g_array_unref);
    *store = (struct key_store){0};
}

void store_fail(struct key_store *store, enum store_failure failure) {
    if (store->failure == STORE_GOOD) store->failure = failure;
}

// ---------------------------------------------------------------- reading

static const struct version *find_base(const struct mirror *mirror, struct bytes name,
                                       bool is_internal) {
    if (!is_internal) return mirror_get(mirror, name, mirror_state(mirror)->revision);
    struct stored_name stored = names_store(mirror_prefix(mirror), name);
    return mirror_get_internal_at(mirror, stored_bytes(&stored), mirror_state(mirror)->complete);
}

static struct key_slot *add_slot(struct key_store *store, struct bytes *name, bool is_internal) {
    const struct version *base = find_base(store->upstream->keyspace->mirror, *name, is_internal);
    struct key_slot *slot = g_new(struct key_slot, 1);
    *slot = (struct key_slot){name, base, .is_internal = is_internal};
    if (base != NULL)
        slot->now = (struct content){.type = store->forms != NULL ? store->forms->type_of(base) : 0,
                                     .exists = true,
                                     .value = version_value(base)};
    g_hash_table_insert(store->by_name[is_internal], name, slot);
    g_ptr_array_add(store->slots, slot);
    return slot;
}

// Finds or adds the key's slot. At a request's first use, saves its content for store_undo().
static struct key_slot *touch(struct key_store *store, struct bytes *name, bool is_internal) {
    struct key_slot *slot = g_hash_table_lookup(store->by_name[is_internal], name);
    bool is_new = slot == NULL;
    if (name->length > STORE_NAME_BYTES) store_fail(store, STORE_NAME_TOO_LONG);
    if (is_new)
        slot = add_slot(store, name, is_internal);
    else
        g_free(name);
    if (slot->is_touched) return slot;
    slot->is_touched = true;
    slot->shown.was = false;
    slot->before = acquire_content(store, slot->now);
    g_ptr_array_add(store->touched, slot);
    if (is_new && !is_internal && store_range_is_deleted(store, *slot->name))
        store_delete(store, slot);
    return slot;
}

struct key_slot *store_find(struct key_store *store, struct bytes *name) {
    return touch(store, name, false);
}

struct key_slot *store_find_internal(struct key_store *store, struct bytes *name) {
    if (store->by_name[true] == NULL) store->by_name[true] = table_of_bytes(NULL);
    return touch(store, name, true);
}

// The prefixes in rules are shorter than this buffer, so the rest of a name cannot matter.
bool store_may(const struct upstream *upstream, uint8_t permission, struct bytes name) {
    uint8_t room[NAMES_PREFIX_MAX + WIRE_NAME_MAX + 2];
    if (!upstream->secure) return true;
    name = names_join((struct bytes){0}, name, room, sizeof room - 1);
    room[name.length] = 0;
    return upstream_may(upstream, permission, range_of_name(name));
}

void store_require_range(struct key_store *store, uint8_t permission, struct range range) {
    if (store->failure != STORE_GOOD || upstream_may(store->upstream, permission, range)) return;
    store->failure = STORE_DENIED;
    store->denial = upstream_denial(store->upstream, permission, range);
}

void store_require(struct key_store *store, uint8_t permission, struct bytes name) {
    store_require_range(store, permission, range_of_name(name));
}

void store_read(struct key_store *store, struct key_slot *slot) {
    struct content *now = &slot->now;
    store_require(store, WIRE_MAY_READ, *slot->name);
    if (now->is_guarded) return;
    now->is_guarded = true;
    store->totals.guards++;
}

struct bytes store_value(const struct key_store *store, struct key_slot *slot) {
    struct content *now = &slot->now;
    if (now->decoded == NULL || now->value.data != NULL) return now->value;
    g_assert(now->memory == NULL);
    now->value.data = now->memory = g_rc_box_alloc(now->value.length);
    store->forms->encode(now->decoded, now->memory);
    return now->value;
}

// ---------------------------------------------------------------- writing

static void begin_change(struct key_store *store, struct key_slot *slot) {
    store_require(store, WIRE_MAY_WRITE, *slot->name);
    slot->now.writes++;
    slot->now.takes_over = true;
    if (content_is_changed(&slot->now)) return;
    if (++store->totals.actions > CONCLAVE_RANGE_KEYS_MAX + CONCLAVE_LONG_STEPS_MAX)
        store_fail(store, STORE_TOO_MANY_CHANGES);
    store->totals.bytes += slot->name->length;
}

// The caller fills in the new value.
static void begin_new_value(struct key_store *store, struct key_slot *slot, size_t new_length) {
    struct content *now = &slot->now;
    begin_change(store, slot);
    store->totals.bytes += new_length - (now->has_new_value ? now->value.length : 0);
    if (now->memory != NULL) g_ptr_array_add(store->garbage, g_steal_pointer(&now->memory));
    if (now->decoded != NULL) store->forms->release(g_steal_pointer(&now->decoded));
    now->value = (struct bytes){NULL, new_length};
    now->has_new_value = true;
    now->value_writes++;
}

// False: the request has failed.
static bool begin_put(struct key_store *store, struct key_slot *slot, size_t length, uint8_t type) {
    // The value has the rest of a long name.
    bool is_long = names_is_long(mirror_prefix(store->upstream->keyspace->mirror), *slot->name);
    if (length + (is_long ? slot->name->length : 0) > CONCLAVE_LARGE_MAX)
        store_fail(store, STORE_VALUE_TOO_LARGE);
    if (store->totals.bytes > STORE_CHANGE_BYTES) store_fail(store, STORE_TOO_MANY_CHANGES);
    if (store->failure != STORE_GOOD) return false;
    begin_new_value(store, slot, length);
    slot->now.flips += !slot->now.exists;
    slot->now.exists = true;
    slot->now.type = type;
    return true;
}

void store_put(struct key_store *store, struct key_slot *slot, struct bytes value, uint8_t type) {
    if (!begin_put(store, slot, value.length, type) || value.length == 0) return;
    slot->now.value.data = slot->now.memory =
        memcpy(g_rc_box_alloc(value.length), value.data, value.length);
}

bool store_put_decoded(struct key_store *store, struct key_slot *slot, void *decoded, size_t length,
                       uint8_t type) {
    if (!begin_put(store, slot, length, type)) return false;
    store->forms->acquire(slot->now.decoded = decoded);
    return true;
}

void store_set_ttl(struct key_store *store, struct key_slot *slot, uint64_t ttl_ms) {
    begin_change(store, slot);
    slot->now.has_new_ttl = true;
    slot->now.ttl_ms = min_u64(ttl_ms, CONCLAVE_LONG_TTL_MS_MAX);
    slot->now.lease = 0;
}

void store_set_lease(struct key_store *store, struct key_slot *slot, uint64_t lease) {
    store_set_ttl(store, slot, 0);
    slot->now.lease = lease;
}

void store_delete(struct key_store *store, struct key_slot *slot) {
    begin_new_value(store, slot, 0);
    store_set_ttl(store, slot, 0);
    slot->now.was_deleted = true;
    slot->now.flips += slot->now.exists;
    slot->now.exists = false;
    slot->now.type = 0;
}

void store_rank(struct key_store *store, struct key_slot *slot) {
    slot->now.rank = ++store->ranks;
}

void store_free_garbage(struct key_store *store) {
    g_ptr_array_set_size(store->garbage, 0);
}

// ---------------------------------------------------------------- keeping owners

void store_amend(struct key_store *store, struct key_slot *slot, struct bytes value) {
    bool takes_over = slot->now.takes_over;
    store_put(store, slot, value, 0);
    slot->now.takes_over = takes_over;
}

void store_touch(struct key_store *store, struct key_slot *slot) {
    bool takes_over = slot->now.takes_over;
    store_set_ttl(store, slot, 0);
    slot->now.takes_over = takes_over;
}

void store_put_companion(struct key_store *store, struct key_slot *slot, uint64_t ttl_ms,
                         struct key_slot *of) {
    store_put(store, slot, (struct bytes){0}, 0);
    store_set_ttl(store, slot, ttl_ms);
    if (store->failure != STORE_GOOD || !store->is_of_gateway) return;
    g_assert(slot->is_internal && of->is_internal && content_is_changed(&of->now));
    slot->now.takes_over = false;
    slot->now.is_companion = true;
    of->now.companion = slot;
}

// ---------------------------------------------------------------- ranges

static void add_range(struct key_store *store, struct range range, bool is_deleted) {
    struct store_range *copy = g_malloc(sizeof *copy + range.from.length + range.to.length);
    struct bytes both = names_join(range.from, range.to, (uint8_t *)(copy + 1), SIZE_MAX);
    *copy = (struct store_range){
        {bytes_head(both, range.from.length), bytes_after(both, range.from.length)}, is_deleted};
    g_ptr_array_add(store->ranges, copy);
    ++*(is_deleted ? &store->totals.actions : &store->totals.guards);
}

void store_read_range(struct key_store *store, struct range range) {
    add_range(store, range, false);
}

void store_delete_range(struct key_store *store, struct range range) {
    for (guint i = 0; i < store->slots->len; i++) {
        const struct key_slot *slot = store->slots->pdata[i];
        if (!slot->is_internal && range_contains(range, *slot->name))
            store_delete(store, store_find(store, store_copy_name(slot->name)));
    }
    add_range(store, range, true);
    store->has_deleted_range = true;
}

bool store_range_is_deleted(const struct key_store *store, struct bytes name) {
    if (!store->has_deleted_range) return false;
    for (guint i = 0; i < store->ranges->len; i++) {
        const struct store_range *range = store->ranges->pdata[i];
        if (range->is_deleted && range_contains(range->range, name)) return true;
    }
    return false;
}

// ---------------------------------------------------------------- the end of a request

// A request that needs joined steps gets a commit of its own.
static bool fits_a_commit(struct key_store *store) {
    const struct store_totals *totals = &store->totals;
    return totals->bytes <= STORE_CHANGE_BYTES &&
           (totals->guards + totals->actions <= WIRE_LONG_STEPS_MAX ||
            (store_was_unused(store) && store_join(store)));
}

void store_check(struct key_store *store) {
    if (store->totals.actions == 0) return;
    if (store->failure == STORE_GOOD && !fits_a_commit(store))
        store_fail(store, STORE_TOO_MANY_CHANGES);
    for (guint i = 0; i < store->ranges->len; i++) {
        const struct store_range *range = store->ranges->pdata[i];
        store_require_range(store, range->is_deleted ? WIRE_MAY_WRITE : WIRE_MAY_READ,
                            range->range);
    }
}

bool store_was_unused(const struct key_store *store) {
    return store->totals_before.guards + store->totals_before.actions == 0;
}

bool store_can_share(const struct key_store *store) {
    if (store->ranges->len > 0 && store->totals.actions > 0) return false;
    for (guint i = 0; i < store->touched->len; i++) {
        const struct key_slot *slot = store->touched->pdata[i];
        if (slot->before.flips > 0 && slot->now.flips > slot->before.flips) return false;
    }
    return true;
}

void store_keep(struct key_store *store) {
    for (guint i = 0; i < store->touched->len; i++) {
        struct key_slot *slot = store->touched->pdata[i];
        slot->is_touched = false;
        if (slot->now.decoded != NULL) store->forms->keep(slot->now.decoded);
        release_content(store, &slot->before);
    }
    g_ptr_array_set_size(store->touched, 0);
    store->totals_before = store->totals;
    store->ranges_before = store->ranges->len;
}

void store_undo(struct key_store *store) {
    for (guint i = 0; i < store->touched->len; i++) {
        struct key_slot *slot = store->touched->pdata[i];
        release_content(store, &slot->now);
        slot->now = slot->before;
        if (slot->now.decoded != NULL) store->forms->undo(slot->now.decoded);
        slot->is_touched = false;
    }
    g_ptr_array_set_size(store->touched, 0);
    g_ptr_array_set_size(store->ranges, (gint)store->ranges_before);
    if (store_was_unused(store)) g_clear_pointer(&store->joining.neighbours, g_array_unref);
    store->totals = store->totals_before;
    store->failure = STORE_GOOD;
}

void store_undo_changes(struct key_store *store) {
    for (guint i = 0; i < store->touched->len; i++) {
        struct key_slot *slot = store->touched->pdata[i];
        bool is_guarded = slot->now.is_guarded;
        release_content(store, &slot->now);
        slot->now = acquire_content(store, slot->before);
        slot->now.is_guarded = is_guarded;
    }
    store->totals.actions = store->totals_before.actions;
    store->totals.bytes = store->totals_before.bytes;
}
