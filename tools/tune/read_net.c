// Finds the network cards of a node, and reads their state.
//
// No file lists the IPv4 addresses of an interface. So they come from the kernel that runs this
// program, whatever the root is.
#include <ifaddrs.h>
#include <net/if.h>

#include "tune_internal.h"

#define INTERFACES "/sys/class/net"
#define PCI        "/sys/bus/pci"
#define STACK_MAX  4 // a VLAN on a bridge on a bond on a card

static bool is_ip(const struct ifaddrs *entry) {
    return entry->ifa_addr &&
           (entry->ifa_addr->sa_family == AF_INET || entry->ifa_addr->sa_family == AF_INET6);
}

// Also true if that is not known. An address can have a label, such as eth0:1.
static bool has_address(const char *name) {
    struct ifaddrs *all;
    if (getifaddrs(&all) != 0) return true;
    bool found = false;
    for (const struct ifaddrs *entry = all; entry; entry = entry->ifa_next)
        found |= is_ip(entry) && entry->ifa_addr->sa_family == AF_INET &&
                 text_starts(text_of("%s:", entry->ifa_name), text_of("%s:", name));
    freeifaddrs(all);
    return found;
}

// Each interface that is up has link-local and multicast rows. They are no sign of use.
static bool has_ipv6_row(struct fact table, const char *name) {
    struct texts lines = text_split(table.text, "\n");
    for (size_t i = 0; i < lines.count; i++)
        if (!text_starts(lines.at[i], "fe80") && !text_starts(lines.at[i], "ff") &&
            format_row(lines.at[i], name).count > 0)
            return true;
    return false;
}

const char *read_use(const char *root, const char *name) {
    struct fact routes = root_read(root, "/proc/net/route");
    const char *directory = text_of(INTERFACES "/%s", name);
    if (!routes.text) return "may have a route (/proc/net/route cannot be read)";
    if (format_row(routes.text, name).count > 0 ||
        has_ipv6_row(root_read(root, "/proc/net/ipv6_route"), name))
        return "has a route";
    if (has_address(name) || has_ipv6_row(root_read(root, "/proc/net/if_inet6"), name))
        return "has an address";
    return root_list(root, directory, "upper_*").count > 0 ? "carries a bond, a bridge or a VLAN"
                                                           : NULL;
}

static struct interface read_interface(const char *root, const char *name) {
    const char *directory = text_of(INTERFACES "/%s", name);
    return (struct interface){
        .name = name,
        .flags = root_read(root, text_of("%s/flags", directory)),
        .carrier = root_read(root, text_of("%s/carrier", directory)),
        .mtu = root_read(root, text_of("%s/mtu", directory)),
        .receive_queues = root_list(root, text_of("%s/queues", directory), "rx-*").count,
        .use = read_use(root, name),
    };
}

static struct card read_kernel_card(const char *root, const char *name, bool xdp) {
    struct card card = {.name = name, .xdp = xdp, .interface = read_interface(root, name)};
    struct fact lowest = card.device = root_resolve(root, text_of(INTERFACES "/%s", name));
    for (int i = 0; i < STACK_MAX && lowest.text; i++) {
        struct texts lower = root_list(root, lowest.text, "lower_*");
        if (lower.count > 0)
            lowest = root_resolve(root, text_of("%s/%s", lowest.text, lower.at[0]));
    }
    card.numa = read_numa(root, lowest);
    return card;
}

// ---------------------------------------------------------------- PCI

// A card can have several interfaces. One that is up can have routes in tables that /proc does not
// show, and one in another network namespace is not visible at all.
static void read_pci_interfaces(const char *root, struct card *card) {
    struct texts virtio = root_list(root, card->device.text, "virtio*");
    struct texts names = root_list(
        root, text_of("%s/%s/net", card->device.text, virtio.count ? virtio.at[0] : "."), "*");
    if (names.count == 0 && card->driver.error != ENOENT)
        card->reason_to_keep = "its interface is not visible here, so it may be in use";
    uint64_t functions;
    if (format_number(root_read(root, text_of("%s/sriov_numvfs", card->device.text)).text,
                      &functions) &&
        functions > 0)
        card->reason_to_keep = "it has virtual functions, which would disappear";
    for (size_t i = 0; i < names.count && !card->reason_to_keep; i++) {
        uint64_t flags;
        card->interface = read_interface(root, names.at[i]);
        if (card->interface.use)
            card->reason_to_keep = text_of("%s %s", names.at[i], card->interface.use);
        else if (!format_hex(card->interface.flags.text, &flags) || flags & IFF_UP)
            card->reason_to_keep = text_of("%s is up, so it may be in use", names.at[i]);
    }
}

// For a card that stays with the kernel: the interface that the host uses, or else the first one.
// mlx4 has one address for two ports, and its argument `port` selects one.
static void read_shared_interface(const char *root, const char *arguments, struct card *card) {
    const char *directory = text_of("%s/net", card->device.text);
    const char *wanted = format_argument(arguments, "port");
    struct texts names = root_list(root, directory, "*");
    for (size_t i = 0; i < names.count && !card->interface.use; i++) {
        const char *port = root_read(root, text_of("%s/%s/dev_port", directory, names.at[i])).text;
        if (wanted && port && !text_among(text_of("port=%s", port), arguments)) continue;
        struct interface next = read_interface(root, names.at[i]);
        if (!card->interface.name || next.use) card->interface = next;
    }
    card->has_infiniband_verbs = root_has(root, text_of("%s/infiniband_verbs", card->device.text));
}

static void read_group(const char *root, struct card *card) {
    const char *group = text_of("%s/iommu_group", card->device.text);
    const char *name = root_read(root, text_of("%s/name", group)).text;
    card->group = root_link(root, group);
    card->group_is_fake = name && strcmp(name, "vfio-noiommu") == 0;
    struct texts members = root_list(root, text_of("%s/devices", group), "*");
    for (size_t i = 0; i < members.count; i++) {
        const char *driver = root_link(root, text_of(PCI "/devices/%s/driver", members.at[i])).text;
        if (strcmp(members.at[i], card->name) != 0 && driver &&
            !text_among(driver, "vfio-pci pci-stub pcieport"))
            card->group_blocker = text_join(card->group_blocker, " ", members.at[i]);
    }
}

static struct card read_pci_card(const char *root, const char *address, const char *arguments) {
    struct card card = {.name = address, .pci = true};
    const char *directory = text_of(PCI "/devices/%s", address);
    card.device = root_resolve(root, directory);
    card.numa = read_numa(root, card.device);
    if (!card.device.text) return card;
    card.class = root_read(root, text_of("%s/class", directory));
    card.vendor = root_read(root, text_of("%s/vendor", directory));
    card.model = root_read(root, text_of("%s/device", directory));
    card.driver = root_link(root, text_of("%s/driver", directory));
    read_group(root, &card);
    if (card_driver_beside_kernel(card.vendor.text, NULL))
        read_shared_interface(root, arguments, &card);
    else
        read_pci_interfaces(root, &card);
    return card;
}

static void read_dpdk_cards(const struct source *source, struct net_facts *net) {
    const char *root = source->root;
    net->eal = format_eal(source->config->port.eal, source->config->port.device);
    if (!net->eal.named)
        net->lost = "the configuration names no card; add -a PCI_ADDRESS to [port] eal";
    for (; net->count < net->eal.count; net->count++) {
        const struct eal_card *card = &net->eal.cards[net->count];
        net->cards[net->count] = card->pci ? read_pci_card(root, card->pci, card->arguments)
                                           : read_kernel_card(root, card->interface, card->xdp);
    }
    net->pci_bus = root_resolve(root, PCI "/devices");
    net->has_vfio_pci = root_has(root, PCI "/drivers/vfio-pci");
    net->has_vfio_iommu = root_has(root, "/sys/module/vfio_iommu_type1");
    net->no_iommu_mode = root_read(root, "/sys/module/vfio/parameters/enable_unsafe_noiommu_mode");
    read_drivers(source, net);
}

// ---------------------------------------------------------------- UDP

static const char *interface_with(uint64_t endpoint) {
    struct ifaddrs *all;
    const char *name = NULL;
    if (getifaddrs(&all) != 0) return NULL;
    for (const struct ifaddrs *entry = all; entry; entry = entry->ifa_next) {
        if (!is_ip(entry)) continue;
        union socket_address address = {0};
        memcpy(&address, entry->ifa_addr,
               entry->ifa_addr->sa_family == AF_INET ? sizeof address.v4 : sizeof address.v6);
        if (endpoint_from_socket(&address) >> 16 == endpoint >> 16)
            name = text_split(entry->ifa_name, ":").at[0];
    }
    freeifaddrs(all);
    return name;
}

// Behind NAT, no interface has the address. Then the route to it leads to the right one.
static const char *find_interface(const char *root, uint64_t endpoint) {
    const char *name = *root ? NULL : interface_with(endpoint), *hex = "";
    uint8_t ip[16];
    uint32_t ipv4;
    if (name || !endpoint_ip(endpoint, ip)) return name;
    if (endpoint & ENDPOINT_IPV6) {
        for (size_t i = 0; i < sizeof ip; i++) hex = text_of("%s%02x", hex, ip[i]);
        struct texts row = format_row(root_read(root, "/proc/net/if_inet6").text, hex);
        return row.count > 0 ? row.at[row.count - 1] : NULL;
    }
    memcpy(&ipv4, ip + 12, sizeof ipv4);
    return ip[12] == IN_LOOPBACKNET ? "lo"
                                    : format_route(root_read(root, "/proc/net/route").text, ipv4);
}

static struct resolved resolve(const struct host_port *name) {
    struct names_lookup lookup = {0};
    struct resolved found = {0};
    names_await(&lookup, name, 1, (struct names_timeout){.limit_ns = 10 * SECOND_NS}, &found);
    names_end(&lookup);
    if (found.count == 0 && found.why == NULL) found.why = "the name server does not answer";
    return found;
}

static void read_neighbours(const char *root, const char *interface, bool is_ipv6,
                            struct net_facts *net) {
    if (strcmp(interface, "lo") == 0) return;
    net->neighbours_max =
        root_read(root, text_of("/proc/sys/net/ipv%d/neigh/default/gc_thresh3", is_ipv6 ? 6 : 4));
    net->on_link =
        is_ipv6 ? UINT64_MAX : format_on_link(root_read(root, "/proc/net/route").text, interface);
}

static void read_udp_card(const struct source *source, struct net_facts *net) {
    const struct config *config = source->config;
    uint32_t own = 0;
    while (config->node.nodes[own].id != config->node.id) own++;
    struct resolved found = config->listen && endpoint_is_unicast(config->listen)
                                ? (struct resolved){1, {config->listen}}
                                : resolve(&config->hosts[own]);
    const char *name = NULL;
    for (uint32_t i = 0; i < found.count && !name; i++) {
        name = find_interface(source->root, found.endpoints[i]);
        if (name) read_neighbours(source->root, name, found.endpoints[i] & ENDPOINT_IPV6, net);
    }
    if (name)
        net->cards[net->count++] = read_kernel_card(source->root, name, false);
    else if (found.count == 0)
        net->lost = text_of("%s does not resolve: %s", config->hosts[own].host, found.why);
    else
        net->lost = "no interface has this node's address, or a route to it";
    net->receive_max = root_read(source->root, "/proc/sys/net/core/rmem_max");
    net->send_max = root_read(source->root, "/proc/sys/net/core/wmem_max");
}

void read_net(const struct source *source, struct net_facts *net) {
    net->classes = root_resolve(source->root, INTERFACES);
    if (source->config->port.type == CONFIG_DPDK)
        read_dpdk_cards(source, net);
    else
        read_udp_card(source, net);
}
