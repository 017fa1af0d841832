// Applying: committed entries go into the state machine, and clients get the results.
#ifndef CONCLAVE_NODE_APPLY_H
#define CONCLAVE_NODE_APPLY_H

#include "machine/machine.h"

struct consensus_waiter { // a client that gets events about its claim
    uint64_t claim;       // 0: none
    uint64_t endpoint;
};

struct stage_consensus;

// `output_waits`: this round has a disk write or messages for the other stages.
uint32_t consensus_apply(struct stage_consensus *stage, bool output_waits);
bool consensus_apply_due(const struct stage_consensus *stage);
// Remembers where to send events about the claim in this reply, if it has one that can change.
void consensus_remember_waiter(struct stage_consensus *stage, const struct machine_reply *reply,
                               uint64_t endpoint);
// The state machine calls this when a claim changes that its client did not ask about.
void consensus_on_notice(void *context, const struct machine_notice *notice);

// For a round without work: prefetches for entries that wait for their commit.
void consensus_warm_ahead(struct stage_consensus *stage);

#endif
