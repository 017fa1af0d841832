// Datagrams from the network. The engine accepts a frame only if it is valid, comes from a known
// endpoint, and has the right cluster and group. It accepts a message only if an open request or a
// claim expects it.
#include "engine_internal.h"

// Does this frame answer an open status request? While the engine does not know the cluster's id,
// it learns it only from such a frame.
static bool frame_answers_status(const struct engine *engine, const void *bytes, uint32_t from) {
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
        if (head->type != WIRE_REPLY) continue;
        const struct wire_reply *reply = (const struct wire_reply *)(const void *)head;
        if (reply->op != WIRE_OP_STATUS ||
            (reply->status != WIRE_OK && reply->status != WIRE_UNAUTHENTICATED))
            continue;
        EACH(engine_request, request, request_bucket(engine, 0, reply->sequence), by_sequence) {
            if (request->wire.op == WIRE_OP_STATUS && request->wire.sequence == reply->sequence &&
                request->target == from) {
                return true;
            }
        }
    }
    return false;
}

static bool frame_says_busy(const void *bytes) {
    uint32_t offset = 0;
    const struct wire_head *head = wire_next(bytes, &offset);
    return head != NULL && head->type == WIRE_REPLY &&
           ((const struct wire_reply *)(const void *)head)->status == WIRE_BUSY;
}

static void drop_frame(struct engine *engine, enum engine_counter counter,
                       enum engine_trouble trouble) {
    engine_count(engine, counter);
    engine->trouble = trouble;
}

static bool learn_from_frame(struct engine *engine, const struct wire_frame *frame) {
    uint64_t expected = engine->options.cluster;
    if (expected != 0 && frame->cluster != expected) {
        drop_frame(engine, ENGINE_COUNT_DROP_CLUSTER, TROUBLE_CLUSTER);
        return false;
    }
    if (route_set_cluster(engine, frame->cluster, wire_group_count(frame->group))) return true;
    drop_frame(engine, ENGINE_COUNT_DROP_GROUP, TROUBLE_GROUP);
    return false;
}

static bool frame_is_ours(struct engine *engine, uint32_t from, const void *bytes) {
    const struct wire_frame *frame = bytes;
    if (engine->cluster == 0 && frame->cluster != 0 && frame_answers_status(engine, bytes, from))
        return learn_from_frame(engine, frame);
    if (frame->cluster != engine->cluster || engine->cluster == 0) {
        drop_frame(engine, ENGINE_COUNT_DROP_CLUSTER,
                   engine->cluster == 0 && frame_says_busy(bytes) ? TROUBLE_BUSY : TROUBLE_CLUSTER);
        if (engine->cluster != 0 && !engine_agrees(engine) &&
            frame_answers_status(engine, bytes, from))
            seek_foreign(engine, from);
        return false;
    }
    engine->foreign = 0;
    if (frame->group == engine->group) return true;
    engine_count(engine, ENGINE_COUNT_DROP_GROUP);
    return false;
}

static bool take_event(struct engine *engine, const struct wire_event *event) {
    if (event->status == WIRE_WANTED) return wanted_event(engine, event);
    return claim_event(engine, event) || grant_event(engine, event);
}

static void take_message(struct engine *engine, uint32_t endpoint, const struct wire_head *head,
                         uint32_t length) {
    if (engine_agrees(engine) && (head->type == WIRE_REPLY || head->type == WIRE_EVENT) &&
        (head = agree_take(engine, &endpoint, head)) == NULL)
        return;
    const void *message = head;
    if (head->type == WIRE_REPLY) {
        request_reply(engine, endpoint, message);
    } else if (head->type == WIRE_EVENT) {
        engine_count(engine, ENGINE_COUNT_EVENTS);
        if (!take_event(engine, message)) engine_count(engine, ENGINE_COUNT_EVENTS_STALE);
    } else if (head->type == WIRE_PROBE) {
        path_note_answer(&engine->endpoints[endpoint].path, length);
    } else {
        engine_count(engine, ENGINE_COUNT_DROP_TYPE);
    }
}

static bool frame_is_valid(struct engine *engine, const void *bytes, uint32_t length, bool opened) {
    if (wire_check_as(bytes, length, opened) == WIRE_VALID) return true;
    engine_count(engine, ENGINE_COUNT_DROP_FRAME);
    return false;
}

void engine_take(struct engine *engine, uint64_t now_ns, const struct engine_datagram *datagram) {
    const void *bytes = datagram->bytes;
    uint32_t length = datagram->length;
    uint64_t from = datagram->endpoint;
    engine_tick(engine, now_ns);
    engine_count(engine, ENGINE_COUNT_DATAGRAMS_RECEIVED);
    uint32_t endpoint = route_find(engine, from);
    if (endpoint == ROUTE_MAX) {
        engine_count(engine, ENGINE_COUNT_DROP_SOURCE);
        return;
    }
    if (datagram->opened && length == 0) {
        route_heard(engine, endpoint);
        retry_after_reset(engine, endpoint, datagram->leader);
        return;
    }
    if (!frame_is_valid(engine, bytes, length, datagram->opened)) return;
    if (((const struct wire_head *)((const struct wire_frame *)bytes + 1))->type == WIRE_HALF) {
        bytes = paths_join(engine, from, bytes, &length);
        if (!bytes || !frame_is_valid(engine, bytes, length, false)) return;
    }
    engine_wake_at(engine, engine->now_ns); // the messages may set any timer
    if (!frame_is_ours(engine, endpoint, bytes)) return;
    route_heard(engine, endpoint);
    engine->frame_is_outdated = datagram->opened && datagram->outdated;
    engine->frame_source = ((const struct wire_frame *)datagram->bytes)->source;
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
        take_message(engine, endpoint, head, length);
    }
    if (engine->now_ns >= engine->members.ask_ns && !engine_agrees(engine))
        members_ask(engine, endpoint);
}
