// The backlog: entries that have left the leader's log, and that a follower still needs.
#include <stdlib.h>
#include <string.h>

#include "harness.h"
#include "suite.h"

#define BACKLOG_BYTES 65536u // 1,024 entries
#define LATE          3u     // the follower that falls behind

static struct solo s;
static struct raft_keep keep;

static int setup(void **state) {
    struct raft_options options = options_of(1, 3);
    options.backlog_bytes = BACKLOG_BYTES;
    options.backlog = malloc(raft_backlog_memory(BACKLOG_BYTES));
    keep = (struct raft_keep){.bytes = BACKLOG_BYTES};
    solo_open(&s, &options);
    solo_lead(&s);
    return 0;
}

static int teardown(void **state) {
    free(s.options.backlog);
    solo_close(&s);
    return 0;
}

// Commits entries with node 2, and compacts them. Each contains its own index.
static void advance_to(uint64_t last, uint64_t pause_ns) {
    for (uint64_t index = raft_last(s.raft) + 1; index <= last; index++) {
        s.now_ns += pause_ns;
        solo_event(
            &s, (struct raft_event){.type = RAFT_EVENT_PROPOSE, .propose = {&index, sizeof index}});
        solo_step(&s);
        solo_write(&s);
        solo_hear_ack(&s, 2, index);
        if (index % 10 != 0) continue;
        solo_event(&s, (struct raft_event){.type = RAFT_EVENT_COMPACT,
                                           .snapshot = {.index = index - 5, .keep = keep}});
        solo_step(&s);
    }
}

static void assert_catches_up_from(uint64_t have) {
    while (have < raft_last(s.raft)) {
        solo_hear_ack(&s, LATE, have);
        assert_int_equal(s.effects.snapshot_peers, 0);
        const struct raft_message *sent = solo_last_sent(&s, WIRE_APPEND, LATE);
        uint64_t end = sent->append.prev_index + sent->append.count;
        assert_int_equal(sent->append.prev_term, raft_term(s.raft));
        assert_true(end > have);
        for (uint64_t index = have + 1; index <= end; index++)
            assert_memory_equal(raft_entry_at(s.raft, index).data, &index, sizeof index);
        have = end;
    }
    solo_hear_ack(&s, LATE, have);
}

static void test_a_late_follower_needs_no_snapshot(void **state) {
    advance_to(1000, 0);
    assert_int_equal(raft_oldest(s.raft), 2);
    assert_catches_up_from(1);
    advance_to(1010, 0);
    assert_int_equal(raft_oldest(s.raft), 1001);
}

static void test_entries_after_the_offered_snapshot_stay(void **state) {
    advance_to(1100, 0);
    assert_true(raft_snapshot_awaited(s.raft)); // the backlog was full
    assert_int_equal(raft_oldest(s.raft), raft_first(s.raft));
    keep.offered = 1100;
    advance_to(2000, 0);
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_SNAPSHOT_SENT, .snapshot = {LATE, 1100}});
    solo_hear_ack(&s, LATE, 1); // a late reply changes nothing
    assert_int_equal(s.effects.snapshot_peers, 0);
    assert_catches_up_from(1100);
}

static void test_a_silent_follower_gets_only_a_share(void **state) {
    advance_to(1000, MS);
    assert_in_range(raft_counter(s.raft, RAFT_COUNT_BACKLOG_ENTRIES), 256, 290);
    assert_false(raft_snapshot_awaited(s.raft));
}

static void test_an_installed_snapshot_ends_the_backlog(void **state) {
    advance_to(100, 0);
    solo_hear_append(&s, 2, 5, 0, 0, 0, 0, NULL);
    solo_event(&s, (struct raft_event){.type = RAFT_EVENT_SNAPSHOT_INSTALLED,
                                       .snapshot = {2, 500, 5, 500}});
    solo_step(&s);
    assert_int_equal(raft_oldest(s.raft), 501);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

SUITE(raft_backlog) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_late_follower_needs_no_snapshot),
        TEST(test_entries_after_the_offered_snapshot_stay),
        TEST(test_a_silent_follower_gets_only_a_share),
        TEST(test_an_installed_snapshot_ends_the_backlog),
    };
    return cmocka_run_group_tests_name("raft_backlog", tests, NULL, NULL);
}
