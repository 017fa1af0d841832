// What transaction.c needs from changes.c.
#ifndef CONCLAVE_GATEWAY_CONSUL_OPERATIONS_H
#define CONCLAVE_GATEWAY_CONSUL_OPERATIONS_H

#include <inttypes.h>

#include "changes.h"

struct consul_outcome {
    bool is_done; // false without an error: an index or a holder was not the expected one
    char *error;  // the caller frees it
};

// For a verb that concerns one entry. Settle that first if the verb changes it. *entry gets what it
// is afterwards, unless it was deleted.
struct consul_outcome consul_run_operation(struct consul_writer *writer,
                                           const struct consul_operation *operation,
                                           struct bytes name, struct consul_entry *entry);
bool consul_is_delayed(struct consul_writer *writer, struct bytes name);

#endif
