// The registry of gateways, as the cluster stores it. All releases must agree on this. It needs no
// library and no memory, so nodes and tools can read the registry too.
//
// Gateways that serve the same keys ([mirror] prefix) form one *service*. Its keys are shared
// internal keys (commit.h) with that prefix as their scope:
//
//   0, 1, length, prefix, 'g', lease   the *entry* of one gateway, bound to that lease
//   0, 2, length, prefix, 'm', hash    the *marker* of the gateways with one name, with a TTL
//   0, 2, length, prefix, 't'          the *clock*: the service's time of day
//   0, 2, length, prefix, 'r', id      the *receipt* of a state transfer, with a TTL
//
// gateway/core/transfer/state_transfer.h explains receipts. The lease has 8 bytes, the highest
// first. A restore gives each lease another id, so an entry that is bound to another lease than its
// name says is from before the restore, and does not count. Nodes below feature level 13 let any
// writer create such keys under a lease, but not change them. So an entry counts only from its
// second version on, and the clock only without a lease.
//
// A marker has the form of an entry, without the fields that change. A gateway deletes its marker
// when it stops gracefully. So a gateway is *gone* if its marker exists, but no entry of its
// service has the marker's name.
//
// A value is a list of fields: a type, a length, and that many bytes. A reader skips types that it
// does not know, and bytes after those that it expects. A missing field is 0 or empty. Numbers have
// 8 bytes, the lowest first. Texts have no control characters.
//
//   entry    1 name        2 release     3 address, once for each   4 protocols   5 machine
//            6 listener    7 etcd_id     8 redis_prefix   9 horizon   10 certificate_end_s
//           11 credentials_end_s        12 has_time      13 skew_ms
//           14 warnings   15 certificate_begin_s         16 credentials_begin_s
//           17 zookeeper_prefix         18 zookeeper_limits   19 consul_prefix   20 consul_limits
//           21 has_jumped   22 sees_small_leaps
//   address  protocol, flags, instance, instances, port in 2 bytes, the host's length, the host
//   clock    1 cluster_uid   2 term   3 epoch   4 cluster_ns   5 day_ns   6 slew_ns   7 doubt_ns
//
// Every identity can read these keys. So they must not name users, keys or channels.
#ifndef CONCLAVE_REGISTRY_FORMAT_H
#define CONCLAVE_REGISTRY_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#include "registry_protocols.h"

#define REGISTRY_PREFIX_MAX    128u
#define REGISTRY_NAME_BYTES    (REGISTRY_PREFIX_MAX + 12u)
#define REGISTRY_VALUE_BYTES   856u // so that the longest name and its value fit into one step
#define REGISTRY_ADDRESSES_MAX 32u
#define REGISTRY_HOST_MAX      248u
#define REGISTRY_MARKER_MS     (7u * 86400 * 1000)
#define REGISTRY_SKEW_MS_MAX   ((int64_t)1 << 41) // 69 years
#define REGISTRY_TIME_NS_MAX   ((int64_t)3 << 60) // 109 years

// ---------------------------------------------------------------- names

struct registry_name {
    uint8_t data[REGISTRY_NAME_BYTES];
    uint8_t length;
};
// What the names of all entries of a service begin with.
struct registry_name registry_name_of_entries(const uint8_t *prefix, size_t length);
struct registry_name registry_name_of_entry(const uint8_t *prefix, size_t length, uint64_t lease);
struct registry_name registry_name_of_marker(const uint8_t *prefix, size_t length, uint64_t hash);
struct registry_name registry_name_of_clock(const uint8_t *prefix, size_t length);
struct registry_name registry_name_of_receipt(const uint8_t *prefix, size_t length,
                                              const uint8_t id[8]);
// The lease in the name of an entry, of any service. 0: the name is not an entry's.
uint64_t registry_lease_in(const uint8_t *name, size_t length);
// Is this key, of any service, an entry or a marker that counts? A key with a TTL has lease 0.
bool registry_is_entry(const uint8_t *name, size_t length, uint64_t lease, uint64_t version);
bool registry_is_marker(const uint8_t *name, size_t length, uint64_t lease);

// ---------------------------------------------------------------- entries

enum registry_flag { // of an address
    REGISTRY_TLS = 1,
    REGISTRY_ASKS_CERTIFICATE = 2,
    REGISTRY_NEEDS_CERTIFICATE = 4,
    REGISTRY_NEEDS_LOGIN = 8,
    REGISTRY_LOOPBACK = 64,
    REGISTRY_ADVERTISED = 128, // the operator has named the address. Otherwise it is a listener's
};
#define REGISTRY_SECURITY 63u // the flags that must suit a client. 16 and 32 are still free

struct registry_address {
    uint8_t protocol, flags;
    uint8_t instance, instances; // the first one is at `port`, and the others follow it
    uint16_t port;
    char host[REGISTRY_HOST_MAX + 1]; // a name or an address, without brackets
};

struct registry_entry {
    char name[224], release[32];
    uint64_t protocols;    // a bit for each that the gateway serves, even without an address
    uint64_t machine;      // the same for gateways that share a loopback interface
    uint64_t listener;     // the same for gateways that cannot run at the same time
    uint64_t etcd_id;      // in etcd's list of members
    uint64_t redis_prefix; // a hash of [redis] prefix
    uint64_t horizon;      // the oldest revision that the gateway can read
    uint64_t certificate_end_s, credentials_end_s; // since 1970. 0: it has none
    uint64_t has_time;                             // 1: the gateway follows the service's clock
    int64_t skew_ms;   // then: how far its machine's time of day is ahead of that clock
    uint64_t warnings; // bits of enum registry_warning (registry_warnings.h)
    uint64_t certificate_begin_s, credentials_begin_s;
    // Hashes of [zookeeper] prefix, and of its timeouts and `packet`. 0: not served
    uint64_t zookeeper_prefix, zookeeper_limits;
    // The same of [consul] prefix, and of its `datacenter`, `body` and `min_ttl`
    uint64_t consul_prefix, consul_limits;
    uint64_t has_jumped; // 1: its machine's clock has jumped ahead
    // 1: it notices a restore without the leap of NUMBER_LEAP (dataplane/recovery/first_number.h)
    uint64_t sees_small_leaps;
    uint32_t address_count;
    struct registry_address addresses[REGISTRY_ADDRESSES_MAX]; // the preferred one first
};

// Returns the length. Control characters become '?'. Addresses that do not fit are left out.
size_t registry_write_entry(const struct registry_entry *entry,
                            uint8_t value[REGISTRY_VALUE_BYTES]);
// False: the value is malformed. Texts need not be valid UTF-8.
bool registry_read_entry(const uint8_t *value, size_t length, struct registry_entry *entry);
bool registry_advertises(const struct registry_entry *entry, enum registry_protocol protocol);

// ---------------------------------------------------------------- the clock

// At cluster time `cluster_ns` the time of day was `day_ns` since 1970. From then on the clock runs
// a little faster or slower than cluster time, until it has gained `slew_ns`.
struct registry_clock {
    uint64_t cluster_uid, term; // of the cluster. Its time loses nothing while they stay the same
    uint64_t epoch;             // rises when the time is set. Only then can the time go back
    int64_t cluster_ns, day_ns, slew_ns;
    int64_t doubt_ns; // at most so much time went uncounted, in all changes of the term together
    // How far the clock has jumped forward only because machines' clocks said so, and the time of
    // day after the last such jump.
    int64_t followed_ns, followed_at_ns;
};
#define REGISTRY_SLEW_DIVISOR 2000 // the clock gains or loses one part in so many

size_t registry_write_clock(const struct registry_clock *clock,
                            uint8_t value[REGISTRY_VALUE_BYTES]);
bool registry_read_clock(const uint8_t *value, size_t length, struct registry_clock *clock);
int64_t registry_clock_slewed_ns(const struct registry_clock *clock, uint64_t cluster_ns);
int64_t registry_clock_day_ns(const struct registry_clock *clock, uint64_t cluster_ns);

#endif
