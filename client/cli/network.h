// How `conclave` reaches the cluster: through kernel sockets, or with --eal through a DPDK port.
#ifndef CONCLAVE_CLI_NETWORK_H
#define CONCLAVE_CLI_NETWORK_H

#include "conclave/dpdk.h"
#include "exit_status.h"

struct network {
    struct conclave_dpdk_options options; // from --eal, --device, --address and --gateway
    conclave_dpdk_t *dpdk;                // started for the first handle
};

// Do the options fit together? False: an error was printed.
bool network_check(const struct network *network);
// Opens a handle. Returns EXIT_DONE, or prints an error and returns the exit status.
enum exit_status network_open(struct network *network, const struct conclave_options *options,
                              conclave_t **handle);
void network_end(struct network *network);

#endif
