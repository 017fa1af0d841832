// Watches that keep a copy of the keys. Other requests wait for their events, so delays matter more
// than packets.
//
// A mirror stays with the leader, which is the first to apply an entry. Without a known leader, it
// asks the nodes in turn like other watches.
//
// A lost packet or a dead node shows only when the question's wait is over. So a mirror's questions
// wait about as long as it has had no events, within narrow limits.
#include "private.h"

#define WAIT_MS_MAX 100u
#define FIND_NS     (100 * MS_NS) // between two searches for the leader

uint64_t mirror_wait_ms(const struct engine_watch *watch) {
    uint64_t idle_ms = (watch->watches->requests->now_ns - watch->mirror.events_ns) / MS_NS;
    return watch->mirror.hurries ? 0 : max_u64(FEED_WAIT_MS, min_u64(idle_ms, WAIT_MS_MAX));
}

void mirror_note_frame(struct engine_watch *watch, const struct wire_feed *frame, bool has_events) {
    watch->mirror.hurries = has_events && !(frame->flags & WIRE_FEED_NEWEST);
    if (has_events) watch->mirror.events_ns = watch->watches->requests->now_ns;
}

static void on_leader_found(void *context, const struct engine_result *answer) {
    struct engine_watches *watches = context;
    watches->mirror_request = NULL;
}

// The reply to any read tells the engine who leads.
void mirror_find_leader(struct engine_watches *watches) {
    bool recent = watches->mirror_asked_ns != 0 &&
                  watches->requests->now_ns - watches->mirror_asked_ns < FIND_NS;
    if (watches->mirror_request != NULL || recent || watches->requests->closed) return;
    watches->mirror_asked_ns = watches->requests->now_ns;
    watches->mirror_request = watch_read_revision(watches, on_leader_found, watches);
}

bool mirror_choose_node(struct engine_watch *watch, const struct wire_feed *frame) {
    struct engine_watches *watches = watch->watches;
    if (frame->flags & WIRE_FEED_LEADS || requests_agree(watches->requests)) return true;
    mirror_find_leader(watches);
    uint32_t leader = watches->requests->leader;
    if (leader != watches->requests->leader_confirmed || leader == watch->endpoint ||
        watches->requests->endpoints[leader].silent > 0)
        return false;
    watch->endpoint = leader;
    return true;
}
