// Files with keys. They consist of PEM blocks in any order, and text between the blocks is ignored.
#ifndef CONCLAVE_SECURITY_KEY_FILE_H
#define CONCLAVE_SECURITY_KEY_FILE_H

#include "certificate.h"
#include "credentials_cache.h"
#include "voters.h"

#define KEY_FILE_CERTIFICATES 16u
#define KEY_FILE_SECRET       "CONCLAVE CLUSTER SECRET"
#define KEY_FILE_VOTERS       "CONCLAVE VOTERS"
#define KEY_FILE_VOTER_SECRET "CONCLAVE VOTER SECRET"
#define KEY_FILE_PRE_SHARED   "CONCLAVE PRE-SHARED KEY"

// A pre-shared key is derived from the cluster's secret and a label, so nodes need no list of keys.
struct pre_shared_label { // TLS sends it unencrypted, without the unused part of the name
    uint32_t secret;      // which of the cluster's secrets
    uint32_t reserved;
    uint64_t expires_s;
    struct identity identity;
};
struct pre_shared_key {
    uint8_t key[CIPHER_SECRET_BYTES];
    struct pre_shared_label label;
};
static inline size_t pre_shared_label_bytes(const struct pre_shared_label *label) {
    return offsetof(struct pre_shared_label, identity.name) + label->identity.name_length;
}
uint32_t pre_shared_secret_id(const uint8_t secret[CIPHER_SECRET_BYTES]);
void pre_shared_derive(const uint8_t secret[CIPHER_SECRET_BYTES], struct pre_shared_key *key);
uint64_t pre_shared_fingerprint(const struct pre_shared_key *key); // tells nothing about the key

struct key_file {
    EVP_PKEY *key; // NULL: none
    // The DER of the key as it was read, in pages that core dumps leave out. See private_key.h.
    uint8_t *key_der;
    size_t key_der_bytes;
    X509 *own; // the certificate of that key. NULL: none
    uint32_t other_count;
    X509 *others[KEY_FILE_CERTIFICATES]; // CAs and intermediates. See tls_is_anchor()
    bool marked[KEY_FILE_CERTIFICATES];  // the certificate's block is a TRUSTED CERTIFICATE
    // The certificate is from a directory's tls.crt, and never trusted.
    bool only_sent[KEY_FILE_CERTIFICATES];
    struct secrets secrets;
    bool has_pre_shared;
    struct pre_shared_key pre_shared;
    struct voter_list voters;
    bool has_voter_secret;
    uint8_t voter_secret[CIPHER_SECRET_BYTES];
    struct credentials_digest digest; // of the text that was read
};

// Refuses a file that other users have access to, and reads a pipe only once (key_text.h).
// False: `error` says why, and there is nothing to close.
bool key_file_read(struct key_file *file, const char *path, char error[256]);
// The same for a file that is only inspected, so its permissions are not checked.
bool key_file_inspect(struct key_file *file, const char *path, char error[256]);
// The same for a private key whose certificate is in another file. `own` stays NULL.
bool key_file_inspect_key(struct key_file *file, const char *path, char error[256]);
// Fills in `file` from the decoded block of a pre-shared key. False: the block is damaged.
bool key_file_of_pre_shared(struct key_file *file, const uint8_t *bytes, uint32_t length);
int key_file_find(const struct key_file *file, const X509 *certificate); // in `others`, or -1
// The earliest expiry of this certificate and of the file's CAs above it.
uint64_t key_file_end_s(const struct key_file *file, X509 *certificate);
void key_file_close(struct key_file *file); // frees and wipes the keys

// ---------------------------------------------------------------- key_file_write.c
// Private keys are written in PKCS#8. False: see `error`.

// Refuses a file that exists. The mode is 600, or 644 if nothing in it is secret. "-" is standard
// output.
bool key_file_create(const char *path, const struct key_file *file, char error[256]);
// Replaces a file atomically. Its owner, group and mode stay, and so do links to it.
bool key_file_replace(const char *path, const struct key_file *file, char error[256]);

#endif
