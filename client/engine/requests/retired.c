// Nodes that the cluster has removed. Their certificates stay valid, so whoever has the files of
// such a node could pass for the cluster. The engine keeps the newest table of members, and refuses
// the ids it has retired.
//
// A cluster that was restored or recovered can have these ids again. So the engine forgets its
// table when it has met only retired nodes and older tables for FORGET_NS, and no member has
// confirmed the table.
#include "members.h"
#include "private.h"

#define FORGET_NS (30 * SECOND_NS)
#define GAP_NS    (10 * SECOND_NS) // after a pause of this length, that time begins again

static void doubt(struct engine_requests *requests) {
    struct engine_retired *retired = &requests->retired;
    if (retired->doubted_ns == 0 || requests->now_ns - retired->last_doubt_ns > GAP_NS)
        retired->doubted_ns = requests->now_ns;
    retired->last_doubt_ns = requests->now_ns;
    if (requests->now_ns - retired->doubted_ns < FORGET_NS) return;
    requests_count(requests, ENGINE_COUNT_RETIRED_FORGOTTEN);
    *retired = (struct engine_retired){0};
}

// A member leaves the table without a new version.
static bool is_older(const struct wire_members *table, const struct wire_members *than) {
    return table->version != than->version ? table->version < than->version
                                           : table->count > than->count;
}

// A removed node that says so can still be asked for its status.
void retired_note_table(struct engine_requests *requests, const struct wire_members *table) {
    if (requests->frame_source != 0 && members_have_retired(table, requests->frame_source)) return;
    if (is_older(table, &requests->retired.table))
        doubt(requests);
    else
        requests->retired = (struct engine_retired){*table};
}

bool retired_has(const struct engine_requests *requests, uint16_t node) {
    return node != 0 && members_have_retired(&requests->retired.table, node);
}

bool retired_refuses(struct engine_requests *requests, uint64_t now_ns, uint16_t node) {
    if (!retired_has(requests, node)) return false;
    requests_advance(requests, now_ns);
    requests_count(requests, ENGINE_COUNT_RETIRED_REFUSED);
    doubt(requests);
    return true;
}
