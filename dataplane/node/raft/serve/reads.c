// Linearizable reads, in the order in which they arrived.
#include "raft_service_internal.h"

#include "lists.h"

// Unless it continues a listing, a QUEUE or HOLDERS passes over the claims of earlier pages. A round
// risks this many (about 150 us), and those of one more read. The other reads wait for the next one.
#define CLAIMS_PASSED_MAX 32768u
// In the same unit: a further frame of an answer, a unit of a list's work, and a whole answer.
#define FRAME_COST      256u
#define LIST_WORK_COST  16u
#define ANSWER_COST_MAX (4 * CLAIMS_PASSED_MAX)
// Further frames leave these packets for replies, grants and notices.
#define PACKETS_RESERVED (OUTBOX_PACKETS / 2)

void raft_service_queue_read(struct raft_service *service, uint64_t endpoint,
                             const struct wire_request *request) {
    struct reads *reads = &service->reads;
    if (reads->last - reads->first == READS_MAX) {
        service_refuse(service->shared, endpoint, request, WIRE_BUSY, CONSENSUS_COUNT_BUSY_READS);
        return;
    }
    (void)raft_io_add_event(service->io, RAFT_EVENT_READ);
    struct waiting_read *read = &reads->waiting[reads->last++ % READS_MAX];
    read->endpoint = endpoint;
    read->asked.request = *request;
    memcpy(read->asked.text, request + 1, request->name_length + request->value_length);
}

// Notes which reads the last raft_step() has confirmed, and refuses those that it has aborted.
static void release_reads(struct raft_service *service) {
    struct reads *reads = &service->reads;
    const struct raft_effects *effects = &service->io->effects;
    for (uint32_t i = 0; i < effects->read_count; i++)
        for (uint32_t k = 0; k < effects->reads[i].count; k++)
            reads->waiting[reads->ready++ % READS_MAX].index = effects->reads[i].index;
    // Raft aborts the oldest reads that it has not confirmed. Confirmed reads stay, because this
    // node still led when Raft confirmed them.
    uint32_t aborted = effects->reads_aborted;
    for (uint32_t i = 0; i < aborted; i++) {
        const struct waiting_read *read = &reads->waiting[(reads->ready + i) % READS_MAX];
        comms_refuse(service->comms, read->endpoint, &read->asked.request, WIRE_NOT_LEADER);
    }
    core_count(service->core, CONSENSUS_COUNT_READS_ABORTED, aborted);
    if (aborted == 0) return;
    for (uint32_t k = reads->ready + aborted; k != reads->last; k++)
        reads->waiting[(k - aborted) % READS_MAX] = reads->waiting[k % READS_MAX];
    reads->last -= aborted;
}

static void prefetch_reads(const struct raft_service *service) {
    const struct reads *reads = &service->reads;
    const struct wire_request *requests[MACHINE_WARM_MAX];
    uint32_t count = 0;
    for (uint32_t k = reads->first; k != reads->ready && count < MACHINE_WARM_MAX; k++)
        requests[count++] = &reads->waiting[k % READS_MAX].asked.request;
    if (count > 1) machine_warm(service->machine, requests, count);
}

// The cluster time of a read: what the leader would write into an entry now, or the time of the
// last entry if this node does not lead any more. But a read that is answered before an entry is
// applied comes before that entry, so its time must not be later. Otherwise the read could report a
// lease as expired although its renewal is already in the log.
static uint64_t read_time(const struct raft_service *service) {
    uint64_t next = machine_applied(service->machine) + 1;
    if (raft_role(service->raft) != WIRE_ROLE_LEADER) return machine_time(service->machine);
    if (next <= raft_last(service->raft)) return raft_entry_at(service->raft, next).time_ns;
    return raft_time(service->raft, service->core->now_ns);
}

// The holders or waiters on the pages before the one that this read asks for.
static uint64_t claims_passed(const struct wire_request *request) {
    return wire_operation(request->op)->reading == WIRE_PAGES_BY_COUNT ? request->skip : 0;
}

// True: the reply says that a lease has ended, but no committed entry has reached its deadline. The
// next leader's time can be earlier than this one's, so it could still renew the lease.
static bool expiry_is_uncommitted(const struct machine *machine, const struct wire_request *request,
                                  const struct machine_reply *reply) {
    if (reply->status == WIRE_OK || wire_operation(request->op)->reading == WIRE_TIMELESS)
        return false;
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    struct machine_reply committed;
    (void)machine_query(machine, machine_time(machine), request, &committed, value);
    return committed.status != reply->status;
}

// ---------------------------------------------------------------- answers of many frames (lists.h)

static uint64_t cost_so_far(const struct raft_service *service) {
    return machine_list_work(service->machine) * LIST_WORK_COST +
           service->core->counters[CONSENSUS_COUNT_FURTHER_FRAMES] * FRAME_COST;
}

static uint32_t further_frames(struct raft_service *service, const struct waiting_read *read,
                               uint64_t proof) {
    const struct wire_request *request = &read->asked.request;
    if (!wire_op_reads_parts(request->op) || request->mode == 0) return 0;
    if (endpoint_is_channel(read->endpoint) || request->proof == proof) return request->mode;
    core_count(service->core, CONSENSUS_COUNT_READS_UNPROVEN, 1);
    return 0;
}

// Sends all replies but the last, which it leaves in `reply` and `value`. Returns its length.
static uint32_t send_parts(struct raft_service *service, struct waiting_read *read,
                           uint64_t time_ns, struct machine_reply *reply, void *value,
                           uint32_t bytes) {
    struct wire_request *request = &read->asked.request;
    uint64_t proof = watches_proof(service->watches, read->endpoint);
    uint64_t cost_end = cost_so_far(service) + ANSWER_COST_MAX;
    for (uint32_t left = further_frames(service, read, proof); reply->status == WIRE_OK; left--) {
        reply->proof = proof;
        if (request->op != WIRE_OP_LIST) reply->part = request->first_part + request->count;
        if (left == 0 || bytes < WIRE_VALUE_MAX) break;
        if (comms_free_packets(service->comms) <= PACKETS_RESERVED ||
            cost_so_far(service) >= cost_end) {
            core_count(service->core, CONSENSUS_COUNT_ANSWERS_CUT, 1);
            break;
        }
        reply->detail |= WIRE_PART_MORE;
        comms_send_reply(service->comms, read->endpoint, reply, machine_number(service->machine),
                         value, bytes);
        core_count(service->core, CONSENSUS_COUNT_FURTHER_FRAMES, 1);
        request->count++;
        bytes = machine_query(service->machine, time_ns, request, reply, value);
    }
    return bytes;
}

// ---------------------------------------------------------------- answering

static void answer_read(struct raft_service *service, struct waiting_read *read, uint64_t time_ns) {
    const struct wire_request *request = &read->asked.request;
    // Page numbers refer to this node's table. The client asks the next leader for
    // the next page, so this node must not answer any more.
    bool paged = wire_operation(request->op)->reading == WIRE_PAGES_BY_SLOT;
    // Gateways set their clocks by barriers. So a barrier has the present time, which only the
    // leader knows, even while entries wait for a disk. It reports no lease or key.
    bool tells_time = request->op == WIRE_OP_BARRIER;
    if ((paged || tells_time) && raft_role(service->raft) != WIRE_ROLE_LEADER) {
        comms_refuse(service->comms, read->endpoint, request, WIRE_NOT_LEADER);
        return;
    }
    if (tells_time) time_ns = raft_time(service->raft, service->core->now_ns);
    if (wire_operation(request->op)->served_by == WIRE_BY_MEMBERS) {
        membership_send_list(service->membership, read->endpoint, request);
        return;
    }
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    struct machine_reply reply;
    uint32_t bytes = machine_query(service->machine, time_ns, request, &reply, value);
    if (expiry_is_uncommitted(service->machine, request, &reply)) {
        service_refuse(service->shared, read->endpoint, request, WIRE_BUSY,
                       CONSENSUS_COUNT_BUSY_EXPIRING);
        return;
    }
    service_complete_read(service->shared, request, &reply, bytes > 0 ? value : NULL);
    if (reply.status == WIRE_DENIED)
        audit_denial(service->audit, read->endpoint, request, reply.detail, NULL);
    service_remember_waiter(service->shared, &reply, read->endpoint);
    if ((request->op == WIRE_OP_LIST || wire_op_reads_parts(request->op)) &&
        machine_has(service->machine, FEATURE_LISTS))
        bytes = send_parts(service, read, time_ns, &reply, value, bytes);
    comms_send_reply(service->comms, read->endpoint, &reply, machine_number(service->machine),
                     value, bytes);
}

static bool first_is_due(const struct reads *reads, uint64_t applied) {
    return reads->first != reads->ready &&
           applied >= reads->waiting[reads->first % READS_MAX].index;
}

bool raft_service_reads_due(const struct raft_service *service) {
    return service->reads.first != service->reads.ready && !service->core->restoring &&
           !machine_is_unfinished(service->machine) &&
           first_is_due(&service->reads, machine_applied(service->machine));
}

uint32_t raft_service_answer_reads(struct raft_service *service) {
    struct reads *reads = &service->reads;
    release_reads(service);
    if (!raft_service_reads_due(service)) return 0;
    uint64_t time_ns = read_time(service), applied = machine_applied(service->machine);
    uint64_t passed = 0;
    uint32_t answered = 0;
    for (; first_is_due(reads, applied) && passed < CLAIMS_PASSED_MAX; reads->first++, answered++) {
        if (answered % MACHINE_WARM_MAX == 0) prefetch_reads(service);
        struct waiting_read *read = &reads->waiting[reads->first % READS_MAX];
        uint64_t cost = cost_so_far(service);
        answer_read(service, read, time_ns);
        passed += claims_passed(&read->asked.request) + cost_so_far(service) - cost;
    }
    return answered;
}
