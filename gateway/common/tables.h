// For GLib's tables and trees whose keys are pointers to struct bytes.
#ifndef CONCLAVE_GATEWAY_TABLES_H
#define CONCLAVE_GATEWAY_TABLES_H

#include <glib.h>

#include "bytes.h"

GHashTable *table_of_bytes(GDestroyNotify free_key);
GTree *tree_of_bytes(void);
// A copy whose bytes follow the struct in one allocation. Free it with g_free().
struct bytes *bytes_copy(struct bytes bytes);

#endif
