// The table of neighbours: their MAC addresses, and the link (network card) to each of them. The
// table learns both from ARP (RFC 826) and from accepted frames. The functions are pure: the caller
// passes in the time, and sends the ARP requests on all its links. The time of a call may be a
// little earlier than that of the previous one.
//
// The table has a fixed size. An address can only be in one small set of entries, and a new address
// replaces the least recently used entry of its set. So a flood of invented addresses can make the
// node ask for a neighbour again, but causes neither more memory nor a longer search.
//
// ARP confirms an entry, and so does every accepted frame from the same MAC. After
// NET_NEIGHBOUR_STALE_NS without a confirmation, the node asks for the address again, but still
// uses the entry. If there is no answer for NET_NEIGHBOUR_LOST_NS, it forgets the MAC. So it finds
// an address that has moved to another machine.
//
// With several links, a neighbour is silent if a datagram to it has had no answer for silence_ns. The
// node then asks for it on all links. The request and its reply move both ends to a link that works.
// A neighbour stays on a link as long as it is heard there, so the fastest reply wins.
//
// The gap between unanswered requests doubles, and all requests come out of one budget.
#ifndef CONCLAVE_NET_NEIGHBOURS_H
#define CONCLAVE_NET_NEIGHBOURS_H

#include <stdatomic.h>
#include <stdint.h>

#include "base.h"
#include "net_frame.h"

#define NET_NEIGHBOUR_SETS       256u // power of two
#define NET_NEIGHBOUR_WAYS       4u
#define NET_NEIGHBOUR_ASK_NS     (100 * MS_NS) // between the first two ARP requests for a neighbour
#define NET_NEIGHBOUR_ASK_MAX_NS (2 * SECOND_NS)
#define NET_NEIGHBOUR_STALE_NS   (30 * SECOND_NS)
#define NET_NEIGHBOUR_LOST_NS    (10 * SECOND_NS)

// Switches with ARP inspection shut a port that sends more than 15 ARP packets in a second. The
// budget allows a burst, and then three requests a second. Only urgent requests may use the second
// half of the burst: the first few for an unknown neighbour or a silent node.
#define NET_BUDGET_BURST  10u
#define NET_BUDGET_GAP_NS (SECOND_NS / 3)
struct net_budget {           // the groups of a node share it
    _Atomic uint64_t full_ns; // when the whole burst is available again
};

struct net_neighbour {
    uint64_t address;        // 0: this entry is free
    uint64_t confirmed_ns;   // the last confirmation
    uint64_t first_asked_ns; // the first ARP request since then
    uint64_t asked_ns;       // the last ARP request
    uint64_t used_ns;        // the last search or confirmation
    uint64_t sent_ns;        // the first datagram without an answer
    uint8_t mac[NET_MAC_BYTES];
    uint8_t link;
    uint8_t requests; // recent ARP requests that no datagram has followed
    bool resolved;    // mac and link are valid
    bool asking;      // there is no answer to the ARP requests yet
    bool waiting;     // sent_ns is valid
};

struct net_neighbours {        // an empty table is all zeros
    struct net_budget *budget; // NULL: no limit
    uint64_t silence_ns;       // 0: there is only one link
    uint32_t bad_links;        // a bit for each link that is known not to work
    struct net_neighbour entries[NET_NEIGHBOUR_SETS][NET_NEIGHBOUR_WAYS];
};

struct net_route {
    bool ready;     // mac and link are valid
    bool ask;       // the caller must send an ARP request now
    bool postponed; // a request is due, but the budget is used up
    uint8_t link;
    uint8_t mac[NET_MAC_BYTES];
};
// Returns where to send a datagram for this neighbour. Adds an entry if there is none. `to_member`:
// the datagram is for another node and not for a client, so its ARP requests are urgent.
struct net_route net_neighbours_find(struct net_neighbours *table, uint64_t now_ns,
                                     uint64_t address, bool to_member);
// Returns the neighbour's entry if its MAC is known, and otherwise NULL. Changes nothing.
const struct net_neighbour *net_neighbours_peek(struct net_neighbours *table, uint64_t address);

enum net_source {
    NET_SOURCE_REQUEST, // ARP request for this node's address: its sender will send more, so add it
    NET_SOURCE_ARP,     // other ARP packet: updates an entry, never adds one
    NET_SOURCE_FRAME, // accepted datagram: adds or confirms an entry, and changes only a stale one
    // For the IP router: a datagram from another subnet. Such a datagram shows only that the link
    // works, because routers that share an address send with MACs of their own.
    NET_SOURCE_ROUTED,
};
enum net_move {
    NET_STAYED = 0,
    NET_MOVED,           // to another link
    NET_FOUND_ELSEWHERE, // the same, after an ARP request: the old link may be broken
};
enum net_move net_neighbours_learn(struct net_neighbours *table, uint64_t now_ns, uint64_t address,
                                   const uint8_t mac[NET_MAC_BYTES], uint8_t link,
                                   enum net_source source);

#endif
