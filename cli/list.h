// The subcommands that the programs conclave and conclave-tools know.
#ifndef CONCLAVE_CLI_LIST_H
#define CONCLAVE_CLI_LIST_H

#include "cli.h"

extern const struct subcommand_entry all_subcommands[];

#endif
