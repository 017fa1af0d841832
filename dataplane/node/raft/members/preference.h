// Which member should lead, if an operator has ranked them: pure decisions. ranking.c acts on them.
//
// Ranks play no part in elections, so they never delay a failover. Instead, the leader watches the
// other members, and transfers its leadership (thesis 3.10) to one with a better rank that has been
// healthy for `steady_ns`.
//
// Some faults show only when a node leads. So each node notes the *setbacks* of the others: a
// ranked member has failed to take the lead, or has soon lost it to one with a worse rank. Each
// setback doubles the time for which that member must be healthy.
#ifndef CONCLAVE_NODE_PREFERENCE_H
#define CONCLAVE_NODE_PREFERENCE_H

#include "base.h"
#include "conclave_ops.h"

#define PREFERENCE_STEADY_NS (5 * SECOND_NS)
// A member's setbacks are forgotten when it has led for as long as the longest wait.
#define PREFERENCE_SETBACKS_MAX 7u
// Sound disks and hosts stall now and then. So a lag does not restart the wait, but prolongs it by
// this many times its length.
#define PREFERENCE_LAG_COST 8u
// A new leader would begin to send a snapshot or a backup anew. So the leader waits for the end of
// such a transfer, but at most so many times `steady_ns`, because the end may never come.
#define PREFERENCE_BUSY_WAITS 12u

struct preference_member {
    uint16_t id;
    uint8_t rank; // 0: none
    uint8_t setbacks;
    // The rest is only for the leader.
    enum wire_obstacle obstacle; // at the last look
    bool passed_over;    // an operator has chosen another, and this one has been healthy since
    uint64_t healthy_ns; // for how long, less the cost of its lags
};

struct preference {
    uint64_t steady_ns;
    uint32_t group; // the group's number. Groups choose different members among those of equal rank
    uint16_t leader; // the last leader that was known
    uint64_t leader_since_ns;
    bool busy; // the leader sends a snapshot or a backup
    uint32_t count;
    struct preference_member list[WIRE_MEMBERS_MAX]; // as in the table of members
};

// ---- On every node

// If members or ranks have changed, this forgets all that was noted. True: some member has a rank.
bool preference_follow_table(struct preference *preference, const struct wire_members *table);
// `leader` leads, or is being asked to. 0: none is known. True: the previous leader gets a setback.
bool preference_note_leader(struct preference *preference, uint16_t leader, uint64_t now_ns);

// ---- On the leader

struct preference_facts {
    bool works;       // the member answers, and has all its data
    bool stays_voter; // the member votes, and is not leaving
    uint16_t fitness; // flags from its replies: unsteady, bad disk, voters that it reaches
    uint32_t reached; // the voters that answer the leader, and the leader
    bool lossy;       // the member's link loses packets, and that of another voter does not
    bool lags;        // it lacks an entry that was committed half an election timeout ago
};
enum wire_obstacle preference_obstacle(const struct preference_facts *facts); // to its leading

// The member has been in this state for `elapsed_ns`.
void preference_observe(struct preference_member *member, enum wire_obstacle seen,
                        uint64_t elapsed_ns);
void preference_keep_leader(struct preference *preference); // an operator has chosen the leader

uint16_t preference_choose(const struct preference *preference); // 0: the leader stays
// For a leader that has to go: the ranked member that is best, and healthy now. 0: none.
uint16_t preference_next_leader(const struct preference *preference);
struct wire_precedence preference_precedence(const struct preference *preference, uint16_t id);

#endif
