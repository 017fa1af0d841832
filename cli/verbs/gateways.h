// The gateways of a cluster, from their register.
#ifndef CONCLAVE_CLI_GATEWAYS_H
#define CONCLAVE_CLI_GATEWAYS_H

#include "cli.h"
#include "health.h"

// Adds those of the handle's group. Blocks.
enum conclave_status gateways_read(conclave_t *handle, struct health_gateways *gateways);
// As a table, or in the simple format. JSON comes from view_gateways().
void gateways_print(const struct health_gateways *gateways);

#endif
