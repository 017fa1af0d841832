// Reads and changes tables of members (struct wire_members). No system calls, so the consensus core
// uses it too.
#ifndef CONCLAVE_MEMBERS_H
#define CONCLAVE_MEMBERS_H

#include <stdbool.h>

#include "conclave_ops.h"

// Is this a table that a leader may have written?
bool members_are_sound(const void *bytes, uint32_t length);
bool member_change_is_sound(const struct wire_request *request, const uint8_t *value);

static inline bool member_votes(const struct wire_member *member) { // accepts NULL
    return member != NULL && (member->flags & WIRE_MEMBER_VOTES) != 0;
}
const struct wire_member *members_find(const struct wire_members *members, uint16_t id); // or NULL
struct wire_member *members_edit(struct wire_members *members, uint16_t id);             // or NULL
uint32_t members_voters(const struct wire_members *members);
// The number of nodes that vote in only one of the two tables.
uint32_t members_voters_changed(const struct wire_members *a, const struct wire_members *b);
// Was this id a member, or is it too low to become one?
bool members_have_retired(const struct wire_members *members, uint16_t id);
void members_drop(struct wire_members *members, uint16_t id);

// Applies an operator's request (WIRE_OP_MEMBER_CHANGE) to the goals and addresses. Who votes does
// not change. If the table already is as requested, it stays as it is. 0, or enum wire_refusal.
uint16_t members_apply_request(struct wire_members *members, const struct wire_request *request,
                               uint32_t groups);
// Gives the table of a later group the goals and addresses that the first group has.
void members_follow(struct wire_members *members, const struct wire_members *first);
// Has the first group done something that this later group has yet to begin?
bool members_lag(const struct wire_members *members, const struct wire_members *first);

#endif
