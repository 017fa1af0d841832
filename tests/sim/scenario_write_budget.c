// Scenarios of disks that limit their writes per second.
#include "scenarios.h"

#define SLICE_NS (20 * SIM_MS)
#define SLOW_NS  (5 * SIM_MS)

// Sends 2,000 writes a second to node 1, at random times. Returns how many of a thousand were slow.
static uint64_t slow_permille(struct scenario *s, struct caller *c, uint32_t ms) {
    uint64_t sent_ns[CALLER_ANSWERS], first = c->sequence + 1, next = first, slow = 0;
    uint64_t end_ns = s->sim->now_ns + ms * SIM_MS;
    while (s->sim->now_ns < end_ns || next <= c->sequence) {
        GIVEN(s, c->sequence + 1 - next < CALLER_ANSWERS && s->sim->now_ns < end_ns + 100 * SIM_MS);
        if (s->sim->now_ns < end_ns && sim_draw(s->sim, 10) == 0) {
            const struct ask ask = {.op = WIRE_OP_LOCK_ACQUIRE, .name = "a"};
            sent_ns[caller_send(c, 1, &ask) % CALLER_ANSWERS] = s->sim->now_ns;
        }
        scenario_step(s);
        for (; caller_answer(c, next) != NULL; next++) {
            GIVEN(s, caller_answer(c, next)->index != 0); // it has been in the log
            slow += s->sim->now_ns - sent_ns[next % CALLER_ANSWERS] > SLOW_NS;
        }
    }
    return 1000 * slow / (next - first);
}

static struct caller *limited_cluster(struct scenario *s, uint32_t setting) {
    s->sim->options.write_budget = setting;
    s->sim->busy = true;
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    for (uint16_t id = 1; id <= 3; id++)
        sim_disk_limit(scenario_machine(s, id)->disk, 20, SLICE_NS);
    return c;
}

// The other scenarios would prove nothing without this one.
void play_limited_disk_stalls(struct scenario *s) {
    struct caller *c = limited_cluster(s, WRITE_BUDGET_OFF);
    (void)slow_permille(s, c, 600);
    uint64_t slow = slow_permille(s, c, 500);
    MUST(s, slow > 200, "only %lu of 1,000 requests are slow", (unsigned long)slow);
}

void play_write_budget_given(struct scenario *s) {
    uint64_t slow = slow_permille(s, limited_cluster(s, 800), 1000);
    MUST(s, slow < 10, "%lu of 1,000 requests are slow", (unsigned long)slow);
}

// Stalls at even intervals may come from a periodic job, so they must leave nothing behind.
void play_stalls_leave_no_budget(struct scenario *s) {
    struct caller *c = limited_cluster(s, WRITE_BUDGET_OFF);
    (void)slow_permille(s, c, 600);
    for (uint16_t id = 1; id <= 3; id++) sim_disk_limit(scenario_machine(s, id)->disk, 0, SLICE_NS);
    (void)slow_permille(s, c, 500);
    for (uint16_t id = 1; id <= 3; id++)
        MUST(s, scenario_counter(s, id, "wal.budget_used_up") == 0, "node %u has held writes back",
             id);
}
