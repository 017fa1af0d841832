// Snapshots of several parts: which parts a start finds, after crashes and with damage. The content
// of each part is its index, repeated.
#include "crash_fixture.h"
#include "suite.h"

#define PART_BYTES  5000u // so a part takes 4 blocks: header, content, checksums
#define PART_BLOCKS 4u

static char loaded[64]; // the parts that the loader has got
static uint32_t ends;

static void begin_loading(void *context) {
    memset(loaded, 0, sizeof loaded);
}

static void load_part(void *context, const void *bytes, uint32_t length) {
    assert_int_equal(length, PART_BYTES);
    assert_int_equal(ends, 0);
    loaded[strlen(loaded)] = *(const char *)bytes;
}

static void end_loading(void *context) {
    ends++;
}

// Lets at most `writes` disk writes finish. Returns the status, or 1 if the part is incomplete.
static int32_t write_part(char index, enum store_part kind, uint32_t writes) {
    struct store_request *done;
    f.snapshot = (struct store_request){
        .type = STORE_SNAPSHOT_WRITE,
        .data = f.snapshot.data,
        .bytes = PART_BYTES,
        .snapshot = {.index = (uint64_t)index, .term = 1, .part = kind, .final = true}};
    memset(f.snapshot.data, index, PART_BYTES);
    assert_true(store_submit(f.store, &f.snapshot));
    while (store_poll(f.store, &done, 1) == 0) {
        if (disk_memory_pending(f.disk) > 0 && writes-- == 0) return 1;
        disk_memory_land_all(f.disk);
    }
    return done->status;
}

static void assert_stream(const char *parts) {
    uint64_t offset = 0;
    for (; *parts != 0; parts++, offset += STORE_SNAPSHOT_BYTES) {
        memset(f.snapshot.data, 0xff, STORE_SNAPSHOT_BYTES);
        int32_t bytes = store_snapshot_load(f.store, offset, f.snapshot.data, STORE_SNAPSHOT_BYTES);
        assert_int_equal(bytes, parts[1] != 0 ? STORE_SNAPSHOT_BYTES : PART_BYTES);
        assert_int_equal(f.snapshot.data[0], *parts);
        assert_int_equal(f.snapshot.data[bytes - 1], parts[1] != 0 ? 0 : *parts);
    }
    assert_int_equal(store_snapshot_load(f.store, offset, f.snapshot.data, STORE_SNAPSHOT_BYTES),
                     0);
}

static void assert_start_finds(const char *parts) {
    ends = 0;
    boot();
    assert_int_equal(ends, *parts != 0);
    assert_stream(parts);
    assert_int_equal(f.found.snapshot_index, *parts != 0 ? parts[strlen(parts) - 1] : 0);
    if (*parts != 0) assert_string_equal(loaded, parts);
}

static const struct {
    enum store_part kind;
    const char *needed; // afterwards
} steps[] = {
    {STORE_PART_WHOLE, "a"},           {STORE_PART_DELTA, "ab"},
    {STORE_PART_MERGE_BEGIN, "abc"},   {STORE_PART_DELTA, "abcd"},
    {STORE_PART_MERGE_END, "cde"},     {STORE_PART_DELTA, "cdef"},
    {STORE_PART_MERGE_BEGIN, "cdefg"}, // over a, in front of what is left of b
    {STORE_PART_WHOLE, "h"},           // while both files are needed
    {STORE_PART_DELTA, "hi"},          {STORE_PART_WHOLE, "j"},
};

static void write_steps(uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(write_part((char)('a' + i), steps[i].kind, 3), 0);
        assert_stream(steps[i].needed);
    }
}

static void the_stream_has_the_needed_parts(void **state) {
    write_steps(sizeof steps / sizeof *steps);
}

static void a_crash_leaves_the_previous_snapshot(void **state) {
    for (uint32_t i = 0; i < sizeof steps / sizeof *steps; i++)
        for (uint32_t writes = 1; writes <= 3; writes++) {
            assert_int_equal(write_part((char)('a' + i), steps[i].kind, writes), writes < 3);
            assert_start_finds(writes == 3 ? steps[i].needed : i > 0 ? steps[i - 1].needed : "");
            assert_string_equal(f.found.trouble, "");
        }
}

static uint64_t occupies_much(struct disk *disk, uint32_t file) {
    return UINT32_MAX;
}

static int erase_behind(struct disk *disk, uint32_t file, uint64_t bytes) {
    uint64_t size = (uint64_t)disk->ops->size(disk, file);
    if (bytes < size) memset(disk_memory_file(disk, file, 0) + bytes, 0, size - bytes);
    return 0;
}

static bool trim(uint32_t most_parts) {
    const struct disk_ops *usual = f.disk->ops;
    struct disk_ops ops = *usual;
    ops.occupied = occupies_much;
    ops.trim = erase_behind;
    f.disk->ops = &ops;
    bool done = store_trim(f.store, 0, (uint64_t)most_parts * PART_BLOCKS * STORE_BLOCK);
    f.disk->ops = usual;
    return done;
}

static void trimming_keeps_the_needed_parts(void **state) {
    for (uint32_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        assert_int_equal(write_part((char)('a' + i), steps[i].kind, 3), 0);
        assert_int_equal(trim(1), strchr("aj", 'a' + (int)i) != NULL);
        assert_true(trim(4));
        assert_start_finds(steps[i].needed);
        assert_string_equal(f.found.trouble, "");
    }
}

static void flip(uint32_t file, uint32_t block, uint32_t byte) {
    disk_memory_file(f.disk, STORE_FILE_SNAP + file, 0)[block * STORE_BLOCK + byte] ^= 1;
}

static void trimming_keeps_the_header_of_a_damaged_part(void **state) {
    write_steps(2);
    flip(0, PART_BLOCKS + 1, 1);
    assert_start_finds("a");
    assert_false(trim(4));
}

static void damage_costs_the_part_and_all_later_ones(void **state) {
    static const char *const left[] = {"", "a", "ab", "abc"};
    write_steps(4);
    store_rest(f.store);
    for (uint32_t block = 0; block < 4 * PART_BLOCKS; block++) {
        size_t point = disk_memory_point(f.disk);
        uint32_t file = block / (2 * PART_BLOCKS);
        bool linked = block % PART_BLOCKS == 0 && block > 0;
        uint32_t byte = linked ? offsetof(struct snapshot_part_header, earlier) : 1;
        flip(file, block % (2 * PART_BLOCKS), byte);
        assert_start_finds(left[block / PART_BLOCKS]);
        assert_non_null(strstr(f.found.trouble, file == 0 ? "snapshot-a" : "snapshot-b"));
        flip(file, block % (2 * PART_BLOCKS), byte);
        disk_memory_rollback(f.disk, point);
    }
}

// After the damage, x takes the place of b. Then c and d must not continue x, nor count as newer.
static void parts_behind_damage_never_return(void **state) {
    write_steps(4);
    flip(0, PART_BLOCKS + 1, 0);
    assert_start_finds("a");
    assert_int_equal(write_part('x', STORE_PART_DELTA, 3), 0);
    assert_start_finds("ax");
    assert_string_equal(f.found.trouble, "");
}

static void a_delta_needs_a_snapshot_with_room(void **state) {
    assert_int_equal(write_part('a', STORE_PART_DELTA, 3), -EINVAL);
    write_steps(1);
    for (uint32_t i = 1; i < STORE_PARTS_MAX; i++)
        assert_int_equal(write_part('b', STORE_PART_DELTA, 3), 0);
    assert_int_equal(write_part('c', STORE_PART_DELTA, 3), -EFBIG);
    assert_int_equal(write_part('d', STORE_PART_WHOLE, 3), 0);
    assert_start_finds("d");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

SUITE(store_parts) {
    const struct CMUnitTest tests[] = {
        TEST(the_stream_has_the_needed_parts),
        TEST(a_crash_leaves_the_previous_snapshot),
        TEST(trimming_keeps_the_needed_parts),
        TEST(trimming_keeps_the_header_of_a_damaged_part),
        TEST(damage_costs_the_part_and_all_later_ones),
        TEST(parts_behind_damage_never_return),
        TEST(a_delta_needs_a_snapshot_with_room),
    };
    options.loader = (struct store_loader){begin_loading, load_part, end_loading, NULL};
    return cmocka_run_group_tests_name("store_parts", tests, NULL, NULL);
}
