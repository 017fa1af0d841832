// Sets up the module for clients with Raft, and runs it after each step. See raft_service.h.
#include "raft_service_internal.h"

// ---------------------------------------------------------------- what the node says about itself

static void health(const void *context, struct wire_health *out) {
    const struct raft_service *service = context;
    membership_health(service->membership, out);
}

static struct wire_release release(const void *context) { // of the software, not of a lock
    const struct raft_service *service = context;
    return membership_version(service->membership);
}

static const struct wire_members *members(const void *context) {
    const struct raft_service *service = context;
    return membership_is_removed(service->membership) ? membership_table(service->membership)
                                                      : raft_members(service->raft);
}

static bool knows_progress(const void *context) {
    const struct raft_service *service = context;
    return raft_role(service->raft) == WIRE_ROLE_LEADER;
}

static struct wire_progress progress(const void *context, const struct wire_members *table,
                                     uint32_t position) {
    const struct raft_service *service = context;
    return membership_progress(service->membership, &table->list[position]);
}

static bool is_silent(const void *context, const struct wire_members *table, uint32_t position) {
    return progress(context, table, position).state == WIRE_PROGRESS_SILENT;
}

static bool is_lossy(const void *context, const struct wire_members *table, uint32_t position) {
    const struct raft_service *service = context;
    return raft_peer_is_lossy(service->raft, table->list[position].id);
}

// ---------------------------------------------------------------- opening

static void order_founding(void *context) {
    struct raft_service *service = context;
    membership_order_founding(service->membership);
}

static const struct service_hooks hooks = {
    .admit = raft_service_admit,
    .route = raft_service_route,
    .own_command = raft_service_own_command,
    .order_founding = order_founding,
    .status_flags = 0,
    .health = health,
    .release = release,
    .members = members,
    .knows_progress = knows_progress,
    .progress = progress,
    .is_silent = is_silent,
    .is_lossy = is_lossy,
};

static bool allocate_tables(struct raft_service *service, char error[256]) {
    struct core *core = service->core;
    struct pending_replies *pending = &service->pending;
    pending->mask = core->options.log_entries - 1;
    pending->entries = core_take(core, core->options.log_entries * sizeof *pending->entries, error);
    pending->packed = core_take(core, PENDING_PACKED * sizeof *pending->packed, error);
    service->paced.queue = core_take(core, PACED_BYTES(core->options.log_bytes), error);
    service->reads.waiting = core_take(core, READS_MAX * sizeof *service->reads.waiting, error);
    service->tries.waiting = core_take(core, TRIES_MAX * sizeof *service->tries.waiting, error);
    return pending->entries != NULL && pending->packed != NULL && service->tries.waiting != NULL &&
           service->paced.queue != NULL && service->reads.waiting != NULL;
}

struct raft_service *raft_service_open(struct stage_consensus *stage,
                                       const struct raft_service_parts *parts, char error[256]) {
    struct raft_service *service = core_take(&stage->core, sizeof *service, error);
    if (service == NULL) return NULL;
    service->shared = stage->service;
    service->core = &stage->core;
    service->machine = stage->machine;
    service->io = parts->io;
    service->raft = parts->io->raft;
    service->comms = stage->comms;
    service->audit = stage->audit;
    service->tracer = parts->tracer;
    service->watches = stage->watches;
    service->snapshots = stage->snapshots;
    service->raft_snapshots = parts->snapshots;
    service->membership = parts->membership;
    service->paced.stall_ns = max_u64(MACHINE_TICK_NS, stage->core.options.election_ns);
    service_set_hooks(stage->service, &hooks, service);
    return allocate_tables(service, error) ? service : NULL;
}

// ---------------------------------------------------------------- the round

void raft_service_stepped(struct raft_service *service) {
    raft_service_note_leader(service);
    raft_service_settle_proposals(service);
    service_stepped(service->shared);
    work_ahead_stepped(&service->heavy.ahead, service->core);
}

uint64_t raft_service_wake_ns(const struct raft_service *service) {
    if (raft_service_apply_due(service) || raft_service_reads_due(service)) return 0;
    return min_u64(
        min_u64(raft_service_maintenance_wake_ns(service), service_wake_ns(service->shared)),
        min_u64(raft_service_tries_wake_ns(service), raft_service_paced_wake_ns(service)));
}

const char *raft_service_check(const struct raft_service *service) {
    const struct reads *reads = &service->reads;
    const struct paced_commands *paced = &service->paced;
    if (service->proposals.count != 0 || service->proposals.own_count != 0)
        return "a proposal has missed its step of Raft";
    if (reads->last - reads->first > READS_MAX ||
        reads->ready - reads->first > reads->last - reads->first)
        return "the queue of reads is out of order";
    if (reads->ready != reads->last && raft_role(service->raft) != WIRE_ROLE_LEADER)
        return "a read waits to be confirmed by a node that does not lead";
    if (paced->first > paced->end || (paced->first < paced->end && !paced->pacing))
        return "new commands can overtake those that wait";
    if (!service->core->restoring && machine_applied(service->machine) > raft_commit(service->raft))
        return "an entry was applied before it was committed";
    return NULL;
}
