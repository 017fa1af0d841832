// Explains in a node's log why it does not vote, and what to do.
#ifndef CONCLAVE_HEALTH_TEXT_H
#define CONCLAVE_HEALTH_TEXT_H

#include <stddef.h>

#include "node.h"

#define HEALTH_TEXT_BYTES 1100u

// Writes one or more sentences without the node's name; "" if the node votes. trouble: what the
// store found at start (struct store_recovered), or "".
void health_text_wait(const struct node_options *options, const struct wire_health *health,
                      const char *trouble, char text[HEALTH_TEXT_BYTES]);

#endif
