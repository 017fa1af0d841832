// The questions of watches as WIRE_OP_FEED, whose answers have several frames (feed.h).
//
// The engine keeps no frame for later. If one does not begin where the watch is, the question is given up, and
// the next one begins at the gap. Losses usually mean that a queue on the way is short. So the watch then asks
// for half as many frames, and for one more after each complete answer, as in TCP.
#include "engine_internal.h"

// For all busy watches together. A socket with Linux's default limit has room for about twice as many.
#define FRAMES_SHARED 96u
#define OLDER_NS      (10 * SECOND_NS) // a node that has refused FEED may have been upgraded since

void feed_set_busy(struct engine_watch *watch, bool busy) {
    watch->engine->busy_watches += (uint32_t)busy - watch->feed.busy;
    watch->feed.busy = busy;
}

// One change can concern all watches. So those that were not busy before get only one frame.
static uint16_t frames_for(const struct engine_watch *watch) {
    if (watch_mirrors(watch)) return watch->feed.window;
    uint32_t share = watch->feed.busy ? FRAMES_SHARED / watch->engine->busy_watches : 0;
    return (uint16_t)max_u32(1, min_u32(share, watch->feed.window));
}

void feed_prepare(const struct engine_watch *watch, struct watch_question *question) {
    const struct engine_endpoint *node = &watch->engine->endpoints[question->endpoint];
    if (watch->engine->now_ns < node->feed_from_ns && !watch_mirrors(watch)) return;
    question->frames = frames_for(watch);
    question->feed = (struct wire_feed_question){.proof = node->proof, .flags = watch->feed.flags};
}

static void halve_window(struct engine_watch *watch) {
    watch->feed.window = (uint8_t)((watch->feed.window + 1) / 2);
}

bool feed_note_failure(struct engine_watch *watch, const struct engine_result *answer) {
    struct engine *engine = watch->engine;
    struct engine_endpoint *node = &engine->endpoints[watch->endpoint];
    if (answer->status == ENGINE_TIMEOUT) halve_window(watch);
    if (answer->op == WIRE_OP_WATCH && answer->status == WIRE_TOO_LARGE) {
        node->feed_from_ns = 0; // only a node that has FEED can have large values
        return true;
    }
    if (answer->op != WIRE_OP_FEED || answer->status != WIRE_BAD_REQUEST) return false;
    engine_count(engine, ENGINE_COUNT_FEEDS_REFUSED);
    node->feed_from_ns = engine->now_ns + OLDER_NS;
    return !watch_mirrors(watch);
}

static void end_question(struct engine_watch *watch, uint32_t flags) {
    const uint32_t enough = WIRE_FEED_FIRST | WIRE_FEED_NEWEST; // one frame had all
    feed_set_busy(watch, (flags & enough) != enough);
    if (watch->feed.window < WIRE_FEED_FRAMES_MAX) watch->feed.window++;
    watch_ask_next(watch);
}

// If the node has more events, its next frame is right behind this one.
static void await_frame(struct engine_watch *watch, uint32_t flags) {
    struct engine *engine = watch->engine;
    uint64_t soon_ns = engine->now_ns + round_trip_patience_ns(engine);
    watch->request->awaiting = false;
    request_set_deadline(engine, watch->request,
                         flags & WIRE_FEED_NEWEST ? max_u64(watch->feed.until_ns, soon_ns)
                                                  : soon_ns);
}

void feed_take_frame(struct engine *engine, struct engine_request *request,
                     const struct wire_reply *reply) {
    struct engine_watch *watch = request->context;
    const struct wire_feed *frame = (const void *)wire_reply_value(reply);
    if (reply->value_length < sizeof *frame) {
        engine_count(engine, ENGINE_COUNT_DROP_FRAME);
        return;
    }
    engine->endpoints[request->target].proof = frame->proof;
    if (!(frame->flags & WIRE_FEED_FIRST) &&
        !watch_has_reached(watch, frame->from_revision, frame->from_number)) {
        engine_count(engine, ENGINE_COUNT_FEED_GAPS);
        halve_window(watch);
        watch_ask_next(watch);
        return;
    }
    const struct engine_result answer = {.revision = reply->revision,
                                         .next_event = reply->next_event,
                                         .index = reply->index,
                                         .value = frame + 1,
                                         .value_length =
                                             (uint16_t)(reply->value_length - sizeof *frame)};
    if (frame->flags & WIRE_FEED_LAST)
        end_question(watch, frame->flags);
    else
        await_frame(watch, frame->flags);
    if (watch_mirrors(watch)) mirror_note_frame(watch, frame, answer.value_length > 0);
    watch_take_events(watch, &answer, frame);
}
