// Commits. One that fits into a request is only that request. Any other one is a transfer:
//
//   1. the parts of each value that does not fit into its step
//   2. the steps, also divided into parts, apart from the last part. A long commit can need
//      several uploads for them
//   3. the commit, with the last part of the steps. It does not wait for the other answers
//   4. after a refusal: drops the uploads, so that they don't take the cluster's space for a minute
//
// If the commit has overtaken a part, the cluster refuses it. It is then sent again when all parts
// have been answered. If a part is still missing, everything begins again with new uploads. A
// commit is repeated only after such a refusal, so it never runs twice.
#include "private.h"

#define COMMIT_TRIES_MAX 4u

struct commit_transfer {
    struct transfer transfer;
    struct steps steps;
    enum wire_commit mode;
    uint32_t step_parts;      // parts of the steps that are uploaded
    uint32_t last_part_first; // the first step of the part that goes with the commit
    uint32_t step, part;      // of the next part of a value
    uint32_t step_part;       // the next part of the steps ...
    uint32_t step_part_first; // ... and its first step
    uint32_t tries;           // of the commit itself
    bool committing;          // the commit is open ...
    bool followed_all;        // ... and was started after all parts had been answered
    bool stored;              // the cluster has taken a part
    bool dropping;            // the uploads from `step` on remain to be dropped
};
static_assert(sizeof(struct commit_transfer) <= WIRE_VALUE_MAX, "it is stored in a block");

// The ids must differ from those of a copy of this process.
static void begin_uploads(struct commit_transfer *commit) {
    struct engine_transfers *transfers = commit->transfer.transfers;
    const struct engine_options *options = &transfers->requests->options;
    uint64_t drawn = options->draw_random ? options->draw_random(options->context) : options->nonce;
    commit->steps.first_upload = ((drawn ^ requests_random(transfers->requests)) >> 1) + 1;
    commit->step = commit->part = commit->step_part = commit->step_part_first = 0;
    commit->stored = false;
}

// Moves `step` to the next one whose value is uploaded. False: there is none.
static bool find_value(struct commit_transfer *commit) {
    const struct steps *steps = &commit->steps;
    while (commit->step < steps->count && !step_needs_upload(&steps->list[commit->step]))
        commit->step++;
    return commit->step < steps->count;
}

// Their ids follow those of the values.
static uint32_t count_step_uploads(const struct commit_transfer *commit) {
    return (commit->step_parts + WIRE_STEPS_MAX - 1) / WIRE_STEPS_MAX;
}

static bool has_upload_to_drop(struct commit_transfer *commit) {
    // After a guard has failed, the cluster has freed the steps.
    uint32_t uploads =
        commit->transfer.result.status != WIRE_CONFLICT ? count_step_uploads(commit) : 0;
    return find_value(commit) || commit->step < commit->steps.count + uploads;
}

// ---------------------------------------------------------------- requests

static struct engine_call upload_value_part(struct commit_transfer *commit) {
    const struct conclave_step *step = &commit->steps.list[commit->step];
    uint32_t offset = commit->part * WIRE_VALUE_MAX, length = (uint32_t)step->value_length;
    struct engine_call call = {
        .op = WIRE_OP_UPLOAD,
        .mode = step->kind == CONCLAVE_DO_PUT ? WIRE_UPLOAD_VALUE : WIRE_UPLOAD_OPERAND,
        .upload = commit->steps.first_upload + commit->step,
        .count = (uint16_t)commit->part,
        .total = length,
        .name = step->name,
        .name_length = (uint8_t)step->name_length,
        .value = (const uint8_t *)step->value + offset,
        .value_length = (uint16_t)min_u32(WIRE_VALUE_MAX, length - offset),
        .value_stays = true,
    };
    if (++commit->part == wire_large_parts(length)) {
        commit->part = 0;
        commit->step++;
    }
    return call;
}

static struct engine_call upload_steps(struct commit_transfer *commit, void *room) {
    uint32_t upload = commit->step_part / WIRE_STEPS_MAX,
             part = commit->step_part++ % WIRE_STEPS_MAX;
    return (struct engine_call){
        .op = WIRE_OP_UPLOAD,
        .mode = WIRE_UPLOAD_STEPS,
        .upload = commit->steps.first_upload + commit->steps.count + upload,
        .count = (uint16_t)part,
        .total = min_u32(commit->step_parts - upload * WIRE_STEPS_MAX, WIRE_STEPS_MAX),
        .value = room,
        .value_length = steps_fill_part(&commit->steps, &commit->step_part_first, room),
    };
}

static struct engine_call try_commit(struct commit_transfer *commit, void *room) {
    uint32_t first = commit->last_part_first;
    commit->tries++;
    commit->committing = true;
    commit->followed_all = commit->transfer.slots.count == 0;
    return (struct engine_call){
        .op = WIRE_OP_COMMIT,
        .mode = commit->mode,
        .count = commit->steps.count > WIRE_STEPS_MAX ? (uint16_t)count_step_uploads(commit) : 0,
        .upload = commit->step_parts ? commit->steps.first_upload + commit->steps.count : 0,
        .value = room,
        .value_length = steps_fill_part(&commit->steps, &first, room),
    };
}

static struct engine_call drop_upload(struct commit_transfer *commit) {
    requests_count(commit->transfer.transfers->requests, ENGINE_COUNT_UPLOADS_DROPPED);
    return (struct engine_call){.op = WIRE_OP_UPLOAD,
                                .mode = WIRE_UPLOAD_DROP,
                                .upload = commit->steps.first_upload + commit->step++};
}

// The label of a value's part is its step.
static bool next_request(struct transfer *transfer, struct engine_call *call, uint32_t *label,
                         void *room) {
    struct commit_transfer *commit = OBJECT_OF(transfer, commit_transfer, transfer);
    *label = 0;
    if (transfer->decided) {
        if (!commit->dropping || !has_upload_to_drop(commit)) return false;
        *call = drop_upload(commit);
    } else if (find_value(commit)) {
        *label = commit->step;
        *call = upload_value_part(commit);
    } else if (commit->step_part < commit->step_parts) {
        *call = upload_steps(commit, room);
    } else {
        if (commit->committing || (commit->tries > 0 && transfer->slots.count > 0)) return false;
        *call = try_commit(commit, room);
    }
    return true;
}

// ---------------------------------------------------------------- answers

static void refuse_as_busy(struct commit_transfer *commit) {
    transfer_decide(&commit->transfer, &(struct engine_result){.status = WIRE_BUSY});
}

// If it is unknown whether the part has arrived, the commit finds that out.
static void take_part_answer(struct commit_transfer *commit, uint32_t step,
                             const struct engine_result *answer) {
    if (answer->status == WIRE_OK || answer->status == WIRE_UNKNOWN) {
        commit->stored = true;
    } else if (commit->transfer.decided) {
        return;
    } else if (answer->status == WIRE_CONFLICT) { // it would look like a guard that has failed
        refuse_as_busy(commit);
    } else {
        transfer_decide(&commit->transfer, answer);
        commit->transfer.result.blocking = step;
    }
}

static void retry_after_missing_part(struct commit_transfer *commit) {
    struct engine_transfers *transfers = commit->transfer.transfers;
    if (commit->transfer.decided) return; // the part was refused, and that is the reason
    if (commit->tries == COMMIT_TRIES_MAX) {
        refuse_as_busy(commit);
    } else if (commit->followed_all) {
        requests_count(transfers->requests, ENGINE_COUNT_UPLOADS_REPEATED);
        begin_uploads(commit);
    } else {
        requests_count(transfers->requests, ENGINE_COUNT_COMMITS_REPEATED);
    }
}

// A drop must not overtake a part, which would begin the upload again. True: nothing remains to be
// done.
static bool clean_up(struct commit_transfer *commit) {
    if (commit->transfer.slots.count > 0) return false;
    if (!commit->dropping) commit->step = 0;
    commit->dropping = true;
    return !commit->stored || !has_upload_to_drop(commit);
}

static bool commit_take_answer(struct transfer *transfer, uint32_t label,
                               const struct engine_result *answer) {
    struct commit_transfer *commit = OBJECT_OF(transfer, commit_transfer, transfer);
    if (answer->op == WIRE_OP_UPLOAD) {
        take_part_answer(commit, label, answer);
    } else if (answer->status == WIRE_NOT_FOUND && answer->detail == WIRE_DETAIL_UPLOAD) {
        commit->committing = false;
        retry_after_missing_part(commit);
    } else {
        transfer_decide(transfer, answer);
        if (answer->status == WIRE_OK) { // the transfer ends while the answer is still valid
            transfer->result.value = answer->value;
            transfer->result.value_length = answer->value_length;
        }
        if (answer->status == WIRE_OK || answer->status == WIRE_UNKNOWN) return true;
    }
    return transfer->decided && clean_up(commit);
}

// ---------------------------------------------------------------- starting

static enum wire_status_code start_transfer(struct engine_transfers *transfers,
                                            const struct commit_transfer *plan,
                                            struct transfer_parameters order) {
    static const struct transfer_kind kind = {next_request, commit_take_answer, WIRE_OP_COMMIT};
    struct commit_transfer *commit = transfer_create(transfers, &kind, sizeof *commit, order);
    if (!commit) return ENGINE_LIMIT;
    commit->steps = plan->steps;
    commit->mode = plan->mode;
    commit->step_parts = plan->step_parts;
    commit->last_part_first = plan->last_part_first;
    begin_uploads(commit);
    return WIRE_OK;
}

enum wire_status_code commit_start(struct engine_transfers *transfers,
                                   const struct conclave_step *steps, uint32_t count,
                                   enum wire_commit mode, struct transfer_parameters order) {
    struct commit_transfer plan; // only what find_value() and start_transfer() read
    plan.steps = (struct steps){.list = steps, .count = count, .first_upload = 1};
    plan.step = plan.step_parts = 0;
    plan.mode = (uint8_t)mode;

    _Alignas(8) uint8_t part[WIRE_VALUE_MAX];
    struct engine_call call = {.op = WIRE_OP_COMMIT, .mode = plan.mode, .value = part};
    for (uint32_t next = 0;; plan.step_parts++) {
        plan.last_part_first = next;
        call.value_length = steps_fill_part(&plan.steps, &next, part);
        if (next == count) break;
    }
    if (plan.step_parts > 0 || find_value(&plan)) return start_transfer(transfers, &plan, order);
    struct engine_requests *requests = transfers->requests;
    call.timeout_ns = order.deadline_ns - requests->now_ns;
    return request_create(requests, &call, true, order.done, order.context) ? WIRE_OK
                                                                            : ENGINE_LIMIT;
}
