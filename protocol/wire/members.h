// Reads and changes tables of members (struct wire_members). No system calls, so the consensus core
// uses it too.
#ifndef CONCLAVE_MEMBERS_H
#define CONCLAVE_MEMBERS_H

#include "conclave_ops.h"

// Is this a table that a leader may have written?
bool members_are_sound(const void *bytes, uint32_t length);
bool member_change_is_sound(const struct wire_request *request, const uint8_t *value);

static inline bool member_votes(const struct wire_member *member) { // accepts NULL
    return member != NULL && (member->flags & WIRE_MEMBER_VOTES) != 0;
}
static inline bool member_is_unheard(const struct wire_member *member) { // accepts NULL
    return member != NULL && (member->flags & WIRE_MEMBER_UNHEARD) != 0;
}
static inline uint16_t member_successor(const struct wire_member *member) { // 0: none
    return member->goal == WIRE_GOAL_GONE ? member->successor : 0;
}
// A member that is being replaced has the rank of its successor. 0: none, also for NULL.
uint8_t members_rank(const struct wire_members *members, const struct wire_member *member);
const struct wire_member *members_find(const struct wire_members *members, uint16_t id); // or NULL
struct wire_member *members_edit(struct wire_members *members, uint16_t id);             // or NULL
uint32_t members_voters(const struct wire_members *members);
// The number of nodes that vote in only one of the two tables.
uint32_t members_voters_changed(const struct wire_members *a, const struct wire_members *b);
// Is the id *retired*: was it a member, or is it too low to become one?
bool members_have_retired(const struct wire_members *members, uint16_t id);
uint16_t members_lowest_free_id(const struct wire_members *members); // 0: none is left
// Removes the member. Retires its id, unless no leader has ever heard from it. Such a node has
// never had a complete disk, so its packets and its disk can't count for a later one.
void members_drop(struct wire_members *members, uint16_t id);
// A copy of the table without the parts that released clients would refuse.
struct wire_members members_for_clients(const struct wire_members *members);

struct members_rules {
    uint32_t groups;
    bool overtaken; // the request was made for another version of the table
};
// Applies an operator's request (WIRE_OP_MEMBER_CHANGE) to the goals and addresses. Who votes does
// not change. If the table already is as requested, it stays as it is. 0, or enum wire_refusal.
uint16_t members_apply_change(struct wire_members *members, uint8_t mode,
                              const struct wire_member_change *change, struct members_rules rules);

// ---- members_steps.c

struct members_view { // what a leader knows about the members. Bit i stands for list[i]
    uint16_t leader;
    uint32_t answer;    // members that the leader hears from
    uint32_t work;      // members that answer and have all their data
    uint32_t caught_up; // learners that also keep up with the log
};
// Why the leader refuses a request that the table alone would allow. 0, or enum wire_refusal.
uint16_t members_check_change(const struct wire_members *members, const struct members_view *view,
                              uint8_t mode, const struct wire_member_change *change);
// For the first group: takes WIRE_MEMBER_UNHEARD from the members that answer.
void members_note_answers(struct wire_members *members, const struct members_view *view);
// Lets one member vote or leave, if one is ready for that. Returns the voters (bit i for list[i]) to
// which the leader can hand over, if the leader itself is the next to leave. Otherwise 0.
uint32_t members_step(struct wire_members *members, const struct members_view *view);

// Gives the table of a later group the goals and addresses that the first group has.
void members_follow(struct wire_members *members, const struct wire_members *first);
// Has the first group done something that this later group has yet to begin?
bool members_lag(const struct wire_members *members, const struct wire_members *first);
// A node that has left the first group gets no newer table there. If it leads a later group, and its
// last table is too old for that group, this returns the bit of the voter to hand over to. Otherwise 0.
uint32_t members_better_informed(const struct wire_members *members,
                                 const struct wire_members *first, const struct members_view *view);

#endif
