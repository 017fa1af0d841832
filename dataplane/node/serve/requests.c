// Checks the requests of clients, and hands the good ones to the protocol.
#include "serve_internal.h"

#define TIMEOUT_MIN_NS (50 * MS_NS)

void service_refuse(struct service *service, uint64_t endpoint, const struct wire_request *request,
                    enum wire_status_code status, enum consensus_counter counter) {
    core_count(service->core, counter, 1);
    comms_refuse(service->comms, endpoint, request, status);
}

void service_on_message(struct service *service, struct wire_head *head, uint64_t endpoint,
                        const struct caller_stamp *caller) {
    struct wire_request *request = (struct wire_request *)head;
    if (head->type != WIRE_REQUEST) {
        core_count(service->core, CONSENSUS_COUNT_DROP_TYPE, 1);
        return;
    }
    core_count(service->core, CONSENSUS_COUNT_REQUESTS, 1);
    enum wire_status_code verdict = wire_request_check(request, head->length, false);
    if (verdict != WIRE_OK) {
        service_refuse(service, endpoint, request, verdict, CONSENSUS_COUNT_BAD_REQUEST);
    } else if (service->core->options.group != 0 &&
               !wire_request_is_of(request, service->core->options.group)) {
        service_refuse(service, endpoint, request, WIRE_OTHER_GROUP, CONSENSUS_COUNT_OTHER_GROUP);
    } else if (caller == NULL || service_admit_caller(service, endpoint, request, caller)) {
        service->hooks->route(service->context, endpoint, request);
    }
}

void service_on_frame(struct service *service, struct packet *packet) {
    struct caller_stamp caller;
    bool sealed = endpoint_is_channel(packet->endpoint);
    uint32_t offset = 0;
    if (sealed) caller = service_identify(service, packet);
    for (struct wire_head *head; (head = packet_next_message(packet, &offset)) != NULL;)
        service_on_message(service, head, packet->endpoint, sealed ? &caller : NULL);
}

void service_answer_backup(struct service *service, uint64_t endpoint,
                           const struct wire_request *request) {
    if (snapshots_backup(service->snapshots, endpoint, request))
        audit_action(service->audit, endpoint, request);
}

uint64_t service_try_timeout_ns(const struct service *service) {
    return max_u64(TIMEOUT_MIN_NS, service->core->options.election_ns / 3);
}
