// FLUSHDB and FLUSHALL. The main database has the keys of native clients and of etcd's too, so an operator must
// allow these commands.
#include "run.h"

// It stops beyond what one commit can delete.
static uint32_t count_keys(const struct mirror *mirror, struct range range) {
    struct cursor cursor = mirror_cursor(mirror, range, false);
    uint32_t count = 0;
    while (count <= CONCLAVE_RANGE_KEYS_MAX &&
           cursor_next(&cursor, mirror_state(mirror)->revision) != NULL)
        count++;
    return count;
}

// False: one commit can delete them all.
static bool delete_first_part(struct store *store, const struct ranges *ranges) {
    const struct mirror *mirror = store->link->keyspace->mirror;
    const struct range *first = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < ranges->count; i++) {
        count += count_keys(mirror, ranges->items[i]);
        if (first == NULL && count > 0) first = &ranges->items[i];
    }
    if (count <= CONCLAVE_RANGE_KEYS_MAX) return false;
    const struct bytes *end = plan_deletion_end(mirror, *first);
    store_delete_range(store, (struct range){first->from, end != NULL ? *end : first->to});
    return true;
}

static void flush(struct run *run, struct place place) {
    struct ranges ranges;
    layout_ranges(place, (struct bytes){0}, &ranges);
    if (run->count > 2 ||
        (run->count == 2 && !run_has_word(run, 1, "sync") && !run_has_word(run, 1, "async"))) {
        run_refuse_syntax(run);
    } else if (!run->shared->allows_flush) {
        reply_error(
            run->reply,
            "ERR this would delete the keys and locks of all clients, not only of those of Redis. "
            "To allow it, set [redis] flush = on in the gateway");
    } else if (!run->is_nested && delete_first_part(run->store, &ranges)) {
        run->outcome = RUN_UNFINISHED;
    } else {
        for (uint32_t i = 0; i < ranges.count; i++) store_delete_range(run->store, ranges.items[i]);
        reply_ok(run->reply);
    }
}

void flush_database(struct run *run) {
    flush(run, *run->place);
}

void flush_instance(struct run *run) {
    flush(run, (struct place){run->place->prefix, run->place->instance, LAYOUT_ALL_DATABASES});
}
