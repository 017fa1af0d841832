// Parses key files: PEM blocks with certificates, private keys and secrets. See key_file.h.
#include "key_file.h"

#include <string.h>

#include "base.h"
#include "key_text.h"
#include "pem.h"
#include "private_key.h"
#include "undumped.h"

uint32_t pre_shared_secret_id(const uint8_t secret[CIPHER_SECRET_BYTES]) {
    uint32_t id;
    cipher_derive(secret, "pre-shared id", "", 0, &id, sizeof id);
    return id;
}

void pre_shared_derive(const uint8_t secret[CIPHER_SECRET_BYTES], struct pre_shared_key *key) {
    cipher_derive(secret, "pre-shared key", &key->label, pre_shared_label_bytes(&key->label),
                  key->key, sizeof key->key);
}

uint64_t pre_shared_fingerprint(const struct pre_shared_key *key) {
    uint64_t fingerprint;
    cipher_derive(key->key, "fingerprint", "", 0, &fingerprint, sizeof fingerprint);
    return fingerprint;
}

// ---------------------------------------------------------------- blocks
// These return NULL, or what is wrong with the file.

// OpenSSL can append rules to a trusted certificate, also some that reject it. Such a block is left out.
static const char *parse_certificate(struct key_file *file, const uint8_t *bytes, long length,
                                     bool marked) {
    const uint8_t *end = bytes + length;
    if (file->other_count == KEY_FILE_CERTIFICATES) return "has more than 16 certificates";
    X509 *certificate = openssl.d2i_X509(NULL, &bytes, length);
    if (certificate == NULL) return "has a damaged certificate";
    if (marked && bytes != end) {
        openssl.X509_free(certificate);
        return NULL;
    }
    file->marked[file->other_count] = marked;
    file->others[file->other_count++] = certificate;
    return NULL;
}

static const char *parse_private_key(struct key_file *file, const uint8_t *bytes, long length) {
    if (file->key != NULL) return "has more than one private key";
    file->key_der_bytes = (size_t)length;
    if ((file->key_der = undumped_alloc(file->key_der_bytes)) == NULL)
        return "does not fit into memory";
    file->key = private_key_decode(memcpy(file->key_der, bytes, (size_t)length), (size_t)length);
    return file->key == NULL ? "has a private key that is damaged or needs a password" : NULL;
}

static const char *parse_secret(struct key_file *file, const uint8_t *bytes, long length) {
    if (file->secrets.count == SECRETS_MAX) return "has more than two secrets";
    if (length != CIPHER_SECRET_BYTES) return "has a secret that is not 32 bytes long";
    memcpy(file->secrets.list[file->secrets.count++], bytes, CIPHER_SECRET_BYTES);
    return NULL;
}

static const char *parse_pre_shared(struct key_file *file, const uint8_t *bytes, long length) {
    struct pre_shared_key *key = &file->pre_shared;
    if (file->has_pre_shared) return "has more than one pre-shared key";
    if (length <= (long)sizeof *key) memcpy(key, bytes, (size_t)length);
    file->has_pre_shared = length == (long)(sizeof key->key + pre_shared_label_bytes(&key->label));
    return file->has_pre_shared ? NULL : "has a damaged pre-shared key";
}

static const char *parse_voters(struct key_file *file, const uint8_t *bytes, long length) {
    struct voter_list list;
    if (!voter_list_parse(&list, bytes, (size_t)length)) return "has a damaged list of voters";
    if (file->voters.count != 0 && memcmp(&file->voters, &list, sizeof list) != 0)
        return "has two different lists of voters";
    file->voters = list;
    return NULL;
}

static const char *parse_voter_secret(struct key_file *file, const uint8_t *bytes, long length) {
    if (file->has_voter_secret) return "has more than one voter's secret";
    if (length != CIPHER_SECRET_BYTES) return "has a voter's secret that is not 32 bytes long";
    memcpy(file->voter_secret, bytes, CIPHER_SECRET_BYTES);
    file->has_voter_secret = true;
    return NULL;
}

static const char *take_block(struct key_file *file, const char *name, const uint8_t *bytes,
                              long length) {
    if (strcmp(name, "CERTIFICATE") == 0) return parse_certificate(file, bytes, length, false);
    if (strcmp(name, "TRUSTED CERTIFICATE") == 0)
        return parse_certificate(file, bytes, length, true);
    if (strstr(name, "PRIVATE KEY") != NULL) return parse_private_key(file, bytes, length);
    if (strcmp(name, KEY_FILE_VOTERS) == 0) return parse_voters(file, bytes, length);
    if (strcmp(name, KEY_FILE_VOTER_SECRET) == 0) return parse_voter_secret(file, bytes, length);
    if (strcmp(name, KEY_FILE_SECRET) == 0) return parse_secret(file, bytes, length);
    if (strcmp(name, KEY_FILE_PRE_SHARED) == 0) return parse_pre_shared(file, bytes, length);
    return NULL;
}

static const char *parse_blocks(struct key_file *file, char *text, size_t bytes) {
    struct pem_text rest = {text, text + bytes};
    struct pem_block block;
    enum pem_result result = pem_next(&rest, &block);
    if (result == PEM_END)
        return memchr(text, 0, bytes) != NULL ? "is binary or UTF-16, and not a PEM file"
                                              : "has no line that begins with -----BEGIN";
    for (; result == PEM_BLOCK; result = pem_next(&rest, &block)) {
        const char *wrong = take_block(file, block.name, block.bytes, (long)block.length);
        if (wrong != NULL) return wrong;
    }
    return result == PEM_END ? NULL : "has a block that is damaged or cut off";
}

static const char *take_text(struct key_file *file, char *text, size_t bytes) {
    char *line = memmem(text, bytes, KEY_TEXT_AUTHORITIES, strlen(KEY_TEXT_AUTHORITIES));
    const char *wrong = parse_blocks(file, text, line != NULL ? (size_t)(line - text) : bytes);
    if (wrong != NULL || line == NULL) return wrong;
    for (uint32_t i = 0; i < file->other_count; i++) file->only_sent[i] = true;
    char *rest = line + strlen(KEY_TEXT_AUTHORITIES);
    size_t left = (size_t)(text + bytes - rest);
    return memmem(rest, left, "-----BEGIN", 10) != NULL
               ? parse_blocks(file, rest, left)
               : "has no authority in its ca.crt or authority.crt";
}

static const char *separate_own_certificate(struct key_file *file) {
    for (uint32_t i = 0; i < file->other_count && file->key != NULL; i++) {
        if (!openssl.X509_check_private_key(file->others[i], file->key)) continue;
        file->own = file->others[i];
        file->others[i] = file->others[--file->other_count];
        file->marked[i] = file->marked[file->other_count];
        file->only_sent[i] = file->only_sent[file->other_count];
        return NULL;
    }
    return file->key != NULL ? "has no certificate for its private key" : NULL;
}

int key_file_find(const struct key_file *file, const X509 *certificate) {
    for (uint32_t i = 0; i < file->other_count; i++)
        if (openssl.X509_cmp(file->others[i], certificate) == 0) return (int)i;
    return -1;
}

// Of several certificates of one issuer, the one that lasts longest counts.
uint64_t key_file_end_s(const struct key_file *file, X509 *certificate) {
    uint64_t end_s = certificate_end_s(certificate);
    for (uint32_t depth = 0; depth < file->other_count; depth++) {
        X509 *issuer = NULL;
        for (uint32_t i = 0; i < file->other_count; i++)
            if (openssl.X509_check_issued(file->others[i], certificate) == X509_V_OK &&
                (issuer == NULL || certificate_end_s(file->others[i]) > certificate_end_s(issuer)))
                issuer = file->others[i];
        if (issuer == NULL) break;
        certificate = issuer;
        end_s = min_u64(end_s, certificate_end_s(issuer));
    }
    return end_s;
}

// ---------------------------------------------------------------- files

enum purpose { FOR_USE, FOR_INSPECTION, FOR_KEY_ALONE };

static bool read_file(struct key_file *file, const char *path, enum purpose purpose,
                      char error[256]) {
    *file = (struct key_file){0};
    if (!openssl_load(error)) return false;
    char *text = undumped_alloc(KEY_TEXT_BYTES);
    if (text == NULL) {
        snprintf(error, 256, "not enough memory to read a key file");
        return false;
    }
    ssize_t length = (purpose == FOR_USE ? key_text_read : key_text_inspect)(path, text, error);
    if (length >= 0) file->digest = credentials_digest_of(text, (size_t)length);
    const char *wrong = length >= 0 ? take_text(file, text, (size_t)length) : NULL;
    if (wrong == NULL && purpose != FOR_KEY_ALONE) wrong = separate_own_certificate(file);
    openssl.ERR_clear_error();
    undumped_free(text, KEY_TEXT_BYTES);
    undumped_wipe_traces();
    if (wrong == NULL) return length >= 0;
    snprintf(error, 256, "the key file %.150s %s", path, wrong);
    key_file_close(file);
    return false;
}

bool key_file_read(struct key_file *file, const char *path, char error[256]) {
    return read_file(file, path, FOR_USE, error);
}

bool key_file_inspect(struct key_file *file, const char *path, char error[256]) {
    return read_file(file, path, FOR_INSPECTION, error);
}

bool key_file_inspect_key(struct key_file *file, const char *path, char error[256]) {
    return read_file(file, path, FOR_KEY_ALONE, error);
}

bool key_file_of_pre_shared(struct key_file *file, const uint8_t *bytes, uint32_t length) {
    *file = (struct key_file){0};
    return parse_pre_shared(file, bytes, length) == NULL;
}

void key_file_close(struct key_file *file) {
    openssl.EVP_PKEY_free(file->key);
    undumped_free(file->key_der, file->key_der_bytes);
    openssl.X509_free(file->own);
    for (uint32_t i = 0; i < file->other_count; i++) openssl.X509_free(file->others[i]);
    explicit_bzero(file, sizeof *file);
}
