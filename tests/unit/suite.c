// The main() of all unit tests. See suite.h.
#include "suite.h"

#include <dlfcn.h>
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct suite *suites;
static char filter[200] = "*";
static size_t cases_chosen;

void suite_add(struct suite *suite) {
    suite->next = suites;
    suites = suite;
}

// cmocka reports success if the filters leave no test. So this takes the place of its function, and
// counts the tests.
int _cmocka_run_group_tests(const char *group, const struct CMUnitTest *const tests,
                            const size_t count, CMFixtureFunction set_up,
                            CMFixtureFunction tear_down) {
    const char *skipped = getenv("TEST_SKIP");
    __typeof__(&_cmocka_run_group_tests) run;
    *(void **)&run = dlsym(RTLD_NEXT, "_cmocka_run_group_tests");
    if (run == NULL) abort();
    for (size_t i = 0; i < count; i++)
        cases_chosen += tests[i].name != NULL && fnmatch(filter, tests[i].name, 0) == 0 &&
                        (skipped == NULL || fnmatch(skipped, tests[i].name, 0) != 0);
    return run(group, tests, count, set_up, tear_down);
}

static int run_chosen(const struct suite *suite, int argc, char **argv) {
    int status = suite->run(argc, argv);
    if (status != 0 || cases_chosen > 0) return status;
    (void)fprintf(stderr, "no test case of %s has run: check TEST_CASE and TEST_SKIP\n",
                  suite->name);
    return 2;
}

int main(int argc, char **argv) {
    const char *wanted = getenv("TEST_CASE");
    if (wanted != NULL && wanted[0] != '\0') {
        (void)snprintf(filter, sizeof filter, "*%s", wanted);
        cmocka_set_test_filter(filter);
    }
    cmocka_set_skip_filter(getenv("TEST_SKIP"));
    for (const struct suite *suite = suites; suite != NULL; suite = suite->next) {
        if (argc > 1 && strcmp(argv[1], suite->name) == 0)
            return run_chosen(suite, argc - 1, argv + 1);
    }
    (void)fprintf(stderr, "usage: %s SUITE [ARGUMENT...]\nThe suites are:\n", argv[0]);
    for (const struct suite *suite = suites; suite != NULL; suite = suite->next)
        (void)fprintf(stderr, "  %s\n", suite->name);
    return 2;
}
