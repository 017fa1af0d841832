// For LD_PRELOAD: gives each DPDK device a firmware version and 30 counters, with texts that are
// hard to show. Counter i has the value i. A ring device becomes a card that shares the interface
// lo with the kernel.
#include <dlfcn.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include <rte_ethdev.h>

#define COUNTERS 30

#pragma GCC visibility push(default)

int rte_eth_dev_info_get(uint16_t id, struct rte_eth_dev_info *info) {
    __typeof__(rte_eth_dev_info_get) *real = dlsym(RTLD_NEXT, "rte_eth_dev_info_get");
    int result = real(id, info);
    if (result == 0 && strcmp(info->driver_name, "net_ring") == 0)
        info->if_index = if_nametoindex("lo");
    return result;
}

int rte_eth_dev_fw_version_get(uint16_t id, char *text, size_t room) {
    snprintf(text, room, "1.2 \"a\\b\"\n\x1b[2J\xff");
    return 0;
}

int rte_eth_xstats_get_names(uint16_t id, struct rte_eth_xstat_name *names, unsigned room) {
    for (unsigned i = 0; i < COUNTERS && room >= COUNTERS; i++)
        snprintf(names[i].name, sizeof names[i].name, i == 1 ? "\"} %u\n" : "counter_%u", i);
    return COUNTERS;
}

int rte_eth_xstats_get(uint16_t id, struct rte_eth_xstat *values, unsigned room) {
    for (unsigned i = 0; i < COUNTERS && room >= COUNTERS; i++)
        values[i] = (struct rte_eth_xstat){i, i};
    return COUNTERS;
}

#pragma GCC visibility pop
