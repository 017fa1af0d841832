// Reads and writes the file of a node's keyring (security/keyring.h) in its data directory. The functions block.
#ifndef CONCLAVE_KEYRING_STORE_H
#define CONCLAVE_KEYRING_STORE_H

#include "handshaker.h"

// These return 0 or an errno. EBADMSG: the file has another length.
int keyring_store_read(const char *directory, struct keyring_file *file);
// After a crash, the file is the old one or the new one.
int keyring_store_write(const char *directory, const struct keyring_file *file);

#endif
