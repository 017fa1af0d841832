// Pacing: while a snapshot is being written, the leader spreads the rest of its log over that time.
//
// Only a complete snapshot frees room in the log. If the disk is too slow for the load, the log would
// be full before that, and all clients would stand still. Instead, the log may grow only as fast as
// the snapshot advances. Commands that come earlier wait here, in order, for a few milliseconds each.
#ifndef CONCLAVE_NODE_PACE_H
#define CONCLAVE_NODE_PACE_H

#include "conclave_ops.h"

#define PACE_QUEUE_BYTES(log_bytes) ((log_bytes) / 16)

struct consensus_pace {
    bool holding;        // new commands must wait
    uint32_t began;      // share of the log when the snapshot began
    uint32_t from, top;  // shares of the log between which commands are paced
    uint32_t first, end; // offsets in `queue`
    uint8_t *queue;      // for each command the client's endpoint, then the request
};

struct stage_consensus;

void consensus_pace_begin(struct stage_consensus *stage); // a snapshot begins
// True: if snapshot and log go on at their rates, commands will have to wait.
bool consensus_snapshot_lags(const struct stage_consensus *stage);
// Before requests are received: proposes those whose turn has come, and sets `holding`.
void consensus_pace_release(struct stage_consensus *stage);
bool consensus_pace_due(const struct stage_consensus *stage); // one could be proposed now
// False: too many commands wait already.
bool consensus_pace_hold(struct stage_consensus *stage, uint64_t endpoint,
                         const struct wire_request *request);

#endif
