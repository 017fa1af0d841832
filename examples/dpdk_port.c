// Lets the library start DPDK and own a device, and writes a key through it.
//
//     CONCLAVE_ENDPOINTS=10.0.0.1:7100 ./dpdk_port 10.0.0.9 "--in-memory -a 0000:01:00.0"
//
// Build it with `pkg-config --cflags --libs conclave-dpdk`.
#include <conclave/dpdk.h>
#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv) {
    if (argc != 3) return fprintf(stderr, "usage: dpdk_port ADDRESS EAL-ARGUMENTS\n"), 2;

    struct conclave_dpdk_options port = {.address = argv[1], .eal = argv[2]};
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"), .name = "mode"};
    char error[CONCLAVE_ERROR_BYTES];
    conclave_dpdk_t *dpdk = NULL;
    conclave_t *c = NULL;
    if (conclave_dpdk_start(&port, &dpdk, error) != CONCLAVE_OK ||
        conclave_dpdk_open(dpdk, &options, &c, error) != CONCLAVE_OK)
        return fprintf(stderr, "%s\n", error), 1;

    enum conclave_status status = conclave_key_put(c, "mode", 4, "blue", 4, NULL, NULL);
    conclave_close(c);
    conclave_dpdk_stop(dpdk);

    if (status != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(status));
    return status != CONCLAVE_OK;
}
