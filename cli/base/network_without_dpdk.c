// Takes the place of network_dpdk.c in a build without the server's dependencies.
#include <stdio.h>

#include "network.h"

enum conclave_status network_open_dpdk(struct network *network,
                                       const struct conclave_options *options, conclave_t **handle,
                                       char *error) {
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "--eal is not available, because " WITHOUT_SERVER);
    return CONCLAVE_BAD_REQUEST;
}

const char *network_hint(const struct network *network) {
    return "";
}

void network_end(struct network *network) {}
