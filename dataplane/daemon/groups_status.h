// Opens the status port of a node that this process runs.
#ifndef CONCLAVE_GROUPS_STATUS_H
#define CONCLAVE_GROUPS_STATUS_H

#include "groups.h"
#include "status_port.h"

// After topology_start(), and as status_port_open(). Close the port before the topology is destroyed.
struct status_port *groups_open_status(const struct groups *groups, const struct topology *topology,
                                       uint64_t endpoint, char error[256]);

#endif
