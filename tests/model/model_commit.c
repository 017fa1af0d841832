// See model.h: commits, and the end of keys and uploads whose time is over.
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include "model.h"

#define MS 1000000ull

struct step {
    struct wire_step is;
    struct model_text name, value;
    struct wire_large large; // of a step that names an upload
};

struct commit {
    struct step steps[WIRE_LONG_STEPS_MAX];
    uint32_t count, most, step_bytes;
    bool has_results;
    enum wire_list_of_steps branch; // that runs
    uint32_t result_bytes;
    char results[WIRE_RESULTS_MAX];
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

// The one among the first `count` steps that changes this key by its name, in the branch and the
// space of `like`. NULL: there is none.
static const struct step *find_change(const struct commit *c, uint32_t count,
                                      const struct step *like, struct model_text name) {
    for (const struct step *step = c->steps; step < c->steps + count; step++)
        if (!wire_step_only_reads(&step->is) && !wire_step_is_range(&step->is) &&
            wire_step_list(&step->is) == wire_step_list(&like->is) &&
            wire_step_space(&step->is) == wire_step_space(&like->is) &&
            model_compare(step->name, name) == 0)
            return step;
    return NULL;
}

static bool runs(const struct commit *c, const struct step *step) {
    return wire_step_list(&step->is) == c->branch;
}

// ---------------------------------------------------------------- checking

static uint16_t read_steps(struct commit *c, struct model_text list) {
    if ((c->step_bytes += list.length) > WIRE_STEPS_BYTES_MAX) return WIRE_TOO_LARGE;
    for (uint32_t at = 0; at < list.length; c->count++) {
        if (c->count == c->most) return WIRE_BAD_REQUEST;
        struct step *step = &c->steps[c->count];
        *step = (struct step){0};
        memcpy(&step->is, list.bytes + at, sizeof step->is);
        step->name = (struct model_text){list.bytes + at + sizeof step->is, step->is.name_length};
        step->value =
            (struct model_text){step->name.bytes + step->name.length, step->is.value_length};
        if (step->is.form & WIRE_FORM_LARGE)
            memcpy(&step->large, step->value.bytes, sizeof step->large);
        if (c->count > 0 && wire_step_list(&step->is) < wire_step_list(&step[-1].is))
            return WIRE_BAD_REQUEST;
        at += wire_step_length(&step->is);
    }
    return WIRE_OK;
}

// Sets *missing if an upload is not complete.
static uint16_t check_name(struct model *m, const struct commit *c, uint32_t index, bool *missing) {
    const struct step *step = &c->steps[index];
    if (!c->has_results && (step->is.kind == WIRE_ACTION_GET || step->is.flags & WIRE_STEP_ELSE))
        return WIRE_BAD_REQUEST;
    if (!wire_step_only_reads(&step->is) && !wire_step_is_range(&step->is) &&
        find_change(c, index, step, step->name) != NULL)
        return WIRE_BAD_REQUEST;
    if (step->large.upload == 0) return WIRE_OK;
    enum wire_upload kind = wire_step_is_guard(&step->is) ? WIRE_UPLOAD_OPERAND : WIRE_UPLOAD_VALUE;
    const struct model_upload *upload = model_claim_upload(m, step->large.upload, kind);
    *missing = upload == NULL;
    if (*missing) return WIRE_NOT_FOUND;
    for (uint32_t i = 0; i < index; i++)
        if (c->steps[i].large.upload == upload->id) return WIRE_BAD_REQUEST;
    return upload->kind == kind && upload->total == step->large.length &&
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

static bool token_holds(struct model *m, const struct step *guard) {
    for (uint16_t name = 0; name < m->history->name_count; name++)
        if (m->history->names[name].space == wire_step_space(&guard->is) &&
            model_compare(model_name(m, name), guard->name) == 0)
            return model_token_holds(m, name, guard->is.number,
                                     guard->is.kind == WIRE_GUARD_EXCLUSIVE);
    return false;
}

static bool guard_holds(struct model *m, const struct step *guard) {
    const struct model_key *key = model_key(keys_of(m, guard), guard->name);
    uint8_t kind = guard->is.kind, relation = guard->is.relation;
    if (kind == WIRE_GUARD_VALUE)
        return key != NULL &&
               model_relates(model_compare_value(m, key, guard->value, guard->large.upload),
                             relation);
    if (kind != WIRE_GUARD_MODIFIED && kind != WIRE_GUARD_VERSION)
        return token_holds(m, guard) == (relation == WIRE_EQUAL);
    uint64_t number = key == NULL ? 0 : kind == WIRE_GUARD_VERSION ? key->version : key->modified;
    return model_relates((number > guard->is.number) - (number < guard->is.number), relation);
}

// False: the key has no number, or the sum is too large.
static bool find_sum(const struct step *add, const struct model_key *old, int64_t *sum) {
    *sum = 0;
    return (old == NULL || model_read_number(old->value, sum)) &&
           !ckd_add(sum, *sum, (int64_t)add->is.amount);
}

// The key as this put or add leaves it. `old` may be NULL.
static struct model_key key_after(struct model *m, const struct step *put,
                                  const struct model_key *old) {
    int64_t sum;
    if (put->is.kind == WIRE_ACTION_ADD && find_sum(put, old, &sum))
        return (struct model_key){.name = put->name,
                                  .value = model_number(m, sum),
                                  .lease = old != NULL ? old->lease : 0,
                                  .deadline_ns = old != NULL ? old->deadline_ns : 0};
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
    bool adds = step->is.kind == WIRE_ACTION_ADD;
    if (adds && !find_sum(step, old, &(int64_t){0})) return refuse(WIRE_MISMATCH, index);
    struct model_key to = key_after(m, step, old);
    bool kept = old != NULL && (adds || step->is.flags & WIRE_STEP_KEEP_LEASE) && old->lease != 0;
    uint16_t status = to.lease != 0 && !kept ? model_lease_status(m, to.lease) : WIRE_OK;
    if (status != WIRE_OK) return refuse(status, index);
    if (step->is.mode == WIRE_PUT_CREATE && old != NULL) return refuse(WIRE_CONFLICT, index);
    if (step->is.mode == WIRE_PUT_REPLACE && old == NULL) return refuse(WIRE_NOT_FOUND, index);
    if (++c->keys + m->keys.count + m->internal.count > m->limits.keys)
        return refuse_full(WIRE_TABLE_KEY, index);
    m->action = index;
    if (model_lacks_room(m)) return refuse_full(WIRE_TABLE_PIECE, index);
    bool moves = step->large.length > 0 && to.upload == 0; // from its upload
    c->bytes += (int64_t)model_key_bytes(to.name, moves ? 0 : to.value.length);
    return refuse(WIRE_OK, 0);
}

// The room that the cluster asks for: as if the ranges deleted nothing.
static uint32_t most_result_bytes(struct model *m, const struct commit *c) {
    uint32_t bytes = 0;
    for (const struct step *step = c->steps; step < c->steps + c->count; step++) {
        if (!runs(c, step)) continue;
        bytes += sizeof(struct wire_result);
        if (step->is.kind != WIRE_ACTION_GET) continue;
        const struct step *change = find_change(c, (uint32_t)(step - c->steps), step, step->name);
        const struct model_key *old = model_key(keys_of(m, step), step->name);
        if (change != NULL ? change->is.kind == WIRE_ACTION_DELETE : old == NULL) continue;
        struct model_text value = change != NULL ? key_after(m, change, old).value : old->value;
        bytes += PADDED((uint32_t)sizeof(struct wire_key) + value.length);
    }
    return bytes;
}

// Stored results take the room of a head with a name of one byte, and of their parts.
static void count_results(struct model *m, struct commit *c) {
    uint32_t bytes = most_result_bytes(m, c);
    if (bytes <= WIRE_RESULTS_INLINE_MAX) return;
    c->bytes += (int64_t)model_key_bytes((struct model_text){0}, 1);
    for (uint32_t at = 0; at < bytes; at += WIRE_VALUE_MAX)
        c->bytes +=
            (int64_t)model_key_bytes((struct model_text){0}, min_u32(bytes - at, WIRE_VALUE_MAX));
}

static struct model_answer check_guards(struct model *m, struct commit *c) {
    for (uint32_t i = 0; i < c->count && wire_step_is_guard(&c->steps[i].is); i++) {
        const struct step *step = &c->steps[i];
        uint16_t status = wire_step_is_range(&step->is) ? check_range(m, c, step)
                          : guard_holds(m, step)        ? WIRE_OK
                                                        : WIRE_CONFLICT;
        struct model_answer answer = refuse(status, i);
        if (status == WIRE_CONFLICT) answer.revision = m->touched;
        if (status != WIRE_OK) return answer;
    }
    return refuse(WIRE_OK, 0);
}

static struct model_answer check_branch(struct model *m, struct commit *c) {
    for (uint32_t i = 0; i < c->count; i++) {
        const struct step *step = &c->steps[i];
        if (!runs(c, step) || step->is.kind == WIRE_ACTION_GET) continue;
        struct model_answer answer = wire_step_is_range(&step->is)
                                         ? refuse(check_range(m, c, step), i)
                                         : check_action(m, c, i);
        if (answer.status != WIRE_OK) return answer;
    }
    m->action = c->count;
    if (c->has_results && c->count > WIRE_STEPS_MAX && most_result_bytes(m, c) > WIRE_RESULTS_MAX)
        return refuse(WIRE_TOO_LARGE, c->count);
    if (c->has_results && model_lacks_room(m)) return refuse_full(WIRE_TABLE_PIECE, c->count);
    if (c->has_results) count_results(m, c);
    return model_cannot_grow(m) && c->bytes > 0
               ? refuse_full(WIRE_TABLE_DISK, c->count - !c->has_results)
               : refuse(WIRE_OK, 0);
}

static bool waits_for_caches(struct model *m, const struct commit *c) {
    bool waits = false;
    for (const struct step *step = c->steps; step < c->steps + c->count; step++) {
        if (!runs(c, step) || step->is.kind == WIRE_ACTION_GET || keys_of(m, step) != &m->keys)
            continue;
        if (wire_step_is_range(&step->is)) {
            for (const struct model_key *key = m->keys.key; key < m->keys.key + m->keys.count;
                 key++)
                waits |= is_in(step, key->name) && model_is_cached(m, key->name, 0);
        } else if (step->is.kind != WIRE_ACTION_DELETE || model_key(&m->keys, step->name) != NULL) {
            waits |= model_is_cached(m, step->name, 0);
        }
    }
    return waits;
}

// ---------------------------------------------------------------- acting

static uint32_t delete_range(struct model *m, const struct commit *c, const struct step *range) {
    uint32_t before = m->keys.count;
    for (uint32_t i = 0; i < m->keys.count;) {
        struct model_key *key = &m->keys.key[i];
        if (is_in(range, key->name) && find_change(c, c->count, range, key->name) == NULL)
            model_remove_key(m, &m->keys, key, WIRE_WHAT_DELETED);
        else
            i++;
    }
    return before - m->keys.count;
}

static void append(struct commit *c, const void *bytes, uint32_t length) {
    memset(c->results + c->result_bytes, 0, PADDED(length));
    if (length > 0) memcpy(c->results + c->result_bytes, bytes, length);
    c->result_bytes += PADDED(length);
}

static void add_result(struct commit *c, struct wire_result result) {
    append(c, &result, sizeof result);
}

static void get(struct model *m, struct commit *c, const struct model_key *key) {
    const struct wire_key told = {key->created,
                                  key->modified,
                                  key->version,
                                  key->lease + key->deadline_ns,
                                  .form = model_form(key),
                                  .value_length = (uint16_t)key->value.length};
    add_result(c, (struct wire_result){.value_length = (uint16_t)(sizeof told + told.value_length),
                                       .revision = key->modified,
                                       .number = key->version});
    append(c, &told, sizeof told);
    append(c, key->value.bytes, key->value.length);
    if (key->upload != 0)
        model_find_upload(m, key->upload)->promised_ns = m->time_ns + WIRE_UPLOAD_IDLE_MS * MS;
}

static void write_key(struct model *m, struct commit *c, const struct step *step,
                      struct model_key *old) {
    int64_t sum;
    bool adds = step->is.kind == WIRE_ACTION_ADD && find_sum(step, old, &sum);
    if (old != NULL && step->is.flags & WIRE_STEP_ANEW) old->created = m->index, old->version = 0;
    const struct model_key *key = model_write_key(m, keys_of(m, step), key_after(m, step, old));
    add_result(c, (struct wire_result){.revision = m->index,
                                       .number = adds ? (uint64_t)sum : key->version});
    if (step->large.length > WIRE_VALUE_MAX)
        model_find_upload(m, step->large.upload)->deadline_ns = 0;
    else if (step->large.length > 0)
        model_free_upload(m, model_find_upload(m, step->large.upload), &(uint32_t){1});
}

// Returns the number of changed keys, without internal ones.
static uint32_t act(struct model *m, struct commit *c, const struct step *step) {
    struct model_keys *keys = keys_of(m, step);
    struct model_key *old = model_key(keys, step->name);
    uint8_t kind = step->is.kind;
    if (kind == WIRE_ACTION_DELETE_RANGE) {
        uint32_t deleted = delete_range(m, c, step);
        add_result(c, (struct wire_result){.revision = deleted ? m->index : 0, .number = deleted});
        return deleted;
    }
    if (old == NULL && (kind == WIRE_ACTION_GET || kind == WIRE_ACTION_DELETE)) {
        add_result(c, (struct wire_result){.status = WIRE_NOT_FOUND});
        return 0;
    }
    if (kind == WIRE_ACTION_GET) {
        get(m, c, old);
    } else if (kind == WIRE_ACTION_DELETE) {
        add_result(c, (struct wire_result){.revision = m->index, .number = old->version});
        model_remove_key(m, keys, old, WIRE_WHAT_DELETED);
    } else {
        write_key(m, c, step, old);
    }
    return kind != WIRE_ACTION_GET && keys == &m->keys;
}

static struct model_text outcome_of(struct model *m, const struct commit *c, uint32_t failed) {
    struct wire_outcome outcome = {failed, c->result_bytes};
    char value[WIRE_VALUE_MAX];
    uint32_t here = c->result_bytes <= WIRE_RESULTS_INLINE_MAX ? c->result_bytes : 0;
    if (here < c->result_bytes)
        outcome.upload = model_store_results(m, model_keep(m, c->results, c->result_bytes));
    memcpy(value, &outcome, sizeof outcome);
    memcpy(value + sizeof outcome, c->results, here);
    return model_keep(m, value, (uint32_t)sizeof outcome + here);
}

static struct model_answer run_branch(struct model *m, struct commit *c) {
    struct model_answer answer = check_guards(m, c);
    bool failed = answer.status == WIRE_CONFLICT && c->has_results;
    uint32_t guard = failed ? (uint32_t)answer.blocking : WIRE_NONE_FAILED;
    if (answer.status != WIRE_OK && !failed) return answer;
    c->branch = failed ? WIRE_ELSES : WIRE_THENS;
    if ((answer = check_branch(m, c)).status != WIRE_OK) return answer;
    if (waits_for_caches(m, c)) return refuse(WIRE_BUSY, 0);
    for (const struct step *step = c->steps; step < c->steps + c->count && !m->beyond; step++)
        if (runs(c, step))
            answer.total += act(m, c, step);
        else if (step->large.upload != 0)
            model_end_upload(m, model_find_upload(m, step->large.upload));
    answer.revision = m->changed;
    if (c->has_results) answer.value = outcome_of(m, c, guard);
    return answer;
}

static uint32_t uploads_of(const struct history_request *r) { // with its steps
    return r->upload != 0 ? max_u32(r->count, 1) : 0;
}

static uint16_t read_all_steps(struct model *m, struct commit *c, const struct history_request *r) {
    for (uint32_t i = 0; i < uploads_of(r); i++) {
        for (uint32_t part = 0; part < model_find_upload(m, r->upload + i)->total; part++) {
            uint16_t status = read_steps(c, model_find_part(m, r->upload + i, part)->bytes);
            if (status != WIRE_OK) return status;
        }
    }
    return read_steps(c, model_text(m, r->value));
}

static struct model_answer run(struct model *m, const struct history_request *r, bool *missing) {
    struct commit *c = malloc(sizeof *c);
    if (c == NULL) abort();
    c->count = c->step_bytes = c->result_bytes = 0;
    c->most = r->count != 0 ? WIRE_LONG_STEPS_MAX : WIRE_STEPS_MAX;
    c->has_results = r->mode != WIRE_COMMIT_PLAIN;
    c->in_ranges[0] = c->in_ranges[1] = 0;
    c->keys = c->bytes = 0;
    uint16_t status = read_all_steps(m, c, r);
    struct model_answer answer = refuse(status, c->count);
    for (uint32_t i = 0; i < c->count && answer.status == WIRE_OK; i++)
        answer = refuse(check_name(m, c, i, missing), i);
    if (answer.status == WIRE_OK) answer = run_branch(m, c);
    free(c);
    return answer;
}

struct model_answer model_commit(struct model *m, const struct history_request *r) {
    uint32_t claimed = 0, budget = MODEL_FREED_AT_ONCE;
    for (; claimed < uploads_of(r); claimed++) {
        const struct model_upload *steps =
            model_claim_upload(m, r->upload + claimed, WIRE_UPLOAD_STEPS);
        if (steps == NULL) return refuse(WIRE_NOT_FOUND, 0);
        if (steps->kind != WIRE_UPLOAD_STEPS) break;
    }
    bool missing = false;
    struct model_answer answer =
        claimed == uploads_of(r) ? run(m, r, &missing) : refuse(WIRE_BAD_REQUEST, 0);
    for (uint32_t i = 0; i < claimed && !missing && answer.status != WIRE_BUSY; i++)
        model_free_upload(m, model_find_upload(m, r->upload + i), &budget);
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
        if (key != NULL && key->deadline_ns != 0 && key->deadline_ns <= m->time_ns &&
            (keys != &m->keys || !model_is_cached(m, name, 0)))
            model_remove_key(m, keys, key, WIRE_WHAT_ENDED);
    }
    return refuse(WIRE_OK, 0);
}
