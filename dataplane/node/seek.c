// Helps clients to find the next leader. A client whose leader is silent asks another node for its
// STATUS, and names the leader that it misses. A busy client notices a dead leader earlier than the
// followers do, so an immediate answer would only name the same leader again. Therefore the node
// keeps the question, and answers it in the round in which it learns of another leader.
#include "base.h"
#include "stage_consensus.h"

// After this time, the client has found a leader in another way and needs no answer.
#define SEEK_NS_MAX (5 * SECOND_NS)
static_assert(SEEKERS_MAX <= OUTBOX_PACKETS / 4,
              "after the answers, there are packets left for the end of the election");

// A leader that already accepts requests. 0: none is known.
static uint16_t usable_leader(const struct stage_consensus *stage) {
    uint16_t leader = raft_leader(stage->raft);
    return leader != stage->core.options.id || raft_leader_ready(stage->raft) ? leader : 0;
}

bool consensus_keep_seeker(struct stage_consensus *stage, uint64_t endpoint,
                           const struct wire_request *request) {
    struct consensus_seekers *seekers = &stage->seekers;
    uint16_t leader = usable_leader(stage);
    uint64_t missed = request->lost_leader; // endpoint of the leader that the client misses
    if (missed == 0 || (leader != 0 && comms_endpoint_of(stage->comms, leader) != missed))
        return false;
    struct consensus_seeker *seeker = &seekers->waiting[seekers->next++ % SEEKERS_MAX];
    if (seeker->endpoint != 0) core_count(&stage->core, CONSENSUS_COUNT_SEEKERS_FORGOTTEN, 1);
    *seeker = (struct consensus_seeker){endpoint, stage->core.now_ns + SEEK_NS_MAX, *request};
    return true;
}

void consensus_answer_seekers(struct stage_consensus *stage) {
    uint16_t leader = usable_leader(stage);
    if (leader == stage->seekers.leader) return;
    stage->seekers.leader = leader;
    if (leader == 0) return;
    uint64_t endpoint = comms_endpoint_of(stage->comms, leader);
    for (uint32_t i = 0; i < SEEKERS_MAX; i++) {
        struct consensus_seeker *seeker = &stage->seekers.waiting[i];
        if (seeker->endpoint == 0 || seeker->request.lost_leader == endpoint) continue;
        if (stage->core.now_ns < seeker->until_ns)
            consensus_answer_locally(stage, seeker->endpoint, &seeker->request);
        seeker->endpoint = 0;
    }
}
