// Looks for gateways of release 0.8.0 in the registry of a state. See recovery_state.h.
#include "feed.h"
#include "recovery_state.h"
#include "registry_format.h"

// Lists a page of the keys among which the entries are. Returns its bytes.
static uint32_t scan_entries(const struct machine *machine, uint64_t skip, void *page) {
    const struct {
        struct wire_request request;
        uint8_t name[2], end[2];
    } scan = {{.op = WIRE_OP_SCAN,
               .mode = WIRE_SCAN_INTERNAL,
               .name_length = sizeof scan.name,
               .value_length = sizeof scan.end,
               .skip = skip},
              {WIRE_INTERNAL_SHARED, WIRE_SHARED_OWN},
              {WIRE_INTERNAL_SHARED, WIRE_SHARED_OWN + 1}};
    struct machine_reply reply;
    return machine_query(machine, machine_time(machine), &scan.request, &reply, page);
}

// An entry from before an earlier restore counts too, because its gateway may still run.
static bool is_old_gateway(const struct wire_key *key) {
    const uint8_t *name = (const uint8_t *)(key + 1);
    struct registry_entry entry;
    return registry_lease_in(name, key->name_length) != 0 &&
           registry_read_entry(name + key->name_length, key->value_length, &entry) &&
           entry.sees_small_leaps == 0;
}

bool recovery_finds_old_gateway(const struct machine *machine) {
    alignas(8) uint8_t page[WIRE_ANSWER_MAX];
    uint64_t seen = 0;
    for (uint32_t bytes; (bytes = scan_entries(machine, seen, page)) > 0;)
        for (uint32_t at = 0; at < bytes; seen++) {
            const struct wire_key *key = (const void *)(page + at);
            if (is_old_gateway(key)) return true;
            at += (uint32_t)PADDED(sizeof *key + key->name_length + key->value_length);
        }
    return false;
}
