// Requests, and committed entries. Reads go through the log too, so all correct nodes give the same
// answer.
#include "bft_service_internal.h"

// A client believes a denial only from a quorum. One of its nodes has each committed change of
// access in its log. Nobody could check a primary's note of early credentials, so these wait for
// their date.
bool bft_service_admit(void *context, uint64_t endpoint, struct wire_request *request,
                       const struct caller_stamp *caller) {
    struct bft_service *service = context;
    bool is_local = wire_operation(request->op)->served_by == WIRE_BY_NODE;
    if (service->core->restoring || (caller->lacks_note && !is_local))
        return service_ask_to_repeat(service->shared, endpoint, request);
    uint16_t denial = service_stamp_request(service->shared, request, caller);
    if (denial == 0) return true;
    if (!machine_is_served(service->machine) || replica_recovering(&service->core->replica) ||
        order_access_may_change(service->order))
        return service_ask_to_repeat(service->shared, endpoint, request);
    service_deny(service->shared, endpoint, request, caller, denial);
    return false;
}

static void deny_unsupported(struct bft_service *service, uint64_t endpoint,
                             const struct wire_request *request, enum wire_denial denial) {
    const struct machine_reply reply = {.session = request->session,
                                        .sequence = request->sequence,
                                        .op = request->op,
                                        .status = WIRE_DENIED,
                                        .detail = denial};
    bft_io_count(service->io, ORDER_COUNT_UNSUPPORTED);
    comms_send_reply(service->comms, endpoint, &reply, 0, NULL, 0);
}

static void answer_busy(struct bft_service *service, uint64_t endpoint,
                        const struct wire_request *request) {
    bft_io_count(service->io, ORDER_COUNT_BUSY);
    comms_refuse(service->comms, endpoint, request, WIRE_BUSY);
}

// All heavy commands together take no longer than it takes to end all keys and claims.
static uint64_t heavy_delay_ns(const struct bft_service *service) {
    struct machine_sizes sizes = machine_sizes(service->machine);
    return service->core->options.election_ns +
           work_slow_ns(service->core, sizes.keys + sizes.claims);
}

// A try-acquire waits for clients that cache its lock. Each node asks them: they need f + 1.
// A heavy command waits for earlier ones. Backups allow for that from half the weight on, because
// their states differ a little from the primary's.
static struct order_options choose_order_options(struct bft_service *service,
                                                 const struct wire_request *request) {
    struct order_options options = {.weight = service_weigh(service->shared, request),
                                    .declined = request_wastes_session(request, service->machine)};
    bool waits = request_is_try(request) &&
                 machine_try_meets_keepers(service->machine, request, UINT64_MAX, true);
    core_count(service->core, CONSENSUS_COUNT_TRIES_DELAYED, waits);
    if (waits) options.delay_ns = service_try_timeout_ns(service->shared);
    if (options.weight > work_heavy_weight(service->core) / 2)
        options.delay_ns = heavy_delay_ns(service);
    return options;
}

static void send_result(struct bft_service *service, uint64_t endpoint,
                        const struct wire_request *request, const struct machine_reply *reply) {
    const struct node_options *o = &service->core->options;
    if (request->op != WIRE_OP_PROVE || reply->status != WIRE_OK) {
        service_send_result(service->shared, endpoint, request, reply);
        return;
    }
    struct signer_job job = {endpoint,
                             reply->sequence,
                             reply->number,
                             *(const struct wire_statement *)reply->value,
                             {o->id}};
    job.statement.cluster = o->cluster;
    if (o->bft.signer == NULL || !signer_add(o->bft.signer, &job))
        answer_busy(service, endpoint, request);
}

uint32_t bft_service_send_proofs(struct bft_service *service) {
    struct signer *signer = service->core->options.bft.signer;
    if (!signer_is_busy(signer)) return 0;
    uint32_t sent = 0;
    for (const struct signer_job *job; (job = signer_take(signer)) != NULL; sent++) {
        const struct machine_reply reply = {.sequence = job->sequence,
                                            .op = WIRE_OP_PROVE,
                                            .status =
                                                job->signature.node != 0 ? WIRE_OK : WIRE_BUSY};
        size_t first = offsetof(struct signer_job, statement);
        comms_send_reply(service->comms, job->endpoint, &reply, job->number,
                         (const uint8_t *)job + first, (uint32_t)(sizeof *job - first));
        bft_io_count(service->io, ORDER_COUNT_PROOFS);
    }
    return sent;
}

static void answer_again(struct bft_service *service, const struct wire_request *request,
                         const struct order_answer *answer) {
    struct machine_reply reply = answer->reply;
    if (service_claim_is_replaced(service->shared, &reply)) reply.claim_slot = UINT32_MAX;
    bft_io_count(service->io, ORDER_COUNT_REPLIES_REPEATED);
    send_result(service, answer->endpoint, request, &reply);
}

// A read that the roles forbid needs no place in the log. As in bft_service_admit(), the client
// believes a quorum. Other denials depend on leases and claims, and a denied change must use up its
// sequence number. 0: the log decides.
static uint16_t find_early_denial(const struct bft_service *service,
                                  const struct wire_request *request) {
    if (wire_op_is_logged(request->op)) return 0;
    uint16_t denial = machine_denial(service->machine, request);
    if (denial == 0 || denial >= WIRE_DENIED_IDENTITY || denial == WIRE_MAY_LOCK) return 0;
    bool is_sure =
        !replica_recovering(&service->core->replica) && !order_access_may_change(service->order);
    return is_sure ? denial : 0;
}

static void submit(struct bft_service *service, uint64_t endpoint,
                   const struct wire_request *request) {
    const struct order_answer *answer;
    uint16_t denial = find_early_denial(service, request);
    if (denial != 0) { // the primary may not be sure yet, and propose it
        (void)order_submit(service->order, 0, request, (struct order_options){.declined = true},
                           &answer);
        service_deny(service->shared, endpoint, request, &(struct caller_stamp){0}, denial);
        return;
    }
    const struct order_options terms = choose_order_options(service, request);
    switch (order_submit(service->order, endpoint, request, terms, &answer)) {
    case ORDER_WAITS:
        return;
    case ORDER_ANSWERED:
        answer_again(service, request, answer);
        return;
    case ORDER_FULL:
        answer_busy(service, endpoint, request);
        return;
    case ORDER_DECLINED:
        service_refuse(service->shared, endpoint, request, WIRE_FULL,
                       CONSENSUS_COUNT_SESSIONS_SAVED);
        return;
    }
}

// The first command of a cluster sets its level and its first number.
static bool is_ready_for(const struct bft_service *service, const struct wire_request *request) {
    return !service->core->restoring &&
           machine_level(service->machine) >=
               max_u32(machine_level_of(request), FEATURE_LEVEL_OLDEST_SERVED);
}

// While an older node is a member or one is down, the level will not rise. A client believes a
// refusal only from a quorum, so a node that lags can't mislead it.
static bool lacks_level_for(const struct bft_service *service, const struct wire_request *request) {
    return !service->core->restoring && machine_is_served(service->machine) &&
           order_common(service->order).level < machine_level_of(request);
}

static void refuse_unready(struct bft_service *service, uint64_t endpoint,
                           const struct wire_request *request) {
    if (!lacks_level_for(service, request)) {
        answer_busy(service, endpoint, request);
        return;
    }
    service_refuse(service->shared, endpoint, request, WIRE_BAD_REQUEST,
                   CONSENSUS_COUNT_BAD_REQUEST);
}

void bft_service_route(void *context, uint64_t endpoint, const struct wire_request *request) {
    struct bft_service *service = context;
    enum wire_served_by by = wire_operation(request->op)->served_by;
    const struct wire_frame *frame = (const void *)comms_current_packet(service->comms)->data;
    if (by == WIRE_BY_MEMBERS || by == WIRE_BY_UPGRADE || request->op == WIRE_OP_TRACES)
        deny_unsupported(service, endpoint, request, WIRE_DENIED_IN_BFT);
    else if (by == WIRE_BY_NODE || by == WIRE_BY_NODE_FOR_ALL)
        service_answer_locally(service->shared, endpoint, request);
    else if (!(frame->flags & WIRE_FRAME_TO_ALL))
        deny_unsupported(service, endpoint, request, WIRE_DENIED_NO_VOTERS);
    else if (!is_ready_for(service, request))
        refuse_unready(service, endpoint, request);
    else if (by == WIRE_BY_WATCH)
        watches_ask(service->watches, endpoint, request);
    else if (by == WIRE_BY_BACKUP)
        service_answer_backup(service->shared, endpoint, request);
    else
        submit(service, endpoint, request);
}

// ---------------------------------------------------------------- committed entries

static void answer_read(struct bft_service *service, const struct wire_request *request) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    struct machine_reply reply;
    uint32_t bytes =
        machine_query(service->machine, machine_time(service->machine), request, &reply, value);
    reply.number = machine_number(service->machine);
    reply.value = value;
    reply.value_length = bytes;
    service_complete_read(service->shared, request, &reply, bytes > 0 ? value : NULL);
    uint64_t endpoint = order_applied(service->order, request, &reply);
    if (endpoint == 0) return;
    if (reply.status == WIRE_DENIED)
        audit_denial(service->audit, endpoint, request, reply.detail, NULL);
    send_result(service, endpoint, request, &reply);
}

static void answer_command(struct bft_service *service, uint64_t index,
                           const struct wire_request *request, struct machine_reply *reply) {
    core_count(service->core, CONSENSUS_COUNT_CACHE_WAITS, reply->status == WIRE_BUSY);
    service_excuse_old_stamp(service->shared, request, reply);
    uint64_t endpoint =
        wire_op_is_internal(request->op) ? 0 : order_applied(service->order, request, reply);
    core_count(service->core, CONSENSUS_COUNT_DUPLICATES, reply->duplicate);
    if (audit_may_concern(reply)) audit_entry(service->audit, index, endpoint, request, reply);
    if (endpoint == 0) return;
    if (reply->status == WIRE_FULL) service_note_full(service->shared, reply->detail);
    service_send_result(service->shared, endpoint, request, reply);
}

static void end_slice(struct bft_service *service, uint16_t op, uint64_t work) {
    if (wire_op_is_internal(op)) bft_service_note_expiries(service, work);
    if (machine_is_unfinished(service->machine))
        service_note_unfinished(service->shared);
    else
        service_time_entry(service->shared, work);
}

// For the state machine, a read is an entry without effect. False: the round must end.
static bool apply_entry(struct bft_service *service, uint64_t index) {
    struct raft_entry entry = bft_entry_at(service->core->replica.bft, index);
    uint64_t work = machine_work(service->machine);
    struct machine_reply reply;
    machine_apply(service->machine, index, entry.term, entry.time_ns,
                  entry.type == RAFT_ENTRY_COMMAND ? RAFT_ENTRY_COMMAND : RAFT_ENTRY_NOOP,
                  entry.data, entry.length, &reply);
    if (machine_fault(service->machine) != MACHINE_FAULT_NONE) {
        service_fail_at(service->shared, index, machine_fault(service->machine));
        return false;
    }
    work = machine_work(service->machine) - work;
    if (work != 0) end_slice(service, reply.op, work);
    if (reply.unfinished) return false;
    if (entry.type == RAFT_ENTRY_COMMAND) answer_command(service, index, entry.data, &reply);
    if (entry.type == BFT_ENTRY_READ) answer_read(service, entry.data);
    if (entry.type == BFT_ENTRY_CHECKPOINT) checkpoints_note_asked(service->checkpoints);
    return entry.type != BFT_ENTRY_CHECKPOINT && reply.op != WIRE_OP_EXPIRE_KEYS;
}

// No other entry follows in this round, so that watches are served.
static void resume_entry(struct bft_service *service) {
    uint64_t work = machine_work(service->machine);
    struct machine_reply reply;
    const struct wire_request *request = machine_resume(service->machine, &reply);
    end_slice(service, reply.op, machine_work(service->machine) - work);
    if (!reply.unfinished)
        answer_command(service, machine_applied(service->machine), request, &reply);
}

uint32_t bft_service_apply(struct bft_service *service) {
    if (service->core->failure != NULL) return 0;
    if (machine_is_unfinished(service->machine)) {
        resume_entry(service);
        return 1;
    }
    uint64_t next = machine_applied(service->machine) + 1;
    uint64_t last =
        min_u64(checkpoints_apply_limit(service->checkpoints), next + BFT_BATCH_ENTRIES);
    uint64_t work_end = machine_work(service->machine) + service->core->options.slice_work;
    uint32_t applied = 0;
    for (bool more = true; more && next <= last; next++, applied++) {
        if (applied % MACHINE_WARM_MAX == 0) service_prefetch_entries(service->shared, next, last);
        if (next <= watches_replay_end(service->watches)) watches_note_replay(service->watches);
        more = apply_entry(service, next) && machine_work(service->machine) < work_end;
    }
    core_count(service->core, CONSENSUS_COUNT_APPLIED, applied);
    return applied;
}
