// Finds out whether another process runs a node, without disturbing it.
#ifndef CONCLAVE_IN_USE_H
#define CONCLAVE_IN_USE_H

#include <stdbool.h>
#include <stdint.h>

bool in_use_directory(const char *data_dir); // changes nothing in it

// The kernel does not know who has a DPDK port, and some drivers let two processes open the same
// one. So its user binds a name for the endpoint, in the abstract namespace of Unix sockets. The
// reservation lasts until the returned descriptor is closed. -1: see errno, which is EADDRINUSE if
// another process has the reservation.
int in_use_reserve_port(uint64_t endpoint);

#endif
