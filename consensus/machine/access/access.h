// Who may do what: roles and identities (principal.c), revocations (revocation.c), the permissions of
// requests (access.c), and quotas.
// A request's *stamp* identifies its sender, and is no time. The node that has authenticated the
// sender writes it into head.flags; 0: an unsealed request. Its low bits are the *owner* number,
// which objects remember. A *principal* is a role or an identity.
//
// This module changes the tables of principals and revocations, their indexes, m->owners and
// m->foreign. It reads leases. Other modules report what an identity uses with owner_charge(), and
// sessions/ sets its busy_until_ns.
#ifndef CONCLAVE_MACHINE_ACCESS_H
#define CONCLAVE_MACHINE_ACCESS_H

#include "machine/state/state.h"

// principal.c
// Calls `end_sessions` for a removed identity before it gives its number to another principal.
// Both are false if the slice has ended, and the next one calls them again.
typedef bool end_sessions_fn(struct machine *m, uint32_t owner);
bool principal_change(struct machine *m, const struct wire_request *request,
                      struct machine_reply *reply, end_sessions_fn *end_sessions);
query_fn principal_list;
// The owner number of an identity, even of a removed one. 0: there is none.
uint32_t principal_number(const struct machine *m, const char *name, uint32_t length);
void principal_renew_stamp(struct machine *m, const char *name, uint32_t length); // voids the old
uint32_t principal_hash(const struct machine *m, uint32_t slot);                  // in the index
bool principal_restore(struct machine *m, uint32_t slot); // checks and indexes it; false: not valid
void principal_link_roles(struct machine *m); // of all identities, after roles have come or gone
static inline const struct owner *owner_of_stamp(const struct machine *m, uint32_t stamp) {
    uint32_t number = wire_stamp_owner(stamp);
    return &m->owners[number < WIRE_OWNER_FIRST + m->pools[TABLE_PRINCIPAL].limit ? number : 0];
}
static inline void owner_charge(struct machine *m, uint64_t owner, enum wire_quota quota,
                                int64_t amount) {
    if (owner != 0) m->owners[owner].used[quota] += (uint64_t)amount;
}
static inline void owner_charge_key(struct machine *m, const struct key *key, int64_t sign) {
    if (key->owner == 0) return;
    if (key->label.space == WIRE_SPACE_INTERNAL && key->form & WIRE_FORM_EXPIRES &&
        key->value_length == 0)
        m->owners[key->owner].empty_expiring_keys += (uint32_t)sign;
    owner_charge(m, key->owner, WIRE_QUOTA_KEYS, sign);
    owner_charge(m, key->owner, WIRE_QUOTA_BYTES, sign * key_bytes(key));
}
// Do quotas count all room that an identity takes? Faster than machine_has(), for grants.
static inline bool quotas_are_whole(const struct machine *m) {
    return m->cluster.level >= FEATURE_WHOLE_QUOTAS;
}
// For the note of a lease and the value of a candidate.
static inline void owner_charge_text(struct machine *m, uint32_t owner, int64_t bytes) {
    if (quotas_are_whole(m)) owner_charge(m, owner, WIRE_QUOTA_BYTES, bytes);
}
// What an owner uses for private uploads, and for all else. Only the latter counts for the quota.
static inline uint64_t owner_private_use(const struct owner *own, enum wire_quota quota) {
    if (quota == WIRE_QUOTA_KEYS) return own->private_keys;
    return quota == WIRE_QUOTA_BYTES ? own->private_bytes : 0;
}
static inline uint64_t owner_shared_use(const struct owner *own, enum wire_quota quota) {
    return own->used[quota] - owner_private_use(own, quota);
}
// Would this much more exceed the quota?
static inline bool owner_exceeds(const struct machine *m, uint32_t owner, enum wire_quota quota,
                                 int64_t more) {
    const struct owner *own = &m->owners[owner];
    return owner != 0 && own->quotas[quota] != 0 && more > 0 &&
           owner_shared_use(own, quota) + (uint64_t)more > own->quotas[quota];
}
static inline bool owner_exceeds_with_text(const struct machine *m, uint32_t owner, int64_t more) {
    return owner_exceeds(m, owner, WIRE_QUOTA_BYTES, more) && quotas_are_whole(m);
}

// revocation.c
command_fn revocation_add;
command_fn revocation_note_early; // records credentials that are used before their date
void revocation_adopt_limits(struct machine *m); // from the principals, when the feature begins
void revocation_cover_all_names(struct machine *m, uint64_t now_s);
// Credentials of this name with an earlier date, in seconds since 1970, are revoked.
uint64_t revocation_limit(const struct machine *m, const char *name, uint32_t length);
uint32_t revocation_hash(const struct machine *m, uint32_t slot); // in the index
bool revocation_restore(struct machine *m, uint32_t slot);        // like principal_restore()

// read_access.c
query_fn access_read;

struct prefix {
    const uint8_t *bytes;
    uint32_t length;
};

// shared.c. *Shared* keys are gateways' internal keys that every identity may read. The *scope* in
// such a key's name is a prefix of ordinary keys, whose readers may change the key.
bool shared_is_hidden(const struct wire_step *step); // the step's name ends with WIRE_INTERNAL_OWN
// For a step with an internal key. False: the key has no scope, or a malformed one.
bool shared_find_scope(const struct wire_step *step, struct prefix *scope);
// True: the step puts a shared key with a scope that the stamp may not read. No other permission
// makes up for that, because gateways give all keys of a scope to whoever can put such a key.
bool shared_needs_read(const struct machine *m, uint32_t stamp, const struct wire_step *step);
// For a step that changes a shared or hidden key. The arguments are those of access_check_step().
bool shared_may_change(const struct machine *m, uint32_t stamp, const struct wire_step *step,
                       const struct key *key);
// Would so many more keys or leases be too many for the entry's identity, because it may only read?
bool shared_exceeds(const struct machine *m, uint32_t stamp, enum wire_quota quota, uint32_t more);

// grantor.c. A lease's *grantor* is the identity that has requested it through a gateway.
// Is this internal key the record of a lease, whose grantor the stamp's roles may not know?
bool grantor_is_private(const struct machine *m, uint32_t stamp, struct prefix name);

// access.c
// The feature level that a role with these checked rules needs.
uint32_t principal_role_level(const uint8_t *rules, uint32_t length);

query_fn access_read_rights;
// 0 if a valid stamp may take this step of a commit, else the detail of WIRE_DENIED.
// `key` is the one that the step would replace or delete, or NULL. It changes only m->work.
uint16_t access_check_step(struct machine *m, uint32_t stamp, const struct wire_step *step,
                           const struct key *key);

// 0, or the detail of WIRE_DENIED, for a valid stamp that is not an administrator's.
uint16_t access_check_names(const struct machine *m, const struct wire_request *request);

// 0 if the stamp is still valid, else WIRE_DENIED_IDENTITY.
static inline uint16_t access_check_stamp(const struct machine *m, uint32_t stamp) {
    bool valid = stamp == 0 || wire_stamp_owner(stamp) == WIRE_OWNER_ADMINISTRATOR ||
                 owner_of_stamp(m, stamp)->stamp == stamp;
    return valid ? 0 : WIRE_DENIED_IDENTITY;
}
// Objects from unsealed requests belong to all identities, and such requests may use all objects.
static inline bool access_is_foreign(uint32_t caller, uint64_t owner) {
    return caller != owner && caller != 0 && owner != 0;
}
// Notes the entry's use of a lease. The reply names another identity's lease, for the audit log.
static inline void access_note_use(struct machine *m, const struct lease *lease) {
    if (lease->owner != 0 && lease->owner != m->owner) m->foreign = lease->id;
}
// How a command finds a lease that it names. Otherwise like lease_check().
static inline enum wire_status_code access_use_lease(struct machine *m, uint64_t id,
                                                     uint32_t *slot) {
    enum wire_status_code status = lease_check(m, id, m->head.time_ns, slot);
    if (status == WIRE_OK) access_note_use(m, lease_at(m, *slot));
    return status;
}
bool access_may_use(const struct machine *m, uint32_t stamp, uint32_t owner);  // the owner's lease
bool access_may_name(const struct machine *m, uint32_t stamp, uint32_t owner); // learn who that is
// For a stamp with limited rights: does it have one of the permissions, for any prefix?
bool access_has_any(const struct machine *m, uint32_t stamp, uint32_t permissions);
static inline void access_deny(struct machine_reply *reply, uint16_t detail) {
    reply->status = WIRE_DENIED;
    reply->detail = detail;
}
// The parts of a prefix that a stamp may read: sorted, and none within another. Returns their number.
#define ACCESS_PREFIXES_MAX (WIRE_ROLES_MAX * WIRE_RULES_MAX + 1) // with the shared internal keys
uint32_t access_readable(const struct machine *m, uint32_t stamp, uint8_t space,
                         struct prefix prefix, struct prefix parts[ACCESS_PREFIXES_MAX]);
// The identity that owns the lease. Returns the length; 0: there is none, or the stamp may not know it.
uint32_t access_name_owner(const struct machine *m, uint32_t stamp, uint64_t lease,
                           char name[WIRE_IDENTITY_MAX]);

#endif
