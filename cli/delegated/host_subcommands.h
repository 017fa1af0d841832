// The subcommands that run nodes on this host or examine it, with their options. conclave-tools
// does their work, in cli/dev, tools/tune and tools/qualify.
#ifndef CONCLAVE_CLI_HOST_SUBCOMMANDS_H
#define CONCLAVE_CLI_HOST_SUBCOMMANDS_H

#include "cli.h"

struct tune_options {
    const char *config, *root, *only;
    uint64_t pid;
    bool apply, undo, strict;
};

struct qualify_options {
    const char *config, *html;
    uint64_t wait_ms, time_ms;
    bool strict;
};

extern const struct subcommand subcommand_dev, subcommand_tune, subcommand_qualify;

#endif
