// The questions of watches as WIRE_OP_FEED, whose answers have several frames (feed.h).
//
// A watch keeps no frame for later. If one does not begin where the watch is, the question is
// given up, and the next one begins at the gap. Losses usually mean that a queue on the way is
// short. So the watch then asks for half as many frames, and for more again after complete answers,
// as in TCP.
//
// A lost question shows only when its wait is over, and the history of a busy cluster may last only
// a second. So the questions of a busy watch wait briefly.
#include "private.h"

#define BUSY_FOR_NS   (100 * MS_NS)
#define DOUBLINGS_MAX 6u

void feed_set_busy(struct engine_watch *watch, bool busy) {
    watch->watches->busy_watches += (uint32_t)busy - watch->feed.busy;
    watch->feed.busy = busy;
}

// The watches share a socket, and one change can concern them all. So those that were not busy
// before get only one frame. In the Byzantine mode, all nodes answer.
static uint16_t frames_for(const struct engine_watch *watch) {
    const struct engine_requests *requests = watch->watches->requests;
    if (watch_mirrors(watch) && !requests_agree(requests)) return watch->feed.window;
    uint32_t frames = requests_agree(requests) ? agree_frames_max(requests) : WIRE_FEED_FRAMES_MAX;
    uint32_t share = watch->feed.busy ? frames / watch->watches->busy_watches : 0;
    return (uint16_t)max_u32(1, min_u32(share, watch->feed.window));
}

// How long a frame may take once its events are there. A loaded node or a busy caller is slower
// than the round trips of reads suggest, and a timeout may have the same cause.
static uint64_t answer_timeout_ns(const struct engine_watch *watch) {
    uint64_t ns = round_trip_timeout_ns(watch->watches->requests) + 3 * watch->feed.delay_ns;
    return min_u64(ns << watch->feed.timeouts / 2, RETRY_NS_MAX);
}

void feed_prepare(const struct engine_watch *watch, struct watch_question *question) {
    const struct engine_endpoint *node = &watch->watches->requests->endpoints[question->endpoint];
    question->frames = frames_for(watch);
    question->feed = (struct wire_feed_question){.proof = node->proof, .flags = watch->feed.flags};
    if (!watch_mirrors(watch) && !watch->feed.busy) return;
    question->wait_ms = watch_mirrors(watch) ? mirror_wait_ms(watch) : FEED_WAIT_MS;
    question->answer_timeout_ns = answer_timeout_ns(watch);
}

static void halve_window(struct engine_watch *watch) {
    watch->feed.window = (uint8_t)((watch->feed.window + 1) / 2);
}

void feed_note_timeout(struct engine_watch *watch) {
    halve_window(watch);
    if (watch->feed.timeouts < 2 * DOUBLINGS_MAX) watch->feed.timeouts++;
}

static void note_frame(struct engine_watch *watch, uint32_t flags, bool has_events) {
    struct watch_feed *feed = &watch->feed;
    uint64_t now_ns = watch->watches->requests->now_ns;
    bool more = has_events && !(flags & WIRE_FEED_NEWEST);
    feed->timeouts = 0;
    feed->has_hidden |= (flags & WIRE_FEED_HIDDEN) != 0;
    if (more) feed->busy_ns = now_ns;
    feed_set_busy(watch, more || (feed->busy && now_ns - feed->busy_ns < BUSY_FOR_NS));
    if (!(flags & WIRE_FEED_FIRST)) return;
    // The part of the time that waiting for events cannot explain.
    uint64_t waited_ns = watch->request->first_sent_ns + watch->request->wire.wait_ms * MS_NS;
    feed->delay_ns =
        max_u64(feed->delay_ns - feed->delay_ns / 4, now_ns - min_u64(now_ns, waited_ns));
}

static void end_question(struct engine_watch *watch, uint32_t flags) {
    uint32_t window = watch->feed.window;
    if (!(flags & WIRE_FEED_NEWEST))
        window += 1 + window / 8;
    else if (window < FEED_FRAMES_FIRST)
        window++;
    watch->feed.window = (uint8_t)min_u32(window, WIRE_FEED_FRAMES_MAX);
    watch_ask_next(watch);
}

void feed_ended(void *watch) {
    end_question(watch, 0);
}

// If the node has more events, its next frame is right behind this one.
static void await_frame(struct engine_watch *watch, uint32_t flags) {
    struct engine_watches *watches = watch->watches;
    uint64_t soon_ns = watches->requests->now_ns + answer_timeout_ns(watch);
    watch->request->awaiting = false;
    request_set_deadline(watches->requests, watch->request,
                         flags & WIRE_FEED_NEWEST ? max_u64(watch->feed.until_ns, soon_ns)
                                                  : soon_ns);
}

void feed_take_frame(struct engine_watches *watches, struct engine_request *request,
                     const struct wire_reply *reply) {
    struct engine_watch *watch = request->context;
    const struct wire_feed *frame = (const void *)wire_reply_value(reply);
    if (reply->value_length < sizeof *frame) {
        requests_count(watches->requests, ENGINE_COUNT_DROP_FRAME);
        return;
    }
    watches->requests->endpoints[request->target].proof = frame->proof;
    if (!(frame->flags & WIRE_FEED_FIRST) &&
        !watch_has_reached(watch, frame->from_revision, frame->from_number)) {
        requests_count(watches->requests, ENGINE_COUNT_FEED_GAPS);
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
    note_frame(watch, frame->flags, answer.value_length > 0);
    if (frame->flags & WIRE_FEED_LAST)
        end_question(watch, frame->flags);
    else
        await_frame(watch, frame->flags);
    if (watch_mirrors(watch)) mirror_note_frame(watch, frame, answer.value_length > 0);
    watch_take_events(watch, &answer, frame);
}
