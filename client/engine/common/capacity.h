// What an engine needs for a limit of so many operations.
#ifndef CONCLAVE_CLIENT_COMMON_CAPACITY_H
#define CONCLAVE_CLIENT_COMMON_CAPACITY_H

#include "conclave_ops.h"

#define TRANSFER_SLOTS_MAX 512u

// The parts of large values that may be on their way. Handles for few operations stay small.
static inline uint32_t capacity_transfer_slots(uint32_t operations) {
    return min_u32(16 * operations, TRANSFER_SLOTS_MAX);
}

// For engine_options.more_sessions. The engine opens them only while all others are full. The
// operations get twice as many as they fill, because one late reply keeps its whole window closed.
static inline uint32_t capacity_more_sessions(uint32_t operations) {
    return 2 * (operations / WIRE_SESSION_WINDOW) +
           capacity_transfer_slots(operations) / WIRE_SESSION_WINDOW;
}

#endif
