// Which refusals a beacon probe believes. This program has a send() and a recv() of its own, so no
// datagram leaves it.
#undef _FORTIFY_SOURCE
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "base.h"
#include "beacon_probe.h"

#define BEACON   (0x7f000001ull << 16 | 7101)
#define LEADER   3u
#define VALID_MS 150u

static struct beacon_probe_refusals refusals;
static struct beacon_probe one, other; // of two groups
static int refused_fd;                 // the socket at which a refusal waits

ssize_t send(int fd, const void *data, size_t bytes, int flags) {
    return 0;
}

ssize_t recv(int fd, void *data, size_t bytes, int flags) {
    errno = fd == refused_fd ? ECONNREFUSED : EAGAIN;
    if (fd == refused_fd) refused_fd = -1;
    return -1;
}

static int aim_both(void **state) {
    refusals = (struct beacon_probe_refusals){0};
    refused_fd = -1;
    beacon_probe_init(&one, &refusals, VALID_MS * MS_NS);
    beacon_probe_init(&other, &refusals, VALID_MS * MS_NS);
    return !beacon_probe_aim(&one, MS_NS, LEADER, BEACON) ||
           !beacon_probe_aim(&other, MS_NS, LEADER, BEACON);
}

static bool is_gone_when_missed(struct beacon_probe *probe, uint64_t now_ms) {
    return beacon_probe_step(probe, now_ms * MS_NS, now_ms * MS_NS);
}

static void refuse_one_at_11_ms(void) {
    assert_false(is_gone_when_missed(&one, 10));
    refused_fd = one.fd;
    assert_true(beacon_probe_step(&one, 11 * MS_NS, 10 * MS_NS));
}

static void one_refusal_counts_for_all_groups_for_a_while(void **state) {
    refuse_one_at_11_ms();
    assert_true(is_gone_when_missed(&other, 20));
    assert_false(is_gone_when_missed(&other, 12 + VALID_MS));
}

static void it_does_not_count_for_another_node_or_a_later_term(void **state) {
    assert_true(beacon_probe_aim(&other, MS_NS, LEADER + BEACON_PROBE_SLOTS, BEACON));
    refuse_one_at_11_ms();
    assert_false(is_gone_when_missed(&other, 20));
    assert_true(beacon_probe_aim(&other, 30 * MS_NS, LEADER, BEACON));
    assert_false(is_gone_when_missed(&other, 40));
}

static void a_late_message_does_not_make_a_refusal_false(void **state) {
    assert_false(is_gone_when_missed(&one, 10));
    refused_fd = one.fd;
    assert_true(is_gone_when_missed(&one, 16));
    assert_int_equal(one.distrusted, 0);
}

static void a_leader_that_outlives_a_refusal_makes_it_false(void **state) {
    assert_false(is_gone_when_missed(&one, 10));
    refused_fd = one.fd;
    assert_false(is_gone_when_missed(&one, 12 + VALID_MS));
    assert_int_equal(one.distrusted, BEACON);
}

static void a_refused_test_counts_for_no_group(void **state) {
    refused_fd = one.fd;
    assert_false(is_gone_when_missed(&one, 10));
    assert_int_equal(beacon_probe_due_ns(&one, 0), UINT64_MAX);
    assert_false(is_gone_when_missed(&other, 11));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(one_refusal_counts_for_all_groups_for_a_while, aim_both),
        cmocka_unit_test_setup(it_does_not_count_for_another_node_or_a_later_term, aim_both),
        cmocka_unit_test_setup(a_late_message_does_not_make_a_refusal_false, aim_both),
        cmocka_unit_test_setup(a_leader_that_outlives_a_refusal_makes_it_false, aim_both),
        cmocka_unit_test_setup(a_refused_test_counts_for_no_group, aim_both),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
