// The state that the simulator's files on security share. Handshakers, keyrings, gates and dialers
// are the product's. Only TLS is a model (sim_handshake.c), because it needs real randomness and a
// thousand times the time.
#ifndef CONCLAVE_SIM_SECURITY_H
#define CONCLAVE_SIM_SECURITY_H

#include "handshaker.h"
#include "sim_internal.h"

enum sim_keying {
    KEYING_CERTIFICATES, // as `conclave cluster new` sets it up
    KEYING_SECRET,       // the nodes have only the secret, and clients have pre-shared keys
    KEYING_MIXED,        // as during an upgrade: at each start, a node may have a certificate too
};

struct sim_key_file {
    struct sim_credentials credentials;
    uint16_t node;           // that the certificate names. 0: a client's
    uint32_t authority;      // that has signed it, from 1. 0: no certificate, only the secret
    uint32_t oldest, newest; // the authorities that it trusts
};

struct sim_seal {
    struct sim *sim;
    enum sim_keying keying;
    struct cipher *cipher;
    struct cipher_random random;
    struct identity identity; // of new clients
    uint64_t skipped_s;       // of the wall clock
    uint32_t rotation;        // steps so far. Three of them replace the authority
    struct sim_handshaker *handshakers[SIM_MACHINES_MAX];
    struct sim_thief *thief; // NULL: the secret would let it in
    uint32_t count, mask;
    uint64_t *sent; // a set of hashes. The lowest bit says that the frame was opened
};
extern const struct secrets sim_secrets;

// ---------------------------------------------------------------- sim_handshake.c

struct handshake_server {
    struct sim_key_file file;
    bool has_secret;
    struct handshake_trust trust;
    // Sees each grant before it is sent.
    void (*granted)(void *context, const struct sim_key_file *to,
                    const struct handshake_grant *grant);
    void *context;
};
void sim_handshake_begin(struct sim_seal *seal);
void sim_handshake_load(struct handshake_server *server, struct sim_key_file file);
// The caller keeps the file. `meant` is 0 for the handshake of a client.
void sim_handshake_use(struct handshake_client *client, const struct sim_key_file *file,
                       uint16_t meant);
static inline uint32_t sim_issuer_of(uint32_t authority) {
    return authority << 1 | TICKET_BY_AUTHORITY;
}

// ---------------------------------------------------------------- sim_handshaker.c

// What the operator hands out at this time.
struct sim_key_file sim_key_file_now(const struct sim_seal *seal,
                                     const struct sim_credentials *credentials, uint16_t node);
uint64_t sim_wall_s(const struct sim_seal *seal, const struct sim_machine *machine);
// Rules: the machine's node has accepted this ticket, or a frame of this node.
void sim_handshaker_check_ticket(const struct sim_machine *machine, const struct ticket *ticket);
void sim_handshaker_check_frame(const struct sim_machine *machine, uint16_t source);
// Has the node known of this removal for longer than the grace of its keys?
bool sim_handshaker_has_expelled(const struct sim_machine *machine, uint16_t node);
struct sim_loot {
    struct sim_key_file key_file;
    const struct keyring_file *file; // NULL: it has none
    const struct keyring *memory;
};
bool sim_handshaker_loot(const struct sim_machine *machine,
                         struct sim_loot *loot);                // false: it never ran
void sim_handshaker_destroy(struct sim_handshaker *handshaker); // may be NULL

// ---------------------------------------------------------------- sim_dialer.c

// In these runs, the hour of a client's channel passes in a fraction of a second.
static inline bool sim_channels_age_fast(const struct sim *sim) {
    return sim->seal != NULL && sim->workload != NULL && sim->options.seed % 3 == 0;
}
void sim_dialer_pass_hour(struct sim_dialer *dialer);              // for its present channels
uint64_t sim_dialer_last_channel(const struct sim_dialer *dialer); // on which a frame has arrived
bool sim_dialer_has_channel(const struct sim_dialer *dialer, uint64_t id);

// ---------------------------------------------------------------- sim_thief.c

struct sim_thief *sim_thief_create(struct sim_seal *seal); // free() it
void sim_thief_step(struct sim_thief *thief);
void sim_thief_check_accepted(const struct sim_thief *thief, const struct sim_machine *machine,
                              const struct ticket *ticket);
// `removed`: the ids whose removal its issuer knew of.
void sim_thief_check_issued(struct sim_thief *thief, const struct sim_machine *issuer,
                            const struct sealed_ticket *ticket, uint64_t removed);

#endif
