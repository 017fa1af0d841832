// The watches of the fake cluster. Each node answers them from what it has heard of.
#include <assert.h>
#include <string.h>

#include "fake_cluster.h"
#include "wire.h"

#define MOMENTS 60u
#define PROOF   0x700fu

static bool is_asked_for(const struct fake_watcher *watcher, const struct wire_happened *event) {
    const struct wire_request *request = &watcher->request;
    bool prefix = (request->mode & WIRE_WATCH_PREFIX) != 0;
    if (event->space != (request->mode & ~WIRE_WATCH_PREFIX)) return false;
    if (prefix ? event->name_length < request->name_length
               : event->name_length != request->name_length) {
        return false;
    }
    return memcmp(event + 1, watcher->name, request->name_length) == 0;
}

static uint64_t revision_of(const struct fake_cluster *fake, uint32_t node) {
    return fake->frozen[node] ? fake->frozen[node] : fake_revision(fake);
}

// Adds events to the reply's value, and sets its place. True: these were all that the node knows.
static bool add_events(const struct fake_cluster *fake, const struct fake_watcher *watcher,
                       struct wire_reply *reply, uint8_t value[WIRE_ANSWER_MAX]) {
    uint64_t offset = journal_seek(&fake->journal, watcher->place);
    for (const struct wire_happened *event;
         (event = journal_next(&fake->journal, &offset)) != NULL &&
         event->revision <= reply->index;) {
        uint32_t length = journal_event_bytes(event->name_length, event->value_length);
        if (!is_asked_for(watcher, event)) continue;
        if (reply->value_length + length + fake->spare[watcher->node] > WIRE_ANSWER_MAX)
            return false;
        memcpy(value + reply->value_length, event, length);
        reply->value_length = (uint16_t)(reply->value_length + length);
        reply->revision = event->revision;
        reply->next_event = event->number + 1;
    }
    if (reply->revision <= reply->index) {
        reply->revision = reply->index + 1;
        reply->next_event = 0;
    }
    return true;
}

static struct wire_feed describe_frame(const struct fake_cluster *fake,
                                       const struct fake_watcher *watcher, bool newest, bool last) {
    struct machine_changes changes = machine_changes(fake->machine);
    return (struct wire_feed){.from_revision = watcher->place.revision,
                              .from_number = (uint32_t)watcher->place.number,
                              .flags = (watcher->frames_sent == 0 ? WIRE_FEED_FIRST : 0) |
                                       (last ? WIRE_FEED_LAST : 0) |
                                       (newest ? WIRE_FEED_NEWEST : 0) |
                                       (watcher->node == fake->leader ? WIRE_FEED_LEADS : 0),
                              .changed = newest ? changes.changed : 0,
                              .access = changes.access,
                              .time_ns = fake->now_ns,
                              .proof = PROOF + watcher->node};
}

// Sends a reply with events that the node knows, or, once the wait is over, with none. False: there is none now.
static bool send_frame(struct fake_cluster *fake, struct fake_watcher *watcher) {
    const struct wire_request *request = &watcher->request;
    const uint16_t head = request->op == WIRE_OP_FEED ? sizeof(struct wire_feed) : 0;
    struct wire_reply reply = {.sequence = request->sequence,
                               .op = request->op,
                               .value_length = head,
                               .revision = watcher->place.revision,
                               .next_event = watcher->place.number,
                               .index = revision_of(fake, watcher->node)};
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    bool all = add_events(fake, watcher, &reply, value), due = watcher->until_ns <= fake->now_ns;
    bool advanced = watcher->mirrors && watcher->place.revision <= reply.index &&
                    watcher->place.revision <= machine_changes(fake->machine).touched;
    if (reply.value_length == head && !due && !advanced) return false;
    watcher->used =
        watcher->frames_sent + 1 < request->count && !(all && (due || !watcher->mirrors));
    const struct wire_feed frame =
        describe_frame(fake, watcher, all && reply.revision == reply.index + 1, !watcher->used);
    memcpy(value, &frame, head);
    watcher->place = (struct journal_place){reply.revision, reply.next_event};
    watcher->frames_sent++;
    if (fake->alter_frame) fake->alter_frame(watcher->node, &reply, value);
    if (fake->frames_to_loss == 0 || --fake->frames_to_loss > 0)
        fake_send(fake, watcher->node, watcher->from, WIRE_REPLY, &reply, sizeof reply, value,
                  reply.value_length);
    return true;
}

static void refuse(struct fake_cluster *fake, struct fake_watcher *watcher, uint16_t status) {
    const struct wire_reply reply = {.sequence = watcher->request.sequence,
                                     .op = watcher->request.op,
                                     .status = status,
                                     .revision = fake->oldest[watcher->node],
                                     .index = revision_of(fake, watcher->node)};
    fake_send(fake, watcher->node, watcher->from, WIRE_REPLY, &reply, sizeof reply, NULL, 0);
    watcher->used = false;
}

static void answer_watcher(struct fake_cluster *fake, struct fake_watcher *watcher) {
    if (watcher->place.revision < fake->oldest[watcher->node])
        refuse(fake, watcher, WIRE_COMPACTED);
    while (watcher->used && send_frame(fake, watcher)) continue;
}

static void tell_moments(struct fake_cluster *fake, uint32_t node, uint64_t from,
                         const struct wire_request *request) {
    struct wire_moment moments[MOMENTS];
    struct wire_reply reply = {.sequence = request->sequence,
                               .op = WIRE_OP_WATCH,
                               .token = fake_revision(fake) + 1,
                               .index = fake_revision(fake)};
    uint32_t count = watch_past_list(&fake->past, fake->now_ns, request->lease, moments, MOMENTS);
    reply.value_length = (uint16_t)(count * sizeof *moments);
    fake_send(fake, node, from, WIRE_REPLY, &reply, sizeof reply, moments, reply.value_length);
}

void fake_watch(struct fake_cluster *fake, uint32_t node, uint64_t from,
                const struct wire_request *request) {
    if (request->token == 0) {
        tell_moments(fake, node, from, request);
        return;
    }
    struct fake_watcher *watcher = fake->watchers;
    while (watcher < fake->watchers + FAKE_WATCHERS && watcher->used) watcher++;
    assert(watcher < fake->watchers + FAKE_WATCHERS);
    *watcher = (struct fake_watcher){
        .used = true,
        .node = node,
        .place = {request->revision, request->first_event},
        .from = from,
        .until_ns = fake->now_ns + request->amount * 1000000ull,
        .request = *request,
    };
    if (request->revision == 1) watcher->place.revision = machine_first_number(fake->machine) + 1;
    memcpy(watcher->name, wire_request_name(request), request->name_length);
    fake->questions[node]++;
    if (request->op == WIRE_OP_FEED) {
        struct wire_feed_question question = wire_feed_question_of(request);
        watcher->mirrors = (question.flags & WIRE_FEED_MIRROR) != 0;
        if (!fake->byzantine && question.proof != PROOF + node) watcher->request.count = 1;
        fake->frames_asked = request->count;
    }
    answer_watcher(fake, watcher);
}

void fake_answer_watchers(struct fake_cluster *fake) {
    for (uint32_t i = 0; i < FAKE_WATCHERS; i++) {
        struct fake_watcher *watcher = &fake->watchers[i];
        if (watcher->used) answer_watcher(fake, watcher);
    }
}
