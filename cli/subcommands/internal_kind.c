// Tells what gateways use an *internal* key for: one that lists and watches don't show. See
// subcommands_internal.h.
#include "subcommands_internal.h"

#include "commit.h"

#define ID_BYTES            8u
#define CONSUL_RECORD_BYTES 40u

struct text {
    const char *bytes;
    size_t length;
};

// The keys of leases that a protocol's clients know by an id differ in their second byte.
static enum internal_kind kind_of_lease(char letter) {
    if (letter == 'l') return INTERNAL_LEASE;
    return letter == 'z' || letter == 'c' ? INTERNAL_SESSION : INTERNAL_OTHER;
}

// False: the key is not shared, or is for no prefix. `rest` follows the scope.
static bool split_shared(const struct conclave_entry *key, struct text *scope, struct text *rest) {
    const uint8_t *name = (const uint8_t *)key->name;
    size_t length = key->name_length;
    if (length < 3 || name[0] != WIRE_INTERNAL_SHARED) return false;
    if (kind_of_lease(key->name[1]) != INTERNAL_OTHER && length >= 2 + ID_BYTES)
        *scope = (struct text){key->name + 2, length - 2 - ID_BYTES};
    else if ((name[1] == WIRE_SHARED_OWN || name[1] == WIRE_SHARED_COMMON) && name[2] <= length - 3)
        *scope = (struct text){key->name + 3, name[2]};
    else
        return false;
    rest->bytes = scope->bytes + scope->length;
    rest->length = (size_t)(key->name + length - rest->bytes);
    return true;
}

// Does the name end with the suffix and then so many bytes?
static bool has_suffix(const struct conclave_entry *key, const char *suffix, size_t after) {
    size_t tail = strlen(suffix) + after;
    return key->name_length >= tail &&
           memcmp(key->name + key->name_length - tail, suffix, strlen(suffix)) == 0;
}

// Every identity may read a *shared* key. Its *scope* is the prefix of the keys that it is for.
static enum internal_kind kind_of_shared(const struct conclave_entry *key) {
    struct text scope, rest;
    if (!split_shared(key, &scope, &rest) || rest.length == 0) return INTERNAL_OTHER;
    bool has_id = rest.length == 1 + ID_BYTES, is_bound = key->lease != 0;
    enum internal_kind lease = kind_of_lease(key->name[1]);
    if (lease != INTERNAL_OTHER) return is_bound ? lease : INTERNAL_OTHER;
    if (key->name[1] == WIRE_SHARED_OWN)
        return rest.bytes[0] == 'g' && has_id && is_bound ? INTERNAL_GATEWAY : INTERNAL_OTHER;
    if (rest.bytes[0] == 't' && rest.length == 1) return INTERNAL_CLOCK;
    if (rest.bytes[0] == 'i' && has_id) return INTERNAL_IMPORT;
    if (!has_id || key->deadline_ms == 0) return INTERNAL_OTHER;
    if (rest.bytes[0] == 'm') return INTERNAL_MARKER;
    return rest.bytes[0] == 'r' ? INTERNAL_TRANSFER : INTERNAL_OTHER;
}

// A name that was too long ends with a hash instead of its suffix.
static bool may_have_suffix(const struct conclave_entry *key, const char *suffix) {
    return key->name_length == WIRE_NAME_MAX || has_suffix(key, suffix, 0);
}

// Consul's records have no suffix in their names, which can also end with a slash.
static bool is_consul_record(const struct conclave_entry *key) {
    return key->lease == 0 && key->value_length == CONSUL_RECORD_BYTES &&
           *(const char *)key->value == 'C';
}

static enum internal_kind kind_without_ttl(const struct conclave_entry *key) {
    if (key->name[0] == WIRE_INTERNAL_SHARED) return INTERNAL_OTHER;
    if (has_suffix(key, "/\377a", 1)) return INTERNAL_ZNODE;
    if (is_consul_record(key)) return INTERNAL_CONSUL;
    return may_have_suffix(key, "/") ? INTERNAL_ZNODE : INTERNAL_OTHER;
}

static enum internal_kind kind_with_ttl(const struct conclave_entry *key) {
    if (has_suffix(key, "\377t", 2 * ID_BYTES) || has_suffix(key, "\377T", 2 * ID_BYTES))
        return INTERNAL_RESERVATION;
    if (has_suffix(key, "\377m", 2)) return INTERNAL_MESSAGE;
    return key->value_length == 0 && may_have_suffix(key, "\377d") ? INTERNAL_DELAY
                                                                   : INTERNAL_OTHER;
}

enum internal_kind internal_kind_of(const struct conclave_entry *key) {
    enum internal_kind shared = kind_of_shared(key);
    if (shared != INTERNAL_OTHER) return shared;
    if (has_suffix(key, "\377compacted", 0)) return INTERNAL_COMPACTION;
    if (key->lease != 0 && has_suffix(key, WIRE_INTERNAL_OWN, 0)) return INTERNAL_SUBSCRIBERS;
    return key->deadline_ms == 0 ? kind_without_ttl(key) : kind_with_ttl(key);
}

const char *internal_kind_name(enum internal_kind kind) {
    static const char *const names[INTERNAL_KINDS] = {
        "lease",   "gateway", "marker", "subscribers", "compaction", "clock",  "loan", "bid",
        "message", "session", "znode",  "consul",      "delay",      "import", "other"};
    return names[kind];
}

bool internal_is_shared_for(const struct conclave_entry *key, const char *prefix, size_t length) {
    struct text scope, rest;
    return split_shared(key, &scope, &rest) && scope.length >= length &&
           memcmp(scope.bytes, prefix, length) == 0;
}
