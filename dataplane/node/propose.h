// Proposals: commands that the leader adds to its log, and the clients that wait for their results.
#ifndef CONCLAVE_NODE_PROPOSE_H
#define CONCLAVE_NODE_PROPOSE_H

#include "conclave_ops.h"
#include "raft/raft.h"

#define OWN_COMMANDS_MAX 5u // commands of the leader itself in a round

struct consensus_proposal {
    uint64_t endpoint; // of the client. 0: the leader's own command
    const struct wire_request *request;
};

struct consensus_pending {
    uint64_t index;
    uint64_t term;
    uint64_t endpoint;
};

struct consensus_proposals {
    uint32_t count;     // proposals in this round
    uint32_t own_count; // the leader's own among them
    // The clients that get a reply when their entry is applied: by index & pending_mask.
    struct consensus_pending *pending;
    uint64_t pending_mask;
    uint64_t pending_term; // the newest term in the table. Followers seldom have to read it
    struct consensus_proposal made[RAFT_EVENTS_MAX]; // in the order of their events
    _Alignas(8) uint8_t own[OWN_COMMANDS_MAX][WIRE_COMMAND_MAX];
};

struct stage_consensus;

void consensus_propose(struct stage_consensus *stage, uint64_t endpoint,
                       const struct wire_request *request);
// The same for a command that has waited for its turn (pace.h).
void consensus_add_proposal(struct stage_consensus *stage, uint64_t endpoint,
                            const struct wire_request *request);
// Proposes a command of the leader itself, with a value of `bytes` bytes that the caller writes.
// NULL: the log is full, or this round already has enough of them.
struct wire_request *consensus_propose_own(struct stage_consensus *stage, uint16_t op,
                                           uint32_t bytes);
// After raft_step(): remembers the clients whose proposals are in the log, and refuses the others.
void consensus_settle_proposals(struct stage_consensus *stage);

// The client that proposed this entry to this leader. 0: none did.
static inline uint64_t consensus_proposer(const struct consensus_proposals *proposals,
                                          uint64_t index, uint64_t term) {
    if (term > proposals->pending_term) return 0;
    const struct consensus_pending *pending = &proposals->pending[index & proposals->pending_mask];
    return pending->index == index && pending->term == term ? pending->endpoint : 0;
}

#endif
