// Ends a sleep on time although the process was stopped or the machine was suspended meanwhile.
//
// After SIGSTOP, a freezer or a debugger, Linux resumes ppoll() with the time that was left, and so
// does poll() on most processors. Neither counts the time of a suspend. A timerfd on CLOCK_BOOTTIME
// goes on through all of these, so whoever sleeps also waits for that descriptor.
#ifndef CONCLAVE_ALARM_H
#define CONCLAVE_ALARM_H

#include <sys/timerfd.h>
#include <unistd.h>

#include "clocks.h"

struct alarm { // starts zeroed. A child of fork() shares it, and must close its copy
    bool is_open;
    int fd;
    uint64_t time_ns; // of CLOCK_BOOTTIME
};

// Call this before you read the clock for a wait. Then a pause can't prolong the wait.
static inline uint64_t alarm_now_ns(void) {
    return clock_read_ns(CLOCK_BOOTTIME);
}

// Returns a descriptor that is readable wait_ns after now_ns, or earlier: an alarm that is set for
// an earlier time stays, so that most sleeps need no system call. -1, which poll() ignores: the
// process has no free descriptor now.
static inline int alarm_set(struct alarm *alarm, uint64_t now_ns, uint64_t wait_ns) {
    uint64_t time_ns = now_ns + wait_ns;
    if (!alarm->is_open) {
        int fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
        if (fd < 0) return -1;
        *alarm = (struct alarm){.is_open = true, .fd = fd};
    }
    if (alarm->time_ns > now_ns && alarm->time_ns <= time_ns) return alarm->fd;
    const struct itimerspec time = {.it_value = clock_timespec(time_ns)};
    if (timerfd_settime(alarm->fd, TFD_TIMER_ABSTIME, &time, NULL) != 0) return -1;
    alarm->time_ns = time_ns;
    return alarm->fd;
}

static inline void alarm_close(struct alarm *alarm) {
    if (alarm->is_open) (void)close(alarm->fd);
    alarm->is_open = false;
}

#endif
