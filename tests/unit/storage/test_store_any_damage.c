// One kind of damage to one file, after the end of the log was marked. The node must either have
// everything that it acknowledged, or know that something is missing, or refuse to start.
#include "crash_fixture.h"
#include "suite.h"

#define FILES   8u
#define ENTRIES 110u
static const uint32_t files[FILES] = {0,
                                      1,
                                      2,
                                      STORE_FILE_LOG_END,
                                      STORE_FILE_HARD,
                                      STORE_FILE_SNAP,
                                      STORE_FILE_SNAP + 1,
                                      STORE_FILE_MEMBERS};

struct image {
    uint64_t sizes[FILES];
    uint8_t *bytes[FILES];
};

static void take_image(struct image *image) {
    for (uint32_t i = 0; i < FILES; i++) {
        image->sizes[i] = (uint64_t)f.disk->ops->size(f.disk, files[i]);
        image->bytes[i] = malloc(image->sizes[i]);
        memcpy(image->bytes[i], disk_memory_file(f.disk, files[i], 0), image->sizes[i]);
    }
}

static void put_back(const struct image *image, uint32_t i) {
    disk_memory_remove(f.disk, files[i]);
    memcpy(disk_memory_file(f.disk, files[i], image->sizes[i]), image->bytes[i], image->sizes[i]);
}

static void drop_image(struct image *image) {
    for (uint32_t i = 0; i < FILES; i++) free(image->bytes[i]);
}

static uint64_t seed = 7;
static uint64_t draw(uint64_t below) {
    seed = seed * 6364136223846793005ull + 1442695040888963407ull;
    return (seed >> 33) % below;
}

// Somewhere in the file, but where something lies.
static uint64_t place(const struct image *image, uint32_t i) {
    for (uint32_t tries = 0; tries < 1000; tries++) {
        uint64_t at = draw(image->sizes[i]), sector = at & ~511ull;
        for (uint32_t k = 0; k < 512; k++)
            if (image->bytes[i][sector + k] != 0) return at;
    }
    return 0;
}

enum kind { FLIP, ZERO, NOISE, REMOVE, TRUNCATE, EMPTY, OLDER, UNREADABLE, KINDS };

static void strike(const struct image *now, const struct image *before, uint32_t i,
                   enum kind kind) {
    uint64_t at = place(now, i);
    uint8_t *bytes = disk_memory_file(f.disk, files[i], 0);
    if (kind == FLIP) bytes[at] ^= (uint8_t)(1u << draw(8));
    if (kind == ZERO) memset(bytes + (at & ~511ull), 0, 512);
    for (uint32_t k = 0; kind == NOISE && k < 512; k++)
        bytes[(at & ~511ull) + k] = (uint8_t)draw(256);
    if (kind == REMOVE) disk_memory_remove(f.disk, files[i]);
    if (kind == TRUNCATE) disk_memory_truncate(f.disk, files[i], at & ~4095ull);
    if (kind == EMPTY) disk_memory_truncate(f.disk, files[i], 0);
    if (kind == OLDER) put_back(before, i);
    if (kind == UNREADABLE) disk_memory_unreadable(f.disk, files[i], at & ~4095ull);
}

static void check(uint32_t i, enum kind kind) {
    char error[STORE_ERROR_BYTES] = "";
    if (try_boot(error, false) != 0) {
        assert_true(error[0] != 0);
        return;
    }
    uint64_t reached = f.last > f.found.snapshot_index ? f.last : f.found.snapshot_index;
    bool log = reached == ENTRIES || f.found.floor_index == ENTRIES;
    bool vote = f.found.term == 4 && f.found.vote == 2;
    bool kept = f.found.condition == STORE_WHOLE ||
                (f.found.condition == STORE_MOVED && files[i] == STORE_FILE_LOG_END);
    if (f.found.condition == STORE_LOST || (kept && log && vote)) return;
    fail_msg("file %u, damage %u: condition %u, log to %lu, floor %lu, term %lu, vote %u", files[i],
             kind, f.found.condition, (unsigned long)reached, (unsigned long)f.found.floor_index,
             (unsigned long)f.found.term, f.found.vote);
}

static void test_no_loss_is_silent(void **state) {
    (void)state;
    struct image before, now;
    hard_state(3, 1, false);
    for (uint32_t i = 0; i < 5; i++) append(1 + 10 * i, 10, 1300, 1);
    snapshot(20, false);
    snapshot(40, false);
    assert_true(store_mark(f.store));
    settle();
    take_image(&before);
    hard_state(4, 2, false);
    for (uint32_t i = 5; i < 10; i++) append(1 + 10 * i, 10, 1300, 1);
    snapshot(70, false);
    append(101, 9, 1300, 1);
    append(110, 1, 100, 1);
    assert_true(store_mark(f.store));
    settle();
    take_image(&now);
    for (uint32_t round = 0; round < 25; round++)
        for (uint32_t i = 0; i < FILES; i++)
            for (enum kind kind = 0; kind < KINDS; kind++) {
                strike(&now, &before, i, kind);
                check(i, kind);
                disk_memory_unreadable(f.disk, 0, UINT64_MAX);
                check(i, kind); // it is remembered
                for (uint32_t k = 0; k < FILES; k++) put_back(&now, k);
            }
    drop_image(&before);
    drop_image(&now);
}

SUITE(store_any_damage) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_no_loss_is_silent, setup, teardown),
    };
    return cmocka_run_group_tests_name("store_any_damage", tests, NULL, NULL);
}
