// Makes the key files of a cluster, and acts as its certificate authority (CA). Each function
// creates its file with mode 600 (644 if public), and never overwrites one. False: see `error`.
#ifndef CONCLAVE_SECURITY_AUTHORITY_H
#define CONCLAVE_SECURITY_AUTHORITY_H

#include <stdint.h>

#include "voters.h"

// Ed25519 is the fastest, but the TLS libraries of gRPC and of older Java cannot use it.
enum authority_key { AUTHORITY_ED25519, AUTHORITY_P256, AUTHORITY_RSA, AUTHORITY_KEYS };
#define AUTHORITY_KEY_NAMES "ed25519|p256|rsa"

bool authority_new_secret(const char *path, char error[256]);
bool authority_copy_secret(const char *from, const char *path, char error[256]);
// Makes a CA: a private key with a self-signed certificate, valid for 20 years.
bool authority_new(const char *path, uint64_t cluster, char error[256]);

// The same for the Byzantine mode. All credentials that this CA certifies get the list of voters.
bool authority_new_for(const char *path, const struct voter_list *voters, char error[256]);
// The same with another kind of key than Ed25519. The list may have no voters.
bool authority_new_with(const char *path, const struct voter_list *voters, enum authority_key key,
                        char error[256]);
// Writes a public file with only the certificates of the CA's file. An existing public file stays
// if it has the CA's own certificate, and is replaced otherwise.
bool authority_publish(const char *authority, const char *path, char error[256]);

struct new_voters { // the caller zeroes it, sets list.cluster, and wipes it after use
    struct voter_list list;
    uint8_t secrets[BFT_NODES_MAX][CIPHER_SECRET_BYTES];
};
bool authority_add_voter(struct new_voters *voters, uint16_t id, char error[256]);
// Writes the list with this node's secret. With id 0: only the list, which everybody may read.
bool authority_write_voter(const struct new_voters *voters, uint16_t id, const char *path,
                           char error[256]);

struct authority_parameters { // the credentials to issue
    const char *name;         // of a client. NULL: for a node
    uint16_t node;
    uint64_t valid_s;
    bool for_gateway; // allows the name GATEWAY_IDENTITY
    enum authority_key key;
};
// Writes a new key and its certificate, and all certificates of the CA's file as trusted ones.
bool authority_certify(const char *authority, const struct authority_parameters *parameters,
                       const char *path, char error[256]);
// Writes one file with only the key, and one with its certificate and any list of voters.
bool authority_certify_apart(const char *authority, const struct authority_parameters *parameters,
                             const char *key_path, const char *certificate_path, char error[256]);
// Writes a client's pre-shared key, which is derived from the cluster's secret in that file.
bool authority_pre_share(const char *secret, const struct authority_parameters *parameters,
                         const char *path, char error[256]);

// ---------------------------------------------------------------- the listeners of gateways
// The listeners have an authority of their own, and all its keys are P-256. So every TLS library
// can verify them, whatever the cluster's authority is.

#define AUTHORITY_HOSTS_MAX  64u
#define AUTHORITY_HOST_BYTES 254u

struct authority_hosts { // names and addresses by which clients reach a listener
    uint32_t count;
    char list[AUTHORITY_HOSTS_MAX][AUTHORITY_HOST_BYTES];
};
// Adds a DNS name, which may begin with "*.", or an IP address, which may be in brackets. Returns
// NULL, or what is wrong with the host, as words that follow its name.
const char *authority_add_host(struct authority_hosts *hosts, const char *text, size_t length);

bool authority_new_for_listeners(const char *path, char error[256]);
// Writes a file with a new key and its certificate. There must be at least one host.
bool authority_certify_listener(const char *authority, const struct authority_hosts *hosts,
                                uint64_t valid_s, const char *path, char error[256]);

#endif
