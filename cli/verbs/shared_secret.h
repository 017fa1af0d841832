// Finds out whether a removal takes all power from a node's files.
#ifndef CONCLAVE_CLI_SHARED_SECRET_H
#define CONCLAVE_CLI_SHARED_SECRET_H

#include "cli.h"
#include "conclave/admin.h"

// Prints a warning if a working member, other than the one that leaves, accepts the cluster's secret.
void shared_secret_warn(struct cli *cli, const struct conclave_members *members, uint16_t leaves);

#endif
