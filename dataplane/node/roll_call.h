// Roll calls: nodes tell each other what their disks contain.
#ifndef CONCLAVE_NODE_ROLL_CALL_H
#define CONCLAVE_NODE_ROLL_CALL_H

#include "raft/raft.h"
#include "store.h"
#include "wire.h"

struct consensus_roll_call {
    uint64_t due_ns;  // nothing to ask or to decide before this time
    uint64_t disk_id; // of this node's disk
    uint16_t disk;    // enum wire_disk: what the node found at its start, or learned since
    bool first_start; // the cluster has begun since this node started, and has no feature level yet
    // Of the nodes that have sent their table, the one with the newest log. Version 0: none.
    struct wire_members_message other;
};

// Ask at once if this node's role has changed, if it has lost its leader, or if another node lacks entries that it had.
static inline bool roll_call_is_due(const struct consensus_roll_call *roll_call,
                                    const struct raft_effects *effects, uint64_t now_ns) {
    return now_ns >= roll_call->due_ns ||
           (effects->role_changed | effects->leader_lost | effects->outdated_peers) != 0;
}

struct stage_consensus;
struct peer;

void consensus_roll_call_begin(struct stage_consensus *stage, const struct store_recovered *found);
uint32_t consensus_roll_call(struct stage_consensus *stage);
// `peer` is NULL if this node does not accept the sender at this endpoint.
void consensus_on_hello(struct stage_consensus *stage, const struct wire_hello *hello,
                        uint16_t source, uint64_t endpoint, struct peer *peer);
void consensus_on_members(struct stage_consensus *stage,
                          const struct wire_members_message *message);
// False: Raft must not see this vote yet. First, its sender and this node have to tell each other
// what they know about the other one's disk.
bool consensus_admit_vote(struct stage_consensus *stage, const struct wire_vote *vote,
                          struct peer *peer);
// The same for entries and snapshots, from a node that has not answered the roll call yet.
bool consensus_admit_unheard_leader(struct stage_consensus *stage, struct peer *peer);
// The highest feature level that all nodes support; 0 if one of them has not said it recently.
uint32_t consensus_common_level(const struct stage_consensus *stage);
void consensus_end_first_start(struct stage_consensus *stage); // the cluster has its feature level
// Notes the cluster's birth id once it is known, and the end of a founder's task.
void consensus_learn_birth(struct stage_consensus *stage);

// ---- for readmission.c

// The members in a WIRE_HELLO. The lowest bit of an answer is inverted if the sender expects the
// receiver at another address.
uint32_t roll_call_hash(const struct wire_members *members);
uint16_t roll_call_own_disk(const struct stage_consensus *stage);              // enum wire_disk
struct raft_log_end roll_call_own_newest(const struct stage_consensus *stage); // or its floor
struct raft_log_end roll_call_log_end(const struct stage_consensus *stage);
bool roll_call_is_fresh(const struct stage_consensus *stage, const struct peer *peer);
// The table of another node whose log is newer than this node's. NULL: none is known.
const struct wire_members *roll_call_newer_table(const struct stage_consensus *stage);
// Decides whether this node, whose disk is blank or moved, may vote from now on. `readmitted` gets the
// term and the end of the newest log of all nodes: it votes only for logs that reach this end.
bool readmission_is_due(struct stage_consensus *stage, struct raft_event *readmitted);

#endif
