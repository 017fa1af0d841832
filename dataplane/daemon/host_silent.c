// Tells the log which members do not answer. With Raft, only the leader knows that.
#include <stdio.h>

#include "host_internal.h"
#include "members.h"

#define SILENT_NS (5 * SECOND_NS) // most restarts are quicker

static bool is_silent(const struct host_snapshot *now, uint16_t id) {
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++)
        if (now->silent[i] == id) return true;
    return false;
}

// NULL: it has none. The id 0 finds a free place.
static struct host_reported_silence *place_of(struct host *host, uint16_t id) {
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++)
        if (host->reported.silent[i].id == id) return &host->reported.silent[i];
    return NULL;
}

// A node that no longer leads forgets them without a word, and so does one that has removed them.
static enum log_level report_return(struct host *host, char text[HOST_REPORT_BYTES]) {
    const struct host_snapshot *now = &host->seen;
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++) {
        const struct host_reported_silence before = host->reported.silent[i];
        if (before.id == 0 || is_silent(now, before.id)) continue;
        host->reported.silent[i] = (struct host_reported_silence){0};
        const struct wire_member *member = members_find(&now->members, before.id);
        bool has_left =
            now->members.version != 0 && (member == NULL || member->goal == WIRE_GOAL_GONE);
        if (!before.logged || !now->knows_silent || has_left) continue;
        snprintf(text, HOST_REPORT_BYTES, "%s: node %u answers again", host->name, before.id);
        return LEVEL_INFO;
    }
    return LEVEL_NONE;
}

enum log_level host_report_silent(struct host *host, char text[HOST_REPORT_BYTES]) {
    enum log_level level = report_return(host, text);
    if (level != LEVEL_NONE) return level;
    uint64_t now_ns = host_clock(NULL);
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX && host->seen.silent[i] != 0; i++) {
        uint16_t id = host->seen.silent[i];
        struct host_reported_silence *place = place_of(host, id);
        if (place == NULL) {
            place = place_of(host, 0);
            assert(place != NULL && "report_return() has freed the places of all others");
            *place = (struct host_reported_silence){.id = id, .since_ns = now_ns};
        }
        if (place->logged || now_ns - place->since_ns < SILENT_NS) continue;
        place->logged = true;
        snprintf(text, HOST_REPORT_BYTES,
                 "%s: node %u has not answered for %u s: check that it runs, and its network",
                 host->name, id, (unsigned)(SILENT_NS / SECOND_NS));
        return LEVEL_WARNING;
    }
    return LEVEL_NONE;
}
