// Reads and writes on a few threads, for hosts that do not allow io_uring, such as containers with
// Docker's default profile. One thread submits and polls, and it never waits for the disk.
#ifndef CONCLAVE_DISK_THREADS_H
#define CONCLAVE_DISK_THREADS_H

#include "disk_job.h"

struct disk_threads *disk_threads_open(void); // NULL: see errno
void disk_threads_close(
    struct disk_threads *threads); // waits for the jobs that have begun. NULL is allowed
// These three work like those of struct disk_ops.
bool disk_threads_submit(struct disk_threads *threads, struct disk_job job);
uint32_t disk_threads_poll(struct disk_threads *threads, struct disk_completion *completions,
                           uint32_t max);
int disk_threads_wait_fd(const struct disk_threads *threads);
bool disk_threads_are_busy(const struct disk_threads *threads);

#endif
