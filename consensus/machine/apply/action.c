// The actions of a commit. No two of them have the same name, and a range leaves out these names. So each
// action can be planned against the state before the commit.
//
// The plan does not count on the room that a range frees, because it would have to visit all its keys twice.
//
// Each pass over the actions loads into the cache what the next one needs, as warm.c does for a burst.
#include "machine/access/access.h"
#include "machine/apply/apply.h"
#include "machine/keys/keys.h"

struct tree_span step_span(const struct machine *m, const struct wire_step *range) {
    return key_span(m, &m->names, step_name(range), range->name_length, step_value(range),
                    range->value_length);
}

uint16_t step_denial(struct machine *m, const struct commit *commit, const struct wire_step *step,
                     bool exists) {
    uint16_t denial = commit->stamp != 0 ? access_check_step(m, commit->stamp, step, exists) : 0;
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

// The place of this name in the table of names. It contains 0 if no action has the name.
static uint16_t *place_of(const struct machine *m, const struct commit *commit, uint32_t hash,
                          uint8_t space, const void *name, uint32_t length) {
    for (uint32_t at = hash;; at++) {
        uint16_t *place = &m->commit->names[at & commit->mask];
        if (*place == 0) return place;
        const struct commit_step *other = &m->commit->steps[*place - 1];
        if (other->hash == hash && wire_step_space(other->step) == space &&
            other->step->name_length == length && memcmp(step_name(other->step), name, length) == 0)
            return place;
    }
}

static bool add_name(struct machine *m, const struct commit *commit, uint32_t index) {
    struct commit_step *one = &m->commit->steps[index];
    const struct wire_step *step = one->step;
    one->hash = (uint32_t)label_hash(wire_step_space(step), step_name(step), step->name_length);
    __builtin_prefetch(index_home(&m->keys, one->hash));
    uint16_t *place =
        place_of(m, commit, one->hash, wire_step_space(step), step_name(step), step->name_length);
    if (*place != 0) return false;
    *place = (uint16_t)(index + 1);
    return true;
}

static void claim_value(struct machine *m, struct commit_step *put, struct machine_reply *reply) {
    struct wire_large large;
    memcpy(&large, step_value(put->step), sizeof large);
    put->upload = upload_claim(m, large.upload, WIRE_UPLOAD_VALUE, reply);
    if (put->upload == 0) return;
    const struct key *head = key_at(m, put->upload);
    if (head->length != large.length ||
        !upload_is_for(m, head, step_name(put->step), put->step->name_length))
        reply->status = WIRE_BAD_REQUEST;
}

bool actions_prepare(struct machine *m, struct commit *commit, struct machine_reply *reply) {
    while (commit->mask + 1 < 2 * (commit->count - commit->guards))
        commit->mask = 2 * commit->mask + 1;
    memset(m->commit->names, 0, (commit->mask + 1) * sizeof *m->commit->names);
    for (uint32_t i = commit->guards; i < commit->count && reply->status == WIRE_OK; i++) {
        struct commit_step *action = &m->commit->steps[i];
        reply->blocking = i;
        if (action->step->kind != WIRE_ACTION_DELETE_RANGE && !add_name(m, commit, i))
            reply->status = WIRE_BAD_REQUEST;
        else if (action->step->form & WIRE_FORM_LARGE)
            claim_value(m, action, reply);
    }
    return reply->status == WIRE_OK;
}

// ---------------------------------------------------------------- planning

static bool keeps_lease(const struct machine *m, const struct commit_step *put) {
    return put->step->flags & WIRE_STEP_KEEP_LEASE && put->key != 0 &&
           (key_at(m, put->key)->lease != 0 || key_at(m, put->key)->form & WIRE_FORM_EXPIRES);
}

// An upload with one part becomes an ordinary value.
static bool copies_upload(const struct machine *m, const struct commit_step *put) {
    return put->upload != 0 && key_at(m, put->upload)->length <= WIRE_VALUE_MAX;
}

// If the bytes of the value are not in the step, the caller must still set `value`.
static struct key_change change_of(const struct machine *m, const struct commit_step *action) {
    const struct wire_step *step = action->step;
    struct key_change change = {.op = step->kind == WIRE_ACTION_PUT ? WIRE_OP_PUT : WIRE_OP_DELETE,
                                .space = wire_step_space(step),
                                .name = step_name(step),
                                .name_length = step->name_length,
                                .value = step_value(step),
                                .value_length = step->value_length,
                                .form = step->form,
                                .slot = action->key,
                                .lease_slot = action->lease};
    if (step->flags & WIRE_STEP_KEEP_VALUE) {
        const struct key *key = key_at(m, action->key);
        change.form = key->form & (WIRE_FORM_TAG | WIRE_FORM_LARGE);
        change.value_length = key->value_length;
        change.large_length = key->length;
    } else if (copies_upload(m, action)) {
        change.form &= WIRE_FORM_TAG;
        change.value_length = (uint16_t)key_at(m, action->upload)->length;
    } else if (action->upload != 0) {
        change.large_length = key_at(m, action->upload)->length;
    }
    if (keeps_lease(m, action)) {
        change.lease_slot = key_at(m, action->key)->lease;
        if (change.lease_slot == 0) change.deadline_ns = key_deadline(key_at(m, action->key));
    } else if (step->amount != 0) {
        change.deadline_ns = deadline_from_now(m, step->amount);
    }
    if (change.deadline_ns != 0) change.form |= WIRE_FORM_EXPIRES;
    return change;
}

// Returns the status, and sets *detail.
static uint16_t plan_action(struct machine *m, const struct commit *commit,
                            struct commit_step *action, struct key_room *room, uint16_t *detail) {
    const struct wire_step *step = action->step;
    action->key = key_find(m, wire_step_space(step), step_name(step), step->name_length);
    if (action->key == 0 && step->kind == WIRE_ACTION_DELETE) return WIRE_OK;
    if (action->key != 0) pool_prefetch(&m->pools[TABLE_PIECE], key_at(m, action->key)->value);
    if (action->key == 0 && step->flags & WIRE_STEP_KEEP_VALUE) return WIRE_NOT_FOUND;
    if (action->key != 0 && step->flags & WIRE_STEP_INTERNAL &&
        (*detail = step_denial(m, commit, step, true)) != 0)
        return WIRE_DENIED;
    if (step->number != 0 && !keeps_lease(m, action)) {
        uint16_t status = lease_check(m, step->number, m->head.time_ns, &action->lease);
        if (status != WIRE_OK) return status;
    }
    const struct key_change change = change_of(m, action);
    if (copies_upload(m, action)) room->pieces += text_pieces(change.value_length);
    *detail = key_reserve(m, &change, room);
    return *detail != 0 ? WIRE_FULL : WIRE_OK;
}

static void discount_upload(const struct machine *m, uint32_t slot, struct key_room *room) {
    if (slot == 0 || key_at(m, slot)->owner != m->owner) return;
    room->uploads++;
    room->uploaded += key_bytes(key_at(m, slot));
}

bool actions_plan(struct machine *m, const struct commit *commit, struct machine_reply *reply) {
    const struct key_room before = key_room(m);
    struct key_room room = before;
    uint32_t deleted = 0;
    discount_upload(m, commit->upload, &room);
    for (uint32_t i = commit->guards; i < commit->count; i++) {
        discount_upload(m, m->commit->steps[i].upload, &room);
        pool_prefetch(&m->pools[TABLE_KEY], index_first(&m->keys, m->commit->steps[i].hash).slot);
    }
    for (uint32_t i = commit->guards; i < commit->count && reply->status == WIRE_OK; i++) {
        struct commit_step *action = &m->commit->steps[i];
        reply->blocking = i;
        if (action->step->kind != WIRE_ACTION_DELETE_RANGE)
            reply->status = plan_action(m, commit, action, &room, &reply->detail);
        else if ((deleted += step_span(m, action->step).keys) > WIRE_RANGE_KEYS_MAX)
            reply->status = WIRE_TOO_LARGE;
    }
    if (reply->status == WIRE_OK && m->cluster.room_kib != 0 &&
        !growth_allows_txn(m, (int64_t)before.keys - room.keys,
                           (int64_t)before.pieces - room.pieces, 0)) {
        reply->status = WIRE_FULL;
        reply->detail = WIRE_TABLE_DISK;
    }
    return reply->status == WIRE_OK;
}

// ---------------------------------------------------------------- execution

static bool is_named(const struct machine *m, const struct commit *commit,
                     const struct label *label) {
    uint8_t name[WIRE_NAME_MAX];
    label_copy(m, label, name);
    return *place_of(m, commit, label->hash, label->space, name, label->length) != 0;
}

static uint32_t delete_range(struct machine *m, const struct commit *commit,
                             const struct wire_step *range) {
    struct tree_span span = step_span(m, range);
    struct tree_walk walk;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < span.keys; i++) {
        tree_walk(&walk, &m->names, span.before + kept); // a deletion changes the tree
        uint32_t slot = tree_next(&walk);
        if (is_named(m, commit, &key_at(m, slot)->label))
            kept++;
        else
            key_destroy(m, slot, WIRE_WHAT_DELETED);
    }
    return span.keys - kept;
}

// False: there was nothing to delete.
static bool change_key(struct machine *m, const struct commit_step *action) {
    uint8_t value[WIRE_VALUE_MAX];
    uint32_t budget = 1;
    if (action->key == 0 && action->step->kind == WIRE_ACTION_DELETE) return false;
    struct key_change change = change_of(m, action);
    if (action->step->flags & WIRE_STEP_KEEP_VALUE) {
        text_copy(m, key_at(m, action->key)->value, value, change.value_length);
        change.value = value;
    } else if (copies_upload(m, action)) {
        (void)upload_copy_part(m, action->upload, 0, value);
        upload_free(m, action->upload, &budget);
        change.value = value;
    } else if (action->upload != 0) {
        upload_bind(m, action->upload);
    }
    if (action->step->flags & WIRE_STEP_ANEW && action->key != 0) key_begin_anew(m, action->key);
    key_change(m, &change);
    return true;
}

uint32_t actions_execute(struct machine *m, const struct commit *commit) {
    uint32_t changed = 0;
    for (uint32_t i = commit->guards; i < commit->count; i++) {
        const struct commit_step *action = &m->commit->steps[i];
        if (action->step->kind == WIRE_ACTION_DELETE_RANGE)
            changed += delete_range(m, commit, action->step);
        else if (change_key(m, action))
            changed += !(action->step->flags & WIRE_STEP_INTERNAL);
    }
    return changed;
}
