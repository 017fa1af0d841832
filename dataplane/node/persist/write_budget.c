// A token bucket for disk writes. It can infer a disk's IOPS limit from stalls. See write_budget.h.
#include "write_budget.h"

#include <assert.h>

#include "base.h"

#define CHECK_NS      MS_NS
#define LATE_NS       (2 * MS_NS) // a thread that merely sleeps is not that late
#define STALL_MIN_NS  MS_NS
#define PERIOD_MAX_NS (1100 * MS_NS)
// Chance, or the scheduler's tick, can make a few short intervals equal.
#define PATTERN_PERIODS 4u
#define PATTERN_NS      (150 * MS_NS)
#define PERIOD_WRITES   4u // at least. With fewer, the disk is just slow
#define CUTS_MAX        2u
#define REST_PATTERNS   64u

// ---------------------------------------------------------------- the bucket

struct write_budget write_budget_of(uint32_t setting, uint32_t shares, uint32_t least) {
    uint32_t rate = setting > WRITE_BUDGET_OFF ? (uint32_t)max_u64(setting / shares, least) : 0;
    return (struct write_budget){rate, least, .is_fixed = setting != WRITE_BUDGET_AUTO};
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
void write_budget_begin_other(struct write_budget *budget, uint64_t now_ns, uint32_t writes) {
    budget->writes += writes;
    if (budget->rate == 0) return;
    budget->paid_until_ns =
        min_u64(max_u64(budget->paid_until_ns, now_ns) + gaps_ns(budget, writes),
                now_ns + gaps_ns(budget, WRITE_BUDGET_BURST + 2));
}

void write_budget_begin_snapshot(struct write_budget *budget, uint64_t now_ns, uint32_t writes) {
    write_budget_begin_other(budget, now_ns, writes);
    if (budget->rate != 0) budget->snapshot_ns = now_ns + gaps_ns(budget, 2 * writes);
    budget->stalls.has_snapshot = true; // its large writes can delay the log on any disk
}

// ---------------------------------------------------------------- finding the rate

// If the limit falls each time that the budget does, the stalls have another cause, or another
// program takes what this one leaves. A budget then only adds to the delay.
static void find_limit(struct write_budget *budget, uint64_t now_ns) {
    struct write_stalls *stalls = &budget->stalls;
    struct write_limit *limit = &budget->limit;
    uint32_t rate = (uint32_t)(stalls->sum_writes * SECOND_NS / stalls->sum_ns);
    bool falls = budget->rate != 0 && rate < limit->rate - limit->rate / 16;
    *limit = (struct write_limit){.rate = rate,
                                  .cuts = falls ? limit->cuts + 1 : 0,
                                  .second_ns = now_ns,
                                  .writes = budget->writes,
                                  .findings = limit->findings + 1};
    budget->rate = (uint32_t)max_u64(rate - rate / 8, budget->least);
    if (limit->cuts > CUTS_MAX) {
        budget->rate = 0;
        limit->rest_until_ns = now_ns + REST_PATTERNS * stalls->sum_ns;
    }
    stalls->periods = 0;
}

// Short stalls are not worth a budget, and those in which hardly a write would have come may only
// follow the rhythm of a client. But both show that a raised budget has reached the limit.
static bool shows_limit(const struct write_budget *budget) {
    const struct write_stalls *stalls = &budget->stalls;
    bool is_long = stalls->length_ns >= stalls->period_ns / 16 &&
                   stalls->length_ns * stalls->sum_writes >= 3 * stalls->sum_ns;
    return stalls->plain_periods >= PATTERN_PERIODS && stalls->sum_ns >= PATTERN_NS &&
           stalls->sum_writes >= PERIOD_WRITES * stalls->periods && (budget->rate != 0 || is_long);
}

// How much two periods may differ. If a timer ends a cgroup's slice one tick late, a period of
// 104 ms precedes one of 96 ms. Only long stalls get that much slack, because short ones are common
// and would match by chance.
static uint64_t period_slack_ns(const struct write_stalls *stalls) {
    return max_u64(stalls->period_ns / 16, stalls->length_ns / 8);
}

static void note_stall(struct write_budget *budget, uint64_t now_ns, uint64_t length_ns) {
    struct write_stalls *stalls = &budget->stalls;
    uint64_t period_ns = now_ns - stalls->ended_ns, slack_ns = period_slack_ns(stalls);
    bool overdue = period_ns > (stalls->periods > 1 ? stalls->period_ns + slack_ns : PERIOD_MAX_NS);
    if (!overdue && length_ns < stalls->length_ns / 2) return; // noise between two stalls
    if (stalls->periods == 0 || period_ns > min_u64(stalls->period_ns + slack_ns, PERIOD_MAX_NS) ||
        period_ns < stalls->period_ns - slack_ns)
        stalls->sum_ns = stalls->sum_writes = stalls->periods = stalls->plain_periods = 0;
    stalls->periods++;
    stalls->plain_periods += !stalls->has_snapshot;
    stalls->has_snapshot = false;
    stalls->sum_ns += period_ns;
    stalls->sum_writes += budget->writes - stalls->writes;
    stalls->ended_ns = now_ns;
    stalls->length_ns = length_ns;
    stalls->writes = budget->writes;
    stalls->period_ns = period_ns;
    if (now_ns >= budget->limit.rest_until_ns && shows_limit(budget)) find_limit(budget, now_ns);
}

// A budget that the log has used up rises slowly, so that the stalls are short when it meets the
// limit again, after about 8 s. If the writes pass the limit instead, that is gone. Any other
// budget stays as it is, for the next burst of requests.
static void end_second(struct write_budget *budget, uint64_t now_ns) {
    struct write_limit *limit = &budget->limit;
    uint64_t rate = (budget->writes - limit->writes) * SECOND_NS / (now_ns - limit->second_ns);
    limit->second_ns = now_ns;
    limit->writes = budget->writes;
    if (rate > limit->rate + limit->rate / 8 + WRITE_BUDGET_BURST)
        budget->rate = 0;
    else if (limit->is_used_up)
        budget->rate += 1 + (uint32_t)((uint64_t)budget->rate * ++limit->raises / 256);
    limit->is_used_up = false;
}

// ---------------------------------------------------------------- the log's writes

static void begin_wait(struct write_wait *wait, uint64_t now_ns) {
    *wait = (struct write_wait){wait->count, .since_ns = now_ns, .check_ns = now_ns + CHECK_NS};
}

void write_budget_begin_log(struct write_budget *budget, uint64_t now_ns) {
    write_budget_begin_other(budget, now_ns, 1);
    budget->limit.is_used_up |= write_budget_log_ns(budget) > now_ns;
    if (budget->wait.count++ == 0) begin_wait(&budget->wait, now_ns);
}

// Only the longest pause is excused: after the others, the write was seen to be unfinished.
void write_budget_check(struct write_budget *budget, uint64_t now_ns) {
    struct write_wait *wait = &budget->wait;
    if (now_ns < write_budget_check_ns(budget)) return;
    if (now_ns - wait->check_ns > LATE_NS)
        wait->paused_ns = max_u64(wait->paused_ns, now_ns - wait->check_ns + CHECK_NS);
    wait->check_ns = now_ns + CHECK_NS;
}

void write_budget_end_log(struct write_budget *budget, uint64_t now_ns) {
    struct write_wait *wait = &budget->wait;
    assert(wait->count > 0 && "it has begun");
    write_budget_check(budget, now_ns);
    uint64_t waited_ns = now_ns - wait->since_ns - wait->paused_ns;
    wait->count--;
    begin_wait(wait, now_ns);
    if (budget->is_fixed) return;
    if (waited_ns >= STALL_MIN_NS) note_stall(budget, now_ns, waited_ns);
    if (budget->rate != 0 && now_ns - budget->limit.second_ns >= SECOND_NS)
        end_second(budget, now_ns);
}
