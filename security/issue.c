// Makes a private key and its X.509 certificate in memory. See issue.h.
#include "issue.h"

#include <sys/random.h>
#include <time.h>

bool issue_read_issuer(struct key_file *issuer, const char *path, char error[256]) {
    if (!key_file_read(issuer, path, error)) return false;
    if (issuer->own != NULL) return true;
    snprintf(error, 256, "%.150s has no private key with a certificate", path);
    key_file_close(issuer);
    return false;
}

static EVP_PKEY *make_key(enum authority_key kind) {
    assert(kind < AUTHORITY_KEYS);
    if (kind == AUTHORITY_P256) return openssl.EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    if (kind == AUTHORITY_RSA) return openssl.EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
    return openssl.EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
}

enum authority_key issue_key_of(const X509 *certificate) {
    const EVP_PKEY *key = openssl.X509_get0_pubkey(certificate);
    if (key != NULL && openssl.EVP_PKEY_is_a(key, "ED25519")) return AUTHORITY_ED25519;
    return key != NULL && openssl.EVP_PKEY_is_a(key, "RSA") ? AUTHORITY_RSA : AUTHORITY_P256;
}

static bool add_extension(X509 *certificate, X509 *issuer, int nid, const char *value) {
    X509V3_CTX context = {0};
    if (value == NULL) return true;
    openssl.X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = openssl.X509V3_EXT_conf_nid(NULL, &context, nid, value);
    bool added = extension != NULL && openssl.X509_add_ext(certificate, extension, -1);
    openssl.X509_EXTENSION_free(extension);
    return added;
}

static bool copy_extension(X509 *certificate, const X509 *model, int nid) {
    int at = openssl.X509_get_ext_by_NID(model, nid, -1);
    return at < 0 || openssl.X509_add_ext(certificate, openssl.X509_get_ext(model, at), -1);
}

static bool add_extensions(X509 *certificate, X509 *issuer, const struct subject *subject) {
    bool leaf = subject->usage != NULL || subject->model != NULL;
    if (!add_extension(certificate, issuer, NID_basic_constraints,
                       leaf ? "critical,CA:FALSE" : "critical,CA:TRUE") ||
        !add_extension(certificate, issuer, NID_key_usage,
                       leaf ? "critical,digitalSignature" : "critical,keyCertSign") ||
        !add_extension(certificate, issuer, NID_subject_key_identifier, "hash") ||
        !add_extension(certificate, issuer, NID_authority_key_identifier, leaf ? "keyid" : NULL))
        return false;
    if (subject->model != NULL)
        return copy_extension(certificate, subject->model, NID_ext_key_usage) &&
               copy_extension(certificate, subject->model, NID_subject_alt_name);
    return add_extension(certificate, issuer, NID_ext_key_usage, subject->usage) &&
           add_extension(certificate, issuer, NID_subject_alt_name, subject->other_names);
}

static bool set_name(X509 *certificate, const struct subject *subject) {
    if (subject->model != NULL)
        return openssl.X509_set_subject_name(certificate,
                                             openssl.X509_get_subject_name(subject->model));
    X509_NAME *name = openssl.X509_NAME_new();
    bool is_set =
        name != NULL &&
        openssl.X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8,
                                           (const uint8_t *)subject->common_name, -1, -1, 0) &&
        openssl.X509_set_subject_name(certificate, name);
    openssl.X509_NAME_free(name);
    return is_set;
}

static bool describe(X509 *certificate, const struct subject *subject) {
    uint64_t serial;
    time_t now = time(NULL);
    return getrandom(&serial, sizeof serial, 0) == sizeof serial &&
           openssl.X509_set_version(certificate, X509_VERSION_3) &&
           openssl.ASN1_INTEGER_set_uint64(openssl.X509_get_serialNumber(certificate),
                                           serial | 1) &&
           openssl.X509_time_adj_ex(openssl.X509_getm_notBefore(certificate), 0,
                                    -(long)subject->early_s, &now) &&
           openssl.X509_time_adj_ex(openssl.X509_getm_notAfter(certificate),
                                    (int)(subject->valid_s / 86400),
                                    (long)(subject->valid_s % 86400), &now) &&
           set_name(certificate, subject);
}

bool issue_certificate(struct key_file *file, const struct key_file *issuer,
                       const struct subject *subject, char error[256]) {
    assert(file->key == NULL && file->own == NULL);
    file->key = make_key(subject->key);
    file->own = openssl.X509_new();
    if (file->key != NULL && file->own != NULL && describe(file->own, subject) &&
        openssl.X509_set_pubkey(file->own, file->key) &&
        openssl.X509_set_issuer_name(file->own, openssl.X509_get_subject_name(issuer->own)) &&
        add_extensions(file->own, issuer->own, subject) &&
        openssl.X509_sign(file->own, issuer->key,
                          openssl.EVP_PKEY_is_a(issuer->key, "ED25519") ? NULL
                                                                        : openssl.EVP_sha256()))
        return true;
    const char *reason = openssl.ERR_reason_error_string(openssl.ERR_peek_error());
    snprintf(error, 256, "OpenSSL cannot make the certificate: %s",
             reason != NULL ? reason : "no reason given");
    return false;
}
