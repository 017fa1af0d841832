// Checks network cards, their drivers, socket buffers, and the table of neighbours.
#include <inttypes.h>
#include <net/if.h>

#include "path.h"
#include "report.h"

#define IPV4_HEADERS 28u
#define IPV6_HEADERS 48u
#define MTU_WHOLE    (WIRE_FRAME_MAX + IPV4_HEADERS)
#define MTU_XDP_MAX  3498u
#define MTU_HALVES   (PATH_NARROW_MAX + IPV6_HEADERS)

#define USUAL_NEIGHBOURS 1024u // the default of gc_thresh3

static bool is(struct fact fact, const char *words) {
    return fact.text && text_among(fact.text, words);
}

// ---------------------------------------------------------------- interfaces

static void check_link(const struct interface *interface, struct tune_report *report) {
    struct check *check = report_add(report, "net.link", interface->name, "up");
    uint64_t flags, carrier;
    if (!format_hex(interface->flags.text, &flags)) return check_unknown(check, interface->flags);
    if (!(flags & IFF_UP)) {
        check->current = "down";
        check_set(check, interface->flags.path, interface->flags.text,
                  text_of("%#x", (unsigned)flags | IFF_UP));
        check_fail(check, GRADE_BROKEN, NULL,
                   text_of("ip link set dev %s up", text_quoted(interface->name)));
    } else if (check_number(check, interface->carrier, &carrier)) {
        check->current = carrier ? "up" : "no carrier";
        if (!carrier) check_fail(check, GRADE_BROKEN, "Check the cable and the switch.", NULL);
    }
}

static void check_mtu(const struct interface *interface, bool xdp, struct tune_report *report) {
    struct check *check =
        report_add(report, "net.mtu", interface->name, text_of("%u or more", MTU_WHOLE));
    uint64_t mtu;
    if (!check_number(check, interface->mtu, &mtu)) return;
    check->current = interface->mtu.text;
    if (xdp && mtu > MTU_XDP_MAX)
        return check_fail(
            check, GRADE_BROKEN, "For af_xdp, a frame must fit into one page.",
            text_of("ip link set dev %s mtu %u", text_quoted(interface->name), MTU_WHOLE));
    if (mtu >= MTU_WHOLE) return;
    check_fail(check, mtu < MTU_HALVES ? GRADE_BROKEN : GRADE_IMPROVABLE,
               text_of("Long frames %s. Raise the MTU only if the network carries it.",
                       mtu < MTU_HALVES ? "do not fit even in halves" : "do not fit in one packet"),
               text_of("ip link set dev %s mtu %u", text_quoted(interface->name), MTU_WHOLE));
    // A wrong MTU would cut off the host's other programs.
    if (!interface->use)
        check_set(check, interface->mtu.path, interface->mtu.text, text_of("%u", MTU_WHOLE));
}

static void check_shared(const struct config *config, const struct card *card,
                         struct tune_report *report) {
    const struct interface *interface = &card->interface;
    struct check *check = report_add(report, "net.shared", interface->name, "only for the node");
    if (!interface->flags.text) return check_unknown(check, interface->flags);
    check->current = interface->use ? interface->use : "only for the node";
    if (!interface->use) return;
    if (card->xdp)
        check_fail(check, GRADE_BROKEN,
                   "af_xdp takes all its packets from the host. Give the node another interface.",
                   NULL);
    else
        check_fail(check, config->port.take_over ? GRADE_IMPROVABLE : GRADE_BROKEN,
                   "DPDK takes the packets of this port from the host, although the kernel keeps "
                   "the interface. Give the node another port, or a virtual function.",
                   NULL);
}

static void check_xdp(const struct config *config, const struct interface *interface,
                      struct tune_report *report) {
    struct check *check =
        report_add(report, "net.queues", interface->name, text_of("%u", config->groups));
    if (interface->receive_queues == 0)
        return check_unknown(check, (struct fact){"the interface's queues", NULL, ENOENT});
    check->current = text_of("%zu", interface->receive_queues);
    const char *name = text_quoted(interface->name); // some drivers have no combined queues
    const char *command = text_of("ethtool -L %s combined %u || ethtool -L %s rx %u tx %u", name,
                                  config->groups, name, config->groups, config->groups);
    if (interface->receive_queues < config->groups)
        check_fail(check, GRADE_BROKEN, "af_xdp needs one queue for each group.", command);
    else if (interface->receive_queues > config->groups)
        check_fail(check, GRADE_IMPROVABLE,
                   "af_xdp receives only from one queue for each group. Packets in other queues "
                   "are lost, unless flow rules steer them.",
                   command);
}

// af_packet spreads the frames over all its queues. af_xdp leaves its further queues unused.
static void check_vdev(const struct config *config, const struct eal_card *card,
                       struct tune_report *report) {
    if (card->queues == config->groups || (card->xdp && card->queues > config->groups)) return;
    const char *wanted = text_of("%s=%u", card->queue_key, config->groups);
    struct check *check = report_add(report, "net.vdev", card->interface, wanted);
    check->current = text_of("%s=%" PRIu64, card->queue_key, card->queues);
    check_fail(check, GRADE_BROKEN,
               text_of("%s Write %s in its --vdev in [port] eal.",
                       card->queues < config->groups ? "Each group needs a queue of its own."
                                                     : "Frames in the further queues are lost.",
                       wanted),
               NULL);
}

static void check_buffer(const char *name, struct fact limit, uint32_t bytes,
                         struct tune_report *report) {
    struct check *check = report_add(report, name, NULL, text_of("%u or more", bytes));
    uint64_t allowed;
    if (!check_number(check, limit, &allowed)) return;
    check->current = limit.text;
    if (allowed >= bytes) return;
    check_write(check, limit.path, limit.text, text_of("%u", bytes));
    check_fail(check, GRADE_IMPROVABLE,
               "Without CAP_NET_ADMIN, the node gets less than [port] buffer, and drops packets "
               "sooner.",
               NULL);
}

// Each host of the subnet needs an entry. A container cannot see the sysctl, which is the host's.
static void check_neighbours(const struct config *config, const struct net_facts *net,
                             struct tune_report *report) {
    const struct fact limit = net->neighbours_max;
    uint64_t clients = (uint64_t)config->node.limits.sessions + config->node.watches;
    uint64_t hosts = min_u64(net->on_link, clients), allowed;
    if (hosts == 0 || (!limit.text && hosts <= USUAL_NEIGHBOURS)) return;
    struct check *check =
        report_add(report, "net.neighbours", NULL, text_of("%" PRIu64 " or more", hosts));
    if (!check_number(check, limit, &allowed)) return;
    check->current = limit.text;
    if (allowed >= hosts) return;
    check_write(check, limit.path, limit.text, text_of("%" PRIu64, hosts));
    check_fail(check, GRADE_IMPROVABLE,
               "If more hosts of the subnet are clients, the kernel drops datagrams for them.",
               NULL);
}

// ---------------------------------------------------------------- PCI devices

#define IOMMU_ADVICE                                                                               \
    "Turn on the IOMMU (VT-d, AMD-Vi) in the firmware and in the kernel, and reboot."
#define IOMMU_COMMAND                                                                              \
    "echo 'GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX intel_iommu=on iommu=pt\"' > "                 \
    "/etc/default/grub.d/conclave-iommu.cfg && update-grub"

// Without an IOMMU, a card needs physical addresses. DPDK knows them only for hugepages.
static void check_without_iommu(const struct net_facts *net, const struct card *card,
                                struct check *check) {
    bool uio = is(card->driver, "igb_uio uio_pci_generic");
    check->current = "none";
    check_fail(check, GRADE_BROKEN, IOMMU_ADVICE, IOMMU_COMMAND);
    if (!uio && !is(net->no_iommu_mode, "Y")) return;
    check->current = "none: the card can write to all memory";
    if (net->eal.no_huge || net->eal.virtual_addresses)
        check->advice = IOMMU_ADVICE " Or remove --no-huge and --iova-mode=va from [port] eal.";
    else if (uio || allows_physical_addresses(&net->service))
        check->grade = GRADE_IMPROVABLE;
    else
        check_fail(check, GRADE_BROKEN,
                   "The node may not read physical addresses. Turn on the IOMMU if the host has "
                   "one. Otherwise give the service the capabilities.",
                   drop_in_command(&net->service, "vfio-noiommu.conf"));
}

// In vfio's mode without an IOMMU, DPDK chooses physical addresses even for a card that has one.
static bool lacks_addresses(const struct net_facts *net) {
    return is(net->no_iommu_mode, "Y") && !net->eal.virtual_addresses &&
           (net->eal.no_huge || !allows_physical_addresses(&net->service));
}

// Returns whether vfio-pci can use the card.
static bool check_iommu(const struct net_facts *net, const struct card *card,
                        struct tune_report *report) {
    struct check *check = report_add(report, "net.iommu", card->name, "a group of its own");
    if (!card->group.text && card->group.error != ENOENT) {
        check_unknown(check, card->group);
    } else if (!card->group.text || card->group_is_fake) {
        check_without_iommu(net, card, check);
    } else if (card->group_blocker) {
        check->current = text_of("group %s, with %s", card->group.text, card->group_blocker);
        check_fail(
            check, GRADE_BROKEN,
            "The kernel may drive no other device of the group. Unbind them if the host does "
            "not need them, or move the card to another slot.",
            NULL);
    } else if (lacks_addresses(net)) {
        check->current =
            text_of("group %s, but vfio has enable_unsafe_noiommu_mode", card->group.text);
        check_fail(check, GRADE_BROKEN, "Add --iova-mode=va to [port] eal.", NULL);
    } else {
        check->current = text_of("group %s", card->group.text);
    }
    return check->grade <= GRADE_IMPROVABLE;
}

static void check_modules(const struct net_facts *net, const struct card *card,
                          struct tune_report *report) {
    struct check *check = report_add(report, "net.modules", card->name, "loaded");
    const char *missing = net->has_vfio_pci ? NULL : "vfio-pci";
    if (!net->has_vfio_iommu && !is(net->no_iommu_mode, "Y"))
        missing = text_join(missing, " ", "vfio_iommu_type1");
    check->current = missing ? text_of("not loaded: %s", missing) : "loaded";
    if (missing) check_fail(check, GRADE_BROKEN, NULL, text_of("modprobe -a %s", missing));
}

static void check_binding(const struct net_facts *net, const struct card *card, struct check *check,
                          struct tune_report *report) {
    const char *bind = text_of("dpdk-devbind.py --bind=vfio-pci %s", card->name);
    bool has_iommu = check_iommu(net, card, report);
    if (is(card->driver, "igb_uio uio_pci_generic"))
        return check_fail(check, GRADE_IMPROVABLE, "This driver needs root, and uses no IOMMU.",
                          bind);
    check_modules(net, card, report);
    if (is(card->driver, "vfio-pci")) return;
    check_fail(check, GRADE_BROKEN, "The kernel loses the card with this command.", bind);
    if (card->reason_to_keep) {
        check->refusal = card->reason_to_keep;
        check->advice = text_of("Do not bind it yet: %s. If the host does not need it, remove its "
                                "addresses and set it down first.",
                                card->reason_to_keep);
    } else if (!has_iommu || !net->has_vfio_pci) {
        check->refusal = has_iommu ? "vfio-pci is not loaded" : "net.iommu must be fixed first";
    } else {
        check_set(check, NULL, card->driver.text ? card->driver.text : "", "vfio-pci")->pci =
            card->name;
    }
}

// The service loads the modules of ConnectX by itself, so their absence need not stop a node.
static void check_infiniband_verbs(const struct card *card, const struct driver *driver,
                                   struct tune_report *report) {
    struct check *check = report_add(report, "net.modules", card->name, "loaded");
    check->current =
        card->has_infiniband_verbs ? "loaded" : text_of("not loaded: %s", driver->rdma_module);
    if (!card->has_infiniband_verbs)
        check_fail(check, GRADE_IMPROVABLE, "They must be loaded when the node starts.",
                   text_of("modprobe -a %s ib_uverbs", driver->rdma_module));
}

// Returns whether the kernel keeps the card's interface. Otherwise only DPDK can see the link.
static bool check_pci(const struct net_facts *net, const struct card *card, struct check *check,
                      struct tune_report *report) {
    if (!check_word(check, card->class) || !check_word(check, card->vendor) ||
        (card->driver.error != ENOENT && !check_word(check, card->driver)))
        return false;
    const struct driver *beside = card_driver_beside_kernel(card->vendor.text, card->driver.text);
    check->wanted = beside ? beside->kernel : "vfio-pci";
    check->current = card->driver.text ? card->driver.text : "none";
    if (!text_starts(card->class.text, "0x02")) {
        check->current = text_of("not a network card (class %s)", card->class.text);
        check_fail(check, GRADE_BROKEN, "Correct the address in [port].", NULL);
    } else if (!beside) {
        check_binding(net, card, check, report);
    } else if (!is(card->driver, beside->kernel)) {
        check_fail(check, GRADE_BROKEN, "DPDK needs the kernel's driver for this card.",
                   text_of("dpdk-devbind.py --bind=%s %s", beside->kernel, card->name));
    } else {
        check_infiniband_verbs(card, beside, report);
        return card->interface.name != NULL;
    }
    return false;
}

static void check_card(const struct config *config, const struct net_facts *net,
                       const struct card *card, struct tune_report *report) {
    struct check *check =
        report_add(report, card->pci ? "net.driver" : "net.card", card->name, "present");
    struct fact all = card->pci ? net->pci_bus : net->classes;
    check->current = "present";
    if (!card->device.text) {
        if (!all.text || card->device.error != ENOENT)
            return check_unknown(check, all.text ? card->device : all);
        check->current = "missing";
        return check_fail(check, GRADE_BROKEN,
                          "Correct the name in [port]. `dpdk-devbind.py --status-dev net` and `ip "
                          "link` list the cards.",
                          NULL);
    }
    if (card->pci && !check_pci(net, card, check, report)) return;
    check_link(&card->interface, report);
    check_mtu(&card->interface, card->xdp, report);
    if (card->xdp || card->pci) check_shared(config, card, report);
    if (card->xdp) check_xdp(config, &card->interface, report);
}

// Returns whether an earlier virtual device has the interface of this one.
static bool check_twin(const struct net_facts *net, uint32_t index, struct tune_report *report) {
    const struct card *card = &net->cards[index];
    uint32_t first = 0;
    while (first < index && strcmp(net->cards[first].name, card->name) != 0) first++;
    if (first == index || card->pci) return false;
    struct check *check = report_add(report, "net.twice", card->name, "in one --vdev");
    check->current = "in several";
    check_fail(check, GRADE_IMPROVABLE,
               "One interface is one link. Give each --vdev in [port] eal its own iface=.", NULL);
    return true;
}

void check_net(const struct config *config, const struct net_facts *net,
               struct tune_report *report) {
    if (net->lost) {
        struct check *check = report_add(report, "net.card", NULL, "present");
        check->grade = GRADE_UNKNOWN;
        check->current = net->lost;
    }
    for (uint32_t i = 0; i < net->count; i++) {
        if (check_twin(net, i, report)) continue;
        check_card(config, net, &net->cards[i], report);
        check_drivers(net, i, report);
        if (net->eal.cards[i].queue_key) check_vdev(config, &net->eal.cards[i], report);
    }
    if (config->port.type != CONFIG_UDP) return;
    check_buffer("net.receive_buffer", net->receive_max, config->port.buffer_bytes, report);
    check_buffer("net.send_buffer", net->send_max, config->port.buffer_bytes, report);
    check_neighbours(config, net, report);
}
