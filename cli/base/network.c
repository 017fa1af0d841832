// Connects to the cluster through kernel sockets, or with --eal through DPDK. See network.h.
#include "network.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base.h"
#include "expiry.h"
#include "loop.h"
#include "output.h"

#define NAMES_RETRY_US 250000u

bool network_check(const struct network *network) {
    const struct conclave_dpdk_options *options = &network->options;
    if (options->eal && !options->address)
        return usage_refuse("--eal needs --address, because a DPDK port has an IPv4 address of "
                            "its own. Example: --address 10.0.0.9.");
    if (!options->eal && (options->device || options->address || options->gateway))
        return usage_refuse(
            "--device, --address and --gateway are for a DPDK port: add --eal, or leave them out.");
    if (!options->eal && (network->vlan || network->dscp || options->take_over))
        return usage_refuse("--vlan, --dscp and --take-over are for a DPDK port: add --eal. For a "
                            "socket, set VLAN and DSCP in the kernel.");
    return true;
}

static const char *credentials_of(const struct network *network) {
    const char *path = network->credentials ? network->credentials : getenv("CONCLAVE_CREDENTIALS");
    return path ? path : "";
}

bool network_has_credentials(const struct network *network) {
    return *credentials_of(network) != 0;
}

bool network_has_piped_credentials(const struct network *network) {
    struct stat file;
    return stat(credentials_of(network), &file) == 0 && !S_ISREG(file.st_mode) &&
           !S_ISDIR(file.st_mode);
}

// The library keeps what it has read from a pipe, also after the handle is closed.
void network_share_credentials(const struct network *network) {
    // The handle sends nothing, so any address will do. A name could take long.
    struct conclave_options options = {.endpoints = "127.0.0.1:7100",
                                       .credentials = network->credentials};
    conclave_t *handle;
    if (network_has_piped_credentials(network) &&
        conclave_open(&options, &handle, NULL) == CONCLAVE_OK)
        conclave_close(handle);
}

enum exit_status network_open(struct network *network, const struct conclave_options *given,
                              conclave_t **handle) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = *given;
    options.credentials = network->credentials;
    options.polled =
        true; // a guard that does not run cannot stop its command, so it must not renew
    enum conclave_status status = network->options.eal
                                      ? network->driver->open(network, &options, handle, error)
                                      : conclave_open(&options, handle, error);
    if (status == CONCLAVE_OK) {
        expiry_follow(credentials_of(network));
        return EXIT_DONE;
    }
    return fail_with(exit_status_of(status), conclave_status_name(status), "%s", error);
}

void network_await_names(const char *endpoints, uint64_t until_ms) {
    struct conclave_options options = {.endpoints = endpoints,
                                       .credentials = "",
                                       .operations = 1,
                                       .leases = 1,
                                       .locks = 1,
                                       .watches = 1};
    conclave_t *handle = NULL;
    for (uint64_t now_ms; (now_ms = loop_now_ms()) < until_ms; (void)usleep(NAMES_RETRY_US)) {
        options.timeout_ms = (uint32_t)min_u64(until_ms - now_ms, CONCLAVE_TTL_MS_MAX);
        if (conclave_open(&options, &handle, NULL) != CONCLAVE_BAD_REQUEST || errno != EHOSTUNREACH)
            break;
    }
    conclave_close(handle);
}

const char *network_hint(const struct network *network) {
    return network->dpdk ? network->driver->hint(network) : "";
}

void network_end(struct network *network) {
    if (network->dpdk) network->driver->end(network);
}
