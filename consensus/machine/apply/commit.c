// Commits (commit.h): the guards choose a branch, and all its actions happen in one revision.
//
// A commit first collects its steps, and checks what does not depend on the keys: permissions, uploads, and that
// no name comes twice. Then it checks the guards, and plans the actions (action.c). After that it can't fail.
// While it checks a step, `blocking` of the reply is the index of that step.
#include "machine/apply/apply.h"

// ---------------------------------------------------------------- collecting

// Each list has been checked by itself, with wire_steps_fit(). So only its first step can be out of
// order.
static bool add_steps(struct machine *m, struct commit *commit, const uint8_t *at, uint32_t length,
                      struct machine_reply *reply) {
    struct commit_step *steps = m->commit->steps;
    bool in_order =
        length == 0 || commit->count == 0 ||
        wire_step_list((const void *)at) >= wire_step_list(steps[commit->count - 1].step);
    if ((commit->bytes += length) > WIRE_STEPS_BYTES_MAX) {
        reply->blocking = commit->count;
        reply->status = WIRE_TOO_LARGE;
        return false;
    }
    for (const uint8_t *end = at + length; at < end;) {
        const struct wire_step *step = (const void *)at;
        reply->blocking = commit->count;
        if (commit->count == commit->count_max || !in_order) {
            reply->status = WIRE_BAD_REQUEST;
            return false;
        }
        if (commit->stamp != 0 && (reply->detail = step_denial(m, commit, step, NULL)) != 0) {
            reply->status = WIRE_DENIED;
            return false;
        }
        steps[commit->count].step = step;
        steps[commit->count++].upload = 0;
        commit->guards += wire_step_is_guard(step) != 0;
        commit->elses += (step->flags & WIRE_STEP_ELSE) != 0;
        if (step->form & WIRE_FORM_LARGE) commit->has_uploads = true;
        at += wire_step_length(step);
    }
    return true;
}

// Comparing them blocks other entries, so their sum is limited.
static bool claim_operands(struct machine *m, const struct commit *commit,
                           struct machine_reply *reply) {
    uint32_t bytes = 0;
    for (uint32_t i = 0; i < commit->guards && reply->status == WIRE_OK; i++) {
        struct commit_step *guard = &m->commit->steps[i];
        reply->blocking = i;
        if (guard->step->form & WIRE_FORM_LARGE && step_claim_upload(m, guard, reply) &&
            (bytes += key_at(m, guard->upload)->length) > WIRE_OPERAND_BYTES_MAX)
            reply->status = WIRE_TOO_LARGE;
    }
    return reply->status == WIRE_OK;
}

static bool add_uploaded_steps(struct machine *m, struct commit *commit,
                               const struct wire_request *request, struct machine_reply *reply) {
    for (uint32_t i = 0; i < max_u32(request->count, 1); i++) {
        commit->uploads[i] = upload_claim(m, request->upload + i, WIRE_UPLOAD_STEPS, reply);
        if (commit->uploads[i] == 0) return false;
        commit->upload_count++;
    }
    for (uint32_t i = 0; i < commit->upload_count; i++) {
        for (uint32_t part = 0; part < key_at(m, commit->uploads[i])->upload.present; part++) {
            uint8_t *at = m->commit->uploaded + commit->bytes;
            uint32_t length = upload_copy_part(m, commit->uploads[i], part, at);
            if (!add_steps(m, commit, at, length, reply)) return false;
        }
    }
    return true;
}

// ---------------------------------------------------------------- guards

// *guarded counts the keys of the commit's ranges.
static enum wire_status_code check_range(const struct machine *m, const struct wire_step *guard,
                                         uint32_t *guarded) {
    struct tree_span span = step_span(m, guard);
    struct tree_walk walk;
    if (span.keys != guard->amount) return WIRE_CONFLICT;
    if ((*guarded += span.keys) > WIRE_RANGE_KEYS_MAX) return WIRE_TOO_LARGE;
    if (m->newest.key <= guard->number) return WIRE_OK; // no key at all is newer
    tree_walk(&walk, &m->names, span.before);
    for (uint32_t i = 0; i < span.keys; i++)
        if (key_at(m, tree_next(&walk))->modified > guard->number) return WIRE_CONFLICT;
    return WIRE_OK;
}

static bool guard_holds(const struct machine *m, const struct commit_step *guard) {
    static const uint8_t compares[WIRE_STEP_KINDS] = {
        [WIRE_GUARD_MODIFIED] = WIRE_COMPARE_REVISION,
        [WIRE_GUARD_VERSION] = WIRE_COMPARE_VERSION,
        [WIRE_GUARD_VALUE] = WIRE_COMPARE_VALUE,
        [WIRE_GUARD_LOCK] = WIRE_COMPARE_LOCK,
        [WIRE_GUARD_EXCLUSIVE] = WIRE_COMPARE_EXCLUSIVE,
        [WIRE_GUARD_LEADER] = WIRE_COMPARE_LEADER};
    const struct wire_step *step = guard->step;
    return condition_holds(m, &(struct condition){.what = compares[step->kind],
                                                  .relation = step->relation,
                                                  .space = step_key_space(step),
                                                  .name = step_name(step),
                                                  .name_length = step->name_length,
                                                  .value_length = step->value_length,
                                                  .operand = guard->upload,
                                                  .number = step->number});
}

static bool choose_branch(const struct machine *m, struct commit *commit,
                          struct machine_reply *reply) {
    uint32_t guarded = 0;
    for (uint32_t i = 0; i < commit->guards && reply->status == WIRE_OK; i++) {
        const struct commit_step *guard = &m->commit->steps[i];
        reply->blocking = i;
        if (guard->step->kind == WIRE_GUARD_RANGE)
            reply->status = check_range(m, guard->step, &guarded);
        else if (!guard_holds(m, guard))
            reply->status = WIRE_CONFLICT;
    }
    commit->first = commit->guards;
    commit->end = commit->count - commit->elses;
    if (reply->status != WIRE_CONFLICT) return reply->status == WIRE_OK;
    if (!commit->has_results) {
        reply->revision = machine_changes(m).touched;
        return false;
    }
    commit->failed = (uint32_t)reply->blocking;
    commit->first = commit->end;
    commit->end = commit->count;
    reply->status = WIRE_OK;
    return true;
}

// ---------------------------------------------------------------- the command

// Retired values give way to a plan that lacks room. Twice as many go each time, so that a long
// commit is planned only a few times.
static bool plan(struct machine *m, const struct commit *commit, struct machine_reply *reply) {
    for (uint32_t batch = 1; !actions_plan(m, commit, reply); batch *= 2) {
        if (reply->status != WIRE_FULL || reply->detail != WIRE_TABLE_PIECE ||
            !retired_free_first(m))
            return false;
        for (uint32_t freed = 1; freed < batch && retired_free_first(m);) freed++;
        reply->status = WIRE_OK;
        reply->detail = 0;
    }
    return true;
}

// Only a put that makes its value no longer may have used the reserve for its upload.
static bool leaves_reserve_intact(const struct machine *m, const struct commit *commit,
                                  struct machine_reply *reply) {
    if (reserve_is_intact(m)) return true;
    for (uint32_t i = commit->first; i < commit->end; i++) {
        const struct commit_step *put = &m->commit->steps[i];
        uint32_t before =
            put->upload != 0 && put->change.slot != 0 ? key_at(m, put->change.slot)->length : 0;
        if (put->upload == 0 || put->change.large_length <= before) continue;
        reply->status = WIRE_FULL;
        reply->detail = WIRE_TABLE_PIECE;
        reply->blocking = i;
        return false;
    }
    return true;
}

static bool only_gets(const struct machine *m, const struct commit *commit) {
    for (uint32_t i = commit->first; i < commit->end; i++)
        if (m->commit->steps[i].step->kind != WIRE_ACTION_GET) return false;
    return true;
}

// The operands, and the values of the other branch.
static void end_unused_uploads(struct machine *m, const struct commit *commit) {
    for (uint32_t i = 0; i < commit->count; i++)
        if ((i < commit->first || i >= commit->end) && m->commit->steps[i].upload != 0)
            upload_end(m, m->commit->steps[i].upload);
}

void commit_run(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    struct commit commit = {.stamp = request->head.flags,
                            .failed = WIRE_NONE_FAILED,
                            .count_max = request->count != 0 ? WIRE_LONG_STEPS_MAX : WIRE_STEPS_MAX,
                            .has_results = request->mode != WIRE_COMMIT_PLAIN};
    decision_update_quotas(m);
    if ((request->upload == 0 || add_uploaded_steps(m, &commit, request, reply)) &&
        add_steps(m, &commit, wire_request_value(request), request->value_length, reply) &&
        (!commit.has_uploads || claim_operands(m, &commit, reply)) &&
        actions_prepare(m, &commit, reply) && choose_branch(m, &commit, reply) &&
        plan(m, &commit, reply) &&
        (!commit.has_uploads || leaves_reserve_intact(m, &commit, reply)) &&
        (m->caches == 0 || !actions_wait_for_caches(m, &commit, reply))) {
        commit.pins = request->mode == WIRE_COMMIT_PINNED && !only_gets(m, &commit);
        reply->total = actions_execute(m, &commit);
        reply->revision = m->newest.key;
        if (commit.has_uploads) end_unused_uploads(m, &commit);
        if (commit.has_results) outcome_reply(m, &commit, reply);
    }
    // The client sends the commit again: after a pause, or after what is missing.
    bool comes_again = reply->status == WIRE_BUSY ||
                       (reply->status == WIRE_NOT_FOUND && reply->detail == WIRE_DETAIL_UPLOAD);
    uint32_t budget = UPLOAD_FREED_AT_ONCE;
    for (uint32_t i = 0; i < commit.upload_count && !comes_again; i++)
        upload_free(m, commit.uploads[i], &budget);
}
