// Decides, after everything was read, how far the node may rely on its data directory: see enum
// store_condition. In doubt, it chooses the more cautious condition. A node that waits for a leader
// without need only costs some time. A node that votes although it has lost data can cost
// acknowledged data.
#include <stdarg.h>

#include "conclave_random.h"
#include "store_internal.h"

void condition_trouble(struct store_recovered *recovered, const char *format, ...) {
    va_list arguments;
    if (recovered->trouble[0] != 0) return;
    va_start(arguments, format);
    vsnprintf(recovered->trouble, sizeof recovered->trouble, format, arguments);
    va_end(arguments);
}

// The condition that the last hard state recorded. Format 1 only recorded that the node was
// recovering.
static enum store_condition recorded_condition(const struct store *store,
                                               const struct store_recovered *recovered) {
    bool recovering = store->found.hard_flags & HARD_STATE_RECOVERING;
    bool empty = recovered->entries == 0 && recovered->snapshot_index == 0 && recovered->vote == 0;
    // With sequence 1, the node has not voted or acknowledged anything, whatever is in the log.
    if (store->hard_sequence <= 1) return STORE_BLANK;
    if (store->found.more.magic == 0) return recovering ? STORE_LOST : STORE_WHOLE;
    // Entries that a leader has sent since then do not show what the previous disk had promised.
    if (store->found.more.condition == STORE_BLANK) return empty ? STORE_BLANK : STORE_LOST;
    return store->found.more.condition;
}

static enum store_condition choose_condition(const struct store *store,
                                             struct store_recovered *recovered) {
    bool traces = store->found.used || recovered->entries > 0 || recovered->snapshot_index > 0 ||
                  store->found.end_lost;
    if (!store->found.hard_known) {
        if (store->found.hard_blank && !traces) return STORE_BLANK;
        condition_trouble(recovered, "hard-state is %s",
                          store->found.hard_blank ? "empty" : "damaged in both copies");
        return STORE_LOST;
    }
    if (!store->options.memory && store->hard_sequence < store->end.mark.hard_state) {
        condition_trouble(recovered, "hard-state is an older copy");
        return STORE_LOST;
    }
    // Entries that were acknowledged from memory are not in the log on disk.
    bool memory = store->options.memory || (store->found.hard_flags & HARD_STATE_MEMORY);
    if (store->found.end_lost || (memory && recovered->existed)) return STORE_LOST;
    enum store_condition condition = recorded_condition(store, recovered);
    if (condition != STORE_WHOLE) return condition;
    // Like a copy, the directory looks intact, but may lack its newest writes without any sign.
    if (log_end_is_damaged(store)) {
        condition_trouble(recovered, "log-end is damaged");
        return STORE_MOVED;
    }
    uint64_t left = store->found.more.identity, now = store->more.identity;
    return left != 0 && now != 0 && left != now ? STORE_MOVED : STORE_WHOLE;
}

bool condition_is_spotless(const struct store *store, const struct store_recovered *recovered) {
    const struct hard_state_extension *more = &store->found.more;
    return recovered->trouble[0] == 0 && more->magic != 0 && more->condition == STORE_WHOLE &&
           store->found.hard_flags == 0 && more->identity == store->found.identity;
}

static uint64_t random_disk_id(const struct store_options *options) {
    uint64_t drawn = random_mix(options->random + RANDOM_STEP * (options->node + 1u));
    return drawn != 0 ? drawn : 1;
}

static void raise_floor(struct store_recovered *recovered, uint64_t term, uint64_t index) {
    if (!is_later(term, index, recovered->floor_term, recovered->floor_index)) return;
    recovered->floor_term = term;
    recovered->floor_index = index;
}

// Adds for the operator what the node does about the problem.
static void explain_condition(struct store_recovered *recovered) {
    size_t length = strlen(recovered->trouble);
    const char *text = "; no data was lost, and this node has repaired it";
    if (recovered->condition == STORE_MOVED) {
        condition_trouble(recovered, "the files of this node were copied or restored, the file "
                                     "'lock' was deleted, or 'log-end' was damaged");
        length = strlen(recovered->trouble);
        text = ": the node does not vote until the other nodes confirm that nothing is missing";
    }
    if (length == 0) return;
    if (recovered->condition == STORE_LOST)
        text = ": this node may have lost votes or entries. It does not vote until a leader has "
               "brought it up to date";
    else if (recovered->floor_index > 0 && recovered->condition == STORE_WHOLE)
        text = ": this node lacks entries. The other nodes send them. Until then it votes only for "
               "candidates that have them";
    snprintf(recovered->trouble + length, sizeof recovered->trouble - length, "%s", text);
}

void condition_evaluate(struct store *store, struct store_recovered *recovered) {
    const struct store_options *o = &store->options;
    struct hard_state_extension *more = &store->more;
    *more = store->found.more;
    more->identity = store->found.identity;
    recovered->condition = choose_condition(store, recovered);
    if (recovered->condition == STORE_LOST) recovered->existed = true;
    if (!store->found.hard_known) recovered->term = store->shown.term;
    raise_floor(recovered, more->floor_term, more->floor_index);
    more->floor_term = recovered->floor_term;
    more->floor_index = recovered->floor_index;
    recovered->damaged =
        (recovered->condition == STORE_LOST && !o->memory) || recovered->floor_index > 0;
    recovered->copied = recovered->condition == STORE_MOVED && !log_end_is_damaged(store);
    more->magic = HARD_EXTENSION_MAGIC;
    more->bytes = sizeof *more;
    more->condition = (uint16_t)recovered->condition;
    if (more->disk_id == 0) more->disk_id = random_disk_id(o);
    more->segment_bytes = o->memory ? more->segment_bytes : o->segment_bytes;
    more->segment_count = o->memory ? more->segment_count : (uint16_t)o->segment_count;
    more->node_count = o->node_count;
    memset(more->nodes, 0, sizeof more->nodes);
    for (uint32_t i = 0; i < o->node_count; i++) more->nodes[i] = o->nodes[i];
    recovered->disk_id = more->disk_id;
    recovered->cluster_uid = more->cluster_uid;
    recovered->promise_us = more->promise_us;
    explain_condition(recovered);
}

enum store_condition condition_after(const struct store *store, bool recovering) {
    if (!recovering) return STORE_WHOLE;
    return store->more.condition == STORE_WHOLE ? STORE_LOST : store->more.condition;
}
