// Changes of members. An operator only sets goals in the table. The leader then moves towards them, one
// log entry at a time, so a command that is cut off or a leader that dies leaves nothing half done.
#ifndef CONCLAVE_NODE_MEMBER_CHANGES_H
#define CONCLAVE_NODE_MEMBER_CHANGES_H

#include <stdatomic.h>
#include <stdbool.h>

#include "conclave_ops.h"

struct consensus_members {
    bool proposed;        // `next` is in an event of this round
    bool own_is_recorded; // a table has had this node's address since its start
    bool removed;
    uint64_t due_ns;         // of the next step
    uint64_t transferred_ns; // when this leader last tried to hand over
    struct wire_members next;
    // The table of the first group, for the others. Another thread writes `offered` while it is not full.
    struct wire_members first, offered;
    atomic_bool offered_is_full;
};

struct stage_consensus;

// Leader: answers a WIRE_OP_MEMBER_CHANGE, or passes it on as a read if there is nothing to do.
void consensus_change_members(struct stage_consensus *stage, uint64_t endpoint,
                              const struct wire_request *request);
void consensus_answer_member_list(struct stage_consensus *stage, uint64_t endpoint,
                                  const struct wire_request *request);
void consensus_members_step(struct stage_consensus *stage);    // a ready leader, when it is due
void consensus_members_stepped(struct stage_consensus *stage); // after raft_step()
// Asks `to` to lead (0: any voter), unless that was just tried.
void consensus_hand_over(struct stage_consensus *stage, uint16_t to);

uint64_t consensus_members_due_ns(const struct stage_consensus *stage);

#endif
