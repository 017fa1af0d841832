// The Byzantine mode: agrees on an answer to a watch that has several frames (feed.h).
//
// The first frames are a ballot like any other answer. The question then stays open, and its
// position moves with each agreed frame. Nodes cut their frames at different events, and one may be
// far ahead. So their frames are kept, and each node votes with the part after the position.
//
// Each node has its own share of the room, so a faulty one can't push out the others' frames.
#include "private.h"

uint32_t agree_frames_max(const struct engine_requests *requests) {
    return WIRE_FEED_FRAMES_MAX / requests->options.voter_count;
}

static const struct wire_feed *frame_of(const struct wire_reply *reply) {
    bool is_frame = reply->status == WIRE_OK && reply->value_length >= sizeof(struct wire_feed);
    return is_frame ? (const void *)wire_reply_value(reply) : NULL;
}

static bool is_after(uint64_t revision, uint64_t number, const struct wire_request *question) {
    return revision != question->revision ? revision > question->revision
                                          : number > question->first_event;
}

static bool advances(const struct wire_reply *reply, const struct wire_request *question) {
    return frame_of(reply) != NULL && is_after(reply->revision, reply->next_event, question);
}

static bool is_still_open(const struct engine_request *request, uint64_t order) {
    return request != NULL && request->state == REQUEST_OPEN && request->order == order;
}

// ---------------------------------------------------------------- the kept frames

static bool frame_is_needed(const struct agreement *agreement, uint32_t slot) {
    const struct frame_owner *owner = &agreement->frame_owners[slot];
    return is_still_open(owner->request, owner->order) &&
           advances(&agreement->frames[slot].reply, &owner->request->wire);
}

static void keep_frame(struct engine_requests *requests, const struct engine_request *request,
                       uint32_t voter, const struct wire_reply *reply) {
    struct agreement *agreement = &requests->agreement;
    uint32_t share = agree_frames_max(requests);
    for (uint32_t slot = voter * share; slot < (voter + 1) * share; slot++) {
        if (frame_is_needed(agreement, slot)) continue;
        agreement->frame_owners[slot] = (struct frame_owner){request, request->order};
        memcpy(&agreement->frames[slot], reply, sizeof *reply + reply->value_length);
        return;
    }
    requests_count(requests, ENGINE_COUNT_FEED_GAPS);
}

// The voter's frame that goes on from the question's position, or NULL.
static const struct agreed *find_frame(const struct engine_requests *requests,
                                       const struct engine_request *request, uint32_t voter) {
    const struct agreement *agreement = &requests->agreement;
    uint32_t share = agree_frames_max(requests);
    for (uint32_t slot = voter * share; slot < (voter + 1) * share; slot++) {
        if (agreement->frame_owners[slot].request != request || !frame_is_needed(agreement, slot))
            continue;
        const struct wire_feed *frame = frame_of(&agreement->frames[slot].reply);
        if (frame->flags & WIRE_FEED_FIRST ||
            !is_after(frame->from_revision, frame->from_number, &request->wire))
            return &agreement->frames[slot];
    }
    return NULL;
}

// Copies the frame without the events before the question's position.
static void copy_rest(const struct agreed *frame, const struct wire_request *question,
                      struct wire_reply *reply, struct agree_value *value) {
    const struct engine_result answer = {.value = &frame->value,
                                         .value_length = frame->reply.value_length};
    uint32_t header = sizeof(struct wire_feed), rest = header;
    for (uint32_t at = header;; rest = min_u32(at, answer.value_length)) {
        const struct wire_happened *event = answer_next_event(&answer, &at);
        if (event == NULL || is_after(event->revision, event->number + 1ull, question)) break;
    }
    *reply = frame->reply;
    reply->value_length = (uint16_t)(header + answer.value_length - rest);
    memcpy(value->bytes, frame->value.bytes, header);
    memcpy(value->bytes + header, frame->value.bytes + rest, answer.value_length - rest);
}

// ---------------------------------------------------------------- agreed frames

// True: agreement.agreed has the next frame. request->replied says who has voted.
static bool agree_on_next_frame(struct engine_requests *requests, struct engine_request *request) {
    struct ballot ballot = ballot_of(requests, request);
    ballot.voters = 0;
    for (uint32_t voter = 0; voter < requests->options.voter_count; voter++) {
        const struct agreed *frame = find_frame(requests, request, voter);
        if (frame == NULL) continue;
        copy_rest(frame, &request->wire, &ballot.replies[voter], &ballot.values[voter]);
        ballot.voters |= 1u << voter;
    }
    request->replied = (uint16_t)ballot.voters;
    return agree_on_watch(&ballot, &request->wire, requests->agreement.agreed);
}

// False: a callback has ended the request.
static bool deliver_frame(struct engine_requests *requests, struct engine_request *request) {
    struct agreed *agreed = requests->agreement.agreed;
    struct wire_feed *frame = (void *)&agreed->value;
    uint64_t order = request->order;
    frame->flags &= ~(WIRE_FEED_LAST | (request->has_frame ? WIRE_FEED_FIRST : 0));
    request->has_frame = true;
    request->wire.revision = agreed->reply.revision;
    request->wire.first_event = agreed->reply.next_event;
    request_reply(requests, request->target, &agreed->reply);
    return is_still_open(request, order);
}

// A correct node's answer is used up, or the frames that may still come are of faulty nodes.
static bool is_over(const struct engine_request *request, uint32_t nodes) {
    return bft_count_voters(request->ended & ~request->replied) > bft_faults_of(nodes) ||
           bft_count_voters(request->ended) >= bft_quorum_of(nodes);
}

void agree_take_frame(struct engine_requests *requests, struct engine_request *request,
                      uint32_t voter, const struct wire_reply *reply) {
    const struct wire_feed *frame = frame_of(reply);
    if (advances(reply, &request->wire)) keep_frame(requests, request, voter, reply);
    if (frame == NULL || frame->flags & WIRE_FEED_LAST) request->ended |= 1u << voter;
    if (!request->has_frame) {
        const struct wire_reply *agreed = &requests->agreement.agreed->reply;
        if (frame != NULL && !(frame->flags & WIRE_FEED_FIRST)) return;
        if (!agree_take_reply(requests, request, voter, reply)) return;
        if (!advances(agreed, &request->wire)) { // a refusal, or there are no events
            request_reply(requests, request->target, agreed);
            return;
        }
        if (!deliver_frame(requests, request)) return;
    }
    while (agree_on_next_frame(requests, request))
        if (!deliver_frame(requests, request)) return;
    if (is_over(request, requests->options.voter_count))
        requests->hooks->feed_ended(request->context);
}
