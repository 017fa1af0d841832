// Demultiplexes the configured port among its users, by the magic numbers of the datagrams: the
// meeting (how hosts find each other), the probes, the node of the temporary cluster, and its
// client.
//
// The exchange is a port itself. Whoever polls it also drives the other users, and gets the frames
// for the node. So they all run on the thread of the port stage, and no datagram waits for another
// thread.
#ifndef CONCLAVE_QUALIFY_EXCHANGE_H
#define CONCLAVE_QUALIFY_EXCHANGE_H

#include <pthread.h>

#include "locker.h"
#include "port.h"
#include "probes.h"

struct exchange {
    struct port port; // must be first: the port's functions get its address
    // The real ports, one for each group. Only the first port is measured. The others are polled
    // too, because a card may put any frame into their queues.
    uint32_t group_count;
    struct port *groups[WIRE_GROUPS_MAX];
    uint64_t own_endpoint; // as the other hosts know it

    pthread_mutex_t lock;
    struct meeting meeting;           // any thread may use it with the lock
    _Atomic uint64_t probes_until_ns; // until when the exchange sends probes
    _Atomic uint64_t ignored;         // datagrams that were for none of the users

    // Change these only while nobody polls.
    struct probes probes;
    bool has_node;
    struct locker *locker; // NULL: this host runs no client

    uint64_t tick_ns;    // when this host next sends its state
    uint32_t handled;    // datagrams that the node did not get, since exchange_poll() began
    uint32_t loop_count; // packets in `loop`
    struct packet loop[PACKET_BURST]; // from the client to the node of this host
    struct packet spare[PACKET_BURST], burst[PROBES_BURST], single; // buffers
};

// The caller must have set the groups, own_endpoint and the meeting. The rest must be zero.
void exchange_begin(struct exchange *exchange);
// The poll function of a stage, with the exchange as its context, while there is no node. Returns
// the amount of work done.
uint32_t exchange_poll(void *context, uint64_t now_ns);
// Polls the port of a group, so that the port handles ARP and passes frames on, and drops its
// datagrams.
void exchange_discard(struct exchange *exchange, uint32_t group, uint64_t now_ns);
// Sends this host's state at once.
void exchange_tick(struct exchange *exchange, uint64_t now_ns);
// The `send` of the locker's options, with the exchange as its context.
void exchange_send_request(void *context, uint64_t endpoint, const void *data, uint32_t bytes);

#endif
