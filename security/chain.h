// Chains of certificates, as a node checks them.
#ifndef CONCLAVE_SECURITY_CHAIN_H
#define CONCLAVE_SECURITY_CHAIN_H

#include "certificate.h"

uint32_t chain_issuer_of(const X509 *anchor); // for struct ticket_origin
// Gives the ticket the issuer of a verified chain, and the end of its first certificate that ends.
void chain_describe(STACK_OF(X509) * chain, struct ticket *ticket);

struct chain_check {
    SSL_CTX *context; // has the authorities
    X509 *certificate;
    STACK_OF(X509) * intermediates;
    int purpose; // X509_PURPOSE_*
};
// Judges as TLS would, and then calls chain_describe(). Returns NULL, or why the certificate is not trusted.
const char *chain_verify(const struct chain_check *check, struct ticket *ticket);

// Reads certificates in DER, one after the other. NULL: there is none, or the bytes have anything else.
STACK_OF(X509) * chain_parse(const uint8_t *bytes, uint32_t length);
void chain_free(STACK_OF(X509) * chain); // may be NULL

#endif
