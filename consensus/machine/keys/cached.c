// Asks the caches of keys before the keys change. locks/cache.c has the rules.
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"

// Living caches answer within a round trip. Dead ones take seconds, and should cost few entries.
#define AGAIN_NS_MIN (2 * MS_NS)

bool key_recall_change(struct machine *m, const struct key_change *change,
                       struct machine_reply *reply) {
    bool waits = change->space == WIRE_SPACE_KEY &&
                 cache_recall(m, cache_writer_of(reply), change->name, change->name_length, 0);
    if (waits) cache_postpone(reply);
    return waits;
}

bool key_recall(struct machine *m, uint64_t writer, uint32_t slot, uint32_t spared_lease) {
    const struct label *label = &key_at(m, slot)->label;
    uint8_t name[WIRE_NAME_MAX];
    if (label->space != WIRE_SPACE_KEY) return false;
    label_copy(m, label, name);
    return cache_recall(m, writer, name, label->length, spared_lease);
}

uint64_t key_expiry_again_ns(const struct machine *m, uint64_t deadline_ns) {
    uint64_t late_ns = m->head.time_ns - deadline_ns;
    return m->head.time_ns + min_u64(max_u64(late_ns / 4, AGAIN_NS_MIN), MACHINE_RETRY_NS);
}
