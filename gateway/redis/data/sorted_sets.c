// The commands for single members of sorted sets. sorted_ranges.c has the others.
#include <math.h>

#include "collection.h"

static bool open_set(struct collection *set, struct run *run) {
    return collection_open(set, run, run->args[1], TYPE_SORTED_SET);
}

// ---------------------------------------------------------------- reading

static void reply_score(struct reply *reply, const struct item *item) {
    if (item != NULL)
        reply_double(reply, item->value);
    else
        reply_null(reply);
}

void sorted_score(struct run *run) {
    SCOPED_COLLECTION(set);
    if (open_set(&set, run)) reply_score(run->reply, items_find(set.items, run->args[2]));
}

void sorted_scores(struct run *run) {
    SCOPED_COLLECTION(set);
    if (!open_set(&set, run)) return;
    reply_array(run->reply, run->count - 2);
    for (uint32_t i = 2; i < run->count; i++)
        reply_score(run->reply, items_find(set.items, run->args[i]));
}

static void reply_rank(struct run *run, bool is_reverse) {
    SCOPED_COLLECTION(set);
    if (!open_set(&set, run)) return;
    const struct item *item = items_find(set.items, run->args[2]);
    if (item == NULL) {
        reply_null(run->reply);
        return;
    }
    size_t at = items_position(set.items, item);
    reply_integer(run->reply, (int64_t)(is_reverse ? collection_length(&set) - 1 - at : at));
}

void sorted_rank(struct run *run) {
    reply_rank(run, false);
}

void sorted_reverse_rank(struct run *run) {
    reply_rank(run, true);
}

// ---------------------------------------------------------------- writing

struct zadd_options {
    bool if_new, if_present, if_greater, if_less, counts_changes, increments;
    uint32_t first; // the argument of the first score
    int64_t added, changed;
    const struct item *last; // the member of the last pair, if the conditions have held for it
};

static void read_words(const struct run *run, struct zadd_options *addition) {
    static const char *const words[] = {"nx", "xx", "gt", "lt", "ch", "incr"};
    bool *const flags[] = {&addition->if_new,  &addition->if_present,     &addition->if_greater,
                           &addition->if_less, &addition->counts_changes, &addition->increments};
    for (addition->first = 2;; addition->first++) {
        size_t i = 0;
        while (i < G_N_ELEMENTS(words) && !run_has_word(run, addition->first, words[i])) i++;
        if (i == G_N_ELEMENTS(words)) return;
        *flags[i] = true;
    }
}

// Returns what is wrong, or NULL.
static const char *check_addition(const struct run *run, const struct zadd_options *addition) {
    uint32_t count = run->count - addition->first;
    if (count == 0 || count % 2 != 0) return "syntax error";
    if (addition->if_new && addition->if_present)
        return "XX and NX options at the same time are not compatible";
    if (addition->if_new + addition->if_greater + addition->if_less > 1)
        return "GT, LT, and/or NX options at the same time are not compatible";
    if (addition->increments && count > 2)
        return "INCR option supports a single increment-element pair";
    for (uint32_t at = addition->first; at < run->count; at += 2)
        if (!number_read_double(run->args[at], &(double){0})) return "value is not a valid float";
    return NULL;
}

// False: the new score is not a number.
static bool add_pair(struct collection *set, const struct bytes pair[2],
                     struct zadd_options *addition) {
    const struct item *item = items_find(set->items, pair[1]);
    double score;
    (void)number_read_double(pair[0], &score);
    if (item != NULL ? addition->if_new : addition->if_present) return true;
    if (item != NULL && addition->increments) score += item->score;
    if (isnan(score)) return false;
    if (item != NULL && ((addition->if_greater && score <= item->score) ||
                         (addition->if_less && score >= item->score)))
        return true;
    addition->last = item;
    if (item != NULL && score == item->score) return true;
    ++*(item != NULL ? &addition->changed : &addition->added);
    addition->last = items_set_score(set->items, item, pair[1], score);
    return true;
}

static void add(struct run *run, struct zadd_options addition) {
    SCOPED_COLLECTION(set);
    read_words(run, &addition);
    const char *problem = check_addition(run, &addition);
    if (problem == NULL && !open_set(&set, run)) return;
    for (uint32_t at = addition.first; problem == NULL && at < run->count; at += 2)
        if (!add_pair(&set, &run->args[at], &addition))
            problem = "resulting score is not a number (NaN)";
    if (problem != NULL) {
        reply_error(run->reply, "ERR %s", problem);
        return;
    }
    if (addition.increments)
        reply_score(run->reply, addition.last);
    else
        reply_integer(run->reply,
                      addition.added + (addition.counts_changes ? addition.changed : 0));
    collection_save(&set);
}

void sorted_add(struct run *run) {
    add(run, (struct zadd_options){0});
}

void sorted_increment(struct run *run) {
    add(run, (struct zadd_options){.increments = true});
}
