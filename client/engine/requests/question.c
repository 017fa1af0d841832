// Asks a node for the events of a name, and reads the answer.
#include "requests.h"

struct engine_request *watch_ask(struct engine_requests *requests,
                                 const struct watch_question *question, engine_done_fn done,
                                 void *context) {
    uint64_t answer_timeout_ns = question->answer_timeout_ns;
    if (answer_timeout_ns == 0)
        answer_timeout_ns = RETRY_NS_FIRST + round_trip_timeout_ns(requests);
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
