// A budget of writes per second, for disks that limit their operations.
//
// Cloud disks and cgroups often count in slices of time. They let writes pass until the slice's
// share is used up, and hold the next one until the slice ends. A log that writes as often as it
// can thus stalls once in each slice. One that stays below the limit writes larger batches instead.
//
// The budget is a token bucket. Its rate is configured, or found: stalls that end at even intervals
// show a limit, and the writes between them are its size. This module reads no clock.
#ifndef CONCLAVE_WRITE_BUDGET_H
#define CONCLAVE_WRITE_BUDGET_H

#include <stdint.h>

enum { WRITE_BUDGET_AUTO, WRITE_BUDGET_OFF }; // any other setting is writes per second
#define WRITE_BUDGET_MIN   10u                // the lowest rate that can be set
#define WRITE_BUDGET_BURST 4u                 // writes that need not wait after a pause

struct write_budget {       // all zeros: WRITE_BUDGET_AUTO
    uint32_t rate;          // writes per second. 0: there is no budget
    uint32_t least;         // the lowest rate
    bool is_fixed;          // the rate is configured, not found
    uint64_t writes;        // all that were paid for
    uint64_t paid_until_ns; // from then on, the bucket is full
    uint64_t snapshot_ns;   // from then on, snapshots are below their half of the rate

    struct write_wait {     // for the log's writes in flight
        uint32_t count;     // of those
        uint64_t since_ns;  // the disk has finished none since then
        uint64_t paused_ns; // the longest pause of this thread in that time
        uint64_t check_ns;  // when write_budget_check() is due
    } wait;
    struct write_stalls {
        uint64_t ended_ns, length_ns, writes; // the last stall, and `writes` at its end
        uint64_t period_ns;                   // between the ends of the last two stalls
        uint32_t periods;                     // of about that length, in a row
        uint32_t plain_periods;               // of those: without a write of a snapshot
        bool has_snapshot;                    // the current period has such a write
        uint64_t sum_ns, sum_writes;          // in all these periods
    } stalls;
    struct write_limit {
        uint32_t rate;              // that the disk has allowed
        uint32_t cuts;              // findings in a row that have lowered `rate`
        uint32_t raises;            // of the budget, since the last finding
        uint64_t second_ns, writes; // the start of the current second, and `writes` then
        bool is_used_up;            // at some moment of that second
        uint64_t rest_until_ns;     // no limit is found before that
        uint64_t findings;          // how often a limit was found
    } limit;
};

// `shares` logs divide a configured rate among them. No rate is lower than `least`.
struct write_budget write_budget_of(uint32_t setting, uint32_t shares, uint32_t least);

// From when on the next write of each kind may begin. 0: there is no budget. A snapshot gets half
// of the rate if it needs it. Spare writes are those that nothing waits for.
uint64_t write_budget_log_ns(const struct write_budget *budget);
uint64_t write_budget_snapshot_ns(const struct write_budget *budget);
static inline uint64_t write_budget_spare_ns(const struct write_budget *budget) {
    return budget->rate != 0 ? budget->paid_until_ns : 0;
}

// Call one of these when a write begins, whether or not it has waited. The call pays for the write.
void write_budget_begin_log(struct write_budget *budget, uint64_t now_ns);
void write_budget_begin_snapshot(struct write_budget *budget, uint64_t now_ns, uint32_t writes);
void write_budget_begin_other(struct write_budget *budget, uint64_t now_ns, uint32_t writes);
void write_budget_end_log(struct write_budget *budget, uint64_t now_ns);

// Call write_budget_check() from this time on; UINT64_MAX: never. A late call shows that the thread
// did not run, which is not the disk's fault. An early call does nothing.
static inline uint64_t write_budget_check_ns(const struct write_budget *budget) {
    return budget->wait.count > 0 && !budget->is_fixed ? budget->wait.check_ns : UINT64_MAX;
}
void write_budget_check(struct write_budget *budget, uint64_t now_ns);

#endif
