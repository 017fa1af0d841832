// The slow task of a DPDK port: reads the carrier, the events and the counters of each card, runs
// the drivers' timers, and reports changes to the log. These calls can wait for the hardware, so
// they do not run on a polling thread.
//
// A card that was reset has lost its queues. To set it up again, all polling threads would have to
// stop, and a secure node no longer has the privileges. So the link stays PORT_LINK_FAILED, and the
// process ends unless another link works. Some drivers repair the card themselves and keep the queues.
// Then the link is only down meanwhile. Many drivers raise no event at all: see card_health.h.
#include <stdio.h>
#include <string.h>

#include <rte_cycles.h>
#include <rte_timer.h>

#include "dpdk_port.h"
#include "interface.h"

#define LINKS_NS      (50 * MS_NS)
#define STATS_NS      SECOND_NS
#define CLOSE_WAIT_MS 10000u // for the end of a repair
// Times are counted in readings, so that a pause of the whole process does not count.
#define HOST_READINGS     30u // the host may get its address after the node's start
#define START_READINGS    10u // a card may take this long for its first carrier
#define RECOVERY_READINGS 60u // a driver may take this long to repair its card
#define DEAF_READINGS     3u  // frames must have had time to arrive through a new XDP program
#define RESTART_READINGS  60u // for the tool that has removed the XDP program to put it back

// ---------------------------------------------------------------- events

static const struct {
    enum rte_eth_event_type type;
    const char *failure; // NULL: the card is not lost
} events[] = {
    {RTE_ETH_EVENT_INTR_RESET, "was reset"},
    {RTE_ETH_EVENT_INTR_RMV, "was removed"},
    {RTE_ETH_EVENT_ERR_RECOVERING, NULL},
    {RTE_ETH_EVENT_RECOVERY_SUCCESS, NULL},
    {RTE_ETH_EVENT_RECOVERY_FAILED, "could not recover from an error"},
};

static int on_event(uint16_t id, enum rte_eth_event_type type, void *context, void *result) {
    struct dpdk_card *card = context;
    for (size_t i = 0; i < RTE_DIM(events); i++)
        if (events[i].type == type && events[i].failure != NULL) card->failure = events[i].failure;
    if (type == RTE_ETH_EVENT_RECOVERY_SUCCESS) card->recovered = true;
    card->recovering = type == RTE_ETH_EVENT_ERR_RECOVERING;
    return 0;
}

static bool is_xdp(const struct dpdk_device *device) {
    return strcmp(device->driver, DPDK_XDP_DRIVER) == 0;
}

void dpdk_watch_begin(struct port_dpdk *dpdk) {
    rte_timer_subsystem_init(); // a driver may have done that already
    dpdk_kernel_drops_begin(&dpdk->common->kernel_drops, dpdk->devices, dpdk->common->link_count);
    for (uint32_t i = 0; i < dpdk->device_count; i++) {
        struct dpdk_card *card = &dpdk->common->cards[i];
        rte_eth_stats_get(dpdk->devices[i].id, &card->stats);
        card->stats.imissed = dpdk_drops_total(dpdk->devices[i].driver, &card->stats);
        if (is_xdp(&dpdk->devices[i])) dpdk_xdp_watch_begin(&card->xdp, dpdk->devices[i].interface);
        dpdk_facts_open(&dpdk->devices[i], &dpdk->common->links[i].card);
        for (size_t e = 0; e < RTE_DIM(events); e++)
            rte_eth_dev_callback_register(dpdk->devices[i].id, events[e].type, on_event, card);
    }
}

// A card must not be stopped during a repair.
static void await_repair(const struct dpdk_card *card) {
    for (uint32_t ms = 0; ms < CLOSE_WAIT_MS && card->recovering && card->failure == NULL; ms++)
        rte_delay_us_sleep(1000);
}

void dpdk_watch_end(struct port_dpdk *dpdk) {
    for (uint32_t i = 0; i < dpdk->device_count; i++) await_repair(&dpdk->common->cards[i]);
    for (uint32_t i = 0; i < dpdk->device_count; i++)
        for (size_t e = 0; e < RTE_DIM(events); e++)
            while (rte_eth_dev_callback_unregister(dpdk->devices[i].id, events[e].type, on_event,
                                                   &dpdk->common->cards[i]) == -EAGAIN)
                rte_pause(); // the callback is running
    for (uint32_t i = 0; i < dpdk->device_count; i++)
        dpdk_facts_close(&dpdk->common->links[i].card);
}

// ---------------------------------------------------------------- counters

static void count_rise(struct port *port, enum port_counter counter, uint64_t before,
                       uint64_t now) {
    if (now > before) port_count(port, counter, now - before);
}

// False: the driver has no counters, or the query has failed.
static bool read_stats(struct port_dpdk *dpdk, uint32_t link) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    struct rte_eth_stats now;
    if (rte_eth_stats_get(dpdk->devices[link].id, &now) != 0) return false;
    now.imissed = dpdk_drops_total(dpdk->devices[link].driver, &now);
    count_rise(&dpdk->port, PORT_COUNT_CARD_RX_MISSED, card->stats.imissed, now.imissed);
    count_rise(&dpdk->port, PORT_COUNT_CARD_RX_NO_BUFFER, card->stats.rx_nombuf, now.rx_nombuf);
    count_rise(&dpdk->port, PORT_COUNT_CARD_RX_ERRORS, card->stats.ierrors, now.ierrors);
    count_rise(&dpdk->port, PORT_COUNT_CARD_TX_ERRORS, card->stats.oerrors, now.oerrors);
    card->stats = now;
    return true;
}

static void sum_traffic_of_groups(struct port_dpdk *dpdk, uint32_t link,
                                  struct card_reading *reading) {
    uint64_t *polls = dpdk->common->cards[link].polls;
    reading->polled = true;
    for (uint32_t i = 0; i < WIRE_GROUPS_MAX; i++) {
        const struct port_dpdk *group = dpdk->common->ports[i];
        uint64_t before = polls[i];
        if (group != NULL) {
            reading->offered += group->devices[link].offered;
            reading->accepted += group->devices[link].accepted;
            reading->arrived += group->devices[link].arrived;
            polls[i] = group->devices[link].polls;
        }
        if (i < dpdk->devices[link].receives && polls[i] == before) reading->polled = false;
    }
}

// A new process attaches the program again, unless another one is in its place.
static void watch_xdp_program(struct port_dpdk *dpdk, uint32_t link, uint64_t arrived) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    dpdk_xdp_watch_read(&card->xdp, dpdk->devices[link].interface, arrived);
    if (card->xdp.deaf > RESTART_READINGS && card->xdp.attached == 0 &&
        !port_has_working_link(&dpdk->port))
        card->failure = "has had no XDP program for a minute";
}

// Decides whether the card has failed. Skips speed and FEC after a failed query, which is slow.
static void read_card(struct port_dpdk *dpdk, uint32_t link) {
    const struct dpdk_device *device = &dpdk->devices[link];
    struct dpdk_card *card = &dpdk->common->cards[link];
    struct card_reading reading = {.down = card->carrier != DPDK_CARRIER,
                                   .link_known = card->carrier != DPDK_NO_ANSWER,
                                   .counted = read_stats(dpdk, link)};
    reading.sent = card->stats.opackets;
    reading.missed = dpdk_drops_of(device->driver) & DROPS_EXACT ? card->stats.imissed : 0;
    if (reading.link_known && (reading.counted || !card->health.has_counted))
        dpdk_facts_update(device, &dpdk->common->links[link].card, !reading.down);
    sum_traffic_of_groups(dpdk, link, &reading);
    if (is_xdp(device)) watch_xdp_program(dpdk, link, reading.arrived);
    if (device->is_virtual) return; // the kernel watches its card
    struct card_verdict verdict = card_evaluate(&card->health, &reading);
    if (verdict.wants_frame) dpdk->common->signals[link].announce = true;
    if (verdict.failure != NULL && !card->recovering) card->failure = verdict.failure;
}

// ---------------------------------------------------------------- readings

static void finish_recovery(struct port_dpdk *dpdk, uint32_t link) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    card->recovery_readings = 0;
    card->health = (struct card_health){0};
    port_count(&dpdk->port, PORT_COUNT_CARD_RECOVERIES, 1);
    bool lost_rules;
    if (!dpdk_device_restore(&dpdk->devices[link], &lost_rules))
        card->failure = "has recovered from an error, but refuses its multicast filter";
    if (lost_rules) memset(card->rules, 0, sizeof card->rules);
    dpdk->common->signals[link].announce = true;
}

// Gives each member that a group has sent something to a rule for that group's queue.
static void steer_members(struct port_dpdk *dpdk, uint32_t link) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    for (uint16_t group = 0; group < dpdk->devices[link].receives; group++) {
        const struct port_dpdk *port = dpdk->common->ports[group];
        for (uint32_t i = 0; port != NULL && i < DPDK_MEMBERS_MAX; i++) {
            struct dpdk_member_rule *rule = &card->rules[group][i];
            uint64_t endpoint = port->members[i].endpoint;
            if (endpoint == rule->endpoint) continue;
            const char *why = dpdk_steer_member(&dpdk->devices[link], group, rule, endpoint);
            if (why != NULL) snprintf(card->refused_rule, sizeof card->refused_rule, "%s", why);
        }
    }
}

// DPDK forbids calls that control a card while its driver repairs it.
static void read_link(struct port_dpdk *dpdk, uint32_t link) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    bool usable = !card->recovering && card->failure == NULL;
    if (usable && atomic_exchange(&card->recovered, false)) finish_recovery(dpdk, link);
    card->carrier = usable ? dpdk_device_carrier(&dpdk->devices[link]) : DPDK_NO_CARRIER;
    bool up = card->carrier == DPDK_CARRIER;
    if (!up && dpdk_device_is_gone(&dpdk->devices[link])) card->failure = "was removed";
    dpdk->common->signals[link].down = !up;
    card->had_carrier |= up;
    if (up && dpdk->devices[link].has_member_queues) steer_members(dpdk, link);
    if (!up) dpdk->common->links[link].card.speed_mbps = 0;
}

static void read_cards(struct port_dpdk *dpdk, uint64_t now_ns) {
    struct dpdk_common *common = dpdk->common;
    if (now_ns < common->links_ns) return;
    common->links_ns = now_ns + LINKS_NS;
    // ENA's watchdog is a timer of the thread that started the device.
    if (rte_lcore_id() != LCORE_ID_ANY) rte_timer_manage();
    for (uint32_t i = 0; i < dpdk->device_count; i++) read_link(dpdk, i);
    if (now_ns < common->stats_ns) return;
    common->stats_ns = now_ns + STATS_NS;
    common->readings++;
    port_count(&dpdk->port, PORT_COUNT_CARD_RX_MISSED,
               dpdk_kernel_drops_take(&common->kernel_drops, dpdk->devices, common->link_count));
    for (uint32_t i = 0; i < dpdk->device_count; i++) {
        struct dpdk_card *card = &common->cards[i];
        if (card->failure != NULL) continue;
        if (!card->recovering)
            read_card(dpdk, i);
        else if (++card->recovery_readings > RECOVERY_READINGS)
            card->failure = "has not recovered from an error within a minute";
    }
}

// ---------------------------------------------------------------- reports

static enum log_level report_conflict(const char *name, uint64_t conflict_mac,
                                      char text[PORT_TEXT_BYTES]) {
    struct rte_ether_addr address;
    char mac[RTE_ETHER_ADDR_FMT_SIZE];
    memcpy(&address, &conflict_mac, NET_MAC_BYTES);
    rte_ether_format_addr(mac, sizeof mac, &address);
    snprintf(text, PORT_TEXT_BYTES,
             "link %s: another machine (%s) has this node's address, and may get its packets. Give "
             "one of the two another address",
             name, mac);
    return LEVEL_ERROR;
}

static const char *why_down(const struct dpdk_card *card) {
    if (card->recovering) return "the card has had an error, and its driver is repairing it";
    if (card->carrier == DPDK_NO_ANSWER) return "the card does not answer its driver";
    return "it has no carrier, or the card was reset. Check the cable, the switch, and that the "
           "interface is set up. If they are fine, restart the node";
}

static enum log_level report_link_state(const struct dpdk_common *common, uint32_t link,
                                        uint64_t conflict_mac, char text[PORT_TEXT_BYTES]) {
    const char *name = common->links[link].name;
    enum port_link_state state = common->links[link].state;
    switch (state) {
    case PORT_LINK_UP:
        snprintf(text, PORT_TEXT_BYTES, "link %s works again", name);
        return LEVEL_INFO;
    case PORT_LINK_DOWN:
        snprintf(text, PORT_TEXT_BYTES, "link %s is down: %s", name,
                 why_down(&common->cards[link]));
        return LEVEL_WARNING;
    case PORT_LINK_SILENT:
        snprintf(text, PORT_TEXT_BYTES,
                 "link %s is silent: it has a carrier, but the other nodes answer only on other "
                 "links. Check the switch and its VLANs",
                 name);
        return LEVEL_WARNING;
    case PORT_LINK_DEAF:
        snprintf(text, PORT_TEXT_BYTES, "link %s " WIRE_LINK_DEAF_TEXT, name);
        return LEVEL_WARNING;
    case PORT_LINK_CONFLICT:
        return report_conflict(name, conflict_mac, text);
    default:
        snprintf(text, PORT_TEXT_BYTES,
                 "link %s has failed: the card %s. Only a restart can set it up again, so the node "
                 "stops as soon as no other link works",
                 name, common->cards[link].failure);
        return LEVEL_ERROR;
    }
}

static enum log_level report_shared_interface(const char *name, char text[PORT_TEXT_BYTES]) {
    snprintf(text, PORT_TEXT_BYTES,
             "device %s has the same interface as another one, so it is no second link. Give its "
             "--vdev another iface=, or remove it from [port] eal and device",
             name);
    return LEVEL_WARNING;
}

static bool report_offload(struct dpdk_common *common, uint32_t link, char text[PORT_TEXT_BYTES]) {
    struct dpdk_card *card = &common->cards[link];
    if (card->logged_offload || !common->signals[link].refused_offload) return false;
    card->logged_offload = true;
    snprintf(text, PORT_TEXT_BYTES,
             "link %s: the driver refuses to compute checksums, although it has offered that. The "
             "node now computes them itself, and has lost no packet",
             common->links[link].name);
    return true;
}

static bool report_rule(struct dpdk_common *common, uint32_t link, char text[PORT_TEXT_BYTES]) {
    struct dpdk_card *card = &common->cards[link];
    if (card->logged_rule || card->refused_rule[0] == 0) return false;
    card->logged_rule = true;
    snprintf(text, PORT_TEXT_BYTES,
             "link %s: the card refuses a flow rule (%s), so a member shares the receive queue of "
             "clients. That matters only if port.card_rx_missed rises: then raise [port] "
             "rx_descriptors",
             common->links[link].name, card->refused_rule);
    return true;
}

static bool report_host_uses_link(struct port_dpdk *dpdk, uint32_t link,
                                  char text[PORT_TEXT_BYTES]) {
    const struct dpdk_device *device = &dpdk->devices[link];
    struct dpdk_card *card = &dpdk->common->cards[link];
    char use[INTERFACE_USE_BYTES];
    if (!device->cuts_host_off || dpdk->common->readings < card->host_reading) return false;
    card->host_reading = dpdk->common->readings + HOST_READINGS;
    bool told = card->logged_host_use;
    card->logged_host_use = interface_is_used(device->interface, use);
    if (told || !card->logged_host_use) return false;
    snprintf(
        text, PORT_TEXT_BYTES,
        "link %.48s: the host uses this interface (%.72s), but the node takes its frames. Give "
        "the node an interface of its own, or turn on [port] take_over",
        dpdk->common->links[link].name, use);
    return true;
}

static enum port_link_state state_of(const struct dpdk_common *common, uint32_t link,
                                     uint64_t conflict_mac) {
    if (common->cards[link].failure != NULL) return PORT_LINK_FAILED;
    if (common->signals[link].down) return PORT_LINK_DOWN;
    if (common->cards[link].xdp.deaf >= DEAF_READINGS) return PORT_LINK_DEAF;
    if (conflict_mac != 0) return PORT_LINK_CONFLICT;
    return common->signals[link].silent ? PORT_LINK_SILENT : PORT_LINK_UP;
}

enum log_level dpdk_watch(struct port *port, uint64_t now_ns, char text[PORT_TEXT_BYTES]) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    struct dpdk_common *common = dpdk->common;
    if (dpdk->group != 0) return LEVEL_NONE;
    if (common->link_count + common->twins_reported < dpdk->device_count)
        return report_shared_interface(
            common->links[common->link_count + common->twins_reported++].name, text);
    read_cards(dpdk, now_ns);
    for (uint32_t i = 0; i < common->link_count; i++) {
        struct dpdk_card *card = &common->cards[i];
        if (report_offload(common, i, text) || report_host_uses_link(dpdk, i, text))
            return LEVEL_WARNING;
        if (report_rule(common, i, text)) return LEVEL_INFO;
        uint64_t conflict_mac = common->signals[i].conflict_mac;
        enum port_link_state state = state_of(common, i, conflict_mac);
        common->links[i].state = state;
        bool starting =
            state == PORT_LINK_DOWN && !card->had_carrier && common->readings < START_READINGS;
        if (state == card->reported || starting) continue;
        if (card->reported == PORT_LINK_UP && state != PORT_LINK_CONFLICT)
            port_count(port, PORT_COUNT_LINK_LOSSES, 1);
        card->reported = state;
        return report_link_state(common, i, conflict_mac, text);
    }
    return LEVEL_NONE;
}
