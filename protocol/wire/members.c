// Tables of members, and the goals that operators set in them. See members.h.
#include "members.h"

#include <string.h>

static const struct wire_member nobody;

const struct wire_member *members_find(const struct wire_members *members, uint16_t id) {
    for (uint32_t i = 0; i < members->count; i++)
        if (members->list[i].id == id) return &members->list[i];
    return NULL;
}

struct wire_member *members_edit(struct wire_members *members, uint16_t id) {
    const struct wire_member *member = members_find(members, id);
    return member != NULL ? &members->list[member - members->list] : NULL;
}

uint8_t members_rank(const struct wire_members *members, const struct wire_member *member) {
    for (uint32_t i = 0; i < members->count && member != NULL; i++) {
        if (member->goal != WIRE_GOAL_GONE) return member->rank <= WIRE_RANK_MAX ? member->rank : 0;
        member = members_find(members, member->successor);
    }
    return 0;
}

uint32_t members_voters(const struct wire_members *members) {
    uint32_t voters = 0;
    for (uint32_t i = 0; i < members->count; i++) voters += member_votes(&members->list[i]);
    return voters;
}

static uint32_t voters_only_in(const struct wire_members *a, const struct wire_members *b) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < a->count; i++)
        count += member_votes(&a->list[i]) && !member_votes(members_find(b, a->list[i].id));
    return count;
}

uint32_t members_voters_changed(const struct wire_members *a, const struct wire_members *b) {
    return voters_only_in(a, b) + voters_only_in(b, a);
}

bool members_have_retired(const struct wire_members *members, uint16_t id) {
    return id <= members->retired && members_find(members, id) == NULL;
}

uint16_t members_lowest_free_id(const struct wire_members *members) {
    uint16_t id = (uint16_t)(members->retired + 1);
    while (members_find(members, id) != NULL) id++;
    return id;
}

void members_drop(struct wire_members *members, uint16_t id) {
    struct wire_member *member = members_edit(members, id),
                       *last = &members->list[--members->count];
    if (member_is_unheard(member))
        members->withdrawn = id;
    else if (id > members->retired)
        members->retired = id;
    memmove(member, member + 1, (size_t)(last - member) * sizeof *member);
    *last = nobody;
}

struct wire_members members_for_clients(const struct wire_members *members) {
    struct wire_members plain = *members;
    plain.withdrawn = 0;
    for (struct wire_member *member = plain.list; member < plain.list + plain.count; member++) {
        member->flags &= (uint8_t)~WIRE_MEMBER_UNHEARD;
        member->successor = member_successor(member);
    }
    return plain;
}

// ---------------------------------------------------------------- checking

static bool member_is_sound(const struct wire_members *members, const struct wire_member *member) {
    return member->id != 0 && members_find(members, member->id) == member &&
           member->goal >= WIRE_GOAL_VOTER && member->goal <= WIRE_GOAL_GONE &&
           member->flags <= (WIRE_MEMBER_FORCED | WIRE_MEMBER_UNHEARD) &&
           !(member_votes(member) && member_is_unheard(member));
}

bool members_are_sound(const void *bytes, uint32_t length) {
    struct wire_members members;
    if (length != sizeof members) return false;
    memcpy(&members, bytes, sizeof members);
    if (members.version == 0 || members.count > WIRE_MEMBERS_MAX || members.reserved != 0)
        return false;
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++)
        if (i < members.count ? !member_is_sound(&members, &members.list[i])
                              : memcmp(&members.list[i], &nobody, sizeof nobody) != 0)
            return false;
    uint32_t voters = members_voters(&members);
    return voters >= 1 && voters <= WIRE_VOTERS_MAX;
}

bool member_change_is_sound(const struct wire_request *request, const uint8_t *value) {
    struct wire_member_change change;
    if (request->mode == WIRE_CHANGE_NOTHING) return request->value_length == 0;
    if (request->value_length != sizeof change) return false;
    memcpy(&change, value, sizeof change);
    bool replaces = request->mode == WIRE_CHANGE_REPLACE;
    bool has_address =
        request->mode == WIRE_CHANGE_ADD || request->mode == WIRE_CHANGE_MOVE || replaces;
    bool fits = request->mode == WIRE_CHANGE_RANK
                    ? change.rank <= WIRE_RANK_MAX
                    : (change.old != 0) == replaces && change.old != change.id;
    return change.id != 0 && (change.port != 0) == has_address && fits &&
           change.flags <= (WIRE_CHANGE_LEARNER | WIRE_CHANGE_FORCE);
}

// ---------------------------------------------------------------- what operators ask for

static uint32_t count_goal(const struct wire_members *members, enum wire_goal goal) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < members->count; i++) count += members->list[i].goal == goal;
    return count;
}

// Each group has a port of its own.
static uint16_t set_address(struct wire_members *members, struct wire_member *member,
                            const struct wire_member_change *change, uint32_t groups) {
    if (change->port + groups - 1 > UINT16_MAX) return WIRE_REFUSAL_ADDRESS;
    for (const struct wire_member *other = members->list; other < members->list + members->count;
         other++) {
        bool overlap = other->port < change->port + groups && change->port < other->port + groups;
        // A new node may take the address of the node that it replaces.
        if (other != member && other->id != change->old && member_successor(other) != change->id &&
            overlap && memcmp(other->ip, change->ip, sizeof other->ip) == 0)
            return WIRE_REFUSAL_ADDRESS;
    }
    memcpy(member->ip, change->ip, sizeof member->ip);
    member->port = change->port;
    return 0;
}

static uint16_t add_member(struct wire_members *members, const struct wire_member_change *change,
                           uint8_t goal, struct members_rules rules) {
    const struct wire_member *there = members_find(members, change->id);
    if (there != NULL) {
        bool same = there->port == change->port && there->goal == goal &&
                    memcmp(there->ip, change->ip, sizeof there->ip) == 0;
        return same ? 0 : WIRE_REFUSAL_ID_IN_USE;
    }
    if (change->id <= members->retired) return WIRE_REFUSAL_ID_RETIRED;
    if (members->count == WIRE_MEMBERS_MAX) return WIRE_REFUSAL_MEMBERS;
    struct wire_member *member = &members->list[members->count++];
    *member = (struct wire_member){.id = change->id, .goal = goal, .flags = WIRE_MEMBER_UNHEARD};
    return set_address(members, member, change, rules.groups);
}

// For an id that is no member: a request that it leaves has nothing left to do.
// The table names only the last unheard member that has left. Others may have gone before it while a
// request was being repeated for its answer.
static bool may_have_left(const struct wire_members *members, uint16_t id,
                          struct members_rules rules) {
    return id <= members->retired || id == members->withdrawn ||
           (rules.overtaken && members->withdrawn != 0);
}

// The members that wait for `leaving` wait for `next` instead. If that is 0, the voters among them
// stay, with its rank. The others were never going to wait.
static void redirect_waiting(struct wire_members *members, uint16_t leaving, uint16_t next) {
    uint8_t rank = members_rank(members, members_find(members, leaving));
    for (struct wire_member *old = members->list; old < members->list + members->count; old++) {
        if (member_successor(old) != leaving) continue;
        old->successor = next;
        if (next != 0 || !member_votes(old)) continue;
        old->goal = WIRE_GOAL_VOTER;
        old->rank = rank;
    }
}

static uint16_t replace_member(struct wire_members *members,
                               const struct wire_member_change *change,
                               struct members_rules rules) {
    struct wire_member *old = members_edit(members, change->old);
    const struct wire_member *successor = members_find(members, change->id);
    bool begun = successor != NULL && successor->goal != WIRE_GOAL_GONE &&
                 (old != NULL ? member_successor(old) == change->id
                              : may_have_left(members, change->old, rules));
    if (begun) return add_member(members, change, successor->goal, rules);
    if (old == NULL) return WIRE_REFUSAL_NO_MEMBER;
    if (old->goal == WIRE_GOAL_GONE) return WIRE_REFUSAL_LEAVING;
    if (successor != NULL) return WIRE_REFUSAL_ID_IN_USE;
    uint8_t goal = old->goal, rank = members_rank(members, old);
    old->goal = WIRE_GOAL_GONE;
    old->successor = change->id;
    if (!member_votes(old)) redirect_waiting(members, old->id, change->id); // it will never vote
    uint16_t refusal = add_member(members, change, goal, rules);
    if (refusal == 0) members_edit(members, change->id)->rank = rank;
    return refusal;
}

// Removing a successor cancels the replacement, unless the successor is being replaced itself.
static void remove_member(struct wire_members *members, struct wire_member *member, bool forced) {
    redirect_waiting(members, member->id, member_successor(member));
    member->goal = WIRE_GOAL_GONE;
    member->successor = 0;
    if (forced) member->flags |= WIRE_MEMBER_FORCED;
}

static uint16_t change_member(struct wire_members *members, uint8_t mode,
                              const struct wire_member_change *change, struct members_rules rules) {
    struct wire_member *member = members_edit(members, change->id);
    if (mode == WIRE_CHANGE_REPLACE) return replace_member(members, change, rules);
    if (mode == WIRE_CHANGE_ADD)
        return add_member(members, change,
                          change->flags & WIRE_CHANGE_LEARNER ? WIRE_GOAL_LEARNER : WIRE_GOAL_VOTER,
                          rules);
    if (member == NULL)
        return mode == WIRE_CHANGE_REMOVE && may_have_left(members, change->id, rules)
                   ? 0
                   : WIRE_REFUSAL_NO_MEMBER;
    if (mode == WIRE_CHANGE_MOVE) return set_address(members, member, change, rules.groups);
    if (mode == WIRE_CHANGE_REMOVE) {
        remove_member(members, member, (change->flags & WIRE_CHANGE_FORCE) != 0);
        return 0;
    }
    if (member->goal == WIRE_GOAL_GONE) return WIRE_REFUSAL_LEAVING;
    if (mode == WIRE_CHANGE_PROMOTE) member->goal = WIRE_GOAL_VOTER;
    if (mode == WIRE_CHANGE_RANK) member->rank = change->rank;
    return 0;
}

uint16_t members_apply_change(struct wire_members *members, uint8_t mode,
                              const struct wire_member_change *change, struct members_rules rules) {
    struct wire_members next = *members;
    uint16_t refusal = change_member(&next, mode, change, rules);
    if (refusal != 0) return refusal;
    if (count_goal(&next, WIRE_GOAL_VOTER) == 0) return WIRE_REFUSAL_LAST_VOTER;
    if (count_goal(&next, WIRE_GOAL_VOTER) > WIRE_VOTERS_MAX) return WIRE_REFUSAL_VOTERS;
    next.version += memcmp(&next, members, sizeof next) != 0;
    *members = next;
    return 0;
}
