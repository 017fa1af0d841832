// See authority.h. Keys are Ed25519.
#include "authority.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "gateway_identity.h"
#include "key_file.h"

#define AUTHORITY_S     (20 * 366 * 86400ull)
#define COMMON_NAME_MAX 64u // RFC 5280

// ---------------------------------------------------------------- files

static bool write_blocks(BIO *bio, const struct key_file *file) {
    const struct pre_shared_key *key = &file->pre_shared;
    bool written = file->key == NULL ||
                   (openssl.PEM_write_bio_PrivateKey(bio, file->key, NULL, NULL, 0, NULL, NULL) &&
                    openssl.PEM_write_bio_X509(bio, file->own));
    for (uint32_t i = 0; i < file->other_count; i++)
        written = written && openssl.PEM_write_bio_X509(bio, file->others[i]);
    for (uint32_t i = 0; i < file->secrets.count; i++)
        written = written && openssl.PEM_write_bio(bio, KEY_FILE_SECRET, "", file->secrets.list[i],
                                                   CIPHER_SECRET_BYTES);
    if (file->voters.count != 0)
        written = written &&
                  openssl.PEM_write_bio(bio, KEY_FILE_VOTERS, "", (const uint8_t *)&file->voters,
                                        (long)voter_list_bytes(&file->voters));
    if (file->has_voter_secret)
        written = written && openssl.PEM_write_bio(bio, KEY_FILE_VOTER_SECRET, "",
                                                   file->voter_secret, CIPHER_SECRET_BYTES);
    return written &&
           (!file->has_pre_shared ||
            openssl.PEM_write_bio(bio, KEY_FILE_PRE_SHARED, "", (const uint8_t *)key,
                                  (long)(sizeof key->key + pre_shared_label_bytes(&key->label))));
}

// "-" is standard output.
static bool write_file(const char *path, const struct key_file *file, char error[256]) {
    bool named = strcmp(path, "-") != 0;
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, named ? &all : NULL, &before); // a signal must not leave half a file
    int fd = named ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : dup(STDOUT_FILENO);
    BIO *bio = fd >= 0 ? openssl.BIO_new_fd(fd, BIO_NOCLOSE) : NULL;
    bool written = bio != NULL && write_blocks(bio, file) && (!named || fsync(fd) == 0);
    if (!written) snprintf(error, 256, "cannot create %.150s: %s", path, strerror(errno));
    openssl.BIO_free(bio);
    if (fd >= 0) close(fd);
    if (fd >= 0 && named && !written) unlink(path);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return written;
}

// ---------------------------------------------------------------- secrets

bool authority_new_secret(const char *path, char error[256]) {
    struct key_file file = {.secrets.count = 1};
    if (!openssl_load(error)) return false;
    snprintf(error, 256, "the kernel returned no random numbers");
    bool made = getrandom(file.secrets.list[0], CIPHER_SECRET_BYTES, 0) == CIPHER_SECRET_BYTES &&
                write_file(path, &file, error);
    key_file_close(&file);
    return made;
}

bool authority_copy_secret(const char *from, const char *path, char error[256]) {
    struct key_file file;
    if (!key_file_read(&file, from, error)) return false;
    bool made = write_file(path, &file, error);
    key_file_close(&file);
    return made;
}

bool authority_pre_share(const char *secret, const struct authority_order *order, const char *path,
                         char error[256]) {
    struct key_file from, file = {.has_pre_shared = true};
    struct pre_shared_label *label = &file.pre_shared.label;
    if (!key_file_read(&from, secret, error)) return false;
    assert(strlen(order->name) <= WIRE_IDENTITY_MAX);
    label->secret = pre_shared_secret_id(from.secrets.list[0]);
    label->identity.issued_s = (uint64_t)time(NULL);
    label->expires_s = label->identity.issued_s + order->valid_s;
    label->identity.name_length = (uint8_t)strlen(order->name);
    memcpy(label->identity.name, order->name, label->identity.name_length);
    pre_shared_derive(from.secrets.list[0], &file.pre_shared);
    snprintf(error, 256, "the key file %.150s has no block " KEY_FILE_SECRET, secret);
    bool made = from.secrets.count > 0 && write_file(path, &file, error);
    key_file_close(&from);
    key_file_close(&file);
    return made;
}

// ---------------------------------------------------------------- voters

bool authority_add_voter(struct new_voters *voters, uint16_t id, char error[256]) {
    uint64_t seat = voters->list.count++;
    for (; seat > 0 && voters->list.seats[seat - 1].id > id; seat--) {
        voters->list.seats[seat] = voters->list.seats[seat - 1];
        memcpy(voters->secrets[seat], voters->secrets[seat - 1], CIPHER_SECRET_BYTES);
    }
    if (!openssl_load(error)) return false;
    snprintf(error, 256, "cannot make the keys of node %u", id);
    return getrandom(voters->secrets[seat], CIPHER_SECRET_BYTES, 0) == CIPHER_SECRET_BYTES &&
           voter_make(&voters->list.seats[seat], id, voters->secrets[seat]);
}

bool authority_write_voter(const struct new_voters *voters, uint16_t id, const char *path,
                           char error[256]) {
    struct key_file file = {.voters = voters->list, .has_voter_secret = id != 0};
    if (id != 0)
        memcpy(file.voter_secret, voters->secrets[voter_seat(&voters->list, id)],
               CIPHER_SECRET_BYTES);
    bool made = write_file(path, &file, error);
    if (made && id == 0) (void)chmod(path, 0644);
    key_file_close(&file);
    return made;
}

// ---------------------------------------------------------------- certificates

struct subject {
    const char *common_name;
    const char *uri;   // NULL: none
    const char *usage; // extended key usage. NULL: it is an authority
    uint64_t valid_s;
};

static bool add_extension(X509 *certificate, X509 *issuer, int nid, const char *value) {
    X509V3_CTX context = {0};
    openssl.X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = openssl.X509V3_EXT_conf_nid(NULL, &context, nid, value);
    bool added = extension != NULL && openssl.X509_add_ext(certificate, extension, -1);
    openssl.X509_EXTENSION_free(extension);
    return added;
}

static bool add_extensions(X509 *certificate, X509 *issuer, const struct subject *subject) {
    char uri[sizeof "URI:" + WIRE_IDENTITY_MAX];
    bool leaf = subject->usage != NULL;
    snprintf(uri, sizeof uri, "URI:%s", subject->uri != NULL ? subject->uri : "");
    return add_extension(certificate, issuer, NID_basic_constraints,
                         leaf ? "critical,CA:FALSE" : "critical,CA:TRUE") &&
           add_extension(certificate, issuer, NID_key_usage,
                         leaf ? "critical,digitalSignature" : "critical,keyCertSign") &&
           add_extension(certificate, issuer, NID_subject_key_identifier, "hash") &&
           (!leaf || (add_extension(certificate, issuer, NID_authority_key_identifier, "keyid") &&
                      add_extension(certificate, issuer, NID_ext_key_usage, subject->usage))) &&
           (subject->uri == NULL || add_extension(certificate, issuer, NID_subject_alt_name, uri));
}

static bool describe(X509 *certificate, const struct subject *subject) {
    uint64_t serial;
    return getrandom(&serial, sizeof serial, 0) == sizeof serial &&
           openssl.X509_set_version(certificate, X509_VERSION_3) &&
           openssl.ASN1_INTEGER_set_uint64(openssl.X509_get_serialNumber(certificate),
                                           serial | 1) &&
           openssl.X509_time_adj_ex(openssl.X509_getm_notBefore(certificate), 0, 0, NULL) &&
           openssl.X509_time_adj_ex(openssl.X509_getm_notAfter(certificate),
                                    (int)(subject->valid_s / 86400),
                                    (long)(subject->valid_s % 86400), NULL) &&
           openssl.X509_NAME_add_entry_by_txt(openssl.X509_get_subject_name(certificate), "CN",
                                              MBSTRING_UTF8, (const uint8_t *)subject->common_name,
                                              -1, -1, 0);
}

// Gives the file a new key and its certificate. `issuer` may be the file itself.
static bool make_certificate(struct key_file *file, const struct key_file *issuer,
                             const struct subject *subject, char error[256]) {
    file->key = openssl.EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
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

bool authority_new(const char *path, uint64_t cluster, char error[256]) {
    return authority_new_for(path, &(struct voter_list){cluster}, error);
}

bool authority_new_for(const char *path, const struct voter_list *voters, char error[256]) {
    struct key_file file = {.voters = *voters};
    char uri[WIRE_IDENTITY_MAX];
    if (!openssl_load(error)) return false;
    snprintf(uri, sizeof uri, "conclave://0x%" PRIx64 "/authority", voters->cluster);
    const struct subject subject = {.common_name = uri, .uri = uri, .valid_s = AUTHORITY_S};
    bool made = make_certificate(&file, &file, &subject, error) && write_file(path, &file, error);
    key_file_close(&file);
    return made;
}

// A client's name that is a URI goes where such names belong. `uri` is room for a node's.
static bool name_subject(const struct key_file *issuer, const struct authority_order *order,
                         char uri[WIRE_IDENTITY_MAX], struct subject *subject, char error[256]) {
    uint64_t cluster;
    uint16_t node;
    if (order->name != NULL) {
        bool is_uri = strstr(order->name, "://") != NULL;
        *subject = (struct subject){is_uri ? "client" : order->name, is_uri ? order->name : NULL,
                                    "clientAuth", order->valid_s};
        snprintf(error, 256,
                 "a certificate takes a name of at most 64 bytes, or a URI without commas that "
                 "does not begin with conclave://");
        if (order->for_gateway && strcmp(order->name, GATEWAY_IDENTITY) == 0) return true;
        return is_uri ? strncmp(order->name, "conclave://", 11) != 0 &&
                            strchr(order->name, ',') == NULL
                      : strlen(order->name) <= COMMON_NAME_MAX;
    }
    snprintf(error, 256,
             "the authority's certificate does not name its cluster with the URI "
             "conclave://CLUSTER/authority");
    if (!certificate_of_cluster(issuer->own, &cluster, &node) || node != 0) return false;
    snprintf(uri, WIRE_IDENTITY_MAX, "conclave://0x%" PRIx64 "/node/%u", cluster, order->node);
    *subject = (struct subject){uri, uri, "serverAuth", order->valid_s};
    return true;
}

bool authority_certify(const char *authority, const struct authority_order *order, const char *path,
                       char error[256]) {
    struct key_file issuer, file = {0};
    struct subject subject;
    char uri[WIRE_IDENTITY_MAX];
    if (!key_file_read(&issuer, authority, error)) return false;
    snprintf(error, 256, "%.150s has no private key with a certificate", authority);
    bool made = issuer.own != NULL && name_subject(&issuer, order, uri, &subject, error) &&
                make_certificate(&file, &issuer, &subject, error);
    if (made) { // they are only borrowed. The issuer's own one has left a place free
        memcpy(file.others, issuer.others, sizeof file.others);
        file.others[issuer.other_count] = issuer.own;
        file.other_count = issuer.other_count + 1;
        file.voters = issuer.voters;
        made = write_file(path, &file, error);
        file.other_count = 0;
    }
    key_file_close(&issuer);
    key_file_close(&file);
    return made;
}
