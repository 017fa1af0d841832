// The scrub: now and then, the node slowly reads its snapshot and its log. So it finds damage before a
// start or a follower needs the data. The state is in memory, and a new snapshot repairs the damage.
#ifndef CONCLAVE_NODE_SCRUB_H
#define CONCLAVE_NODE_SCRUB_H

#include "store.h"

struct consensus_scrub {
    uint64_t due_ns; // of the next read. UINT64_MAX: one is in flight, or there is no scrub
    uint64_t wanted; // the log is damaged, until the snapshot has reached this index
};

struct stage_consensus;

void consensus_scrub_begin(struct stage_consensus *stage);
uint32_t consensus_scrub(struct stage_consensus *stage); // when it is due
void consensus_scrubbed(struct stage_consensus *stage, struct store_request *request);

#endif
