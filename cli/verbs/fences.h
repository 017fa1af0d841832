// The options of put and del that let a write happen only while a token holds.
#ifndef CONCLAVE_CLI_FENCES_H
#define CONCLAVE_CLI_FENCES_H

#include "cli.h"

#define FENCE_KINDS 3

struct fences {
    const char *given[FENCE_KINDS]; // NAME=TOKEN, in the order of the options below
    char names[FENCE_KINDS][CONCLAVE_NAME_MAX + 1];
    struct conclave_step steps[FENCE_KINDS];
};

// For a verb whose options are in `type`, which has a field `fences`.
// clang-format off
#define FENCE_OPTIONS(type)                                                                        \
    {0, "if-lock", "NAME=TOKEN", OPTION_TEXT, offsetof(type, fences.given[0]), 0, 0,               \
     "only while this token holds this lock"},                                                     \
    {0, "if-exclusive", "NAME=TOKEN", OPTION_TEXT, offsetof(type, fences.given[1]), 0, 0,          \
     "the same, and it must hold the lock exclusively"},                                           \
    {0, "if-leader", "NAME=TOKEN", OPTION_TEXT, offsetof(type, fences.given[2]), 0, 0,             \
     "only while this token leads this election"}
// clang-format on

// Adds those that were given to the options, which then point into `fences`. False: an error was
// printed.
bool fences_read(struct fences *fences, struct conclave_write_options *options);

#endif
