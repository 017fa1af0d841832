// What the handles of one process share, so that only the first one pays for its credentials: the
// result of checking them, and the ticket of its handshake.
//
// Credentials are known by the digest of their text, so a caller must be able to read
// them, and a renewed file finds nothing. A ticket is only a shortcut: each handle still opens
// channels with keys of its own, and makes a handshake if a node refuses the ticket.
//
// Any thread may call these functions. They copy all data, and keep no object of OpenSSL. Core
// dumps leave the cache out, and it is empty in the child after fork(). If the system cannot do
// that, nothing is shared. The oldest entry makes room for a new one.
#ifndef CONCLAVE_SECURITY_CREDENTIALS_CACHE_H
#define CONCLAVE_SECURITY_CREDENTIALS_CACHE_H

#include "base.h"
#include "summary.h"

#define CREDENTIALS_CACHE_ENTRIES 32u // of each kind
// A handle that fetches a ticket may be slow, or never be polled again.
#define CREDENTIALS_CACHE_WAIT_NS (100 * MS_NS)

struct credentials_digest {
    uint8_t bytes[32];
};
struct credentials_digest credentials_digest_of(const char *text, size_t bytes); // needs OpenSSL
// Reads a key file as key_text_read() does, with the check of its permissions. False: that fails.
bool credentials_digest_read(const char *path, struct credentials_digest *digest);

// Only credentials that are usable until summary->expires_s, and list no voters, are put here.
void credentials_cache_put_summary(const struct credentials_digest *digest,
                                   const struct summary *summary);
bool credentials_cache_get_summary(const struct credentials_digest *digest, struct summary *found);

struct cached_ticket_key {
    struct credentials_digest digest;
    uint64_t endpoints; // a hash of the nodes' addresses. Several clusters may trust one CA
};

struct cached_ticket { // wipe it after use
    struct held_ticket held_ticket;
    struct identity identity;
    uint64_t from_ns, valid_s;
    uint16_t issuer; // the id in its certificate. 0: it had none
};

enum cached_ticket_state {
    CACHED_TICKET_FOUND,   // and it is in the first half of its lifetime
    CACHED_TICKET_MISSING, // the caller is expected to fetch it
    CACHED_TICKET_AWAITED, // a caller has got MISSING within CREDENTIALS_CACHE_WAIT_NS
};
enum cached_ticket_state credentials_cache_get_ticket(const struct cached_ticket_key *key,
                                                      uint64_t now_ns, struct cached_ticket *found);
void credentials_cache_put_ticket(const struct cached_ticket_key *key,
                                  const struct cached_ticket *ticket);
// Removes this ticket, which a node has refused, unless another one has replaced it.
void credentials_cache_drop_ticket(const struct cached_ticket_key *key,
                                   const struct sealed_ticket *ticket);
// The handshake has failed, so nobody should wait for it.
void credentials_cache_give_up(const struct cached_ticket_key *key);

#endif
