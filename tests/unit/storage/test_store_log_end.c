// The file `log-end`: without it, nobody would notice that the newest part of the log is missing.
#include "crash_fixture.h"
#include "suite.h"

static void ten_entries(void) {
    hard_state(1, 0, false);
    for (uint32_t i = 0; i < 10; i++) append(1 + i, 1, 100, 1);
}

static void mark(void) {
    assert_true(store_mark_due(f.store));
    assert_true(store_mark(f.store));
    assert_false(store_mark_due(f.store)); // one at a time
    settle();
    assert_false(store_mark_due(f.store));
}

static void expect(enum store_condition condition, uint64_t last, uint64_t floor_index) {
    assert_int_equal(f.found.condition, condition);
    assert_int_equal(f.last, last);
    assert_int_equal(f.found.floor_index, floor_index);
}

// One bit, anywhere in the newest batch. Without the mark it is a write that power cut short.
static void test_a_bit_of_the_newest_batch(void **state) {
    (void)state;
    for (uint32_t marked = 0; marked < 2; marked++) {
        for (uint32_t byte = 0; byte < 220; byte += 3) {
            teardown(NULL);
            setup(NULL);
            ten_entries();
            if (marked) mark();
            disk_memory_file(f.disk, 0, 0)[9 * 4096 + byte] ^= 0x20;
            boot();
            expect(STORE_WHOLE, 9, marked ? 10 : 0);
            boot();
            expect(STORE_WHOLE, 9, marked ? 10 : 0);
        }
    }
}

// Nothing tells what had been there, and how much.
static void test_zeros_for_the_newest_batch(void **state) {
    (void)state;
    ten_entries();
    mark();
    memset(disk_memory_file(f.disk, 0, 0) + 9 * 4096, 0, 4096);
    boot();
    expect(STORE_LOST, 9, 10);
}

// It can be read no more, but no other batch is missing.
static void test_an_unreadable_newest_batch(void **state) {
    (void)state;
    ten_entries();
    mark();
    disk_memory_unreadable(f.disk, 0, 9 * 4096);
    boot();
    expect(STORE_WHOLE, 9, 10);
}

// The file that is being written is exchanged for a copy of itself from before.
static void test_an_older_copy_of_a_segment(void **state) {
    (void)state;
    ten_entries();
    uint8_t *copy = malloc(SEGMENT);
    memcpy(copy, disk_memory_file(f.disk, 0, 0), SEGMENT);
    for (uint32_t i = 0; i < 10; i++) append(11 + i, 1, 100, 1);
    mark();
    append(21, 1, 100, 1); // the mark does not know of it
    memcpy(disk_memory_file(f.disk, 0, 0), copy, SEGMENT);
    free(copy);
    boot();
    expect(STORE_LOST, 10, 20);
}

// After an orderly stop the mark knows the end, whatever becomes of the log.
static void test_an_orderly_stop_tells_the_end(void **state) {
    (void)state;
    for (uint32_t what = 0; what < 3; what++) {
        teardown(NULL);
        setup(NULL);
        ten_entries();
        if (what == 2) assert_true(store_mark(f.store)); // and lands later
        store_rest(f.store);
        disk_memory_land_all(f.disk);
        if (what == 1) memset(disk_memory_file(f.disk, 0, 0) + 8 * 4096, 0, 8192);
        for (uint32_t i = 0; what == 2 && i < 3; i++) disk_memory_remove(f.disk, i);
        boot();
        expect(STORE_WHOLE, what == 0 ? 10 : what == 1 ? 8 : 0, what == 0 ? 0 : 10);
        append(f.last + 1, 1, 100, 2);
        boot();
        assert_int_equal(f.found.condition, STORE_WHOLE); // it is no stop's mark any more
        memset(disk_memory_file(f.disk, 0, 0), 0, SEGMENT);
        boot();
        assert_int_equal(f.found.condition, STORE_LOST);
    }
}

// What is on its way when the node stops may land or not.
static void test_a_stop_with_a_write_under_way(void **state) {
    (void)state;
    ten_entries();
    submit(0, 11, 1, 100, 1);
    store_rest(f.store);
    disk_memory_land_all(f.disk);
    boot();
    expect(STORE_WHOLE, 11, 0);
}

enum mark_damage { FLIPPED, ZEROED, UNREADABLE, REMOVED, MARK_DAMAGES };

static void damage_mark(uint64_t number, enum mark_damage damage) {
    uint64_t offset = number % 2 * STORE_BLOCK;
    uint8_t *copy = disk_memory_file(f.disk, STORE_FILE_LOG_END, 0) + offset;
    if (damage == FLIPPED) copy[30] ^= 1;
    if (damage == ZEROED) memset(copy, 0, 512);
    if (damage == UNREADABLE) disk_memory_unreadable(f.disk, STORE_FILE_LOG_END, offset);
    if (damage == REMOVED) disk_memory_remove(f.disk, STORE_FILE_LOG_END);
}

// The log looks like a shorter one, and the only mark that knew better is damaged too.
static void test_a_damaged_mark_may_hide_a_loss(void **state) {
    for (enum mark_damage damage = 0; damage < MARK_DAMAGES; damage++) {
        teardown(NULL);
        setup(NULL);
        ten_entries();
        mark();
        memset(disk_memory_file(f.disk, 0, 0) + 9 * 4096, 0, 512);
        damage_mark(f.store->end.mark.number, damage);
        boot();
        expect(STORE_MOVED, 9, 0);
        assert_non_null(strstr(f.found.trouble, "log-end is"));
        assert_false(f.found.copied);
        boot(); // the mark is repaired, but the condition stays
        expect(STORE_MOVED, 9, 0);
    }
}

// Nothing shows which copy was the newer one. The node keeps its log, and repairs the copy even if
// it has nothing new to record.
static void test_a_damaged_mark_is_repaired(void **state) {
    for (uint32_t what = 0; what < 2 * MARK_DAMAGES; what++) {
        teardown(NULL);
        setup(NULL);
        ten_entries();
        boot();
        damage_mark(what % 2, what / 2);
        boot();
        expect(STORE_MOVED, 10, 0);
        disk_memory_unreadable(f.disk, 0, UINT64_MAX); // a device repairs a sector that is written
        hard_state(1, 0, false);
        boot();
        expect(STORE_WHOLE, 10, 0);
        assert_string_equal(f.found.trouble, "");
    }
}

// A program of format 1 has gone on with the directory: the mark is of an earlier incarnation.
static void test_an_old_mark_binds_nobody(void **state) {
    (void)state;
    ten_entries();
    mark();
    boot(); // two starts without a batch
    boot();
    uint8_t old[8192];
    memcpy(old, disk_memory_file(f.disk, STORE_FILE_LOG_END, 0), sizeof old);
    boot();
    append(11, 1, 100, 1);
    mark();
    memcpy(disk_memory_file(f.disk, STORE_FILE_LOG_END, 0), old, sizeof old);
    boot();
    expect(STORE_WHOLE, 11, 0);
}

// As the first release wrote it: it did not know `log-end` either.
static void make_first_release(void) {
    make_format_1();
    disk_memory_remove(f.disk, STORE_FILE_LOG_END);
}

// The log was damaged at its beginning and started anew. The remains of the old log are longer than
// the new one, and without `log-end` only the boot count shows that they are older.
static void test_without_a_mark_the_newest_log_counts(void **state) {
    (void)state;
    hard_state(1, 0, false);
    uint64_t last = fill_first_segment();
    for (uint32_t i = 0; i < 20; i++) append(last + 1 + i, 1, 100, 2); // in the second segment
    disk_memory_file(f.disk, 0, 0)[sizeof(struct wal_batch_header)] ^= 1;
    make_first_release();
    boot();
    assert_true(f.found.damaged);
    uint64_t installed = last + 10;
    snapshot(installed, true);
    hard_state(1, 0, false); // the leader has said that the node has everything again
    append(installed + 1, 1, 100, 9);
    make_first_release();
    boot();
    expect(STORE_WHOLE, installed + 1, 0);
    assert_int_equal(f.first, installed + 1);
    assert_int_equal(f.bodies[f.last], 9);
}

// A failed write is never trusted, nor is the disk after it.
static void test_a_failed_mark_ends_the_store(void **state) {
    (void)state;
    struct store_request *done;
    ten_entries();
    assert_true(store_mark(f.store));
    disk_memory_fail(f.disk, 0, -EIO);
    assert_int_equal(store_poll(f.store, &done, 1), 0);
    assert_int_equal(store_state(f.store), STORE_FAILED);
}

// Appends wait for no mark.
static void test_appends_pass_the_mark(void **state) {
    (void)state;
    struct store_request *done;
    ten_entries();
    assert_true(store_mark(f.store));
    submit(0, 11, 1, 100, 1);
    disk_memory_land(f.disk, 1);
    assert_int_equal(store_poll(f.store, &done, 1), 1);
    boot();
    expect(STORE_WHOLE, 11, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

// Power fails, and the newest file is replaced with an unused one.
static void test_a_new_file_is_marked_at_once(void **state) {
    hard_state(1, 0, false);
    for (uint64_t last = 0; f.store->wal.current == 0 || f.store->wal.offset < 40000; last += 4) {
        append(last + 1, 4, 1300, 1);
        if (store_mark_urgent(f.store)) assert_true(store_mark(f.store));
        settle();
        assert_false(store_mark_urgent(f.store));
    }
    memset(disk_memory_file(f.disk, 1, 0), 0, SEGMENT);
    boot();
    assert_int_equal(f.found.condition, STORE_LOST);
}

SUITE(store_log_end) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_new_file_is_marked_at_once, setup, teardown),
        TEST(test_a_bit_of_the_newest_batch),
        TEST(test_zeros_for_the_newest_batch),
        TEST(test_an_unreadable_newest_batch),
        TEST(test_an_older_copy_of_a_segment),
        TEST(test_an_orderly_stop_tells_the_end),
        TEST(test_a_stop_with_a_write_under_way),
        TEST(test_a_damaged_mark_may_hide_a_loss),
        TEST(test_a_damaged_mark_is_repaired),
        TEST(test_an_old_mark_binds_nobody),
        TEST(test_a_failed_mark_ends_the_store),
        TEST(test_appends_pass_the_mark),
        TEST(test_without_a_mark_the_newest_log_counts),
    };
    return cmocka_run_group_tests_name("store_log_end", tests, NULL, NULL);
}
