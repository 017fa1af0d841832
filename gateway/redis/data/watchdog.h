// Limits the time of a script or a transaction. Only the thread of the event loop may use it.
//
// A timer signals that thread every millisecond. A thread that is not running gets only one signal afterwards, so a
// busy machine stops no script. Our own long loops ask whether the time is over. Lua is abandoned wherever it is,
// because its hooks could not stop a pattern match or a sort.
#ifndef CONCLAVE_GATEWAY_REDIS_WATCHDOG_H
#define CONCLAVE_GATEWAY_REDIS_WATCHDOG_H

#include <stdint.h>

bool watchdog_open(void); // false: the system has refused a timer
void watchdog_close(void);

void watchdog_start(uint32_t time_ms); // the time can be up to 1 ms longer
void watchdog_stop(void);
bool watchdog_is_late(void); // is the time over? False if the watchdog is stopped

// False: the signal's handler has jumped out of the work. So the work must own nothing but memory
// that the caller can free, and must hold the watchdog around all other code, such as malloc().
bool watchdog_run(void (*work)(void *context), void *context);

// For the work. Holds can be nested. The last release does not return if the time is over.
void watchdog_hold(void);
void watchdog_release(void);
_Noreturn void watchdog_abandon(void);

#define WATCHDOG_HELD(call) (watchdog_hold(), (call), watchdog_release())

#endif
