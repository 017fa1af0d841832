// The differences between the releases of DPDK from 22.11 to 26.11. No other file asks for the
// version. tests/newest/headers.py compiles the product with the newest one.
#ifndef CONCLAVE_DPDK_RELEASES_H
#define CONCLAVE_DPDK_RELEASES_H

#include <rte_ethdev.h>
#include <rte_version.h>

#define DPDK_SINCE(year, month)                                                                    \
    (RTE_VER_YEAR > (year) || (RTE_VER_YEAR == (year) && RTE_VER_MONTH >= (month)))

#define DPDK_ABI (RTE_VER_YEAR + (RTE_VER_MONTH == 11)) // the number of DPDK's libraries

// rte_eal_init() calls exit() for a wrong argument. Before, it did so only after printing help.
#define DPDK_EXITS_ON_ERRORS DPDK_SINCE(25, 11)

// iavf repairs its card without any event, unless it gets auto_reset=0.
#define DPDK_IAVF_RESETS_ITSELF DPDK_SINCE(26, 7)

// Returns 0, or a negative errno.
static inline int dpdk_name_of(uint16_t id, char name[RTE_ETH_NAME_MAX_LEN]) {
#if DPDK_SINCE(26, 11)
    return rte_eth_dev_get_name_by_port(id, name, RTE_ETH_NAME_MAX_LEN);
#else
    return rte_eth_dev_get_name_by_port(id, name);
#endif
}

// Whether a device's statistics have drops for each queue, which ixgbe and igc report only there.
#if DPDK_SINCE(25, 11)
#define DPDK_HAS_QUEUE_DROPS false
static inline uint64_t dpdk_queue_drops(const struct rte_eth_stats *stats) {
    return 0;
}
static inline int dpdk_map_queue_drops(uint16_t id, uint16_t queue) {
    return -ENOTSUP;
}
#else
#define DPDK_HAS_QUEUE_DROPS true
static inline uint64_t dpdk_queue_drops(const struct rte_eth_stats *stats) {
    uint64_t total = 0;
    for (size_t i = 0; i < RTE_DIM(stats->q_errors); i++) total += stats->q_errors[i];
    return total;
}
static inline int dpdk_map_queue_drops(uint16_t id, uint16_t queue) {
    return rte_eth_dev_set_rx_queue_stats_mapping(id, queue, (uint8_t)queue);
}
#endif

#endif
