// Checks requests by the table of operations. A field that an operation does not use must be 0, so
// that a later version can give it a meaning.
#include "operations.h"

#include "lists.h"
#include "local_backup.h"
#include "members.h"

// Short names for operations.def.
enum {
    SESSION = WIRE_FIELD_SESSION,
    NAME = WIRE_FIELD_NAME,
    VALUE = WIRE_FIELD_VALUE,
    COUNT = WIRE_FIELD_COUNT,
    LEASE = WIRE_FIELD_LEASE,
    FIRST_EVENT = WIRE_FIELD_LEASE,
    STREAM = WIRE_FIELD_LEASE,
    TOKEN = WIRE_FIELD_TOKEN,
    NONCE = WIRE_FIELD_TOKEN,
    DELAY = WIRE_FIELD_TOKEN,
    CLAIM = WIRE_FIELD_TOKEN,
    ACQUIRE_FLAGS = WIRE_FIELD_TOKEN,
    PRIORITY = WIRE_FIELD_TOKEN,
    VERSION = WIRE_FIELD_TOKEN,
    REVISION = WIRE_FIELD_TOKEN,
    PAGE = WIRE_FIELD_TOKEN,
    LOST_LEADER = WIRE_FIELD_TOKEN,
    STATE_HASH = WIRE_FIELD_TOKEN,
    UPLOAD = WIRE_FIELD_TOKEN,
    TOTAL = WIRE_FIELD_AMOUNT,
    TTL = WIRE_FIELD_AMOUNT,
    WAIT = WIRE_FIELD_AMOUNT,
    ADDEND = WIRE_FIELD_AMOUNT,
    LEAST = WIRE_FIELD_AMOUNT,
    SKIP = WIRE_FIELD_AMOUNT,
    OFFSET = WIRE_FIELD_AMOUNT,
    ROOM = WIRE_FIELD_AMOUNT,
    FIRST_TRACE = WIRE_FIELD_AMOUNT,
    APPLIED = WIRE_FIELD_AMOUNT,
    TIMEOUT = WIRE_FIELD_AMOUNT,
    LEVEL = WIRE_FIELD_AMOUNT,
    BEFORE = WIRE_FIELD_AMOUNT,
    ISSUED = WIRE_FIELD_AMOUNT,
    TAKEN = WIRE_FIELD_AMOUNT,
    NOW = WIRE_FIELD_LEASE,
    FINGERPRINT = WIRE_FIELD_TOKEN,
    FIRST_PART = WIRE_FIELD_LEASE,
    LIST_ID = WIRE_FIELD_TOKEN,
    MOST = WIRE_FIELD_AMOUNT,
    PROOF = WIRE_FIELD_AMOUNT,
    READ = WIRE_MAY_READ,
    WRITE = WIRE_MAY_WRITE,
    LOCK = WIRE_MAY_LOCK,
    FORCE = WIRE_MAY_FORCE,
    MONITOR = WIRE_MAY_MONITOR,
    ADMIN = WIRE_MAY_ADMIN,
    BACKUP = WIRE_MAY_BACKUP,
    PER_NAME = 0,
    NO_PERMISSION = 0,
};
#define IN_MODE      WIRE_IN_MODE
#define CLAIM_SPACES 2u // modes that are a space with claims: locks or elections
static_assert(WIRE_SPACE_LOCK < CLAIM_SPACES && WIRE_SPACE_ELECTION < CLAIM_SPACES,
              "the two spaces with claims come first");

// ---------------------------------------------------------------- what the table can't say

static bool note_fits(const struct wire_request *r, const uint8_t *value) {
    return r->value_length <= WIRE_NOTE_MAX;
}

static bool renewal_fits(const struct wire_request *r, const uint8_t *value) {
    return r->acquire_flags <= WIRE_ACQUIRE_LISTEN && note_fits(r, value);
}

static bool grant_fits(const struct wire_request *r, const uint8_t *value) {
    return r->ttl_ms >= WIRE_TTL_MS_MIN && r->ttl_ms <= WIRE_LONG_TTL_MS_MAX &&
           r->delay_ms <= WIRE_DELAY_MS_MAX && note_fits(r, value);
}

static bool taken_fits(const struct wire_request *r, const uint8_t *value) {
    return r->taken_s <= UINT32_MAX;
}

static bool wait_fits(const struct wire_request *r) {
    return r->wait_ms == WIRE_WAIT_FOREVER || r->wait_ms <= WIRE_WAIT_MS_MAX;
}

static bool acquire_fits(const struct wire_request *r, const uint8_t *value) {
    if (r->acquire_flags != 0 &&
        ((r->acquire_flags & ~(uint64_t)WIRE_ACQUIRE_KEEP) != WIRE_ACQUIRE_LISTEN || r->count != 0))
        return false;
    return (r->mode == WIRE_MODE_PERMIT) == (r->count != 0) && wait_fits(r);
}

static bool conversion_fits(const struct wire_request *r, const uint8_t *value) {
    return wait_fits(r);
}

static bool is_listed(const uint8_t *list, const uint8_t *end, const uint8_t *name,
                      uint32_t length) {
    struct wire_wanted one;
    for (; list + sizeof one < end; list += sizeof one + one.name_length) {
        memcpy(&one, list, sizeof one);
        if (one.name_length == length && memcmp(list + sizeof one, name, length) == 0) return true;
    }
    return false;
}

static bool all_fits(const struct wire_request *r, const uint8_t *value) {
    if (!wait_fits(r)) return false;
    const uint8_t *at = value, *end = value + r->value_length;
    for (uint32_t count = 0; at < end; count++) {
        struct wire_wanted one;
        if (count == WIRE_WANTED_MAX || (size_t)(end - at) < sizeof one) return false;
        memcpy(&one, at, sizeof one);
        const uint8_t *name = at + sizeof one;
        if (one.name_length == 0 || one.name_length > end - name || one.mode >= WIRE_MODES ||
            (one.mode == WIRE_MODE_PERMIT) != (one.count != 0) ||
            is_listed(value, at, name, one.name_length))
            return false;
        at = name + one.name_length;
    }
    return true;
}

static bool campaign_fits(const struct wire_request *r, const uint8_t *value) {
    return r->priority <= UINT32_MAX && wait_fits(r);
}

// A new key has no version that could be required.
static bool put_fits(const struct wire_request *r, const uint8_t *value) {
    if (r->mode == WIRE_PUT_SEQUENTIAL)
        return r->version == 0 && r->name_length <= WIRE_NAME_MAX - WIRE_SEQUENTIAL_DIGITS;
    return r->mode != WIRE_PUT_CREATE || r->version == 0;
}

static bool txn_fits(const struct wire_request *r, const uint8_t *value) {
    return wire_txn_fits(value, r->value_length);
}

static bool commit_fits(const struct wire_request *r, const uint8_t *value) {
    if (r->count > (r->upload != 0 ? WIRE_STEP_UPLOADS_MAX : 0)) return false;
    return wire_steps_fit(value, r->value_length);
}

static bool get_fits(const struct wire_request *r, const uint8_t *value) {
    return r->mode >= WIRE_SPACE_KEY;
}

static bool range_fits(const struct wire_request *r, const uint8_t *value) {
    return r->value_length <= WIRE_NAME_MAX;
}

static bool list_fits(const struct wire_request *r, const uint8_t *value) {
    if (!wire_listing_has_keys(r->mode))
        return (r->value_length | r->count | r->most) == 0 &&
               (r->mode != WIRE_LISTING_LEASES || r->name_length == 0);
    return range_fits(r, value) && r->count <= WIRE_LISTING_FLAGS &&
           (wire_listing_is_range(r->mode) || !(r->count & WIRE_LISTING_AFTER));
}

static bool watch_fits(const struct wire_request *r, const uint8_t *value) {
    bool prefix = (r->mode & WIRE_WATCH_PREFIX) != 0;
    return (r->mode & ~WIRE_WATCH_PREFIX) < WIRE_SPACES && (prefix || r->name_length > 0);
}

// FEED is a WATCH with up to `count` replies (feed.h).
static bool feed_fits(const struct wire_request *r, const uint8_t *value) {
    struct wire_feed_question question;
    if (r->value_length != sizeof question || r->count > WIRE_FEED_FRAMES_MAX) return false;
    memcpy(&question, value, sizeof question);
    bool keys = (r->mode & ~WIRE_WATCH_PREFIX) == WIRE_SPACE_KEY;
    uint32_t allowed = WIRE_FEED_PARTS | (keys ? WIRE_FEED_MIRROR : 0);
    return !(question.flags & ~allowed) && question.reserved == 0 && watch_fits(r, value);
}

static bool seen_fits(const struct wire_request *r, const uint8_t *value) {
    for (uint32_t at = 0; at < r->value_length; at += sizeof(struct wire_seen)) {
        struct wire_seen seen;
        memcpy(&seen, value + at, sizeof seen);
        if (seen.node == 0 || seen.reserved16 != 0 || seen.reserved != 0) return false;
    }
    return r->value_length <= WIRE_SEEN_MAX * sizeof(struct wire_seen);
}

static bool key_expiries_fit(const struct wire_request *r, const uint8_t *value) {
    struct wire_key_expiry one;
    uint32_t at = 0;
    for (; at + sizeof one <= r->value_length; at += (uint32_t)sizeof one + one.name_length) {
        memcpy(&one, value + at, sizeof one);
        if (one.space != WIRE_SPACE_KEY && one.space != WIRE_SPACE_INTERNAL &&
            one.space != WIRE_SPACE_UPLOAD)
            return false;
    }
    return at == r->value_length;
}

static bool limits_fit(const struct wire_request *r, const uint8_t *value) {
    return r->value_length == WIRE_LIMITS_BYTES;
}

static bool level_fits(const struct wire_request *r, const uint8_t *value) {
    struct wire_level level;
    if (r->value_length != sizeof level) return false;
    memcpy(&level, value, sizeof level);
    return level.cluster_uid != 0 && level.first_number <= WIRE_FIRST_NUMBER_MAX;
}

bool wire_principal_fits(uint8_t kind, uint32_t name_length, const uint8_t *value,
                         uint32_t length) {
    bool role = kind == WIRE_ACCESS_ROLE;
    uint32_t at = role ? 0 : WIRE_QUOTA_BYTES_ALL, count = 0;
    for (; at + sizeof(struct wire_rule) <= length;
         at += (uint32_t)sizeof(struct wire_rule) + value[at + 1], count++) {
        const struct wire_rule *rule = (const struct wire_rule *)(value + at);
        uint32_t allowed = !role ? 0 : rule->length == 0 ? WIRE_MAY_ALL : WIRE_MAY_MONITOR - 1;
        if (rule->permissions & ~allowed ||
            (role ? rule->permissions == 0 : rule->length == 0 || rule->length > WIRE_ROLE_MAX))
            return false;
    }
    return at == length && count <= (role ? WIRE_RULES_MAX : WIRE_ROLES_MAX) && name_length > 0 &&
           name_length <= (role ? WIRE_ROLE_MAX : WIRE_IDENTITY_MAX);
}

static bool access_fits(const struct wire_request *r, const uint8_t *value) {
    int ways = (r->before_s != 0) + (r->fingerprint != 0) + (r->now_s != 0);
    if (ways != (r->mode == WIRE_ACCESS_REVOKE)) return false;
    if (r->mode <= WIRE_ACCESS_IDENTITY)
        return wire_principal_fits(r->mode, r->name_length, value, r->value_length);
    return r->name_length > 0 && r->name_length <= WIRE_IDENTITY_MAX && r->value_length == 0;
}

static bool access_list_fits(const struct wire_request *r, const uint8_t *value) {
    return r->page == 0 || r->mode >= WIRE_LIST_REVOCATIONS;
}

static bool early_fits(const struct wire_request *r, const uint8_t *value) {
    return r->name_length > 0 && r->name_length <= WIRE_IDENTITY_MAX;
}

// ---------------------------------------------------------------- the table

// Each column is pasted or converted, so a row that lacks one does not compile.
#define IN_SESSION(function, growth_, retry_) .growth = WIRE_##growth_, .retry = WIRE_##retry_,
#define DIRECT(function)
#define QUERY(function, reading_) .reading = WIRE_##reading_,
#define IN_NODE
#define OPERATION(symbol, number, text, feature_, by, run, names_, needs_, urgency_, audit_,       \
                  call_, ...)                                                                      \
    [WIRE_OPERATION_ROW(number)] = {.name = text,                                                  \
                                    .feature = (feature_),                                         \
                                    .served_by = WIRE_##by,                                        \
                                    .names = WIRE_##names_,                                        \
                                    .needs = (needs_),                                             \
                                    .urgency = WIRE_##urgency_,                                    \
                                    .audit = WIRE_##audit_,                                        \
                                    .call = WIRE_##call_,                                          \
                                    run __VA_ARGS__},
const struct wire_operation wire_operations[256] = {
#include "operations.def"
};

int wire_op_is_vital(uint16_t op) {
    return wire_operation_exists(op) && wire_operation(op)->urgency != WIRE_ORDINARY;
}

const char *wire_operation_name(uint16_t op) {
    return wire_operation_exists(op) ? wire_operation(op)->name : "unknown";
}

bool wire_operation_by_name(const char *name, uint16_t *op) {
    for (uint32_t row = 0; row < sizeof wire_operations / sizeof *wire_operations; row++) {
        const char *own = wire_operations[row].name;
        if (own == NULL || strcmp(own, name) != 0) continue;
        *op = (uint16_t)(row < 128 ? row : row - 128 + 0x8000);
        return true;
    }
    return false;
}

const char *wire_permission_name(uint32_t permissions) {
    static const char *const names[] = {"read",    "write", "lock",  "force",
                                        "monitor", "admin", "backup"};
    return permissions > 0 && permissions <= WIRE_MAY_ALL ? names[__builtin_ctz(permissions)]
                                                          : "unknown";
}
