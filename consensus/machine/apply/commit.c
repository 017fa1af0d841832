// Commits (commit.h): the guards choose a branch, and all its actions happen in one revision.
//
// A commit first collects its steps, and checks what does not depend on the keys: permissions, uploads, and that
// no name comes twice. Then it checks the guards, and plans the actions (action.c). After that it can't fail.
// While it checks a step, `blocking` of the reply is the index of that step.
//
// A slice (machine.h) can end between two steps of each stage, and within a range. The function of
// a stage is false then. A refusal is in the reply.
#include "machine/apply/apply.h"
#include "machine/locks/locks.h"

// ---------------------------------------------------------------- collecting

// Each list has been checked by itself, with wire_steps_fit(). So only its first step can be out of
// order.
static void begin_list(const struct machine *m, struct commit *commit, const uint8_t *at,
                       uint32_t length, struct machine_reply *reply) {
    const struct commit_step *steps = m->commit->steps;
    bool in_order =
        length == 0 || commit->count == 0 ||
        wire_step_list((const void *)at) >= wire_step_list(steps[commit->count - 1].step);
    commit->at = at;
    commit->at_end = at + length;
    if ((commit->bytes += length) <= WIRE_STEPS_BYTES_MAX && in_order) return;
    reply->blocking = commit->count;
    reply->status = commit->bytes > WIRE_STEPS_BYTES_MAX ? WIRE_TOO_LARGE : WIRE_BAD_REQUEST;
}

static void begin_next_list(struct machine *m, struct commit *commit,
                            const struct wire_request *request, struct machine_reply *reply) {
    if (commit->upload == commit->upload_count) {
        commit->upload++;
        begin_list(m, commit, m->commit->own_steps, request->value_length, reply);
        return;
    }
    uint32_t upload = commit->uploads[commit->upload];
    uint8_t *at = m->commit->uploaded + commit->bytes;
    begin_list(m, commit, at, upload_copy_part(m, upload, commit->part++, at), reply);
    m->work++;
    if (commit->part < key_at(m, upload)->upload.present) return;
    commit->upload++;
    commit->part = 0;
}

static void add_step(struct machine *m, struct commit *commit, struct machine_reply *reply) {
    const struct wire_step *step = (const void *)commit->at;
    reply->blocking = commit->count;
    if (commit->count == commit->count_max) {
        reply->status = WIRE_BAD_REQUEST;
        return;
    }
    if (commit->stamp != 0 && (reply->detail = step_denial(m, commit, step, NULL)) != 0) {
        reply->status = WIRE_DENIED;
        return;
    }
    m->commit->steps[commit->count].step = step;
    m->commit->steps[commit->count++].upload = 0;
    commit->guards += wire_step_is_guard(step) != 0;
    commit->elses += (step->flags & WIRE_STEP_ELSE) != 0;
    if (step->form & WIRE_FORM_LARGE) commit->has_uploads = true;
    commit->at += wire_step_length(step);
    m->work += commit->count % 2 == 0;
}

static bool collect_steps(struct machine *m, struct commit *commit,
                          const struct wire_request *request, struct machine_reply *reply) {
    while (reply->status == WIRE_OK &&
           (commit->at != commit->at_end || commit->upload <= commit->upload_count)) {
        if (slice_has_ended(m)) return false;
        if (commit->at != commit->at_end)
            add_step(m, commit, reply);
        else
            begin_next_list(m, commit, request, reply);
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

static void claim_step_uploads(struct machine *m, struct commit *commit,
                               const struct wire_request *request, struct machine_reply *reply) {
    for (uint32_t i = 0; i < max_u32(request->count, 1); i++) {
        commit->uploads[i] = upload_claim(m, request->upload + i, WIRE_UPLOAD_STEPS, reply);
        if (commit->uploads[i] == 0) return;
        commit->upload_count++;
    }
}

// ---------------------------------------------------------------- guards

// Sets the status. False: the slice has ended.
static bool check_range(struct machine *m, struct commit *commit, const struct wire_step *guard,
                        struct machine_reply *reply) {
    struct tree_span *span = &commit->span;
    struct tree_walk walk;
    if (span->keys == 0) {
        *span = step_span(m, guard);
        if (span->keys != guard->amount)
            reply->status = WIRE_CONFLICT;
        else if ((commit->guarded += span->keys) > WIRE_RANGE_KEYS_MAX)
            reply->status = WIRE_TOO_LARGE;
    }
    if (reply->status == WIRE_OK && m->newest.key > guard->number) { // else no key at all is newer
        tree_walk(&walk, &m->names, span->before);
        for (; span->keys > 0 && reply->status == WIRE_OK; span->keys--, span->before++) {
            if (slice_has_ended(m)) return false;
            if (key_at(m, tree_next(&walk))->modified > guard->number)
                reply->status = WIRE_CONFLICT;
            m->work += span->keys % 4 == 0; // it only reads the key
        }
    }
    span->keys = 0;
    return true;
}

static bool guard_holds(struct machine *m, const struct commit_step *guard) {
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

// Up to the first guard that fails. False: the slice has ended.
static bool check_guards(struct machine *m, struct commit *commit, struct machine_reply *reply) {
    for (; commit->step < commit->guards && reply->status == WIRE_OK; commit->step++, m->work++) {
        const struct commit_step *guard = &m->commit->steps[commit->step];
        if (slice_has_ended(m)) return false;
        reply->blocking = commit->step;
        if (guard->upload != 0) m->work += key_at(m, guard->upload)->upload.present;
        bool fails = guard->step->kind != WIRE_GUARD_RANGE && !guard_holds(m, guard);
        if (lock_walk_has_stopped(m)) return false;
        if (fails) reply->status = WIRE_CONFLICT;
        if (guard->step->kind == WIRE_GUARD_RANGE && !check_range(m, commit, guard->step, reply))
            return false;
    }
    return true;
}

static bool choose_branch(const struct machine *m, struct commit *commit,
                          struct machine_reply *reply) {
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

static bool free_retired(struct machine *m) { // false: there is none
    uint32_t records = m->upload_records;
    bool is_freed = retired_free_first(m);
    m->work += records - m->upload_records;
    return is_freed;
}

// Retired values give way to a plan that lacks room. Twice as many go each time, so that a long
// commit is planned only a few times.
static bool plan(struct machine *m, struct commit *commit, struct machine_reply *reply) {
    for (;;) {
        while (commit->unfreed > 0 && !slice_has_ended(m))
            commit->unfreed = free_retired(m) ? commit->unfreed - 1 : 0;
        if (commit->unfreed > 0 || !actions_plan(m, commit, reply)) return false;
        if (reply->status != WIRE_FULL || reply->detail != WIRE_TABLE_PIECE || !free_retired(m))
            return true;
        commit->unfreed = (1u << commit->plans++) - 1;
        commit->step = commit->first;
        reply->status = WIRE_OK;
        reply->detail = 0;
    }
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

static void end_step_uploads(struct machine *m, const struct commit *commit,
                             const struct machine_reply *reply) {
    // The client sends the commit again: after a pause, or after what is missing.
    bool comes_again = reply->status == WIRE_BUSY ||
                       (reply->status == WIRE_NOT_FOUND && reply->detail == WIRE_DETAIL_UPLOAD);
    uint32_t budget = UPLOAD_FREED_AT_ONCE;
    for (uint32_t i = 0; i < commit->upload_count && !comes_again; i++)
        upload_free(m, commit->uploads[i], &budget);
}

static void begin_stage(struct commit *commit, enum commit_stage stage) {
    commit->stage = stage;
    commit->step = stage == COMMIT_NAMES ? commit->guards : commit->first;
}

// False: the slice has ended. Otherwise the reply is complete.
static bool run_stages(struct machine *m, struct commit *commit, const struct wire_request *request,
                       struct machine_reply *reply) {
    if (commit->stage == COMMIT_STEPS) {
        if (!collect_steps(m, commit, request, reply)) return false;
        if (reply->status != WIRE_OK || (commit->has_uploads && !claim_operands(m, commit, reply)))
            return true;
        begin_stage(commit, COMMIT_NAMES);
    }
    if (commit->stage == COMMIT_NAMES) {
        if (!actions_prepare(m, commit, reply)) return false;
        if (reply->status != WIRE_OK) return true;
        begin_stage(commit, COMMIT_GUARDS);
    }
    if (commit->stage == COMMIT_GUARDS) {
        if (!check_guards(m, commit, reply)) return false;
        if (!choose_branch(m, commit, reply)) return true;
        begin_stage(commit, COMMIT_PLAN);
    }
    if (commit->stage == COMMIT_PLAN) {
        if (!plan(m, commit, reply)) return false;
        if (reply->status != WIRE_OK ||
            (commit->has_uploads && !leaves_reserve_intact(m, commit, reply)))
            return true;
        begin_stage(commit, COMMIT_RECALLS);
    }
    if (commit->stage == COMMIT_RECALLS) {
        if (m->caches != 0 && !actions_recall_caches(m, commit, reply)) return false;
        if (reply->status == WIRE_BUSY) return true;
        commit->pins = request->mode == WIRE_COMMIT_PINNED && !only_gets(m, commit);
        begin_stage(commit, COMMIT_ACTIONS);
    }
    if (!actions_execute(m, commit)) return false;
    reply->total = commit->total;
    reply->revision = m->newest.key;
    if (commit->has_uploads) end_unused_uploads(m, commit);
    if (commit->has_results) outcome_reply(m, commit, reply);
    return true;
}

static void continue_commit(struct machine *m, const struct wire_request *request,
                            struct machine_reply *reply) {
    if (run_stages(m, &m->commit->running, request, reply))
        end_step_uploads(m, &m->commit->running, reply);
    else
        m->unfinished.next = continue_commit;
}

void commit_run(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    struct commit *commit = &m->commit->running;
    *commit =
        (struct commit){.stamp = request->head.flags,
                        .failed = WIRE_NONE_FAILED,
                        .count_max = request->count != 0 ? WIRE_LONG_STEPS_MAX : WIRE_STEPS_MAX,
                        .has_results = request->mode != WIRE_COMMIT_PLAIN};
    // Later slices cannot rely on the caller's bytes.
    memcpy(m->commit->own_steps, wire_request_value(request), request->value_length);
    decision_update_quotas(m);
    if (request->upload != 0) claim_step_uploads(m, commit, request, reply);
    continue_commit(m, request, reply);
}
