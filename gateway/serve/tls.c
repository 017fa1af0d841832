// Loads, configures and reloads the TLS context of listeners. See serve_private.h.
#include "libraries.h" // before OpenSSL's headers

#include <sys/stat.h>

#include "common/metrics.h"
#include "logging.h"
#include "serve/serve_private.h"

struct versions { // of the three files
    struct {
        uint64_t inode, bytes;
        struct timespec changed;
    } files[3];
};

struct server_tls {
    const struct tls_options *options;
    SSL_CTX *context;
    time_t end_s;             // of the certificate
    struct versions versions; // when the files were last read, with or without success
};

const char *tls_take_error(void) {
    unsigned long code = ERR_get_error();
    const char *reason =
        ERR_SYSTEM_ERROR(code) ? g_strerror(ERR_GET_REASON(code)) : ERR_reason_error_string(code);
    ERR_clear_error();
    return reason != NULL ? reason : "unknown error";
}

static struct versions find_versions(const struct tls_options *options) {
    const char *paths[] = {options->certificate, options->key, options->client_authority};
    struct versions versions = {0};
    for (size_t i = 0; i < G_N_ELEMENTS(paths); i++) {
        struct stat status;
        if (stat(paths[i], &status) != 0) continue;
        versions.files[i].inode = status.st_ino;
        versions.files[i].bytes = (uint64_t)status.st_size;
        versions.files[i].changed = status.st_ctim;
    }
    return versions;
}

enum trait { PREFERS_HTTP1 = 1, ADMITS_PEERS = 2, IS_PEER = 4 }; // in a connection's app data

static unsigned traits_of(const SSL *ssl) {
    return GPOINTER_TO_UINT(SSL_get_app_data(ssl));
}

bool tls_is_peer(const SSL *ssl) {
    return traits_of(ssl) & IS_PEER;
}

// A client can send a second hello with other names. So the connection stays a peer's for good.
static void take_for_peer(SSL *ssl) {
    SSL_set_app_data(ssl, GUINT_TO_POINTER(traits_of(ssl) | IS_PEER));
    SSL_set_verify(ssl, SSL_VERIFY_NONE, NULL);
}

static int choose_protocol(SSL *ssl, const uint8_t **chosen, uint8_t *length,
                           const uint8_t *offered, unsigned offered_bytes, void *context) {
    static const char *const orders[] = {"\2h2\10http/1.1", "\10http/1.1\2h2"};
    static const char peers[] = SERVER_PEER_ALPN;
    if ((traits_of(ssl) & ADMITS_PEERS) &&
        bytes_equal((struct bytes){offered, offered_bytes}, bytes_of_text(peers)))
        take_for_peer(ssl);
    struct bytes ours =
        bytes_of_text(tls_is_peer(ssl) ? peers : orders[traits_of(ssl) & PREFERS_HTTP1]);
    uint8_t *match;
    if (SSL_select_next_proto(&match, length, ours.data, (unsigned)ours.length, offered,
                              offered_bytes) != OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_NOACK;
    *chosen = match;
    return SSL_TLSEXT_ERR_OK;
}

// Without this, OpenSSL would ask on the terminal.
static int refuse_password(char *password, int room, int writing, void *context) {
    return -1;
}

// For TLS 1.2. HTTP/2 forbids most others: RFC 9113, section 9.2.2.
static bool suits_http2(const SSL_CIPHER *cipher) {
    int kind = SSL_CIPHER_get_cipher_nid(cipher);
    return SSL_CIPHER_get_kx_nid(cipher) == NID_kx_ecdhe &&
           (kind == NID_aes_128_gcm || kind == NID_aes_256_gcm || kind == NID_chacha20_poly1305);
}

// A new context has the policy of the host's openssl.cnf. This only takes away from that.
static void narrow_policy(SSL_CTX *context) {
    const STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(context);
    g_autoptr(GString) names = g_string_new(NULL);
    for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); i++) {
        const SSL_CIPHER *cipher = sk_SSL_CIPHER_value(ciphers, i);
        if (suits_http2(cipher)) g_string_append_printf(names, "%s:", SSL_CIPHER_get_name(cipher));
    }
    bool has_ciphers = names->len > 0 && SSL_CTX_set_cipher_list(context, names->str) == 1;
    long oldest = has_ciphers ? TLS1_2_VERSION : TLS1_3_VERSION;
    if (SSL_CTX_get_min_proto_version(context) < oldest)
        SSL_CTX_set_min_proto_version(context, oldest);
}

// Sessions are not resumed, so each connection shows a certificate that is valid now.
static void configure(SSL_CTX *context) {
    narrow_policy(context);
    SSL_CTX_set_options(context,
                        SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set_alpn_select_cb(context, choose_protocol, NULL);
    SSL_CTX_set_default_passwd_cb(context, refuse_password);
}

static bool explain(const char *path, const char *content, char error[SERVER_ERROR_BYTES]) {
    g_snprintf(error, SERVER_ERROR_BYTES, "cannot use %.300s: %s. It must contain %s, in PEM", path,
               tls_take_error(), content);
    return false;
}

static bool read_files(SSL_CTX *context, const struct tls_options *options,
                       char error[SERVER_ERROR_BYTES]) {
    if (SSL_CTX_use_certificate_chain_file(context, options->certificate) != 1)
        return explain(options->certificate, "the gateway's certificate", error);
    if (SSL_CTX_use_PrivateKey_file(context, options->key, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(context) != 1)
        return explain(options->key, "the key of the certificate, without a password", error);
    if (options->client_authority[0] != 0 && !authorities_trust(context, options))
        return explain(options->client_authority, "the certificates of authorities", error);
    return true;
}

static void note_expiry(struct server_tls *tls, const X509 *certificate) {
    struct tm begin, end;
    if (ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &begin) == 1)
        metrics[GAUGE_TLS_BEGIN] = (uint64_t)MAX(timegm(&begin), 0);
    if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1) return;
    time_t end_s = tls->end_s = timegm(&end);
    metrics[GAUGE_TLS_EXPIRY] = (uint64_t)MAX(end_s, 0);
    if (end_s < time(NULL))
        log_line(LEVEL_WARNING,
                 "[tls] certificate has expired, so clients will refuse it. Renew it");
}

static bool load(struct server_tls *tls, char error[SERVER_ERROR_BYTES]) {
    tls->versions = find_versions(tls->options);
    ERR_clear_error(); // or an older error would be given as the reason
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    if (context == NULL) {
        g_snprintf(error, SERVER_ERROR_BYTES, "cannot start OpenSSL: %s", tls_take_error());
        return false;
    }
    configure(context);
    if (!read_files(context, tls->options, error)) {
        SSL_CTX_free(context);
        return false;
    }
    authorities_warn_of_keys(tls->options);
    note_expiry(tls, SSL_CTX_get0_certificate(context));
    SSL_CTX_free(tls->context); // its connections keep it alive
    tls->context = context;
    return true;
}

struct server_tls *tls_open(const struct tls_options *options, char error[SERVER_ERROR_BYTES]) {
    g_autofree struct server_tls *tls = g_new0(struct server_tls, 1);
    tls->options = options;
    return load(tls, error) ? g_steal_pointer(&tls) : NULL;
}

void tls_reload(struct server_tls *tls) {
    char error[SERVER_ERROR_BYTES];
    if (!own_warning_set(WARNING_TLS_FILES, !load(tls, error))) {
        log_line(LEVEL_INFO, "read the files of [tls] again");
        return;
    }
    metrics[COUNT_TLS_RELOAD_FAILURES]++;
    log_line(LEVEL_WARNING, "%s. The former files of [tls] stay in use", error);
}

static void refresh(struct server_tls *tls) {
    struct versions now = find_versions(tls->options);
    if (memcmp(&now, &tls->versions, sizeof now) != 0) tls_reload(tls);
}

bool tls_has_expired(struct server_tls *tls) {
    refresh(tls);
    return tls->end_s < time(NULL);
}

bool tls_names_host(const struct server_tls *tls, const char *host) {
    X509 *certificate = SSL_CTX_get0_certificate(tls->context);
    return X509_check_ip_asc(certificate, host, 0) == 1 ||
           X509_check_host(certificate, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1;
}

SSL *tls_accept(struct server_tls *tls, int fd, struct tls_use use) {
    refresh(tls);
    SSL *ssl = SSL_new(tls->context);
    if (ssl == NULL || SSL_set_fd(ssl, fd) != 1) {
        SSL_free(ssl);
        return NULL;
    }
    if (use.asks_nobody) SSL_set_verify(ssl, SSL_VERIFY_NONE, NULL);
    unsigned traits =
        (use.prefers_http1 ? PREFERS_HTTP1 : 0) | (use.admits_peers ? ADMITS_PEERS : 0);
    SSL_set_app_data(ssl, GUINT_TO_POINTER(traits));
    SSL_set_accept_state(ssl);
    return ssl;
}

GByteArray *tls_peer_chain(const SSL *ssl) {
    GByteArray *bytes = g_byte_array_new();
    STACK_OF(X509) *chain =
        SSL_get_verify_result(ssl) == X509_V_OK ? SSL_get0_verified_chain(ssl) : NULL;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        uint8_t *der = NULL;
        int length = i2d_X509(sk_X509_value(chain, i), &der);
        if (length > 0) g_byte_array_append(bytes, der, (guint)length);
        OPENSSL_free(der);
    }
    return bytes;
}

char *tls_peer_subject(const SSL *ssl) {
    const X509 *peer =
        SSL_get_verify_result(ssl) == X509_V_OK ? SSL_get0_peer_certificate(ssl) : NULL;
    BIO *text = peer != NULL ? BIO_new(BIO_s_mem()) : NULL;
    char *subject = NULL, *bytes;
    if (text != NULL && X509_NAME_print_ex(text, X509_get_subject_name(peer), 0,
                                           XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB) > 0) {
        long length = BIO_get_mem_data(text, &bytes);
        subject = g_strndup(bytes, (gsize)length);
    }
    BIO_free(text);
    return subject;
}

void tls_free(struct server_tls *tls) {
    SSL_CTX_free(tls->context);
    g_free(tls);
}
