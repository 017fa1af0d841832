// The counters that the consensus stage has only in the Byzantine mode. Operators see them as order.*.
#ifndef CONCLAVE_NODE_ORDER_COUNTERS_H
#define CONCLAVE_NODE_ORDER_COUNTERS_H

#include <stdint.h>

enum order_counter {
    ORDER_COUNT_BUSY,
    ORDER_COUNT_UNSUPPORTED,
    ORDER_COUNT_REPLIES_REPEATED,
    ORDER_COUNT_COPIES_SENT,
    ORDER_COUNT_DROP_COPIES,
    ORDER_COUNT_DROP_REQUESTS,
    ORDER_COUNT_LATE_REQUESTS,
    ORDER_COUNT_CLIENTS_DOUBTED,
    ORDER_COUNT_WITHHELD,
    ORDER_COUNT_SLOW_PRIMARIES,
    ORDER_COUNT_DIVERGED,
    ORDER_COUNT_SOURCES_CHANGED,
    ORDER_COUNT_FALSE_CHECKPOINTS,
    ORDER_COUNT_PROOFS,
    ORDER_COUNTERS
};

static inline const char *order_counter_name(uint32_t counter) {
    static const char *const names[ORDER_COUNTERS] = {
        [ORDER_COUNT_BUSY] = "busy",
        [ORDER_COUNT_UNSUPPORTED] = "unsupported",
        [ORDER_COUNT_REPLIES_REPEATED] = "replies_repeated",
        [ORDER_COUNT_COPIES_SENT] = "copies_sent",
        [ORDER_COUNT_DROP_COPIES] = "drop_copies",
        [ORDER_COUNT_DROP_REQUESTS] = "drop_requests",
        [ORDER_COUNT_LATE_REQUESTS] = "late_requests",
        [ORDER_COUNT_CLIENTS_DOUBTED] = "clients_doubted",
        [ORDER_COUNT_WITHHELD] = "withheld",
        [ORDER_COUNT_SLOW_PRIMARIES] = "slow_primaries",
        [ORDER_COUNT_DIVERGED] = "diverged",
        [ORDER_COUNT_SOURCES_CHANGED] = "sources_changed",
        [ORDER_COUNT_FALSE_CHECKPOINTS] = "false_checkpoints",
        [ORDER_COUNT_PROOFS] = "proofs",
    };
    return names[counter];
}

#endif
