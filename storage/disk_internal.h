// What the files of the real disk (disk.h) share only with each other.
#ifndef CONCLAVE_STORAGE_DISK_INTERNAL_H
#define CONCLAVE_STORAGE_DISK_INTERNAL_H

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base.h"
#include "disk.h"

// ---------------------------------------------------------------- disk_blocks.c
// Makes sure that overwriting a file needs no new space, so that a full disk cannot stop the log.
// disk_examine() of disk.h tells where that is not so.

// Asks Btrfs to overwrite this file in place. The request works only while the file is empty.
void disk_blocks_keep_in_place(int fd);
// Copies the blocks that the file shares with another one, if there is room and the file system can
// do that. The content stays the same. True: the file's times may have changed.
bool disk_blocks_unshare(int fd, const char *directory);

// ---------------------------------------------------------------- disk_identity.c
// Detects data directories whose files were copied or restored.

// Returns the number that is recorded in `lock_fd`. If one of the files in `fds` (-1: not open) was
// replaced or restored since then, records and returns a new number. Bit i of `ours`: this process
// has created or written file i. 0: the number can't be recorded.
uint64_t disk_identity(int lock_fd, const int fds[DISK_FILES_MAX], uint64_t ours);
// When the process stops: makes copies that were taken while it ran look old.
void disk_identity_leave(int lock_fd);

// ---------------------------------------------------------------- disk_job.c
// One read or write of the real disk, and the rule for when it is tried again. The ring, the
// threads and the blocking calls share that rule.

// A device that only ever says "try again" must end the node with a message.
#define DISK_JOB_RETRIES_MAX 1000u
// The kernel has tried several times to start a worker before it gives a job back.
#define DISK_JOB_CANCELS_MAX 8u

struct disk_job {
    int fd;
    enum { DISK_READ, DISK_WRITE, DISK_WRITE_DURABLE } kind;
    struct iovec part; // what is left to do
    uint64_t offset, cookie;
    uint32_t file;    // the number of `fd`
    uint32_t written; // by earlier attempts
    uint32_t retries;
    uint32_t cancels; // of those: because the ring had no worker
};

// Takes the result of an attempt: bytes or -errno. True: the job needs another attempt.
bool disk_job_continues(struct disk_job *job, int32_t result);
// For the result of the last attempt.
struct disk_completion disk_job_completion(const struct disk_job *job, int32_t result);
// Does the job with system calls. Blocks.
struct disk_completion disk_job_run(struct disk_job job);

// ---------------------------------------------------------------- disk_ring.c
// Reads and writes with io_uring. One thread opens the ring. Then one thread, which may be another
// one, submits and polls. The kernel's workers run on the CPUs of the thread that opened the ring.

// `fds`: the files by their numbers, or -1. The ring reads them when it is first used, and they
// must not change after that. NULL: see errno.
struct disk_ring *disk_ring_open(const int fds[DISK_FILES_MAX]);
void disk_ring_close(struct disk_ring *ring);       // NULL is allowed
void disk_ring_use_workers(struct disk_ring *ring); // IOSQE_ASYNC for all operations
// These four work like those of struct disk_ops.
int disk_ring_register(struct disk_ring *ring, void *const *buffers, const uint32_t *bytes,
                       uint32_t count);
bool disk_ring_submit(struct disk_ring *ring, struct disk_job job);
uint32_t disk_ring_poll(struct disk_ring *ring, struct disk_completion *completions, uint32_t max);
int disk_ring_wait_fd(struct disk_ring *ring);
bool disk_ring_is_busy(const struct disk_ring *ring); // some operation has not been returned yet
bool disk_ring_lacks_threads(const struct disk_ring *ring); // any thread may ask

// ---------------------------------------------------------------- disk_tag.c
// Tags: one block that is allocated far behind the end of a file. The block has no content, so no
// backup has it. A tag stays when the file is written or its metadata changes, and goes when the
// file is truncated, even to its own size.

#define DISK_TAG_PLACES 65536u // a tag is at a place from 1 to this

// Adds a tag, and makes it durable. False: the file system can't do that, or is full.
bool disk_tag_add(int fd, uint32_t place);
bool disk_tag_is_at(int fd, uint32_t place);

// ---------------------------------------------------------------- disk_threads.c
// Reads and writes on a few threads, for hosts that do not allow io_uring, such as containers with
// Docker's default profile. One thread submits and polls, and it never waits for the disk.

struct disk_threads *disk_threads_open(void); // NULL: see errno
// Waits for the jobs that have begun. NULL is allowed.
void disk_threads_close(struct disk_threads *threads);
// These three work like those of struct disk_ops.
bool disk_threads_submit(struct disk_threads *threads, struct disk_job job);
uint32_t disk_threads_poll(struct disk_threads *threads, struct disk_completion *completions,
                           uint32_t max);
int disk_threads_wait_fd(const struct disk_threads *threads);
bool disk_threads_are_busy(const struct disk_threads *threads);

// ---------------------------------------------------------------- late_writes.c
// Keeps the writes of a process that has ended from landing after those of the next one.

// Makes late_writes_await() wait for this file until it is closed, and all its writes have ended.
// 0 or -errno.
int late_writes_announce(int fd);

// Blocks until no other process can write to the file `name` in the directory, and logs a warning
// if that takes long. `directory` is only for that message. 0, or -EINTR if the process was told to
// stop.
int late_writes_await(int directory_fd, const char *directory, const char *name);

// ---------------------------------------------------------------- read_ahead.c
// Reads ahead of large blocking reads, so that the disk works while a start checks what it has
// read. The kernel does not do that for files with O_DIRECT.

struct read_ahead;

// For one open file, to which nothing may write until read_ahead_close(). NULL: not available.
struct read_ahead *read_ahead_open(int fd);
void read_ahead_close(struct read_ahead *ahead); // accepts NULL
// False: not all bytes could be read this way. The caller reads them itself, and learns why.
bool read_ahead_get(struct read_ahead *ahead, uint64_t offset, uint8_t *buffer, uint32_t bytes);

#endif
