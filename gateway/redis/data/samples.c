// SRANDMEMBER, HRANDFIELD and ZRANDMEMBER.
#include "collection.h"

// Each item is taken with the chance that gives all selections the same one.
static void reply_different(struct run *run, struct items *items, size_t count, bool with_values) {
    size_t length = items_length(items);
    collection_reply_head(run->reply, count, with_values);
    for (size_t at = 0; count > 0; at++) {
        if ((size_t)g_random_int_range(0, (gint32)(length - at)) >= count) continue;
        collection_reply_item(run->reply, items, at, with_values);
        count--;
    }
}

static void reply_independent(struct run *run, struct items *items, size_t count,
                              bool with_values) {
    collection_reply_head(run->reply, count, with_values);
    for (; count > 0 && !reply_is_too_long(run->reply) && store_may_go_on(run->store); count--)
        collection_reply_item(run->reply, items, collection_random_position(items), with_values);
}

// `word` asks for the values. False: it has replied with an error.
static bool read_count(struct run *run, const char *word, int64_t *count) {
    if (word == NULL && run->count > 3) return run_refuse_syntax(run);
    if (!run_read_integer(run, 2, count)) return false;
    if (*count == INT64_MIN)
        return reply_error(run->reply, "ERR value is out of range, value must between "
                                       "-9223372036854775807 and 9223372036854775807");
    if (run->count > 4 || (run->count == 4 && !run_has_word(run, 3, word)))
        return run_refuse_syntax(run);
    if (run->count == 4 && ABS(*count) > INT64_MAX / 2)
        return reply_error(run->reply, "ERR value is out of range");
    return true;
}

// With a negative count, an item can come several times.
void sample_collection(struct run *run) {
    static const char *const words[TYPES] = {
        [TYPE_HASH] = "withvalues", [TYPE_SORTED_SET] = "withscores"};
    SCOPED_COLLECTION(collection);
    enum value_type type = run->command->type;
    int64_t count = 0;
    if ((run->count > 2 && !read_count(run, words[type], &count)) ||
        !collection_open(&collection, run, run->args[1], type))
        return;
    struct items *items = collection.items;
    size_t length = items_length(items);
    if (run->count == 2 && length == 0)
        reply_null(run->reply);
    else if (run->count == 2)
        collection_reply_item(run->reply, items, collection_random_position(items), false);
    else if (length > 0 && (count < 0 || count == 1))
        reply_independent(run, items, (size_t)ABS(count), run->count == 4);
    else
        reply_different(run, items, min_u64((uint64_t)count, length), run->count == 4);
}
