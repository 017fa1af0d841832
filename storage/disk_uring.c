// The real disk: the files of one directory, with io_uring.
//
// Blocking calls are plain system calls. Submitted operations go to a ring (disk_ring.c). If the
// kernel refuses io_uring, threads do its work (disk_threads.c).
#include <assert.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#include "disk_internal.h"
#include "logging.h"

#define FILL_BYTES          (1024u * 1024u) // per write when a file is created
#define LARGE_READ_BYTES    (128u * 1024u)  // after such a read, the next bytes are probably needed
#define REPORTED_READ_BYTES (16u << 20)     // less is not worth a line, even if the machine is busy
static_assert(DISK_FILES_MAX <= 64, "sets of files are 64-bit masks");

struct disk_uring {
    struct disk disk; // must be first: the functions get a pointer to it
    char directory[512];
    int directory_fd;
    int lock_fd;
    int fds[DISK_FILES_MAX];
    char names[DISK_FILES_MAX][16]; // "": the file is not open, or is temporary
    uint64_t scratch;               // bit i: file i is temporary
    uint64_t ours;                  // bit i: a blocking call has created or written file i
    uint64_t awaited;               // bit i: no earlier process can write to file i any more
    bool nameless;                  // all files are O_TMPFILE: the directory does not change
    bool warned;                    // about missing O_DIRECT
    bool identified;                // this process has recorded the identity of the files
    bool loaded; // the start is over: buffers were registered, or an operation was submitted
    struct disk_ring *ring;
    struct disk_threads *threads; // instead of the ring
    struct read_ahead *ahead;     // only until `loaded`
    uint32_t ahead_file;
    uint64_t read_bytes;  // by blocking calls
    double read_reported; // when they were last reported, or a file was opened
};

// ---------------------------------------------------------------- files

static double seconds_now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

// Once a second at most.
static bool is_report_due(double *reported) {
    double now = seconds_now();
    if (now - *reported <= 1.0) return false;
    *reported = now;
    return true;
}

static int open_file(const struct disk_uring *d, const char *name, int flags) {
    if (!d->nameless) return openat(d->directory_fd, name, flags | O_RDWR | O_CLOEXEC, 0600);
    errno = ENOENT;
    if (!(flags & O_CREAT)) return -1;
    return openat(d->directory_fd, ".", (flags & O_DIRECT) | O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

static int open_direct(struct disk_uring *d, const char *name, int flags) {
    int fd = open_file(d, name, flags | O_DIRECT);
    if (fd >= 0 || errno != EINVAL) return fd;
    fd = open_file(d, name, flags);
    if (fd >= 0 && !d->warned)
        log_line(LEVEL_WARNING,
                 "%s: the file system does not support O_DIRECT, so writes go through the "
                 "page cache",
                 d->directory);
    d->warned |= fd >= 0;
    return fd;
}

// If root creates a file in the directory of another user, that user's node must be able to use it.
static void give_to_owner(const struct disk_uring *d, int fd) {
    struct stat directory;
    if (geteuid() == 0 && fstat(d->directory_fd, &directory) == 0 && directory.st_uid != 0 &&
        fchown(fd, directory.st_uid, directory.st_gid) != 0)
        log_line(LEVEL_WARNING,
                 "%s: cannot change the owner of a new file to the owner of the directory: %s",
                 d->directory, strerror(errno));
}

// Writes zeros from `from` to `bytes`, and syncs the file. Reports progress if that takes long.
static int fill_with_zeros(const struct disk_uring *d, int fd, const char *name, uint64_t from,
                           uint64_t bytes) {
    uint8_t *zeros = aligned_alloc(4096, FILL_BYTES);
    if (zeros == NULL) return -ENOMEM;
    memset(zeros, 0, FILL_BYTES);
    double reported = seconds_now();
    int result = 0;
    for (uint64_t at = from; at < bytes && result == 0;) {
        uint64_t part = bytes - at < FILL_BYTES ? bytes - at : FILL_BYTES;
        ssize_t wrote = pwrite(fd, zeros, part, (off_t)at);
        if (wrote <= 0)
            result = wrote < 0 ? -errno : -ENOSPC;
        else
            at += (uint64_t)wrote;
        if (is_report_due(&reported))
            log_line(LEVEL_INFO, "preparing %s/%s: %llu of %llu MiB", d->directory, name,
                     (unsigned long long)(at >> 20), (unsigned long long)(bytes >> 20));
    }
    if (result == 0 && fsync(fd) != 0) result = -errno;
    free(zeros);
    return result;
}

static void keep_file(struct disk_uring *d, uint32_t file, int fd, const char *name) {
    assert(strlen(name) < sizeof *d->names);
    if (d->fds[file] >= 0) close(d->fds[file]); // from survey.c
    d->fds[file] = fd;
    strcpy(d->names[file], name);
    d->read_reported = seconds_now();
}

// The file is deleted at once, and disappears when it is closed.
static int open_scratch(struct disk_uring *d, uint32_t file) {
    int fd = open_file(d, "scratch", O_CREAT | O_TRUNC);
    if (fd < 0 || (!d->nameless && unlinkat(d->directory_fd, "scratch", 0) != 0)) {
        int result = -errno;
        if (fd >= 0) close(fd);
        return result;
    }
    keep_file(d, file, fd, "");
    d->scratch |= 1ull << file;
    return 0;
}

static void stop_reading_ahead(struct disk_uring *d) {
    read_ahead_close(d->ahead);
    d->ahead = NULL;
}

static int uring_await_writes(struct disk *disk, uint32_t file, const char *name) {
    struct disk_uring *d = (struct disk_uring *)disk;
    if (d->nameless) return 0;
    if (d->awaited >> file & 1) return 0; // by now, this process may have the file open itself
    int result = late_writes_await(d->directory_fd, d->directory, name);
    if (result == 0) d->awaited |= 1ull << file;
    return result;
}

static int uring_open(struct disk *disk, uint32_t file, const char *name, uint64_t bytes,
                      bool *created) {
    struct disk_uring *d = (struct disk_uring *)disk;
    stop_reading_ahead(d);
    if (name == NULL) {
        *created = true;
        return open_scratch(d, file);
    }
    struct stat info;
    int fd = open_direct(d, name, 0);
    *created = fd < 0 && errno == ENOENT;
    if (*created && bytes > 0) fd = open_direct(d, name, O_CREAT);
    if (fd < 0) return -errno;
    if (*created) give_to_owner(d, fd);
    int result = fstat(fd, &info) != 0 ? -errno : 0;
    if (result == 0 && bytes > 0 && info.st_size == 0) disk_blocks_keep_in_place(fd);
    // Threads end with their process, so they work on systems without such locks.
    if (result == 0 && d->threads == NULL) result = late_writes_announce(fd);
    // A process that was killed may have left data in the page cache that is not durable yet.
    if (result == 0 && d->warned && fdatasync(fd) != 0) result = -errno;
    // The file is short if an earlier start was interrupted while it created the file.
    uint64_t have = (uint64_t)info.st_size & ~4095ull;
    if (result == 0 && have < bytes) {
        d->ours |= 1ull << file;
        result = fill_with_zeros(d, fd, name, have, bytes);
    }
    // Even if the file exists: an earlier start may have been killed before it synced the
    // directory.
    if (result == 0 && bytes > 0 && fsync(d->directory_fd) != 0) result = -errno;
    if (result != 0) {
        close(fd);
        return result;
    }
    keep_file(d, file, fd, name);
    return 0;
}

static int64_t uring_size(struct disk *disk, uint32_t file) {
    struct stat info;
    if (fstat(((struct disk_uring *)disk)->fds[file], &info) != 0) return -errno;
    return info.st_size;
}

static struct disk_job read_job(const struct disk_uring *d, uint32_t file, uint64_t offset,
                                void *buffer, uint32_t bytes, uint64_t cookie) {
    return (struct disk_job){d->fds[file], DISK_READ, {buffer, bytes}, offset, cookie, file};
}

static struct disk_job write_job(const struct disk_uring *d, uint32_t file, uint64_t offset,
                                 const void *buffer, uint32_t bytes, uint64_t cookie) {
    struct disk_job job = read_job(d, file, offset, (void *)(uintptr_t)buffer, bytes, cookie);
    job.kind = d->scratch >> file & 1 ? DISK_WRITE : DISK_WRITE_DURABLE;
    return job;
}

// A large snapshot or log can take minutes.
static void report_reading(struct disk_uring *d, uint32_t bytes) {
    d->read_bytes += bytes;
    if (d->read_bytes >= REPORTED_READ_BYTES && is_report_due(&d->read_reported))
        log_line(LEVEL_INFO, "recovering %s: %llu MiB read", d->directory,
                 (unsigned long long)(d->read_bytes >> 20));
}

static int32_t uring_read(struct disk *disk, uint32_t file, uint64_t offset, void *buffer,
                          uint32_t bytes) {
    struct disk_uring *d = (struct disk_uring *)disk;
    report_reading(d, bytes);
    if (bytes >= LARGE_READ_BYTES && !d->loaded) {
        if (file != d->ahead_file) stop_reading_ahead(d);
        if (d->ahead == NULL) d->ahead = read_ahead_open(d->fds[file]);
        d->ahead_file = file;
        if (d->ahead != NULL && read_ahead_get(d->ahead, offset, buffer, bytes))
            return (int32_t)bytes;
    }
    return disk_job_run(read_job(d, file, offset, buffer, bytes, 0)).result;
}

static int32_t uring_write(struct disk *disk, uint32_t file, uint64_t offset, const void *buffer,
                           uint32_t bytes) {
    struct disk_uring *d = (struct disk_uring *)disk;
    d->ours |= 1ull << file;
    stop_reading_ahead(d);
    return disk_job_run(write_job(d, file, offset, buffer, bytes, 0)).result;
}

// ---------------------------------------------------------------- submitted operations

static int uring_register(struct disk *disk, void *const *buffers, const uint32_t *bytes,
                          uint32_t count) {
    struct disk_uring *d = (struct disk_uring *)disk;
    stop_reading_ahead(d);
    d->loaded = true;
    return d->ring != NULL ? disk_ring_register(d->ring, buffers, bytes, count) : 0;
}

static bool submit_job(struct disk_uring *d, struct disk_job job) {
    assert(job.fd >= 0 && "the file is open");
    assert(((uintptr_t)job.part.iov_base | job.part.iov_len | job.offset) % 4096 == 0 &&
           "an interrupted write damages no block but its own");
    d->loaded = true;
    return d->ring != NULL ? disk_ring_submit(d->ring, job) : disk_threads_submit(d->threads, job);
}

static bool uring_submit_write(struct disk *disk, uint32_t file, uint64_t offset,
                               const void *buffer, uint32_t bytes, uint64_t cookie) {
    struct disk_uring *d = (struct disk_uring *)disk;
    return submit_job(d, write_job(d, file, offset, buffer, bytes, cookie));
}

static bool uring_submit_read(struct disk *disk, uint32_t file, uint64_t offset, void *buffer,
                              uint32_t bytes, uint64_t cookie) {
    struct disk_uring *d = (struct disk_uring *)disk;
    return submit_job(d, read_job(d, file, offset, buffer, bytes, cookie));
}

static uint32_t uring_poll(struct disk *disk, struct disk_completion *completions, uint32_t max) {
    struct disk_uring *d = (struct disk_uring *)disk;
    return d->ring != NULL ? disk_ring_poll(d->ring, completions, max)
                           : disk_threads_poll(d->threads, completions, max);
}

static int uring_wait_fd(struct disk *disk) {
    struct disk_uring *d = (struct disk_uring *)disk;
    return d->ring != NULL ? disk_ring_wait_fd(d->ring) : disk_threads_wait_fd(d->threads);
}

void disk_uring_use_workers(struct disk *disk) {
    struct disk_uring *d = (struct disk_uring *)disk;
    if (d->ring != NULL) disk_ring_use_workers(d->ring);
}

bool disk_uring_lacks_threads(const struct disk *disk) {
    const struct disk_uring *d = (const struct disk_uring *)disk;
    return d->ring != NULL && disk_ring_lacks_threads(d->ring);
}

bool disk_uring_is_busy(const struct disk *disk) {
    const struct disk_uring *d = (const struct disk_uring *)disk;
    return d->ring != NULL ? disk_ring_is_busy(d->ring) : disk_threads_are_busy(d->threads);
}

// The threads need the CPU that polling would take.
bool disk_uring_gains_from_polling(const struct disk *disk) {
    const struct disk_uring *d = (const struct disk_uring *)disk;
    return d->ring != NULL && disk_ring_is_busy(d->ring);
}

// ---------------------------------------------------------------- identity, space and closing

static uint64_t uring_identity(struct disk *disk) {
    struct disk_uring *d = (struct disk_uring *)disk;
    int fds[DISK_FILES_MAX];
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++) fds[i] = d->scratch >> i & 1 ? -1 : d->fds[i];
    d->identified = true;
    return disk_identity(d->lock_fd, fds, d->ours);
}

// A process that has dropped its privileges may be unable to follow the path.
static bool is_lost(const struct disk_uring *d, int fd, const char *name, char *path,
                    size_t bytes) {
    struct stat open, named;
    snprintf(path, bytes, "%s/%s", d->directory, name);
    if (fstat(fd, &open) != 0) return errno == ESTALE;
    if (stat(path, &named) != 0) return errno == ENOENT || errno == ENOTDIR || open.st_nlink == 0;
    return named.st_dev != open.st_dev || named.st_ino != open.st_ino;
}

bool disk_uring_find_lost_file(const struct disk *disk, char *path, size_t bytes) {
    const struct disk_uring *d = (const struct disk_uring *)disk;
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++)
        if (d->names[i][0] != 0 && is_lost(d, d->fds[i], d->names[i], path, bytes)) return true;
    return is_lost(d, d->lock_fd, "lock", path, bytes);
}

static void uring_unshare(struct disk *disk) { // copies blocks that files share with reflinks
    struct disk_uring *d = (struct disk_uring *)disk;
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++)
        if (d->fds[i] >= 0 && i != DISK_FILE_STILL && disk_blocks_unshare(d->fds[i], d->directory))
            d->ours |= 1ull << i;
}

static void uring_close(struct disk *disk) {
    struct disk_uring *d = (struct disk_uring *)disk;
    stop_reading_ahead(d);
    disk_threads_close(d->threads);
    disk_ring_close(d->ring);
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++)
        if (d->fds[i] >= 0) close(d->fds[i]);
    if (d->identified) disk_identity_leave(d->lock_fd);
    if (d->lock_fd >= 0) close(d->lock_fd);
    if (d->directory_fd >= 0) close(d->directory_fd);
    free(d);
}

// A failed fallocate() keeps what it has got, and would take the last free space. So ask first.
static int uring_reserve(struct disk *disk, uint32_t first_file, uint64_t bytes) {
    const int *fds = ((struct disk_uring *)disk)->fds + first_file;
    struct statvfs system;
    uint64_t missing = 0;
    for (uint32_t i = 0; i < 2; i++) {
        struct stat file;
        if (fstat(fds[i], &file) != 0) return -errno;
        if ((uint64_t)file.st_blocks * 512 < bytes)
            missing += bytes - (uint64_t)file.st_blocks * 512;
    }
    if (missing == 0) return 0;
    if (fstatvfs(fds[0], &system) != 0) return -errno;
    if (system.f_blocks > 0 && (uint64_t)system.f_bavail * system.f_frsize < missing)
        return -ENOSPC;
    for (uint32_t i = 0; i < 2; i++)
        if (fallocate(fds[i], FALLOC_FL_KEEP_SIZE, 0, (off_t)bytes) != 0) return -errno;
    return 0;
}

static uint64_t uring_occupied(struct disk *disk, uint32_t file) {
    struct stat info;
    if (fstat(((struct disk_uring *)disk)->fds[file], &info) != 0) return 0;
    return (uint64_t)info.st_blocks * 512;
}

// Truncating also frees the space behind the end of a file, which a hole does not on ext4.
static int uring_trim(struct disk *disk, uint32_t file, uint64_t bytes) {
    int fd = ((struct disk_uring *)disk)->fds[file];
    struct stat info;
    if (fstat(fd, &info) != 0) return -errno;
    return ftruncate(fd, (off_t)bytes < info.st_size ? (off_t)bytes : info.st_size) == 0 ? 0
                                                                                         : -errno;
}

static const struct disk_ops uring_ops = {
    .await_writes = uring_await_writes,
    .open = uring_open,
    .size = uring_size,
    .read = uring_read,
    .write = uring_write,
    .register_buffers = uring_register,
    .submit_write = uring_submit_write,
    .submit_read = uring_submit_read,
    .poll = uring_poll,
    .wait_fd = uring_wait_fd,
    .identity = uring_identity,
    .unshare = uring_unshare,
    .reserve = uring_reserve,
    .occupied = uring_occupied,
    .trim = uring_trim,
    .close = uring_close,
};

// ---------------------------------------------------------------- opening

// A new directory must be on disk itself. Otherwise a power failure can remove it with all files.
static void sync_parent(const char *directory) {
    char parent[512];
    snprintf(parent, sizeof parent, "%s", directory);
    char *slash = strrchr(parent, '/');
    if (slash == NULL)
        snprintf(parent, sizeof parent, ".");
    else if (slash == parent)
        slash[1] = 0;
    else
        *slash = 0;
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return;
    fsync(fd);
    close(fd);
}

static bool choose_ring_or_threads(struct disk_uring *d, char error[256]) {
    static bool warned; // once for all groups and nodes of a process
    d->ring = disk_ring_open(d->fds);
    if (d->ring != NULL) return true;
    int refusal = errno;
    d->threads = disk_threads_open();
    if (d->threads == NULL)
        snprintf(error, 256, "cannot start threads for the disk: %s", thread_error_text(errno));
    else if (!warned)
        log_line(LEVEL_WARNING,
                 "the kernel refuses io_uring (%s), so threads write to the disk instead. "
                 "That is as safe, but slower. To use io_uring, check sysctl "
                 "kernel.io_uring_disabled, the container's seccomp profile and the limit of "
                 "locked memory",
                 strerror(refusal));
    warned = true;
    return d->threads != NULL;
}

static int open_lock(const struct disk_uring *d) {
    int fd = open_file(d, "lock", 0);
    if (fd >= 0 || errno != ENOENT) return fd;
    fd = open_file(d, "lock", O_CREAT);
    if (fd >= 0) give_to_owner(d, fd);
    return fd;
}

static struct disk *open_disk(const char *directory, bool nameless, char error[256]) {
    struct disk_uring *d = calloc(1, sizeof *d);
    if (d == NULL) return NULL;
    d->disk.ops = &uring_ops;
    d->nameless = nameless;
    d->directory_fd = d->lock_fd = -1;
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++) d->fds[i] = -1;
    snprintf(d->directory, sizeof d->directory, "%s", directory);
    if (!nameless && mkdir(directory, 0700) != 0 && errno != EEXIST) {
        snprintf(error, 256,
                 "cannot create %.150s: %s. Its parent directory must exist and be writable",
                 directory, strerror(errno));
        uring_close(&d->disk);
        return NULL;
    }
    sync_parent(directory); // even if it exists: an earlier start may have been killed before this
    d->directory_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (d->directory_fd >= 0) d->lock_fd = open_lock(d);
    if (d->lock_fd < 0) {
        snprintf(error, 256,
                 "cannot use %.150s: %s. It must be a directory that this user can write to",
                 directory, strerror(errno));
        uring_close(&d->disk);
        return NULL;
    }
    if (flock(d->lock_fd, LOCK_EX | LOCK_NB) != 0) {
        snprintf(
            error, 256,
            "%.150s is in use by another node: stop that node, or give each node its own data_dir",
            directory);
        uring_close(&d->disk);
        return NULL;
    }
    if (choose_ring_or_threads(d, error)) return &d->disk;
    uring_close(&d->disk);
    return NULL;
}

struct disk *disk_uring_open(const char *directory, char error[256]) {
    return open_disk(directory, false, error);
}

struct disk *disk_uring_open_nameless(const char *directory, char error[256]) {
    return open_disk(directory, true, error);
}
