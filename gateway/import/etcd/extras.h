// The keys with the prefix that only the cluster has. To find them, it keeps 8 bytes for each key
// of the copy.
#ifndef CONCLAVE_IMPORT_EXTRAS_H
#define CONCLAVE_IMPORT_EXTRAS_H

#include "copy.h"
#include "target.h"

// Replaces the differences of the kind EXTRA. A survey has counted them.
void extras_name(struct target *target, struct copy *copy, uint64_t count,
                 struct differences *differences);
// Deletes those that have not changed since the import began, and returns their number.
uint64_t extras_delete(struct target *target, struct copy *copy);

#endif
