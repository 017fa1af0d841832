// The certificate and key of the listeners, and the authority of their clients.
#ifndef CONCLAVE_GATEWAY_TLS_H
#define CONCLAVE_GATEWAY_TLS_H

#include <glib.h>
#include <openssl/ssl.h>

#include "serve/server.h"

struct tls;

struct tls *tls_open(const struct tls_options *options, char error[SERVER_ERROR_BYTES]);
// Logs the result. If the files cannot be used, the former ones stay in use.
void tls_reload(struct tls *tls);
// Reloads the files first if they have changed. NULL: not enough memory.
SSL *tls_accept(struct tls *tls, int fd);
void tls_free(struct tls *tls);

// The verified certificates of a connection's client, as rpc_certificates() returns them.
GByteArray *tls_peer_chain(const SSL *ssl);
const char *tls_take_error(void); // the reason of OpenSSL's last failure

#endif
