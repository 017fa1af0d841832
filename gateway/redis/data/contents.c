// Adds Redis' types, collections, fencing tokens and messages to a transaction's view of the keys.
#include "contents.h"

#include <assert.h>

#include "message.h"
#include "run.h"
#include "watchdog.h"

// The cluster adds a thousandth to each TTL, for the drift of clocks.
#define TTL_MS_NS (MS_NS + MS_NS / 1000)

// ---------------------------------------------------------------- the forms of values

bool store_is_collection(const struct version *version) {
    return (version->form & WIRE_FORM_TAG & ~NAMES_TAG_LONG) == NAMES_TAG_COLLECTION;
}

static uint8_t type_of_version(const struct version *version) {
    return (uint8_t)type_of(version_value(version), store_is_collection(version));
}

static uint8_t tag_of(uint8_t type) {
    return type != TYPE_STRING ? NAMES_TAG_COLLECTION : 0;
}

static void acquire(void *items) {
    (void)items_acquire(items);
}

static void release(void *items) {
    items_release(items);
}

static void keep(void *items) {
    items_keep(items);
}

static void undo(void *items) {
    items_undo(items);
}

static void encode(void *items, uint8_t *room) {
    items_encode(items, room);
}

static const struct store_forms forms = {type_of_version, tag_of, acquire, release, keep, undo,
                                         encode};

// ---------------------------------------------------------------- for commands

bool store_may_go_on(struct key_store *store) {
    if (watchdog_is_late()) store_fail(store, STORE_OUT_OF_TIME);
    return store->failure == STORE_GOOD;
}

void store_show(struct key_slot *slot, uint8_t database) {
    if (!slot->shown.was) slot->shown.first = slot->now.writes;
    slot->shown.was = true;
    slot->shown.database = database;
    slot->shown.last = slot->now.writes;
}

struct items *store_items(struct key_store *store, struct key_slot *slot) {
    struct content *now = &slot->now;
    assert(slot->is_touched && now->type >= TYPE_HASH);
    if (now->decoded != NULL) return now->decoded;
    now->decoded = items_decode(now->type, now->value, now->memory);
    // They outlast the undoing of a command that has only met a busy key.
    if (slot->before.decoded == NULL && slot->before.value.data == now->value.data)
        slot->before.decoded = items_acquire(now->decoded);
    return store_may_go_on(store) ? now->decoded : NULL;
}

int64_t store_ttl_ms(const struct key_store *store, const struct key_slot *slot) {
    if (slot->now.has_new_ttl) return slot->now.ttl_ms != 0 ? (int64_t)slot->now.ttl_ms : -1;
    if (slot->base == NULL || !(slot->base->form & WIRE_FORM_EXPIRES)) return -1;
    uint64_t now_ns = keyspace_time_ns(store->upstream->keyspace), deadline_ns = slot->base->lease;
    return deadline_ns > now_ns ? (int64_t)((deadline_ns - now_ns + TTL_MS_NS - 1) / TTL_MS_NS) : 0;
}

uint64_t store_token(const struct key_slot *slot) {
    return slot->now.flips > 0 ? 0 : slot->base->created;
}

// The caller has a reference of its own.
void store_put_items(struct key_store *store, struct key_slot *slot, struct items *items) {
    if (!store_put_decoded(store, slot, items, items->bytes, (uint8_t)items->type) ||
        !items_are_wasteful(items))
        return;
    (void)store_value(store, slot);
    items_release(g_steal_pointer(&slot->now.decoded));
}

void store_publish(struct key_store *store, struct bytes channel, struct bytes text) {
    GPtrArray *messages = redis_store_of(store)->messages;
    store_require(store, WIRE_MAY_WRITE, channel);
    if (channel.length > MESSAGE_CHANNEL_BYTES) store_fail(store, STORE_NAME_TOO_LONG);
    if (channel.length + text.length > MESSAGE_BYTES_MAX) store_fail(store, STORE_VALUE_TOO_LARGE);
    if (messages->len >= WIRE_LONG_STEPS_MAX || store->totals.bytes > STORE_CHANGE_BYTES)
        store_fail(store, STORE_TOO_MANY_CHANGES);
    if (store->failure != STORE_GOOD) return;
    GBytes *encoded = message_encode((struct message){channel, text});
    g_ptr_array_add(messages, encoded);
    store->totals.actions += message_parts(encoded);
    store->totals.bytes += g_bytes_get_size(encoded);
}

// ---------------------------------------------------------------- for their caller

void redis_store_init(struct redis_store *store, struct upstream *upstream) {
    *store = (struct redis_store){
        .messages = g_ptr_array_new_with_free_func((GDestroyNotify)g_bytes_unref)};
    store_init(&store->keys, upstream, &forms);
}

void redis_store_clear(struct redis_store *store) {
    store_clear(&store->keys);
    g_clear_pointer(&store->messages, g_ptr_array_unref);
}

// A client from before a restore may still believe that it holds such a lock.
static bool may_take_lock(const struct key_store *store) {
    for (guint i = 0; i < store->touched->len; i++) {
        const struct content *now = &((const struct key_slot *)store->touched->pdata[i])->now;
        if (now->exists && now->has_new_value && (store->totals.guards > 0 || now->ttl_ms != 0))
            return true;
    }
    return false;
}

void redis_store_check(struct redis_store *store) {
    struct key_store *keys = &store->keys;
    if (keys->totals.actions > 0 &&
        (keys->upstream->keyspace->barrier.flags & WIRE_BARRIER_CLOSED) && may_take_lock(keys))
        store_fail(keys, STORE_LOCK_DELAY);
    store_check(keys);
}

void redis_store_keep(struct redis_store *store) {
    store_keep(&store->keys);
    g_clear_pointer(&store->unknown, g_free);
    store->messages_before = store->messages->len;
}

void redis_store_undo(struct redis_store *store) {
    store_undo(&store->keys);
    g_clear_pointer(&store->unknown, g_free);
    g_ptr_array_set_size(store->messages, (gint)store->messages_before);
}

void redis_store_plan(struct redis_store *store, struct plan *plan) {
    const struct upstream *upstream = store->keys.upstream;
    metrics[COUNT_REDIS_JOINED] +=
        store->keys.totals.actions > 0 && store->keys.joining.neighbours != NULL;
    store_plan(&store->keys, plan);
    for (guint i = 0, parts = 0; i < store->messages->len; i++) {
        if (upstream->secure && message_is_shared(plan->mirror, store->messages->pdata[i]))
            warn_about_shared_channel(upstream);
        message_plan(plan, store->messages->pdata[i], parts);
        parts += message_parts(store->messages->pdata[i]);
    }
}
