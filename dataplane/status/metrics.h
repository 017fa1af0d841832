// /metrics, in the text format of Prometheus. docs/reference/metrics.md lists the metrics.
#ifndef CONCLAVE_STATUS_METRICS_H
#define CONCLAVE_STATUS_METRICS_H

#include "picture.h"
#include "prometheus.h"
#include "status_port.h"

#define METRICS_NAME_BYTES 128u // with the prefix

// Begins a metric. Its name gets the prefix "conclave_".
void metrics_begin(FILE *out, const char *name, const char *type, const char *help);
void metrics_write_state(FILE *out, const struct picture *picture);           // metrics_state.c
void metrics_write_counters(FILE *out, const struct status_options *options); // metrics_counters.c
void metrics_write_times(FILE *out, const struct status_options *options);    // metrics_times.c
void metrics_write_cards(FILE *out, const struct port *port);                 // metrics_cards.c

#endif
