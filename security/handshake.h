// The TLS 1.3 handshake with which a client gets a ticket. Both sides allocate, and need about a
// millisecond of CPU time. So a node does its part on a thread that does not poll.
//
//   client                      node
//   KNOCK                  ->
//                          <-   COOKIE, without keeping anything (acceptor.h)
//   ASK, with the cookie   ->
//                          <-   ANSWER       until TLS has ended, and has carried the ticket
#ifndef CONCLAVE_SECURITY_HANDSHAKE_H
#define CONCLAVE_SECURITY_HANDSHAKE_H

#include "ticket.h"

#define HANDSHAKE_TICKET_S (12ull * 3600) // a ticket's life, unless the credentials end earlier

// ---------------------------------------------------------------- the client

// It reads the file for each handshake, and keeps nothing of it. So a new file takes effect by itself.
struct handshake_client {
    const char
        *path; // of the credentials. The caller sets the first four fields, and zeroes the rest
    struct cipher_random *random;
    sealed_send_fn send;
    void *context;

    uint64_t id; // 0: no handshake has begun
    uint64_t next_ns, moved_ns;
    struct handshake_talk *talk; // NULL: no node has sent a cookie yet
};

bool handshake_check_credentials(const char *path, char error[256]);
// Begins a handshake with this node, or repeats the last step of the one that has begun.
void handshake_pursue(struct handshake_client *client, uint64_t now_ns, uint64_t node);

enum handshake_result { HANDSHAKE_GOES_ON, HANDSHAKE_DONE, HANDSHAKE_FAILED };
struct handshake_end {
    struct pass pass; // DONE
    uint64_t valid_s;
    char error[256]; // FAILED
};
// For COOKIE and TLS_ANSWER.
enum handshake_result handshake_receive(struct handshake_client *client, uint64_t now_ns,
                                        uint64_t from, const void *data, struct handshake_end *end);
void handshake_abandon(struct handshake_client *client);

// ---------------------------------------------------------------- the node

struct handshake_server_options {
    const char *credentials; // NULL: only pre-shared keys are accepted
    const struct secrets *secrets;
    uint64_t cluster;
    uint16_t node;
    uint8_t seed[CIPHER_SECRET_BYTES];
};

// The file's secrets. Wipe them after use. False: see `error`.
bool handshake_read_secrets(const char *path, struct secrets *secrets, char error[256]);

struct handshake_server; // for one thread at a time
// Checks that the certificate is this node's, and still valid. NULL: see `error`.
struct handshake_server *handshake_server_create(const struct handshake_server_options *options,
                                                 char error[256]);
void handshake_server_destroy(struct handshake_server *server);
uint64_t
handshake_server_end_s(const struct handshake_server *server); // of its certificate; 0: none

struct handshake_outcome {
    enum handshake_result result; // DONE and FAILED come once for a handshake
    struct identity identity;     // after FAILED: who the client claimed to be, if it has said so
    const char *reason;           // FAILED
};
// Replaces an ASK, whose cookie was checked, by its ANSWER. False: there is none.
bool handshake_serve(struct handshake_server *server, uint64_t from, uint64_t wall_s,
                     struct sealed_tls *datagram, struct handshake_outcome *outcome);

#endif
