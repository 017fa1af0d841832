// Watches. The engine asks one question after another: "what has happened since this position?" The
// node that gets the question waits until there is an event, for a second at most. Its answer may have
// several frames (feed.c).
//
//   READING: what is the present revision? --> LOCATING: what was it when the watch was opened?
//                                                  |
//        +--> RUNNING: the reply has events, and the position for the next question.
//        |        |    Without events, or without a reply, the engine asks another node.
//        +--------+
//
// Revisions never go back, unless the cluster was set up again or restored from an old backup. Then
// a watch would wait until the revisions have reached its position again. So when a node has not
// reached the position yet, the engine asks the leader (CHECKING): either this node is behind, or
// the position does not exist.
//
// A question can be repeated without harm, and the next question confirms the events before it. So
// events arrive in order and once, whatever the network does. The engine asks the nodes in turn,
// because a node that is cut off from the others would report no events for ever. Such a node can
// delay events by one question, but it can't hide them.
#include "engine_internal.h"

#define LOCATE_ATTEMPTS_MAX 4u
#define WATCH_WAIT_MS       1000u // limits the delay by a lost packet or a dead node
#define SEARCH_WAIT_MS      100u

struct engine_request *watch_ask(struct engine *engine, const struct watch_question *question,
                                 engine_done_fn done, void *context) {
    uint64_t patience_ns = question->patience_ns;
    if (patience_ns == 0) patience_ns = RETRY_NS_FIRST + round_trip_patience_ns(engine);
    struct engine_call call = {
        .op = question->frames > 0 ? WIRE_OP_FEED : WIRE_OP_WATCH,
        .count = question->frames,
        .value = &question->feed,
        .value_length = question->frames > 0 ? sizeof question->feed : 0,
        .mode = (uint8_t)(question->name->space | (question->prefix ? WIRE_WATCH_PREFIX : 0)),
        .endpoint = engine_agrees(engine) ? ROUTE_MAX : question->endpoint,
        .name = question->name->text,
        .name_length = question->name->length,
        .revision = question->revision,
        .first_event = question->number,
        .wait_ms = question->wait_ms,
        // It is sent once, because a lost question looks like one that waits at the node.
        .timeout_ns = question->wait_ms * MS_NS + patience_ns,
    };
    struct engine_request *request = request_create(engine, &call, false, done, context);
    engine_count(engine, ENGINE_COUNT_WATCH_QUESTIONS);
    return request;
}

const struct wire_happened *watch_next_event(const struct engine_result *answer, uint32_t *at) {
    if (*at + sizeof(struct wire_happened) > answer->value_length) return NULL;
    const void *place = (const uint8_t *)answer->value + *at;
    const struct wire_happened *event = place;
    uint32_t length = (uint32_t)sizeof *event + event->name_length + event->value_length;
    if (*at + length > answer->value_length) return NULL;
    *at += PADDED(length);
    return event;
}

// ---------------------------------------------------------------- events

static void set_state(struct engine_watch *watch, enum watch_state state) {
    watch->state = (uint8_t)state;
    list_remove(&watch->starting);
    if (state == WATCH_READING || state == WATCH_LOCATING)
        list_append(&watch->engine->starting_watches, &watch->starting);
}

// The watch has no request any more. The next tick sends the next question.
static void ask_again(struct engine_watch *watch) {
    watch->request = NULL;
    timer_wake_at(&watch->engine->watch_timers, &watch->timer, watch->engine->now_ns);
}

void watch_ask_next(struct engine_watch *watch) {
    if (watch->request) request_cancel(watch->engine, watch->request);
    ask_again(watch);
}

static void ask_next_node(struct engine *engine, struct engine_watch *watch) {
    uint32_t tries = engine->endpoint_count; // if all nodes are silent, each has its turn
    do {
        watch->endpoint = route_after(engine, watch->endpoint);
    } while (engine->endpoints[watch->endpoint].silent >= ROUTE_SILENT && tries-- > 0);
}

static void free_watch(struct engine_watch *watch) {
    watch->engine->open_watches--;
    feed_set_busy(watch, false);
    set_state(watch, WATCH_FREE);
    timer_stop(&watch->engine->watch_timers, &watch->timer);
}

static void end_watch(struct engine_watch *watch, uint16_t status) {
    engine_watch_end_fn on_end = watch->on_end;
    void *context = watch->context;
    free_watch(watch);
    if (on_end) on_end(context, status, watch->oldest);
}

static void move_watch_to(struct engine_watch *watch, uint64_t revision, uint64_t number) {
    if (watch_has_reached(watch, revision, number)) return;
    watch->revision = revision;
    watch->number = number;
}

// False: a callback has closed the watch.
static bool report_events(struct engine *engine, struct engine_watch *watch,
                          const struct engine_result *answer) {
    uint64_t id = watch->id;
    uint32_t at = 0;
    for (const struct wire_happened *event; (event = watch_next_event(answer, &at)) != NULL;) {
        bool repeated = watch_has_reached(watch, event->revision, event->number + 1ull);
        engine_count(engine, repeated ? ENGINE_COUNT_WATCH_REPEATED : ENGINE_COUNT_WATCH_EVENTS);
        if (repeated) continue;
        move_watch_to(watch, event->revision, event->number + 1ull);
        watch->on_event(watch->context, event);
        if (watch->state == WATCH_FREE || watch->id != id) return false;
    }
    return true;
}

// A node no longer has the next event. Another one may have it, because each keeps its own history.
static void on_compacted(struct engine *engine, struct engine_watch *watch, uint64_t oldest) {
    if (oldest != 0 && (watch->oldest == 0 || oldest < watch->oldest)) watch->oldest = oldest;
    if (++watch->compacted >= engine->endpoint_count) {
        end_watch(watch, WIRE_COMPACTED);
        return;
    }
    ask_next_node(engine, watch);
}

static void report_progress(const struct engine_watch *watch, const struct engine_result *answer,
                            const struct wire_feed *frame) {
    bool current = answer->revision == watch->revision; // otherwise the frame was a repeated one
    const struct engine_progress progress = {.complete = watch->revision - 1,
                                             .changed = current ? frame->changed : 0,
                                             .access = frame->access,
                                             .time_ns = frame->time_ns,
                                             .has_hidden = watch->feed.has_hidden};
    watch->on_progress(watch->context, &progress);
}

void watch_take_events(struct engine_watch *watch, const struct engine_result *answer,
                       const struct wire_feed *frame) {
    struct engine *engine = watch->engine;
    watch->unanswered = false;
    watch->served = true;
    bool last = watch->request == NULL, empty = answer->value_length == 0;
    // A node that is empty or cut off answers too, but it can't take the watch past the gap.
    if (last && watch->compacted && empty && answer->revision <= watch->revision) {
        on_compacted(engine, watch, 0);
        return;
    }
    watch->compacted = 0;
    if (engine->trouble == TROUBLE_BUSY && !engine->for_leader.first)
        engine->trouble = TROUBLE_NONE;
    if (!report_events(engine, watch, answer)) return;
    move_watch_to(watch, answer->revision, answer->next_event);
    if (last && !(watch_mirrors(watch) && mirror_choose_node(watch, frame)) && empty)
        ask_next_node(engine, watch);
    if (last && answer->index + 1 < watch->revision) set_state(watch, WATCH_CHECKING);
    if (watch->on_progress && (last || frame->flags & WIRE_FEED_NEWEST))
        report_progress(watch, answer, frame != NULL ? frame : &(struct wire_feed){0});
}

// The status that decides what the watch does next.
static uint16_t verdict_of(const struct engine_watch *watch, uint16_t status) {
    // Each question counts against the quota anew, and a newer watch may have taken its place.
    if (status == WIRE_FULL && watch->served) return WIRE_BUSY;
    // Only FEED can serve a mirror, so it waits until the node is upgraded.
    return status == WIRE_BAD_REQUEST && watch_mirrors(watch) ? WIRE_BUSY : status;
}

// For all ends of a question, except the last frame of a FEED.
static void on_answer(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    struct engine *engine = watch->engine;
    ask_again(watch);
    watch->unanswered = answer->status == ENGINE_TIMEOUT;
    if (answer->status != WIRE_OK && feed_note_failure(watch, answer)) return;
    switch (verdict_of(watch, answer->status)) {
    case WIRE_OK:
        watch_take_events(watch, answer, NULL);
        return;
    case WIRE_COMPACTED:
        on_compacted(engine, watch, answer->revision);
        return;
    case ENGINE_CLOSED: // watch_end_all() reports it
        return;
    case ENGINE_TIMEOUT:
    case WIRE_BUSY:
    case WIRE_NOT_LEADER:
        if (answer->status != ENGINE_TIMEOUT) {
            uint64_t pause_ns = watch_mirrors(watch) ? RETRY_NS_MIN : POLL_NS_FIRST;
            watch->ask_ns = engine->now_ns + engine_jitter(engine, pause_ns);
        } else if (watch_mirrors(watch)) {
            mirror_find_leader(engine);
        }
        if (watch->compacted) { // this node may have the event, but the search must end
            on_compacted(engine, watch, 0);
        } else {
            ask_next_node(engine, watch);
        }
        return;
    default:
        end_watch(watch, answer->status);
    }
}

// ---------------------------------------------------------------- where a watch starts

// True: the reply has no revision. If it refuses the client, asking again would not help.
static bool lacks_revision(struct engine_watch *watch, const struct engine_result *answer) {
    if (answer->index != 0) return false;
    if (reply_refuses_client(answer->status, answer->detail)) end_watch(watch, answer->status);
    return true;
}

static void on_revision_read(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    ask_again(watch);
    // The result does not matter, only the revision at which it was true.
    if (lacks_revision(watch, answer)) return;
    watch->revision = answer->index + 1;
    set_state(watch, WATCH_LOCATING);
}

// The watch must also report what others change between the call that opens it and the arrival of
// its first question. So the node lists which revision was the newest at which time. The times are
// relative to the moment when it replies. The reply was on its way for at least half of the
// shortest round trip. If it took longer, the watch starts too early, but never too late.
uint64_t watch_opened_ago_ns(const struct engine_watch *watch, uint64_t asked_ns) {
    uint64_t shortest_ns = watch->engine->now_ns - asked_ns;
    if (watch->engine->measured && watch->engine->shortest_ns < shortest_ns)
        shortest_ns = watch->engine->shortest_ns;
    if (engine_agrees(watch->engine)) shortest_ns = 0; // its round trips include the log
    uint64_t ago_ns = watch->engine->now_ns - watch->opened_ns;
    return ago_ns - min_u64(ago_ns, shortest_ns / 2);
}

uint64_t watch_revision_at(const void *moments, uint32_t bytes, uint64_t ago_ns) {
    uint64_t revision = 0;
    for (uint32_t i = 0; i < bytes / sizeof(struct wire_moment); i++) {
        struct wire_moment moment;
        memcpy(&moment, (const uint8_t *)moments + i * sizeof moment, sizeof moment);
        if (i == 0 || moment.ago_ns >= ago_ns) revision = moment.revision;
    }
    return revision;
}

static uint64_t find_start(const struct engine_watch *watch, const struct engine_result *answer) {
    uint64_t ago_ns = watch_opened_ago_ns(watch, answer->first_sent_ns);
    return max_u64(watch_revision_at(answer->value, answer->value_length, ago_ns),
                   watch->known_revision);
}

static bool reply_was_slow(const struct engine *engine, const struct engine_result *answer) {
    return engine->measured && engine->now_ns - answer->first_sent_ns > 2 * engine->shortest_ns;
}

static bool is_no_answer(const struct engine_result *answer) {
    return answer->status == ENGINE_TIMEOUT || answer->status == WIRE_BUSY ||
           answer->status == WIRE_NOT_LEADER;
}

static void on_located(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    ask_again(watch);
    if (answer->status == WIRE_OK && reply_was_slow(watch->engine, answer) &&
        ++watch->locate_attempts < LOCATE_ATTEMPTS_MAX)
        return; // ask again, for a more exact start
    set_state(watch, WATCH_RUNNING);
    if (answer->status == WIRE_BUSY || answer->status == WIRE_NOT_LEADER)
        watch->ask_ns = watch->engine->now_ns + engine_jitter(watch->engine, RETRY_NS_MIN);
    if (is_no_answer(answer)) set_state(watch, WATCH_READING); // perhaps another node leads now
    // A node of the first release refuses. Then the watch starts at the revision that was read.
    if (answer->status != WIRE_OK || answer->value_length == 0) return;
    uint64_t revision = find_start(watch, answer) + 1;
    if (revision < watch->revision) watch->revision = revision;
}

// Asks the leader, because it is the first to apply each entry.
static void locate_start(struct engine *engine, struct engine_watch *watch) {
    struct engine_call call = {
        .op = WIRE_OP_WATCH,
        .mode = (uint8_t)(watch->name.space | (watch->prefix ? WIRE_WATCH_PREFIX : 0)),
        .endpoint = engine_agrees(engine) ? ROUTE_MAX : engine->leader,
        .name = watch->name.text,
        .name_length = watch->name.length,
        .lease = engine->now_ns - watch->opened_ns + RETRY_NS_MIN,
        .timeout_ns = RETRY_NS_FIRST + round_trip_patience_ns(engine),
    };
    watch->request = request_create(engine, &call, false, on_located, watch);
}

// Any linearizable read returns the present revision. This one is the shortest.
struct engine_request *watch_read_revision(struct engine *engine, engine_done_fn done,
                                           void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_TTL, .lease = 1};
    return request_create(engine, &call, false, done, context);
}

static void on_position_checked(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    ask_again(watch);
    if (lacks_revision(watch, answer)) return;
    set_state(watch, WATCH_RUNNING);
    if (answer->index + 1 >= watch->revision) return; // the other node was behind
    watch->oldest = answer->index + 1;
    end_watch(watch, WIRE_COMPACTED);
}

// ---------------------------------------------------------------- opening and closing

uint16_t engine_watch_open(struct engine *engine, uint64_t now_ns,
                           const struct engine_watch_options *options, uint64_t *id) {
    engine_advance(engine, now_ns);
    if (engine->closed) return ENGINE_CLOSED;
    if (options->space >= WIRE_SPACES || options->name_length > WIRE_NAME_MAX ||
        !options->on_event || (options->name_length == 0 && !options->prefix) ||
        (options->mirrors && options->space != WIRE_SPACE_KEY)) {
        return WIRE_BAD_REQUEST;
    }
    struct engine_watch *watch = engine->watches;
    struct engine_watch *last = engine->watches + engine->options.watches;
    while (watch < last && watch->state != WATCH_FREE) watch++;
    if (watch == last) {
        engine_count(engine, ENGINE_COUNT_LIMIT);
        return ENGINE_LIMIT;
    }
    memset(watch, 0, offsetof(struct engine_watch, name));
    name_set(&watch->name, options->space, options->name, options->name_length);
    watch->engine = engine;
    engine->open_watches++;
    set_state(watch, options->from ? WATCH_RUNNING : WATCH_READING);
    watch->prefix = options->prefix;
    watch->endpoint = (uint32_t)(engine_random(engine) % engine->endpoint_count);
    watch->id = ++engine->order;
    watch->revision = options->from;
    watch->opened_ns = engine->now_ns;
    watch->known_revision = engine->newest;
    watch->on_event = options->on_event;
    watch->on_end = options->on_end;
    watch->on_progress = options->on_progress;
    watch->context = options->context;
    watch->feed.flags = (options->mirrors ? WIRE_FEED_MIRROR | WIRE_FEED_PARTS : 0) |
                        (options->parts ? WIRE_FEED_PARTS : 0);
    watch->feed.window = FEED_FRAMES_FIRST;
    watch->mirror.hurries = true;
    ask_again(watch);
    *id = watch->id;
    return WIRE_OK;
}

bool engine_watch_close(struct engine *engine, uint64_t id) {
    for (uint32_t i = 0; i < engine->options.watches; i++) {
        struct engine_watch *watch = &engine->watches[i];
        if (watch->state == WATCH_FREE || watch->id != id) continue;
        if (watch->request) request_cancel(engine, watch->request);
        free_watch(watch);
        return true;
    }
    return false;
}

void watch_end_all(struct engine *engine, uint16_t status) {
    for (uint32_t i = 0; i < engine->options.watches; i++) {
        struct engine_watch *watch = &engine->watches[i];
        if (watch->state == WATCH_FREE) continue;
        if (watch->request) request_cancel(engine, watch->request);
        end_watch(watch, status);
    }
}

void watch_ask_again(struct engine *engine) {
    for (uint32_t i = 0; i < engine->options.watches; i++) {
        struct engine_watch *watch = &engine->watches[i];
        if (watch->state != WATCH_FREE && watch->request) watch_ask_next(watch);
    }
}

// ---------------------------------------------------------------- time

// More of the next nodes may be dead, and each would cost the whole wait. If all are known to be silent,
// there is no hurry.
static bool is_searching(const struct engine *engine, const struct engine_watch *watch) {
    return (watch->unanswered || watch->compacted) &&
           engine->endpoints[watch->endpoint].silent < ROUTE_SILENT;
}

static void ask_for_events(struct engine *engine, struct engine_watch *watch) {
    struct watch_question question = {
        .name = &watch->name,
        .prefix = watch->prefix,
        .endpoint = watch->endpoint,
        .revision = watch->revision,
        .number = watch->number,
        .wait_ms = is_searching(engine, watch) ? SEARCH_WAIT_MS : WATCH_WAIT_MS,
    };
    feed_prepare(watch, &question);
    watch->request = watch_ask(engine, &question, on_answer, watch);
    watch->feed.until_ns = watch->request->deadline_ns;
}

void watch_tick(struct engine *engine, struct timer *timer) {
    struct engine_watch *watch = OBJECT_OF(timer, engine_watch, timer);
    if (!timer_is_due(&engine->watch_timers, timer, watch->ask_ns, engine->now_ns)) return;
    if (watch->state == WATCH_READING)
        watch->request = watch_read_revision(engine, on_revision_read, watch);
    if (watch->state == WATCH_LOCATING) locate_start(engine, watch);
    if (watch->state == WATCH_CHECKING)
        watch->request = watch_read_revision(engine, on_position_checked, watch);
    if (watch->state == WATCH_RUNNING) ask_for_events(engine, watch);
}
