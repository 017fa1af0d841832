// A second socket on a node's UDP port, which receives the datagrams of the other members.
//
// With one socket, a heartbeat waits behind the requests of all clients, and is dropped with them
// when the buffer is full. So a filter makes the kernel choose the socket by the sender's address
// and port. It learns these from the datagrams that the node sends to members. A member whose
// datagrams come from another address, as behind NAT, shares the clients' socket.
#ifndef CONCLAVE_UDP_MEMBERS_H
#define CONCLAVE_UDP_MEMBERS_H

#include <stdint.h>

#include "sender.h"

#define UDP_MEMBERS_MAX 32u // twice a full cluster. Beyond them, the oldest is forgotten

struct udp_members {
    int fd; // -1: there is no such socket, see sender_open_second()
    int home;
    uint32_t learned;  // members so far. 0: nothing arrives at `fd`
    uint64_t learn_ns; // no further member is learned before this time
    uint64_t endpoints[UDP_MEMBERS_MAX];
};

// Call it once the sender's socket is bound, and before the sender is used.
void udp_members_open(struct udp_members *members, struct sender *sender);
// The node sends to a member. A new endpoint costs one system call.
void udp_members_note(struct udp_members *members, uint64_t now_ns, uint64_t endpoint);

#endif
