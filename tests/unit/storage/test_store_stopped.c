// After an orderly stop, a start reads only the log that it needs. It must conclude the same as a
// start that reads everything, whatever has happened to the files.
#include "conclave_random.h"
#include "crash_fixture.h"
#include "suite.h"

#define SEGMENTS  8u
#define LOG_BYTES ((uint64_t)SEGMENTS * SEGMENT)
#define FILES     (SEGMENTS + 5u)

// ---------------------------------------------------------------- counting reads

static const struct disk_ops *plain_ops;
static struct disk_ops counting_ops;
static uint64_t read_bytes[SEGMENTS];

static int32_t count_read(struct disk *disk, uint32_t file, uint64_t offset, void *buffer,
                          uint32_t bytes) {
    if (file < SEGMENTS) read_bytes[file] += bytes;
    return plain_ops->read(disk, file, offset, buffer, bytes);
}

static uint64_t bytes_of_boot(void) {
    uint64_t sum = 0;
    memset(read_bytes, 0, sizeof read_bytes);
    boot();
    for (uint32_t i = 0; i < SEGMENTS; i++) sum += read_bytes[i];
    return sum;
}

static int set_up(void **state) {
    options.segment_count = SEGMENTS;
    setup(state);
    counting_ops = *(plain_ops = f.disk->ops);
    counting_ops.read = count_read;
    f.disk->ops = &counting_ops;
    return 0;
}

static void append_ten(void) {
    uint64_t last = f.store->wal.last_index;
    for (uint32_t i = 1; i <= 10; i++) append(last + i, 1, 100, 1);
}

static void expect_whole(uint64_t last) {
    assert_int_equal(f.found.condition, STORE_WHOLE);
    assert_string_equal(f.found.trouble, "");
    assert_int_equal(f.last, last);
    assert_null(store_check(f.store));
}

// ---------------------------------------------------------------- what is read

static void test_a_first_start_does_not_read_its_zeros(void **state) {
    disk_memory_erase(f.disk);
    assert_true(bytes_of_boot() <= (SEGMENTS + 2) * STORE_GLANCE_BYTES);
}

static void test_unused_segments_are_read_only_after_a_crash(void **state) {
    hard_state(1, 0, false);
    append_ten();
    for (uint32_t again = 0; again < 2; again++) { // the second run writes nothing
        store_rest(f.store);
        (void)bytes_of_boot();
        expect_whole(10);
        for (uint32_t i = 1; i < SEGMENTS; i++)
            assert_true(read_bytes[i] <= 2 * STORE_BLOCK + 4 * STORE_GLANCE_BYTES);
    }
    assert_true(bytes_of_boot() >= LOG_BYTES);
    expect_whole(10);
}

static void test_appends_in_flight_may_land_or_not(void **state) {
    hard_state(1, 0, false);
    for (uint32_t landed = 0; landed < 3; landed++) {
        append_ten();
        uint64_t last = f.store->wal.last_index;
        submit(0, last + 1, 1, 100, 1);
        submit(1, last + 2, 1, 100, 1);
        store_rest(f.store);
        for (uint32_t i = 0; i < landed; i++) disk_memory_land(f.disk, 0);
        assert_true(bytes_of_boot() < LOG_BYTES / 2);
        expect_whole(last + landed);
    }
}

// Batches of a sixteenth of a segment, and a snapshot after every 20 of them.
static uint64_t wrap_log(void) {
    uint64_t last = 0;
    hard_state(1, 0, false);
    for (uint32_t i = 1; i <= 16 * (SEGMENTS + 2) + 5; i++) {
        append(last + 1, 24, 1300, i);
        append(last + 1, 24, 1300, i); // replaced, so that the indexes stay small
        last += 24;
        if (i % 20 == 0) snapshot(last - 30, false);
    }
    return last;
}

static void test_segments_that_the_snapshot_covers_are_not_read(void **state) {
    uint64_t last = wrap_log();
    uint32_t used = store_wal_used_percent(f.store), unread = 0;
    store_rest(f.store);
    (void)bytes_of_boot();
    expect_whole(last);
    assert_int_equal(store_wal_used_percent(f.store), used);
    for (uint32_t i = 0; i < SEGMENTS; i++) unread += read_bytes[i] < SEGMENT / 4;
    assert_int_equal(unread, SEGMENTS - 2);
}

// ---------------------------------------------------------------- old marks

struct image {
    uint64_t sizes[FILES];
    uint8_t *bytes[FILES];
};

static uint32_t file_at(uint32_t i) {
    return i < SEGMENTS ? i : STORE_FILE_LOG_END + i - SEGMENTS;
}

static void take_image(struct image *image) {
    for (uint32_t i = 0; i < FILES; i++) {
        image->sizes[i] = (uint64_t)f.disk->ops->size(f.disk, file_at(i));
        image->bytes[i] = malloc(image->sizes[i]);
        memcpy(image->bytes[i], disk_memory_file(f.disk, file_at(i), 0), image->sizes[i]);
    }
}

static void put_back(const struct image *image, uint32_t i) {
    disk_memory_truncate(f.disk, file_at(i), 0);
    memcpy(disk_memory_file(f.disk, file_at(i), image->sizes[i]), image->bytes[i], image->sizes[i]);
}

static void drop_image(struct image *image) {
    for (uint32_t i = 0; i < FILES; i++) free(image->bytes[i]);
}

// The mark of an earlier stop comes back, and the batches that have followed it are gone, but for
// the last ones.
static void expect_loss_behind_old_mark(bool with_hard_state, uint32_t gone) {
    struct image stopped;
    hard_state(1, 0, false);
    append_ten();
    store_rest(f.store);
    take_image(&stopped);
    boot();
    for (uint32_t i = 0; i < 10; i++) append_ten();
    put_back(&stopped, SEGMENTS);
    if (with_hard_state) put_back(&stopped, SEGMENTS + 1);
    drop_image(&stopped);
    memset(disk_memory_file(f.disk, 0, 0) + 10 * STORE_BLOCK, 0, gone * STORE_BLOCK);
    boot();
    assert_int_equal(f.last, 10);
    assert_int_equal(f.found.floor_index, 110);
}

static void test_the_mark_of_an_earlier_stop_hides_no_loss(void **state) {
    expect_loss_behind_old_mark(false, 95);
}

static void test_an_old_hard_state_beside_it_hides_no_lost_batch(void **state) {
    expect_loss_behind_old_mark(true, STORE_BATCH_BYTES / STORE_BLOCK);
}

static void test_a_copy_is_read_whole(void **state) {
    hard_state(1, 0, false);
    append_ten();
    store_rest(f.store);
    disk_memory_set_identity(f.disk, 99);
    assert_true(bytes_of_boot() >= LOG_BYTES);
}

// ---------------------------------------------------------------- any damage

// Makes the marks those of a release that always reads everything.
static void clear_final_flags(void) {
    for (uint64_t at = 0; at < (uint64_t)f.disk->ops->size(f.disk, STORE_FILE_LOG_END);
         at += STORE_BLOCK) {
        struct log_end_block *mark = (void *)(disk_memory_file(f.disk, STORE_FILE_LOG_END, 0) + at),
                             plain = *mark;
        plain.crc = 0;
        if (mark->crc != store_crc(&plain, sizeof plain)) continue;
        plain.flags &= ~LOG_END_FINAL;
        plain.crc = store_crc(&plain, sizeof plain);
        *mark = plain;
    }
}

static void strike(const struct image *before, uint64_t *seed) {
    uint32_t i = (uint32_t)(random_next(seed) % FILES);
    if (random_next(seed) % 2) i = 1 + i % 2; // the segments that wrap_log() leaves in use
    uint64_t blocks = (uint64_t)f.disk->ops->size(f.disk, file_at(i)) / STORE_BLOCK;
    if (blocks == 0) return;
    uint64_t at = random_next(seed) % blocks * STORE_BLOCK, kind = random_next(seed) % 5;
    uint8_t *block = disk_memory_file(f.disk, file_at(i), 0) + at;
    if (kind == 0) block[random_next(seed) % 128] ^= 4;
    if (kind == 1) memset(block, 0, (1 + random_next(seed) % blocks) % (blocks - at / 4096) * 4096);
    if (kind == 2) disk_memory_truncate(f.disk, file_at(i), at);
    if (kind == 3) put_back(before, i);
    if (kind == 4) disk_memory_unreadable(f.disk, file_at(i), at);
}

struct conclusion {
    uint64_t condition, floor_term, floor_index, last, body, room, offset, differs_at;
};

static struct conclusion conclude(const struct image *now, const struct image *before,
                                  uint64_t seed, bool reads_all, uint32_t *short_starts) {
    for (uint32_t i = 0; i < FILES; i++) put_back(now, i);
    disk_memory_unreadable(f.disk, 0, UINT64_MAX);
    for (uint64_t strikes = 1 + seed % 2; strikes > 0; strikes--) strike(before, &seed);
    if (reads_all) clear_final_flags();
    (void)bytes_of_boot();
    uint32_t unread = 0;
    for (uint32_t i = 0; i < SEGMENTS; i++) unread += read_bytes[i] < SEGMENT / 4;
    *short_starts += unread >= SEGMENTS - 2;
    const struct wal *wal = &f.store->wal;
    return (struct conclusion){
        f.found.condition, f.found.floor_term, f.found.floor_index, f.last,
        f.bodies[f.last],  wal_room(f.store),  wal->offset,         wal->differs_at};
}

static void test_it_concludes_what_a_whole_scan_does(void **state) {
    struct image before, now;
    uint32_t short_starts = 0, short_scans = 0, damaged = 0;
    (void)wrap_log();
    store_rest(f.store);
    take_image(&before);
    boot();
    append_ten();
    store_rest(f.store);
    take_image(&now);
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct conclusion quick = conclude(&now, &before, seed, false, &short_starts),
                          whole = conclude(&now, &before, seed, true, &short_scans);
        if (memcmp(&quick, &whole, sizeof quick) != 0) fail_msg("seed %ju", (uintmax_t)seed);
        damaged += f.found.damaged;
    }
    assert_int_equal(short_scans, 0);
    assert_in_range(short_starts, 20, 130);
    assert_in_range(damaged, 20, 130);
    drop_image(&before);
    drop_image(&now);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, teardown)

SUITE(store_stopped) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_first_start_does_not_read_its_zeros),
        TEST(test_unused_segments_are_read_only_after_a_crash),
        TEST(test_appends_in_flight_may_land_or_not),
        TEST(test_segments_that_the_snapshot_covers_are_not_read),
        TEST(test_the_mark_of_an_earlier_stop_hides_no_loss),
        TEST(test_an_old_hard_state_beside_it_hides_no_lost_batch),
        TEST(test_a_copy_is_read_whole),
        TEST(test_it_concludes_what_a_whole_scan_does),
    };
    return cmocka_run_group_tests_name("store_stopped", tests, NULL, NULL);
}
