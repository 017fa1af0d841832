// Reads and writes with io_uring. The ring is created with the disk, because a secure node may not
// create one later. It belongs to the polling thread, which starts it when it needs it.
//
// If the kernel supports them, it uses SINGLE_ISSUER and DEFER_TASKRUN, so finished operations do
// not interrupt that thread. Without operations in flight, poll makes no system call. Otherwise it
// makes one only if there is something to submit, or if the kernel reports a finished operation.
//
// With DEFER_TASKRUN, not every kernel wakes a thread that waits for the ring's own descriptor. All
// of them signal an eventfd. It is turned on only while the thread sleeps, so polling costs no more.
#include "disk_internal.h"

#include <assert.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#include <liburing.h>

#include "logging.h"

#define BUFFERS_MAX 32u
#define REFUSALS_MAX                                                                               \
    1000000u // of the kernel, in a row. A thread that polls needs about a second for them
static_assert(DISK_QUEUE == 64, "sets of jobs are 64-bit masks");

struct disk_ring {
    struct io_uring ring;
    const int *fds;
    bool started, files_registered, buffers_registered;
    bool always_async; // the kernel's workers begin all operations
    int event_fd;      // -1: there is none
    bool signals;      // the kernel signals event_fd at the moment
    int failure;       // -errno: the kernel no longer takes operations
    uint64_t busy;     // bit i: jobs[i] has not been returned yet
    uint32_t unsubmitted;
    uint32_t refusals; // of the kernel, since the last completion
    uint32_t buffer_count;
    struct iovec buffers[BUFFERS_MAX];
    struct disk_job jobs[DISK_QUEUE];
    cpu_set_t worker_cpus;
    atomic_bool lacks_threads;
};

// ---------------------------------------------------------------- opening

static int make_ring(struct io_uring *ring) {
    static const unsigned tries[] = {IORING_SETUP_R_DISABLED | IORING_SETUP_SINGLE_ISSUER |
                                         IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_TASKRUN_FLAG,
                                     IORING_SETUP_R_DISABLED | IORING_SETUP_COOP_TASKRUN |
                                         IORING_SETUP_TASKRUN_FLAG,
                                     IORING_SETUP_R_DISABLED, 0};
    int result = -EINVAL;
    for (uint32_t i = 0; i < sizeof tries / sizeof *tries && result == -EINVAL; i++) {
        struct io_uring_params params = {.flags = tries[i]};
        result = io_uring_queue_init_params(DISK_QUEUE, ring, &params);
    }
    return result;
}

// A filter may forbid the other two calls of io_uring. And before Linux 5.6, there are neither
// probes nor the operations that this file uses.
static int try_ring(const struct io_uring *ring) {
    struct io_uring_probe probe = {0};
    int result = io_uring_register((unsigned)ring->ring_fd, IORING_REGISTER_PROBE, &probe, 0);
    if (result == 0) result = io_uring_enter((unsigned)ring->ring_fd, 0, 0, 0, NULL);
    return result == -EBADFD ? 0 : result; // it is not enabled yet
}

// A ring can also open files and sockets, and no seccomp filter sees that. Returns 0 or -errno.
static int restrict_ring(unsigned fd) {
    struct io_uring_restriction allowed[] = {
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_READ},
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_READ_FIXED},
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_WRITE},
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_WRITE_FIXED},
        {.opcode = IORING_RESTRICTION_SQE_FLAGS_ALLOWED,
         .sqe_flags = IOSQE_FIXED_FILE | IOSQE_ASYNC},
        {.opcode = IORING_RESTRICTION_REGISTER_OP, .register_op = IORING_REGISTER_IOWQ_AFF}};
    unsigned count = sizeof allowed / sizeof *allowed;
    // Before Linux 5.14, the last one is unknown.
    if (io_uring_register(fd, IORING_REGISTER_RESTRICTIONS, allowed, count) == 0) return 0;
    return io_uring_register(fd, IORING_REGISTER_RESTRICTIONS, allowed, count - 1);
}

// The disk's own ring can be restricted only when it starts. It is then too late to use threads
// instead, so another ring finds out now whether that will work.
static int try_restrictions(const struct io_uring *ring) {
    static bool warned; // once for all groups and nodes of a process
    struct io_uring trial;
    if (!(ring->flags & IORING_SETUP_R_DISABLED)) {
        if (!warned)
            log_line(LEVEL_WARNING, "this kernel cannot restrict io_uring to reading and writing, "
                                    "so a seccomp filter protects less. Use Linux 5.10 or later");
        warned = true;
        return 0;
    }
    int result = io_uring_queue_init(1, &trial, IORING_SETUP_R_DISABLED);
    if (result != 0) return result;
    result = restrict_ring((unsigned)trial.ring_fd);
    io_uring_queue_exit(&trial);
    return result;
}

static void open_event_fd(struct disk_ring *r) {
    r->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (r->event_fd < 0 || (io_uring_cq_eventfd_toggle(&r->ring, false) == 0 &&
                            io_uring_register_eventfd(&r->ring, r->event_fd) == 0))
        return;
    close(r->event_fd);
    r->event_fd = -1;
}

struct disk_ring *disk_ring_open(const int fds[DISK_FILES_MAX]) {
    struct disk_ring *r = calloc(1, sizeof *r);
    if (r == NULL) return NULL;
    r->fds = fds;
    (void)sched_getaffinity(0, sizeof r->worker_cpus, &r->worker_cpus);
    int result = make_ring(&r->ring);
    if (result == 0 &&
        ((result = try_ring(&r->ring)) != 0 || (result = try_restrictions(&r->ring)) != 0))
        io_uring_queue_exit(&r->ring);
    if (result == 0) {
        open_event_fd(r);
        return r;
    }
    free(r);
    errno = -result;
    return NULL;
}

void disk_ring_close(struct disk_ring *r) {
    if (r == NULL) return;
    io_uring_queue_exit(&r->ring);
    if (r->event_fd >= 0) close(r->event_fd);
    free(r);
}

int disk_ring_register(struct disk_ring *r, void *const *buffers, const uint32_t *bytes,
                       uint32_t count) {
    if (count > BUFFERS_MAX) return -EINVAL;
    for (uint32_t i = 0; i < count; i++)
        r->buffers[i] = (struct iovec){.iov_base = buffers[i], .iov_len = bytes[i]};
    r->buffer_count = count; // start_ring() registers them
    return 0;
}

void disk_ring_use_workers(struct disk_ring *r) {
    r->always_async = true;
}

// By default, the workers of a thread may run on any CPU. A thread gets its pool of workers when it
// first tries to submit something.
static void pin_workers(struct disk_ring *r) {
    (void)io_uring_enter((unsigned)r->ring.ring_fd, 1, 0, 0, NULL);
    (void)io_uring_register_iowq_aff(&r->ring, sizeof r->worker_cpus, &r->worker_cpus);
}

static void fail_ring(struct disk_ring *r, int failure) {
    r->failure = failure;
    log_line(LEVEL_ERROR,
             "the kernel no longer takes operations through io_uring: %s. If it happens again, "
             "set sysctl kernel.io_uring_disabled=2, so that threads write to the disk",
             strerror(-failure));
}

// The thread that enables the ring becomes its single issuer.
static void start_ring(struct disk_ring *r) {
    unsigned fd = (unsigned)r->ring.ring_fd;
    r->started = true;
    // Both save work in the kernel for each operation, but are not necessary.
    r->files_registered = io_uring_register_files(&r->ring, r->fds, DISK_FILES_MAX) == 0;
    r->buffers_registered = r->buffer_count > 0 &&
                            io_uring_register_buffers(&r->ring, r->buffers, r->buffer_count) == 0;
    if (!(r->ring.flags & IORING_SETUP_R_DISABLED)) return; // before Linux 5.10
    int result = restrict_ring(fd);
    if (result == 0) result = io_uring_register(fd, IORING_REGISTER_ENABLE_RINGS, NULL, 0);
    if (result == 0)
        pin_workers(r);
    else
        fail_ring(r, result);
}

// ---------------------------------------------------------------- operations

static int buffer_number(const struct disk_ring *r, const struct iovec *part) {
    for (uint32_t i = 0; i < r->buffer_count && r->buffers_registered; i++) {
        const uint8_t *from = r->buffers[i].iov_base, *at = part->iov_base;
        if (at >= from && at + part->iov_len <= from + r->buffers[i].iov_len) return (int)i;
    }
    return -1;
}

// The queue has room for all jobs. A second attempt goes to a worker of the kernel, which may wait.
static void queue_job(struct disk_ring *r, uint32_t slot) {
    const struct disk_job *job = &r->jobs[slot];
    struct io_uring_sqe *sqe = io_uring_get_sqe(&r->ring);
    assert(sqe != NULL);
    int number = buffer_number(r, &job->part);
    int read = number >= 0 ? IORING_OP_READ_FIXED : IORING_OP_READ;
    int write = number >= 0 ? IORING_OP_WRITE_FIXED : IORING_OP_WRITE;
    io_uring_prep_rw(job->kind == DISK_READ ? read : write, sqe,
                     r->files_registered ? (int)job->file : job->fd, job->part.iov_base,
                     (unsigned)job->part.iov_len, job->offset);
    sqe->buf_index = number >= 0 ? (uint16_t)number : 0;
    sqe->rw_flags = job->kind == DISK_WRITE_DURABLE ? RWF_DSYNC : 0;
    sqe->flags = r->files_registered ? IOSQE_FIXED_FILE : 0;
    if (r->always_async || job->retries > 0) sqe->flags |= IOSQE_ASYNC;
    sqe->user_data = slot;
    r->unsubmitted++;
}

static bool overlaps_write(const struct disk_ring *r, const struct disk_job *job) {
    for (uint64_t busy = r->busy; busy != 0; busy &= busy - 1) {
        const struct disk_job *other = &r->jobs[__builtin_ctzll(busy)];
        if (other->kind != DISK_READ && other->file == job->file &&
            other->offset < job->offset + job->part.iov_len &&
            job->offset < other->offset + other->part.iov_len)
            return true;
    }
    return false;
}

bool disk_ring_submit(struct disk_ring *r, struct disk_job job) {
    if (!r->started) start_ring(r);
    if (r->busy == UINT64_MAX) return false;
    assert((job.kind == DISK_READ || !overlaps_write(r, &job)) && "writes land in any order");
    uint32_t slot = (uint32_t)__builtin_ctzll(~r->busy);
    r->busy |= 1ull << slot;
    r->jobs[slot] = job;
    if (r->failure == 0) queue_job(r, slot);
    return true;
}

// If the kernel is short of memory, the next poll tries again. But after EBADR it has dropped a
// completion, for which the disk would wait for ever.
static void note_refusal(struct disk_ring *r, int error) {
    bool passes = error == -EAGAIN || error == -ENOMEM || error == -EBUSY || error == -EINTR;
    if (!passes || ++r->refusals == REFUSALS_MAX) fail_ring(r, error);
}

static void submit_queued(struct disk_ring *r) {
    int went = io_uring_submit(&r->ring);
    if (went >= 0)
        r->unsubmitted -= (uint32_t)went;
    else
        note_refusal(r, went);
}

static void run_deferred_work(struct disk_ring *r) {
    int result = io_uring_get_events(&r->ring);
    if (result < 0) note_refusal(r, result);
}

static struct disk_completion finish_job(struct disk_ring *r, uint32_t slot, int32_t result) {
    r->busy &= ~(1ull << slot);
    r->jobs[slot].retries += r->refusals;
    r->refusals = 0;
    return disk_job_completion(&r->jobs[slot], result);
}

static uint32_t fail_jobs(struct disk_ring *r, struct disk_completion *completions, uint32_t max) {
    uint32_t count = 0;
    while (count < max && r->busy != 0)
        completions[count++] = finish_job(r, (uint32_t)__builtin_ctzll(r->busy), r->failure);
    return count;
}

static bool has_deferred_work(const struct disk_ring *r) {
    return __atomic_load_n(r->ring.sq.kflags, __ATOMIC_SEQ_CST) & IORING_SQ_TASKRUN;
}

static void stop_signals(struct disk_ring *r) {
    eventfd_t ignored;
    r->signals = false;
    (void)io_uring_cq_eventfd_toggle(&r->ring, false);
    (void)eventfd_read(r->event_fd, &ignored);
}

// Nothing here cancels a job. The kernel does so if it cannot start a worker, before the job has
// touched the disk. So the job was only put off.
static bool job_continues(struct disk_ring *r, struct disk_job *job, int32_t *result) {
    if (*result != -ECANCELED) return disk_job_continues(job, *result);
    *result = -EAGAIN;
    if (job->cancels++ < DISK_JOB_CANCELS_MAX && disk_job_continues(job, *result)) return true;
    atomic_store(&r->lacks_threads, true);
    return false;
}

uint32_t disk_ring_poll(struct disk_ring *r, struct disk_completion *completions, uint32_t max) {
    if (r->busy == 0) return 0;
    if (r->signals) stop_signals(r);
    if (r->unsubmitted > 0 && r->failure == 0) submit_queued(r);
    if (r->failure == 0 && has_deferred_work(r)) run_deferred_work(r);
    // A ring without deferred work makes no call that could fail, but it counts what it drops.
    if (r->failure == 0 && __atomic_load_n(r->ring.cq.koverflow, __ATOMIC_RELAXED) != 0)
        fail_ring(r, -EBADR);
    if (r->failure != 0) return fail_jobs(r, completions, max);
    struct io_uring_cqe *cqes[DISK_QUEUE];
    uint32_t seen = io_uring_peek_batch_cqe(&r->ring, cqes, max < DISK_QUEUE ? max : DISK_QUEUE);
    uint32_t count = 0;
    for (uint32_t i = 0; i < seen; i++) {
        uint32_t slot = (uint32_t)cqes[i]->user_data;
        assert(slot < DISK_QUEUE && r->busy >> slot & 1 && "a job finishes once");
        int32_t result = cqes[i]->res;
        if (job_continues(r, &r->jobs[slot], &result))
            queue_job(r, slot);
        else
            completions[count++] = finish_job(r, slot, result);
    }
    io_uring_cq_advance(&r->ring, seen);
    return count;
}

// The ring's own descriptor is readable if an operation has finished before the call.
int disk_ring_wait_fd(struct disk_ring *r) {
    if (!r->started) start_ring(r);
    if (r->busy == 0) return r->ring.ring_fd;
    if (r->unsubmitted > 0 || r->failure != 0 || r->event_fd < 0) return -1;
    r->signals = true;
    // Unlike liburing's function, this is ordered before the two reads.
    __atomic_fetch_and(r->ring.cq.kflags, ~IORING_CQ_EVENTFD_DISABLED, __ATOMIC_SEQ_CST);
    return has_deferred_work(r) || io_uring_cq_ready(&r->ring) > 0 ? r->ring.ring_fd : r->event_fd;
}

bool disk_ring_is_busy(const struct disk_ring *r) {
    return r->busy != 0;
}

bool disk_ring_lacks_threads(const struct disk_ring *r) {
    return atomic_load(&r->lacks_threads);
}
