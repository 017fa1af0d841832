// See logging.h.
#include "logging.h"

#include <stdarg.h>
#include <stdio.h>

static void write_to_stderr(enum log_level level, const char *text) {
    const char *prefix = level == LEVEL_ERROR     ? "ERROR: "
                         : level == LEVEL_WARNING ? "WARNING: "
                                                  : "";
    fprintf(stderr, "%s%s\n", prefix, text);
}

static void (*write_text)(enum log_level, const char *) = write_to_stderr;

void log_set_writer(void (*writer)(enum log_level level, const char *text)) {
    write_text = writer;
}

void log_line(enum log_level level, const char *format, ...) {
    char text[LOG_TEXT_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    write_text(level, text);
}
