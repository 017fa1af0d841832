// Sets which CAs a listener trusts for client certificates. See serve_private.h.
#include "libraries.h" // before OpenSSL's headers

#include "serve/serve_private.h"

#include "../../security/tls.h"
#include "common/metrics.h"
#include "key_text.h"
#include "logging.h"

// If the file has the key of an authority, key_file_inspect() takes that one for the file's own.
static void list_own_as_authority(struct key_file *file) {
    if (file->own == NULL || X509_check_ca(file->own) == 0 ||
        file->other_count == KEY_FILE_CERTIFICATES)
        return;
    file->marked[file->other_count] = false;
    file->others[file->other_count++] = g_steal_pointer(&file->own);
}

static bool trusts_intermediate(const struct key_file *file) {
    for (uint32_t i = 0; i < file->other_count; i++)
        if (tls_is_anchor(file, i) && X509_self_signed(file->others[i], 0) != 1) return true;
    return false;
}

// A partial chain ends at any certificate of the store, so that must have only the anchors.
static bool keep_only_anchors(SSL_CTX *context, const struct key_file *file) {
    X509_STORE *store = X509_STORE_new();
    if (store == NULL) return false;
    SSL_CTX_set_cert_store(context, store);
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    for (uint32_t i = 0; i < file->other_count; i++)
        if (tls_is_anchor(file, i) && X509_STORE_add_cert(store, file->others[i]) != 1)
            return false;
    return true;
}

// A file that a node could not read, such as a large bundle, is trusted only for its roots.
static bool trust_intermediates(SSL_CTX *context, const char *path) {
    struct key_file file;
    if (!key_file_inspect(&file, path, (char[256]){0})) return true;
    list_own_as_authority(&file);
    bool good = !trusts_intermediate(&file) || keep_only_anchors(context, &file);
    key_file_close(&file);
    return good;
}

bool authorities_trust(SSL_CTX *context, const struct tls_options *options) {
    const char *path = options->client_authority;
    if (!openssl_load((char[256]){0}) || SSL_CTX_load_verify_file(context, path) != 1 ||
        !trust_intermediates(context, path))
        return false;
    SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(path));
    SSL_CTX_set_verify(context,
                       SSL_VERIFY_PEER |
                           (options->requires_certificate ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                       tls_verify);
    return true;
}

void authorities_warn_of_keys(const struct tls_options *options) {
    g_autofree char *text = g_malloc(KEY_TEXT_BYTES);
    char error[256];
    if (own_warning_set(WARNING_TLS_KEY_READABLE,
                        g_file_test(options->key, G_FILE_TEST_IS_REGULAR) &&
                            key_text_read(options->key, text, error) < 0))
        log_line(LEVEL_WARNING, "[tls] key: %s", error);
    ssize_t length = g_file_test(options->client_authority, G_FILE_TEST_IS_REGULAR)
                         ? key_text_inspect(options->client_authority, text, error)
                         : 0;
    if (own_warning_set(WARNING_AUTHORITY_KEY,
                        length > 0 && g_strstr_len(text, length, "PRIVATE KEY-----") != NULL))
        log_line(LEVEL_WARNING,
                 "[tls] client_authority: %s contains a private key, but the gateway needs only "
                 "certificates. An authority's key can make any identity, so remove it from this "
                 "host",
                 options->client_authority);
    explicit_bzero(text, KEY_TEXT_BYTES);
}
