// Network cards made of rings (DPDK's net_ring), for tests of the DPDK port without a network, root
// or hugepages. The test is the other end of the wires.
//
// The worst bug of a port is a lost buffer: after some hours, there are none left, and the port
// stops. So ring_devices_check() counts the buffers after each test.
#ifndef CONCLAVE_RING_DEVICES_H
#define CONCLAVE_RING_DEVICES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <rte_ethdev.h>

#include "port/port.h"

#define RING_WIRES_MAX    3u
#define RING_DEVICES_EAL  "--no-huge -m 128 --no-pci --no-telemetry --no-shconf"
#define RING_DEVICES_NAME "net_ring_link" // and the number of the device

// The packets that tests pass to the port. ring_devices_clear() sets them.
extern struct packet *packets[PACKET_BURST];

// Creates `wires` wires that can hold slots - 1 frames in each direction. Each is a device of its
// own, or, with `one_device`, a pair of queues of the only device.
bool ring_devices_open(uint32_t wires, uint32_t slots, bool one_device);
void ring_devices_close(void); // after the port

void ring_send(uint32_t wire, const uint8_t *frame, uint32_t length); // to the port
// The next frame that the port has sent on this wire. Returns its length. 0: there is none.
uint32_t ring_receive(uint32_t wire, uint8_t out[2048]);
uint32_t ring_waiting(uint32_t wire); // frames that the port has not taken yet
void ring_raise(uint32_t device, enum rte_eth_event_type event); // as a driver does

void ring_devices_clear(struct port *port); // resets packets and counters
// Takes all frames from the wires, and checks that all buffers are back in their pools.
void ring_devices_check(void);

#endif
