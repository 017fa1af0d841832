// Detects data directories whose files were copied or restored.
#ifndef CONCLAVE_DISK_IDENTITY_H
#define CONCLAVE_DISK_IDENTITY_H

#include "disk.h"

// Returns the number that is recorded in `lock_fd`. If one of the files in `fds` (-1: not open) was
// replaced or restored since then, records and returns a new number. Bit i of `ours`: this process
// has created or written file i. 0: the number can't be recorded.
uint64_t disk_identity(int lock_fd, const int fds[DISK_FILES_MAX], uint64_t ours);
// When the process stops: makes copies that were taken while it ran look old.
void disk_identity_leave(int lock_fd);

#endif
