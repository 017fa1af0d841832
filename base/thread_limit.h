// What to tell the operator when the system refuses a thread.
#ifndef CONCLAVE_THREAD_LIMIT_H
#define CONCLAVE_THREAD_LIMIT_H

#include <errno.h>
#include <string.h>

#define THREAD_LIMIT_TEXT                                                                          \
    "the limit of threads is reached. Raise it: see `ulimit -u`, systemd's TasksMax, or the "      \
    "container's limit of processes"

// strerror() for the result of pthread_create().
static inline const char *thread_error_text(int error) {
    return error == EAGAIN ? THREAD_LIMIT_TEXT : strerror(error);
}

#endif
