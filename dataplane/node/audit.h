// The audit trail: see struct node_audit.
#ifndef CONCLAVE_NODE_AUDIT_H
#define CONCLAVE_NODE_AUDIT_H

#include <stdbool.h>

#include "core/core.h"
#include "packet.h"

// An operator makes a few changes at a time. If there are more than this at once, the rest is
// only counted.
#define AUDIT_KEPT 64u

// A ring from the consensus thread to the thread that writes the node's log.
struct consensus_audit {
    _Atomic uint32_t written, taken; // rise endlessly. Each is written by one thread only
    uint64_t old_until; // entries up to this index were written before the node started
    bool leader_heard;
    uint64_t denials_ns;  // the denials that were recorded have used up the time until then
    uint64_t releases_ns; // the same for releases by token
    struct node_audit records[AUDIT_KEPT];
};

struct stage_consensus;

// Call this with the commit index of each message from a leader.
static inline void audit_note_commit(struct consensus_audit *audit, uint64_t commit) {
    if (audit->leader_heard) return;
    audit->leader_heard = true;
    if (commit > audit->old_until) audit->old_until = commit;
}
static inline bool audit_may_concern(const struct machine_reply *reply) {
    return reply->status >= WIRE_FULL || reply->op == WIRE_OP_FORCE_RELEASE ||
           reply->op == WIRE_OP_ACCESS_CHANGE || reply->foreign || reply->by_token;
}
// In these three, `endpoint` is the client's, or 0. The first is for applied entries that may concern the audit.
void consensus_audit(struct stage_consensus *stage, uint64_t index, uint64_t endpoint,
                     const struct wire_request *request, const struct machine_reply *reply);
// `sender` may be NULL, and the stamp then says who it was.
void consensus_audit_denial(struct stage_consensus *stage, uint64_t endpoint,
                            const struct wire_request *request, uint16_t denial,
                            const struct packet_sender *sender);
void consensus_audit_members(struct stage_consensus *stage, uint64_t endpoint,
                             const struct wire_request *request);

#endif
