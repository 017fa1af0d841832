// For operators: roles, identities and quotas. docs/operating/security.md explains them.
//
// Each group of a cluster has its own, so make each change in all groups. These calls block, and need the
// permission `admin`. A cluster below feature level 6 returns CONCLAVE_BAD_REQUEST.
#ifndef CONCLAVE_ACCESS_H
#define CONCLAVE_ACCESS_H

#include <conclave.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_IDENTITY_MAX 128 // bytes of an identity's name
#define CONCLAVE_ROLE_MAX     56  // of a role's name
#define CONCLAVE_ROLES_MAX    16  // of an identity
#define CONCLAVE_RULES_MAX                                                                         \
    32 // of a role. Their prefixes may have 1,024 bytes together, less 2 for each

enum conclave_permission {
    CONCLAVE_MAY_READ = 1,
    CONCLAVE_MAY_WRITE = 2,
    CONCLAVE_MAY_LOCK = 4,
    CONCLAVE_MAY_FORCE = 8,
    CONCLAVE_MAY_MONITOR = 16, // these two only with the prefix ""
    CONCLAVE_MAY_ADMIN = 32,
};
const char *conclave_permission_name(enum conclave_permission permission); // "read" ...

struct conclave_role {
    char name[CONCLAVE_ROLE_MAX + 1];
    uint32_t count;
    struct conclave_rule {
        uint32_t permissions;
        char prefix[CONCLAVE_NAME_MAX + 1];
    } rules[CONCLAVE_RULES_MAX];
};

enum conclave_quota {
    CONCLAVE_QUOTA_SESSIONS,
    CONCLAVE_QUOTA_LEASES,
    CONCLAVE_QUOTA_CLAIMS,
    CONCLAVE_QUOTA_KEYS,
    CONCLAVE_QUOTA_BYTES,
    CONCLAVE_QUOTA_WATCHES,
    CONCLAVE_QUOTA_REQUESTS,
    CONCLAVE_QUOTAS
};
const char *conclave_quota_name(enum conclave_quota quota); // "sessions" ...

struct conclave_identity {
    char name[CONCLAVE_IDENTITY_MAX + 1];
    uint32_t count;
    char roles[CONCLAVE_ROLES_MAX][CONCLAVE_ROLE_MAX + 1]; // they need not exist
    uint64_t quotas[CONCLAVE_QUOTAS];                      // 0: none
    // Only conclave_identity_next() sets these.
    uint64_t used[CONCLAVE_QUOTAS]; // 0 for watches and requests, which each node counts for itself
    uint64_t revoked_before_s;
};

// Create it, or replace all of it. Also CONCLAVE_BAD_REQUEST if it exceeds a limit, and _FULL.
enum conclave_status conclave_role_set(conclave_t *handle, const struct conclave_role *role);
enum conclave_status conclave_identity_set(conclave_t *handle,
                                           const struct conclave_identity *identity);
// Also CONCLAVE_NOT_FOUND. The keys of a removed identity stay, and its leases expire.
enum conclave_status conclave_role_remove(conclave_t *handle, const char *name);
enum conclave_status conclave_identity_remove(conclave_t *handle, const char *name);
// Refuses all credentials with this name that are valid from before this time, in seconds since 1970.
enum conclave_status conclave_identity_revoke(conclave_t *handle, const char *name,
                                              uint64_t before_s);

// Replace the struct by the one whose name follows its own. Begin with "". CONCLAVE_NOT_FOUND: no more.
enum conclave_status conclave_role_next(conclave_t *handle, struct conclave_role *role);
enum conclave_status conclave_identity_next(conclave_t *handle, struct conclave_identity *identity);

#ifdef __cplusplus
}
#endif

#endif
