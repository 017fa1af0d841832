// The interface of cli/base: what all subcommands of `conclave` share. Other modules include only
// this header. Begin with subcommand.h, and then context.h.
//
// Code belongs here if several modules need it: reading arguments, opening the cluster, waiting for it,
// starting a command, printing results, help and completion. The module uses only the public API of
// libconclave, and libconclave-dpdk in network_dpdk.c, which only conclave-tools contains. It knows
// the subcommands only through the list in struct cli.
#ifndef CONCLAVE_CLI_H
#define CONCLAVE_CLI_H

#include "args.h"
#include "change.h"
#include "command.h"
#include "context.h"
#include "exit_status.h"
#include "key_name.h"
#include "lexer.h"
#include "loop.h"
#include "network.h"
#include "output.h"
#include "program.h"
#include "subcommand.h"
#include "values.h"

#endif
