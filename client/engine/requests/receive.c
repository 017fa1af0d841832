// Datagrams from the network. The engine accepts a frame only if it is valid, comes from a known
// endpoint, and has the right cluster and group. It accepts a message only if an open request or a
// claim expects it.
#include "private.h"

// Does this frame answer an open status request? While the engine does not know the cluster's id,
// it learns it only from such a frame.
static bool frame_answers_status(const struct engine_requests *requests, const void *bytes,
                                 uint32_t from) {
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
        if (head->type != WIRE_REPLY) continue;
        const struct wire_reply *reply = (const struct wire_reply *)(const void *)head;
        if (reply->op != WIRE_OP_STATUS ||
            (reply->status != WIRE_OK && reply->status != WIRE_UNAUTHENTICATED))
            continue;
        CLIST_EACH(engine_request, request, request_bucket(requests, 0, reply->sequence),
                   by_sequence) {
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

static void drop_frame(struct engine_requests *requests, enum engine_counter counter,
                       enum engine_trouble trouble) {
    requests_count(requests, counter);
    requests->trouble = trouble;
}

static bool learn_from_frame(struct engine_requests *requests, const struct wire_frame *frame) {
    uint64_t expected = requests->options.cluster;
    if (expected != 0 && frame->cluster != expected) {
        drop_frame(requests, ENGINE_COUNT_DROP_CLUSTER, TROUBLE_CLUSTER);
        return false;
    }
    if (route_set_cluster(requests, frame->cluster, wire_group_count(frame->group))) return true;
    drop_frame(requests, ENGINE_COUNT_DROP_GROUP, TROUBLE_GROUP);
    return false;
}

static bool frame_is_ours(struct engine_requests *requests, uint32_t from, const void *bytes) {
    const struct wire_frame *frame = bytes;
    if (requests->cluster == 0 && frame->cluster != 0 &&
        frame_answers_status(requests, bytes, from))
        return learn_from_frame(requests, frame);
    if (frame->cluster != requests->cluster || requests->cluster == 0) {
        drop_frame(requests, ENGINE_COUNT_DROP_CLUSTER,
                   requests->cluster == 0 && frame_says_busy(bytes) ? TROUBLE_BUSY
                                                                    : TROUBLE_CLUSTER);
        if (requests->cluster != 0 && !requests_agree(requests) &&
            frame_answers_status(requests, bytes, from))
            seek_foreign(requests, from);
        return false;
    }
    requests->foreign = 0;
    if (frame->group == requests->group) return true;
    requests_count(requests, ENGINE_COUNT_DROP_GROUP);
    return false;
}

static void take_message(struct engine_requests *requests, uint32_t endpoint,
                         const struct wire_head *head, uint32_t length) {
    const void *message = head;
    if (head->type == WIRE_REPLY) {
        request_reply(requests, endpoint, message);
    } else if (head->type == WIRE_EVENT) {
        const struct wire_event *event = message;
        requests_count(requests, ENGINE_COUNT_EVENTS);
        if (event->id != 0) subscription_note_event(requests, endpoint, event->id);
        route_silence_is_over(requests); // it may end a wait whose poll is unanswered
        if (!requests->hooks->event(requests, event))
            requests_count(requests, ENGINE_COUNT_EVENTS_STALE);
    } else if (head->type == WIRE_PROBE) {
        path_note_answer(&requests->endpoints[endpoint].path, length);
    } else {
        requests_count(requests, ENGINE_COUNT_DROP_TYPE);
    }
}

OUT_OF_LINE static void take_vote(struct engine_requests *requests, uint32_t endpoint,
                                  const struct wire_head *head, uint32_t length) {
    if (head->type == WIRE_REPLY || head->type == WIRE_EVENT)
        head = agree_take(requests, &endpoint, head);
    if (head) take_message(requests, endpoint, head, length);
}

OUT_OF_LINE FLATTENED static void take_messages(struct engine_requests *requests, uint32_t endpoint,
                                                const void *bytes, uint32_t length) {
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
        if (requests_agree(requests))
            take_vote(requests, endpoint, head, length);
        else
            take_message(requests, endpoint, head, length);
    }
}

static bool frame_is_valid(struct engine_requests *requests, const void *bytes, uint32_t length,
                           bool opened) {
    if (wire_check_as(bytes, length, opened) == WIRE_VALID) return true;
    requests_count(requests, ENGINE_COUNT_DROP_FRAME);
    return false;
}

void receive_datagram(struct engine_requests *requests, const struct engine_datagram *datagram) {
    const void *bytes = datagram->bytes;
    uint32_t length = datagram->length;
    uint64_t from = datagram->endpoint;
    requests_count(requests, ENGINE_COUNT_DATAGRAMS_RECEIVED);
    uint32_t endpoint = route_find(requests, from);
    if (endpoint == ROUTE_MAX) {
        requests_count(requests, ENGINE_COUNT_DROP_SOURCE);
        return;
    }
    if (datagram->opened && length == 0) {
        route_heard(requests, endpoint);
        // The leader would send notices to the old channel until the next renewal.
        if (endpoint == requests->leader && datagram->leader == 0)
            subscription_renew(requests, endpoint);
        retry_after_reset(requests, endpoint, datagram->leader);
        return;
    }
    if (!frame_is_valid(requests, bytes, length, datagram->opened)) return;
    if (((const struct wire_head *)((const struct wire_frame *)bytes + 1))->type == WIRE_HALF) {
        bytes = paths_join(requests, from, bytes, &length);
        if (!bytes || !frame_is_valid(requests, bytes, length, false)) return;
    }
    requests_wake_at(requests, requests->now_ns); // the messages may set any timer
    if (!frame_is_ours(requests, endpoint, bytes)) return;
    route_heard(requests, endpoint);
    requests->frame_is_outdated = datagram->opened && datagram->outdated;
    requests->frame_source = ((const struct wire_frame *)datagram->bytes)->source;
    requests->frame_measures_ns = NEVER;
    take_messages(requests, endpoint, bytes, length);
    if (requests->now_ns >= requests->members.ask_ns && !requests_agree(requests))
        members_ask(requests, endpoint);
}
