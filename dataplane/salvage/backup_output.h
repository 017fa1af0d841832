// Where a new backup goes: into a file, or into a stream such as a pipe.
//
// Unfinished files have no name, so nothing stays behind, however the process ends. A link is followed,
// and only a regular file is ever replaced. Errors are as in backup_file.h.
#ifndef CONCLAVE_BACKUP_OUTPUT_H
#define CONCLAVE_BACKUP_OUTPUT_H

#include <limits.h>
#include <stddef.h>

#include "salvage.h"

struct backup_output {
    int stream;          // -1: the backup becomes the file `path`
    char path[PATH_MAX]; // not a link
};

// Waits for the reader of a named pipe. If this succeeds, call backup_output_close().
bool backup_output_open(struct backup_output *output, const char *path, char error[SALVAGE_ERROR]);
void backup_output_close(struct backup_output *output);
// A new file without a name: beside the output, or in memory for a stream. -1: failed.
int backup_output_scratch(const struct backup_output *output, char error[SALVAGE_ERROR]);
// Makes such a file the output, durably. `bytes` is its whole content.
bool backup_output_deliver(const struct backup_output *output, int scratch, const void *bytes,
                           size_t length, char error[SALVAGE_ERROR]);

bool backup_write_all(int fd, const void *bytes, size_t length); // false: see errno
bool backup_cannot_write(char error[SALVAGE_ERROR]);             // tells errno, and returns false

#endif
