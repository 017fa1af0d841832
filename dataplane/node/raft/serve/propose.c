// Proposals. Raft accepts the first ones of a round and refuses the rest, for example when the log
// is full. So the order of the proposals is the order of their events.
#include <string.h>

#include "base.h"
#include "serve/serve_internal.h"

void service_add_proposal(struct service *service, uint64_t endpoint,
                          const struct wire_request *request) {
    struct proposals *proposals = &service->proposals;
    struct raft_event *event = core_add_event(service->core, RAFT_EVENT_PROPOSE);
    event->propose.data = request;
    event->propose.length = request->head.length;
    proposals->made[proposals->count++] = (struct proposal){endpoint, request};
}

void service_propose(struct service *service, uint64_t endpoint,
                     const struct wire_request *request) {
    bool ready = raft_leader_ready(service->raft) && !service->core->restoring &&
                 !membership_awaits_birth(service->membership);
    if (ready && !service->held.holding) {
        if (tracer_is_armed(service->tracer))
            tracer_request(service->tracer, request, service->proposals.count);
        service_add_proposal(service, endpoint, request);
    } else if (ready && service_hold(service, endpoint, request)) {
        return;
    } else if (ready && request->head.flags != 0 &&
               (request->op == WIRE_OP_LEASE_KEEPALIVE || request->op == WIRE_OP_KEEPALIVE_MANY)) {
        service_add_proposal(service, endpoint,
                             request); // others have filled the queue, but not the log
    } else {
        core_count(service->core, CONSENSUS_COUNT_BUSY_LOG, 1);
        comms_refuse(service->comms, endpoint, request, WIRE_BUSY);
    }
}

static void *own_proposal(struct service *service, uint32_t length) {
    struct proposals *proposals = &service->proposals;
    if (proposals->own_count == OWN_COMMANDS_MAX || service->core->event_count == RAFT_EVENTS_MAX ||
        !raft_can_propose(service->raft, 1, length))
        return NULL;
    struct wire_request *request = memset(proposals->own[proposals->own_count++], 0, length);
    request->head.length = (uint16_t)length;
    service_add_proposal(service, 0, request);
    return request;
}

struct wire_request *service_propose_own(struct service *service, uint16_t op, uint32_t bytes) {
    uint32_t length = (uint32_t)sizeof(struct wire_request) + PADDED(bytes);
    struct wire_request *request = service->order != NULL
                                       ? order_own_entry(service->order, RAFT_ENTRY_COMMAND, length)
                                       : own_proposal(service, length);
    if (request != NULL)
        *request = (struct wire_request){
            {WIRE_REQUEST, (uint16_t)length}, .op = op, .value_length = (uint16_t)bytes};
    return request;
}

void service_settle_proposals(struct service *service) {
    const struct raft_effects *effects = &service->core->effects;
    struct proposals *proposals = &service->proposals;
    if (proposals->count == 0) return;
    if (effects->proposed > 0) proposals->pending_term = effects->proposed_term;
    for (uint32_t i = 0; i < proposals->count; i++) {
        uint64_t endpoint = proposals->made[i].endpoint;
        if (i < effects->proposed) {
            uint64_t index = effects->proposed_first + i;
            proposals->pending[index & proposals->pending_mask] = (struct pending_reply){
                .index = index, .term = effects->proposed_term, .endpoint = endpoint};
        } else if (endpoint != 0) {
            bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
            core_count(service->core, leads ? CONSENSUS_COUNT_BUSY_LOG : CONSENSUS_COUNT_NOT_LEADER,
                       1);
            comms_refuse(service->comms, endpoint, proposals->made[i].request,
                         leads ? WIRE_BUSY : WIRE_NOT_LEADER);
        }
    }
    proposals->count = proposals->own_count = 0;
}
