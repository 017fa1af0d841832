// Commands that wait for their turn while a snapshot is being written (snapshot/pace.c).
#ifndef CONCLAVE_NODE_PACE_H
#define CONCLAVE_NODE_PACE_H

#include "conclave_ops.h"

#define PACE_QUEUE_BYTES(log_bytes) ((log_bytes) / 16)

struct consensus_pace {
    bool holding;        // new commands must wait
    uint32_t first, end; // offsets in `queue`
    uint8_t *queue;      // for each command the client's endpoint, then the request
};

struct stage_consensus;

// Before requests are received: proposes those whose turn has come, and sets `holding`.
void consensus_pace_release(struct stage_consensus *stage);
bool consensus_pace_due(const struct stage_consensus *stage); // one could be proposed now
// False: too many commands wait already.
bool consensus_pace_hold(struct stage_consensus *stage, uint64_t endpoint,
                         const struct wire_request *request);

#endif
