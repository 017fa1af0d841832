// The commands for lists, apart from those in pops.c.
#include "collection.h"

static bool open_list(struct collection *list, struct run *run) {
    return collection_open(list, run, run->args[1], TYPE_LIST);
}

// A negative index counts from the end. NULL: there is no such element.
static struct item *item_at(const struct collection *list, int64_t index) {
    if (index < 0) index += (int64_t)list->length;
    return (uint64_t)index < list->length ? &list->items[index] : NULL;
}

static bool open_span(struct collection *list, struct run *run, struct span *span) {
    int64_t first, last;
    if (!run_read_integer(run, 2, &first) || !run_read_integer(run, 3, &last) ||
        !open_list(list, run))
        return false;
    *span = span_of(first, last, list->length);
    return true;
}

// ---------------------------------------------------------------- reading

void list_length(struct run *run) {
    collection_reply_length(run, TYPE_LIST);
}

void list_get(struct run *run) {
    SCOPED_COLLECTION(list);
    int64_t index = 0;
    if (!open_list(&list, run) || (list.length > 0 && !run_read_integer(run, 2, &index))) return;
    const struct item *item = item_at(&list, index);
    if (item != NULL)
        reply_string(run->reply, item->name);
    else
        reply_null(run->reply);
}

void list_range(struct run *run) {
    SCOPED_COLLECTION(list);
    struct span span;
    if (!open_span(&list, run, &span)) return;
    reply_array(run->reply, span.to - span.from);
    for (size_t i = span.from; i < span.to; i++) reply_string(run->reply, list.items[i].name);
}

// ---------------------------------------------------------------- adding

static void push(struct run *run, bool is_left, bool creates) {
    SCOPED_COLLECTION(list);
    if (!open_list(&list, run)) return;
    if (creates || list.length > 0) {
        size_t count = run->count - 2;
        struct item *items = collection_insert(&list, is_left ? 0 : list.length, count);
        for (size_t i = 0; i < count; i++)
            items[is_left ? count - 1 - i : i] = (struct item){run->args[2 + i]};
        collection_save(&list);
    }
    reply_integer(run->reply, (int64_t)list.length);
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
    if (!open_list(&list, run) || (list.length > 0 && !run_read_integer(run, 2, &index))) return;
    struct item *item = item_at(&list, index);
    if (item == NULL) {
        reply_error(run->reply, list.length == 0 ? "ERR no such key" : "ERR index out of range");
        return;
    }
    item->name = run->args[3];
    list.is_changed = true;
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
    const struct item *pivot = collection_find(&list, run->args[3]);
    if (pivot != NULL)
        *collection_insert(&list, (size_t)(pivot - list.items) + is_after, 1) =
            (struct item){run->args[4]};
    collection_save(&list);
    reply_integer(run->reply, pivot == NULL && list.length > 0 ? -1 : (int64_t)list.length);
}

// ---------------------------------------------------------------- removing

void list_remove(struct run *run) {
    SCOPED_COLLECTION(list);
    int64_t count;
    if (!run_read_integer(run, 2, &count) || !open_list(&list, run)) return;
    uint64_t most = count == 0 ? UINT64_MAX : count < 0 ? -(uint64_t)count : (uint64_t)count;
    for (size_t i = 0; i < list.length && list.removed < most; i++) {
        struct item *item = &list.items[count < 0 ? list.length - 1 - i : i];
        if (bytes_equal(item->name, run->args[3])) collection_remove(&list, item);
    }
    collection_save(&list);
    reply_integer(run->reply, (int64_t)list.removed);
}

void list_trim(struct run *run) {
    SCOPED_COLLECTION(list);
    struct span kept;
    if (!open_span(&list, run, &kept)) return;
    collection_remove_span(&list, (struct span){0, kept.from});
    collection_remove_span(&list, (struct span){kept.to, list.length});
    list.is_changed = list.length > 0; // for WATCH, Redis counts it as a change in any case
    collection_save(&list);
    reply_ok(run->reply);
}
