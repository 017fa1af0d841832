// For operators: roles, identities, quotas and revocations. docs/operating/roles.md and revoking.md explain them.
//
// Each group of a cluster has its own copy of them, so make each change in all groups. These calls
// block, and need the permission `admin`.
#ifndef CONCLAVE_ACCESS_H
#define CONCLAVE_ACCESS_H

#include <conclave.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_IDENTITY_MAX 128 // bytes of an identity's name
#define CONCLAVE_ROLE_MAX     56  // of a role's name
#define CONCLAVE_ROLES_MAX    16  // of an identity
// The rules of a role. Their prefixes may have 1,024 bytes together, less 2 for each.
#define CONCLAVE_RULES_MAX 32

enum conclave_permission {
    CONCLAVE_MAY_READ = 1,
    CONCLAVE_MAY_WRITE = 2,
    CONCLAVE_MAY_LOCK = 4,
    CONCLAVE_MAY_FORCE = 8,
    CONCLAVE_MAY_MONITOR = 16, // these three only with the prefix ""
    CONCLAVE_MAY_ADMIN = 32,
    CONCLAVE_MAY_BACKUP = 64, // `admin` includes it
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
    char roles[CONCLAVE_ROLES_MAX][CONCLAVE_ROLE_MAX + 1]; // the roles need not exist
    uint64_t quotas[CONCLAVE_QUOTAS];                      // 0: none
    // Only conclave_identity_next() sets these.
    uint64_t used[CONCLAVE_QUOTAS]; // 0 for watches and requests, which each node counts for itself
    uint64_t revoked_before_s;
};

// Create the role or identity, or replace all of it. Also CONCLAVE_BAD_REQUEST if it exceeds a
// limit, and _FULL.
enum conclave_status conclave_role_set(conclave_t *handle, const struct conclave_role *role);
enum conclave_status conclave_identity_set(conclave_t *handle,
                                           const struct conclave_identity *identity);
// Also CONCLAVE_NOT_FOUND. The keys of a removed identity stay, and its leases expire.
enum conclave_status conclave_role_remove(conclave_t *handle, const char *name);
enum conclave_status conclave_identity_remove(conclave_t *handle, const char *name);
// Refuses all credentials with this name that are valid from before this time, in seconds since 1970.
// The limit only rises, so a time in the future shuts the name out until then.
enum conclave_status conclave_identity_revoke(conclave_t *handle, const char *name,
                                              uint64_t before_s);

// Overwrite the struct with the role or identity that has the next name. Begin with "".
// CONCLAVE_NOT_FOUND: no more.
enum conclave_status conclave_role_next(conclave_t *handle, struct conclave_role *role);
enum conclave_status conclave_identity_next(conclave_t *handle, struct conclave_identity *identity);

// ---------------------------------------------------------------- revocations
// The revocations can't be undone, and need no identity. Also CONCLAVE_FULL. Times are seconds
// since 1970.

// Refuses all credentials with this name that the cluster accepts now, by the leader's clock. New ones must be
// valid from *before_s or later, which is usually one or two seconds ahead. before_s may be NULL.
enum conclave_status conclave_revoke_all(conclave_t *handle, const char *name, uint64_t *before_s);
// Refuses only the credentials with this name and this key.
enum conclave_status conclave_revoke_fingerprint(conclave_t *handle, const char *name,
                                                 uint64_t fingerprint);
// Ends the leases of an identity one by one, also of a removed one. `ended` may be NULL, and is also set after a
// failure.
enum conclave_status conclave_revoke_leases(conclave_t *handle, const char *name, uint64_t *ended);

struct conclave_revocation {
    char name[CONCLAVE_IDENTITY_MAX + 1]; // "": all names
    uint64_t before_s, fingerprint;       // one of them is 0
    uint64_t position;                    // in the list
};
// Overwrites the struct with the next revocation, in no order. Begin with position 0.
// CONCLAVE_NOT_FOUND: no more.
enum conclave_status conclave_revocation_next(conclave_t *handle,
                                              struct conclave_revocation *revocation);

struct conclave_standing { // whether a name is known, and which of its credentials are revoked
    bool is_identity;
    // In the leader's [security] administrators.
    bool is_administrator;
    uint64_t now_s;            // by the leader's clock if it tells that, else by this machine's
    uint64_t revoked_before_s; // the name's credentials with an earlier date are revoked
};
enum conclave_status conclave_standing_get(conclave_t *handle, const char *name,
                                           struct conclave_standing *standing);

struct conclave_credentials {
    char name[CONCLAVE_IDENTITY_MAX + 1];
    bool is_pre_shared; // else it is a certificate
    uint64_t valid_from_s, valid_until_s;
    uint64_t fingerprint; // of the key. The command line shows it as 16 hexadecimal digits
};
// Describes a file with credentials, or else its first certificate. Needs no cluster. CONCLAVE_BAD_REQUEST:
// `error` has a sentence.
enum conclave_status conclave_credentials_read(const char *path,
                                               struct conclave_credentials *credentials,
                                               char error[CONCLAVE_ERROR_BYTES]);

#ifdef __cplusplus
}
#endif

#endif
