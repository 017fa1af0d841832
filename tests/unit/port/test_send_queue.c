// A socket's send queue, on a model of a link. The worst bugs: a slow link passes for dead hosts,
// so that its queue grows, and dead hosts pass for a slow link, so that the living wait.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "send_queue.h"
#include "suite.h"

#define FRAME   2304u // as the kernel counts a full one
#define BURST   (32 * FRAME)
#define STEP_NS (100 * US_NS)

struct outcome {
    uint64_t longest, sent; // in frames: the queue of the link, and all that were sent to clients
};

// For 2 s, clients get all that the queue allows. `dead` bytes never leave, and members keep
// `of_members` frames in the queue.
static struct outcome run(uint64_t frame_ns, uint64_t dead, uint64_t of_members) {
    struct send_queue queue = {0};
    struct outcome outcome = {0};
    for (uint64_t now_ns = STEP_NS, frames = 0; now_ns < 2 * SECOND_NS; now_ns += STEP_NS) {
        frames -= frames > 0 && now_ns % frame_ns == 0;
        if (frames < of_members) frames = of_members + 8;
        if (send_queue_evaluate(&queue, now_ns, dead + frames * FRAME)) continue;
        frames += 32;
        outcome.sent += 32;
        if (now_ns > SECOND_NS / 2 || dead == 0) outcome.longest = max_u64(outcome.longest, frames);
    }
    return outcome;
}

static void a_slow_link_stays_busy_with_a_short_queue(void **state) {
    struct outcome outcome = run(1200 * US_NS, 0, 0); // 10 Mbit/s
    assert_true(outcome.longest * FRAME <= SEND_QUEUE_BYTES + BURST);
    assert_true(outcome.sent >= 1660);
    outcome = run(1200 * US_NS, 1 << 20, 0);
    assert_true(outcome.longest * FRAME <= 2 * SEND_QUEUE_BYTES + BURST);
    assert_true(outcome.sent >= 1400);
}

static void clients_get_a_share_beside_busy_members(void **state) {
    assert_in_range(run(1200 * US_NS, 0, 100).sent, 200, 600);
}

static void two_thousand_dead_hosts_cost_milliseconds(void **state) {
    struct send_queue queue = {0};
    uint64_t now_ns = SECOND_NS;
    for (uint64_t queued = 0; queued < 2000 * FRAME; queued += BURST)
        while (send_queue_evaluate(&queue, now_ns, queued)) now_ns += STEP_NS;
    assert_true(now_ns <= SECOND_NS + 16 * SEND_QUEUE_TIMEOUT_NS);
}

// The kernel discards their datagrams every 3 s.
static void heartbeats_for_dead_members_cause_one_wait(void **state) {
    struct send_queue queue = {0};
    uint32_t steps = 0;
    for (uint64_t ms = 20; ms < 60000; ms += 20)
        for (uint64_t ns = ms * MS_NS; send_queue_evaluate(&queue, ns, ms % 3000 * 42);
             ns += STEP_NS)
            steps++;
    assert_int_equal(steps * STEP_NS, SEND_QUEUE_TIMEOUT_NS);
}

SUITE(send_queue) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_link_stays_busy_with_a_short_queue),
        cmocka_unit_test(clients_get_a_share_beside_busy_members),
        cmocka_unit_test(heartbeats_for_dead_members_cause_one_wait),
        cmocka_unit_test(two_thousand_dead_hosts_cost_milliseconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
