// A real directory whose previous process has ended, while the kernel still has its files open
// (storage/late_writes.c). A child process stands in for the kernel: it keeps the open files, but not
// the lock of the directory, and writes to one of them when the next process says that it waits.
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "disk.h"
#include "store.h"
#include "suite.h"

#define SEGMENT (1u << 20)
#define LATE_AT (SEGMENT - STORE_BLOCK)

static char directory[64], error[STORE_ERROR_BYTES];
static _Alignas(STORE_BLOCK) uint8_t block[STORE_BLOCK];
static void *memory;
static int real_stderr, messages[2];
static pid_t child;

static int open_store(struct disk *disk) {
    struct store_options options = {
        .disk = disk, .cluster = 7, .node = 1, .segment_bytes = SEGMENT, .segment_count = 3};
    struct store *store;
    struct store_recovered found;
    assert_non_null(disk);
    if (memory == NULL) memory = aligned_alloc(4096, (store_bytes(&options) + 4095) & ~4095ull);
    return store_open(memory, &options, &store, &found, error);
}

static int setup(void **state) {
    (void)state;
    snprintf(directory, sizeof directory, "/tmp/conclave-late-XXXXXX");
    real_stderr = dup(STDERR_FILENO);
    return mkdtemp(directory) != NULL && pipe(messages) == 0 ? 0 : -1;
}

static int teardown(void **state) {
    (void)state;
    char command[80];
    dup2(real_stderr, STDERR_FILENO);
    close(real_stderr);
    close(messages[1]);
    waitpid(child, NULL, 0);
    close(messages[0]);
    free(memory);
    memory = NULL;
    snprintf(command, sizeof command, "rm -rf %s", directory);
    return system(command);
}

// The descriptor with which this process has that file open.
static int descriptor_of(const char *name) {
    char path[96];
    struct stat wanted, info;
    snprintf(path, sizeof path, "%s/%s", directory, name);
    assert_int_equal(stat(path, &wanted), 0);
    for (int fd = 0; fd < 1024; fd++)
        if (fstat(fd, &info) == 0 && info.st_dev == wanted.st_dev && info.st_ino == wanted.st_ino)
            return fd;
    fail_msg("%s is not open", name);
    return -1;
}

static void write_when_told(int fd) {
    char said[256] = "";
    close(messages[1]);
    if (read(messages[0], said, sizeof said - 1) <= 0 || strstr(said, "earlier writes") == NULL)
        _exit(1);
    memset(block, 'L', sizeof block);
    _exit(pwrite(fd, block, sizeof block, LATE_AT) != sizeof block);
}

static bool kernel_has_io_uring(void) {
    return syscall(SYS_io_uring_setup, 1, NULL) < 0 && errno == EFAULT;
}

static void leave_a_write_behind(void) {
    if (!kernel_has_io_uring()) skip(); // threads leave no write behind
    struct disk *disk = disk_uring_open(directory, error);
    assert_int_equal(open_store(disk), 0);
    int fd = descriptor_of("wal-02.seg"), lock = descriptor_of("lock"), ready[2];
    assert_int_equal(pipe(ready), 0);
    child = fork();
    if (child == 0) {
        close(lock);
        close(ready[1]);
        write_when_told(fd);
    }
    close(ready[1]);
    assert_int_equal(read(ready[0], block, 1), 0);
    close(ready[0]);
    disk->ops->close(disk);
    dup2(messages[1], STDERR_FILENO);
}

static void has_waited(struct disk *disk) {
    dup2(real_stderr, STDERR_FILENO);
    assert_int_equal(disk->ops->read(disk, 2, LATE_AT, block, STORE_BLOCK), STORE_BLOCK);
    disk->ops->close(disk);
    assert_int_equal(block[0], 'L');
}

static void test_a_node_waits(void **state) {
    (void)state;
    leave_a_write_behind();
    struct disk *disk = disk_uring_open(directory, error);
    assert_int_equal(open_store(disk), 0);
    has_waited(disk);
}

// As `cluster recover` opens a directory.
static void test_a_recovery_waits(void **state) {
    (void)state;
    struct store_owner owner;
    leave_a_write_behind();
    struct disk *disk = disk_uring_open(directory, error);
    assert_true(store_read_owner(disk, &owner));
    assert_int_equal(open_store(disk), 0); // and not for itself
    has_waited(disk);
}

// As `doctor` does, and `snapshot restore` when it checks that a directory is unused.
static void test_a_view_waits(void **state) {
    (void)state;
    struct store_owner owner;
    leave_a_write_behind();
    struct disk *disk = disk_view_open(directory, error);
    assert_true(store_read_owner(disk, &owner));
    has_waited(disk);
}

static void test_a_waiting_server_can_be_stopped(void **state) {
    (void)state;
    sigset_t term;
    int number;
    leave_a_write_behind();
    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    sigprocmask(SIG_BLOCK, &term, NULL);
    raise(SIGTERM);
    struct disk *disk = disk_uring_open(directory, error);
    int result = open_store(disk);
    sigwait(&term, &number);
    sigprocmask(SIG_UNBLOCK, &term, NULL);
    disk->ops->close(disk);
    assert_int_equal(result, -EINTR);
    assert_non_null(strstr(error, "earlier writes"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

SUITE(late_writes) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_node_waits),
        TEST(test_a_recovery_waits),
        TEST(test_a_view_waits),
        TEST(test_a_waiting_server_can_be_stopped),
    };
    return cmocka_run_group_tests_name("late_writes", tests, NULL, NULL);
}
