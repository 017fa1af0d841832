// Renews the imported leases, whose clients are stopped. It has a thread and a handle of its own,
// because the import can wait for etcd for longer than a lease lasts.
#ifndef CONCLAVE_IMPORT_RENEWER_H
#define CONCLAVE_IMPORT_RENEWER_H

#include "leases.h"
#include "target.h"

struct renewer;

// It renews each wanted lease once that has `native`. No lease may become wanted from now on.
struct renewer *renewer_start(const struct target *target, const struct leases *leases);
// Renews all of them once more, so that their clients have a whole TTL. Warns if that has failed.
void renewer_stop(struct renewer *renewer);

#endif
