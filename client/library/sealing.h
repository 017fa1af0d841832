// Seals and opens the frames of a handle with credentials. Sealing encrypts and authenticates. The
// handle gets a ticket by a handshake, and opens a channel to each node that the engine sends to.
// The handle's transport carries the datagrams.
//
// While the engine sends, the credentials file is checked once a second. sealing_scheme.h says how
// the work is divided between the protocols.
#ifndef CONCLAVE_CLIENT_SEALING_H
#define CONCLAVE_CLIENT_SEALING_H

#include "transport.h"

struct sealing;
struct handshake_user;
struct voter_list;

// Copies `user`, which may be NULL. Without a user, reads *voters from the credentials file. The
// sealing keeps the pointer `voters`. After a failure, `error` contains a sentence.
enum conclave_status sealing_open(struct sealing **result, struct transport *transport,
                                  const char *credentials, const struct handshake_user *user,
                                  bool accepts_open, struct voter_list *voters,
                                  char error[CONCLAVE_ERROR_BYTES]);
void sealing_serve(struct sealing *sealing, struct engine *engine); // before the first frame
void sealing_close(struct sealing *sealing, bool openssl_is_gone);  // keeps the transport

// Takes the place of the transport's send(). The caller flushes the transport.
void sealing_send(struct sealing *sealing, uint64_t now_ns, const struct engine_datagram *datagram);
// Opens what the transport has received, in place. Moves the datagrams for the engine to the front, and
// returns their number.
uint32_t sealing_receive(struct sealing *sealing, uint64_t now_ns,
                         struct engine_datagram *datagrams, uint32_t count);
uint64_t sealing_due_ns(const struct sealing *sealing); // for sealing_tick(). UINT64_MAX: never
// Continues handshakes, and renews tickets. False is the normal result. True: the cluster does not
// accept the credentials, so this call has failed all operations with WIRE_UNAUTHENTICATED.
bool sealing_tick(struct sealing *sealing, uint64_t now_ns);
// In a child process after fork(). False: nothing may be sent.
bool sealing_unshare(struct sealing *sealing);
// Tells the nodes that the channels end. The caller flushes the transport.
void sealing_leave(struct sealing *sealing, uint64_t now_ns);

const char *sealing_path(const struct sealing *sealing); // for another handle of this process
// For another process: returns the path of the credentials. NULL: only this process can read them,
// as from a pipe, so the function has written their text to the descriptor `copy`.
const char *sealing_share_credentials(const struct sealing *sealing, int copy);

// When the tickets expire. UINT64_MAX: there are none.
uint64_t sealing_end_ns(const struct sealing *sealing);
const char *sealing_problem(const struct sealing *sealing); // a sentence, or NULL
const char *sealing_counter_name(uint32_t index);           // NULL after the last one
uint64_t sealing_counter(const struct sealing *sealing, uint32_t index);

#endif
