// Root often restores or recovers a data directory for a service that runs as another user. These functions
// give that user what root has just created, and nothing else. For other callers they do nothing.
#ifndef CONCLAVE_OWNERSHIP_H
#define CONCLAVE_OWNERSHIP_H

#include <stdint.h>
#include <time.h>

// Creates the directory if it is missing: for `user`, or with "" or NULL for the owner of its parent.
void ownership_create(const char *directory, const char *user);
// The owner of the directory gets root's files and directories of groups that have changed since then.
void ownership_spread(const char *directory, uint32_t groups, time_t since);

#endif
