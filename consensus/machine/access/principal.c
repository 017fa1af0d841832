// Roles and identities. A role is a list of rules. An identity has quotas and the names of its roles, which
// need not exist. Each of them has a number, which is the same on all nodes: see struct owner.
#include "machine/access/access.h"
#include "machine/format/hash.h"

static uint32_t hash_of(bool role, const void *name, uint32_t length) {
    return (uint32_t)hash_bytes(role, name, length);
}

static bool is_role(const struct principal *principal) {
    return principal->kind == WIRE_ACCESS_ROLE;
}

static uint32_t principal_find(const struct machine *m, bool role, const void *name,
                               uint32_t length) {
    uint32_t hash = hash_of(role, name, length);
    for (struct index_at at = index_first(&m->principals, hash); at.slot != 0;
         at = index_next(&m->principals, hash, at)) {
        const struct principal *one = principal_at(m, at.slot);
        if (is_role(one) == role && one->name_length == length &&
            memcmp(one->name, name, length) == 0)
            return at.slot;
    }
    return 0;
}

static struct owner *owner_of(const struct machine *m, uint32_t slot) {
    return &m->owners[wire_stamp_owner(principal_at(m, slot)->stamp)];
}

// ---------------------------------------------------------------- what is derived

static void derive_owner(struct machine *m, uint32_t slot) {
    const struct principal *one = principal_at(m, slot);
    struct owner *owner = owner_of(m, slot);
    owner->stamp = one->kind == WIRE_ACCESS_IDENTITY ? one->stamp : 0;
    owner->role_count = 0;
    memset(owner->quotas, 0, sizeof owner->quotas);
    if (owner->stamp == 0) return;
    memcpy(owner->quotas, one->value, sizeof owner->quotas);
    for (const struct wire_rule *name = (const void *)(one->value + WIRE_QUOTA_BYTES_ALL);
         (const uint8_t *)name < one->value + one->value_length; name = wire_next_rule(name)) {
        uint32_t role = principal_find(m, true, name + 1, name->length);
        if (role != 0) owner->roles[owner->role_count++] = (uint16_t)role;
    }
}

void principal_link_roles(struct machine *m) {
    for (uint32_t slot = 1; slot <= m->pools[TABLE_PRINCIPAL].high; slot++)
        if (pool_is_live(&m->pools[TABLE_PRINCIPAL], slot)) derive_owner(m, slot);
}

uint32_t principal_hash(const struct machine *m, uint32_t slot) {
    const struct principal *one = principal_at(m, slot);
    return hash_of(is_role(one), one->name, one->name_length);
}

static void principal_index(struct machine *m, uint32_t slot) {
    index_add(&m->principals, principal_hash(m, slot), slot);
    *owner_of(m, slot) = (struct owner){.slot = (uint16_t)slot};
}

uint32_t principal_role_level(const uint8_t *rules, uint32_t length) {
    for (const struct wire_rule *rule = (const void *)rules; (const uint8_t *)rule < rules + length;
         rule = wire_next_rule(rule))
        if (rule->permissions & WIRE_MAY_BACKUP) return FEATURE_BACKUP_PERMISSION;
    return FEATURE_ACCESS;
}

bool principal_restore(struct machine *m, uint32_t slot) {
    const struct principal *one = principal_at(m, slot);
    uint32_t number = wire_stamp_owner(one->stamp);
    bool sound =
        one->kind == WIRE_ACCESS_REMOVE_IDENTITY
            ? one->name_length > 0 && one->name_length <= WIRE_IDENTITY_MAX &&
                  one->value_length == 0
            : one->kind <= WIRE_ACCESS_IDENTITY && one->value_length <= WIRE_VALUE_MAX &&
                  wire_principal_fits(one->kind, one->name_length, one->value, one->value_length);
    if (!sound || !machine_has(m, FEATURE_ACCESS) || number < WIRE_OWNER_FIRST ||
        number >= WIRE_OWNER_FIRST + m->pools[TABLE_PRINCIPAL].limit ||
        m->owners[number].slot != 0 ||
        principal_find(m, is_role(one), one->name, one->name_length) != 0)
        return false;
    if (is_role(one) && principal_role_level(one->value, one->value_length) > m->cluster.level)
        return false;
    principal_index(m, slot);
    return true;
}

// ---------------------------------------------------------------- changes

static void principal_destroy(struct machine *m, uint32_t slot) {
    const struct principal *one = principal_at(m, slot);
    index_remove(&m->principals, hash_of(is_role(one), one->name, one->name_length), slot);
    *owner_of(m, slot) = (struct owner){0};
    pool_free(&m->pools[TABLE_PRINCIPAL], slot);
}

// Its sessions are of no use to anybody.
static bool can_be_forgotten(const struct machine *m, const struct owner *owner) {
    return principal_at(m, owner->slot)->kind == WIRE_ACCESS_REMOVE_IDENTITY &&
           owner->used[WIRE_QUOTA_LEASES] == 0 && owner->used[WIRE_QUOTA_CLAIMS] == 0 &&
           owner->used[WIRE_QUOTA_KEYS] == 0;
}

// The lowest free number, or else that of a removed identity. 0: there is none.
static uint32_t choose_number(const struct machine *m) {
    uint32_t end = WIRE_OWNER_FIRST + m->pools[TABLE_PRINCIPAL].limit, removed = 0;
    for (uint32_t number = WIRE_OWNER_FIRST; number < end; number++) {
        if (m->owners[number].slot == 0) return number;
        if (removed == 0 && can_be_forgotten(m, &m->owners[number])) removed = number;
    }
    return removed;
}

// Requests with the old stamp may still be on their way into the log.
static uint32_t new_stamp(const struct machine *m, uint32_t number) {
    return (uint32_t)m->number << WIRE_OWNER_BITS | number;
}

// An identity begins as a removed one. Returns the slot.
static uint32_t principal_create(struct machine *m, bool role, const struct wire_request *request,
                                 uint32_t number) {
    if (m->owners[number].slot != 0) principal_destroy(m, m->owners[number].slot);
    uint32_t slot = pool_take(&m->pools[TABLE_PRINCIPAL]);
    struct principal *one = pool_at(&m->pools[TABLE_PRINCIPAL], slot);
    *one = (struct principal){.stamp = new_stamp(m, number),
                              .kind = role ? WIRE_ACCESS_ROLE : WIRE_ACCESS_REMOVE_IDENTITY,
                              .name_length = request->name_length};
    memcpy(one->name, wire_request_name(request), request->name_length);
    principal_index(m, slot);
    return slot;
}

static void principal_edit(struct machine *m, uint32_t slot, const struct wire_request *request) {
    struct principal *one = pool_edit(&m->pools[TABLE_PRINCIPAL], slot);
    if (request->mode == WIRE_ACCESS_REVOKE) { // below the level of FEATURE_FINAL_REVOCATION
        one->before_s = request->before_s;
        one->stamp = new_stamp(m, wire_stamp_owner(one->stamp));
    } else {
        one->kind = request->mode;
        one->value_length = request->value_length;
        memset(one->value, 0, sizeof one->value);
        memcpy(one->value, wire_request_value(request), request->value_length);
    }
    derive_owner(m, slot);
}

// Otherwise its members would get the rules of the next role with this name.
static void take_role_from_members(struct machine *m, const void *role, uint32_t length) {
    struct pool *pool = &m->pools[TABLE_PRINCIPAL];
    for (uint32_t slot = 1; slot <= pool->high; slot++) {
        const struct principal *one = principal_at(m, slot);
        if (!pool_is_live(pool, slot) || one->kind != WIRE_ACCESS_IDENTITY) continue;
        for (uint32_t at = WIRE_QUOTA_BYTES_ALL; at < one->value_length;) {
            const struct wire_rule *name = (const void *)(one->value + at);
            uint32_t bytes = (uint32_t)sizeof *name + name->length;
            if (name->length != length || memcmp(name + 1, role, length) != 0) {
                at += bytes;
                continue;
            }
            struct principal *member = pool_edit(pool, slot);
            member->value_length = (uint16_t)(member->value_length - bytes);
            memmove(member->value + at, member->value + at + bytes, member->value_length - at);
            memset(member->value + member->value_length, 0, bytes);
        }
    }
}

void principal_renew_stamp(struct machine *m, const char *name, uint32_t length) {
    uint32_t slot = principal_find(m, false, name, length);
    m->revocations_seen++;
    if (slot == 0) return;
    struct principal *one = pool_edit(&m->pools[TABLE_PRINCIPAL], slot);
    one->stamp = new_stamp(m, wire_stamp_owner(one->stamp));
    derive_owner(m, slot);
}

bool principal_change(struct machine *m, const struct wire_request *request,
                      struct machine_reply *reply, end_sessions_fn *end_sessions) {
    bool role = request->mode == WIRE_ACCESS_ROLE || request->mode == WIRE_ACCESS_REMOVE_ROLE;
    bool removes =
        request->mode == WIRE_ACCESS_REMOVE_ROLE || request->mode == WIRE_ACCESS_REMOVE_IDENTITY;
    uint32_t had = principal_find(m, role, wire_request_name(request), request->name_length);
    uint32_t number = had == 0 && !removes ? choose_number(m) : 0;
    if (number != 0 && m->owners[number].slot != 0 && !end_sessions(m, number)) return false;
    uint32_t slot = number != 0 ? principal_create(m, role, request, number) : had;
    m->revocations_seen += request->mode == WIRE_ACCESS_REVOKE;
    if (removes && (slot == 0 || principal_at(m, slot)->kind == WIRE_ACCESS_REMOVE_IDENTITY)) {
        reply->status = WIRE_NOT_FOUND;
    } else if (slot == 0) {
        reply->status = WIRE_FULL;
        reply->detail = WIRE_TABLE_PRINCIPAL;
    } else if (role && removes) {
        principal_destroy(m, slot);
        if (machine_has(m, FEATURE_ROLE_REMOVAL))
            take_role_from_members(m, wire_request_name(request), request->name_length);
    } else {
        principal_edit(m, slot, request);
    }
    if (role && reply->status == WIRE_OK && (removes || had == 0)) principal_link_roles(m);
    return true;
}

// ---------------------------------------------------------------- reading

static bool comes_before(const void *a, uint32_t a_length, const void *b, uint32_t b_length) {
    int order = memcmp(a, b, a_length < b_length ? a_length : b_length);
    return order != 0 ? order < 0 : a_length < b_length;
}

uint32_t principal_list(const struct machine *m, uint64_t time_ns,
                        const struct wire_request *request, struct machine_reply *reply,
                        void *out) {
    const struct principal *next = NULL;
    for (uint32_t slot = 1; slot <= m->pools[TABLE_PRINCIPAL].high; slot++) {
        const struct principal *one = principal_at(m, slot);
        if (pool_is_live(&m->pools[TABLE_PRINCIPAL], slot) && one->kind == request->mode &&
            comes_before(wire_request_name(request), request->name_length, one->name,
                         one->name_length) &&
            (next == NULL ||
             comes_before(one->name, one->name_length, next->name, next->name_length)))
            next = one;
    }
    if (next == NULL) {
        reply->status = WIRE_NOT_FOUND;
        return 0;
    }
    uint64_t before_s =
        is_role(next) ? 0 : machine_find_identity(m, next->name, next->name_length).before_s;
    struct wire_principal told = {before_s, .name_length = next->name_length,
                                  .value_length = next->value_length};
    memcpy(told.used, m->owners[wire_stamp_owner(next->stamp)].used, sizeof told.used);
    memcpy(out, &told, sizeof told);
    uint8_t *name = (uint8_t *)out + sizeof told;
    memcpy(name, next->name, next->name_length);
    memcpy(name + next->name_length, next->value, next->value_length);
    return (uint32_t)sizeof told + next->name_length + next->value_length;
}

struct machine_identity machine_find_identity(const struct machine *m, const char *name,
                                              uint32_t length) {
    uint32_t slot = principal_find(m, false, name, length);
    uint64_t before_s = m->pools[TABLE_REVOCATION].used > 0 ? revocation_limit(m, name, length) : 0;
    if (slot == 0) return (struct machine_identity){0, before_s};
    return (struct machine_identity){owner_of(m, slot)->stamp,
                                     max_u64(before_s, principal_at(m, slot)->before_s)};
}

uint32_t principal_number(const struct machine *m, const char *name, uint32_t length) {
    uint32_t slot = principal_find(m, false, name, length);
    return slot != 0 ? wire_stamp_owner(principal_at(m, slot)->stamp) : 0;
}

bool machine_stamp_is_outdated(const struct machine *m, uint32_t stamp) {
    return access_check_stamp(m, stamp) != 0 && owner_of_stamp(m, stamp)->stamp != 0;
}

uint32_t machine_identity_name(const struct machine *m, uint32_t stamp,
                               char name[WIRE_IDENTITY_MAX]) {
    uint32_t slot = owner_of_stamp(m, stamp)->slot;
    if (slot == 0) return 0;
    memcpy(name, principal_at(m, slot)->name, principal_at(m, slot)->name_length);
    return principal_at(m, slot)->name_length;
}

uint64_t machine_quota(const struct machine *m, uint32_t stamp, enum wire_quota quota) {
    return owner_of_stamp(m, stamp)->quotas[quota];
}
