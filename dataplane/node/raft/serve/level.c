// The leader raises the feature level: by itself, or when an operator confirms an upgrade that was held.
//
// An older release stops at an entry that it does not know. So the level rises only after all nodes
// have said that they support it. Below FEATURE_LEVEL_OLDEST_SERVED, a leader does nothing else,
// and does not wait for members that are down.
#include "raft_service_internal.h"

// The leader proposes the level again after this time, in case the first proposal was lost.
#define RAISE_AGAIN_NS (200 * MS_NS)

static uint64_t next_proposal_ns(const struct raft_service *service) {
    return service->maintenance.raised_ns == 0 ? 0
                                               : service->maintenance.raised_ns + RAISE_AGAIN_NS;
}

static bool propose_level(struct raft_service *service, uint32_t to) {
    if (!service_propose_level(service->shared, to)) return false;
    service->maintenance.raised_ns = service->core->now_ns;
    return true;
}

uint64_t raft_service_level_due_ns(const struct raft_service *service) {
    if (service->maintenance.level_is_newest ||
        machine_level(service->machine) >= membership_allowed_level(service->membership))
        return UINT64_MAX;
    return next_proposal_ns(service);
}

// This node cannot serve beside such a member, but the other nodes may be able to serve without
// this one. If the lead comes back, they are not, and it stays here.
static void yield_to_old_member(struct raft_service *service) {
    uint16_t old = membership_find_too_old(service->membership);
    if (old == 0 || old == service->maintenance.yielded_to) return;
    service->maintenance.yielded_to = old;
    (void)membership_hand_over(service->membership, old);
}

void raft_service_raise_level(struct raft_service *service) {
    struct maintenance *maintenance = &service->maintenance;
    maintenance->level_is_newest = machine_level(service->machine) >= FEATURE_LEVEL_NEWEST;
    if (machine_is_served(service->machine))
        membership_end_first_start(service->membership);
    else
        yield_to_old_member(service);
    if (maintenance->level_is_newest) core_ask_for_review(service->core);
    if (service->core->now_ns >= raft_service_level_due_ns(service))
        (void)propose_level(service, membership_allowed_level(service->membership));
}

// ---------------------------------------------------------------- confirmation

// The reply to an operator who confirms an upgrade. BUSY: the feature level may rise.
static struct machine_reply evaluate(uint32_t level, const struct release_survey *survey) {
    if (level >= survey->highest) return (struct machine_reply){.status = WIRE_OK, .amount = level};
    if (survey->lowest < survey->highest)
        return (struct machine_reply){
            .status = WIRE_MISMATCH, .detail = WIRE_UNREADY_OLDER, .amount = survey->oldest};
    if (survey->silent != 0)
        return (struct machine_reply){
            .status = WIRE_MISMATCH, .detail = WIRE_UNREADY_SILENT, .amount = survey->silent};
    return (struct machine_reply){.status = WIRE_BUSY};
}

void raft_service_confirm_upgrade(struct raft_service *service, uint64_t endpoint,
                                  const struct wire_request *request) {
    struct machine_reply reply = {.status = WIRE_BUSY};
    struct release_survey survey;
    if (raft_leader_ready(service->raft) && !service->core->restoring &&
        service->core->now_ns >= next_proposal_ns(service) &&
        membership_survey(service->membership, &survey)) {
        reply = evaluate(machine_level(service->machine), &survey);
        if (reply.status == WIRE_BUSY && propose_level(service, survey.lowest))
            audit_change(service->audit, endpoint, request);
    }
    reply.sequence = request->sequence;
    reply.op = request->op;
    core_count(service->core, CONSENSUS_COUNT_CONFIRMS_REFUSED, reply.status == WIRE_MISMATCH);
    comms_send_reply(service->comms, endpoint, &reply, 0, NULL, 0);
}
