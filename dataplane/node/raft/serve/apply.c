// Applying committed entries. The client that has proposed an entry gets the reply.
#include "raft_service_internal.h"

// Commands applied in a round, so that the next burst of packets does not wait long.
#define APPLY_MAX      384u
#define APPLY_BYTES    (32u << 10) // the same for long entries
#define POSTPONE_FROM  8u
#define POSTPONE_UP_TO 1024u
static_assert(APPLY_MAX + WIRE_PACK_COMMANDS < OUTBOX_PACKETS / 2,
              "the packets that watches leave are enough for a reply to each command");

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
    return !service->core->restoring && (machine_is_unfinished(service->machine) ||
                                         apply_limit(service) > machine_applied(service->machine));
}

// On a thread with all three stages, a follower's write begins only after this round. Clients wait
// for it, but not for the follower's state. So a batch of entries waits for a round without a
// write.
static bool postpone(const struct raft_service *service, bool write_waits, uint64_t first,
                     uint64_t last) {
    if (!write_waits || raft_role(service->raft) == WIRE_ROLE_LEADER) return false;
    uint64_t count = raft_commands(service->raft, first - 1, last);
    return count >= POSTPONE_FROM && count <= POSTPONE_UP_TO;
}

static void audit_command(struct raft_service *service, uint64_t endpoint,
                          const struct wire_request *request, struct machine_reply *reply) {
    uint64_t index = machine_applied(service->machine);
    // Not for old entries, which a node executes again after its start.
    if (reply->status == WIRE_FULL && endpoint != 0)
        service_note_full(service->shared, reply->detail);
    if (reply->op == WIRE_OP_ACCESS_CHANGE) service->access_index = index;
    if (endpoint != 0) service_excuse_old_stamp(service->shared, request, reply);
    audit_entry(service->audit, index, endpoint, request, reply);
}

// `endpoint` is 0 if no client waits for this node's reply.
static inline void tell_result(struct raft_service *service, uint64_t index, uint64_t endpoint,
                               const struct wire_request *request, struct machine_reply *reply) {
    if (reply->duplicate) core_count(service->core, CONSENSUS_COUNT_DUPLICATES, 1);
    if (reply->status == WIRE_BUSY) core_count(service->core, CONSENSUS_COUNT_CACHE_WAITS, 1);
    if (audit_may_concern(reply)) audit_command(service, endpoint, request, reply);
    if (endpoint == 0) return;
    service_send_result(service->shared, endpoint, request, reply);
    if (tracer_follows(service->tracer, index)) tracer_applied(service->tracer, endpoint);
}

// A reply must be sent before the next command runs, which may cause an event for its client.
static void apply_pack(struct raft_service *service, uint32_t from) {
    struct running_entry *running = &service->running;
    const struct wire_pack *pack = running->pack;
    const struct pending_reply *clients =
        pending_find(&service->pending, running->index, running->term);
    for (uint32_t i = from; pack != NULL && i < pack->count; i++) {
        struct machine_reply reply;
        machine_apply_packed(service->machine, &reply);
        if (reply.unfinished) {
            running->position = i;
            return;
        }
        uint64_t endpoint = clients != NULL ? pending_in_pack(&service->pending, clients, i) : 0;
        tell_result(service, running->index, endpoint, pack->commands[i], &reply);
    }
}

// Returns the bytes that count for APPLY_BYTES.
static uint32_t apply_entry(struct raft_service *service, uint64_t index,
                            const struct raft_entry *entry) {
    service->running = (struct running_entry){index, entry->term};
    if (entry->type == RAFT_ENTRY_PACK) {
        service->running.pack = machine_begin_pack(service->machine, index, entry->term,
                                                   entry->time_ns, entry->data, entry->length);
        apply_pack(service, 0);
        return entry->length;
    }
    struct machine_reply reply;
    machine_apply(service->machine, index, entry->term, entry->time_ns, entry->type, entry->data,
                  entry->length, &reply);
    if (reply.unfinished || machine_fault(service->machine) != MACHINE_FAULT_NONE) return 0;
    const struct pending_reply *client = pending_find(&service->pending, index, entry->term);
    tell_result(service, index, client != NULL ? client->endpoint : 0, entry->data, &reply);
    return reply.op == WIRE_OP_EXPIRE_KEYS ? APPLY_BYTES
                                           : entry->length; // it frees about that much
}

static void end_slice(struct raft_service *service, uint64_t work) {
    if (machine_is_unfinished(service->machine))
        service_note_unfinished(service->shared);
    else
        service_time_entry(service->shared, work);
}

// No other entry follows in this round, so that reads, watches and snapshots can go on.
static void resume_entry(struct raft_service *service) {
    const struct running_entry *running = &service->running;
    struct machine_reply reply;
    const struct wire_request *request = machine_resume(service->machine, &reply);
    if (!reply.unfinished) {
        const struct pending_reply *client =
            pending_find(&service->pending, running->index, running->term);
        uint64_t endpoint = client != NULL ? client->endpoint : 0;
        if (client != NULL && running->pack != NULL)
            endpoint = pending_in_pack(&service->pending, client, running->position);
        tell_result(service, running->index, endpoint, request, &reply);
        apply_pack(service, running->position + 1);
    }
    end_slice(service, 0);
}

uint32_t raft_service_apply(struct raft_service *service, bool write_waits) {
    if (service->core->restoring || service->core->failure != NULL) return 0;
    if (machine_is_unfinished(service->machine)) {
        resume_entry(service);
        return 1;
    }
    uint64_t first = machine_applied(service->machine) + 1, last = apply_limit(service);
    uint32_t applied = 0, bytes = 0;
    if (first > last || postpone(service, write_waits, first, last)) return 0;
    uint64_t replay_end = watches_replay_end(service->watches);
    uint64_t work = machine_work(service->machine);
    uint64_t work_end = work + service->core->options.slice_work; // an unfinished entry reaches it
    for (uint64_t next = first;
         next <= last && applied < APPLY_MAX && bytes < APPLY_BYTES && work < work_end; next++) {
        if ((next - first) % MACHINE_WARM_MAX == 0)
            service_prefetch_entries(service->shared, next, last);
        if (next <= replay_end) watches_note_replay(service->watches);
        struct raft_entry entry = raft_entry_at(service->raft, next);
        bytes += apply_entry(service, next, &entry);
        enum machine_fault fault = machine_fault(service->machine);
        if (fault != MACHINE_FAULT_NONE) {
            service_fail_at(service->shared, next, fault);
            return applied;
        }
        applied += raft_entry_commands(&entry);
        uint64_t done = machine_work(service->machine) - work;
        if (done != 0) end_slice(service, done);
        work += done;
    }
    core_count(service->core, CONSENSUS_COUNT_APPLIED, applied);
    return applied;
}
