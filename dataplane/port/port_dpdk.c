// A port that uses network cards with DPDK. It polls one receive queue and one send queue of each
// card. If the node has several groups, each has a port of its own, with its own queues on the same
// cards (dpdk_share.h).
//
// A received burst has up to 32 frames. The port parses them (net_frame.h), copies the datagrams
// into the caller's packets, replies to ARP and ping, and learns the addresses of neighbours. To
// send, it copies the caller's packets behind new headers, and gives them to the cards, with one
// call for each card. Frames that a card has no room for wait for the next poll, those for members
// first (dpdk_device.h). A datagram for an unknown MAC address waits too (net_pending.h).
//
// A node may have several links, for example a cable to each other node and one to the clients, or
// two switches. Its address is the same on all links. The port learns the link of a neighbour
// together with its MAC. It asks for unknown and silent neighbours on all links (net_neighbours.h),
// and checks links that it does not use (net_links.h).
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "capture_ring.h"
#include "dpdk_eal.h"
#include "dpdk_port.h"

static void capture_frames(struct port_dpdk *dpdk, const struct dpdk_device *device,
                           enum capture_direction direction, struct rte_mbuf *const *mbufs,
                           uint32_t count) {
    struct capture_ring *ring = capture_ring_of(&dpdk->port);
    for (uint32_t i = 0; ring != NULL && i < count; i++)
        capture_ring_put_frame(ring, &dpdk->port, direction, (uint32_t)(device - dpdk->devices),
                               rte_pktmbuf_mtod(mbufs[i], const void *), mbufs[i]->data_len,
                               mbufs[i]->pkt_len);
}

static void flush_device(struct port_dpdk *dpdk, struct dpdk_device *device, uint64_t now_ns) {
    if (device->backlog_count == 0) return;
    struct dpdk_sent sent = dpdk_device_flush(device, now_ns);
    if (device->backlog_count != 0) port_count(&dpdk->port, PORT_COUNT_TX_RETRIES, 1);
    if (sent.dropped != 0) port_count(&dpdk->port, PORT_COUNT_TX_DROP_FULL, sent.dropped);
    if (sent.refused != 0) {
        port_count(&dpdk->port, PORT_COUNT_TX_OFFLOAD_REFUSED, sent.refused);
        dpdk->common->signals[device - dpdk->devices].refused_offload = true;
    }
}

static void flush_devices(struct port_dpdk *dpdk, uint64_t now_ns) {
    for (uint32_t i = 0; i < dpdk->device_count; i++) flush_device(dpdk, &dpdk->devices[i], now_ns);
}

// NULL: the frame is dropped.
static struct rte_mbuf *new_frame(struct port_dpdk *dpdk, struct dpdk_device *device, bool urgent) {
    struct rte_mbuf *mbuf = dpdk_device_new_frame(device, urgent);
    if (mbuf == NULL) port_count(&dpdk->port, PORT_COUNT_TX_DROP_FULL, 1);
    return mbuf;
}

static void enqueue_frame(struct port_dpdk *dpdk, struct dpdk_device *device, struct rte_mbuf *mbuf,
                          uint32_t length, bool urgent) {
    dpdk_device_enqueue(device, mbuf, length, urgent);
    capture_frames(dpdk, device, CAPTURE_SENT, &mbuf, 1);
}

// ---------------------------------------------------------------- ARP and ICMP

static void send_arp_request(struct port_dpdk *dpdk, struct dpdk_device *device, uint64_t address) {
    struct rte_mbuf *mbuf = new_frame(dpdk, device, true);
    if (mbuf == NULL) return;
    uint8_t *out = rte_pktmbuf_mtod(mbuf, uint8_t *);
    enqueue_frame(dpdk, device, mbuf, net_build_arp_request(&device->host, address, out), true);
    port_count(&dpdk->port, PORT_COUNT_ARP_SENT, 1);
}

static void build_own_frame(struct port_dpdk *dpdk, struct dpdk_device *device,
                            uint32_t (*build)(const struct net_host *host, uint8_t *out)) {
    struct rte_mbuf *mbuf = new_frame(dpdk, device, true);
    if (mbuf != NULL)
        enqueue_frame(dpdk, device, mbuf, build(&device->host, rte_pktmbuf_mtod(mbuf, uint8_t *)),
                      true);
}

// Asks for the neighbour on all links if that is due. The caller flushes the devices.
static struct net_route find_route(struct port_dpdk *dpdk, uint64_t now_ns, uint64_t hop,
                                   bool to_member) {
    struct net_route route = net_neighbours_find(dpdk->neighbours, now_ns, hop, to_member);
    if (route.postponed) port_count(&dpdk->port, PORT_COUNT_ARP_POSTPONED, 1);
    for (uint32_t i = 0; route.ask && i < dpdk->device_count; i++)
        send_arp_request(dpdk, &dpdk->devices[i], hop);
    return route;
}

static void reply_to(struct port_dpdk *dpdk, struct dpdk_device *device, enum net_verdict verdict,
                     const struct net_parsed *parsed) {
    bool arp = verdict == NET_ARP_REQUEST;
    const struct net_neighbour *asker =
        net_neighbours_peek(dpdk->neighbours, parsed->source_address);
    bool urgent = arp && asker != NULL && asker->class == NET_CLASS_KEPT;
    struct rte_mbuf *mbuf = new_frame(dpdk, device, urgent);
    if (mbuf == NULL) return;
    uint8_t *out = rte_pktmbuf_mtod(mbuf, uint8_t *);
    enqueue_frame(dpdk, device, mbuf,
                  arp ? net_build_arp_reply(&device->host, parsed, out)
                      : net_build_echo_reply(&device->host, parsed, out),
                  urgent);
    port_count(&dpdk->port, arp ? PORT_COUNT_ARP_REQUESTS : PORT_COUNT_ICMP_ECHO, 1);
}

// ---------------------------------------------------------------- sending

// False: the datagram was dropped.
static bool enqueue_datagram(struct port_dpdk *dpdk, const struct net_route *route,
                             const struct packet *packet) {
    struct dpdk_device *device = &dpdk->devices[route->link];
    bool urgent = packet->to_node != 0 || dpdk->of_client;
    struct rte_mbuf *mbuf = new_frame(dpdk, device, urgent);
    if (mbuf == NULL) return false;
    struct net_host from = device->host;
    if (from.more_ports != 0) from.port += packet->port_offset;
    uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
    memcpy(frame + net_headers_bytes(&from), packet->data, packet->length);
    enum net_checksums checksums = device->offload_flags ? NET_CHECKSUM_DEVICE : NET_CHECKSUM_FULL;
    uint32_t length =
        net_build_udp(&from, route->mac, packet->endpoint, packet->length, checksums, frame);
    mbuf->ol_flags |= device->offload_flags;
    mbuf->l2_len = net_ethernet_bytes(&from);
    mbuf->l3_len = net_ip_bytes(&from);
    enqueue_frame(dpdk, device, mbuf, length, urgent);
    port_count(&dpdk->port, PORT_COUNT_TX_PACKETS, 1);
    port_count(&dpdk->port, PORT_COUNT_TX_BYTES, packet->length);
    return true;
}

// Sends the waiting datagrams whose neighbour has answered, asks again for the others, and drops
// those that have waited too long.
static void send_pending(struct port_dpdk *dpdk, uint64_t now_ns) {
    struct net_pending *pending = &dpdk->pending;
    dpdk->has_learned = false;
    for (uint32_t i = 0; i < pending->count;) {
        const struct net_waiting *one = &pending->list[i];
        if (now_ns >= one->until_ns) {
            port_count(&dpdk->port, PORT_COUNT_TX_DROP_UNRESOLVED, 1);
            net_pending_remove(pending, i);
            continue;
        }
        struct net_route route = find_route(dpdk, now_ns, one->hop, one->to_member);
        if (!route.ready) {
            i++;
            continue;
        }
        (void)enqueue_datagram(dpdk, &route, &pending->packets[one->slot]);
        net_pending_remove(pending, i);
        if (dpdk->devices[route.link].backlog_count >= PACKET_BURST) flush_devices(dpdk, now_ns);
    }
    flush_devices(dpdk, now_ns);
}

// A new member takes the place of the one to which the port has sent nothing for the longest time.
static void note_member(struct port_dpdk *dpdk, uint64_t now_ns, uint16_t id, uint64_t endpoint) {
    struct dpdk_member *member = dpdk->members;
    for (struct dpdk_member *one = dpdk->members; one < dpdk->members + DPDK_MEMBERS_MAX; one++) {
        if (one->id == id || one->sent_ns < member->sent_ns) member = one;
        if (one->id == id) break;
    }
    member->id = id;
    member->sent_ns = now_ns + 1;
    atomic_store_explicit(&member->endpoint, endpoint, memory_order_relaxed);
}

void dpdk_expect_member(struct port_dpdk *dpdk, const struct port_member *member) {
    uint64_t hop = net_next_hop(&dpdk->devices[0].host, net_address_of(member->endpoint));
    if (hop == 0) return;
    net_neighbours_keep(dpdk->neighbours, hop);
    note_member(dpdk, 0, member->id, member->endpoint);
}

// False: the datagram was dropped.
static bool send_packet(struct port_dpdk *dpdk, uint64_t now_ns, const struct packet *packet) {
    assert(packet->length <= WIRE_FRAME_MAX);
    const struct net_host *host = &dpdk->devices[0].host;
    uint64_t hop = net_next_hop(host, net_address_of(packet->endpoint));
    // With IPv6, only a long probe of the path (path.h) exceeds the MTU.
    bool fits = net_ip_bytes(host) + NET_UDP_BYTES + packet->length <= NET_MTU;
    if (hop == 0 || (uint16_t)packet->endpoint == 0 || !fits) {
        port_count(&dpdk->port, PORT_COUNT_TX_ERRORS, 1);
        return false;
    }
    if (packet->to_node != 0) {
        net_links_note_peer(&dpdk->links, packet->to_node, hop);
        note_member(dpdk, now_ns, packet->to_node, packet->endpoint);
    }
    bool to_member = packet->to_node != 0 || dpdk->of_client;
    struct net_route route = find_route(dpdk, now_ns, hop, to_member);
    if (route.ready) return enqueue_datagram(dpdk, &route, packet);
    port_count(&dpdk->port, PORT_COUNT_TX_AWAITED_ARP, 1);
    if (!net_pending_add(&dpdk->pending, now_ns, hop, to_member, packet))
        port_count(&dpdk->port, PORT_COUNT_TX_DROP_UNRESOLVED, 1);
    return true;
}

uint32_t dpdk_tx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                       uint32_t total) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    dpdk_eal_adopt_thread();
    uint32_t taken = 0;
    for (uint32_t at = 0; at < total;) {
        uint32_t end = total - at < PACKET_BURST ? total : at + PACKET_BURST;
        while (at < end) taken += send_packet(dpdk, now_ns, packets[at++]);
        flush_devices(dpdk, now_ns);
    }
    return taken;
}

bool dpdk_is_congested(struct port *port, uint64_t now_ns) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    bool waits = false;
    for (uint32_t i = 0; i < dpdk->device_count; i++) {
        struct dpdk_device *device = &dpdk->devices[i];
        flush_device(dpdk, device, now_ns);
        waits |= device->backlog_count > 0 ||
                 (device->socket >= 0 &&
                  send_queue_is_long(&device->kernel_queue, device->socket, now_ns));
    }
    return waits;
}

// ---------------------------------------------------------------- links

// A bit for each link that is down, or also for each that is silent.
static uint32_t links_lost(const struct port_dpdk *dpdk, bool or_silent) {
    uint32_t lost = 0;
    for (uint32_t i = 0; i < dpdk->device_count; i++) {
        const struct dpdk_signals *signals = &dpdk->common->signals[i];
        if (signals->down || (or_silent && signals->silent)) lost |= 1u << i;
    }
    return lost;
}

static void step_links(struct port_dpdk *dpdk, uint64_t now_ns) { // probes and announcements
    struct net_link_tasks tasks[NET_LINKS_MAX];
    for (uint32_t i = 0; i < dpdk->device_count; i++)
        dpdk->links.links[i].wanted |= atomic_exchange(&dpdk->common->signals[i].announce, false);
    net_links_step(&dpdk->links, dpdk->neighbours, now_ns, links_lost(dpdk, false), tasks);
    for (uint32_t i = 0; i < dpdk->device_count; i++) {
        struct dpdk_device *device = &dpdk->devices[i];
        struct dpdk_signals *signals = &dpdk->common->signals[i];
        const struct net_link *link = &dpdk->links.links[i];
        signals->silent = link->silent;
        signals->conflict_mac = link->conflict ? dpdk->conflict_macs[i] : 0;
        if (tasks[i].report && net_is_ipv6(device->host.address))
            build_own_frame(dpdk, device, net_build_listener_report);
        if (tasks[i].probe) build_own_frame(dpdk, device, net_build_probe);
        if (tasks[i].announce) send_arp_request(dpdk, device, device->host.address);
        if (tasks[i].ask != 0) send_arp_request(dpdk, device, tasks[i].ask);
    }
    flush_devices(dpdk, now_ns);
}

static void tend_neighbours(struct port_dpdk *dpdk, uint64_t now_ns) {
    struct net_neighbours *larger = atomic_exchange(&dpdk->larger, NULL);
    if (larger != NULL) {
        net_neighbours_copy(larger, dpdk->neighbours);
        free(dpdk->neighbours);
        dpdk->neighbours = larger;
    }
    port_count(&dpdk->port, PORT_COUNT_NEIGHBOUR_EVICTIONS, dpdk->neighbours->evictions);
    dpdk->neighbours->evictions = 0;
    send_pending(dpdk, now_ns);
}

static void tend_links(struct port_dpdk *dpdk, uint64_t now_ns) { // periodic, on the polling thread
    dpdk->step_ns = now_ns + NET_LINKS_STEP_NS;
    tend_neighbours(dpdk, now_ns);
    if (dpdk->group == 0) step_links(dpdk, now_ns);
    dpdk->neighbours->bad_links = links_lost(dpdk, true);
}

// If two links lead to the same network, each gets the other's ARP packets. That is no conflict.
static void note_conflict(struct port_dpdk *dpdk, uint32_t link, uint64_t now_ns,
                          const uint8_t *mac) {
    if (dpdk->group != 0) return;
    for (uint32_t i = 0; i < dpdk->device_count; i++)
        if (memcmp(mac, dpdk->devices[i].host.mac, NET_MAC_BYTES) == 0) return;
    memcpy(&dpdk->conflict_macs[link], mac, NET_MAC_BYTES);
    net_links_note_conflict(&dpdk->links, now_ns, link);
    port_count(&dpdk->port, PORT_COUNT_ADDRESS_CONFLICTS, 1);
}

// ---------------------------------------------------------------- receiving

static void learn_neighbour(struct port_dpdk *dpdk, const struct dpdk_device *device,
                            uint64_t now_ns, enum net_verdict verdict,
                            const struct net_parsed *parsed) {
    uint64_t address = parsed->source_address;
    uint8_t link = (uint8_t)(device - dpdk->devices);
    enum net_source source = verdict == NET_ARP_REQUEST ? NET_SOURCE_REQUEST
                             : verdict == NET_ARP_NEWS  ? NET_SOURCE_ARP
                                                        : NET_SOURCE_FRAME;
    if (address == 0) return; // a probe
    if (source != NET_SOURCE_FRAME) net_links_note_arp(&dpdk->links, now_ns, link, address);
    if (!net_on_link(&device->host, address)) {
        if (source != NET_SOURCE_FRAME) return;
        address = device->host.gateway;
        source = NET_SOURCE_ROUTED;
    }
    enum net_move move =
        net_neighbours_learn(dpdk->neighbours, now_ns, address, parsed->source_mac, link, source);
    if (dpdk->pending.count > 0) dpdk->has_learned |= net_pending_awaits(&dpdk->pending, address);
    if (move != NET_STAYED) port_count(&dpdk->port, PORT_COUNT_NEIGHBOUR_MOVES, 1);
    // Clients and routers may still send to the MAC of the old link.
    if (move == NET_FOUND_ELSEWHERE) dpdk->common->signals[link].announce = true;
}

// Parses a frame, and learns the address of its sender. If it is a datagram, fills `packet`.
static enum net_verdict read_frame(struct port_dpdk *dpdk, const struct dpdk_device *device,
                                   uint64_t now_ns, const struct rte_mbuf *mbuf,
                                   struct net_parsed *parsed, struct packet *packet) {
    if (mbuf->nb_segs != 1) return NET_DROP_OVERSIZE; // it is longer than the MTU
    if (mbuf->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED &&
        (mbuf->vlan_tci & NET_VLAN_MASK) != device->host.vlan)
        return NET_DROP_VLAN;
    enum net_verdict verdict = net_parse(&device->host, rte_pktmbuf_mtod(mbuf, const uint8_t *),
                                         mbuf->data_len, dpdk_device_trust(device, mbuf), parsed);
    if (verdict >= NET_DROP_SHORT) return verdict;
    if (verdict == NET_CONFLICT)
        note_conflict(dpdk, (uint32_t)(device - dpdk->devices), now_ns, parsed->source_mac);
    else
        learn_neighbour(dpdk, device, now_ns, verdict, parsed);
    if (verdict != NET_DATAGRAM) return verdict;
    memcpy(packet->data, parsed->payload, parsed->payload_length);
    packet->endpoint = parsed->source_address << 16 | parsed->source_port;
    packet->port_offset = parsed->port_offset;
    packet->length = parsed->payload_length;
    return verdict;
}

// The same, and counts the frame if it is dropped.
static enum net_verdict receive_frame(struct port_dpdk *dpdk, const struct dpdk_device *device,
                                      uint64_t now_ns, const struct rte_mbuf *mbuf,
                                      struct net_parsed *parsed, struct packet *packet) {
    static const enum port_counter drops[NET_VERDICTS] = {
        [NET_DROP_SHORT] = PORT_COUNT_RX_DROP_SHORT,
        [NET_DROP_OVERSIZE] = PORT_COUNT_RX_DROP_OVERSIZE,
        [NET_DROP_CHECKSUM] = PORT_COUNT_RX_DROP_CHECKSUM,
        [NET_DROP_FRAGMENT] = PORT_COUNT_RX_DROP_FRAGMENT,
        [NET_DROP_VLAN] = PORT_COUNT_RX_DROP_VLAN,
        [NET_DROP_OTHER] = PORT_COUNT_RX_DROP_OTHER,
    };
    enum net_verdict verdict = read_frame(dpdk, device, now_ns, mbuf, parsed, packet);
    if (verdict >= NET_DROP_SHORT) port_count(&dpdk->port, drops[verdict], 1);
    return verdict;
}

static void count_received(struct port_dpdk *dpdk, struct packet *const *packets, uint32_t filled) {
    if (filled == 0) return;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < filled; i++) bytes += packets[i]->length;
    port_count(&dpdk->port, PORT_COUNT_RX_PACKETS, filled);
    port_count(&dpdk->port, PORT_COUNT_RX_BYTES, bytes);
}

// ---------------------------------------------------------------- several groups

static void pass_to(struct port_dpdk *dpdk, const struct dpdk_device *device, uint32_t group,
                    struct rte_mbuf *mbuf) {
    mbuf->port = device->id; // the other group learns from it which link the frame came from
    bool given = dpdk_share_give(dpdk->share, group, mbuf);
    port_count(&dpdk->port, given ? PORT_COUNT_RX_PASSED : PORT_COUNT_RX_DROP_PASSED, 1);
}

// True: the frame is for another group, and was passed on.
static bool pass_on(struct port_dpdk *dpdk, const struct dpdk_device *device,
                    struct rte_mbuf *mbuf) {
    if (dpdk->share == NULL) return false;
    uint16_t port = net_udp_port(rte_pktmbuf_mtod(mbuf, const uint8_t *), mbuf->data_len);
    uint32_t owner = dpdk_share_owner(dpdk->share, port);
    if (owner == dpdk->group || owner >= dpdk_share_groups(dpdk->share)) return false;
    pass_to(dpdk, device, owner, mbuf);
    return true;
}

// Passes an ARP packet to all groups. Each has its own table of neighbours, and the packet can
// arrive in any queue. Only the group that receives a request answers it.
static void pass_to_all(struct port_dpdk *dpdk, const struct dpdk_device *device,
                        struct rte_mbuf *mbuf) {
    for (uint32_t i = 0; dpdk->share != NULL && i < dpdk_share_groups(dpdk->share); i++)
        if (i != dpdk->group) pass_to(dpdk, device, i, mbuf);
}

// Takes the frames that other groups have received for this one.
static uint32_t receive_from_groups(struct port_dpdk *dpdk, uint64_t now_ns,
                                    struct packet *const *packets, uint32_t capacity) {
    struct rte_mbuf *mbufs[PACKET_BURST];
    struct net_parsed parsed;
    uint32_t filled = 0, taken = dpdk_share_take(dpdk->share, dpdk->group, mbufs, capacity);
    for (uint32_t i = 0; i < taken; i++) {
        const struct dpdk_device *device = dpdk->devices;
        while (device->id != mbufs[i]->port) device++;
        filled +=
            receive_frame(dpdk, device, now_ns, mbufs[i], &parsed, packets[filled]) == NET_DATAGRAM;
    }
    if (taken > 0) rte_pktmbuf_free_bulk(mbufs, taken);
    count_received(dpdk, packets, filled);
    return filled;
}

// ---------------------------------------------------------------- bursts in

static uint32_t receive_burst(struct port_dpdk *dpdk, struct dpdk_device *device, bool of_members,
                              uint64_t now_ns, struct packet *const *packets, uint32_t capacity) {
    struct rte_mbuf **mbufs;
    uint32_t received = dpdk_device_receive(device, of_members, &mbufs, capacity);
    if (received == 0) return 0;
    if (of_members) port_count(&dpdk->port, PORT_COUNT_RX_MEMBER_QUEUE, received);
    capture_frames(dpdk, device, CAPTURE_RECEIVED, mbufs, received);
    uint32_t filled = 0;
    for (uint32_t i = 0; i < received; i++) {
        struct net_parsed parsed;
        if (pass_on(dpdk, device, mbufs[i])) continue;
        enum net_verdict verdict =
            receive_frame(dpdk, device, now_ns, mbufs[i], &parsed, packets[filled]);
        filled += verdict == NET_DATAGRAM;
        if (verdict == NET_ARP_REQUEST || verdict == NET_ECHO_REQUEST)
            reply_to(dpdk, device, verdict, &parsed);
        if (verdict == NET_ARP_REQUEST || verdict == NET_ARP_NEWS || verdict == NET_CONFLICT)
            pass_to_all(dpdk, device, mbufs[i]);
    }
    rte_pktmbuf_free_bulk(mbufs, received);
    count_received(dpdk, packets, filled);
    return filled;
}

uint32_t dpdk_rx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                       uint32_t max) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    dpdk_eal_adopt_thread();
    if (now_ns >= dpdk->step_ns) tend_links(dpdk, now_ns);
    uint32_t capacity = max < PACKET_BURST ? max : PACKET_BURST;
    uint32_t filled = 0;
    for (uint32_t i = 0; i < dpdk->device_count; i++)
        if (dpdk->devices[i].has_member_queues)
            filled += receive_burst(dpdk, &dpdk->devices[i], true, now_ns, packets + filled,
                                    capacity - filled);
    if (dpdk->share != NULL)
        filled += receive_from_groups(dpdk, now_ns, packets + filled, capacity - filled);
    if (++dpdk->first >= dpdk->device_count) dpdk->first = 0;
    for (uint32_t i = 0, at = dpdk->first; i < dpdk->device_count && filled < capacity; i++) {
        filled += receive_burst(dpdk, &dpdk->devices[at], false, now_ns, packets + filled,
                                capacity - filled);
        if (++at == dpdk->device_count) at = 0;
    }
    if (dpdk->has_learned) send_pending(dpdk, now_ns);
    flush_devices(dpdk, now_ns);
    return filled;
}

// ---------------------------------------------------------------- for clients

bool port_dpdk_wait_for_links(struct port *port, uint32_t wait_ms) {
    const struct port_dpdk *dpdk = (struct port_dpdk *)port;
    for (uint32_t waited_ms = 0;; waited_ms++) {
        uint32_t links = 0;
        for (uint32_t i = 0; i < dpdk->device_count; i++)
            links += dpdk_device_carrier(&dpdk->devices[i]) == DPDK_CARRIER;
        if (links == dpdk->device_count || waited_ms == wait_ms) return links > 0;
        usleep(1000);
    }
}

bool port_dpdk_take(struct port *port, uint64_t now_ns, struct rte_mbuf *mbuf,
                    struct packet *packet) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    struct dpdk_device *device = &dpdk->devices[0];
    struct net_parsed parsed;
    enum net_verdict verdict = read_frame(dpdk, device, now_ns, mbuf, &parsed, packet);
    if (verdict == NET_ARP_REQUEST) {
        reply_to(dpdk, device, verdict, &parsed);
        flush_device(dpdk, device, now_ns);
    }
    if (dpdk->has_learned) send_pending(dpdk, now_ns);
    if (verdict != NET_DATAGRAM) return false;
    rte_pktmbuf_free(mbuf);
    count_received(dpdk, &packet, 1);
    return true;
}
