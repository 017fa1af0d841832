// The lines of the audit log.
#ifndef CONCLAVE_AUDIT_TEXT_H
#define CONCLAVE_AUDIT_TEXT_H

#include "node.h"

// Puts a name in quotes, with bytes that are not printable ASCII as \xNN. Returns `out`.
#define AUDIT_NAME_BYTES (4 * WIRE_NAME_MAX + 3)
const char *audit_quote(const void *name, uint32_t length, char out[AUDIT_NAME_BYTES]);

// Who has done it comes first, so only the end of a very long list of rules can be cut off.
void audit_text(const struct node_audit *record, char *text, size_t bytes);

#endif
