// The real disk with a kernel that puts operations off, does only a part, lacks a call or refuses the
// ring. The linker replaces the calls (--wrap).
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>
#include <liburing.h>

#include "disk_internal.h"
#include "durable_names.h"
#include "logging.h"

#define BYTES (3 * 4096)

static struct {
    _Atomic uint32_t faults; // so many attempts get `result`
    int32_t result;
    int submit_error, events_error, wait_error;
    bool holds_back;      // submissions, so that a wait has to ask the kernel
    bool drops;           // a completion, and counts that
    int refused_register; // 1 + its opcode
    bool lacks_pwritev2, slow_reads;
    _Atomic uint32_t syncs;
    uint32_t async_writes;
} kernel;
static char top[64], logged[LOG_TEXT_BYTES];
static struct disk *disk;
static _Alignas(4096) uint8_t block[BYTES], found[BYTES];

#define WRAP(type, name, ...)                                                                      \
    type __real_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

static bool takes_fault(void) {
    return kernel.faults > 0 && kernel.faults-- > 0;
}

WRAP(unsigned, io_uring_peek_batch_cqe, struct io_uring *ring, struct io_uring_cqe **cqes,
     unsigned max) {
    unsigned count = __real_io_uring_peek_batch_cqe(ring, cqes, max);
    for (unsigned i = 0; i < count; i++)
        if (takes_fault()) cqes[i]->res = kernel.result;
    return count;
}

WRAP(int, io_uring_submit, struct io_uring *ring) {
    for (unsigned i = ring->sq.sqe_head; i != ring->sq.sqe_tail; i++)
        kernel.async_writes += (ring->sq.sqes[i % DISK_QUEUE].flags & IOSQE_ASYNC) != 0;
    if (kernel.drops) *ring->cq.koverflow = 1;
    if (kernel.events_error != 0) *ring->sq.kflags |= IORING_SQ_TASKRUN;
    if (kernel.holds_back) return 1;
    return kernel.submit_error != 0 ? kernel.submit_error : __real_io_uring_submit(ring);
}

WRAP(int, io_uring_get_events, struct io_uring *ring) {
    return kernel.events_error != 0 ? kernel.events_error : __real_io_uring_get_events(ring);
}

// A caller that takes the error for a signal would never return. So it gets its reads in the end.
WRAP(int, __io_uring_get_cqe, struct io_uring *ring, struct io_uring_cqe **cqe, unsigned submit,
     unsigned count, sigset_t *mask) {
    if (kernel.wait_error != 0) {
        if (++kernel.faults < 100) return kernel.faults == 1 ? -EINTR : kernel.wait_error;
        (void)__real_io_uring_submit(ring);
    }
    return __real___io_uring_get_cqe(ring, cqe, submit, count, mask);
}

WRAP(int, io_uring_register, unsigned fd, unsigned opcode, const void *argument, unsigned count) {
    if ((int)opcode + 1 == kernel.refused_register) return -EPERM;
    return __real_io_uring_register(fd, opcode, argument, count);
}

WRAP(ssize_t, pwritev64v2, int fd, const struct iovec *part, int count, off_t offset, int flags) {
    bool fault = takes_fault();
    if (kernel.lacks_pwritev2 || (fault && kernel.result < 0)) {
        errno = fault ? -kernel.result : EOPNOTSUPP;
        return -1;
    }
    const struct iovec less = {part->iov_base, fault ? (size_t)kernel.result : part->iov_len};
    return __real_pwritev64v2(fd, &less, count, offset, flags);
}

WRAP(ssize_t, preadv64, int fd, const struct iovec *part, int count, off_t offset) {
    if (kernel.slow_reads) nanosleep(&(struct timespec){1, 100000000}, NULL);
    return __real_preadv64(fd, part, count, offset);
}

WRAP(int, fdatasync, int fd) {
    kernel.syncs++;
    return __real_fdatasync(fd);
}

static void keep_line(enum log_level level, const char *text) {
    snprintf(logged, sizeof logged, "%s", text);
}

static void open_disk(void) {
    char error[256] = "";
    bool created;
    if (disk != NULL) disk->ops->close(disk);
    disk = disk_uring_open(top, error);
    if (disk == NULL) fail_msg("%s", error);
    assert_int_equal(disk->ops->open(disk, 0, "file", BYTES, &created), 0);
}

static int set_up(void **state) {
    memset(&kernel, 0, sizeof kernel);
    logged[0] = 0;
    for (uint32_t i = 0; i < BYTES; i++) block[i] = (uint8_t)(1 + i / 4096);
    snprintf(top, sizeof top, "/var/tmp/conclave-disk-XXXXXX");
    if (mkdtemp(top) == NULL) return -1;
    open_disk();
    return 0;
}

static int tear_down(void **state) {
    disk->ops->close(disk);
    disk = NULL;
    durable_names_remove(top);
    return 0;
}

static void need_ring(void) {
    struct io_uring ring;
    if (io_uring_queue_init(1, &ring, 0) != 0) {
        print_message("the kernel refuses io_uring\n");
        skip();
    }
    io_uring_queue_exit(&ring);
}

static void use_threads(void) {
    kernel.refused_register = 1 + IORING_REGISTER_PROBE;
    open_disk();
}

static struct disk_completion write_block(void) {
    struct disk_completion done;
    assert_true(disk->ops->submit_write(disk, 0, 0, block, BYTES, 77));
    while (disk->ops->poll(disk, &done, 1) == 0) usleep(20);
    assert_int_equal(done.cookie, 77);
    return done;
}

static void assert_written(void) {
    assert_int_equal(disk->ops->read(disk, 0, 0, found, BYTES), BYTES);
    assert_memory_equal(found, block, BYTES);
}

static void check_retries(void) {
    static const int32_t results[] = {4096, -EAGAIN, -EINTR};
    for (size_t i = 0; i < sizeof results / sizeof *results; i++) {
        kernel.result = results[i];
        kernel.faults = 2;
        struct disk_completion done = write_block();
        assert_int_equal(done.result, BYTES);
        assert_int_equal(done.retries, 2);
        assert_written();
    }
    kernel.result = -EIO;
    kernel.faults = 1;
    assert_int_equal(write_block().result, -EIO);
    assert_false(disk_uring_lacks_threads(disk));
}

static void the_ring_retries_only_what_was_put_off(void **state) {
    check_retries();
}

static void threads_retry_only_what_was_put_off(void **state) {
    use_threads();
    check_retries();
}

static void retries_have_an_end(void **state) {
    struct disk_job job = {.kind = DISK_WRITE_DURABLE, .part = {block, BYTES}};
    for (uint32_t i = 0; i < DISK_JOB_RETRIES_MAX; i++)
        assert_true(disk_job_continues(&job, -EAGAIN));
    assert_false(disk_job_continues(&job, -EAGAIN));
}

// Above the disk, -ECANCELED would mean that the node itself has dropped the write.
static void a_lack_of_workers_is_no_failed_disk(void **state) {
    need_ring();
    kernel.result = -ECANCELED;
    kernel.faults = DISK_JOB_CANCELS_MAX;
    struct disk_completion done = write_block();
    assert_int_equal(done.result, BYTES);
    assert_int_equal(done.retries, DISK_JOB_CANCELS_MAX);
    assert_false(disk_uring_lacks_threads(disk));
    kernel.faults = DISK_JOB_CANCELS_MAX + 1;
    assert_int_equal(write_block().result, -EAGAIN);
    assert_true(disk_uring_lacks_threads(disk));
}

static void writes_are_durable_without_pwritev2(void **state) {
    use_threads();
    kernel.lacks_pwritev2 = true;
    kernel.syncs = 0;
    assert_int_equal(disk->ops->write(disk, 0, 0, block, BYTES), BYTES);
    assert_written();
    assert_int_equal(write_block().result, BYTES);
    assert_int_equal(kernel.syncs, 2);
}

static void a_ring_that_cannot_start_fails_its_writes(void **state) {
    need_ring();
    kernel.refused_register = 1 + IORING_REGISTER_ENABLE_RINGS;
    open_disk();
    assert_int_equal(write_block().result, -EPERM);
    assert_non_null(strstr(logged, "io_uring"));
}

static void a_ring_that_cannot_be_restricted_is_not_used(void **state) {
    need_ring();
    kernel.refused_register = 1 + IORING_REGISTER_RESTRICTIONS;
    assert_int_equal(write_block().result, -EPERM); // it was allowed when the disk was opened
    assert_non_null(strstr(logged, "io_uring"));
    open_disk();
    kernel.submit_error = -EPERM; // threads don't submit
    assert_int_equal(write_block().result, BYTES);
}

static void a_dropped_completion_fails_the_write(void **state) {
    struct disk_completion done;
    need_ring();
    kernel.holds_back = true;
    for (int counted = 0; counted < 2; counted++) {
        kernel.events_error = counted ? 0 : -EBADR;
        kernel.drops = counted;
        open_disk();
        assert_true(disk->ops->submit_write(disk, 0, 0, block, BYTES, 0));
        assert_int_equal(disk->ops->poll(disk, &done, 1), 1);
        assert_int_equal(done.result, -EBADR);
    }
}

static void a_start_reads_by_itself_if_waiting_for_the_ring_fails(void **state) {
    static _Alignas(4096) uint8_t large[256 * 1024];
    bool created;
    need_ring();
    assert_int_equal(disk->ops->open(disk, 1, "large", sizeof large, &created), 0);
    assert_int_equal(disk->ops->write(disk, 1, 0, block, BYTES), BYTES);
    kernel.holds_back = true;
    kernel.wait_error = -EBADR;
    assert_int_equal(disk->ops->read(disk, 1, 0, large, sizeof large), sizeof large);
    assert_memory_equal(large, block, BYTES);
    assert_int_equal(kernel.faults, 2);
    assert_non_null(strstr(logged, "io_uring has failed"));
}

static void a_refused_submission_waits_or_fails(void **state) {
    struct disk_completion done;
    need_ring();
    kernel.submit_error = -EAGAIN;
    assert_true(disk->ops->submit_write(disk, 0, 0, block, BYTES, 0));
    assert_int_equal(disk->ops->poll(disk, &done, 1), 0);
    assert_int_equal(disk->ops->wait_fd(disk), -1);
    kernel.submit_error = -EPERM;
    assert_int_equal(disk->ops->poll(disk, &done, 1), 1);
    assert_int_equal(done.result, -EPERM);
    assert_int_equal(done.retries, 1);
    open_disk();
    kernel.submit_error = -ENOMEM;
    assert_true(disk->ops->submit_write(disk, 0, 0, block, BYTES, 0));
    while (disk->ops->poll(disk, &done, 1) == 0) continue;
    assert_int_equal(done.result, -ENOMEM);
}

static void a_finished_write_wakes_a_sleeper(void **state) {
    struct disk_completion done;
    for (uint32_t i = 0; i < 20; i++) {
        uint32_t wakes = 0;
        assert_true(disk->ops->submit_write(disk, 0, 0, block, BYTES, 0));
        while (disk->ops->poll(disk, &done, 1) == 0) {
            struct pollfd wait = {.fd = disk->ops->wait_fd(disk), .events = POLLIN};
            time_t began = time(NULL); // at its time-out, poll() would look once more
            assert_true(wait.fd >= 0);
            assert_int_equal(poll(&wait, 1, 20000), 1);
            assert_true(time(NULL) - began < 20 && ++wakes < 10);
        }
        struct pollfd idle = {.fd = disk->ops->wait_fd(disk), .events = POLLIN};
        assert_int_equal(poll(&idle, 1, 0), 0);
    }
}

static void workers_begin_writes_only_if_asked(void **state) {
    need_ring();
    assert_int_equal(write_block().result, BYTES);
    assert_int_equal(kernel.async_writes, 0);
    disk_uring_use_workers(disk);
    assert_int_equal(write_block().result, BYTES);
    assert_int_equal(kernel.async_writes, 1);
}

static void a_long_start_reports_progress(void **state) {
    for (uint32_t read = 0; read < 16u << 20; read += BYTES)
        (void)disk->ops->read(disk, 0, BYTES, found, BYTES);
    kernel.slow_reads = true;
    assert_int_equal(disk->ops->read(disk, 0, 0, found, BYTES), BYTES);
    kernel.slow_reads = false;
    assert_int_equal(disk->ops->read(disk, 0, 0, found, BYTES), BYTES);
    assert_non_null(strstr(logged, ": 16 MiB read"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(the_ring_retries_only_what_was_put_off),
        TEST(threads_retry_only_what_was_put_off),
        TEST(retries_have_an_end),
        TEST(a_lack_of_workers_is_no_failed_disk),
        TEST(writes_are_durable_without_pwritev2),
        TEST(a_ring_that_cannot_start_fails_its_writes),
        TEST(a_ring_that_cannot_be_restricted_is_not_used),
        TEST(a_dropped_completion_fails_the_write),
        TEST(a_start_reads_by_itself_if_waiting_for_the_ring_fails),
        TEST(a_refused_submission_waits_or_fails),
        TEST(a_finished_write_wakes_a_sleeper),
        TEST(workers_begin_writes_only_if_asked),
        TEST(a_long_start_reports_progress),
    };
    log_set_writer(keep_line);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
