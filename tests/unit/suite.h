// Each layer has one test program, and each test_*.c file is one suite in it:
//
//   build/tests/unit/raft/unit_raft                 lists the suites
//   build/tests/unit/raft/unit_raft raft_append     runs one
//   TEST_CASE='completion_*' unit_raft raft_append  runs only the functions whose names end like that
//   TEST_SKIP='completion_*' unit_raft raft_append  runs all others
//
// A process runs one suite, so suites can't disturb each other. It fails if no test case has run.
#ifndef TESTS_SUITE_H
#define TESTS_SUITE_H

struct suite {
    const char *name;
    int (*run)(int argc, char **argv);
    struct suite *next;
};
void suite_add(struct suite *suite);

// Begins the function that takes the place of main(). argv[0] is the name of the suite.
#define SUITE(name)                                                                                \
    static int run_suite(int argc, char **argv);                                                   \
    __attribute__((constructor)) static void add_suite(void) {                                     \
        static struct suite suite = {#name, run_suite};                                            \
        suite_add(&suite);                                                                         \
    }                                                                                              \
    static int run_suite(int argc, char **argv)

#endif
