// The interface of tools/qualify: `conclave qualify` measures the hosts of a future cluster.
//
// The same command runs on every host, and each prints the whole report. The kernel may have no
// path to the nodes' addresses, so everything between the hosts goes through the configured port.
//
//   run.c, measure_*.c    the steps, with the server's port, disk, topology and node
//   exchange.c            shares the port among the next three, and the temporary node
//   meeting.c             pure: who takes part, which step they are in, and their results
//   probes.c              pure: round trips, loss and the longest datagram
//   locker.c              the client of the temporary cluster
//   figures.c, check_*.c  pure: from all results to the report
//   print_*.c             the report as text, JSON and HTML
#ifndef CONCLAVE_CLI_QUALIFY_H
#define CONCLAVE_CLI_QUALIFY_H

#include "cli.h"

// Its options and its help are in cli/delegated/host_subcommands.c.
int qualify_main(struct cli *cli, struct args *args);

#endif
