// The keys of `conclave dev --protocol bft`. They lie in its data directory, and are used again with it.
#ifndef CONCLAVE_DEV_KEYS_H
#define CONCLAVE_DEV_KEYS_H

#include "config.h"

#define DEV_CREDENTIALS "admin.pem"
#define DEV_VOTERS      "voters.pem"

// Makes the files unless they exist. False: see `error`.
bool dev_keys_make(const char *directory, uint64_t cluster, uint32_t nodes, char error[256]);
void dev_keys_configure(const char *directory, struct config *config);

#endif
