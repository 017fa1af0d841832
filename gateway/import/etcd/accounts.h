// The users and roles of etcd. They cannot be imported, because etcd does not tell passwords, and
// an identity of the cluster needs new credentials.
#ifndef CONCLAVE_IMPORT_ACCOUNTS_H
#define CONCLAVE_IMPORT_ACCOUNTS_H

#include "source.h"

// Returns {"roles": [...], "users": [...]}, as docs/reference/importing.md describes them. Each has
// the commands that create it. If etcd does not tell them, both are null, and there is a warning.
json_t *accounts_read(struct import_source *source, struct bytes mirror_prefix);
void accounts_print(const json_t *accounts); // as commands and comments for a shell

#endif
