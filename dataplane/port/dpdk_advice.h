// Finds out why DPDK lacks a card, from sysfs and from the drivers that are loaded.
#ifndef CONCLAVE_DPDK_ADVICE_H
#define CONCLAVE_DPDK_ADVICE_H

#include <stdbool.h>

#define DPDK_ADVICE_BYTES 200u

extern const char *dpdk_advice_root; // of /sys, /dev and /lib. It is "" except in tests

// Looks at the card `name`. If that is NULL, looks at the cards that EAL's arguments allow, and
// otherwise at those that are bound to vfio-pci. True: `advice` is a sentence about one that DPDK
// lacks, with what to do. False: there is no such card, or `name` is no PCI address.
bool dpdk_advise(const char *name, char advice[DPDK_ADVICE_BYTES]);
// The same, but only for a card that needs physical addresses which this process cannot read. EAL
// reports that like a wrong argument.
bool dpdk_advise_on_addresses(char advice[DPDK_ADVICE_BYTES]);

#endif
