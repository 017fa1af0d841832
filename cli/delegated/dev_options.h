// The options of `conclave dev`.
#ifndef CONCLAVE_CLI_DEV_OPTIONS_H
#define CONCLAVE_CLI_DEV_OPTIONS_H

#include <stdint.h>

#include "registry_protocols.h"

#define DEV_IDLES         "spin|yield|sleep" // as enum topology_idle
#define DEV_SLEEP         2
#define DEV_DURABILITIES  "disk|memory"
#define DEV_MEMORY        1
#define DEV_PROTOCOLS     "raft|bft"
#define DEV_BFT           1
#define DEV_INSTANCES_MAX 9
#define DEV_ANY_PORT      UINT64_MAX // the usual port if it is free, or else any other

struct dev_options {
    uint64_t nodes, groups, base_port;
    uint64_t status_port, gateway_ports[REGISTRY_PROTOCOLS]; // 0: none
    uint64_t redis_instances;
    unsigned durability, idle, protocol; // indices in the lists above
    const char *data;                    // directory; "": a temporary one
    bool large_numbers; // tokens and revisions begin at 16 digits, as in production
};

#endif
