// AES-128-GCM and HMAC-SHA256. Only cipher_create() allocates or calls the system.
#ifndef CONCLAVE_SECURITY_CIPHER_H
#define CONCLAVE_SECURITY_CIPHER_H

#include <stddef.h>
#include <stdint.h>

#define CIPHER_SECRET_BYTES 32u
#define CIPHER_IV_BYTES     12u
#define CIPHER_TAG_BYTES    16u

enum cipher_choice {
    CIPHER_FASTEST, // Intel's ipsec-mb if it is installed and the CPU has AES instructions
    CIPHER_OPENSSL,
};

struct cipher; // for one thread at a time
// Call this before any other function of this file. NULL: see `error`.
struct cipher *cipher_create(enum cipher_choice choice, char error[256]);
void cipher_destroy(struct cipher *cipher);
void cipher_forget(struct cipher *cipher); // frees a cipher at exit, after OpenSSL's cleanup
const char *cipher_name(const struct cipher *cipher); // "ipsec-mb" or "OpenSSL"

struct cipher_key { // works only with ciphers that have the same cipher_name()
    _Alignas(64) uint8_t schedule[1280];
};
void cipher_set_key(const struct cipher *cipher, struct cipher_key *key, const uint8_t bytes[16]);

struct cipher_text {
    const uint8_t *iv;  // never the same twice for one key
    const void *header; // authenticated, but not encrypted
    uint32_t header_bytes;
    const void *from;
    void *to; // may be the same as `from`
    uint32_t bytes;
};
void cipher_seal(struct cipher *cipher, const struct cipher_key *key,
                 const struct cipher_text *text, uint8_t tag[CIPHER_TAG_BYTES]);
// False: the tag is wrong, and `to` has garbage.
bool cipher_open(struct cipher *cipher, const struct cipher_key *key,
                 const struct cipher_text *text, const uint8_t tag[CIPHER_TAG_BYTES]);

// Writes the first `length` bytes, at most 32, of the HMAC of the label, its terminating zero, and
// the data. Each purpose has a label of its own.
void cipher_derive(const uint8_t secret[CIPHER_SECRET_BYTES], const char *label, const void *data,
                   size_t bytes, void *out, size_t length);

struct cipher_hash { // SHA-256
    uint64_t state[14];
};
void cipher_hash_begin(struct cipher_hash *hash);
void cipher_hash_add(struct cipher_hash *hash, const void *bytes, size_t length);
void cipher_hash_end(struct cipher_hash *hash, uint8_t digest[32]);

bool cipher_equal(const uint8_t a[16], const uint8_t b[16]); // in constant time

struct cipher_random { // unpredictable numbers without a system call
    uint8_t seed[CIPHER_SECRET_BYTES];
    uint64_t drawn;
};
void cipher_draw(struct cipher_random *random, void *out, size_t length); // at most 32 bytes

#endif
