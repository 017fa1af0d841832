// Which client certificates a listener accepts. The rules are those of the nodes (security/tls.h).
#ifndef CONCLAVE_GATEWAY_AUTHORITIES_H
#define CONCLAVE_GATEWAY_AUTHORITIES_H

#include <openssl/ssl.h>

#include "serve/server.h"

// Makes the context ask for certificates. False: OpenSSL's queue of errors has the reason.
bool authorities_trust(SSL_CTX *context, const struct tls_options *options);
// Logs it if a private key is in the file of authorities, or if others can read the listener's.
void authorities_warn_of_keys(const struct tls_options *options);

#endif
