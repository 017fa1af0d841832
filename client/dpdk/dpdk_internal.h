// libconclave-dpdk. A struct conclave_dpdk is a port of the same kind that nodes use (port/port.h),
// but with a range of UDP ports. Each handle has a channel: one of these UDP ports, and an inbox.
//
//   options.c  checks the options
//   dpdk.c     starts and stops the port
//   channel.c  the transport of a handle
#ifndef CONCLAVE_CLIENT_DPDK_INTERNAL_H
#define CONCLAVE_CLIENT_DPDK_INTERNAL_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>

#include "conclave/dpdk.h"
#include "port/port.h"
#include "transport.h"
#include "yielding.h"

#define INBOX_PACKETS 512u // as many as in the receive queue of a device

struct conclave_dpdk {
    struct port *port;
    struct conclave_dpdk_queue queue; // poll is NULL if the library polls the devices itself
    bool yield;                       // the thread yields the CPU while nothing arrives
    struct yielding yielding;
    uint32_t empty_polls; // since the thread last yielded
    pid_t process;        // that started the port
    uint32_t users;       // the open channels, and the program until it stops the port

    struct packet received[PACKET_BURST], *receiving[PACKET_BURST];
    struct packet staged[PACKET_BURST], *sending[PACKET_BURST];
    uint32_t staged_count;

    uint32_t channel_count;
    uint32_t next_channel;           // where the search for a free channel begins
    struct dpdk_channel *channels[]; // by packet.port_offset; NULL: free
};

// ---- options.c
// Fills in all of `to`, and `queue` if `to` refers to it. False: `error` contains a sentence.
bool options_convert(const struct conclave_dpdk_options *from, struct port_dpdk_options *to,
                     struct port_dpdk_queue *queue, char error[CONCLAVE_ERROR_BYTES]);

// ---- channel.c
// The function of a transport_source. context: the struct conclave_dpdk.
enum conclave_status channel_open(void *context, struct transport **transport,
                                  char error[CONCLAVE_ERROR_BYTES]);
// Copies the first `count` packets of dpdk->received to the inboxes of their channels.
void channels_deliver(conclave_dpdk_t *dpdk, uint32_t count);

#endif
