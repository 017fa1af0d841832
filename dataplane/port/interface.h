// What the kernel knows about the network interface behind a DPDK device. Only some devices have
// such an interface: ConnectX cards, and virtual devices. All these calls can be slow.
#ifndef CONCLAVE_INTERFACE_H
#define CONCLAVE_INTERFACE_H

#include <stdint.h>

#include "node_report.h"

#define INTERFACE_USE_BYTES 96u
// True: the host needs the frames of this interface. The interface has an address that is not
// link-local or a route through a router, or it carries a bridge, or another interface that the
// host uses (a bond, a VLAN). `use` then says so: "eth0 has the address 10.0.0.1".
bool interface_is_used(uint32_t index, char use[INTERFACE_USE_BYTES]);

bool interface_is_up(uint32_t index); // as set by the administrator
bool interface_lacks_carrier(uint32_t index);
bool interface_is_gone(uint32_t index);
// Reads how many frames the interface's card has dropped for lack of buffers. False: not known.
bool interface_read_missed(uint32_t index, uint64_t *missed);
// Sets speed, FEC, pause frames and firmware where the kernel knows them, and leaves the rest.
void interface_read_facts(uint32_t index, struct wire_card *card);

#endif
