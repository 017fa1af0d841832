// The levels and the text of log lines (base/logging.h, base/log_output.h).
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log_output.h"
#include "suite.h"

// What `program` writes to standard error. It runs in a child, because log_begin() can't be undone.
static const char *output_of(void (*program)(void)) {
    static char output[4 * LOG_TEXT_BYTES];
    int ends[2], status;
    assert_int_equal(pipe(ends), 0);
    pid_t child = fork();
    if (child == 0) {
        dup2(ends[1], STDERR_FILENO);
        program();
        _exit(0);
    }
    close(ends[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    ssize_t length = read(ends[0], output, sizeof output - 1);
    close(ends[0]);
    assert_true(length >= 0);
    output[length] = 0;
    return output;
}

// Lines for the journal have no time, so they can be compared exactly.
static void begin_journal(void) {
    struct stat file;
    char name[48];
    fstat(STDERR_FILENO, &file);
    snprintf(name, sizeof name, "%ju:%ju", (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
    setenv("JOURNAL_STREAM", name, 1);
    log_begin();
}

static void log_each_level(void) {
    log_line(LEVEL_INFO, "node %d", 1);
    log_line(LEVEL_WARNING, "slow");
    log_line(LEVEL_ERROR, "full");
}

static void test_tools_print_plain_lines(void **state) {
    assert_string_equal(output_of(log_each_level), "node 1\nWARNING: slow\nERROR: full\n");
}

static void log_with_times(void) {
    log_begin();
    log_each_level();
}

#define TIME "2*-*-*T*:*:*.???[+-]??:??"

static void test_server_adds_time_and_level(void **state) {
    const char *lines = TIME " info    node 1\n" TIME " warning slow\n" TIME " error   full\n";
    assert_int_equal(fnmatch(lines, output_of(log_with_times), 0), 0);
}

static void log_names_of_users(void) {
    begin_journal();
    log_line(LEVEL_INFO, "%s", "/data/WARNING/DAMAGED/RESTARTED/COPIED");
    log_line(LEVEL_WARNING, "%s", "100%s\n<3>two\033[0m");
}

static void test_text_changes_neither_level_nor_lines(void **state) {
    assert_string_equal(output_of(log_names_of_users),
                        "<6>/data/WARNING/DAMAGED/RESTARTED/COPIED\n<4>100%s?<3>two?[0m\n");
}

static void log_too_much(void) {
    begin_journal();
    log_line(LEVEL_INFO, "%*s", 2 * LOG_TEXT_BYTES, "end");
}

static void test_long_line_is_cut(void **state) {
    const char *output = output_of(log_too_much);
    assert_string_equal(output + strlen("<6>") + LOG_TEXT_BYTES - 1, "\n");
}

static enum log_level library_level;

static enum log_level level_of_library(void) {
    return library_level;
}

static void print_as_libraries(void) {
    static struct log_source library = {level_of_library};
    begin_journal();
    FILE *stream = log_open_stream(&library);
    library_level = LEVEL_INFO;
    fputs("one WARNING\n\ntwo\n", stream);
    library_level = LEVEL_ERROR;
    fputs("three\n", stream);
    fputs("four, ", stderr);
    fputs("in parts\n", stderr);
}

static void test_lines_of_libraries_get_a_level(void **state) {
    assert_string_equal(output_of(print_as_libraries),
                        "<6>one WARNING\n<6>two\n<3>three\n<4>four, in parts\n");
}

SUITE(log) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tools_print_plain_lines),
        cmocka_unit_test(test_server_adds_time_and_level),
        cmocka_unit_test(test_text_changes_neither_level_nor_lines),
        cmocka_unit_test(test_long_line_is_cut),
        cmocka_unit_test(test_lines_of_libraries_get_a_level),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
