// Estimates the work of a command before it is proposed. See machine_weigh().
#include "machine/apply/apply.h"
#include "machine/sessions/sessions.h"

static uint32_t weigh_lease(const struct machine *m, uint64_t id) {
    uint32_t slot = lease_find(m, id);
    return slot != 0 ? lease_weight(lease_at(m, slot)) : 0;
}

static uint32_t weigh_expiries(const struct machine *m, const struct wire_request *request) {
    const uint8_t *at = wire_request_value(request), *end = at + request->value_length;
    uint32_t weight = 0;
    for (struct wire_expiry expiry; at < end; at += sizeof expiry) {
        memcpy(&expiry, at, sizeof expiry);
        weight += weigh_lease(m, expiry.lease);
    }
    return weight;
}

// A commit whose ranges have more keys is refused at once.
static uint32_t weigh_steps(const struct machine *m, const struct wire_request *request) {
    const uint8_t *at = wire_request_value(request), *end = at + request->value_length;
    uint32_t keys[WIRE_ELSES + 1] = {0};
    for (; at < end; at += wire_step_length((const void *)at)) {
        const struct wire_step *step = (const void *)at;
        if (wire_step_is_range(step))
            keys[wire_step_list(step)] += min_u32(step_span(m, step).keys, WIRE_RANGE_KEYS_MAX);
    }
    return keys[WIRE_GUARDS] / 4 + max_u32(keys[WIRE_THENS], keys[WIRE_ELSES]);
}

uint32_t machine_weigh(const struct machine *m, const struct wire_request *request) {
    switch (request->op) {
    case WIRE_OP_LEASE_REVOKE:
        return weigh_lease(m, request->lease);
    case WIRE_OP_EXPIRE_LEASES:
        return weigh_expiries(m, request);
    case WIRE_OP_COMMIT:
        return weigh_steps(m, request);
    case WIRE_OP_UPLOAD:
        return request->mode == WIRE_UPLOAD_STEPS ? weigh_steps(m, request) : 0;
    default:
        return 0;
    }
}
