// Finds out whether another process runs a node, without disturbing that process.
#ifndef CONCLAVE_IN_USE_H
#define CONCLAVE_IN_USE_H

#include <stdint.h>

bool in_use_directory(const char *data_dir); // changes nothing in the directory

// Reserves the endpoint of a DPDK port until the returned descriptor is closed. The kernel does not
// know who uses such a port, and some drivers let two processes open it. So this binds a name for
// the endpoint in the abstract namespace of Unix sockets. -1: see errno, which is EADDRINUSE if
// another process has the reservation.
int in_use_reserve_port(uint64_t endpoint);

#endif
