// The table of neighbours: their MAC addresses, and the link (network card) to each of them. The
// table learns both from ARP (RFC 826) and from accepted frames. The functions are pure: the caller
// passes in the time, and sends the ARP requests on all its links. The time of a call may be a
// little earlier than that of the previous one.
//
// The table holds as many hosts as it was created for, whatever their addresses are. Each entry is
// in one of three classes, and can only replace the least recently used entry of its own class. So
// no flood of senders evicts a member or the router, and a search for an unknown address evicts no
// known one.
//
// ARP confirms an entry, and so does every accepted frame from the same MAC. After
// NET_NEIGHBOUR_STALE_NS without a confirmation, the node asks for the address again, but still
// uses the entry. If a stale entry has had no answer for NET_NEIGHBOUR_LOST_NS, it forgets the MAC.
//
// An address may get another MAC. Any ARP packet of its owner changes the entry at once, as in
// Linux. Without one, the node asks when NET_NEIGHBOUR_DELAY_NS have passed without a confirmation,
// if a datagram has come from another MAC, or if a member or the router has not answered for that
// long (compare DELAY and PROBE in RFC 4861, 7.3.2). The source of a datagram is easy to forge, so
// with one link only the answer moves their entries before they are stale. The budget is too small
// for thousands of other hosts. So these also move if datagrams from another MAC go on for that long.
//
// With several links, a neighbour is silent if a datagram to it has had no answer for silence_ns. The
// node then asks for it on all links. The request and its reply move both ends to a link that works.
// A neighbour stays on a link as long as it is heard there, so the fastest reply wins.
//
// The gap between unanswered requests doubles, and all requests come out of one budget.
#ifndef CONCLAVE_NET_NEIGHBOURS_H
#define CONCLAVE_NET_NEIGHBOURS_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "base.h"
#include "net_frame.h"

#define NET_NEIGHBOURS_KEPT_MAX   256u // more than all addresses of all members
#define NET_NEIGHBOURS_WANTED_MAX 256u

#define NET_NEIGHBOUR_ASK_NS     (100 * MS_NS) // between the first two ARP requests for a neighbour
#define NET_NEIGHBOUR_ASK_MAX_NS (2 * SECOND_NS)
#define NET_NEIGHBOUR_DELAY_NS   (2 * SECOND_NS)
#define NET_NEIGHBOUR_STALE_NS   (30 * SECOND_NS)
#define NET_NEIGHBOUR_LOST_NS    (10 * SECOND_NS)

// Switches with ARP inspection shut a port that sends more than 15 ARP packets in a second. The
// budget allows a burst, and then three requests a second. Only urgent requests may use the second
// half of the burst: the first few for a member or the router.
#define NET_BUDGET_BURST  10u
#define NET_BUDGET_GAP_NS (SECOND_NS / 3)
struct net_budget {           // the groups of a node share it
    _Atomic uint64_t full_ns; // when the whole burst is available again
};

enum net_class : uint8_t {
    NET_CLASS_FREE,
    NET_CLASS_KEPT,   // members and the router
    NET_CLASS_KNOWN,  // other hosts that have been heard
    NET_CLASS_WANTED, // other hosts that have only been asked for
    NET_CLASSES
};

struct net_neighbour {
    uint64_t address;
    uint64_t confirmed_ns;   // the last confirmation
    uint64_t first_asked_ns; // the first ARP request since then
    uint64_t asked_ns;       // the last ARP request
    uint64_t sent_ns;        // the first datagram without an answer
    uint64_t doubted_ns;     // the first datagram from another MAC since the last confirmation
    uint32_t next;           // in its bucket. 0: none
    uint32_t older, newer;   // in the ring of its class
    uint32_t used_s;         // the last search or confirmation
    uint8_t mac[NET_MAC_BYTES];
    enum net_class class;
    uint8_t link;
    uint8_t requests;  // recent ARP requests that no datagram has followed
    bool resolved : 1; // mac and link are valid
    bool asking : 1;   // there is no answer to the ARP requests yet
    bool waiting : 1;  // sent_ns is valid
    bool doubted : 1;  // doubted_ns is valid
};

struct net_neighbours {
    struct net_budget *budget; // NULL: no limit
    uint64_t silence_ns;       // 0: there is only one link
    uint32_t bad_links;        // a bit for each link that is known not to work
    uint64_t router;           // its address. 0: there is none
    uint64_t evictions;        // of known hosts that were used within NET_NEIGHBOUR_STALE_NS
    // Only net_neighbours.c uses the rest.
    uint64_t multiplier;
    uint32_t hosts, used, bucket_shift, counts[NET_CLASSES];
    uint32_t *buckets;
    struct net_neighbour entries[]; // the first NET_CLASSES are the heads of the rings
};

size_t net_neighbours_bytes(uint32_t hosts);
// Makes an empty table for `hosts` hosts besides the members and the router, in zeroed memory of
// that size. `seed` is random, so that no sender can choose addresses that make a search long.
struct net_neighbours *net_neighbours_create(void *memory, uint32_t hosts, uint64_t seed);
// Copies all entries and settings into an empty table for at least as many hosts.
void net_neighbours_copy(struct net_neighbours *to, const struct net_neighbours *from);

struct net_route {
    bool ready;     // mac and link are valid
    bool ask;       // the caller must send an ARP request now
    bool postponed; // a request is due, but the budget is used up
    uint8_t link;
    uint8_t mac[NET_MAC_BYTES];
};
// Returns where to send a datagram for this neighbour. Adds an entry if there is none. `to_member`:
// the datagram is for another node and not for a client. The entry is then kept, and its ARP
// requests are urgent.
struct net_route net_neighbours_find(struct net_neighbours *table, uint64_t now_ns,
                                     uint64_t address, bool to_member);
// Adds a kept entry for a member, so that any ARP packet or datagram of that member resolves it.
void net_neighbours_keep(struct net_neighbours *table, uint64_t address);
// Returns the neighbour's entry if its MAC is known, and otherwise NULL. Changes nothing.
const struct net_neighbour *net_neighbours_peek(struct net_neighbours *table, uint64_t address);

enum net_source {
    NET_SOURCE_REQUEST, // ARP request for this node's address: its sender will send more, so add it
    NET_SOURCE_ARP,     // other ARP packet: updates an entry, never adds one
    NET_SOURCE_FRAME,   // accepted datagram: adds or confirms an entry, and seldom changes one
    // For the IP router: a datagram from another subnet. Such a datagram neither confirms nor
    // changes the entry, because routers that share an address send with MACs of their own.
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
