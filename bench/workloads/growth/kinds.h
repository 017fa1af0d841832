// The kinds of stored objects, and what a write to one of them is:
//   keys      a put of 16 bytes
//   locks     a release and an acquire: two operations
//   leases    a revoke and a grant: two operations
//   watchers  a put to a key with one watcher, until the watcher has the event
//   waiters   the release of a lock with one waiter, until the waiter has the lock. The old holder
//             then waits
#ifndef CONCLAVE_GROWTH_KINDS_H
#define CONCLAVE_GROWTH_KINDS_H

#include "run.h"

// NULL: there is no such kind.
const struct kind *kind_find(const char *name);

#endif
