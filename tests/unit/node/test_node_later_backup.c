// Saving, checking and restoring the backup of a release that does not exist yet.
#include <stdio.h>
#include <unistd.h>

#include "backup_file.h"
#include "backup_parts.h"
#include "machine/format/hash.h"
#include "machine/format/snapshot_format.h"
#include "one_fixture.h"
#include "suite.h"

static struct {
    struct snapshot_mark head;
    struct snapshot_stream_header header;
    struct snapshot_mark next;
    struct machine_cluster cluster;
    struct snapshot_mark unknown;
    uint64_t content[2];
    struct snapshot_mark end;
    uint64_t sum;
} stream;
static char directory[64], path[80], error[RECOVERY_ERROR];
static struct backup_summary summary;
static uint64_t cluster_uid;

// As a node of that release serves it.
static void make_stream(uint32_t format, uint32_t level) {
    stream = (__typeof__(stream)){
        {SNAPSHOT_HEAD},
        {format, TABLES_FIRST},
        {SNAPSHOT_CLUSTER},
        {.level = level, .cluster_uid = cluster_uid, .seen = {{.reserved = level}}},
        {0x5754454e, sizeof stream.content},
        {1, 2},
        {SNAPSHOT_END}};
    stream.cluster.level = SNAPSHOT_MASK_LEVEL; // for the hash
    const void *const units[] = {&stream.head, &stream.next, &stream.unknown, &stream.end};
    for (uint32_t i = 0; i < 3; i++)
        stream.sum = hash_bytes(stream.sum, units[i],
                                (size_t)((const char *)units[i + 1] - (const char *)units[i]));
    stream.cluster.level = level;
}

static bool save(size_t bytes) {
    struct backup_writer *writer = backup_create(path, false, false, error);
    assert_non_null(writer);
    bool saved = backup_write(writer, 0, 0, &stream, bytes, error) &&
                 backup_finish(writer, 7, &summary, error) == RECOVERY_DONE;
    backup_close(writer);
    return saved;
}

static void assert_says(const char *text, const char *words) {
    if (strstr(text, words) == NULL) fail_msg("'%s' lacks '%s'", text, words);
}

static void assert_checked_but_not_restored(const char *unchecked) {
    char data[80];
    assert_says(summary.unchecked, unchecked);
    assert_int_equal(backup_inspect(path, &summary, error), RECOVERY_DONE);
    assert_says(summary.unchecked, unchecked);
    assert_true(summary.is_unread[0]);
    snprintf(data, sizeof data, "%s/data", directory);
    const struct backup_target target = {.directory = data, .groups = 1};
    assert_int_equal(backup_prepare_restore(&(struct backup_reader){}, path, &target,
                                            &(struct backup_summary){}, error),
                     RECOVERY_FAILED);
    assert_says(error, "later release");
    assert_int_equal(access(data, F_OK), -1);
}

static void a_later_level_is_saved_if_it_is_whole(void **state) {
    make_stream(SNAPSHOT_ENCODED, FEATURE_LEVEL_NEWEST + 1);
    assert_false(save(sizeof stream - 8));
    stream.content[1]++;
    assert_false(save(sizeof stream));
    assert_says(error, "damaged");
    stream.content[1]--;
    assert_true(save(sizeof stream));
    assert_checked_but_not_restored("not loaded");
    assert_int_equal(summary.group[0].level, FEATURE_LEVEL_NEWEST + 1);
    assert_int_equal(truncate(path, (off_t)summary.bytes - 8), 0);
    assert_int_equal(backup_inspect(path, &summary, error), RECOVERY_DAMAGED);
}

static void a_later_format_is_saved_whatever_it_contains(void **state) {
    make_stream(SNAPSHOT_ENCODED + 1, FEATURE_LEVEL_NEWEST);
    assert_true(save(sizeof stream));
    assert_checked_but_not_restored("not loaded");
    memset(&stream.header.tables, 0xff, 200);
    assert_true(save(sizeof stream));
    assert_checked_but_not_restored("nothing inside");
}

static void the_backup_of_another_cluster_stays(void **state) {
    cluster_uid = 5;
    make_stream(SNAPSHOT_ENCODED, FEATURE_LEVEL_NEWEST + 1);
    assert_true(save(sizeof stream) && save(sizeof stream));
    assert_int_equal(backup_cluster_uid((const uint8_t *)&stream, sizeof stream), 5);
    cluster_uid = 6;
    make_stream(SNAPSHOT_ENCODED, FEATURE_LEVEL_NEWEST + 1);
    assert_false(save(sizeof stream));
    assert_says(error, "another cluster");
}

static int set_up(void **state) {
    snprintf(directory, sizeof directory, "/var/tmp/conclave-backup-XXXXXX");
    if (mkdtemp(directory) == NULL) return -1;
    snprintf(path, sizeof path, "%s/backup", directory);
    return 0;
}

static int tear_down(void **state) {
    (void)unlink(path);
    return rmdir(directory);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(node_later_backup) {
    const struct CMUnitTest tests[] = {
        TEST(a_later_level_is_saved_if_it_is_whole),
        TEST(a_later_format_is_saved_whatever_it_contains),
        TEST(the_backup_of_another_cluster_stays),
    };
    return cmocka_run_group_tests_name("node_later_backup", tests, NULL, NULL);
}
