// Whether the cluster goes on serving without one of its nodes. See health_may_stop().
//
// A voter counts only if it has answered the caller itself. A leader learns of a stop late, so its
// word could count the node that was stopped a moment ago.
#include "byzantine.h"
#include "checker.h"
#include "members.h"

struct inquiry { // about one group
    const struct health_cluster *cluster;
    const struct health_group *group;
    uint16_t id;           // the node that is to stop
    struct node_set unfit; // other nodes that the quorum cannot rely on
    bool is_unfit;         // the group as a whole
    health_sink sink;
    void *context;
};

// Such a node votes, but the cluster would soon refuse writes if it depended on that vote.
static bool will_fail(const struct health_finding *finding) {
    return finding->kind == HEALTH_DISK_FULL || finding->kind == HEALTH_SNAPSHOT_FAILED ||
           (finding->kind == HEALTH_LIES && finding->severity == HEALTH_PROBLEM);
}

static bool prevents_start(const struct health_finding *finding) {
    return finding->kind == HEALTH_CONFIG_UNUSABLE || finding->kind == HEALTH_CERTIFICATE_UNUSABLE;
}

static void collect_unfit_nodes(void *context, const struct health_finding *finding) {
    struct inquiry *inquiry = context;
    bool is_silent = finding->kind == HEALTH_DOWN;
    if (finding->group != inquiry->group->number && finding->group != HEALTH_WHOLE_NODES) return;
    if (finding->node == inquiry->id && prevents_start(finding))
        inquiry->sink(inquiry->context, finding);
    if (!finding->stops && !will_fail(finding) && !is_silent) return;
    if (finding->node == inquiry->id || (is_silent && finding->node == 0)) return;
    inquiry->is_unfit |= finding->node == 0;
    if (!node_set_has(&inquiry->unfit, finding->node))
        inquiry->unfit.ids[inquiry->unfit.count++] = finding->node;
    inquiry->sink(inquiry->context, finding);
}

static bool votes(const struct health_group *group, uint16_t id) {
    return member_votes(members_find(&group->members, id));
}

// Two endpoints can lead to one node.
static const struct health_node *find_answer(const struct health_group *group, uint16_t id) {
    EACH_NODE(group, node) {
        if (node->id == id && health_has_answered(node)) return node;
    }
    return NULL;
}

// A node can execute entries that only the other nodes have stored.
static bool has_stored(const struct wire_status *status, uint64_t due) {
    return status->flags & WIRE_STATUS_MEMORY || status->durable >= due;
}

static bool counts_for_quorum(const struct inquiry *inquiry, const struct health_node *node) {
    const struct health_group *group = inquiry->group;
    const struct wire_follower *seen = health_follower(group, node->id);
    return find_answer(group, node->id) == node && node->id != inquiry->id &&
           votes(group, node->id) && !node_set_has(&inquiry->unfit, node->id) &&
           !health_lags(node, group->due) && has_stored(&node->report.status, group->due) &&
           (seen == NULL || seen->progress.state != WIRE_PROGRESS_CATCHES_UP);
}

// The most voters that a next leader could count on, with itself.
static uint32_t count_fit(const struct inquiry *inquiry) {
    uint32_t most = 0;
    EACH_NODE(inquiry->group, leader) {
        uint32_t count = 0;
        EACH_NODE(inquiry->group, node) {
            count += counts_for_quorum(inquiry, node) && !health_is_blocked(leader, node);
        }
        if (counts_for_quorum(inquiry, leader)) most = max_u32(most, count);
    }
    return most;
}

static enum health_stop may_stop_in_group(struct inquiry *inquiry) {
    const struct health_group *group = inquiry->group;
    const struct health_node *own = find_answer(group, inquiry->id);
    struct checker checker = {inquiry->cluster, group, .sink = inquiry->sink,
                              .context = inquiry->context};
    if (group->members.count == 0) {
        checker_emit(&checker, HEALTH_NEEDED, inquiry->id,
                     "No node has told who the voters are, and nodes before 0.8.0 cannot: see "
                     "'conclave status --check'.");
        return HEALTH_STOP_LATER;
    }
    if (!votes(group, inquiry->id) || (own && own->report.status.flags & WIRE_STATUS_RECOVERING))
        return HEALTH_STOP_NOW;
    (void)health_evaluate(inquiry->cluster, collect_unfit_nodes, inquiry);
    uint32_t voters = members_voters(&group->members), fit = count_fit(inquiry);
    uint32_t quorum = health_faults(group) > 0 ? bft_quorum_of(voters) : voters / 2 + 1;
    if (voters <= quorum) {
        checker_emit(&checker, HEALTH_NEEDED, inquiry->id,
                     "The cluster has %u voter%s, and serves nobody while node %u is stopped. It "
                     "needs three to do without one.",
                     voters, voters == 1 ? "" : "s", inquiry->id);
        return HEALTH_STOP_NEVER;
    }
    if (fit < quorum)
        checker_emit(&checker, HEALTH_NEEDED, inquiry->id,
                     "Node %u is needed: the cluster needs %u of its %u voters, but only %u of the "
                     "others answer this command, have stored the log, and reach each other.",
                     inquiry->id, quorum, voters, fit);
    return fit < quorum || inquiry->is_unfit ? HEALTH_STOP_LATER : HEALTH_STOP_NOW;
}

enum health_stop health_may_stop(const struct health_cluster *cluster, uint16_t id,
                                 health_sink sink, void *context) {
    enum health_stop answer = HEALTH_STOP_NOW;
    for (uint32_t g = 0; g < cluster->count && answer == HEALTH_STOP_NOW; g++)
        answer = may_stop_in_group(
            &(struct inquiry){cluster, &cluster->groups[g], id, .sink = sink, .context = context});
    return answer;
}
