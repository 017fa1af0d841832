// The real disk: the names of new files and directories must survive a power failure before
// anything in them is acknowledged.
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "disk.h"
#include "durable_names.h"
#include "suite.h"

static char top[64], directory[96];

static int make_top(void **state) {
    (void)state;
    snprintf(top, sizeof top, "/tmp/conclave-disk-XXXXXX");
    if (mkdtemp(top) == NULL) return -1;
    snprintf(directory, sizeof directory, "%s/data", top);
    return 0;
}

static int remove_top(void **state) {
    (void)state;
    durable_names_remove(top);
    return 0;
}

static struct disk *open_disk(void) {
    char error[256] = "";
    struct disk *disk = disk_uring_open(directory, error);
    if (disk == NULL) fail_msg("%s", error);
    return disk;
}

static bool is_there(const char *name) {
    char path[160];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return access(path, F_OK) == 0;
}

static void test_a_new_directory_has_a_durable_name(void **state) {
    (void)state;
    struct disk *disk = open_disk();
    disk->ops->close(disk);
    durable_names_power_cut(top);
    assert_int_equal(access(directory, F_OK), 0);
}

static void test_a_new_file_has_a_durable_name(void **state) {
    (void)state;
    struct disk *disk = open_disk();
    bool created = false;
    assert_int_equal(disk->ops->open(disk, 0, "wal-00.seg", 8192, &created), 0);
    assert_true(created && is_there("wal-00.seg"));
    disk->ops->close(disk);
    durable_names_power_cut(top);
    assert_true(is_there("wal-00.seg"));
}

// Another process created it, and was killed before it synced the directory. The next one must
// sync.
static void test_a_file_found_has_a_durable_name(void **state) {
    (void)state;
    struct disk *disk = open_disk();
    char path[160];
    snprintf(path, sizeof path, "%s/wal-00.seg", directory);
    FILE *file = fopen(path, "wx");
    assert_non_null(file);
    assert_int_equal(ftruncate(fileno(file), 8192), 0);
    assert_int_equal(fclose(file), 0);
    bool created = true;
    assert_int_equal(disk->ops->open(disk, 0, "wal-00.seg", 8192, &created), 0);
    assert_false(created);
    disk->ops->close(disk);
    durable_names_power_cut(top);
    assert_true(is_there("wal-00.seg"));
}

// Checks that the simulated power failure of these tests can lose a file.
static void test_an_unsynced_name_is_lost(void **state) {
    (void)state;
    struct disk *disk = open_disk();
    char path[160];
    snprintf(path, sizeof path, "%s/unsynced", directory);
    FILE *file = fopen(path, "wx");
    assert_non_null(file);
    assert_int_equal(fclose(file), 0);
    disk->ops->close(disk);
    durable_names_power_cut(top);
    assert_false(is_there("unsynced"));
}

static int32_t finished(struct disk *disk) {
    struct disk_completion completion;
    while (disk->ops->poll(disk, &completion, 1) == 0) usleep(100);
    return completion.result;
}

static void test_a_scratch_file_leaves_nothing(void **state) {
    (void)state;
    struct disk *disk = open_disk();
    uint8_t *blocks = aligned_alloc(4096, 8192);
    bool created = false;
    for (uint32_t file = 0; file < 2; file++)
        assert_int_equal(disk->ops->open(disk, file, NULL, 4096, &created), 0);
    assert_true(created);
    assert_false(is_there("scratch"));
    for (uint32_t file = 0; file < 2; file++) {
        memset(blocks, 'a' + (int)file, 4096);
        assert_true(disk->ops->submit_write(disk, file, 8192, blocks, 4096, 0));
        assert_int_equal(finished(disk), 4096);
    }
    assert_true(disk->ops->submit_read(disk, 0, 8192, blocks + 4096, 4096, 0));
    assert_int_equal(finished(disk), 4096);
    assert_int_equal(blocks[4096], 'a');
    free(blocks);
    disk->ops->close(disk);
}

// A finished write must wake a caller that waits for the descriptor.
static void test_a_descriptor_tells_or_is_not_given(void **state) {
    (void)state;
    struct disk *disk = open_disk();
    uint8_t *block = aligned_alloc(4096, 4096);
    struct disk_completion done;
    bool created;
    memset(block, 'a', 4096);
    assert_int_equal(disk->ops->open(disk, 0, NULL, 4096, &created), 0);
    for (uint32_t i = 0; i < 5; i++) {
        assert_true(disk->ops->submit_write(disk, 0, 0, block, 4096, 0));
        if (disk->ops->poll(disk, &done, 1) == 1) continue; // done already
        struct pollfd wait = {.fd = disk->ops->wait_fd(disk), .events = POLLIN};
        time_t began = time(NULL); // at its time-out poll() looks once more, and would find it
        if (wait.fd >= 0) assert_int_equal(poll(&wait, 1, 3000), 1);
        assert_true(time(NULL) - began < 3);
        assert_int_equal(finished(disk), 4096);
    }
    free(block);
    disk->ops->close(disk);
}

// An operator's tool, run by root, makes what is missing: the node must be able to use it.
static void test_files_belong_to_the_directorys_owner(void **state) {
    (void)state;
    if (geteuid() != 0) skip();
    struct disk *disk = open_disk();
    disk->ops->close(disk);
    char path[160];
    struct stat info;
    bool created = false;
    snprintf(path, sizeof path, "%s/lock", directory);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(chown(directory, 1234, 1235), 0);
    disk = open_disk();
    assert_int_equal(disk->ops->open(disk, 0, "wal-00.seg", 8192, &created), 0);
    disk->ops->close(disk);
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_uid, 1234);
    snprintf(path, sizeof path, "%s/wal-00.seg", directory);
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_uid, 1234);
    assert_int_equal(info.st_gid, 1235);
}

SUITE(disk_uring) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_new_directory_has_a_durable_name, make_top,
                                        remove_top),
        cmocka_unit_test_setup_teardown(test_a_new_file_has_a_durable_name, make_top, remove_top),
        cmocka_unit_test_setup_teardown(test_a_file_found_has_a_durable_name, make_top, remove_top),
        cmocka_unit_test_setup_teardown(test_files_belong_to_the_directorys_owner, make_top,
                                        remove_top),
        cmocka_unit_test_setup_teardown(test_an_unsynced_name_is_lost, make_top, remove_top),
        cmocka_unit_test_setup_teardown(test_a_scratch_file_leaves_nothing, make_top, remove_top),
        cmocka_unit_test_setup_teardown(test_a_descriptor_tells_or_is_not_given, make_top,
                                        remove_top),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
