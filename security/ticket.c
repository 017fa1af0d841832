// See ticket.h.
#include "ticket.h"

#include <string.h>

void ticket_keys_derive(struct ticket_keys *keys, const struct cipher *cipher,
                        const struct secrets *secrets, uint64_t cluster) {
    uint8_t key[16];
    keys->count = secrets->count;
    for (uint32_t i = 0; i < secrets->count; i++) {
        cipher_derive(secrets->list[i], "ticket id", &cluster, sizeof cluster, &keys->id[i],
                      sizeof keys->id[i]);
        cipher_derive(secrets->list[i], "ticket key", &cluster, sizeof cluster, key, sizeof key);
        cipher_set_key(cipher, &keys->key[i], key);
    }
    explicit_bzero(key, sizeof key);
}

static struct cipher_text text_of(const struct sealed_ticket *sealed, const void *from, void *to) {
    return (struct cipher_text){.iv = sealed->iv,
                                .header = &sealed->key,
                                .header_bytes = sizeof sealed->key,
                                .from = from,
                                .to = to,
                                .bytes = sizeof sealed->content};
}

// A random IV is safe for 2^32 tickets with one secret: a hundred each second for over a year.
void ticket_seal(const struct ticket_keys *keys, struct cipher *cipher,
                 struct cipher_random *random, const struct ticket *ticket,
                 struct sealed_ticket *sealed) {
    sealed->key = keys->id[0];
    cipher_draw(random, sealed->iv, sizeof sealed->iv);
    struct cipher_text text = text_of(sealed, ticket, sealed->content);
    cipher_seal(cipher, &keys->key[0], &text, sealed->tag);
}

bool ticket_open(const struct ticket_keys *keys, struct cipher *cipher,
                 const struct sealed_ticket *sealed, struct ticket *ticket) {
    struct cipher_text text = text_of(sealed, sealed->content, ticket);
    for (uint32_t i = 0; i < keys->count; i++)
        if (keys->id[i] == sealed->key && cipher_open(cipher, &keys->key[i], &text, sealed->tag))
            return ticket->identity.name_length <= WIRE_IDENTITY_MAX;
    return false;
}

void ticket_issue(const struct ticket_keys *keys, struct cipher *cipher,
                  struct cipher_random *random, struct ticket ticket, struct pass *pass) {
    pass->cluster = 0;
    cipher_draw(random, pass->secret, sizeof pass->secret);
    memcpy(ticket.secret, pass->secret, sizeof ticket.secret);
    ticket_seal(keys, cipher, random, &ticket, &pass->ticket);
    explicit_bzero(&ticket, sizeof ticket);
}
