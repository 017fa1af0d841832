// Leaders that hear a majority but cannot commit, and disks that are slow everywhere.
#include "harness.h"
#include "suite.h"

#define ELECTION_MS (uint32_t)(ELECTION / MS)

static uint64_t sum_of(const struct cluster *c, enum raft_counter counter) {
    uint64_t sum = 0;
    for (uint16_t id = 1; id <= c->size; id++) sum += raft_counter(c->nodes[id].raft, counter);
    return sum;
}

static void test_leader_steps_down_if_its_followers_store_nothing(void **state) {
    struct cluster *c = cluster_open(3);
    cluster_make_leader(c, 1);
    assert_true(cluster_commits(c, 1, 10));
    cluster_run(c, 50 * ELECTION_MS); // an idle leader has nothing to commit
    c->nodes[2].disk_stalled = c->nodes[3].disk_stalled = true;
    assert_false(cluster_commits(c, 1, 9 * ELECTION_MS));
    assert_int_equal(cluster_leader(c), 1);
    assert_true(raft_commit_is_overdue(c->nodes[1].raft, c->now_ns, 8 * ELECTION));
    cluster_run(c, 2 * ELECTION_MS);
    assert_int_equal(cluster_leader(c), 0);
    assert_int_equal(sum_of(c, RAFT_COUNT_STEPPED_DOWN_COMMIT), 1);

    // Nodes that cannot vote let nobody start one election after the other.
    cluster_run(c, 200 * ELECTION_MS);
    assert_in_range(sum_of(c, RAFT_COUNT_ELECTIONS_STARTED), 2, 4);
    c->nodes[2].disk_stalled = c->nodes[3].disk_stalled = false;
    assert_true(cluster_commits(c, cluster_await_leader(c, 5 * ELECTION_MS), 10));
    cluster_close(c);
}

static void test_one_stalled_follower_costs_no_election(void **state) {
    struct cluster *c = cluster_open(3);
    cluster_make_leader(c, 1);
    c->nodes[2].disk_stalled = true;
    for (uint32_t i = 0; i < 50; i++) {
        assert_true(cluster_commits(c, 1, 10));
        cluster_run(c, ELECTION_MS);
    }
    assert_int_equal(sum_of(c, RAFT_COUNT_TERMS_LED), 1);
    cluster_close(c);
}

// Node 1 is elected again with more uncommitted entries than the others can hold.
static void test_leader_with_too_long_a_log_makes_way(void **state) {
    struct cluster *c = cluster_open(3);
    c->nodes[2].log_entries = c->nodes[3].log_entries = 256;
    cluster_make_leader(c, 1);
    cluster_cut_both(c, 1, 2);
    cluster_cut_both(c, 1, 3);
    cluster_cut_both(c, 2, 3);
    c->nodes[1].proposals = 600;
    cluster_run(c, 5 * ELECTION_MS);
    assert_int_equal(c->nodes[1].proposed, 600);
    c->cut[1][2] = c->cut[2][1] = false;
    cluster_run(c, 4 * ELECTION_MS);
    assert_int_equal(cluster_leader(c), 1);
    assert_false(raft_leader_ready(c->nodes[1].raft));
    cluster_heal(c);
    uint16_t leader = cluster_await_leader(c, 15 * ELECTION_MS);
    assert_int_not_equal(leader, 1);
    assert_int_equal(sum_of(c, RAFT_COUNT_STEPPED_DOWN_COMMIT), 1);
    cluster_close(c);
}

// Returns the terms that began during so many writes of this length, with a command for each.
static uint64_t terms_during(struct cluster *c, uint32_t writes, uint32_t write_ms) {
    uint64_t before = cluster_highest_term(c);
    for (uint32_t i = 0; i < writes; i++) {
        if (cluster_leader(c) != 0) c->nodes[cluster_leader(c)].proposals = 1;
        cluster_run(c, write_ms);
    }
    return cluster_highest_term(c) - before;
}

static void settles(struct cluster *c, uint32_t write_ms) {
    assert_in_range(terms_during(c, 40, write_ms), 0, 12);
    uint64_t committed = c->committed_last;
    assert_int_equal(terms_during(c, 40, write_ms), 0);
    assert_true(c->committed_last >= committed + 35);
    cluster_close(c);
}

enum slow { ALL_FROM_START, ALL_LATER, FOLLOWERS_LATER, LOGS_LATER, SLOW_KINDS };

static void test_slow_disks_cause_no_endless_elections(void **state) {
    static const uint32_t times_ms[] = {60, 150, 400, 900, 1300, 3000, 8000};
    for (uint32_t size = 3; size <= 5; size += 2)
        for (uint32_t i = 0; i < SLOW_KINDS * sizeof times_ms / sizeof *times_ms; i++) {
            uint32_t ms = times_ms[i / SLOW_KINDS];
            enum slow kind = i % SLOW_KINDS;
            struct cluster *c = cluster_open(size);
            if (kind == ALL_FROM_START) cluster_boot_all(c);
            if (kind != ALL_FROM_START) cluster_make_leader(c, 1);
            for (uint16_t id = kind == FOLLOWERS_LATER ? 2 : 1; id <= size; id++)
                *(kind == LOGS_LATER ? &c->nodes[id].log_write_ms : &c->nodes[id].write_ms) = ms;
            settles(c, ms);
        }
}

// It has led in this term. If an old vote made it leader again, it could reuse its indices.
static void test_late_vote_does_not_revive_a_term_that_had_a_leader(void **state) {
    static struct solo s;
    struct raft_options options = options_of(1, 3);
    solo_open(&s, &options);
    solo_lead(&s);
    uint64_t term = raft_term(s.raft);
    solo_pass(&s, 4 * ELECTION);
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_PRECANDIDATE);
    solo_hear(&s, (struct raft_message){2, WIRE_VOTE_REPLY, WIRE_VOTE_GRANTED, term});
    assert_int_equal(raft_role(s.raft), WIRE_ROLE_PRECANDIDATE);
    solo_close(&s);
}

SUITE(raft_stall) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_leader_steps_down_if_its_followers_store_nothing),
        cmocka_unit_test(test_one_stalled_follower_costs_no_election),
        cmocka_unit_test(test_leader_with_too_long_a_log_makes_way),
        cmocka_unit_test(test_slow_disks_cause_no_endless_elections),
        cmocka_unit_test(test_late_vote_does_not_revive_a_term_that_had_a_leader),
    };
    return cmocka_run_group_tests_name("raft_stall", tests, NULL, NULL);
}
