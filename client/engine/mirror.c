// Watches that keep a copy of the keys. Other requests wait for their events, so delays matter more than packets.
//
// A mirror stays with the leader, which is the first to apply an entry. Without a known leader, it asks the nodes
// in turn like other watches.
//
// A lost packet or a dead node shows only when the question's wait is over. So a mirror's questions wait about as
// long as it has had no events, within narrow limits.
#include "engine_internal.h"

#define WAIT_MS_MAX 100u
#define FIND_NS     (100 * MS_NS) // between two searches for the leader

uint64_t mirror_wait_ms(const struct engine_watch *watch) {
    uint64_t idle_ms = (watch->engine->now_ns - watch->mirror.events_ns) / MS_NS;
    return watch->mirror.hurries ? 0 : max_u64(FEED_WAIT_MS, min_u64(idle_ms, WAIT_MS_MAX));
}

void mirror_note_frame(struct engine_watch *watch, const struct wire_feed *frame, bool has_events) {
    watch->mirror.hurries = has_events && !(frame->flags & WIRE_FEED_NEWEST);
    if (has_events) watch->mirror.events_ns = watch->engine->now_ns;
}

static void on_leader_found(void *context, const struct engine_result *answer) {
    struct engine *engine = context;
    engine->mirror_request = NULL;
}

// The reply to any read tells the engine who leads.
void mirror_find_leader(struct engine *engine) {
    bool recent =
        engine->mirror_asked_ns != 0 && engine->now_ns - engine->mirror_asked_ns < FIND_NS;
    if (engine->mirror_request != NULL || recent || engine->closed) return;
    engine->mirror_asked_ns = engine->now_ns;
    engine->mirror_request = watch_read_revision(engine, on_leader_found, engine);
}

bool mirror_choose_node(struct engine_watch *watch, const struct wire_feed *frame) {
    struct engine *engine = watch->engine;
    if (frame->flags & WIRE_FEED_LEADS || engine_agrees(engine)) return true;
    mirror_find_leader(engine);
    uint32_t leader = engine->leader;
    if (leader != engine->leader_confirmed || leader == watch->endpoint ||
        engine->endpoints[leader].silent > 0)
        return false;
    watch->endpoint = leader;
    return true;
}
