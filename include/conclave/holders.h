// Who holds what: lists of locks and elections, and the programs behind their leases.
//
// Each client describes itself, and the cluster does not check that. Treat the texts like any other
// input. They are empty if the lease was created with CONCLAVE_OP_LEASE_GRANT or by a release
// without notes, or if the cluster's table of pieces was full.
#ifndef CONCLAVE_HOLDERS_H
#define CONCLAVE_HOLDERS_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

struct conclave_holder { // the program that has opened a lease; no text is NULL
    const char *host;
    const char *user;
    const char *program;
    const char *note;
    uint32_t process; // 0: not known
};

struct conclave_place { // a holder or waiter, with the name of its lock or election
    const char *name;
    struct conclave_claim claim;
    struct conclave_holder holder;
};

// Lists the holders and waiters of all names that begin with `prefix` ("": all names), in no order.
// These are locks, or elections. Start with next = 0. Results: result.places and .listed, all as
// they were at the revision result.index. Below feature level 15 you get a page, which can be
// empty. So continue with result.next until it is 0. CONCLAVE_OK, _COMPACTED (the leader has
// changed between two pages: start again), _BUSY, _SYSTEM, _TIMEOUT.
enum conclave_status conclave_places_start(conclave_t *handle, bool elections, const char *prefix,
                                           uint64_t next, conclave_done_fn done, void *context);
// Reads who has opened a lease: result.holder. result.count is the number of its locks, waits and keys. CONCLAVE_OK, _NO_LEASE, _LEASE_EXPIRED, _TIMEOUT.
enum conclave_status conclave_lease_holder_start(conclave_t *handle, uint64_t lease,
                                                 conclave_done_fn done, void *context);
// Reads which identities own up to CONCLAVE_IDENTITIES_AT_ONCE leases of a secure cluster. Unlike the other texts,
// these names are verified. result.value has a name for each of the first result.count leases, each
// with a zero after it. Ask again for the others. A name is "" if the lease has ended or was opened
// without credentials, or if it is another identity's and the caller lacks the permission
// `monitor`. All of [security] administrators are "(administrator)". CONCLAVE_OK, _TIMEOUT.
#define CONCLAVE_IDENTITIES_AT_ONCE 128
enum conclave_status conclave_lease_identities_start(conclave_t *handle, const uint64_t *leases,
                                                     uint32_t count, conclave_done_fn done,
                                                     void *context);
// Makes this program the holder that others see, with options->note, ->program and ->process, and renews the
// lease once. Statuses as for conclave_lease_keepalive_start().
enum conclave_status conclave_lease_describe_start(conclave_t *handle, uint64_t lease,
                                                   const struct conclave_lease_options *options,
                                                   conclave_done_fn done, void *context)
    CONCLAVE_SIZED(conclave_lease_describe_start);

#ifdef __cplusplus
}
#endif

#endif
