// Finds addresses in a configuration that the node cannot use or reach, and says what to do.
#ifndef CONCLAVE_CONFIG_ROUTES_H
#define CONCLAVE_CONFIG_ROUTES_H

#include "config.h"

#define ROUTES_TEXT_BYTES 256u

// These functions return true if they have written a text.

// For a value that is not parsed yet: link-local addresses of nodes, and scopes such as %eth0.
bool routes_refuse_value(const struct config_key *key, const char *value,
                         char why[ROUTES_TEXT_BYTES]);
// `own` is the endpoint of the DPDK port. 0: it is not known yet.
bool routes_refuse_gateway(const struct config *config, uint64_t own, char why[ROUTES_TEXT_BYTES]);
// For the node at this place in node.nodes, after its name is resolved. Such a cluster may still
// work, so this is only a warning.
bool routes_warn(const struct config *config, uint32_t place, char text[2 * ROUTES_TEXT_BYTES]);

#endif
