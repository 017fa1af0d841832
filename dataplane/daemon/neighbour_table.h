// The kernel's tables of neighbours, which have the MAC addresses for a UDP port.
//
// All network namespaces of a host share one table for IPv4 and one for IPv6. When a table is full,
// the kernel drops datagrams for further hosts, and does not tell their sender. Its files in /proc
// do not exist in a container, so this module asks through netlink, which needs no privilege.
#ifndef CONCLAVE_NEIGHBOUR_TABLE_H
#define CONCLAVE_NEIGHBOUR_TABLE_H

#include <stdint.h>

struct neighbour_table {
    uint32_t limit;     // the sysctl gc_thresh3. 0: the kernel does not say
    uint64_t overflows; // since the host's start
};

struct neighbour_table neighbour_table_read(int family); // AF_INET or AF_INET6. It may block

#endif
