// The log of conclaved, on standard error:
//
//     2026-03-01T14:05:09.123+01:00 warning node 1: knows no leader, term 4
//
// For the journal of systemd, which adds the time itself, a line begins with its priority instead.
// Writing never waits for a reader. If it is gone or too slow, lines are dropped, and the next line
// says how many.
#ifndef CONCLAVE_LOG_H
#define CONCLAVE_LOG_H

#include <stdint.h>

enum log_level { LEVEL_NONE, LEVEL_INFO, LEVEL_WARNING, LEVEL_ERROR };

// Call this before any thread is created. From then on, all that is written to `stderr` goes to the log
// too, line by line: as a warning if it contains WARNING, DAMAGED, RESTARTED or COPIED, and otherwise as information.
void log_begin(void);
__attribute__((format(printf, 2, 3))) void log_line(enum log_level level, const char *format, ...);
uint64_t log_dropped(void); // lines so far

#endif
