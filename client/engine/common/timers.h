// The timers of one kind of object, in a binary heap. A timer is a field of its object. A zeroed
// timer does not run.
#ifndef CONCLAVE_CLIENT_TIMERS_H
#define CONCLAVE_CLIENT_TIMERS_H

#include <stddef.h>
#include <stdint.h>

#define NEVER UINT64_MAX

static inline uint64_t time_add(uint64_t time_ns, uint64_t more_ns) { // NEVER stays NEVER
    return time_ns + more_ns < time_ns ? NEVER : time_ns + more_ns;
}

struct timer {
    uint32_t position; // in the heap; 0: the timer does not run
};

struct timer_entry {
    uint64_t time_ns;
    struct timer *timer;
};

struct timers {
    struct timer_entry *heap; // from position 1 on, with room for all timers
    uint32_t count;
};

// The timer fires at this time, unless it is already set to an earlier one.
void timer_wake_at(struct timers *timers, struct timer *timer, uint64_t time_ns);
void timer_stop(struct timers *timers, struct timer *timer);

// Has this time come? If not, the timer fires then at the latest.
static inline bool timer_is_due(struct timers *timers, struct timer *timer, uint64_t time_ns,
                                uint64_t now_ns) {
    if (time_ns > now_ns) timer_wake_at(timers, timer, time_ns);
    return time_ns <= now_ns;
}

static inline uint64_t timers_next_ns(const struct timers *timers) {
    return timers->count ? timers->heap[1].time_ns : NEVER;
}

static inline uint64_t timer_next_ns(const struct timers *timers, const struct timer *timer) {
    return timer->position ? timers->heap[timer->position].time_ns : NEVER;
}

// Stops the earliest timer and returns it. At least one must be running.
static inline struct timer *timers_take_next(struct timers *timers) {
    struct timer *timer = timers->heap[1].timer;
    timer_stop(timers, timer);
    return timer;
}

// Calls tick(owner, timer) for each timer that is due. Callbacks may set timers that are due at
// once, and the limit keeps them from doing so for ever. They may also advance the time.
#define TIMERS_FIRE(timers, now_ns, tick, owner)                                                   \
    for (uint32_t left = (timers)->count; left > 0 && timers_next_ns(timers) <= (now_ns); left--)  \
    tick(owner, timers_take_next(timers))

#endif
