// Chooses what the next part of a snapshot contains. machine.h explains parts and merges.
//
// The weight of a part is the size of its objects and events in memory. A merge begins when the
// parts weigh MERGE_AT times as much as a whole snapshot. So merges write 1 / (MERGE_AT - 1) bytes
// for each byte that has changed, however large the state is. It begins earlier if the parts would
// outgrow the space that the node has reserved.
#include "machine/snapshot/snapshot.h"

#define MERGE_AT        3u
#define MERGE_AT_LATEST 8u // even if the caller wants to keep the parts
// Each part weighs at least this fraction of the state, and each step of a merge covers at least
// as much. This limits the number of parts.
#define SMALLEST_SHARE 128u
#define EVERYTHING     (UINT64_MAX / 2) // as the step of a merge

static void begin_merge(struct snapshot_link *link) {
    link->merging = true;
    link->merge_table = link->merge_group = 0;
    link->merge_weight = 0;
}

// Selects the next unchanged objects. True: the merge has now covered all tables.
static bool advance_merge(struct machine *m, uint64_t bytes) {
    struct snapshot_out *out = &m->out;
    struct snapshot_link *link = &out->link;
    uint64_t enough = out->selected_bytes + bytes;
    for (; link->merge_table < TABLES; link->merge_table++, link->merge_group = 0)
        if (!pool_select_more(&m->pools[link->merge_table], &link->merge_group,
                              &out->selected_bytes, enough))
            return false;
    link->merging = false;
    return true;
}

// The selection of a part that was not stored is still there. Often the disk was full, so the next
// attempt adds no more to it. It does begin a merge, because that reuses the space of old parts.
static uint64_t merge_step_bytes(const struct machine *m, const struct machine_merging *rules,
                                 uint64_t least) {
    const struct snapshot_out *out = &m->out;
    if (m->unstored) return 0;
    // Each part repeats the newest events. With a small log, they outweigh the changed objects.
    uint64_t anyway = out->selected_bytes + (out->events_end - out->events_first);
    return max_u64(max_u64(rules->bytes, least), anyway * rules->percent / 100);
}

// A merge can't be given up, and its parts stay until it ends. So they must leave room for a last
// part that has the whole state. A part takes at most a third more than its weight.
static bool merge_must_end(const struct machine *m, const struct machine_merging *rules,
                           uint64_t events) {
    const struct snapshot_link *link = &m->out.link;
    uint64_t weight = link->merge_weight + m->out.selected_bytes + events;
    return link->merging && rules->merge_room != 0 && weight + weight / 3 > rules->merge_room;
}

struct machine_part snapshot_plan(struct machine *m, const struct machine_merging *rules) {
    struct snapshot_out *out = &m->out;
    struct snapshot_link *link = &out->link;
    struct machine_part part = {0};
    *link = m->stored;
    link->principals = m->pools[TABLE_PRINCIPAL].used;
    for (uint32_t t = 0; t < TABLES; t++) out->selected_bytes += pool_scan_begin(&m->pools[t]);
    uint64_t state = machine_state_bytes(m), changed = out->selected_bytes;
    uint64_t events = out->events_end - out->events_first, whole_weight = state + events;
    uint64_t least = state / SMALLEST_SHARE + 1;

    bool whole = rules == NULL || link->previous == 0 || !machine_has(m, FEATURE_SNAPSHOT_PARTS);
    if (whole || !rules->postpone || link->weight >= MERGE_AT_LATEST * whole_weight) {
        whole = whole || (rules->bytes > 0 && state <= changed + rules->bytes);
        uint64_t step = whole ? EVERYTHING : merge_step_bytes(m, rules, least);
        bool due = m->unstored || link->weight >= MERGE_AT * whole_weight ||
                   (!whole && rules->file_left != 0 && changed + events > rules->file_left);
        part.begins_merge = whole || (!link->merging && due);
        if (part.begins_merge) begin_merge(link);
        if (link->merging) part.ends_merge = advance_merge(m, step);
    }
    if (!whole && merge_must_end(m, rules, events)) part.ends_merge = advance_merge(m, EVERYTHING);
    assert(!whole || (part.begins_merge && part.ends_merge));
    // Uniform machines must write equal streams, even if their releases' records differ in size.
    uint64_t selected = machine_is_uniform(m) ? state : out->selected_bytes;
    uint64_t weight = max_u64(selected, least) + events;
    link->merge_weight += weight;
    link->weight = part.ends_merge ? link->merge_weight : link->weight + weight;
    if (part.begins_merge && part.ends_merge) link->previous = 0;
    m->unstored = true;
    return part;
}

void machine_snapshot_stored(struct machine *m) {
    assert(m->out.ended && !m->out.active);
    assert(m->out.header.head.applied >= m->stored.previous && "a snapshot never goes back");
    for (uint32_t t = 0; t < TABLES; t++) pool_unselect(&m->pools[t]);
    m->unstored = false;
    m->stored = m->out.link;
    m->stored.previous = m->out.header.head.applied;
}

bool machine_snapshot_is_merging(const struct machine *m) {
    return m->stored.merging;
}
