// Abandons work that takes too long, wherever it is. A hook of Lua could not stop a pattern match or a sort.
//
// While work runs, a timer signals this thread every millisecond, and the handler jumps out of the work when it has had
// its ticks. A thread that is not running gets only one signal afterwards, so a busy machine stops no script. The work
// must own nothing but memory that the caller can free. It holds the watchdog around all other code, such as malloc().
// Only the thread of the event loop may use it.
#ifndef CONCLAVE_GATEWAY_REDIS_WATCHDOG_H
#define CONCLAVE_GATEWAY_REDIS_WATCHDOG_H

#include <stdbool.h>

bool watchdog_open(void); // false: the system has refused a timer
void watchdog_close(void);

// Takes from *ticks what the work has used. False: it was abandoned.
bool watchdog_run(int *ticks, void (*work)(void *context), void *context);

// For the work. Holds can be nested. The last release does not return if the time is over.
void watchdog_hold(void);
void watchdog_release(void);
_Noreturn void watchdog_abandon(void);

#define WATCHDOG_HELD(call) (watchdog_hold(), (call), watchdog_release())

#endif
