// The commands that take elements from an end of a list, and may wait for one.
#include <math.h>

#include "collection.h"

static struct bytes take(struct collection *list, bool is_left) {
    return items_remove(list->items, is_left ? 0 : collection_length(list) - 1)->name;
}

// ---------------------------------------------------------------- without waiting

static void pop(struct run *run, bool is_left) {
    SCOPED_COLLECTION(list);
    bool has_count = run->count > 2;
    int64_t count = 1;
    if (run->count > 3) {
        run_refuse_arity(run);
        return;
    }
    if ((has_count && !run_read_count(run, 2, &count)) ||
        !collection_open(&list, run, run->args[1], TYPE_LIST))
        return;
    size_t taken = min_u64((uint64_t)count, collection_length(&list));
    if (collection_length(&list) == 0)
        (has_count ? reply_null_array : reply_null)(run->reply);
    else if (has_count)
        reply_array(run->reply, taken);
    for (; taken > 0; taken--) reply_string(run->reply, take(&list, is_left));
    collection_save(&list);
}

void pop_left(struct run *run) {
    pop(run, true);
}

void pop_right(struct run *run) {
    pop(run, false);
}

// ---------------------------------------------------------------- waiting

// It is the last argument, in seconds.
static bool read_timeout(struct run *run) {
    long double seconds;
    if (!number_read_long_double(run->args[run->count - 1], &seconds))
        return reply_error(run->reply, "ERR timeout is not a float or out of range");
    if (seconds < 0 || seconds * 1000 >= 0x1p63L) // that overflows in Redis
        return reply_error(run->reply, "ERR timeout is negative");
    run->wait_ms = (uint64_t)ceill(MIN(seconds * 1000, (long double)CONCLAVE_LONG_TTL_MS_MAX));
    return true;
}

static void block(struct run *run, uint32_t keys) {
    run->outcome = RUN_BLOCKED;
    run->waited_keys = keys;
}

// For a command that waits already, a key that has got another type is like an empty list.
static bool open_awaited(struct collection *list, struct run *run, struct bytes key) {
    return (run->has_waited && run_read(run, key)->now.type != TYPE_LIST) ||
           collection_open(list, run, key, TYPE_LIST);
}

static void pop_or_wait(struct run *run, bool is_left) {
    if (!read_timeout(run)) return;
    for (uint32_t i = 1; i < run->count - 1; i++) {
        SCOPED_COLLECTION(list);
        if (!open_awaited(&list, run, run->args[i])) return;
        if (collection_length(&list) == 0) continue;
        reply_array(run->reply, 2);
        reply_string(run->reply, run->args[i]);
        reply_string(run->reply, take(&list, is_left));
        collection_save(&list);
        return;
    }
    if (run->is_nested)
        reply_null_array(run->reply);
    else
        block(run, run->count - 2);
}

void pop_left_or_wait(struct run *run) {
    pop_or_wait(run, true);
}

void pop_right_or_wait(struct run *run) {
    pop_or_wait(run, false);
}

// ---------------------------------------------------------------- from one list to another

static void move_element(struct run *run, struct collection *source, bool from_left, bool to_left) {
    SCOPED_COLLECTION(other);
    bool is_same = bytes_equal(run->args[1], run->args[2]);
    struct collection *target = is_same ? source : &other;
    if (!is_same && !collection_open(target, run, run->args[2], TYPE_LIST)) return;
    struct bytes element = take(source, from_left);
    items_insert(target->items, to_left ? 0 : collection_length(target), element);
    reply_string(run->reply, element);
    collection_save(target);
    if (!is_same) collection_save(source);
}

static void move(struct run *run, bool from_left, bool to_left, bool waits) {
    SCOPED_COLLECTION(source);
    if ((waits && !read_timeout(run)) || !open_awaited(&source, run, run->args[1])) return;
    if (collection_length(&source) > 0)
        move_element(run, &source, from_left, to_left);
    else if (waits && !run->is_nested)
        block(run, 1);
    else
        reply_null(run->reply);
}

static bool names_end(const struct run *run, uint32_t at) {
    return run_has_word(run, at, "left") || run_has_word(run, at, "right");
}

void pop_and_push(struct run *run) {
    if (names_end(run, 3) && names_end(run, 4))
        move(run, run_has_word(run, 3, "left"), run_has_word(run, 4, "left"), run->count > 5);
    else
        run_refuse_syntax(run);
}

void pop_right_and_push_left(struct run *run) {
    move(run, false, true, run->count > 3);
}
