// Lists the cluster's keys to find those that an import does not know. See key_walk.h.
#include "key_walk.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#define WHAT "Reading the cluster's keys"
// The walk tells its progress after each page, and its visitor may end it.
#define PAGE_KEYS 1024u

static struct conclave_list_options options_for(const struct target *target, uint32_t flags,
                                                char end[CONCLAVE_NAME_MAX]) {
    struct conclave_list_options options = {
        .name = target->prefix.data, .name_length = target->prefix.length, .flags = flags};
    if (flags & CONCLAVE_READ_INTERNAL) {
        options.end = end;
        options.end_length = conclave_prefix_end(options.name, options.name_length, end);
    }
    return options;
}

uint64_t key_walk_count(struct target *target, uint32_t flags) {
    char end[CONCLAVE_NAME_MAX];
    struct conclave_list_options options =
        options_for(target, flags | CONCLAVE_READ_NO_VALUES, end);
    const struct conclave_result *page;
    options.max = 1;
    target_require(WHAT, conclave_keys_list(target->handle, &options, &page));
    uint64_t count = page->count;
    conclave_free(page);
    return count;
}

GArray *key_walk_new_known(uint64_t names) {
    return g_array_sized_new(FALSE, FALSE, sizeof(uint64_t), (guint)names + 1);
}

void key_walk_add_known(GArray *known, struct stored_name name) {
    uint64_t hash = XXH3_64bits(name.data, name.length);
    g_array_append_val(known, hash);
}

static int compare(const void *a, const void *b) {
    return ORDER_OF(*(const uint64_t *)a, *(const uint64_t *)b);
}

void key_walk_run(struct target *target, uint32_t flags, GArray *known,
                  bool (*visit)(void *context, const struct conclave_entry *key), void *context) {
    char end[CONCLAVE_NAME_MAX], after[CONCLAVE_NAME_MAX];
    struct conclave_list_options options = options_for(target, flags, end);
    options.after = after;
    options.max = PAGE_KEYS;
    g_array_sort(known, compare);
    progress_begin("listing the cluster");
    uint64_t done = 0;
    for (bool more = true; more;) {
        const struct conclave_result *page;
        target_require(WHAT, conclave_keys_list(target->handle, &options, &page));
        for (uint32_t i = 0; i < page->listed && more; i++) {
            const struct conclave_entry *key = &page->entries[i];
            uint64_t hash = XXH3_64bits(key->name, key->name_length);
            if (bsearch(&hash, known->data, known->len, sizeof hash, compare) == NULL)
                more = visit(context, key);
            memcpy(after, key->name, key->name_length);
            options.after_length = key->name_length;
        }
        more = more && page->more;
        uint64_t total = page->count + (options.end != NULL ? done : 0); // a range counts the rest
        done += page->listed;
        progress_tell(done, more ? total : done);
        conclave_free(page);
    }
    progress_end();
}
