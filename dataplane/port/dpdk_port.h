// What the files of a DPDK port share: dpdk_open.c opens and closes it, port_dpdk.c moves frames,
// and dpdk_watch.c is the *slow task*, which checks the cards outside the polling threads.
#ifndef CONCLAVE_DPDK_PORT_H
#define CONCLAVE_DPDK_PORT_H

#include "base.h"
#include "card_health.h"
#include "dpdk_device.h"
#include "dpdk_share.h"
#include "net_links.h"
#include "net_pending.h"
#include "port/port.h"

// What the polling thread of the first group and the slow task tell each other about a link.
struct dpdk_signals {
    _Atomic bool down;             // from the slow task: no carrier
    _Atomic bool announce;         // from any thread: announce the address once
    _Atomic bool silent;           // from the polling thread: nodes answer only on other links
    _Atomic uint64_t conflict_mac; // from the polling thread: who claims our address. 0: nobody
    _Atomic bool refused_offload;  // from any polling thread: the driver computes no checksums
};

struct dpdk_card {                 // what the slow task knows
    _Atomic(const char *) failure; // set by DPDK's interrupt thread, or by the slow task
    _Atomic bool recovering;       // from DPDK's interrupt thread: the driver is repairing the card
    _Atomic bool recovered;        // from the same thread: the repair has succeeded
    uint32_t recovery_readings;    // so far
    struct rte_eth_stats stats;    // at the last reading. imissed: see dpdk_drops_total()
    uint64_t polls[WIRE_GROUPS_MAX]; // of each group, at the last reading
    struct card_health health;
    struct dpdk_xdp_watch xdp; // zeros with other drivers
    enum dpdk_carrier carrier;
    bool had_carrier;
    bool logged_offload, logged_host_use, logged_rule;
    char refused_rule[64]; // why the card has refused a rule for a member. Empty: it has not
    struct dpdk_member_rule rules[WIRE_GROUPS_MAX][DPDK_MEMBERS_MAX];
    uint32_t host_reading; // the reading at which to check next whether the host uses the card
    enum port_link_state reported;
};

// What the groups of a node have in common. The first group's port owns this struct.
struct dpdk_common {
    struct port_dpdk *ports[WIRE_GROUPS_MAX]; // NULL: not open
    struct net_budget budget;                 // limits the rate of ARP requests
    struct dpdk_signals signals[PORT_DPDK_DEVICES_MAX];
    struct port_link links[PORT_DPDK_DEVICES_MAX];
    struct dpdk_card cards[PORT_DPDK_DEVICES_MAX];
    struct dpdk_kernel_drops kernel_drops;
    uint32_t link_count;         // further devices share the interface of one of these
    uint32_t twins_reported;     // how many of those further devices the log has named
    uint64_t links_ns, stats_ns; // when the slow task next reads links and statistics
    uint32_t readings;           // of the statistics
};

struct port_dpdk {
    struct port port; // first: ops get this
    uint32_t group;
    struct dpdk_share *share; // owned by the first group's port. NULL: there is only one group
    struct dpdk_common *common;
    uint64_t step_ns; // the next call of net_links_step()
    uint32_t device_count;
    uint32_t first; // the device to poll first. It changes round robin, so that none starves
    struct dpdk_device devices[PORT_DPDK_DEVICES_MAX];
    struct net_links links;                        // only the first group acts on them
    uint64_t conflict_macs[PORT_DPDK_DEVICES_MAX]; // the MAC in the last conflict on each link
    bool of_client;
    bool has_learned; // a MAC address, while datagrams were waiting for one
    struct net_neighbours *neighbours;
    // From grow(), until the polling thread takes the table. NULL: there is none.
    _Atomic(struct net_neighbours *) larger;
    uint32_t hosts;      // of the newest table
    struct dpdk_member { // the nodes to which the port has last sent something
        uint16_t id;
        uint64_t sent_ns;
        _Atomic uint64_t endpoint; // the slow task makes a flow rule for it. 0: free
    } members[DPDK_MEMBERS_MAX];
    struct net_pending pending;
};
static_assert(PORT_DPDK_DEVICES_MAX == NET_LINKS_MAX, "each device is a link");

// For the first group's port: call these after its devices are opened, and before they are closed.
void dpdk_watch_begin(struct port_dpdk *dpdk);
void dpdk_watch_end(struct port_dpdk *dpdk);

// Makes the port ready for this member: keeps its MAC address, and steers its datagrams.
void dpdk_expect_member(struct port_dpdk *dpdk, const struct port_member *member);

// For struct port_ops: receive, send, and the slow task, which returns lines for the log.
uint32_t dpdk_rx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                       uint32_t max);
uint32_t dpdk_tx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                       uint32_t total);
bool dpdk_is_congested(struct port *port, uint64_t now_ns);
enum log_level dpdk_watch(struct port *port, uint64_t now_ns, char text[PORT_TEXT_BYTES]);

#endif
