// Questions about a group, for the health check and for those who collect or show its nodes.
#include "base.h"
#include "byzantine.h"
#include "checker.h"
#include "members.h"

// A faulty node can claim any term. So a leader that more than f nodes name comes first.
static bool is_backed(const struct health_group *group, const struct health_node *leader) {
    uint32_t backers = 1;
    EACH_NODE(group, node) {
        backers += health_has_answered(node) && node->id != leader->id &&
                   node->report.status.leader == leader->id;
    }
    return backers > health_faults(group);
}

static bool outranks(const struct health_group *group, const struct health_node *a,
                     const struct health_node *b) {
    if (is_backed(group, a) != is_backed(group, b)) return is_backed(group, a);
    return a->report.status.term > b->report.status.term;
}

const struct health_node *health_leader(const struct health_group *group) {
    const struct health_node *leader = NULL;
    EACH_NODE(group, node) {
        if (health_has_answered(node) && node->report.status.role == WIRE_ROLE_LEADER &&
            (leader == NULL || outranks(group, node, leader)))
            leader = node;
    }
    return leader;
}

const struct wire_status *health_find_led(const struct health_group *group) {
    EACH_NODE(group, node) {
        if (health_has_answered(node) && node->report.status.leader != 0)
            return &node->report.status;
    }
    return NULL;
}

uint32_t health_faults(const struct health_group *group) {
    uint32_t nodes = 0;
    EACH_NODE(group, node) {
        if (node->report.status.flags & WIRE_STATUS_BFT)
            nodes = max_u32(nodes, node->report.status.nodes);
    }
    return nodes != 0 ? bft_faults_of(max_u32(BFT_NODES_MIN, min_u32(nodes, group->count))) : 0;
}

uint64_t health_highest_commit(const struct health_group *group) {
    uint64_t commits[HEALTH_NODES_MAX];
    uint32_t count = 0;
    EACH_NODE(group, node) {
        if (health_has_answered(node)) commits[count++] = node->report.status.commit;
    }
    return bft_reached_by(commits, count, health_faults(group) + 1);
}

bool health_lags(const struct health_node *node, uint64_t due) {
    const struct wire_status *status = &node->report.status;
    return health_has_answered(node) &&
           (status->applied < due || status->leader == 0 || status->flags & WIRE_STATUS_RECOVERING);
}

bool health_states_differ(const struct health_node *a, const struct health_node *b) {
    const struct wire_status *one = &a->report.status, *other = &b->report.status;
    return health_has_answered(a) && health_has_answered(b) && one->cluster == other->cluster &&
           one->applied == other->applied && one->state_hash != other->state_hash;
}

bool checker_sees(const struct health_node *node, uint16_t id, uint32_t state) {
    const struct wire_report *report = &node->report;
    const struct wire_member *member = members_find(&report->members, id);
    return member != NULL &&
           report->followers[member - report->members.list].progress.state == state;
}

bool health_is_blocked(const struct health_node *a, const struct health_node *b) {
    return a->id != b->id && (checker_sees(a, b->id, WIRE_PROGRESS_SILENT) ||
                              checker_sees(b, a->id, WIRE_PROGRESS_SILENT));
}

void health_take_members(struct health_group *group) {
    const struct health_node *leader = health_leader(group), *best = NULL;
    EACH_NODE(group, node) {
        if (node->answer == HEALTH_REPORT &&
            (best == NULL || node->report.members.version > best->report.members.version))
            best = node;
    }
    group->knows_followers = leader != NULL && leader->answer == HEALTH_REPORT;
    if (group->knows_followers) best = leader;
    group->members = best != NULL ? best->report.members : (struct wire_members){0};
    if (group->knows_followers)
        memcpy(group->followers, leader->report.followers, sizeof group->followers);
}

const struct wire_follower *health_follower(const struct health_group *group, uint16_t id) {
    if (!group->knows_followers) return NULL;
    const struct wire_member *member = members_find(&group->members, id);
    return member != NULL ? &group->followers[member - group->members.list] : NULL;
}
