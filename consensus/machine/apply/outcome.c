// The results of a commit (struct wire_outcome).
//
// The actions write them to m->commit->results. Only then is their length known, because a range
// may delete a key before a GET reads it. So the plan reserves room as if ranges deleted nothing.
#include "machine/apply/apply.h"

static uint32_t find_key(const struct machine *m, const struct wire_step *get) {
    return key_find(m, wire_step_space(get), step_name(get), get->name_length);
}

// The most that follows the wire_result of this GET.
static uint32_t plan_get(const struct machine *m, const struct commit *commit, uint32_t index) {
    const struct key_change *change = actions_change_before(m, commit, index);
    uint32_t head = sizeof(struct wire_key);
    if (change != NULL)
        return change->op != WIRE_OP_DELETE ? PADDED(head + change->value_length) : 0;
    uint32_t slot = find_key(m, m->commit->steps[index].step);
    return slot != 0 ? PADDED(head + key_at(m, slot)->value_length) : 0;
}

static bool gets_large_value(const struct machine *m, const struct commit *commit, uint32_t index) {
    const struct key_change *change = actions_change_before(m, commit, index);
    if (change != NULL) return change->op != WIRE_OP_DELETE && change->form & WIRE_FORM_LARGE;
    uint32_t slot = find_key(m, m->commit->steps[index].step);
    return slot != 0 && key_at(m, slot)->form & WIRE_FORM_LARGE;
}

// Returns 0, or the quota that pinned values have used up.
static uint16_t check_pins(const struct machine *m, const struct commit *commit) {
    uint16_t quota = upload_check_pins(m, commit->stamp);
    bool changes = false, gets = false;
    for (uint32_t i = commit->first; quota != 0 && i < commit->end; i++) {
        if (m->commit->steps[i].step->kind == WIRE_ACTION_GET)
            gets |= gets_large_value(m, commit, i);
        else
            changes = true;
    }
    return changes && gets ? quota : 0;
}

// Returns 0, or what is full.
static uint16_t reserve(struct machine *m, const struct commit *commit, uint32_t bytes,
                        struct key_room *room) {
    if (bytes <= WIRE_RESULTS_INLINE_MAX)
        return growth_check_branch(m, room, sizeof(struct wire_outcome) + bytes);
    // If they turn out to be short, the room of the upload is enough for the reply.
    uint16_t full = upload_reserve_results(m, commit->stamp, bytes, room);
    return full != 0 ? full : growth_check_branch(m, room, sizeof(struct wire_outcome));
}

void outcome_reserve(struct machine *m, const struct commit *commit, struct key_room *room,
                     struct machine_reply *reply) {
    uint32_t bytes = (commit->end - commit->first) * (uint32_t)sizeof(struct wire_result);
    for (uint32_t i = commit->first; i < commit->end; i++)
        if (m->commit->steps[i].step->kind == WIRE_ACTION_GET) bytes += plan_get(m, commit, i);
    reply->blocking = commit->count;
    if (bytes > WIRE_RESULTS_MAX)
        reply->status = WIRE_TOO_LARGE;
    else if ((reply->detail = check_pins(m, commit) ?: reserve(m, commit, bytes, room)) != 0)
        reply->status = WIRE_FULL;
}

static struct wire_result read_key(struct machine *m, const struct commit *commit,
                                   const struct wire_step *get, uint8_t *value) {
    uint32_t slot = find_key(m, get);
    if (slot == 0) return (struct wire_result){.status = WIRE_NOT_FOUND};
    const struct key *key = key_at(m, slot);
    if (key->form & WIRE_FORM_LARGE) retired_promise(m, key, commit->pins);
    return (struct wire_result){.value_length = (uint16_t)key_describe(m, slot, value),
                                .revision = key->modified,
                                .number = key->version};
}

void outcome_add(struct machine *m, struct commit *commit, const struct commit_step *action,
                 uint32_t changed) {
    uint8_t *out = m->commit->results + commit->result_bytes;
    struct wire_result result = {.revision = changed > 0 ? m->number : 0};
    if (action->step->kind == WIRE_ACTION_GET)
        result = read_key(m, commit, action->step, out + sizeof result);
    else if (action->step->kind == WIRE_ACTION_DELETE_RANGE)
        result.number = changed;
    else if (changed == 0)
        result.status = WIRE_NOT_FOUND;
    else
        result.number = action->change.number;
    memcpy(out, &result, sizeof result);
    commit->result_bytes += (uint32_t)sizeof result + PADDED(result.value_length);
}

void outcome_reply(struct machine *m, const struct commit *commit, struct machine_reply *reply) {
    struct wire_outcome outcome = {.failed = commit->failed, .length = commit->result_bytes};
    uint32_t here = outcome.length <= WIRE_RESULTS_INLINE_MAX ? outcome.length : 0;
    if (here < outcome.length)
        outcome.upload = upload_store_results(m, m->commit->results, outcome.length);
    memcpy(m->answer, &outcome, sizeof outcome);
    memcpy(m->answer + sizeof outcome, m->commit->results, here);
    reply->value = m->answer;
    reply->value_length = (uint32_t)sizeof outcome + here;
}
