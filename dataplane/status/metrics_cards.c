// What the cards of a DPDK port tell about themselves. See metrics.h.
#include <inttypes.h>

#include "metrics.h"

static void begin_sample(FILE *out, const char *metric, const struct wire_card *card) {
    (void)fprintf(out, "conclave_%s", metric);
    prometheus_label(out, '{', "link", card->link);
}

static void write_info(FILE *out, const struct wire_card *card) {
    begin_sample(out, "card_info", card);
    prometheus_label(out, ',', "driver", card->driver);
    prometheus_label(out, ',', "firmware", card->firmware);
    prometheus_label(out, ',', "fec", wire_fec_name(card->fec));
    prometheus_label(out, ',', "pause", wire_pause_name(card->pause));
    (void)fputs("} 1\n", out);
}

static void write_speed(FILE *out, const struct wire_card *card) {
    if (card->speed_mbps == 0) return;
    begin_sample(out, "card_speed_bytes", card);
    (void)fprintf(out, "} %" PRIu64 "\n", (uint64_t)card->speed_mbps * (1000 * 1000 / 8));
}

static void write_driver_counters(FILE *out, const struct port *port, uint32_t link) {
    struct wire_card_page page;
    port_card_page(port, wire_card_place(link, 0), &page);
    for (uint32_t i = 0; i < page.card.counters; i++) {
        const struct wire_card_counter *counter = &page.counters[i % WIRE_CARD_PAGE];
        if (counter == page.counters) port_card_page(port, wire_card_place(link, i), &page);
        begin_sample(out, "card_statistic", &page.card);
        prometheus_label(out, ',', "name", counter->name);
        (void)fprintf(out, "} %" PRIu64 "\n", counter->value);
    }
}

void metrics_write_cards(FILE *out, const struct port *port) {
    struct wire_card_page page;
    if (port == NULL || port->link_count == 0) return;
    metrics_begin(out, "card_info", "gauge",
                  "Driver, firmware, FEC and pause frames of a link. Empty: not known");
    for (uint32_t i = 0; port_card_page(port, wire_card_place(i, 0), &page) != 0; i++)
        write_info(out, &page.card);
    metrics_begin(out, "card_speed_bytes", "gauge",
                  "Speed of a link that is up, in bytes per second");
    for (uint32_t i = 0; port_card_page(port, wire_card_place(i, 0), &page) != 0; i++)
        write_speed(out, &page.card);
    // Drivers don't say which of their numbers only rise.
    metrics_begin(out, "card_statistic", "untyped", "One of the driver's own counters");
    for (uint32_t i = 0; i < port->link_count; i++) write_driver_counters(out, port, i);
}
