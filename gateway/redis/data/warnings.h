// Warnings about what clients have asked for. Lock libraries often hide an error from their users,
// so the operator must be able to find it in the log.
#ifndef CONCLAVE_GATEWAY_REDIS_WARNINGS_H
#define CONCLAVE_GATEWAY_REDIS_WARNINGS_H

#include "commit/upstream.h"

// Logs the same line at most once a minute, and at most 16 different ones. `upstream` may be NULL.
void warn_about_refusal(const struct upstream *upstream, const char *command, const char *error);
void warn_about_unknown_command(const struct upstream *upstream, struct bytes name); // in a script
void warn_about_shared_channel(const struct upstream *upstream);

#endif
