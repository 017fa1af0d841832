// Which nodes work, and whether they agree.

#include "checker.h"

#define STUCK_MS       5000u
#define ESTABLISHED_MS 3000u

// All nodes have the same durability, so any of them can tell.
static bool is_in_memory(const struct health_group *group) {
    EACH_NODE(group, node) {
        if (node->report.status.flags & WIRE_STATUS_MEMORY) return true;
    }
    return false;
}

static const char *behind_advice(const struct health_group *group) {
    return is_in_memory(group) ? "If that lasts, check its CPUs and its network."
                               : "If that lasts, check its disk and its network.";
}

// ---------------------------------------------------------------- contradictions

// In the Byzantine mode, one faulty node can cause a contradiction, and must not stop the clients.
static const char *advice_or(const struct checker *checker, const char *with_raft) {
    if (health_faults(checker->group) == 0) return with_raft;
    return "one of them is faulty, but the answers are still right. Stop the one that differs "
           "from the other nodes, and see docs/operating/byzantine.md";
}

static void compare_states(struct checker *checker, const struct health_node *a,
                           const struct health_node *b) {
    const struct wire_status *one = &a->report.status, *other = &b->report.status;
    if (one->cluster != other->cluster) {
        checker_emit(checker, HEALTH_CLUSTERS_DIFFER, 0,
                     "%s and %s belong to different clusters (0x%jx and 0x%jx): check the list of "
                     "endpoints.",
                     a->endpoint, b->endpoint, (uintmax_t)one->cluster, (uintmax_t)other->cluster);
        return;
    }
    if (health_states_differ(a, b))
        checker_emit(checker, HEALTH_STATE_DIFFERS, 0,
                     "%s and %s have executed the same %ju entries with different results: %s.",
                     a->endpoint, b->endpoint, (uintmax_t)one->applied,
                     advice_or(checker,
                               "stop all clients that write, keep both data directories, and "
                               "report a bug"));
    if (one->role == WIRE_ROLE_LEADER && other->role == WIRE_ROLE_LEADER &&
        one->term == other->term && one->node != other->node)
        checker_emit(checker, HEALTH_TWO_LEADERS, 0, "%s and %s are both leader in term %ju: %s.",
                     a->endpoint, b->endpoint, (uintmax_t)one->term,
                     advice_or(checker, "keep both data directories, and report a bug"));
}

void check_contradictions(struct checker *checker) {
    const struct health_group *group = checker->group;
    uint32_t before = checker->verdict.counts[HEALTH_PROBLEM];
    EACH_NODE(group, a) {
        for (const struct health_node *b = a + 1; b < group->nodes + group->count; b++)
            if (health_has_answered(a) && health_has_answered(b)) compare_states(checker, a, b);
    }
    checker->verdict.contradiction |= checker->verdict.counts[HEALTH_PROBLEM] > before;
}

// ---------------------------------------------------------------- nodes that do not vote

// Names the nodes: "nodes 2 and 3".
static const char *node_list_text(const uint16_t ids[WIRE_HEALTH_NODES], char text[96]) {
    size_t length = 0, count = 0;
    while (count < WIRE_HEALTH_NODES && ids[count]) count++;
    length = (size_t)sprintf(text, count == 1 ? "node " : "nodes ");
    for (size_t i = 0; i < count; i++) {
        const char *between = i == 0 ? "" : i + 1 == count ? " and " : ", ";
        length += (size_t)sprintf(text + length, "%s%u", between, ids[i]);
    }
    return count ? text : "the other nodes";
}

static const char *const reasons[] = {
    [WIRE_WAIT_FIRST_START] = "A new cluster starts when all its nodes run. Waiting for %s.",
    [WIRE_WAIT_COPY] = "Its data directory was copied, restored or damaged. It votes again when a "
                       "leader has brought it up to date, or when all nodes run. Waiting for %s.",
    [WIRE_WAIT_LEADER] = "Its disk has lost data. It votes again when a leader has brought it up "
                         "to date, which needs ",
    [WIRE_WAIT_OPERATOR] =
        "Most nodes have lost their data, so the cluster does not start by itself. Bring back the "
        "missing disks, or see conclave cluster recover --help.",
    [WIRE_WAIT_ENTRIES] =
        "Its log is damaged, and no node that runs has the missing entries. Start the nodes that "
        "are down. If all nodes run, see conclave cluster recover --help.",
    [WIRE_WAIT_MEMBERS] = "Its list of nodes differs from that of %s: set [cluster] nodes to the "
                          "same list on all nodes.",
    [WIRE_WAIT_CLUSTER_UID] =
        "Its data belongs to another cluster than that of %s. Both have the same "
        "id, but were started separately: check data_dir.",
    [WIRE_WAIT_JOIN] = "It is not a member of the cluster yet: see conclave member add --help.",
    [WIRE_WAIT_REMOVED] =
        "It has been removed from the cluster: stop it, and take it out of the list of "
        "endpoints.",
    [WIRE_WAIT_SETTINGS] =
        "Its [raft] log_size differs from that of %s: set the same on all nodes.",
    [WIRE_WAIT_RESTORE] = "Too many nodes have lost their data for the Byzantine mode: see "
                          "docs/operating/byzantine.md.",
    [WIRE_WAIT_ADDRESS] =
        "It is expected at another address by %s: see conclave member move --help.",
    [WIRE_WAIT_BOOTSTRAP] =
        "Its data directory is empty. If this is a new cluster, run 'conclave cluster init' once. "
        "Otherwise check that its disk is mounted, and start the nodes that have data. If none "
        "has, restore a backup.",
};
static_assert(HEALTH_BOOTSTRAP_OFF - HEALTH_FIRST_START ==
                  WIRE_WAITS_END - 1 - WIRE_WAIT_FIRST_START,
              "a kind for each reason");

// With durability = memory, no disk has the state, and `cluster recover` refuses.
static const char *reason_in_memory(uint16_t wait) {
    if (wait == WIRE_WAIT_LEADER)
        return "It has restarted, and so lost its log. It votes again when a leader has brought it "
               "up to date, which needs ";
    if (wait == WIRE_WAIT_OPERATOR || wait == WIRE_WAIT_RESTORE)
        return "Too many nodes have restarted, and with durability = memory this means that the "
               "state is lost. Before you restart any other node, save what is left with 'conclave "
               "snapshot save --without-leader'. Then start all nodes with empty data directories, "
               "and run 'conclave cluster init'.";
    if (wait == WIRE_WAIT_BOOTSTRAP)
        return "Its data directory is empty. If no node that runs has the state, run 'conclave "
               "cluster init' to begin without data.";
    return reasons[wait];
}

static void explain_why_node_waits(struct checker *checker, const struct health_node *node) {
    const struct wire_health *health = &node->report.health;
    uint16_t wait = health->wait < WIRE_WAITS_END ? health->wait : WIRE_WAIT_LEADER;
    bool is_byzantine = node->report.status.flags & WIRE_STATUS_BFT;
    char ids[96], why[400];
    bool memory = node->report.status.flags & WIRE_STATUS_MEMORY;
    (void)snprintf(why, sizeof why, memory ? reason_in_memory(wait) : reasons[wait],
                   node_list_text(health->on, ids));
    if (wait == WIRE_WAIT_FIRST_START && !is_byzantine)
        (void)sprintf(strchr(why, 0), " To start a new cluster without them, restart this node "
                                      "with conclaved --first-start.");
    if (wait == WIRE_WAIT_LEADER)
        (void)sprintf(strchr(why, 0), "%s.",
                      is_byzantine ? "more than two thirds of all nodes"
                                   : "most of the other nodes");
    if ((wait == WIRE_WAIT_LEADER || wait == WIRE_WAIT_BOOTSTRAP) && health->on[0])
        (void)sprintf(strchr(why, 0), " No contact with %s.", ids);
    checker_emit(
        checker, HEALTH_FIRST_START + wait - WIRE_WAIT_FIRST_START, node->id, "Node %u %s. %s",
        node->id,
        node->report.status.flags & WIRE_STATUS_RECOVERING ? "does not vote" : "cannot lead", why);
}

void check_waiting(struct checker *checker) {
    EACH_NODE(checker->group, node) {
        if (health_has_answered(node) && node->report.health.wait != WIRE_WAIT_NOTHING)
            explain_why_node_waits(checker, node);
    }
}

// ---------------------------------------------------------------- the leader, and its followers

void check_leader(struct checker *checker) {
    bool any = false, led = health_find_led(checker->group);
    EACH_NODE(checker->group, node) {
        any |= health_has_answered(node);
    }
    checker->verdict.leaderless |= !led;
    if (any && !led)
        checker_emit(checker, HEALTH_NO_LEADER, 0,
                     "No node that answered knows a leader: an election is in progress, or too few "
                     "nodes can reach each other and write their logs. More than %s are needed.",
                     health_faults(checker->group) > 0 ? "two thirds" : "half");
    if (led && checker->cluster->leader_silent && checker->group == checker->cluster->groups)
        checker_emit(checker, HEALTH_NO_LEADER, 0, "The nodes know a leader, but %s.",
                     health_faults(checker->group) > 0
                         ? "too few of them answer reads: name all nodes as endpoints, and check "
                           "their network"
                         : "it does not answer reads: check that it runs, and its network");
}

void check_progress(struct checker *checker) {
    const struct health_group *group = checker->group;
    const struct health_node *leader = health_leader(group);
    if (leader != NULL && leader->report.uncommitted_ms >= STUCK_MS)
        checker_emit(
            checker, HEALTH_WRITES_STUCK, 0,
            "Node %u leads, but a write has been waiting for %u s: most nodes cannot store "
            "it. Check their %s.",
            leader->id, leader->report.uncommitted_ms / 1000,
            is_in_memory(group) ? "CPUs, their network and their logs" : "disks");
    EACH_NODE(group, node) {
        const struct wire_status *status = &node->report.status;
        if (!health_find_led(group) || !health_lags(node, group->due) ||
            checker_has_explained(checker, node->id))
            continue;
        if (status->leader == 0)
            checker_emit(checker, HEALTH_NO_LEADER, node->id,
                         "Node %u knows no leader, but others do: check its network%s.", node->id,
                         health_faults(group) > 0 ? ", and the room on its disk" : "");
        else if (status->applied < group->due)
            checker_emit(checker, HEALTH_BEHIND, node->id, "Node %u is %ju entries behind. %s",
                         node->id, (uintmax_t)(group->due - status->applied), behind_advice(group));
        else
            checker_emit(checker, HEALTH_BEHIND, node->id,
                         "Node %u does not vote yet, because it is still recovering.", node->id);
    }
}

void check_losses(struct checker *checker) {
    const struct health_node *leader = health_leader(checker->group);
    for (uint32_t i = 0; leader != NULL && i < leader->report.members.count; i++) {
        uint16_t id = leader->report.members.list[i].id;
        if (leader->report.lossy >> i & 1)
            checker_emit(
                checker, HEALTH_LINK_LOSSY, id,
                "The link between nodes %u and %u loses or reorders 1 %% of its packets or "
                "more: check its cables, the error counters of its cards and switches, and "
                "whether it is full.",
                leader->id, id);
    }
}

// A node that has just started may not have been asked yet.
static bool is_established_follower(const struct checker *checker, const struct health_node *node) {
    const struct wire_status *status = &node->report.status;
    return node->answer == HEALTH_REPORT && status->role == WIRE_ROLE_FOLLOWER &&
           status->uptime_ms >= ESTABLISHED_MS && !checker_has_explained(checker, node->id);
}

// Followers need no link between them until their leader fails.
void check_blocked_links(struct checker *checker) {
    const struct health_group *group = checker->group;
    if (!health_find_led(group)) return;
    EACH_NODE(group, a) {
        for (const struct health_node *b = a + 1; b < group->nodes + group->count; b++) {
            if (!is_established_follower(checker, a) || !is_established_follower(checker, b) ||
                !health_is_blocked(a, b))
                continue;
            uint16_t low = a->id < b->id ? a->id : b->id, high = a->id < b->id ? b->id : a->id;
            checker_emit(checker, HEALTH_LINK_BLOCKED, high,
                         "Nodes %u and %u do not reach each other, so they may elect no leader if "
                         "theirs fails: check the routes and firewalls between them.",
                         low, high);
        }
    }
}

// ---------------------------------------------------------------- silence

void check_handshakes(struct checker *checker) {
    EACH_NODE(checker->group, node) {
        if (node->failure != NULL)
            checker_emit(checker, HEALTH_HANDSHAKE, node->id, "%s", node->failure);
    }
}

static const struct health_node *find_node(const struct health_group *group, uint16_t id) {
    EACH_NODE(group, node) {
        if (node->id == id) return node;
    }
    return NULL;
}

// A client or a follower need not reach every member, so the leader's view decides.
static void check_member(struct checker *checker, uint16_t id) {
    const struct health_node *node = find_node(checker->group, id);
    const struct wire_follower *seen = health_follower(checker->group, id);
    const char *endpoint = node != NULL ? node->endpoint : "address not known";
    enum health_answer answer = node != NULL ? node->answer : HEALTH_SILENT;
    if (seen != NULL && seen->progress.state == WIRE_PROGRESS_SILENT)
        checker_emit(
            checker, HEALTH_DOWN, id,
            "Node %u (%s) does not answer its leader: check that it runs, and its network.", id,
            endpoint);
    else if (answer >= HEALTH_STATUS)
        return;
    else if (seen != NULL && seen->progress.state == WIRE_PROGRESS_CATCHES_UP)
        checker_emit(checker, HEALTH_BEHIND, id, "Node %u (%s) is %u entries behind. %s", id,
                     endpoint, seen->progress.behind, behind_advice(checker->group));
    else if (node != NULL && answer == HEALTH_SILENT && !health_find_led(checker->group))
        checker_emit(checker, HEALTH_DOWN, id,
                     "Node %u (%s) does not answer: check that it runs, and its network.", id,
                     endpoint);
    else
        checker_emit(checker, HEALTH_UNCHECKED, id, "Node %u (%s) was not checked%s: %s.", id,
                     endpoint, seen != NULL ? ", but its leader says that it works" : "",
                     node != NULL && node->failure != NULL ? node->failure
                                                           : "it cannot be reached from here");
}

// Without a table of members, only their number is known.
static void report_unchecked_voters(struct checker *checker) {
    uint32_t voters = 0;
    EACH_NODE(checker->group, node) {
        if (health_has_answered(node) && node->report.status.nodes > voters)
            voters = node->report.status.nodes;
    }
    if (voters > checker->group->count)
        checker_emit(checker, HEALTH_UNCHECKED, 0,
                     "Only %u of %u voters were checked: name all of them as endpoints.",
                     checker->group->count, voters);
}

// Finds members that are silent only in a later group: a firewall can block its own port.
void check_further_silence(struct checker *checker) {
    const struct wire_members *members = &checker->group->members;
    if (checker_is_cut_off(checker->group->nodes)) return;
    for (const struct wire_member *m = members->list; m < members->list + members->count; m++) {
        const struct wire_follower *seen = health_follower(checker->group, m->id);
        if (seen == NULL || seen->progress.state != WIRE_PROGRESS_SILENT ||
            m->goal == WIRE_GOAL_GONE || checker_has_explained(checker, m->id) ||
            node_set_has(&checker->explained_first, m->id))
            continue;
        checker_emit(
            checker, HEALTH_DOWN, m->id,
            "Node %u does not answer this group's leader: check that no firewall blocks the "
            "group's UDP port.",
            m->id);
    }
}

// An endpoint that is silent can be a member's second address, unless each member is known at
// another one. And without a removal, it is rather a typing error.
static bool is_former_member(const struct health_group *group, const struct health_node *silent) {
    const struct wire_members *members = &group->members;
    if (silent->id != 0 || members->retired == 0 || !group->knows_followers) return false;
    for (const struct wire_member *m = members->list; m < members->list + members->count; m++)
        if (find_node(group, m->id) == NULL) return false;
    return true;
}

void check_silence(struct checker *checker) {
    const struct wire_members *members = &checker->group->members;
    EACH_NODE(checker->group, node) {
        if (!node->named || node->answer != HEALTH_SILENT) continue;
        if (node->failure != NULL)
            checker_emit(checker, HEALTH_DOWN, node->id, "%s", node->failure);
        else if (is_former_member(checker->group, node))
            checker_emit(checker, HEALTH_NOT_MEMBER, 0,
                         "%s does not answer, and no member has that address. If its node was "
                         "removed, take it out of the endpoints.",
                         node->endpoint);
        else
            checker_emit(
                checker, HEALTH_DOWN, node->id,
                "%s does not answer: check that the node runs, and that no firewall blocks UDP.",
                node->endpoint);
    }
    // Only its own status port can tell of a node without a link, and its link is then the cause.
    if (checker_is_cut_off(checker->group->nodes)) return;
    // Nobody talks to a removed node, so its status port knows nothing about the others.
    if (!health_find_led(checker->group) &&
        checker->group->nodes[0].report.health.wait == WIRE_WAIT_REMOVED)
        return;
    for (const struct wire_member *m = members->list; m < members->list + members->count; m++)
        if (m->goal != WIRE_GOAL_GONE && !checker_has_explained(checker, m->id))
            check_member(checker, m->id);
    if (members->count == 0) report_unchecked_voters(checker);
}
