// What DPDK's drivers for common cards need. docs/reference/dpdk-ports.md shows the same table, and
// a test compares the two.
#ifndef CONCLAVE_CARD_DRIVERS_H
#define CONCLAVE_CARD_DRIVERS_H

#include <stddef.h>

struct driver {
    const char *name;    // of the library librte_net_NAME
    const char *vendors; // of its PCI devices: "0x10ee 0x1924". NULL: it drives a virtual device
    const char *kernel;  // the kernel's driver that keeps the card. NULL: vfio-pci gets it
    const char *rdma_module; // the kernel's RDMA module, through which DPDK then reaches the card
    const char *firmware;    // below /lib/firmware, a pattern of the shell. NULL: it needs no file
    const char *firmware_package; // in Debian. NULL: none has the file
    const char *latency;          // the argument that lowers latency. NULL: it has none
};

extern const struct driver card_drivers[]; // the last one has no name

// NULL: the table has no driver of this name.
const struct driver *card_driver_named(const char *name);
bool card_driver_serves(const struct driver *driver, const char *vendor); // "0x8086", as in sysfs
// Finds the driver for a vendor whose cards stay bound to the kernel. Of several drivers, prefers
// the one that works with `kernel`, which may be NULL. NULL: the vendor's cards need vfio-pci.
const struct driver *card_driver_beside_kernel(const char *vendor, const char *kernel);
// The NAME of the library librte_net_NAME that has this driver in DPDK of this ABI version.
const char *card_driver_library(const char *name, unsigned abi);
// Writes the name of the driver's Debian package. `abi` is DPDK's ABI version.
#define DRIVER_PACKAGE_BYTES 48u
void card_driver_package(const char *name, unsigned abi, char package[DRIVER_PACKAGE_BYTES]);

#endif
