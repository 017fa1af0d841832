// The commands for lists, apart from those in pops.c.
#include "collection.h"

static bool open_list(struct collection *list, struct run *run) {
    return collection_open(list, run, run->args[1], TYPE_LIST);
}

// A negative index counts from the end. False: there is no such element.
static bool find_position(const struct collection *list, int64_t index, size_t *at) {
    *at = (size_t)(index < 0 ? index + (int64_t)collection_length(list) : index);
    return *at < collection_length(list);
}

// Like Redis, it does not read the index if the list is missing.
static bool open_indexed(struct collection *list, struct run *run, int64_t *index) {
    return open_list(list, run) &&
           (collection_length(list) == 0 || run_read_integer(run, 2, index));
}

static bool open_span(struct collection *list, struct run *run, struct span *span) {
    int64_t first, last;
    if (!run_read_integer(run, 2, &first) || !run_read_integer(run, 3, &last) ||
        !open_list(list, run))
        return false;
    *span = span_of(first, last, collection_length(list));
    return true;
}

// ---------------------------------------------------------------- reading

void list_get(struct run *run) {
    SCOPED_COLLECTION(list);
    int64_t index = 0;
    if (!open_indexed(&list, run, &index)) return;
    size_t at;
    if (find_position(&list, index, &at))
        reply_string(run->reply, items_at(list.items, at)->name);
    else
        reply_null(run->reply);
}

void list_range(struct run *run) {
    SCOPED_COLLECTION(list);
    struct span span;
    if (!open_span(&list, run, &span)) return;
    reply_array(run->reply, span.to - span.from);
    for (size_t i = span.from; i < span.to; i++)
        reply_string(run->reply, items_at(list.items, i)->name);
}

struct list_search {
    int64_t rank;
    int64_t count; // -1: the reply is no array. 0: all
    int64_t most;  // elements that it looks at. 0: all
};

// False: it has replied with an error.
static bool read_search(struct run *run, struct list_search *search) {
    bool is_good = true;
    for (uint32_t at = 3; is_good && at < run->count; at += 2) {
        bool has_value = at + 1 < run->count;
        if (has_value && run_has_word(run, at, "rank")) {
            is_good = run_read_integer(run, at + 1, &search->rank);
        } else if (has_value && run_has_word(run, at, "count")) {
            is_good = run_read_amount(run, at + 1, "COUNT", &search->count);
        } else if (has_value && run_has_word(run, at, "maxlen")) {
            is_good = run_read_amount(run, at + 1, "MAXLEN", &search->most);
        } else {
            return run_refuse_syntax(run);
        }
        if (!is_good || search->rank != 0) continue;
        return reply_error(
            run->reply, "ERR RANK can't be zero: use 1 to start from the first match, 2 from the "
                        "second ... or use negative to start from the end of the list");
    }
    return is_good;
}

void list_find(struct run *run) {
    SCOPED_COLLECTION(list);
    struct list_search search = {.rank = 1, .count = -1};
    struct reply positions = {0};
    if (!read_search(run, &search) || !open_list(&list, run)) return;
    size_t length = collection_length(&list), found = 0;
    size_t wanted = search.count == 0 ? length : (size_t)ABS(search.count);
    uint64_t skipped = (search.rank < 0 ? -(uint64_t)search.rank : (uint64_t)search.rank) - 1;
    size_t end = search.most == 0 ? length : min_u64((uint64_t)search.most, length);
    for (size_t i = 0, matches = 0; i < end && found < wanted; i++) {
        size_t at = search.rank < 0 ? length - 1 - i : i;
        if (!bytes_equal(items_at(list.items, at)->name, run->args[2]) || matches++ < skipped)
            continue;
        reply_integer(&positions, (int64_t)at);
        found++;
    }
    if (search.count >= 0)
        reply_array(run->reply, found);
    else if (found == 0)
        reply_null(run->reply);
    reply_append(run->reply, &positions);
    reply_clear(&positions);
}

// ---------------------------------------------------------------- adding

static void push(struct run *run, bool is_left, bool creates) {
    SCOPED_COLLECTION(list);
    if (!open_list(&list, run)) return;
    if (creates || collection_length(&list) > 0) {
        for (uint32_t i = 2; i < run->count; i++)
            items_insert(list.items, is_left ? 0 : collection_length(&list), run->args[i]);
        collection_save(&list);
    }
    reply_integer(run->reply, (int64_t)collection_length(&list));
}

void list_push_left(struct run *run) {
    push(run, true, true);
}

void list_push_right(struct run *run) {
    push(run, false, true);
}

void list_extend_left(struct run *run) {
    push(run, true, false);
}

void list_extend_right(struct run *run) {
    push(run, false, false);
}

void list_set(struct run *run) {
    SCOPED_COLLECTION(list);
    int64_t index = 0;
    if (!open_indexed(&list, run, &index)) return;
    size_t at;
    if (!find_position(&list, index, &at)) {
        reply_error(run->reply,
                    collection_length(&list) == 0 ? "ERR no such key" : "ERR index out of range");
        return;
    }
    (void)items_remove(list.items, at);
    items_insert(list.items, at, run->args[3]);
    collection_save(&list);
    reply_ok(run->reply);
}

void list_insert(struct run *run) {
    SCOPED_COLLECTION(list);
    bool is_after = run_has_word(run, 2, "after");
    if (!is_after && !run_has_word(run, 2, "before")) {
        run_refuse_syntax(run);
        return;
    }
    if (!open_list(&list, run)) return;
    size_t length = collection_length(&list), at = 0;
    while (at < length && !bytes_equal(items_at(list.items, at)->name, run->args[3])) at++;
    if (at < length) items_insert(list.items, at + is_after, run->args[4]);
    collection_save(&list);
    reply_integer(run->reply, at == length && length > 0 ? -1 : (int64_t)collection_length(&list));
}

// ---------------------------------------------------------------- removing

void list_remove(struct run *run) {
    SCOPED_COLLECTION(list);
    int64_t count;
    if (!run_read_integer(run, 2, &count) || !open_list(&list, run)) return;
    uint64_t most = count == 0 ? UINT64_MAX : count < 0 ? -(uint64_t)count : (uint64_t)count;
    size_t length = collection_length(&list), removed = 0;
    for (size_t i = 0; i < length && removed < most; i++) {
        size_t at = count < 0 ? length - 1 - i : i - removed;
        if (!bytes_equal(items_at(list.items, at)->name, run->args[3])) continue;
        (void)items_remove(list.items, at);
        removed++;
    }
    collection_save(&list);
    reply_integer(run->reply, (int64_t)removed);
}

void list_trim(struct run *run) {
    SCOPED_COLLECTION(list);
    struct span kept;
    if (!open_span(&list, run, &kept)) return;
    size_t length = collection_length(&list);
    collection_remove_span(&list, (struct span){kept.to, length});
    collection_remove_span(&list, (struct span){0, kept.from});
    if (length > 0) collection_write(&list); // for WATCH, Redis counts it as a change in any case
    reply_ok(run->reply);
}
