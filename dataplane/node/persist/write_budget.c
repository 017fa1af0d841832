// A token bucket for disk writes. See write_budget.h.
#include "write_budget.h"

#include "base.h"

struct write_budget write_budget_of(uint32_t setting, uint32_t shares, uint32_t least) {
    if (setting == WRITE_BUDGET_OFF) return (struct write_budget){};
    return (struct write_budget){.rate = max_u32(setting / shares, least)};
}

static uint64_t gaps_ns(const struct write_budget *budget, uint32_t count) {
    return count * SECOND_NS / budget->rate;
}

uint64_t write_budget_log_ns(const struct write_budget *budget) {
    if (budget->rate == 0) return 0;
    return budget->paid_until_ns -
           min_u64(budget->paid_until_ns, gaps_ns(budget, WRITE_BUDGET_BURST - 1));
}

uint64_t write_budget_snapshot_ns(const struct write_budget *budget) {
    return min_u64(budget->snapshot_ns, write_budget_spare_ns(budget));
}

// The debt is limited, so that the log never waits for more than three gaps after another write.
void write_budget_pay(struct write_budget *budget, uint64_t now_ns, uint32_t writes) {
    if (budget->rate == 0) return;
    budget->paid_until_ns =
        min_u64(max_u64(budget->paid_until_ns, now_ns) + gaps_ns(budget, writes),
                now_ns + gaps_ns(budget, WRITE_BUDGET_BURST + 2));
}

void write_budget_pay_snapshot(struct write_budget *budget, uint64_t now_ns, uint32_t writes) {
    write_budget_pay(budget, now_ns, writes);
    if (budget->rate != 0) budget->snapshot_ns = now_ns + gaps_ns(budget, 2 * writes);
}
