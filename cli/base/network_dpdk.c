// The DPDK port of `conclave --eal`. See network.h.
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "network.h"

// `status` has one handle for the cluster, and one for each group of each node.
#define HANDLES     (1 + CONCLAVE_ENDPOINTS_MAX * CONCLAVE_GROUPS_MAX)
#define DESCRIPTORS 1024 // new descriptors get the lowest free numbers

// After a wrong argument, DPDK prints its usage to standard output, where a script would take it
// for a result. It goes to standard error instead.
static enum conclave_status start_without_output(struct network *network, char *error) {
    (void)fflush(stdout);
    int output = dup(STDOUT_FILENO);
    if (output >= 0) (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    enum conclave_status status = conclave_dpdk_start(&network->options, &network->dpdk, error);
    if (output < 0) return status;
    (void)fflush(stdout);
    (void)dup2(output, STDOUT_FILENO);
    (void)close(output);
    return status;
}

// DPDK opens its descriptors without O_CLOEXEC. The CMD of `lock` must not inherit them, or its
// children could keep the device busy. It must still inherit those that our caller has opened.
static enum conclave_status start_dpdk(struct network *network, char *error) {
    bool was_open[DESCRIPTORS];
    for (int fd = 0; fd < DESCRIPTORS; fd++) was_open[fd] = fcntl(fd, F_GETFD) >= 0;
    network->options.handles = HANDLES;
    network->options.yield = true;
    network->options.vlan = (uint16_t)network->vlan;
    network->options.dscp = (uint8_t)network->dscp;
    enum conclave_status status = start_without_output(network, error);
    char *field = status != CONCLAVE_OK ? strstr(error, "option take_over") : NULL;
    if (field) strcpy(field, "--take-over."); // it ends the sentence
    for (int fd = 0; fd < DESCRIPTORS; fd++) {
        if (!was_open[fd]) (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
    }
    return status;
}

static enum conclave_status open_handle(struct network *network,
                                        const struct conclave_options *options, conclave_t **handle,
                                        char *error) {
    enum conclave_status status = network->dpdk ? CONCLAVE_OK : start_dpdk(network, error);
    return status == CONCLAVE_OK ? conclave_dpdk_open(network->dpdk, options, handle, error)
                                 : status;
}

static const char *hint_at_silence(const struct network *network) {
    const char *name;
    for (uint32_t i = 0; (name = conclave_dpdk_counter_name(i)) != NULL; i++)
        if (strcmp(name, "tx_packets") == 0 && conclave_dpdk_counter(network->dpdk, i) == 0)
            return " The DPDK port has sent no request, because nobody has answered its ARP "
                   "requests: check the cable, --address, --vlan and --gateway.";
    return "";
}

static void stop_dpdk(struct network *network) {
    conclave_dpdk_stop(network->dpdk);
    network->dpdk = NULL;
}

const struct network_driver network_dpdk = {open_handle, hint_at_silence, stop_dpdk};
