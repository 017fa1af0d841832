// What DPDK's drivers for common cards need. docs/operating/hardware.md shows the same table, and a
// test compares the two. The drivers themselves say which PCI devices they know: see read_drivers.c.
#ifndef CONCLAVE_TUNE_DRIVERS_H
#define CONCLAVE_TUNE_DRIVERS_H

#include <stddef.h>

struct driver {
    const char *name;     // of the library librte_net_NAME
    const char *vendors;  // of its PCI devices: "0x10ee 0x1924". NULL: it drives a virtual device
    const char *kernel;   // the kernel's driver that keeps the card. NULL: vfio-pci gets it
    const char *verbs;    // the module through which DPDK then reaches the card
    const char *firmware; // below /lib/firmware, a pattern of the shell. NULL: it needs no file
    const char *firmware_package; // in Debian. NULL: none has the file
    const char *latency;          // the argument that favours latency. NULL: it has none
};

extern const struct driver drivers[]; // the last one has no name

// NULL: it is not in the table.
const struct driver *driver_named(const char *name);
// The driver for a vendor whose cards stay with the kernel; of several, the one that works with
// `kernel`, which may be NULL. NULL: the vendor's cards need vfio-pci.
const struct driver *driver_beside_kernel(const char *vendor, const char *kernel);
// Debian's package. `abi` is the major number of DPDK's libraries.
const char *driver_package(const char *name, const char *abi);

#endif
