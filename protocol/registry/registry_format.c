// Names, encodes and parses the keys in which gateways register. A gateway has an *entry* while
// it runs, and a *marker* that outlasts a crash. See registry_format.h.
#include "registry_format.h"

#include <assert.h>
#include <string.h>

#include "commit.h"

#define NUMBER_BYTES 8u
#define ADDRESS_HEAD 7u
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:"

static_assert(sizeof(struct wire_step) + REGISTRY_NAME_BYTES + REGISTRY_VALUE_BYTES <=
                  WIRE_VALUE_MAX,
              "an internal key is never large");
static_assert(ADDRESS_HEAD + REGISTRY_HOST_MAX <= UINT8_MAX, "an address is one field");

const struct protocol_words registry_protocols[REGISTRY_PROTOCOLS] = {
#define REGISTRY_PROTOCOL(symbol, name, title, clients, scheme, port)                              \
    {name, title, clients, {scheme, scheme "s"}, port},
#include "registry_protocols.def"
#undef REGISTRY_PROTOCOL
};

enum { FIELD_NAME = 1, FIELD_RELEASE, FIELD_ADDRESS };

struct number_fields { // fields with consecutive types
    uint8_t first_type, count;
    const size_t *offsets;
};

#define IN_ENTRY(member) offsetof(struct registry_entry, member)
static const size_t entry_offsets[] = {IN_ENTRY(protocols),
                                       IN_ENTRY(machine),
                                       IN_ENTRY(listener),
                                       IN_ENTRY(etcd_id),
                                       IN_ENTRY(redis_prefix),
                                       IN_ENTRY(horizon),
                                       IN_ENTRY(certificate_end_s),
                                       IN_ENTRY(credentials_end_s),
                                       IN_ENTRY(has_time),
                                       IN_ENTRY(skew_ms),
                                       IN_ENTRY(warnings),
                                       IN_ENTRY(certificate_begin_s),
                                       IN_ENTRY(credentials_begin_s),
                                       IN_ENTRY(zookeeper_prefix),
                                       IN_ENTRY(zookeeper_limits),
                                       IN_ENTRY(consul_prefix),
                                       IN_ENTRY(consul_limits),
                                       IN_ENTRY(has_jumped),
                                       IN_ENTRY(sees_small_leaps)};
static const struct number_fields entry_numbers = {FIELD_ADDRESS + 1, COUNT(entry_offsets),
                                                   entry_offsets};

#define IN_CLOCK(member) offsetof(struct registry_clock, member)
static const size_t clock_offsets[] = {
    IN_CLOCK(cluster_uid), IN_CLOCK(term),        IN_CLOCK(epoch),
    IN_CLOCK(cluster_ns),  IN_CLOCK(day_ns),      IN_CLOCK(slew_ns),
    IN_CLOCK(doubt_ns),    IN_CLOCK(followed_ns), IN_CLOCK(followed_at_ns)};
static const struct number_fields clock_numbers = {1, COUNT(clock_offsets), clock_offsets};

// ---------------------------------------------------------------- names

static struct registry_name name_of(uint8_t kind, const uint8_t *prefix, size_t length,
                                    uint8_t letter) {
    assert(length <= REGISTRY_PREFIX_MAX);
    struct registry_name name = {{WIRE_INTERNAL_SHARED, kind, (uint8_t)length},
                                 (uint8_t)(3 + length)};
    if (length > 0) memcpy(name.data + 3, prefix, length);
    name.data[name.length++] = letter;
    return name;
}

static struct registry_name with_number(struct registry_name name, uint64_t number) {
    for (unsigned i = NUMBER_BYTES; i-- > 0;) name.data[name.length++] = (uint8_t)(number >> 8 * i);
    return name;
}

struct registry_name registry_name_of_entries(const uint8_t *prefix, size_t length) {
    return name_of(WIRE_SHARED_OWN, prefix, length, 'g');
}

struct registry_name registry_name_of_entry(const uint8_t *prefix, size_t length, uint64_t lease) {
    return with_number(registry_name_of_entries(prefix, length), lease);
}

struct registry_name registry_name_of_marker(const uint8_t *prefix, size_t length, uint64_t hash) {
    return with_number(name_of(WIRE_SHARED_COMMON, prefix, length, 'm'), hash);
}

struct registry_name registry_name_of_clock(const uint8_t *prefix, size_t length) {
    return name_of(WIRE_SHARED_COMMON, prefix, length, 't');
}

struct registry_name registry_name_of_receipt(const uint8_t *prefix, size_t length,
                                              const uint8_t id[8]) {
    struct registry_name name = name_of(WIRE_SHARED_COMMON, prefix, length, 'r');
    memcpy(name.data + name.length, id, NUMBER_BYTES);
    name.length += NUMBER_BYTES;
    return name;
}

static bool has_number(const uint8_t *name, size_t length, uint8_t kind, uint8_t letter) {
    return length >= 4 + NUMBER_BYTES && length <= REGISTRY_NAME_BYTES &&
           name[0] == WIRE_INTERNAL_SHARED && name[1] == kind &&
           length == 4 + NUMBER_BYTES + name[2] && name[3 + name[2]] == letter;
}

uint64_t registry_lease_in(const uint8_t *name, size_t length) {
    uint64_t lease = 0;
    if (!has_number(name, length, WIRE_SHARED_OWN, 'g')) return 0;
    for (size_t i = length - NUMBER_BYTES; i < length; i++) lease = lease << 8 | name[i];
    return lease;
}

bool registry_is_entry(const uint8_t *name, size_t length, uint64_t lease, uint64_t version) {
    return lease != 0 && lease == registry_lease_in(name, length) && version >= 2;
}

bool registry_is_marker(const uint8_t *name, size_t length, uint64_t lease) {
    return lease == 0 && has_number(name, length, WIRE_SHARED_COMMON, 'm');
}

// ---------------------------------------------------------------- writing

static bool is_control(uint8_t byte) {
    return byte < ' ' || byte == 0x7f;
}

// Returns the new length of the value. A field that does not fit is left out.
static size_t add_field(uint8_t *value, size_t at, uint8_t type, const void *bytes, size_t length) {
    assert(length <= UINT8_MAX);
    if (at + 2 + length > REGISTRY_VALUE_BYTES) return at;
    value[at] = type;
    value[at + 1] = (uint8_t)length;
    memcpy(value + at + 2, bytes, length);
    return at + 2 + length;
}

// Zeros are written too, so a later value is never longer. It then fits into a full cluster.
static size_t add_numbers(uint8_t *value, size_t at, struct number_fields numbers,
                          const void *from) {
    for (uint8_t i = 0; i < numbers.count; i++)
        at = add_field(value, at, numbers.first_type + i,
                       (const uint8_t *)from + numbers.offsets[i], NUMBER_BYTES);
    return at;
}

static size_t add_text(uint8_t *value, size_t at, uint8_t type, const char *text) {
    size_t end = add_field(value, at, type, text, strlen(text));
    for (at += 2; at < end; at++)
        if (is_control(value[at])) value[at] = '?';
    return end;
}

static bool is_sound(const struct registry_address *address) {
    return address->host[0] != 0 && address->host[strspn(address->host, HOST_LETTERS)] == 0 &&
           address->port != 0 && address->instances != 0 &&
           address->port + address->instances - 1 <= UINT16_MAX;
}

static size_t add_address(uint8_t *value, size_t at, const struct registry_address *address) {
    size_t length = strlen(address->host);
    uint8_t bytes[UINT8_MAX] = {address->protocol,      address->flags,
                                address->instance,      address->instances,
                                (uint8_t)address->port, (uint8_t)(address->port >> 8),
                                (uint8_t)length};
    memcpy(bytes + ADDRESS_HEAD, address->host, length);
    return add_field(value, at, FIELD_ADDRESS, bytes, ADDRESS_HEAD + length);
}

size_t registry_write_entry(const struct registry_entry *entry,
                            uint8_t value[REGISTRY_VALUE_BYTES]) {
    size_t at = add_numbers(value, 0, entry_numbers, entry);
    at = add_text(value, at, FIELD_NAME, entry->name);
    at = add_text(value, at, FIELD_RELEASE, entry->release);
    for (uint32_t i = 0; i < entry->address_count; i++)
        if (is_sound(&entry->addresses[i])) at = add_address(value, at, &entry->addresses[i]);
    return at;
}

size_t registry_write_clock(const struct registry_clock *clock,
                            uint8_t value[REGISTRY_VALUE_BYTES]) {
    return add_numbers(value, 0, clock_numbers, clock);
}

// ---------------------------------------------------------------- reading

struct registry_field {
    uint8_t type, length;
    const uint8_t *bytes;
};

// False: the value ends in the middle of the field.
static bool take_field(const uint8_t *value, size_t length, size_t *at,
                       struct registry_field *field) {
    if (length - *at < 2 || length - *at - 2 < value[*at + 1]) return false;
    *field = (struct registry_field){value[*at], value[*at + 1], value + *at + 2};
    *at += 2u + field->length;
    return true;
}

static bool read_number(struct registry_field field, struct number_fields numbers, void *into) {
    int index = field.type - numbers.first_type;
    if (index < 0 || index >= numbers.count) return true; // of a later release
    if (field.length < NUMBER_BYTES) return false;
    memcpy((uint8_t *)into + numbers.offsets[index], field.bytes, NUMBER_BYTES);
    return true;
}

static bool read_text(const uint8_t *bytes, size_t length, char *text, size_t room) {
    if (length >= room) length = room - 1;
    for (size_t i = 0; i < length; i++)
        if (is_control(bytes[i])) return false;
    memcpy(text, bytes, length);
    memset(text + length, 0, room - length);
    return true;
}

static bool read_address(struct registry_field field, struct registry_entry *entry) {
    const uint8_t *bytes = field.bytes;
    if (field.length < ADDRESS_HEAD || field.length - ADDRESS_HEAD < bytes[ADDRESS_HEAD - 1])
        return false;
    struct registry_address address = {bytes[0], bytes[1], bytes[2], bytes[3],
                                       (uint16_t)(bytes[4] | bytes[5] << 8)};
    if (!read_text(bytes + ADDRESS_HEAD, bytes[ADDRESS_HEAD - 1], address.host,
                   sizeof address.host) ||
        !is_sound(&address))
        return false;
    if (entry->address_count < REGISTRY_ADDRESSES_MAX)
        entry->addresses[entry->address_count++] = address;
    return true;
}

static bool read_entry_field(struct registry_field field, struct registry_entry *entry) {
    switch (field.type) {
    case FIELD_NAME:
        return read_text(field.bytes, field.length, entry->name, sizeof entry->name);
    case FIELD_RELEASE:
        return read_text(field.bytes, field.length, entry->release, sizeof entry->release);
    case FIELD_ADDRESS:
        return read_address(field, entry);
    default:
        return read_number(field, entry_numbers, entry);
    }
}

static bool is_within(int64_t number, int64_t least, int64_t most) {
    return number >= least && number <= most;
}

bool registry_read_entry(const uint8_t *value, size_t length, struct registry_entry *entry) {
    struct registry_field field;
    memset(entry, 0, sizeof *entry);
    for (size_t at = 0; at < length;)
        if (!take_field(value, length, &at, &field) || !read_entry_field(field, entry))
            return false;
    return is_within(entry->skew_ms, -REGISTRY_SKEW_MS_MAX, REGISTRY_SKEW_MS_MAX);
}

bool registry_advertises(const struct registry_entry *entry, enum registry_protocol protocol) {
    for (uint32_t i = 0; i < entry->address_count; i++)
        if (entry->addresses[i].protocol == protocol &&
            (entry->addresses[i].flags & REGISTRY_ADVERTISED))
            return true;
    return false;
}

bool registry_read_clock(const uint8_t *value, size_t length, struct registry_clock *clock) {
    struct registry_field field;
    *clock = (struct registry_clock){0};
    for (size_t at = 0; at < length;)
        if (!take_field(value, length, &at, &field) || !read_number(field, clock_numbers, clock))
            return false;
    return is_within(clock->cluster_ns, 0, REGISTRY_TIME_NS_MAX) &&
           is_within(clock->day_ns, 1, REGISTRY_TIME_NS_MAX) &&
           is_within(clock->doubt_ns, 0, REGISTRY_TIME_NS_MAX) &&
           is_within(clock->followed_ns, 0, REGISTRY_TIME_NS_MAX) &&
           is_within(clock->followed_at_ns, 0, REGISTRY_TIME_NS_MAX) &&
           is_within(clock->slew_ns, -REGISTRY_TIME_NS_MAX, REGISTRY_TIME_NS_MAX);
}

// ---------------------------------------------------------------- the time of day

static int64_t elapsed_ns(const struct registry_clock *clock, uint64_t cluster_ns) {
    int64_t now_ns = cluster_ns < REGISTRY_TIME_NS_MAX ? (int64_t)cluster_ns : REGISTRY_TIME_NS_MAX;
    return now_ns > clock->cluster_ns ? now_ns - clock->cluster_ns : 0;
}

int64_t registry_clock_slewed_ns(const struct registry_clock *clock, uint64_t cluster_ns) {
    int64_t most_ns = elapsed_ns(clock, cluster_ns) / REGISTRY_SLEW_DIVISOR;
    if (is_within(clock->slew_ns, -most_ns, most_ns)) return clock->slew_ns;
    return clock->slew_ns > 0 ? most_ns : -most_ns;
}

int64_t registry_clock_day_ns(const struct registry_clock *clock, uint64_t cluster_ns) {
    return clock->day_ns + elapsed_ns(clock, cluster_ns) +
           registry_clock_slewed_ns(clock, cluster_ns);
}
