// Hands a command line over to another program, which has code that `conclave` lacks.
//
// All these programs read a command line with the same descriptions of the subcommands. So
// `conclave` itself prints the help, completes words and refuses wrong arguments. Then cli_read()
// replaces the process with the other program, which reads the line again. The process keeps its
// id, its descriptors and its signal mask, so signals and the exit status need no relay.
#ifndef CONCLAVE_CLI_PROGRAM_H
#define CONCLAVE_CLI_PROGRAM_H

#include "exit_status.h"

struct cli;

struct program {
    const char *name;
    const char *in_build; // its folder, relative to that of build/client/conclave
    const char *advice;   // how to get it
    enum exit_status if_missing;
};
extern const struct program program_tools, program_import;

// The main() of each program. Returns the exit status.
int program_main(struct cli *cli, int argc, char **argv);
// Replaces the process with the program that the subcommand or --eal needs. Returns -1 if this
// program can do the work, or prints an error and returns the exit status.
int program_hand_over(struct cli *cli);
// The same for a program that only does the work better: it may be missing.
int program_prefer(struct cli *cli, const struct program *program);

#endif
