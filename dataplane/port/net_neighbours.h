// The table of neighbours: their MAC addresses, and the link (network card) to each of them. It
// learns them from ARP (RFC 826) and from accepted frames. The functions are pure: the caller
// passes in the time, and sends the ARP requests on all its links. The time of a call may be a
// little earlier than that of the previous one.
//
// The table has a fixed size. An address can only be in one small set of entries, and a new one
// replaces the entry of its set that was unused for the longest time. So a flood of invented
// addresses can make the node ask for a neighbour again, but it needs neither more memory nor a
// longer search.
//
// ARP confirms an entry, and so does every accepted frame from the same MAC. After
// NET_NEIGHBOUR_STALE_NS without a confirmation, the node asks for the address again, but still
// uses the entry. If there is no answer for NET_NEIGHBOUR_LOST_NS, it forgets the MAC. So it finds
// an address that has moved to another machine.
#ifndef CONCLAVE_NET_NEIGHBOURS_H
#define CONCLAVE_NET_NEIGHBOURS_H

#include <stdbool.h>
#include <stdint.h>

#include "net_frame.h"

#define NET_NEIGHBOUR_SETS     256u // power of two
#define NET_NEIGHBOUR_WAYS     4u
#define NET_NEIGHBOUR_ASK_NS   100000000ull   // 100 ms between ARP requests for a neighbour
#define NET_NEIGHBOUR_STALE_NS 30000000000ull // 30 s
#define NET_NEIGHBOUR_LOST_NS  10000000000ull // 10 s

struct net_neighbour {
    uint64_t confirmed_ns;   // the last confirmation
    uint64_t first_asked_ns; // the first ARP request since then
    uint64_t asked_ns;       // the last ARP request
    uint64_t used_ns;        // the last search or confirmation
    uint32_t address;        // 0: this entry is free
    uint8_t mac[NET_MAC_BYTES];
    uint8_t link;
    bool resolved;
    bool asking; // there is no answer to the ARP requests yet
};

struct net_neighbours { // an empty table is all zeros
    struct net_neighbour entries[NET_NEIGHBOUR_SETS][NET_NEIGHBOUR_WAYS];
};

struct net_route {
    bool ready; // mac and link are valid
    bool ask;   // the caller must send an ARP request now
    uint8_t link;
    uint8_t mac[NET_MAC_BYTES];
};
// Returns where to send frames for this neighbour. Adds an entry if there is none.
struct net_route net_neighbours_find(struct net_neighbours *table, uint64_t now_ns,
                                     uint32_t address);

enum net_source {
    NET_SOURCE_REQUEST, // ARP request for this node's address: its sender will send more, so add it
    NET_SOURCE_ARP,     // other ARP packet: updates an entry, never adds one
    NET_SOURCE_FRAME, // accepted datagram: adds or confirms an entry, and changes only a stale one
};
void net_neighbours_learn(struct net_neighbours *table, uint64_t now_ns, uint32_t address,
                          const uint8_t mac[NET_MAC_BYTES], uint8_t link, enum net_source source);

#endif
