// Converts the DER of a private key to OpenSSL's object.
//
// OpenSSL's decoders free their copies of the DER without wiping them. So this module reads the
// usual kinds itself, and passes only their numbers, which EVP_PKEY_free() wipes: Ed25519 and Ed448
// (RFC 8410), ECDSA on NIST's curves with its public key (RFC 5915), and RSA with two primes (RFC
// 8017), each also within PKCS#8 (RFC 5958). OpenSSL decodes any other kind.
#ifndef CONCLAVE_SECURITY_PRIVATE_KEY_H
#define CONCLAVE_SECURITY_PRIVATE_KEY_H

#include "libraries.h"

// The caller frees the key, and calls undumped_wipe_traces(). NULL: it is damaged or encrypted.
EVP_PKEY *private_key_decode(const uint8_t *der, size_t length);

#endif
