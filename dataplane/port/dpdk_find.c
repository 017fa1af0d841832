// Finds the devices that a port's options name. See dpdk_device.h.
#include <stdio.h>
#include <string.h>

#include <rte_dev.h>
#include <rte_devargs.h>

#include "dpdk_device.h"
#include "dpdk_eal.h"

static void list_devices(char *text, size_t room) {
    size_t used = 0;
    uint16_t id;
    text[0] = 0;
    RTE_ETH_FOREACH_DEV(id) {
        char name[RTE_ETH_NAME_MAX_LEN];
        if (dpdk_name_of(id, name) != 0 || used + 1 >= room) continue;
        int wrote = snprintf(text + used, room - used, "%s%s", used ? ", " : "", name);
        used += wrote > 0 ? (size_t)wrote : 0;
    }
    if (used == 0) snprintf(text, room, "none");
}

static const char *advice(void) {
    const char *module = dpdk_eal_missing_module();
    return module != NULL ? module
                          : "bind the NIC to vfio-pci, or add a --vdev, which needs CAP_NET_RAW "
                            "and an existing iface=";
}

static uint32_t find_only_device(uint16_t ids[PORT_DPDK_DEVICES_MAX], char error[256]) {
    char names[96], cause[DPDK_ADVICE_BYTES];
    if (rte_eth_dev_count_avail() == 1) {
        ids[0] = (uint16_t)rte_eth_find_next_owned_by(0, RTE_ETH_DEV_NO_OWNER);
        return 1;
    }
    list_devices(names, sizeof names);
    if (rte_eth_dev_count_avail() > 1)
        snprintf(error, 256, "DPDK found several devices: %s. Set [port] device to the ones to use",
                 names);
    else if (dpdk_advise(NULL, cause))
        snprintf(error, 256, "DPDK found no network device: %s", cause);
    else
        snprintf(error, 256,
                 "DPDK found no network device. If one failed, DPDK's messages above say why. "
                 "Otherwise %s",
                 advice());
    return 0;
}

static void describe_missing(const char *name, char error[256]) {
    char names[96], cause[DPDK_ADVICE_BYTES];
    if (dpdk_advise(name, cause)) {
        snprintf(error, 256, "DPDK has no device %.32s: %s", name, cause);
        return;
    }
    list_devices(names, sizeof names);
    snprintf(error, 256, "DPDK has no device %.32s. It found: %.70s. Correct [port] device, or %s",
             name, names, advice());
}

// Adds the device with this name to `ids`. False: `error` says what to do.
static bool find_device(const char *name, uint16_t *ids, uint32_t count, char error[256]) {
    if (count == PORT_DPDK_DEVICES_MAX) {
        snprintf(error, 256, "[port] device names more than %u devices: name fewer",
                 PORT_DPDK_DEVICES_MAX);
        return false;
    }
    if (rte_eth_dev_get_port_by_name(name, &ids[count]) != 0) {
        describe_missing(name, error);
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (ids[i] != ids[count]) continue;
        snprintf(error, 256, "[port] device names %.32s twice: name it once", name);
        return false;
    }
    return true;
}

uint32_t dpdk_devices_find(const char *names, uint16_t ids[PORT_DPDK_DEVICES_MAX],
                           char error[256]) {
    static const char between[] = ", \t";
    uint32_t count = 0;
    if (names == NULL) return find_only_device(ids, error);
    for (const char *at = names + strspn(names, between); *at != 0; at += strspn(at, between)) {
        char name[RTE_ETH_NAME_MAX_LEN];
        size_t length = strcspn(at, between);
        snprintf(name, sizeof name, "%.*s", (int)length, at);
        if (!find_device(name, ids, count, error)) return 0;
        count++;
        at += length;
    }
    if (count == 0)
        snprintf(error, 256, "[port] device is \"%.32s\", which names no device: name one", names);
    return count;
}

// The old arguments go with the device, so the new ones are written first.
static bool probe_again(uint16_t id, struct rte_device *device, const char *arguments,
                        char error[256]) {
    char text[512];
    snprintf(text, sizeof text, "%s,auto_reset=0%s%s", rte_dev_name(device),
             arguments[0] != 0 ? "," : "", arguments);
    rte_eth_dev_close(id);
    int result = rte_dev_remove(device);
    if (result == 0) result = rte_dev_probe(text);
    if (result != 0)
        snprintf(error, 256,
                 "DPDK could not open an iavf device again (%s): add -a %.100s to [port] eal",
                 rte_strerror(-result), text);
    return result == 0;
}

bool dpdk_devices_report_resets(const uint16_t *ids, uint32_t count, char error[256]) {
    for (uint32_t i = 0; i < count; i++) {
        uint16_t id = ids[i];
        struct rte_eth_dev_info info;
        if (rte_eth_dev_info_get(id, &info) != 0 || strcmp(info.driver_name, "net_iavf") != 0)
            continue;
        const struct rte_devargs *given = rte_dev_devargs(info.device);
        const char *arguments = given != NULL && given->args != NULL ? given->args : "";
        if (strstr(arguments, "auto_reset") == NULL &&
            !probe_again(id, info.device, arguments, error))
            return false;
    }
    return true;
}

// 0: it has none.
static uint32_t interface_of(uint16_t id) {
    struct rte_eth_dev_info info;
    return rte_eth_dev_info_get(id, &info) == 0 ? info.if_index : 0;
}

uint32_t dpdk_devices_order(uint16_t *ids, uint32_t count) {
    uint32_t links = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint16_t id = ids[i];
        uint32_t interface = interface_of(id), at = 0;
        while (at < links && (interface == 0 || interface_of(ids[at]) != interface)) at++;
        if (at < links) continue;
        ids[i] = ids[links];
        ids[links++] = id;
    }
    return links;
}
