// What both sides of a handshake share: the settings of TLS, and its input and output. See tls.h.
#include "tls.h"

#include <string.h>

// OpenSSL's verify callback. Also accepts a certificate that begins within WIRE_EARLY_S.
int tls_verify(int valid, X509_STORE_CTX *store) {
    if (valid || openssl.X509_STORE_CTX_get_error(store) != X509_V_ERR_CERT_NOT_YET_VALID)
        return valid;
    uint64_t start_s = certificate_start_s(openssl.X509_STORE_CTX_get_current_cert(store));
    if (start_s == 0 || start_s > (uint64_t)time(NULL) + WIRE_EARLY_S) return 0;
    openssl.X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

bool tls_has_issuer(const struct key_file *file, const X509 *certificate) {
    for (uint32_t i = 0; i < file->other_count; i++)
        if (!file->only_sent[i] &&
            openssl.X509_NAME_cmp(openssl.X509_get_issuer_name(certificate),
                                  openssl.X509_get_subject_name(file->others[i])) == 0)
            return true;
    return false;
}

bool tls_is_anchor(const struct key_file *file, uint32_t number) {
    if (file->only_sent[number]) return false;
    if (file->marked[number] || openssl.X509_self_signed(file->others[number], 0) == 1) return true;
    for (uint32_t i = 0; i < file->other_count; i++)
        if (!file->only_sent[i] && openssl.X509_self_signed(file->others[i], 0) == 1) return false;
    return !tls_has_issuer(file, file->others[number]);
}

// Returns NULL, or what is wrong. An intermediate that is trusted is also sent: the other side may trust its root.
static const char *use_certificates(SSL_CTX *context, const struct key_file *file) {
    X509_STORE *store = openssl.SSL_CTX_get_cert_store(context);
    bool trusts = false;
    if (!openssl.SSL_CTX_use_certificate(context, file->own) ||
        (file->key != NULL && !openssl.SSL_CTX_use_PrivateKey(context, file->key)))
        return "OpenSSL does not accept its key; it may be too short";
    openssl.X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    for (uint32_t i = 0; i < file->other_count; i++) {
        bool anchor = tls_is_anchor(file, i),
             root = openssl.X509_self_signed(file->others[i], 0) == 1;
        trusts |= anchor;
        if ((anchor && !openssl.X509_STORE_add_cert(store, file->others[i])) ||
            (!root && !openssl.SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, file->others[i])))
            return "OpenSSL does not accept one of its certificates";
    }
    return trusts ? NULL : "it lacks the authority's own certificate: append that to the file";
}

SSL_CTX *tls_create_context(const struct key_file *file, SSL_verify_cb verify, char error[256]) {
    char groups[] = "X25519"; // OpenSSL's default list takes three times as long
    SSL_CTX *context = openssl.SSL_CTX_new(openssl.TLS_method());
    const char *wrong = "OpenSSL provides no TLS 1.3 with X25519 and AES-128-GCM";
    if (context != NULL &&
        openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION, NULL) &&
        openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, groups) &&
        openssl.SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256"))
        wrong = file->own != NULL ? use_certificates(context, file) : NULL;
    openssl.ERR_clear_error();
    if (wrong != NULL) {
        snprintf(error, 256, "cannot use the credentials: %s", wrong);
        openssl.SSL_CTX_free(context);
        return NULL;
    }
    openssl.SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, verify);
    openssl.SSL_CTX_set_num_tickets(context, 0);
    openssl.SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_CLEANSE_PLAINTEXT);
    openssl.SSL_CTX_clear_options(context, SSL_OP_ENABLE_MIDDLEBOX_COMPAT);
    openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
    openssl.SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_NO_AUTO_CHAIN, NULL);
    return context;
}

SSL_SESSION *tls_pre_shared_session(SSL *ssl, const uint8_t key[CIPHER_SECRET_BYTES]) {
    static const uint8_t aes_128_gcm_sha256[] = {0x13, 0x01};
    SSL_SESSION *session = openssl.SSL_SESSION_new();
    if (session != NULL && openssl.SSL_SESSION_set1_master_key(session, key, CIPHER_SECRET_BYTES) &&
        openssl.SSL_SESSION_set_cipher(session, openssl.SSL_CIPHER_find(ssl, aes_128_gcm_sha256)) &&
        openssl.SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION))
        return session;
    openssl.SSL_SESSION_free(session);
    return NULL;
}

// ---------------------------------------------------------------- one handshake

bool tls_begin(struct tls *tls, SSL_CTX *context, bool server, void *owner) {
    tls->received = tls->produced = 0;
    tls->ssl = openssl.SSL_new(context);
    if (tls->ssl == NULL) return false;
    tls->in = openssl.BIO_new(openssl.BIO_s_mem());
    tls->out = openssl.BIO_new(openssl.BIO_s_mem());
    openssl.SSL_set_bio(tls->ssl, tls->in, tls->out); // it owns them now
    (server ? openssl.SSL_set_accept_state : openssl.SSL_set_connect_state)(tls->ssl);
    if (tls->in == NULL || tls->out == NULL || !openssl.SSL_set_ex_data(tls->ssl, 0, owner))
        tls_end(tls);
    return tls->ssl != NULL;
}

void *tls_owner(const SSL *ssl) {
    return openssl.SSL_get_ex_data(ssl, 0);
}

void tls_end(struct tls *tls) {
    if (tls->ssl == NULL) return;
    openssl.SSL_free(tls->ssl);
    openssl.ERR_clear_error(); // the program may use OpenSSL too
    tls->ssl = NULL;
}

bool tls_take(struct tls *tls, const struct sealed_tls *datagram) {
    if (tls->ssl == NULL || datagram->offset != tls->received || datagram->length == 0 ||
        datagram->length > SEALED_TLS_BYTES || tls->received + datagram->length > TLS_STREAM_MAX)
        return false;
    openssl.ERR_clear_error();
    if (openssl.BIO_write(tls->in, datagram->bytes, (int)datagram->length) <= 0) return false;
    tls->received += datagram->length;
    return true;
}

void tls_collect(struct tls *tls) {
    int bytes = openssl.BIO_read(tls->out, tls->output + tls->produced,
                                 (int)(TLS_STREAM_MAX - tls->produced));
    if (bytes > 0) tls->produced += (uint32_t)bytes;
}

void tls_fill(const struct tls *tls, uint32_t offset, struct sealed_tls *datagram) {
    if (offset > tls->produced) offset = tls->produced;
    datagram->offset = offset;
    datagram->length =
        tls->produced - offset < SEALED_TLS_BYTES ? tls->produced - offset : SEALED_TLS_BYTES;
    datagram->received = tls->received;
    datagram->reserved = 0;
    memset(datagram->bytes, 0, sizeof datagram->bytes);
    memcpy(datagram->bytes, tls->output + offset, datagram->length);
}

bool tls_got_alert(void) {
    int reason = ERR_GET_REASON(openssl.ERR_peek_error());
    return reason >= SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + 255;
}

const char *tls_failure(const struct tls *tls, int result) {
    if (openssl.SSL_get_error(tls->ssl, result) == SSL_ERROR_WANT_READ) return NULL;
    long verified = openssl.SSL_get_verify_result(tls->ssl);
    if (verified != X509_V_OK) return openssl.X509_verify_cert_error_string(verified);
    const char *reason = openssl.ERR_reason_error_string(openssl.ERR_peek_error());
    return reason != NULL ? reason : "TLS has failed";
}

bool tls_export_secret(const struct tls *tls, uint8_t secret[CIPHER_SECRET_BYTES]) {
    static const char label[] = "EXPORTER-conclave-ticket";
    return openssl.SSL_export_keying_material(tls->ssl, secret, CIPHER_SECRET_BYTES, label,
                                              sizeof label - 1, NULL, 0, 0) == 1;
}

// ---------------------------------------------------------------- versions

static const struct {
    const char *name; // after its length
    struct tls_protocol protocol;
} protocols[] = {
    {"\012conclave/2", {2, TLS_CLIENT}},
    {"\017conclave-node/2", {2, TLS_NODE}},
    {"\022conclave-gateway/3", {TICKET_VERSION_OF_GATEWAY, TLS_GATEWAY}}}; // the newest first
#define PROTOCOLS (sizeof protocols / sizeof *protocols)

bool tls_offer_protocols(const struct tls *tls, enum tls_caller caller) {
    char offers[PROTOCOLS * 32], *end = offers;
    for (size_t i = 0; i < PROTOCOLS; i++)
        if (protocols[i].protocol.caller == caller) end = stpcpy(end, protocols[i].name);
    return openssl.SSL_set_alpn_protos(tls->ssl, (const uint8_t *)offers,
                                       (unsigned)(end - offers)) == 0;
}

static bool is_protocol(size_t number, const uint8_t *name, uint32_t length) {
    return length == (uint8_t)protocols[number].name[0] &&
           memcmp(name, protocols[number].name + 1, length) == 0;
}

const uint8_t *tls_choose_protocol(const uint8_t *offers, uint32_t bytes,
                                   struct tls_protocol *chosen) {
    for (size_t i = 0; i < PROTOCOLS; i++)
        for (uint32_t at = 0; at < bytes && offers[at] < bytes - at; at += 1u + offers[at]) {
            if (!is_protocol(i, offers + at + 1, offers[at])) continue;
            *chosen = protocols[i].protocol;
            return offers + at;
        }
    return NULL;
}

struct tls_protocol tls_agreed_protocol(const struct tls *tls) {
    const uint8_t *name;
    unsigned length;
    openssl.SSL_get0_alpn_selected(tls->ssl, &name, &length);
    for (size_t i = 0; i < PROTOCOLS; i++)
        if (is_protocol(i, name, length)) return protocols[i].protocol;
    return (struct tls_protocol){1};
}
