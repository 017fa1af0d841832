// Helps clients to find the next leader. A client whose leader is silent asks another node for its
// STATUS, and names the leader that it misses. A busy client notices a dead leader earlier than the
// followers do, so an immediate answer would only name the same leader again. Therefore the node
// keeps the question, and answers it in the round in which it learns of another leader. It also checks whether
// the leader has crashed (consensus/raft/suspicion.c).
#include "base.h"
#include "raft_service_internal.h"

// After this time, the client has found a leader in another way and needs no answer.
#define SEEK_NS_MAX (5 * SECOND_NS)
static_assert(SEEKERS_MAX <= OUTBOX_PACKETS / 4,
              "after the answers, there are packets left for the end of the election");

// A leader that already accepts requests. 0: none is known.
static uint16_t usable_leader(const struct raft_service *service) {
    uint16_t leader = raft_leader(service->raft);
    return leader != service->core->options.id || raft_leader_ready(service->raft) ? leader : 0;
}

bool raft_service_keep_seeker(struct raft_service *service, uint64_t endpoint,
                              const struct wire_request *request) {
    struct seekers *seekers = &service->seekers;
    uint16_t leader = usable_leader(service);
    uint64_t missed = request->lost_leader; // endpoint of the leader that the client misses
    if (missed == 0 || (leader != 0 && comms_endpoint_of(service->comms, leader) != missed))
        return false;
    struct seeker *seeker = &seekers->waiting[seekers->next++ % SEEKERS_MAX];
    if (seeker->endpoint != 0) core_count(service->core, CONSENSUS_COUNT_SEEKERS_FORGOTTEN, 1);
    *seeker = (struct seeker){endpoint, service->core->now_ns + SEEK_NS_MAX, *request};
    (void)raft_io_add_event(service->io, RAFT_EVENT_LEADER_MISSED);
    return true;
}

void raft_service_answer_seekers(struct raft_service *service) {
    uint16_t leader = usable_leader(service);
    if (leader == service->seekers.leader) return;
    service->seekers.leader = leader;
    if (leader == 0) return;
    uint64_t endpoint = comms_endpoint_of(service->comms, leader);
    for (uint32_t i = 0; i < SEEKERS_MAX; i++) {
        struct seeker *seeker = &service->seekers.waiting[i];
        if (seeker->endpoint == 0 || seeker->request.lost_leader == endpoint) continue;
        if (service->core->now_ns < seeker->until_ns)
            service_answer_locally(service->shared, seeker->endpoint, &seeker->request);
        seeker->endpoint = 0;
    }
}
