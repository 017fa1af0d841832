// Finds out whether a member runs a release that is too old, before a node opens its data.
//
// The probe borrows the node's port, and sends a WIRE_HELLO to each other configured node, and to
// each further node that sends to this one.
// Only an answer with the question's nonce proves that a member is old, so a stale frame cannot
// prevent a start. With [security], that answer must be sealed like any other frame of the member.
// In the Byzantine mode, nodes don't answer, but send their level in each sealed WIRE_BFT_STATE.
// There, f + 1 nodes must be old, so that the faulty ones cannot prevent a start.
//
// A member that is silent counts as stopped. If it appears later, the leader deals with it
// (raft/serve/level.c, bft/order/validate.c).
#ifndef CONCLAVE_NODE_RELEASE_PROBE_H
#define CONCLAVE_NODE_RELEASE_PROBE_H

#include "core/options.h"

#define RELEASE_PROBE_SILENT_NS (300 * MS_NS)   // the wait for a member that sends nothing
#define RELEASE_PROBE_HEARD_NS  (3 * SECOND_NS) // for one that has sent any datagram

struct release_probe;

// Keeps `options`, whose seeds must not be those of the node. NULL: see `error`.
struct release_probe *release_probe_open(const struct node_options *options, uint64_t now_ns,
                                         char error[256]);
void release_probe_close(struct release_probe *probe);

// Sends and receives. `wall_s` is the date, for tickets. False: the probe has ended.
bool release_probe_poll(struct release_probe *probe, uint64_t now_ns, uint64_t wall_s);
// After the end: a running member that lacks FEATURE_LEVEL_OLDEST_SERVED. 0: none was found.
uint16_t release_probe_too_old(const struct release_probe *probe);

#endif
