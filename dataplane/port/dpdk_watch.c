// The slow task of a DPDK port: reads the carrier, the events and the counters of each card, runs the
// drivers' timers, and turns changes into lines for the log. These calls can wait for the hardware, so
// they do not run on a polling thread.
//
// A card that was reset has lost its queues. To set it up again, all polling threads would have to
// stop, and a secure node no longer has the privileges. So the link stays PORT_LINK_FAILED, and the
// process ends unless another link works. Some drivers repair the card themselves and keep the queues.
// Then the link is only down meanwhile.
#include <stdio.h>
#include <string.h>

#include <rte_cycles.h>
#include <rte_timer.h>
#include <rte_version.h>

#include "dpdk_port.h"

#define LINKS_NS      (50 * MS_NS)
#define STATS_NS      SECOND_NS
#define CLOSE_WAIT_MS 10000u // for the end of a repair
// Times are counted in readings, so that a pause of the whole process does not count.
#define HANG_READINGS     5u  // as long as the kernel's watchdog waits for most cards
#define HANG_REFUSALS     2u  // a single burst may have been dropped for another reason
#define IDLE_READINGS     30u // after them, a card gets something to send
#define START_READINGS    10u // a card may take this long for its first carrier
#define RECOVERY_READINGS 60u // a driver may take this long to repair its card

// ---------------------------------------------------------------- events

static const struct {
    enum rte_eth_event_type type;
    const char *failure; // NULL: the card is not lost
} events[] = {
    {RTE_ETH_EVENT_INTR_RESET, "was reset"},
    {RTE_ETH_EVENT_INTR_RMV, "was removed"},
#if RTE_VERSION >= RTE_VERSION_NUM(22, 11, 0, 0)
    {RTE_ETH_EVENT_ERR_RECOVERING, NULL},
    {RTE_ETH_EVENT_RECOVERY_SUCCESS, NULL},
    {RTE_ETH_EVENT_RECOVERY_FAILED, "could not recover from an error"},
#endif
};

static int on_event(uint16_t id, enum rte_eth_event_type type, void *context, void *result) {
    struct dpdk_card *card = context;
    for (size_t i = 0; i < RTE_DIM(events); i++)
        if (events[i].type == type && events[i].failure != NULL) card->failure = events[i].failure;
#if RTE_VERSION >= RTE_VERSION_NUM(22, 11, 0, 0)
    if (type == RTE_ETH_EVENT_RECOVERY_SUCCESS) card->recovered = true;
    card->recovering = type == RTE_ETH_EVENT_ERR_RECOVERING;
#endif
    return 0;
}

void dpdk_watch_begin(struct port_dpdk *dpdk) {
    rte_timer_subsystem_init(); // a driver may have done that already
    for (uint32_t i = 0; i < dpdk->device_count; i++) {
        struct dpdk_card *card = &dpdk->common->cards[i];
        rte_eth_stats_get(dpdk->devices[i].id, &card->stats);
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
}

// ---------------------------------------------------------------- counters

static void count_rise(struct port *port, enum port_counter counter, uint64_t before,
                       uint64_t now) {
    if (now > before) port_count(port, counter, now - before);
}

static uint64_t bursts_offered(const struct dpdk_common *common, uint32_t link) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < WIRE_GROUPS_MAX; i++)
        if (common->ports[i] != NULL) sum += common->ports[i]->devices[link].offered;
    return sum;
}

// Many cards raise no event when they lose their set-up. They keep their carrier, but send nothing. A
// driver that has never counted a frame may just not count.
static void detect_hang(struct dpdk_common *common, uint32_t link, uint64_t sent) {
    struct dpdk_card *card = &common->cards[link];
    uint64_t offered = bursts_offered(common, link);
    bool busy = offered != card->offered;
    card->offered = offered;
    card->idle = busy ? 0 : card->idle + 1;
    if (sent != card->stats.opackets || sent == 0 || common->signals[link].down) {
        card->stuck = card->refusals = 0;
        return;
    }
    card->refusals += busy;
    card->stuck += card->refusals > 0;
    if (card->stuck > 1 || card->idle >= IDLE_READINGS) common->signals[link].announce = true;
    if (card->stuck >= HANG_READINGS && card->refusals >= HANG_REFUSALS)
        card->failure = "has a carrier, but has stopped sending";
}

static void read_stats(struct port_dpdk *dpdk, uint32_t link) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    struct rte_eth_stats now;
    if (rte_eth_stats_get(dpdk->devices[link].id, &now) != 0) return;
    count_rise(&dpdk->port, PORT_COUNT_CARD_RX_MISSED, card->stats.imissed, now.imissed);
    count_rise(&dpdk->port, PORT_COUNT_CARD_RX_NO_BUFFER, card->stats.rx_nombuf, now.rx_nombuf);
    count_rise(&dpdk->port, PORT_COUNT_CARD_RX_ERRORS, card->stats.ierrors, now.ierrors);
    count_rise(&dpdk->port, PORT_COUNT_CARD_TX_ERRORS, card->stats.oerrors, now.oerrors);
    if (!dpdk->devices[link].is_virtual) detect_hang(dpdk->common, link, now.opackets);
    card->stats = now;
}

// ---------------------------------------------------------------- readings

static void finish_recovery(struct port_dpdk *dpdk, uint32_t link) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    card->recovery_readings = card->stuck = card->refusals = 0;
    port_count(&dpdk->port, PORT_COUNT_CARD_RECOVERIES, 1);
    if (!dpdk_device_restore(&dpdk->devices[link]))
        card->failure = "has recovered from an error, but refuses its multicast filter";
    dpdk->common->signals[link].announce = true;
}

// DPDK forbids calls that control a card while its driver repairs it.
static void read_link(struct port_dpdk *dpdk, uint32_t link) {
    struct dpdk_card *card = &dpdk->common->cards[link];
    bool usable = !card->recovering && card->failure == NULL;
    if (usable && atomic_exchange(&card->recovered, false)) finish_recovery(dpdk, link);
    bool up = usable && dpdk_device_has_link(&dpdk->devices[link]);
    if (!up && dpdk_device_is_gone(&dpdk->devices[link])) card->failure = "was removed";
    dpdk->common->signals[link].down = !up;
    card->had_carrier |= up;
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
    for (uint32_t i = 0; i < dpdk->device_count; i++) {
        struct dpdk_card *card = &common->cards[i];
        if (card->failure != NULL) continue;
        if (!card->recovering)
            read_stats(dpdk, i);
        else if (++card->recovery_readings > RECOVERY_READINGS)
            card->failure = "has not recovered from an error within a minute";
    }
}

// ---------------------------------------------------------------- reports

static enum log_level report_conflict(const char *name, uint64_t rival,
                                      char text[PORT_TEXT_BYTES]) {
    struct rte_ether_addr address;
    char mac[RTE_ETHER_ADDR_FMT_SIZE];
    memcpy(&address, &rival, NET_MAC_BYTES);
    rte_ether_format_addr(mac, sizeof mac, &address);
    snprintf(text, PORT_TEXT_BYTES,
             "link %s: another machine (%s) has this node's address, and may get its packets. Give "
             "one of the two another address",
             name, mac);
    return LEVEL_ERROR;
}

static enum log_level report(const struct dpdk_common *common, uint32_t link, uint64_t rival,
                             char text[PORT_TEXT_BYTES]) {
    const char *name = common->links[link].name;
    enum port_link_state state = common->links[link].state;
    switch (state) {
    case PORT_LINK_UP:
        snprintf(text, PORT_TEXT_BYTES, "link %s works again", name);
        return LEVEL_INFO;
    case PORT_LINK_DOWN:
        snprintf(text, PORT_TEXT_BYTES, "link %s is down: %s", name,
                 common->cards[link].recovering
                     ? "the card has had an error, and its driver is repairing it"
                     : "it has no carrier. Check the cable, the switch, and that the interface is "
                       "set up");
        return LEVEL_WARNING;
    case PORT_LINK_SILENT:
        snprintf(text, PORT_TEXT_BYTES,
                 "link %s is silent: it has a carrier, but the other nodes answer only on other "
                 "links. Check the switch and its VLANs",
                 name);
        return LEVEL_WARNING;
    case PORT_LINK_CONFLICT:
        return report_conflict(name, rival, text);
    default:
        snprintf(text, PORT_TEXT_BYTES,
                 "link %s has failed: the card %s. Only a restart can set it up again, so the node "
                 "stops as soon as no other link works",
                 name, common->cards[link].failure);
        return LEVEL_ERROR;
    }
}

static enum log_level report_twin(const char *name, char text[PORT_TEXT_BYTES]) {
    snprintf(text, PORT_TEXT_BYTES,
             "device %s has the same interface as another one, so it is no second link. Give its "
             "--vdev another iface=, or remove it from [port] eal and device",
             name);
    return LEVEL_WARNING;
}

static enum port_link_state state_of(const struct dpdk_common *common, uint32_t link,
                                     uint64_t rival) {
    if (common->cards[link].failure != NULL) return PORT_LINK_FAILED;
    if (common->signals[link].down) return PORT_LINK_DOWN;
    if (rival != 0) return PORT_LINK_CONFLICT;
    return common->signals[link].silent ? PORT_LINK_SILENT : PORT_LINK_UP;
}

enum log_level dpdk_watch(struct port *port, uint64_t now_ns, char text[PORT_TEXT_BYTES]) {
    struct port_dpdk *dpdk = (struct port_dpdk *)port;
    struct dpdk_common *common = dpdk->common;
    if (dpdk->group != 0) return LEVEL_NONE;
    if (common->link_count + common->twins_reported < dpdk->device_count)
        return report_twin(common->links[common->link_count + common->twins_reported++].name, text);
    read_cards(dpdk, now_ns);
    for (uint32_t i = 0; i < common->link_count; i++) {
        struct dpdk_card *card = &common->cards[i];
        uint64_t rival = common->signals[i].rival;
        enum port_link_state state = state_of(common, i, rival);
        common->links[i].state = state;
        bool starting =
            state == PORT_LINK_DOWN && !card->had_carrier && common->readings < START_READINGS;
        if (state == card->reported || starting) continue;
        if (card->reported == PORT_LINK_UP && state != PORT_LINK_CONFLICT)
            port_count(port, PORT_COUNT_LINK_LOSSES, 1);
        card->reported = state;
        return report(common, i, rival, text);
    }
    return LEVEL_NONE;
}
