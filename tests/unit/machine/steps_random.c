// See steps.h. Most guards hold, and most uploads are complete.
#include "steps.h"

static uint64_t draw(struct drawn_commits *d, uint64_t below) {
    return d->draw(d->context, below);
}

static bool one_in(struct drawn_commits *d, uint64_t n) {
    return draw(d, n) == 0;
}

static bool has_results(const struct drawn_commits *d) {
    return d->model->level >= FEATURE_COMMIT_RESULTS;
}

static struct ask some_name(struct drawn_commits *d) {
    return d->named((uint32_t)draw(d, d->names), (struct ask){0});
}

static uint64_t some_upload(struct drawn_commits *d) { // now and then one that is or was in use
    return one_in(d, 25) && d->uploads > 9 ? d->uploads - draw(d, 9) : ++d->uploads;
}

// Some parts get lost, and some come twice.
static void queue_part(struct drawn_commits *d, struct ask ask) {
    for (uint32_t copies = one_in(d, 40) ? 0 : 1 + one_in(d, 20);
         copies > 0 && d->count < DRAWN_MAX - 2; copies--) {
        ask.value = memcpy(d->values[d->count], ask.value, ask.value_length);
        d->asks[d->count++] = ask;
    }
}

static struct wire_large queue_value(struct drawn_commits *d, const struct step *put) {
    static const uint32_t lengths[] = {900, WIRE_VALUE_MAX, WIRE_VALUE_MAX + 1, 2048, 2500};
    struct wire_large large = {some_upload(d),
                               lengths[draw(d, put->flags & WIRE_STEP_INTERNAL ? 2 : 5)]};
    uint32_t parts = wire_large_parts(large.length), first = (uint32_t)draw(d, parts);
    for (uint32_t i = 0; i < parts; i++) {
        uint8_t bytes[WIRE_VALUE_MAX];
        struct ask ask = part_of(put->name, large, (first + i) % parts, bytes);
        ask.name_length = put->name_length;
        if (has_results(d) && (put->kind == WIRE_GUARD_VALUE) != one_in(d, 200))
            ask.mode = WIRE_UPLOAD_OPERAND;
        queue_part(d, ask);
    }
    large.length -= one_in(d, 50);
    return large;
}

static struct step some_range(struct drawn_commits *d, uint8_t kind) {
    struct ask from = one_in(d, 6) ? (struct ask){0} : some_name(d),
               to = one_in(d, 6) ? (struct ask){0} : some_name(d);
    struct step step = {kind, from.name, to.name, .name_length = from.name_length,
                        .value_length = to.name_length};
    const struct model_keys *keys = &d->model->keys;
    for (const struct model_key *key = keys->key;
         kind == WIRE_GUARD_RANGE && key < keys->key + keys->count; key++) {
        if (model_compare(key->name, (struct model_text){from.name, from.name_length}) < 0 ||
            (to.name != NULL &&
             model_compare(key->name, (struct model_text){to.name, to.name_length}) >= 0))
            continue;
        step.amount++;
        step.number = max_u64(step.number, key->modified - one_in(d, 10));
    }
    return step;
}

static struct step some_value_guard(struct drawn_commits *d) {
    struct ask name = some_name(d);
    struct step step = {WIRE_GUARD_VALUE,
                        name.name,
                        one_in(d, 2) ? "7" : "bbb",
                        .name_length = name.name_length,
                        .flags = one_in(d, 8) ? WIRE_STEP_INTERNAL : 0,
                        .relation = (uint8_t)draw(d, WIRE_RELATIONS)};
    if (one_in(d, 2)) step.large = queue_value(d, &step);
    return step;
}

static struct step some_old_guard(struct drawn_commits *d) {
    struct model *m = d->model;
    struct ask name = some_name(d);
    if (one_in(d, 3)) return some_range(d, WIRE_GUARD_RANGE);
    if (m->claim_count > 0 && one_in(d, 4)) {
        const struct model_claim *claim = &m->claims[draw(d, m->claim_count)];
        struct model_text lock = model_name(m, claim->name);
        return (struct step){m->history->names[claim->name].space == WIRE_SPACE_LOCK
                                 ? WIRE_GUARD_LOCK
                                 : WIRE_GUARD_LEADER,
                             lock.bytes, .name_length = lock.length,
                             .number = claim->token != 0 ? claim->token : claim->claim};
    }
    struct step step = {one_in(d, 2) ? WIRE_GUARD_MODIFIED : WIRE_GUARD_VERSION, name.name,
                        .name_length = name.name_length,
                        .flags = one_in(d, 5) ? WIRE_STEP_INTERNAL : 0};
    const struct model_key *key = model_key(step.flags ? &m->internal : &m->keys,
                                            (struct model_text){name.name, name.name_length});
    if (key != NULL) step.number = step.kind == WIRE_GUARD_MODIFIED ? key->modified : key->version;
    step.number += one_in(d, 12);
    return step;
}

static struct step some_guard(struct drawn_commits *d) {
    if (has_results(d) && one_in(d, 6)) return some_value_guard(d);
    struct step step = some_old_guard(d);
    bool token = step.kind == WIRE_GUARD_LOCK || step.kind == WIRE_GUARD_LEADER;
    if (!has_results(d) || step.kind == WIRE_GUARD_RANGE) return step;
    if (step.kind == WIRE_GUARD_LOCK && one_in(d, 2)) step.kind = WIRE_GUARD_EXCLUSIVE;
    if (one_in(d, 5)) step.relation = (uint8_t)draw(d, token ? 2 : WIRE_RELATIONS);
    return step;
}

static struct step some_get(struct drawn_commits *d) {
    const struct model_keys *keys = &d->model->keys;
    struct ask name = some_name(d);
    if (keys->count == 0 || one_in(d, 2))
        return (struct step){WIRE_ACTION_GET, name.name, .name_length = name.name_length,
                             .flags = one_in(d, 5) ? WIRE_STEP_INTERNAL : 0};
    struct model_text known = keys->key[draw(d, keys->count)].name;
    return (struct step){WIRE_ACTION_GET, known.bytes, .name_length = known.length};
}

static struct step some_action(struct drawn_commits *d) {
    static const char *const values[] = {
        "", "7", "bbb", "a value that is too long for one piece, so that it needs two of them"};
    struct model *m = d->model;
    struct ask name = some_name(d);
    struct step step = {one_in(d, 4) ? WIRE_ACTION_DELETE : WIRE_ACTION_PUT, name.name,
                        .name_length = name.name_length,
                        .flags = one_in(d, 5) ? WIRE_STEP_INTERNAL : 0};
    if (one_in(d, 12)) return some_range(d, WIRE_ACTION_DELETE_RANGE);
    if (step.kind == WIRE_ACTION_DELETE) return step;
    if (has_results(d) && one_in(d, 12)) {
        step.kind = WIRE_ACTION_ADD;
        step.amount = one_in(d, 10) ? INT64_MAX : draw(d, 5) - 2;
        return step;
    }
    if (has_results(d) && one_in(d, 12)) step.mode = (uint8_t)draw(d, WIRE_PUT_REPLACE + 1);
    if (one_in(d, 4)) step.flags |= WIRE_STEP_KEEP_LEASE;
    if (m->level >= FEATURE_PUT_ANEW && one_in(d, 6)) step.flags |= WIRE_STEP_ANEW;
    if (one_in(d, 3))
        step.amount = 1 + draw(d, one_in(d, 2) ? 300 : 30000);
    else if (m->lease_count > 0 && one_in(d, 3))
        step.number = m->leases[draw(d, m->lease_count)].id + one_in(d, 20);
    if (m->level >= FEATURE_KEEP_OWNER && step.number == 0 && one_in(d, 6))
        step.flags |= WIRE_STEP_KEEP_OWNER;
    if (one_in(d, 8)) {
        step.flags |= WIRE_STEP_KEEP_VALUE;
        return step;
    }
    step.form = one_in(d, 3) ? (uint8_t)draw(d, WIRE_FORM_TAG + 1) : 0;
    step.value = values[draw(d, 4)];
    if (one_in(d, 3)) step.large = queue_value(d, &step);
    return step;
}

static void queue_commit(struct drawn_commits *d) {
    enum { STEPS = 16 };
    uint8_t lists[STEPS][WIRE_VALUE_MAX];
    bool results = has_results(d) && one_in(d, 2);
    uint32_t lengths[STEPS] = {0}, last = 0, guards = (uint32_t)draw(d, 3);
    uint32_t elses = guards + (uint32_t)draw(d, results ? 8 : 5);
    uint32_t count = elses + (results ? (uint32_t)draw(d, 4) : 0);
    for (uint32_t i = 0; i < count; i++) {
        bool late_guard = lengths[last] > 0 && one_in(d, 100);
        struct step step = i < guards || late_guard   ? some_guard(d)
                           : results && !one_in(d, 3) ? some_get(d)
                                                      : some_action(d);
        if (i >= elses && !late_guard) step.flags |= WIRE_STEP_ELSE;
        bool next_list = lengths[last] > 0 && (late_guard || one_in(d, 6));
        uint32_t longer = next_list ? lengths[last] : step_append(lists[last], lengths[last], step);
        if (longer == lengths[last]) longer = step_append(lists[++last], 0, step);
        lengths[last] = longer;
    }
    uint64_t id = last > 0 ? some_upload(d) : 0;
    // A long commit, with an upload for each part.
    bool is_long = last > 0 && last <= WIRE_STEP_UPLOADS_MAX &&
                   d->model->level >= FEATURE_LONG_COMMITS && one_in(d, 3);
    if (is_long) d->uploads += last - 1;
    for (uint32_t part = 0; part < last; part++)
        queue_part(d, (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_STEPS, is_long ? 0 : (uint16_t)part,
                                   .token = is_long ? id + part : id, .amount = is_long ? 1 : last,
                                   .value = lists[part], .value_length = lengths[part]});
    d->asks[d->count] =
        (struct ask){WIRE_OP_COMMIT,
                     results && !one_in(d, 50),
                     is_long ? (uint16_t)last : 0,
                     .token = id,
                     .value_length = lengths[last],
                     .value = memcpy(d->values[d->count], lists[last], lengths[last])};
    d->count++;
}

struct ask draw_commit_request(struct drawn_commits *d) {
    if (d->uploads > 9 && one_in(d, 12))
        return (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_DROP, .token = d->uploads - draw(d, 9)};
    const struct model *m = d->model;
    if (m->upload_count > 0 && one_in(d, 20)) // perhaps stored results, or a retired value
        return (struct ask){WIRE_OP_UPLOAD, WIRE_UPLOAD_DROP,
                            .token = m->uploads[draw(d, m->upload_count)].id};
    if (d->next == d->count) {
        d->next = d->count = 0;
        queue_commit(d);
    }
    return d->asks[d->next++];
}

struct ask draw_commit_read(struct drawn_commits *d) {
    struct model *m = d->model;
    if (one_in(d, 3)) return (struct ask){WIRE_OP_BARRIER};
    if (m->upload_count > 0 && one_in(d, 2)) {
        const struct model_upload *upload = &m->uploads[draw(d, m->upload_count)];
        if (has_results(d) && one_in(d, upload->kind == WIRE_UPLOAD_OPERAND ? 2 : 10))
            return (struct ask){WIRE_OP_READ_RESULTS, .count = (uint16_t)draw(d, 3),
                                .token = upload->id};
        struct ask ask = some_name(d);
        if (upload->name.length > 0 && !one_in(d, 5))
            ask = (struct ask){.name = upload->name.bytes, .name_length = upload->name.length};
        return (struct ask){WIRE_OP_READ_PART, .count = (uint16_t)draw(d, 3), .token = upload->id,
                            .name = ask.name, .name_length = ask.name_length};
    }
    struct step range = some_range(d, WIRE_ACTION_DELETE_RANGE);
    uint8_t mode = (uint8_t)draw(d, 8);
    uint16_t count = (uint16_t)draw(d, 5);
    return (struct ask){WIRE_OP_SCAN,
                        mode,
                        count,
                        .amount = draw(d, 3),
                        .name = range.name,
                        .name_length = range.name_length,
                        .value = range.value,
                        .value_length = range.value_length};
}
