// The commands for sets.
#include "collection.h"

static bool open_set(struct collection *set, struct run *run) {
    return collection_open(set, run, run->args[1], TYPE_SET);
}

void set_members(struct run *run) {
    SCOPED_COLLECTION(set);
    if (!open_set(&set, run)) return;
    reply_set(run->reply, collection_length(&set));
    for (size_t i = 0; i < collection_length(&set); i++)
        reply_string(run->reply, items_at(set.items, i)->name);
}

void set_has_many(struct run *run) {
    SCOPED_COLLECTION(set);
    if (!open_set(&set, run)) return;
    reply_array(run->reply, run->count - 2);
    for (uint32_t i = 2; i < run->count; i++)
        reply_integer(run->reply, items_find(set.items, run->args[i]) != NULL);
}

void set_add(struct run *run) {
    SCOPED_COLLECTION(set);
    if (!open_set(&set, run)) return;
    size_t before = collection_length(&set);
    for (uint32_t i = 2; i < run->count; i++)
        if (items_find(set.items, run->args[i]) == NULL) items_add(set.items, run->args[i]);
    collection_save(&set);
    reply_integer(run->reply, (int64_t)(collection_length(&set) - before));
}

void set_move(struct run *run) {
    SCOPED_COLLECTION(source);
    SCOPED_COLLECTION(target);
    struct bytes member = run->args[3];
    if (!open_set(&source, run) ||
        (collection_length(&source) > 0 && !collection_open(&target, run, run->args[2], TYPE_SET)))
        return;
    bool has_it = items_find(source.items, member) != NULL;
    reply_integer(run->reply, has_it);
    if (!has_it || source.slot == target.slot) return;
    (void)items_remove_name(source.items, member);
    if (items_find(target.items, member) == NULL) items_add(target.items, member);
    collection_save(&source);
    collection_save(&target);
}

void set_pop(struct run *run) {
    SCOPED_COLLECTION(set);
    int64_t count = 1;
    if (run->count > 3) {
        run_refuse_syntax(run);
        return;
    }
    if ((run->count == 3 && !run_read_count(run, 2, &count)) || !open_set(&set, run)) return;
    size_t taken = min_u64((uint64_t)count, collection_length(&set));
    if (run->count == 3)
        reply_set(run->reply, taken);
    else if (taken == 0)
        reply_null(run->reply);
    for (; taken > 0; taken--) {
        size_t at = collection_random_position(set.items);
        reply_string(run->reply, items_remove(set.items, at)->name);
    }
    collection_save(&set);
}
