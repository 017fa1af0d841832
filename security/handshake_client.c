// The client's side of handshake.h.
#include <stdlib.h>
#include <string.h>

#include "base.h"
#include "handshake.h"
#include "tls.h"

// A step is not repeated sooner than this, because the node needs some time for it.
#define REPEAT_NS (20 * MS_NS)
// A handshake begins again if its node is silent for this long. That is longer than any round trip.
#define SILENT_NS SECOND_NS

struct handshake_talk {
    uint64_t node;
    uint8_t cookie[16];
    uint32_t acknowledged; // bytes of the output
    uint32_t granted;      // bytes of `grant`
    struct tls_grant grant;
    struct key_file file;
    SSL_CTX *context;
    struct tls tls;
};

// ---------------------------------------------------------------- credentials

static int offer_pre_shared(SSL *ssl, const EVP_MD *digest, const uint8_t **label, size_t *length,
                            SSL_SESSION **session) {
    const struct handshake_talk *talk = tls_owner(ssl);
    const struct pre_shared_key *key = &talk->file.pre_shared;
    *label = (const uint8_t *)&key->label;
    *length = pre_shared_label_bytes(&key->label);
    return (*session = tls_pre_shared_session(ssl, key->key)) != NULL;
}

// Returns NULL, and closes the file, if it has no usable credentials.
static SSL_CTX *open_credentials(struct key_file *file, const char *path, char error[256]) {
    if (!key_file_read(file, path, error)) return NULL;
    SSL_CTX *context = NULL;
    uint64_t end_s =
        file->own != NULL ? certificate_end_s(file->own) : file->pre_shared.label.expires_s;
    if ((file->own != NULL) == file->has_pre_shared)
        snprintf(error, 256,
                 "%.150s must have either a private key with its certificate, or a pre-shared key",
                 path);
    else if (end_s <= (uint64_t)time(NULL))
        snprintf(error, 256,
                 "the credentials in %.150s have expired: ask the operator for new ones", path);
    else
        context = tls_create_context(file, tls_verify, error);
    if (context == NULL)
        key_file_close(file);
    else if (file->has_pre_shared)
        openssl.SSL_CTX_set_psk_use_session_callback(context, offer_pre_shared);
    return context;
}

bool handshake_check_credentials(const char *path, char error[256]) {
    struct key_file file;
    SSL_CTX *context = open_credentials(&file, path, error);
    if (context == NULL) return false;
    openssl.SSL_CTX_free(context);
    key_file_close(&file);
    return true;
}

// ---------------------------------------------------------------- sending

void handshake_abandon(struct handshake_client *client) {
    struct handshake_talk *talk = client->talk;
    client->id = 0;
    client->talk = NULL;
    if (talk == NULL) return;
    tls_end(&talk->tls);
    openssl.SSL_CTX_free(talk->context);
    key_file_close(&talk->file);
    free(talk);
}

static void send_ask(struct handshake_client *client, uint64_t now_ns) {
    const struct handshake_talk *talk = client->talk;
    struct sealed_tls ask = {sealed_head(SEALED_TLS_ASK, client->id)};
    memcpy(ask.cookie, talk->cookie, sizeof ask.cookie);
    tls_fill(&talk->tls, talk->acknowledged, &ask);
    client->next_ns = now_ns + REPEAT_NS;
    client->send(client->context, talk->node, &ask, sizeof ask);
}

// Any number of nodes may get a KNOCK. The handshake is with the first one that answers.
void handshake_pursue(struct handshake_client *client, uint64_t now_ns, uint64_t node) {
    if (client->talk != NULL && now_ns - client->moved_ns >= SILENT_NS) handshake_abandon(client);
    if (client->talk != NULL) {
        if (now_ns >= client->next_ns) send_ask(client, now_ns);
        return;
    }
    while (client->id == 0) cipher_draw(client->random, &client->id, sizeof client->id);
    struct sealed_cookie knock = {sealed_head(SEALED_KNOCK, client->id)};
    client->send(client->context, node, &knock, sizeof knock);
}

// ---------------------------------------------------------------- receiving

static bool begin_talk(struct handshake_client *client, uint64_t from,
                       const struct sealed_cookie *cookie, char error[256]) {
    struct handshake_talk *talk = client->talk = calloc(1, sizeof *talk);
    snprintf(error, 256, "not enough memory for a handshake");
    if (talk == NULL) return false;
    talk->node = from;
    memcpy(talk->cookie, cookie->cookie, sizeof talk->cookie);
    talk->context = open_credentials(&talk->file, client->path, error);
    return talk->context != NULL && tls_begin(&talk->tls, talk->context, false, talk);
}

// A client's certificate has the same authority, so the name decides.
static enum handshake_result finish(const struct handshake_talk *talk, struct handshake_end *end) {
    X509 *peer = openssl.SSL_get0_peer_certificate(talk->tls.ssl);
    uint16_t node = 0;
    end->pass = (struct pass){.ticket = talk->grant.ticket};
    end->valid_s =
        talk->grant.valid_s < HANDSHAKE_TICKET_S ? talk->grant.valid_s : HANDSHAKE_TICKET_S;
    bool is_node =
        talk->file.has_pre_shared
            ? openssl.SSL_session_reused(talk->tls.ssl)
            : peer != NULL && certificate_of_cluster(peer, &end->pass.cluster, &node) && node != 0;
    if (is_node && tls_export_secret(&talk->tls, end->pass.secret)) return HANDSHAKE_DONE;
    snprintf(end->error, sizeof end->error,
             "the certificate of the other side is not a node's: it lacks the URI "
             "conclave://CLUSTER/node/ID");
    return HANDSHAKE_FAILED;
}

static void explain(const struct handshake_talk *talk, const char *failure, char error[256]) {
    if (talk->file.has_pre_shared)
        snprintf(error, 256,
                 "the node does not accept this pre-shared key: it is for another cluster, or has "
                 "expired, or the cluster's secret was replaced");
    else if (openssl.SSL_get_verify_result(talk->tls.ssl) != X509_V_OK)
        snprintf(error, 256,
                 "the node's certificate is not trusted (%s): these credentials may be for another "
                 "cluster",
                 failure);
    else
        snprintf(error, 256, "the node does not accept this certificate (%s): its log says why",
                 failure);
}

// SSL_read() also does the handshake.
static enum handshake_result advance(struct handshake_talk *talk, struct handshake_end *end) {
    int got = 1;
    while (got > 0 && talk->granted < sizeof talk->grant) {
        got = openssl.SSL_read(talk->tls.ssl, (uint8_t *)&talk->grant + talk->granted,
                               (int)(sizeof talk->grant - talk->granted));
        if (got > 0) talk->granted += (uint32_t)got;
    }
    if (got > 0) return finish(talk, end);
    const char *failure = tls_failure(&talk->tls, got);
    if (failure != NULL) explain(talk, failure, end->error);
    tls_collect(&talk->tls);
    return failure != NULL ? HANDSHAKE_FAILED : HANDSHAKE_GOES_ON;
}

// False: it brings nothing new.
static bool take_answer(struct handshake_talk *talk, const struct sealed_tls *answer) {
    bool acknowledges =
        answer->received > talk->acknowledged && answer->received <= talk->tls.produced;
    if (acknowledges) talk->acknowledged = answer->received;
    return tls_take(&talk->tls, answer) || acknowledges;
}

enum handshake_result handshake_receive(struct handshake_client *client, uint64_t now_ns,
                                        uint64_t from, const void *data,
                                        struct handshake_end *end) {
    const struct sealed_head *head = data;
    bool begins = head->kind == SEALED_COOKIE;
    if (client->id == 0 || head->id != client->id || begins != (client->talk == NULL) ||
        (!begins && (from != client->talk->node || !take_answer(client->talk, data))))
        return HANDSHAKE_GOES_ON;
    bool talks = !begins || begin_talk(client, from, data, end->error);
    enum handshake_result result = talks ? advance(client->talk, end) : HANDSHAKE_FAILED;
    client->moved_ns = now_ns;
    if (talks && result != HANDSHAKE_DONE) send_ask(client, now_ns); // after a failure, the alert
    if (result != HANDSHAKE_GOES_ON) handshake_abandon(client);
    return result;
}
