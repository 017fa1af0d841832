// What a gateway says about itself in the register, from its configuration and its listeners.
#ifndef CONCLAVE_GATEWAY_OWN_ENTRY_H
#define CONCLAVE_GATEWAY_OWN_ENTRY_H

#include "program/configuration.h"
#include "register/register.h"
#include "serve/server.h"

// Fills in all but the name, the id for etcd, and the addresses of listeners.
void own_entry_begin(struct register_options *options, const struct configuration *configuration);
// `listener` has the port that it has got.
void own_entry_add(struct register_options *options, enum register_protocol protocol,
                   uint8_t instance, const struct listen_address *listener, enum reach reach);
// Logs it if clients probably cannot use the address that the gateway advertises.
void own_entry_warn(const struct configuration *configuration, const struct server *server);

#endif
