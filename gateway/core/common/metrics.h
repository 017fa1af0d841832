// The numbers that /metrics shows. Only the thread of the event loop uses them.
#ifndef CONCLAVE_GATEWAY_METRICS_H
#define CONCLAVE_GATEWAY_METRICS_H

#include <stdint.h>

#include "../../protocol/registry/registry_warnings.h"

enum metric {
#define COUNTER(symbol, name, description) COUNT_##symbol,
#define GAUGE(symbol, name, description)   GAUGE_##symbol,
#include "metrics.def"
#undef COUNTER
#undef GAUGE
    METRICS
};

extern uint64_t metrics[METRICS];

// ---------------------------------------------------------------- the gateway's warnings
// The warnings in this gateway's log that still apply. Its entry in the registry carries them to
// `conclave status --check` and the alerts. protocol/registry/registry_warnings.def has the list.

// Returns `applies`.
static inline bool own_warning_set(enum registry_warning warning, bool applies) {
    metrics[GAUGE_WARNINGS] &= ~((uint64_t)1 << warning);
    metrics[GAUGE_WARNINGS] |= (uint64_t)applies << warning;
    return applies;
}

#endif
