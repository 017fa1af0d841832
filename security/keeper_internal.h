// What keeper.c and keeper_calls.c share.
#ifndef CONCLAVE_SECURITY_KEEPER_INTERNAL_H
#define CONCLAVE_SECURITY_KEEPER_INTERNAL_H

#include "dialer.h"
#include "keeper.h"

struct call {                // this node's handshakes with another node, at one address
    struct dialer_peer peer; // node 0: the place is free
    struct handshake_client client;
    uint64_t due_ns, pause_ns; // of the next step, and after it
    uint64_t rest_ns;          // no new handshake begins before
    uint64_t wanted_ns;
    bool wanted;      // the link has no pass that works
    bool complete;    // the last handshake has brought all keys
    bool failing;     // it has failed, and that was reported
    bool uses_secret; // the link's pass is made from the secret
};

struct keeper {
    struct keeper_options options;
    struct keeper_time time;
    struct cipher *cipher;
    struct cipher_random random;
    uint32_t secret_count;
    struct ticket_key secret_keys[SECRETS_MAX];
    struct handshake_trust trust;
    struct ticket_keys keys; // as the port stage is to have them
    bool unpublished;
    bool may_go_back; // to a release that knows only the secret
    bool removed;     // another node has said so
    uint64_t began_ns, tended_s;
    uint64_t expects_keys_ns; // until then, another member may still open the stored keys
    struct call calls[DIALER_LINKS];
    struct keyring ring;
    struct handshake_queue queue;
};

// keeper.c
struct cipher_random *keeper_fresh_random(struct keeper *keeper);
void keeper_publish(struct keeper *keeper); // gives changed keys to the port stage
void keeper_send(void *keeper, uint64_t to, const void *bytes, uint32_t length);

// keeper_calls.c
void calls_want(struct keeper *keeper, struct dialer_peer peer);
void calls_receive(struct keeper *keeper,
                   const struct handshake_step *step); // a COOKIE or an ANSWER
void calls_pursue(struct keeper *keeper);              // those that are due
void calls_follow_roster(struct keeper *keeper);
void calls_fetch_keys(struct keeper *keeper); // from the nodes whose keys have ended
bool calls_reach_for(const struct keeper *keeper, uint16_t node);
void calls_note_caller(struct keeper *keeper,
                       uint16_t node);                 // its handshake with this node has worked
uint32_t calls_by_secret(const struct keeper *keeper); // members that need the secret
void calls_end(struct keeper *keeper);

#endif
