// Unions, intersections and differences of sets and of sorted sets.
#include <math.h>

#include "collection.h"

enum operation { UNION, INTERSECTION, DIFFERENCE };
enum aggregate { AGGREGATE_SUM, AGGREGATE_MIN, AGGREGATE_MAX };
enum result { RESULT_REPLY, RESULT_STORE, RESULT_COUNT };

struct weighted_set {
    struct collection set;
    double weight;
};

struct combination {
    struct run *run;
    enum value_type type;
    enum operation operation;
    enum result result;
    enum aggregate aggregate;
    bool with_scores;
    int64_t limit;   // of RESULT_COUNT. 0: none
    GArray *sources; // struct weighted_set
};

static struct weighted_set *source_at(const struct combination *combination, guint index) {
    return &g_array_index(combination->sources, struct weighted_set, index);
}

static void clear_source(gpointer source) {
    collection_clear(&((struct weighted_set *)source)->set);
}

// ---------------------------------------------------------------- arguments

// After false, these have replied with an error.
static bool read_key_count(const struct combination *combination, uint32_t at, uint32_t *keys) {
    struct run *run = combination->run;
    bool is_sorted = combination->type == TYPE_SORTED_SET;
    int64_t count = 0;
    if (is_sorted && !run_read_integer(run, at, &count)) return false;
    if (!is_sorted && (!number_read_integer(run->args[at], &count) || count < 1)) {
        reply_error(run->reply, "ERR numkeys should be greater than 0");
    } else if (count < 1) {
        reply_error(run->reply, "ERR at least 1 input key is needed for '%s' command",
                    run->command->name);
    } else if (count > run->count - at - 1) {
        reply_error(run->reply, is_sorted
                                    ? "ERR syntax error"
                                    : "ERR Number of keys can't be greater than number of args");
    } else {
        *keys = (uint32_t)count;
        return true;
    }
    return false;
}

// Among sorted sets, a set has the score 1 for each member. Sources need only be readable.
static bool open_sources(struct combination *combination, uint32_t first, uint32_t count) {
    struct run *run = combination->run;
    for (uint32_t at = first; at < first + count; at++) {
        struct key_slot *slot = run_read_source(run, run->args[at]);
        struct weighted_set source = {.weight = 1};
        if (!collection_open_slot(&source.set, run, slot,
                                  slot->now.type == TYPE_SET ? TYPE_SET : combination->type))
            return false;
        g_array_append_val(combination->sources, source);
    }
    return true;
}

static bool read_weights(struct combination *combination, uint32_t *at) {
    struct run *run = combination->run;
    for (guint i = 0; i < combination->sources->len; i++) {
        if (number_read_double(run->args[++*at], &source_at(combination, i)->weight)) continue;
        return reply_error(run->reply, "ERR weight value is not a float");
    }
    return true;
}

static bool read_aggregate(struct combination *combination, uint32_t at) {
    static const char *const words[] = {"sum", "min", "max"};
    for (combination->aggregate = 0; combination->aggregate < G_N_ELEMENTS(words);
         combination->aggregate++)
        if (run_has_word(combination->run, at, words[combination->aggregate])) return true;
    return run_refuse_syntax(combination->run);
}

static bool read_options(struct combination *combination, uint32_t at) {
    struct run *run = combination->run;
    bool counts = combination->result == RESULT_COUNT;
    bool has_weights = !counts && combination->operation != DIFFERENCE, is_good = true;
    for (; is_good && at < run->count; at++) {
        uint32_t more = run->count - at - 1;
        if (has_weights && more >= combination->sources->len && run_has_word(run, at, "weights")) {
            is_good = read_weights(combination, &at);
        } else if (has_weights && more > 0 && run_has_word(run, at, "aggregate")) {
            is_good = read_aggregate(combination, ++at);
        } else if (combination->result == RESULT_REPLY && run_has_word(run, at, "withscores")) {
            combination->with_scores = true;
        } else if (counts && more > 0 && run_has_word(run, at, "limit")) {
            is_good = run_read_amount(run, ++at, "LIMIT", &combination->limit);
        } else {
            return run_refuse_syntax(run);
        }
    }
    return is_good;
}

// Redis checks the options of sets before the keys, and those of sorted sets afterwards.
static bool read_arguments(struct combination *combination) {
    uint32_t first = combination->result == RESULT_STORE ? 2 : 1;
    uint32_t keys = combination->run->count - first;
    bool is_sorted = combination->type == TYPE_SORTED_SET;
    if ((is_sorted || combination->result == RESULT_COUNT) &&
        !read_key_count(combination, first++, &keys))
        return false;
    return (is_sorted || read_options(combination, first + keys)) &&
           open_sources(combination, first, keys) &&
           (!is_sorted || read_options(combination, first + keys));
}

// ---------------------------------------------------------------- combining

static double zero_for_nan(double number) {
    return isnan(number) ? 0 : number;
}

static double score_of(const struct weighted_set *source, const struct item *item) {
    return source->weight * (source->set.items->type == TYPE_SET ? 1 : item->score);
}

static double aggregate(enum aggregate how, double score, double more) {
    if (how == AGGREGATE_SUM) return zero_for_nan(score + more);
    return (how == AGGREGATE_MIN ? more < score : more > score) ? more : score;
}

static void put(struct items *result, const struct item *old, struct bytes name, double score) {
    if (result->type == TYPE_SORTED_SET)
        (void)items_set_score(result, old, name, score);
    else if (old == NULL)
        items_add(result, name);
}

static void add_all(const struct combination *combination, const struct weighted_set *source,
                    struct items *result) {
    struct key_store *store = combination->run->store;
    for (size_t i = 0; i < collection_length(&source->set) && store_may_go_on(store); i++) {
        const struct item *item = items_at(source->set.items, i);
        const struct item *old = items_find(result, item->name);
        double score = zero_for_nan(score_of(source, item));
        put(result, old, item->name,
            old != NULL ? aggregate(combination->aggregate, old->score, score) : score);
    }
}

// Adds a member of the first source if all others have it, or for a difference if none has.
static void add_if_fitting(const struct combination *combination, const struct item *item,
                           struct items *result) {
    double score = zero_for_nan(score_of(source_at(combination, 0), item));
    for (guint i = 1; i < combination->sources->len; i++) {
        const struct weighted_set *source = source_at(combination, i);
        const struct item *other = items_find(source->set.items, item->name);
        if ((other != NULL) == (combination->operation == DIFFERENCE)) return;
        if (other != NULL)
            score = aggregate(combination->aggregate, score, score_of(source, other));
    }
    put(result, items_find(result, item->name), item->name, score);
}

static gint compare_lengths(gconstpointer a, gconstpointer b) {
    return ORDER_OF(collection_length(&((const struct weighted_set *)a)->set),
                    collection_length(&((const struct weighted_set *)b)->set));
}

// The order of the sources also decides how sums are rounded. Redis takes the smallest first.
static void combine(const struct combination *combination, struct items *result) {
    if (combination->operation != DIFFERENCE) g_array_sort(combination->sources, compare_lengths);
    if (combination->operation == UNION) {
        for (guint i = 0; i < combination->sources->len; i++)
            add_all(combination, source_at(combination, i), result);
        return;
    }
    struct items *first = source_at(combination, 0)->set.items;
    for (size_t i = 0;
         i < items_length(first) && store_may_go_on(combination->run->store) &&
         (combination->limit == 0 || items_length(result) < (size_t)combination->limit);
         i++)
        add_if_fitting(combination, items_at(first, i), result);
}

// ---------------------------------------------------------------- results

static void reply_members(const struct combination *combination, struct items *result) {
    struct reply *reply = combination->run->reply;
    if (result->type == TYPE_SET)
        reply_set(reply, items_length(result));
    else
        collection_reply_head(reply, items_length(result), combination->with_scores);
    for (size_t i = 0; i < items_length(result); i++)
        collection_reply_item(reply, result, i, combination->with_scores);
}

static void replace_target(struct run *run, struct items *result) {
    struct key_slot *slot = (items_length(result) > 0 ? run_find : run_read)(run, run->args[1]);
    if (items_length(result) > 0) {
        store_put_items(run->store, slot, result);
        store_set_ttl(run->store, slot, 0);
    } else if (slot->now.exists) {
        store_delete(run->store, slot);
    }
}

static void run_combination(struct run *run, enum operation operation, enum result kind) {
    enum value_type type = run->command->type;
    g_autoptr(GArray) sources = g_array_new(false, false, sizeof(struct weighted_set));
    struct combination combination = {run, type, operation, kind, .sources = sources};
    g_array_set_clear_func(sources, clear_source);
    if (!read_arguments(&combination)) return;
    struct items *result = items_create(type);
    combine(&combination, result);
    if (kind == RESULT_STORE) replace_target(run, result);
    if (kind == RESULT_REPLY)
        reply_members(&combination, result);
    else
        reply_integer(run->reply, (int64_t)items_length(result));
    items_release(result);
}

void set_union(struct run *run) {
    run_combination(run, UNION, RESULT_REPLY);
}

void set_store_union(struct run *run) {
    run_combination(run, UNION, RESULT_STORE);
}

void set_intersection(struct run *run) {
    run_combination(run, INTERSECTION, RESULT_REPLY);
}

void set_store_intersection(struct run *run) {
    run_combination(run, INTERSECTION, RESULT_STORE);
}

void set_count_intersection(struct run *run) {
    run_combination(run, INTERSECTION, RESULT_COUNT);
}

void set_difference(struct run *run) {
    run_combination(run, DIFFERENCE, RESULT_REPLY);
}

void set_store_difference(struct run *run) {
    run_combination(run, DIFFERENCE, RESULT_STORE);
}
