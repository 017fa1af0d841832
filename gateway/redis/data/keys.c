// The commands for keys of any type.
#include "collection.h"

void key_count(struct run *run) {
    int64_t count = 0;
    for (uint32_t i = 1; i < run->count && store_may_go_on(run->store); i++)
        count += run_read(run, run->args[i])->now.exists;
    reply_integer(run->reply, count);
}

void key_type(struct run *run) {
    reply_status(run->reply, type_names[run_read(run, run->args[1])->now.type]);
}

void key_delete(struct run *run) {
    int64_t count = 0;
    for (uint32_t i = 1; i < run->count && store_may_go_on(run->store); i++) {
        struct key_slot *slot = run_read(run, run->args[i]);
        if (!slot->now.exists) continue;
        store_delete(run->store, slot);
        count++;
    }
    reply_integer(run->reply, count);
}

// ---------------------------------------------------------------- renaming

// NULL: it has replied with an error.
static struct key_slot *read_source(struct run *run) {
    struct key_slot *source = run_read(run, run->args[1]);
    if (!source->now.exists) reply_error(run->reply, "ERR no such key");
    return source->now.exists ? source : NULL;
}

static void move(struct key_store *store, struct key_slot *source, struct key_slot *target) {
    if (source == target) return;
    int64_t ttl_ms = store_ttl_ms(store, source);
    store_delete(store, target);
    store_put(store, target, store_value(store, source), source->now.type);
    store_set_ttl(store, target, ttl_ms < 0 ? 0 : (uint64_t)MAX(ttl_ms, 1));
    store_delete(store, source);
}

void key_rename(struct run *run) {
    struct key_slot *source = read_source(run);
    if (source == NULL) return;
    move(run->store, source, run_find(run, run->args[2]));
    reply_ok(run->reply);
}

void key_rename_if_new(struct run *run) {
    struct key_slot *source = read_source(run);
    if (source == NULL) return;
    struct key_slot *target = run_read(run, run->args[2]);
    reply_integer(run->reply, !target->now.exists);
    if (!target->now.exists) move(run->store, source, target);
}

// ---------------------------------------------------------------- fencing tokens

// CONCLAVE.TOKEN key [owner]. The owner is a string's value, or a field or member of a collection.
void key_token(struct run *run) {
    SCOPED_COLLECTION(collection);
    if (run->count > 3) {
        run_refuse_arity(run);
        return;
    }
    const struct key_slot *slot = run_read(run, run->args[1]);
    bool is_held = slot->now.exists;
    if (is_held && run->count == 3 && slot->now.type == TYPE_STRING) {
        is_held = bytes_equal(slot->now.value, run->args[2]);
    } else if (is_held && run->count == 3) {
        if (!collection_open(&collection, run, run->args[1], slot->now.type)) return;
        is_held = items_find(collection.items, run->args[2]) != NULL;
    }
    if (!is_held)
        reply_null(run->reply);
    else if (store_token(slot) != 0)
        reply_integer(run->reply, (int64_t)store_token(slot));
    else if (run->is_in_script)
        store_fail(run->store, STORE_NEEDS_COMMIT);
    else
        reply_revision(run->reply);
}
