// The lines of the audit log.
#ifndef CONCLAVE_AUDIT_TEXT_H
#define CONCLAVE_AUDIT_TEXT_H

#include "node.h"

// Who has done it comes first, so only the end of a very long list of rules can be cut off.
void audit_text(const struct node_audit *record, char *text, size_t bytes);

#endif
