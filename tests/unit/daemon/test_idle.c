// Tests the idle policies beside other threads. Above all: a thread that spins must let the
// kernel's workers run, and no thread may keep yielding to a busy neighbour.
//
// The scheduler of a test machine cannot be relied on, so this program has its own calls to it.
#undef _FORTIFY_SOURCE // it would define ppoll()
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "topology.h"
#include "yielding.h"

static _Atomic uint64_t yields;
static _Atomic bool neighbour_is_busy;
static _Atomic int policy = SCHED_OTHER;

int sched_yield(void) {
    yields++;
    if (neighbour_is_busy) usleep(2 * YIELDING_LONG_NS / US_NS);
    return 0;
}

static _Atomic uint64_t short_naps;

int ppoll(struct pollfd *fds, nfds_t count, const struct timespec *wait, const sigset_t *mask) {
    if (wait->tv_nsec < (long)TOPOLOGY_SLEEP_MIN_NS) short_naps++;
    return nanosleep(wait, NULL);
}

// What _FORTIFY_SOURCE makes of a call of ppoll().
int __ppoll_chk(struct pollfd *fds, nfds_t count, const struct timespec *wait, const sigset_t *mask,
                size_t bytes);
int __ppoll_chk(struct pollfd *fds, nfds_t count, const struct timespec *wait, const sigset_t *mask,
                size_t bytes) {
    return ppoll(fds, count, wait, mask);
}

int sched_getscheduler(pid_t thread) {
    return policy;
}

// ---------------------------------------------------------------- the decision

static uint64_t pause_after_long_yield(struct yielding *yielding, uint64_t *now_ns) {
    assert_int_equal(yielding_note(yielding, *now_ns, *now_ns + 4 * MS_NS), YIELDING_LONG);
    uint64_t pause_ns = yielding->paused_until_ns - (*now_ns + 4 * MS_NS);
    *now_ns = yielding->paused_until_ns;
    return pause_ns;
}

static void yield_shortly(struct yielding *yielding, uint64_t *now_ns, uint32_t count) {
    for (uint32_t i = 0; i < count; i++, *now_ns += YIELDING_LONG_NS)
        assert_int_equal(yielding_note(yielding, *now_ns, *now_ns + YIELDING_LONG_NS - 1),
                         YIELDING_SHORT);
}

static void single_long_yields_cause_no_pause(void **state) {
    struct yielding yielding = {0};
    uint64_t now_ns = SECOND_NS;
    for (uint32_t i = 0; i < 10; i++) {
        assert_int_equal(pause_after_long_yield(&yielding, &now_ns), 0);
        yield_shortly(&yielding, &now_ns, YIELDING_SHORT_IN_A_ROW);
    }
}

static void pauses_grow_while_the_neighbour_stays(void **state) {
    static const uint64_t pauses_ms[] = {0, 16, 32, 64, 128, 256, 512, 1000, 1000};
    struct yielding yielding = {0};
    uint64_t now_ns = SECOND_NS;
    for (size_t i = 0; i < sizeof pauses_ms / sizeof *pauses_ms; i++) {
        assert_int_equal(pause_after_long_yield(&yielding, &now_ns), pauses_ms[i] * MS_NS);
        yield_shortly(&yielding, &now_ns, YIELDING_SHORT_IN_A_ROW - 1);
        now_ns += 60 * SECOND_NS; // an unused node does not yield, and so learns nothing
    }
    yield_shortly(&yielding, &now_ns, 1);
    assert_int_equal(pause_after_long_yield(&yielding, &now_ns), 0);
}

static void only_large_batches_excuse_long_yields(void **state) {
    struct yielding yielding = {0};
    for (uint32_t i = 0; i < 1000; i++) yielding_note_work(&yielding, YIELDING_BATCH_NS - 1);
    assert_int_equal(yielding_note(&yielding, 0, YIELDING_LONG_NS), YIELDING_LONG);
    yielding_note_work(&yielding, MS_NS / 2);
    assert_int_equal(yielding_note(&yielding, 0, 4 * MS_NS), YIELDING_SHORT);
    assert_int_equal(yielding_note(&yielding, 0, 4 * MS_NS), YIELDING_LONG);
    yielding_note_work(&yielding, SECOND_NS); // a long burst does not excuse all that follows
    assert_int_equal(yielding_note(&yielding, 0, 2 * YIELDING_CREDIT_MAX_NS), YIELDING_LONG);
}

// ---------------------------------------------------------------- threads

static _Atomic bool disk_is_busy;
static _Atomic uint64_t polls;

static uint32_t poll_sometimes_busy(void *context, uint64_t now_ns) {
    return ++polls % 3 == 0; // so that `sleep` keeps yielding too
}
static uint32_t poll_nothing(void *context, uint64_t now_ns) {
    return 0;
}
static const char *no_failure(void *context) {
    return NULL;
}
static bool waits_for_disk(void *context) {
    return disk_is_busy;
}

// Lcore 0 is tested. Lcore 1 sleeps, and has the stage that uses the disk.
static struct topology *start(enum topology_idle idle,
                              uint32_t (*poll)(void *context, uint64_t now_ns)) {
    const struct topology_stage tested = {.owner = 1, .poll = poll, .failure = no_failure};
    const struct topology_stage wal = {
        .owner = 2, .poll = poll_nothing, .failure = no_failure, .waits_for_disk = waits_for_disk};
    char error[256];
    struct topology *topology = topology_create();
    assert_true(topology_bind(topology, topology_lcore(topology, -1, idle), &tested));
    assert_true(topology_bind(topology, topology_lcore(topology, -1, TOPOLOGY_SLEEP), &wal));
    assert_true(topology_start(topology, error));
    return topology;
}

static void stop(struct topology *topology) {
    topology_stop(topology);
    topology_destroy(topology);
    disk_is_busy = neighbour_is_busy = false;
    policy = SCHED_OTHER;
}

static void await_more(const struct topology *topology, uint32_t lcore,
                       enum topology_counter counter, uint64_t more) {
    uint64_t wanted = topology_counter(topology, lcore, counter) + more;
    for (uint32_t i = 0; i < 60000 && topology_counter(topology, lcore, counter) < wanted; i++)
        usleep(1000);
    assert_true(topology_counter(topology, lcore, counter) >= wanted);
}

static void set_disk(const struct topology *topology, bool busy) {
    disk_is_busy = busy;
    await_more(topology, 1, TOPOLOGY_COUNT_ROUNDS, TOPOLOGY_YIELDS_FIRST + 2);
    await_more(topology, 0, TOPOLOGY_COUNT_ROUNDS, 2);
}

// In how many percent of its rounds lcore 0 yields, or sleeps instead.
static uint64_t percent_giving_way(const struct topology *topology) {
    uint64_t rounds = topology_counter(topology, 0, TOPOLOGY_COUNT_ROUNDS);
    uint64_t before = yields + topology_counter(topology, 0, TOPOLOGY_COUNT_AVOIDED_YIELDS);
    await_more(topology, 0, TOPOLOGY_COUNT_ROUNDS, 5000);
    uint64_t after = yields + topology_counter(topology, 0, TOPOLOGY_COUNT_AVOIDED_YIELDS);
    return 100 * (after - before) / (topology_counter(topology, 0, TOPOLOGY_COUNT_ROUNDS) - rounds);
}

static void spinning_gives_way_while_another_thread_waits_for_the_disk(void **state) {
    struct topology *topology = start(TOPOLOGY_SPIN, poll_nothing);
    for (uint32_t i = 0; i < 2; i++) {
        set_disk(topology, true);
        assert_true(percent_giving_way(topology) > 50);
        set_disk(topology, false);
        assert_true(percent_giving_way(topology) < 50);
    }
    stop(topology);
}

static void spinning_gives_way_now_and_then_without_the_disk(void **state) {
    struct topology *topology = start(TOPOLOGY_SPIN, poll_nothing);
    uint64_t wanted = yields + 100;
    for (uint32_t i = 0; i < 60000 && yields < wanted; i++) usleep(1000);
    assert_true(yields >= wanted);
    assert_int_equal(topology_counter(topology, 0, TOPOLOGY_COUNT_SLEEPS), 0);
    stop(topology);
}

static void a_real_time_thread_sleeps_for_the_disk(void **state) {
    policy = SCHED_FIFO;
    short_naps = 0;
    struct topology *topology = start(TOPOLOGY_SPIN, poll_nothing);
    set_disk(topology, true);
    uint64_t before = yields;
    await_more(topology, 0, TOPOLOGY_COUNT_AVOIDED_YIELDS, 20);
    assert_int_equal(yields, before);
    assert_int_equal(short_naps, 0);
    stop(topology);
}

// One begins each of the seven pauses that are shorter than a second, and each later one.
static uint64_t most_long_yields(uint64_t since_ns) {
    return 8 + (node_clock_ns() - since_ns) / SECOND_NS;
}

static void no_policy_keeps_yielding_to_a_busy_neighbour(void **state) {
    for (uint32_t i = 0; i < 6; i++) {
        enum topology_idle idle = i % 3;
        disk_is_busy = i < 3;
        short_naps = 0;
        neighbour_is_busy = true;
        uint64_t began_ns = node_clock_ns();
        struct topology *topology = start(idle, poll_sometimes_busy);
        await_more(topology, 0, TOPOLOGY_COUNT_AVOIDED_YIELDS, 100);
        uint64_t long_yields = topology_counter(topology, 0, TOPOLOGY_COUNT_LONG_YIELDS);
        assert_in_range(long_yields, 2, most_long_yields(began_ns));
        if (disk_is_busy) assert_true(short_naps > 0);
        neighbour_is_busy = false;
        uint64_t wanted = yields + YIELDING_SHORT_IN_A_ROW;
        for (uint32_t k = 0; k < 60000 && yields < wanted; k++) usleep(1000);
        assert_true(yields >= wanted);
        stop(topology);
    }
}

static void a_client_naps_beside_a_busy_neighbour(void **state) {
    struct yielding yielding = {0};
    neighbour_is_busy = true;
    yields = 0;
    uint64_t began_ns = node_clock_ns();
    for (uint32_t i = 0; i < 100; i++) yielding_try_or_nap(&yielding);
    neighbour_is_busy = false;
    assert_in_range(yields, 2, most_long_yields(began_ns));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(single_long_yields_cause_no_pause),
        cmocka_unit_test(pauses_grow_while_the_neighbour_stays),
        cmocka_unit_test(only_large_batches_excuse_long_yields),
        cmocka_unit_test(spinning_gives_way_while_another_thread_waits_for_the_disk),
        cmocka_unit_test(spinning_gives_way_now_and_then_without_the_disk),
        cmocka_unit_test(a_real_time_thread_sleeps_for_the_disk),
        cmocka_unit_test(no_policy_keeps_yielding_to_a_busy_neighbour),
        cmocka_unit_test(a_client_naps_beside_a_busy_neighbour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
