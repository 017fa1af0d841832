// Applying committed entries. The client that has proposed an entry gets the reply.
#include "raft_service_internal.h"

// Entries applied in a round, so that the next burst of packets does not wait long.
#define APPLY_MAX      256u
#define APPLY_BYTES    (32u << 10) // the same for long entries
#define POSTPONE_FROM  8u
#define POSTPONE_UP_TO 512u

// The last entry that may be applied now.
static uint64_t apply_limit(const struct raft_service *service) {
    uint64_t last = raft_commit(service->raft);
    // A snapshot may only contain entries that are durable in this node's own log (raft.h, duty 8).
    // So a follower waits for its disk, which costs it nothing. A leader does not wait, because
    // clients get their replies sooner. But it waits when the log is so full that it needs a
    // snapshot: the applied entries might no longer fit on the disk, and then it could never take
    // one.
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    if ((!leads || raft_snapshots_needed(service->raft_snapshots)) &&
        last > raft_durable(service->raft))
        last = raft_durable(service->raft);
    return last;
}

uint64_t raft_service_unapplied(const struct raft_service *service) {
    return raft_commands(service->raft, machine_applied(service->machine),
                         raft_last(service->raft));
}

bool raft_service_apply_due(const struct raft_service *service) {
    return !service->core->restoring && apply_limit(service) > machine_applied(service->machine);
}

// On a thread with all three stages, a follower's write and acknowledgement leave only after this
// round. Clients wait for them, but not for the follower's state. So a batch of entries waits for
// a round without such output.
static bool postpone(const struct raft_service *service, bool output_waits, uint64_t count) {
    return count >= POSTPONE_FROM && count <= POSTPONE_UP_TO && output_waits &&
           raft_role(service->raft) != WIRE_ROLE_LEADER;
}

uint32_t raft_service_apply(struct raft_service *service, bool output_waits) {
    if (service->core->restoring || service->core->failure != NULL) return 0;
    uint64_t next = machine_applied(service->machine) + 1;
    uint64_t last = apply_limit(service);
    uint32_t applied = 0, bytes = 0;
    if (next > last || postpone(service, output_waits, last + 1 - next)) return 0;
    for (; next <= last && applied < APPLY_MAX && bytes < APPLY_BYTES; next++, applied++) {
        if (applied % MACHINE_WARM_MAX == 0) service_prefetch_entries(service->shared, next, last);
        struct raft_entry entry = raft_entry_at(service->raft, next);
        struct machine_reply reply;
        machine_apply(service->machine, next, entry.term, entry.time_ns, entry.type, entry.data,
                      entry.length, &reply);
        enum machine_fault fault = machine_fault(service->machine);
        if (fault != MACHINE_FAULT_NONE) {
            service_fail_at(service->shared, next, fault);
            return applied;
        }
        bytes += reply.op == WIRE_OP_EXPIRE_KEYS ? APPLY_BYTES
                                                 : entry.length; // it frees about that much
        if (reply.duplicate) core_count(service->core, CONSENSUS_COUNT_DUPLICATES, 1);
        uint64_t endpoint = proposer_of(&service->proposals, next, entry.term);
        if (audit_may_concern(&reply)) {
            // Not for old entries, which a node executes again after its start.
            if (reply.status == WIRE_FULL && endpoint != 0)
                service_note_full(service->shared, reply.detail);
            if (reply.op == WIRE_OP_ACCESS_CHANGE) service->access_index = next;
            if (endpoint != 0) service_excuse_old_stamp(service->shared, entry.data, &reply);
            audit_entry(service->audit, next, endpoint, entry.data, &reply);
        }
        if (endpoint == 0) continue;
        service_send_result(service->shared, endpoint, entry.data, &reply);
        if (tracer_follows(service->tracer, next)) tracer_applied(service->tracer, endpoint);
    }
    core_count(service->core, CONSENSUS_COUNT_APPLIED, applied);
    return applied;
}
