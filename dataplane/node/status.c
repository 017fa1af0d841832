// What a node answers about itself: its status, counters and traces.
#include <string.h>

#include "members.h"
#include "stage_consensus.h"

void stage_consensus_status(const struct stage_consensus *stage, struct wire_status *status) {
    const struct raft *raft = stage->raft;
    struct machine_sizes sizes = machine_sizes(stage->machine);
    *status = (struct wire_status){
        .cluster = stage->core.options.cluster,
        .node = stage->core.options.id,
        .leader = raft_leader(raft),
        .role = (uint8_t)raft_role(raft),
        .nodes = (uint16_t)members_voters(raft_members(raft)),
        .leader_endpoint = comms_endpoint_of(stage->comms, raft_leader(raft)),
        .term = raft_term(raft),
        .commit = raft_commit(raft),
        .applied = machine_applied(stage->machine),
        .durable = raft_durable(raft),
        .first = raft_first(raft),
        .snapshot = snapshots_newest_index(stage->snapshots),
        .uptime_ms = (stage->core.now_ns - stage->core.started_ns) / MS_NS,
        .sessions = sizes.sessions,
        .leases = sizes.leases,
        .locks = sizes.locks,
        .claims = sizes.claims,
        .keys = sizes.keys,
        .watches = watches_count(stage->watches),
        .state_hash = machine_hash(stage->machine),
    };
    if (stage->core.options.memory) status->flags |= WIRE_STATUS_MEMORY;
    if (stage->core.options.security.secrets != NULL)
        status->flags |= WIRE_STATUS_SEALS |
                         (stage->core.options.security.accepts_open ? 0 : WIRE_STATUS_ONLY_SEALED);
    if (raft_recovering(raft)) status->flags |= WIRE_STATUS_RECOVERING;
    if (machine_has_spare(stage->machine)) status->flags |= WIRE_STATUS_SPARE;
    if (snapshots_disk_is_full(stage->snapshots)) status->flags |= WIRE_STATUS_DISK_FULL;
}

static uint32_t write_status(const struct stage_consensus *stage, void *value) {
    struct wire_status *status = value;
    struct wire_health *health = (struct wire_health *)(status + 1);
    stage_consensus_status(stage, status);
    membership_health(stage->membership, health);
    return sizeof *status + sizeof *health;
}

static uint32_t write_members(const struct stage_consensus *stage, struct machine_reply *reply,
                              void *value) {
    const struct wire_members *table = membership_is_removed(stage->membership)
                                           ? membership_table(stage->membership)
                                           : raft_members(stage->raft);
    if (table->version == 0) reply->status = WIRE_NOT_FOUND;
    *(struct wire_members *)value = members_for_clients(table);
    return table->version != 0 ? sizeof *table : 0;
}

static uint32_t write_traces(struct stage_consensus *stage, uint64_t *from, void *value) {
    uint32_t max = WIRE_VALUE_MAX / sizeof(struct wire_trace);
    return (uint32_t)sizeof(struct wire_trace) * tracer_read(stage->tracer, from, value, max);
}

static uint32_t write_counters(const struct stage_consensus *stage, uint64_t skip, void *value) {
    uint32_t max = WIRE_VALUE_MAX / sizeof(struct wire_counter);
    uint32_t first = skip > UINT32_MAX ? UINT32_MAX : (uint32_t)skip;
    return (uint32_t)sizeof(struct wire_counter) *
           counters_read(stage->links.counters, first, value, max);
}

void consensus_answer_locally(struct stage_consensus *stage, uint64_t endpoint,
                              const struct wire_request *request) {
    _Alignas(8) uint8_t value[WIRE_VALUE_MAX];
    struct machine_reply reply = {
        .session = request->session, .sequence = request->sequence, .op = request->op};
    uint32_t bytes;
    if (request->op == WIRE_OP_STATUS) {
        bytes = write_status(stage, value);
    } else if (request->op == WIRE_OP_MEMBERS) {
        bytes = write_members(stage, &reply, value);
    } else if (request->op == WIRE_OP_SETTINGS) {
        const char *settings =
            stage->core.options.settings != NULL ? stage->core.options.settings : "";
        bytes = (uint32_t)strlen(settings);
        memcpy(value, settings, bytes);
    } else if (request->op == WIRE_OP_TRACES) {
        reply.next_trace = request->first_trace;
        bytes = write_traces(stage, &reply.next_trace, value);
    } else {
        reply.total = counters_total(stage->links.counters);
        bytes = write_counters(stage, request->skip, value);
    }
    comms_send_reply(stage->comms, endpoint, &reply, 0, value, bytes);
}
