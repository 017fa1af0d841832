// The certificate and key of the listeners, and the authority of their clients.
#ifndef CONCLAVE_GATEWAY_TLS_H
#define CONCLAVE_GATEWAY_TLS_H

#include <glib.h>
#include <openssl/ssl.h>

#include "serve/server.h"

struct server_tls;

struct server_tls *tls_open(const struct tls_options *options, char error[SERVER_ERROR_BYTES]);
// Logs the result. If the files cannot be used, the former ones stay in use.
void tls_reload(struct server_tls *tls);
struct tls_use {
    bool asks_nobody;   // for a certificate
    bool prefers_http1; // if the client offers it
    bool admits_peers;  // see SERVER_PEER_NAME
};
// These reload the files first if they have changed.
SSL *tls_accept(struct server_tls *tls, int fd, struct tls_use use); // NULL: not enough memory
bool tls_has_expired(struct server_tls *tls);
bool tls_names_host(const struct server_tls *tls, const char *host); // a name or an address
void tls_free(struct server_tls *tls);

// Has the client said that it is another gateway? Then it was not asked for a certificate.
bool tls_is_peer(const SSL *ssl);
// The verified certificates of a connection's client, as rpc_certificates() returns them.
GByteArray *tls_peer_chain(const SSL *ssl);
char *tls_peer_subject(const SSL *ssl); // as connection_peer_subject()
const char *tls_take_error(void);       // the reason of OpenSSL's last failure

#endif
