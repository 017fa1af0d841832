// Creates a cluster's key files, and acts as its certificate authority (CA). See authority.h.
#include "authority.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "gateway_identity.h"
#include "issue.h"
#include "tls.h"

#define AUTHORITY_S     (20 * 366 * 86400ull)
#define COMMON_NAME_MAX 64u // RFC 5280
#define URI_BYTES       (sizeof "URI:" + WIRE_IDENTITY_MAX)

// ---------------------------------------------------------------- secrets

bool authority_new_secret(const char *path, char error[256]) {
    struct key_file file = {.secrets.count = 1};
    if (!openssl_load(error)) return false;
    snprintf(error, 256, "the kernel returned no random numbers");
    bool made = getrandom(file.secrets.list[0], CIPHER_SECRET_BYTES, 0) == CIPHER_SECRET_BYTES &&
                key_file_create(path, &file, error);
    key_file_close(&file);
    return made;
}

bool authority_copy_secret(const char *from, const char *path, char error[256]) {
    struct key_file file;
    if (!key_file_read(&file, from, error)) return false;
    bool made = key_file_create(path, &file, error);
    key_file_close(&file);
    return made;
}

bool authority_pre_share(const char *secret, const struct authority_parameters *parameters,
                         const char *path, char error[256]) {
    struct key_file from, file = {.has_pre_shared = true};
    struct pre_shared_label *label = &file.pre_shared.label;
    if (!key_file_read(&from, secret, error)) return false;
    assert(strlen(parameters->name) <= WIRE_IDENTITY_MAX);
    label->secret = pre_shared_secret_id(from.secrets.list[0]);
    label->identity.issued_s = (uint64_t)time(NULL);
    label->expires_s = label->identity.issued_s + parameters->valid_s;
    label->identity.name_length = (uint8_t)strlen(parameters->name);
    memcpy(label->identity.name, parameters->name, label->identity.name_length);
    pre_shared_derive(from.secrets.list[0], &file.pre_shared);
    snprintf(error, 256, "the key file %.150s has no block " KEY_FILE_SECRET, secret);
    bool made = from.secrets.count > 0 && key_file_create(path, &file, error);
    key_file_close(&from);
    key_file_close(&file);
    return made;
}

// ---------------------------------------------------------------- voters

bool authority_add_voter(struct new_voters *voters, uint16_t id, char error[256]) {
    uint64_t index = voters->list.count++;
    for (; index > 0 && voters->list.voters[index - 1].id > id; index--) {
        voters->list.voters[index] = voters->list.voters[index - 1];
        memcpy(voters->secrets[index], voters->secrets[index - 1], CIPHER_SECRET_BYTES);
    }
    if (!openssl_load(error)) return false;
    snprintf(error, 256, "cannot make the keys of node %u", id);
    return getrandom(voters->secrets[index], CIPHER_SECRET_BYTES, 0) == CIPHER_SECRET_BYTES &&
           voter_make(&voters->list.voters[index], id, voters->secrets[index]);
}

bool authority_write_voter(const struct new_voters *voters, uint16_t id, const char *path,
                           char error[256]) {
    struct key_file file = {.voters = voters->list, .has_voter_secret = id != 0};
    if (id != 0)
        memcpy(file.voter_secret, voters->secrets[voter_index(&voters->list, id)],
               CIPHER_SECRET_BYTES);
    bool made = key_file_create(path, &file, error);
    key_file_close(&file);
    return made;
}

// ---------------------------------------------------------------- authorities

static bool create_authority(const char *path, struct key_file *file, const struct subject *subject,
                             char error[256]) {
    if (!openssl_load(error)) return false;
    bool made = issue_certificate(file, file, subject, error) && key_file_create(path, file, error);
    key_file_close(file);
    return made;
}

bool authority_new(const char *path, uint64_t cluster, char error[256]) {
    return authority_new_for(path, &(struct voter_list){cluster}, error);
}

bool authority_new_for(const char *path, const struct voter_list *voters, char error[256]) {
    return authority_new_with(path, voters, AUTHORITY_ED25519, error);
}

bool authority_new_with(const char *path, const struct voter_list *voters, enum authority_key key,
                        char error[256]) {
    char uri[URI_BYTES];
    snprintf(uri, sizeof uri, "URI:conclave://0x%" PRIx64 "/authority", voters->cluster);
    const struct subject subject = {uri + 4, uri, NULL, AUTHORITY_S, key};
    return create_authority(path, &(struct key_file){.voters = *voters}, &subject, error);
}

// Lends `file` all of the issuer's certificates. They fit, because its own one left a slot free.
static void borrow_certificates(struct key_file *file, const struct key_file *issuer) {
    memcpy(file->others, issuer->others, sizeof file->others);
    file->others[issuer->other_count] = issuer->own;
    file->other_count = issuer->other_count + 1;
}

// Writes the file with all certificates of the issuer's file.
static bool create_trusting(const char *path, struct key_file *file, const struct key_file *issuer,
                            char error[256]) {
    borrow_certificates(file, issuer);
    bool made = key_file_create(path, file, error);
    file->other_count = 0;
    return made;
}

bool authority_publish(const char *authority, const char *path, char error[256]) {
    struct key_file issuer, former;
    if (!issue_read_issuer(&issuer, authority, error)) return false;
    bool made = false;
    if (key_file_inspect(&former, path, error)) {
        made = key_file_find(&former, issuer.own) >= 0;
        if (!made && former.key == NULL) (void)unlink(path);
        key_file_close(&former);
    }
    made = made || create_trusting(path, &(struct key_file){0}, &issuer, error);
    key_file_close(&issuer);
    return made;
}

// ---------------------------------------------------------------- nodes and clients

// A client's name that is a URI goes where such names belong. `uri` is a buffer for it.
static bool name_subject(const struct key_file *issuer,
                         const struct authority_parameters *parameters, char uri[URI_BYTES],
                         struct subject *subject, char error[256]) {
    uint64_t cluster;
    uint16_t node;
    if (parameters->name != NULL) {
        bool is_uri = strstr(parameters->name, "://") != NULL;
        snprintf(uri, URI_BYTES, "URI:%s", parameters->name);
        *subject = (struct subject){is_uri ? "client" : parameters->name, is_uri ? uri : NULL,
                                    "clientAuth", parameters->valid_s, parameters->key};
        snprintf(error, 256,
                 "a certificate takes a name of at most 64 bytes, or a URI without commas that "
                 "does not begin with conclave://");
        if (parameters->for_gateway && strcmp(parameters->name, GATEWAY_IDENTITY) == 0) return true;
        return is_uri ? strncmp(parameters->name, "conclave://", 11) != 0 &&
                            strchr(parameters->name, ',') == NULL
                      : strlen(parameters->name) <= COMMON_NAME_MAX;
    }
    snprintf(error, 256,
             "the authority's certificate does not name its cluster with the URI "
             "conclave://CLUSTER/authority");
    if (!certificate_of_cluster(issuer->own, &cluster, &node) || node != 0) return false;
    snprintf(uri, URI_BYTES, "URI:conclave://0x%" PRIx64 "/node/%u", cluster, parameters->node);
    *subject = (struct subject){uri + 4, uri, "serverAuth", parameters->valid_s, parameters->key};
    return true;
}

static bool issue_credentials(struct key_file *file, const struct key_file *issuer,
                              const struct authority_parameters *parameters, char error[256]) {
    struct subject subject;
    char uri[URI_BYTES];
    return name_subject(issuer, parameters, uri, &subject, error) &&
           issue_certificate(file, issuer, &subject, error);
}

bool authority_certify(const char *authority, const struct authority_parameters *parameters,
                       const char *path, char error[256]) {
    struct key_file issuer;
    if (!issue_read_issuer(&issuer, authority, error)) return false;
    struct key_file file = {.voters = issuer.voters};
    bool made = issue_credentials(&file, &issuer, parameters, error) &&
                create_trusting(path, &file, &issuer, error);
    key_file_close(&issuer);
    key_file_close(&file);
    return made;
}

bool authority_certify_apart(const char *authority, const struct authority_parameters *parameters,
                             const char *key_path, const char *certificate_path, char error[256]) {
    struct key_file issuer, file = {0};
    if (!issue_read_issuer(&issuer, authority, error)) return false;
    bool has_key = issue_credentials(&file, &issuer, parameters, error) &&
                   key_file_create(key_path, &(struct key_file){.key = file.key}, error);
    const struct key_file public = {.own = file.own, .voters = issuer.voters};
    bool made = has_key && key_file_create(certificate_path, &public, error);
    if (has_key && !made) (void)unlink(key_path);
    key_file_close(&issuer);
    key_file_close(&file);
    return made;
}

// ---------------------------------------------------------------- listeners

#define DIGITS "0123456789"
#define LABEL  DIGITS "-_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

// Returns the bytes of the address. 0: the text is none.
static size_t parse_address(const char *text, uint8_t address[16]) {
    if (inet_pton(AF_INET, text, address) == 1) return 4;
    return inet_pton(AF_INET6, text, address) == 1 ? 16 : 0;
}

// If the last label is a number, it is a mistyped address.
static bool is_dns_name(const char *name) {
    for (const char *label = strncmp(name, "*.", 2) == 0 ? name + 2 : name;;) {
        size_t length = strspn(label, LABEL);
        if (length == 0 || length > 63) return false;
        if (label[length] != '.') return label[length] == 0 && strspn(label, DIGITS) < length;
        label += length + 1;
    }
}

const char *authority_add_host(struct authority_hosts *hosts, const char *text, size_t length) {
    static const uint8_t wildcard[16];
    uint8_t address[16];
    bool in_brackets = length > 2 && text[0] == '[' && text[length - 1] == ']';
    if (hosts->count == AUTHORITY_HOSTS_MAX) return "is one too many: a listener can have 64 names";
    if (length >= AUTHORITY_HOST_BYTES) return "is longer than 253 bytes";
    char *host = hosts->list[hosts->count];
    snprintf(host, AUTHORITY_HOST_BYTES, "%.*s", (int)length - 2 * in_brackets, text + in_brackets);
    size_t bytes = parse_address(host, address);
    if (bytes == 0 && (in_brackets || !is_dns_name(host)))
        return "is neither a DNS name in ASCII nor an IP address. Write it without a scheme, a "
               "port and a final dot";
    if (bytes != 0 && memcmp(address, wildcard, bytes) == 0)
        return "is no address that a client can use. Write one that reaches the gateway";
    hosts->count++;
    return NULL;
}

// The name differs each time, because some libraries find an issuer only by its name.
bool authority_new_for_listeners(const char *path, char error[256]) {
    char name[COMMON_NAME_MAX];
    uint64_t number;
    snprintf(error, 256, "the kernel returned no random numbers");
    if (getrandom(&number, sizeof number, 0) != sizeof number) return false;
    snprintf(name, sizeof name, "Conclave listeners %016" PRIx64, number);
    const struct subject subject = {name, NULL, NULL, AUTHORITY_S, AUTHORITY_P256, ISSUE_EARLY_S};
    return create_authority(path, &(struct key_file){0}, &subject, error);
}

bool authority_certify_listener(const char *authority, const struct authority_hosts *hosts,
                                uint64_t valid_s, const char *path, char error[256]) {
    struct key_file issuer, file = {0};
    char names[AUTHORITY_HOSTS_MAX * (AUTHORITY_HOST_BYTES + sizeof ",DNS:")], *end = names;
    uint8_t address[16];
    assert(hosts->count > 0);
    for (uint32_t i = 0; i < hosts->count; i++) {
        if (i > 0) *end++ = ',';
        end = stpcpy(end, parse_address(hosts->list[i], address) != 0 ? "IP:" : "DNS:");
        end = stpcpy(end, hosts->list[i]);
    }
    const char *first = strlen(hosts->list[0]) <= COMMON_NAME_MAX ? hosts->list[0] : "listener";
    const struct subject subject = {first,   names,          "serverAuth",
                                    valid_s, AUTHORITY_P256, ISSUE_EARLY_S};
    if (!issue_read_issuer(&issuer, authority, error)) return false;
    bool made =
        issue_certificate(&file, &issuer, &subject, error) && key_file_create(path, &file, error);
    key_file_close(&issuer);
    key_file_close(&file);
    return made;
}
