// Simulated links with a low bandwidth or a long delay. sim.h declares the rest of sim_net.c.
#ifndef CONCLAVE_SIM_NET_H
#define CONCLAVE_SIM_NET_H

#include "sim.h"

struct sim_link {
    uint64_t bits_per_second; // 0: no limit
    uint64_t queue_ns;        // a datagram that would wait longer for the link is lost
    uint64_t delay_ns;        // after that
    uint64_t datagram_ns;     // for each datagram, beside its bits: the receiver is slow
};

// All datagrams to this endpoint share this link, also after sim_net_heal().
void sim_net_set_link(struct sim_net *net, uint64_t endpoint, struct sim_link link);
// Opens another socket of the client at this endpoint, with the same credentials.
struct port *sim_net_second_port(struct sim_net *net, uint64_t endpoint);

// The last time until which a datagram for this endpoint was lost, damaged or delayed.
uint64_t sim_net_troubled_ns(struct sim_net *net, uint64_t endpoint);
struct sim_dialer *sim_net_dialer(struct sim_net *net, uint64_t endpoint); // NULL: it has none

#endif
