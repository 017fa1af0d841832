// What this node can prove about the disks of other nodes.
//
// A machine that is put back from a snapshot cannot tell that it has lost entries. So each tick
// records how much of the log every voter has, and the other nodes tell it (roll_call.c).
#ifndef CONCLAVE_NODE_WITNESS_H
#define CONCLAVE_NODE_WITNESS_H

#include "conclave_ops.h"
#include "raft/raft.h"

struct consensus_witness {
    struct raft_log_end read; // the ticks in the log have been read up to this entry
};

struct stage_consensus;

// For the leader's next tick: the newest entry that each voter has on its disk, the leader included.
// Returns their number.
uint32_t witness_list(const struct stage_consensus *stage, struct wire_seen seen[WIRE_SEEN_MAX]);
// The newest entry that this other node is known to have had on its disk. Its log must never end
// before that entry. Not while a snapshot is being restored: the state has the older ticks.
struct raft_log_end witness_newest(struct stage_consensus *stage, uint16_t node);

#endif
