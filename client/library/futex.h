// A sleep on a word of memory. Unlike the wait for a condition variable, a signal ends it.
#ifndef CONCLAVE_CLIENT_FUTEX_H
#define CONCLAVE_CLIENT_FUTEX_H

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "clocks.h"

#define FUTEX_SLEEP 128 // FUTEX_WAIT_PRIVATE and FUTEX_WAKE_PRIVATE, which musl lacks
#define FUTEX_ROUSE 129

// Sleeps if the word is 1, for at most wait_ns, and perhaps for less. False: a signal has come.
static inline bool futex_sleep(_Atomic uint32_t *word, uint64_t wait_ns) {
    const struct timespec wait = clock_timespec(wait_ns);
    return syscall(SYS_futex, word, FUTEX_SLEEP, 1, &wait) == 0 || errno != EINTR;
}

// Clear the word first. Its memory may have been freed since.
static inline void futex_wake(_Atomic uint32_t *word) {
    (void)syscall(SYS_futex, word, FUTEX_ROUSE, 1);
}

#endif
