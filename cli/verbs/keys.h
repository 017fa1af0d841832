// Functions for keys and decisions: put.c writes keys, get.c reads them, del.c deletes them, and decide.c
// uses the same functions for decisions.
#ifndef CONCLAVE_CLI_KEYS_H
#define CONCLAVE_CLI_KEYS_H

#include "cli.h"

// Prints why `name` was not read or written; after a conflict, also the current version. Returns
// the exit status.
int key_failed(struct cli *cli, const char *name, enum conclave_status status, uint64_t version);

// The same for a transaction. `result` may be NULL, and `what` begins the message.
int transaction_failed(struct cli *cli, const char *what, enum conclave_status status,
                       const struct conclave_result *result);

// The `finish` of put and del.
int key_changed(struct cli *cli, const struct change *change);

// keys_list() prints all keys (or decisions) that begin with the prefix. keys_delete() deletes (or
// forgets) them one by one, and prints how many. Both return the exit status.
int keys_list(struct cli *cli, const char *prefix, bool decisions);
int keys_delete(struct cli *cli, const char *prefix, size_t length, bool decisions);

// Warns if the open group has internal keys with this prefix that no gateway needs (internal.c).
// True: it has warned.
bool internal_tell_leftovers(struct cli *cli, const char *prefix, size_t length);

#endif
