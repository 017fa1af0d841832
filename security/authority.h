// Makes the key files of a cluster. Each function creates its file with mode 600, and refuses one that
// exists. False: see `error`.
#ifndef CONCLAVE_SECURITY_AUTHORITY_H
#define CONCLAVE_SECURITY_AUTHORITY_H

#include <stdbool.h>
#include <stdint.h>

bool authority_new_secret(const char *path, char error[256]);
bool authority_copy_secret(const char *from, const char *path, char error[256]);
// A private key with a self-signed certificate, valid for 20 years.
bool authority_new(const char *path, uint64_t cluster, char error[256]);

struct authority_order {
    const char *name; // of a client. NULL: for a node
    uint16_t node;
    uint64_t valid_s;
};
// The file also gets all certificates in the authority's file, and trusts them.
bool authority_certify(const char *authority, const struct authority_order *order, const char *path,
                       char error[256]);
bool authority_pre_share(const char *secret, const struct authority_order *order, const char *path,
                         char error[256]);

#endif
