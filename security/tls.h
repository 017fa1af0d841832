// What both sides of a handshake share: the settings of TLS, and its two streams of bytes.
#ifndef CONCLAVE_SECURITY_TLS_H
#define CONCLAVE_SECURITY_TLS_H

#include "key_file.h"

#define TLS_STREAM_MAX 16384u // in each direction: enough for four large RSA certificates

struct tls {
    SSL *ssl; // NULL: the session has ended, but its output can still be sent
    BIO *in, *out;
    uint32_t received; // bytes that have gone in
    uint32_t produced; // bytes in `output`
    uint8_t output[TLS_STREAM_MAX];
};

// Whether file->others[number] is a trust anchor. Marked and self-signed certificates are anchors.
// If none is self-signed, the highest intermediates are, but not their siblings under the same
// root. Those from a directory's tls.crt (`only_sent`) never count. "Marked" means a PEM block
// TRUSTED CERTIFICATE.
bool tls_is_anchor(const struct key_file *file, uint32_t number);
bool tls_has_issuer(const struct key_file *file, const X509 *certificate); // compares only names
// Creates a context for TLS 1.3 only, with any certificates and key of the file. NULL: see `error`.
SSL_CTX *tls_create_context(const struct key_file *file, SSL_verify_cb verify, char error[256]);
int tls_verify(int valid, X509_STORE_CTX *store); // `verify` must end with this
SSL_SESSION *tls_pre_shared_session(SSL *ssl, const uint8_t key[CIPHER_SECRET_BYTES]);

// `owner` is what tls_owner() returns in callbacks. False: no memory.
bool tls_begin(struct tls *tls, SSL_CTX *context, bool server, void *owner);
void *tls_owner(const SSL *ssl);
void tls_end(struct tls *tls);
// True: the datagram has the next bytes of the stream, and OpenSSL now has them.
bool tls_take(struct tls *tls, const struct sealed_tls *datagram);
void tls_collect(struct tls *tls); // takes what OpenSSL has written
// Fills in all but head and cookie, with the output from this offset on.
void tls_fill(const struct tls *tls, uint32_t offset, struct sealed_tls *datagram);
// Says why a call of OpenSSL returned `result`. NULL: OpenSSL only needs more bytes.
const char *tls_failure(const struct tls *tls, int result);
bool tls_got_alert(void); // after a failure: the other side has ended the handshake
bool tls_export_secret(const struct tls *tls, uint8_t secret[CIPHER_SECRET_BYTES]); // the ticket's

// ---------------------------------------------------------------- versions
// ALPN chooses the version, so the handshake proves the choice. A side that names none has version 1.

struct tls_protocol {
    uint8_t version;
    enum tls_caller { TLS_CLIENT, TLS_NODE, TLS_GATEWAY } caller;
};
bool tls_offer_protocols(const struct tls *tls, enum tls_caller caller);
// The server's choice among the offers, which have the form of ALPN. NULL: none is known.
const uint8_t *tls_choose_protocol(const uint8_t *offers, uint32_t bytes,
                                   struct tls_protocol *chosen);
struct tls_protocol tls_agreed_protocol(const struct tls *tls);

#endif
