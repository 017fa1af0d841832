// See recorder.h. It runs for each packet, so it only copies, and finds operations by sequence.
#include "recorder.h"

#include <string.h>

#include "engine.h"
#include "operations.h"
#include "wire.h"

void recorder_begin(struct recorder *recorder, uint8_t client) {
    memset(&recorder->clients[client], 0, sizeof recorder->clients[client]);
}

// The table for the changes of this session. A new session replaces the oldest one.
static uint32_t *changes_of(struct recorder *recorder, uint8_t client, uint64_t session) {
    uint64_t *sessions = recorder->clients[client].sessions;
    uint32_t oldest = 0;
    for (uint32_t i = 0; i < RECORDER_SESSIONS; i++) {
        if (sessions[i] == session) return recorder->clients[client].changes[i];
        if (sessions[i] < sessions[oldest]) oldest = i;
    }
    sessions[oldest] = session;
    return recorder->clients[client].changes[oldest];
}

static uint32_t *place_of(struct recorder *recorder, uint8_t client, uint16_t op, uint64_t session,
                          uint64_t sequence) {
    bool change = wire_op_is_logged(op) && op != WIRE_OP_SESSION_OPEN;
    uint32_t *table =
        change ? changes_of(recorder, client, session) : recorder->clients[client].reads;
    return &table[sequence % RECORDER_OPEN];
}

static struct history_operation *find_operation(struct recorder *recorder, uint8_t client,
                                                uint16_t op, uint64_t session, uint64_t sequence) {
    uint32_t at = *place_of(recorder, client, op, session, sequence);
    if (at == 0) return NULL;
    struct history_operation *o = &recorder->history->operations[at - 1];
    bool same = o->asked.sequence == sequence && o->asked.op == op;
    // A session has no number yet while it is opened.
    return same && (o->asked.session == session || op == WIRE_OP_SESSION_OPEN) ? o : NULL;
}

// The request of a watch names the position after everything that was reported before.
static void note_question(struct history *history, uint8_t client,
                          const struct wire_request *request) {
    bool prefix = (request->mode & WIRE_WATCH_PREFIX) != 0;
    uint8_t space = request->mode & (WIRE_WATCH_PREFIX - 1);
    // The engine also watches single locks itself, when it waits for several of them.
    if (space == WIRE_SPACE_LOCK && !prefix) return;
    uint16_t name = history_name(history, space, request + 1, request->name_length);
    for (uint32_t i = history->watch_count; i-- > 0;) {
        struct history_watch *watch = &history->watches[i];
        if (watch->client != client || watch->name != name || watch->prefix != prefix) continue;
        if (watch->from == 0) watch->from = request->token;
        if (request->token > watch->next) watch->next = request->token;
        return;
    }
}

static void record_request(struct recorder *recorder, uint8_t client, uint64_t now_ns,
                           const struct wire_request *request) {
    struct history *history = recorder->history;
    const struct recorder_observer *observer = &recorder->observer;
    if (observer->context != NULL) observer->sent(observer->context, client, request);
    if (wire_op_is_local(request->op)) return;
    if (request->op == WIRE_OP_LIST || request->op == WIRE_OP_READ_LIST) return; // see sim_told.c
    if (request->op == WIRE_OP_PLACES) return; // the model does not know where a page ends
    if (recorder->clients[client].changes_only && !wire_op_is_logged(request->op)) return;
    if (wire_op_watches(request->op)) {
        note_question(history, client, request);
        return;
    }
    if (find_operation(recorder, client, request->op, request->session, request->sequence))
        return; // a retry
    struct history_operation *o = history_add_operation(history);
    if (o == NULL) return;
    o->invoked_ns = now_ns;
    o->client = client;
    history_take_request(history, &o->asked, request);
    *place_of(recorder, client, request->op, request->session, request->sequence) =
        history->operation_count;
}

// Returns the frame, or the whole one if this is its last half. NULL: the other half is missing.
static const void *whole_frame(struct path_half halves[RECORDER_HALVES], const void *frame,
                               void *room) {
    uint32_t offset = 0;
    const struct wire_head *head = wire_next(frame, &offset);
    if (head == NULL || head->type != WIRE_HALF) return frame;
    memcpy(room, frame, ((const struct wire_frame *)frame)->length);
    uint32_t length = path_join(halves, RECORDER_HALVES, 1, room);
    return length != 0 && wire_check(room, length) == WIRE_VALID ? room : NULL;
}

void recorder_sent(struct recorder *recorder, uint8_t client, uint64_t now_ns, const void *frame) {
    _Alignas(8) uint8_t room[WIRE_FRAME_MAX];
    uint32_t offset = 0;
    frame = whole_frame(recorder->clients[client].halves_sent, frame, room);
    if (frame == NULL) return;
    for (const struct wire_head *head; (head = wire_next(frame, &offset)) != NULL;)
        if (head->type == WIRE_REQUEST)
            record_request(recorder, client, now_ns, (const struct wire_request *)head);
}

// The answer to a revocation has the name's limit, which the model does not know.
static uint64_t amount_of(const struct wire_reply *reply) {
    return reply->op == WIRE_OP_ACCESS_CHANGE ? 0 : reply->amount;
}

static void take_answer(struct history *history, struct history_operation *o, uint64_t now_ns,
                        const struct wire_reply *reply) {
    if (wire_op_reads_parts(reply->op) && reply->status == WIRE_OK && reply->proof != 0)
        o->asked.count = (uint16_t)reply->part; // the first frame that has arrived
    o->returned_ns = now_ns;
    o->status = reply->status;
    o->token = reply->token;
    o->amount = amount_of(reply);
    o->index = reply->index;
    o->list = (struct history_list){0};
    history_take_answer(history, o, wire_reply_value(reply), reply->value_length);
}

// A client that waits or leads may get a notice later.
static void expect_event(struct recorder *recorder, const struct history_operation *o) {
    bool campaign = o->asked.op == WIRE_OP_CAMPAIGN;
    if (!campaign && o->asked.op != WIRE_OP_LOCK_ACQUIRE && o->asked.op != WIRE_OP_CONVERT_UP)
        return;
    if (o->status != WIRE_OK && o->status != WIRE_QUEUED) return;
    uint32_t at = o->token % RECORDER_OPEN;
    recorder->clients[o->client].claims[at].claim = o->token;
    recorder->clients[o->client].claims[at].name = o->asked.name;
    recorder->clients[o->client].claims[at].space = campaign ? WIRE_SPACE_ELECTION : 0;
}

static void record_reply(struct recorder *recorder, uint8_t client, uint64_t now_ns,
                         const struct wire_reply *reply) {
    struct history *history = recorder->history;
    const struct recorder_observer *observer = &recorder->observer;
    if (observer->context != NULL) observer->received(observer->context, client, reply);
    if (reply_is_refusal(reply)) return;
    if (reply->status == WIRE_DENIED &&
        (denial_is_of_client(reply->detail) || !wire_op_is_logged(reply->op)))
        return;
    struct history_operation *o =
        find_operation(recorder, client, reply->op, reply->session, reply->sequence);
    if (o == NULL) return;
    // WIRE_STALE_SEQUENCE can answer an old copy of a request that already has its real answer.
    // Then it says nothing new.
    bool stale = reply->status == WIRE_STALE_SEQUENCE;
    if (o->returned_ns == 0 || (o->status == WIRE_STALE_SEQUENCE && !stale)) {
        take_answer(history, o, now_ns, reply);
    } else if (stale) {
        return;
    } else if (wire_op_is_logged(o->asked.op) &&
               (o->status != reply->status || o->token != reply->token ||
                o->amount != amount_of(reply))) {
        // A second, different answer to the same request: the checkers decide whether that is
        // allowed.
        struct history_operation *again = history_add_operation(history);
        if (again == NULL) return;
        *again = *o;
        again->invoked_ns = now_ns;
        take_answer(history, again, now_ns, reply);
    }
    expect_event(recorder, o);
}

static void record_notice(struct recorder *recorder, uint8_t client, uint64_t now_ns,
                          const struct wire_event *event) {
    if (event->status == WIRE_WANTED) return; // the leader also sends it between entries
    uint32_t at = event->claim % RECORDER_OPEN;
    struct history_operation *o = history_add_operation(recorder->history);
    if (o == NULL) return;
    o->invoked_ns = o->returned_ns = now_ns;
    o->client = client;
    o->asked.op = HISTORY_OP_EVENT;
    o->asked.session = event->session;
    o->asked.lease = event->lease;
    o->asked.token = event->claim;
    o->status = event->status;
    o->token = event->token;
    o->index = event->index;
    if (recorder->clients[client].claims[at].claim != event->claim) return;
    o->asked.name = recorder->clients[client].claims[at].name;
    o->asked.mode = recorder->clients[client].claims[at].space;
}

static void record_message(struct recorder *recorder, uint8_t client, uint64_t now_ns,
                           const struct wire_head *head) {
    const void *message = head;
    if (head->type == WIRE_REPLY) record_reply(recorder, client, now_ns, message);
    if (head->type == WIRE_EVENT) record_notice(recorder, client, now_ns, message);
}

void recorder_agreed(struct recorder *recorder, uint64_t now_ns, const struct wire_head *head) {
    if (recorder->receiver != 0) record_message(recorder, recorder->receiver, now_ns, head);
}

void recorder_received(struct recorder *recorder, uint8_t client, uint64_t now_ns,
                       const void *bytes, uint32_t length) {
    _Alignas(8) uint8_t room[WIRE_FRAME_MAX];
    recorder->receiver = client;
    if (recorder->agrees || wire_check(bytes, length) != WIRE_VALID) return;
    bytes = whole_frame(recorder->clients[client].halves_received, bytes, room);
    if (bytes == NULL) return;
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;)
        record_message(recorder, client, now_ns, head);
}

// ---------------------------------------------------------------- watches

uint32_t recorder_watch(struct recorder *recorder, uint8_t client, uint64_t now_ns,
                        const struct engine_watch_options *look) {
    struct history *history = recorder->history;
    struct history_watch *watch = history_add_watch(history);
    if (watch == NULL) return RECORDER_NONE;
    watch->client = client;
    watch->opened_ns = now_ns;
    watch->prefix = look->prefix;
    watch->from = look->from;
    watch->now = look->from == 0;
    watch->name = history_name(history, look->space, look->name, look->name_length);
    return history->watch_count - 1;
}

void recorder_told(struct recorder *recorder, uint32_t watch, uint64_t now_ns,
                   const struct wire_happened *happened) {
    struct history *history = recorder->history;
    struct history_told *told = history_add_told(history);
    struct history_list one = {0};
    struct history_part *part = history_add_part(history, &one);
    if (told == NULL || part == NULL) return;
    *told = (struct history_told){now_ns, watch, one.first};
    history_take_happened(history, part, happened);
    if (happened->revision > history->watches[watch].next)
        history->watches[watch].next = happened->revision;
}

void recorder_complete(struct recorder *recorder, uint32_t watch, uint64_t revision) {
    struct history_watch *seen = &recorder->history->watches[watch];
    seen->next = max_u64(seen->next, revision + 1);
}

void recorder_compacted(struct recorder *recorder, uint32_t watch, uint64_t revision) {
    recorder->history->watches[watch].compacted = revision;
}
