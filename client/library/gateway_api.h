// What a gateway needs of a handle beyond the public API. A gateway keeps a copy of all keys, plans
// its writes against that copy, and runs in the simulator too. So the gateway starts its requests
// in the handle's engine. The handle adds the socket, the clock and the encryption.
#ifndef CONCLAVE_CLIENT_GATEWAY_API_H
#define CONCLAVE_CLIENT_GATEWAY_API_H

#include "conclave.h"

struct engine;
struct handshake_user;

// Opens a handle for a client of a gateway, without blocking. `own` is the gateway's own handle,
// and `options` has the gateway's credentials. The new handle takes the endpoints of `own`, and
// copies `user` (handshake.h), which may be NULL.
enum conclave_status handle_open_for(const conclave_t *own, const struct handshake_user *user,
                                     const struct conclave_options *options, conclave_t **result,
                                     char *error);

// Only for a handle that is `polled`. Call handle_flush() after you have started something.
struct engine *handle_engine(const conclave_t *handle);
bool handle_is_secure(const conclave_t *handle); // the handle has credentials
// When the result of its handshake expires, at the latest with its credentials. UINT64_MAX: none.
uint64_t handle_ticket_end_ns(const conclave_t *handle);
void handle_flush(conclave_t *handle); // sends packets, unless in a callback or a batch
// The first half of conclave_close(): ends all open operations, and frees nothing.
void handle_end_work(conclave_t *handle);
bool handle_has_ended_work(const conclave_t *handle);

uint64_t handle_now_ns(void); // the engine's clock
// A random number that differs from the one that a copy of this process gets.
uint64_t handle_draw_random(void *context);

#endif
