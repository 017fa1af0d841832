// Texts about a node for the log of `conclaved` and the output of `conclave dev`.
//
// Each host_report_ function writes one line without a time, and returns its level, or LEVEL_NONE if
// there is nothing new. They report what host_tend() has seen last. Call them from its thread.
#ifndef CONCLAVE_HOST_REPORT_H
#define CONCLAVE_HOST_REPORT_H

#include <stdio.h>

#include "host.h"
#include "log.h"

// The longest line: a forced release with a name of 255 bytes, each written as \xNN.
#define HOST_REPORT_BYTES 1280u

// Several aligned lines, after host_open().
void host_print_start(const struct host *host, FILE *out);
// All counters that are not zero.
void host_print_counters(const struct host *host, FILE *out);

// The node's role, leader or term has changed.
enum log_level host_report_role(struct host *host, char text[HOST_REPORT_BYTES]);
// An operator has forced the release of a lock or election. Repeat until there is nothing new.
enum log_level host_report_forced(struct host *host, char text[HOST_REPORT_BYTES]);
// Forced releases and all other news: votes, members, disks, and configurations that differ. Repeat
// until there is nothing new.
enum log_level host_report_next(struct host *host, char text[HOST_REPORT_BYTES]);

#endif
