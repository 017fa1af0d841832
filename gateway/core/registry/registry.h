// The registry is a list of the running gateways, in internal keys (registry_format.h). The gateway
// enters itself, and learns of the others and of their common time of day. No sockets are used
// here, and no clock but those of the keyspace and the options.
//
//   listing.c   its lease and its entry       offer.c   which address suits a client
//   roster.c    the entries of all            day.h     when the clock must be changed
//   clock.c     reads and writes the clock    marker.c  what stays if the gateway dies
//
// A protocol can bind further keys to the gateway's lease. Whatever they promise must end as soon
// as registry_lease() no longer returns that lease.
#ifndef CONCLAVE_GATEWAY_REGISTRY_H
#define CONCLAVE_GATEWAY_REGISTRY_H

#include "commit/upstream.h"
#include "common/arrival.h"
#include "registry_format.h"

struct registry_options {        // must outlive the registrar
    struct registry_entry entry; // without the fields that change
    uint8_t security[2];         // the flags of its listeners without TLS, and with it
    uint64_t ttl_ns;             // of the lease
    int64_t (*wall_ns)(void);    // this machine's time of day
};

struct registrar;

struct registrar *registry_create(struct keyspace *keyspace,
                                  const struct registry_options *options);
// Call this before each cluster_flush(), and at least ten times a second.
void registry_work(struct registrar *registrar);
// Has the gateway learnt all that it needs to serve clients, or found that it cannot register?
bool registry_is_ready(struct registrar *registrar);
// registry_lease() is 0 from now on. The gateway deletes its marker (a key that outlives the lease,
// by which the health check would report it as gone), and a little later revokes the lease.
void registry_leave(struct registrar *registrar);
bool registry_has_left(const struct registrar *registrar); // or has given up
void registry_free(struct registrar *registrar);           // after cluster_close()

// ---------------------------------------------------------------- this gateway

enum registry_membership {
    REGISTRY_BARRED,  // the identity may not register
    REGISTRY_NO_ROOM, // the cluster or its quota is full
    REGISTRY_JOINING, // the gateway has no entry, or cannot be sure of that
    REGISTRY_LISTED,
};
enum registry_membership registry_membership(const struct registrar *registrar);
// Not 0 while the gateway is listed. The lease then certainly lasts for another tenth of its TTL.
uint64_t registry_lease(const struct registrar *registrar);

// ---------------------------------------------------------------- all gateways

struct registry_member {
    uint64_t lease;
    uint64_t since; // the revision that has created its entry
    bool is_own;
    struct registry_entry entry;
};
// The members as the mirror has them, the oldest first. The array never changes. It is valid until
// the next call of a function here, or while the caller has a reference.
GPtrArray *registry_roster(struct registrar *registrar);
// The same for any mirror, even a closed one. `is_own` is never set. The caller frees the array.
GPtrArray *registry_read_members(const struct mirror *mirror);
bool registry_has_others(struct registrar *registrar, enum registry_protocol protocol);

struct registry_client {
    enum registry_protocol protocol;
    uint8_t instance; // which of Redis' ports. Otherwise 0
    struct arrival arrival;
};
struct registry_offer {
    const char *host; // points into the member. NULL: no address suits this client
    uint16_t port;
};
// The address of another gateway that this client can use with its present TLS and login. A
// loopback address goes only to clients on that machine and in that network namespace. A client
// that has come from the network to a gateway with `advertise` gets only advertised addresses.
// Other clients get only names, and numeric addresses of their own IP version.
struct registry_offer registry_offer(const struct registrar *registrar,
                                     const struct registry_member *member,
                                     struct registry_client client);

// ---------------------------------------------------------------- the time of day

// The common time, since 1970. Behind a barrier, it is not less than what any gateway has said
// before that barrier, provided that all have heeded registry_day_is_pending(). A gateway that does
// not have the service's time returns its machine's.
int64_t registry_day_ns(struct registrar *registrar);
// True: the clock of a new term is not stored yet, or the clock is newer than the last barrier. Ask
// again behind another barrier. If nobody can store the clock, the gateway soon uses its own count.
bool registry_day_is_pending(struct registrar *registrar);
void registry_set_day(struct registrar *registrar); // to this machine's time, even backwards

#endif
