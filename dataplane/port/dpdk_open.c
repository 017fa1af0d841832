// Opens and closes a DPDK port.
//
// These EAL arguments work with DPDK 22.11 and several processes on one machine. P is a name that
// no other process on the machine uses. None of them looks for PCI devices.
// tests/cluster/port_veth.sh runs them all.
//
//   Without hugepages:
//     --no-huge -m 64 --no-pci --no-telemetry --file-prefix P --vdev net_af_packet0,iface=veth0
//     --no-huge -m 64 --no-pci --no-telemetry --file-prefix P --vdev net_af_xdp0,iface=veth0
//     --no-huge -m 64 --no-pci --no-telemetry --file-prefix P
//         --vdev net_memif0,role=server,socket=/run/a-b.sock,socket-abstract=no
//   and role=client at the other end.
//
//   With 2 MiB hugepages (each process needs 32 free ones), the first part is:
//     --in-memory -m 64 --no-pci --no-telemetry
//   This needs neither a mount nor a prefix, and the kernel frees the pages however the process
//   ends.
//
//   With a real network card that is bound to vfio-pci:
//     --in-memory --no-telemetry -a 0000:01:00.0
//
// G groups need G queues. For net_af_packet, set qpairs=G, neither more nor less.
//
// qdisc_bypass=1 after iface= makes af_packet a little faster. busy_budget=0 saves af_xdp a system
// call for each empty poll. The interface of both must be up and must not have an IP address.
// Otherwise, the kernel replies to the same datagrams with "port unreachable".
// LIBXDP_SKIP_DISPATCHER=1 in the environment stops the messages of libxdp.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "dpdk_eal.h"
#include "dpdk_port.h"

// A shorter silence is often just a thread that did not run.
#define SILENCE_MIN_NS (20 * MS_NS)
#define HOSTS_MIN      1024u

static int dpdk_wait_fd(struct port *port) {
    return -1;
}

// NULL: there is no memory.
static struct net_neighbours *create_neighbours(uint32_t hosts) {
    uint64_t seed;
    if (getrandom(&seed, sizeof seed, GRND_NONBLOCK) != sizeof seed) seed = rte_rdtsc();
    void *memory = calloc(1, net_neighbours_bytes(hosts));
    return memory != NULL ? net_neighbours_create(memory, hosts, seed) : NULL;
}

static void dpdk_grow(struct port *port, uint32_t hosts) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    struct net_neighbours *larger = hosts > dpdk->hosts ? create_neighbours(hosts) : NULL;
    if (larger == NULL) return;
    dpdk->hosts = hosts;
    free(atomic_exchange(&dpdk->larger, larger));
}

static void dpdk_close(struct port *port) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    for (uint32_t i = 0; i < dpdk->device_count; i++) dpdk_device_leave(&dpdk->devices[i]);
    dpdk->common->ports[dpdk->group] = NULL;
    if (dpdk->group == 0) {
        dpdk_watch_end(dpdk);
        dpdk_share_destroy(dpdk->share);
        for (uint32_t i = 0; i < dpdk->device_count; i++) dpdk_device_close(&dpdk->devices[i]);
        free(dpdk->common);
    }
    free(dpdk->larger);
    free(dpdk->neighbours);
    free(dpdk);
}

static const struct port_ops dpdk_ops = {
    .rx_burst = dpdk_rx_burst,
    .tx_burst = dpdk_tx_burst,
    .wait_fd = dpdk_wait_fd,
    .close = dpdk_close,
    .watch = dpdk_watch,
    .is_congested = dpdk_is_congested,
    .grow = dpdk_grow,
};

static bool check_options(const struct port_dpdk_options *options, char error[256]) {
    uint64_t address = net_address_of(options->endpoint);
    struct net_host other = {.address = address ^ 1u};
    bool ipv6 = net_is_ipv6(address);
    const char *wrong = NULL;
    if (net_next_hop(&other, address) == 0) {
        wrong = "needs an address of its own (not 0.0.0.0, not multicast): set one";
    } else if ((uint16_t)options->endpoint == 0) {
        wrong = "needs a UDP port number, because it cannot choose one itself";
    } else if (options->prefix_length > (ipv6 ? 128 : 32)) {
        wrong = "has a subnet prefix that is longer than its address: correct it";
    } else if (options->gateway != 0 && net_is_ipv6(options->gateway) != ipv6) {
        wrong = "needs a gateway of its own address family, IPv4 or IPv6: correct it";
    } else if (options->vlan >= NET_VLAN_MASK || options->dscp > 63) {
        wrong = "needs a VLAN of at most 4094 and a DSCP value of at most 63: correct them";
    } else if (options->rx_queue_descriptors > 32768 || options->tx_queue_descriptors > 32768) {
        wrong = "has more than 32768 queue descriptors: lower the number";
    }
    if (wrong != NULL) snprintf(error, 256, "a DPDK port %s", wrong);
    return wrong == NULL;
}

static struct port_dpdk *create_port(const struct port_dpdk_options *options, char error[256]) {
    struct port_dpdk *dpdk =
        aligned_alloc(CACHE_LINE_BYTES, ROUND_UP(sizeof *dpdk, CACHE_LINE_BYTES));
    const struct port_dpdk *first = (const struct port_dpdk *)options->first;
    struct dpdk_common *common = first != NULL ? first->common : calloc(1, sizeof *common);
    uint32_t hosts = max_u32(options->hosts, HOSTS_MIN);
    struct net_neighbours *neighbours = create_neighbours(hosts);
    if (dpdk == NULL || common == NULL || neighbours == NULL) {
        free(neighbours);
        free(dpdk);
        if (first == NULL) free(common);
        snprintf(error, 256, "not enough memory for a DPDK port");
        return NULL;
    }
    memset(dpdk, 0, sizeof *dpdk);
    dpdk->port.ops = &dpdk_ops;
    dpdk->port.endpoint = options->endpoint;
    dpdk->group = options->group;
    dpdk->of_client = options->of_client;
    dpdk->neighbours = neighbours;
    dpdk->hosts = hosts;
    dpdk->common = common;
    common->ports[dpdk->group] = dpdk;
    return dpdk;
}

// After the devices are open.
static struct port *finish_port(struct port_dpdk *dpdk, const struct port_dpdk_options *options) {
    dpdk->port.links = dpdk->common->links;
    dpdk->port.link_count = dpdk->common->link_count;
    dpdk->links.count = dpdk->device_count;
    dpdk->links.probes = options->probes;
    dpdk->neighbours->budget = &dpdk->common->budget;
    dpdk->neighbours->router = options->gateway;
    for (uint32_t i = 0; i < options->member_count; i++)
        dpdk_expect_member(dpdk, &options->members[i]);
    if (dpdk->device_count > 1)
        dpdk->neighbours->silence_ns = max_u64(options->silence_ns, SILENCE_MIN_NS);
    return &dpdk->port;
}

static bool open_devices(struct port_dpdk *dpdk, const struct port_dpdk_options *options,
                         uint16_t *ids, uint32_t count, char error[256]) {
    dpdk->common->link_count = dpdk_devices_order(ids, count);
    for (; dpdk->device_count < count; dpdk->device_count++) {
        struct dpdk_device *device = &dpdk->devices[dpdk->device_count];
        struct port_link *link = &dpdk->common->links[dpdk->device_count];
        if (!dpdk_device_open(device, ids[dpdk->device_count], link, options, error)) return false;
    }
    dpdk_watch_begin(dpdk);
    if (options->groups <= 1) return true;
    dpdk->share = dpdk_share_create((uint16_t)options->endpoint, options->groups);
    if (dpdk->share == NULL)
        snprintf(error, 256, "not enough memory for the rings between the groups");
    return dpdk->share != NULL;
}

// Opens the port of another group, on the devices of the first group's port.
static struct port *open_joined(const struct port_dpdk_options *options, char error[256]) {
    const struct port_dpdk *first = (const struct port_dpdk *)options->first;
    struct port_dpdk *dpdk = create_port(options, error);
    if (dpdk == NULL) return NULL;
    dpdk->share = first->share;
    for (; dpdk->device_count < first->device_count; dpdk->device_count++)
        dpdk_device_join(&dpdk->devices[dpdk->device_count], &first->devices[dpdk->device_count],
                         options);
    return finish_port(dpdk, options);
}

static struct port *open_borrowed(const struct port_dpdk_options *options, char error[256]) {
    struct port_dpdk *dpdk = create_port(options, error);
    if (dpdk == NULL) return NULL;
    if (!dpdk_device_borrow(&dpdk->devices[0], options, error)) {
        dpdk_close(&dpdk->port);
        return NULL;
    }
    dpdk->device_count = dpdk->common->link_count = 1;
    return finish_port(dpdk, options);
}

struct port *port_dpdk_open(const struct port_dpdk_options *options, char error[256]) {
    uint16_t ids[PORT_DPDK_DEVICES_MAX];
    if (!check_options(options, error)) return NULL;
    if (options->first != NULL) return open_joined(options, error);
    if (options->borrowed != NULL) return open_borrowed(options, error);
    if (!dpdk_eal_start(options->eal, error)) return NULL;
    uint32_t device_count = dpdk_devices_find(options->device, ids, error);
    if (device_count == 0 || !dpdk_devices_are_free(ids, device_count, error)) return NULL;
    if (DPDK_IAVF_RESETS_ITSELF && (!dpdk_devices_report_resets(ids, device_count, error) ||
                                    dpdk_devices_find(options->device, ids, error) != device_count))
        return NULL;
    struct port_dpdk *dpdk = create_port(options, error);
    if (dpdk == NULL) return NULL;
    if (open_devices(dpdk, options, ids, device_count, error)) return finish_port(dpdk, options);
    dpdk_close(&dpdk->port);
    return NULL;
}
