// Watches. The engine asks one question after another: "what has happened since this position?" The
// node that gets the question waits until there is an event, for a second at most. Its answer may
// have several frames (feed.c).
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
#include "private.h"

#define LOCATE_ATTEMPTS_MAX 4u
#define WATCH_WAIT_MS       1000u // limits the delay by a lost packet or a dead node
#define REFUSED_PAUSE_NS    (100 * MS_NS)
#define PAUSED_NS           (10 * MS_NS)
#define SEARCH_WAIT_MS      100u

// ---------------------------------------------------------------- events

static bool is_starting(enum watch_state state) {
    return state == WATCH_READING || state == WATCH_LOCATING;
}

static void set_state(struct engine_watch *watch, enum watch_state state) {
    watch->watches->requests->starting_watches += is_starting(state) - is_starting(watch->state);
    watch->state = (uint8_t)state;
}

// The watch has no request any more. The next tick sends the next question.
static void engine_watch_ask_again(struct engine_watch *watch) {
    watch->request = NULL;
    timer_wake_at(&watch->watches->timers, &watch->timer, watch->watches->requests->now_ns);
}

void watch_ask_next(struct engine_watch *watch) {
    if (watch->request) request_cancel(watch->watches->requests, watch->request);
    engine_watch_ask_again(watch);
}

static void ask_next_node(struct engine_watches *watches, struct engine_watch *watch) {
    uint32_t tries =
        watches->requests->endpoint_count; // if all nodes are silent, each is asked once
    do {
        watch->endpoint = route_after(watches->requests, watch->endpoint);
    } while (watches->requests->endpoints[watch->endpoint].silent >= ROUTE_SILENT && tries-- > 0);
}

static void engine_watch_free_watch(struct engine_watch *watch) {
    watch->watches->requests->open_watches--;
    feed_set_busy(watch, false);
    set_state(watch, WATCH_FREE);
    timer_stop(&watch->watches->timers, &watch->timer);
}

static void end_watch(struct engine_watch *watch, enum wire_status_code status) {
    engine_watch_end_fn on_end = watch->on_end;
    void *context = watch->context;
    engine_watch_free_watch(watch);
    if (on_end) on_end(context, status, watch->oldest);
}

static void move_watch_to(struct engine_watch *watch, uint64_t revision, uint64_t number) {
    if (watch_has_reached(watch, revision, number)) return;
    watch->revision = revision;
    watch->number = number;
}

// False: a callback has closed the watch.
static bool report_events(struct engine_watches *watches, struct engine_watch *watch,
                          const struct engine_result *answer) {
    uint64_t id = watch->id;
    uint32_t at = 0;
    for (const struct wire_happened *event; (event = answer_next_event(answer, &at)) != NULL;) {
        bool repeated = watch_has_reached(watch, event->revision, event->number + 1ull);
        requests_count(watches->requests,
                       repeated ? ENGINE_COUNT_WATCH_REPEATED : ENGINE_COUNT_WATCH_EVENTS);
        if (repeated) continue;
        move_watch_to(watch, event->revision, event->number + 1ull);
        watch->on_event(watch->context, event);
        if (watch->state == WATCH_FREE || watch->id != id) return false;
    }
    return true;
}

// A node no longer has the next event. Another one may have it, because each keeps its own history.
static void on_compacted(struct engine_watches *watches, struct engine_watch *watch,
                         uint64_t oldest) {
    if (oldest != 0 && (watch->oldest == 0 || oldest < watch->oldest)) watch->oldest = oldest;
    if (++watch->compacted >= watches->requests->endpoint_count) {
        end_watch(watch, WIRE_COMPACTED);
        return;
    }
    ask_next_node(watches, watch);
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
    struct engine_watches *watches = watch->watches;
    watch->unanswered = false;
    watch->served = true;
    bool last = watch->request == NULL, empty = answer->value_length == 0;
    // A node that is empty or cut off answers too, but it can't take the watch past the gap.
    if (last && watch->compacted && empty && answer->revision <= watch->revision) {
        on_compacted(watches, watch, 0);
        return;
    }
    watch->compacted = 0;
    if (watches->requests->trouble == TROUBLE_BUSY && !requests_need_leader(watches->requests))
        watches->requests->trouble = TROUBLE_NONE;
    if (!report_events(watches, watch, answer)) return;
    move_watch_to(watch, answer->revision, answer->next_event);
    if (last && !(watch_mirrors(watch) && mirror_choose_node(watch, frame)) && empty)
        ask_next_node(watches, watch);
    if (last && answer->index + 1 < watch->revision) set_state(watch, WATCH_CHECKING);
    // In the Byzantine mode, any frame may turn out to be the last.
    if (watch->on_progress &&
        (last || frame->flags & WIRE_FEED_NEWEST || requests_agree(watches->requests)))
        report_progress(watch, answer, frame);
}

// The status that decides what the watch does next.
static enum wire_status_code verdict_of(const struct engine_watch *watch,
                                        enum wire_status_code status) {
    // Each question counts against the quota anew, and a newer watch may have taken its place.
    return status == WIRE_FULL && watch->served ? WIRE_BUSY : status;
}

// For all ends of a question, except the last frame of a FEED.
static void engine_watch_on_answer(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    struct engine_watches *watches = watch->watches;
    engine_watch_ask_again(watch);
    watch->unanswered = answer->status == ENGINE_TIMEOUT;
    if (watch->unanswered) feed_note_timeout(watch);
    switch (verdict_of(watch, answer->status)) {
    case WIRE_COMPACTED:
        on_compacted(watches, watch, answer->revision);
        return;
    case ENGINE_CLOSED: // watch_end_all() reports it
        return;
    case ENGINE_TIMEOUT:
    case WIRE_BUSY:
    case WIRE_NOT_LEADER:
        if (answer->status != ENGINE_TIMEOUT) {
            uint64_t pause_ns = watch_mirrors(watch) ? RETRY_NS_MIN : REFUSED_PAUSE_NS;
            watch->ask_ns =
                watches->requests->now_ns + requests_jitter(watches->requests, pause_ns);
        } else if (watch_mirrors(watch)) {
            mirror_find_leader(watches);
        }
        if (watch->compacted) { // this node may have the event, but the search must end
            on_compacted(watches, watch, 0);
        } else {
            ask_next_node(watches, watch);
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

static void set_slack_from_round_trip(struct engine_watch *watch,
                                      const struct engine_result *answer) {
    uint64_t took_ns = watch->watches->requests->now_ns - answer->first_sent_ns;
    watch->slack_ns = max_u64(took_ns + took_ns / 2, RETRY_NS_MIN);
}

static void on_revision_read(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    engine_watch_ask_again(watch);
    // The result does not matter, only the revision at which it was true.
    if (lacks_revision(watch, answer)) return;
    watch->revision = answer->index + 1;
    set_slack_from_round_trip(watch, answer);
    set_state(watch, WATCH_LOCATING);
}

// The watch must also report what others change between the call that opens it and the arrival of
// its first question. So the node lists which revision was the newest at which time. The times are
// relative to the moment when it replies, and the engine counts them from the reply's arrival. So
// the watch starts early by the time that the reply took, and never late.
uint64_t watch_opened_ago_ns(const void *context) {
    const struct engine_watch *watch = context;
    uint64_t ago_ns = watch->watches->requests->now_ns - watch->opened_ns;
    return ago_ns + ago_ns / ENGINE_DRIFT_DIVISOR;
}

static bool reply_was_slow(const struct engine_watches *watches,
                           const struct engine_result *answer) {
    return watches->requests->measured &&
           watches->requests->now_ns - answer->first_sent_ns > 2 * watches->requests->shortest_ns;
}

// A node that has just started has no list yet.
static bool is_no_answer(const struct engine_result *answer) {
    return answer->status == ENGINE_TIMEOUT || answer->status == WIRE_BUSY ||
           answer->status == WIRE_NOT_LEADER ||
           (answer->status == WIRE_OK && answer->value_length == 0);
}

// If no node remembers that time, the watch starts after the newest revision that the engine knew
// then, or else at the cluster's beginning. It ends with WIRE_COMPACTED if those events are gone.
static void take_moments(struct engine_watch *watch, const struct engine_result *answer) {
    uint64_t ago_ns = watch_opened_ago_ns(watch);
    uint64_t then = answer_revision_at(answer->value, answer->value_length, ago_ns);
    bool asked_too_little = then == 0 && watch->asked_ago_ns < ago_ns;
    set_slack_from_round_trip(watch, answer);
    if (asked_too_little) return;
    watch->known_revision = max_u64(watch->known_revision, then);
    if (reply_was_slow(watch->watches, answer) && ++watch->locate_attempts < LOCATE_ATTEMPTS_MAX)
        return; // ask again, for a more exact start
    watch->revision = min_u64(watch->revision, watch->known_revision + 1);
    set_state(watch, WATCH_RUNNING);
}

static void on_located(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    struct engine_requests *requests = watch->watches->requests;
    engine_watch_ask_again(watch);
    if (is_no_answer(answer)) { // perhaps another node leads now
        if (answer->status != ENGINE_TIMEOUT)
            watch->ask_ns = requests->now_ns + requests_jitter(requests, RETRY_NS_MIN);
        set_state(watch, WATCH_READING);
    } else if (answer->status == WIRE_OK) {
        take_moments(watch, answer);
    } else { // the first question for events gets the same refusal, and knows what to do
        set_state(watch, WATCH_RUNNING);
    }
}

// Asks the leader, because it is the first to apply each entry.
static void locate_start(struct engine_watches *watches, struct engine_watch *watch) {
    watch->asked_ago_ns = watch_opened_ago_ns(watch) + watch->slack_ns;
    struct engine_call call = {
        .op = WIRE_OP_WATCH,
        .mode = (uint8_t)(watch->name.space | (watch->prefix ? WIRE_WATCH_PREFIX : 0)),
        .endpoint = requests_agree(watches->requests) ? ROUTE_MAX : watches->requests->leader,
        .name = watch->name.text,
        .name_length = watch->name.length,
        .ago_ns = watch->asked_ago_ns,
        .timeout_ns = RETRY_NS_FIRST + round_trip_timeout_ns(watches->requests) + watch->slack_ns,
    };
    watch->request = request_create(watches->requests, &call, false, on_located, watch);
}

// Any linearizable read returns the present revision. This one is the shortest.
struct engine_request *watch_read_revision(struct engine_watches *watches, engine_done_fn done,
                                           void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_TTL, .lease = 1};
    return request_create(watches->requests, &call, false, done, context);
}

static void on_position_checked(void *context, const struct engine_result *answer) {
    struct engine_watch *watch = context;
    engine_watch_ask_again(watch);
    if (lacks_revision(watch, answer)) return;
    set_state(watch, WATCH_RUNNING);
    if (answer->index + 1 >= watch->revision) return; // the other node was behind
    watch->oldest = answer->index + 1;
    end_watch(watch, WIRE_COMPACTED);
}

// ---------------------------------------------------------------- opening and closing

enum wire_status_code watch_open(struct engine_watches *watches,
                                 const struct engine_watch_options *options, uint64_t *id) {
    if (options->space >= WIRE_SPACES || options->name_length > WIRE_NAME_MAX ||
        !options->on_event || (options->name_length == 0 && !options->prefix) ||
        (options->mirrors && options->space != WIRE_SPACE_KEY)) {
        return WIRE_BAD_REQUEST;
    }
    struct engine_watch *watch = watches->slots;
    struct engine_watch *last = watches->slots + watches->requests->options.watches;
    while (watch < last && watch->state != WATCH_FREE) watch++;
    if (watch == last) {
        requests_count(watches->requests, ENGINE_COUNT_LIMIT);
        return ENGINE_LIMIT;
    }
    memset(watch, 0, offsetof(struct engine_watch, name));
    name_set(&watch->name, options->space, options->name, options->name_length);
    watch->watches = watches;
    watches->requests->open_watches++;
    set_state(watch, options->from ? WATCH_RUNNING : WATCH_READING);
    watch->prefix = options->prefix;
    watch->endpoint =
        (uint32_t)(requests_random(watches->requests) % watches->requests->endpoint_count);
    watch->id = ++watches->requests->order;
    watch->revision = options->from;
    watch->opened_ns = watches->requests->now_ns;
    watch->known_revision = watches->requests->newest;
    watch->on_event = options->on_event;
    watch->on_end = options->on_end;
    watch->on_progress = options->on_progress;
    watch->is_paused = options->is_paused;
    watch->context = options->context;
    watch->feed.flags = (options->mirrors ? WIRE_FEED_MIRROR | WIRE_FEED_PARTS : 0) |
                        (options->parts ? WIRE_FEED_PARTS : 0);
    watch->feed.window = FEED_FRAMES_FIRST;
    watch->mirror.hurries = true;
    engine_watch_ask_again(watch);
    *id = watch->id;
    return WIRE_OK;
}

bool watch_close(struct engine_watches *watches, uint64_t id) {
    for (uint32_t i = 0; i < watches->requests->options.watches; i++) {
        struct engine_watch *watch = &watches->slots[i];
        if (watch->state == WATCH_FREE || watch->id != id) continue;
        if (watch->request) request_cancel(watches->requests, watch->request);
        engine_watch_free_watch(watch);
        return true;
    }
    return false;
}

void watch_end_all(struct engine_watches *watches, enum wire_status_code status) {
    for (uint32_t i = 0; i < watches->requests->options.watches; i++) {
        struct engine_watch *watch = &watches->slots[i];
        if (watch->state == WATCH_FREE) continue;
        if (watch->request) request_cancel(watches->requests, watch->request);
        end_watch(watch, status);
    }
}

void watch_ask_again(struct engine_watches *watches) {
    for (uint32_t i = 0; i < watches->requests->options.watches; i++) {
        struct engine_watch *watch = &watches->slots[i];
        if (watch->state != WATCH_FREE && watch->request) watch_ask_next(watch);
    }
}

// ---------------------------------------------------------------- time

// More of the next nodes may be dead, and each would cost the whole wait. If all are known to be
// silent, there is no hurry.
static bool is_searching(const struct engine_watches *watches, const struct engine_watch *watch) {
    return (watch->unanswered || watch->compacted) &&
           watches->requests->endpoints[watch->endpoint].silent < ROUTE_SILENT;
}

static void ask_for_events(struct engine_watches *watches, struct engine_watch *watch) {
    struct watch_question question = {
        .name = &watch->name,
        .prefix = watch->prefix,
        .endpoint = watch->endpoint,
        .revision = watch->revision,
        .number = watch->number,
        .wait_ms = is_searching(watches, watch) ? SEARCH_WAIT_MS : WATCH_WAIT_MS,
    };
    feed_prepare(watch, &question);
    watch->request = watch_ask(watches->requests, &question, engine_watch_on_answer, watch);
    watch->feed.until_ns = watch->request->deadline_ns;
}

void watch_tick(struct engine_watches *watches, struct timer *timer) {
    struct engine_watch *watch = OBJECT_OF(timer, engine_watch, timer);
    if (!timer_is_due(&watches->timers, timer, watch->ask_ns, watches->requests->now_ns)) return;
    if (watch->state == WATCH_RUNNING && watch->is_paused && watch->is_paused(watch->context)) {
        requests_count(watches->requests, ENGINE_COUNT_WATCH_PAUSES);
        timer_wake_at(&watches->timers, timer, watches->requests->now_ns + PAUSED_NS);
        return;
    }
    if (watch->state == WATCH_READING)
        watch->request = watch_read_revision(watches, on_revision_read, watch);
    if (watch->state == WATCH_LOCATING) locate_start(watches, watch);
    if (watch->state == WATCH_CHECKING)
        watch->request = watch_read_revision(watches, on_position_checked, watch);
    if (watch->state == WATCH_RUNNING) ask_for_events(watches, watch);
}

const char *watch_check_all(const struct engine_watches *watches) {
    const struct engine_requests *requests = watches->requests;
    uint32_t open = 0, starting = 0;
    for (uint32_t i = 0; i < requests->options.watches; i++) {
        const struct engine_watch *watch = &watches->slots[i];
        if (watch->state == WATCH_FREE) continue;
        if (!watch->request && !watch->timer.position) return "a watch never asks again";
        open++;
        starting += is_starting(watch->state);
    }
    bool counts_agree = open == requests->open_watches && starting == requests->starting_watches;
    return counts_agree ? NULL : "watches are miscounted";
}
