// The audit trail of releases that an operator has forced.
#ifndef CONCLAVE_NODE_AUDIT_H
#define CONCLAVE_NODE_AUDIT_H

#include <stdbool.h>

#include "options.h"

// An operator forces a few releases at a time. If there are more than this at once, the rest is
// only counted.
#define AUDIT_KEPT 64u

// A ring from the consensus thread to the thread that writes the node's log.
struct consensus_audit {
    _Atomic uint32_t written, taken; // rise endlessly. Each is written by one thread only
    uint64_t old_until; // entries up to this index were written before the node started
    bool leader_heard;
    struct node_forced forced[AUDIT_KEPT];
};

struct stage_consensus;

// Call this with the commit index of each message from a leader.
static inline void audit_note_commit(struct consensus_audit *audit, uint64_t commit) {
    if (audit->leader_heard) return;
    audit->leader_heard = true;
    if (commit > audit->old_until) audit->old_until = commit;
}
// Call this for each FORCE_RELEASE that was applied.
void consensus_audit(struct stage_consensus *stage, uint64_t index,
                     const struct wire_request *request, const struct machine_reply *reply);

#endif
