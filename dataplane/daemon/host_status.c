// The consensus thread publishes the node's status here, and other threads read it. Neither waits
// for a lock.
#include "host_internal.h"
#include "members.h"

void host_publish(struct host *host, uint64_t now_ns) {
    struct host_snapshot snapshot;
    node_status(host->node, &snapshot.status);
    node_health(host->node, &snapshot.health);
    snapshot.release = node_version(host->node);
    const struct wire_members *members = node_members(host->node);
    snapshot.members = members != NULL ? *members : (struct wire_members){0};
    snapshot.former_nodes = machine_former_nodes(node_machine(host->node));
    snapshot.unretired_from = node_unretired_from(host->node);
    snapshot.misplaced = node_misplaced(host->node);
    snapshot.state_bytes = node_state_bytes(host->node);
    snapshot.number = machine_number(node_machine(host->node));
    snapshot.lies = node_byzantine_faults(host->node);
    snapshot.hand_over = node_hand_over(host->node);
    snapshot.too_old_member = node_too_old_member(host->node);
    snapshot.damages = node_damages(host->node);
    snapshot.snapshot_error = node_snapshot_error(host->node);
    snapshot.knows_silent = node_find_silent(host->node, snapshot.silent);
    node_find_lossy(host->node, snapshot.lossy);
    published_write(host->published.words, &snapshot, sizeof snapshot);
    host->published.written_ns = now_ns;
}

struct host_snapshot host_snapshot(const struct host *host) {
    struct host_snapshot snapshot;
    published_read(host->published.words, &snapshot, sizeof snapshot);
    return snapshot;
}

void host_status(const struct host *host, struct wire_status *status) {
    *status = host_snapshot(host).status;
}

// The leader learns it within two heartbeats. Its last decision before then may still elect this
// node, and the status shows that a moment later.
uint64_t host_decline_lead(struct host *host, bool declines) {
    const struct host_snapshot now = host_snapshot(host);
    const struct wire_members *table = &now.members;
    uint8_t own = members_rank(table, members_find(table, host->config.node.id)),
            leader = members_rank(table, members_find(table, now.status.leader));
    node_decline_lead(host->node, declines);
    if (own == 0 || (leader != 0 && leader <= own)) return 0;
    return 3 * host->config.node.heartbeat_ns + 2 * HOST_STATUS_NS;
}

bool host_transfer_leadership(struct host *host) {
    const struct wire_status status = host_snapshot(host).status;
    if (status.role != WIRE_ROLE_LEADER || status.nodes == 1) return false;
    node_transfer_leadership(host->node, 0);
    return true;
}

bool host_follows_leader(const struct host *host) {
    const struct wire_status status = host_snapshot(host).status;
    return status.leader != 0 && status.leader != status.node;
}
