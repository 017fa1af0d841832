// Proposals. Raft accepts the first ones of a round and refuses the rest, for example when the log
// is full. So the order of the proposals is the order of their events.
#include <string.h>

#include "base.h"
#include "raft_service_internal.h"

void raft_service_add_proposal(struct raft_service *service, uint64_t endpoint,
                               const struct wire_request *request) {
    struct proposals *proposals = &service->proposals;
    struct raft_event *event = raft_io_add_event(service->io, RAFT_EVENT_PROPOSE);
    event->propose.data = request;
    event->propose.length = request->head.length;
    proposals->made[proposals->count++] = (struct proposal){endpoint, request};
}

void raft_service_propose(struct raft_service *service, uint64_t endpoint,
                          const struct wire_request *request) {
    bool ready = raft_leader_ready(service->raft) && !service->core->restoring &&
                 !membership_awaits_birth(service->membership);
    if (ready && !service->paced.pacing) {
        if (tracer_is_armed(service->tracer))
            tracer_request(service->tracer, request, service->proposals.count);
        raft_service_add_proposal(service, endpoint, request);
    } else if (ready && raft_service_pace(service, endpoint, request)) {
        return;
    } else if (ready && request->head.flags != 0 &&
               (request->op == WIRE_OP_LEASE_KEEPALIVE || request->op == WIRE_OP_KEEPALIVE_MANY)) {
        raft_service_add_proposal(service, endpoint,
                                  request); // others have filled the queue, but not the log
    } else {
        service_refuse(service->shared, endpoint, request, WIRE_BUSY, CONSENSUS_COUNT_BUSY_LOG);
    }
}

void *raft_service_own_command(void *context, uint32_t length) {
    struct raft_service *service = context;
    struct proposals *proposals = &service->proposals;
    if (proposals->own_count == OWN_COMMANDS_MAX || service->io->event_count == RAFT_EVENTS_MAX ||
        !raft_can_propose(service->raft, 1, length))
        return NULL;
    struct wire_request *request = memset(proposals->own[proposals->own_count++], 0, length);
    request->head.length = (uint16_t)length;
    raft_service_add_proposal(service, 0, request);
    return request;
}

void raft_service_settle_proposals(struct raft_service *service) {
    const struct raft_effects *effects = &service->io->effects;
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
