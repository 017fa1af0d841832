// How the layers of the server tell the operator something. The program decides where the lines go.
// By default they go to standard error, and warnings and errors begin with "WARNING: " and "ERROR: ".
#ifndef CONCLAVE_LOGGING_H
#define CONCLAVE_LOGGING_H

#include <stddef.h>

#define LOG_TEXT_BYTES 2048 // longer lines are cut

// LEVEL_NONE is for functions that return a level and have nothing to report.
enum log_level { LEVEL_NONE, LEVEL_INFO, LEVEL_WARNING, LEVEL_ERROR };

// One line, without a newline. Any thread may call this, but it is too slow for the path of a request.
__attribute__((format(printf, 2, 3))) void log_line(enum log_level level, const char *format, ...);

// Puts a user's name in quotes, with bytes that are not printable ASCII as \xNN. Returns `out`.
#define LOG_NAME_MAX   255u // a longer name is cut
#define LOG_NAME_BYTES (4 * LOG_NAME_MAX + 3)
const char *log_quote(const void *name, size_t length, char out[LOG_NAME_BYTES]);

// Call this before any thread is created. The writer must be safe for threads.
void log_set_writer(void (*writer)(enum log_level level, const char *text));

#endif
