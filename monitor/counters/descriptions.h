// The descriptions of all counters, for `conclave counters --explain` and for metrics.
#ifndef CONCLAVE_COUNTER_DESCRIPTIONS_H
#define CONCLAVE_COUNTER_DESCRIPTIONS_H

#include <stdint.h>

struct counter_description {
    const char *name; // "port.rx_packets"
    const char *text; // without a full stop
    bool is_gauge;    // the counter is no sum, and can fall
    // Only for a duration: the metric's name without prefix and suffix, and the units per second.
    const char *metric;
    uint32_t per_second;
};

extern const struct counter_description counter_descriptions[];       // the last has no name
const struct counter_description *counter_describe(const char *name); // NULL: unknown name

#define COUNTER_METRIC_BYTES 80u
// The counter's name for Prometheus: "conclave_port_rx_packets_total".
const char *counter_metric_name(const struct counter_description *counter,
                                char name[COUNTER_METRIC_BYTES]);

#endif
