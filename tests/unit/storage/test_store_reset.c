// The batch with WAL_RESET is missing after the installation of a snapshot, and later the snapshot is
// lost too. The worst bug: the node takes the replaced entries for the beginning of its new log.
#include "crash_fixture.h"
#include "suite.h"

#define OLD 1u // bodies
#define NEW 2u

enum fault { POWER_FAILS, ROTS, UNREADABLE, FAULTS };

// Entries 1 to 10 have `old_term`. The node restarts with the snapshot, but without the reset.
static void install_without_reset(uint64_t old_term, uint64_t index, uint64_t term,
                                  enum fault fault) {
    hard_state(9, 1, false);
    f.term = old_term;
    append(1, 10, 100, OLD);
    f.term = term;
    snapshot(index, true);
    uint8_t *reset = disk_memory_file(f.disk, 0, 0) + STORE_BLOCK;
    if (fault != POWER_FAILS) store_rest(f.store);
    if (fault == POWER_FAILS) memset(reset, 0, STORE_BLOCK);
    if (fault == ROTS) reset[50] ^= 1;
    if (fault == UNREADABLE) disk_memory_unreadable(f.disk, 0, STORE_BLOCK);
    boot();
    disk_memory_unreadable(f.disk, 0, UINT64_MAX);
    assert_int_equal(f.found.snapshot_index, index);
    hard_state(9, 1, false); // a leader has confirmed that nothing is missing
}

static void lose_snapshot(void) {
    disk_memory_remove(f.disk, STORE_FILE_SNAP);
    boot();
}

static void expect_no_splice(uint64_t old_term, uint64_t index, uint64_t term) {
    for (enum fault fault = 0; fault < FAULTS; fault++) {
        install_without_reset(old_term, index, term, fault);
        f.term = 9;
        append(index + 1, 2, 100, NEW);
        append(index + 3, 1, 100, NEW);
        boot();
        assert_int_equal(f.last, index + 3);
        assert_false(f.found.damaged);
        lose_snapshot();
        assert_int_equal(f.last, 0);
        assert_int_equal(f.found.floor_index, index + 3);
        disk_memory_erase(f.disk);
        boot();
    }
}

// As after `conclave cluster recover`.
static void test_a_new_cluster_does_not_continue_the_old_log(void **state) {
    expect_no_splice(1, 10, 5);
}

static void test_a_leader_does_not_continue_entries_that_it_has_replaced(void **state) {
    expect_no_splice(1, 6, 5);
    expect_no_splice(6, 6, 5); // they can have a higher term (thesis, figure 3.7)
}

static void test_the_loss_is_known_without_new_entries(void **state) {
    for (enum fault fault = 0; fault < FAULTS; fault++) {
        install_without_reset(1, 10, 5, fault);
        lose_snapshot();
        assert_int_equal(f.found.floor_term, 5);
        assert_int_equal(f.found.floor_index, 10);
        disk_memory_erase(f.disk);
        boot();
    }
}

static void test_a_log_that_has_the_entry_of_the_snapshot_can_replace_it(void **state) {
    hard_state(1, 1, false);
    append(1, 10, 100, OLD);
    snapshot(10, false);
    boot();
    append(11, 1, 100, NEW);
    lose_snapshot();
    assert_int_equal(f.first, 1);
    assert_int_equal(f.last, 11);
    assert_false(f.found.damaged);
}

static void test_an_installation_waits_for_the_late_reset(void **state) {
    install_without_reset(1, 10, 5, POWER_FAILS);
    submit(0, 11, 1, 100, NEW);
    f.snapshot.snapshot.index = 20;
    assert_true(store_submit(f.store, &f.snapshot));
    struct store_request *done[8];
    for (uint32_t i = 0; i < 8; i++) { // only the writes of the snapshot finish
        assert_int_equal(store_poll(f.store, done, 8), 0);
        if (disk_memory_pending(f.disk) > 2) disk_memory_land(f.disk, 2);
    }
    settle();
    append(21, 1, 100, NEW);
    boot();
    assert_int_equal(f.first, 21);
    assert_false(f.found.damaged);
}

// Damage cuts the log 1 to 24 of term 2 after entry 4. The node gets a snapshot with its own entry 11,
// and then entries up to `last`. The same block fails again, and now it has the reset.
static void lose_one_block_twice(uint64_t term, uint32_t last) {
    hard_state(9, 1, false);
    f.term = 2;
    for (uint64_t index = 1; index <= 24; index++) append(index, 1, 100, OLD);
    uint8_t *block = disk_memory_file(f.disk, 0, 0) + 4 * STORE_BLOCK;
    memset(block, 0, STORE_BLOCK);
    boot();
    assert_int_equal(f.last, 4);
    snapshot(11, true);
    f.term = term;
    append(12, last - 11, 100, term == 2 ? OLD : NEW);
    hard_state(9, 1, false); // without the first floor
    store_rest(f.store);
    memset(block, 0, STORE_BLOCK);
}

static void expect_the_earlier_log(uint64_t floor_term, uint64_t floor_index) {
    for (uint32_t starts = 0; starts < 2; starts++) {
        boot();
        assert_int_equal(f.last, 24);
        for (uint64_t index = 12; index <= 24; index++) assert_int_equal(f.bodies[index], OLD);
        assert_int_equal(f.found.floor_term, floor_term);
        assert_int_equal(f.found.floor_index, floor_index);
    }
}

static void test_an_earlier_log_that_is_longer_keeps_the_floor_of_a_later_term(void **state) {
    lose_one_block_twice(3, 18);
    expect_the_earlier_log(3, 18);
    append(12, 7, 100, NEW);
    hard_state(9, 1, false);
    boot();
    assert_int_equal(f.last, 18);
    assert_int_equal(f.bodies[12], NEW);
    assert_false(f.found.damaged);
}

static void test_an_earlier_log_that_is_shorter_has_a_floor(void **state) {
    lose_one_block_twice(2, 30);
    expect_the_earlier_log(2, 30);
}

static void test_an_earlier_log_with_all_entries_needs_no_floor(void **state) {
    lose_one_block_twice(2, 18);
    expect_the_earlier_log(0, 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

SUITE(store_reset) {
    const struct CMUnitTest tests[] = {
        CASE(test_a_new_cluster_does_not_continue_the_old_log),
        CASE(test_a_leader_does_not_continue_entries_that_it_has_replaced),
        CASE(test_the_loss_is_known_without_new_entries),
        CASE(test_a_log_that_has_the_entry_of_the_snapshot_can_replace_it),
        CASE(test_an_installation_waits_for_the_late_reset),
        CASE(test_an_earlier_log_that_is_longer_keeps_the_floor_of_a_later_term),
        CASE(test_an_earlier_log_that_is_shorter_has_a_floor),
        CASE(test_an_earlier_log_with_all_entries_needs_no_floor),
    };
    return cmocka_run_group_tests_name("store_reset", tests, NULL, NULL);
}
