// Asks a node for the events of a name, and reads the answer.
//
// On a busy link, answers can wait longer than their questions. If the engine just asked again,
// each answer would come too late, and the link would stay full. A dead node sends no late answer.
// So such an answer gives the next questions more time, and silence does not.
#include "private.h"

#define LATE_NS_MAX (5 * SECOND_NS)

void question_note_timeout(struct engine_requests *requests,
                           const struct engine_request *question) {
    struct engine_late_answers *late = &requests->late;
    if (late->sequence != 0 && requests->now_ns - late->sent_ns < LATE_NS_MAX) return;
    late->sequence = question->wire.sequence;
    late->sent_ns = question->first_sent_ns;
}

void question_note_stale(struct engine_requests *requests, const struct wire_reply *reply) {
    struct engine_late_answers *late = &requests->late;
    if (late->sequence == 0 || reply->sequence != late->sequence) return;
    late->sequence = 0;
    late->extra_ns = min_u64(2 * (requests->now_ns - late->sent_ns), LATE_NS_MAX);
    late->until_ns = requests->now_ns + late->extra_ns;
}

static uint64_t usual_answer_timeout_ns(const struct engine_requests *requests) {
    uint64_t extra_ns = requests->now_ns < requests->late.until_ns ? requests->late.extra_ns : 0;
    return RETRY_NS_FIRST + round_trip_timeout_ns(requests) + extra_ns;
}

struct engine_request *watch_ask(struct engine_requests *requests,
                                 const struct watch_question *question, engine_done_fn done,
                                 void *context) {
    uint64_t answer_timeout_ns = question->answer_timeout_ns ?: usual_answer_timeout_ns(requests);
    struct engine_call call = {
        .op = WIRE_OP_FEED,
        .count = question->frames,
        .value = &question->feed,
        .value_length = sizeof question->feed,
        .mode = (uint8_t)(question->name->space | (question->prefix ? WIRE_WATCH_PREFIX : 0)),
        .endpoint = requests_agree(requests) ? ROUTE_MAX : question->endpoint,
        .name = question->name->text,
        .name_length = question->name->length,
        .revision = question->revision,
        .first_event = question->number,
        .wait_ms = question->wait_ms,
        // It is sent once, because a lost question looks like one that waits at the node.
        .timeout_ns = question->wait_ms * MS_NS + answer_timeout_ns,
    };
    struct engine_request *request = request_create(requests, &call, false, done, context);
    requests_count(requests, ENGINE_COUNT_WATCH_QUESTIONS);
    return request;
}

const struct wire_happened *answer_next_event(const struct engine_result *answer, uint32_t *at) {
    if (*at + sizeof(struct wire_happened) > answer->value_length) return NULL;
    const void *place = (const uint8_t *)answer->value + *at;
    const struct wire_happened *event = place;
    uint32_t length = (uint32_t)sizeof *event + event->name_length + event->value_length;
    if (*at + length > answer->value_length) return NULL;
    *at += PADDED(length);
    return event;
}

uint64_t answer_revision_at(const void *moments, uint32_t bytes, uint64_t ago_ns) {
    uint64_t revision = 0;
    for (uint32_t i = 0; i < bytes / sizeof(struct wire_moment); i++) {
        struct wire_moment moment;
        memcpy(&moment, (const uint8_t *)moments + i * sizeof moment, sizeof moment);
        if (moment.ago_ns >= ago_ns) revision = moment.revision;
    }
    return revision;
}
