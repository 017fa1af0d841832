// The commands for hashes.
#include <math.h>

#include "collection.h"

static bool open_hash(struct collection *hash, struct run *run) {
    return collection_open(hash, run, run->args[1], TYPE_HASH);
}

// ---------------------------------------------------------------- reading

static void reply_field(struct collection *hash, struct bytes field) {
    const struct item *item = items_find(hash->items, field);
    if (item != NULL)
        reply_string(hash->run->reply, item->value);
    else
        reply_null(hash->run->reply);
}

void hash_get(struct run *run) {
    SCOPED_COLLECTION(hash);
    if (open_hash(&hash, run)) reply_field(&hash, run->args[2]);
}

void hash_get_many(struct run *run) {
    SCOPED_COLLECTION(hash);
    if (!open_hash(&hash, run)) return;
    reply_array(run->reply, run->count - 2);
    for (uint32_t i = 2; i < run->count; i++) reply_field(&hash, run->args[i]);
}

void hash_value_length(struct run *run) {
    SCOPED_COLLECTION(hash);
    if (!open_hash(&hash, run)) return;
    const struct item *item = items_find(hash.items, run->args[2]);
    reply_integer(run->reply, item != NULL ? (int64_t)item->value.length : 0);
}

static void reply_all(struct run *run, bool with_fields, bool with_values) {
    SCOPED_COLLECTION(hash);
    if (!open_hash(&hash, run)) return;
    (with_fields && with_values ? reply_map : reply_array)(run->reply, collection_length(&hash));
    for (size_t i = 0; i < collection_length(&hash); i++) {
        if (with_fields) reply_string(run->reply, items_at(hash.items, i)->name);
        if (with_values) reply_string(run->reply, items_at(hash.items, i)->value);
    }
}

void hash_fields(struct run *run) {
    reply_all(run, true, false);
}

void hash_values(struct run *run) {
    reply_all(run, false, true);
}

void hash_all(struct run *run) {
    reply_all(run, true, true);
}

// ---------------------------------------------------------------- writing

static void set_field(struct collection *hash, struct bytes field, struct bytes value) {
    items_set_field(hash->items, items_find(hash->items, field), field, value);
}

// Returns the number of new fields, or -1 after an error.
static int64_t set_pairs(struct run *run) {
    SCOPED_COLLECTION(hash);
    if (run->count % 2 != 0) run_refuse_arity(run);
    if (run->count % 2 != 0 || !open_hash(&hash, run)) return -1;
    size_t before = collection_length(&hash);
    for (uint32_t i = 2; i < run->count; i += 2) set_field(&hash, run->args[i], run->args[i + 1]);
    collection_save(&hash);
    return (int64_t)(collection_length(&hash) - before);
}

void hash_set(struct run *run) {
    int64_t added = set_pairs(run);
    if (added >= 0) reply_integer(run->reply, added);
}

void hash_set_many(struct run *run) {
    if (set_pairs(run) >= 0) reply_ok(run->reply);
}

void hash_set_if_new(struct run *run) {
    SCOPED_COLLECTION(hash);
    if (!open_hash(&hash, run)) return;
    bool is_new = items_find(hash.items, run->args[2]) == NULL;
    if (is_new) set_field(&hash, run->args[2], run->args[3]);
    collection_save(&hash);
    reply_integer(run->reply, is_new);
}

void hash_add_integer(struct run *run) {
    SCOPED_COLLECTION(hash);
    int64_t sum = 0, more;
    if (!run_read_integer(run, 3, &more) || !open_hash(&hash, run)) return;
    const struct item *item = items_find(hash.items, run->args[2]);
    if (item != NULL && !number_read_integer(item->value, &sum)) {
        reply_error(run->reply, "ERR hash value is not an integer");
    } else if (run_add_integers(run, &sum, more)) {
        set_field(&hash, run->args[2], number_write_integer(sum, (char[NUMBER_BYTES]){0}));
        collection_save(&hash);
        reply_integer(run->reply, sum);
    }
}

static void add_float(struct run *run, long double more) {
    SCOPED_COLLECTION(hash);
    long double sum = 0;
    if (!open_hash(&hash, run)) return;
    const struct item *item = items_find(hash.items, run->args[2]);
    if (item != NULL && !number_read_long_double(item->value, &sum)) {
        reply_error(run->reply, "ERR hash value is not a float");
    } else if (run_add_floats(run, &sum, more)) {
        char room[NUMBER_LONG_BYTES];
        struct bytes text = number_write_long_double(sum, room);
        set_field(&hash, run->args[2], text);
        collection_save(&hash);
        reply_string(run->reply, text);
    }
}

void hash_add_float(struct run *run) {
    long double more;
    if (!number_read_long_double(run->args[3], &more))
        run_refuse_float(run);
    else if (isinf(more))
        reply_error(run->reply, "ERR value is NaN or Infinity");
    else
        add_float(run, more);
}
