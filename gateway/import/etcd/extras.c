// See extras.h. If the hash of a name equals that of an imported one, the key is overlooked, and
// stays. The survey still counts it.
#include "extras.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#define WHAT "Looking for keys that etcd lacks"

static int compare(const void *a, const void *b) {
    return ORDER_OF(*(const uint64_t *)a, *(const uint64_t *)b);
}

static GArray *hash_names(const struct target *target, struct copy *copy) {
    GArray *hashes = g_array_sized_new(FALSE, FALSE, sizeof(uint64_t), (guint)copy->spool.keys + 1);
    for (uint64_t place = 0; place < copy->spool.file.length;) {
        g_autofree struct etcd_key *key = spool_read(&copy->spool, place);
        const struct stored_name name = names_store(target->mirror_prefix, key->name);
        uint64_t hash = XXH3_64bits(name.data, name.length);
        g_array_append_val(hashes, hash);
        place = key->next;
    }
    g_array_sort(hashes, compare);
    return hashes;
}

// Calls `take` for each such key, until it returns false.
static void walk(struct target *target, struct copy *copy,
                 bool (*take)(void *context, const struct conclave_entry *key), void *context) {
    g_autoptr(GArray) hashes = hash_names(target, copy);
    char after[CONCLAVE_NAME_MAX];
    struct conclave_list_options options = {.name = target->prefix.data,
                                            .name_length = target->prefix.length,
                                            .after = after,
                                            .flags = CONCLAVE_READ_NO_VALUES};
    uint64_t done = 0;
    progress_begin("listing the cluster");
    for (bool more = true; more;) {
        const struct conclave_result *page;
        target_require(WHAT, conclave_keys_list(target->handle, &options, &page));
        for (uint32_t i = 0; i < page->listed && more; i++) {
            const struct conclave_entry *key = &page->entries[i];
            uint64_t hash = XXH3_64bits(key->name, key->name_length);
            if (bsearch(&hash, hashes->data, hashes->len, sizeof hash, compare) == NULL)
                more = take(context, key);
            memcpy(after, key->name, key->name_length);
            options.after_length = key->name_length;
        }
        more = more && page->more;
        done += page->listed;
        progress_tell(done, more ? page->count : done);
        conclave_free(page);
    }
    progress_end();
}

// ---------------------------------------------------------------- naming

struct naming {
    const struct target *target;
    struct differences *differences;
    uint64_t wanted;
};

static bool name_key(void *context, const struct conclave_entry *key) {
    struct naming *naming = context;
    const struct bytes name = {(const uint8_t *)key->name, key->name_length};
    differences_add(naming->differences, DIFFERENCE_EXTRA,
                    bytes_after(name, naming->target->mirror_prefix.length));
    return naming->differences->counts[DIFFERENCE_EXTRA] < naming->wanted;
}

void extras_name(struct target *target, struct copy *copy, uint64_t count,
                 struct differences *differences) {
    differences_forget(differences, DIFFERENCE_EXTRA);
    if (count == 0) return;
    walk(target, copy, name_key,
         &(struct naming){target, differences, MIN(count, DIFFERENCES_NAMED)});
    differences->counts[DIFFERENCE_EXTRA] = count;
}

// ---------------------------------------------------------------- deleting

struct deleting {
    struct target *target;
    uint64_t deleted;
};

static void take_deletion(void *context, const struct conclave_result *result) {
    struct deleting *deleting = context;
    target_ended(deleting->target, result);
    deleting->deleted += result->status == CONCLAVE_OK && result->succeeded;
}

static bool delete_key(void *context, const struct conclave_entry *key) {
    struct deleting *deleting = context;
    struct target *target = deleting->target;
    const struct conclave_step steps[] = {
        {CONCLAVE_IF_MODIFIED, .relation = CONCLAVE_LESS, .name = key->name,
         .name_length = key->name_length, .revision = target->start + 1},
        {CONCLAVE_DO_DELETE, .name = key->name, .name_length = key->name_length}};
    if (target->open >= TARGET_OPERATIONS / 2) target_wait(target, "Deleting keys");
    target_started(target, conclave_transact_start(target->handle, steps, G_N_ELEMENTS(steps),
                                                   take_deletion, deleting));
    return true;
}

uint64_t extras_delete(struct target *target, struct copy *copy) {
    struct deleting deleting = {target};
    walk(target, copy, delete_key, &deleting);
    target_wait(target, "Deleting keys");
    return deleting.deleted;
}
