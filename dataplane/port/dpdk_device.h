// One network card (ethdev) of a DPDK port, and the frames that wait for it. Each group of the node
// has its own send queue, and its own receive queue if the card has enough. If the card can steer,
// each group has a second receive queue for members, which no flood of clients can fill.
#ifndef CONCLAVE_DPDK_DEVICE_H
#define CONCLAVE_DPDK_DEVICE_H

#include <stdint.h>

#include "base.h"
#include "dpdk_releases.h"
#include "net_frame.h"
#include "port/port.h"
#include "send_queue.h"

// Frames that the card has not taken wait for the next poll. Urgent frames are those for members,
// and ARP requests. They pass all others.
#define DPDK_URGENT_MAX   (4 * PACKET_BURST)
#define DPDK_ORDINARY_MAX (3 * PACKET_BURST)
#define DPDK_BACKLOG_MAX  (DPDK_URGENT_MAX + DPDK_ORDINARY_MAX)
// No frame waits for a card that has taken nothing for this long.
#define DPDK_STUCK_NS (100 * MS_NS)

struct dpdk_received { // a burst of one receive queue, of which `count` frames from `at` are left
    uint32_t at, count;
    struct rte_mbuf *frames[PACKET_BURST];
};

struct dpdk_device {
    uint16_t id;
    const char *driver;     // the driver's name
    uint16_t queue;         // number of this group's send queue, and of its receive queue
    uint16_t receives;      // number of ordinary receive queues. The first groups have one each
    bool has_member_queues; // as many further receive queues follow
    bool borrowed;          // the application has started the device, polls it, and closes it
    bool is_virtual;        // the device has neither descriptors nor hardware that could hang
    uint32_t trust;         // enum net_trust: which checksums count as good in all its frames
    uint64_t offload_flags; // for the mbuf of a datagram. 0: checksums are computed in software
    // Each device has a pool of its own: af_xdp sends without a copy only from the pool of its
    // device.
    struct rte_mempool *pool;
    struct net_host host; // this node, with the MAC of this device
    uint32_t interface;   // index of the device's kernel interface. 0: none
    bool cuts_host_off;   // that interface loses its frames, and the options don't permit that
    // Totals of this group, for port_ops.watch().
    _Atomic uint64_t offered;             // bursts that the group has tried to send
    _Atomic uint64_t accepted;            // frames that the send queue has taken
    _Atomic uint64_t polls;               // of the receive queue
    _Atomic uint64_t arrived;             // frames
    struct dpdk_received received[2];     // [true]: from the queue for members
    uint32_t backlog_count, urgent_count; // of `backlog`, where the urgent frames come first
    bool has_new_frames;                  // since the last flush
    uint64_t stuck_ns; // when the card counts as stuck, unless it takes a frame. 0: it has room
    // net_af_packet takes thousands of frames, and sends them through this socket. -1: another driver.
    int socket;
    struct send_queue kernel_queue;
    struct rte_mbuf *backlog[DPDK_BACKLOG_MAX];
};

// Finds the devices with these names, which are separated by commas or blanks. NULL: the only
// device that there is. Returns their number. 0: `error` says what to do.
uint32_t dpdk_devices_find(const char *names, uint16_t ids[PORT_DPDK_DEVICES_MAX], char error[256]);
// Probes those of these devices again that iavf drives, with auto_reset=0, so that the driver reports
// a reset. Otherwise it would drop the flow rules and free its state while other threads use them.
// Leaves out devices that have that argument. Their ids may change. False: `error` says what to do.
bool dpdk_devices_report_resets(const uint16_t *ids, uint32_t count, char error[256]);
// Moves a device to the end if an earlier device has the same kernel interface. The two fail
// together, so they count as one link. Returns the number of links.
uint32_t dpdk_devices_order(uint16_t *ids, uint32_t count);
// False: a port of this process has one of these devices open, and `error` says what to do.
bool dpdk_devices_are_free(const uint16_t *ids, uint32_t count, char error[256]);
// Configures and starts a device. The struct must be zeroed. False: `error` says what to do, and
// there is nothing to close. Describes the device in `link`.
bool dpdk_device_open(struct dpdk_device *device, uint16_t id, struct port_link *link,
                      const struct port_dpdk_options *options, char error[256]);
// The same for options->borrowed, without changing the device.
bool dpdk_device_borrow(struct dpdk_device *device, const struct port_dpdk_options *options,
                        char error[256]);
// Sets up again what a driver need not keep when it repairs its card. *lost_rules: those for members
// are gone. False: the card's multicast filter could not be set, so it misses neighbour discovery.
bool dpdk_device_restore(const struct dpdk_device *device, bool *lost_rules);
enum dpdk_carrier { DPDK_CARRIER, DPDK_NO_CARRIER, DPDK_NO_ANSWER }; // no answer from the firmware
enum dpdk_carrier dpdk_device_carrier(const struct dpdk_device *device);
// The device's kernel interface was deleted. The driver would not notice a new one of that name.
bool dpdk_device_is_gone(const struct dpdk_device *device);
void dpdk_device_leave(struct dpdk_device *device); // each group calls it before the close
void dpdk_device_close(struct dpdk_device *device);
// For another group: uses the open device `first` with the group's own queues. The struct must be
// zeroed.
void dpdk_device_join(struct dpdk_device *device, const struct dpdk_device *first,
                      const struct port_dpdk_options *options);
// Sets *mbufs to at most `max` frames, which the caller must free. Returns their number.
uint32_t dpdk_device_receive(struct dpdk_device *device, bool of_members, struct rte_mbuf ***mbufs,
                             uint32_t max);

// What the device has verified in this frame, as flags of enum net_trust.
uint32_t dpdk_device_trust(const struct dpdk_device *device, const struct rte_mbuf *mbuf);

// A buffer for a frame to send. NULL: too many frames of this kind wait, or no buffer is left.
struct rte_mbuf *dpdk_device_new_frame(struct dpdk_device *device, bool urgent);
// Takes that buffer back, which now has a frame of this length.
void dpdk_device_enqueue(struct dpdk_device *device, struct rte_mbuf *mbuf, uint32_t length,
                         bool urgent);
struct dpdk_sent {    // numbers of frames
    uint32_t dropped; // because the card is stuck
    uint32_t refused; // the driver refused to compute their checksums, so the port did
};
// Offers the card all frames that wait.
struct dpdk_sent dpdk_device_flush(struct dpdk_device *device, uint64_t now_ns);

// ---------------------------------------------------------------- dpdk_steering.c
// Flow rules, with which a card chooses the receive queue. Every queue is polled, so a rule that
// fails or comes late loses no frame. No polling thread may call these functions.

#define DPDK_MEMBERS_MAX 16u // at least the members of a cluster
static_assert(DPDK_MEMBERS_MAX >= WIRE_MEMBERS_MAX, "each member has a rule");

bool dpdk_steers_members(const char *driver); // its rules can match the sender of a datagram
// Puts the datagrams of each group into the group's own queue. Otherwise they arrive in any queue,
// and the groups pass them on (dpdk_share.h). NULL: done. Otherwise why `*group` has no rule.
const char *dpdk_steer_groups(const struct dpdk_device *device, uint16_t *group);

struct dpdk_member_rule {
    uint64_t endpoint;     // of the member. 0: none
    struct rte_flow *flow; // NULL: the card has refused the rule
};
// Replaces the rule that puts a member's datagrams into the group's queue for members. NULL: done.
// Otherwise why the card has refused the new rule.
const char *dpdk_steer_member(const struct dpdk_device *device, uint16_t group,
                              struct dpdk_member_rule *rule, uint64_t endpoint);

// ---------------------------------------------------------------- dpdk_facts.c
// Reads a card's speed, FEC, pause frames, firmware and driver counters into its port_card. Many
// drivers ask the firmware for these, so no polling thread may call these functions.
//
// With mlx4, mlx5, af_xdp and af_packet, the kernel's interface has the facts. Of the other
// drivers, i40e, sfc and ice report FEC, but only with DPDK 24.11. ice and vmxnet3 report no pause
// frames, older e1000 cards no firmware, and ena, gve, iavf and virtio none of the three.

// Call this before another thread sees the zeroed card. If memory is short, it gets no counters.
void dpdk_facts_open(const struct dpdk_device *device, struct port_card *card);
void dpdk_facts_update(const struct dpdk_device *device, struct port_card *card, bool up);
void dpdk_facts_close(struct port_card *card); // also safe without dpdk_facts_open()

// ---------------------------------------------------------------- dpdk_xdp.c
// The XDP program on the interface of net_af_xdp. Without the program, the device gets no frames,
// and neither the driver nor the carrier shows the loss.

#define DPDK_XDP_DRIVER "net_af_xdp"

// A node that was killed, or that had dropped its capabilities, leaves libxdp's program on the
// interface. The next start can usually take the program over, but not if libxdp had begun to
// remove it. This removes the program if no socket uses it and the interface has no other.
void dpdk_xdp_remove_stale(uint32_t interface);

struct dpdk_xdp_watch {
    uint32_t works, attached; // ids of the last working and the present program. 0: none
    uint32_t deaf;            // readings in a row without a program that works
    uint64_t arrived;         // the device's total of frames at the last reading
};
// Call _begin() after the device has started, and _read() once a second, with the total of frames
// that the device has delivered. Neither needs a capability.
void dpdk_xdp_watch_begin(struct dpdk_xdp_watch *watch, uint32_t interface);
void dpdk_xdp_watch_read(struct dpdk_xdp_watch *watch, uint32_t interface, uint64_t arrived);

// ---------------------------------------------------------------- dpdk_drops.c
// Counts the frames that a device drops because a receive queue is full. DPDK's header names
// rte_eth_stats.imissed for that, but many drivers differ. The facts are from the sources of DPDK
// 22.11 to 26.11. sfc and qede also count frames for other machines, and bnx2x and cxgbe truncated
// frames. mlx4, mana, virtio and the virtual functions of ixgbe and e1000 count nothing, and gve
// counts only with DPDK 24.11 and the queue format GQI.

enum dpdk_drops {
    // The driver counts no frames that a filter has refused. A switch sends such frames to all
    // nodes, even while it forwards nothing else.
    DROPS_EXACT = 1,
    DROPS_IN_QUEUES = 2, // with rx_drop_en, the drops are in q_errors, and not in imissed
    DROPS_NEED_MAP = 4,  // and only for the queues that were mapped to a counter
    // With rx_drop_en, the drops are in a register that the driver never reads, or never reports.
    DROPS_NEED_BLOCK = 8,
};
uint32_t dpdk_drops_of(const char *driver); // flags of enum dpdk_drops
uint64_t dpdk_drops_total(const char *driver, const struct rte_eth_stats *stats);

// The socket of the group's queues in a device of net_af_packet. -1: there is none.
int dpdk_packet_socket(const struct dpdk_device *device);

// The drops of virtual devices that only the kernel knows: those of their sockets, and of the cards
// behind their interfaces.
struct dpdk_kernel_drops {
    uint32_t socket_count;
    struct dpdk_socket {
        int fd; // the driver owns it
        bool is_xdp;
        uint64_t total;
    } sockets[PORT_DPDK_DEVICES_MAX * WIRE_GROUPS_MAX];
    uint64_t missed[PORT_DPDK_DEVICES_MAX];
};
// Both take the same started devices, at most one for each interface. Zero the struct first.
void dpdk_kernel_drops_begin(struct dpdk_kernel_drops *drops, const struct dpdk_device *devices,
                             uint32_t count);
// Returns the drops since the last call.
uint64_t dpdk_kernel_drops_take(struct dpdk_kernel_drops *drops, const struct dpdk_device *devices,
                                uint32_t count);

#endif
