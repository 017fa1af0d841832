// Functions for keys and decisions: put.c writes keys, get.c reads them, del.c deletes them, and decide.c
// uses the same functions for decisions.
#ifndef CONCLAVE_CLI_KEYS_H
#define CONCLAVE_CLI_KEYS_H

#include "cli.h"

// Reads a key of any size, and waits for it. Its value is valid until the next call.
enum conclave_status key_read(conclave_t *handle, const char *name, size_t length,
                              struct conclave_entry *key);
// The same, without the value.
enum conclave_status key_look_up(conclave_t *handle, const char *name, size_t length,
                                 struct conclave_entry *key);

// Prints what was written or deleted. Version 0: it is not known.
void key_written(const char *name, uint64_t version, uint64_t revision);
// Prints why `name` was not read or written; after a conflict, also the current version. Returns
// the exit status.
int key_failed(struct cli *cli, const char *name, enum conclave_status status, uint64_t version);

// The `finish` of put and del.
int key_changed(struct cli *cli, const struct change *change);

// keys_list() prints all keys (or decisions) that begin with the prefix. keys_delete() deletes (or
// forgets) them one by one, and prints how many. Both return the exit status.
int keys_list(struct cli *cli, const char *prefix, bool decisions);
int keys_delete(struct cli *cli, const char *prefix, size_t length, bool decisions);

#endif
