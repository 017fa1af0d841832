// Makes the key files of a cluster. Each function creates its file with mode 600, and refuses one that
// exists. False: see `error`.
#ifndef CONCLAVE_SECURITY_AUTHORITY_H
#define CONCLAVE_SECURITY_AUTHORITY_H

#include <stdbool.h>
#include <stdint.h>

#include "voters.h"

bool authority_new_secret(const char *path, char error[256]);
bool authority_copy_secret(const char *from, const char *path, char error[256]);
// A private key with a self-signed certificate, valid for 20 years.
bool authority_new(const char *path, uint64_t cluster, char error[256]);

// The same for the Byzantine mode. All credentials that it certifies get the list.
bool authority_new_for(const char *path, const struct voter_list *voters, char error[256]);

struct new_voters { // the caller zeroes it, sets list.cluster, and wipes it after use
    struct voter_list list;
    uint8_t secrets[BFT_NODES_MAX][CIPHER_SECRET_BYTES];
};
bool authority_add_voter(struct new_voters *voters, uint16_t id, char error[256]);
// The list with this node's secret. With id 0: only the list, which everybody may read.
bool authority_write_voter(const struct new_voters *voters, uint16_t id, const char *path,
                           char error[256]);

struct authority_order {
    const char *name; // of a client. NULL: for a node
    uint16_t node;
    uint64_t valid_s;
    bool for_gateway; // allows the name GATEWAY_IDENTITY
};
// The file also gets all certificates in the authority's file, and trusts them.
bool authority_certify(const char *authority, const struct authority_order *order, const char *path,
                       char error[256]);
bool authority_pre_share(const char *secret, const struct authority_order *order, const char *path,
                         char error[256]);

#endif
