// Requests of clients become proposals, reads or watches, or are refused.
#include "serve_internal.h"

// Refuses a command that needs a higher feature level than the cluster has. BUSY: this node has not
// applied all committed entries yet, and one of them may raise the level.
static uint16_t check_level(const struct service *service, const struct wire_request *request) {
    if (machine_level_of(request) <= machine_level(service->machine)) return WIRE_OK;
    bool behind = !raft_leader_ready(service->raft) || service->core->restoring ||
                  machine_applied(service->machine) < raft_commit(service->raft);
    return behind ? WIRE_BUSY : WIRE_BAD_REQUEST;
}

static void refuse_counted(struct service *service, uint64_t endpoint,
                           const struct wire_request *request, uint16_t status,
                           enum consensus_counter counter) {
    core_count(service->core, counter, 1);
    comms_refuse(service->comms, endpoint, request, status);
}

// False: this node can't act as the leader for the request, and has refused it.
static bool leads_for(struct service *service, uint64_t endpoint,
                      const struct wire_request *request) {
    if (raft_role(service->raft) != WIRE_ROLE_LEADER) {
        refuse_counted(service, endpoint, request, WIRE_NOT_LEADER, CONSENSUS_COUNT_NOT_LEADER);
        return false;
    }
    uint16_t verdict = check_level(service, request);
    if (verdict != WIRE_OK)
        refuse_counted(service, endpoint, request, verdict,
                       verdict == WIRE_BUSY ? CONSENSUS_COUNT_BUSY_LOG
                                            : CONSENSUS_COUNT_BAD_REQUEST);
    return verdict == WIRE_OK;
}

static void take_command(struct service *service, uint64_t endpoint,
                         const struct wire_request *request) {
    if (service_saves_session(service, request))
        refuse_counted(service, endpoint, request, WIRE_FULL, CONSENSUS_COUNT_SESSIONS_SAVED);
    else if (!request_is_try(request) || !service_delay_try(service, endpoint, request))
        service_propose(service, endpoint, request);
}

static void route_request(struct service *service, uint64_t endpoint,
                          const struct wire_request *request) {
    if (!wire_op_is_for_any_node(request->op) && !leads_for(service, endpoint, request)) return;
    switch ((enum wire_served_by)wire_operation(request->op)->served_by) {
    case WIRE_BY_LOG:
        take_command(service, endpoint, request);
        return;
    case WIRE_BY_READ:
        service_queue_read(service, endpoint, request);
        return;
    case WIRE_BY_MEMBERS:
        if (membership_change(service->membership, endpoint, request))
            service_queue_read(service, endpoint, request);
        return;
    case WIRE_BY_BACKUP:
        if (snapshots_backup(service->snapshots, endpoint, request))
            audit_action(service->audit, endpoint, request);
        return;
    case WIRE_BY_UPGRADE:
        service_confirm_upgrade(service, endpoint, request);
        return;
    case WIRE_BY_WATCH:
        if (membership_is_removed(service->membership))
            refuse_counted(service, endpoint, request, WIRE_NOT_LEADER, CONSENSUS_COUNT_NOT_LEADER);
        else
            watches_ask(service->watches, endpoint, request);
        return;
    case WIRE_BY_NODE:
    case WIRE_BY_NODE_FOR_ALL:
        if (!service_keep_seeker(service, endpoint, request))
            service_answer_locally(service, endpoint, request);
        return;
    case WIRE_BY_LEADER_ITSELF: // wire_request_check() has refused it
        return;
    }
}

// `caller` is NULL if the request was not sealed.
static void handle_request(struct service *service, struct wire_head *head, uint64_t endpoint,
                           const struct caller_stamp *caller) {
    struct wire_request *request = (struct wire_request *)head;
    if (head->type != WIRE_REQUEST) {
        core_count(service->core, CONSENSUS_COUNT_DROP_TYPE, 1);
        return;
    }
    core_count(service->core, CONSENSUS_COUNT_REQUESTS, 1);
    uint16_t verdict = wire_request_check(request, head->length, false);
    if (verdict != WIRE_OK) {
        refuse_counted(service, endpoint, request, verdict, CONSENSUS_COUNT_BAD_REQUEST);
    } else if (service->core->options.group != 0 &&
               !wire_request_is_of(request, service->core->options.group)) {
        refuse_counted(service, endpoint, request, WIRE_OTHER_GROUP, CONSENSUS_COUNT_OTHER_GROUP);
    } else if (caller == NULL || service_admit_caller(service, endpoint, request, caller)) {
        if (service->order != NULL)
            service_bft_route(service, endpoint, request);
        else
            route_request(service, endpoint, request);
    }
}

static inline struct wire_head *next_message(struct packet *packet, uint32_t *offset) {
    const struct wire_head *head = wire_next(packet->data, offset);
    return head != NULL
               ? (struct wire_head *)(packet->data + ((const uint8_t *)head - packet->data))
               : NULL;
}

static void handle_requests(struct service *service, struct packet *packet) {
    struct caller_stamp caller;
    bool sealed = endpoint_is_channel(packet->endpoint);
    uint32_t offset = 0;
    if (sealed) caller = service_identify(service, packet);
    for (struct wire_head *head; (head = next_message(packet, &offset)) != NULL;)
        handle_request(service, head, packet->endpoint, sealed ? &caller : NULL);
}

// A follower that still serves unsealed frames may pass on requests without a stamp.
void service_take_relayed(struct service *service, struct packet *packet, uint64_t endpoint) {
    bool needs_stamp = service->core->options.security.handshakes != NULL &&
                       !service->core->options.security.accepts_open;
    uint16_t follower = ((const struct wire_frame *)packet->data)->source;
    uint32_t offset = 0;
    for (struct wire_head *head; (head = next_message(packet, &offset)) != NULL;) {
        const struct caller_stamp caller = {.stamp = head->flags, .follower = follower};
        head->flags = 0;
        if (head->type == WIRE_REQUEST && needs_stamp && caller.stamp == 0)
            refuse_counted(service, endpoint, (struct wire_request *)head, WIRE_UNAUTHENTICATED,
                           CONSENSUS_COUNT_DENIED);
        else
            handle_request(service, head, endpoint, caller.stamp != 0 ? &caller : NULL);
    }
}

void service_take_frame(struct service *service, struct packet *packet) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    if (frame->flags & WIRE_FRAME_RELAY && comms_can_relay(service->comms) &&
        service_stamp_frame(service, packet))
        comms_relay_to_leader(service->comms, packet);
    else
        handle_requests(service, packet);
}
