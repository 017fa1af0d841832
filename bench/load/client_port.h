// Opens a port for a measuring client: a kernel socket, or a DPDK port if there are EAL arguments.
#ifndef CONCLAVE_CLIENT_PORT_H
#define CONCLAVE_CLIENT_PORT_H

#include "port/port.h"

// own: "ADDRESS:PORT"; NULL: any address, which is not possible with EAL. eal, device: as in
// port_dpdk_options, or NULL. Returns NULL with a sentence in error.
struct port *client_port_open(const char *own, const char *eal, const char *device,
                              char error[256]);

#endif
