// Infers a disk's IOPS limit from its stalls. See iops_limit.h.
#include "iops_limit.h"

#include "base.h"

#define PAUSE_MIN_NS  (3 * MS_NS) // a thread that merely sleeps polls again before that
#define STALL_MIN_NS  MS_NS
#define PERIOD_MAX_NS (1100 * MS_NS)
// Chance, or the scheduler's tick, can make a few short intervals equal.
#define PATTERN_PERIODS 4u
#define PATTERN_NS      (150 * MS_NS)
#define PERIOD_WRITES   4u // at least. With fewer, the disk is just slow

// Short stalls are not worth a budget.
static bool shows_limit(const struct iops_stalls *stalls) {
    return stalls->periods >= PATTERN_PERIODS && stalls->sum_ns >= PATTERN_NS &&
           stalls->sum_writes >= PERIOD_WRITES * stalls->periods &&
           stalls->length_ns >= stalls->period_ns / 16 &&
           stalls->length_ns * stalls->sum_writes >= 3 * stalls->sum_ns;
}

// How much two periods may differ. If a timer ends a cgroup's slice one tick late, a period of
// 104 ms precedes one of 96 ms. Only long stalls get that much slack, because short ones are common
// and would match by chance.
static uint64_t period_slack_ns(const struct iops_stalls *stalls) {
    return max_u64(stalls->period_ns / 16, stalls->length_ns / 8);
}

static void note_stall(struct iops_limit *limit, uint64_t now_ns, uint64_t length_ns) {
    struct iops_stalls *stalls = &limit->stalls;
    uint64_t period_ns = now_ns - stalls->ended_ns, slack_ns = period_slack_ns(stalls);
    bool overdue = period_ns > (stalls->periods > 1 ? stalls->period_ns + slack_ns : PERIOD_MAX_NS);
    if (!overdue && length_ns < stalls->length_ns / 2) return; // noise between two stalls
    if (period_ns > min_u64(stalls->period_ns + slack_ns, PERIOD_MAX_NS) ||
        period_ns < stalls->period_ns - slack_ns)
        stalls->sum_ns = stalls->sum_writes = stalls->periods = 0;
    stalls->periods++;
    stalls->sum_ns += period_ns;
    stalls->sum_writes += limit->writes - stalls->writes;
    stalls->ended_ns = now_ns;
    stalls->length_ns = length_ns;
    stalls->writes = limit->writes;
    stalls->period_ns = period_ns;
    if (!shows_limit(stalls)) return;
    limit->found = (struct iops_finding){stalls->sum_writes * SECOND_NS / stalls->sum_ns, now_ns,
                                         limit->writes, period_ns};
    stalls->sum_ns = stalls->sum_writes = stalls->periods = 0; // the limit may change
}

// A slice's share may all come at its start, so the present slice counts as a whole.
static bool has_passed_limit(const struct iops_limit *limit, uint64_t now_ns) {
    const struct iops_finding *found = &limit->found;
    uint64_t allowed = found->rate * (now_ns - found->at_ns + found->period_ns) / SECOND_NS;
    return limit->writes - found->writes > allowed + allowed / 8 + PERIOD_WRITES;
}

void iops_limit_begin(struct iops_limit *limit, uint64_t now_ns) {
    limit->writes++;
    limit->write = (struct iops_write){now_ns, now_ns};
}

// Only the longest pause is excused: after the others, the write was seen to be unfinished.
void iops_limit_poll(struct iops_limit *limit, uint64_t now_ns) {
    struct iops_write *write = &limit->write;
    if (now_ns - write->polled_ns > PAUSE_MIN_NS)
        write->paused_ns = max_u64(write->paused_ns, now_ns - write->polled_ns);
    write->polled_ns = now_ns;
}

void iops_limit_end(struct iops_limit *limit, uint64_t now_ns) {
    iops_limit_poll(limit, now_ns);
    uint64_t waited_ns = now_ns - limit->write.began_ns - limit->write.paused_ns;
    if (waited_ns >= STALL_MIN_NS) note_stall(limit, now_ns, waited_ns);
    if (has_passed_limit(limit, now_ns)) limit->found.rate = 0;
}

uint64_t iops_limit_budget(const struct iops_limit *limit) {
    return limit->found.rate - limit->found.rate / 8;
}
