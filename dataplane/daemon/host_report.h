// Texts about a node for the log of `conclaved` and the output of `conclave dev`.
//
// Each host_report_ function writes one line without a time, and returns false if there is nothing
// new. Call them from one thread.
#ifndef CONCLAVE_HOST_REPORT_H
#define CONCLAVE_HOST_REPORT_H

#include <stdio.h>

#include "host.h"

// The longest line: a forced release with a name of 255 bytes, each written as \xNN.
#define HOST_REPORT_BYTES 1280u

// Several aligned lines, after host_open().
void host_print_start(const struct host *host, FILE *out);
// All counters that are not zero.
void host_print_counters(const struct host *host, FILE *out);

// The node's role, leader or term has changed.
bool host_report_role(struct host *host, char text[HOST_REPORT_BYTES]);
// An operator has forced the release of a lock or election. Repeat until false.
bool host_report_forced(struct host *host, char text[HOST_REPORT_BYTES]);
// This node does not vote: why, and what to do; later, that it votes again.
bool host_report_wait(struct host *host, char text[HOST_REPORT_BYTES]);
// This node leads, and another node has lost data; later, that it has recovered. Repeat until
// false.
bool host_report_repair(struct host *host, char text[HOST_REPORT_BYTES]);
// The members, their addresses or their votes have changed.
bool host_report_members(struct host *host, char text[HOST_REPORT_BYTES]);
// The disk is full, has space again, or is damaged. Repeat until false.
bool host_report_disk(struct host *host, char text[HOST_REPORT_BYTES]);
// [cluster] nodes does not name the cluster's members.
bool host_report_other_nodes(struct host *host, char text[HOST_REPORT_BYTES]);
// This node's [limits] are larger than the cluster's; later, that the cluster's have grown.
bool host_report_limits(struct host *host, char text[HOST_REPORT_BYTES]);
// A node with another cluster id, or with other groups, sends packets to this one. At most one line
// a minute.
bool host_report_stranger(struct host *host, char text[HOST_REPORT_BYTES]);

#endif
