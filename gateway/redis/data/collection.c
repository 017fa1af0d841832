// See collection.h.
#include "collection.h"

bool collection_open(struct collection *collection, struct run *run, struct bytes key,
                     enum value_type type) {
    struct slot *slot = run_read_as(run, key, type);
    if (slot == NULL) return false;
    struct items *items =
        slot->now.exists ? items_acquire(store_items(run->store, slot)) : items_create(type);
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

// ---------------------------------------------------------------- shared commands

void collection_reply_length(struct run *run, enum value_type type) {
    SCOPED_COLLECTION(collection);
    if (collection_open(&collection, run, run->args[1], type))
        reply_integer(run->reply, (int64_t)collection_length(&collection));
}

void collection_reply_presence(struct run *run, enum value_type type) {
    SCOPED_COLLECTION(collection);
    if (collection_open(&collection, run, run->args[1], type))
        reply_integer(run->reply, items_find(collection.items, run->args[2]) != NULL);
}

void collection_remove_names(struct run *run, enum value_type type) {
    SCOPED_COLLECTION(collection);
    int64_t removed = 0;
    if (!collection_open(&collection, run, run->args[1], type)) return;
    for (uint32_t i = 2; i < run->count; i++)
        removed += items_remove_name(collection.items, run->args[i]);
    collection_save(&collection);
    reply_integer(run->reply, removed);
}
