// The ring of segments: which ones are still needed, and which ones may be overwritten.
#include "crash_fixture.h"
#include "suite.h"

// Writes until the segment of the next batch has this many bytes left. Returns the last index.
static uint64_t fill_segment(uint64_t last, uint64_t left) {
    do {
        append(last + 1, 4, 1300, 1);
        last += 4;
    } while (f.store->wal.offset + 8192 + left <= SEGMENT);
    return last;
}

// A new leader replaces the entries from 5 on. The old entries that fill the ring are no longer
// needed.
static void test_replaced_entries_hold_no_segment(void **state) {
    (void)state;
    hard_state(1, 0, false);
    uint64_t last = fill_segment(fill_segment(0, 0), 0);
    append(last + 1, 4, 1300, 1); // in the third
    f.term = 2;
    append(5, 3, 100, 2);
    assert_false(wal_segment_free(f.store, 0)); // entries 1 to 4 are only there
    snapshot(6, false);
    assert_true(wal_segment_free(f.store, 0));
    assert_true(wal_segment_free(f.store, 1));
    boot();
    assert_false(f.found.damaged);
    assert_int_equal(f.last, 7);
    assert_true(wal_segment_free(f.store, 0));
    // Another round through the ring, with the replaced entries still in front of the needed ones.
    last = fill_segment(fill_segment(7, 0), 0);
    assert_int_equal(f.store->wal.current, 0);
    boot();
    assert_false(f.found.damaged);
    assert_int_equal(f.last, last);
    assert_true(f.first <= 7);
    assert_int_equal(f.bodies[7], 2);
}

// The segment stays until the entries that replace its own are durable. Otherwise a power failure
// could lose both, and the log would seem to have a hole.
static void test_what_is_replaced_stays_till_the_other_is_there(void **state) {
    (void)state;
    hard_state(1, 0, false);
    append(1, 4, 100, 1);
    snapshot(4, false);
    uint64_t last = fill_segment(fill_segment(4, 0), 0);
    (void)fill_segment(last, STORE_RESERVE_BYTES + 4096);
    assert_int_equal(f.store->wal.current, 2);
    f.term = 2;
    submit(0, 5, 1, 100, 2);
    submit(1, 6, 190, 1300, 2); // the rest of the third segment
    struct store_request *r = &f.append[2];
    struct raft_entry entry = {.term = 2, .data = r, .length = 1300, .type = RAFT_ENTRY_COMMAND};
    store_batch_reset(r);
    for (uint64_t i = 196; i < 216; i++) assert_true(store_batch_add(r, i, &entry));
    r->append.last_index = 215;
    assert_false(store_submit(f.store, r));
    boot(); // power goes before any of it has landed
    assert_false(f.found.damaged);
    assert_int_equal(f.found.snapshot_index, 4);
    assert_true(f.last > 4);
    submit(0, 5, 1, 100, 2);
    submit(1, 6, 190, 1300, 2);
    settle();
    assert_true(store_submit(f.store, r));
    settle();
    assert_int_equal(f.store->wal.current, 0);
    boot();
    assert_false(f.found.damaged);
    assert_int_equal(f.last, 215);
}

static const struct disk_ops *plain_ops;
static uint64_t log_bytes_read;

static int32_t counted_read(struct disk *disk, uint32_t file, uint64_t offset, void *buffer,
                            uint32_t bytes) {
    if (file < options.segment_count) log_bytes_read += bytes;
    return plain_ops->read(disk, file, offset, buffer, bytes);
}

static void test_start_reads_the_ring_once(void **state) {
    hard_state(1, 0, false);
    uint64_t last = fill_segment(fill_segment(0, 0), 0);
    snapshot(last, false);
    last = fill_segment(fill_segment(last, 0), SEGMENT / 8);
    snapshot(last, false);
    append(last + 1, 4, 100, 1);
    plain_ops = f.disk->ops;
    struct disk_ops counting = *plain_ops;
    counting.read = counted_read;
    f.disk->ops = &counting;
    boot();
    f.disk->ops = plain_ops;
    assert_false(f.found.damaged);
    assert_int_equal(f.last, last + 4);
    assert_in_range(log_bytes_read, 3 * SEGMENT, 3 * SEGMENT + SEGMENT / 2); // it reads ahead
}

// The chain in the second segment does not become the log, but it was read in the search for it.
static void test_chain_that_was_not_taken_proves_a_loss(void **state) {
    hard_state(1, 0, false);
    uint64_t last = fill_segment(0, 0);
    append(last + 1, 4, 1300, 1);
    memset(disk_memory_file(f.disk, 0, 0) + SEGMENT / 2, 0, SEGMENT / 2);
    boot();
    assert_true(f.found.damaged);
    assert_int_equal(f.found.floor_index, last + 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

SUITE(store_ring) {
    const struct CMUnitTest tests[] = {
        TEST(test_replaced_entries_hold_no_segment),
        TEST(test_what_is_replaced_stays_till_the_other_is_there),
        TEST(test_start_reads_the_ring_once),
        TEST(test_chain_that_was_not_taken_proves_a_loss),
    };
    return cmocka_run_group_tests_name("store_ring", tests, NULL, NULL);
}
