// Joins large values from the parts that came as events, or fetches them from the cluster. Only the
// parts that have come are kept, so an unfinished upload takes little memory.
#include "follow_internal.h"

struct wire_large large_of(struct bytes value) {
    struct wire_large large = {0};
    if (value.length == sizeof large) memcpy(&large, value.data, sizeof large);
    return large.length <= WIRE_LARGE_MAX ? large : (struct wire_large){0};
}

enum wire_status_code large_fetch(struct upstream *upstream, struct bytes name,
                                  struct wire_large large, uint8_t **buffer, engine_done_fn done,
                                  void *context) {
    g_free(*buffer);
    *buffer = g_malloc(large.length);
    upstream->wake(upstream);
    return engine_fetch(upstream->engine, upstream_now_ns(upstream), (const char *)name.data,
                        (uint32_t)name.length, large, *buffer, done, context);
}

struct value_part {
    uint32_t number, length;
    uint8_t bytes[];
};

struct upload {
    uint64_t id;
    GPtrArray *parts;
};

static void free_upload(gpointer upload) {
    g_ptr_array_unref(((struct upload *)upload)->parts);
    g_free(upload);
}

GHashTable *uploads_create(void) {
    return table_of_numbers(free_upload);
}

void uploads_add_part(GHashTable *uploads, const struct wire_happened *event) {
    struct upload *upload = g_hash_table_lookup(uploads, &event->lease);
    if (upload == NULL) {
        upload = g_new(struct upload, 1);
        *upload = (struct upload){event->lease, g_ptr_array_new_with_free_func(g_free)};
        g_hash_table_insert(uploads, &upload->id, upload);
    }
    struct value_part *part = g_malloc(sizeof *part + event->value_length);
    *part = (struct value_part){(uint32_t)event->token, event->value_length};
    memcpy(part->bytes, (const uint8_t *)(event + 1) + event->name_length, part->length);
    g_ptr_array_add(upload->parts, part);
}

void uploads_drop(GHashTable *uploads, uint64_t id) {
    g_hash_table_remove(uploads, &id);
}

static gint compare_parts(gconstpointer a, gconstpointer b) {
    return ORDER_OF((*(struct value_part *const *)a)->number,
                    (*(struct value_part *const *)b)->number);
}

uint8_t *uploads_take(GHashTable *uploads, struct wire_large large) {
    const struct upload *upload = g_hash_table_lookup(uploads, &large.upload);
    if (upload == NULL) return NULL;
    g_ptr_array_sort(upload->parts, compare_parts);
    uint8_t *value = g_malloc(large.length);
    size_t length = 0;
    for (guint i = 0; i < upload->parts->len; i++) {
        const struct value_part *part = upload->parts->pdata[i];
        if ((size_t)part->number * WIRE_VALUE_MAX != length || part->length > large.length - length)
            continue;
        memcpy(value + length, part->bytes, part->length);
        length += part->length;
    }
    uploads_drop(uploads, large.upload);
    if (length != large.length) g_clear_pointer(&value, g_free);
    return value;
}
