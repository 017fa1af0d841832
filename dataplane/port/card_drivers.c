// What DPDK's drivers for common cards need, by the sources and guides of DPDK 22.11 to 26.11.
#include "card_drivers.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

const struct driver card_drivers[] = {
    {"sfc", "0x1924 0x10ee", .latency = "perf_profile=low-latency"},
    {"mlx5", "0x15b3", "mlx5_core", "mlx5_ib", .latency = "txqs_min_inline=0"},
    {"mlx4", "0x15b3", "mlx4_core", "mlx4_ib"},
    {"ice", "0x8086", .firmware = "intel/ice/ddp/ice.pkg",
     .firmware_package = "firmware-misc-nonfree", .latency = "rx_low_latency=1"},
    {"i40e", "0x8086"},
    {"iavf", "0x8086"},
    {"ixgbe", "0x8086"},
    {"igc", "0x8086"},
    {"e1000", "0x8086"},
    {"bnxt", "0x14e4"},
    {"bnx2x", "0x14e4 0x1077", .firmware = "bnx2x/bnx2x-e*-7.13.11.0.fw"},
    {"qede", "0x1077", .firmware = "qed/qed_init_values-8.40.33.0.bin"},
    {"cxgbe", "0x1425", .latency = "tx_mode_latency=1"},
    {"ena", "0x1d0f"},
    {"gve", "0x1ae0"},
    {"mana", "0x1414", "mana", "mana_ib"},
    {"virtio", "0x1af4"},
    {"vmxnet3", "0x15ad"},
    {"af_xdp"},
    {"af_packet"},
    {0},
};

const struct driver *card_driver_named(const char *name) {
    for (const struct driver *driver = card_drivers; name && driver->name; driver++)
        if (strcmp(driver->name, name) == 0) return driver;
    return NULL;
}

bool card_driver_serves(const struct driver *driver, const char *vendor) {
    return driver->vendors && strlen(vendor) == strlen("0x0000") && strstr(driver->vendors, vendor);
}

const struct driver *card_driver_beside_kernel(const char *vendor, const char *kernel) {
    const struct driver *found = NULL;
    for (const struct driver *driver = card_drivers; vendor && driver->name; driver++)
        if (driver->kernel && card_driver_serves(driver, vendor) &&
            (!found || (kernel && strcmp(kernel, driver->kernel) == 0)))
            found = driver;
    return found;
}

const char *card_driver_library(const char *name, unsigned abi) {
    return abi >= 26 && strcmp(name, "igc") == 0 ? "e1000" : name;
}

void card_driver_package(const char *name, unsigned abi, char package[DRIVER_PACKAGE_BYTES]) {
    name = card_driver_library(name, abi);
    bool numbered = isdigit((unsigned char)name[strlen(name) - 1]);
    snprintf(package, DRIVER_PACKAGE_BYTES, "librte-net-%s%s%u", name, numbered ? "-" : "", abi);
    for (char *at = package; (at = strchr(at, '_')) != NULL;) *at = '-';
}
