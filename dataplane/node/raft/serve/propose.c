// Proposals. Raft accepts the first ones of a round and refuses the rest, for example when the log
// is full. So the order of the proposals is the order of their events.
//
// Commands that arrive in the same round share a pack (command_pack.h). None waits for another, and
// a command that comes alone has an ordinary entry.
#include "raft_service_internal.h"

static_assert(WIRE_PACK_BYTES <= RAFT_ENTRY_MAX, "a pack is one entry");

static bool may_pack(const struct raft_service *service) {
    return !service->core->restoring &&
           raft_service_unapplied(service) + PROPOSALS_MAX <= PENDING_PACKED;
}

// Converts the last entry into a pack, if it will then have room for this request.
static bool begin_pack(struct raft_service *service, const struct wire_request *request) {
    struct proposals *proposals = &service->proposals;
    const struct wire_request *first = proposals->open->propose.data;
    uint32_t used = proposals->pack_bytes + proposals->pack.length;
    if (first->head.length + request->head.length > WIRE_PACK_BYTES ||
        used + WIRE_PACK_BYTES > ROUND_PACK_BYTES || !may_pack(service))
        return false;
    proposals->pack_bytes = used;
    wire_pack_begin(&proposals->pack, proposals->packs + used);
    (void)wire_pack_add(&proposals->pack, first);
    proposals->open->propose.data = proposals->pack.bytes;
    proposals->open->propose.is_pack = true;
    return true;
}

static inline bool join_last_entry(struct raft_service *service,
                                   const struct wire_request *request) {
    struct proposals *proposals = &service->proposals;
    struct raft_event *open = proposals->open;
    if (open == NULL || !wire_op_may_be_packed(request->op) ||
        !(open->propose.is_pack || begin_pack(service, request)) ||
        !wire_pack_add(&proposals->pack, request))
        return false;
    open->propose.length = (uint16_t)proposals->pack.length;
    proposals->commands[proposals->entries - 1]++;
    return true;
}

static void add_entry(struct raft_service *service, const struct wire_request *request) {
    struct proposals *proposals = &service->proposals;
    struct raft_event *event = raft_io_add_event(service->io, RAFT_EVENT_PROPOSE);
    event->propose.data = request;
    event->propose.length = request->head.length;
    proposals->open = wire_op_may_be_packed(request->op) ? event : NULL;
    proposals->commands[proposals->entries++] = 1;
}

void raft_service_add_proposal(struct raft_service *service, uint64_t endpoint,
                               const struct wire_request *request) {
    struct proposals *proposals = &service->proposals;
    assert(proposals->count < PROPOSALS_MAX);
    proposals->made[proposals->count++] = (struct proposal){endpoint, request};
    if (!join_last_entry(service, request)) add_entry(service, request);
}

static bool is_ready(const struct raft_service *service) {
    return raft_leader_ready(service->raft) && !service->core->restoring &&
           machine_is_served(service->machine);
}

bool raft_service_proposes_at_once(const struct raft_service *service) {
    return is_ready(service) && !service->paced.pacing;
}

// Renewals don't wait for a snapshot, or other clients' writes could cost a holder its lease.
static bool passes_paced(const struct raft_service *service, const struct wire_request *request) {
    return wire_operation(request->op)->urgency == WIRE_RENEWAL &&
           !raft_service_is_stalled(service);
}

void raft_service_propose(struct raft_service *service, uint64_t endpoint,
                          const struct wire_request *request) {
    bool ready = is_ready(service);
    if (ready && (!service->paced.pacing || passes_paced(service, request))) {
        if (tracer_is_armed(service->tracer) &&
            tracer_request(service->tracer, request, service->proposals.entries))
            service->proposals.open = NULL; // the tracer follows the first command of an entry
        raft_service_add_proposal(service, endpoint, request);
    } else if (!ready || !raft_service_pace(service, endpoint, request)) {
        service_refuse(service->shared, endpoint, request, WIRE_BUSY, CONSENSUS_COUNT_BUSY_LOG);
    }
}

bool raft_service_takes_own(const struct raft_service *service, uint32_t length) {
    return raft_can_propose(service->raft, 1, length) && !raft_service_is_stalled(service);
}

void *raft_service_own_command(void *context, uint32_t length) {
    struct raft_service *service = context;
    struct proposals *proposals = &service->proposals;
    if (proposals->own_count == OWN_COMMANDS_MAX || service->io->event_count == RAFT_EVENTS_MAX ||
        !raft_service_takes_own(service, length))
        return NULL;
    struct wire_request *request = memset(proposals->own[proposals->own_count++], 0, length);
    request->head.length = (uint16_t)length;
    raft_service_add_proposal(service, 0, request);
    return request;
}

static void remember_clients(struct raft_service *service, uint64_t index,
                             const struct proposal *made, uint32_t count) {
    struct pending_replies *pending = &service->pending;
    struct pending_reply *entry = &pending->entries[index & pending->mask];
    pending->term = service->io->effects.proposed_term;
    *entry = (struct pending_reply){index, pending->term, .endpoint = made->endpoint};
    if (count == 1) return;
    entry->first = pending->packed_end;
    for (uint32_t i = 0; i < count; i++)
        pending->packed[(entry->first + i) % PENDING_PACKED] = made[i].endpoint;
    pending->packed_end += count;
    core_count(service->core, CONSENSUS_COUNT_PACKS, 1);
    core_count(service->core, CONSENSUS_COUNT_PACKED, count);
}

static void refuse_proposal(struct raft_service *service, const struct proposal *made) {
    bool leads = raft_role(service->raft) == WIRE_ROLE_LEADER;
    if (made->endpoint == 0) return;
    service_refuse(service->shared, made->endpoint, made->request,
                   leads ? WIRE_BUSY : WIRE_NOT_LEADER,
                   leads ? CONSENSUS_COUNT_BUSY_LOG : CONSENSUS_COUNT_NOT_LEADER);
}

// After raft_step(): remembers the clients whose proposals are in the log, and refuses the others.
void raft_service_settle_proposals(struct raft_service *service) {
    const struct raft_effects *effects = &service->io->effects;
    struct proposals *proposals = &service->proposals;
    const struct proposal *made = proposals->made;
    if (proposals->count == 0) return;
    for (uint32_t i = 0; i < effects->proposed; made += proposals->commands[i++])
        remember_clients(service, effects->proposed_first + i, made, proposals->commands[i]);
    raft_service_limit_token_rate(service, (uint32_t)(made - proposals->made));
    for (; made < proposals->made + proposals->count; made++) refuse_proposal(service, made);
    proposals->count = proposals->own_count = proposals->entries = 0;
    proposals->pack_bytes = proposals->pack.length = 0;
    proposals->open = NULL;
}
