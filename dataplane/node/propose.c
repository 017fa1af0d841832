// Proposals. Raft accepts the first ones of a round and refuses the rest, for example when the log
// is full. So the order of the proposals is the order of their events.
#include <string.h>

#include "base.h"
#include "stage_consensus.h"

void consensus_add_proposal(struct stage_consensus *stage, uint64_t endpoint,
                            const struct wire_request *request) {
    struct consensus_proposals *proposals = &stage->proposals;
    struct raft_event *event = core_add_event(&stage->core, RAFT_EVENT_PROPOSE);
    event->propose.data = request;
    event->propose.length = request->head.length;
    proposals->made[proposals->count++] = (struct consensus_proposal){endpoint, request};
}

void consensus_propose(struct stage_consensus *stage, uint64_t endpoint,
                       const struct wire_request *request) {
    bool ready = raft_leader_ready(stage->raft) && !stage->core.restoring &&
                 !membership_awaits_birth(stage->membership);
    if (ready && !stage->pace.holding) {
        if (tracer_is_armed(stage->tracer))
            tracer_request(stage->tracer, request, stage->proposals.count);
        consensus_add_proposal(stage, endpoint, request);
    } else if (ready && consensus_pace_hold(stage, endpoint, request)) {
        return;
    } else if (ready && request->head.flags != 0 && request->op == WIRE_OP_LEASE_KEEPALIVE) {
        consensus_add_proposal(stage, endpoint,
                               request); // others have filled the queue, but not the log
    } else {
        core_count(&stage->core, CONSENSUS_COUNT_BUSY_LOG, 1);
        comms_refuse(stage->comms, endpoint, request, WIRE_BUSY);
    }
}

struct wire_request *consensus_propose_own(struct stage_consensus *stage, uint16_t op,
                                           uint32_t bytes) {
    struct consensus_proposals *proposals = &stage->proposals;
    uint32_t length = (uint32_t)sizeof(struct wire_request) + PADDED(bytes);
    if (proposals->own_count == OWN_COMMANDS_MAX || stage->core.event_count == RAFT_EVENTS_MAX ||
        !raft_can_propose(stage->raft, 1, length))
        return NULL;
    struct wire_request *request = (struct wire_request *)proposals->own[proposals->own_count++];
    memset(request, 0, length);
    request->head.type = WIRE_REQUEST;
    request->head.length = (uint16_t)length;
    request->op = op;
    request->value_length = (uint16_t)bytes;
    consensus_add_proposal(stage, 0, request);
    return request;
}

void consensus_settle_proposals(struct stage_consensus *stage) {
    const struct raft_effects *effects = &stage->core.effects;
    struct consensus_proposals *proposals = &stage->proposals;
    if (proposals->count == 0) return;
    if (effects->proposed > 0) proposals->pending_term = effects->proposed_term;
    for (uint32_t i = 0; i < proposals->count; i++) {
        uint64_t endpoint = proposals->made[i].endpoint;
        if (i < effects->proposed) {
            uint64_t index = effects->proposed_first + i;
            proposals->pending[index & proposals->pending_mask] = (struct consensus_pending){
                .index = index, .term = effects->proposed_term, .endpoint = endpoint};
        } else if (endpoint != 0) {
            bool leads = raft_role(stage->raft) == WIRE_ROLE_LEADER;
            core_count(&stage->core, leads ? CONSENSUS_COUNT_BUSY_LOG : CONSENSUS_COUNT_NOT_LEADER,
                       1);
            comms_refuse(stage->comms, endpoint, proposals->made[i].request,
                         leads ? WIRE_BUSY : WIRE_NOT_LEADER);
        }
    }
    proposals->count = proposals->own_count = 0;
}
