// Lists of decisions, claims and leases. They are tasks of the engine, like lists of keys.
#ifndef CONCLAVE_CLIENT_LIBRARY_LIST_CALLS_H
#define CONCLAVE_CLIENT_LIBRARY_LIST_CALLS_H

#include "handle.h"

// key_calls.c
enum conclave_status handle_start_list(conclave_t *handle, enum wire_listing listing,
                                       const struct conclave_list_options *options,
                                       conclave_done_fn done, void *context);

// results.c. These convert the records in result.value to result.places or .leases. They return
// the memory that the caller frees after the callback. Without memory, they set CONCLAVE_SYSTEM.
void *results_convert_places(struct conclave_result *result, bool of_elections);
void *results_convert_leases(struct conclave_result *result);

#endif
