// For the main() of programs that may be started with standard input, output or error closed.
#ifndef CONCLAVE_STANDARD_FILES_H
#define CONCLAVE_STANDARD_FILES_H

#include <fcntl.h>
#include <unistd.h>

// Keeps sockets and files from getting the numbers 0 to 2. The placeholders behave like closed
// descriptors: reading and writing fail with EBADF, and other programs don't inherit them. With
// /dev/null in their place, a backup to /dev/stdout would seem to succeed.
static inline void standard_files_reserve(void) {
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0) (void)open("/", O_PATH | O_CLOEXEC); // the lowest free number
}

#endif
