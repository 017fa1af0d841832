// What handshaker.c and handshaker_calls.c share.
#ifndef CONCLAVE_SECURITY_HANDSHAKER_INTERNAL_H
#define CONCLAVE_SECURITY_HANDSHAKER_INTERNAL_H

#include "dialer.h"
#include "handshaker.h"

struct call {                // this node's handshakes with another node, at one address
    struct dialer_peer peer; // node 0: the slot is free
    struct handshake_client client;
    uint64_t due_ns, pause_ns; // when the next step is due, and the pause after it
    uint64_t rest_ns;          // no new handshake begins before this time
    uint64_t wanted_ns;        // when the port stage last asked for a ticket
    bool wanted;               // the link has no ticket that works
    bool complete;             // the last handshake has brought all keys
    bool failing;              // the call has failed, and that was reported
    bool uses_secret;          // the link's ticket is made from the secret
};

struct handshaker {
    struct handshaker_options options;
    struct handshaker_time time;
    struct cipher *cipher;
    struct cipher_random random;
    uint32_t secret_count;
    struct ticket_key secret_keys[SECRETS_MAX];
    struct handshake_trust trust;
    struct ticket_keys keys; // what the port stage should accept
    bool unpublished;        // `keys` has changes that the port stage has not got yet
    bool removed;            // another node has said that this node was removed
    uint64_t unretired_from; // no node id from this one on was removed. 0: not known
    uint64_t maintained_s;
    uint64_t expects_keys_ns; // until then, another member may still open the stored keys
    struct call calls[DIALER_LINKS];
    struct keyring ring;
    struct handshake_queue queue;
};

// handshaker.c
struct cipher_random *handshaker_fresh_random(struct handshaker *handshaker); // with a new seed
void handshaker_publish(struct handshaker *handshaker); // gives changed keys to the port stage
void handshaker_send(void *handshaker, uint64_t to, const void *bytes, uint32_t length);

// handshaker_calls.c
void calls_want(struct handshaker *handshaker, struct dialer_peer peer); // it needs a ticket
// Handles a COOKIE or an ANSWER.
void calls_receive(struct handshaker *handshaker, const struct handshake_step *step);
void calls_advance(struct handshaker *handshaker); // those that are due
void calls_follow_roster(struct handshaker *handshaker);
void calls_fetch_keys(struct handshaker *handshaker); // from the nodes whose keys have ended
bool calls_exist_for(const struct handshaker *handshaker, uint16_t node);
// Notes that a handshake which `node` began with this node has succeeded.
void calls_note_caller(struct handshaker *handshaker, uint16_t node);
uint32_t calls_count_using_secret(const struct handshaker *handshaker); // only calls to members
void calls_end(struct handshaker *handshaker);

#endif
