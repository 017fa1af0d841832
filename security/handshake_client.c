// The client's side of the TLS handshake that gives it a session ticket. See handshake.h.
#include <inttypes.h>
#include <string.h>

#include "base.h"
#include "handshake.h"
#include "private_key.h"
#include "tls.h"
#include "undumped.h"

// A busy node drops steps, and forgets a handshake after a few hundred newer ones. So the first step backs
// off, and the later ones are repeated quickly: the node then finishes the work that it has begun.
#define FIRST_NS     (200 * MS_NS) // longer than the node's queue
#define FIRST_NS_MAX (3 * SECOND_NS)
#define REPEAT_NS    (20 * MS_NS)
// A handshake begins again if its node is silent for this long, which is longer than any round trip, and has
// missed so many repetitions. After COOKIE_NS, the node may no longer accept its cookie.
#define SILENT_NS      SECOND_NS
#define SILENT_REPEATS 3u
#define COOKIE_NS      (10 * SECOND_NS)

#define TOO_OLD "the node runs a release that lacks this kind of handshake: upgrade it"

struct handshake_talk { // the TLS session with a node, in pages that core dumps leave out
    uint8_t cookie[16];
    uint16_t cookie_flags;
    uint32_t acknowledged; // bytes of the output
    uint32_t granted;      // bytes of `grant`
    bool has_sent_user;
    bool has_lent_key; // see lend_key()
    struct handshake_grant grant;
    struct key_file file;
    SSL_CTX *context; // NULL: the node's own context is used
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

// A handshake can wait for seconds, and OpenSSL keeps a key in ordinary memory. So OpenSSL gets the
// private key only when it must sign, and advance() takes the key away in the same step.
static int lend_key(SSL *ssl, void *unused) {
    struct handshake_talk *talk = tls_owner(ssl);
    EVP_PKEY *key = private_key_decode(talk->file.key_der, talk->file.key_der_bytes);
    talk->has_lent_key = key != NULL && openssl.SSL_use_PrivateKey(ssl, key) == 1;
    openssl.EVP_PKEY_free(key);
    return talk->has_lent_key;
}

// Returns NULL, and closes the file, if it has no usable credentials.
static SSL_CTX *handshake_use_credentials(struct key_file *file, const char *path,
                                          char error[256]) {
    SSL_CTX *context = NULL;
    openssl.EVP_PKEY_free(file->key);
    file->key = NULL;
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
    else
        openssl.SSL_CTX_set_cert_cb(context, lend_key, NULL);
    return context;
}

static SSL_CTX *open_credentials(struct key_file *file, const char *path,
                                 const struct handshake_user *user, char error[256]) {
    if (user == NULL || user->kind != HANDSHAKE_USER_PRE_SHARED)
        return key_file_read(file, path, error) ? handshake_use_credentials(file, path, error)
                                                : NULL;
    snprintf(error, 256, "the password is not a pre-shared key");
    return key_file_of_pre_shared(file, user->bytes, user->length)
               ? handshake_use_credentials(file, "the password", error)
               : NULL;
}

void handshake_name_user(const struct handshake_user *user, char name[WIRE_IDENTITY_MAX + 1]) {
    struct key_file file = {0};
    struct identity identity = {0};
    const uint8_t *bytes = user->bytes;
    if (user->kind == HANDSHAKE_USER_PRE_SHARED) {
        if (key_file_of_pre_shared(&file, bytes, user->length))
            identity = file.pre_shared.label.identity;
    } else if ((file.own = openssl.d2i_X509(NULL, &bytes, user->length)) != NULL) {
        (void)certificate_identity(file.own, &identity);
    }
    key_file_close(&file);
    snprintf(name, WIRE_IDENTITY_MAX + 1, "%.*s", identity.name_length, identity.name);
}

static enum tls_caller caller_of(const struct handshake_client *client) {
    if (client->node.tls != NULL) return TLS_NODE;
    return client->user != NULL && client->user->kind == HANDSHAKE_USER_CERTIFICATES ? TLS_GATEWAY
                                                                                     : TLS_CLIENT;
}

static bool is_known_usable(const char *path) {
    struct credentials_digest digest;
    struct summary summary;
    return credentials_digest_read(path, &digest) &&
           credentials_cache_get_summary(&digest, &summary) &&
           summary.expires_s > (uint64_t)time(NULL);
}

bool handshake_check_credentials(const char *path, struct voter_list *voters, char error[256]) {
    struct key_file file;
    struct summary summary;
    if (voters != NULL) *voters = (struct voter_list){0};
    if (is_known_usable(path)) return true;
    SSL_CTX *context = open_credentials(&file, path, NULL, error);
    if (context == NULL) return false;
    openssl.SSL_CTX_free(context);
    if (voters != NULL) *voters = file.voters;
    if (file.voters.count == 0 && summary_of_file(&file, &summary) == NULL)
        credentials_cache_put_summary(&file.digest, &summary);
    openssl.ERR_clear_error();
    key_file_close(&file);
    return true;
}

// ---------------------------------------------------------------- sending

void handshake_abandon(struct handshake_client *client) {
    struct handshake_talk *talk = client->talk;
    client->id = 0;
    client->talk = NULL;
    client->first_steps = 0;
    client->answered = client->knocked = false;
    if (talk == NULL) return;
    tls_end(&talk->tls);
    openssl.SSL_CTX_free(talk->context);
    key_file_close(&talk->file);
    undumped_free(talk, sizeof *talk);
}

// With jitter, because clients that have begun together must not return together. Nodes are few.
static uint64_t first_step_timeout_ns(const struct handshake_client *client) {
    uint64_t random, pause_ns = min_u64(FIRST_NS << min_u32(client->first_steps, 8),
                                        client->node.tls != NULL ? SILENT_NS / 2 : FIRST_NS_MAX);
    cipher_draw(client->random, &random, sizeof random);
    return pause_ns / 2 + random % pause_ns;
}

static void send_ask(struct handshake_client *client, uint64_t now_ns) {
    const struct handshake_talk *talk = client->talk;
    struct sealed_tls ask = {sealed_head(SEALED_TLS_ASK, client->id)};
    memcpy(ask.cookie, talk->cookie, sizeof ask.cookie);
    tls_fill(&talk->tls, talk->acknowledged, &ask);
    client->next_ns = now_ns + (client->answered ? REPEAT_NS + (now_ns - client->moved_ns) / 8
                                                 : first_step_timeout_ns(client));
    client->first_steps += !client->answered;
    client->send(client->context, client->partner, &ask, sizeof ask);
}

static bool is_forgotten(const struct handshake_client *client, uint64_t now_ns) {
    uint64_t silent_ns = now_ns - client->moved_ns;
    return silent_ns >= COOKIE_NS ||
           (client->answered && silent_ns >= SILENT_NS && client->repeats >= SILENT_REPEATS);
}

// Any number of nodes may get a KNOCK. The handshake is with the first one that answers.
void handshake_pursue(struct handshake_client *client, uint64_t now_ns, uint64_t node) {
    if (client->talk != NULL && is_forgotten(client, now_ns)) {
        uint32_t first_steps = client->first_steps;
        handshake_abandon(client);
        client->first_steps = first_steps;
    }
    if (client->talk != NULL && now_ns < client->next_ns) return;
    if (client->answered) {
        client->repeats++;
        send_ask(client, now_ns);
        return;
    }
    client->knocked = true; // also at the same node: it may have restarted, and lost its cookies
    while (client->id == 0) cipher_draw(client->random, &client->id, sizeof client->id);
    struct sealed_cookie knock = {
        sealed_head(SEALED_KNOCK, client->id),
        {client->node.tls != NULL ? SEALED_BETWEEN_NODES : SEALED_NO_PRE_SHARED}};
    client->send(client->context, node, &knock, sizeof knock);
}

// ---------------------------------------------------------------- receiving

static bool begin_talk(struct handshake_client *client, const struct sealed_cookie *cookie,
                       struct handshake_end *end) {
    bool as_node = client->node.tls != NULL;
    end->uncertified = as_node && !(cookie->head.flags & SEALED_BETWEEN_NODES);
    snprintf(end->error, sizeof end->error,
             end->uncertified ? "it has no certificate, or runs an older release"
                              : "not enough memory for a handshake");
    end->fault = end->uncertified ? HANDSHAKE_FAULT_OF_NODE : HANDSHAKE_FAULT_OF_FILE;
    if (end->uncertified || (client->talk = undumped_alloc(sizeof *client->talk)) == NULL)
        return false;
    struct handshake_talk *talk = client->talk;
    if (!as_node && (talk->context = open_credentials(&talk->file, client->path, client->user,
                                                      end->error)) == NULL)
        return false;
    if (!tls_begin(&talk->tls, as_node ? client->node.tls : talk->context, false, talk))
        return false;
    if (as_node) openssl.SSL_set_verify(talk->tls.ssl, SSL_VERIFY_PEER, tls_verify);
    return tls_offer_protocols(&talk->tls, caller_of(client));
}

// A client's certificate has the same authority, so the name decides.
static bool is_expected_node(const struct handshake_client *client, struct handshake_end *end) {
    const struct handshake_talk *talk = client->talk;
    X509 *peer = openssl.SSL_get0_peer_certificate(talk->tls.ssl);
    if (talk->file.has_pre_shared
            ? !openssl.SSL_session_reused(talk->tls.ssl)
            : peer == NULL ||
                  !certificate_of_cluster(peer, &end->held_ticket.cluster, &end->node) ||
                  end->node == 0)
        snprintf(end->error, sizeof end->error,
                 "the certificate of the other side is not a node's: it lacks the URI "
                 "conclave://CLUSTER/node/ID");
    else if (client->node.tls != NULL &&
             (end->held_ticket.cluster != client->node.cluster || end->node != client->node.meant))
        snprintf(end->error, sizeof end->error,
                 "node %u of cluster 0x%" PRIx64 " answers at that address", end->node,
                 end->held_ticket.cluster);
    else if (caller_of(client) == TLS_GATEWAY &&
             tls_agreed_protocol(&talk->tls).caller != TLS_GATEWAY)
        snprintf(end->error, sizeof end->error, TOO_OLD); // its ticket would be the gateway's own
    else
        return true;
    return false;
}

// Whether the node has refused a gateway's client. Another node may have other settings.
static bool grant_is_refusal(const struct handshake_client *client, struct handshake_end *end) {
    if (caller_of(client) != TLS_GATEWAY || end->grant.valid_s != 0) return false;
    snprintf(end->error, sizeof end->error, "%.*s",
             (int)min_u64(end->grant.extra_bytes, sizeof end->error - 1), end->grant.extra);
    end->fault = HANDSHAKE_FAULT_UNCLEAR;
    return true;
}

static enum handshake_result finish(const struct handshake_client *client,
                                    struct handshake_end *end) {
    const struct handshake_talk *talk = client->talk;
    *end = (struct handshake_end){.held_ticket.ticket = talk->grant.ticket,
                                  .grant = talk->grant,
                                  .error = "TLS has failed",
                                  .fault = HANDSHAKE_FAULT_OF_NODE,
                                  .identity = talk->file.pre_shared.label.identity,
                                  .digest = talk->file.digest};
    if (talk->file.own != NULL) (void)certificate_identity(talk->file.own, &end->identity);
    if (caller_of(client) == TLS_GATEWAY) end->identity = (struct identity){0};
    end->grant.valid_s = min_u64(end->grant.valid_s, HANDSHAKE_TICKET_S);
    end->grant.extra_bytes = min_u64(end->grant.extra_bytes, HANDSHAKE_EXTRA_MAX);
    if (!is_expected_node(client, end) || grant_is_refusal(client, end)) return HANDSHAKE_FAILED;
    return tls_export_secret(&talk->tls, end->held_ticket.secret) ? HANDSHAKE_DONE
                                                                  : HANDSHAKE_FAILED;
}

// A node refuses by an alert, or by closing, which leaves no error.
static bool is_refusal(void) {
    return openssl.ERR_peek_error() == 0 || tls_got_alert();
}

static enum handshake_fault handshake_explain(const struct handshake_talk *talk,
                                              const char *failure, char error[256]) {
    long verified = openssl.SSL_get_verify_result(talk->tls.ssl);
    if (ERR_GET_REASON(openssl.ERR_peek_error()) == SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL) {
        snprintf(error, 256, TOO_OLD);
        return HANDSHAKE_FAULT_OF_NODE;
    }
    if (verified == X509_V_OK && !is_refusal()) {
        snprintf(error, 256, "the node's answer is not valid TLS (%s): check the endpoint",
                 failure);
        return HANDSHAKE_FAULT_OF_NODE;
    }
    if (talk->file.has_pre_shared && talk->cookie_flags & SEALED_NO_PRE_SHARED) {
        snprintf(error, 256,
                 "the node does not accept this pre-shared key: such keys are turned off "
                 "by " HANDSHAKE_PRE_SHARED_OFF
                 ". Use a certificate, or set it to on at all nodes");
    } else if (talk->file.has_pre_shared) {
        snprintf(error, 256,
                 "the node does not accept this pre-shared key: such keys are turned off, or it is "
                 "for another cluster, or has expired, or the cluster's secret was replaced");
    } else if (verified == X509_V_ERR_CERT_HAS_EXPIRED) {
        snprintf(error, 256,
                 "the certificate of the node, or of its authority, has expired: make a new one "
                 "with 'conclave credentials node', or replace the authority");
        return HANDSHAKE_FAULT_OF_NODE;
    } else if (verified == X509_V_ERR_CERT_NOT_YET_VALID) {
        snprintf(error, 256, "the node's certificate is not valid yet: check the clocks");
        return HANDSHAKE_FAULT_OF_NODE;
    } else if (verified != X509_V_OK && talk->file.own != NULL &&
               !tls_has_issuer(&talk->file, talk->file.own)) {
        snprintf(error, 256,
                 "the node's certificate is not trusted, and these credentials lack even the "
                 "authority that has signed them: append the cluster's authority.crt to them, or "
                 "copy it into their directory");
    } else if (verified != X509_V_OK) {
        snprintf(error, 256,
                 "the node's certificate is not trusted (%s): the node or these credentials may be "
                 "for another cluster",
                 failure);
    } else {
        snprintf(error, 256, "the node does not accept this certificate (%s): its log says why",
                 failure);
    }
    return HANDSHAKE_FAULT_UNCLEAR;
}

// The length of the grant is known only after the handshake, and after its first part.
static uint32_t missing_bytes(const struct handshake_talk *talk) {
    return (uint32_t)handshake_grant_bytes(&talk->grant, tls_agreed_protocol(&talk->tls).version) -
           talk->granted;
}

// Only a node may see the certificates of a gateway's client. False: see end->error.
static bool send_client_certificates(const struct handshake_client *client,
                                     struct handshake_end *end) {
    struct handshake_talk *talk = client->talk;
    if (caller_of(client) != TLS_GATEWAY || talk->has_sent_user ||
        !openssl.SSL_is_init_finished(talk->tls.ssl))
        return true;
    talk->has_sent_user = true;
    *end = (struct handshake_end){.error = "TLS has failed", .fault = HANDSHAKE_FAULT_OF_NODE};
    return is_expected_node(client, end) &&
           openssl.SSL_write(talk->tls.ssl, client->user->bytes, (int)client->user->length) > 0;
}

// SSL_read() also does the handshake.
static enum handshake_result advance(const struct handshake_client *client,
                                     struct handshake_end *end) {
    struct handshake_talk *talk = client->talk;
    int got = 1;
    openssl.ERR_clear_error(); // the program may have left its own
    while (got > 0 && missing_bytes(talk) > 0) {
        got = openssl.SSL_read(talk->tls.ssl, (uint8_t *)&talk->grant + talk->granted,
                               (int)missing_bytes(talk));
        if (got > 0) talk->granted += (uint32_t)got;
    }
    if (talk->has_lent_key) openssl.SSL_certs_clear(talk->tls.ssl);
    talk->has_lent_key = false;
    if (got > 0) return finish(client, end);
    const char *failure = tls_failure(&talk->tls, got);
    if (failure != NULL) end->fault = handshake_explain(talk, failure, end->error);
    bool goes_on = failure == NULL && send_client_certificates(client, end);
    tls_collect(&talk->tls);
    return goes_on ? HANDSHAKE_GOES_ON : HANDSHAKE_FAILED;
}

// Feeds the node's answer to TLS. False: it brings nothing new.
static bool handshake_take_answer(struct handshake_talk *talk, const struct sealed_tls *answer) {
    bool acknowledges =
        answer->received > talk->acknowledged && answer->received <= talk->tls.produced;
    if (acknowledges) talk->acknowledged = answer->received;
    return tls_take(&talk->tls, answer) || acknowledges;
}

// Makes the sender the partner. Before the first answer, any node can get the same first step.
static bool take_cookie(struct handshake_client *client, uint64_t from,
                        const struct sealed_cookie *cookie, struct handshake_end *end) {
    if (client->talk == NULL && !begin_talk(client, cookie, end)) return false;
    client->partner = from;
    client->talk->cookie_flags = cookie->head.flags;
    memcpy(client->talk->cookie, cookie->cookie, sizeof cookie->cookie);
    return true;
}

enum handshake_result handshake_receive(struct handshake_client *client, uint64_t now_ns,
                                        uint64_t from, const void *data,
                                        struct handshake_end *end) {
    const struct sealed_head *head = data;
    bool begins = head->kind == SEALED_COOKIE;
    if (client->id == 0 || head->id != client->id ||
        (begins ? !client->knocked
                : client->talk == NULL || from != client->partner ||
                      !handshake_take_answer(client->talk, data)))
        return HANDSHAKE_GOES_ON;
    end->uncertified = client->knocked = false;
    client->answered = !begins;
    client->repeats = 0;
    bool talks = !begins || take_cookie(client, from, data, end);
    enum handshake_result result = talks ? advance(client, end) : HANDSHAKE_FAILED;
    undumped_wipe_traces();
    client->moved_ns = now_ns;
    if (talks && result != HANDSHAKE_DONE) send_ask(client, now_ns); // after a failure, the alert
    if (result != HANDSHAKE_GOES_ON) handshake_abandon(client);
    return result;
}
