// Opens and saves a hash, list, set or sorted set for a command, and has their common replies.
#include "collection.h"

bool collection_open(struct collection *collection, struct run *run, struct bytes key,
                     enum value_type type) {
    return collection_open_slot(collection, run, run_read(run, key), type);
}

bool collection_open_slot(struct collection *collection, struct run *run, struct key_slot *slot,
                          enum value_type type) {
    struct items *items = !slot->now.exists        ? items_create(type)
                          : slot->now.type == type ? items_acquire(store_items(run->store, slot))
                                                   : NULL;
    if (items == NULL) {
        run_refuse_type(run);
        return false;
    }
    *collection = (struct collection){run, slot, items, items->changes};
    return true;
}

void collection_clear(struct collection *collection) {
    items_release(g_steal_pointer(&collection->items));
}

void collection_save(struct collection *collection) {
    if (collection->items->changes != collection->changes) collection_write(collection);
}

void collection_write(struct collection *collection) {
    if (collection_length(collection) == 0)
        store_delete(collection->run->store, collection->slot);
    else
        store_put_items(collection->run->store, collection->slot, collection->items);
}

void collection_remove_span(struct collection *collection, struct span span) {
    for (size_t at = span.to; at > span.from; at--) (void)items_remove(collection->items, at - 1);
}

size_t collection_random_position(const struct items *items) {
    return (size_t)g_random_int_range(0, (gint32)items_length(items));
}

// ---------------------------------------------------------------- replies

void collection_reply_head(struct reply *reply, size_t count, bool with_values) {
    reply_array(reply, with_values && reply->version == 2 ? 2 * count : count);
}

void collection_reply_item(struct reply *reply, struct items *items, size_t at, bool with_value) {
    const struct item *item = items_at(items, at);
    if (with_value && reply->version == 3) reply_array(reply, 2);
    reply_string(reply, item->name);
    if (with_value) (items->type == TYPE_HASH ? reply_string : reply_double)(reply, item->value);
}

// ---------------------------------------------------------------- shared commands

void collection_reply_length(struct run *run) {
    SCOPED_COLLECTION(collection);
    if (collection_open(&collection, run, run->args[1], run->command->type))
        reply_integer(run->reply, (int64_t)collection_length(&collection));
}

void collection_reply_presence(struct run *run) {
    SCOPED_COLLECTION(collection);
    if (collection_open(&collection, run, run->args[1], run->command->type))
        reply_integer(run->reply, items_find(collection.items, run->args[2]) != NULL);
}

void collection_remove_names(struct run *run) {
    SCOPED_COLLECTION(collection);
    int64_t removed = 0;
    if (!collection_open(&collection, run, run->args[1], run->command->type)) return;
    for (uint32_t i = 2; i < run->count; i++)
        removed += items_remove_name(collection.items, run->args[i]);
    collection_save(&collection);
    reply_integer(run->reply, removed);
}
