// Keeps the writes of a process that has ended from landing after those of the next one.
#ifndef CONCLAVE_LATE_WRITES_H
#define CONCLAVE_LATE_WRITES_H

// Makes late_writes_await() wait for this file until it is closed, and all its writes have ended.
// 0 or -errno.
int late_writes_announce(int fd);

// Blocks until no other process can write to the file `name` in the directory, and logs a warning
// if that takes long. `directory` is only for that message. 0, or -EINTR if the process was told to
// stop.
int late_writes_await(int directory_fd, const char *directory, const char *name);

#endif
