// Reads of leases. They don't change the state, and are not in the log.
#include "machine/access/access.h"
#include "machine/sessions/sessions.h"

// One LEASE_LIST looks at no more than this many slots: about 10 us if most of them are empty.
#define LEASES_LOOKED_AT 16384u

static uint64_t remaining_ms(const struct machine *m, const struct lease *lease, uint64_t time_ns) {
    return (max_u64(lease_end_ns(m, lease), time_ns) - time_ns) / MS_NS;
}

uint32_t lease_read_ttl(const struct machine *m, uint64_t time_ns,
                        const struct wire_request *request, struct machine_reply *reply,
                        void *out) {
    uint32_t slot;
    reply->status = lease_check(m, request->lease, time_ns, &slot);
    if (reply->status != WIRE_OK) return 0;
    const struct lease *lease = lease_at(m, slot);
    reply->granted_ms = lease_ttl_ms(lease);
    reply->remaining_ms = remaining_ms(m, lease, time_ns);
    return 0;
}

struct wire_lease lease_describe(const struct machine *m, uint32_t slot, uint64_t time_ns) {
    const struct lease *lease = lease_at(m, slot);
    return (struct wire_lease){.lease = lease->id,
                               .remaining_ms = remaining_ms(m, lease, time_ns),
                               .ttl_ms = (uint32_t)min_u64(lease_ttl_ms(lease), UINT32_MAX),
                               .delay_ms = lease->delay_ms,
                               .claims = lease->claim_count,
                               .keys = lease->key_count};
}

uint32_t lease_list(const struct machine *m, uint64_t time_ns, const struct wire_request *request,
                    struct machine_reply *reply, void *value) {
    struct wire_lease *out = value;
    const struct pool *pool = &m->pools[TABLE_LEASE];
    uint32_t slot = first_slot_of_page(m, request, reply), listed = 0, budget = LEASES_LOOKED_AT;
    reply->total = pool->used;
    for (; slot != 0 && slot <= pool->high; slot++) {
        if (listed == WIRE_ANSWER_MAX / sizeof *out || budget-- == 0) {
            reply->next_page = m->term << 32 | slot;
            break;
        }
        if (!pool_is_live(pool, slot)) continue;
        out[listed++] = lease_describe(m, slot, time_ns);
    }
    return listed * (uint32_t)sizeof *out;
}

uint32_t lease_read_note(const struct machine *m, uint64_t time_ns,
                         const struct wire_request *request, struct machine_reply *reply,
                         void *out) {
    uint32_t slot;
    reply->status = lease_check(m, request->lease, time_ns, &slot);
    if (reply->status != WIRE_OK) return 0;
    const struct lease *lease = lease_at(m, slot);
    reply->total = lease->claim_count + lease->key_count;
    text_copy(m, lease->note, out, lease->note_length);
    return lease->note_length;
}

uint32_t lease_read_identities(const struct machine *m, uint64_t time_ns,
                               const struct wire_request *request, struct machine_reply *reply,
                               void *value) {
    const uint8_t *ids = wire_request_value(request);
    char *out = value;
    uint32_t bytes = 0;
    for (uint64_t id; reply->total < request->value_length / sizeof id &&
                      bytes + WIRE_IDENTITY_MAX < WIRE_VALUE_MAX;
         reply->total++) {
        memcpy(&id, ids + reply->total * sizeof id, sizeof id);
        bytes += access_name_owner(m, request->head.flags, id, out + bytes);
        out[bytes++] = 0;
    }
    return bytes;
}
