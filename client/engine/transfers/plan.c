// Chooses the request for a transaction by what it contains, and encodes it. See plan.h.
#include "plan.h"

#include "private.h"

// ---------------------------------------------------------------- choosing

static bool changes_its_name(const struct conclave_step *action) {
    return action->kind != CONCLAVE_DO_GET && action->kind != CONCLAVE_DO_DELETE_RANGE;
}

static bool step_fits_txn(const struct conclave_step *step) {
    return step->kind != CONCLAVE_IF_RANGE && step->kind != CONCLAVE_DO_DELETE_RANGE &&
           !(step->flags & ~CONCLAVE_STEP_ELSE) && step->tag == 0 &&
           (step->kind != CONCLAVE_DO_PUT || step->ttl_ms == 0);
}

// Can a *plain* commit, one without results, do this step? It tests other relations than equality
// with lookups and ranges, and neither of these reaches internal keys.
static bool step_fits_plain(const struct conclave_step *step) {
    if (step->flags & CONCLAVE_STEP_INTERNAL &&
        (step->relation != 0 || step->kind == CONCLAVE_IF_VALUE))
        return false;
    return step->kind != CONCLAVE_DO_GET && step->kind != CONCLAVE_DO_ADD &&
           !(step->flags & CONCLAVE_STEP_ELSE);
}

static bool tests_existence(const struct conclave_step *step) {
    if (step->kind == CONCLAVE_DO_PUT) return step->how == CONCLAVE_PUT_REPLACE;
    return (step->kind == CONCLAVE_IF_VERSION || step->kind == CONCLAVE_IF_MODIFIED) &&
           step->version == 0 &&
           (step->relation == CONCLAVE_GREATER || step->relation == CONCLAVE_NOT_EQUAL);
}

struct plan_shape plan_shape_of(const struct conclave_step *steps, uint32_t count, bool is_single) {
    struct plan_shape shape = {.fits_txn = count <= WIRE_TXN_MAX, .fits_plain = true};
    size_t txn_bytes = sizeof(struct wire_txn);
    for (const struct conclave_step *step = steps; step < steps + count; step++) {
        enum wire_list_of_steps list = step_list(step);
        size_t head =
            list == WIRE_GUARDS ? sizeof(struct wire_compare) : sizeof(struct wire_action);
        txn_bytes += PADDED(head + step->name_length + step->value_length);
        shape.conditions += list == WIRE_GUARDS;
        shape.thens += list == WIRE_THENS;
        shape.elses += list == WIRE_ELSES;
        shape.ifs_of_puts += step->kind == CONCLAVE_DO_PUT && step->how != CONCLAVE_PUT_ANY;
        if (tests_existence(step)) shape.ends_bytes += (uint32_t)step->name_length + 1;
        shape.fits_txn &= step_fits_txn(step);
        shape.fits_plain &= step_fits_plain(step);
        shape.has_gets |= step->kind == CONCLAVE_DO_GET;
        shape.has_puts |= step->kind == CONCLAVE_DO_PUT;
    }
    shape.fits_txn &= txn_bytes <= WIRE_VALUE_MAX;
    shape.gets_if_false =
        is_single && shape.conditions == 1 && !step_is_fence(steps) &&
        txn_bytes + PADDED(sizeof(struct wire_action) + steps->name_length) <= WIRE_VALUE_MAX;
    shape.fits_plain &= plan_plain_count(&shape) <= WIRE_LONG_STEPS_MAX;
    return shape;
}

// The answer to TXN names neither the condition that has failed nor the list of a refused action,
// and it has no room for long values.
static bool txn_answer_suffices(const struct plan_shape *shape) {
    return shape->fits_txn && shape->conditions <= 1 && shape->elses == 0 && !shape->has_gets;
}

enum plan_form plan_choose(const struct plan_shape *shape) {
    if (shape->lacks_room || (shape->needs_no_results && shape->fits_plain)) return PLAN_PLAIN;
    return txn_answer_suffices(shape) ? PLAN_TXN : PLAN_RESULTS;
}

uint32_t plan_find_repeated_name(const struct conclave_step *steps,
                                 const struct plan_shape *shape) {
    uint32_t elses = shape->conditions + shape->thens;
    for (uint32_t i = shape->conditions; i < elses + shape->elses; i++) {
        if (!changes_its_name(&steps[i])) continue;
        for (uint32_t k = i < elses ? shape->conditions : elses; k < i; k++) {
            if (changes_its_name(&steps[k]) && steps[k].name_length == steps[i].name_length &&
                memcmp(steps[k].name, steps[i].name, steps[i].name_length) == 0)
                return i;
        }
    }
    return CONCLAVE_NO_STEP;
}

// ---------------------------------------------------------------- TXN

static uint32_t write_txn_step(uint8_t *to, const void *head, uint32_t head_bytes,
                               const struct conclave_step *step) {
    uint32_t bytes = PADDED(head_bytes + (uint32_t)(step->name_length + step->value_length));
    memset(to + bytes - sizeof(uint64_t), 0, sizeof(uint64_t));
    memcpy(to, head, head_bytes);
    memcpy(to + head_bytes, step->name, step->name_length);
    memcpy(to + head_bytes + step->name_length, step->value, step->value_length);
    return bytes;
}

uint16_t plan_write_txn(const struct conclave_step *steps, const struct plan_shape *shape,
                        void *txn) {
    static const uint8_t codes[WIRE_STEP_KINDS] = {[CONCLAVE_IF_MODIFIED] = WIRE_COMPARE_REVISION,
                                                   [CONCLAVE_IF_VERSION] = WIRE_COMPARE_VERSION,
                                                   [CONCLAVE_IF_VALUE] = WIRE_COMPARE_VALUE,
                                                   [CONCLAVE_IF_LOCK] = WIRE_COMPARE_LOCK,
                                                   [CONCLAVE_IF_EXCLUSIVE] = WIRE_COMPARE_EXCLUSIVE,
                                                   [CONCLAVE_IF_LEADER] = WIRE_COMPARE_LEADER,
                                                   [CONCLAVE_DO_PUT] = WIRE_OP_PUT,
                                                   [CONCLAVE_DO_DELETE] = WIRE_OP_DELETE,
                                                   [CONCLAVE_DO_ADD] = WIRE_OP_ADD};
    const struct wire_txn head = {(uint8_t)shape->conditions, (uint8_t)shape->thens,
                                  shape->gets_if_false};
    uint8_t *bytes = memcpy(txn, &head, sizeof head);
    uint32_t at = sizeof head;
    const struct conclave_step *step = steps;
    for (; step < steps + shape->conditions; step++) {
        const struct wire_compare compare = {.what = codes[step->kind],
                                             .relation = step->relation,
                                             .name_length = (uint8_t)step->name_length,
                                             .value_length = (uint16_t)step->value_length,
                                             .number = step->revision};
        at += write_txn_step(bytes + at, &compare, sizeof compare, step);
    }
    for (; step < steps + shape->conditions + shape->thens; step++) {
        const struct wire_action action = {.op = codes[step->kind],
                                           .mode = step->how,
                                           .name_length = (uint8_t)step->name_length,
                                           .value_length = (uint16_t)step->value_length,
                                           .lease = step->lease,
                                           .amount = step->count};
        at += write_txn_step(bytes + at, &action, sizeof action, step);
    }
    if (shape->gets_if_false) {
        const struct wire_action get = {.op = WIRE_OP_GET,
                                        .name_length = (uint8_t)steps->name_length};
        at += write_txn_step(bytes + at, &get, sizeof get, steps);
    }
    return (uint16_t)at;
}

// ---------------------------------------------------------------- commits without results

bool plan_must_read(const struct conclave_step *condition) {
    return condition->kind == CONCLAVE_IF_VALUE ||
           (condition->relation != CONCLAVE_EQUAL && !tests_existence(condition));
}

bool plan_holds(const struct conclave_step *condition, const struct conclave_entry *key) {
    int order;
    if (condition->kind == CONCLAVE_IF_VALUE) {
        if (!key) return false;
        order =
            range_order(key->value, key->value_length, condition->value, condition->value_length);
    } else {
        uint64_t number = 0;
        if (key) number = condition->kind == CONCLAVE_IF_VERSION ? key->version : key->modified;
        order = (number > condition->version) - (number < condition->version);
    }
    const bool holds[] = {[CONCLAVE_EQUAL] = order == 0,
                          [CONCLAVE_NOT_EQUAL] = order != 0,
                          [CONCLAVE_LESS] = (order < 0),
                          [CONCLAVE_GREATER] = (order > 0)};
    return holds[condition->relation];
}

// Demands that the key exists, which uses bytes of *ends, or else that its revision is 0.
static struct conclave_step existence_condition(const struct conclave_step *step, char **ends) {
    struct conclave_step test = {CONCLAVE_IF_MODIFIED, .name = step->name,
                                 .name_length = step->name_length};
    if (!tests_existence(step)) return test;
    test.kind = CONCLAVE_IF_RANGE;
    test.value = *ends;
    test.value_length = range_name_end(step->name, step->name_length, *ends);
    test.revision = UINT64_MAX;
    test.count = 1;
    *ends += test.value_length;
    return test;
}

void plan_write_plain(const struct conclave_step *steps, const struct plan_shape *shape,
                      struct conclave_step *plain, char *ends) {
    for (uint32_t i = 0; i < shape->conditions; i++) {
        plain[i] = steps[i];
        if (plan_must_read(&steps[i]) || tests_existence(&steps[i]))
            plain[i] = existence_condition(&steps[i], &ends);
    }
    struct conclave_step *test = plain + shape->conditions;
    for (uint32_t i = shape->conditions; i < shape->conditions + shape->thens; i++) {
        if (steps[i].how != CONCLAVE_PUT_ANY) *test++ = existence_condition(&steps[i], &ends);
        plain[i + shape->ifs_of_puts] = steps[i];
        plain[i + shape->ifs_of_puts].how = CONCLAVE_PUT_ANY;
    }
}

// ---------------------------------------------------------------- refusals

// Converts an index in the commit without results, which has added conditions, to one in `steps`.
static uint32_t find_refused_in_plain(const struct conclave_step *steps,
                                      const struct plan_shape *shape, uint64_t index) {
    if (index >= plan_plain_count(shape)) return CONCLAVE_NO_STEP;
    if (index < shape->conditions) return (uint32_t)index;
    if (index >= shape->conditions + shape->ifs_of_puts)
        return (uint32_t)index - shape->ifs_of_puts;
    uint32_t at = shape->conditions;
    for (uint64_t before = index - shape->conditions;; at++) {
        if (steps[at].how != CONCLAVE_PUT_ANY && before-- == 0) return at;
    }
}

static bool can_be_refused_with(const struct conclave_step *action, enum wire_status_code status) {
    bool puts = action->kind == CONCLAVE_DO_PUT;
    switch (status) {
    case WIRE_CONFLICT:
        return action->how == CONCLAVE_PUT_CREATE;
    case WIRE_NOT_FOUND:
        return action->how == CONCLAVE_PUT_REPLACE;
    case WIRE_MISMATCH:
        return action->kind == CONCLAVE_DO_ADD;
    case WIRE_NO_LEASE:
    case WIRE_LEASE_EXPIRED:
        return action->lease != 0;
    default:
        return status == WIRE_FULL && (puts || action->kind == CONCLAVE_DO_ADD);
    }
}

// The index of the refusal counts only the actions.
static uint32_t find_refused_in_txn(const struct conclave_step *steps,
                                    const struct plan_shape *shape,
                                    const struct engine_result *refusal) {
    if (refusal->blocking >= shape->thens) return CONCLAVE_NO_STEP;
    uint32_t action = shape->conditions + (uint32_t)refusal->blocking;
    return can_be_refused_with(&steps[action], refusal->status) ? action : CONCLAVE_NO_STEP;
}

static bool names_a_step(const struct engine_result *refusal) {
    switch (refusal->status) {
    case WIRE_CONFLICT:
    case WIRE_NOT_FOUND:
    case WIRE_MISMATCH:
    case WIRE_NO_LEASE:
    case WIRE_LEASE_EXPIRED:
    case WIRE_TOO_LARGE:
        return true;
    case WIRE_FULL:
        return refusal->detail != WIRE_TABLE_SESSION &&
               refusal->detail != WIRE_TABLE_QUOTA + WIRE_QUOTA_SESSIONS;
    case WIRE_DENIED:
        return refusal->detail < WIRE_DENIED_IDENTITY || refusal->detail == WIRE_DENIED_OWNER;
    default:
        return refusal->status == WIRE_BAD_REQUEST && refusal->index != 0;
    }
}

uint32_t plan_find_refused(const struct conclave_step *steps, const struct plan_shape *shape,
                           enum plan_form form, const struct engine_result *refusal) {
    if (!names_a_step(refusal)) return CONCLAVE_NO_STEP;
    if (form == PLAN_TXN) return find_refused_in_txn(steps, shape, refusal);
    if (form == PLAN_PLAIN) return find_refused_in_plain(steps, shape, refusal->blocking);
    uint32_t count = shape->conditions + shape->thens + shape->elses;
    return refusal->blocking < count ? (uint32_t)refusal->blocking : CONCLAVE_NO_STEP;
}

// TXN gives the same answer if its puts would make a full disk grow.
bool plan_can_omit_results(const struct plan_shape *shape, enum plan_form form,
                           const struct engine_result *refusal) {
    if (refusal->status != WIRE_FULL || !names_a_step(refusal) || !shape->fits_plain) return false;
    if (form == PLAN_TXN) return !shape->has_puts && refusal->blocking == shape->thens;
    return form == PLAN_RESULTS && refusal->blocking == shape->conditions + shape->thens;
}
