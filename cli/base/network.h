// How `conclave` reaches the cluster: through kernel sockets, or with --eal through a DPDK port.
#ifndef CONCLAVE_CLI_NETWORK_H
#define CONCLAVE_CLI_NETWORK_H

#include "conclave/dpdk.h"
#include "exit_status.h"

struct network;
struct network_driver {
    enum conclave_status (*open)(struct network *network, const struct conclave_options *options,
                                 conclave_t **handle, char *error);
    const char *(*hint)(const struct network *network); // as network_hint()
    void (*end)(struct network *network);
};
extern const struct network_driver network_dpdk; // only in conclave-tools

struct network {
    const struct network_driver *driver;  // for --eal. NULL: this program has none
    struct conclave_dpdk_options options; // from --eal, --device, --address, --gateway, --take-over
    uint64_t vlan, dscp;                  // for the frames of the DPDK port
    const char *credentials; // from --credentials. NULL: the library looks at its variable
    conclave_dpdk_t *dpdk;   // started for the first handle
};

// Do the options fit together? False: an error was printed.
bool network_check(const struct network *network);
bool network_has_credentials(const struct network *network);
bool network_has_piped_credentials(const struct network *network); // they can be read only once
// Call this before fork(), so that all children can use credentials that come from a pipe.
void network_share_credentials(const struct network *network);
// Opens a handle. Returns EXIT_DONE, or prints an error and returns the exit status.
enum exit_status network_open(struct network *network, const struct conclave_options *options,
                              conclave_t **handle);
// Waits until one of the host names resolves, at most until this time (loop_now_ms). The name of a
// container exists only while it runs.
void network_await_names(const char *endpoints, uint64_t until_ms);

// Returns advice to append to a timeout error, beginning with a blank, or "".
const char *network_hint(const struct network *network);
void network_end(struct network *network);

#endif
