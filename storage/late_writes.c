// A write that io_uring has begun goes on when its process ends, for as long as the device or an I/O
// limit holds it back. The lock of the directory is free at once. So the next process could append
// to the log, and the old write would then land on top of acknowledged entries.
//
// But each operation keeps its open file alive, and with it the locks that belong to that open file
// (F_OFD_SETLK). So a process locks every file that it writes, and the next one waits until these
// locks are gone.
//
// Everything else that changes a directory is a system call, on the polling thread or on one of
// disk_threads.c. A process keeps the lock of the directory until all its threads have returned.
#include "disk_internal.h"

#include <signal.h>
#include <time.h>

#include "logging.h"

#define PAUSE_MS 2u
// The kernel needs some milliseconds to take down any ring. That is not worth a message.
#define FIRST_REPORT_MS 500u
#define REPORT_MS       30000u

int late_writes_announce(int fd) { // takes the lock that the next process waits for
    struct flock shared = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
    return fcntl(fd, F_OFD_SETLK, &shared) == 0 ? 0 : -errno;
}

static bool is_announced(int fd) {
    struct flock other = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    return fcntl(fd, F_OFD_GETLK, &other) == 0 && other.l_type != F_UNLCK;
}

// A server blocks these signals from its start on.
static bool is_told_to_stop(void) {
    sigset_t pending;
    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

int late_writes_await(int directory_fd, const char *directory, const char *name) {
    const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000000l};
    int fd = openat(directory_fd, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK), result = 0;
    if (fd < 0) return 0; // the caller finds out why when it opens the file
    for (uint64_t ms = 0; result == 0 && is_announced(fd); ms += PAUSE_MS) {
        if (ms % REPORT_MS == FIRST_REPORT_MS)
            log_line(LEVEL_WARNING,
                     "waiting until earlier writes to %s/%s have ended. If this lasts, "
                     "check the disk and its I/O limits",
                     directory, name);
        if (is_told_to_stop()) result = -EINTR;
        nanosleep(&pause, NULL);
    }
    close(fd);
    return result;
}
