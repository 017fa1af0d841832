// The TLS 1.3 handshake with which a client, or another node, gets a ticket from a node. Both sides
// allocate, and need about a millisecond of CPU time. So a node uses a thread that does not poll.
//
//   client                      node
//   KNOCK                  ->
//                          <-   COOKIE, without keeping anything (acceptor.h)
//   ASK, with the cookie   ->
//                          <-   ANSWER       until TLS has ended, and has carried the grant
//
// A gateway proves its own identity in the same way. Then it sends the certificates of one of its
// clients, in one TLS record, and gets a ticket in that client's name.
#ifndef CONCLAVE_SECURITY_HANDSHAKE_H
#define CONCLAVE_SECURITY_HANDSHAKE_H

#include "credentials_cache.h"
#include "ticket.h"

#define HANDSHAKE_TICKET_S (12ull * 3600) // a ticket's lifetime, unless the credentials end sooner

#define HANDSHAKE_EXTRA_MAX 1024u
struct handshake_grant { // the only data that a node sends over TLS
    uint64_t valid_s;    // from now on. 0: a gateway is refused, and `extra` has the reason
    struct sealed_ticket ticket;
    // From version 2 on. Only the bytes in use are sent. Nodes use them: see keyring.h.
    uint64_t extra_bytes;
    uint8_t extra[HANDSHAKE_EXTRA_MAX];
};
// Version 1 lets a node ask a member that is too old for its level (release_probe.h).
static inline size_t handshake_grant_bytes(const struct handshake_grant *grant, uint8_t version) {
    if (version < 2) return offsetof(struct handshake_grant, extra_bytes);
    return offsetof(struct handshake_grant, extra) +
           (grant->extra_bytes < HANDSHAKE_EXTRA_MAX ? grant->extra_bytes : HANDSHAKE_EXTRA_MAX);
}

#define HANDSHAKE_USER_MAX 8192u // bytes of the certificates of a gateway's client

// ---------------------------------------------------------------- the client

struct handshake_user { // the credentials of a gateway's client, in memory
    enum handshake_user_kind {
        HANDSHAKE_USER_PRE_SHARED,   // the decoded block of a key file, used in place of the file
        HANDSHAKE_USER_CERTIFICATES, // in DER, the client's own first. The file is the gateway's
    } kind;
    uint32_t length; // 1 to HANDSHAKE_USER_MAX
    const uint8_t *bytes;
};

// Writes the name that the credentials claim, or "". First open a handle with credentials.
void handshake_name_user(const struct handshake_user *user, char name[WIRE_IDENTITY_MAX + 1]);

// The client reads the file anew for each handshake, so a new file needs no restart.
struct handshake_client {
    // The caller sets the first four fields, and zeroes the rest.
    const char *path; // of the credentials
    struct cipher_random *random;
    sealed_send_fn send;
    void *context;
    struct {                    // see handshake_call_as_node()
        struct ssl_ctx_st *tls; // NULL: this is a client
        uint64_t cluster;
        uint16_t meant; // the only node id that may answer
    } node;
    const struct handshake_user *user; // for whom the ticket is. NULL: for the owner of the file

    uint64_t id; // 0: no handshake has begun
    // With `talk`: when to repeat the step, and when the handshake last advanced.
    uint64_t next_ns, moved_ns;
    struct handshake_talk *talk; // the TLS session. NULL: no node has sent a cookie yet
    uint64_t partner;            // with `talk`: the node whose cookie is in use
    uint32_t first_steps;        // how often the first step was sent, with growing timeouts
    uint32_t repeats;            // how often a later step was repeated
    bool answered;               // the partner has worked on the first step
    bool knocked;                // a KNOCK is unanswered: its cookie may replace the partner
};

struct voter_list;
// Checks that a credentials file is usable, and copies its list of voters unless `voters` is NULL.
// Unless it lists voters, a process parses the same text only once for this check.
bool handshake_check_credentials(const char *path, struct voter_list *voters, char error[256]);
// Begins a handshake with `node`, or repeats the last step of the running handshake if that is due.
// A handshake whose first step has no answer moves to `node`.
void handshake_pursue(struct handshake_client *client, uint64_t now_ns, uint64_t node);

// The error contains this text if the node has said that it accepts no pre-shared keys.
#define HANDSHAKE_PRE_SHARED_OFF "[security] pre_shared = off"

enum handshake_result { HANDSHAKE_GOES_ON, HANDSHAKE_DONE, HANDSHAKE_FAILED };
struct handshake_end { // wipe it after use
    // DONE
    struct held_ticket held_ticket;
    uint16_t node; // in the certificate of the other side. 0: it had no certificate
    struct handshake_grant grant;
    // FAILED
    // The other node accepts no handshakes from nodes. This answer can be forged.
    bool uncertified;
    char error[256];
    enum handshake_fault {
        HANDSHAKE_FAULT_UNCLEAR, // the two sides do not trust each other
        HANDSHAKE_FAULT_OF_NODE, // other credentials would not help
        HANDSHAKE_FAULT_OF_FILE, // another node would not help
    } fault;
    struct identity identity; // DONE: in a client's own credentials. No name: a gateway's client
    struct credentials_digest digest; // DONE: of the file, as the handshake has read it
};
// Handles a COOKIE or a TLS_ANSWER. Fills in `end` unless the handshake goes on.
enum handshake_result handshake_receive(struct handshake_client *client, uint64_t now_ns,
                                        uint64_t from, const void *data, struct handshake_end *end);
void handshake_abandon(struct handshake_client *client); // ends a running handshake, silently

// ---------------------------------------------------------------- the node

struct handshake_server_options {  // the texts must outlive the server
    const char *credentials;       // NULL: only pre-shared keys are accepted
    const struct secrets *secrets; // without any, only certificates are accepted
    uint64_t cluster;
    uint16_t node;
    // A client's certificate needs a URI that begins with this prefix. NULL: no URI is required.
    const char *uri_prefix;
    const struct identity *gateways, *administrators; // as in [security]
    uint32_t gateway_count, administrator_count;
};

// Reads the file's secrets. Wipe them after use. False: see `error`.
bool handshake_read_secrets(const char *path, struct secrets *secrets, char error[256]);

struct handshake_server; // for one thread at a time
// Checks that the certificate is this node's, and still valid. NULL: see `error`.
struct handshake_server *handshake_server_create(const struct handshake_server_options *options,
                                                 char error[256]);
void handshake_server_destroy(struct handshake_server *server);
// Reads the credentials again. False: see `error`; the server goes on with the old ones.
bool handshake_server_reload(struct handshake_server *server, char error[256]);

#define HANDSHAKE_ISSUERS_MAX 18u
struct handshake_trust {         // a node's certificate, and whom the node trusts
    uint64_t end_s, fingerprint; // of the node's certificate. 0: it has none
    uint32_t issuer_count;       // the authorities and secrets whose credentials the node accepts
    uint32_t issuers[HANDSHAKE_ISSUERS_MAX];
    uint64_t begin_s; // of the node's certificate
    // Two Bloom filters of CAs: those above the node's certificate, and those that the node trusts.
    // A CA sets one bit in each byte. Both are 0 if the node has a secret, and so needs no CA.
    uint64_t above, anchors;
};
const struct handshake_trust *handshake_server_trust(const struct handshake_server *server);

// Makes `client` use the node's certificate and accept only node `meant`. Repeat after a reload.
void handshake_call_as_node(const struct handshake_server *server, struct handshake_client *client,
                            uint16_t meant);

struct handshake_ask { // the circumstances of an ASK
    uint64_t from;     // the sender's endpoint
    uint64_t network;  // of `from`. One network can't have more than a quarter of the handshakes
    uint64_t wall_s;
    // Called when the other side has proved what is in `ticket`. Seals the ticket into the grant,
    // and may add extra bytes. `node` is the node that the certificate names, even if the other
    // side comes as a client; or 0. Returns NULL, or the reason for a refusal.
    const char *(*grant)(void *context, const struct ticket *ticket, uint16_t node,
                         struct handshake_grant *grant);
    void *context;
};
struct handshake_outcome {
    enum handshake_result result; // DONE and FAILED come once for a handshake
    // After FAILED, these three are what the other side has claimed, if anything.
    struct identity identity;
    uint64_t fingerprint;
    uint16_t node;
    const char *reason;      // FAILED
    uint64_t end_s;          // DONE: of the credentials, in seconds since 1970
    struct identity gateway; // the gateway that acted for `identity`. No name: none
};
// Replaces an ASK, whose cookie was checked, by its ANSWER. False: there is no answer.
bool handshake_serve(struct handshake_server *server, const struct handshake_ask *ask,
                     struct sealed_tls *datagram, struct handshake_outcome *outcome);

#endif
