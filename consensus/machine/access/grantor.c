// Keeps private who has granted a lease through a gateway.
//
// A gateway stores the id of such a lease in a shared key, the lease's *record*. Its name is 0,
// 'l', the gateway's prefix, and 8 bytes. Its value is 8 bytes and the name of an identity, the
// *grantor*. Every identity may read shared keys, so the nodes take that name out for the others.
#include "machine/access/access.h"

#define PREFIX_AT  2u // in the name
#define ID_BYTES   8u
#define GRANTOR_AT 8u // in the value

void machine_set_gateways(struct machine *m, machine_gateway_fn is_gateway, void *context) {
    m->is_gateway = is_gateway;
    m->gateway_context = context;
}

// Whoever may read all keys of a gateway gets the list of all its leases there too.
bool grantor_is_private(const struct machine *m, uint32_t stamp, struct prefix name) {
    return name.length >= PREFIX_AT + ID_BYTES && name.bytes[0] == WIRE_INTERNAL_SHARED &&
           name.bytes[1] == 'l' && machine_has(m, FEATURE_SHARED_KEYS) &&
           !machine_may_read(m, stamp, WIRE_SPACE_KEY, name.bytes + PREFIX_AT,
                             name.length - PREFIX_AT - ID_BYTES) &&
           !access_may_name(m, stamp, 0);
}

static bool is_own_name(const struct machine *m, uint32_t stamp, struct prefix grantor) {
    char own[WIRE_IDENTITY_MAX];
    return machine_identity_name(m, stamp, own) == grantor.length &&
           memcmp(own, grantor.bytes, grantor.length) == 0;
}

// One zero stays. To a gateway that has no users, an empty name would mean its own lease.
uint32_t machine_hide_grantor(const struct machine *m, uint32_t stamp, const uint8_t *name,
                              uint32_t name_length, uint8_t *value, uint32_t length) {
    if (length <= GRANTOR_AT || !grantor_is_private(m, stamp, (struct prefix){name, name_length}) ||
        is_own_name(m, stamp, (struct prefix){value + GRANTOR_AT, length - GRANTOR_AT}) ||
        (m->is_gateway != NULL && m->is_gateway(m->gateway_context, stamp)))
        return length;
    memset(value + GRANTOR_AT, 0, length - GRANTOR_AT);
    return GRANTOR_AT + 1;
}
