// What a leader proposes by itself:
//   - the end of leases, waits, keys and uploads whose time is over
//   - ticks, which carry cluster time forward while nothing else does. So the remaining time of a
//     lease or key survives an election
//   - larger limits and higher feature levels (level.c), when all nodes support them
#include "raft_service_internal.h"

// ---------------------------------------------------------------- limits

// A node that has been silent for an election timeout may have restarted with smaller limits.
static bool has_our_limits(const struct raft_service *service, const struct peer *peer) {
    return peer->reported.limits == service->core->limits_mark &&
           service->core->now_ns - peer->reported.heard_ns <= service->core->options.election_ns;
}

// Larger tables take effect when all nodes have them. A node with smaller ones would have to grow,
// and may lack the memory, or have a release that cannot.
// So an operator raises [limits] on one node after the other, and nothing else is needed after the
// last restart. A new release may have larger defaults, so they also wait while the level is held.
static void raise_limits(struct raft_service *service) {
    if (!machine_has_spare(service->machine) || membership_level_is_held(service->membership))
        return;
    EACH_MEMBER(service->comms, raft_members(service->raft), member, peer) {
        if (!has_our_limits(service, peer)) return;
    }
    service_propose_limits(service->shared);
}

// A member that has not told its size may be the one with the smallest log so far.
static uint16_t smallest_log(const struct raft_service *service) {
    const struct node_options *o = &service->core->options;
    uint32_t entries = o->log_entries, bytes = o->log_bytes;
    EACH_MEMBER(service->comms, raft_members(service->raft), member, peer) {
        uint16_t size = peer->reported.log_size ?: machine_log_size(service->machine);
        if (size == 0) continue;
        entries = min_u32(entries, wire_log_entries(size));
        bytes = min_u32(bytes, wire_log_bytes(size));
    }
    return wire_log_size(entries, bytes);
}

// ---------------------------------------------------------------- ticks

#define TICK_IDLE_NS SECOND_NS // while nothing can expire. Two ticks reveal an old disk
// Other entries carry time forward too, but not the rest of a tick. So a tick follows such an entry
// after this time.
#define TICK_AFTER_ENTRY_NS (250 * MS_NS)

// The cluster time of the next tick.
static uint64_t tick_due(const struct raft_service *service) {
    const struct maintenance *maintenance = &service->maintenance;
    uint64_t last_ns = machine_time(service->machine);
    // A tick that was proposed but not applied yet counts as well. But if its time is in the
    // future, it is from an earlier leadership of this node, whose time ran ahead of the present
    // one.
    if (maintenance->ticked_ns > last_ns &&
        maintenance->ticked_ns <= raft_time(service->raft, service->core->now_ns))
        last_ns = maintenance->ticked_ns;
    uint64_t due_ns =
        last_ns + (machine_has_deadlines(service->machine) ? MACHINE_TICK_NS : TICK_IDLE_NS);
    if (machine_applied(service->machine) <= maintenance->ticked_index) return due_ns;
    uint64_t first = maintenance->ticked_index + 1;
    if (first < raft_first(service->raft))
        return min_u64(due_ns, maintenance->ticked_ns + TICK_AFTER_ENTRY_NS);
    return min_u64(due_ns, raft_entry_at(service->raft, first).time_ns + TICK_AFTER_ENTRY_NS);
}

static void propose_tick(struct raft_service *service, uint64_t time_ns) {
    struct wire_seen seen[WIRE_SEEN_MAX];
    raise_limits(service);
    uint32_t bytes = membership_list_seen(service->membership, seen) * (uint32_t)sizeof seen[0];
    struct wire_request *request = service_propose_own(service->shared, WIRE_OP_TICK, bytes);
    if (request == NULL) return;
    memcpy(request + 1, seen, bytes);
    request->count = smallest_log(service);
    request->applied = machine_applied(service->machine);
    request->state_hash = machine_hash(service->machine);
    service->maintenance.ticked_ns = time_ns;
    service->maintenance.ticked_index =
        machine_applied(service->machine) + 1; // the tick needs no tick
    core_count(service->core, CONSENSUS_COUNT_TICKS, 1);
}

// ---------------------------------------------------------------- each round

void raft_service_maintenance(struct raft_service *service) {
    if (!raft_leader_ready(service->raft) || service->core->restoring) return;
    uint64_t time_ns = raft_time(service->raft, service->core->now_ns);
    if (!service->maintenance.level_is_newest) raft_service_raise_level(service);
    if (!machine_is_served(service->machine)) return;
    service_expire(service->shared, time_ns);
    if (service->maintenance.term != raft_term(service->raft)) { // other leaders may have left work
        service->maintenance.term = raft_term(service->raft);
        service->maintenance.ticked_index =
            raft_commit(service->raft) - 1; // a tick follows its first entry
        core_ask_for_review(service->core);
    }
    if (tick_due(service) <= time_ns) propose_tick(service, time_ns);
    if (service->core->now_ns < membership_review_due_ns(service->membership)) return;
    membership_review(service->membership);
    if (raft_service_limit_state(service)) core_ask_for_review(service->core);
}

uint64_t raft_service_maintenance_wake_ns(const struct raft_service *service) {
    const struct raft *raft = service->raft;
    if (!raft_leader_ready(raft) || service->core->restoring) return UINT64_MAX;
    // A full or stalled log takes neither a tick nor a level. An event wakes the stage when that
    // is over.
    bool has_room = raft_service_takes_own(service, sizeof(struct wire_request));
    if (!machine_is_served(service->machine))
        return has_room ? raft_service_level_due_ns(service) : UINT64_MAX;
    if (service->maintenance.term != raft_term(raft)) return 0;
    bool is_newest = machine_level(service->machine) >= FEATURE_LEVEL_NEWEST;
    if (is_newest && !service->maintenance.level_is_newest) return 0; // a review follows the raise
    uint64_t wake_ns = raft_local_time(raft, service_expiry_due_ns(service->shared));
    wake_ns = min_u64(wake_ns, membership_review_due_ns(service->membership));
    if (!has_room) return wake_ns;
    wake_ns = min_u64(wake_ns, raft_service_level_due_ns(service));
    return min_u64(wake_ns, raft_local_time(raft, tick_due(service)));
}
