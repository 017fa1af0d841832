// Checks steps and uploads (commit.h). Each byte must have a meaning.
#include "operations.h"

static bool large_fits(const struct wire_step *step, const uint8_t *value) {
    struct wire_large large;
    if (step->value_length != sizeof large) return false;
    memcpy(&large, value, sizeof large);
    return large.upload != 0 && large.reserved == 0 && large.length > 0 &&
           large.length <= (step->flags & WIRE_STEP_INTERNAL ? WIRE_VALUE_MAX : WIRE_LARGE_MAX);
}

static bool put_fits(const struct wire_step *step, const uint8_t *value) {
    if (step->flags &
            ~(WIRE_STEP_INTERNAL | WIRE_STEP_KEEP_VALUE | WIRE_STEP_KEEP_LEASE | WIRE_STEP_ANEW) ||
        step->form & ~(WIRE_FORM_TAG | WIRE_FORM_LARGE) ||
        (step->number != 0 && step->amount != 0) || step->amount > WIRE_LONG_TTL_MS_MAX)
        return false;
    if (step->flags & WIRE_STEP_KEEP_VALUE) return step->form == 0 && step->value_length == 0;
    return !(step->form & WIRE_FORM_LARGE) || large_fits(step, value);
}

static bool step_fits(const struct wire_step *step, const uint8_t *value) {
    if (step->relation != 0 || step->mode != 0 ||
        (step->name_length == 0 && !wire_step_is_range(step)))
        return false;
    if (step->kind == WIRE_ACTION_PUT) return put_fits(step, value);
    if (step->form != 0 || step->value_length > (wire_step_is_range(step) ? WIRE_NAME_MAX : 0) ||
        (step->amount != 0 && step->kind != WIRE_GUARD_RANGE))
        return false;
    switch (step->kind) {
    case WIRE_GUARD_MODIFIED:
    case WIRE_GUARD_VERSION:
        return (step->flags & ~WIRE_STEP_INTERNAL) == 0;
    case WIRE_GUARD_RANGE:
        return step->flags == 0;
    case WIRE_GUARD_LOCK:
    case WIRE_GUARD_LEADER: // no token is 0
        return step->flags == 0 && step->number != 0;
    case WIRE_ACTION_DELETE:
        return (step->flags & ~WIRE_STEP_INTERNAL) == 0 && step->number == 0;
    case WIRE_ACTION_DELETE_RANGE:
        return step->flags == 0 && step->number == 0;
    default:
        return false;
    }
}

bool wire_steps_fit(const uint8_t *value, uint32_t length) {
    struct wire_step step;
    bool acts = false;
    for (uint32_t at = 0; at < length; at += wire_step_length(&step)) {
        if (length - at < sizeof step) return false;
        memcpy(&step, value + at, sizeof step);
        uint32_t value_at = at + (uint32_t)sizeof step + step.name_length,
                 end = at + wire_step_length(&step);
        if (end > length || !step_fits(&step, value + value_at) ||
            (acts && wire_step_is_guard(&step)))
            return false;
        for (uint32_t i = value_at + step.value_length; i < end; i++)
            if (value[i] != 0) return false;
        acts = !wire_step_is_guard(&step);
    }
    return true;
}

bool wire_upload_fits(const struct wire_request *r, const uint8_t *value) {
    uint64_t before = (uint64_t)r->count * WIRE_VALUE_MAX;
    switch (r->mode) {
    case WIRE_UPLOAD_VALUE:
        return r->name_length > 0 && r->total <= WIRE_LARGE_MAX && before < r->total &&
               r->value_length == min_u64(r->total - before, WIRE_VALUE_MAX);
    case WIRE_UPLOAD_STEPS:
        return r->name_length == 0 && r->total <= WIRE_STEPS_MAX && r->count < r->total &&
               r->value_length > 0 && wire_steps_fit(value, r->value_length);
    default:
        return r->mode == WIRE_UPLOAD_DROP && wire_request_fields(r) == WIRE_FIELD_TOKEN;
    }
}
