// ZooKeeper's access control lists, with the schemes world, auth, digest, ip and x509. An ACL is
// always encoded as on the wire.
#ifndef CONCLAVE_GATEWAY_ZOOKEEPER_ACL_H
#define CONCLAVE_GATEWAY_ZOOKEEPER_ACL_H

#include "zookeeper/jute/messages.h"

struct zk_caller {       // whom a connection has proved to be. Start with zeros
    GByteArray *ids;     // entries of an ACL, without a count. NULL: there are none
    GHashTable *digests; // the ids of that scheme, which come last in `ids`. NULL: there are none
    bool is_super;
};

// `super_user` is SCHEME:ID, or "". False: the caller has too many ids.
bool zk_caller_add(struct zk_caller *caller, const char *scheme, const char *id,
                   const char *super_user);
// The request `addauth`. False: the scheme is unknown, or the credentials are refused.
bool zk_caller_authenticate(struct zk_caller *caller, struct bytes scheme, struct bytes credentials,
                            const char *super_user);
void zk_caller_describe(const struct zk_caller *caller, GByteArray *out); // the reply to whoAmI
void zk_caller_clear(struct zk_caller *caller);

// Does it give the caller any of these permissions? A malformed one gives none.
bool zk_acl_allows(struct bytes acl, const struct zk_caller *caller, uint32_t permissions);
// Writes the ACL that is stored for one that the caller has sent. False: that one is invalid, or
// too long.
bool zk_acl_settle(struct bytes sent, const struct zk_caller *caller, GByteArray *out);
void zk_acl_write_without_digests(struct bytes acl, GByteArray *out);

#endif
