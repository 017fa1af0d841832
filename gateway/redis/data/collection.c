// See collection.h.
#include "collection.h"

#include "common/tables.h"

#define SEARCHES_MAX 8u // without an index, which takes about as long to build

const char *const type_names[TYPES] = {"none", "string", "hash", "list", "set", "zset"};

// A native client can give any value the tag.
enum value_type type_of(struct bytes value, bool is_collection) {
    for (enum value_type type = TYPE_HASH; is_collection && type < TYPES; type++)
        if (bytes_begin_with(value, bytes_of_text(type_names[type]))) return type;
    return TYPE_STRING;
}

enum value_type slot_type(const struct slot *slot) {
    return slot->now.exists ? type_of(slot->now.value, slot->now.is_collection) : TYPE_NONE;
}

static bool has_values(const struct collection *collection) {
    return collection->type == TYPE_HASH || collection->type == TYPE_SORTED_SET;
}

// ---------------------------------------------------------------- decoding

static bool take_string(struct bytes *encoded, struct bytes *string) {
    const uint8_t *colon = encoded->length > 0 ? memchr(encoded->data, ':', encoded->length) : NULL;
    int64_t length;
    if (colon == NULL || encoded->data[0] != ' ') return false;
    struct bytes head = bytes_head(*encoded, (size_t)(colon - encoded->data));
    struct bytes rest = bytes_after(*encoded, head.length + 1);
    if (!number_read_integer(bytes_after(head, 1), &length) || (uint64_t)length > rest.length)
        return false;
    *string = bytes_head(rest, (size_t)length);
    *encoded = bytes_after(rest, (size_t)length);
    return true;
}

static bool take_item(const struct collection *collection, struct bytes *encoded,
                      struct item *item) {
    return take_string(encoded, &item->name) &&
           (!has_values(collection) || take_string(encoded, &item->value)) &&
           (collection->type != TYPE_SORTED_SET || number_read_double(item->value, &item->score));
}

bool collection_open(struct collection *collection, struct run *run, struct bytes key,
                     enum value_type type) {
    struct slot *slot = run_read_as(run, key, type);
    if (slot == NULL) return false;
    *collection = (struct collection){run, slot, type};
    struct bytes encoded =
        bytes_after(slot->now.value, slot->now.exists ? strlen(type_names[type]) : 0);
    GArray *items = g_array_sized_new(false, false, sizeof(struct item), run->count + 8);
    bool is_good = true;
    for (struct item item = {0}; encoded.length > 0 && store_may_go_on(run->store) &&
                                 (is_good = take_item(collection, &encoded, &item));)
        g_array_append_val(items, item);
    collection->length = items->len;
    collection->items =
        (void *)g_array_free(g_array_set_size(items, items->len + run->count), false);
    if (!is_good) run_refuse_type(run);
    return is_good;
}

void collection_clear(struct collection *collection) {
    g_free(collection->items);
    g_clear_pointer(&collection->index, g_hash_table_unref);
    g_clear_pointer(&collection->texts, g_string_chunk_free);
    *collection = (struct collection){0};
}

// ---------------------------------------------------------------- encoding

static void add_string(struct buffer *encoded, struct bytes string) {
    struct bytes length = number_write_integer((int64_t)string.length, (char[NUMBER_BYTES]){0});
    uint8_t *head = buffer_extend(encoded, length.length + 2);
    head[0] = ' ';
    memcpy(head + 1, length.data, length.length);
    head[length.length + 1] = ':';
    buffer_add(encoded, string);
}

static int compare_scores(const void *left, const void *right) {
    const struct item *a = left, *b = right;
    return a->score != b->score ? ORDER_OF(a->score, b->score) : bytes_compare(a->name, b->name);
}

void collection_save(struct collection *collection) {
    struct store *store = collection->run->store;
    if (!collection->is_changed || !store_may_go_on(store)) return;
    if (collection->removed == collection->length) {
        store_delete(store, collection->slot);
        return;
    }
    if (collection->type == TYPE_SORTED_SET)
        qsort(collection->items, collection->length, sizeof(struct item), compare_scores);
    struct buffer encoded = {0};
    buffer_add_text(&encoded, type_names[collection->type]);
    for (const struct item *item = collection->items; item < collection->items + collection->length;
         item++) {
        if (item->is_removed) continue;
        add_string(&encoded, item->name);
        if (has_values(collection)) add_string(&encoded, item->value);
    }
    store_put(store, collection->slot, buffer_bytes(&encoded), true);
    buffer_clear(&encoded);
}

// ---------------------------------------------------------------- items

struct item *collection_find(struct collection *collection, struct bytes name) {
    struct item *items = collection->items, *found = NULL;
    if (collection->searches++ == SEARCHES_MAX) {
        collection->index = table_of_bytes(NULL);
        for (size_t i = 0; i < collection->length; i++)
            g_hash_table_add(collection->index, &items[i].name);
    }
    if (collection->index != NULL) found = g_hash_table_lookup(collection->index, &name);
    for (size_t i = 0; collection->index == NULL && found == NULL && i < collection->length; i++)
        if (bytes_equal(items[i].name, name)) found = &items[i];
    return found != NULL && !found->is_removed ? found : NULL;
}
static_assert(offsetof(struct item, name) == 0, "the index finds an item by its name");

struct item *collection_insert(struct collection *collection, size_t at, size_t count) {
    struct item *place = collection->items + at;
    memmove(place + count, place, (collection->length - at) * sizeof *place);
    collection->length += count;
    collection->is_changed = true;
    return place;
}

struct item *collection_add(struct collection *collection, struct bytes name) {
    struct item *item = collection_insert(collection, collection->length, 1);
    *item = (struct item){name};
    if (collection->index != NULL) g_hash_table_add(collection->index, &item->name);
    return item;
}

void collection_set(struct collection *collection, struct item *item, struct bytes value) {
    if (collection->texts == NULL) collection->texts = g_string_chunk_new(256);
    const char *copy = g_string_chunk_insert_len(collection->texts, (const char *)value.data,
                                                 (gssize)value.length);
    item->value = (struct bytes){(const uint8_t *)copy, value.length};
    collection->is_changed = true;
}

void collection_remove(struct collection *collection, struct item *item) {
    item->is_removed = collection->is_changed = true;
    collection->removed++;
}

void collection_remove_span(struct collection *collection, struct span span) {
    for (size_t i = span.from; i < span.to; i++)
        collection_remove(collection, &collection->items[i]);
}

// ---------------------------------------------------------------- shared commands

void collection_reply_length(struct run *run, enum value_type type) {
    SCOPED_COLLECTION(collection);
    if (collection_open(&collection, run, run->args[1], type))
        reply_integer(run->reply, (int64_t)collection.length);
}

void collection_reply_presence(struct run *run, enum value_type type) {
    SCOPED_COLLECTION(collection);
    if (collection_open(&collection, run, run->args[1], type))
        reply_integer(run->reply, collection_find(&collection, run->args[2]) != NULL);
}

void collection_remove_names(struct run *run, enum value_type type) {
    SCOPED_COLLECTION(collection);
    if (!collection_open(&collection, run, run->args[1], type)) return;
    for (uint32_t i = 2; i < run->count; i++) {
        struct item *item = collection_find(&collection, run->args[i]);
        if (item != NULL) collection_remove(&collection, item);
    }
    collection_save(&collection);
    reply_integer(run->reply, (int64_t)collection.removed);
}
