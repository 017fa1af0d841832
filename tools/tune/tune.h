// The interface of tools/tune: `conclave tune`, which checks a host against a node's configuration.
//
//   text.c, formats.c   strings, and parsers for the kernel's files and for EAL arguments
//   read_*.c            collect facts (facts.h) from the files below a root (root.c)
//   check_*.c           make a report (report.h) from the facts. They make no system call
//   layout.c            proposes a [topology]. It makes no system call either
//   print.c             prints a report
//   changes.c           --apply and --undo
//
// The command uses the server's parser of configurations, so it is a part of conclave-tools. Its
// options and its help are in cli/delegated/host_subcommands.c.
#ifndef CONCLAVE_CLI_TUNE_H
#define CONCLAVE_CLI_TUNE_H

#include "cli.h"

int tune_main(struct cli *cli, struct args *args);

#endif
