// The actions of a commit. A branch changes no name twice, and its ranges leave out the names that
// it changes. So each change can be planned against the state before the commit.
//
// The plan does not count on the room that a range frees, because it would have to visit all its keys twice.
//
// Each pass over the actions loads into the cache what the next one needs, as warm.c does for a burst.
#include "machine/access/access.h"
#include "machine/apply/apply.h"
#include "machine/locks/locks.h"

struct tree_span step_span(const struct machine *m, const struct wire_step *range) {
    return key_span(m, &m->names, step_name(range), range->name_length, step_value(range),
                    range->value_length);
}

uint16_t step_denial(struct machine *m, const struct commit *commit, const struct wire_step *step,
                     const struct key *key) {
    uint16_t denial = commit->stamp != 0 ? access_check_step(m, commit->stamp, step, key) : 0;
    if (denial == 0) return 0;
    m->commit->denied = m->number;
    m->commit->denied_length = step->name_length;
    memcpy(m->commit->denied_name, step_name(step), step->name_length);
    return denial;
}

uint32_t machine_denied_name(const struct machine *m, char name[WIRE_NAME_MAX]) {
    if (m->commit->denied != m->number) return 0;
    memcpy(name, m->commit->denied_name, m->commit->denied_length);
    return m->commit->denied_length;
}

// ---------------------------------------------------------------- names and uploads

static bool changes_its_name(const struct wire_step *action) {
    return action->kind != WIRE_ACTION_DELETE_RANGE && action->kind != WIRE_ACTION_GET;
}

// The place of this name in the table of names, for the branch and the space of `like`. It contains
// 0 if no action changes the name.
static uint16_t *place_of(const struct machine *m, const struct commit *commit, uint32_t hash,
                          const struct wire_step *like, const void *name, uint32_t length) {
    for (uint32_t at = hash;; at++) {
        uint16_t *place = &m->commit->names[at & commit->mask];
        if (*place == 0) return place;
        const struct commit_step *other = &m->commit->steps[*place - 1];
        if (other->hash == hash &&
            !((other->step->flags ^ like->flags) & (WIRE_STEP_INTERNAL | WIRE_STEP_ELSE)) &&
            other->step->name_length == length && memcmp(step_name(other->step), name, length) == 0)
            return place;
    }
}

static uint32_t hash_of(const struct wire_step *step) {
    return (uint32_t)label_hash(step_key_space(step), step_name(step), step->name_length);
}

static bool add_name(struct machine *m, const struct commit *commit, uint32_t index) {
    struct commit_step *one = &m->commit->steps[index];
    const struct wire_step *step = one->step;
    one->hash = hash_of(step);
    __builtin_prefetch(index_home(&m->keys, one->hash));
    uint16_t *place = place_of(m, commit, one->hash, step, step_name(step), step->name_length);
    if (*place != 0) return false;
    *place = (uint16_t)(index + 1);
    return true;
}

const struct key_change *actions_change_before(const struct machine *m, const struct commit *commit,
                                               uint32_t index) {
    const struct wire_step *step = m->commit->steps[index].step;
    uint32_t place = *place_of(m, commit, hash_of(step), step, step_name(step), step->name_length);
    return place != 0 && place - 1 < index ? &m->commit->steps[place - 1].change : NULL;
}

bool step_claim_upload(struct machine *m, struct commit_step *one, struct machine_reply *reply) {
    bool puts = one->step->kind == WIRE_ACTION_PUT;
    struct wire_large large;
    memcpy(&large, step_value(one->step), sizeof large);
    one->upload =
        upload_claim(m, large.upload, puts ? WIRE_UPLOAD_VALUE : WIRE_UPLOAD_OPERAND, reply);
    if (one->upload == 0) return false;
    const struct key *head = key_at(m, one->upload);
    if (head->length != large.length ||
        !upload_is_for(m, head, step_name(one->step), one->step->name_length))
        reply->status = WIRE_BAD_REQUEST;
    return reply->status == WIRE_OK;
}

bool actions_prepare(struct machine *m, struct commit *commit, struct machine_reply *reply) {
    if (commit->step == commit->guards) {
        while (commit->mask + 1 < 2 * (commit->count - commit->guards))
            commit->mask = 2 * commit->mask + 1;
        memset(m->commit->names, 0, (commit->mask + 1) * sizeof *m->commit->names);
    }
    for (; commit->step < commit->count && reply->status == WIRE_OK;
         m->work += ++commit->step % 4 == 0) {
        uint32_t i = commit->step;
        if (slice_has_ended(m)) return false;
        const struct wire_step *step = m->commit->steps[i].step;
        bool needs_results = step->kind == WIRE_ACTION_GET || step->flags & WIRE_STEP_ELSE;
        reply->blocking = i;
        if ((needs_results && !commit->has_results) ||
            (changes_its_name(step) && !add_name(m, commit, i)))
            reply->status = WIRE_BAD_REQUEST;
        else if (step->form & WIRE_FORM_LARGE)
            (void)step_claim_upload(m, &m->commit->steps[i], reply);
    }
    return true;
}

// ---------------------------------------------------------------- planning

static bool keeps_lease(const struct machine *m, const struct commit_step *put) {
    uint32_t slot = put->change.slot;
    return put->step->flags & WIRE_STEP_KEEP_LEASE && slot != 0 &&
           (key_at(m, slot)->lease != 0 || key_at(m, slot)->form & WIRE_FORM_EXPIRES);
}

// An upload with one part becomes an ordinary value.
static bool copies_upload(const struct machine *m, const struct commit_step *put) {
    return put->upload != 0 && key_at(m, put->upload)->length <= WIRE_VALUE_MAX;
}

// Adds what the put of a transaction does not have. If the bytes of the value are not in the step,
// change_key() still has to set `value`.
static void complete_put(const struct machine *m, struct commit_step *put, struct key_room *room) {
    struct key_change *change = &put->change;
    if (put->step->flags & WIRE_STEP_KEEP_VALUE) {
        const struct key *key = key_at(m, change->slot);
        change->form = key->form & (WIRE_FORM_TAG | WIRE_FORM_LARGE);
        change->value_length = key->value_length;
        change->large_length = key->length;
    } else if (copies_upload(m, put)) {
        change->form &= WIRE_FORM_TAG;
        change->value_length = (uint16_t)key_at(m, put->upload)->length;
        room->pieces += text_pieces(change->value_length);
    } else if (put->upload != 0) {
        change->large_length = key_at(m, put->upload)->length;
    }
    if (keeps_lease(m, put)) {
        change->lease_slot = key_at(m, change->slot)->lease;
        if (change->lease_slot == 0) change->deadline_ns = key_deadline(key_at(m, change->slot));
    } else if (put->step->amount != 0) {
        change->deadline_ns = deadline_from_now(m, put->step->amount);
    }
    if (change->deadline_ns != 0) change->form |= WIRE_FORM_EXPIRES;
}

// For a complete put with WIRE_STEP_KEEP_OWNER. The earlier actions of its branch are planned.
static void choose_owner(const struct machine *m, const struct commit *commit,
                         struct commit_step *put) {
    struct key_change *change = &put->change;
    uint32_t slot = change->slot;
    uint32_t length = change->form & WIRE_FORM_LARGE ? change->large_length : change->value_length;
    if (slot != 0) {
        const struct key *key = key_at(m, slot);
        if (key->owner == m->owner || change->name_length + length > (uint32_t)key_bytes(key))
            return;
    } else if (change->space == WIRE_SPACE_INTERNAL && length == 0 && change->deadline_ns != 0 &&
               put != &m->commit->steps[commit->first] && changes_its_name(put[-1].step)) {
        slot = put[-1].change.slot;
    }
    if (slot == 0) return;
    change->is_for_owner = true;
    change->owner = key_at(m, slot)->owner;
}

static bool deletes_nothing(const struct key_change *change) {
    return change->slot == 0 && change->op == WIRE_OP_DELETE;
}

// The rules for shared keys depend on the key that is there. `key` may be NULL.
static enum wire_status_code check_internal(struct machine *m, const struct commit *commit,
                                            const struct wire_step *step, const struct key *key,
                                            struct key_room *room, uint16_t *detail) {
    if (key != NULL && (*detail = step_denial(m, commit, step, key)) != 0) return WIRE_DENIED;
    bool gains = step->kind != WIRE_ACTION_DELETE && (key == NULL || key->owner != m->owner);
    if (!gains || !shared_exceeds(m, commit->stamp, WIRE_QUOTA_KEYS, ++room->internal))
        return WIRE_OK;
    *detail = WIRE_TABLE_QUOTA + WIRE_QUOTA_KEYS;
    return WIRE_FULL;
}

// Returns the status, and sets *detail.
static enum wire_status_code plan_change(struct machine *m, const struct commit *commit,
                                         struct commit_step *action, struct key_room *room,
                                         uint16_t *detail) {
    static const uint8_t ops[WIRE_STEP_KINDS] = {[WIRE_ACTION_PUT] = WIRE_OP_PUT,
                                                 [WIRE_ACTION_DELETE] = WIRE_OP_DELETE,
                                                 [WIRE_ACTION_ADD] = WIRE_OP_ADD};
    const struct wire_step *step = action->step;
    struct key_change *change = &action->change;
    uint8_t space = step_key_space(step);
    uint32_t slot =
        key_find_hashed(m, &m->keys, action->hash, space, step_name(step), step->name_length);
    *change = (struct key_change){.op = ops[step->kind],
                                  .mode = step->mode,
                                  .space = space,
                                  .name = step_name(step),
                                  .name_length = step->name_length,
                                  .value = step_value(step),
                                  .value_length = step->value_length,
                                  .form = step->form,
                                  .addend = step->amount,
                                  .slot = slot};
    if (deletes_nothing(change)) return WIRE_OK;
    if (slot != 0) pool_prefetch(&m->pools[TABLE_PIECE], key_at(m, slot)->value);
    if (slot == 0 && step->flags & WIRE_STEP_KEEP_VALUE) return WIRE_NOT_FOUND;
    enum wire_status_code status = WIRE_OK;
    if (step->flags & WIRE_STEP_INTERNAL)
        status = check_internal(m, commit, step, slot != 0 ? key_at(m, slot) : NULL, room, detail);
    if (status != WIRE_OK) return status;
    if (step->number != 0 && !keeps_lease(m, action)) change->lease = step->number;
    status = key_check_found(m, change);
    if (status != WIRE_OK) return status;
    if (step->kind == WIRE_ACTION_PUT) complete_put(m, action, room);
    if (step->flags & WIRE_STEP_KEEP_OWNER) choose_owner(m, commit, action);
    *detail = key_reserve(m, change, room);
    return *detail != 0 ? WIRE_FULL : WIRE_OK;
}

static void discount_upload(const struct machine *m, uint32_t slot, struct key_room *room) {
    if (slot == 0 || key_at(m, slot)->owner != m->owner || upload_is_private(key_at(m, slot)))
        return;
    room->uploads++;
    room->uploaded += key_bytes(key_at(m, slot));
}

static void begin_plan(const struct machine *m, struct commit *commit) {
    const struct commit_step *steps = m->commit->steps;
    commit->room = key_room(m);
    commit->deleted = 0;
    for (uint32_t i = 0; i < commit->upload_count; i++)
        discount_upload(m, commit->uploads[i], &commit->room);
    for (uint32_t i = commit->guards; commit->has_uploads && i < commit->count; i++)
        discount_upload(m, steps[i].upload, &commit->room);
    for (uint32_t i = commit->first + 1; i < commit->end; i++) // the first one is needed at once
        pool_prefetch(&m->pools[TABLE_KEY], index_first(&m->keys, steps[i].hash).slot);
}

bool actions_plan(struct machine *m, struct commit *commit, struct machine_reply *reply) {
    struct commit_step *steps = m->commit->steps;
    struct key_room *room = &commit->room;
    if (slice_has_ended(m)) return false;
    if (commit->step == commit->first) begin_plan(m, commit);
    for (; commit->step < commit->end; m->work += ++commit->step % 2 == 0) {
        uint32_t i = commit->step;
        if (slice_has_ended(m)) return false;
        reply->blocking = i;
        if (changes_its_name(steps[i].step))
            reply->status = plan_change(m, commit, &steps[i], room, &reply->detail);
        else if (wire_step_is_range(steps[i].step) &&
                 (commit->deleted += step_span(m, steps[i].step).keys) > WIRE_RANGE_KEYS_MAX)
            reply->status = WIRE_TOO_LARGE;
        if (reply->status != WIRE_OK) return true;
    }
    if (commit->has_results)
        outcome_reserve(m, commit, room, reply);
    else if (m->cluster.room_kib != 0 && (reply->detail = growth_check_branch(m, room, 0)) != 0)
        reply->status = WIRE_FULL;
    return true;
}

// The keys that a range leaves out are changed by other actions, so they count as well.
static bool recall_range(struct machine *m, struct commit *commit, const struct wire_step *range,
                         struct machine_reply *reply) {
    struct tree_span *span = &commit->span;
    struct tree_walk walk;
    if (span->keys == 0) *span = step_span(m, range);
    tree_walk(&walk, &m->names, span->before);
    for (; span->keys > 0; span->keys--, span->before++, m->work++) {
        if (slice_has_ended(m)) return false;
        if (key_recall(m, cache_writer_of(reply), tree_next(&walk), 0)) cache_postpone(reply);
        if (lock_walk_has_stopped(m)) return false;
    }
    return true;
}

bool actions_recall_caches(struct machine *m, struct commit *commit, struct machine_reply *reply) {
    for (; commit->step < commit->end; commit->step++, m->work++) {
        const struct commit_step *action = &m->commit->steps[commit->step];
        if (slice_has_ended(m)) return false;
        if (changes_its_name(action->step) && !deletes_nothing(&action->change))
            (void)key_recall_change(m, &action->change, reply);
        else if (wire_step_is_range(action->step) && !recall_range(m, commit, action->step, reply))
            return false;
        if (lock_walk_has_stopped(m)) return false;
    }
    return true;
}

// ---------------------------------------------------------------- execution

static bool is_named(const struct machine *m, const struct commit *commit,
                     const struct wire_step *range, const struct label *label) {
    uint8_t name[WIRE_NAME_MAX];
    label_copy(m, label, name);
    return *place_of(m, commit, label->hash, range, name, label->length) != 0;
}

static bool delete_range(struct machine *m, struct commit *commit, const struct wire_step *range) {
    struct tree_span *span = &commit->span;
    struct tree_walk walk;
    if (span->keys == 0) *span = step_span(m, range);
    for (; span->keys > 0; span->keys--) {
        if (slice_has_ended(m)) return false;
        tree_walk(&walk, &m->names, span->before); // a deletion changes the tree
        uint32_t slot = tree_next(&walk);
        if (is_named(m, commit, range, &key_at(m, slot)->label)) {
            span->before++;
            m->work++;
        } else {
            key_destroy(m, slot, WIRE_WHAT_DELETED);
            commit->changed++;
        }
    }
    return true;
}

// False: there was nothing to delete.
static bool change_key(struct machine *m, struct commit_step *action) {
    struct key_change *change = &action->change;
    uint8_t *value = m->answer; // the reply is written later
    if (deletes_nothing(change)) return false;
    if (action->step->flags & WIRE_STEP_KEEP_VALUE) {
        text_copy(m, key_at(m, change->slot)->value, value, change->value_length);
        change->value = value;
    } else if (copies_upload(m, action)) {
        (void)upload_copy_part(m, action->upload, 0, value);
        upload_free(m, action->upload, &(uint32_t){1});
        change->value = value;
    } else if (action->upload != 0) {
        upload_bind(m, action->upload);
    }
    if (action->step->flags & WIRE_STEP_ANEW && change->slot != 0)
        key_reset_history(m, change->slot);
    key_change(m, change);
    return true;
}

bool actions_execute(struct machine *m, struct commit *commit) {
    for (; commit->step < commit->end; commit->step++, m->work++) {
        struct commit_step *action = &m->commit->steps[commit->step];
        if (slice_has_ended(m)) return false;
        if (changes_its_name(action->step))
            commit->changed = change_key(m, action);
        else if (wire_step_is_range(action->step) && !delete_range(m, commit, action->step))
            return false;
        if (!(action->step->flags & WIRE_STEP_INTERNAL)) commit->total += commit->changed;
        if (commit->has_results) outcome_add(m, commit, action, commit->changed);
        commit->changed = 0;
    }
    return true;
}
