// The store stops a caller or a bug of its own before anything reaches the disk. Each test plants
// one fault, and expects an assertion or store_check() to name it.
#include "crash_fixture.h"
#include "stops.h"
#include "suite.h"

#define assert_stops_unwritten(reason, statement)                                                  \
    do {                                                                                           \
        assert_stops(reason, statement);                                                           \
        assert_int_equal(disk_memory_pending(f.disk), 0);                                          \
        boot();                                                                                    \
    } while (false)

static void assert_check_says(const char *reason) {
    assert_non_null(store_check(f.store));
    assert_string_equal(store_check(f.store), reason);
    boot();
    assert_null(store_check(f.store));
}

// Goes round the ring twice, and compares nothing. The mutants that name it die by assertions.
static void ordinary_work_breaks_no_invariant(void **state) {
    hard_state(1, 0, false);
    for (uint64_t last = 0; last < 4500; last += 150) {
        append(last + 1, 150, 1300, 1);
        if (last % 600 == 0) snapshot(last + 150, false);
    }
}

static void a_gap_in_the_log_is_not_written(void **state) {
    hard_state(1, 0, false);
    append(1, 3, 100, 1);
    assert_stops_unwritten("the log has no gap", append(5, 1, 100, 1));
    snapshot(10, true);
    assert_stops_unwritten("the log has no gap", append(12, 1, 100, 1));
    append(11, 1, 100, 1);
}

static void a_batch_that_a_start_would_refuse_is_not_written(void **state) {
    static const uint8_t data[RAFT_ENTRY_MAX + 8];
    struct store_request *r = &f.append[0];
    store_batch_reset(r);
    store_batch_add(r, 1, &(struct raft_entry){.term = 1, .data = data, .length = sizeof data});
    r->append.last_index = 1;
    assert_stops_unwritten("a start will accept the batch", store_submit(f.store, r));
}

static void a_write_finishes_once(void **state) {
    append(1, 1, 100, 1);
    assert_stops("a write finishes once", wal_landed(f.store, 0, STORE_BLOCK));
    assert_stops("not been reported yet", wal_landed(f.store, 1, STORE_BLOCK));
}

static void term_and_vote_are_not_taken_back_after_a_restart(void **state) {
    hard_state(5, 2, false);
    boot();
    assert_stops_unwritten("the term never goes back", hard_state(4, 2, false));
    assert_stops_unwritten("votes once in a term", hard_state(5, 3, false));
    assert_stops_unwritten("votes once in a term", hard_state(5, 0, false));
    hard_state(6, 3, false);
}

static void a_snapshot_never_goes_back(void **state) {
    hard_state(1, 0, false);
    snapshot(10, true);
    assert_stops_unwritten("an older snapshot", snapshot(9, false));
    snapshot(10, false);
}

static void the_newest_snapshot_is_not_overwritten(void **state) {
    hard_state(1, 0, false);
    snapshot(10, true);
    assert_true(store_submit(f.store, &f.snapshot));
    f.store->snapshot.next_file ^= 1;
    assert_stops_unwritten("never overwritten", settle());
    assert_int_equal(f.found.snapshot_index, 10);
}

static void the_check_names_a_wrong_state(void **state) {
    hard_state(1, 0, false);
    append(fill_first_segment() + 1, 8, 1300, 1);
    snapshot(2, false);
    f.snapshot.snapshot.part = STORE_PART_DELTA;
    assert_true(store_submit(f.store, &f.snapshot));
    settle();
    f.store->wal.segments[0].max_index += 100;
    assert_check_says("a segment is kept for entries that were replaced");
    f.store->wal.segments[1].first_sequence = 1;
    assert_check_says("the batches in the segments are out of order");
    f.store->end.mark.sequence++;
    assert_check_says("log-end promises more than is durable");
    f.store->snapshot.parts[1].offset += STORE_BLOCK;
    assert_check_says("a start would not find a part of the snapshot");
    f.store->snapshot.parts[1].chunk++;
    assert_check_says("the stream of the snapshot has a gap");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

SUITE(store_invariants) {
    const struct CMUnitTest tests[] = {
        TEST(ordinary_work_breaks_no_invariant),
        TEST(a_gap_in_the_log_is_not_written),
        TEST(a_batch_that_a_start_would_refuse_is_not_written),
        TEST(a_write_finishes_once),
        TEST(term_and_vote_are_not_taken_back_after_a_restart),
        TEST(a_snapshot_never_goes_back),
        TEST(the_newest_snapshot_is_not_overwritten),
        TEST(the_check_names_a_wrong_state),
    };
    return cmocka_run_group_tests_name("store_invariants", tests, NULL, NULL);
}
