// Opening, and what concerns all files of this part. See serve.h.
#include "serve_internal.h"

struct service *service_create(struct core *core, struct machine *machine, char error[256]) {
    struct service *service = core_take(core, sizeof *service, error);
    if (service == NULL) return NULL;
    service->core = core;
    service->machine = machine;
    service->waiters = node_memory_reserve(
        &core->memory, core->options.limits.claims * sizeof *service->waiters, true, error);
    service->lease_users = node_memory_reserve(
        &core->memory, core->options.limits.leases * sizeof *service->lease_users, false, error);
    machine_set_notice(machine, service_on_notice, service);
    machine_set_gateways(machine, service_is_gateway, service);
    return service->waiters != NULL && service->lease_users != NULL ? service : NULL;
}

bool service_open(struct service *service, const struct service_parts *parts, char error[256]) {
    struct core *core = service->core;
    struct proposals *proposals = &service->proposals;
    service->raft = parts->raft;
    service->comms = parts->comms;
    service->audit = parts->audit;
    service->tracer = parts->tracer;
    service->watches = parts->watches;
    service->snapshots = parts->snapshots;
    service->membership = parts->membership;
    service->order = parts->order;
    service->counters = parts->counters;
    service->search.due_ns = core->options.monitored ? 0 : UINT64_MAX;
    if (service->order != NULL) return true; // it has all requests that wait
    proposals->pending_mask = core->options.log_entries - 1;
    proposals->pending =
        core_take(core, core->options.log_entries * sizeof *proposals->pending, error);
    service->held.queue = core_take(core, HELD_BYTES(core->options.log_bytes), error);
    service->reads.waiting = core_take(core, READS_MAX * sizeof *service->reads.waiting, error);
    service->tries.waiting = core_take(core, TRIES_MAX * sizeof *service->tries.waiting, error);
    return proposals->pending != NULL && service->tries.waiting != NULL &&
           service->held.queue != NULL && service->reads.waiting != NULL;
}

void service_regions(const struct service *service, struct machine_slots slots,
                     struct machine_region regions[SERVICE_REGIONS]) {
    regions[0] = (struct machine_region){service->waiters, slots.claims * sizeof *service->waiters};
    regions[1] =
        (struct machine_region){service->lease_users, slots.leases * sizeof *service->lease_users};
}

void service_stepped(struct service *service) {
    service_answer_seekers(service);
    service_settle_proposals(service);
}

uint64_t service_wake_ns(const struct service *service) {
    bool due =
        service_held_due(service) || service_apply_due(service) || service_reads_due(service);
    if (due) return 0;
    return min_u64(min_u64(service_upkeep_wake_ns(service), service_search_wake_ns(service)),
                   service_tries_wake_ns(service));
}

const char *service_check(const struct service *service) {
    const struct reads *reads = &service->reads;
    const struct held_commands *held = &service->held;
    if (service->proposals.count != 0 || service->proposals.own_count != 0)
        return "a proposal has missed its step of Raft";
    if (reads->last - reads->first > READS_MAX ||
        reads->ready - reads->first > reads->last - reads->first)
        return "the queue of reads is out of order";
    if (reads->ready != reads->last && raft_role(service->raft) != WIRE_ROLE_LEADER)
        return "a read waits to be confirmed by a node that does not lead";
    if (held->first > held->end || (held->first < held->end && !held->holding))
        return "new commands can overtake those that wait";
    if (!service->core->restoring && machine_applied(service->machine) > raft_commit(service->raft))
        return "an entry was applied before it was committed";
    return NULL;
}
