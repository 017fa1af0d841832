// An engine with its sealing, and the fake cluster behind real acceptors and handshakes. Time is simulated,
// also that of certificates.
#ifndef CLIENT_SEALED_WORLD_H
#define CLIENT_SEALED_WORLD_H

#include "harness.h"
#include "parties.h"
#include "sealing.h"
#include "voters.h"

#define WORLD_INBOX 256u

enum world_fault {
    WORLD_WORKS,
    WORLD_DOWN,
    WORLD_ONLY_COOKIES,
    WORLD_GARBAGE,
    WORLD_LOSES_REPLIES
};

struct world_node {
    enum world_fault fault;
    struct acceptor *acceptor;
    struct handshake_server *server;
    uint32_t frames; // that it has opened
};

struct world {
    struct harness *harness; // its clock, engine and cluster. Its network is not used
    struct sealing *sealing;
    struct voter_list voters;
    struct transport transport;
    struct world_node nodes[FAKE_NODES];
    struct wire_members members; // what the nodes answer
    uint64_t revoked_s;          // credentials from before this time are denied
    uint32_t denials, handshakes;
    uint32_t inbox_count; // of the client
    struct datagram inbox[WORLD_INBOX];
};
extern struct world world;

// The client's file is parties_file("client"), and is for "alice".
// `authority` is the name of a file of parties_file(). It is made if it does not exist.
void world_open(const char *authority);
void world_close(void);
// Replaces the engine and its sealing with those of another handle of the same process.
void world_open_next_handle(void);
struct world_handle {
    struct engine *engine;
    struct sealing *sealing;
};
struct world_handle
world_add_handle(void); // the same, but returns the old handle, which stays open
void world_swap_handle(struct world_handle *other); // only the current one runs, and gets datagrams
void world_close_handle(struct world_handle handle);
void world_run(uint64_t for_ns);
bool world_until(const int *flag, uint64_t limit_ns); // false: *flag is still 0
uint64_t world_wall_s(void);
void world_certify_client(const char *authority, const char *name, uint64_t valid_s);
void world_certify_node(uint32_t node, const char *authority, uint64_t valid_s);
void world_restart_node(uint32_t node); // it loses its channels
void world_revoke(void);                // all credentials that exist now. A second passes

#endif
