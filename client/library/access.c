// Roles and identities. See conclave/access.h.
#include <conclave/access.h>

#include "blocking.h"
#include "feed.h"
#include "operations.h"

static_assert(CONCLAVE_IDENTITY_MAX == WIRE_IDENTITY_MAX && CONCLAVE_ROLE_MAX == WIRE_ROLE_MAX &&
                  CONCLAVE_ROLES_MAX == WIRE_ROLES_MAX && CONCLAVE_RULES_MAX == WIRE_RULES_MAX &&
                  (int)CONCLAVE_MAY_ADMIN == (int)WIRE_MAY_ADMIN &&
                  (int)CONCLAVE_MAY_BACKUP == (int)WIRE_MAY_BACKUP &&
                  (int)CONCLAVE_QUOTAS == (int)WIRE_QUOTAS,
              "the same numbers");

const char *conclave_permission_name(enum conclave_permission permission) {
    return wire_permission_name(permission);
}

const char *conclave_quota_name(enum conclave_quota quota) {
    static const char *const names[WIRE_QUOTAS] = WIRE_QUOTA_NAMES;
    return (unsigned)quota < WIRE_QUOTAS ? names[quota] : "unknown";
}

// ---------------------------------------------------------------- changes

struct principal_value {
    uint32_t length;
    uint8_t bytes[WIRE_VALUE_MAX];
};

static bool add_rule(struct principal_value *value, uint32_t permissions, const char *text,
                     size_t most) {
    size_t length = strnlen(text, most + 1);
    struct wire_rule rule = {(uint8_t)permissions, (uint8_t)length};
    if (length > most || permissions > WIRE_MAY_ALL ||
        value->length + sizeof rule + length > sizeof value->bytes)
        return false;
    memcpy(value->bytes + value->length, &rule, sizeof rule);
    memcpy(value->bytes + value->length + sizeof rule, text, length);
    value->length += (uint32_t)(sizeof rule + length);
    return true;
}

static enum conclave_status change(conclave_t *handle, enum wire_access mode, const char *name,
                                   const struct principal_value *value) {
    size_t most = mode == WIRE_ACCESS_ROLE || mode == WIRE_ACCESS_REMOVE_ROLE
                      ? CONCLAVE_ROLE_MAX
                      : CONCLAVE_IDENTITY_MAX;
    size_t length = name ? strnlen(name, most + 1) : 0;
    if (length == 0 || length > most) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    struct engine_call call = {.op = WIRE_OP_ACCESS_CHANGE,
                               .mode = (uint8_t)mode,
                               .name = name,
                               .name_length = (uint8_t)length,
                               .value = value ? value->bytes : NULL,
                               .value_length = value ? (uint16_t)value->length : 0};
    return (enum conclave_status)blocking_request(handle, &call, NULL, 0).status;
}

enum conclave_status conclave_role_set(conclave_t *handle, const struct conclave_role *role) {
    struct principal_value value = {0};
    bool fits = role->count <= CONCLAVE_RULES_MAX;
    for (uint32_t i = 0; fits && i < role->count; i++)
        fits =
            add_rule(&value, role->rules[i].permissions, role->rules[i].prefix, CONCLAVE_NAME_MAX);
    return fits ? change(handle, WIRE_ACCESS_ROLE, role->name, &value)
                : blocking_refuse(CONCLAVE_BAD_REQUEST);
}

enum conclave_status conclave_identity_set(conclave_t *handle,
                                           const struct conclave_identity *identity) {
    struct principal_value value = {.length = sizeof identity->quotas};
    bool fits = identity->count <= CONCLAVE_ROLES_MAX;
    memcpy(value.bytes, identity->quotas, sizeof identity->quotas);
    for (uint32_t i = 0; fits && i < identity->count; i++)
        fits = add_rule(&value, 0, identity->roles[i], CONCLAVE_ROLE_MAX);
    return fits ? change(handle, WIRE_ACCESS_IDENTITY, identity->name, &value)
                : blocking_refuse(CONCLAVE_BAD_REQUEST);
}

// From FEATURE_ROLE_REMOVAL on, the cluster does this in the entry that removes the role.
static enum conclave_status take_from_members(conclave_t *handle, const char *role) {
    struct conclave_identity one = {0};
    enum conclave_status status;
    while ((status = conclave_identity_next(handle, &one)) == CONCLAVE_OK) {
        uint32_t had = one.count;
        one.count = 0;
        for (uint32_t i = 0; i < had; i++)
            if (strcmp(one.roles[i], role) != 0)
                memmove(one.roles[one.count++], one.roles[i], sizeof *one.roles);
        if (one.count < had && (status = conclave_identity_set(handle, &one)) != CONCLAVE_OK)
            return status;
    }
    return status == CONCLAVE_NOT_FOUND ? CONCLAVE_OK : status;
}

enum conclave_status conclave_role_remove(conclave_t *handle, const char *name) {
    const struct engine_call ask_level = {.op = WIRE_OP_BARRIER};
    struct wire_barrier told = {0};
    if (!name || !name[0]) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    enum conclave_status status =
        (enum conclave_status)blocking_request(handle, &ask_level, &told, sizeof told).status;
    if (status == CONCLAVE_OK && told.level < FEATURE_ROLE_REMOVAL)
        status = take_from_members(handle, name);
    return status == CONCLAVE_OK ? change(handle, WIRE_ACCESS_REMOVE_ROLE, name, NULL) : status;
}

// The revocation comes first, so that a call that has failed can be repeated. An administrator has
// its rights from the nodes' settings, and keeps them.
enum conclave_status conclave_identity_remove(conclave_t *handle, const char *name) {
    struct conclave_standing standing;
    enum conclave_status status = conclave_standing_get(handle, name, &standing);
    if (status == CONCLAVE_OK && standing.is_identity && !standing.is_administrator)
        status = conclave_revoke_all(handle, name, NULL);
    return status == CONCLAVE_OK ? change(handle, WIRE_ACCESS_REMOVE_IDENTITY, name, NULL) : status;
}

// ---------------------------------------------------------------- lists

struct listed_principal {
    struct wire_principal head;
    uint8_t text[WIRE_IDENTITY_MAX + WIRE_VALUE_MAX];
};

static void copy_name(char *to, const void *from, size_t length) {
    memcpy(to, from, length);
    to[length] = 0;
}

// Replaces the name by the next one, after the answer has passed its check.
static enum conclave_status fetch_next(conclave_t *handle, enum wire_access kind, char *name,
                                       struct listed_principal *next) {
    struct engine_call call = {.op = WIRE_OP_ACCESS_LIST,
                               .mode = (uint8_t)kind,
                               .name = name,
                               .name_length = (uint8_t)strlen(name)};
    struct engine_result result = blocking_request(handle, &call, next, sizeof *next);
    if (result.status != WIRE_OK) return (enum conclave_status)result.status;
    if (result.value_length < sizeof next->head || result.value_length > sizeof *next ||
        result.value_length !=
            sizeof next->head + next->head.name_length + next->head.value_length ||
        !wire_principal_fits((uint8_t)kind, next->head.name_length,
                             next->text + next->head.name_length, next->head.value_length))
        return CONCLAVE_BAD_REQUEST;
    copy_name(name, next->text, next->head.name_length);
    return CONCLAVE_OK;
}

enum conclave_status conclave_role_next(conclave_t *handle, struct conclave_role *role) {
    struct listed_principal next;
    enum conclave_status status = fetch_next(handle, WIRE_ACCESS_ROLE, role->name, &next);
    if (status != CONCLAVE_OK) return status;
    const uint8_t *value = next.text + next.head.name_length;
    role->count = 0;
    for (const struct wire_rule *rule = (const void *)value;
         (const uint8_t *)rule < value + next.head.value_length; rule = wire_next_rule(rule)) {
        role->rules[role->count].permissions = rule->permissions;
        copy_name(role->rules[role->count++].prefix, rule + 1, rule->length);
    }
    return CONCLAVE_OK;
}

enum conclave_status conclave_identity_next(conclave_t *handle,
                                            struct conclave_identity *identity) {
    struct listed_principal next;
    enum conclave_status status = fetch_next(handle, WIRE_ACCESS_IDENTITY, identity->name, &next);
    if (status != CONCLAVE_OK) return status;
    const uint8_t *value = next.text + next.head.name_length;
    memcpy(identity->quotas, value, sizeof identity->quotas);
    memcpy(memset(identity->used, 0, sizeof identity->used), next.head.used, sizeof next.head.used);
    identity->revoked_before_s = next.head.before_s;
    identity->count = 0;
    for (const struct wire_rule *role = (const void *)(value + WIRE_QUOTA_BYTES_ALL);
         (const uint8_t *)role < value + next.head.value_length; role = wire_next_rule(role))
        copy_name(identity->roles[identity->count++], role + 1, role->length);
    return CONCLAVE_OK;
}
