// What the files of a node's configuration share: config.c (reads and prints it), config_keys.c
// (the table of keys), config_value.c (converts addresses and CPUs), config_check.c (finds values
// that contradict each other), and config_routes.c.
#ifndef CONCLAVE_CONFIG_INTERNAL_H
#define CONCLAVE_CONFIG_INTERNAL_H

#include <string.h>

#include "config.h"

// The directory of each group except the first, below data_dir.
#define CONFIG_GROUP_DIR       "/group-%u"
#define CONFIG_GROUP_DIR_BYTES (sizeof "/group-15" - 1)

static_assert(CONFIG_KEYS_MAX <= 64, "a bit for each key");
static_assert(CONFIG_EAL_BYTES + 128u <= CONFIG_LINE_BYTES, "[port] eal is the longest value");

// Parses a value and stores it. False, with the reason and the allowed values in `why`.
bool config_set(struct config *config, const struct config_key *key, const char *value, char *why,
                size_t bytes);
// The value as text, which config_set() can read; "": no value.
void config_get(const struct config *config, const struct config_key *key, char *text,
                size_t bytes);
bool config_same_host(const struct config *config, uint32_t a, uint32_t b); // indexes of nodes
// False: the key is for another type of port, or for [security] or BFT, which are off.
bool config_key_applies(const struct config *config, const struct config_key *key);
const struct config_key *config_find(const char *section, const char *name);
uint32_t config_key_line(const struct config *config, const char *section, const char *name);

void config_check(struct config_reader *reader); // after config_derive()

// ---------------------------------------------------------------- config_routes.c
// Finds addresses that the node cannot use or reach, and says what to do. Each function returns
// true if it has written a text.

#define ROUTES_TEXT_BYTES 256u

// Checks a value before parsing: refuses link-local addresses of nodes, and scopes such as %eth0.
bool routes_refuse_value(const struct config_key *key, const char *value,
                         char why[ROUTES_TEXT_BYTES]);
// Checks [port] gateway, the IP router. `own`: the DPDK port's endpoint, or 0 if not known yet.
bool routes_refuse_gateway(const struct config *config, uint64_t own, char why[ROUTES_TEXT_BYTES]);
// Checks that node.nodes[index] is reachable, after its name is resolved. The cluster may work
// anyway, so the text is only a warning.
bool routes_warn(const struct config *config, uint32_t index, char text[2 * ROUTES_TEXT_BYTES]);

#endif
