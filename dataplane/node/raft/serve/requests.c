// Requests of clients become proposals, reads or watches, or are refused.
#include "raft_service_internal.h"

// Refuses a command that needs a higher feature level than the cluster has. BUSY: this node is
// about to raise the level, or has not applied all committed entries yet, and one may raise it.
static enum wire_status_code check_feature_level(const struct raft_service *service,
                                                 const struct wire_request *request) {
    uint32_t level = machine_level(service->machine);
    if (level < FEATURE_LEVEL_OLDEST_SERVED) return WIRE_BUSY;
    if (level >= FEATURE_LEVEL_NEWEST || machine_level_of(request) <= level) return WIRE_OK;
    bool behind = !raft_leader_ready(service->raft) || service->core->restoring ||
                  machine_applied(service->machine) < raft_commit(service->raft);
    return behind || raft_service_level_due_ns(service) != UINT64_MAX ? WIRE_BUSY
                                                                      : WIRE_BAD_REQUEST;
}

// False: this node can't act as the leader for the request, and has refused it.
static bool leads_for(struct raft_service *service, uint64_t endpoint,
                      const struct wire_request *request) {
    if (raft_role(service->raft) != WIRE_ROLE_LEADER) {
        service_refuse(service->shared, endpoint, request, WIRE_NOT_LEADER,
                       CONSENSUS_COUNT_NOT_LEADER);
        return false;
    }
    enum wire_status_code verdict = check_feature_level(service, request);
    if (verdict != WIRE_OK)
        service_refuse(service->shared, endpoint, request, verdict,
                       verdict == WIRE_BUSY ? CONSENSUS_COUNT_BUSY_LOG
                                            : CONSENSUS_COUNT_BAD_REQUEST);
    return verdict == WIRE_OK;
}

static void propose_or_delay(struct raft_service *service, uint64_t endpoint,
                             const struct wire_request *request) {
    if (request_wastes_session(request, service->machine))
        service_refuse(service->shared, endpoint, request, WIRE_FULL,
                       CONSENSUS_COUNT_SESSIONS_SAVED);
    else if (!raft_service_admit_weight(service, endpoint, request))
        service_refuse(service->shared, endpoint, request, WIRE_BUSY, CONSENSUS_COUNT_HEAVY_WAITS);
    else if (!request_is_try(request) || !raft_service_delay_try(service, endpoint, request))
        raft_service_propose(service, endpoint, request);
}

static void answer_traces(struct raft_service *service, uint64_t endpoint,
                          const struct wire_request *request) {
    struct wire_trace traces[WIRE_VALUE_MAX / sizeof(struct wire_trace)];
    struct machine_reply reply = {
        .session = request->session, .sequence = request->sequence, .op = request->op};
    if (!tracer_is_asked(service->tracer)) audit_action(service->audit, endpoint, request);
    reply.next_trace = request->first_trace;
    uint32_t count =
        tracer_read(service->tracer, &reply.next_trace, traces, sizeof traces / sizeof *traces);
    comms_send_reply(service->comms, endpoint, &reply, 0, traces, count * (uint32_t)sizeof *traces);
}

void raft_service_route(void *context, uint64_t endpoint, const struct wire_request *request) {
    struct raft_service *service = context;
    if (!wire_op_is_for_any_node(request->op) && !leads_for(service, endpoint, request)) return;
    switch (wire_operation(request->op)->served_by) {
    case WIRE_BY_LOG:
        propose_or_delay(service, endpoint, request);
        return;
    case WIRE_BY_READ:
        raft_service_queue_read(service, endpoint, request);
        return;
    case WIRE_BY_MEMBERS:
        if (membership_change(service->membership, endpoint, request))
            raft_service_queue_read(service, endpoint, request);
        return;
    case WIRE_BY_BACKUP:
        service_answer_backup(service->shared, endpoint, request);
        return;
    case WIRE_BY_UPGRADE:
        raft_service_confirm_upgrade(service, endpoint, request);
        return;
    case WIRE_BY_WATCH:
        if (membership_is_removed(service->membership))
            service_refuse(service->shared, endpoint, request, WIRE_NOT_LEADER,
                           CONSENSUS_COUNT_NOT_LEADER);
        else
            watches_ask(service->watches, endpoint, request);
        return;
    case WIRE_BY_NODE:
    case WIRE_BY_NODE_FOR_ALL:
        if (raft_service_hold_status(service, endpoint, request)) return;
        if (request->op == WIRE_OP_TRACES)
            answer_traces(service, endpoint, request);
        else
            service_answer_locally(service->shared, endpoint, request);
        return;
    case WIRE_BY_LEADER_ITSELF: // wire_request_check() has refused it
        return;
    }
}

// A follower that still serves unsealed frames may pass on requests without a stamp.
void raft_service_on_relayed(struct raft_service *service, struct packet *packet,
                             uint64_t endpoint) {
    bool needs_stamp = service->core->options.security.handshakes != NULL &&
                       !service->core->options.security.accepts_open;
    uint16_t follower = ((const struct wire_frame *)packet->data)->source;
    uint32_t offset = 0;
    for (struct wire_head *head; (head = packet_next_message(packet, &offset)) != NULL;) {
        const struct caller_stamp caller = {.stamp = head->flags, .follower = follower};
        head->flags = 0;
        if (head->type == WIRE_REQUEST && needs_stamp && caller.stamp == 0)
            service_refuse(service->shared, endpoint, (struct wire_request *)head,
                           WIRE_UNAUTHENTICATED, CONSENSUS_COUNT_DENIED);
        else
            service_on_message(service->shared, head, endpoint, caller.stamp != 0 ? &caller : NULL);
    }
}

// What is the same for all requests of a frame. True: this node would propose each of them that is
// a plain acquire or release, unless it is another group's or has to wait for keepers.
static bool proposes_plain_locks(struct raft_service *service, const struct caller_stamp *caller) {
    return raft_service_proposes_at_once(service) && !tracer_is_armed(service->tracer) &&
           (caller == NULL || raft_service_admits_commands(service, caller));
}

static inline bool is_plain_lock_of_group(const struct raft_service *service,
                                          const struct wire_head *head) {
    const struct wire_request *request = (const struct wire_request *)head;
    uint32_t group = service->core->options.group;
    return head->type == WIRE_REQUEST && wire_request_is_plain_lock(request) &&
           (group == 0 || wire_request_is_of(request, group));
}

static void take_requests(struct raft_service *service, struct packet *packet) {
    uint64_t endpoint = packet->endpoint;
    struct caller_stamp identified;
    if (endpoint_is_channel(endpoint)) identified = service_identify(service->shared, packet);
    const struct caller_stamp *caller = endpoint_is_channel(endpoint) ? &identified : NULL;
    bool proposes = proposes_plain_locks(service, caller);
    uint32_t offset = 0, plain = 0;
    for (struct wire_head *head; (head = packet_next_message(packet, &offset)) != NULL;) {
        if (!proposes || !is_plain_lock_of_group(service, head)) {
            service_on_message(service->shared, head, endpoint, caller);
            continue;
        }
        const struct wire_request *request = (const struct wire_request *)head;
        if (caller != NULL) head->flags = caller->stamp;
        if (!request_is_try(request) || !raft_service_delay_try(service, endpoint, request))
            raft_service_add_proposal(service, endpoint, request);
        plain++;
    }
    core_count(service->core, CONSENSUS_COUNT_REQUESTS, plain);
}

void raft_service_on_frame(struct raft_service *service, struct packet *packet) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    if (frame->flags & WIRE_FRAME_RELAY && comms_can_relay(service->comms) &&
        raft_service_stamp_frame(service, packet))
        comms_relay_to_leader(service->comms, packet);
    else
        take_requests(service, packet);
}
