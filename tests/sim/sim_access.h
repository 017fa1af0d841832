// Roles, quotas and revocations in random runs. Three files share this header: the operator who
// changes them (sim_access.c), clients that send forbidden requests (sim_guests.c), and the checks
// (sim_access_rules.c).
#ifndef CONCLAVE_SIM_ACCESS_H
#define CONCLAVE_SIM_ACCESS_H

#include "sim_client.h"

// The ordinary clients share the first three identities, whose roles and quotas allow all that they do.
enum { ACCESS_STAFF = 3, ACCESS_GUEST = ACCESS_STAFF, ACCESS_IDENTITIES };
enum { ROLE_STAFF, ROLE_GUEST, ACCESS_ROLES };
// Each role and identity switches between some variants. After a restore, nobody knows which one it has.
enum { VARIANT_ABSENT, VARIANT_FIRST, VARIANTS = 4, VARIANT_UNKNOWN = VARIANTS };
// Parties have their numbers in the history.
enum { PARTY_GUEST = SIM_CLIENTS_MAX + 1, PARTY_FORMER, PARTY_OPERATOR, PARTIES };
static_assert(PARTIES <= RECORDER_CLIENTS, "each is recorded");

#define ACCESS_RULES 11u
#define ACCESS_OWN   "own/guest/" // the guest's names
#define ACCESS_NAMES 6u           // it uses this many keys there, and as many locks

struct access_rule {
    uint8_t permissions; // 0 ends the list
    const char *prefix;
};
extern const struct access_rule access_rules[ACCESS_ROLES][VARIANTS][ACCESS_RULES];
extern const uint64_t access_quotas[ACCESS_ROLES][VARIANTS]
                                   [WIRE_QUOTAS]; // of identities with the role
extern const char *const access_identities[ACCESS_IDENTITIES];
static inline uint32_t access_role_of(uint32_t identity) {
    return identity == ACCESS_GUEST ? ROLE_GUEST : ROLE_STAFF;
}

#define ACCESS_FINGERPRINTS 8u
struct access_revoked { // of an identity's credentials
    uint64_t before_s;
    uint64_t fingerprints[ACCESS_FINGERPRINTS]; // the rest is 0
};
// Its place in the list, or the first free one. ACCESS_FINGERPRINTS: the list is full.
static inline uint32_t access_place_of(const struct access_revoked *revoked, uint64_t fingerprint) {
    uint32_t i = 0;
    while (i < ACCESS_FINGERPRINTS && revoked->fingerprints[i] != 0 &&
           revoked->fingerprints[i] != fingerprint)
        i++;
    return i;
}
static inline bool access_lists(const struct access_revoked *revoked, uint64_t fingerprint) {
    uint32_t i = access_place_of(revoked, fingerprint);
    return i < ACCESS_FINGERPRINTS && revoked->fingerprints[i] != 0;
}
static inline bool access_covers(const struct access_revoked *revoked,
                                 const struct sim_credentials *credentials) {
    return credentials->identity.issued_s < revoked->before_s ||
           access_lists(revoked, credentials->fingerprint);
}

struct access_policy {
    uint8_t roles[ACCESS_ROLES], identities[ACCESS_IDENTITIES]; // their variants
    struct access_revoked revoked[ACCESS_IDENTITIES];           // at least these
    bool lost_role[ACCESS_IDENTITIES]; // with its removal, until the identity is set again
};

struct access_party {
    struct sim *sim;
    uint64_t endpoint; // 0: there is no such party
    uint32_t identity;
    struct sim_credentials credentials;
    uint64_t rotated_ns;
    // Guests and the operator:
    struct engine *engine;
    uint64_t next_ns, lease, watch, writes;
    bool waits, watches;
};

struct sim_access {
    struct sim *sim;
    struct access_policy desired; // the operator sends changes until the cluster has it
    struct access_party parties[PARTIES];
    uint64_t today_s; // date of the newest credentials
    struct access_ledger *ledger;
};

// sim_access.c
// The command that gives a role or an identity this variant. `value` is room for its value.
struct engine_call access_set_role(uint32_t role, uint8_t variant, uint8_t value[WIRE_VALUE_MAX]);
struct engine_call access_set_identity(uint32_t identity, uint8_t variant,
                                       uint8_t value[WIRE_VALUE_MAX]);

// sim_guests.c
void guest_act(struct access_party *guest);

// sim_access_rules.c
struct access_ledger *ledger_create(struct sim_access *access);
void ledger_destroy(struct access_ledger *ledger);
void ledger_step(struct access_ledger *ledger);
const struct access_policy *
ledger_policy(const struct access_ledger *ledger); // the newest applied one

#endif
