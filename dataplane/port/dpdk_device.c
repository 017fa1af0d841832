// Sets up one network card (ethdev) of a DPDK port, and receives and sends on it.
#include "dpdk_device.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include <rte_errno.h>
#include <rte_flow.h>

#include "base.h"
#include "dpdk_share.h"
#include "interface.h"

static_assert(RTE_MBUF_DEFAULT_DATAROOM >= NET_FRAME_MAX + NET_VLAN_BYTES, "a frame fits one mbuf");

// The cache of each thread has room for a received and a sent burst. So the threads seldom use the
// shared ring of the pool.
#define POOL_CACHE (2u * PACKET_BURST)
// Buffers that a driver keeps besides those of its descriptors. af_xdp has two rings of 2,048 each,
// and other drivers need less.
#define POOL_DRIVER 4096u
// If the options name no number. It is also what a receive queue shrinks to if memory is short, and
// what virtual devices get: most ignore the number, but it would enlarge their pools.
#define DESCRIPTORS_LEAST 512u

// ---------------------------------------------------------------- opening

// True: the device also delivers frames of kernel sockets on this machine, with partial checksums.
// See net_frame.h. (net_tap delivers them as well, but the kernel completes their checksums.)
static bool leaves_checksums_partial(const char *driver) {
    return strcmp(driver, "net_af_packet") == 0 || strcmp(driver, DPDK_XDP_DRIVER) == 0 ||
           strcmp(driver, "net_pcap") == 0;
}

static bool is_virtual(const char *driver) {
    return leaves_checksums_partial(driver) || strcmp(driver, "net_tap") == 0 ||
           strcmp(driver, "net_memif") == 0;
}

struct setup { // of a device that is being opened
    struct rte_eth_dev_info info;
    struct rte_eth_conf conf;
    uint16_t groups, rx, tx; // rx and tx: descriptors of each queue
    bool of_client;
    int socket; // the NUMA node of the pool and the queues
};

// The sum of all buffers that can be in use at the same time. With fewer, the device could stop for
// want of buffers.
static uint32_t pool_size(const struct dpdk_device *device, const struct setup *setup) {
    uint32_t each = setup->rx          // waiting to be filled by the device
                    + setup->tx        // waiting to be sent or reclaimed
                    + PACKET_BURST     // a received burst that the port handles
                    + DPDK_BACKLOG_MAX // frames that the device has not taken yet
                    + 2u * POOL_CACHE; // in the polling thread's cache, 1.5 times its size
    if (device->has_member_queues) each += setup->rx + PACKET_BURST;
    if (setup->groups > 1) each += DPDK_SHARE_FRAMES; // passed on to another group
    return setup->groups * each + POOL_DRIVER;
}

static uint16_t receive_queues(const struct dpdk_device *device) {
    return device->has_member_queues ? 2 * device->receives : device->receives;
}

// Describes how frames find their queues. False: a flow rule has failed.
static bool steer_groups(const struct dpdk_device *device, uint16_t groups, char text[128]) {
    uint16_t group;
    const char *why = dpdk_steer_groups(device, &group);
    if (why != NULL) {
        snprintf(text, 128, "in software, because the flow rule for group %u failed (%.60s)", group,
                 why);
        return false;
    }
    snprintf(text, 128, "%s",
             device->has_member_queues   ? "by the card, also for members"
             : groups == 1               ? "not needed"
             : device->receives < groups ? "in software, because there are too few queues"
                                         : "by the card");
    return true;
}

static void steer_and_describe(const struct dpdk_device *device, const struct setup *setup,
                               struct port_link *link) {
    char steering[128], mac[RTE_ETHER_ADDR_FMT_SIZE], numa[32] = "";
    struct rte_ether_addr address;
    memcpy(&address, device->host.mac, NET_MAC_BYTES);
    rte_ether_format_addr(mac, sizeof mac, &address);
    dpdk_name_of(device->id, link->name);
    link->degraded = !steer_groups(device, setup->groups, steering) && !device->is_virtual;
    link->is_virtual = device->is_virtual;
    if (setup->socket != SOCKET_ID_ANY)
        snprintf(numa, sizeof numa, ", NUMA node %d", setup->socket);
    bool checks = (setup->conf.rxmode.offloads & RTE_ETH_RX_OFFLOAD_UDP_CKSUM) != 0;
    snprintf(link->setup, sizeof link->setup,
             "%.24s, %s%s; queues: %u rx of %u, %u tx of %u; checksum offloads: %s; steering: %s",
             setup->info.driver_name, mac, numa, receive_queues(device), setup->rx, setup->groups,
             setup->tx,
             device->offload_flags ? (checks ? "rx, tx" : "tx") : (checks ? "rx" : "none"),
             steering);
}

static int configure_device(struct dpdk_device *device, struct setup *setup) {
    uint64_t rx = RTE_ETH_RX_OFFLOAD_IPV4_CKSUM | RTE_ETH_RX_OFFLOAD_UDP_CKSUM;
    uint64_t tx = RTE_ETH_TX_OFFLOAD_IPV4_CKSUM | RTE_ETH_TX_OFFLOAD_UDP_CKSUM;
    if (device->host.vlan != 0) rx |= RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
    setup->conf.rxmode.offloads = setup->info.rx_offload_capa & rx;
    if ((setup->info.tx_offload_capa & tx) == tx) {
        setup->conf.txmode.offloads = tx;
        device->offload_flags =
            RTE_MBUF_F_TX_UDP_CKSUM |
            (net_is_ipv6(device->host.address) ? RTE_MBUF_F_TX_IPV6
                                               : RTE_MBUF_F_TX_IPV4 | RTE_MBUF_F_TX_IP_CKSUM);
    }
    setup->conf.intr_conf.rmv = (*setup->info.dev_flags & RTE_ETH_DEV_INTR_RMV) != 0;
    device->receives = RTE_MIN(setup->info.max_rx_queues, setup->groups);
    // A full queue would stop the others. igb refuses the flow rules for further queues anyway.
    bool blocks = dpdk_drops_of(device->driver) & DROPS_NEED_BLOCK;
    if (blocks) device->receives = 1;
    device->has_member_queues = !blocks && !setup->of_client &&
                                dpdk_steers_members(device->driver) &&
                                setup->info.max_rx_queues >= 2 * setup->groups;
    int result =
        rte_eth_dev_configure(device->id, receive_queues(device), setup->groups, &setup->conf);
    return result != 0 ? result
                       : rte_eth_dev_adjust_nb_rx_tx_desc(device->id, &setup->rx, &setup->tx);
}

static void name_pool(uint16_t id, char name[RTE_MEMPOOL_NAMESIZE]) {
    snprintf(name, RTE_MEMPOOL_NAMESIZE, "conclave_port_%u", id);
}

bool dpdk_devices_are_free(const uint16_t *ids, uint32_t count, char error[256]) {
    for (uint32_t i = 0; i < count; i++) {
        char pool[RTE_MEMPOOL_NAMESIZE], name[RTE_ETH_NAME_MAX_LEN] = "";
        name_pool(ids[i], pool);
        if (rte_mempool_lookup(pool) == NULL) continue;
        dpdk_name_of(ids[i], name);
        snprintf(error, 256,
                 "another port of this process uses %.32s already: share that port, or set [port] "
                 "device to another device",
                 name);
        return false;
    }
    return true;
}

static bool try_pool(struct dpdk_device *device, const struct setup *setup) {
    char name[RTE_MEMPOOL_NAMESIZE];
    name_pool(device->id, name);
    device->pool = rte_pktmbuf_pool_create(name, pool_size(device, setup), POOL_CACHE, 0,
                                           RTE_MBUF_DEFAULT_BUF_SIZE, setup->socket);
    return device->pool != NULL;
}

// Prefers the card's NUMA node, but a node that is slower is better than one that does not start.
static bool create_pool(struct dpdk_device *device, struct setup *setup, char error[256]) {
    if (try_pool(device, setup)) return true;
    setup->socket = SOCKET_ID_ANY;
    if (try_pool(device, setup)) return true;
    setup->rx = RTE_MIN(setup->rx, (uint16_t)DESCRIPTORS_LEAST);
    if (try_pool(device, setup)) return true;
    snprintf(error, 256,
             "not enough memory for %u packet buffers (%s): reserve more hugepages or, with "
             "--no-huge, add -m to [port] eal, with 64 MiB for each device",
             pool_size(device, setup), rte_strerror(rte_errno));
    return false;
}

static int set_up_queues(const struct dpdk_device *device, const struct setup *setup) {
    struct rte_eth_rxconf conf = setup->info.default_rxconf;
    uint32_t drops = dpdk_drops_of(device->driver);
    // Without it, the full queue of one group stops the others.
    conf.rx_drop_en = !(drops & DROPS_NEED_BLOCK);
    unsigned socket = (unsigned)setup->socket;
    int result = 0;
    for (uint16_t i = 0; i < receive_queues(device) && result == 0; i++)
        result = rte_eth_rx_queue_setup(device->id, i, setup->rx, socket, &conf, device->pool);
    for (uint16_t i = 0; i < device->receives && result == 0 && drops & DROPS_NEED_MAP; i++)
        result = dpdk_map_queue_drops(device->id, i);
    for (uint16_t i = 0; i < setup->groups && result == 0; i++)
        result = rte_eth_tx_queue_setup(device->id, i, setup->tx, socket, NULL);
    return result;
}

// Neighbour discovery uses multicast. A driver without such a filter delivers all frames.
static int open_multicast(const struct dpdk_device *device) {
    if (!net_is_ipv6(device->host.address)) return 0;
    const uint8_t *ip = device->host.ipv6;
    struct rte_ether_addr groups[] = {{{0x33, 0x33, 0, 0, 0, 1}},
                                      {{0x33, 0x33, 0xff, ip[13], ip[14], ip[15]}}};
    if (rte_eth_dev_set_mc_addr_list(device->id, groups, RTE_DIM(groups)) == 0) return 0;
    int result = rte_eth_allmulticast_enable(device->id);
    if (result == -ENOTSUP && device->is_virtual) result = rte_eth_promiscuous_enable(device->id);
    return result == -ENOTSUP || device->is_virtual ? 0 : result;
}

static int open_filters(const struct dpdk_device *device, const struct setup *setup) {
    int result = 0;
    if (setup->conf.rxmode.offloads & RTE_ETH_RX_OFFLOAD_VLAN_FILTER)
        result = rte_eth_dev_vlan_filter(device->id, device->host.vlan, 1);
    return result != 0 && result != -ENOTSUP ? result : open_multicast(device);
}

static bool start_device(struct dpdk_device *device, struct setup *setup, char error[256]) {
    const struct rte_eth_dev_info *info = &setup->info;
    if (info->max_tx_queues < setup->groups) {
        snprintf(error, 256,
                 "DPDK device %u (%s) has %u send queues, and each of %u groups needs one: use a "
                 "device with more queues (qpairs=%u for net_af_packet, queue_count=%u for "
                 "net_af_xdp) or fewer groups",
                 device->id, info->driver_name, info->max_tx_queues, setup->groups, setup->groups,
                 setup->groups);
        return false;
    }
    const char *step = "configured";
    int result = configure_device(device, setup);
    if (result == 0) {
        if (!create_pool(device, setup, error)) return false;
        step = "given its queues";
        result = set_up_queues(device, setup);
    }
    if (result == 0) {
        step = "started";
        result = rte_eth_dev_start(device->id);
    }
    if (result == 0) {
        step = "given its filters for VLAN and multicast";
        result = open_filters(device, setup);
        if (result != 0) rte_eth_dev_stop(device->id);
    }
    if (result == 0) return true;
    snprintf(error, 256,
             "DPDK device %u (%s) could not be %s: %s. %sFor details, set CONCLAVE_EAL_LOG=debug",
             device->id, info->driver_name, step, rte_strerror(-result),
             strcmp(info->driver_name, DPDK_XDP_DRIVER) == 0
                 ? "Check capabilities, ulimit -l, the MTU, /run/xdp, and that no other node has "
                   "the interface. "
                 : "");
    return false;
}

static void set_host(struct dpdk_device *device, const struct port_dpdk_options *options) {
    struct net_host *host = &device->host;
    host->address = net_address_of(options->endpoint);
    endpoint_ip(options->endpoint, host->ipv6);
    host->port = (uint16_t)options->endpoint;
    host->more_ports = options->more_ports;
    host->gateway = options->gateway;
    host->prefix_length = options->prefix_length;
    host->vlan = options->vlan;
    host->dscp = options->dscp;
    struct rte_ether_addr mac = {0};
    rte_eth_macaddr_get(device->id, &mac);
    if (rte_is_zero_ether_addr(&mac)) {
        // Ring devices have no MAC. Make a locally administered one from the node's address.
        mac.addr_bytes[0] = 0x02;
        mac.addr_bytes[1] = (uint8_t)device->id;
        for (uint32_t i = 0; i < 4; i++) {
            mac.addr_bytes[2 + i] = (uint8_t)(host->address >> (24 - 8 * i));
        }
    }
    memcpy(host->mac, mac.addr_bytes, NET_MAC_BYTES);
}

// The driver of a card that stays with the kernel takes all broadcasts, and all frames for the
// card's MAC. An isolated port would not help: the node needs ARP, and so does the host. af_xdp
// takes only some queues, which may be intended, so the slow task just warns.
static bool leaves_host_connected(struct dpdk_device *device, bool take_over, char error[256]) {
    char use[INTERFACE_USE_BYTES], name[RTE_ETH_NAME_MAX_LEN] = "";
    bool takes_frames = !device->is_virtual || strcmp(device->driver, DPDK_XDP_DRIVER) == 0;
    device->cuts_host_off = device->interface != 0 && takes_frames && !take_over;
    if (!device->cuts_host_off || device->is_virtual || !interface_is_used(device->interface, use))
        return true;
    dpdk_name_of(device->id, name);
    snprintf(error, 256,
             "the host uses %.24s (%.72s), and DPDK would cut it off. Choose another port or a "
             "virtual function, or use a socket. To take it anyway, turn on [port] take_over",
             name, use);
    return false;
}

bool dpdk_device_open(struct dpdk_device *device, uint16_t id, struct port_link *link,
                      const struct port_dpdk_options *options, char error[256]) {
    struct setup setup = {
        .groups = (uint16_t)max_u32(options->groups, 1),
        .rx = (uint16_t)(options->rx_queue_descriptors ? options->rx_queue_descriptors
                                                       : DESCRIPTORS_LEAST),
        .tx = (uint16_t)(options->tx_queue_descriptors ? options->tx_queue_descriptors
                                                       : DESCRIPTORS_LEAST),
        .of_client = options->of_client,
        .socket = rte_eth_dev_socket_id(id)};
    int result = rte_eth_dev_info_get(id, &setup.info);
    if (result != 0) {
        snprintf(error, 256, "DPDK device %u does not report its features: %s. Try another driver",
                 id, rte_strerror(-result));
        return false;
    }
    device->id = id;
    device->trust = leaves_checksums_partial(setup.info.driver_name) ? NET_TRUST_PARTIAL : 0;
    device->is_virtual = is_virtual(setup.info.driver_name);
    device->driver = setup.info.driver_name;
    device->interface = setup.info.if_index;
    if (!leaves_host_connected(device, options->take_over, error)) return false;
    if (device->is_virtual) setup.rx = RTE_MIN(setup.rx, (uint16_t)DESCRIPTORS_LEAST);
    if (strcmp(setup.info.driver_name, DPDK_XDP_DRIVER) == 0)
        dpdk_xdp_remove_stale(device->interface);
    set_host(device, options);
    if (!start_device(device, &setup, error)) {
        rte_mempool_free(device->pool);
        return false;
    }
    device->socket = dpdk_packet_socket(device);
    device->kernel_queue.is_raw = true;
    steer_and_describe(device, &setup, link);
    return true;
}

// Checksums are computed in software, because the owner may not have enabled the offloads.
bool dpdk_device_borrow(struct dpdk_device *device, const struct port_dpdk_options *options,
                        char error[256]) {
    const struct port_dpdk_queue *queue = options->borrowed;
    struct rte_eth_dev_info info;
    if (!rte_eth_dev_is_valid_port(queue->device) ||
        rte_eth_dev_info_get(queue->device, &info) != 0 || queue->tx_queue >= info.nb_tx_queues) {
        snprintf(error, 256, "DPDK has no device %u with a send queue %u: start the device first",
                 queue->device, queue->tx_queue);
        return false;
    }
    uint32_t longest = NET_FRAME_MAX + (options->vlan != 0 ? NET_VLAN_BYTES : 0);
    if (rte_pktmbuf_data_room_size(queue->pool) < RTE_PKTMBUF_HEADROOM + longest) {
        snprintf(error, 256, "the pool's buffers are too small: use RTE_MBUF_DEFAULT_BUF_SIZE");
        return false;
    }
    device->id = queue->device;
    device->queue = queue->tx_queue;
    device->pool = queue->pool;
    device->borrowed = true;
    device->socket = -1;
    device->driver = info.driver_name;
    device->trust = leaves_checksums_partial(info.driver_name) ? NET_TRUST_PARTIAL : 0;
    set_host(device, options);
    return true;
}

// If a flow rule fails, the groups pass frames on to each other.
bool dpdk_device_restore(const struct dpdk_device *device, bool *lost_rules) {
    struct rte_eth_dev_info info;
    struct rte_flow_error ignored;
    *lost_rules = receive_queues(device) > 1 && rte_eth_dev_info_get(device->id, &info) == 0 &&
                  !(info.dev_capa & RTE_ETH_DEV_CAPA_FLOW_RULE_KEEP);
    if (*lost_rules) {
        rte_flow_flush(device->id, &ignored);
        (void)dpdk_steer_groups(device, &(uint16_t){0});
    }
    return open_multicast(device) == 0;
}

bool dpdk_device_is_gone(const struct dpdk_device *device) {
    return device->is_virtual && device->interface != 0 && interface_is_gone(device->interface);
}

// DPDK does not pass on the errors of drivers. But these report a failed question as a link that is
// down and has 100 Mbit/s, while a link without a carrier has no speed. bnxt writes a flag into
// that field.
static bool speed_means_failed_query(const char *driver, const struct rte_eth_link *link) {
    static const struct {
        const char *driver;
        uint32_t speed;
    } signs[] = {{"net_ice", RTE_ETH_SPEED_NUM_100M},
                 {"net_ixgbe", RTE_ETH_SPEED_NUM_100M},
                 {"net_ixgbe_vf", RTE_ETH_SPEED_NUM_100M},
                 {"net_bnxt", RTE_ETH_LINK_SPEED_100M}};
    for (size_t i = 0; i < RTE_DIM(signs); i++)
        if (strcmp(driver, signs[i].driver) == 0) return link->link_speed == signs[i].speed;
    return false;
}

enum dpdk_carrier dpdk_device_carrier(const struct dpdk_device *device) {
    struct rte_eth_link link;
    // The drivers af_packet and af_xdp always report a link, so the kernel is asked.
    if (device->is_virtual && device->interface != 0 && interface_lacks_carrier(device->interface))
        return DPDK_NO_CARRIER;
    int result = rte_eth_link_get_nowait(device->id, &link);
    if (result == -ENOTSUP) return DPDK_CARRIER; // a driver that does not report its link
    if (result != 0) return DPDK_NO_ANSWER;
    if (link.link_status == RTE_ETH_LINK_UP) return DPDK_CARRIER;
    return speed_means_failed_query(device->driver, &link) ? DPDK_NO_ANSWER : DPDK_NO_CARRIER;
}

void dpdk_device_join(struct dpdk_device *device, const struct dpdk_device *first,
                      const struct port_dpdk_options *options) {
    device->id = first->id;
    device->driver = first->driver;
    device->queue = (uint16_t)options->group;
    device->receives = first->receives;
    device->has_member_queues = first->has_member_queues;
    device->trust = first->trust;
    device->offload_flags = first->offload_flags;
    device->pool = first->pool;
    device->interface = first->interface;
    device->socket = dpdk_packet_socket(device);
    device->kernel_queue.is_raw = true;
    device->host = first->host;
    device->host.port = (uint16_t)options->endpoint;
}

void dpdk_device_leave(struct dpdk_device *device) {
    for (struct dpdk_received *one = device->received; one < device->received + 2; one++) {
        rte_pktmbuf_free_bulk(one->frames + one->at, one->count);
        one->count = 0;
    }
    rte_pktmbuf_free_bulk(device->backlog, device->backlog_count);
    device->backlog_count = device->urgent_count = 0;
}

void dpdk_device_close(struct dpdk_device *device) {
    if (device->borrowed) return;
    rte_eth_dev_stop(device->id);
    rte_eth_dev_close(device->id);
    rte_mempool_free(device->pool);
}

// ---------------------------------------------------------------- bursts

// Vector drivers return nothing if they are asked for less than 4 or 8 frames. So this always asks for
// a whole burst, and keeps the frames that the caller has no room for.
uint32_t dpdk_device_receive(struct dpdk_device *device, bool of_members, struct rte_mbuf ***mbufs,
                             uint32_t max) {
    struct dpdk_received *received = &device->received[of_members];
    if (received->count == 0 && device->queue < device->receives) {
        uint16_t queue = of_members ? device->receives + device->queue : device->queue;
        received->at = 0;
        received->count = rte_eth_rx_burst(device->id, queue, received->frames, PACKET_BURST);
        COUNTER_ADD(device->polls, 1);
        if (received->count != 0) COUNTER_ADD(device->arrived, received->count);
    }
    uint32_t count = min_u32(received->count, max);
    *mbufs = received->frames + received->at;
    received->at += count;
    received->count -= count;
    return count;
}

// ..._CKSUM_NONE means that the frame contains no valid checksum, but the device guarantees that
// the data is intact.
uint32_t dpdk_device_trust(const struct dpdk_device *device, const struct rte_mbuf *mbuf) {
    uint32_t trust = device->trust;
    uint64_t ip = mbuf->ol_flags & RTE_MBUF_F_RX_IP_CKSUM_MASK;
    uint64_t udp = mbuf->ol_flags & RTE_MBUF_F_RX_L4_CKSUM_MASK;
    if (ip == RTE_MBUF_F_RX_IP_CKSUM_GOOD) trust |= NET_TRUST_IPV4;
    if (udp == RTE_MBUF_F_RX_L4_CKSUM_GOOD || udp == RTE_MBUF_F_RX_L4_CKSUM_NONE) {
        trust |= NET_TRUST_UDP;
    }
    return mbuf->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED ? trust | NET_TRUST_VLAN : trust;
}

struct rte_mbuf *dpdk_device_new_frame(struct dpdk_device *device, bool urgent) {
    bool has_room = urgent ? device->urgent_count < DPDK_URGENT_MAX
                           : device->backlog_count - device->urgent_count < DPDK_ORDINARY_MAX;
    return has_room ? rte_pktmbuf_alloc(device->pool) : NULL;
}

void dpdk_device_enqueue(struct dpdk_device *device, struct rte_mbuf *mbuf, uint32_t length,
                         bool urgent) {
    mbuf->data_len = (uint16_t)length;
    mbuf->pkt_len = length;
    uint32_t place = urgent ? device->urgent_count++ : device->backlog_count;
    for (uint32_t i = device->backlog_count++; i > place; i--)
        device->backlog[i] = device->backlog[i - 1];
    device->backlog[place] = mbuf;
    device->has_new_frames = true;
    send_queue_note_sent(&device->kernel_queue, 1, length);
}

// A driver may offer an offload that it refuses later: ENA does so for IPv6. Then this group
// computes all checksums itself. Returns the number of waiting frames that needed it.
static uint32_t prepare_checksums(struct dpdk_device *device) {
    uint16_t count = (uint16_t)device->backlog_count, good = 0;
    while (good < count && (device->backlog[good]->ol_flags & device->offload_flags) == 0) good++;
    good += rte_eth_tx_prepare(device->id, device->queue, device->backlog + good, count - good);
    if (good == count) return 0;
    uint32_t refused = 0;
    for (uint32_t i = good; i < count; i++) {
        struct rte_mbuf *mbuf = device->backlog[i];
        if ((mbuf->ol_flags & device->offload_flags) == 0) continue; // not a datagram
        net_complete_checksums(&device->host, rte_pktmbuf_mtod(mbuf, uint8_t *));
        mbuf->ol_flags &= ~device->offload_flags;
        refused++;
    }
    if (refused > 0) device->offload_flags = 0;
    return refused;
}

struct dpdk_sent dpdk_device_flush(struct dpdk_device *device, uint64_t now_ns) {
    struct dpdk_sent sent = {0};
    if (device->has_new_frames) {
        COUNTER_ADD(device->offered, 1);
        if (device->offload_flags) sent.refused = prepare_checksums(device);
        device->has_new_frames = false;
    }
    uint32_t taken = rte_eth_tx_burst(device->id, device->queue, device->backlog,
                                      (uint16_t)device->backlog_count);
    COUNTER_ADD(device->accepted, taken);
    device->backlog_count -= taken;
    device->urgent_count -= min_u32(taken, device->urgent_count);
    if (device->backlog_count == 0) {
        device->stuck_ns = 0;
    } else if (taken > 0 || device->stuck_ns == 0) {
        device->stuck_ns = now_ns + DPDK_STUCK_NS;
        memmove(device->backlog, device->backlog + taken,
                device->backlog_count * sizeof(struct rte_mbuf *));
    } else if (now_ns >= device->stuck_ns) {
        sent.dropped = device->backlog_count;
        rte_pktmbuf_free_bulk(device->backlog, device->backlog_count);
        device->backlog_count = device->urgent_count = 0;
    }
    return sent;
}
