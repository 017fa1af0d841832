// The leader's probes of its paths to the other members (path.h).
#ifndef CONCLAVE_NODE_PROBES_H
#define CONCLAVE_NODE_PROBES_H

struct stage_consensus;

// Call this after each heartbeat. It probes the paths to members that receive no more entries.
void consensus_probe_paths(struct stage_consensus *stage);

#endif
