// Tickets: what a node has learned in a handshake, encrypted so that only the right nodes can read
// it. Every member accepts a client's ticket. Only the issuing node accepts another node's ticket.
#ifndef CONCLAVE_SECURITY_TICKET_H
#define CONCLAVE_SECURITY_TICKET_H

#include "cipher.h"
#include "sealed.h"

// The newest version of handshake, ticket and channel. A ticket records the version agreed on.
#define TICKET_VERSION 2u
// The version of a ticket that a gateway holds in a client's name. Older releases must refuse such
// a ticket, because they would not notice a revocation of the gateway.
#define TICKET_VERSION_OF_GATEWAY 3u

// The first secret seals tickets, and any secret opens them. So nodes can switch one by one.
#define SECRETS_MAX 2u
struct secrets {
    uint32_t count;
    uint8_t list[SECRETS_MAX][CIPHER_SECRET_BYTES];
};

struct identity {
    uint64_t issued_s; // from when its credentials are valid. All times are seconds since 1970
    uint8_t name_length;
    uint8_t reserved[7];
    char name[WIRE_IDENTITY_MAX];
};

// The index of this name in a list. -1: the list lacks the name.
int identity_find(const struct identity *list, uint32_t count, const char *name, uint32_t length);
uint32_t identity_mark(const struct identity *identity); // a hash of the name. Never 0

struct ticket_gateway { // the credentials of the gateway that holds a client's ticket
    uint64_t issued_s, fingerprint;
    uint32_t mark;   // a hash of its name. 0: the client holds the ticket itself
    uint32_t issuer; // the CA or the secret that its credentials come from
};
// A ticket stores struct ticket_gateway at the end of the space for the client's name.
#define TICKET_GATEWAY_NAME_MAX (WIRE_IDENTITY_MAX - sizeof(struct ticket_gateway))

#define TICKET_BY_AUTHORITY 1u // a bit of `issuer`
struct ticket_origin {         // all that decides whether a ticket is accepted, except its expiry
    uint32_t key;              // the key that sealed the ticket. ticket_open() sets this
    uint32_t issuer; // the authority or the secret that the credentials come from. 0: not known
    uint16_t node;   // the ticket's holder. 0: a client
    uint8_t version; // 0: from a release without versions
    struct ticket_gateway gateway;
};

struct ticket {
    uint64_t expires_s;
    struct ticket_origin origin;
    uint64_t fingerprint;                // of the credentials. 0 in version 0
    uint8_t secret[CIPHER_SECRET_BYTES]; // the ticket's holder has it too
    struct identity identity;            // of a client
};

// ---------------------------------------------------------------- keys

// The keys for the tickets of nodes have ids below this. Only a line in the log depends on that.
#define TICKET_NODE_KEY_IDS 0x10000u

enum ticket_use : uint32_t {
    TICKET_FOR_CLIENTS = 1,
    TICKET_FOR_NODES = 2,
    TICKET_FOR_ALL = 3, // the ticket comes from the cluster's secret
};

#define TICKET_NO_END UINT64_MAX

struct ticket_key {
    uint32_t id;
    enum ticket_use use;
    uint64_t end_s; // the key's tickets end then, whatever their own expiry is
    uint8_t bytes[16];
};
struct ticket_key ticket_key_of_secret(const uint8_t secret[CIPHER_SECRET_BYTES], uint64_t cluster);

#define TICKET_KEYS_MAX    136u
#define TICKET_ISSUERS_MAX 40u

struct ticket_keys { // which tickets a node accepts
    uint32_t count, issuer_count;
    bool certified;  // the node has a certificate, so other nodes can get tickets from it
    bool incomplete; // the node has just started, and expects more keys from the other nodes
    struct wire_members members; // nodes that this table has removed are refused
    struct ticket_issuer {
        uint64_t id, end_s; // a CA or a secret, and when its tickets end
    } issuers[TICKET_ISSUERS_MAX];
    struct ticket_key list[TICKET_KEYS_MAX];
};

enum ticket_standing { // whether a ticket is still accepted
    TICKET_VOID,       // the ticket is not accepted
    TICKET_ENDING,     // the ticket still works, but its holder must get another one soon
    TICKET_GOOD,
};
enum ticket_standing ticket_evaluate(const struct ticket_keys *keys, struct ticket_origin origin,
                                     uint64_t wall_s);

// ---------------------------------------------------------------- sealing

// `random` gives the IV, so it must never repeat itself under this key.
void ticket_seal(const struct ticket_key *key, struct cipher *cipher, struct cipher_random *random,
                 const struct ticket *ticket, struct sealed_ticket *sealed);
// False: none of these keys sealed the ticket. The caller checks `expires_s` and ticket_evaluate().
bool ticket_open(const struct ticket_keys *keys, struct cipher *cipher,
                 const struct sealed_ticket *sealed, struct ticket *ticket);

struct held_ticket { // what the holder of a ticket keeps: the sealed ticket and its secret
    struct sealed_ticket ticket;
    uint8_t secret[CIPHER_SECRET_BYTES];
    uint64_t cluster; // in the issuing node's certificate. 0: that node had none
};
// Issues a ticket with a new secret and no handshake: for tests, or from the cluster's secret.
void ticket_issue(const struct ticket_key *key, struct cipher *cipher, struct cipher_random *random,
                  struct ticket ticket, struct held_ticket *held_ticket);

#endif
