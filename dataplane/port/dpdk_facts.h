// Reads what a card tells about itself into its port_card: speed, FEC, pause frames, firmware and
// the driver's own counters. Many drivers ask the firmware for these, so no polling thread may call
// this.
#ifndef CONCLAVE_DPDK_FACTS_H
#define CONCLAVE_DPDK_FACTS_H

#include "dpdk_device.h"

// Before another thread sees the card, which must be zeroed. If memory is short, it has no
// counters.
void dpdk_facts_open(const struct dpdk_device *device, struct port_card *card);
void dpdk_facts_update(const struct dpdk_device *device, struct port_card *card, bool up);
void dpdk_facts_close(struct port_card *card); // also if it was not opened

#endif
