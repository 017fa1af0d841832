// Commits (commit.h): if all guards hold, all actions happen in one revision.
//
// A commit first collects its steps, and checks what does not depend on the keys: permissions, uploads, and that
// no name comes twice. Then it checks the guards, and plans the actions (action.c). After that it can't fail.
// While it checks a step, `blocking` of the reply is the index of that step.
#include "machine/apply/apply.h"
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"

// ---------------------------------------------------------------- collecting

// Each list has been checked by itself, with wire_steps_fit().
static bool add_steps(struct machine *m, struct commit *commit, const uint8_t *at, uint32_t length,
                      struct machine_reply *reply) {
    for (const uint8_t *end = at + length; at < end;) {
        const struct wire_step *step = (const void *)at;
        reply->blocking = commit->count;
        if (commit->count == WIRE_STEPS_MAX ||
            (wire_step_is_guard(step) && commit->guards < commit->count)) {
            reply->status = WIRE_BAD_REQUEST;
            return false;
        }
        if ((reply->detail = step_denial(m, commit, step, false)) != 0) {
            reply->status = WIRE_DENIED;
            return false;
        }
        m->commit->steps[commit->count++] = (struct commit_step){.step = step};
        commit->guards += wire_step_is_guard(step) != 0;
        at += wire_step_length(step);
    }
    return true;
}

static bool add_uploaded_steps(struct machine *m, struct commit *commit, uint64_t id,
                               struct machine_reply *reply) {
    uint32_t length = 0;
    commit->upload = upload_claim(m, id, WIRE_UPLOAD_STEPS, reply);
    if (commit->upload == 0) return false;
    for (uint32_t part = 0; part < key_at(m, commit->upload)->upload.present; part++)
        length += upload_copy_part(m, commit->upload, part, m->commit->uploaded + length);
    return add_steps(m, commit, m->commit->uploaded, length, reply);
}

// ---------------------------------------------------------------- guards

// *guarded counts the keys of the commit's ranges.
static uint16_t check_range(const struct machine *m, const struct wire_step *guard,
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

static bool guard_holds(const struct machine *m, const struct wire_step *guard) {
    uint8_t space = wire_step_space(guard);
    if (guard->kind == WIRE_GUARD_LOCK || guard->kind == WIRE_GUARD_LEADER) {
        uint32_t lock = lock_find(m, space, step_name(guard), guard->name_length);
        return lock != 0 && lock_holds(m, lock, guard->number, m->head.time_ns);
    }
    uint32_t slot = key_find(m, space, step_name(guard), guard->name_length);
    if (slot == 0) return guard->number == 0;
    const struct key *key = key_at(m, slot);
    return guard->number == (guard->kind == WIRE_GUARD_MODIFIED ? key->modified : key->version);
}

static bool check_guards(const struct machine *m, const struct commit *commit,
                         struct machine_reply *reply) {
    uint32_t guarded = 0;
    for (uint32_t i = 0; i < commit->guards && reply->status == WIRE_OK; i++) {
        const struct wire_step *guard = m->commit->steps[i].step;
        reply->blocking = i;
        if (guard->kind == WIRE_GUARD_RANGE)
            reply->status = check_range(m, guard, &guarded);
        else if (!guard_holds(m, guard))
            reply->status = WIRE_CONFLICT;
    }
    if (reply->status == WIRE_CONFLICT) reply->revision = machine_changes(m).touched;
    return reply->status == WIRE_OK;
}

// ---------------------------------------------------------------- the command

void commit_run(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    struct commit commit = {.stamp = request->head.flags};
    decision_update_quotas(m);
    if ((request->upload == 0 || add_uploaded_steps(m, &commit, request->upload, reply)) &&
        add_steps(m, &commit, wire_request_value(request), request->value_length, reply) &&
        actions_prepare(m, &commit, reply) && check_guards(m, &commit, reply) &&
        actions_plan(m, &commit, reply)) {
        reply->total = actions_execute(m, &commit);
        reply->revision = m->newest.key;
    }
    // The client sends what is missing, and then the commit again.
    bool incomplete = reply->status == WIRE_NOT_FOUND && reply->detail == WIRE_DETAIL_UPLOAD;
    uint32_t budget = UPLOAD_FREED_AT_ONCE;
    if (commit.upload != 0 && !incomplete) upload_free(m, commit.upload, &budget);
}
