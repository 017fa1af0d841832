// Tells from an internal key what gateways use it for. docs/internals/gateway-design.md lists their
// formats.
//
// Every writer can imitate these keys. So a kind says only that a gateway may need the key.
#ifndef CONCLAVE_CLI_INTERNAL_KIND_H
#define CONCLAVE_CLI_INTERNAL_KIND_H

#include "conclave.h"

enum internal_kind {
    INTERNAL_LEASE,
    INTERNAL_GATEWAY,
    INTERNAL_MARKER,
    INTERNAL_SUBSCRIBERS,
    INTERNAL_COMPACTION,
    INTERNAL_CLOCK,
    INTERNAL_LOAN,
    INTERNAL_BID,
    INTERNAL_MESSAGE,
    INTERNAL_SESSION, // of ZooKeeper or Consul
    INTERNAL_ZNODE,   // the record of a node of ZooKeeper, or a part of its ACL
    INTERNAL_CONSUL,  // the record of an entry of Consul, with its flags and its lock
    INTERNAL_DELAY,   // the lock-delay of such an entry
    INTERNAL_OTHER,   // no gateway writes such a key
    INTERNAL_KINDS
};

// It looks at the name, at the value, and at whether the key has a lease or a deadline.
enum internal_kind internal_kind_of(const struct conclave_entry *key);
const char *internal_kind_name(enum internal_kind kind);

// Is this a shared key whose scope, or the prefix of whose gateway, begins with these bytes?
bool internal_is_shared_for(const struct conclave_entry *key, const char *prefix, size_t length);

#endif
