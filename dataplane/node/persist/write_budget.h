// A budget of writes per second, for disks that limit their operations.
//
// Cloud disks and cgroups often count in slices of time. They let writes pass until the slice's
// share is used up, and hold the next one until the slice ends. A log that writes as often as it
// can thus stalls once in each slice. One that stays below the limit writes larger batches instead.
//
// The budget is a token bucket with a configured rate. A node never guesses that rate, because it
// cannot tell a limit from other stalls: `conclave qualify` does. This module reads no clock.
#ifndef CONCLAVE_WRITE_BUDGET_H
#define CONCLAVE_WRITE_BUDGET_H

#include <stdint.h>

#define WRITE_BUDGET_OFF   0u  // any other setting is writes per second
#define WRITE_BUDGET_MIN   10u // the lowest rate that can be set
#define WRITE_BUDGET_BURST 4u  // writes that need not wait after a pause

struct write_budget {       // all zeros: there is no budget
    uint32_t rate;          // writes per second
    uint64_t paid_until_ns; // from then on, the bucket is full
    uint64_t snapshot_ns;   // from then on, snapshots are below their half of the rate
};

// `shares` logs divide a configured rate among them. No rate is lower than `least`.
struct write_budget write_budget_of(uint32_t setting, uint32_t shares, uint32_t least);

// From when on the next write of each kind may begin. 0: there is no budget. A snapshot gets half
// of the rate if it needs it. Spare writes are those that nothing waits for.
uint64_t write_budget_log_ns(const struct write_budget *budget);
uint64_t write_budget_snapshot_ns(const struct write_budget *budget);
static inline uint64_t write_budget_spare_ns(const struct write_budget *budget) {
    return budget->paid_until_ns;
}

// Call one of these when a write begins, whether or not it has waited.
void write_budget_pay(struct write_budget *budget, uint64_t now_ns, uint32_t writes);
void write_budget_pay_snapshot(struct write_budget *budget, uint64_t now_ns, uint32_t writes);

#endif
