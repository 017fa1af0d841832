// A port sends and receives datagrams in bursts. There are three kinds: network cards with DPDK
// (port_dpdk.c), kernel sockets (port_udp.c), and the simulator's network. In this folder, net_*
// are the pure network stack of the DPDK port, and dpdk_* drive its cards (begin with dpdk_port.h).
//
// Only one thread may poll a port. rx_burst() fills packets of the caller, and tx_burst() copies
// packets of the caller. The caller keeps both. Neither function waits. The port drops datagrams
// that are damaged, too long, or not for this node, and has a counter for each reason.
#ifndef CONCLAVE_PORT_H
#define CONCLAVE_PORT_H

#include <stdatomic.h>
#include <stdint.h>

#include "counters.h"
#include "logging.h"
#include "node_counters.def"
#include "node_report.h"
#include "packet.h"

enum port_counter { PORT_COUNTER_ROWS(COUNTER_SYMBOL) PORT_COUNTERS };

// Network cards of a node. In a cluster of 8 nodes, that is enough for a cable to each other node
// and one to the clients.
#define PORT_DPDK_DEVICES_MAX 8u
#define PORT_TEXT_BYTES       320u

enum port_link_state {
    PORT_LINK_UP,
    PORT_LINK_DOWN,     // no carrier, or its driver is recovering from an error
    PORT_LINK_SILENT,   // the link has a carrier, but the nodes answer only on other links
    PORT_LINK_CONFLICT, // another machine has this node's address
    PORT_LINK_FAILED, // the card was reset, removed, or hangs. Only a new process can use it again
    PORT_LINK_DEAF,   // receives nothing: another program has removed af_xdp's XDP program
};

// What a card reports about itself. watch() updates the atomic fields once a second.
struct port_card {
    char driver[WIRE_CARD_TEXT_BYTES], firmware[WIRE_CARD_TEXT_BYTES]; // see struct wire_card
    _Atomic uint32_t speed_mbps;
    _Atomic uint8_t fec, pause; // enum wire_fec (error correction), enum wire_pause
    uint32_t driver_counters;   // how many the driver has
    uint32_t counter_count;     // how many of them have a unique name
    struct port_card_counter {
        char name[WIRE_CARD_TEXT_BYTES];
        uint32_t id; // the driver's
        _Atomic uint64_t value;
    } * counters;
};

struct port_link { // only the atomic fields change
    char name[WIRE_CARD_TEXT_BYTES];
    char setup[PORT_TEXT_BYTES]; // for the log: driver, queues, offloads and steering
    bool degraded;               // `setup` mentions a failure
    bool is_virtual;             // the device is no card, and ignores the number of descriptors
    _Atomic enum port_link_state state;
    struct port_card card;
};

struct port;
struct capture_ring;

struct port_ops {
    // Fills data, length and endpoint of the packets, and returns how many it has filled. If it
    // fills all of them, call it again before you wait for wait_fd(): there may be more, which
    // wait_fd() does not report.
    uint32_t (*rx_burst)(struct port *port, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count);
    // Returns the number of packets that the port has sent, or keeps for a later poll. It drops and
    // counts the others: datagrams can always be lost, and waiting would stop the stage.
    uint32_t (*tx_burst)(struct port *port, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count);
    // A file descriptor that is readable when a packet waits. -1: there is none, the port has to be
    // polled.
    int (*wait_fd)(struct port *port);
    void (*close)(struct port *port);
    // The slow task, or NULL: checks the cards and updates the states of the links. Call it many times
    // a second on the thread that opened the port, also while another thread polls. Returns the level
    // of a line for the log; call it again until that is LEVEL_NONE.
    enum log_level (*watch)(struct port *port, uint64_t now_ns, char text[PORT_TEXT_BYTES]);
    // May be NULL. True: the link is behind, and more datagrams for clients would delay those for
    // members. False: the port has room for two bursts. A link that sends nothing is not congested.
    bool (*is_congested)(struct port *port, uint64_t now_ns);
    // May be NULL. Raises port_dpdk_options.hosts, if there is memory. One other thread may call it.
    void (*grow)(struct port *port, uint32_t hosts);
};

struct port {
    const struct port_ops *ops;
    uint64_t endpoint;                        // of this node
    _Atomic uint64_t counters[PORT_COUNTERS]; // only the polling thread writes them
    const struct port_link *links; // the same for all groups of a node. Any thread may read them
    uint32_t link_count;           // 0: the kernel owns the cards
    _Atomic(struct capture_ring *) capture; // gets a copy of each frame. Any thread may set it
};

bool port_has_working_link(const struct port *port);
bool port_has_failed(const struct port *port); // a link is PORT_LINK_FAILED, and none works
// Writes "NAME=STATE" for each link, separated by commas, without a zero. Returns the length.
#define PORT_LINKS_TEXT_MAX (PORT_DPDK_DEVICES_MAX * 80u)
uint32_t port_links_text(const struct port *port, char text[PORT_LINKS_TEXT_MAX]);
// Writes the answer to WIRE_OP_CARD, and returns its length. 0: no such card. Never blocks. `place`
// has the numbers of the card and of its first counter: see wire_card_place().
uint32_t port_card_page(const struct port *port, uint64_t place, struct wire_card_page *page);

const char *port_counter_name(enum port_counter counter);
static inline void port_count(struct port *port, enum port_counter counter, uint64_t n) {
    COUNTER_ADD(port->counters[counter], n);
}

struct port_udp_options {
    // Where to bind. Address 0: all addresses. UDP port 0: the kernel chooses, see port->endpoint.
    uint64_t endpoint;
    uint64_t published;    // with address 0: where other nodes expect this one. 0: nowhere
    uint32_t buffer_bytes; // SO_RCVBUF and SO_SNDBUF. The kernel may allow less
    uint8_t dscp;          // 0 to 63, for all datagrams that the port sends
    uint8_t gso;           // enum gso_setting
};
// On failure, both open functions return NULL, and `error` says what happened and what to do.
struct port *port_udp_open(const struct port_udp_options *options, char error[256]);
// The smaller of the two buffers that the kernel has granted, in the unit of buffer_bytes.
uint32_t port_udp_buffer_bytes(const struct port *port);

struct rte_mbuf;
struct port_dpdk_queue { // a send queue of a device that the application starts and polls
    uint16_t device;
    uint16_t tx_queue;
    struct rte_mempool *pool;
};

struct port_member {
    uint16_t id;
    uint64_t endpoint;
};

struct port_dpdk_options {
    uint64_t endpoint; // address and UDP port of this node
    const char *eal;   // EAL arguments, separated by blanks, without the program's name
    // Names of DPDK devices, separated by commas, for example net_af_packet0 or 0000:01:00.0. NULL:
    // the only device that there is.
    const char *device;
    uint32_t rx_queue_descriptors;
    uint32_t tx_queue_descriptors;
    uint64_t gateway;      // the router to other subnets, as an endpoint >> 16. 0: there is none
    uint8_t prefix_length; // of this node's subnet. 0: all addresses are neighbours
    uint16_t vlan;         // 0: frames have no tag
    uint8_t dscp;          // 0 to 63, for all IP packets that the port sends
    bool take_over;        // also open a card that the host uses, and so cut the host off
    bool probes;           // look for another machine with this address before announcing it
    uint32_t hosts;        // whose MAC addresses it must know at the same time. At least 1,024
    // The other nodes, as far as they are known yet. Later ones show in packet.to_node.
    const struct port_member *members;
    uint32_t member_count;
    // With several links: how long a neighbour may not answer before the port asks for it on all
    // links. The port takes at least 20 ms.
    uint64_t silence_ns;
    // If a node has several groups, each has a port of its own, with its own queues on the same
    // devices. The first group's port opens the devices. Open that port first, close it last, and
    // pass it to the others as `first`.
    uint32_t groups; // 0: the node has only one group
    uint32_t group;
    struct port *first; // NULL: this is the first group
    bool of_client;     // all its datagrams go to nodes
    // For clients: the number of further UDP ports after the first one. See packet.port_offset.
    uint16_t more_ports;
    // For clients, instead of eal and device. Frames then arrive only through port_dpdk_take().
    const struct port_dpdk_queue *borrowed;
};
struct port *port_dpdk_open(const struct port_dpdk_options *options, char error[256]);

// The remaining functions are for the DPDK ports of clients.

// Sleeps until all devices have a link, at most for wait_ms. False: no device has a link.
bool port_dpdk_wait_for_links(struct port *port, uint32_t wait_ms);
// Offers the port a frame from the application's device. True: the frame had a datagram for this
// port, which is now in `packet`, and the frame is freed. False: the caller keeps the frame, even
// if it is an ARP packet that the port has learned from or answered.
bool port_dpdk_take(struct port *port, uint64_t now_ns, struct rte_mbuf *mbuf,
                    struct packet *packet);

#endif
