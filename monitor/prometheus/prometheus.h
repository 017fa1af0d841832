// Writes the text format of Prometheus, for /metrics of nodes and gateways. The caller checks the
// stream for errors when the page is complete.
#ifndef CONCLAVE_PROMETHEUS_H
#define CONCLAVE_PROMETHEUS_H

#include <stdio.h>

#include "histogram.h"

#define PROMETHEUS_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"

// Writes the lines before the samples of a metric. `help` gets a full stop if it has none.
void prometheus_begin(FILE *out, const char *name, const char *type, const char *help);
// Writes `before`, which is '{' or ',', and a label. The value must be UTF-8; NULL is empty.
void prometheus_label(FILE *out, char before, const char *name, const char *value);
// Writes all samples of a histogram, in seconds. `labels` has at least one, such as group="0".
void prometheus_histogram(FILE *out, const char *name, const char *labels,
                          const struct histogram_copy *copy);
// Writes the CPU time and the memory of this process, named as by the libraries of Prometheus.
void prometheus_process(FILE *out);

#endif
