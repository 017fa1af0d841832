// Checks the steps of a commit, and encodes them as the protocol has them (commit.h).
#include "private.h"

#define SAME(ours, theirs) static_assert((int)CONCLAVE_##ours == (int)WIRE_##theirs, #ours)
SAME(IF_MODIFIED, GUARD_MODIFIED);
SAME(IF_VERSION, GUARD_VERSION);
SAME(IF_RANGE, GUARD_RANGE);
SAME(IF_LOCK, GUARD_LOCK);
SAME(IF_LEADER, GUARD_LEADER);
SAME(DO_PUT, ACTION_PUT);
SAME(DO_DELETE, ACTION_DELETE);
SAME(DO_DELETE_RANGE, ACTION_DELETE_RANGE);
SAME(IF_EXCLUSIVE, GUARD_EXCLUSIVE);
SAME(IF_VALUE, GUARD_VALUE);
SAME(DO_GET, ACTION_GET);
SAME(DO_ADD, ACTION_ADD);
SAME(STEP_ELSE, STEP_ELSE);
SAME(STEP_INTERNAL, STEP_INTERNAL);
SAME(STEP_KEEP_VALUE, STEP_KEEP_VALUE);
SAME(STEP_KEEP_LEASE, STEP_KEEP_LEASE);
SAME(STEP_ANEW, STEP_ANEW);
SAME(LARGE_MAX, LARGE_MAX);
SAME(STEPS_MAX, STEPS_MAX);
SAME(LONG_STEPS_MAX, LONG_STEPS_MAX);
SAME(RANGE_KEYS_MAX, RANGE_KEYS_MAX);
SAME(TAG_MAX, FORM_TAG);

enum wire_status_code step_check(const struct conclave_step *step) {
    if (step->name_length > WIRE_NAME_MAX || step->tag > CONCLAVE_TAG_MAX ||
        (step->name_length && !step->name) || (step->value_length && !step->value))
        return WIRE_BAD_REQUEST;
    if (step->kind != CONCLAVE_DO_PUT && step->kind != CONCLAVE_IF_VALUE)
        return step->value_length > WIRE_NAME_MAX ? WIRE_BAD_REQUEST : WIRE_OK;
    size_t longest = step->flags & CONCLAVE_STEP_INTERNAL ? WIRE_VALUE_MAX : WIRE_LARGE_MAX;
    return step->value_length > longest ? WIRE_TOO_LARGE : WIRE_OK;
}

static enum wire_status_code steps_check_order(const struct conclave_step *steps, uint32_t count) {
    if (count == 0 || count > WIRE_LONG_STEPS_MAX) return WIRE_BAD_REQUEST;
    for (uint32_t i = 0; i < count; i++) {
        enum wire_status_code status = step_check(&steps[i]);
        if (status != WIRE_OK) return status;
        if (i > 0 && step_list(&steps[i]) < step_list(&steps[i - 1])) return WIRE_BAD_REQUEST;
    }
    return WIRE_OK;
}

enum wire_status_code steps_check(const struct conclave_step *steps, uint32_t count) {
    const struct steps all = {.list = steps, .count = count, .first_upload = 1};
    _Alignas(8) uint8_t part[WIRE_VALUE_MAX];
    enum wire_status_code status = steps_check_order(steps, count);
    for (uint32_t next = 0; status == WIRE_OK && next < count;) {
        if (!wire_steps_fit(part, steps_fill_part(&all, &next, part))) status = WIRE_BAD_REQUEST;
    }
    return status;
}

bool step_needs_upload(const struct conclave_step *step) {
    return sizeof(struct wire_step) + step->name_length + step->value_length > WIRE_VALUE_MAX;
}

uint32_t steps_bytes(const struct conclave_step *steps, uint32_t count) {
    size_t bytes = 0;
    for (const struct conclave_step *step = steps; step < steps + count; step++) {
        size_t value = step_needs_upload(step) ? sizeof(struct wire_large) : step->value_length;
        bytes += PADDED(sizeof(struct wire_step) + step->name_length + value);
    }
    return (uint32_t)bytes;
}

// Returns its bytes. 0: there is no room.
static uint32_t write_step(const struct conclave_step *step, uint64_t upload, uint8_t *to,
                           uint32_t room) {
    const struct wire_large large = {.upload = upload, .length = (uint32_t)step->value_length};
    bool uploaded = step_needs_upload(step);
    const struct wire_step head = {
        .kind = step->kind,
        .flags = step->flags,
        .name_length = (uint8_t)step->name_length,
        .form = (uint8_t)(step->tag | (uploaded ? WIRE_FORM_LARGE : 0)),
        .value_length = (uint16_t)(uploaded ? sizeof large : step->value_length),
        .relation = step->kind == CONCLAVE_DO_PUT ? 0 : step->relation,
        .mode = step->kind == CONCLAVE_DO_PUT ? step->how : 0,
        .number = step->revision,
        .amount = step->count,
    };
    uint32_t bytes = PADDED((uint32_t)sizeof head + head.name_length + head.value_length);
    if (bytes > room) return 0;
    memset(to + bytes - sizeof(uint64_t), 0, sizeof(uint64_t));
    memcpy(to, &head, sizeof head);
    if (head.name_length) memcpy(to + sizeof head, step->name, head.name_length);
    if (head.value_length)
        memcpy(to + sizeof head + head.name_length, uploaded ? &large : step->value,
               head.value_length);
    return bytes;
}

uint16_t steps_fill_part(const struct steps *steps, uint32_t *next, void *part) {
    uint32_t used = 0;
    for (; *next < steps->count; ++*next) {
        uint32_t bytes = write_step(&steps->list[*next], steps->first_upload + *next,
                                    (uint8_t *)part + used, WIRE_VALUE_MAX - used);
        if (bytes == 0) break;
        used += bytes;
    }
    return (uint16_t)used;
}
