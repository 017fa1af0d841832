// A DPDK program that has traffic of its own, and takes a lock over the same queue.
//
//     CONCLAVE_ENDPOINTS=10.0.0.1:7100 ./dpdk_queue -a 0000:01:00.0 -- 10.0.0.9
//
// Build it with `pkg-config --cflags --libs conclave-dpdk libdpdk`.
#include <conclave/dpdk.h>
#include <inttypes.h>
#include <rte_ethdev.h>
#include <stdio.h>
#include <stdlib.h>

#define BURST 32

static conclave_dpdk_t *dpdk;

// One round of the receive loop. It also runs while a blocking call waits.
static void poll_queue(void *context) {
    struct rte_mbuf *frames[BURST];
    uint16_t count = rte_eth_rx_burst(0, 0, frames, BURST);
    count = conclave_dpdk_input(dpdk, frames, count);
    rte_pktmbuf_free_bulk(frames, count); // your own traffic: handle it here
}

static struct rte_mempool *start_device(void) {
    struct rte_mempool *pool =
        rte_pktmbuf_pool_create("frames", 4095, 0, 0, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
    if (!pool || rte_eth_dev_configure(0, 1, 1, &(struct rte_eth_conf){0}) != 0 ||
        rte_eth_rx_queue_setup(0, 0, 512, SOCKET_ID_ANY, NULL, pool) != 0 ||
        rte_eth_tx_queue_setup(0, 0, 512, SOCKET_ID_ANY, NULL) != 0 || rte_eth_dev_start(0) != 0)
        rte_exit(1, "Cannot start the device.\n");
    return pool;
}

int main(int argc, char **argv) {
    int used = rte_eal_init(argc, argv);
    if (used < 0 || argc - used != 2) rte_exit(2, "usage: dpdk_queue EAL-ARGUMENTS -- ADDRESS\n");
    struct conclave_dpdk_queue queue = {.pool = start_device(), .poll = poll_queue};
    struct conclave_dpdk_options port = {.address = argv[used + 1], .queue = &queue};
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"), .name = "orders"};
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *c = NULL;
    if (conclave_dpdk_start(&port, &dpdk, error) != CONCLAVE_OK ||
        conclave_dpdk_open(dpdk, &options, &c, error) != CONCLAVE_OK)
        rte_exit(1, "%s\n", error);

    struct conclave_grant_options lock = {.wait_ms = 10000};
    struct conclave_grant grant = {0};
    struct conclave_lease_options keep = {.ttl_ms = 10000};
    enum conclave_status status = conclave_lease_open(c, &keep, &lock.lease);
    if (status == CONCLAVE_OK) status = conclave_grant_acquire(c, "orders", &lock, &grant);
    if (status != CONCLAVE_OK) rte_exit(1, "%s\n", conclave_status_sentence(status));
    printf("holding orders with token %" PRIu64 "\n", grant.token);
    // The main loop: conclave_process() calls poll_queue(), and renews the lease.
    for (int i = 0; i < 1000 && conclave_grant_held(&grant); i++) conclave_process(c);

    conclave_lease_close(c, lock.lease);
    conclave_close(c);
    conclave_dpdk_stop(dpdk);
    return 0;
}
