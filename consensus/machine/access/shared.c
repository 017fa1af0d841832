// Who may change shared keys without the permission `write` (commit.h), and how many.
#include "machine/access/access.h"

#define SCOPE_AT 3u // in a name, after its length

static bool only_reads(const struct machine *m, uint32_t stamp) {
    return !access_has_any(m, stamp, WIRE_MAY_LOCK | WIRE_MAY_WRITE);
}

static bool owns_lease(const struct machine *m, uint32_t stamp, uint32_t slot) {
    return slot != 0 && lease_at(m, slot)->owner == wire_stamp_owner(stamp);
}

// A lease that does not exist counts too, because the commit then fails with NO_LEASE.
static bool binds_to_own_lease(const struct machine *m, uint32_t stamp,
                               const struct wire_step *step) {
    if (step->kind != WIRE_ACTION_PUT || step->number == 0) return false;
    uint32_t slot = lease_find(m, step->number);
    return slot == 0 || owns_lease(m, stamp, slot);
}

bool shared_is_hidden(const struct wire_step *step) {
    const uint8_t *name = (const uint8_t *)(step + 1);
    return step->flags & WIRE_STEP_INTERNAL && step->name_length >= WIRE_INTERNAL_OWN_BYTES &&
           name[0] != WIRE_INTERNAL_SHARED &&
           memcmp(name + step->name_length - WIRE_INTERNAL_OWN_BYTES, WIRE_INTERNAL_OWN,
                  WIRE_INTERNAL_OWN_BYTES) == 0;
}

bool shared_find_scope(const struct wire_step *step, struct prefix *scope) {
    const uint8_t *name = (const uint8_t *)(step + 1);
    uint32_t length = step->name_length;
    *scope = (struct prefix){name, length};
    if (shared_is_hidden(step)) return true;
    if (length < SCOPE_AT || name[0] != WIRE_INTERNAL_SHARED ||
        (name[1] != WIRE_SHARED_OWN && name[1] != WIRE_SHARED_COMMON))
        return false;
    *scope = (struct prefix){name + SCOPE_AT, name[SCOPE_AT - 1]};
    return scope->length <= length - SCOPE_AT;
}

static bool may_read_scope(const struct machine *m, uint32_t stamp, const struct wire_step *step) {
    struct prefix scope;
    return shared_find_scope(step, &scope) &&
           machine_may_read(m, stamp, WIRE_SPACE_KEY, scope.bytes, scope.length);
}

bool shared_needs_read(const struct machine *m, uint32_t stamp, const struct wire_step *step) {
    struct prefix scope;
    return step->kind == WIRE_ACTION_PUT && machine_has(m, FEATURE_SHARED_KEYS) &&
           shared_find_scope(step, &scope) && !may_read_scope(m, stamp, step);
}

bool shared_may_change(const struct machine *m, uint32_t stamp, const struct wire_step *step,
                       const struct key *key) {
    if (!machine_has(m, FEATURE_SHARED_KEYS))
        return !shared_is_hidden(step) && key == NULL && binds_to_own_lease(m, stamp, step);
    const uint8_t *name = (const uint8_t *)(step + 1);
    uint8_t kind = shared_is_hidden(step) ? WIRE_SHARED_OWN : step->name_length > 1 ? name[1] : 0;
    bool has_scope = kind == WIRE_SHARED_OWN || kind == WIRE_SHARED_COMMON;
    if (has_scope ? !may_read_scope(m, stamp, step) : only_reads(m, stamp)) return false;
    if (kind == WIRE_SHARED_COMMON) return step->kind != WIRE_ACTION_ADD && step->number == 0;
    if (key != NULL && !owns_lease(m, stamp, key->lease)) return false;
    return step->kind == WIRE_ACTION_DELETE || binds_to_own_lease(m, stamp, step);
}

bool shared_exceeds(const struct machine *m, uint32_t stamp, enum wire_quota quota, uint32_t more) {
    const struct owner *own = &m->owners[m->owner];
    uint32_t most = quota == WIRE_QUOTA_KEYS ? WIRE_READER_KEYS : WIRE_READER_LEASES;
    return m->owner >= WIRE_OWNER_FIRST && own->quotas[quota] == 0 &&
           owner_shared_use(own, quota) + more > most && machine_has(m, FEATURE_SHARED_KEYS) &&
           only_reads(m, stamp);
}
