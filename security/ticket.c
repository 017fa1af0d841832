// Issues, encrypts and checks session *tickets*: what a node has learned in a handshake.
#include "ticket.h"

#include <string.h>

#include "base.h"
#include "members.h"

// ---------------------------------------------------------------- identities

int identity_find(const struct identity *list, uint32_t count, const char *name, uint32_t length) {
    for (uint32_t i = 0; i < count; i++)
        if (list[i].name_length == length && memcmp(list[i].name, name, length) == 0) return (int)i;
    return -1;
}

// FNV-1a. It only has to tell apart the few names that an operator has listed.
uint32_t identity_mark(const struct identity *identity) {
    uint32_t hash = 2166136261u;
    for (uint32_t i = 0; i < identity->name_length; i++)
        hash = (hash ^ (uint8_t)identity->name[i]) * 16777619u;
    return hash != 0 ? hash : 1;
}

// ---------------------------------------------------------------- keys

struct ticket_key ticket_key_of_secret(const uint8_t secret[CIPHER_SECRET_BYTES],
                                       uint64_t cluster) {
    struct ticket_key key = {.use = TICKET_FOR_ALL, .end_s = TICKET_NO_END};
    cipher_derive(secret, "ticket id", &cluster, sizeof cluster, &key.id, sizeof key.id);
    cipher_derive(secret, "ticket key", &cluster, sizeof cluster, key.bytes, sizeof key.bytes);
    return key;
}

static const struct ticket_key *find_key(const struct ticket_keys *keys, uint32_t id) {
    for (uint32_t i = 0; i < keys->count; i++)
        if (keys->list[i].id == id) return &keys->list[i];
    return NULL;
}

// A node without a certificate knows no authorities, and relies on the nodes that do.
static uint64_t issuer_end_s(const struct ticket_keys *keys, uint32_t issuer) {
    for (uint32_t i = 0; i < keys->issuer_count; i++)
        if (keys->issuers[i].id == issuer) return keys->issuers[i].end_s;
    return issuer == 0 || (issuer & TICKET_BY_AUTHORITY && !keys->certified) ? TICKET_NO_END : 0;
}

// Whoever has the secret can name any node, so it is of no use to expel such a ticket. A removed node needs
// it to learn of its removal.
enum ticket_standing ticket_evaluate(const struct ticket_keys *keys, struct ticket_origin origin,
                                     uint64_t wall_s) {
    const struct ticket_key *key = find_key(keys, origin.key);
    uint8_t newest = origin.gateway.mark != 0 ? TICKET_VERSION_OF_GATEWAY : TICKET_VERSION;
    if (key == NULL || origin.version > newest ||
        !(key->use & (origin.node != 0 ? TICKET_FOR_NODES : TICKET_FOR_CLIENTS)) ||
        (key->use == TICKET_FOR_NODES && members_have_retired(&keys->members, origin.node)))
        return TICKET_VOID;
    // Such a ticket has no fingerprint, so a revocation could miss it.
    if (origin.version == 0 && origin.node == 0) return TICKET_VOID;
    uint64_t end_s = min_u64(key->end_s, issuer_end_s(keys, origin.issuer));
    end_s = min_u64(end_s, issuer_end_s(keys, origin.gateway.issuer));
    return end_s == TICKET_NO_END ? TICKET_GOOD : wall_s < end_s ? TICKET_ENDING : TICKET_VOID;
}

// ---------------------------------------------------------------- sealing

// What is encrypted. The first byte of the fingerprint is here, and the others are in
// `identity.reserved`.
struct ticket_content {
    uint64_t expires_s;
    uint16_t node;
    uint8_t fingerprint;
    uint8_t version;
    uint32_t issuer;
    uint8_t secret[CIPHER_SECRET_BYTES];
    struct identity identity;
};
static_assert(sizeof(struct ticket_content) == sizeof((struct sealed_ticket){0}.content),
              "no padding");

static void ticket_encode(const struct ticket *ticket, struct ticket_content *content) {
    const uint8_t *fingerprint = (const uint8_t *)&ticket->fingerprint;
    *content = (struct ticket_content){.expires_s = ticket->expires_s,
                                       .node = ticket->origin.node,
                                       .fingerprint = fingerprint[0],
                                       .version = ticket->origin.version,
                                       .issuer = ticket->origin.issuer,
                                       .identity = ticket->identity};
    memcpy(content->identity.reserved, fingerprint + 1, sizeof content->identity.reserved);
    memcpy(content->secret, ticket->secret, sizeof content->secret);
    if (content->version == TICKET_VERSION_OF_GATEWAY)
        memcpy(content->identity.name + TICKET_GATEWAY_NAME_MAX, &ticket->origin.gateway,
               sizeof ticket->origin.gateway);
}

static void ticket_decode(const struct ticket_content *content, uint32_t key,
                          struct ticket *ticket) {
    uint8_t *fingerprint = (uint8_t *)&ticket->fingerprint;
    *ticket = (struct ticket){.expires_s = content->expires_s,
                              .origin = {key, content->issuer, content->node, content->version},
                              .identity = content->identity};
    fingerprint[0] = content->fingerprint;
    memcpy(fingerprint + 1, content->identity.reserved, sizeof content->identity.reserved);
    memcpy(ticket->secret, content->secret, sizeof ticket->secret);
    if (content->version == TICKET_VERSION_OF_GATEWAY)
        memcpy(&ticket->origin.gateway, content->identity.name + TICKET_GATEWAY_NAME_MAX,
               sizeof ticket->origin.gateway);
}

static struct cipher_text ticket_text_of(const struct sealed_ticket *sealed, const void *from,
                                         void *to) {
    return (struct cipher_text){.iv = sealed->iv,
                                .header = &sealed->key,
                                .header_bytes = sizeof sealed->key,
                                .from = from,
                                .to = to,
                                .bytes = sizeof sealed->content};
}

// A random IV is safe for 2^32 tickets with one key: a hundred each second for over a year.
void ticket_seal(const struct ticket_key *key, struct cipher *cipher, struct cipher_random *random,
                 const struct ticket *ticket, struct sealed_ticket *sealed) {
    struct cipher_key schedule;
    struct ticket_content content;
    sealed->key = key->id;
    cipher_draw(random, sealed->iv, sizeof sealed->iv);
    ticket_encode(ticket, &content);
    struct cipher_text text = ticket_text_of(sealed, &content, sealed->content);
    cipher_set_key(cipher, &schedule, key->bytes);
    cipher_seal(cipher, &schedule, &text, sealed->tag);
    explicit_bzero(&schedule, sizeof schedule);
    explicit_bzero(&content, sizeof content);
}

bool ticket_open(const struct ticket_keys *keys, struct cipher *cipher,
                 const struct sealed_ticket *sealed, struct ticket *ticket) {
    const struct ticket_key *key = find_key(keys, sealed->key);
    struct cipher_key schedule;
    struct ticket_content content;
    if (key == NULL) return false;
    struct cipher_text text = ticket_text_of(sealed, sealed->content, &content);
    cipher_set_key(cipher, &schedule, key->bytes);
    bool opened = cipher_open(cipher, &schedule, &text, sealed->tag);
    if (opened) ticket_decode(&content, key->id, ticket);
    explicit_bzero(&schedule, sizeof schedule);
    explicit_bzero(&content, sizeof content);
    return opened && ticket->identity.name_length <= WIRE_IDENTITY_MAX;
}

void ticket_issue(const struct ticket_key *key, struct cipher *cipher, struct cipher_random *random,
                  struct ticket ticket, struct held_ticket *held_ticket) {
    held_ticket->cluster = 0;
    cipher_draw(random, held_ticket->secret, sizeof held_ticket->secret);
    memcpy(ticket.secret, held_ticket->secret, sizeof ticket.secret);
    ticket_seal(key, cipher, random, &ticket, &held_ticket->ticket);
    explicit_bzero(&ticket, sizeof ticket);
}
