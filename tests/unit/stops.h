// For tests of the product's assertions. Only one file of a program may include it.
#ifndef TESTS_STOPS_H
#define TESTS_STOPS_H

#include <assert.h>
#include <setjmp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static jmp_buf stop_point;
static const char *stop_expected; // NULL: none

void __assert_fail(const char *assertion, const char *file, unsigned line, const char *function) {
    if (stop_expected != NULL && strstr(assertion, stop_expected) != NULL) longjmp(stop_point, 1);
    (void)fprintf(stderr, "%s:%u: %s: assertion %s failed\n", file, line, function, assertion);
    abort();
}

// The statement must run into an assertion whose text contains `reason`.
#define assert_stops(reason, statement)                                                            \
    do {                                                                                           \
        stop_expected = reason;                                                                    \
        if (setjmp(stop_point) == 0) {                                                             \
            statement;                                                                             \
            stop_expected = NULL;                                                                  \
            fail_msg("no assertion has said: %s", reason);                                         \
        }                                                                                          \
        stop_expected = NULL;                                                                      \
    } while (false)

#endif
