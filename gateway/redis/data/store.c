// See store.h.
#include "store.h"

#include <assert.h>

#include "common/tables.h"
#include "message.h"
#include "watchdog.h"

// The cluster adds a thousandth to each TTL, for the drift of clocks.
#define TTL_MS_NS (MS_NS + MS_NS / 1000)

static void release(void *memory) {
    if (memory != NULL) g_rc_box_release(memory);
}

static void release_content(const struct content *content) {
    release(content->memory);
    items_release(content->items);
}

static void free_slot(gpointer pointer) {
    struct redis_slot *slot = pointer;
    release_content(&slot->now);
    if (slot->is_touched) release_content(&slot->before);
    g_free(slot->name);
    g_free(slot);
}

void store_init(struct redis_store *store, struct upstream *upstream) {
    *store = (struct redis_store){.upstream = upstream,
                                  .by_name = table_of_bytes(NULL),
                                  .slots = g_ptr_array_new_with_free_func(free_slot),
                                  .touched = g_ptr_array_new(),
                                  .messages =
                                      g_ptr_array_new_with_free_func((GDestroyNotify)g_bytes_unref),
                                  .ranges = g_ptr_array_new_with_free_func(g_free),
                                  .garbage = g_ptr_array_new_with_free_func(release)};
}

void store_clear(struct redis_store *store) {
    if (store->upstream == NULL) return;
    g_hash_table_unref(store->by_name);
    g_ptr_array_unref(store->slots);
    g_ptr_array_unref(store->touched);
    g_ptr_array_unref(store->messages);
    g_ptr_array_unref(store->ranges);
    g_ptr_array_unref(store->garbage);
    g_clear_pointer(&store->joining.neighbours, g_array_unref);
    *store = (struct redis_store){0};
}

void store_fail(struct redis_store *store, enum store_failure failure) {
    if (store->failure == STORE_GOOD) store->failure = failure;
}

bool store_may_go_on(struct redis_store *store) {
    if (watchdog_is_late()) store_fail(store, STORE_OUT_OF_TIME);
    return store->failure == STORE_GOOD;
}

// ---------------------------------------------------------------- reading

bool store_is_collection(const struct version *version) {
    return (version->form & WIRE_FORM_TAG & ~NAMES_TAG_LONG) == NAMES_TAG_COLLECTION;
}

static struct redis_slot *add_slot(struct redis_store *store, struct bytes *name) {
    const struct mirror *mirror = store->upstream->keyspace->mirror;
    const struct version *base = mirror_get(mirror, *name, mirror_state(mirror)->revision);
    struct redis_slot *slot = g_new(struct redis_slot, 1);
    *slot = (struct redis_slot){name, base};
    if (base != NULL)
        slot->now =
            (struct content){.type = type_of(version_value(base), store_is_collection(base)),
                             .exists = true,
                             .value = version_value(base)};
    g_hash_table_insert(store->by_name, name, slot);
    g_ptr_array_add(store->slots, slot);
    return slot;
}

struct redis_slot *store_find(struct redis_store *store, struct bytes *name) {
    struct redis_slot *slot = g_hash_table_lookup(store->by_name, name);
    bool is_new = slot == NULL;
    if (name->length > STORE_NAME_BYTES) store_fail(store, STORE_NAME_TOO_LONG);
    if (is_new)
        slot = add_slot(store, name);
    else
        g_free(name);
    if (slot->is_touched) return slot;
    slot->is_touched = true;
    slot->shown.was = false;
    slot->before = slot->now;
    if (slot->before.memory != NULL) (void)g_rc_box_acquire(slot->before.memory);
    (void)items_acquire(slot->before.items);
    g_ptr_array_add(store->touched, slot);
    if (is_new && store_range_is_deleted(store, *slot->name)) store_delete(store, slot);
    return slot;
}

bool store_may(const struct upstream *upstream, uint8_t permission, struct bytes name) {
    return upstream_may(upstream, permission, range_of_name(name));
}

void store_require_range(struct redis_store *store, uint8_t permission, struct range range) {
    if (store->failure != STORE_GOOD || upstream_may(store->upstream, permission, range)) return;
    store->failure = STORE_DENIED;
    store->denial = upstream_denial(store->upstream, permission, range);
}

void store_require(struct redis_store *store, uint8_t permission, struct bytes name) {
    store_require_range(store, permission, range_of_name(name));
}

void store_read(struct redis_store *store, struct redis_slot *slot) {
    struct content *now = &slot->now;
    store_require(store, WIRE_MAY_READ, *slot->name);
    if (now->is_guarded) return;
    now->is_guarded = true;
    store->totals.guards++;
}

void store_show(struct redis_slot *slot, uint8_t database) {
    if (!slot->shown.was) slot->shown.first = slot->now.writes;
    slot->shown.was = true;
    slot->shown.database = database;
    slot->shown.last = slot->now.writes;
}

struct items *store_items(struct redis_store *store, struct redis_slot *slot) {
    struct content *now = &slot->now;
    assert(slot->is_touched && now->type >= TYPE_HASH);
    if (now->items != NULL) return now->items;
    now->items = items_decode(now->type, now->value, now->memory);
    // They outlast the undoing of a command that has only met a busy key.
    if (slot->before.items == NULL && slot->before.value.data == now->value.data)
        slot->before.items = items_acquire(now->items);
    return store_may_go_on(store) ? now->items : NULL;
}

struct bytes store_value(struct redis_slot *slot) {
    struct content *now = &slot->now;
    if (now->items == NULL || now->value.data != NULL) return now->value;
    assert(now->memory == NULL && now->value.length == now->items->bytes);
    now->value.data = now->memory = g_rc_box_alloc(now->value.length);
    items_encode(now->items, now->memory);
    return now->value;
}

int64_t store_ttl_ms(const struct redis_store *store, const struct redis_slot *slot) {
    if (slot->now.has_new_ttl) return slot->now.ttl_ms != 0 ? (int64_t)slot->now.ttl_ms : -1;
    if (slot->base == NULL || !(slot->base->form & WIRE_FORM_EXPIRES)) return -1;
    uint64_t now_ns = keyspace_time_ns(store->upstream->keyspace), deadline_ns = slot->base->lease;
    return deadline_ns > now_ns ? (int64_t)((deadline_ns - now_ns + TTL_MS_NS - 1) / TTL_MS_NS) : 0;
}

uint64_t store_token(const struct redis_slot *slot) {
    return slot->now.flips > 0 ? 0 : slot->base->created;
}

bool store_has_tokens(const struct redis_store *store) {
    return store->upstream->keyspace->barrier.flags & WIRE_BARRIER_ANEW;
}

// ---------------------------------------------------------------- writing

static void begin_change(struct redis_store *store, struct redis_slot *slot) {
    store_require(store, WIRE_MAY_WRITE, *slot->name);
    slot->now.writes++;
    if (content_is_changed(&slot->now)) return;
    if (++store->totals.actions > CONCLAVE_RANGE_KEYS_MAX + CONCLAVE_LONG_STEPS_MAX)
        store_fail(store, STORE_TOO_MANY_CHANGES);
    store->totals.bytes += slot->name->length;
}

// The caller fills in the new value.
static void drop_value(struct redis_store *store, struct redis_slot *slot, size_t new_length) {
    struct content *now = &slot->now;
    begin_change(store, slot);
    store->totals.bytes += new_length - (now->has_new_value ? now->value.length : 0);
    if (now->memory != NULL) g_ptr_array_add(store->garbage, g_steal_pointer(&now->memory));
    items_release(g_steal_pointer(&now->items));
    now->value = (struct bytes){NULL, new_length};
    now->has_new_value = true;
    now->value_writes++;
}

// False: the command has failed.
static bool begin_put(struct redis_store *store, struct redis_slot *slot, size_t length,
                      enum value_type type) {
    // The value has the rest of a long name.
    bool is_long = names_is_long(mirror_prefix(store->upstream->keyspace->mirror), *slot->name);
    if (length + (is_long ? slot->name->length : 0) > CONCLAVE_LARGE_MAX)
        store_fail(store, STORE_VALUE_TOO_LARGE);
    if (store->totals.bytes > STORE_CHANGE_BYTES) store_fail(store, STORE_TOO_MANY_CHANGES);
    if (store->failure != STORE_GOOD) return false;
    drop_value(store, slot, length);
    slot->now.flips += !slot->now.exists;
    slot->now.exists = true;
    slot->now.type = type;
    return true;
}

void store_put(struct redis_store *store, struct redis_slot *slot, struct bytes value,
               enum value_type type) {
    if (!begin_put(store, slot, value.length, type) || value.length == 0) return;
    slot->now.value.data = slot->now.memory =
        memcpy(g_rc_box_alloc(value.length), value.data, value.length);
}

// The caller has a reference of its own.
void store_put_items(struct redis_store *store, struct redis_slot *slot, struct items *items) {
    if (!begin_put(store, slot, items->bytes, items->type)) return;
    slot->now.items = items_acquire(items);
    if (!items_are_wasteful(items)) return;
    (void)store_value(slot);
    items_release(g_steal_pointer(&slot->now.items));
}

void store_set_ttl(struct redis_store *store, struct redis_slot *slot, uint64_t ttl_ms) {
    begin_change(store, slot);
    slot->now.has_new_ttl = true;
    slot->now.ttl_ms = min_u64(ttl_ms, CONCLAVE_LONG_TTL_MS_MAX);
}

void store_delete(struct redis_store *store, struct redis_slot *slot) {
    drop_value(store, slot, 0);
    store_set_ttl(store, slot, 0);
    slot->now.was_deleted = true;
    slot->now.flips += slot->now.exists;
    slot->now.exists = false;
    slot->now.type = TYPE_NONE;
}

void store_publish(struct redis_store *store, struct bytes channel, struct bytes text) {
    store_require(store, WIRE_MAY_WRITE, channel);
    if (channel.length > MESSAGE_CHANNEL_BYTES) store_fail(store, STORE_NAME_TOO_LONG);
    if (channel.length + text.length > MESSAGE_BYTES_MAX) store_fail(store, STORE_VALUE_TOO_LARGE);
    if (store->messages->len >= store_steps_max(store) || store->totals.bytes > STORE_CHANGE_BYTES)
        store_fail(store, STORE_TOO_MANY_CHANGES);
    if (store->failure != STORE_GOOD) return;
    GBytes *packed = message_pack((struct message){channel, text});
    g_ptr_array_add(store->messages, packed);
    store->totals.actions += message_parts(packed);
    store->totals.bytes += g_bytes_get_size(packed);
}

void store_sweep(struct redis_store *store) {
    g_ptr_array_set_size(store->garbage, 0);
}

// ---------------------------------------------------------------- the end of a command

// A client from before a restore may still believe that it holds such a lock.
static bool may_take_lock(const struct redis_store *store) {
    for (guint i = 0; i < store->touched->len; i++) {
        const struct content *now = &((const struct redis_slot *)store->touched->pdata[i])->now;
        if (now->exists && now->has_new_value && (store->totals.guards > 0 || now->ttl_ms != 0))
            return true;
    }
    return false;
}

// A command that needs joined steps gets a commit of its own.
static bool fits_a_commit(struct redis_store *store) {
    const struct store_totals *totals = &store->totals;
    return totals->bytes <= STORE_CHANGE_BYTES &&
           (totals->guards + totals->actions <= store_steps_max(store) ||
            (store_was_unused(store) && store_join(store)));
}

void store_check(struct redis_store *store) {
    if (store->totals.actions == 0) return;
    if ((store->upstream->keyspace->barrier.flags & WIRE_BARRIER_CLOSED) && may_take_lock(store))
        store_fail(store, STORE_LOCK_DELAY);
    if (store->failure == STORE_GOOD && !fits_a_commit(store))
        store_fail(store, STORE_TOO_MANY_CHANGES);
    for (guint i = 0; i < store->ranges->len; i++) {
        const struct store_range *range = store->ranges->pdata[i];
        store_require_range(store, range->is_deleted ? WIRE_MAY_WRITE : WIRE_MAY_READ,
                            range->range);
    }
}

bool store_was_unused(const struct redis_store *store) {
    return store->totals_before.guards + store->totals_before.actions == 0;
}

bool store_can_share(const struct redis_store *store) {
    if (store->ranges->len > 0 && store->totals.actions > 0) return false;
    for (guint i = 0; i < store->touched->len; i++) {
        const struct redis_slot *slot = store->touched->pdata[i];
        if (slot->before.flips > 0 && slot->now.flips > slot->before.flips) return false;
    }
    return true;
}

void store_keep(struct redis_store *store) {
    for (guint i = 0; i < store->touched->len; i++) {
        struct redis_slot *slot = store->touched->pdata[i];
        slot->is_touched = false;
        if (slot->now.items != NULL) items_keep(slot->now.items);
        release_content(&slot->before);
    }
    g_ptr_array_set_size(store->touched, 0);
    g_clear_pointer(&store->unknown, g_free);
    store->totals_before = store->totals;
    store->messages_before = store->messages->len;
    store->ranges_before = store->ranges->len;
}

void store_undo(struct redis_store *store) {
    for (guint i = 0; i < store->touched->len; i++) {
        struct redis_slot *slot = store->touched->pdata[i];
        release_content(&slot->now);
        slot->now = slot->before;
        if (slot->now.items != NULL) items_undo(slot->now.items);
        slot->is_touched = false;
    }
    g_ptr_array_set_size(store->touched, 0);
    g_clear_pointer(&store->unknown, g_free);
    g_ptr_array_set_size(store->messages, (gint)store->messages_before);
    g_ptr_array_set_size(store->ranges, (gint)store->ranges_before);
    if (store_was_unused(store)) g_clear_pointer(&store->joining.neighbours, g_array_unref);
    store->totals = store->totals_before;
    store->failure = STORE_GOOD;
}
