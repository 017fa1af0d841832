// The interface between the store and a real or simulated disk.
//
// All files are in one directory. The caller gives them numbers from 0 to DISK_FILES_MAX - 1.
// Offsets, lengths and buffers are multiples of 4096. Errors are -errno.
//
// await_writes, open, size, read, write and identity block: use them only at start. Submitted
// operations complete in any order, even after their process has ended. If a write reports its full
// length, it is durable (O_DIRECT with RWF_DSYNC).
#ifndef CONCLAVE_DISK_H
#define CONCLAVE_DISK_H

#include <stddef.h>
#include <stdint.h>

#include "thread_limit.h"

#define DISK_FILES_MAX 40u
#define DISK_QUEUE     64u // operations in flight
// The file with this number is only written when it is created.
#define DISK_FILE_STILL 39u
// Only this file and the next one grow after they were opened.
#define DISK_FILE_GROWING 37u

struct disk_completion {
    uint64_t cookie;
    int32_t result;   // bytes, or -errno
    uint32_t retries; // how often the kernel had to be asked again
};

struct disk;

struct disk_ops {
    // Waits until all writes that earlier processes have submitted for `name` have ended. Call this
    // before the file is opened as number `file`. 0, or -EINTR if the process was told to stop. May
    // be NULL.
    int (*await_writes)(struct disk *disk, uint32_t file, const char *name);
    // Opens `name` as number `file`. If it does not exist and bytes > 0, creates it. Fills it with
    // zeros up to `bytes`, and syncs it and the directory. *created: it did not exist. 0 or -errno.
    // If name is NULL, creates an empty temporary file, which disappears when the process ends.
    // Such a file need not survive a crash, so its writes do not wait for the device.
    int (*open)(struct disk *disk, uint32_t file, const char *name, uint64_t bytes, bool *created);
    int64_t (*size)(struct disk *disk, uint32_t file);
    int32_t (*read)(struct disk *disk, uint32_t file, uint64_t offset, void *buffer,
                    uint32_t bytes);
    int32_t (*write)(struct disk *disk, uint32_t file, uint64_t offset, const void *buffer,
                     uint32_t bytes);
    int (*register_buffers)(struct disk *disk, void *const *buffers, const uint32_t *bytes,
                            uint32_t count);
    // False: the queue is full. Operations are faster with registered buffers.
    bool (*submit_write)(struct disk *disk, uint32_t file, uint64_t offset, const void *buffer,
                         uint32_t bytes, uint64_t cookie);
    bool (*submit_read)(struct disk *disk, uint32_t file, uint64_t offset, void *buffer,
                        uint32_t bytes, uint64_t cookie);
    // Starts the submitted operations and returns the finished ones, without waiting.
    uint32_t (*poll)(struct disk *disk, struct disk_completion *completions, uint32_t max);
    // Readable when an operation has finished. Ask again after each poll. -1: call poll.
    int (*wait_fd)(struct disk *disk);
    // A number that changes if the files are copied or restored, but not if this node writes to
    // them, or if only their metadata changes. Call it at start, when all files are open, and again after the last blocking write.
    // NULL or 0: not known.
    uint64_t (*identity)(struct disk *disk);
    // Gives the open files blocks of their own, if they share some with copies. Call it at start,
    // between the two calls of identity. Blocks. May be NULL.
    void (*unshare)(struct disk *disk);
    // Allocates space for the first `bytes` of two files with consecutive numbers, and keeps their
    // sizes. Blocks, but any one thread may call it at any time. 0 or -errno. May be NULL.
    int (*reserve)(struct disk *disk, uint32_t first_file, uint64_t bytes);
    // The space that a file occupies, with what is reserved. Any one thread may call it. May be NULL.
    uint64_t (*occupied)(struct disk *disk, uint32_t file);
    // Frees all of a file behind its first `bytes`, and all that is reserved. Blocks. Any one thread
    // may call it while nobody writes to the file. 0 or -errno. NULL if `occupied` is.
    int (*trim)(struct disk *disk, uint32_t file, uint64_t bytes);
    void (*close)(struct disk *disk);
};

struct disk {
    const struct disk_ops *ops;
};

// Opens `directory` with io_uring, and creates it if necessary. Locks it, so no other node can use
// it. NULL: see `error`.
struct disk *disk_uring_open(const char *directory, char error[256]);
// An empty disk on the file system of an existing directory. Its files have no names (O_TMPFILE),
// so the directory does not change, and they disappear however the process ends. NULL: see `error`.
struct disk *disk_uring_open_nameless(const char *directory, char error[256]);
// Makes workers of the kernel begin all operations (IOSQE_ASYNC). Each then takes a little longer, but
// a file system or a device that is busy cannot block the thread that polls.
void disk_uring_use_workers(struct disk *disk);
// Whether an operation has failed only because the kernel could not start a worker for it. That can
// happen without disk_uring_use_workers() too. Its result was -EAGAIN. Any thread may call this.
bool disk_uring_lacks_threads(const struct disk *disk);
#define DISK_LACKS_THREADS_TEXT "io_uring cannot start a worker, because " THREAD_LIMIT_TEXT
// Whether an open file was deleted, moved or replaced, so that a start would not find it. `path` then
// has its name. Blocks. After the start, any thread may call it.
bool disk_uring_find_lost_file(const struct disk *disk, char *path, size_t bytes);
bool disk_uring_is_busy(const struct disk *disk); // an operation is in flight
// Whether an operation is in flight whose end a thread that polls sees sooner than one that sleeps.
bool disk_uring_gains_from_polling(const struct disk *disk);

// Opens `directory` without changing anything in it: writes stay in memory until it is closed. Only
// blocking calls work. NULL: see `error` and errno. EBUSY: a node is using the directory.
struct disk *disk_view_open(const char *directory, char error[256]);

enum disk_weakness {
    DISK_SOUND,
    DISK_UNKNOWN,   // the directory cannot be read
    DISK_IN_MEMORY, // nothing survives a restart of the machine
    // With these two, writes to the log need new space, so they fail on a full disk.
    DISK_COPIES_ON_WRITE,
    DISK_SHARES_BLOCKS,
};
struct disk_findings {
    enum disk_weakness weakness;
    const char *file_system; // "XFS", or "the file system"
};
// Looks at a directory, and at the log in it if there is one. A node may be using it.
struct disk_findings disk_examine(const char *directory);

#endif
