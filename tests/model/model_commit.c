// See model.h: commits, and the end of keys and uploads whose time is over.
#include <string.h>

#include "model.h"

#define MS 1000000ull

struct step {
    struct wire_step is;
    struct model_text name, value;
    struct wire_large large; // of a put that names an upload
};

struct commit {
    struct step steps[WIRE_STEPS_MAX];
    uint32_t count;
    uint64_t in_ranges[2]; // keys that are guarded, and deleted
    int64_t keys, bytes;   // that the actions add
};

static struct model_answer refuse(uint16_t status, uint32_t step) {
    return (struct model_answer){.status = status, .blocking = step};
}

static struct model_answer refuse_full(enum wire_table table, uint32_t step) {
    return (struct model_answer){.status = WIRE_FULL, .blocking = step, .full = 1u << table};
}

static struct model_keys *keys_of(struct model *m, const struct step *step) {
    return step->is.flags & WIRE_STEP_INTERNAL ? &m->internal : &m->keys;
}

static bool is_in(const struct step *range, struct model_text name) {
    return model_compare(name, range->name) >= 0 &&
           (range->value.length == 0 || model_compare(name, range->value) < 0);
}

// Does one of the first `count` steps change this key by its name?
static bool is_named(const struct commit *c, uint32_t count, uint8_t space,
                     struct model_text name) {
    for (const struct step *step = c->steps; step < c->steps + count; step++)
        if ((step->is.kind == WIRE_ACTION_PUT || step->is.kind == WIRE_ACTION_DELETE) &&
            wire_step_space(&step->is) == space && model_compare(step->name, name) == 0)
            return true;
    return false;
}

// ---------------------------------------------------------------- checking

static bool read_steps(struct commit *c, struct model_text list) {
    for (uint32_t at = 0; at < list.length; c->count++) {
        if (c->count == WIRE_STEPS_MAX) return false;
        struct step *step = &c->steps[c->count];
        *step = (struct step){0};
        memcpy(&step->is, list.bytes + at, sizeof step->is);
        step->name = (struct model_text){list.bytes + at + sizeof step->is, step->is.name_length};
        step->value =
            (struct model_text){step->name.bytes + step->name.length, step->is.value_length};
        if (step->is.form & WIRE_FORM_LARGE)
            memcpy(&step->large, step->value.bytes, sizeof step->large);
        if (c->count > 0 && wire_step_is_guard(&step->is) && !wire_step_is_guard(&step[-1].is))
            return false;
        at += wire_step_length(&step->is);
    }
    return true;
}

// Sets *missing if an upload is not complete.
static uint16_t check_name(struct model *m, const struct commit *c, uint32_t index, bool *missing) {
    const struct step *step = &c->steps[index];
    if (wire_step_is_guard(&step->is) || wire_step_is_range(&step->is)) return WIRE_OK;
    if (is_named(c, index, wire_step_space(&step->is), step->name)) return WIRE_BAD_REQUEST;
    if (step->large.upload == 0) return WIRE_OK;
    const struct model_upload *upload =
        model_claim_upload(m, step->large.upload, WIRE_UPLOAD_VALUE);
    *missing = upload == NULL;
    if (*missing) return WIRE_NOT_FOUND;
    for (uint32_t i = 0; i < index; i++)
        if (c->steps[i].large.upload == upload->id) return WIRE_BAD_REQUEST;
    return upload->kind == WIRE_UPLOAD_VALUE && upload->total == step->large.length &&
                   model_compare(upload->name, step->name) == 0
               ? WIRE_OK
               : WIRE_BAD_REQUEST;
}

static uint16_t check_range(const struct model *m, struct commit *c, const struct step *range) {
    bool guards = range->is.kind == WIRE_GUARD_RANGE, newer = false;
    uint64_t count = 0;
    for (const struct model_key *key = m->keys.key; key < m->keys.key + m->keys.count; key++) {
        count += is_in(range, key->name);
        newer |= is_in(range, key->name) && key->modified > range->is.number;
    }
    if (guards && count != range->is.amount) return WIRE_CONFLICT;
    if ((c->in_ranges[!guards] += count) > WIRE_RANGE_KEYS_MAX) return WIRE_TOO_LARGE;
    return guards && newer ? WIRE_CONFLICT : WIRE_OK;
}

static bool guard_holds(struct model *m, const struct step *guard) {
    const struct model_key *key = model_key(keys_of(m, guard), guard->name);
    if (guard->is.kind == WIRE_GUARD_MODIFIED)
        return guard->is.number == (key != NULL ? key->modified : 0);
    if (guard->is.kind == WIRE_GUARD_VERSION)
        return guard->is.number == (key != NULL ? key->version : 0);
    for (uint16_t name = 0; name < m->history->name_count; name++)
        if (m->history->names[name].space == wire_step_space(&guard->is) &&
            model_compare(model_name(m, name), guard->name) == 0)
            return model_token_holds(m, name, guard->is.number);
    return false;
}

// The key as this put leaves it. `old` may be NULL.
static struct model_key key_after(const struct model *m, const struct step *put,
                                  const struct model_key *old) {
    struct model_key to = {.name = put->name,
                           .value = put->value,
                           .lease = put->is.number,
                           .tag = put->is.form & WIRE_FORM_TAG};
    if (put->is.amount != 0)
        to.deadline_ns = m->time_ns + m->history->grace_ns + put->is.amount * (MS + MS / 1000);
    if (put->large.length > WIRE_VALUE_MAX)
        to.upload = put->large.upload;
    else if (put->large.length > 0)
        to.value = model_find_part(m, put->large.upload, 0)->bytes;
    if (old != NULL && put->is.flags & WIRE_STEP_KEEP_VALUE)
        to.value = old->value, to.tag = old->tag, to.upload = old->upload;
    if (old != NULL && put->is.flags & WIRE_STEP_KEEP_LEASE &&
        (old->lease != 0 || old->deadline_ns != 0))
        to.lease = old->lease, to.deadline_ns = old->deadline_ns;
    return to;
}

static struct model_answer check_action(struct model *m, struct commit *c, uint32_t index) {
    const struct step *step = &c->steps[index];
    const struct model_key *old = model_key(keys_of(m, step), step->name);
    if (old != NULL) c->keys--, c->bytes -= (int64_t)model_key_bytes(old->name, old->value.length);
    if (step->is.kind == WIRE_ACTION_DELETE) return refuse(WIRE_OK, 0);
    if (old == NULL && step->is.flags & WIRE_STEP_KEEP_VALUE) return refuse(WIRE_NOT_FOUND, index);
    struct model_key to = key_after(m, step, old);
    bool kept = old != NULL && step->is.flags & WIRE_STEP_KEEP_LEASE && old->lease != 0;
    uint16_t status = to.lease != 0 && !kept ? model_lease_status(m, to.lease) : WIRE_OK;
    if (status != WIRE_OK) return refuse(status, index);
    if (++c->keys + m->keys.count + m->internal.count > m->limits.keys)
        return refuse_full(WIRE_TABLE_KEY, index);
    m->action = index;
    if (model_lacks_room(m)) return refuse_full(WIRE_TABLE_PIECE, index);
    bool moves = step->large.length > 0 && to.upload == 0; // from its upload
    c->bytes += (int64_t)model_key_bytes(to.name, moves ? 0 : to.value.length);
    return refuse(WIRE_OK, 0);
}

static struct model_answer check_steps(struct model *m, struct commit *c) {
    for (uint32_t i = 0; i < c->count; i++) {
        const struct step *step = &c->steps[i];
        struct model_answer answer = wire_step_is_range(&step->is)
                                         ? refuse(check_range(m, c, step), i)
                                     : wire_step_is_guard(&step->is)
                                         ? refuse(guard_holds(m, step) ? WIRE_OK : WIRE_CONFLICT, i)
                                         : check_action(m, c, i);
        if (answer.status == WIRE_CONFLICT) answer.revision = m->touched;
        if (answer.status != WIRE_OK) return answer;
    }
    return model_cannot_grow(m) && c->bytes > 0 ? refuse_full(WIRE_TABLE_DISK, c->count - 1)
                                                : refuse(WIRE_OK, 0);
}

// ---------------------------------------------------------------- acting

static uint32_t delete_range(struct model *m, const struct commit *c, const struct step *range) {
    uint32_t before = m->keys.count;
    for (uint32_t i = 0; i < m->keys.count;) {
        struct model_key *key = &m->keys.key[i];
        if (is_in(range, key->name) && !is_named(c, c->count, WIRE_SPACE_KEY, key->name))
            model_remove_key(m, &m->keys, key, WIRE_WHAT_DELETED);
        else
            i++;
    }
    return before - m->keys.count;
}

// Returns the number of changed keys, without internal ones.
static uint32_t act(struct model *m, const struct commit *c, const struct step *step) {
    struct model_keys *keys = keys_of(m, step);
    struct model_key *old = model_key(keys, step->name);
    if (step->is.kind == WIRE_ACTION_DELETE_RANGE) return delete_range(m, c, step);
    if (step->is.kind == WIRE_ACTION_DELETE && old != NULL)
        model_remove_key(m, keys, old, WIRE_WHAT_DELETED);
    if (step->is.kind == WIRE_ACTION_DELETE) return old != NULL && keys == &m->keys;
    if (old != NULL && step->is.flags & WIRE_STEP_ANEW) old->created = m->index, old->version = 0;
    (void)model_write_key(m, keys, key_after(m, step, old));
    if (step->large.length > WIRE_VALUE_MAX)
        model_find_upload(m, step->large.upload)->deadline_ns = 0;
    else if (step->large.length > 0)
        model_free_upload(m, model_find_upload(m, step->large.upload), &(uint32_t){1});
    return keys == &m->keys;
}

static struct model_answer run(struct model *m, const struct history_request *r, uint32_t parts,
                               bool *missing) {
    static _Thread_local struct commit c;
    c.count = 0;
    c.in_ranges[0] = c.in_ranges[1] = 0;
    c.keys = c.bytes = 0;
    for (uint32_t part = 0; part <= parts; part++)
        if (!read_steps(&c, part < parts ? model_find_part(m, r->upload, part)->bytes
                                         : model_text(m, r->value)))
            return refuse(WIRE_BAD_REQUEST, c.count);
    for (uint32_t i = 0; i < c.count; i++) {
        uint16_t status = check_name(m, &c, i, missing);
        if (status != WIRE_OK) return refuse(status, i);
    }
    struct model_answer answer = check_steps(m, &c);
    if (answer.status != WIRE_OK) return answer;
    for (const struct step *step = c.steps; step < c.steps + c.count && !m->beyond; step++)
        if (!wire_step_is_guard(&step->is)) answer.total += act(m, &c, step);
    answer.revision = m->changed;
    return answer;
}

struct model_answer model_commit(struct model *m, const struct history_request *r) {
    const struct model_upload *steps =
        r->upload != 0 ? model_claim_upload(m, r->upload, WIRE_UPLOAD_STEPS) : NULL;
    bool missing = false;
    if (r->upload != 0 && steps == NULL) return refuse(WIRE_NOT_FOUND, 0);
    if (steps != NULL && steps->kind != WIRE_UPLOAD_STEPS) return refuse(WIRE_BAD_REQUEST, 0);
    struct model_answer answer = run(m, r, steps != NULL ? steps->total : 0, &missing);
    if (steps != NULL && !missing)
        model_free_upload(m, model_find_upload(m, r->upload), &(uint32_t){MODEL_FREED_AT_ONCE});
    return answer;
}

// ---------------------------------------------------------------- deadlines

// The name of an upload begins with its id.
struct model_answer model_expire_keys(struct model *m, const struct history_request *r) {
    struct model_text list = model_text(m, r->value);
    uint32_t budget = MODEL_FREED_AT_ONCE;
    for (struct wire_key_expiry one; list.length > 0;
         list.length -= (uint32_t)sizeof one + one.name_length) {
        memcpy(&one, list.bytes, sizeof one);
        struct model_text name = {list.bytes + sizeof one, one.name_length};
        list.bytes = name.bytes + name.length;
        if (one.space == WIRE_SPACE_UPLOAD) {
            uint64_t id;
            memcpy(&id, name.bytes, sizeof id);
            struct model_upload *upload = model_find_upload(m, id);
            if (upload != NULL && upload->deadline_ns != 0 && upload->deadline_ns <= m->time_ns)
                model_free_upload(m, upload, &budget);
            continue;
        }
        struct model_keys *keys = one.space == WIRE_SPACE_INTERNAL ? &m->internal : &m->keys;
        struct model_key *key = model_key(keys, name);
        if (key != NULL && key->deadline_ns != 0 && key->deadline_ns <= m->time_ns)
            model_remove_key(m, keys, key, WIRE_WHAT_ENDED);
    }
    return refuse(WIRE_OK, 0);
}
